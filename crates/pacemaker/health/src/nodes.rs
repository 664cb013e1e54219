//! The problems of nodes, quorum and fencing.

use base::Score;
use scheduler::observed::NodeState;
use scheduler::{ClusterState, NodeIdx};

use crate::keys::Silenced;
use crate::{
    Circumstance, Facts, Health, Level, Origin, Problem, Reason, accepted, intent, lacks_quorum,
    needs_quorum, trials,
};

/// The scheduler also gives the flag `standby` to a node that is only joining, which must not pass for planned work.
#[must_use]
pub fn is_in_standby(node: &NodeState) -> bool {
    if node.pending { cib_model::text::is_true(node.attribute("standby")) } else { node.standby }
}

pub(crate) fn assess(state: &ClusterState, facts: &Facts, health: &mut Health) {
    let mut found = Vec::from_iter(quorum(state, facts));
    found.extend(unfenceable(state, facts));
    if facts.error.is_some() {
        let unreadable = Problem::new(Level::Unknown, Reason::Unreadable);
        found.push(Problem { origin: Origin::Expected, detail: facts.error.clone(), ..unreadable });
    }

    // The gateway of a virtual IP is one of its checks.
    let mut pings = trials::pings(state);
    pings.retain(|id, _| !health.helpers.contains(*id));
    let pings: Vec<trials::Ping> = pings.into_values().collect();

    for node in state.config.nodes.indices() {
        let own = state.node_state(node);
        let name = state.node_name(node);
        // A fencing is never planned work.
        let is_fenced = facts.fencing_of(name).is_some_and(|it| it.success.is_some()) && !own.online;
        if ((is_in_standby(own) && !own.standby_on_fail) || own.maintenance) && !is_fenced {
            health.withdrawn_nodes.insert(name.to_string());
        }
        if own.online && own.shutting_down {
            health.leaving_nodes.insert(name.to_string());
        }

        found.extend(missing(state, node, facts, health.withdrawn_nodes.contains(name)));
        if own.online {
            found.extend_from_slice(facts.of_host(name));
            found.extend(unhealthy(state, node, &pings));
        }
    }

    for (id, name) in &facts.configured_nodes {
        if !state.nodes().any(|(node, _)| *node.id == **id || node.name.eq_ignore_ascii_case(name)) {
            // A node that is being added gets as much time as one that has shut down.
            found.push(Problem {
                origin: Origin::Expected,
                circumstance: Some(Circumstance::NeverJoined),
                ..Problem::new(Level::Degraded, Reason::NodeOffline).on(name)
            });
        }
    }

    let is_absence_silenced = is_absence_silenced(state, facts, &health.silenced);
    for problem in found {
        let names = problem.node.as_deref();
        let acceptances = accepted::acceptances(&health.silenced, &problem, names.as_slice(), facts);
        let is_implied = is_absence_silenced && follows_from_absence(&problem);
        if acceptances.is_empty() && !is_implied {
            health.problems.push(problem);
        } else {
            health.accepted.push(problem);
            health.acceptances.extend(acceptances);
        }
    }
}

/// Whether a node is missing, and silences cover all nodes that are out of use.
pub(crate) fn is_absence_silenced(state: &ClusterState, facts: &Facts, silenced: &Silenced) -> bool {
    let mut has_absence = false;
    for node in state.config.nodes.indices() {
        let own = state.node_state(node);
        if let Some(problem) = missing(state, node, facts, false) {
            if accepted::acceptances(silenced, &problem, &[state.node_name(node)], facts).is_empty() {
                return false;
            }
            has_absence = true;
        } else if own.standby || own.maintenance {
            return false;
        }
    }
    has_absence
}

/// Whether a problem only states the redundancy that is lost while a node is out of use.
pub(crate) fn follows_from_absence(problem: &Problem) -> bool {
    matches!(problem.reason, Reason::NoFailover | Reason::MissingInstances { .. } | Reason::LastVote)
        && problem.origin == Origin::Expected
        && !problem.has_cause()
}

pub(crate) fn unfenceable(state: &ClusterState, facts: &Facts) -> Option<Problem> {
    let gap = facts.fencing_gap.as_ref().or(facts.unrepaired_fencing.as_ref())?;
    let problem = Problem { detail: Some(gap.clone()), ..Problem::new(Level::Degraded, Reason::Unfenceable) };
    state.config.options.fencing_enabled.then_some(problem)
}

pub(crate) fn quorum(state: &ClusterState, facts: &Facts) -> Option<Problem> {
    if state.config.dc.is_none() {
        return Some(Problem { origin: Origin::Transition, ..Problem::new(Level::Unknown, Reason::NoDc) });
    }
    if lacks_quorum(state) {
        let origin = if intent::is_shutting_down(state) { Origin::Expected } else { Origin::Fault };
        return Some(Problem { origin, ..Problem::new(Level::Down, Reason::NoQuorum) });
    }

    let votes = facts.votes.as_ref().filter(|_| needs_quorum(state))?;
    let online = state.nodes().filter(|(node, own)| node.is_cluster_node() && own.online);
    let present: Vec<u32> =
        online.map(|(node, _)| votes.nodes.get(&*node.name).copied().unwrap_or(1)).collect();
    let total = present.iter().copied().fold(votes.device.unwrap_or(0), u32::saturating_add);
    if present.len() < 2 || total - present.iter().max()? >= votes.quorum {
        return None;
    }

    let is_device_silent = votes.device == Some(0);
    Some(Problem {
        origin: if is_device_silent || present.len() >= votes.nodes.len() {
            Origin::Fault
        } else {
            Origin::Expected
        },
        circumstance: is_device_silent.then_some(Circumstance::SilentQuorumDevice),
        ..Problem::new(Level::Degraded, Reason::LastVote)
    })
}

/// The absence of a remote or guest node is a problem of its connection.
fn missing(state: &ClusterState, node: NodeIdx, facts: &Facts, is_withdrawn: bool) -> Option<Problem> {
    let name = state.node_name(node);
    let own = state.node_state(node);
    if own.unclean && !state.node(node).is_guest() {
        let unclean = Problem::new(Level::Degraded, Reason::NodeUnclean).on(name);
        return Some(Problem { detail: facts.failed_fencing(name), ..unclean });
    }
    if own.online || !state.node(node).is_cluster_node() {
        return None;
    }

    // The status section does not tell a fenced node from one that has shut down.
    let was_seen =
        cib_model::status::node_named(&state.config.cib, name).is_some_and(|it| it.expected().is_some());
    let is_lost = facts.is_lost(name) || (!facts.has_left(name) && (own.expected_up || !was_seen));
    let origin = if is_lost && !is_withdrawn { Origin::Fault } else { Origin::Expected };
    let circumstance = (is_lost && !was_seen && !facts.is_lost(name)).then_some(Circumstance::NotYetJoined);
    Some(Problem { origin, circumstance, ..Problem::new(Level::Degraded, Reason::NodeOffline).on(name) })
}

fn unhealthy(state: &ClusterState, node: NodeIdx, pings: &[trials::Ping]) -> Option<Problem> {
    let own = state.node_state(node);
    let circumstance = if own.standby_on_fail {
        Circumstance::StandbyAfterFailure
    } else if own.standby {
        return None;
    } else if state.health(node) == Score::MINUS_INFINITY {
        Circumstance::BadHealth
    } else {
        let ping = pings.iter().find(|it| own.attribute(&it.attribute) == Some("0"))?;
        Circumstance::PingFails { hosts: ping.hosts.clone(), attribute: ping.attribute.clone() }
    };
    Some(Problem::new(Level::Degraded, Reason::NodeUnhealthy).on(state.node_name(node)).because(circumstance))
}
