//! The starts, stops, promotions, demotions and live migrations of a primitive (AC4, MG1 to MG3).

use super::Operation::{Demote, MigrateFrom, MigrateTo, Monitor, Promote, Start, Stop};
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
    // AC2.2
    if !options.has_quorum && options.no_quorum_policy == QuorumPolicy::Demote && goal.role > Role::Started {
        goal.next_role = goal.next_role.min(Role::Unpromoted);
    }
    let goal = *goal;
    let current = plan.goals.current_node(inputs, id);
    // AC4.2
    let route = current.zip(goal.node).map(|(source, target)| Migration { source, target });
    let route = route.filter(|route| route.source != route.target && goal.next_role >= Role::Started);

    let mut primitive = Primitive { inputs, plan, id };
    let mut migration = route.filter(|route| primitive.can_migrate(*route));
    for &source in inputs.state.resource_state(id).dangling_sources.iter().rev() {
        primitive.request(Stop, source, Some(Cause::UnfinishedMigration));
    }
    let mut restart = None;
    if goal.partial_migration.is_none() {
        restart = primitive.check_multiply_active();
    } else if migration != goal.partial_migration || inputs.active_nodes(id).len() != 2 {
        // MG3.2
        primitive.plan.goals[id].partial_migration = None;
        (migration, restart) = (None, Some(Cause::UnfinishedMigration));
    }
    if goal.has_pending_start {
        let key = Key { resource: id, operation: Start, interval_ms: 0 };
        let start = request_key(inputs, primitive.plan, key, goal.node, None);
        primitive.plan.table[start].flags |= Flags::KEPT;
    }
    let restart = restart.or(primitive.restart_cause(route.is_some()));
    let is_promoted_again = route.is_none() && goal.failed && !goal.must_stop;
    primitive.cycle(restart, is_promoted_again);
    for &phase in role_change(goal.role, goal.next_role) {
        primitive.phase(phase, Some(Cause::RoleChange), None);
    }
    recurring::request_for(inputs, primitive.plan, id);
    if let Some(migration) = migration {
        primitive.migrate(migration);
    }
}

/// AC4.6.
fn role_change(from: Role, to: Role) -> &'static [Phase] {
    use Phase::{Demote, Promote, Start, Stop};

    match (from, to) {
        (Role::Unknown | Role::Started | Role::Unpromoted, Role::Stopped) => &[Stop],
        (Role::Unknown, Role::Started | Role::Unpromoted) | (Role::Unpromoted, Role::Started) => {
            &[Stop, Start]
        }
        (Role::Unknown, Role::Promoted) => &[Stop, Start, Promote],
        (Role::Stopped, Role::Started | Role::Unpromoted) => &[Start],
        (Role::Stopped, Role::Promoted) => &[Start, Promote],
        (Role::Started | Role::Unpromoted, Role::Promoted) => &[Promote],
        (Role::Promoted, Role::Stopped) => &[Demote, Stop],
        (Role::Promoted, Role::Started) => &[Demote, Stop, Start],
        (Role::Promoted, Role::Unpromoted) => &[Demote],
        _ => &[],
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

    /// MG1.2.
    fn can_migrate(&self, Migration { source, target }: Migration) -> bool {
        let (goal, nodes) = (&self.plan.goals[self.id], &self.plan.goals.nodes);
        self.inputs.state.resource_state(self.id).allow_migrate
            && goal.managed
            && !(goal.failed || goal.has_pending_start || nodes[source].unclean || nodes[target].unclean)
    }

    /// AC4.3. Returns the cause of a restart, if the policy calls for one.
    fn check_multiply_active(&mut self) -> Option<Cause> {
        self.plan.goals.counted_nodes(self.inputs, self.id).nth(1)?;
        let resource = self.inputs.resource(self.id);
        let count = self.inputs.active_nodes(self.id).len();
        self.plan.messages.error(format!("Resource {} might be active on {count} nodes", resource.id));
        self.plan.goals[self.id].stops_unexpected =
            resource.multiple_active == MultipleActive::StopUnexpected;
        matches!(resource.multiple_active, MultipleActive::StopStart | MultipleActive::StopUnexpected)
            .then_some(Cause::MultiplyActive)
    }

    /// The other cases of AC4.4.
    fn restart_cause(&mut self, moves: bool) -> Option<Cause> {
        let goal = self.plan.goals[self.id];
        if moves {
            Some(Cause::Move)
        } else if goal.failed {
            goal.must_stop.then_some(Cause::Failure)
        } else if goal.blocked {
            Some(Cause::Blocked)
        } else if goal.role > Role::Started && self.inputs.is_active(self.id) {
            let start = self.request(Start, goal.node?, None);
            self.plan.table[start].cause
        } else {
            None
        }
    }

    /// AC4.5.
    fn cycle(&mut self, restart: Option<Cause>, is_promoted_again: bool) {
        let goal = self.plan.goals[self.id];
        let spared = goal.node.filter(|_| goal.stops_unexpected && goal.next_role > Role::Stopped);
        for &phase in role_change(goal.role, Role::Stopped) {
            self.phase(phase, restart, spared);
        }
        if !goal.blocked && goal.next_role >= goal.role {
            for &phase in role_change(Role::Stopped, goal.role) {
                let recovery = (phase == Phase::Promote && is_promoted_again).then_some(Cause::Failure);
                self.phase(phase, restart.or(recovery), spared);
            }
        }
    }

    /// AC4.7. The primitive keeps running on the `spared` node (AC4.8).
    fn phase(&mut self, phase: Phase, cause: Option<Cause>, spared: Option<NodeIdx>) {
        if phase.lowers_role() {
            for &node in self.inputs.active_nodes(self.id).iter().filter(|node| Some(**node) != spared) {
                if phase == Phase::Stop {
                    self.stop(node, cause, spared.is_some());
                } else {
                    self.request(Demote, node, cause);
                }
            }
        } else if let Some(node) = self.plan.goals[self.id].node {
            let action =
                if phase == Phase::Start { Some(self.start(node, cause)) } else { self.promote(node, cause) };
            if let Some(action) = action.filter(|_| spared.is_some()) {
                self.plan.table[action].flags |= Flags::PSEUDO;
            }
        } else if phase == Phase::Start {
            request_key(
                self.inputs,
                self.plan,
                Key { resource: self.id, operation: Start, interval_ms: 0 },
                None,
                None,
            );
        }
    }

    fn stop(&mut self, node: NodeIdx, cause: Option<Cause>, is_unexpected: bool) {
        let goal = self.plan.goals[self.id];
        // MG3.1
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

    /// MG2.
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
