//! Finds the steps that are needed: those that lead to each goal, and the restarts that they force on dependents.

use std::collections::BTreeSet;

use base::Task;
use cib_model::status::Record;

use super::implications::Implications;
use super::migrations::{self, Migrations};
use super::needs::{Need, Scope};
use super::{Obstacle, Outline, Phase, Solution, Step, goals};
use crate::config::MultipleActive;
use crate::constraints::Ordering;
use crate::digest::Drift;
use crate::observed::Migration;
use crate::placement::{Placement, Target};
use crate::requirements::Bond;
use crate::{ClusterState, NodeIdx, Recheck, ResourceIdx, Role};

/// Why a step is needed. Of several causes, the later variant is reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Cause {
    /// Another step of the same resource, of one of its parts or of a prerequisite.
    Follows(Step),
    /// Placement has chosen another role, or no node.
    Placement,
    /// The role cannot be kept, for the reason that obstructs the inverse step.
    Shortfall,
    Move,
    Unfencing(NodeIdx),
    DefinitionChange,
    UnfinishedMigration,
    MultiplyActive,
    Failure,
}

/// How a primitive's definition differs from the one that it runs with.
pub(super) fn drift(
    state: &ClusterState,
    placement: &Placement,
    primitive: ResourceIdx,
    recheck: &mut Recheck,
) -> Drift {
    let mut worst = Drift::None;
    if !state.is_controlled(primitive) || state.resource(primitive).is_removed() {
        return worst;
    }
    for presence in
        state.activity(primitive).filter(|presence| state.node_state(presence.node).is_available())
    {
        let record = presence.activation.map(|record| Record::new(state.config.cib.element(record)));
        let subject = super::subject(state, placement, primitive, presence.node);
        worst = worst.max(match record.map(|record| subject.drift(state, record, recheck)) {
            _ if presence.has_other_agent => Drift::Fundamental,
            // A reload could overtake the start.
            Some(Drift::Reloadable) if presence.pending == Some(Task::Start) => Drift::Fundamental,
            drift => drift.unwrap_or(Drift::None),
        });
    }
    worst
}

/// Also returns the moves that are live migrations. They interrupt nothing, so no dependent restarts for them.
/// No dependent of a whole clone restarts for the `futile` steps of its instances either.
pub(super) fn solve(
    state: &ClusterState,
    placement: &Placement,
    outline: &Outline,
    needs: &[Need<'_>],
    shortfalls: &Solution<Obstacle>,
    futile: &BTreeSet<Step>,
) -> (Solution<Cause>, Migrations) {
    let mut migrations = migrations::possible(state, outline);
    // A resource that cannot start on its target still has to leave its node.
    for need in needs.iter().filter(|need| {
        need.dependent.phase == Phase::Start
            && matches!(need.scope, Scope::Any)
            && shortfalls.has(need.prerequisite)
    }) {
        migrations.remove(&need.dependent.resource);
    }

    let mut causes = Solution::of(state, |rules| {
        for (index, resource) in state.config.resources.enumerate() {
            if resource.is_primitive() && state.is_controlled(index) {
                add_own(state, placement, outline, rules, index, migrations.contains_key(&index));
            }
            let parts = resource.as_bundle().map_or(&resource.children, |bundle| &bundle.containers);
            for step in parts.iter().flat_map(|part| Phase::ALL.map(|phase| phase.of(*part))) {
                if !futile.contains(&step) {
                    rules.all(&[step], step.phase.of(index), Cause::Follows(step));
                }
            }
        }

        if !outline.postponed.is_empty() {
            let delays = goals::shortfalls(state, placement, needs, &BTreeSet::new(), &outline.postponed);
            add_suspensions(state, rules, needs, shortfalls, &delays);
        }

        let last_resorts = last_resorts(state, &placement.orderings, shortfalls);
        for need in needs {
            if !migrations.contains_key(&need.dependent.resource) {
                let pair = [need.prerequisite.resource, state.config.top(need.dependent.resource)];
                let is_spared = last_resorts.contains(&pair) && need.dependent.phase == Phase::Start;
                let is_futile = matches!(need.scope, Scope::Any)
                    && need.trigger.is_some_and(|part| futile.contains(&need.prerequisite.phase.of(part)));
                if !is_spared && !is_futile {
                    add_repetition(state, outline, rules, need);
                }
            } else if need.bond == Bond::Lasting
                && need.prerequisite.phase == Phase::Start
                && !matches!(need.scope, Scope::AtLeast(..))
            {
                add_cold_move(state, placement, rules, need, migrations[&need.dependent.resource]);
            }
        }
    });

    migrations.retain(|primitive, _| !causes.has(Phase::Start.of(*primitive)));
    for &primitive in migrations.keys() {
        causes.insert(Phase::Stop.of(primitive), Cause::Move);
        causes.insert(Phase::Start.of(primitive), Cause::Move);
    }
    (causes, migrations)
}

/// A migrating resource never stops, so its prerequisite must not be down in between. A group is not interrupted for an instance
/// on a node that takes no part in the migration.
fn add_cold_move(
    state: &ClusterState,
    placement: &Placement,
    rules: &mut Implications<Step, Cause>,
    need: &Need<'_>,
    migration: Migration,
) {
    let primitive = need.dependent.resource;
    let is_member = state.resource(state.config.top(primitive)).as_group().is_some();
    let mut parts = state.config.instances(need.prerequisite.resource).to_vec();
    parts.retain(|part| {
        placement.site(state, *part).is_some_and(|site| [migration.source, migration.target].contains(&site))
    });
    if !is_member || parts.is_empty() {
        parts = vec![need.prerequisite.resource];
    }

    for start in parts.into_iter().map(|part| Phase::Start.of(part)) {
        rules.all(&[need.prerequisite.inverse(), start], Phase::Start.of(primitive), Cause::Move);
    }
}

/// Each failed resource with the only member that is left of its sequence of alternatives. If that member is also ordered after
/// the resource, it must not restart for the recovery, because neither could start again.
fn last_resorts(
    state: &ClusterState,
    orderings: &[Ordering],
    shortfalls: &Solution<Obstacle>,
) -> BTreeSet<[ResourceIdx; 2]> {
    let mut pairs = BTreeSet::new();
    for ordering in orderings.iter().filter(|ordering| {
        ordering.is_sequence && [ordering.first_phase, ordering.then_phase] == [Phase::Start; 2]
    }) {
        let mut left = ordering.first.clone();
        left.retain(|first| !shortfalls.has(Phase::Start.of(*first)));
        if let [only] = left[..]
            && ordering.is_early_alternative(only)
            && state.has_failed(ordering.then)
        {
            pairs.insert([ordering.then, only]);
        }
    }
    pairs
}

/// A dependent must not keep its role while its primary, or too many alternatives, wait for a joining node. It has to take the
/// role again, and that step waits with them.
fn add_suspensions(
    state: &ClusterState,
    rules: &mut Implications<Step, Cause>,
    needs: &[Need<'_>],
    shortfalls: &Solution<Obstacle>,
    delays: &Solution<Obstacle>,
) {
    for need in needs {
        let step = need.dependent;
        let is_unmet = match (need.bond, need.scope) {
            (Bond::Colocation(index), _) => delays.get(step) == Some(Obstacle::Colocation(index)),
            (_, Scope::AtLeast(.., index)) => delays.get(step) == Some(Obstacle::TooFew(index)),
            _ => false,
        };
        // A replica's address comes before its container, so it can wait for that.
        let is_address = state.config.is_in_bundle(need.prerequisite.resource);
        if is_unmet && !is_address && !shortfalls.has(step) && state.is_controlled(step.resource) {
            rules.all(&[], step, Cause::Follows(need.prerequisite));
        }
    }
}

/// A running dependent restarts after the step of its prerequisite. A promotion is not repeated, because the demotion would
/// interrupt a healthy primary, possibly below an unmanaged mount.
fn add_repetition(
    state: &ClusterState,
    outline: &Outline,
    rules: &mut Implications<Step, Cause>,
    need: &Need<'_>,
) {
    let Some(trigger) = need.trigger.map(|trigger| need.prerequisite.phase.of(trigger)) else { return };
    // A restart for the sake of its stop would wait for itself, through the inverse ordering.
    if trigger.phase.raises_role() && !need.dependent.phase.raises_role() {
        return;
    }
    let repeated = if need.dependent.phase.raises_role() { need.dependent } else { need.dependent.inverse() };
    if repeated.phase == Phase::Start
        && outline.goals[repeated.resource].is_some()
        && state.is_controlled(repeated.resource)
    {
        rules.all(&[trigger], repeated, Cause::Follows(trigger));
    }
}

/// Adds the steps that a primitive needs for its own sake, and how its steps entail each other.
fn add_own(
    state: &ClusterState,
    placement: &Placement,
    outline: &Outline,
    rules: &mut Implications<Step, Cause>,
    primitive: ResourceIdx,
    may_migrate: bool,
) {
    let [demote, stop, start, promote] = Phase::ALL.map(|phase| phase.of(primitive));
    let own = state.resource_state(primitive);
    let goal = outline.goals[primitive];
    let next_role = goal.map_or(Role::Stopped, |goal| goal.role);
    let is_active = own.role > Role::Stopped;
    let was_promoted = own.role == Role::Promoted;

    for (applies, first, then) in [
        (is_active, start, stop),
        (was_promoted, stop, demote),
        (was_promoted, promote, demote),
        (next_role == Role::Promoted, start, promote),
    ] {
        if applies {
            rules.all(&[first], then, Cause::Follows(first));
        }
    }

    let lowering = if goal == placement.target(primitive) { Cause::Placement } else { Cause::Shortfall };
    let Some(goal) = goal else {
        if is_active {
            rules.all(&[], stop, lowering);
        }
        return;
    };
    if !is_active {
        rules.all(&[], start, Cause::Placement);
    } else if let Some(cause) = restart_cause(state, outline, primitive, goal).filter(|_| !may_migrate) {
        rules.all(&[], start, cause);
        rules.all(&[], stop, cause);
    } else if own.active_on.len() > 1 && !may_migrate {
        rules.all(&[], stop, Cause::MultiplyActive);
    }

    let is_promoted_there =
        state.activity(primitive).any(|presence| presence.node == goal.node && presence.is_demotable());
    match (is_promoted_there, next_role == Role::Promoted) {
        (false, true) => rules.all(&[], promote, Cause::Placement),
        (true, true) if own.failed => rules.all(&[], promote, Cause::Failure),
        (true, false) => rules.all(&[], demote, if own.failed { Cause::Failure } else { lowering }),
        _ => {}
    }
}

/// Why an active primitive cannot simply go on running.
pub(super) fn restart_cause(
    state: &ClusterState,
    outline: &Outline,
    primitive: ResourceIdx,
    goal: Target,
) -> Option<Cause> {
    let resource = state.resource(primitive);
    let own = state.resource_state(primitive);
    let is_there = own.active_on.contains(&goal.node);
    let is_sound_there =
        state.activity(primitive).any(|presence| presence.node == goal.node && presence.recovery.is_none());
    let is_expected_copy =
        own.is_duplicated && is_sound_there && resource.multiple_active == MultipleActive::StopUnexpected;
    let causes = [
        (own.needs_stop && !is_expected_copy, Cause::Failure),
        (own.is_duplicated && !is_expected_copy, Cause::MultiplyActive),
        (outline.drift[primitive] == Drift::Fundamental, Cause::DefinitionChange),
        (own.partial_migration.is_some(), Cause::UnfinishedMigration),
        (!is_there, Cause::Move),
        (own.role > Role::Started && !state.config.can_be_promoted(primitive), Cause::Placement),
        (outline.access[goal.node].is_fenced(), Cause::Failure),
        (
            super::unfencing::is_awaited_by(state, primitive) && outline.unfencing[goal.node].is_some(),
            Cause::Unfencing(goal.node),
        ),
    ];
    causes.into_iter().find_map(|(applies, cause)| applies.then_some(cause))
}
