//! Finds the roles that a partition has lost with its quorum, or a site with its ticket.
//!
//! Another partition or site takes these roles over without asking, so no ordering may prevent the stop or demotion.

use super::implications::Implications;
use super::{Phase, Solution, Step};
use crate::ClusterState;
use crate::config::QuorumPolicy;
use crate::constraints::{Constraints, LossPolicy, TicketConstraint};
use crate::requirements::{Bond, Reach, Requirement};

/// The stops and demotions that a loss of quorum or of a ticket demands.
pub(super) fn solve(
    state: &ClusterState,
    constraints: &Constraints,
    requirements: &[Requirement],
) -> Solution<()> {
    Solution::of(state, |rules| {
        for (index, resource) in state.config.resources.enumerate() {
            match state.quorum_restriction(index).filter(|_| resource.is_primitive()) {
                // The other partition fences this node first, whereas a stop below a running dependent would fail.
                Some(_) if state.config.options.fencing_enabled && resource.requires_fencing() => {}
                Some(QuorumPolicy::Stop) => rules.all(&[], Phase::Stop.of(index), ()),
                Some(QuorumPolicy::Demote) => rules.all(&[], Phase::Demote.of(index), ()),
                _ => {}
            }
            rules.all(&[Phase::Stop.of(index)], Phase::Demote.of(index), ());
        }

        // With `loss-policy=freeze`, the administrator has asked to keep the roles.
        let is_lost =
            |ticket: &&TicketConstraint| !ticket.permits() && ticket.loss_policy != LossPolicy::Freeze;
        for ticket in constraints.tickets.iter().filter(is_lost) {
            let phase = if ticket.forbids_running() { Phase::Stop } else { Phase::Demote };
            rules.all(&[], phase.of(ticket.resource), ());
        }
        if constraints.tickets.iter().any(|ticket| is_lost(&ticket)) {
            add_dependents(state, requirements, rules);
        }
    })
}

/// A ticket usually names only the base of a service, but the other site starts all of it.
fn add_dependents(state: &ClusterState, requirements: &[Requirement], rules: &mut Implications<Step, ()>) {
    for (index, resource) in state.config.resources.enumerate() {
        for phase in [Phase::Stop, Phase::Demote] {
            for &child in &resource.children {
                rules.all(&[phase.of(index)], phase.of(child), ());
            }
        }
    }

    for &Requirement { dependent, prerequisite, reach, bond } in requirements {
        if bond != Bond::Initial && matches!(reach, Reach::Anywhere | Reach::SameNode) {
            // The dependents of a group need all its members.
            for &member in state.config.members(&prerequisite.resource) {
                rules.all(&[prerequisite.phase.inverse().of(member)], dependent.inverse(), ());
            }
        }
    }
}
