//! Executes a transition graph: which actions may run now, and when the transition is complete.

mod probes;

use std::collections::{BTreeMap, BTreeSet, HashSet};

use base::Task;
use xml::{Document, Element, NodeId};

use super::event::{OperationResult, Removal};
use super::invariants::ActiveNodes;
use super::job_limits::Slots;
use crate::active::instance_of;

/// Added to each action's own timeout when the graph names no `cluster-delay`, in ms.
const DEFAULT_CLUSTER_DELAY_MS: u64 = 60_000;
/// Maximum actions in flight when the graph sets no `batch-limit`. Queues are bounded, and results that arrive together are
/// written together.
const IN_FLIGHT_MAX: usize = 3_000;
/// A reachable remote node is connected well within this time, in ms.
const SLOW_CONNECTION_MS: u64 = 3_000;

/// How an action is executed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// A pseudo-action, which only orders other actions.
    Pseudo,
    /// An operation on a resource.
    Resource,
    /// A controller action: fencing, shutdown, or clearing fail counts.
    Controller,
}

/// What the start of a resource `ocf:pacemaker:remote` connects to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Connects {
    Remote,
    Guest,
}

#[derive(Debug)]
pub(crate) struct Action {
    pub id: i32,
    pub kind: Kind,
    element: NodeId,
    resource: Option<String>,
    pub operation: Task,
    pub node: String,
    /// For an action on a remote node, the cluster node that holds its connection.
    router: Option<String>,
    /// The router is upstream Pacemaker, which counts the action among its own jobs.
    pub loads_router: bool,
    pub connects: Option<Connects>,
    pub target_rc: i32,
    /// The operation's timeout plus its `start-delay`.
    timeout_ms: u64,
    interval_ms: u64,
    /// Source and target nodes, for either half of a live migration.
    pub migration: Option<Box<[String; 2]>>,
    /// It counts towards the job limit of its node.
    pub is_job: bool,
    /// For a notification, the operation that it announces.
    announces: Option<Task>,
    /// Runs even if the transition is aborted or an input has failed: a pre-notification must be followed by its
    /// post-notification, and the `migrate_to` of a connection by its `migrate_from`, because the scheduler routes later
    /// actions through the target.
    is_promised: bool,
    /// Starts even if the transition is aborted. Besides the promised actions, these lead to post-notifications: ordinary
    /// pseudo-actions, such as the demote that fencing implies, and the probes of a clone, which its `stopped` waits for.
    survives_abort: bool,
    /// `on-fail=ignore`: the transition continues regardless of the result.
    may_fail: bool,
    /// Position in the graph. Actions that are ready together start in this order.
    pub place: usize,
    /// Actions that must succeed before it.
    missing: usize,
    deadline_ms: Option<u64>,
    fired: bool,
    confirmed: bool,
}

impl Action {
    /// The cluster node that gets the action.
    pub fn host(&self) -> &str {
        self.router.as_deref().unwrap_or(&self.node)
    }

    /// The node whose job limit applies.
    pub fn job_node(&self) -> &str {
        if self.loads_router { self.host() } else { &self.node }
    }

    pub fn is_probe(&self) -> bool {
        self.kind == Kind::Resource && self.operation == Task::Monitor && self.interval_ms == 0
    }

    /// The node on which it makes a resource active or promoted.
    fn activates_on(&self) -> Option<&str> {
        match (&self.operation, self.migration.as_deref()) {
            _ if self.kind != Kind::Resource => None,
            (_, Some([_, target])) => Some(target),
            (Task::Start | Task::Promote, _) => Some(&self.node),
            _ => None,
        }
    }

    fn is_recurring(&self) -> bool {
        self.kind == Kind::Resource && self.interval_ms > 0
    }

    /// Whether the action only releases resources: a stop, a demote, their notifications, or a pseudo-action.
    pub fn gives_up(&self) -> bool {
        match self.kind {
            Kind::Pseudo => true,
            Kind::Resource => matches!(self.subject(), Task::Stop | Task::Demote),
            Kind::Controller => false,
        }
    }

    /// The operation that this action performs or, for a notification, announces.
    pub fn subject(&self) -> &Task {
        self.announces.as_ref().unwrap_or(&self.operation)
    }

    /// Whether its result is kept in the resource history.
    pub fn is_recorded(&self) -> bool {
        self.kind == Kind::Resource && !self.removes_history() && self.operation != Task::Notify
    }

    fn removes_history(&self) -> bool {
        self.kind == Kind::Resource && matches!(self.operation, Task::Cancel | Task::Delete)
    }

    pub fn resource(&self) -> Option<&str> {
        self.resource.as_deref()
    }

    /// Identifies a recurring monitor independently of the action that started it.
    fn name(&self) -> RecurringName {
        let resource = self.resource.clone().unwrap_or_default();
        (self.node.clone(), resource, self.operation.clone(), self.interval_ms)
    }

    fn read(element: Element<'_>, place: usize) -> Option<Action> {
        let kind = match element.name() {
            "pseudo_event" => Kind::Pseudo,
            "rsc_op" => Kind::Resource,
            "crm_event" => Kind::Controller,
            _ => return None,
        };
        let meta = element.child("attributes");
        let value = |name: &str| meta.and_then(|meta| meta.attr(name));
        let ms = |name: &str| value(name).and_then(|text| text.parse::<u64>().ok()).unwrap_or(0);
        let operation = executor::history::task_of(element)?;
        let is_notification = kind == Kind::Resource && operation == Task::Notify;
        let migrates = matches!(operation, Task::MigrateTo | Task::MigrateFrom);
        let ends = || {
            ["CRM_meta_migrate_source", "CRM_meta_migrate_target"].map(|end| value(end).unwrap_or("").into())
        };
        let is_connection = element.child("primitive").is_some_and(cib_model::remote::is_connection);
        let is_promised = is_connection && operation == Task::MigrateFrom;
        let connects = if value("CRM_meta_container").is_some() { Connects::Guest } else { Connects::Remote };
        Some(Action {
            router: element.attr("router_node").map(str::to_string),
            loads_router: false,
            connects: (is_connection && kind == Kind::Resource && operation == Task::Start)
                .then_some(connects),
            id: element.attr("id")?.parse().ok()?,
            kind,
            element: element.id(),
            resource: element.child("primitive").and_then(|rsc| rsc.attr("id")).map(str::to_string),
            operation,
            node: element.attr("on_node").unwrap_or("").to_string(),
            target_rc: value("CRM_meta_op_target_rc").and_then(|text| text.parse().ok()).unwrap_or(0),
            timeout_ms: ms("CRM_meta_timeout").saturating_add(ms("CRM_meta_start_delay")),
            interval_ms: ms("CRM_meta_interval"),
            migration: (migrates && kind == Kind::Resource).then(|| Box::new(ends())),
            is_job: kind == Kind::Resource,
            announces: value("CRM_meta_notify_operation").filter(|_| is_notification).map(Task::from),
            is_promised,
            survives_abort: false,
            may_fail: value("CRM_meta_on_fail").is_some_and(|how| how.eq_ignore_ascii_case("ignore")),
            place,
            missing: 0,
            deadline_ms: None,
            fired: false,
            confirmed: false,
        })
    }
}

/// Why a graph is executed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Purpose {
    /// Reaches the configured state. Any unexpected event aborts it.
    Goal,
    /// Another node stops the resources that were taken over from it.
    Eviction,
    /// This node stops the resources that require quorum, regardless of which node is DC.
    QuorumLoss,
}

/// Node, resource, operation and interval of a recurring monitor.
type RecurringName = (String, String, Task, u64);

/// A transition in progress. Completing an action costs time proportional to its dependents, not to the size of the graph.
#[derive(Debug)]
pub(crate) struct Graph {
    pub id: i32,
    /// The graph XML from the scheduler.
    text: Document,
    actions: BTreeMap<i32, Action>,
    /// The dependents of each action.
    followers: BTreeMap<i32, Vec<i32>>,
    /// Position and id of the actions that are ready to start.
    ready: BTreeSet<(usize, i32)>,
    /// Actions in flight.
    running: BTreeSet<i32>,
    /// The recurring monitors in flight.
    recurring: BTreeMap<RecurringName, i32>,
    /// Ids of the nodes that a started action is bringing down.
    downed: BTreeSet<String>,
    /// Started `cancel` and `delete` actions, by the history that they remove.
    removals: BTreeMap<Removal, i32>,
    /// When each node last reported the start or completion of an action.
    heard_ms: BTreeMap<String, u64>,
    /// The starts of connections in flight, by remote node, and when the latest of them will count as slow.
    connecting: BTreeMap<String, i32>,
    slow_at_ms: Option<u64>,
    /// By node, the number of actions that have yet to start, promote or migrate a resource there.
    placements: BTreeMap<String, usize>,
    has_begun: bool,
    /// The transition does not begin before this time, unless the fencing that it waits for ends.
    pub paused_until_ms: Option<u64>,
    /// The DC exits when the transition has ended, unless it was aborted.
    pub shuts_down_dc: bool,
    /// Deadlines of the actions in flight.
    deadlines: BTreeSet<(u64, i32)>,
    /// Actions that have not succeeded.
    open: usize,
    cluster_delay_ms: u64,
    batch_limit: usize,
    pub slots: Slots,
    pub purpose: Purpose,
    /// Where the resources that it starts are active.
    pub holders: ActiveNodes,
    /// Why the transition was aborted. Only the actions that lead to promised ones still start.
    pub aborted: Option<String>,
    /// How many actions were visited in searches.
    #[cfg(test)]
    visits: std::cell::Cell<usize>,
}

impl Graph {
    /// Parses the wanted actions of a `<transition_graph>`. Its other actions are not waited for, and malformed synapses
    /// are skipped.
    pub fn read_some(graph: &Document, id: i32, is_wanted: impl Fn(&Action) -> bool) -> Graph {
        let root = graph.root_element();
        let delay = root.attr("cluster-delay").and_then(base::configured_interval_ms);
        let mut actions = BTreeMap::new();
        let mut inputs: Vec<(i32, BTreeSet<i32>)> = Vec::new();
        let mut unwanted = BTreeSet::new();
        for (place, synapse) in root.children_named("synapse").enumerate() {
            let element = synapse.child("action_set").and_then(|set| set.children().next());
            let action = element.and_then(|element| Action::read(element, place));
            let Some(mut action) = action.filter(|action| !actions.contains_key(&action.id)) else {
                continue;
            };
            if !is_wanted(&action) {
                unwanted.insert(action.id);
                continue;
            }
            // A resource's priority is included here too, and does not make an action promised.
            let may_be_promised = action.kind == Kind::Pseudo || action.operation == Task::Notify;
            let priority = synapse.attr("priority").and_then(|text| text.parse::<i32>().ok());
            action.is_promised |=
                may_be_promised && priority.is_some_and(|priority| priority >= base::INFINITY);
            let triggers = synapse.child("inputs").into_iter().flat_map(|inputs| inputs.children());
            let ids = triggers.filter_map(|trigger| trigger.children().next()?.attr("id")?.parse().ok());
            inputs.push((action.id, ids.collect()));
            actions.insert(action.id, action);
        }

        probes::add_waits(&actions, &mut inputs);
        mark_survivors(&mut actions);

        let mut placements: BTreeMap<String, usize> = BTreeMap::new();
        for node in actions.values().filter_map(Action::activates_on) {
            *placements.entry(node.to_string()).or_default() += 1;
        }
        let limit = |name| root.attr(name).and_then(|text| text.parse().ok()).unwrap_or(0);
        let mut read = Graph {
            id,
            text: graph.clone(),
            followers: BTreeMap::new(),
            ready: BTreeSet::new(),
            running: BTreeSet::new(),
            recurring: BTreeMap::new(),
            downed: BTreeSet::new(),
            removals: BTreeMap::new(),
            heard_ms: BTreeMap::new(),
            placements,
            has_begun: false,
            paused_until_ms: None,
            shuts_down_dc: false,
            connecting: BTreeMap::new(),
            slow_at_ms: None,
            deadlines: BTreeSet::new(),
            open: actions.len(),
            actions,
            cluster_delay_ms: delay.unwrap_or(DEFAULT_CLUSTER_DELAY_MS),
            batch_limit: limit("batch-limit"),
            slots: Slots::new(limit("migration-limit")),
            purpose: Purpose::Goal,
            holders: ActiveNodes::default(),
            aborted: None,
            #[cfg(test)]
            visits: Default::default(),
        };
        read.connect(&inputs, &unwanted);
        read
    }

    /// Records the dependencies. An input that the scheduler left out of the graph cannot run, so its dependents never start.
    fn connect(&mut self, inputs: &[(i32, BTreeSet<i32>)], unwanted: &BTreeSet<i32>) {
        for (id, inputs) in inputs {
            let awaited: Vec<i32> = inputs.difference(unwanted).copied().collect();
            let Some(action) = self.actions.get_mut(id) else { continue };
            action.missing = awaited.len();
            if awaited.is_empty() {
                self.ready.insert((action.place, *id));
            }
            for input in awaited {
                self.followers.entry(input).or_default().push(*id);
            }
        }
    }

    /// The file in which the daemon has saved the scheduler's input.
    pub fn source(&self) -> Option<&str> {
        self.text.root_element().attr("source")
    }

    pub fn len(&self) -> usize {
        self.actions.len()
    }

    /// Whether any action runs on a node; the others only provide ordering.
    pub fn has_orders(&self) -> bool {
        self.actions.values().any(|action| action.kind != Kind::Pseudo)
    }

    /// The nodes that the transition fences with a device.
    pub fn fencing_targets(&self) -> impl Iterator<Item = &str> {
        self.actions.values().filter(|action| self.is_fencing(action)).map(|action| action.node.as_str())
    }

    fn is_fencing(&self, action: &Action) -> bool {
        action.kind == Kind::Controller
            && action.operation == Task::Fence
            && crate::fencing::action_of(self.text.element(action.element)).is_fencing()
    }

    /// Completes the action in flight that fences this node; returns whether there was one.
    pub fn confirm_fencing_of(&mut self, node: &str) -> bool {
        let found = self.running().find(|action| action.node == node && self.is_fencing(action));
        found.map(|action| action.id).is_some_and(|id| self.confirm(id, false))
    }

    pub fn fences(&self) -> bool {
        self.fencing_targets().next().is_some()
    }

    /// Lets `assign` choose which job limit each resource action counts towards, if any.
    pub fn assign_jobs(&mut self, mut assign: impl FnMut(&mut Action, Element<'_>, &mut Slots)) {
        for action in self.actions.values_mut().filter(|action| action.is_job) {
            assign(action, self.text.element(action.element), &mut self.slots);
        }
    }

    /// Holds back the actions of other nodes, and so everything that waits for them. If other nodes have to be notified
    /// about a resource, this node's notifications are held back too: the DC will send them all.
    pub fn keep_to(&mut self, node: &str) {
        let notified = |action: &Action| {
            action.announces.as_ref().and(action.resource()).map(|id| instance_of(id).to_string())
        };
        let elsewhere = self.actions.values().filter(|action| action.host() != node);
        let shared: BTreeSet<String> = elsewhere.filter_map(notified).collect();
        self.hold(|action| action.host() != node || notified(action).is_some_and(|id| shared.contains(&id)));
    }

    /// Holds back these resource actions, and so everything that waits for them.
    pub fn hold(&mut self, is_held: impl Fn(&Action) -> bool) {
        for action in
            self.actions.values_mut().filter(|action| action.kind == Kind::Resource && is_held(action))
        {
            action.missing += 1;
            self.ready.remove(&(action.place, action.id));
        }
    }

    /// Whether a start, promotion or migration waits for this action, directly or not.
    pub fn leads_to_activation(&self, id: i32) -> bool {
        let mut visited = BTreeSet::new();
        let mut unvisited = vec![id];
        while let Some(id) = unvisited.pop() {
            if self.actions.get(&id).and_then(Action::activates_on).is_some() {
                return true;
            }
            let followers = self.followers.get(&id).into_iter().flatten();
            unvisited.extend(followers.filter(|follower| visited.insert(**follower)));
        }
        false
    }

    /// Holds back those of the ready actions, of any kind. Returns whether there was one.
    pub fn hold_ready(&mut self, is_held: impl Fn(&Action) -> bool) -> bool {
        let count = self.ready.len();
        self.ready.retain(|(_, id)| !self.actions.get(id).is_some_and(&is_held));
        self.ready.len() < count
    }

    /// Marks the ready actions as fired and returns their ids, in order.
    pub fn fire(&mut self, now_ms: u64) -> Vec<i32> {
        let mut fired = Vec::new();
        let mut busy = self.running.len();
        let limit = if self.batch_limit == 0 { IN_FLIGHT_MAX } else { self.batch_limit };
        while busy < limit {
            let Some(id) = self.slots.next(&mut self.ready) else { break };
            let Some(action) = self.actions.get_mut(&id) else { continue };
            if !self.slots.admit(action) {
                continue;
            }

            let at_ms = now_ms.saturating_add(action.timeout_ms).saturating_add(self.cluster_delay_ms);
            action.fired = true;
            // The fencer always reports a result, however long its devices take.
            let has_deadline = action.operation != Task::Fence;
            action.deadline_ms = has_deadline.then_some(at_ms);
            busy += usize::from(action.kind != Kind::Pseudo);
            self.has_begun = true;
            if let Some(count) = action.activates_on().and_then(|node| self.placements.get_mut(node)) {
                *count -= 1;
            }

            self.running.insert(id);
            if action.is_recurring() {
                self.recurring.insert(action.name(), id);
            }

            let nodes =
                self.text.element(action.element).child("downed").into_iter().flat_map(|d| d.children());
            self.downed.extend(nodes.filter_map(|node| node.attr("id").map(str::to_string)));
            if let Some(node) = action.resource.as_ref().filter(|_| action.connects.is_some()) {
                self.downed.remove(node);
                self.connecting.insert(node.clone(), id);
                self.slow_at_ms = Some(now_ms + SLOW_CONNECTION_MS);
            }
            if action.removes_history() {
                self.removals
                    .extend(Removal::by(self.text.element(action.element)).map(|removal| (removal, id)));
            }
            if has_deadline {
                self.deadlines.insert((at_ms, id));
            }
            fired.push(id);
        }
        fired
    }

    pub fn has_begun(&self) -> bool {
        self.has_begun
    }

    /// Whether the transition has yet to start, promote or migrate a resource on this node.
    pub fn will_place_on(&self, node: &str) -> bool {
        self.aborted.is_none() && self.placements.get(node).is_some_and(|count| *count > 0)
    }

    /// The resources that it starts or promotes.
    pub fn activations(&self) -> HashSet<&str> {
        let is_start =
            |action: &&Action| matches!(action.operation, Task::Start | Task::MigrateFrom | Task::Promote);
        self.actions.values().filter(is_start).filter_map(Action::resource).map(instance_of).collect()
    }

    pub fn actions(&self) -> impl Iterator<Item = &Action> {
        self.actions.values()
    }

    /// The ids that each action still waits for, including those that the scheduler left out of the graph.
    pub fn inputs(&self) -> BTreeMap<i32, Vec<i32>> {
        let mut inputs: BTreeMap<i32, Vec<i32>> = BTreeMap::new();
        for (input, followers) in &self.followers {
            for follower in followers {
                inputs.entry(*follower).or_default().push(*input);
            }
        }
        inputs
    }

    pub fn action(&self, id: i32) -> Option<&Action> {
        self.actions.get(&id)
    }

    /// The action's XML from the scheduler.
    pub fn element(&self, id: i32) -> Option<Element<'_>> {
        self.actions.get(&id).map(|action| self.text.element(action.element))
    }

    /// Records an action's completion. Returns `false` if it was not in flight.
    pub fn confirm(&mut self, id: i32, failed: bool) -> bool {
        let Some(action) = self.actions.get_mut(&id).filter(|action| action.fired && !action.confirmed)
        else {
            return false;
        };
        action.confirmed = true;
        self.running.remove(&id);
        self.slots.release(action);
        if let Some(node) = action.resource.as_ref().filter(|_| action.connects.is_some()) {
            self.connecting.remove(node);
        }
        if action.is_recurring() {
            self.recurring.remove(&action.name());
        }
        if let Some(at_ms) = action.deadline_ms {
            self.deadlines.remove(&(at_ms, id));
        }
        if failed {
            // Its dependents never start.
            return true;
        }
        self.open -= 1;
        self.release_followers(id, |_| true);
        true
    }

    fn release_followers(&mut self, id: i32, is_released: impl Fn(&Action) -> bool) {
        for follower in self.followers.remove(&id).unwrap_or_default() {
            let Some(action) = self.actions.get_mut(&follower).filter(|action| is_released(action)) else {
                continue;
            };
            action.missing -= 1;
            if action.missing == 0 && (self.aborted.is_none() || action.survives_abort) {
                self.ready.insert((action.place, follower));
            }
        }
    }

    /// An agent failed and the transition was aborted. Pre-notifications that were sent still get their post-notifications.
    pub fn keep_promises(&mut self, id: i32) {
        if self.aborted.is_some() {
            self.release_followers(id, |action| action.is_promised);
        }
    }

    /// Whether this action is in flight and configured to ignore failure.
    pub fn may_fail(&self, id: i32) -> bool {
        self.running.contains(&id) && self.actions.get(&id).is_some_and(|action| action.may_fail)
    }

    /// Handles a recurring monitor's result, which its node may have recorded under an earlier action.
    pub fn confirm_recurring(&mut self, result: &OperationResult, failed: bool) -> bool {
        if result.interval_ms == 0 {
            return false;
        }
        let OperationResult { node, resource, operation, interval_ms, .. } = result;
        let name = (node.clone(), resource.clone(), operation.clone(), *interval_ms);
        let found = self.recurring.get(&name).copied();
        found.is_some_and(|id| self.confirm(id, failed))
    }

    pub fn is_connecting(&self, node: &str) -> bool {
        self.connecting.contains_key(node)
    }

    /// In an aborted transition, gives up waiting for the slow starts of connections to remote nodes that `may_detach`
    /// accepts. Returns each remote node, the cluster node that connects to it, and the deadline of the action.
    pub fn detach_slow_connections(
        &mut self,
        now_ms: u64,
        may_detach: impl Fn(&str) -> bool,
    ) -> Vec<(String, String, u64)> {
        let mut detached = Vec::new();
        if self.aborted.is_none() || self.slow_at_ms.take_if(|at_ms| *at_ms <= now_ms).is_none() {
            return detached;
        }
        for (node, id) in self.connecting.clone() {
            let action = self.actions.get(&id).filter(|action| action.connects == Some(Connects::Remote));
            if let Some(action) = action.filter(|_| may_detach(&node)) {
                detached.push((node, action.node.clone(), action.deadline_ms.unwrap_or(now_ms)));
                self.confirm(id, true);
            }
        }
        detached
    }

    /// Whether this transition has begun to bring down the node with this id.
    pub fn downs(&self, node_id: &str) -> bool {
        self.downed.contains(node_id)
    }

    /// The started action that removes this part of a node's history.
    pub fn remover(&self, removal: &Removal) -> Option<i32> {
        self.removals.get(removal).copied()
    }

    /// Whether this is a `cancel` or `delete` that has ended. A node may report that twice: by removing the history,
    /// and in a direct acknowledgement.
    pub fn has_removed(&self, id: i32) -> bool {
        self.actions.get(&id).is_some_and(|action| action.removes_history() && action.confirmed)
    }

    /// Records that a node reported the start or completion of an action.
    pub fn hear(&mut self, node: &str, now_ms: u64) {
        match self.heard_ms.get_mut(node) {
            Some(at_ms) => *at_ms = now_ms,
            None => {
                self.heard_ms.insert(node.to_string(), now_ms);
            }
        }
    }

    /// Actions in flight.
    pub fn running(&self) -> impl Iterator<Item = &Action> {
        #[cfg(test)]
        self.visits.set(self.visits.get() + self.running.len());
        self.running.iter().filter_map(|id| self.actions.get(id))
    }

    /// Whether an action in flight already does what this action of another transition does or announces.
    pub fn is_running(&self, other: &Action) -> bool {
        let resource = other.resource().map(instance_of);
        self.running().any(|own| {
            own.operation == *other.subject()
                && own.node == other.node
                && own.resource().map(instance_of) == resource
        })
    }

    /// Whether the transition runs to completion regardless of other events.
    pub fn is_urgent(&self) -> bool {
        self.purpose != Purpose::Goal
    }

    pub fn abort(&mut self, reason: &str) {
        if !self.is_urgent() && self.aborted.is_none() {
            self.aborted = Some(reason.to_string());
            let has_begun = self.has_begun;
            let survives =
                |id: i32| has_begun && self.actions.get(&id).is_some_and(|action| action.survives_abort);
            self.slots.retain(survives);
            self.ready.retain(|(_, id)| survives(*id));
        }
    }

    /// Whether no action is in flight and no further action will start. The first result of a recurring monitor is awaited
    /// too, or the next transition would initiate the monitor again.
    pub fn is_over(&self) -> bool {
        self.running.is_empty() && self.ready.is_empty() && !self.slots.has_waiting()
    }

    /// Whether every action has been executed.
    pub fn is_complete(&self) -> bool {
        self.open == 0
    }

    /// The number of actions that have not succeeded.
    pub fn incomplete(&self) -> usize {
        self.open
    }

    pub fn deadline_ms(&self) -> Option<u64> {
        let slow_at_ms = self.slow_at_ms.filter(|_| self.aborted.is_some());
        self.deadlines
            .first()
            .map(|(at_ms, _)| *at_ms)
            .into_iter()
            .chain(slow_at_ms)
            .chain(self.paused_until_ms)
            .min()
    }

    /// Fails and returns the actions that have timed out without a result. A node that still reports other actions is only
    /// busy, so every report restarts the timers of its actions.
    pub fn expire(&mut self, now_ms: u64) -> Vec<i32> {
        let due: Vec<(u64, i32)> =
            self.deadlines.iter().take_while(|(at_ms, _)| *at_ms <= now_ms).copied().collect();
        let mut late = Vec::new();
        for (at_ms, id) in due {
            let Some(action) = self.actions.get_mut(&id) else { continue };
            let heard_ms = self.heard_ms.get(&action.node).copied().unwrap_or(0);
            let until_ms = heard_ms.saturating_add(action.timeout_ms).saturating_add(self.cluster_delay_ms);
            if until_ms > now_ms && action.kind == Kind::Resource {
                action.deadline_ms = Some(until_ms);
                self.deadlines.remove(&(at_ms, id));
                self.deadlines.insert((until_ms, id));
            } else {
                self.confirm(id, true);
                late.push(id);
            }
        }
        late
    }

    /// Fails the in-flight operations of a lost node, which can no longer complete. Fencing of that node is unaffected.
    pub fn fail_node(&mut self, node: &str) -> Vec<i32> {
        let is_lost = |action: &&Action| {
            action.kind == Kind::Resource && (action.node == node || action.host() == node)
        };
        let lost: Vec<i32> = self.running().filter(is_lost).map(|action| action.id).collect();
        for id in &lost {
            self.fail_lost(*id);
        }
        lost
    }

    /// Handles an action of which its restarted node knows nothing. A post-notification is sent again, because the instance has
    /// kept running and may depend on it, as a replica does to find the new primary.
    pub fn repeat_or_fail(&mut self, id: i32) {
        let is_post_notification = |action: &Action| action.is_promised && action.operation == Task::Notify;
        if !self.actions.get(&id).is_some_and(is_post_notification) {
            return self.fail_lost(id);
        }

        self.confirm(id, true);
        if let Some(action) = self.actions.get_mut(&id) {
            action.fired = false;
            action.confirmed = false;
            self.ready.insert((action.place, id));
        }
    }

    /// Fails an action whose result will never arrive. As after any failure, the other instances still get their
    /// post-notifications. A `migrate_from` does not follow, because the `migrate_to` may never have run.
    pub fn fail_lost(&mut self, id: i32) {
        self.confirm(id, true);
        self.abort("Node with pending actions lost");
        if self.aborted.is_some() {
            self.release_followers(id, |action| action.is_promised && action.kind == Kind::Pseudo);
        }
    }
}

fn mark_survivors(actions: &mut BTreeMap<i32, Action>) {
    let post_stops =
        actions.values().filter(|action| action.is_promised && action.announces == Some(Task::Stop));
    let notified: HashSet<String> =
        post_stops.filter_map(Action::resource).map(|id| instance_of(id).into()).collect();
    for action in actions.values_mut() {
        let is_notified = action.resource().is_some_and(|id| notified.contains(instance_of(id)));
        action.survives_abort =
            action.is_promised || action.kind == Kind::Pseudo || action.is_probe() && is_notified;
    }
}

#[cfg(test)]
mod tests;
