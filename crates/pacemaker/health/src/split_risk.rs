//! The services that a lost node may be running too, because it was not fenced.
//!
//! This partition cannot tell a node without power from one that is cut off. It does know what a node that is cut off would do,
//! because both have the same votes and the same configuration.

use std::collections::BTreeSet;

use event_log::history::primitive_id;
use scheduler::ClusterState;
use scheduler::config::{QuorumPolicy, Requires};

use crate::{Facts, Failover, Health, Level, Origin, Problem, Reason, lacks_quorum};

/// Adds a problem for each such node. A silence of the node's absence covers it, as does a confirmation of its fencing.
pub(crate) fn assess(state: &ClusterState, facts: &Facts, health: &mut Health) {
    if state.config.options.fencing_enabled || lacks_quorum(state) {
        return;
    }

    let lost: Vec<String> =
        health.problems.iter().filter_map(|it| unfenced_node(it, facts)).cloned().collect();
    let keeps_quorum = facts.votes.as_ref().is_some_and(|votes| {
        let theirs = lost.iter().filter_map(|node| votes.nodes.get(node));
        theirs.copied().fold(0, u32::saturating_add) >= votes.quorum
    });

    for node in &lost {
        let mut services = Vec::new();
        let without_quorum = running_without_quorum(state, node);
        for (id, it) in health.primitives.iter().filter(|(_, it)| it.is_exclusive) {
            let runs_here = !it.place.nodes.is_empty() || it.is_changing;
            let would_run_there = keeps_quorum || without_quorum.contains(id.as_str());
            if runs_here && would_run_there && it.failover != Failover::Tied {
                services.push(id.clone());
            }
        }

        if !services.is_empty() {
            // The services work, and nothing shows a second copy. The risk still comes before the absence that causes it.
            let problem = Problem::new(Level::Degraded, Reason::PossibleSplit { services }).on(node);
            health.problems.insert(0, problem);
        }
    }
}

/// The node of the problem, if it has stopped answering and nothing shows that it is off.
fn unfenced_node<'a>(problem: &'a Problem, facts: &Facts) -> Option<&'a String> {
    let is_lost =
        problem.reason == Reason::NodeOffline && problem.origin == Origin::Fault && !problem.has_cause();
    let is_confirmed = |node: &String| facts.fencing_of(node).is_some_and(|it| it.success.is_some());
    problem.node.as_ref().filter(|node| is_lost && !is_confirmed(node))
}

/// The resources that a node would keep or start in a partition without quorum.
fn running_without_quorum<'a>(state: &'a ClusterState, node: &str) -> BTreeSet<&'a str> {
    let policy = state.config.options.no_quorum_policy;
    let active = event_log::active_on(&state.config.cib, node);
    let was_there = |id: &str| active.keys().any(|it| primitive_id(it) == id);

    let resources = state.config.resources.iter().filter(|it| {
        policy == QuorumPolicy::Ignore
            || it.requires == Requires::Nothing
            || (policy == QuorumPolicy::Freeze && was_there(it.configured_id()))
    });
    resources.map(|it| it.configured_id().as_str()).collect()
}
