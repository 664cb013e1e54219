//! Effective action flags. A primitive's action has its own; a collective resource's action combines those of its children.

use base::Task;
use cib_model::text::parse_op_key;

use crate::cluster::Cluster;
use crate::model::*;

const ALL: ActionFlags = ActionFlags::OPTIONAL.union(ActionFlags::RUNNABLE).union(ActionFlags::PSEUDO);

/// A task that no action has.
const NO_ACTION: &str = "no_action";

/// Maps a collective resource's task to its children's. For example, a primitive has no "stopped", only "stop".
fn part_task(task: &Task, primitive: bool) -> Task {
    match task {
        Task::Stopped if primitive => Task::Stop,
        Task::Running if primitive => Task::Start,
        Task::Promoted if primitive => Task::Promote,
        Task::Demoted if primitive => Task::Demote,
        task if super::is_known_task(task) => task.clone(),
        _ => NO_ACTION.into(),
    }
}

impl Cluster {
    /// Flags of an action, as seen from a node.
    pub(crate) fn action_flags(&mut self, action: ActIx, node: Option<NodeIx>) -> ActionFlags {
        let Some(rsc) = self.actions[action].rsc else { return self.actions[action].flags };
        if self.rscs[rsc].variant == Variant::Primitive {
            return self.actions[action].flags;
        }
        if let Some(known) = self.known_flags(action, node) {
            return known;
        }
        self.parts_seen += self.rscs[rsc].children.len() as u64;
        let flags = self.collect_flags(action, rsc, node);
        self.remember_flags(action, node, flags);
        flags
    }

    fn collect_flags(&mut self, action: ActIx, rsc: RscIx, node: Option<NodeIx>) -> ActionFlags {
        match self.rscs[rsc].variant {
            Variant::Primitive => self.actions[action].flags,
            Variant::Group => self.group_flags(action, rsc, node),
            Variant::Clone => {
                let children = self.rscs[rsc].children.clone();
                self.collective_flags(action, rsc, &children, node)
            }
            Variant::Bundle => self.bundle_flags(action, rsc, node),
        }
    }

    fn bundle_flags(&mut self, action: ActIx, bundle: RscIx, node: Option<NodeIx>) -> ActionFlags {
        if let Some(child) = self.bundle_of(bundle).and_then(|b| b.child) {
            let of_child = match &self.actions[action].task {
                Task::Notify
                | Task::Notified
                | Task::Promote
                | Task::Promoted
                | Task::Demote
                | Task::Demoted => true,
                task => !super::is_known_task(task),
            };
            if of_child {
                let children = self.rscs[child].children.clone();
                return self.collective_flags(action, bundle, &children, node);
            }
        }
        let containers = self.containers(bundle);
        self.collective_flags(action, bundle, &containers, node)
    }

    fn group_flags(&mut self, action: ActIx, group: RscIx, node: Option<NodeIx>) -> ActionFlags {
        let mut flags = ALL;
        let task = self.actions[action].task.clone();
        for member in self.rscs[group].children.clone() {
            let primitive = self.rscs[member].variant == Variant::Primitive;
            let part = part_task(&task, primitive);
            match self.first_action(member, &part, node) {
                Some(own) => {
                    let own_flags = self.action_flags(own, node);
                    if flags.contains(ActionFlags::OPTIONAL) && !own_flags.contains(ActionFlags::OPTIONAL) {
                        flags.remove(ActionFlags::OPTIONAL);
                        self.clear_flag(action, ActionFlags::OPTIONAL);
                    }
                    if part != task
                        && flags.contains(ActionFlags::RUNNABLE)
                        && !own_flags.contains(ActionFlags::RUNNABLE)
                    {
                        flags.remove(ActionFlags::RUNNABLE);
                        self.clear_flag(action, ActionFlags::RUNNABLE);
                    }
                }
                None if part != Task::Stop && part != Task::Demote => flags.remove(ActionFlags::RUNNABLE),
                None => {}
            }
        }
        flags
    }

    /// Task of the instances' actions that a collective's action stands for.
    pub(super) fn instance_task(&self, action: ActIx) -> Task {
        let a = &self.actions[action];
        let first = a.rsc.and_then(|r| self.rscs[r].children.first().copied());
        let primitive = first.is_some_and(|c| self.rscs[c].variant == Variant::Primitive);
        let mut task = a.task.clone();
        if matches!(task, Task::Notify | Task::Notified) {
            let part = parse_op_key(&a.key).and_then(|(_, task, _)| task.split_once("_notify_"));
            match part {
                Some((_, of)) => task = of.into(),
                None => return NO_ACTION.into(),
            }
        }
        part_task(&task, primitive)
    }

    fn collective_flags(
        &mut self,
        action: ActIx,
        rsc: RscIx,
        instances: &[RscIx],
        node: Option<NodeIx>,
    ) -> ActionFlags {
        debug_assert_eq!(self.actions[action].rsc, Some(rsc));
        let task = self.instance_task(action);
        let (mut flags, mut any_runnable) = (ALL, false);
        for instance in instances {
            let on = node.filter(|_| self.rscs[*instance].variant == Variant::Primitive);
            let Some(own) = self.first_action(*instance, &task, on) else { continue };
            let own_flags = self.action_flags(own, node);
            if flags.contains(ActionFlags::OPTIONAL) && !own_flags.contains(ActionFlags::OPTIONAL) {
                flags.remove(ActionFlags::OPTIONAL);
                self.clear_flag(action, ActionFlags::OPTIONAL);
            }
            any_runnable |= own_flags.contains(ActionFlags::RUNNABLE);
        }
        if !any_runnable {
            flags.remove(ActionFlags::RUNNABLE);
            if node.is_none() {
                self.clear_flag(action, ActionFlags::RUNNABLE);
            }
        }
        flags
    }
}
