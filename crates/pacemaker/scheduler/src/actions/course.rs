//! What the transition is to do with a primitive (AC4.2 to AC4.9, MG1, MG3). This module only reads the plan.

use super::{Actions, Cause, Inputs, Operation, Phase};
use crate::config::MultipleActive;
use crate::observed::Migration;
use crate::{NodeIdx, ResourceIdx, Role};

/// How a primitive is distributed now.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Spread {
    /// It counts as active on at most one node.
    Single,
    Multiple(MultipleActive),
    MigrationContinues,
    MigrationAbandoned,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Condition {
    Sound,
    Blocked,
    /// It has failed, but need not stop.
    Degraded,
    Broken,
}

/// The cells of AC4.5.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Part {
    Change,
    Cycle,
}

/// One operation of a course. It is optional without a cause.
#[derive(Debug, Clone, Copy)]
pub(super) struct Step {
    pub phase: Phase,
    pub part: Part,
    pub cause: Option<Cause>,
}

#[derive(Debug)]
pub(super) struct Course {
    pub spread: Spread,
    /// The node of the optional start that precedes the steps (AC4.9, second case).
    pub stays_on: Option<NodeIdx>,
    pub steps: [Option<Step>; 4],
    /// The node on which a multiply active primitive keeps running (AC4.8).
    pub spared: Option<NodeIdx>,
    pub migration: Option<Migration>,
}

/// For each phase of the life cycle, whether the change of role needs it or only a restart would (AC4.5).
fn parts(role: Role, next_role: Role) -> [Option<Part>; 4] {
    use Role::{Promoted, Started, Stopped, Unknown, Unpromoted};
    const CHANGE: Option<Part> = Some(Part::Change);
    const CYCLE: Option<Part> = Some(Part::Cycle);

    match (role, next_role) {
        (Stopped, Unknown | Stopped) => [None, None, None, None],
        (Stopped, Started | Unpromoted) => [None, None, CHANGE, None],
        (Stopped, Promoted) => [None, None, CHANGE, CHANGE],
        (Unknown | Started | Unpromoted, Unknown | Stopped) => [None, CHANGE, None, None],
        (Unknown, Started | Unpromoted) | (Unpromoted, Started) => [None, CHANGE, CHANGE, None],
        (Unknown, Promoted) => [None, CHANGE, CHANGE, CHANGE],
        (Started, Started | Unpromoted) | (Unpromoted, Unpromoted) => [None, CYCLE, CYCLE, None],
        (Started | Unpromoted, Promoted) => [None, CYCLE, CYCLE, CHANGE],
        (Promoted, Unknown | Stopped) => [CHANGE, CHANGE, None, None],
        (Promoted, Started) => [CHANGE, CHANGE, CHANGE, None],
        (Promoted, Unpromoted) => [CHANGE, CYCLE, None, None],
        (Promoted, Promoted) => [CYCLE, CYCLE, CYCLE, CYCLE],
    }
}

impl Course {
    pub fn of(inputs: Inputs<'_>, Actions { goals, table, .. }: &Actions, id: ResourceIdx) -> Course {
        let goal = goals[id];
        // A move can be live only if the resource and both nodes are in a known, healthy state (AC4.2 and MG1.2).
        let route = goals
            .current_node(inputs, id)
            .zip(goal.node)
            .map(|(source, target)| Migration { source, target });
        let route = route.filter(|route| route.source != route.target && goal.next_role >= Role::Started);
        let migration = route.filter(|route| {
            let is_clean = !goals.nodes[route.source].unclean && !goals.nodes[route.target].unclean;
            is_clean
                && inputs.state.resource_state(id).allow_migrate
                && goal.managed
                && !goal.failed
                && !goal.has_pending_start
        });
        let spread = match goal.partial_migration {
            None if goals.counted_nodes(inputs, id).count() <= 1 => Spread::Single,
            None => Spread::Multiple(inputs.resource(id).multiple_active),
            partial if partial == migration && inputs.active_nodes(id).len() == 2 => {
                Spread::MigrationContinues
            }
            Some(_) => Spread::MigrationAbandoned,
        };
        let condition = match (goal.failed, goal.must_stop, goal.blocked) {
            (true, true, _) => Condition::Broken,
            (true, false, _) => Condition::Degraded,
            (false, _, true) => Condition::Blocked,
            (false, _, false) => Condition::Sound,
        };
        let stays_on = goal.node.filter(|_| {
            route.is_none()
                && condition == Condition::Sound
                && goal.role > Role::Started
                && inputs.is_active(id)
        });
        let earlier_start = stays_on
            .filter(|_| goal.managed)
            .and_then(|node| table.find(id, Operation::Start, 0, Some(node)));

        // The reason, if any, to take the resource through a stop and a start (AC4.4).
        let restart = match (spread, route, condition) {
            (Spread::MigrationAbandoned, ..) => Some(Cause::UnfinishedMigration),
            (Spread::Multiple(MultipleActive::StopStart | MultipleActive::StopUnexpected), ..) => {
                Some(Cause::MultiplyActive)
            }
            (_, Some(_), _) => Some(Cause::Move),
            (_, None, Condition::Broken) => Some(Cause::Failure),
            (_, None, Condition::Blocked) => Some(Cause::Blocked),
            (_, None, Condition::Degraded) => None,
            (_, None, Condition::Sound) => earlier_start.and_then(|start| table[start].cause),
        };
        // Without such a reason the steps of a restart stay optional, so that an ordering can still require them (AC4.6).
        let parts = parts(goal.role, goal.next_role);
        let steps = std::array::from_fn(|column| {
            let (part, phase) = (parts[column]?, Phase::LIFE_CYCLE[column]);
            let cause = match (part, phase) {
                (Part::Change, Phase::Demote | Phase::Stop) => restart.or(Some(Cause::RoleChange)),
                (Part::Change, Phase::Start | Phase::Promote) => Some(Cause::RoleChange),
                (Part::Cycle, Phase::Start | Phase::Promote) if goal.blocked => return None,
                (Part::Cycle, Phase::Promote) if condition == Condition::Degraded => {
                    restart.or(Some(Cause::Failure))
                }
                (Part::Cycle, _) => restart,
            };
            Some(Step { phase, part, cause })
        });
        let spares =
            spread == Spread::Multiple(MultipleActive::StopUnexpected) && goal.next_role > Role::Stopped;
        Course {
            spread,
            stays_on,
            steps,
            spared: goal.node.filter(|_| spares),
            migration: migration.filter(|_| spread != Spread::MigrationAbandoned),
        }
    }
}
