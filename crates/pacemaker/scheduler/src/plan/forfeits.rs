//! Finds the roles that a partition has lost with its quorum, or a site with its ticket.
//!
//! Another partition or site takes these roles over without asking, so no ordering may prevent the stop or demotion.

use base::Score;

use super::implications::Implications;
use super::{Phase, Solution, Step};
use crate::config::{QuorumPolicy, Requires};
use crate::constraints::{Constraints, OrderingKind};
use crate::{ClusterState, ResourceIdx, Role};

/// The stops and demotions that a loss of quorum or of a ticket demands.
pub(super) fn solve(state: &ClusterState, constraints: &Constraints) -> Solution<()> {
    let has_uncontrolled_instance = state.config.resources.enumerate().any(|(index, resource)| {
        let is_instance =
            resource.is_primitive() && state.resource(state.config.top(index)).as_clone().is_some();
        is_instance && !state.is_controlled(index)
    });

    Solution::of(state, |rules| {
        for (index, resource) in state.config.resources.enumerate() {
            match state.quorum_restriction(index).filter(|_| resource.is_primitive()) {
                // DLM cannot stop below a mounted file system, and the failure would get its node fenced.
                Some(_) if has_uncontrolled_instance && is_shared_under_fencing(state, index) => {}
                Some(QuorumPolicy::Stop) => rules.all(&[], Phase::Stop.of(index), ()),
                Some(QuorumPolicy::Demote) => rules.all(&[], Phase::Demote.of(index), ()),
                _ => {}
            }
            rules.all(&[Phase::Stop.of(index)], Phase::Demote.of(index), ());
        }

        for ticket in constraints.tickets.iter().filter(|ticket| !ticket.permits()) {
            let phase = if ticket.forbids_running() { Phase::Stop } else { Phase::Demote };
            rules.all(&[], phase.of(ticket.resource), ());
        }
        if constraints.tickets.iter().any(|ticket| !ticket.permits()) {
            add_dependents(state, constraints, rules);
        }
    })
}

/// Whether a primitive has its role on several nodes anyway, and another partition must fence this one before it acts.
fn is_shared_under_fencing(state: &ClusterState, primitive: ResourceIdx) -> bool {
    let Some(clone) = state.resource(state.config.top(primitive)).as_clone() else { return false };
    let is_only_primary = state.role(primitive) == Role::Promoted && clone.promoted_max <= 1;

    !is_only_primary
        && state.config.options.fencing_enabled
        && state.resource(primitive).requires >= Requires::Fencing
}

/// A ticket usually names only the base of a service, but the other site starts all of it.
fn add_dependents(state: &ClusterState, constraints: &Constraints, rules: &mut Implications<Step, ()>) {
    for (index, resource) in state.config.resources.enumerate() {
        for phase in [Phase::Stop, Phase::Demote] {
            for &child in &resource.children {
                rules.all(&[phase.of(index)], phase.of(child), ());
            }
        }
        if resource.as_group().is_some() {
            for pair in resource.children.windows(2) {
                rules.all(&[Phase::Stop.of(pair[0])], Phase::Stop.of(pair[1]), ());
            }
        }
    }

    // The dependents of a group need its last member.
    let loss = |resource, phase: Phase| {
        let last_member = state.config.members(&resource).last().copied();
        phase.inverse().of(last_member.unwrap_or(resource))
    };
    for ordering in &constraints.orderings {
        if ordering.kind == OrderingKind::Mandatory && ordering.is_symmetrical && ordering.at_least.is_none()
        {
            for &first in &ordering.first {
                let then = ordering.then_phase.inverse().of(ordering.then);
                rules.all(&[loss(first, ordering.first_phase)], then, ());
            }
        }
    }
    for colocation in constraints.colocations.iter() {
        if colocation.score == Score::INFINITY && colocation.dependent_role != Some(Role::Unpromoted) {
            let primary = loss(colocation.primary, Phase::leading_to(colocation.primary_role));
            let dependent = Phase::leading_to(colocation.dependent_role).inverse().of(colocation.dependent);
            rules.all(&[primary], dependent, ());
        }
    }
}
