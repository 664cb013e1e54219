//! The edges that constraints and capacity call for.

use std::collections::BTreeSet;

use base::Score;

use super::{Action, ActionIdx, Draft, Strength, Work};
use crate::config::PlacementStrategy;
use crate::constraints::OrderingKind;
use crate::ids::IndexVec;
use crate::plan::{Access, IndirectOrdering, Phase, Step};
use crate::requirements::Bond;
use crate::{NodeIdx, ResourceIdx, Role};

pub(super) fn add(draft: &mut Draft<'_>) {
    let config = &draft.state.config;
    let fenced = config
        .nodes
        .indices()
        .filter(|node| draft.plan.access(*node).is_fenced() && config.nodes[*node].is_guest());
    let fencers: BTreeSet<_> = fenced
        .flat_map(|node| [config.node_launcher(node), config.nodes[node].connection])
        .flatten()
        .map(|resource| config.top(resource))
        .collect();

    for ordering in draft.plan.orderings.iter() {
        let then = ordering.then_phase.of(ordering.then);
        let strength =
            if ordering.kind == OrderingKind::Mandatory { Strength::Required } else { Strength::Preferred };
        for first in ordering.first.iter().map(|first| ordering.first_phase.of(*first)) {
            if is_nested(draft, first, then) {
                let [one, other] = [first, then].map(|step| &config.resources[step.resource].id);
                draft.messages.situation(format!(
                    "{other} cannot wait for {one} because one contains the other; remove their ordering"
                ));
                continue;
            }
            if let Some(instances) = instances_outside(draft, first, then) {
                for instance in instances {
                    draft.order_steps(instance, then, strength);
                    if ordering.is_symmetrical {
                        draft.order_steps(then.inverse(), instance.inverse(), Strength::Preferred);
                    }
                }
                continue;
            }

            draft.order_steps(first, then, strength);
            order_migrations(draft, first, then, strength);
            // What a start would wait for also precedes the promotion of an instance that is running already.
            if then.phase == Phase::Start && !draft.spans.contains_key(&then) {
                draft.order_steps(first, Phase::Promote.of(then.resource), Strength::Speculative);
            }
            // The dependents of a promotion wait for its prerequisite even if the promotion is not repeated.
            if then.phase == Phase::Promote && strength == Strength::Required && draft.plan.performs(first) {
                for later in &draft.placement.requirements {
                    if later.prerequisite == then && later.bond == Bond::Lasting {
                        draft.order_steps(first, later.dependent, Strength::Speculative);
                    }
                }
            }
            if ordering.is_symmetrical {
                // An optional ordering protects the start above all. What runs in a fenced guest stops only with the launcher.
                let gives_way = strength != Strength::Required
                    || (ordering.is_early_alternative(first.resource) && ends_failure(draft, [first, then]))
                    || is_already_lost(draft, first.resource)
                    || (fencers.contains(&draft.state.config.top(first.resource))
                        && !draft.state.resource(then.resource).is_connection);
                let strength = if gives_way { Strength::Helpful } else { strength };
                draft.order_steps(then.inverse(), first.inverse(), strength);
            }
        }
    }

    add_indirect(draft);
    separate(draft);
    if draft.state.config.options.placement_strategy != PlacementStrategy::Default {
        release_capacity(draft);
    }
}

/// Orders the actions on both sides of unmanaged resources. These edges give way in a loop, which the unmanaged resource has opened.
fn add_indirect(draft: &mut Draft<'_>) {
    for &IndirectOrdering { first, then, is_symmetrical } in &draft.plan.indirect_orderings {
        draft.order_steps(first, then, Strength::Preferred);
        order_migrations(draft, first, then, Strength::Preferred);
        if is_symmetrical {
            draft.order_steps(then.inverse(), first.inverse(), Strength::Helpful);
        }
    }
}

/// Whether one of two resources has failed, and not both start again. A loop of alternatives must not prevent their stops.
fn ends_failure(draft: &Draft<'_>, starts: [Step; 2]) -> bool {
    starts.iter().any(|start| draft.state.has_failed(start.resource))
        && !starts.iter().all(|start| draft.spans.contains_key(start))
}

fn is_nested(draft: &Draft<'_>, first: Step, then: Step) -> bool {
    let contains =
        |whole: Step, part: Step| draft.state.resource(part.resource).parent == Some(whole.resource);
    first.phase == then.phase && (contains(first, then) || contains(then, first))
}

/// If a connection is ordered after a clone that has an instance on its node: the starts of the other instances, of which one
/// has to run. The connection cannot wait for the instance that needs it.
fn instances_outside(draft: &Draft<'_>, first: Step, then: Step) -> Option<Vec<Step>> {
    let Draft { state, plan, .. } = *draft;
    let node = state.resource(then.resource).remote_node?;
    if [first.phase, then.phase] != [Phase::Start; 2] || state.resource(first.resource).as_clone().is_none() {
        return None;
    }

    let (inside, outside): (Vec<_>, Vec<_>) = state
        .config
        .primitives(first.resource)
        .partition(|primitive| plan.destination(*primitive) == Some(node));
    let would_stall =
        plan.performs(then) && inside.iter().any(|primitive| plan.performs(Phase::Start.of(*primitive)));
    let has_other = outside.iter().any(|primitive| plan.destination(*primitive).is_some());
    (would_stall && has_other)
        .then(|| outside.into_iter().map(|primitive| Phase::Start.of(primitive)).collect())
}

/// A fenced resource or a broken connection serves no dependent any more, and a dependent on a remote node may need its
/// recovery in order to stop.
fn is_already_lost(draft: &Draft<'_>, resource: ResourceIdx) -> bool {
    let Draft { state, plan, .. } = *draft;
    let nodes = &state.resource_state(resource).active_on;
    let mut remotes =
        state.config.members(&resource).iter().filter_map(|member| state.resource(*member).remote_node);
    nodes.iter().all(|node| plan.access(*node).is_fenced())
        || remotes.any(|node| *plan.access(node) == Access::Reconnect)
}

/// A resource is on its new node with its `migrate_from`.
fn order_migrations(draft: &mut Draft<'_>, first: Step, then: Step, strength: Strength) {
    if first.resource == then.resource
        || [first, then]
            .iter()
            .any(|step| step.phase != Phase::Start || !draft.spans.contains_key(&step.inverse()))
    {
        return;
    }
    let is_half = |action: &Action| matches!(action.work, Work::MigrateTo(_) | Work::MigrateFrom(_));
    let [earlier, later] = [first, then].map(|step| draft.select_within(step.resource, is_half));
    draft.order(&earlier, &later, strength);
}

/// Resources that must be apart must not meet during the transition either.
fn separate(draft: &mut Draft<'_>) {
    let entering = |role| match role {
        Some(Role::Promoted) => &[Phase::Promote][..],
        Some(Role::Unpromoted) => &[Phase::Start, Phase::Demote],
        _ => &[Phase::Start],
    };
    for colocation in
        draft.placement.colocations.iter().filter(|colocation| colocation.score == Score::MINUS_INFINITY)
    {
        for dependent in
            entering(colocation.dependent_role).iter().map(|phase| phase.of(colocation.dependent))
        {
            for primary in entering(colocation.primary_role).iter().map(|phase| phase.of(colocation.primary))
            {
                make_way(draft, dependent.inverse(), primary, colocation.is_by_node());
                make_way(draft, primary.inverse(), dependent, colocation.is_by_node());
            }
        }
    }
}

/// One resource arrives only where the other is known to be gone.
fn make_way(draft: &mut Draft<'_>, leaving: Step, arriving: Step, is_by_node: bool) {
    for then in draft.entries(arriving) {
        let shares_node = |first: &ActionIdx| {
            draft.actions[*first]
                .node
                .zip(draft.actions[then].node)
                .is_none_or(|(one, other)| one == other || !is_by_node)
        };
        let mut probes = draft.select_within(leaving.resource, |one| matches!(one.work, Work::Probe { .. }));
        probes.retain(shares_node);
        draft.order(&probes, &[then], Strength::Helpful);
        draft.order(&draft.exits(leaving), &[then], Strength::Preferred);
    }
}

/// A node has room for what arrives only after the departures.
fn release_capacity(draft: &mut Draft<'_>) {
    let Draft { state, placement, .. } = *draft;
    let mut stops = IndexVec::<NodeIdx, _>::filled(Vec::new(), state.config.nodes.len());
    let mut starts = stops.clone();
    let mut targets = Vec::new();
    for &primitive in placement.decision_order() {
        for &index in &draft.by_resource[primitive] {
            match (&draft.actions[index].work, draft.actions[index].node) {
                _ if state.resource(primitive).utilization.is_empty() => {}
                (Work::Role(Phase::Stop), Some(node)) => stops[node].push(index),
                (Work::Role(Phase::Start), Some(node)) => {
                    starts[node].push(index);
                    targets.push(node);
                }
                _ => {}
            }
        }
    }

    // In a loop the later edge gives way, so the resource that is placed first is the last to overload a node.
    for node in targets {
        let stops = std::mem::take(&mut stops[node]);
        if stops.is_empty() {
            continue;
        }
        let vacated =
            draft.push(Action { work: Work::Vacated, resource: None, node: Some(node), is_pseudo: true });
        draft.require(&stops, &[vacated]);

        // If resources swap nodes, one cannot wait. That must be one which fits beside those that have yet to leave.
        let demand = |action: &ActionIdx| Some(&state.resource(draft.actions[*action].resource?).utilization);
        let mut free = placement.remaining_capacity(node).clone();
        for arrival in starts[node].iter().filter_map(demand) {
            free.add(arrival);
        }
        for departure in stops.iter().filter_map(demand) {
            free.consume(departure);
        }
        let (fitting, waiting): (Vec<_>, Vec<_>) = starts[node]
            .iter()
            .partition(|start| demand(start).is_some_and(|arrival| free.try_consume(arrival)));
        draft.order(&[vacated], &waiting, Strength::Helpful);
        draft.order(&[vacated], &fitting, Strength::Speculative);
    }
}
