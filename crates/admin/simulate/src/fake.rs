//! A private CIB into which simulated events are written.

use std::collections::HashMap;

use base::{OcfExit, OpStatus, Score, Task};
use cib_model::nvset::{self, NvPair, SetKind};
use cib_model::status::{NodeState, ResourceHistory};
use cib_model::text::parse_int;
use executor::history;
use xml::{Document, Element, NodeId};

use crate::record::Record;

/// The origin that is recorded in simulated entries.
const ORIGIN: &str = "crm_simulate";

/// The origin for fenced nodes: the name of upstream's function.
const FENCING: &str = "simulate_fencing_action";

/// The set of cluster options that tools write to.
const OPTIONS: &str = "cib-bootstrap-options";

/// The transition UUID of injected results.
const FAKE_TRANSITION: &str = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";

/// A successful result, without the details that [`Fake::write`] adds.
pub fn success(
    resource: &str,
    agent: [Option<&str>; 3],
    task: Task,
    interval_ms: u32,
    when_s: i64,
) -> history::Record {
    let [class, provider, kind] = agent.map(|part| part.map(str::to_string));
    history::Record {
        resource: resource.to_string(),
        remote_node: None,
        agent: (class.unwrap_or_default(), provider, kind.unwrap_or_default()),
        operation: task,
        interval_ms: interval_ms.into(),
        transition_key: String::new(),
        call_id: 0,
        rc: 0,
        target_rc: 0,
        status: OpStatus::Done,
        exit_reason: String::new(),
        last_rc_change_s: when_s,
        exec_ms: 0,
        queue_ms: 0,
        digests: history::Digests::default(),
        migration: None,
    }
}

/// The CIB.
#[derive(Debug, Clone)]
pub struct Fake {
    pub doc: Document,
    /// The `<node_state>` elements, by the name of their node in lower case.
    states: HashMap<String, NodeId>,
    /// Whether anything has changed since the version was last incremented.
    changed: bool,
    /// A cache of resource histories, by node state and resource.
    histories: HashMap<NodeId, HashMap<String, NodeId>>,
}

/// Makes a valid XML id: invalid characters become dots, and an invalid first character an underscore.
fn xml_id(text: &str) -> String {
    let fits = |at: usize, c: char| {
        let anywhere = c.is_alphabetic() || matches!(c, '_' | ':');
        anywhere || (at > 0 && (c.is_ascii_digit() || matches!(c, '-' | '.')))
    };
    let replaced = |at: usize| if at == 0 { '_' } else { '.' };
    text.chars().enumerate().map(|(at, c)| if fits(at, c) { c } else { replaced(at) }).collect()
}

impl Fake {
    pub fn new(cib: &Document) -> Fake {
        Fake { doc: cib.clone(), states: states_by_name(cib), changed: false, histories: HashMap::new() }
    }

    /// Counts the changes so far, if any, as one CIB update. Upstream passes each change to a file through the CIB manager's
    /// code.
    pub fn commit(&mut self) {
        if std::mem::take(&mut self.changed) {
            self.raise("num_updates");
        }
    }

    /// As [`Fake::commit`], for changes of the configuration.
    fn commit_configuration(&mut self) {
        if std::mem::take(&mut self.changed) {
            self.raise("epoch");
            let root = self.doc.root();
            self.doc.set_attr(root, "num_updates", "0");
        }
    }

    fn raise(&mut self, counter: &str) {
        let root = self.doc.root();
        let value = self.doc.attr(root, counter).and_then(parse_int).unwrap_or(0).saturating_add(1);
        self.doc.set_attr(root, counter, &value.to_string());
    }

    /// Sets an attribute, and notes whether that changes anything.
    pub fn set(&mut self, node: NodeId, name: &str, value: &str) {
        if self.doc.attr(node, name) != Some(value) {
            self.doc.set_attr(node, name, value);
            self.changed = true;
        }
    }

    fn section(&mut self, name: &str) -> NodeId {
        let root = self.doc.root();
        self.doc.child(root, name).unwrap_or_else(|| self.doc.append(root, name))
    }

    fn entry(&mut self, parent: NodeId, name: &str) -> NodeId {
        self.doc.child(parent, name).unwrap_or_else(|| self.doc.append(parent, name))
    }

    /// The state of a node, created if missing.
    pub fn node_state(&mut self, name: &str) -> NodeId {
        let status = self.section("status");
        let state = *self.states.entry(name.to_ascii_lowercase()).or_insert_with(|| {
            // The ID of a Pacemaker Remote node is its name.
            let configured = configured_nodes(&self.doc).find(|node| is_node(*node, name));
            let id = configured.and_then(|node| node.attr("id")).unwrap_or(name).to_string();
            self.doc.append_with(status, "node_state", &[("id", &id)])
        });
        if self.doc.attr(state, "uname").is_none() {
            self.set(state, "uname", name);
            self.commit();
        }
        state
    }

    /// Adds a node to the configuration unless there is one of that name.
    fn add_node(&mut self, name: &str) {
        let mut nodes = self.doc.root_element().descendants().filter(|e| e.name() == "node");
        if nodes.any(|e| is_node(e, name)) {
            return;
        }
        let configuration = self.section("configuration");
        let nodes = self.entry(configuration, "nodes");
        self.doc.append_with(nodes, "node", &[("id", name), ("uname", name)]);
        self.changed = true;
        self.commit_configuration();
    }

    /// Sets a node's cluster membership, controller membership and join state, and the origin of the update.
    fn set_state(&mut self, name: &str, [member, crmd, join]: [&str; 3], origin: &str) -> NodeId {
        let state = self.node_state(name);
        for (attr, value) in [
            ("in_ccm", member),
            ("crmd", crmd),
            ("join", join),
            ("expected", join),
            ("crm-debug-origin", origin),
        ] {
            self.set(state, attr, value);
        }
        state
    }

    /// Records that a node has joined.
    pub fn bring_up(&mut self, name: &str) {
        self.add_node(name);
        self.set_state(name, ["true", "online", "member"], ORIGIN);
        self.commit();
    }

    /// Records that a node has left unexpectedly.
    pub fn fail(&mut self, name: &str) {
        self.set_state(name, ["false", "online", "member"], ORIGIN);
        self.commit();
    }

    /// Records that a node has shut down, and deletes its resource history.
    pub fn take_down(&mut self, name: &str) {
        self.forget(name, ORIGIN);
    }

    /// As [`Fake::take_down`], after the node was fenced.
    pub fn fence(&mut self, name: &str) {
        self.forget(name, FENCING);
    }

    fn forget(&mut self, name: &str, origin: &str) {
        let state = self.set_state(name, ["false", "offline", "down"], origin);
        self.commit();
        self.histories.remove(&state);
        for part in ["lrm", "transient_attributes"] {
            if let Some(part) = self.doc.child(state, part) {
                self.doc.remove(part);
                self.changed = true;
                self.commit();
            }
        }
    }

    /// The history that a node has under this name.
    pub fn history(&mut self, state: NodeId, name: &str) -> Option<NodeId> {
        let known = self.histories.entry(state).or_insert_with(|| {
            let histories = NodeState::new(self.doc.element(state)).histories();
            histories
                .filter_map(|history| Some((history.id()?.to_string(), history.element().id())))
                .collect()
        });
        known.get(name).copied()
    }

    fn add_history(&mut self, state: NodeId, name: &str) -> NodeId {
        let id = self.doc.attr(state, "id").unwrap_or_default().to_string();
        let lrm = self.entry(state, "lrm");
        self.doc.set_attr(lrm, "id", &id);
        let list = self.entry(lrm, "lrm_resources");
        let history = self.doc.append(list, "lrm_resource");
        self.histories.entry(state).or_default().insert(name.to_string(), history);
        history
    }

    /// Stores a result as the newest of its history, in the form in which a controller does.
    pub fn write(&mut self, state: NodeId, mut result: history::Record) {
        let history = self
            .history(state, &result.resource)
            .unwrap_or_else(|| self.add_history(state, &result.resource));
        let calls =
            ResourceHistory::new(self.doc.element(history)).records().filter_map(|record| record.call_id());
        result.call_id = i32::try_from(calls.fold(0, i64::max).saturating_add(1)).unwrap_or(i32::MAX);
        result.transition_key = format!("{}:-1:{}:{FAKE_TRANSITION}", result.call_id, result.target_rc);

        let update = result.to_xml(self.doc.attr(state, "uname").unwrap_or_default(), ORIGIN);
        self.doc.remove_attr(history, "provider");
        for (name, value) in update.root_element().attrs() {
            self.doc.set_attr(history, name, value);
        }
        // Old versions kept a record for each operation, under other IDs.
        self.remove_records(history, |record| {
            let has_interval = u64::from(record.interval_ms()) == result.interval_ms;
            let is_repeated = has_interval
                && record.task().as_ref() == Some(&result.operation)
                && record.exit() == record.expected_exit()
                && !record.is_last_failure();
            is_repeated || (record.is_pending() && (has_interval || result.interval_ms == 0))
        });
        for entry in update.root_element().children() {
            self.remove_records(history, |record| record.id() == entry.attr("id"));
            self.doc.import(history, &update, entry.id());
        }
        self.changed = true;
        self.commit();
    }

    /// Removes the entry of a recurring operation.
    pub fn cancel(&mut self, state: NodeId, resource: &str, task: &str, interval_ms: u32) {
        if let Some(history) = self.history(state, resource) {
            self.remove_records(history, |record| {
                record.task() == Some(task.into())
                    && record.interval_ms() == interval_ms
                    && !record.is_last_failure()
            });
            self.commit();
        }
    }

    fn remove_records(
        &mut self,
        history: NodeId,
        is_obsolete: impl Fn(&cib_model::status::Record<'_>) -> bool,
    ) {
        let records = ResourceHistory::new(self.doc.element(history)).records().filter(is_obsolete);
        for record in records.map(|record| record.element().id()).collect::<Vec<_>>() {
            self.doc.remove(record);
            self.changed = true;
        }
    }

    /// Stores a result that the user has chosen, with its failure attributes. Returns the descriptions of those.
    pub fn inject(
        &mut self,
        node: &str,
        result: history::Record,
        start_failure_is_fatal: bool,
    ) -> Vec<Record> {
        let state = self.node_state(node);
        let before = NodeState::new(self.doc.element(state));
        let attributes = Penalty::of(&result, start_failure_is_fatal).attributes(&result, before);
        self.write(state, result);
        for (name, value) in &attributes {
            self.set_transient(state, name, value);
        }
        self.attribute_records(state, &attributes)
    }

    /// Reports on attributes that were set.
    fn attribute_records(&self, state: NodeId, set: &[(String, String)]) -> Vec<Record> {
        // Upstream prints the path within its own copy of the element.
        let (id, path) = (self.doc.attr(state, "id").unwrap_or(""), "/node_state");
        let record = |(name, value): &(String, String)| {
            let text = format!("Injecting attribute {name}={value} into {path} '{id}'");
            let attrs = [("name", name.as_str()), ("value", value), ("node_path", path), ("cib_node", id)];
            Record::new("inject_attr", text, &attrs)
        };
        set.iter().map(record).collect()
    }

    fn set_transient(&mut self, state: NodeId, name: &str, value: &str) {
        let id = self.doc.attr(state, "id").unwrap_or("").to_string();
        let attrs = self.entry(state, "transient_attributes");
        if self.doc.attr(attrs, "id").is_none() {
            self.doc.set_attr(attrs, "id", &id);
        }
        let block = self.entry(attrs, SetKind::Instance.element());
        if self.doc.attr(block, "id").is_none() {
            self.doc.set_attr(block, "id", &id);
        }
        let block_id = self.doc.attr(block, "id").unwrap_or("").to_string();
        let pair_id = xml_id(&format!("{block_id}-{name}"));
        let pairs = self.doc.element(block).children();
        let known = pairs.filter(|e| e.attr("name") == Some(name)).last().map(Element::id);
        let pair = known.unwrap_or_else(|| {
            self.doc.append_with(block, NvPair::ELEMENT, &[("id", &pair_id), ("name", name)])
        });
        self.doc.set_attr(pair, "value", value);
    }

    /// Sets a state of a ticket.
    pub fn set_ticket(&mut self, id: &str, attr: &str, value: bool) {
        let status = self.section("status");
        let tickets = self.entry(status, "tickets");
        let known = self.doc.element(tickets).children().find(|t| t.attr("id") == Some(id)).map(Element::id);
        let ticket = known.unwrap_or_else(|| self.doc.append_with(tickets, "ticket_state", &[("id", id)]));
        self.set(ticket, attr, if value { "true" } else { "false" });
        self.commit();
    }

    /// Sets a cluster option.
    pub fn set_option(&mut self, name: &str, value: &str) {
        let configuration = self.section("configuration");
        let config = self.entry(configuration, "crm_config");
        let known =
            nvset::pairs_below(self.doc.element(config)).find(|pair| pair.is_named(name)).map(NvPair::node);
        let pair = known.unwrap_or_else(|| {
            let sets = self.doc.element(config).children_named(SetKind::ClusterProperties.element());
            let known = sets.filter(|set| set.attr("id") == Some(OPTIONS)).map(Element::id).next();
            let set = known.unwrap_or_else(|| {
                self.doc.append_with(config, SetKind::ClusterProperties.element(), &[("id", OPTIONS)])
            });
            let id = format!("{OPTIONS}-{name}");
            self.doc.append_with(set, NvPair::ELEMENT, &[("id", &id), ("name", name)])
        });
        self.set(pair, "value", value);
        self.commit_configuration();
    }
}

/// Node names are compared without regard to case.
fn is_node(node: Element<'_>, name: &str) -> bool {
    node.attr("uname").is_some_and(|own| own.eq_ignore_ascii_case(name))
}

fn configured_nodes(cib: &Document) -> impl Iterator<Item = Element<'_>> {
    cib.root_element().path(&["configuration", "nodes"]).into_iter().flat_map(Element::children)
}

/// A state is found under its own name, and under the one that the configuration has for its ID.
fn states_by_name(cib: &Document) -> HashMap<String, NodeId> {
    let names: HashMap<_, _> =
        configured_nodes(cib).filter_map(|node| node.attr("id").zip(node.attr("uname"))).collect();
    let mut states = HashMap::new();
    for state in
        cib.root_element().child("status").into_iter().flat_map(|status| status.children_named("node_state"))
    {
        let configured = state.attr("id").and_then(|id| names.get(id).copied());
        for name in state.attr("uname").or(state.attr("id")).into_iter().chain(configured) {
            states.entry(name.to_ascii_lowercase()).or_insert(state.id());
        }
    }
    states
}

/// What a result does to the fail count of its operation.
enum Penalty {
    None,
    Counted,
    Final,
}

impl Penalty {
    fn of(result: &history::Record, start_failure_is_fatal: bool) -> Penalty {
        match (&result.operation, result.interval_ms, OcfExit(result.rc)) {
            (_, _, OcfExit::OK) | (_, 0, OcfExit::NOT_RUNNING) => Penalty::None,
            (Task::Stop, ..) => Penalty::Final,
            (Task::Start, ..) if start_failure_is_fatal => Penalty::Final,
            _ => Penalty::Counted,
        }
    }

    /// The node attributes that change, with their new values.
    fn attributes(self, result: &history::Record, node: NodeState<'_>) -> Vec<(String, String)> {
        let name =
            |prefix| format!("{prefix}-{}#{}_{}", result.resource, result.operation, result.interval_ms);
        let count = match self {
            Penalty::None => return Vec::new(),
            Penalty::Final => Score::INFINITY,
            Penalty::Counted => {
                Score::new(1)
                    + node
                        .attribute(&name("fail-count"))
                        .and_then(|text| text.parse::<Score>().ok())
                        .unwrap_or_default()
            }
        };
        vec![
            (name("fail-count"), count.to_string()),
            (name("last-failure"), result.last_rc_change_s.to_string()),
        ]
    }
}
