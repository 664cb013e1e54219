//! Remote and guest nodes: hosts that run the core of `pacemaker-remoted`, with the agents of a cluster node. `links` has
//! their TCP connections, and `faults` what goes wrong with them.

mod faults;
mod links;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::NodeId;
use executor::Finish;
pub(super) use links::{Link, Side};
use remote::server::{Config, Output, Server};

use super::configuration::{container, name};
use super::host::Host;
use super::{Cluster, Future};

/// A scheduled event of a remote node.
#[derive(Debug, Clone, Copy)]
pub(super) enum Event {
    /// The host is switched on if it is off, and its daemon starts.
    Start(NodeId),
    Timeout(NodeId),
    Deliver {
        link: u64,
        to: Side,
    },
    Plug(NodeId),
}

/// What a remote node has besides its [`Host`].
#[derive(Debug)]
pub(super) struct Remote {
    pub host: Host,
    pub daemon: Option<Server>,
    /// It runs while its container resource is active.
    pub is_guest: bool,
    pub is_unplugged: bool,
    is_listening: bool,
}

/// All remote nodes and their links.
#[derive(Debug, Default)]
pub(super) struct Remotes {
    pub nodes: BTreeMap<NodeId, Remote>,
    links: BTreeMap<u64, Link>,
    /// The links by the run of Pacemaker that made them, and its number for them.
    dialed: BTreeMap<(u64, u64), u64>,
    last_link: u64,
}

impl Remotes {
    pub fn new(remotes: &[NodeId], guests: &[NodeId]) -> Remotes {
        let remote = |id: &NodeId| {
            let is_guest = guests.contains(id);
            let disk = cib::State { cib: xml::Document::new("cib"), lineage: Default::default(), base: None };
            let host = Host { is_on: false, ..Host::new(*id, disk) };
            (*id, Remote { host, daemon: None, is_guest, is_unplugged: false, is_listening: false })
        };
        Remotes { nodes: remotes.iter().chain(guests).map(remote).collect(), ..Remotes::default() }
    }

    pub fn hosts(&self) -> impl Iterator<Item = &Host> {
        self.nodes.values().map(|remote| &remote.host)
    }

    /// The nodes that are shutting down, or have links to two cluster nodes.
    pub fn in_transit(&self) -> impl Iterator<Item = NodeId> {
        let is_moving = |id| self.links.values().filter(|link| link.remote() == id).count() > 1;
        let running = self.nodes.values().filter(|remote| remote.daemon.is_some());
        running
            .filter(move |remote| !remote.is_listening || is_moving(remote.host.id))
            .map(|remote| remote.host.id)
    }

    fn guest_in(&self, resource: &str) -> Option<NodeId> {
        let id = resource.strip_prefix("vm")?.parse().ok()?;
        self.nodes.get(&id).filter(|remote| remote.is_guest).map(|_| id)
    }
}

impl Cluster {
    pub(super) fn remote_event(&mut self, event: Event) {
        match event {
            Event::Start(id) => self.start_remote(id),
            Event::Timeout(id) => {
                let now_ms = self.now_ms();
                if let Some(remote) = self.remotes.nodes.get_mut(&id) {
                    remote.host.next_ms.take_if(|at_ms| *at_ms <= now_ms);
                }
                self.with_remote(id, Server::handle_timeout);
            }
            Event::Deliver { link, to } => self.deliver(link, to),
            Event::Plug(id) => self.plug(id),
        }
    }

    fn start_remote(&mut self, id: NodeId) {
        let started_ms = self.now_ms();
        let Some(remote) = self.remotes.nodes.get_mut(&id) else { return };
        if remote.daemon.is_some() || remote.is_guest && !remote.host.is_on {
            return;
        }
        self.incarnations += 1;
        (remote.host.is_on, remote.host.life, remote.is_listening) = (true, self.incarnations, true);
        let uuid = format!("life-{}", self.incarnations);
        remote.daemon = Some(Server::new(Config { uuid, started_ms, start_state: None }));
        self.tell(format!("{}: pacemaker-remoted starts", name(id)));
    }

    /// Calls the daemon with the monotonic time in ms and the wall clock in s, and performs the resulting actions.
    fn with_remote(&mut self, id: NodeId, call: impl FnOnce(&mut Server, u64, i64)) {
        let now = self.now_of(id);
        let Some(daemon) = self.remotes.nodes.get_mut(&id).and_then(|remote| remote.daemon.as_mut()) else {
            return;
        };
        call(daemon, now.ms, now.wall_s);
        while let Some(remote) = self.remotes.nodes.get_mut(&id)
            && let Some(daemon) = &mut remote.daemon
        {
            let life = remote.host.life;
            let Some(output) = daemon.poll_output() else {
                let due_ms = daemon.poll_timeout();
                if let Some(at_ms) =
                    due_ms.filter(|at_ms| remote.host.next_ms.is_none_or(|known| *at_ms < known))
                {
                    remote.host.next_ms = Some(at_ms);
                    let after = Duration::from_millis(at_ms.saturating_sub(now.ms));
                    self.plan(after, Future::Remote(Event::Timeout(id)));
                }
                return;
            };
            match output {
                Output::Send { link, text } => self.send_to_cluster(link, text),
                Output::Close(link) => self.close_link(link, Side::Remote),
                Output::Run { call_id, operation } => self.run_agent(id, call_id, operation),
                Output::Kill(call) => {
                    self.plan(Duration::from_millis(1), Future::OperationKilled { host: id, life, call })
                }
                Output::Log(note) => self.tell(format!("{}: {note}", name(id))),
                Output::StopListening => remote.is_listening = false,
                Output::Exit => self.remote_daemon_left(id),
                // No tools, alerts or watchdogs are simulated.
                Output::Alert(_)
                | Output::CheckWatchdog(_)
                | Output::Watched(_)
                | Output::SelfFence
                | Output::Answer { .. }
                | Output::CloseSession(_) => {}
            }
        }
    }

    pub(super) fn remote_agent_finished(&mut self, id: NodeId, call: i32, finish: Finish) {
        self.with_remote(id, |daemon, now_ms, wall_s| daemon.handle_finished(now_ms, wall_s, call, finish));
    }

    /// The daemon has exited or crashed; the resources that it started keep running.
    fn end_remote_daemon(&mut self, id: NodeId) {
        if let Some(remote) = self.remotes.nodes.get_mut(&id) {
            remote.daemon = None;
        }
        self.end_daemon(id);
    }

    fn remote_daemon_left(&mut self, id: NodeId) {
        self.tell(format!("{}: pacemaker-remoted has exited", name(id)));
        let left = self.host(id).map(|host| host.active.clone()).unwrap_or_default();
        // Without a cluster the daemon exits at once, as upstream's does.
        if !left.is_empty() && self.is_undisturbed() {
            self.fail(format!("{} leaves while it runs {left:?}", name(id)));
        }
        self.end_remote_daemon(id);
        let after = self.random.micros(500_000, 20_000_000);
        self.plan(after, Future::Remote(Event::Start(id)));
    }

    /// A guest loses power with its container, which is then no longer active.
    pub(super) fn remote_loses_power(&mut self, id: NodeId) {
        let Some(remote) = self.remotes.nodes.get_mut(&id) else { return };
        if remote.is_guest {
            for host in self.hosts.values_mut() {
                host.active.remove(&container(id));
            }
        } else if !self.checks.unseen.contains(&id) {
            self.checks.has_died(id, &remote.host.active);
        }
        remote.daemon = None;
        remote.host.lose_power(self.ring.now);
    }

    /// Switches a guest on or off if a resource is its container.
    pub(super) fn container_changed(&mut self, resource: &str, is_active: bool) {
        let Some(id) = self.remotes.guest_in(resource) else { return };
        if !is_active {
            return self.remote_loses_power(id);
        }
        self.remotes.nodes.entry(id).and_modify(|guest| guest.host.is_on = true);
        let after = self.random.micros(10_000, 1_500_000);
        self.plan(after, Future::Remote(Event::Start(id)));
    }

    /// Why the remote nodes have not settled.
    pub(super) fn missing_remote(&self) -> Option<String> {
        let connected: BTreeSet<NodeId> =
            self.remotes.links.values().filter_map(|link| self.connects(link)).collect();
        self.remotes.hosts().find_map(|host| match (connected.contains(&host.id), !self.is_busy(host)) {
            (false, _) => Some(format!("{} is not connected", name(host.id))),
            (_, false) => Some(format!("{} is busy", name(host.id))),
            _ => None,
        })
    }
}
