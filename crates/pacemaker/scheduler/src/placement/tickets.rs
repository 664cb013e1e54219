//! The consequences of a ticket that is not granted.

use crate::constraints::{self, Constraints, LossPolicy, TicketConstraint};
use crate::observed::{BlockReason, FenceReason, fencing};
use crate::{ClusterState, ResourceIdx, Role};

/// The state with the nodes that a lost ticket makes unclean, and the resources that it freezes. `None` if no ticket is lost.
pub fn state_with_tickets(state: &ClusterState) -> Option<ClusterState> {
    state.config.section("constraints")?.child("rsc_ticket")?;
    let constraints = constraints::read(state);
    constraints.tickets.iter().find(|ticket| !ticket.granted)?;

    let mut revised = state.clone();
    apply_losses(&mut revised, &constraints);
    Some(revised)
}

/// A ticket in standby is given up on purpose, so it causes neither fencing nor freezing.
pub(crate) fn apply_losses(state: &mut ClusterState, constraints: &Constraints) {
    for ticket in constraints.tickets.iter().filter(|ticket| !ticket.granted) {
        let mut users: Vec<_> = state.config.primitives(ticket.resource).collect();
        users.retain(|user| {
            state.role(*user) > Role::Stopped && ticket.role.is_none_or(|role| role == state.role(*user))
        });
        for user in users {
            match ticket.loss_policy {
                LossPolicy::Freeze => state.observed.resources[user].block(BlockReason::Ticket),
                LossPolicy::Fence => {
                    for node in state.resource_state(user).active_on.clone() {
                        state.observed.nodes[node].suspicions.add(FenceReason::TicketLost);
                        fencing::judge(state, [node]);
                    }
                }
                LossPolicy::Stop | LossPolicy::Demote => {}
            }
        }
    }
    fencing::announce(state, |reason| *reason == FenceReason::TicketLost);
}

/// Whether a missing ticket leaves the scores of a resource alone. Fencing and freezing take the place of a stop, and concern only
/// the role that the constraint names.
pub(super) fn spares(state: &ClusterState, ticket: &TicketConstraint, resource: ResourceIdx) -> bool {
    // The primaries of a clone see its own scores, and must not move because a ticket has been revoked.
    if !state.resource(resource).is_primitive() {
        return true;
    }
    let role = state.role(resource);
    let has_other_role =
        ticket.role == Some(Role::Unpromoted) && matches!(role, Role::Started | Role::Promoted);
    match ticket.loss_policy {
        _ if ticket.granted => false,
        LossPolicy::Freeze => {
            has_other_role || state.resource_state(resource).blocked == Some(BlockReason::Ticket)
        }
        LossPolicy::Fence => has_other_role,
        LossPolicy::Stop | LossPolicy::Demote => false,
    }
}
