//! Daemons on a perfect bus in virtual time, with the real scheduler and scripted agents.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use base::iso8601::Zone;
use base::{NodeId, Task};
use controller::Age;
use executor::{Finish, FinishStatus, Operation};
use pacemaker_core::{Config, Group, Identity, Input, Members, Now, Output, Pacemaker};
use xml::Document;

const START_S: i64 = 1_800_000_000;

/// One call of an agent.
pub struct Call {
    pub node: NodeId,
    pub at_ms: u64,
    pub operation: Operation,
}

impl Call {
    pub fn parameter(&self, name: &str) -> Option<&str> {
        self.operation.parameters.iter().find(|(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// `start`, `probe`, `pre-stop` and so on.
    pub fn label(&self) -> String {
        let meta = |name| self.parameter(name).unwrap_or_default();
        match (self.operation.task.as_str(), self.operation.interval_ms) {
            ("monitor", 0) => "probe".into(),
            ("notify", _) => {
                format!("{}-{}", meta("CRM_meta_notify_type"), meta("CRM_meta_notify_operation"))
            }
            (name, _) => name.into(),
        }
    }
}

/// What an agent does instead of succeeding immediately: its exit status, if it fails, and its duration in ms.
pub type Script = fn(&Call) -> (Option<i32>, u64);

pub struct Cluster {
    pub now_ms: u64,
    pub script: Script,
    /// Selects messages that are lost on the bus, by sender and text.
    pub loses: fn(NodeId, &str) -> bool,
    /// The nodes see each other as releases that keep no account of nodes that are down.
    pub hides_accounts: bool,
    /// Nodes whose daemon hangs: they stay members and get no input.
    pub hung: BTreeSet<NodeId>,
    /// This node stalls at the first message that contains the text. It gets all its inputs after [`Cluster::resume`].
    pub stalls_at: Option<(NodeId, &'static str)>,
    /// The scheduler's results arrive only after [`Cluster::resume`].
    pub has_slow_scheduler: bool,
    deferred: Vec<(NodeId, Input)>,
    pub calls: Vec<Call>,
    /// The runs of fence agents. They end only when a test says so.
    pub fence_runs: Vec<(NodeId, u64)>,
    /// Messages to other controllers: addressee and text.
    pub sent: Vec<(Option<String>, String)>,
    /// Client replies, alerts, log messages and exit requests, each with its node.
    pub notes: Vec<(NodeId, String)>,
    pacemakers: BTreeMap<NodeId, Pacemaker>,
    names: Vec<(NodeId, String)>,
    saved_attributes: BTreeMap<NodeId, Document>,
    inputs: VecDeque<(NodeId, Input)>,
    /// Agents that are running, by the time of their end.
    ends: BTreeMap<(u64, NodeId, i32), i32>,
    /// The monitor result of each resource that is not stopped.
    states: BTreeMap<(NodeId, String), i32>,
}

/// Three nodes, in the order of their ids.
pub const NODES: &str = "<node id='1' uname='n1'/><node id='2' uname='n2'/><node id='3' uname='n3'/>";

/// The content of `<configuration>`. Fencing is off unless `options` turns it on.
pub fn configuration(options: &str, nodes: &str, resources: &str, constraints: &str) -> String {
    let mut values = BTreeMap::from([("stonith-enabled", "false")]);
    values.extend(options.split_whitespace().filter_map(|option| option.split_once('=')));
    let pairs: String =
        values.iter().map(|(k, v)| format!("<nvpair id='o-{k}' name='{k}' value='{v}'/>")).collect();
    format!(
        "<crm_config><cluster_property_set id='cib-bootstrap-options'>{pairs}</cluster_property_set></crm_config>\
         <nodes>{nodes}</nodes><resources>{resources}</resources><constraints>{constraints}</constraints>"
    )
}

impl Cluster {
    /// Three nodes that have not met yet. `n1` wins their elections.
    pub fn new(configuration: &str) -> Cluster {
        let mut cluster = Cluster {
            now_ms: 1,
            script: |_| (None, 0),
            loses: |_, _| false,
            hides_accounts: false,
            hung: BTreeSet::new(),
            stalls_at: None,
            has_slow_scheduler: false,
            deferred: Vec::new(),
            calls: Vec::new(),
            fence_runs: Vec::new(),
            sent: Vec::new(),
            notes: Vec::new(),
            pacemakers: BTreeMap::new(),
            saved_attributes: BTreeMap::new(),
            names: (1..=3).map(NodeId).map(|id| (id, format!("n{id}"))).collect(),
            inputs: VecDeque::new(),
            ends: BTreeMap::new(),
            states: BTreeMap::new(),
        };
        let text = format!(
            "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' epoch='1' num_updates='0' admin_epoch='0'>\
             <configuration>{configuration}</configuration><status/></cib>"
        );
        for id in (1..=3).map(NodeId) {
            cluster.create(id, Document::parse(&text).unwrap());
        }
        cluster
    }

    fn create(&mut self, id: NodeId, cib: Document) {
        let name = format!("n{id}");
        let identity = Identity { id, name, cluster_name: "c".into(), nodes: self.names.clone() };
        let config = Config {
            uuid: format!("uuid-{id}"),
            pid: id.0,
            seed: 1,
            zone: Zone::Fixed(0),
            start_state: None,
            action_limit: None,
            processors: 2,
            agents: None,
        };
        let state = cib::State { cib, lineage: cib::Lineage::default(), base: None };
        self.pacemakers.insert(id, Pacemaker::new(self.now(), identity, config, state, BTreeMap::new()));
    }

    /// Replaces a daemon with one that has the saved attributes, or none. Its resources keep running, and are probed.
    pub fn restart(&mut self, id: NodeId, has_state: bool) {
        self.create(id, cib::without_status(self.pacemakers[&id].copy().state().cib));
        self.hung.remove(&id);
        if has_state {
            self.inputs.push_back((id, Input::SavedAttributes(self.saved_attributes[&id].clone())));
        }
        self.inputs.push_back((id, Input::Start));
    }

    pub fn set_attribute(&mut self, from: NodeId, node: NodeId, name: &str, value: &str) {
        let text = format!("<op task='update' attr_name='{name}' attr_value='{value}' attr_host='n{node}'/>");
        self.send(from, Group::Attributes, None, &text);
        self.wait(1_000);
    }

    /// Three nodes that have formed a cluster and started their resources.
    pub fn running(configuration: &str) -> Cluster {
        let mut cluster = Cluster::new(configuration);
        cluster.form(&[NodeId(1), NodeId(2), NodeId(3)]);
        cluster.wait(1_000);
        cluster.calls.clear();
        cluster
    }

    fn now(&self) -> Now {
        let wall_s = START_S + i64::try_from(self.now_ms / 1_000).unwrap();
        Now { ms: self.now_ms, wall_s, wall_ns: 0, age: Age::default() }
    }

    /// From now on these nodes are the members, and the others are out of reach.
    pub fn form(&mut self, members: &[NodeId]) {
        let dead: Vec<NodeId> = (1..=3).map(NodeId).filter(|id| !members.contains(id)).collect();
        for id in members {
            for group in Group::ALL {
                let members = Members { nodes: members.to_vec(), dead: dead.clone(), ..Members::default() };
                self.inputs.push_back((*id, Input::Members { group, members }));
            }
            self.inputs.push_back((
                *id,
                Input::Membership { members: members.to_vec(), quorate: members.len() > 1 },
            ));
        }
        self.hung.extend(dead);
        self.wait(0);
    }

    pub fn tell(&mut self, node: NodeId, input: Input) {
        self.inputs.push_back((node, input));
        self.wait(0);
    }

    /// Delivers a message of the controller on `from` to the one on `to`.
    pub fn hear(&mut self, to: NodeId, from: NodeId, text: &str) {
        let content = Document::parse(text).unwrap();
        self.tell(
            to,
            Input::Message { group: Group::Controller, node: from, from: format!("n{from}"), content },
        );
    }

    /// Merges XML into a section of the CIB.
    pub fn modify(&mut self, section: &str, xml: &str) {
        let (data, bits) =
            (Document::parse(xml).unwrap(), cib::options::CAN_CREATE | cib::options::QUORUM_OVERRIDE);
        let change = cib::message::change("n1", 0, cib::Operation::Modify, Some(section), bits, Some(&data));
        self.send(NodeId(1), Group::Cib, None, &change.to_text());
        self.wait(0);
    }

    pub fn set_option(&mut self, name: &str, value: &str) {
        let pair = format!("<nvpair id='o-{name}' name='{name}' value='{value}'/>");
        self.modify(
            "crm_config",
            &format!("<cluster_property_set id='cib-bootstrap-options'>{pair}</cluster_property_set>"),
        );
    }

    pub fn cib(&self, node: NodeId) -> String {
        self.pacemakers[&node].copy().to_text()
    }

    pub fn state(&self, node: NodeId) -> &'static str {
        self.pacemakers[&node].controller().state_name()
    }

    /// The calls on a node, without recurring monitors.
    pub fn labels(&self, node: NodeId) -> Vec<String> {
        self.calls
            .iter()
            .filter(|call| call.node == node && call.operation.interval_ms == 0)
            .map(Call::label)
            .collect()
    }

    pub fn has_noted(&self, node: NodeId, text: &str) -> bool {
        self.notes.iter().any(|(id, note)| *id == node && note.contains(text))
    }

    /// Advances virtual time.
    pub fn wait(&mut self, ms: u64) {
        let end_ms = self.now_ms + ms;
        for _ in 0..100_000 {
            while let Some(entry) = self.ends.first_entry().filter(|entry| entry.key().0 <= self.now_ms) {
                let ((_, node, call_id), rc) = entry.remove_entry();
                let finish = Finish::new(FinishStatus::Done, rc, "");
                self.inputs.push_back((node, Input::OperationEnd { call_id, finish }));
            }
            if let Some((node, input)) = self.inputs.pop_front() {
                self.turn(node, input);
                continue;
            }
            let awake = self.pacemakers.iter().filter(|(id, _)| !self.hung.contains(id));
            let timers = awake.filter_map(|(id, pacemaker)| Some((pacemaker.poll_timeout()?, *id)));
            match timers.chain(self.ends.keys().map(|(at_ms, node, _)| (*at_ms, *node))).min() {
                Some((at_ms, node)) if at_ms <= end_ms => {
                    self.now_ms = self.now_ms.max(at_ms);
                    self.inputs.push_back((node, Input::Timeout));
                }
                _ => {
                    self.now_ms = end_ms;
                    return;
                }
            }
        }
        panic!(
            "the cluster does not come to rest: {:#?}",
            &self.notes[self.notes.len().saturating_sub(20)..]
        );
    }

    pub fn resume(&mut self) {
        if let Some((node, _)) = self.stalls_at.take() {
            self.hung.remove(&node);
        }
        self.has_slow_scheduler = false;
        self.inputs.extend(self.deferred.drain(..));
        self.wait(0);
    }

    fn turn(&mut self, node: NodeId, input: Input) {
        if let Some((_, text)) = self.stalls_at.filter(|(stalling, _)| *stalling == node) {
            let is_trigger =
                matches!(&input, Input::Message { content, .. } if content.to_text().contains(text));
            if is_trigger || !self.deferred.is_empty() {
                self.hung.insert(node);
                return self.deferred.push((node, input));
            }
        }
        if self.hung.contains(&node) {
            return;
        }
        let now = self.now();
        let mut pacemaker = self.pacemakers.remove(&node).unwrap();
        for input in [input, Input::Timeout, Input::Collected] {
            pacemaker.handle(now, input);
            while let Some(output) = pacemaker.poll_output() {
                self.carry_out(node, output);
            }
        }
        self.pacemakers.insert(node, pacemaker);
    }

    pub fn send(&mut self, node: NodeId, group: Group, to: Option<&str>, text: &str) {
        if (self.loses)(node, text) {
            return;
        }
        if group == Group::Controller {
            self.sent.push((to.map(str::to_string), text.to_string()));
        }
        for (id, _) in self.names.iter().filter(|(_, name)| to.is_none_or(|to| to == name)) {
            let mut content = Document::parse(text).unwrap();
            if self.hides_accounts {
                content.remove_attr(content.root(), "relevo_account");
            }
            self.inputs.push_back((*id, Input::Message { group, node, from: format!("n{node}"), content }));
        }
    }

    fn carry_out(&mut self, node: NodeId, output: Output) {
        match output {
            Output::Send { group, to, text } => self.send(node, group, to.as_deref(), &text),
            Output::Schedule { id, cib, now_s } => {
                let options = scheduler::Settings { now_s, ..scheduler::Settings::default() };
                let graph = scheduler::schedule(cib, &options).unwrap().graph_xml();
                let decision = (node, Input::Decision { id, recheck_ms: None, graph });
                if self.has_slow_scheduler {
                    self.deferred.push(decision);
                } else {
                    self.inputs.push_back(decision);
                }
            }
            Output::StatAgent(agent) => {
                self.inputs.push_back((node, Input::AgentFile { agent, stamp: None }))
            }
            Output::Run { call_id, operation } => {
                self.run_agent(call_id, Call { node, at_ms: self.now_ms, operation })
            }
            Output::RunFenceAgent(order) => self.fence_runs.push((node, order.run)),
            Output::Kill { call_id } => {
                self.ends.retain(|(_, id, call), _| (*id, *call) != (node, call_id));
                self.ends.insert((self.now_ms, node, call_id), 1);
            }
            Output::SaveAttributes(Some(saved)) => {
                self.saved_attributes.insert(node, saved);
            }
            Output::Log(line) => self.notes.push((node, line.text)),
            Output::Answer(_) | Output::Alert { .. } | Output::Leave | Output::EndHost => {
                self.notes.push((node, format!("{output:?}")));
            }
            _ => {}
        }
    }

    fn run_agent(&mut self, call_id: i32, call: Call) {
        let (failure, duration_ms) = (self.script)(&call);
        let place = (call.node, call.operation.resource.clone());
        let rc = failure.unwrap_or_else(|| {
            match call.operation.task {
                Task::Monitor => return self.states.get(&place).copied().unwrap_or(7),
                Task::Start | Task::Demote => self.states.insert(place, 0),
                Task::Promote => self.states.insert(place, 8),
                Task::Stop => self.states.remove(&place),
                _ => None,
            };
            0
        });
        self.ends.insert((self.now_ms + duration_ms, call.node, call_id), rc);
        if call.operation.task != Task::MetaData {
            self.calls.push(call);
        }
    }
}
