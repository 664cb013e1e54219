//! Simulated fencers with totally ordered messages, virtual time and scripted agents.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use base::NodeId;
use fencer::{
    Conclusion, Config, Configuration, End, Ended, Fencer, Level, Now, Output, Parameters, Registration, Run,
    Trust,
};
use xml::Document;

/// The default metadata of every agent.
pub const METADATA: &str = "<resource-agent name='fence_x'><parameters><parameter name='plug'/><parameter name='nodeid'/>\
    </parameters><actions>\
    <action name='on'/><action name='off'/><action name='reboot'/><action name='monitor'/><action name='list'/>\
    <action name='status'/></actions></resource-agent>";

/// How an agent ends, and after how many ms; `None` if it hangs.
pub type Play = Box<dyn FnMut(&str, &Run) -> Option<(End, u64)>>;

pub struct Node {
    pub core: Fencer,
    pub concluded: Vec<(u64, Conclusion)>,
    pub answers: Vec<(String, Document)>,
    pub log: Vec<String>,
    running: BTreeMap<u64, (u64, Option<End>, Run)>,
}

impl Node {
    fn new(id: NodeId, all: &[(NodeId, String)], seed: u64) -> Node {
        Node {
            core: Fencer::new(Config { id, name: name(id), pid: 7, nodes: all.to_vec(), seed }),
            concluded: Vec::new(),
            answers: Vec::new(),
            log: Vec::new(),
            running: BTreeMap::new(),
        }
    }
}

pub struct Cluster {
    pub now_ms: u64,
    pub nodes: BTreeMap<NodeId, Node>,
    pub alive: BTreeSet<NodeId>,
    ring: VecDeque<(NodeId, Option<String>, Document)>,
    /// The ring delivers nothing from the first message that contains this text.
    pub stalls_at: Option<&'static str>,
    /// Messages lose these attributes, as if another release or upstream had sent them.
    pub omitted: &'static [&'static str],
    play: Play,
    /// How long an agent takes to print its metadata.
    pub metadata_ms: u64,
    /// How long an interrupted agent takes to exit.
    pub logout_ms: u64,
    /// What agents print on both outputs.
    pub printed: String,
    /// Agents that ended: time, node, device, action, target, end.
    pub ended: Vec<(u64, NodeId, Run, End)>,
    pub killed: usize,
}

/// XML forbids control characters, and upstream rejects text that contains one.
fn on_the_wire(message: &Document) -> Document {
    let text = message.to_text();
    assert!(!text.contains(|c: char| c.is_control()), "{text:?}");
    Document::parse(&text).unwrap()
}

pub fn name(id: NodeId) -> String {
    format!("n{id}")
}

impl Cluster {
    pub fn new(count: u32, play: Play) -> Cluster {
        let all: Vec<(NodeId, String)> = (1..=count).map(NodeId).map(|id| (id, name(id))).collect();
        let nodes = (1..=count).map(NodeId).map(|id| (id, Node::new(id, &all, id.0.into()))).collect();
        let mut cluster = Cluster {
            now_ms: 1_000,
            nodes,
            alive: (1..=count).map(NodeId).collect(),
            ring: VecDeque::new(),
            stalls_at: None,
            omitted: &[],
            play,
            metadata_ms: 10,
            printed: String::new(),
            ended: Vec::new(),
            killed: 0,
            logout_ms: 0,
        };
        cluster.members();
        cluster
    }

    pub fn now(&self) -> Now {
        Now { ms: self.now_ms, wall: ((self.now_ms / 1000) as i64, 0) }
    }

    fn members(&mut self) {
        let (now, ids): (Now, Vec<NodeId>) = (self.now(), self.alive.iter().copied().collect());
        for id in &ids {
            self.nodes.get_mut(id).unwrap().core.handle_members(now, &ids);
        }
        self.settle();
    }

    /// Devices as `id:parameters`, the same on all nodes; levels as XML.
    pub fn configure(&mut self, devices: &[(&str, &[(&str, &str)])], levels: &str) {
        let devices: Vec<Registration> = devices
            .iter()
            .map(|(id, parameters)| Registration {
                id: (*id).into(),
                agent: "fence_x".into(),
                namespace: None,
                unfences: false,
                parameters: parameters
                    .iter()
                    .map(|(n, v)| (n.to_string(), v.to_string()))
                    .collect::<Parameters>(),
            })
            .collect();
        let levels = Document::parse(&format!("<fencing-topology>{levels}</fencing-topology>")).unwrap();
        let now = self.now();
        for id in self.alive.clone() {
            let configuration = Configuration {
                devices: devices.clone(),
                levels: Some(levels.clone()),
                ..Configuration::default()
            };
            self.nodes.get_mut(&id).unwrap().core.handle_configuration(now, configuration);
        }
        self.run(200);
    }

    /// Requests fencing from a client on node `on`.
    pub fn fence(&mut self, on: NodeId, client: &str, target: &str, action: &str, timeout_s: u64) {
        self.ask_to_fence(on, client, target, action, timeout_s);
        self.settle();
    }

    /// Requests fencing without delivering any messages.
    pub fn ask_to_fence(&mut self, on: NodeId, client: &str, target: &str, action: &str, timeout_s: u64) {
        let text = format!(
            "<stonith_command t='stonith-ng' st_op='st_fence' st_callid='5' st_callopt='0' st_timeout='{timeout_s}'>\
             <st_calldata><x st_target='{target}' st_device_action='{action}'/></st_calldata></stonith_command>"
        );
        let (now, message) = (self.now(), Document::parse(&text).unwrap());
        let id = format!("{client}-{on}");
        self.nodes.get_mut(&on).unwrap().core.handle_client(now, &id, client, Trust::Full, message);
    }

    /// Sends a request as the first node's executor, which starts and monitors devices, and returns the reply.
    pub fn ask_as_executor(&mut self, op: &str, data: &str) -> String {
        let text = format!(
            "<stonith_command t='stonith-ng' st_op='{op}' st_callid='5' st_callopt='0' st_timeout='20'><st_calldata>{data}\
             </st_calldata></stonith_command>"
        );
        let (now, message) = (self.now(), Document::parse(&text).unwrap());
        let core = &mut self.nodes.get_mut(&NodeId(1)).unwrap().core;
        core.handle_client(now, "execd", "pacemaker-execd.7", Trust::Full, message);
        self.run(1_000);
        let answers = &self.nodes[&NodeId(1)].answers;
        answers
            .iter()
            .rfind(|(client, _)| client == "execd")
            .map_or(String::new(), |(_, answer)| answer.to_text())
    }

    /// What a client reads of the history.
    pub fn history(&mut self, on: NodeId) -> Document {
        let text = "<stonith_command t='stonith-ng' st_op='st_fence_history' st_callid='6' st_callopt='0'/>";
        let (now, message) = (self.now(), Document::parse(text).unwrap());
        self.nodes.get_mut(&on).unwrap().core.handle_client(now, "reader", "reader", Trust::Full, message);
        self.settle();
        self.nodes[&on].answers.iter().rfind(|(client, _)| client == "reader").unwrap().1.clone()
    }

    pub fn lose(&mut self, id: NodeId) {
        self.alive.remove(&id);
        self.nodes.get_mut(&id).unwrap().running.clear();
        self.ring.retain(|(from, ..)| *from != id);
        self.members();
    }

    /// A node boots and joins.
    pub fn join(&mut self, id: NodeId) {
        let all: Vec<(NodeId, String)> = self.nodes.keys().map(|id| (*id, name(*id))).collect();
        self.nodes.insert(id, Node::new(id, &all, self.now_ms << 8 | u64::from(id.0)));
        self.alive.insert(id);
        self.members();
    }

    /// A partitioned node rejoins without restarting.
    pub fn rejoin(&mut self, id: NodeId) {
        let now = self.now();
        self.nodes.get_mut(&id).unwrap().core.handle_members(now, &[id]);
        self.alive.insert(id);
        self.members();
    }

    /// Processes all pending outputs without advancing time.
    pub fn settle(&mut self) {
        loop {
            let mut idle = true;
            for id in self.alive.clone() {
                while let Some(output) = self.nodes.get_mut(&id).unwrap().core.poll_output() {
                    idle = false;
                    self.output(id, output);
                }
            }
            let next = self.stalls_at.zip(self.ring.front());
            let is_stalled = next.is_some_and(|(text, (.., message))| message.to_text().contains(text));
            if !is_stalled && let Some((from, to, message)) = self.ring.pop_front() {
                idle = false;
                let now = self.now();
                for id in self.alive.iter().filter(|id| to.is_none() || to == Some(name(**id))) {
                    let core = &mut self.nodes.get_mut(id).unwrap().core;
                    core.handle_peer(now, from, &name(from), message.clone());
                }
            }
            if idle {
                return;
            }
        }
    }

    fn output(&mut self, id: NodeId, output: Output) {
        let now_ms = self.now_ms;
        let node = self.nodes.get_mut(&id).unwrap();
        match output {
            Output::Run(run) => {
                let plays = if run.action == "metadata" {
                    Some((End::Exited(0), self.metadata_ms))
                } else {
                    (self.play)(&name(id), &run)
                };
                let (end, after_ms) = plays.map_or((None, u64::MAX / 2), |(end, ms)| (Some(end), ms));
                node.running.insert(run.run, (now_ms + after_ms, end, run));
            }
            Output::Kill(run) => {
                node.running.remove(&run);
                self.killed += 1;
            }
            Output::Interrupt(run) => {
                if let Some((at_ms, end, _)) = node.running.get_mut(&run) {
                    *at_ms = now_ms + self.logout_ms;
                    *end = Some(End::Signal(2));
                }
            }
            // Serialize the message, so that anything invalid on the wire fails here too.
            Output::Send { to, mut message } => {
                for name in self.omitted {
                    message.remove_attr(message.root(), name);
                }
                self.ring.push_back((id, to, on_the_wire(&message)));
            }
            Output::Answer { client, message, .. } => {
                node.answers.push((client, on_the_wire(&message)));
            }
            Output::Concluded(conclusion) => node.concluded.push((now_ms, conclusion)),
            Output::EndHost | Output::AwaitsRemoteNode(_) => {}
            Output::Log(level, text) => {
                assert!(level != Level::Debug || !text.is_empty());
                node.log.push(text);
            }
        }
    }

    /// Advances virtual time.
    pub fn run(&mut self, ms: u64) {
        let until_ms = self.now_ms + ms;
        loop {
            self.settle();
            let alive = || self.alive.iter().map(|id| &self.nodes[id]);
            let agents = alive().flat_map(|node| node.running.values().map(|(at, ..)| *at));
            let timers = alive().filter_map(|node| node.core.poll_timeout());
            let Some(next) = agents.chain(timers).min().filter(|at| *at <= until_ms) else { break };
            self.now_ms = self.now_ms.max(next);
            let now = self.now();
            for id in self.alive.clone() {
                let node = self.nodes.get_mut(&id).unwrap();
                let due: Vec<u64> =
                    node.running.iter().filter(|(_, (at, ..))| *at <= now.ms).map(|(run, _)| *run).collect();
                for key in due {
                    let (_, end, run) = node.running.remove(&key).unwrap();
                    let end = end.unwrap();
                    let output =
                        if run.action == "metadata" { METADATA.to_string() } else { self.printed.clone() };
                    self.ended.push((now.ms, id, run, end.clone()));
                    node.core.handle_agent(
                        now,
                        key,
                        Ended { end, pid: 9, output, errors: self.printed.clone() },
                    );
                }
                node.core.handle_timeout(now);
            }
        }
        self.now_ms = until_ms;
        self.settle();
    }

    /// The fencing results for a target, as seen by one node.
    pub fn heard(&self, on: NodeId, target: &str) -> Vec<bool> {
        let all = self.nodes[&on].concluded.iter().filter(|(_, c)| c.target == target);
        all.map(|(_, conclusion)| conclusion.outcome.is_success()).collect()
    }

    pub fn logged(&self, on: NodeId, text: &str) -> bool {
        self.nodes[&on].log.iter().any(|line| line.contains(text))
    }
}
