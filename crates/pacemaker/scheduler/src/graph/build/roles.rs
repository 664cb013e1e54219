//! The actions that change a primitive.

use base::Task;
use cib_model::fast_hash::FastMap;

use super::{Action, Draft, Strength, Work};
use crate::observed::Migration;
use crate::plan::{Access, Obstacle, Phase, Step};
use crate::requirements::Bond;
use crate::{NodeIdx, ResourceIdx};

pub(super) fn add(draft: &mut Draft<'_>, primitive: ResourceIdx) {
    let Draft { state, plan, .. } = *draft;
    if !state.is_controlled(primitive) {
        return;
    }
    let steps = Phase::ALL.map(|phase| phase.of(primitive));
    let migration = plan.migration(primitive).filter(|_| plan.performs(Phase::Start.of(primitive)));
    for step in steps {
        for node in nodes(draft, step) {
            let is_pseudo = match step.phase {
                Phase::Demote | Phase::Stop => plan.access(node).is_fenced(),
                Phase::Start => migration.is_some(),
                Phase::Promote => false,
            };
            let action = draft.push(Action {
                work: Work::Role(step.phase),
                resource: Some(primitive),
                node: Some(node),
                is_pseudo,
            });
            let span = draft.spans.entry(step).or_default();
            span.entries.push(action);
            span.exits.push(action);
        }
    }
    draft.chain(steps, Strength::Required);

    if let Some(migration) = migration {
        add_migration(draft, primitive, migration);
    } else if plan.reloads(primitive)
        && let Some(node) = plan.destination(primitive)
    {
        let reload = draft.call(Work::Reload, primitive, node);
        for step in steps {
            draft.require(&[reload], &draft.entries(step));
        }
    }
}

/// The nodes on which a step has an action.
fn nodes(draft: &Draft<'_>, step: Step) -> Vec<NodeIdx> {
    let Draft { state, plan, .. } = *draft;
    let own = state.resource_state(step.resource);
    // A start that is in flight is requested again, so that what follows it waits for its result.
    let is_in_flight =
        step.phase == Phase::Start && own.pending.as_ref().is_some_and(|pending| pending.task == Task::Start);
    let mut nodes = match plan.obstacle(step) {
        _ if plan.cause(step).is_none() && !is_in_flight => Vec::new(),
        None => plan.nodes(state, step),
        // A copy that cannot be reached is no reason to leave the others running.
        Some(Obstacle::Node(_)) => {
            plan.nodes(state, step).into_iter().filter(|node| *plan.access(*node) == Access::Direct).collect()
        }
        Some(_) => Vec::new(),
    };
    // What a migration has left stays too while a dependent cannot stop.
    if step.phase == Phase::Stop && !matches!(plan.obstacle(step), Some(Obstacle::Awaits(_))) {
        nodes.retain(|node| plan.migration(step.resource).is_none_or(|migration| migration.target != *node));
        let suspected = own
            .suspected_on
            .filter(|node| plan.destination(step.resource).is_some_and(|other| other != *node));
        nodes.extend(
            own.remnants
                .iter()
                .chain(&suspected)
                .filter(|node| matches!(plan.access(**node), Access::Direct | Access::Fence(_)))
                .filter(|node| !has_blocked_dependent(draft, step.resource, **node)),
        );
        nodes.sort_unstable();
        nodes.dedup();
    }
    nodes
}

/// A dependent that is blocked on the node may still use what a migration has left there.
fn has_blocked_dependent(draft: &Draft<'_>, primitive: ResourceIdx, node: NodeIdx) -> bool {
    let state = draft.state;
    let requirements = draft.placement.requirements.iter();
    requirements
        .filter(|one| one.bond == Bond::Lasting && one.prerequisite == Phase::Start.of(primitive))
        .flat_map(|one| {
            // The later members of a group need the earlier ones.
            let dependent = one.dependent.resource;
            let whole = state.config.group_of(dependent).unwrap_or(dependent);
            state.config.subtree(whole).skip_while(move |part| *part != dependent)
        })
        .map(|dependent| state.resource_state(dependent))
        .any(|dependent| dependent.blocked.is_some() && dependent.active_on.contains(&node))
}

/// The stop cleans up the source, and the start only marks that the migration is complete.
fn add_migration(draft: &mut Draft<'_>, primitive: ResourceIdx, migration: Migration) {
    let is_resumed = draft.state.resource_state(primitive).partial_migration.is_some();
    let departure =
        (!is_resumed).then(|| draft.call(Work::MigrateTo(migration), primitive, migration.source));
    let arrival = draft.call(Work::MigrateFrom(migration), primitive, migration.target);
    draft.require(departure.as_slice(), &[arrival]);
    draft.require(&[arrival], &draft.entries(Phase::Stop.of(primitive)));
}

/// A migration takes the place of a stop and a start, so it waits for what they wait for. Between two migrating resources that
/// would be a loop, in which the direction of the starts prevails.
pub(super) fn order_migrations(draft: &mut Draft<'_>) {
    let mut openings = FastMap::default();
    for (index, action) in draft.actions.enumerate() {
        if let (Work::MigrateTo(_) | Work::MigrateFrom(_), Some(primitive)) = (&action.work, action.resource)
        {
            for phase in [Phase::Stop, Phase::Start] {
                for replaced in draft.entries(phase.of(primitive)) {
                    openings.entry(replaced).or_insert(index);
                }
            }
        }
    }
    if openings.is_empty() {
        return;
    }

    for edge in draft.edges.clone() {
        let Some(&opening) = openings.get(&edge.then) else { continue };
        let first = &draft.actions[edge.first];
        if first.resource != draft.actions[opening].resource || first.step().is_none() {
            draft.order(&[edge.first], &[opening], edge.strength.max(Strength::Preferred));
        }
    }
}
