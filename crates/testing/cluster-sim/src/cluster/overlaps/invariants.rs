//! The invariants for faults that overlap with actions. They are judged by what the agents run, not by the CIB.
//!
//! `check` has two more: a resource has no more active or promoted instances than allowed, and recovery completes.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::{NodeId, Task};
use controller::TransitionKey;
use executor::Operation;
use totem::Instant;

use super::agents::meta;
use crate::cluster::Cluster;
use crate::cluster::configuration::{Behaviour, name, number};
use crate::cluster::promotable::notification;

/// How long an action that was ordered before an event may still begin after it, in ms.
const IN_TRANSIT_MS: u64 = 1_000;

/// The time from a result to the next action of the same transition.
const ROUND_TRIP: Duration = Duration::from_millis(5);

/// A pre-notification that an instance has received.
#[derive(Debug)]
struct Announcement {
    /// The node that sent it.
    dc: NodeId,
    transition: Option<i32>,
    at_ms: u64,
    /// The nodes on which the operation has not ended yet. An abort may skip it there, and then no post-notification is due.
    awaited: BTreeSet<NodeId>,
    /// The node whose fence agent has completed the operation. If that node is lost, the DC may never get the result.
    fenced_by: Option<NodeId>,
    /// As upstream, the transition then ends before a demotion by fencing is confirmed (twin scenario `notify-recipient-lost`).
    has_lost_recipient: bool,
}

/// A fence agent that is about to cut the power of its target.
#[derive(Debug)]
struct Fencing {
    executor: NodeId,
    life: u64,
    since_ms: u64,
    /// The target has been notified itself, so the transition does not count on this fencing.
    is_unplanned: bool,
}

/// The state of the checks.
#[derive(Debug, Default)]
pub(in crate::cluster) struct Judge {
    /// The operation that ended last, and when, by node and resource.
    last: BTreeMap<(NodeId, String), (Operation, Instant)>,
    /// By the node of the instance, its resource, and the announced operation.
    announcements: BTreeMap<(NodeId, String, String), Announcement>,
    /// By target.
    fencings: BTreeMap<NodeId, Fencing>,
    /// By target: the node that coordinates its fencing, and the life of that node's daemon.
    pub coordinators: BTreeMap<NodeId, (NodeId, u64)>,
    /// Resources with `on-fail=block` whose monitor has failed: where, and when in ms.
    blocked: BTreeMap<String, (NodeId, u64)>,
    /// When maintenance mode was last switched on, in ms.
    pub maintenance_since_ms: Option<u64>,
    /// The transitions that called an agent outside maintenance mode, by the uuid of their DC and their number.
    managing: BTreeSet<(String, i32)>,
    /// Resources whose history was deleted on a node, and that have not been probed there since.
    refreshed: BTreeSet<(NodeId, String)>,
}

impl Judge {
    /// The daemon of a node has crashed, and with it any transition that it ran and any request that it had accepted.
    pub fn daemon_crashed(&mut self, id: NodeId) {
        self.announcements
            .retain(|_, announcement| announcement.dc != id && announcement.fenced_by != Some(id));
        self.refreshed.retain(|(node, _)| *node != id);
    }

    /// What was sent to a hung daemon is lost when it is killed, as upstream. The transition then ends before a demotion by
    /// fencing is confirmed to the others (twin scenario `notify-recipient-hangs`).
    pub fn daemon_hung(&mut self, id: NodeId) {
        self.announcements.retain(|(node, _, operation), announcement| {
            let is_by_fencing = operation == Task::Demote.as_str()
                && announcement.awaited.iter().all(|target| self.fencings.contains_key(target));
            *node != id && !is_by_fencing
        });
    }

    /// A node has left the cluster with its history.
    pub fn node_left(&mut self, id: NodeId) {
        self.announcements.retain(|(node, ..), _| *node != id);
        self.blocked.retain(|_, (node, _)| *node != id);
        self.refreshed.retain(|(node, _)| *node != id);
    }

    /// A node has lost its power or its cable, or its cable is back.
    pub fn node_lost(&mut self, id: NodeId) {
        self.daemon_crashed(id);
        self.node_left(id);

        // Its agents may still end, but the DC gets no results. Only a demotion is completed by the fencing.
        self.announcements
            .retain(|(.., operation), it| operation == Task::Demote.as_str() || !it.awaited.contains(&id));

        for announcement in self.announcements.values_mut() {
            announcement.has_lost_recipient |= !announcement.awaited.contains(&id);
        }
    }

    pub fn refreshed(&mut self, id: NodeId, resource: &str) {
        self.blocked.remove(resource);
        self.refreshed.insert((id, resource.to_string()));
    }

    /// Until it has been probed again, an instance without a history gets no notifications of a new transition, as upstream.
    pub fn history_deleted(&mut self, id: NodeId, resource: &str) {
        self.announcements.retain(|(node, notified, _), announcement| {
            *node != id || notified != resource || announcement.awaited.is_empty()
        });
    }

    /// The node on which a resource is blocked.
    pub fn blocked_on(&self, resource: &str) -> Option<NodeId> {
        self.blocked.get(resource).map(|(node, _)| *node)
    }

    pub fn fencing_began(&mut self, target: NodeId, executor: NodeId, life: u64, since_ms: u64) {
        let mut received = self.announcements.keys();
        let is_unplanned =
            received.any(|(node, _, operation)| *node == target && operation == Task::Demote.as_str());
        self.fencings.insert(target, Fencing { executor, life, since_ms, is_unplanned });
    }

    /// The target is off, which is the demote that was announced together with the fencing.
    fn fencing_ended(&mut self, target: NodeId, fencing: &Fencing) {
        for ((.., operation), announcement) in &mut self.announcements {
            if operation == Task::Demote.as_str()
                && !announcement.has_lost_recipient
                && announcement.at_ms + IN_TRANSIT_MS > fencing.since_ms
                && announcement.awaited.remove(&target)
            {
                announcement.fenced_by = Some(fencing.executor);
            }
        }
    }
}

fn transition_of(operation: &Operation) -> Option<i32> {
    TransitionKey::parse(&operation.transition_key).map(|key| key.transition)
}

fn origin_of(operation: &Operation) -> Option<(String, i32)> {
    TransitionKey::parse(&operation.transition_key).map(|key| (key.uuid, key.transition))
}

fn changes_resource(task: &Task) -> bool {
    activates(task) || matches!(task, Task::Stop | Task::Demote | Task::MigrateTo)
}

fn activates(task: &Task) -> bool {
    matches!(task, Task::Start | Task::Promote | Task::MigrateFrom)
}

impl Cluster {
    /// Updates the state of the checks, if they are enabled.
    pub(in crate::cluster) fn judge(&mut self, note: impl FnOnce(&mut Judge)) {
        self.judge.as_mut().map(note);
    }

    /// If the executor of a fencing is gone, the cluster never learns that it has succeeded.
    pub(in crate::cluster) fn judge_power_cut(&mut self, target: NodeId) {
        if let Some(judge) = &mut self.judge {
            judge.coordinators.remove(&target);
        }
        let Some(fencing) = self.judge.as_mut().and_then(|judge| judge.fencings.remove(&target)) else {
            return;
        };
        if !fencing.is_unplanned && self.incarnations(fencing.executor, fencing.life) {
            self.judge(|judge| judge.fencing_ended(target, &fencing));
        }
    }

    /// The node whose daemon ordered an operation, if that daemon is its latest.
    fn orderer(&self, operation: &Operation) -> Option<NodeId> {
        let key = TransitionKey::parse(&operation.transition_key)?;
        let life: u64 = key.uuid.strip_prefix("life-")?.parse().ok()?;
        self.hosts.values().find(|host| host.life == life && host.pacemaker.is_some()).map(|host| host.id)
    }

    pub(in crate::cluster) fn is_cut_off(&self, id: NodeId) -> bool {
        self.hosts.keys().all(|other| *other == id || self.ring.cut.contains(&(id, *other)))
    }

    /// Checks the call of an agent.
    pub(in crate::cluster) fn judge_call(&mut self, id: NodeId, operation: &Operation) {
        let Some(judge) = &self.judge else { return };
        let (resource, task) = (&operation.resource, &operation.task);
        let has_just_stopped = judge
            .last
            .get(&(id, resource.clone()))
            .is_some_and(|(last, ended)| last.task == Task::Stop && self.ring.now.since(*ended) < ROUND_TRIP);
        if changes_resource(task) {
            let objection = (self.repeats(judge, id, operation))
                .or_else(|| self.is_being_fenced(judge, id, operation))
                .or_else(|| self.is_blocked(judge, id, operation));
            if let Some(objection) = objection {
                self.fail(format!("{task} of {resource} on {} {objection}", name(id)));
            }
        }
        if let Some(judge) = self.judge.as_mut().filter(|judge| judge.maintenance_since_ms.is_none()) {
            judge.managing.extend(origin_of(operation));
        }

        // A refresh waits for a stop in flight. The start that follows in the same transition can overtake the deletion, and
        // leaves nothing to probe.
        let is_restart = *task == Task::Start && has_just_stopped;
        if is_restart || (*task == Task::Monitor && operation.interval_ms == 0) {
            self.judge(|judge| _ = judge.refreshed.remove(&(id, resource.clone())));
        }
        let Some((when, announced)) = notification(operation) else { return };
        let key = (id, resource.clone(), announced.to_string());
        let earlier = self.judge.as_mut().and_then(|judge| judge.announcements.remove(&key));
        if when != "pre" {
            return;
        }
        if let Some(fencing) = self.judge.as_mut().and_then(|judge| judge.fencings.get_mut(&id)) {
            fencing.is_unplanned = true;
        }
        if let Some(missed) = earlier.and_then(|earlier| self.missed_notification(&key, &earlier)) {
            self.fail(missed);
        }
        let nodes = meta(operation, &format!("notify_{announced}_uname")).unwrap_or_default();
        let awaited: BTreeSet<NodeId> = nodes.split_whitespace().filter_map(number).collect();
        if let Some(dc) = self.orderer(operation).filter(|_| !awaited.is_empty()) {
            let announcement = Announcement {
                dc,
                transition: transition_of(operation),
                at_ms: self.now_ms(),
                awaited,
                fenced_by: None,
                has_lost_recipient: false,
            };
            self.judge(|judge| drop(judge.announcements.insert(key, announcement)));
        }
    }

    /// A node runs one operation of a resource at a time, so one that was ordered again begins just as the first one ends.
    fn repeats(&self, judge: &Judge, id: NodeId, operation: &Operation) -> Option<String> {
        let (last, ended) = judge.last.get(&(id, operation.resource.clone()))?;
        // As upstream, a new DC orders another migration if the target of a pending one is lost.
        let has_same_target = meta(last, "migrate_target") == meta(operation, "migrate_target");
        (last.task == operation.task && has_same_target && *ended == self.ring.now)
            .then(|| "is repeated while in flight".to_string())
    }

    /// Only a DC in the partition of the fence agent can know about it. If the coordinator is gone, the DC is told that the
    /// fencing has failed, although the agent still runs.
    fn is_being_fenced(&self, judge: &Judge, id: NodeId, operation: &Operation) -> Option<String> {
        let fencing = judge.fencings.get(&id).filter(|_| activates(&operation.task))?;
        let dc = self.orderer(operation)?;
        let ring_ms = self.ring.ring_since.get(&dc)?.0 / 1_000_000;
        let is_known = self.incarnations(fencing.executor, fencing.life)
            && judge.coordinators.get(&id).is_none_or(|&(node, life)| self.incarnations(node, life))
            && self.ring.nodes.get(&dc)?.core.engine.members().contains(&fencing.executor)
            && fencing.since_ms + IN_TRANSIT_MS < self.now_ms()
            && ring_ms + 10 < self.now_ms();
        is_known.then(|| "begins while the node is being fenced".to_string())
    }

    fn is_blocked(&self, judge: &Judge, id: NodeId, operation: &Operation) -> Option<String> {
        let is_old = |since_ms: u64| since_ms + IN_TRANSIT_MS < self.now_ms();
        if let Some((node, since_ms)) = judge.blocked.get(&operation.resource)
            && is_old(*since_ms)
            && !self.is_cut_off(*node)
        {
            return Some(format!("begins although it is blocked on {}", name(*node)));
        }

        // As upstream, an action that was ordered before the maintenance stays in the queue of its node.
        let last = judge.last.get(&(id, operation.resource.clone()));
        let was_queued = last.is_some_and(|(_, ended)| *ended == self.ring.now);
        if was_queued && judge.managing.contains(&origin_of(operation)?) {
            return None;
        }

        let dc = self.orderer(operation)?;
        let is_known =
            is_old(judge.maintenance_since_ms?) && is_old(self.ring.ring_since.get(&dc)?.0 / 1_000_000);
        (is_known && self.is_in_maintenance(dc)).then(|| "begins in maintenance mode".to_string())
    }

    /// If a node is no longer the DC, when its present ring was formed, in ms.
    fn deposed_in_ring_of_ms(&self, id: NodeId) -> Option<u64> {
        let is_dc = self.hosts.get(&id)?.pacemaker.as_ref()?.controller().is_dc();
        self.ring.ring_since.get(&id).filter(|_| !is_dc).map(|since| since.0 / 1_000_000)
    }

    /// When two partitions merge, only the transition of one DC continues. A deposed node may be elected again within
    /// milliseconds, so this runs after every event.
    pub(in crate::cluster) fn forget_replaced_transitions(&mut self) {
        let Some(mut judge) = self.judge.take() else { return };
        judge.announcements.retain(|_, it| self.deposed_in_ring_of_ms(it.dc).is_none_or(|ms| ms < it.at_ms));
        self.judge = Some(judge);
    }

    /// Records the exit of an agent.
    pub(in crate::cluster) fn judge_end(&mut self, id: NodeId, operation: &Operation, rc: i32) {
        let (now, now_ms) = (self.ring.now, self.now_ms());
        let (resource, task) = (&operation.resource, &operation.task);
        let blocks = self.agents.behaviour(resource) == Behaviour::Blocking;
        // A group has started with its last member, and stopped with its first.
        let group = &self.agents.group;
        let edge = if *task == Task::Start { group.last() } else { group.first() };
        let completed = match group.contains(resource) {
            true if edge == Some(resource) => group.clone(),
            true => Vec::new(),
            false => vec![resource.clone()],
        };
        // An action completes only what its own transition has announced.
        let dc = self.orderer(operation);
        let transition = transition_of(operation);
        let Some(judge) = &mut self.judge else { return };
        judge.last.insert((id, resource.clone()), (operation.clone(), now));
        if blocks && operation.interval_ms > 0 && rc != 0 {
            judge.blocked.entry(resource.clone()).or_insert((id, now_ms));
        }
        for ((_, notified, announced), announcement) in &mut judge.announcements {
            let is_own = dc == Some(announcement.dc) && transition == announcement.transition;
            if is_own && completed.contains(notified) && announced == task.as_str() {
                announcement.awaited.remove(&id);
            }
        }
        // A stopped instance gets no more notifications.
        if *task == Task::Stop {
            let own = judge
                .announcements
                .extract_if(.., |(node, notified, _), _| *node == id && notified == resource);
            let own: Vec<_> = own.filter(|((.., announced), _)| announced != task.as_str()).collect();
            if let Some(missed) = own.iter().find_map(|(key, earlier)| self.missed_notification(key, earlier))
            {
                self.fail(missed);
            }
        }
    }

    fn missed_notification(
        &self,
        (id, resource, operation): &(NodeId, String, String),
        announcement: &Announcement,
    ) -> Option<String> {
        let is_due =
            announcement.awaited.is_empty() && !self.is_cut_off(*id) && !self.is_cut_off(announcement.dc);
        is_due.then(|| format!("{resource} on {} had pre-{operation}, but no post-{operation}", name(*id)))
    }

    /// Checks a settled cluster.
    pub(in crate::cluster) fn judge_rest(&mut self) -> Result<(), String> {
        let Some(judge) = &mut self.judge else { return Ok(()) };
        let announcements = std::mem::take(&mut judge.announcements);
        if let Some((id, resource)) = judge.refreshed.pop_first() {
            return Err(format!("{resource} was not probed on {} after a refresh", name(id)));
        }
        announcements
            .iter()
            .find_map(|(key, earlier)| self.missed_notification(key, earlier))
            .map_or(Ok(()), Err)
    }
}
