//! The state machine: inputs, outputs, and the routing between the cores.

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::net::IpAddr;

use base::NodeId;
use base::iso8601::Zone;
use controller::{Age, Controller, Env};
use event_log::Event;
use executor::{Executor, Finish, OwnAgents};
use serde::{Deserialize, Serialize};
use xml::Document;

use crate::alerts::Alerts;
use crate::attrd::Attrd;
use crate::clients::{Clients, Request, Service};
use crate::corosync_loss::CorosyncLoss;
use crate::fence::Fences;
use crate::remote_nodes::{NodeResources, Remotes};

use crate::metadata_cache::MetadataCache;
use crate::output::{Group, Log, Members, Output};
use crate::restart::Restart;
use crate::results::Results;
use crate::short_timeouts::ShortTimeouts;
use crate::start_params::{Start, Started};
use crate::virtual_ips::VirtualIps;

/// If the wall clock and the monotonic clock diverge by this much between two loop iterations, in s, the wall clock was
/// stepped.
const CLOCK_SET_S: i64 = 5;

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
    pub(crate) config: Config,
    pub(crate) identity: Identity,
    /// The time of the last input.
    pub(crate) now: Now,
    pub(crate) clients: Clients,
    pub(crate) cib: cib::Replica,
    /// Sequence numbers of the latest requested save and the latest completed one.
    pub(crate) save: u64,
    pub(crate) saved: u64,
    /// Clients of the CIB that wait for their answer.
    pub(crate) answers: cib::PendingReplies,
    pub(crate) controller: Controller,
    pub(crate) executor: Executor,
    pub(crate) attrd: Attrd,
    pub(crate) shutdown: crate::pacemakerd::Shutdown,
    pub(crate) metadata_cache: MetadataCache,
    pub(crate) local: NodeResources,
    pub(crate) remotes: Remotes,
    pub(crate) observer: event_log::Observer,
    /// The host's one-minute load average, in hundredths.
    pub(crate) load: u32,
    /// Configuration version at the last check for orphans.
    pub(crate) orphans_probed: Option<[String; 2]>,

    /// Orphans whose probe was inconclusive, with the CIB version at that time.
    pub(crate) unresolved_orphans: BTreeMap<String, [String; 2]>,
    /// Whether this node has joined since its daemon was started.
    pub(crate) has_joined: bool,
    pub(crate) alerts: Alerts,
    /// Configuration version from which this node's options were read.
    pub(crate) options_read: Option<cib::Epochs>,

    /// Messages that we sent to ourselves.
    pub(crate) loopback: VecDeque<Document>,
    pub(crate) fences: Fences,
    pub(crate) virtual_ips: VirtualIps,
    pub(crate) short_timeouts: ShortTimeouts,
    pub(crate) results: Results,
    pub(crate) refreshes: crate::refresh::Refreshes,
    pub(crate) restart: Restart,
    pub(crate) log: Log,
    pub(crate) outputs: VecDeque<Output>,
    /// Corosync is gone.
    pub(crate) alone: Option<CorosyncLoss>,
    /// The time of the last loop iteration.
    last_turn: Now,
    /// An input has arrived since the last CIB housekeeping.
    needs_cib_maintenance: bool,
}

/// Builds the controller's `Env`. A macro, because it must borrow individual fields.
macro_rules! env {
    ($pacemaker:expr) => {
        Env {
            now_ms: $pacemaker.now.ms,
            wall_s: $pacemaker.now.wall_s,
            zone: $pacemaker.config.zone,
            age: $pacemaker.now.age,
            cib: &$pacemaker.cib,
        }
    };
}
pub(crate) use env;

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
        let mut pacemaker = Pacemaker {
            now,
            clients: Clients::new(&config.uuid),
            cib: cib::Replica::new(identity.id, &identity.name, &identity.nodes, &config.uuid, state),
            save: 0,
            saved: 0,
            answers: cib::PendingReplies::default(),
            controller,
            executor: Executor::new(),
            attrd: Attrd::default(),
            shutdown: Default::default(),
            metadata_cache: MetadataCache::new(config.agents),
            local: NodeResources::new(identity.id, Started::new(started)),
            remotes: Remotes::default(),
            observer: event_log::Observer::default(),
            load: 0,
            orphans_probed: None,

            unresolved_orphans: BTreeMap::new(),
            has_joined: false,
            alerts: Alerts::default(),
            options_read: None,

            loopback: VecDeque::new(),
            fences: Fences::new(&identity, &config),
            virtual_ips: VirtualIps::default(),
            short_timeouts: ShortTimeouts::default(),
            results: Results::default(),
            refreshes: Default::default(),
            restart: Restart::default(),
            log: Log::default(),
            outputs: VecDeque::new(),
            alone: None,
            last_turn: now,
            needs_cib_maintenance: false,
            config,
            identity,
        };
        pacemaker.controller.handle_node_list(&env!(pacemaker), &pacemaker.identity.nodes);
        pacemaker
    }

    /// The next output; `None` until there is another input.
    pub fn poll_output(&mut self) -> Option<Output> {
        loop {
            let line = self.log.poll().map(Output::Log);
            let next = line.or_else(|| {
                self.with_remotes(|remotes, cx| remotes.poll_local_answer(cx)).map(Output::Answer)
            });
            match next.or_else(|| self.outputs.pop_front()) {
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
            self.controller.poll_timeout(),
            self.executor.poll_timeout(),
            self.attrd.poll_timeout(),
            self.fences.poll_timeout(),
            self.answers.poll_timeout(),
            self.results.poll_timeout(),
            self.remotes.poll_timeout(),
            self.short_timeouts.poll_timeout(),
            self.alone.as_ref().and_then(CorosyncLoss::poll_timeout),
        ];
        next.into_iter().flatten().min()
    }

    /// This node's copy of the CIB.
    pub fn copy(&self) -> &cib::Replica {
        &self.cib
    }

    pub fn controller(&self) -> &Controller {
        &self.controller
    }

    pub(crate) fn handle_timeout(&mut self, now: Now) {
        self.begin(now);
        self.detect_clock_step();
        let due = |at: Option<u64>| at.is_some_and(|at| at <= now.ms);
        if due(self.controller.poll_timeout()) {
            self.controller.handle_timeout(&env!(self));
        }
        if due(self.executor.poll_timeout()) {
            self.executor.handle_timeout(now.ms, now.wall_s);
        }
        self.with_remotes(|remotes, cx| remotes.handle_timeout(cx));
        if due(self.attrd.poll_timeout()) {
            self.with_attrd(Attrd::handle_timeout);
        }
        self.with_attrd(Attrd::drop_absent);
        if due(self.fences.poll_timeout()) {
            self.with_fences(|fences, cx| fences.handle_timeout(cx));
        }
        if due(self.alone.as_ref().and_then(CorosyncLoss::poll_timeout)) {
            self.end_wait_for_corosync();
        }
        if due(self.short_timeouts.poll_timeout()) {
            self.schedule_deferred();
        }
        // Running actions end first: the result of a stop can spare this node its fencing.
        if self.controller.is_shutdown_overdue() && !self.executor.is_busy() {
            self.controller.force_shutdown();
        }
        self.follow_configuration();
        self.probe_orphans();
        self.with_fences(|fences, cx| fences.configure(cx));
    }

    /// Detects whether the wall clock was stepped since the last loop iteration.
    fn detect_clock_step(&mut self) {
        let last = std::mem::replace(&mut self.last_turn, self.now);
        let passed_s = i64::try_from(self.now.ms.saturating_sub(last.ms) / 1_000).unwrap_or(i64::MAX);
        let set_s = self.now.wall_s.saturating_sub(last.wall_s).saturating_sub(passed_s);
        if set_s.abs() < CLOCK_SET_S {
            return;
        }
        let (by_s, where_to) = (set_s.abs(), if set_s > 0 { "forward" } else { "back" });
        let text = format!("The system clock was set {where_to} by {by_s} s");
        self.log.notice("pacemaker-controld", &text);
        self.controller.handle_clock_set(&env!(self));
    }

    pub(crate) fn know_nodes(&mut self, nodes: &[(NodeId, String)]) {
        self.identity.nodes = nodes.to_vec();
        self.controller.handle_node_list(&env!(self), nodes);
        self.cib.know_nodes(nodes);
        self.needs_cib_maintenance = true;
    }

    pub(crate) fn handle_membership(&mut self, now: Now, members: &[NodeId], quorate: bool) {
        self.begin(now);
        if quorate != self.controller.is_quorate() {
            self.note(Event::Quorum { has: quorate });
        }
        self.forget_lost_witnesses(members);
        self.controller.handle_membership(&env!(self), members, quorate);
        self.alert_members(members);
    }

    pub(crate) fn handle_members(&mut self, now: Now, group: Group, members: &Members) {
        self.begin(now);
        if !members.dead.is_empty() {
            self.note_node_loss();
        }
        match group {
            Group::Controller => {
                self.note_members(members);
                if self.controller.peers().any(|peer| peer.is_running() && !members.nodes.contains(&peer.id))
                {
                    self.remotes.note_peer_loss(now.ms);
                }
                let processes = controller::Processes {
                    running: &members.nodes,
                    dead: &members.dead,
                    hosts_up: &members.hosts_up,
                    is_after_pause: members.after_pause,
                };
                self.controller.handle_processes(&env!(self), processes);
                if std::mem::take(&mut self.restart.wants_shutdown) {
                    self.handle_shutdown_request(now);
                }
            }
            Group::Attributes => self.with_attrd(|attrd, context| attrd.handle_members(context, members)),
            Group::Cib => self.cib_members(&members.nodes),
            Group::Fencer => self.with_fences(|fences, cx| fences.handle_members(cx, &members.nodes)),
            Group::Manager => {}
        }
    }

    pub(crate) fn handle_message(
        &mut self,
        now: Now,
        group: Group,
        node: NodeId,
        from: &str,
        message: Document,
    ) {
        self.begin(now);
        self.controller.handle_name(&env!(self), node, from);
        match group {
            Group::Cib => self.cib_message(node, from, message),
            Group::Controller => self.controller_message(node, from, message),
            Group::Attributes => {
                self.with_attrd(|attrd, context| attrd.handle_message(context, from, &message))
            }
            Group::Fencer => self.with_fences(|fences, cx| fences.handle_message(cx, node, from, message)),
            Group::Manager => {}
        }
    }

    pub(crate) fn handle_unreadable(
        &mut self,
        now: Now,
        group: Group,
        from: &str,
        is_direct: bool,
        text: &str,
    ) {
        self.begin(now);
        self.log.error("pacemakerd", &format!("Ignoring message from {from}: invalid XML"));
        // A broadcast is never an action for a local resource.
        if group == Group::Controller
            && is_direct
            && let Some(order) = crate::malformed::salvage(text)
        {
            self.refuse_action(order.root_element(), "the action is not valid XML");
        }
    }

    pub(crate) fn handle_request(&mut self, now: Now, request: Request) {
        self.begin(now);
        let Some(request) = self.admit_request(request) else { return };
        match request.service {
            Service::CibReadOnly | Service::CibReadWrite | Service::CibShared => self.cib_request(request),
            Service::Controller => self.controller_request(request),
            Service::Attributes => self.attribute_request(request),
            Service::Manager => self.manager_request(request),
            Service::Fencer => {
                let readable = self.readable_resources(&request);
                self.with_fences(|fences, cx| fences.handle_request(cx, request, readable));
            }
            Service::Executor => self.clients.acknowledge(&request, base::ExitCode::PROTOCOL.0),
        }
    }

    pub(crate) fn handle_graph(
        &mut self,
        now: Now,
        id: u32,
        decision: Result<(&Document, Option<u64>), &str>,
    ) {
        self.begin(now);
        match decision {
            Ok((graph, recheck_ms)) => {
                self.controller.handle_graph(&env!(self), id, graph, recheck_ms);
            }
            Err(reason) => self.controller.handle_scheduler_failure(&env!(self), id, reason),
        }
    }

    pub(crate) fn handle_operation_end(&mut self, now: Now, call_id: i32, finish: Finish) {
        self.begin(now);
        self.executor.finished(now.ms, now.wall_s, call_id, finish);
    }

    pub(crate) fn handle_addresses_gone(&mut self, now: Now, gone: Option<&BTreeSet<IpAddr>>) {
        self.begin(now);
        for resource in self.virtual_ips.lost(gone) {
            let text =
                format!("The address of {resource} was removed from its interface: running its monitor now");
            self.log.notice("pacemaker-execd", &text);
            self.executor.recheck(&resource, now.ms, now.wall_s);
        }
    }

    /// The virtual IPs that are active on this node.
    pub fn virtual_ips(&self) -> impl Iterator<Item = &IpAddr> + Clone {
        self.virtual_ips.addresses()
    }

    /// Most changes of the network leave all interfaces up, and need no message.
    pub(crate) fn handle_interfaces_down(&mut self, now: Now, names: Option<&str>) {
        if names.is_some() || self.attrd.has_entry(&self.identity.name, base::INTERFACES_DOWN_ATTRIBUTE) {
            self.publish(now, base::INTERFACES_DOWN_ATTRIBUTE, names);
        }
    }

    /// Publishes a fact about this host to all nodes, because the cluster status may be viewed from any of them.
    pub(crate) fn publish(&mut self, now: Now, attribute: &str, value: Option<&str>) {
        self.begin(now);
        let name = self.identity.name.clone();
        self.send_attribute(&name, attribute, value);
    }

    pub(crate) fn begin(&mut self, now: Now) {
        self.now = now;
        self.needs_cib_maintenance = true;
    }

    /// Handles the next output of a core; false if there is none.
    fn advance(&mut self) -> bool {
        if let Some(output) = self.controller.poll_output() {
            self.controller_output(output);
        } else if let Some(output) = self.executor.poll_output() {
            self.executor_output(output);
        } else if let Some(message) = self.loopback.pop_front() {
            let name = self.identity.name.clone();
            self.controller_message(self.identity.id, &name, message);
        } else {
            return self.with_remotes(|remotes, cx| remotes.advance(cx))
                || self.with_fences(|fences, cx| fences.advance(cx));
        }
        true
    }

    fn controller_output(&mut self, output: controller::Output) {
        use controller::Output as Effect;
        match output {
            Effect::Send { host, message } => self.send_controller(host.as_deref(), message),
            Effect::Cib { call, operation, section, options, data } => {
                self.internal_cib(call, operation, section.as_deref(), options, data.as_ref());
            }
            Effect::SyncOurs => self.sync_ours(),
            Effect::SyncFrom(node) => self.ask_for_cib(&node, Some(&BTreeSet::from([self.identity.id]))),
            Effect::Schedule(id) => self.schedule(id),
            Effect::Attribute { node, name, value } => self.send_attribute(&node, &name, value.as_deref()),
            Effect::ClearFailures { resource, node, operation } => {
                self.send_clear_failures(Some(&resource), Some(&node), operation.as_ref());
            }
            Effect::Fence(order) => self.with_fences(|fences, cx| fences.fence(cx, order)),
            Effect::RemoteDown(node) => {
                self.purge_attributes(&node);
                self.with_remotes(|_, cx| crate::remote_nodes::announce(cx, &node, false));
            }
            Effect::StillRuns(resources) => self.leave_behind(&resources),
            Effect::SelfFence => {
                self.log.error(
                    "pacemaker-controld",
                    "Quorum lost: resetting this host, as no-quorum-policy requires",
                );
                self.outputs.push_back(Output::EndHost);
            }
            Effect::Exit => {
                self.log.notice("pacemaker-controld", "Leaving the cluster");
                self.note(Event::Stopped { node: self.identity.name.clone() });
                self.discard_saved_state();
                self.outputs.push_back(Output::Leave);
            }
            Effect::Log(level, text) => match level {
                controller::Level::Error => self.log.error("pacemaker-controld", &text),
                controller::Level::Warning => self.log.warning("pacemaker-controld", &text),
                controller::Level::Notice => self.log.notice("pacemaker-controld", &text),
            },
        }
        self.attrd.set_writer(self.controller.is_dc());
    }

    pub(crate) fn send(&mut self, group: Group, to: Option<&str>, text: String) {
        if group == Group::Cib {
            // Keep CIB changes in order.
            self.write_results();
        }
        self.outputs.push_back(Output::Send { group, to: to.map(str::to_string), text });
    }
}
