//! State, inputs and outputs.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use base::NodeId;
use pacemaker_wire::fencing::{FromClient, FromPeer, operation_name};
use xml::Document;

use crate::call::Call;
use crate::capabilities::Capabilities;
use crate::config::Settings;
use crate::device::Device;
use crate::execute::Ended;
use crate::incarnations::{self, Incarnations};
use crate::job::Job;
use crate::message::options;
use crate::metadata::Questions;
use crate::operation::Operation;
use crate::outcome::{Outcome, exit};
use crate::request::{Held, Sender, Trust};
use crate::requester::Requester;
use crate::rng::Rng;
use crate::search::Search;
use crate::timer::{Timer, Timers};
use crate::topology::Topology;

/// Static configuration of this node.
#[derive(Debug, Clone)]
pub struct Config {
    pub id: NodeId,
    pub name: String,
    pub pid: u32,
    /// Ids and names of the configured nodes.
    pub nodes: Vec<(NodeId, String)>,
    /// Seed for ids and random delays. It must differ in each run, because it also identifies the incarnation.
    pub seed: u64,
}

/// The time of a call.
#[derive(Debug, Clone, Copy)]
pub struct Now {
    /// Monotonic time in ms.
    pub ms: u64,
    /// Seconds and nanoseconds since the epoch, used only for the history.
    pub wall: (i64, u32),
}

impl Now {
    /// The monotonic time after this many seconds, in ms.
    pub(crate) fn after_s(self, seconds: i64) -> u64 {
        self.ms.saturating_add(seconds.unsigned_abs().saturating_mul(1000))
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Level {
    Error,
    Warning,
    Notice,
    Info,
    Debug,
}

/// An agent to run; answer with [`Fencer::handle_agent`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Run {
    pub run: u64,
    pub agent: String,
    /// The device whose secrets the options may refer to.
    pub device: Option<String>,
    pub action: String,
    /// Options for its standard input.
    pub input: Vec<(String, String)>,
}

/// The result of a fencing operation, reported on every node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conclusion {
    pub id: String,
    pub target: String,
    pub action: String,
    pub outcome: Outcome,
    pub delegate: Option<String>,
    pub originator: String,
    pub client_name: String,
    /// The target has restarted since the request, so the result may not apply to its current incarnation.
    pub is_outdated: bool,
    /// The target is this node, and its fencer has certainly run since before the device acted.
    pub is_survived: bool,
}

/// A fencing operation that has not ended, and who asked for it.
#[derive(Debug, Clone, Copy)]
pub struct PendingRequest<'a> {
    pub id: &'a str,
    pub target: &'a str,
    pub action: &'a str,
    pub requester: &'a Requester,
}

/// An action for the caller to perform, in order.
#[derive(Debug)]
pub enum Output {
    Run(Run),
    /// Kill an agent and its child processes.
    Kill(u64),
    /// Send `SIGINT` to them, which lets the agent log out of its device.
    Interrupt(u64),
    /// Send to one node's fencer, or to all including this one.
    Send {
        to: Option<String>,
        message: Document,
    },
    /// Send a reply or an event to a client.
    Answer {
        client: String,
        is_awaited: bool,
        message: Document,
    },
    Concluded(Conclusion),
    /// This node must self-fence immediately: the watchdog device was asked to fence it.
    EndHost,
    /// The wait for this remote node to self-fence has begun. It has no fencer that could be asked.
    AwaitsRemoteNode(String),
    Log(Level, String),
}

/// The fencer of one node. Drain [`Fencer::poll_output`] after each input.
#[derive(Debug)]
pub struct Fencer {
    pub(crate) config: Config,
    pub(crate) rng: Rng,
    pub(crate) names: BTreeMap<NodeId, String>,
    /// Nodes with a fencer.
    pub(crate) members: BTreeSet<NodeId>,
    /// The id of this run of the fencer.
    pub(crate) incarnation: u64,
    pub(crate) incarnations: Incarnations,
    /// When this fencer joined the others for the first time, in ms.
    born_ms: Option<u64>,
    /// This node has no connection to Corosync any more.
    pub(crate) is_isolated: bool,
    /// When each departed node left, in seconds since the epoch.
    pub(crate) left_s: BTreeMap<NodeId, i64>,
    pub(crate) settings: Settings,
    pub(crate) devices: BTreeMap<String, Device>,
    pub(crate) topology: Topology,
    /// Cached agent capabilities.
    pub(crate) abilities: BTreeMap<String, Capabilities>,
    pub(crate) questions: Questions,
    pub(crate) held: VecDeque<Held>,
    pub(crate) calls: BTreeMap<u64, Call>,
    pub(crate) jobs: BTreeMap<u64, Job>,
    pub(crate) searches: BTreeMap<u64, Search>,
    pub(crate) operations: BTreeMap<String, Operation>,
    pub(crate) timers: Timers,
    pub(crate) outputs: VecDeque<Output>,
    /// The clients' notification subscriptions.
    pub(crate) listeners: BTreeMap<String, BTreeSet<String>>,
    pub(crate) last_key: u64,
    pub(crate) broadcasts: u32,
    /// The time of the latest input that can end an operation, in ms.
    pub(crate) now_ms: u64,
}

impl Fencer {
    pub fn new(config: Config) -> Fencer {
        let named = config.nodes.iter().filter(|(_, name)| !name.is_empty());
        let names = named.cloned().chain([(config.id, config.name.clone())]).collect();
        Fencer {
            rng: Rng::new(config.seed),
            // A generator of its own keeps the ids of operations as they are in the recordings of earlier releases.
            incarnation: Rng::new(!config.seed).next(),
            names,
            config,
            members: BTreeSet::new(),
            incarnations: Incarnations::default(),
            born_ms: None,
            is_isolated: false,
            left_s: BTreeMap::new(),
            settings: Settings::default(),
            devices: BTreeMap::new(),
            topology: Topology::default(),
            abilities: BTreeMap::new(),
            questions: Questions::default(),
            held: VecDeque::new(),
            calls: BTreeMap::new(),
            jobs: BTreeMap::new(),
            searches: BTreeMap::new(),
            operations: BTreeMap::new(),
            timers: Timers::default(),
            outputs: VecDeque::new(),
            listeners: BTreeMap::new(),
            last_key: 0,
            broadcasts: 0,
            now_ms: 0,
        }
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// When [`Fencer::handle_timeout`] is due, in ms of the monotonic clock.
    pub fn poll_timeout(&self) -> Option<u64> {
        self.timers.next()
    }

    pub fn handle_timeout(&mut self, now: Now) {
        self.now_ms = now.ms;
        while let Some(timer) = self.timers.due(now.ms) {
            match timer {
                Timer::Query(id) => self.query_expired(now, &id),
                Timer::Total(id) => self.total_expired(now, &id),
                Timer::Attempt(id) => self.attempt_expired(now, &id),
                Timer::Start(key) => self.delay_over(now, key),
                Timer::Skip(key) => self.skip_monitor(now, key),
                Timer::Agent(run) => self.agent_expired(now, run),
                Timer::Metadata(agent) => self.ask_agent(now, &agent),
            }
        }
    }

    /// Takes the cluster nodes from the controller's table. A node whose name is not known yet has an empty one.
    pub fn set_nodes<'a>(&mut self, nodes: impl Iterator<Item = (NodeId, &'a str)>) {
        let named = nodes.filter(|(_, name)| !name.is_empty());
        self.names = named.map(|(id, name)| (id, name.to_string())).collect();
    }

    /// Handles a membership change of the fencer group.
    pub fn handle_members(&mut self, now: Now, ids: &[NodeId]) {
        self.now_ms = now.ms;
        let had = std::mem::replace(&mut self.members, ids.iter().copied().collect());
        let is_first = had.is_empty();
        for id in ids.iter().filter(|id| !had.contains(id)) {
            self.incarnations.node_came(*id, now.ms);
        }
        self.left_s.extend(had.iter().filter(|id| !ids.contains(id)).map(|id| (*id, now.wall.0)));
        self.left_s.retain(|id, _| !ids.contains(id));
        if ids.iter().any(|id| !had.contains(id)) {
            self.peers_joined(now);
            let born_ms = *self.born_ms.get_or_insert(now.ms);
            self.send(None, incarnations::greeting(self.incarnation, now.ms.saturating_sub(born_ms)));
            // Each node broadcasts its history; nodes that know more reply.
            if !is_first || ids.len() > 1 {
                self.share_history();
            }
        }
        if had.iter().any(|id| !ids.contains(id)) {
            self.peers_left(now);
        }
    }

    /// This node has lost Corosync or has left the cluster, and starts no further fencing action.
    pub fn handle_isolation(&mut self) {
        self.is_isolated = true;
    }

    /// Handles a message from any node's fencer, including this one.
    pub fn handle_peer(&mut self, now: Now, id: NodeId, name: &str, message: Document) {
        self.now_ms = now.ms;
        if !name.is_empty() {
            self.names.insert(id, name.to_string());
        }
        let root = message.root_element();
        match FromPeer::decode(root) {
            FromPeer::Greeting { incarnation, age_ms } => {
                self.incarnations.greeted(id, now.ms, incarnation, age_ms)
            }
            FromPeer::Offers { operation, offers } => self.handle_offers(now, name, &operation, offers),
            FromPeer::Result { operation, is_final } => {
                self.handle_result(now, name, operation, is_final, root)
            }
            FromPeer::IncompleteReply => {}
            FromPeer::UnexpectedReply => {
                self.log(Level::Warning, format!("Ignoring reply from {name} to '{}'", operation_name(root)));
            }
            FromPeer::Request(request) => {
                self.hold_or_dispatch(now, Held { sender: Sender::Peer(name.to_string()), request, message });
            }
        }
    }

    /// Handles a local client's request. `client` is a unique id, and `name` is the name that the client reported.
    pub fn handle_client(&mut self, now: Now, client: &str, name: &str, trust: Trust, mut message: Document) {
        self.now_ms = now.ms;
        let root = message.root();
        let own = self.config.name.clone();
        for (key, value) in [("st_clientid", client), ("st_clientname", name), ("st_clientnode", &own)] {
            message.set_attr(root, key, value);
        }
        match FromClient::decode(message.root_element()) {
            FromClient::Connect => {
                let mut answer = Document::new("reply");
                let top = answer.root();
                answer.set_attr(top, "st_op", "register");
                answer.set_attr(top, "st_clientid", client);
                self.answer(client, true, answer);
            }
            FromClient::Subscribe { add, remove } => self.listen(client, add, remove),
            FromClient::Request(request) => {
                let sender = Sender::Client { id: client.to_string(), trust };
                self.hold_or_dispatch(now, Held { sender, request, message });
            }
        }
    }

    fn listen(&mut self, client: &str, add: Option<String>, remove: Option<String>) {
        let wanted = self.listeners.entry(client.to_string()).or_default();
        wanted.extend(add);
        if let Some(kind) = remove {
            wanted.remove(&kind);
        }
        let mut answer = Document::new("ack");
        let top = answer.root();
        answer.set_attr(top, "status", &exit::OK.to_string());
        self.answer(client, true, answer);
    }

    /// Handles a client disconnect.
    pub fn handle_client_gone(&mut self, client: &str) {
        self.listeners.remove(client);
    }

    /// Handles an agent's exit or failure to start.
    pub fn handle_agent(&mut self, now: Now, run: u64, ended: Ended) {
        self.now_ms = now.ms;
        self.agent_ended(now, run, ended);
    }

    /// Whether a device runs here as a resource.
    pub fn is_started(&self, device: &str) -> bool {
        self.devices.get(device).is_some_and(|device| device.by_client)
    }

    pub(crate) fn next_key(&mut self) -> u64 {
        self.last_key += 1;
        self.last_key
    }

    pub(crate) fn log(&mut self, level: Level, text: String) {
        self.outputs.push_back(Output::Log(level, text));
    }

    pub(crate) fn send(&mut self, to: Option<&str>, message: Document) {
        self.outputs.push_back(Output::Send { to: to.map(str::to_string), message });
    }

    pub(crate) fn answer(&mut self, client: &str, is_awaited: bool, message: Document) {
        self.outputs.push_back(Output::Answer { client: client.to_string(), is_awaited, message });
    }

    /// Replies to a client's or peer's request.
    pub(crate) fn reply(&mut self, to: &Sender, call_options: u32, message: Document) {
        match to {
            Sender::Peer(name) => self.send(Some(name), message),
            Sender::Client { id, .. } => self.answer(id, call_options & options::SYNC != 0, message),
        }
    }

    /// Notifies the subscribed local clients.
    pub(crate) fn notify(&mut self, kind: &str, outcome: &Outcome, data: Option<&Document>) {
        let listeners = self.listeners.iter().filter(|(_, wanted)| wanted.contains(kind));
        let clients: Vec<String> = listeners.map(|(client, _)| client.clone()).collect();
        if clients.is_empty() {
            return;
        }
        let mut message = Document::new("notify");
        let root = message.root();
        for (name, value) in [("t", "st_notify"), ("subt", kind), ("st_op", kind)] {
            message.set_attr(root, name, value);
        }
        outcome.write(&mut message, root);
        if let Some(data) = data {
            let wrapper = message.append(root, "st_calldata");
            message.import(wrapper, data, data.root());
        }
        for client in clients {
            self.answer(&client, false, message.clone());
        }
    }

    pub(crate) fn is_own(&self, node: &str) -> bool {
        node.eq_ignore_ascii_case(&self.config.name)
    }

    pub fn is_member(&self, node: &str) -> bool {
        self.members.iter().any(|id| self.is_named(*id, node))
    }

    fn is_named(&self, id: NodeId, node: &str) -> bool {
        self.names.get(&id).is_some_and(|name| name.eq_ignore_ascii_case(node))
    }

    pub(crate) fn ids_of(&self, node: &str) -> impl Iterator<Item = NodeId> {
        self.names.iter().filter(move |(_, name)| name.eq_ignore_ascii_case(node)).map(|(id, _)| *id)
    }

    /// When a departed node left, in seconds since the epoch.
    pub(crate) fn lost_since_s(&self, node: &str) -> Option<i64> {
        self.left_s.iter().find(|(id, _)| self.is_named(**id, node)).map(|(_, at_s)| *at_s)
    }

    /// The nodes that are being fenced at the request of a member.
    pub fn pending_targets(&self) -> impl Iterator<Item = &str> {
        let pending = self.operations.values().filter(|op| !op.state.is_over() && op.isolates());
        pending.filter(|op| self.is_member(&op.originator)).map(|op| op.target.as_str())
    }

    /// All pending operations that fence a node.
    pub fn pending_requests(&self) -> impl Iterator<Item = PendingRequest<'_>> {
        self.operations.values().filter(|op| !op.state.is_over() && op.isolates()).map(|op| PendingRequest {
            id: &op.id,
            target: &op.target,
            action: op.requested_action(),
            requester: &op.requester,
        })
    }

    /// Whether a node has joined since the given time.
    pub fn has_come_since(&self, node: &str, ms: u64) -> bool {
        self.ids_of(node).any(|id| self.incarnations.has_come_since(id, ms))
    }

    /// The latest incarnation of a node that this fencer knows.
    pub fn incarnation_of(&self, node: &str) -> Option<u64> {
        if self.is_own(node) {
            return Some(self.incarnation);
        }
        self.ids_of(node).find_map(|id| self.incarnations.latest(id))
    }

    /// Whether a node's daemons have restarted since this time. A stalled or partitioned node that merely rejoins is still
    /// the incarnation that a device acts on.
    pub(crate) fn has_restarted_since(&self, node: &str, ms: u64) -> bool {
        if self.is_own(node) {
            return self.born_ms.is_none_or(|born_ms| born_ms > ms);
        }

        // Upstream does not tell its uptime. As a member, it leaves on hearing of its own fencing.
        self.ids_of(node)
            .any(|id| self.incarnations.is_born_since(id, ms).unwrap_or(!self.members.contains(&id)))
    }

    /// Resolves a node name; some clients pass the node id instead.
    pub(crate) fn node_name(&self, text: &str, call_options: u32) -> String {
        let known = text.parse::<NodeId>().ok().filter(|_| call_options & options::NODE_ID != 0);
        let by_name = || self.names.values().find(|name| name.eq_ignore_ascii_case(text));
        known.and_then(|id| self.names.get(&id)).or_else(by_name).cloned().unwrap_or_else(|| text.to_string())
    }
}
