//! Replays the event log to find where each resource ran and when it was available.
//!
//! Each interval between two gaps is replayed on its own, because anything may have happened in a gap.

use std::collections::{BTreeMap, BTreeSet};

use base::FenceAction;

use super::{Action, Current, Gap, Interval, OPEN, ResourceHistory, Run, Status, Timed, primitive_id};
use crate::health::{Level, Problem, Reason};
use crate::{Active, Change, ChangeAction, Event};

/// How long a resource may take to start after it has been enabled.
const START_MS: i64 = 120_000;

/// A resource became available or unavailable because of the entry with this index.
#[derive(Debug, Clone, Copy)]
pub(crate) struct StatusChange<'a> {
    pub entry: usize,
    pub resource: &'a str,
    pub node: &'a str,
    pub at_ms: i64,
    pub status: Option<Status>,
    pub is_promotable: bool,
}

/// An instance: its id with the clone suffix, and its node.
type Key<'a> = (&'a str, &'a str);

/// What an entry says about an instance.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Fact {
    Done(Action),
    Failed(Action),
    Found {
        is_promoted: bool,
    },
    /// It was active at the time of a failure.
    Listed {
        is_promoted: bool,
    },
    NodeGone,
}

#[derive(Debug, Clone, Copy)]
enum Input<'a> {
    Instance(Key<'a>, Fact),
    Disabled(bool),
    /// The resource's check has begun or ceased to fail on a node.
    Check {
        node: &'a str,
        fails: bool,
    },
    /// The DC has reported that it should run and does not.
    Missing,
}

/// An input for one resource, with the index and the time of its entry.
type Inputs<'a> = Vec<(usize, i64, Input<'a>)>;

pub(super) fn replay<'a>(
    entries: &[Timed<'a>],
    gaps: &[Gap],
    current: Option<&'a BTreeMap<String, Current>>,
) -> (BTreeMap<String, ResourceHistory>, Vec<StatusChange<'a>>) {
    let inputs = inputs(entries, current);
    let observed = gaps.iter().enumerate().map(|(index, gap)| Interval {
        from_ms: gap.time.to_ms,
        to_ms: gaps.get(index + 1).map_or(OPEN, |next| next.time.from_ms),
    });
    let observed: Vec<Interval> = observed.filter(|time| time.from_ms < time.to_ms).collect();
    let (mut resources, mut changes) = (BTreeMap::new(), Vec::new());
    for (id, inputs) in inputs {
        let current = current.and_then(|all| all.get(id));
        let has_roles = |(_, _, input): &(usize, i64, Input<'_>)| {
            matches!(
                input,
                Input::Instance(
                    _,
                    Fact::Done(Action::Promote | Action::Demote)
                        | Fact::Failed(Action::Promote | Action::Demote)
                        | Fact::Listed { is_promoted: true }
                        | Fact::Found { is_promoted: true }
                )
            )
        };
        let is_promotable = current.map_or_else(|| inputs.iter().any(has_roles), |now| now.is_promotable);
        let mut history = ResourceHistory { is_promotable, ..ResourceHistory::default() };
        let failed =
            inputs.iter().filter(|(_, _, input)| matches!(input, Input::Instance(_, Fact::Failed(_))));
        history.failures_ms = failed.map(|(index, ..)| entries[*index].at_ms).collect();
        for time in &observed {
            let first = inputs.partition_point(|(index, ..)| entries[*index].at_ms < time.from_ms);
            let end = inputs.partition_point(|(index, ..)| entries[*index].at_ms <= time.to_ms);
            let replay = Replay {
                id,
                history: &mut history,
                changes: &mut changes,
                active: BTreeMap::new(),
                failing: BTreeSet::new(),
                status: None,
                is_disabled: false,
                lost_node: None,
                now_ms: time.from_ms,
            };
            replay.run(&inputs[first..end], *time, current);
        }
        for (index, at_ms, _) in
            inputs.iter().filter(|it| matches!(it.2, Input::Instance(_, Fact::Failed(_))))
        {
            history.undetected.extend(undetected(&history, &entries[*index].entry.event, *at_ms));
        }
        resources.insert(id.to_string(), history);
    }
    changes.sort_by_key(|change| change.entry);
    (resources, changes)
}

/// The time since the last passed monitor, if this failure has ended an uptime.
fn undetected(history: &ResourceHistory, failure: &Event, at_ms: i64) -> Option<Interval> {
    let from_ms = at_ms.saturating_sub_unsigned(failure.since_last_monitor_ms()?);
    let (_, uptime) =
        history.statuses.iter().find(|(status, time)| *status == Status::Up && time.to_ms == at_ms)?;
    uptime.within(Interval { from_ms, to_ms: at_ms })
}

/// Sorts the entries by resource.
fn inputs<'a>(
    entries: &[Timed<'a>],
    current: Option<&'a BTreeMap<String, Current>>,
) -> BTreeMap<&'a str, Inputs<'a>> {
    let mut all: BTreeMap<&str, Inputs<'_>> = BTreeMap::new();
    // The primitives below each id, and the instances that may be active on each node.
    let mut members: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    let mut on_node: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    let mut failing = BTreeSet::new();
    for (id, resource) in current.into_iter().flatten() {
        all.entry(id).or_default();
        resource.parents.iter().for_each(|parent| members.entry(parent).or_default().push(id));
    }
    for (index, timed) in entries.iter().enumerate() {
        let mut facts: Vec<(Key<'_>, i64, Fact)> = Vec::new();
        let mut gone = None;
        match &timed.entry.event {
            Event::Operation { resource, operation, node, failure, active, .. } => {
                facts.extend(active.iter().flat_map(|active| listed(resource, active, timed.began_ms())));
                let action = Action::of(operation);
                // A resource is unavailable from the beginning of its stop until the end of its start.
                let at_ms = if matches!(action, Action::Stop | Action::Demote) {
                    timed.began_ms()
                } else {
                    timed.at_ms
                };
                let fact = if failure.is_some() { Fact::Failed(action) } else { Fact::Done(action) };
                facts.push(((resource, node), at_ms, fact));
            }
            Event::Found { resource, node, promoted } => {
                facts.push(((resource, node), timed.at_ms, Fact::Found { is_promoted: *promoted }));
            }
            Event::Lost { node, resources, .. } => {
                for (resource, active) in resources {
                    facts.extend(listed(resource, active, timed.began_ms()));
                }
                gone = Some(node.as_str());
            }
            Event::Fenced { node, action, failure: None, .. }
                if FenceAction::parse(action) != Some(FenceAction::On) =>
            {
                gone = Some(node)
            }
            Event::Decided(decision) => {
                for (resource, active) in &decision.clones {
                    facts.extend(listed(resource, active, timed.at_ms));
                }
            }
            Event::TargetRoles { disabled, enabled } => {
                for (ids, is_disabled) in [(disabled, true), (enabled, false)] {
                    for id in ids {
                        all.entry(id).or_default().push((index, timed.at_ms, Input::Disabled(is_disabled)));
                    }
                }
            }
            // A change with an id is followed by the event above if it needs one.
            Event::Changed { changes, .. } if timed.entry.id.is_none() => {
                for (id, is_disabled) in changes.iter().filter_map(|change| disabled_by(change)) {
                    for id in members.get(&*id).map_or(&[&*id][..], Vec::as_slice) {
                        all.get_mut(*id)
                            .into_iter()
                            .for_each(|own| own.push((index, timed.at_ms, Input::Disabled(is_disabled))));
                    }
                }
            }
            _ => {}
        }
        if let Some(problems) = timed.entry.event.problems() {
            for (id, at_ms, input) in reported(problems, timed.at_ms, &mut failing) {
                all.entry(id).or_default().push((index, at_ms, input));
            }
        }
        for ((instance, node), ..) in &facts {
            on_node.entry(node).or_default().insert(instance);
        }
        if let Some(node) = gone {
            let instances = on_node.remove(node).unwrap_or_default();
            facts.extend(
                instances.into_iter().map(|instance| ((instance, node), timed.began_ms(), Fact::NodeGone)),
            );
        }
        for (key, at_ms, fact) in facts {
            all.entry(primitive_id(key.0)).or_default().push((index, at_ms, Input::Instance(key, fact)));
        }
    }
    all
}

/// The inputs that follow from the DC's list of problems. `failing` has the checks that failed in its previous list.
fn reported<'a>(
    problems: &'a [Problem],
    at_ms: i64,
    failing: &mut BTreeSet<Key<'a>>,
) -> Vec<(&'a str, i64, Input<'a>)> {
    let before = std::mem::take(failing);
    let mut inputs = Vec::new();

    for problem in problems {
        match (&problem.reason, problem.resource.as_deref(), problem.node.as_deref()) {
            (Reason::CheckFailed { since_ms }, Some(id), Some(node)) => {
                let since_ms = since_ms.map_or(at_ms, |ms| ms.min(at_ms));
                failing.insert((id, node));
                if problem.level == Level::Down {
                    inputs.push((
                        id,
                        since_ms,
                        Input::Instance((id, node), Fact::Listed { is_promoted: false }),
                    ));
                }
                inputs.push((id, since_ms, Input::Check { node, fails: true }));
            }
            (Reason::NotRunning | Reason::NoPrimary, Some(id), _) => inputs.push((id, at_ms, Input::Missing)),
            _ => {}
        }
    }

    inputs.extend(
        before.difference(failing).map(|&(id, node)| (id, at_ms, Input::Check { node, fails: false })),
    );
    inputs.sort_by_key(|(_, at_ms, _)| *at_ms);
    inputs
}

fn listed<'a>(
    resource: &'a str,
    active: &'a Active,
    at_ms: i64,
) -> impl Iterator<Item = (Key<'a>, i64, Fact)> {
    active.nodes.iter().map(move |node| {
        ((resource, node.as_str()), at_ms, Fact::Listed { is_promoted: active.promoted.contains(node) })
    })
}

/// The resource that a stored configuration change disables (`true`) or enables. Deleting a resource disables it.
fn disabled_by(change: &str) -> Option<(String, bool)> {
    match Change::from_stored(change) {
        Change::Pair { owner, name, value } if name == "target-role" => {
            Some((owner?, value.is_some_and(|role| role.eq_ignore_ascii_case("Stopped"))))
        }
        Change::Element { element, action: ChangeAction::Removed } => Some((element.id?, true)),
        Change::Element { element, action: ChangeAction::Created } => Some((element.id?, false)),
        _ => None,
    }
}

/// The instances that were already active at the beginning of an interval, and whether they were promoted. The first
/// operation of an instance tells: only an active one can stop, fail or be demoted.
fn initially_active<'a>(
    inputs: &[(usize, i64, Input<'a>)],
    id: &'a str,
    now: &'a [(String, bool)],
) -> BTreeMap<Key<'a>, bool> {
    // For each instance: whether it was active, and whether it was promoted once that is known.
    let mut first: BTreeMap<Key<'_>, (bool, Option<bool>)> = BTreeMap::new();
    for (_, _, input) in inputs {
        let Input::Instance(key, fact) = *input else { continue };
        let (was_active, was_promoted) = match fact {
            Fact::Listed { is_promoted } => (true, Some(is_promoted)),
            Fact::Found { .. } | Fact::NodeGone => (false, Some(false)),
            Fact::Done(action) | Fact::Failed(action) => match action {
                Action::Start | Action::Other => (false, Some(false)),
                Action::Stop | Action::Promote => (true, Some(false)),
                Action::Demote => (true, Some(true)),
                Action::Monitor | Action::WhileActive => (true, None),
            },
        };
        let known = first.entry(key).or_insert((was_active, None));
        known.1 = known.1.or(was_promoted);
    }
    for (node, is_promoted) in now {
        // An instance without any entry has been active all the time.
        if !first.keys().any(|(_, own)| own == node) {
            first.insert((id, node), (true, None));
        }
        for (_, (_, was_promoted)) in first.iter_mut().filter(|((_, own), _)| own == node) {
            *was_promoted = was_promoted.or(Some(*is_promoted));
        }
    }
    let active = first.into_iter().filter(|(_, (was_active, _))| *was_active);
    active.map(|(key, (_, was_promoted))| (key, was_promoted == Some(true))).collect()
}

/// The replay of one resource in one interval.
struct Replay<'a, 'b> {
    id: &'a str,
    history: &'b mut ResourceHistory,
    changes: &'b mut Vec<StatusChange<'a>>,
    /// Whether each active instance is promoted, and since when it has that role.
    active: BTreeMap<Key<'a>, (bool, i64)>,
    /// The nodes on which its check fails.
    failing: BTreeSet<&'a str>,
    /// The status and its beginning; `None` while it is unknown.
    status: Option<(Status, i64)>,
    is_disabled: bool,
    /// The node whose loss made the resource unavailable.
    lost_node: Option<&'a str>,
    now_ms: i64,
}

impl<'a> Replay<'a, '_> {
    fn run(mut self, inputs: &[(usize, i64, Input<'a>)], time: Interval, current: Option<&'a Current>) {
        // The present state says something only about the interval that extends to the present.
        let present = current.filter(|_| time.to_ms == OPEN);
        let initial = initially_active(inputs, self.id, present.map_or(&[], |now| &now.nodes));
        // Without it, a clone may have instances that appear in no entry.
        let may_miss_instances = present.is_none()
            && !initial.is_empty()
            && current.is_some_and(|now| now.is_cloned && !now.is_promotable);
        self.active =
            initial.into_iter().map(|(key, is_promoted)| (key, (is_promoted, time.from_ms))).collect();
        self.is_disabled = inputs.is_empty() && present.is_some_and(|now| now.is_disabled);
        self.set_status(self.evaluate(false));
        for (entry, at_ms, input) in inputs {
            self.now_ms = self.now_ms.max(*at_ms);
            let (node, has_failed) = self.apply(*input);
            let status =
                self.evaluate(has_failed).filter(|status| *status != Status::Down || !may_miss_instances);
            // A resource that fails to start was down before, but only the failure makes that an incident.
            if self.set_status(status) || (has_failed && status == Some(Status::Down)) {
                self.changes.push(StatusChange {
                    entry: *entry,
                    resource: self.id,
                    node,
                    at_ms: self.now_ms,
                    status,
                    is_promotable: self.history.is_promotable,
                });
            }
        }
        // If the log contradicts the present state, it has missed something after the resource's last entry.
        let is_contradicted = present.filter(|now| !now.is_changing).is_some_and(|now| {
            now.nodes.iter().any(|(_, is_promoted)| *is_promoted || !now.is_promotable)
                != self.serving().next().is_some()
        });
        if !is_contradicted {
            self.now_ms = time.to_ms;
        }
        self.set_status(None);
        for key in self.active.keys().copied().collect::<Vec<_>>() {
            self.set_role(key, None);
        }
    }

    /// Returns the node concerned, and whether the input shows that the resource should have been running.
    fn apply(&mut self, input: Input<'a>) -> (&'a str, bool) {
        let (key, fact) = match input {
            Input::Instance(key, fact) => (key, fact),
            Input::Check { node, fails } => {
                if fails {
                    self.failing.insert(node);
                } else {
                    self.failing.remove(node);
                }
                return (node, false);
            }
            Input::Missing => return ("", self.status.is_none()),
            Input::Disabled(is_disabled) => {
                self.is_disabled = is_disabled;
                return ("", false);
            }
        };
        let role = self.active.get(&key).map(|(is_promoted, _)| *is_promoted);
        match fact {
            Fact::Done(Action::Start) => {
                self.is_disabled = false;
                // The history records a reload as a start.
                self.set_role(key, role.or(Some(false)));
            }
            Fact::Done(Action::Promote) => self.set_role(key, Some(true)),
            Fact::Done(Action::Demote) | Fact::Failed(Action::Demote | Action::Promote) => {
                self.set_role(key, role.map(|_| false));
            }
            Fact::Done(Action::Stop) | Fact::Failed(Action::Start | Action::Stop | Action::Monitor) => {
                self.set_role(key, None);
            }
            Fact::NodeGone => {
                let was_available = self.is_available();
                self.set_role(key, None);
                if was_available && !self.is_available() {
                    self.lost_node = Some(key.1);
                }
            }
            Fact::Found { is_promoted } => {
                // The node was only unreachable, and the resource may have been serving clients all the time.
                if self.lost_node == Some(key.1) && matches!(self.status, Some((Status::Down, _))) {
                    self.status = None;
                }
                self.set_role(key, Some(is_promoted));
            }
            Fact::Listed { .. } | Fact::Done(_) | Fact::Failed(_) => {}
        }
        (key.1, matches!(fact, Fact::Failed(Action::Start | Action::Promote | Action::Monitor)))
    }

    /// The nodes on which it has the role that clients need.
    fn serving(&self) -> impl Iterator<Item = &'a str> {
        let serving =
            self.active.iter().filter(|(_, (is_promoted, _))| *is_promoted || !self.history.is_promotable);
        serving.map(|((_, node), _)| *node)
    }

    fn is_available(&self) -> bool {
        self.serving().any(|node| !self.failing.contains(node))
    }

    /// A resource that has not been seen running is not known to be down: it may not have existed yet.
    fn evaluate(&self, has_failed: bool) -> Option<Status> {
        if self.is_available() {
            Some(Status::Up)
        } else if self.is_disabled {
            Some(Status::Disabled)
        } else {
            (self.status.is_some() || has_failed).then_some(Status::Down)
        }
    }

    /// Returns whether the status has changed.
    fn set_status(&mut self, status: Option<Status>) -> bool {
        if self.status.map(|(old, _)| old) == status {
            return false;
        }
        if status == Some(Status::Up) {
            self.lost_node = None;
            // The start that follows the enabling of a resource is not an outage, unless it is long overdue.
            if let (Some((Status::Down, since_ms)), Some((Status::Disabled, time))) =
                (self.status, self.history.statuses.last_mut())
                && time.to_ms == since_ms
                && self.now_ms.saturating_sub(since_ms) <= START_MS
            {
                (time.to_ms, self.status) = (self.now_ms, None);
            }
        }
        if let Some((old, from_ms)) =
            std::mem::replace(&mut self.status, status.map(|new| (new, self.now_ms)))
            && from_ms < self.now_ms
        {
            self.history.statuses.push((old, Interval { from_ms, to_ms: self.now_ms }));
        }
        true
    }

    /// `role` tells whether the instance is promoted, and is `None` if it is not active.
    fn set_role(&mut self, key: Key<'a>, role: Option<bool>) {
        if self.active.get(&key).map(|(is_promoted, _)| *is_promoted) == role {
            return;
        }
        if let Some((is_promoted, from_ms)) = self.active.remove(&key) {
            let time = Interval { from_ms, to_ms: self.now_ms };
            self.history.runs.push(Run { node: key.1.into(), is_promoted, time });
        }
        self.active.extend(role.map(|is_promoted| (key, (is_promoted, self.now_ms))));
    }
}
