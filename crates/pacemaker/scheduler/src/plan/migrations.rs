//! Selects the moves that are performed as live migrations.

use base::Task;
use cib_model::fast_hash::FastMap;

use super::causes::restart_cause;
use super::{Cause, Outline};
use crate::config::Requires;
use crate::observed::Migration;
use crate::{ClusterState, ResourceIdx, Role};

pub(super) type Migrations = FastMap<ResourceIdx, Migration>;

/// The migrations that are possible unless a prerequisite is interrupted.
pub(super) fn possible(state: &ClusterState, outline: &Outline) -> Migrations {
    state.config.resources.indices().filter_map(|index| Some((index, of(state, outline, index)?))).collect()
}

/// The migration of a healthy primitive between two nodes that can both take part.
fn of(state: &ClusterState, outline: &Outline, primitive: ResourceIdx) -> Option<Migration> {
    let own = state.resource_state(primitive);
    let is_starting = own.pending.as_ref().is_some_and(|pending| pending.task == Task::Start);
    if !own.allow_migrate
        || !state.is_controlled(primitive)
        || own.failed
        || own.role == Role::Promoted
        || is_starting
        || state.activity(primitive).any(|presence| presence.has_other_agent)
        || !own.remnants.is_empty()
    {
        return None;
    }

    let goal = outline.goals[primitive]?;
    let migration = match (restart_cause(state, outline, primitive, goal)?, &own.active_on[..]) {
        // The target takes the resource over with the new parameters, so a changed definition needs no outage.
        (Cause::Move | Cause::DefinitionChange, &[source]) if source != goal.node => {
            Migration { source, target: goal.node }
        }
        (Cause::UnfinishedMigration | Cause::DefinitionChange, [_, _]) => {
            own.partial_migration.filter(|migration| migration.target == goal.node)?
        }
        _ => return None,
    };

    // An unfencing can invalidate the key with which the resource is running.
    let loses_access = state.resource(primitive).requires == Requires::Unfencing
        && outline.unfencing[migration.source].is_some();
    (outline.access[migration.source].is_usable() && !loses_access).then_some(migration)
}
