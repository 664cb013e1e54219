//! Decides when a problem deserves an incident. Planned work only lengthens that time.

use std::collections::{BTreeMap, BTreeSet};

use event_log::incident::Severity;
use event_log::incident::table::{Claim, Subject};
use serde::{Deserialize, Serialize};

use super::outages::Outages;
use crate::accepted::PLANNED_WORK_S;
use crate::{Health, Level, Origin, Problem, Reason};

/// How long a fault must last if nothing has been seen to fail. Planned work passes through such states.
const FAULT_MS: i64 = 5_000;
/// The same for lost redundancy, which a node that has just joined or started its replica takes a while to restore.
const REDUNDANCY_MS: i64 = 15_000;
/// How long a move or restart may keep a service down.
const MOVE_MS: i64 = 30_000;
/// How long the first start of a service may take, and how long a node may stay away after a clean shutdown.
const ABSENCE_MS: i64 = 600_000;
const PLANNED_WORK_MS: i64 = PLANNED_WORK_S * 1_000;
/// During a drain, an operation in progress is bounded by its own timeout, which opens an incident as a failure.
const UNTIL_TIMEOUT_MS: i64 = i64::MAX;

/// A problem that the health has had since `since_ms`, and that opens an incident after `grace_ms`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Timer {
    claim: Claim,
    grace_ms: i64,
    pub(super) since_ms: i64,
}

impl Timer {
    /// Whether it runs for so long that another keeper must continue it.
    pub(super) fn is_long(&self) -> bool {
        self.grace_ms >= ABSENCE_MS
    }
}

/// Tells whether the operations in progress drain a node, or bring services back to it.
#[derive(Debug, Default)]
pub(super) struct Drain {
    pub last_seen_ms: Option<i64>,
}

impl Drain {
    pub fn is_at_work(&mut self, health: &Health, now_ms: i64) -> bool {
        let is_recent = self.last_seen_ms.is_some_and(|ms| now_ms.saturating_sub(ms) < MOVE_MS);
        let goes_on = !health.withdrawn_nodes.is_empty() || (is_recent && health.is_busy);
        if goes_on {
            self.last_seen_ms = Some(now_ms);
        }
        goes_on && health.is_busy
    }
}

/// A problem of the present health.
pub(super) struct Judged<'a> {
    pub problem: &'a Problem,
    pub claim: Claim,
    pub since_ms: i64,
    /// It has lasted long enough to open an incident.
    pub is_due: bool,
    /// It is no part of planned work or of a transition, and may join an incident at once.
    pub is_fault: bool,
    /// It keeps an incident with its claim open.
    pub counts: bool,
}

pub(super) fn is_excused(health: &Health, subject: &Subject) -> bool {
    match subject {
        Subject::Resource(id) => health.primitives.get(id).is_some_and(|it| it.is_excused),
        Subject::Node(node) => health.withdrawn_nodes.contains(node),
        _ => false,
    }
}

/// Updates the timers, and judges each problem.
pub(super) fn judge<'a>(
    health: &'a Health,
    outages: &Outages,
    timers: &mut Vec<Timer>,
    is_draining: bool,
    now_ms: i64,
) -> Vec<Judged<'a>> {
    let before: BTreeMap<_, _> = timers.drain(..).map(|it| ((it.claim, it.grace_ms), it.since_ms)).collect();
    let lacks_node = health.problems.iter().chain(&health.accepted).any(Problem::is_missing_node);
    let mut running = BTreeSet::new();
    let mut found = Vec::new();

    for problem in &health.problems {
        // The missing node has an incident of its own.
        let is_consequence = problem.origin == Origin::Expected
            && problem.level == Level::Degraded
            && !problem.is_missing_node();
        if is_consequence && lacks_node {
            continue;
        }

        let mut claim = Claim::of(problem);
        if problem.reason == Reason::Unmonitored {
            claim.severity = Severity::Warning;
        }
        let grace_ms = grace_ms(health, outages, problem, &claim, is_draining);
        let key = (claim.clone(), grace_ms);
        let since_ms = before.get(&key).copied().unwrap_or(now_ms);
        if running.insert(key) {
            timers.push(Timer { claim: claim.clone(), grace_ms, since_ms });
        }

        let is_due = now_ms.saturating_sub(since_ms) >= grace_ms;
        let is_planned = grace_ms == PLANNED_WORK_MS;
        let is_fault = problem.origin == Origin::Fault && !is_planned;
        let counts = is_due || !is_planned || problem.origin == Origin::Fault;
        found.push(Judged { problem, claim, since_ms, is_due, is_fault, counts });
    }
    found
}

fn grace_ms(health: &Health, outages: &Outages, problem: &Problem, claim: &Claim, is_draining: bool) -> i64 {
    let was_running = || problem.resource.as_ref().is_some_and(|id| outages.of(id).next().is_some());
    match (problem.origin, &problem.reason) {
        (_, Reason::NodeUnclean) => FAULT_MS,
        _ if is_excused(health, &claim.subject) => PLANNED_WORK_MS,
        (Origin::Fault, Reason::CheckFailed { .. }) if problem.level == Level::Down && was_running() => 0,
        (Origin::Fault, Reason::NoFailover | Reason::LastVote | Reason::Unfenceable) => REDUNDANCY_MS,
        // An agent may name the next primary only once the former one has been demoted, so the origin does not matter.
        (_, Reason::NotRunning | Reason::NoPrimary) if is_draining && problem.node.is_none() => {
            UNTIL_TIMEOUT_MS
        }
        (Origin::Fault, _) => FAULT_MS,
        (Origin::Transition, _) if was_running() => MOVE_MS,
        (Origin::Transition, _) | (_, Reason::NodeOffline | Reason::Unconfirmed) => ABSENCE_MS,
        (Origin::Expected, _) => PLANNED_WORK_MS,
    }
}
