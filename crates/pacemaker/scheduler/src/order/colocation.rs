//! Finds what must run with a resource that cannot start or be promoted (PG5).

use std::collections::HashSet;

use crate::actions::{ActionIdx, Actions, Inputs, Operation};
use crate::{ResourceIdx, Role};

/// The top-level resources that have been found stuck, by operation.
#[derive(Default)]
pub(super) struct StuckResources(HashSet<(ResourceIdx, Operation)>);

impl StuckResources {
    /// The actions to block because `unrunnable` leaves its top-level resource stuck. Each resource is reported once.
    pub fn dependent_actions(
        &mut self,
        inputs: Inputs<'_>,
        plan: &Actions,
        unrunnable: ActionIdx,
    ) -> Vec<ActionIdx> {
        let mut blocked = Vec::new();
        let action = &plan.table[unrunnable];
        let (operation @ (Operation::Start | Operation::Promote), Some(resource)) =
            (action.operation, action.resource)
        else {
            return blocked;
        };
        let primary = inputs.top(resource);
        let is_stuck = |child: &ResourceIdx| {
            plan.table.newest(*child, operation).is_some_and(|id| !plan.table[id].is_runnable())
        };
        if self.0.contains(&(primary, operation)) || !inputs.children(primary).iter().all(is_stuck) {
            return blocked;
        }
        self.0.insert((primary, operation));
        for colocation in inputs.mandatory_dependents(primary) {
            if operation == Operation::Promote && colocation.primary_role != Some(Role::Promoted) {
                continue;
            }
            let is_promotion = colocation.dependent_role == Some(Role::Promoted);
            let affected = if is_promotion { Operation::Promote } else { Operation::Start };
            for part in plan.goals.subtree(inputs, colocation.dependent) {
                blocked.extend(plan.table.matching(part, affected).rev());
            }
        }
        blocked
    }
}
