//! Tells the stop of a virtual IP where the address goes, because that decides what happens to its connections.

use std::collections::BTreeSet;

use cib_model::vip::{HANDOVER, OWNER};

use crate::placement::ScoreReason;
use crate::plan::{Cause, Phase};
use crate::{NodeIdx, ResourceIdx, Schedule};

pub(super) struct Departure<'a> {
    pub next_node: &'a str,
    /// The value of [`HANDOVER`], unless the move is a recovery.
    pub handover: Option<&'a str>,
}

/// `None` for any other resource, and for an address that stays stopped.
pub(super) fn of(schedule: &Schedule, address: ResourceIdx, node: NodeIdx) -> Option<Departure<'_>> {
    let Schedule { state, plan, .. } = schedule;
    let resource = state.resource(address);
    if resource.definition.agent.kind.as_deref() != Some("IPaddr2") {
        return None;
    }

    let is_legacy = || state.config.resource_with_id(&format!("{}-link-clone", resource.id)).is_some();
    if resource.meta.get(OWNER).is_none() && !is_legacy() {
        return None;
    }

    let is_planned = || {
        plan.cause(Phase::Stop.of(address)) == Some(Cause::Move) && !follows_failure(schedule, address, node)
    };
    Some(Departure {
        next_node: state.node_name(plan.goal(address)?.node),
        handover: resource.meta.get(HANDOVER).filter(|_| is_planned()),
    })
}

/// Whether the node, or something that runs there together with the address, has failed.
fn follows_failure(schedule: &Schedule, address: ResourceIdx, node: NodeIdx) -> bool {
    let Schedule { state, placement, .. } = schedule;
    let is_banned = |primitive| {
        placement.scores(primitive).steps(node).any(|step| matches!(step.reason, ScoreReason::History(_)))
    };
    let has_failed = |primitive| {
        let own = state.resource_state(primitive);
        own.failed && own.active_on.contains(&node) || is_banned(primitive)
    };

    let companions = companions(schedule, address);
    state.node_state(node).standby_on_fail
        || companions.into_iter().flat_map(|top| state.config.primitives(top)).any(has_failed)
}

/// The outermost resources that colocations tie to this one, directly or not, and its own.
fn companions(Schedule { state, placement, .. }: &Schedule, resource: ResourceIdx) -> BTreeSet<ResourceIdx> {
    let mut found = BTreeSet::from([state.config.outermost(resource)]);
    loop {
        let known = found.len();
        for colocation in placement.colocations().filter(|colocation| colocation.score > base::Score::ZERO) {
            let pair = [colocation.dependent, colocation.primary].map(|one| state.config.outermost(one));
            if pair.iter().any(|one| found.contains(one)) {
                found.extend(pair);
            }
        }
        if found.len() == known {
            return found;
        }
    }
}
