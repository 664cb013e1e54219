//! The services on the ring as sans-IO cores: sync, CPG, votequorum, quorum, cmap, cfg.
//!
//! [`Services`] takes ring events and client requests, and produces [`Output`]s. After every call, drain
//! [`Services::poll_output`] in order. Pass `Multicast` to [`totem::Totem::send`] and `Synchronised` to
//! [`totem::Totem::synchronised`] before polling the next event.

mod cfg;
mod cmap;
mod cpg;
mod map;
mod node;
mod output;
mod quorum;
mod reload;
mod short_timeouts;
mod sync;
mod votequorum;
mod wire;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use base::NodeId;
use bytes::Bytes;
pub use cfg::{NodeLink, NodeLinks};
pub use map::{KEY_MAX, KEY_MIN, Map, VALUE_MAX, Value, ValueType, check_key};
pub use node::{Action, Node};
use output::Ctx;
pub use output::{Client, Counters, Message, Output, Service};
pub use reload::RELOAD_WARNING;
pub use short_timeouts::{Agreement, FAST_TIMEOUTS_GROUP, SHORT_TIMEOUTS_GROUP};
use sync::{Step, Sync};
pub use totem::AUTOMATIC_TOKEN_MS;
use totem::{Configuration, Delivery, Event, Instant, Level, RingId};
pub use wire::CsError;
use wire::{Msg, RESPONSE_HEADER, View};

/// Asynchronous requests that wait for the ring, over all clients, in bytes.
const DEFERRED_MAX: usize = 64 * 1024 * 1024;
/// Setting this key dumps the most recent log lines to a file.
pub const DUMP_KEY: &str = "runtime.blackbox.dump_flight_data";
/// Functions of a service that are counted (cmap runtime.services).
const FUNCTIONS: [(Service, u32); 5] = [
    (Service::Cmap, 1),
    (Service::Cfg, 5),
    (Service::Cpg, 7),
    (Service::Quorum, 0),
    (Service::Votequorum, 4),
];

/// Why the services cannot start with a configuration.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ConfigError {
    #[error("Invalid quorum provider")]
    QuorumProvider,
    #[error("configuration error: {0}")]
    VoteQuorum(&'static str),
}

/// The startup configuration of the services.
#[derive(Clone, Debug, Default)]
pub struct Config {
    /// The local node id.
    pub nodeid: NodeId,
    /// Links to the configured nodes, including the local one.
    pub nodes: BTreeMap<NodeId, NodeLinks>,
    /// What [`Output::StoreEvTracking`] stored last, else 0.
    pub stored_ev_tracking: u32,
}

/// All services of one node.
#[derive(Debug)]
pub struct Services {
    me: NodeId,
    now: Instant,
    map: Map,
    stats: Map,
    sync: Sync,
    cmap: cmap::Cmap,
    cfg: cfg::Cfg,
    cpg: cpg::Cpg,
    quorum: quorum::Quorum,
    votequorum: Option<votequorum::VoteQuorum>,
    out: VecDeque<Output>,
    members: Vec<NodeId>,
    silent_nodes: BTreeSet<NodeId>,
    /// A barrier waits for the quorum device.
    holds_barrier: bool,
    backlogged: bool,
    deferred: VecDeque<(Client, Bytes)>,
    deferred_bytes: usize,
    counters: BTreeMap<(u32, u32), (u64, u64)>,
}

macro_rules! ctx {
    ($engine:expr) => {
        Ctx { me: $engine.me, now: $engine.now, map: &mut $engine.map, out: &mut $engine.out }
    };
}

impl Services {
    /// Starts the services on a map that holds the configuration file's keys.
    ///
    /// # Errors
    /// The quorum provider's configuration is invalid.
    pub fn new(config: Config, map: Map, now: Instant) -> Result<Self, ConfigError> {
        let provider = map.text("quorum.provider").map(str::to_owned);
        let mut engine = Self {
            me: config.nodeid,
            now,
            map,
            stats: Map::default(),
            sync: Sync::default(),
            cmap: cmap::Cmap::default(),
            cfg: cfg::Cfg::default(),
            cpg: cpg::Cpg::default(),
            quorum: quorum::Quorum::new(provider.is_some()),
            votequorum: None,
            out: VecDeque::new(),
            members: Vec::new(),
            silent_nodes: BTreeSet::new(),
            holds_barrier: false,
            backlogged: false,
            deferred: VecDeque::new(),
            deferred_bytes: 0,
            counters: BTreeMap::new(),
        };
        engine.cfg.nodes = config.nodes;
        engine.set_internal_keys();
        if let Some(provider) = provider {
            engine.log(Level::Notice, "QUORUM", format!("Using quorum provider {provider}"));
            if provider != "corosync_votequorum" {
                return Err(ConfigError::QuorumProvider);
            }
            let service = votequorum::VoteQuorum::new(&mut ctx!(engine), config.stored_ev_tracking)?;
            engine.votequorum = Some(service);
        }
        while engine.map.take_change().is_some() {}
        Ok(engine)
    }

    fn set_internal_keys(&mut self) {
        for (service, functions) in FUNCTIONS {
            let number = service as u32;
            let name = service.name();
            let prefix = format!("internal_configuration.service.{number}");
            self.map.set(&format!("{prefix}.name"), format!("corosync_{name}").as_str());
            self.map.set(&format!("{prefix}.ver"), 0u32);
            let id = u16::try_from(number).unwrap_or(0);
            self.map.set(&format!("runtime.services.{name}.service_id"), id);
            for function in 0..functions {
                self.counters.insert((number, function), (0, 0));
            }
        }
        self.map.set(DUMP_KEY, "no");
        self.map.set("runtime.blackbox.dump_state", "no");
        self.map.set("runtime.force_gather", "no");
    }

    /// The configuration map.
    #[must_use]
    pub fn map(&self) -> &Map {
        &self.map
    }

    /// Updates the link status that is reported to clients.
    pub fn set_links(&mut self, nodes: BTreeMap<NodeId, NodeLinks>) {
        self.cfg.nodes = nodes;
    }

    /// The transport has new keys and waits for [`Output::ActivateKey`].
    pub fn begin_crypto_change(&mut self) {
        self.cfg.begin_crypto_change(&mut ctx!(self));
    }

    /// Sets a key from the driver's side.
    pub fn set_key(&mut self, key: &str, value: impl Into<Value>) {
        self.map.set(key, value);
        self.settle();
    }

    /// True if this partition has quorum.
    #[must_use]
    pub fn is_quorate(&self) -> bool {
        self.votequorum.as_ref().map_or_else(|| self.quorum.is_quorate(), votequorum::VoteQuorum::is_quorate)
    }

    /// Members of the last configuration.
    #[must_use]
    pub fn members(&self) -> &[NodeId] {
        &self.members
    }

    /// True between a configuration change and the end of its synchronisation.
    #[must_use]
    pub fn is_synchronising(&self) -> bool {
        self.sync.is_running()
    }

    /// When another node last sent a message to any process group. A restarted client can tell from that whether it has
    /// missed one.
    #[must_use]
    pub fn last_peer_message(&self) -> Option<Instant> {
        self.cpg.last_peer_message()
    }

    /// The former members that stopped answering, as opposed to leaving the ring.
    #[must_use]
    pub fn silent_nodes(&self) -> &BTreeSet<NodeId> {
        &self.silent_nodes
    }

    /// Whether the members agree on the short timeouts.
    #[must_use]
    pub fn agreement(&self) -> Agreement {
        self.cpg.agreement()
    }

    /// The local CPG clients in the groups of DLM lockspaces.
    pub fn lockspace_clients(&self) -> impl Iterator<Item = Client> {
        self.cpg.lockspace_clients()
    }

    /// The next output for the driver.
    pub fn poll_output(&mut self) -> Option<Output> {
        self.out.pop_front()
    }

    fn log(&mut self, level: Level, subsystem: &'static str, text: impl Into<String>) {
        self.out.push_back(Output::Log { level, subsystem, text: text.into() });
    }

    // ---- the ring

    /// Handles one ring event.
    pub fn handle_event(&mut self, now: Instant, event: Event) {
        self.now = now;
        match event {
            Event::Configuration(configuration) => self.take_configuration(configuration),
            Event::Delivery(delivery) => self.take_delivery(&delivery),
        }
        self.settle();
    }

    fn take_configuration(&mut self, configuration: Configuration) {
        if !self.sync.is_running() {
            self.out.push_back(Output::Flow { stop: true });
        }
        self.holds_barrier = false;
        self.cpg.note_departures(&configuration);
        for id in &configuration.left {
            self.map.set(&format!("runtime.members.{id}.status"), "left");
            if !configuration.hosts_up.contains(id) {
                self.silent_nodes.insert(*id);
            }
        }
        if configuration.transitional {
            self.sync.save_transitional(self.me, &configuration.members);
            return;
        }
        for id in &configuration.joined {
            self.silent_nodes.remove(id);
            self.record_joined(*id);
        }
        self.members.clone_from(&configuration.members);
        self.cfg.reachable.clone_from(&configuration.members);
        let message = self.sync.start(&configuration.members, configuration.ring);
        self.out.push_back(Output::Multicast { group: b"sync", message: message.into() });
        let trans = self.sync.trans();
        self.start_services(&trans, &configuration.members, configuration.ring);
        if configuration.only_relevo_peers {
            for step in self.sync.hurry() {
                self.take_step(step);
            }
        }
    }

    fn record_joined(&mut self, id: NodeId) {
        let prefix = format!("runtime.members.{id}");
        let count_key = format!("{prefix}.join_count");
        let count = self.map.u32(&count_key).unwrap_or(0);
        let addresses = self.cfg.nodes.get(&id).map(NodeLinks::text).unwrap_or_default();
        self.map.set(&format!("{prefix}.ip"), addresses.as_str());
        self.map.set(&count_key, count.wrapping_add(1));
        self.map.set(&format!("{prefix}.status"), "joined");
    }

    fn start_services(&mut self, trans: &[NodeId], members: &[NodeId], ring: RingId) {
        self.cmap.sync_init(&self.map, members);
        self.cpg.sync_init(trans, members, ring);
        self.quorum.sync_init(&mut ctx!(self), trans, members, ring);
        if let Some(votequorum) = &mut self.votequorum {
            votequorum.sync_init(&mut ctx!(self), members, ring);
        }
    }

    fn take_delivery(&mut self, delivery: &Delivery) {
        let m = View::new(&delivery.payload, delivery.order);
        match &*delivery.group {
            b"sync" => {
                for step in self.sync.deliver(delivery.nodeid, m) {
                    self.take_step(step);
                }
            }
            b"a" if self.take_executive(delivery.nodeid, m).is_none() => {
                let text = format!("malformed message from node {} ignored", delivery.nodeid);
                self.log(Level::Warning, "SERV", text);
            }
            _ => {}
        }
    }

    fn take_executive(&mut self, sender: NodeId, m: View<'_>) -> Option<()> {
        let id = m.u32(0)?;
        let (number, function) = (id >> 16, id & 0xffff);
        if let Some((_, received)) = self.counters.get_mut(&(number, function)) {
            *received += 1;
        }
        let Some(service) = Service::ALL.into_iter().find(|service| *service as u32 == number) else {
            // Ignore messages for services that are not implemented.
            return Some(());
        };
        match service {
            Service::Cmap => self.cmap.deliver(&mut ctx!(self), function, sender, m),
            Service::Cfg => {
                if let (cfg::RELOAD, Some(votequorum)) = (function, &mut self.votequorum) {
                    votequorum.hold_settings();
                }
                self.cfg.deliver(&mut ctx!(self), function, sender, m)
            }
            Service::Cpg => self.cpg.deliver(&mut ctx!(self), function, sender, m),
            Service::Quorum => Some(()),
            Service::Votequorum => match &mut self.votequorum {
                Some(votequorum) => {
                    votequorum.deliver(&mut ctx!(self), &mut self.quorum, function, sender, m)
                }
                None => Some(()),
            },
        }
    }

    fn take_step(&mut self, step: Step) {
        match step {
            Step::Send(service) => {
                self.send_state(service);
                let waits = service == Some(Service::Votequorum)
                    && self.votequorum.as_ref().is_some_and(|votequorum| !votequorum.sync_may_end());
                if waits {
                    self.holds_barrier = true;
                } else {
                    self.send_barrier();
                }
            }
            Step::Activate(service) => self.activate(service),
            Step::Complete => self.complete(),
        }
    }

    fn send_barrier(&mut self) {
        let message = self.sync.barrier_message();
        self.out.push_back(Output::Multicast { group: b"sync", message: message.into() });
    }

    fn send_state(&mut self, service: Option<Service>) {
        match service {
            Some(Service::Cmap) => self.cmap.sync_send(&mut ctx!(self)),
            Some(Service::Cpg) => self.cpg.sync_send(&mut ctx!(self)),
            Some(Service::Votequorum) => {
                if let Some(votequorum) = &mut self.votequorum {
                    votequorum.sync_send(&mut ctx!(self));
                }
            }
            Some(Service::Cfg | Service::Quorum) | None => {}
        }
    }

    fn activate(&mut self, service: Option<Service>) {
        match service {
            Some(Service::Cmap) => self.cmap.sync_activate(&mut ctx!(self)),
            Some(Service::Cpg) => self.cpg.sync_activate(&mut ctx!(self)),
            Some(Service::Quorum) => self.quorum.sync_activate(&mut ctx!(self)),
            Some(Service::Votequorum) => {
                if let Some(votequorum) = &mut self.votequorum {
                    votequorum.sync_activate(&mut ctx!(self), &mut self.quorum);
                }
            }
            Some(Service::Cfg) | None => {}
        }
    }

    fn complete(&mut self) {
        self.out.push_back(Output::Synchronised(self.sync.ring()));
        self.out.push_back(Output::Flow { stop: false });
        let text = "Completed service synchronization, ready to provide service.";
        self.log(Level::Notice, "MAIN", text);
        self.run_deferred();
    }

    // ---- time

    /// When [`Services::handle_timeout`] must be called.
    #[must_use]
    pub fn poll_timeout(&self) -> Option<Instant> {
        let votequorum = self.votequorum.as_ref().and_then(votequorum::VoteQuorum::deadline);
        votequorum.into_iter().chain(self.cfg.deadline()).min()
    }

    /// Fires the expired timers.
    pub fn handle_timeout(&mut self, now: Instant) {
        self.now = now;
        if let Some(votequorum) = &mut self.votequorum {
            votequorum.timeout(&mut ctx!(self), &mut self.quorum);
        }
        self.cfg.timeout(&mut ctx!(self));
        self.settle();
    }

    /// Sends the final messages to the other nodes. Call it once before the daemon leaves.
    pub fn announce_leave(&mut self, now: Instant) {
        self.now = now;
        if let Some(votequorum) = &mut self.votequorum {
            votequorum.announce_leave(&mut ctx!(self));
        }
        self.settle();
    }

    // ---- clients

    /// A client has connected.
    pub fn handle_connect(&mut self, client: Client) {
        match client.service {
            Service::Cmap => self.cmap.connect(client),
            Service::Cpg => self.cpg.connect(client),
            Service::Quorum => self.quorum.connect(client),
            Service::Cfg | Service::Votequorum => {}
        }
    }

    /// A client has disconnected.
    pub fn handle_disconnect(&mut self, now: Instant, client: Client) {
        self.now = now;
        match client.service {
            Service::Cmap => self.cmap.disconnect(client),
            Service::Cfg => self.cfg.disconnect(&mut ctx!(self), client),
            Service::Cpg => {
                // The client's messages must precede its leave.
                self.flush_deferred_of(client);
                self.cpg.disconnect(&mut ctx!(self), client);
            }
            Service::Quorum => self.quorum.disconnect(client),
            Service::Votequorum => {
                if let Some(votequorum) = &mut self.votequorum {
                    votequorum.disconnect(client);
                }
            }
        }
        self.settle();
    }

    /// True if this client reads statistics, so that the driver refreshes them first.
    #[must_use]
    pub fn wants_stats(&self, client: Client) -> bool {
        self.cmap.uses_stats(client)
    }

    /// True if clients track statistics, in which case the driver must refresh them unprompted.
    #[must_use]
    pub fn tracks_stats(&self) -> bool {
        self.cmap.tracks_stats()
    }

    /// Replaces the statistics map.
    pub fn set_stats(&mut self, values: BTreeMap<String, Value>) {
        let changes = if self.tracks_stats() { self.stats.changes_to(&values) } else { Vec::new() };
        self.stats.replace(values);
        for change in &changes {
            self.cmap.notify_stats(&mut self.out, change);
        }
    }

    /// The ring's send queue is (true) or is no longer (false) too full for new requests.
    pub fn set_backlogged(&mut self, now: Instant, backlogged: bool) {
        self.now = now;
        self.backlogged = backlogged;
        if !backlogged {
            self.run_deferred();
            self.settle();
        }
    }

    /// Handles one client request.
    pub fn handle_request(&mut self, now: Instant, client: Client, bytes: &Bytes) {
        self.now = now;
        let m = View::native(bytes);
        let id = m.u32(0).unwrap_or(u32::MAX);
        let waits = (self.sync.is_running() || self.backlogged) && needs_ring(client.service, id);
        let is_async = client.service == Service::Cpg && cpg::is_async(id);
        if is_async && (waits || !self.deferred.is_empty()) {
            self.defer(client, bytes);
        } else if waits {
            let response = Msg::response(0, RESPONSE_HEADER, CsError::TryAgain).done();
            self.out.push_back(Output::Respond { client, bytes: response });
        } else {
            self.run_request(client, m);
        }
        self.settle();
    }

    fn defer(&mut self, client: Client, bytes: &Bytes) {
        if self.deferred_bytes + bytes.len() > DEFERRED_MAX {
            self.log(Level::Error, "CPG", "The send queue is full; dropped a message");
            return;
        }
        self.deferred_bytes += bytes.len();
        self.deferred.push_back((client, bytes.clone()));
    }

    fn run_deferred(&mut self) {
        if self.sync.is_running() || self.backlogged {
            return;
        }
        self.deferred_bytes = 0;
        for (client, bytes) in core::mem::take(&mut self.deferred) {
            self.run_request(client, View::native(&bytes));
        }
    }

    fn flush_deferred_of(&mut self, client: Client) {
        let (own, others): (VecDeque<_>, VecDeque<_>) =
            core::mem::take(&mut self.deferred).into_iter().partition(|(other, _)| *other == client);
        self.deferred = others;
        for (client, bytes) in own {
            self.deferred_bytes = self.deferred_bytes.saturating_sub(bytes.len());
            self.run_request(client, View::native(&bytes));
        }
    }

    fn run_request(&mut self, client: Client, m: View<'_>) {
        let handled = match client.service {
            Service::Cmap => {
                self.publish_counters();
                self.cmap.request(&mut ctx!(self), &self.stats, client, m)
            }
            Service::Cfg => self.cfg.request(&mut ctx!(self), client, m),
            Service::Cpg => self.cpg.request(&mut ctx!(self), client, m),
            Service::Quorum => self.quorum.request(&mut ctx!(self), client, m),
            Service::Votequorum => match &mut self.votequorum {
                Some(votequorum) => votequorum.request(&mut ctx!(self), client, m),
                None => None,
            },
        };
        let is_async = client.service == Service::Cpg && m.u32(0).is_some_and(cpg::is_async);
        if handled.is_none() && !is_async {
            let id = m.u32(0).unwrap_or(0);
            let response = Msg::response(id, RESPONSE_HEADER, CsError::InvalidParam).done();
            self.out.push_back(Output::Respond { client, bytes: response });
        }
    }

    fn publish_counters(&mut self) {
        for service in Service::ALL {
            for ((_, function), (sent, received)) in
                self.counters.range((service as u32, 0)..=(service as u32, u32::MAX))
            {
                let prefix = format!("runtime.services.{}.{function}", service.name());
                self.map.set(&format!("{prefix}.tx"), *sent);
                self.map.set(&format!("{prefix}.rx"), *received);
            }
        }
    }

    /// Acts on changed keys and counts what is sent, until nothing is left.
    fn settle(&mut self) {
        if self.holds_barrier && self.votequorum.as_ref().is_some_and(votequorum::VoteQuorum::sync_may_end) {
            self.holds_barrier = false;
            self.send_barrier();
        }
        while let Some(change) = self.map.take_change() {
            self.cmap.notify(&mut self.out, &change);
            self.react(&change.key);
        }
    }

    /// Applies a change to a key that controls the services at run time.
    fn react(&mut self, key: &str) {
        if key.starts_with("uidgid.") && self.out.back() != Some(&Output::AccessChanged) {
            self.out.push_back(Output::AccessChanged);
        }
        if key.starts_with("logging.") && self.out.back() != Some(&Output::LoggingChanged) {
            self.out.push_back(Output::LoggingChanged);
        }
        if key == DUMP_KEY && self.map.text(key) != Some("no") {
            self.out.push_back(Output::DumpLog);
        }
        if key == "totem.config_version" {
            self.cmap.announce_version(&mut ctx!(self));
        }
        if self.map.flag("config.totemconfig_reload_in_progress") {
            return;
        }
        if key == "quorum.cancel_wait_for_all" {
            if self.map.flag(key) {
                self.map.set(key, 0u8);
                if let Some(votequorum) = &mut self.votequorum {
                    votequorum.cancel_wait_for_all(&mut ctx!(self));
                }
            }
            return;
        }
        let is_reload_end = key == "config.totemconfig_reload_in_progress"
            && self.map.number("config.reload_status") == Some(CsError::Ok as u64);
        let steers = is_reload_end || key.starts_with("quorum.") || key.starts_with("nodelist.");
        if let Some(votequorum) = self.votequorum.as_mut().filter(|_| steers) {
            votequorum.reload_config(&mut ctx!(self));
        }
    }

    /// Counts a message that the driver has sent.
    pub fn count_sent(&mut self, message: &Message) {
        let Some(id) = message.head.first_chunk::<4>().map(|id| u32::from_ne_bytes(*id)) else { return };
        if let Some((sent, _)) = self.counters.get_mut(&(id >> 16, id & 0xffff)) {
            *sent += 1;
        }
    }
}

fn needs_ring(service: Service, id: u32) -> bool {
    match service {
        Service::Cpg => cpg::needs_ring(id),
        Service::Cfg => cfg::needs_ring(id),
        // A quorum device registers once, as soon as the daemon runs, and gives up on TRY_AGAIN, so its message is queued
        // for the ring instead.
        Service::Votequorum | Service::Cmap | Service::Quorum => false,
    }
}
