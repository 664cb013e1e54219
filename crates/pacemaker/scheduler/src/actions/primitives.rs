//! Turns the course of a primitive into actions (AC4.7 to AC4.11, MG2).

use super::Operation::{Demote, MigrateFrom, MigrateTo, Monitor, Promote, Start, Stop};
use super::course::{Course, Part, Spread, Step};
use super::declared::declare;
use super::request::{Key, request, request_key};
use super::{
    ActionIdx, Actions, Blocker, Cause, Detail, Flags, Inputs, Marks, Operation, Phase, Remark,
    fence_requests, recurring,
};
use crate::config::{MultipleActive, QuorumPolicy};
use crate::observed::Migration;
use crate::{NodeIdx, ResourceIdx, Role};

/// Requests a primitive's actions in the order of AC4.11.
pub(super) fn request_for(inputs: Inputs<'_>, plan: &mut Actions, id: ResourceIdx) {
    let (options, goal) = (inputs.options(), &mut plan.goals[id]);
    // Without quorum this policy lets an instance run on, but the other partition may promote its own (AC2.2).
    if !options.has_quorum && options.no_quorum_policy == QuorumPolicy::Demote && goal.role > Role::Started {
        goal.next_role = goal.next_role.min(Role::Unpromoted);
    }
    let course = Course::of(inputs, plan, id);
    match course.spread {
        Spread::Single | Spread::MigrationContinues => {}
        Spread::MigrationAbandoned => plan.goals[id].partial_migration = None,
        Spread::Multiple(policy) => {
            let (name, count) = (&inputs.resource(id).id, inputs.active_nodes(id).len());
            plan.messages.error(format!("Resource {name} might be active on {count} nodes"));
            plan.goals[id].stops_unexpected = policy == MultipleActive::StopUnexpected;
        }
    }

    let mut primitive = Primitive { inputs, plan, id };
    for &source in inputs.state.resource_state(id).dangling_sources.iter().rev() {
        primitive.request(Stop, source, Some(Cause::UnfinishedMigration));
    }
    let is_pending = primitive.plan.goals[id].has_pending_start;
    if is_pending || course.stays_on.is_some() {
        let start = primitive.optional_start();
        if is_pending {
            primitive.plan.table[start].flags |= Flags::KEPT;
        }
    }
    for step in course.steps.into_iter().flatten() {
        primitive.step(step, course.spared);
    }
    recurring::request_for(inputs, primitive.plan, id);
    if let Some(migration) = course.migration {
        primitive.migrate(migration);
    }
}

struct Primitive<'a> {
    inputs: Inputs<'a>,
    plan: &'a mut Actions,
    id: ResourceIdx,
}

impl Primitive<'_> {
    fn request(&mut self, operation: Operation, node: NodeIdx, cause: Option<Cause>) -> ActionIdx {
        request(self.inputs, self.plan, self.id, operation, node, cause)
    }

    /// A start on the assigned node, or without a node.
    fn optional_start(&mut self) -> ActionIdx {
        let (key, node) =
            (Key { resource: self.id, operation: Start, interval_ms: 0 }, self.plan.goals[self.id].node);
        request_key(self.inputs, self.plan, key, node, None)
    }

    /// Requests one phase: downwards on the nodes where the resource is active, upwards on the assigned node (AC4.7 and AC4.8).
    fn step(&mut self, Step { phase, part, cause }: Step, spared: Option<NodeIdx>) {
        let keeps_running = spared.is_some() && part == Part::Cycle;
        let active = self.inputs.active_nodes(self.id);
        let last = spared.filter(|node| !keeps_running && active.contains(node));
        let nodes = active.iter().copied().filter(|node| Some(*node) != spared).chain(last);
        let mut raising = None;
        match (phase, self.plan.goals[self.id].node) {
            (Phase::Demote, _) => nodes.for_each(|node| _ = self.request(Demote, node, cause)),
            (Phase::Stop, _) => {
                nodes.for_each(|node| self.stop(node, cause, spared.is_some_and(|spared| spared != node)))
            }
            (Phase::Start, Some(node)) => raising = Some(self.start(node, cause)),
            (Phase::Start, None) => raising = Some(self.optional_start()),
            (Phase::Promote, Some(node)) => raising = self.promote(node, cause),
            (Phase::Promote, None) => {}
        }
        if let Some(action) = raising.filter(|_| keeps_running) {
            self.plan.table[action].flags |= Flags::PSEUDO;
        }
    }

    fn stop(&mut self, node: NodeIdx, cause: Option<Cause>, is_unexpected: bool) {
        let goal = self.plan.goals[self.id];
        // The copy on the target of a continuing migration is the one that is to survive (MG3.1).
        if goal.partial_migration.is_some_and(|migration| migration.target == node) {
            return;
        }
        let id = self.request(Stop, node, cause);
        let stop = &mut self.plan.table[id];
        if goal.node.is_none() {
            stop.remark = Some(Remark::NodeAvailability);
        } else if is_unexpected {
            stop.remark = Some(Remark::MultiplyActive);
        }
        if !goal.managed {
            stop.block(Blocker::Unmanaged);
        }
        fence_requests::unfence_after(self.inputs, self.plan, id);
    }

    fn start(&mut self, node: NodeIdx, cause: Option<Cause>) -> ActionIdx {
        let start = self.request(Start, node, None);
        fence_requests::unfence_before(self.inputs, self.plan, start, Marks::TRIGGER);
        if let Some(cause) = cause.filter(|_| self.plan.table[start].is_runnable()) {
            self.plan.table[start].require(cause);
        }
        start
    }

    fn promote(&mut self, node: NodeIdx, cause: Option<Cause>) -> Option<ActionIdx> {
        let table = &mut self.plan.table;
        let Some(blocked_start) = table.on(self.id, Start, node).filter(|start| !table[*start].is_runnable())
        else {
            return Some(self.request(Promote, node, cause));
        };
        if let Some(promote) = table.on(self.id, Promote, node) {
            table[promote].block(Blocker::Ordering(blocked_start));
        }
        None
    }

    /// Adds the two halves of a live migration. The stop and the start remain as the fallback (MG2).
    fn migrate(&mut self, Migration { source, target }: Migration) {
        let id = self.id;
        let start = self.request(Start, target, None);
        let stop = self.request(Stop, source, None);
        self.plan.table[start].flags |= Flags::MIGRATING | Flags::PSEUDO;
        self.plan.table[stop].flags |= Flags::MIGRATING;
        let handover = Marks::PLAIN | Marks::HANDOVER;
        let is_half_done = self.plan.goals[id].partial_migration.is_some();
        let (mut previous, mut marks) = (Monitor, Marks::PLAIN);
        for (operation, node) in
            [(MigrateTo, source), (MigrateFrom, target)].into_iter().skip(usize::from(is_half_done))
        {
            let half = self.request(operation, node, None);
            self.plan.table[half].flags |= Flags::MIGRATING;
            self.plan.table.set_detail(half, Detail::Migration { source, target });
            declare(self.inputs, self.plan, (id, previous), (id, operation), marks);
            (previous, marks) = (operation, handover);
        }
        declare(self.inputs, self.plan, (id, MigrateFrom), (id, Stop), handover);
        declare(self.inputs, self.plan, (id, MigrateFrom), (id, Start), handover | Marks::FALLBACK);
    }
}
