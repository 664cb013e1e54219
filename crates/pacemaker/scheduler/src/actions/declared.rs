//! Orderings that name actions which may not exist yet (OR2.1), and those that live migration adds to them (MG4).

use super::{Action, ActionIdx, ActionTable, Actions, Detail, Inputs, Marks, Operation};
use crate::ResourceIdx;
use crate::constraints::ordering::Side;

/// One end of a declared ordering.
#[derive(Debug, Clone, Copy)]
pub(crate) enum End {
    Action(ActionIdx),
    /// The resource's non-recurring actions with this operation, on all nodes.
    All(ResourceIdx, Operation),
}

impl End {
    pub fn key(self, table: &ActionTable) -> Option<(ResourceIdx, Operation)> {
        match self {
            End::Action(id) => Some((table[id].resource?, table[id].operation)),
            End::All(resource, operation) => Some((resource, operation)),
        }
    }

    /// The actions that fit, oldest first.
    pub fn actions(self, table: &ActionTable) -> impl Iterator<Item = ActionIdx> {
        let (mut one, mut all) = match self {
            End::Action(id) => (Some(id), None),
            End::All(resource, operation) => (None, Some(table.matching(resource, operation))),
        };
        std::iter::from_fn(move || one.take().or_else(|| all.as_mut()?.next()))
    }
}

impl From<ActionIdx> for End {
    fn from(id: ActionIdx) -> End {
        End::Action(id)
    }
}

impl From<(ResourceIdx, Operation)> for End {
    fn from((resource, operation): (ResourceIdx, Operation)) -> End {
        End::All(resource, operation)
    }
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Declared {
    pub first: End,
    pub then: End,
    pub marks: Marks,
}

pub(super) fn declare(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    first: impl Into<End>,
    then: impl Into<End>,
    marks: Marks,
) {
    let (first, then) = (first.into(), then.into());
    plan.declared.push(Declared { first, then, marks });
    if let (Some(first), Some(then)) = (first.key(&plan.table), then.key(&plan.table))
        && first.0 != then.0
    {
        order_migration(inputs, plan, first, then);
    }
}

/// Extends an ordering to the steps of a live migration, which would otherwise bypass it (MG4.1).
fn order_migration(
    inputs: Inputs<'_>,
    plan: &mut Actions,
    (a, first): (ResourceIdx, Operation),
    (b, then): (ResourceIdx, Operation),
) {
    use Operation::{Demote, MigrateFrom, MigrateTo, Promote, Start, Stop};

    let allows_migration = |resource| inputs.state.resource_state(resource).allow_migrate;
    if !allows_migration(b) || inputs.contains(a, b) || inputs.contains(b, a) {
        return;
    }
    let mut add = |first, then, marks| {
        plan.declared.push(Declared { first: End::All(a, first), then: End::All(b, then), marks });
    };
    let first_may_migrate = matches!(first, Start | Stop) && allows_migration(a);
    let marks = Marks::PLAIN | Marks::UNLESS_MIGRATING.when(first_may_migrate);
    match (first, then) {
        (Start | Promote, Start) => {
            if first_may_migrate {
                add(MigrateFrom, MigrateTo, Marks::PLAIN);
            }
            add(first, MigrateTo, marks);
        }
        (Stop | Demote, Stop) => {
            add(first, MigrateTo, marks);
            if plan.goals[b].partial_migration.is_some() {
                add(first, MigrateFrom, marks);
            }
        }
        _ => {}
    }
}

/// Declares the orderings of the constraints, and requests their thresholds.
pub(super) fn from_constraints(inputs: Inputs<'_>, plan: &mut Actions) {
    let orderings = &inputs.constraints.orderings;
    let mut thresholds = Vec::new();
    for threshold in &orderings.thresholds {
        let id = plan.table.add(Action::pseudo(None, Operation::Threshold));
        plan.table.set_detail(id, Detail::Threshold { name: threshold.name.clone(), votes: threshold.votes });
        thresholds.push(id);
    }
    for ordering in &orderings.list {
        let [first, then] = [&ordering.first, &ordering.then].map(|side| match side {
            Side::Resource(resource, task) => End::All(*resource, plan.table.operations.intern(task)),
            Side::Threshold(index) => End::Action(thresholds[*index]),
        });
        declare(inputs, plan, first, then, ordering.marks);
    }
}
