//! The state machine: inputs, outputs, and the routing between its parts. Only this module sees all of them.

mod effects;
mod inputs;
mod lifecycle;
mod messages;

use std::collections::BTreeMap;
use std::net::IpAddr;

use base::NodeId;
use base::iso8601::Zone;
use controller::{Age, Controller};
use event_log::Observer;
use executor::{Executor, OwnAgents};
use serde::{Deserialize, Serialize};
use xml::Document;

use crate::acl;
use crate::alerts::Alerts;
use crate::attrd::{Attrd, wiring};
use crate::cib_sync::Durability;
use crate::clients::{Clients, Request};
use crate::clock_skew::ClockQuestion;
use crate::corosync_loss::CorosyncLoss;
use crate::fence::Fences;
use crate::lrm::Operations;
use crate::options::LocalOptions;
use crate::outbox::Outbox;
use crate::output::{Log, Output};
use crate::pacemakerd::Shutdown;
use crate::remote_nodes::{NodeResources, Remotes};
use crate::restart::Restart;
use crate::shared::{Shared, env};
use crate::short_timeouts::ShortTimeouts;
use crate::start_params::{Start, Started};
use crate::virtual_ips::VirtualIps;

/// The time of an input.
#[derive(Debug, Clone, Copy)]
pub struct Now {
    /// Monotonic time in ms.
    pub ms: u64,
    /// Seconds and nanoseconds since the epoch.
    pub wall_s: i64,
    pub wall_ns: u32,
    /// CPU time that the daemon has used.
    pub age: Age,
}

impl Now {
    pub fn of_fencer(self) -> fencer::Now {
        fencer::Now { ms: self.ms, wall: (self.wall_s, self.wall_ns) }
    }
}

/// This node and the configured nodes.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Identity {
    pub id: NodeId,
    pub name: String,
    pub cluster_name: String,
    /// Corosync's node list. A name is empty if the list has only an address.
    pub nodes: Vec<(NodeId, String)>,
}

/// Configuration that is fixed while the daemon runs.
#[derive(Debug, Clone)]
pub struct Config {
    /// Identifies this run of the daemon: a random UUID.
    pub uuid: String,
    pub pid: u32,
    /// Seed for the fencer's ids and delays.
    pub seed: u64,
    pub zone: Zone,
    /// The unparsed `node_start_state` and `node_action_limit` settings of this node.
    pub start_state: Option<String>,
    pub action_limit: Option<String>,
    pub processors: usize,
    /// `None` disables the built-in agents.
    pub agents: Option<OwnAgents>,
}

/// The Pacemaker of one node. Outputs must be performed in order; one may be answered while others are still queued.
#[derive(Debug)]
pub struct Pacemaker {
    shared: Shared,
    attrd: Attrd,
    fences: Fences,
    operations: Operations,
    durability: Durability,
    clock_question: ClockQuestion,
    local_options: LocalOptions,
    short_timeouts: ShortTimeouts,
    restart: Restart,
    shutdown: Shutdown,
    observer: Observer,
    /// Corosync is gone.
    alone: Option<CorosyncLoss>,
    /// The time of the last loop iteration.
    last_turn: Now,
    /// An input has arrived since the last CIB housekeeping.
    needs_cib_maintenance: bool,
}

impl Pacemaker {
    /// Creates a node's Pacemaker from its stored CIB and the start parameters of its running resources.
    pub fn new(
        now: Now,
        identity: Identity,
        config: Config,
        state: cib::State,
        started: BTreeMap<String, Start>,
    ) -> Pacemaker {
        Pacemaker::as_release(base::VERSION, now, identity, config, state, started)
    }

    /// The same under the version number of another release. The DC writes its version into the CIB, so a replay needs the
    /// recorded one.
    pub(crate) fn as_release(
        release: &str,
        now: Now,
        identity: Identity,
        config: Config,
        state: cib::State,
        started: BTreeMap<String, Start>,
    ) -> Pacemaker {
        let mut controller = Controller::new(controller::Config {
            id: identity.id,
            name: identity.name.clone(),
            cluster_name: identity.cluster_name.clone(),
            nodes: identity.nodes.clone(),
            version: base::PACEMAKER_VERSION.trim_end_matches(base::VERSION).to_string() + release,
            uuid: config.uuid.clone(),
        });
        if let Some(agents) = config.agents {
            controller.set_builtin_agents(agents.is_instant);
        }

        let mut shared = Shared {
            now,
            clients: Clients::new(&config.uuid),
            cib: cib::Replica::new(identity.id, &identity.name, &identity.nodes, &config.uuid, state),
            controller,
            executor: Executor::new(),
            local: NodeResources::new(identity.id, Started::new(started)),
            remotes: Remotes::default(),
            virtual_ips: VirtualIps::default(),
            alerts: Alerts::default(),
            log: Log::default(),
            outbox: Outbox::new(&identity, now),
            config,
            identity,
        };
        shared.controller.handle_node_list(&env!(shared), &shared.identity.nodes);

        Pacemaker {
            attrd: Attrd::default(),
            fences: Fences::new(&shared.identity, &shared.config),
            operations: Operations::new(shared.config.agents),
            durability: Durability::default(),
            clock_question: ClockQuestion::default(),
            local_options: LocalOptions::default(),
            short_timeouts: ShortTimeouts::default(),
            restart: Restart::default(),
            shutdown: Shutdown::default(),
            observer: Observer::default(),
            alone: None,
            last_turn: now,
            needs_cib_maintenance: false,
            shared,
        }
    }

    /// The next output; `None` until there is another input.
    pub fn poll_output(&mut self) -> Option<Output> {
        loop {
            let line = self.shared.log.poll().map(Output::Log);
            let next = line.or_else(|| {
                self.with_remotes(|remotes, cx| remotes.poll_local_answer(cx)).map(Output::Answer)
            });
            match next.or_else(|| self.shared.outbox.poll_output()) {
                Some(Output::Send { group, to, text }) if let Some(alone) = &mut self.alone => {
                    alone.keep(group, to.as_deref(), text);
                }
                Some(output) => return Some(output),
                None if self.advance() => {}
                None if std::mem::take(&mut self.needs_cib_maintenance) => self.maintain_cib(),
                None if self.deliver_loopback() => {}
                None => return None,
            }
        }
    }

    /// When [`Input::Timeout`](crate::Input::Timeout) is due, in ms of the monotonic clock.
    pub fn poll_timeout(&self) -> Option<u64> {
        let next = [
            self.shared.controller.poll_timeout(),
            self.shared.executor.poll_timeout(),
            self.attrd.poll_timeout(),
            self.fences.poll_timeout(),
            self.durability.poll_timeout(),
            self.shared.outbox.poll_timeout(),
            self.shared.remotes.poll_timeout(),
            self.short_timeouts.poll_timeout(),
            self.alone.as_ref().and_then(CorosyncLoss::poll_timeout),
        ];
        next.into_iter().flatten().min()
    }

    /// This node's copy of the CIB.
    pub fn copy(&self) -> &cib::Replica {
        &self.shared.cib
    }

    pub fn fencer(&self) -> &fencer::Fencer {
        self.fences.fencer()
    }

    pub fn controller(&self) -> &Controller {
        &self.shared.controller
    }

    /// The virtual IPs that are active on this node.
    pub fn virtual_ips(&self) -> impl Iterator<Item = &IpAddr> + Clone {
        self.shared.virtual_ips.addresses()
    }

    fn begin(&mut self, now: Now) {
        self.shared.set_time(now);
        self.needs_cib_maintenance = true;
    }

    /// Writes the batch, unless an update with results is in flight. Returns false if there was nothing to write.
    pub fn write_collected(&mut self, now: Now) -> bool {
        let attributes = self.attrd.poll_write();
        let saved = self.poll_saved_attributes();
        let is_due = self.shared.outbox.results().is_due(now.ms);
        let has_saved_resources = self.restart.save_changed_resources(&mut self.shared);
        if attributes.is_none() && saved.is_none() && !is_due && !has_saved_resources {
            return false;
        }
        self.begin(now);
        if is_due {
            self.shared.outbox.write_results();
        }
        self.shared.outbox.extend(saved);
        if let Some(status) = attributes {
            wiring::write_attributes(&mut self.shared, status);
        }
        true
    }

    /// The user whose groups must accompany a request, because the ACLs need them.
    pub fn asks_groups_for(&self, request: &Request) -> Option<String> {
        acl::user_of_request(&self.shared, request)
    }

    /// The user whose groups must be added to a CIB group message ([`GROUPS`]) before it is handled. Upstream's messages do
    /// not include them.
    pub fn asks_groups_of(&self, message: &Document) -> Option<String> {
        acl::user_of_message(&self.shared, message)
    }

    /// True while a falsely detected node failure is harmless in this cluster. The driver informs Corosync before it
    /// performs the next output.
    pub fn wants_short_timeouts(&self) -> bool {
        self.short_timeouts.is_wanted()
    }

    /// True while fencing is disabled in a cluster of `relevo vip`. Corosync knows whether `--fast` has set the token timeout.
    pub fn permits_fast_timeouts(&self) -> bool {
        self.short_timeouts.permits_fast()
    }

    /// The value of one of this node's transient attributes, which may be private.
    pub fn own_attribute(&self, name: &str) -> Option<&str> {
        self.attrd.value(name, &self.shared.identity.name)
    }
}
