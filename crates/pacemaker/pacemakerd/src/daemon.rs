//! The daemon's event loop around the core, with all descriptors in one poller.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::rc::Rc;
use std::sync::Arc;
use std::time::Duration;

use base::NodeId;
use base::iso8601::Zone;
use controller::Age;
use corosync_client::{Cfg, CfgEvent, Quorum, QuorumEvent};
use event_log::{Entry, Event};
use pacemaker_core::recording::Origin;
use pacemaker_core::{Group, Identity, Input, Level, Now, Output, Pacemaker, Request, Restored, SavedStatus};
use pacemaker_wire::own::cib::{GROUPS, GroupNames};
use pacemaker_wire::own::connections as wire_connections;
use remote_transport::Links;
use runner::{Ended, Runner, own_agents};
use sys::background::{JobEnd, Jobs};
use sys::poll::{Interest, Poller, Ready};
use sys::rtnl::Watcher;
use xml::Document;

use crate::accounts::groups_of;
use crate::addresses::{Network, Vanished};
use crate::alerts::Alerts;
use crate::cib_server::CibServer;
use crate::cpg::{Departure, GroupEvent, Member};
use crate::debug;
use crate::endpoints::{Endpoints, SERVICES};
use crate::events::agent_errors::AgentErrors;
use crate::events::announcements::{self, Announcements};
use crate::events::event_store::{self, EventStore};
use crate::events::event_sync::{self, Gap, SyncAction};
use crate::events::health_watch::HealthWatch;
use crate::events::host::HostWatch;
use crate::events::notifier::Notifier;
use crate::fence::agents::Agents;
use crate::load::LoadSampler;
use crate::log::Log;
use crate::peer_ports::PeerPorts;
use crate::recording::Recording;
use crate::scheduler_thread::{Decision, SchedulerThread};
use crate::settings::Settings;
use crate::short_timeouts::ShortTimeouts;
use crate::signals::{Notice, Signals};
use crate::store::pe_inputs::Series;
use crate::store::saved_state::{self, Inherited, SavedState};
use crate::store::saver::Saver;
use crate::supervisor::heartbeat::{self, Heartbeat, Serving};
use crate::supervisor::recent_failures::RecentFailures;
use crate::virtual_ips::VirtualIps;

const TOKEN_SIGNAL: u64 = 1;
const TOKEN_QUORUM: u64 = 2;
const TOKEN_POLICY: u64 = 3;
const TOKEN_SAVED: u64 = 4;
const TOKEN_ADDRESSES: u64 = 5;
const TOKEN_CFG: u64 = 6;
const TOKEN_REMOTE_NODES: u64 = 7;
const TOKEN_REMOTE_CIB: u64 = 8;
const TOKEN_NODE_LIST: u64 = 9;
const TOKEN_GROUP: u64 = 10;
const TOKEN_MISSED_EVENTS: u64 = 28;
const TOKEN_ANNOUNCEMENTS: u64 = 29;
const TOKEN_SERVICE: u64 = 30;
const TOKEN_AGENT: u64 = 1_000;
/// Maximum outputs performed per iteration before other inputs are polled again.
const MAX_PUMP: usize = 100_000;
/// Retry interval for a send that Corosync did not accept.
const RETRY: Duration = Duration::from_millis(1);
/// Exit status after an internal error (EX_SOFTWARE).
pub(crate) const EXIT_FAULT: i32 = 70;

/// Why the daemon could not start.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error("cannot connect to corosync ({0}); start it first: systemctl start corosync")]
    Corosync(#[from] corosync_client::Error),
    #[error("{0}; is another pacemakerd running? (systemctl status pacemaker)")]
    Endpoint(#[from] qb::ServerError),
    #[error("system call failed: {0}")]
    System(#[from] sys::Errno),
    #[error("cannot start a thread: {0}")]
    Thread(std::io::Error),
}

/// The whole daemon.
pub struct Daemon {
    pub(crate) identity: Identity,
    pub(crate) settings: Arc<Settings>,
    pub(crate) log: Log,
    pub(crate) poller: Poller,
    signals: Rc<Signals>,
    pub(crate) heartbeat: Rc<Heartbeat>,
    pub(crate) saved: SavedState,
    pub(crate) quorum: Quorum,
    /// A ring that goes into the heartbeat when the group events that came with it have been handled too.
    new_ring: Option<u64>,
    /// Corosync asks through this connection before it honours a shutdown request.
    pub(crate) cfg: Cfg,
    pub(crate) bus: Vec<Member>,
    pub(crate) endpoints: Endpoints,
    pub(crate) remote_links: Links,
    pub(crate) cib_server: CibServer,
    pub(crate) pacemaker: Pacemaker,
    /// The recording of the core's inputs, if enabled.
    recording: Option<Recording>,
    pub(crate) saver: Saver,
    pub(crate) event_writer: EventStore,
    pub(crate) announcements: Announcements,
    pub(crate) agent_errors: AgentErrors,
    pub(crate) notifier: Notifier,
    pub(crate) health: HealthWatch,
    pub(crate) host: HostWatch,
    /// The membership change that the core is handling.
    pub(crate) departure: Option<Departure>,
    /// The gap in this node's event log, until a peer is asked to fill it.
    missed: Option<Gap>,
    /// The answers to such requests of peers, with their recipients, by the time of the request.
    missed_answers: Jobs<u64, (String, String)>,
    pub(crate) runner: Runner,
    pub(crate) peer_ports: PeerPorts,
    pub(crate) fence_agents: Agents,
    pub(crate) alerts: Alerts,
    pub(crate) policy: SchedulerThread,
    load: LoadSampler,
    /// `None` if netlink is unavailable; a lost address is then detected only by the next monitor.
    pub(crate) watcher: Option<Watcher>,
    pub(crate) vanished: Vanished,
    pub(crate) network: Network,
    pub(crate) virtual_ips: VirtualIps,
    sbd: crate::sbd::Watch,
    /// When to look for virtual IPs on interfaces that are down.
    pub(crate) interface_check_ms: Option<u64>,
    short_timeouts: ShortTimeouts,
    pub(crate) leave_at_ms: Option<u64>,
    /// When the node list is to be read again.
    pub(crate) learn_at_ms: Option<u64>,
    pub(crate) node_list: corosync_client::Cmap,
    pub(crate) exit: Option<i32>,
    /// How often Corosync has been lost lately.
    pub(crate) corosync_losses: RecentFailures,
    /// Corosync is gone.
    pub(crate) orphan: Option<crate::reconnect::Reconnect>,
}

pub(crate) fn now() -> Now {
    let (wall_ns, cpu_ns) = (sys::clock::realtime_ns(), sys::clock::thread_cpu_ns());
    Now {
        ms: sys::clock::monotonic_ms(),
        wall_s: (wall_ns / 1_000_000_000) as i64,
        wall_ns: (wall_ns % 1_000_000_000) as u32,
        age: Age { seconds: cpu_ns / 1_000_000_000, nanoseconds: cpu_ns % 1_000_000_000 },
    }
}

impl Daemon {
    /// Connects to Corosync and opens all endpoints and files. `signals` must be created before any thread, or a signal
    /// would terminate the process instead of being read.
    ///
    /// # Errors
    /// [`StartError`]; the caller may retry if Corosync is not running yet.
    pub fn connect(
        verbose: bool,
        signals: Rc<Signals>,
        heartbeat: Rc<Heartbeat>,
    ) -> Result<Daemon, StartError> {
        let local_id = corosync_client::Cpg::open()?.local_node()?;
        let identity = crate::node::identity(local_id)?;
        let settings = Arc::new(Settings::load());
        let log = Log::start(settings.clone(), &identity.name, verbose);
        settings.warn_of_mistakes(&log, "pacemakerd");
        let poller = Poller::new()?;
        poller.add(&*signals, TOKEN_SIGNAL, Interest::READ)?;
        let uuid = random_uuid();
        let endpoints = Endpoints::open()?;
        for (index, (_, server)) in endpoints.servers().enumerate() {
            poller.add(server.fd(), TOKEN_SERVICE + index as u64, Interest::READ)?;
        }
        let remote_links = Links::new(remote::MAX_REQUEST_BYTES)?;
        poller.add(remote_links.fd(), TOKEN_REMOTE_NODES, Interest::READ)?;
        let cib_server = CibServer::new(&poller, TOKEN_REMOTE_CIB, &settings, log.clone())?;
        let (saver, state) = Saver::open(&log)?;
        poller.add(saver.wake(), TOKEN_SAVED, Interest::READ)?;
        let watcher = Watcher::open().ok();
        if let Some(watcher) = &watcher {
            poller.add(watcher, TOKEN_ADDRESSES, Interest::READ)?;
        }
        let policy = SchedulerThread::start(log.clone())?;
        poller.add(policy.wake(), TOKEN_POLICY, Interest::READ)?;
        let mut quorum = Quorum::open()?;
        quorum.track(true, true)?;
        poller.add(quorum.fd(), TOKEN_QUORUM, Interest::READ)?;
        let mut cfg = Cfg::open()?;
        cfg.track()?;
        let nodes = crate::node::addresses(&mut cfg, &identity);
        let owners = crate::node::with_owners(&nodes, &identity);
        poller.add(cfg.fd(), TOKEN_CFG, Interest::READ)?;
        let node_list = crate::node::track_node_list()?;
        poller.add(node_list.fd(), TOKEN_NODE_LIST, Interest::READ)?;
        log.notice("pacemaker-controld", "Connecting to Corosync cluster layer");
        let mut bus = Vec::new();
        for (index, group) in Group::ALL.into_iter().enumerate() {
            let member = Member::join(group, &identity.name)?;
            poller.add(member.fd(), TOKEN_GROUP + index as u64, Interest::READ)?;
            bus.push(member);
        }
        let (announcer, announcements) = announcements::channel()?;
        poller.add(&*announcements.wake, TOKEN_ANNOUNCEMENTS, Interest::READ)?;
        let health = HealthWatch::start(identity.name.clone(), log.clone(), announcer.clone());
        let host = HostWatch::start(identity.name.clone(), announcer.clone());
        let virtual_ips =
            VirtualIps::start(&identity, announcer.clone(), log.clone()).map_err(StartError::Thread)?;
        let missed = Gap::before(announcements::now_ms(), &event_store::file());
        let missed_answers = Jobs::new(&poller, TOKEN_MISSED_EVENTS)?;
        let saved = SavedState::new(saved_state::DIRECTORY);
        let started = saved.starts();
        let (now, config) = (now(), facts(&settings, uuid));
        let origin = Origin { now, identity: &identity, config: &config, state: &state, started: &started };
        let recording = Recording::start(&settings, &log, &origin);
        let pacemaker = Pacemaker::new(now, identity.clone(), config, state, started);
        log.notice("pacemakerd", &format!("Started on {} (node {})", identity.name, identity.id));
        Ok(Daemon {
            peer_ports: PeerPorts::new(&nodes),
            identity,
            runner: Runner::new(&poller, TOKEN_AGENT, settings.for_agents("pacemaker-execd"), owners)?,
            fence_agents: Agents::new(&poller, settings.for_agents("pacemaker-fenced"))?,
            alerts: Alerts::new(log.clone()),
            agent_errors: AgentErrors::start(settings.log_file().map(Into::into), announcer.clone()),
            health,
            host,
            notifier: Notifier::start(log.clone()),
            announcements,
            departure: None,
            remote_links,
            cib_server,
            settings,
            log,
            poller,
            signals,
            heartbeat,
            saved,
            quorum,
            new_ring: None,
            cfg,
            bus,
            endpoints,
            pacemaker,
            recording,
            saver,
            event_writer: EventStore::start(Path::new(event_store::DIRECTORY)),
            missed,
            missed_answers,

            policy,
            load: LoadSampler::new(now.ms),
            watcher,
            vanished: Vanished::default(),
            network: Network::default(),
            virtual_ips,
            sbd: crate::sbd::Watch::default(),
            interface_check_ms: Some(0),
            short_timeouts: ShortTimeouts::default(),
            leave_at_ms: None,
            learn_at_ms: None,
            node_list,
            exit: None,
            corosync_losses: RecentFailures::default(),
            orphan: None,
        })
    }

    /// Runs until the node leaves, and returns the exit status. An internal error terminates the daemon, which the supervisor
    /// restarts.
    pub fn run(mut self, corosync_losses: &mut RecentFailures) -> i32 {
        self.corosync_losses = std::mem::take(corosync_losses);
        let status = catch_unwind(AssertUnwindSafe(|| self.serve())).unwrap_or(EXIT_FAULT);
        *corosync_losses = std::mem::take(&mut self.corosync_losses);

        if status == EXIT_FAULT {
            self.log.error("pacemakerd", "Internal error in Pacemaker: exiting");
        }
        if status == crate::reconnect::COROSYNC_IS_BACK && self.pacemaker.controller().is_shutting_down() {
            self.signals.request_shutdown();
        }
        if status == 0 {
            // The other nodes do not wait for sbd, and the supervisor does not take this wait for a hang.
            self.bus.clear();
            self.heartbeat.end(status);
            crate::sbd::report_shutdown(&self.pacemaker, self.endpoints, &self.log);
        }
        self.log.settle();
        status
    }

    /// Gives the core what an earlier daemon has left. Returns the results of the agents that have exited since.
    fn restore(&mut self, is_recent: bool) -> Vec<Ended> {
        let Inherited { attributes, status, resources } = self.saved.inherit(is_recent);
        let adopted = self.runner.adopt(&self.poller, &self.saved.agents(), attributes.is_some());
        self.fence_agents.record_in(self.saved.agents());
        if let Some(status) = status {
            let unchanged_ring = self.heartbeat.ring().and_then(crate::node::members_of_ring);
            let absent_ms = self.heartbeat.absent_ms();
            let has_missed_nothing =
                self.heartbeat.handled_ms().is_some_and(crate::node::have_peers_been_silent);
            self.handle_input(Input::SavedStatus(SavedStatus {
                status,
                absent_ms,
                unchanged_ring,
                has_missed_nothing,
            }));
        }
        if let Some(saved) = attributes {
            self.handle_input(Input::SavedAttributes(saved));
        }
        if !resources.is_empty() || !adopted.agents.is_empty() {
            self.handle_input(Input::Restored(Restored { resources, agents: adopted.agents }));
        }
        adopted.ended
    }

    fn serve(&mut self) -> i32 {
        // Without a stored CIB, the cluster has been destroyed, and the state belongs to no resource of the new one.
        let has_cib = self.pacemaker.copy().epochs() != (0, 0);
        let ended = self.restore(has_cib && self.heartbeat.was_serving_recently());
        self.handle_input(Input::Start);
        if crate::sbd::runs() {
            self.handle_input(crate::sbd::look());
        }
        for ended in ended {
            self.agent_ended(ended);
        }
        let mut ready: Vec<Ready> = Vec::new();
        loop {
            self.follow_virtual_ips();
            self.pump();
            while self.write_collected() {
                self.pump();
            }
            if self.pacemaker.has_recorded_all_results() {
                self.runner.discard_records();
            }
            if let Some(ring) = self.new_ring.take() {
                self.heartbeat.set_ring(ring);
            }
            self.saved.retry(sys::clock::monotonic_ms());
            self.review_saved_state();
            self.follow_health();
            let controller = self.pacemaker.controller();
            if !controller.is_dc() {
                self.policy.forget_decisions();
            }
            if controller.is_shutting_down() {
                self.heartbeat.set_stopping(controller.is_dismissed());
            }
            let has_upstream_dc = controller.dc_name().map(|_| controller.is_led_by_foreign());
            // A DC whose scheduler is stuck recovers nothing, so it must look hung to the supervisor.
            if self.policy.is_alive(sys::clock::monotonic_ms()) {
                let restarts_corosync = !self.pacemaker.has_fencing();
                self.heartbeat.beat(Some(Serving { has_upstream_dc, restarts_corosync }));
            }
            self.remote_links.flush();
            self.cib_server.links.flush();
            if let Some(status) = self.exit {
                if ![crate::reconnect::COROSYNC_IS_BACK, crate::reconnect::EXIT_AWAIT_COROSYNC]
                    .contains(&status)
                {
                    self.log.notice("pacemakerd", &format!("Shutdown complete | exit status {status}"));
                }
                return status;
            }
            if let Err(error) = self.poller.wait(&mut ready, Some(self.timeout())) {
                self.log.error("pacemakerd", &format!("Cannot wait for events: {error}"));
                return 71;
            }
            for event in &ready {
                self.dispatch(event.token);
            }
            self.timers();
        }
    }

    fn timeout(&self) -> Duration {
        let now = sys::clock::monotonic_ms();
        let next = [
            self.pacemaker.poll_timeout(),
            self.leave_at_ms,
            self.learn_at_ms,
            Some(self.load.next_ms),
            self.health.poll_timeout(),
            self.alerts.poll_timeout(),
            self.interface_check_ms,
            self.short_timeouts.poll_timeout(),
            self.orphan.as_ref().and_then(crate::reconnect::Reconnect::poll_timeout),
        ];
        let wait = next.into_iter().flatten().min().map(|at| Duration::from_millis(at.saturating_sub(now)));
        let most = if self.bus.iter().any(Member::has_queue) { RETRY } else { heartbeat::INTERVAL };
        wait.map_or(most, |wait| wait.min(most))
    }

    fn timers(&mut self) {
        let now_ms = sys::clock::monotonic_ms();
        let due = |at: Option<u64>| at.is_some_and(|at| at <= now_ms);
        if due(self.alerts.poll_timeout()) {
            self.alerts.handle_timeout(now_ms);
        }
        if due(self.orphan.as_ref().and_then(crate::reconnect::Reconnect::poll_timeout)) {
            self.try_reconnect(now_ms);
        }
        if due(self.learn_at_ms) {
            self.learn_nodes();
        }
        if let Some(load) = self.load.sample(now_ms) {
            self.handle_input(Input::Load(load));
        }
        if due(self.leave_at_ms) {
            self.exit = Some(self.exit_status());
        }
        self.check_network(now_ms);
        if let Some(state) = self.sbd.news(now_ms) {
            self.handle_input(state);
        }
        self.cib_server.follow(self.pacemaker.copy().root_element(), now_ms);
        self.short_timeouts.discard_events();
        self.handle_input(Input::Timeout);
        for index in 0..self.bus.len() {
            if let Err(error) = self.bus[index].flush() {
                self.lost_corosync(&error);
            }
        }
    }

    fn dispatch(&mut self, token: u64) {
        match token {
            TOKEN_SIGNAL => self.take_signals(),
            TOKEN_QUORUM => self.quorum_events(),
            TOKEN_CFG => self.cfg_events(),
            TOKEN_NODE_LIST => self.node_list_events(),
            TOKEN_REMOTE_NODES => self.remote_events(),
            TOKEN_REMOTE_CIB => {
                let inputs = self.cib_server.dispatch(&self.poller, sys::clock::monotonic_ms());
                self.client_inputs(inputs);
            }
            TOKEN_ANNOUNCEMENTS => self.take_announcements(),
            TOKEN_MISSED_EVENTS => self.send_missed_events(),
            TOKEN_POLICY => self.decisions(),
            TOKEN_ADDRESSES => self.note_address_changes(),
            TOKEN_SAVED => {
                if let Some((number, kept)) = self.saver.take_report(&self.log) {
                    self.handle_input(Input::Saved { number, kept });
                }
            }
            token if token >= crate::alerts::FIRST_TOKEN => self.alerts.ready(&self.poller, token),
            token if token >= crate::fence::agents::TOKEN => {
                for (run, ended) in self.fence_agents.ready(&self.poller, token) {
                    self.handle_input(Input::FenceAgentEnd { run, ended });
                }
            }
            token if token >= TOKEN_AGENT => self.agent_ready(token),
            token if token >= TOKEN_SERVICE => {
                if let Some((service, _)) = SERVICES.get((token - TOKEN_SERVICE) as usize) {
                    self.endpoints.make_room(*service, self.pacemaker.copy().text_bytes());
                    let inputs = self.endpoints.dispatch(*service);
                    self.client_inputs(inputs);
                }
            }
            token => {
                let index = (token - TOKEN_GROUP) as usize;
                self.bus_events(index);
            }
        }
    }

    fn take_signals(&mut self) {
        while let Some(notice) = self.signals.next_notice() {
            match notice {
                Notice::Shutdown(signal) => {
                    self.log.notice("pacemakerd", &format!("Shutting down Pacemaker on signal {signal}"));
                    self.handle_input(Input::ShutdownRequest);
                }
                Notice::Adopted => {
                    let Identity { name, id, .. } = &self.identity;
                    let text = format!(
                        "Started on {name} (node {id}) after an unexpected exit; the controller kept running"
                    );
                    self.log.notice("pacemakerd", &text);
                    self.handle_input(Input::SupervisorRestarted);
                }
            }
        }
    }

    fn client_inputs(&mut self, inputs: Vec<Input>) {
        for input in inputs {
            match input {
                Input::Request(request) => self.client_request(request),
                other => self.handle_input(other),
            }
        }
    }

    fn client_request(&mut self, mut request: Request) {
        if let Some(user) = self.pacemaker.asks_groups_for(&request) {
            // Without the groups, an ACL that denies something to one of them would not apply.
            let Some(groups) = groups_of(&user) else {
                let text = format!("Ignoring a request of user {user}: the name service does not answer");
                return self.log.warning("pacemakerd", &text);
            };
            request.groups = Some(groups);
        }
        self.handle_input(Input::Request(request));
        self.pump();
    }

    fn quorum_events(&mut self) {
        loop {
            match self.quorum.poll_event() {
                Ok(Some(QuorumEvent::State { quorate, members, ring_sequence })) => {
                    self.new_ring = Some(ring_sequence);
                    self.note_members(&members);
                    self.note_silent_nodes(&members);
                    self.handle_input(Input::Membership { members, quorate });
                    self.pump();
                }
                // Only a connection of model 1 gets these.
                Ok(Some(QuorumEvent::Quorum { .. } | QuorumEvent::Nodes { .. })) => {}
                Ok(None) => return,
                Err(error) => return self.lost_corosync(&error),
            }
        }
    }

    /// As upstream, refuses a Corosync shutdown while Pacemaker runs. Use `pcs cluster stop` instead.
    fn cfg_events(&mut self) {
        loop {
            match self.cfg.poll_event() {
                Ok(Some(CfgEvent::ShutdownAsked { .. })) => {
                    let text = "Refused Corosync shutdown request: Pacemaker is still running";
                    self.log.notice("pacemakerd", text);
                    if let Err(error) = self.cfg.reply_to_shutdown(false) {
                        return self.lost_corosync(&error);
                    }
                }
                Ok(None) => return,
                Err(error) => return self.lost_corosync(&error),
            }
        }
    }

    fn bus_events(&mut self, index: usize) {
        loop {
            let Some(member) = self.bus.get_mut(index) else { return };
            let group = member.group;
            match member.poll() {
                Ok(Some(event)) => {
                    if group == Group::Controller && matches!(event, GroupEvent::Members(_)) {
                        self.departure = Some(member.departure.clone());
                    }
                    // The event log must have a decision before the results of its actions, and a node must know of a
                    // handover before it starts the address.
                    let is_order = group == Group::Controller && matches!(event, GroupEvent::Message { .. });
                    if (is_order || matches!(group, Group::Cib | Group::Fencer))
                        && let Some(manager) = self.bus.iter().position(|it| it.group == Group::Manager)
                    {
                        self.bus_events(manager);
                        if self.orphan.is_some() {
                            return;
                        }
                    }
                    self.bus_event(group, event);
                    self.pump();
                    self.departure = None;
                }
                Ok(None) => return,
                Err(error) => return self.lost_corosync(&error),
            }
        }
    }

    fn bus_event(&mut self, group: Group, event: GroupEvent) {
        match event {
            GroupEvent::Members(members) => {
                if group == Group::Manager {
                    self.request_missed_events(&members.nodes);
                    self.virtual_ips.connections.handle_members(&members.nodes, &members.dead);
                }
                self.handle_input(Input::Members { group, members });
            }
            GroupEvent::Garbled { node, reason } => {
                self.log.error("pacemakerd", &format!("Cannot parse message from node {node}: {reason}"));
            }
            GroupEvent::Message { node, message } => {
                let is_direct = !message.to_name.is_empty();
                if is_direct && message.to_name != self.identity.name {
                    return;
                }
                let (from, text) = (message.from_name, message.text);
                match Document::parse(&text) {
                    Ok(content) if let Some(text) = wire_connections::decode(content.root_element()) => {
                        self.receive_connections(connections::Node { id: node, name: from }, &text)
                    }
                    Ok(content) if group == Group::Manager => self.receive_missed_events(&from, &content),
                    Ok(content) => self.hand_over(group, node, from, content),
                    Err(_) => self.handle_input(Input::Unreadable { group, from, is_direct, text }),
                }
            }
        }
    }

    /// Requests the missed events once, as soon as a peer is present.
    fn request_missed_events(&mut self, members: &[NodeId]) {
        let other = members.iter().find(|id| **id != self.identity.id);
        if let Some((other, gap)) = other.and_then(|id| Some((*id, self.missed.take()?))) {
            self.send(Group::Manager, None, gap.question(other).to_text());
        }
    }

    fn receive_missed_events(&mut self, from: &str, message: &Document) {
        match event_sync::read(message.root_element(), self.identity.id) {
            Some(SyncAction::Answer(gap)) => {
                let to = from.to_string();
                let answer = move || (to, gap.answer(&event_store::file()));
                if let Err(error) = self.missed_answers.start(sys::clock::monotonic_ns(), answer) {
                    self.log.warning("pacemakerd", &format!("Cannot send missed events to {from}: {error}"));
                }
            }
            Some(SyncAction::Entries(entries)) => entries.into_iter().for_each(|entry| self.note(entry)),
            Some(SyncAction::Announced(entry)) if from != self.identity.name => {
                self.note(Entry { at_ms: announcements::now_ms(), ..*entry });
            }
            Some(SyncAction::Incidents(text)) if from != self.identity.name => {
                self.health.receive(from, text)
            }
            Some(SyncAction::Announced(_) | SyncAction::Incidents(_)) | None => {}
        }
    }

    fn send_missed_events(&mut self) {
        for (_, end) in self.missed_answers.take() {
            if let JobEnd::Done((to, answer)) = end {
                self.send(Group::Manager, Some(&to), answer);
            }
        }
    }

    /// Passes a group message to the core.
    fn hand_over(&mut self, group: Group, node: NodeId, from: String, mut content: Document) {
        if group == Group::Cib
            && let Some(user) = self.pacemaker.asks_groups_of(&content)
        {
            GROUPS.write(&mut content, &GroupNames(groups_of(&user).unwrap_or_default()));
        }
        self.handle_input(Input::Message { group, node, from, content });
    }

    fn decisions(&mut self) {
        self.policy.wake().clear();
        while let Some(decision) = self.policy.take() {
            self.log_scheduler_input(&decision);
            let Decision { id, graph, recheck_ms, news, .. } = decision;
            if let Some(news) = news.filter(|_| self.pacemaker.controller().is_dc()) {
                let id = Some(event_log::short_id(&random_uuid()));
                self.announce(Entry { id, ..Entry::new(announcements::now_ms(), Event::Decided(news)) });
            }
            self.handle_input(match graph {
                Ok(graph) => Input::Decision { id, recheck_ms, graph },
                Err(reason) => Input::NoDecision { id, reason },
            });
        }
    }

    fn log_scheduler_input(&self, decision: &Decision) {
        let Some(input) = &decision.input else { return };
        let (level, with) = match decision.series {
            Series::Input => (Level::Notice, ""),
            Series::Warning => (Level::Warning, " (with warnings)"),
            Series::Error => (Level::Error, " (with errors)"),
        };
        let text =
            format!("Calculated transition {}{with}, saving inputs in {}", decision.id, input.display());
        self.log.line("pacemaker-schedulerd", level, &text);
    }

    /// Passes an input to the core.
    pub(crate) fn handle_input(&mut self, input: Input) {
        let now = now();
        Recording::go_on(&mut self.recording, |recorder| Some(recorder.input(now, &input)));
        self.log.debug(|| debug::of_input(&input));
        self.pacemaker.handle(now, input);
    }

    fn write_collected(&mut self) -> bool {
        let now = now();
        let has_written = self.pacemaker.write_collected(now);
        if has_written {
            Recording::go_on(&mut self.recording, |recorder| Some(recorder.input(now, &Input::Collected)));
        }
        has_written
    }

    fn poll_output(&mut self) -> Option<Output> {
        let output = self.pacemaker.poll_output();
        self.short_timeouts.follow(&self.pacemaker, self.orphan.is_none());
        Recording::go_on(&mut self.recording, |recorder| recorder.output(output.as_ref()));
        self.log.debug(|| output.as_ref().and_then(debug::of_output));
        output
    }

    /// Performs the core's outputs until there are none.
    pub(crate) fn pump(&mut self) {
        for _ in 0..MAX_PUMP {
            let Some(output) = self.poll_output() else { return };
            self.carry_out(output);
            self.review_saved_state();
        }
    }
}

/// The core's configuration for this run and host.
fn facts(settings: &Settings, uuid: String) -> pacemaker_core::Config {
    pacemaker_core::Config {
        uuid,
        pid: std::process::id(),
        seed: random_seed(),
        zone: Zone::Local(sys::clock::utc_offset_s),
        start_state: settings.text("node_start_state").map(str::to_ascii_lowercase),
        action_limit: settings.text("node_action_limit").map(str::to_string),
        processors: std::thread::available_parallelism().map_or(1, usize::from),
        agents: (!agents::installed::prefers_packaged()).then(own_agents),
    }
}

pub(crate) fn random_seed() -> u64 {
    let mut seed = [0; 8];
    if getrandom::fill(&mut seed).is_err() {
        seed = (sys::clock::realtime_ns() as u64).to_ne_bytes();
    }
    u64::from_ne_bytes(seed)
}

pub(crate) fn random_uuid() -> String {
    let mut bytes = [0u8; 16];
    if getrandom::fill(&mut bytes).is_err() {
        bytes[..8].copy_from_slice(&sys::clock::realtime_ns().to_ne_bytes());
        bytes[8..12].copy_from_slice(&std::process::id().to_ne_bytes());
    }
    bytes[6] = bytes[6] & 0x0f | 0x40;
    bytes[8] = bytes[8] & 0x3f | 0x80;
    let hex: String = bytes.iter().map(|byte| format!("{byte:02x}")).collect();
    format!("{}-{}-{}-{}-{}", &hex[..8], &hex[8..12], &hex[12..16], &hex[16..20], &hex[20..])
}
