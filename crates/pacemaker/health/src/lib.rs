//! The present health of each service and of the cluster.
//!
//! [`Health::of`] is a pure function of a schedule and of the [`Facts`] that the CIB lacks. Every screen and metric shows its
//! result. On the DC, a [`Reporter`] decides when that result enters the event log, where it opens and ends incidents.

mod candidates;
mod checks;
mod facts;
mod intent;
mod reporter;
mod services;
#[cfg(test)]
mod tests;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

pub use event_log::health::{Level, Origin, Problem, Reason};
pub use facts::Facts;
pub use reporter::Reporter;
use scheduler::config::QuorumPolicy;
use scheduler::{ClusterState, NodeIdx, Schedule};
use serde::Serialize;

/// The most problems that a summary names.
const NAMED_MAX: usize = 3;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Health {
    /// That of the worst problem.
    pub level: Level,
    /// By configured id. A group, clone or bundle has the level of its worst member.
    pub services: BTreeMap<String, Level>,
    /// The worst first.
    pub problems: Vec<Problem>,
    /// The primitives that only support a virtual IP, and are no services of their own.
    pub helpers: BTreeSet<String>,
}

impl Health {
    #[must_use]
    pub fn of(schedule: &Schedule, facts: &Facts) -> Health {
        let state = &schedule.state;
        let mut health = Health::default();

        if state.config.dc.is_none() {
            health
                .problems
                .push(Problem { origin: Origin::Transition, ..Problem::new(Level::Unknown, Reason::NoDc) });
        } else if lacks_quorum(state) {
            let origin = if intent::is_shutting_down(state) { Origin::Expected } else { Origin::Fault };
            health.problems.push(Problem { origin, ..Problem::new(Level::Down, Reason::NoQuorum) });
        }

        for node in state.config.nodes.indices() {
            health.problems.extend(missing_node(state, node, facts));
            if state.node_state(node).online {
                health.problems.extend_from_slice(facts.of_host(state.node_name(node)));
            }
        }
        services::assess(schedule, facts, &mut health);

        health
            .problems
            .sort_by_key(|it| (Reverse(it.level), it.origin != Origin::Fault, it.detail.is_none()));
        health.level = health.problems.first().map_or(Level::Ok, |worst| worst.level);
        health
    }

    pub fn problems_of<'a>(&'a self, resource: &'a str) -> impl Iterator<Item = &'a Problem> {
        self.problems.iter().filter(move |problem| problem.resource.as_deref() == Some(resource))
    }

    /// The failure of an address's check on a node.
    #[must_use]
    pub fn failed_check<'a>(&'a self, resource: &'a str, node: &str) -> Option<&'a Problem> {
        self.problems_of(resource).find(|it| it.is_failed_check() && it.node.as_deref() == Some(node))
    }

    /// The level and the worst problems in one line.
    #[must_use]
    pub fn summary(&self) -> String {
        let level = self.level.name();
        let named: Vec<String> = self.problems.iter().take(NAMED_MAX).map(ToString::to_string).collect();
        match self.problems.len() {
            0 => level.into(),
            1..=NAMED_MAX => format!("{level}: {}", named.join("; ")),
            count => format!("{level}: {}; and {} more", named.join("; "), count - NAMED_MAX),
        }
    }
}

/// The problems that one transition can end before the health is next determined: resources that run twice, and failed checks.
#[must_use]
pub fn fleeting_problems(state: &ClusterState) -> Vec<Problem> {
    let mut found = services::duplicates(state);
    found.extend(checks::Checks::of(state).failed);
    found
}

/// Whether the DC has brought the CIB up to date with `members`, the nodes on which Pacemaker runs. Until then, the health must
/// not be reported: with a lost node still online, it would resolve the incident of that loss.
#[must_use]
pub fn is_reportable(state: &ClusterState, members: &[String]) -> bool {
    // Every service now counts as stopped on purpose, which would resolve the outages that a restart does not cure.
    if intent::is_shutting_down(state) {
        return false;
    }

    let has_dc = state.config.dc.map(|dc| state.node_state(dc)).is_some_and(|dc| dc.online && !dc.pending);
    let mut online = state
        .nodes()
        .filter(|(node, own)| node.is_cluster_node() && own.is_online_and_clean() && !own.pending);
    has_dc && online.all(|(node, _)| members.iter().any(|name| name.eq_ignore_ascii_case(&node.name)))
}

fn lacks_quorum(state: &ClusterState) -> bool {
    !state.config.options.has_quorum && state.config.options.no_quorum_policy != QuorumPolicy::Ignore
}

/// The absence of a remote or guest node is a problem of its connection.
fn missing_node(state: &ClusterState, node: NodeIdx, facts: &Facts) -> Option<Problem> {
    let name = state.node_name(node);
    let own = state.node_state(node);
    if own.unclean && !state.node(node).is_guest() {
        return Some(Problem::new(Level::Degraded, Reason::NodeUnclean).on(name));
    }
    if own.online || !state.node(node).is_cluster_node() {
        return None;
    }

    // The status section does not tell a fenced node from one that has shut down.
    let was_seen =
        cib_model::status::node_named(&state.config.cib, name).is_some_and(|it| it.expected().is_some());
    let is_lost = facts.is_lost(name) || (!facts.has_left(name) && (own.expected_up || !was_seen));
    let is_excused = own.standby || own.maintenance;
    let origin = if is_lost && !is_excused { Origin::Fault } else { Origin::Expected };
    Some(Problem { origin, ..Problem::new(Level::Degraded, Reason::NodeOffline).on(name) })
}
