//! The problems with which a rolling run may begin. A run must not add to them, because its work would then have damaged a node.

use std::collections::BTreeSet;

use snapshot::health::{Origin, Problem, Reason, accepted};

use super::Record;
use super::view::View;

/// Whether a problem may be the normal state of a cluster. The prediction of each drain and the check of the quorum decide
/// whether a node can be spared despite it.
pub(super) fn is_tolerable(view: &View, problem: &Problem) -> bool {
    match problem.reason {
        Reason::Unfenceable | Reason::LastVote | Reason::NodeUnhealthy => true,
        Reason::NoFailover => problem.origin == Origin::Fault || view.is_unmanaged(problem),
        // The problem names a node if the instance has failed there, and none if it is banned.
        Reason::MissingInstances { .. } => problem.origin == Origin::Fault && problem.node.is_none(),
        Reason::NotRunning | Reason::NoPrimary => problem.detail.is_none() && view.is_unmanaged(problem),
        _ => false,
    }
}

pub(super) fn problems(view: &View) -> impl Iterator<Item = &Problem> {
    view.health.problems.iter().filter(|it| is_tolerable(view, it))
}

/// The stored form of [`problems`].
pub(super) fn keys(view: &View) -> BTreeSet<String> {
    problems(view).map(key).collect()
}

fn key(problem: &Problem) -> String {
    accepted::key(problem)
        .map(|key| key.to_string())
        .unwrap_or_else(|| format!("down:{}", problem.resource.as_deref().unwrap_or_default()))
}

/// Whether a run that has begun may go on despite a problem.
pub(super) fn is_tolerated(view: &View, record: &Record, problem: &Problem) -> bool {
    let is_excused = match problem.reason {
        // These stop no service, and the quorum is checked before each drain.
        Reason::Unfenceable | Reason::LastVote => true,
        Reason::NoFailover => problem.resource.as_ref().is_some_and(|id| record.may_stop.contains(id)),
        _ => false,
    };
    let is_old = record.known_problems.as_ref().is_none_or(|known| known.contains(&key(problem)));
    is_tolerable(view, problem) && (is_excused || is_old)
}
