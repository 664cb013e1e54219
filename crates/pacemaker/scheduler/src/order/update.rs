//! Propagates action flags along orderings until nothing changes.

use base::Task;
use cib_model::text::{Str, notify_key, op_key, parse_op_key};

use crate::cluster::Cluster;
use crate::model::*;

bitflags::bitflags! {
/// Which ends of an ordering an update has changed.
#[derive(Clone, Copy, PartialEq, Eq)]
struct Changed: u8 {
        const FIRST = 1;
        const THEN = 2;
    }
}

/// An ordering being processed by an update.
#[derive(Clone, Copy)]
struct Update {
    first: ActIx,
    then: ActIx,
    node: Option<NodeIx>,
    flags: ActionFlags,
    filter: ActionFlags,
    kind: OrderFlags,
}

impl Update {
    /// Whether no primitive's or group's action could change, whatever its flags.
    fn is_idle(&self) -> bool {
        match self.kind {
            OrderFlags::ORDERED | OrderFlags::MIN_RUNNABLE => true,
            OrderFlags::FIRST_IMPLIES_THEN => self.flags.contains(ActionFlags::OPTIONAL),
            OrderFlags::UNRUNNABLE_FIRST_BLOCKS => self.flags.contains(ActionFlags::RUNNABLE),
            _ => false,
        }
    }
}

impl Cluster {
    fn flags_for_ordering(&mut self, action: ActIx, node: Option<NodeIx>) -> ActionFlags {
        let Some(rsc) = self.actions[action].rsc else { return self.actions[action].flags };
        let flags = self.action_flags(action, None);
        if node.is_none() || !self.is_clone(rsc) {
            return flags;
        }
        self.action_flags(action, node) | (flags & ActionFlags::RUNNABLE)
    }

    /// Maps a collective resource's action to the pseudo-action that marks its completion on all nodes.
    fn action_for_ordering(&self, action: ActIx) -> ActIx {
        let a = &self.actions[action];
        let Some(rsc) = a.rsc.filter(|r| self.rscs[*r].variant >= Variant::Group) else { return action };
        let key = self.key_for_ordering(&a.key, rsc);
        self.first_action_by_key(rsc, &key, None).unwrap_or(action)
    }

    fn key_for_ordering(&self, key: &Str, rsc: RscIx) -> Str {
        if key.contains("notify") {
            return key.clone();
        }
        let Some((id, task, 0)) = parse_op_key(key) else { return key.clone() };
        let task = Task::from(task);
        let done = match task {
            Task::Stop => Task::Stopped,
            Task::Start => Task::Running,
            Task::Promote => Task::Promoted,
            Task::Demote => Task::Demoted,
            Task::Stopped | Task::Running | Task::Promoted | Task::Demoted => task,
            _ => return key.clone(),
        };
        if self.rscs[rsc].is(ResourceFlags::NOTIFY) && (self.is_clone(rsc) || self.is_bundled(rsc)) {
            notify_key(id, "confirmed-post", done.as_str())
        } else {
            op_key(id, done, 0)
        }
    }

    /// Applies all orderings that precede an action, then updates every action affected by the changes.
    pub(crate) fn update_action(&mut self, then: ActIx) {
        if self.is_settled(then) {
            return;
        }
        let changes = self.changes();
        self.update_inputs(then);
        self.note_settled(then, changes);
    }

    fn update_inputs(&mut self, then: ActIx) {
        let last_flags = self.actions[then].flags;
        let wants_some = self.actions[then].required_runnable_before > 0;
        if wants_some {
            self.actions[then].op_mut().runnable_before = 0;
            self.actions[then].flags.remove(ActionFlags::RUNNABLE);
        }
        let mut result = Changed::empty();
        for at in (0..self.actions[then].before.len()).rev() {
            self.update_from(then, at, &mut result);
        }
        if wants_some {
            if self.actions[then].flags == last_flags {
                result.remove(Changed::THEN);
            } else {
                result |= Changed::THEN;
            }
        }
        if result.contains(Changed::THEN) {
            if last_flags.contains(ActionFlags::RUNNABLE) && !self.actions[then].is(ActionFlags::RUNNABLE) {
                self.block_colocation_dependents(then);
            }
            self.update_action(then);
            for at in (0..self.actions[then].after.len()).rev() {
                if let Some(after) = self.actions[then].after.get(at).copied() {
                    self.update_action(after.action);
                }
            }
        }
    }

    fn set_input_flags(&mut self, then: ActIx, at: usize, flags: OrderFlags) {
        if let Some(input) = self.actions[then].before.get_mut(at) {
            input.flags = flags;
        }
    }

    fn group_start_node(&self, action: ActIx) -> Option<NodeIx> {
        let a = &self.actions[action];
        match a.rsc {
            Some(rsc) if self.is_group(Some(rsc)) && a.task == Task::Start => {
                self.place(rsc, PlaceFlags::ASSIGNED)
            }
            _ => a.node,
        }
    }

    fn update_from(&mut self, then: ActIx, at: usize, result: &mut Changed) {
        let Some(input) = self.actions[then].before.get(at).copied() else { return };
        let mut first = input.action;
        let (first_node, then_node) = (self.group_start_node(first), self.group_start_node(then));
        if input.flags.contains(OrderFlags::IF_ON_SAME_NODE)
            && first_node.is_some()
            && then_node.is_some()
            && first_node != then_node
        {
            self.set_input_flags(then, at, OrderFlags::empty());
            return;
        }
        *result &= !Changed::FIRST;
        let (first_rsc, then_rsc) = (self.actions[first].rsc, self.actions[then].rsc);
        if first_rsc.is_some()
            && input.flags.contains(OrderFlags::THEN_CANCELS_FIRST)
            && !self.actions[then].is(ActionFlags::OPTIONAL)
        {
            self.set_flag(first, ActionFlags::OPTIONAL);
            if let Some(rsc) = first_rsc.filter(|_| self.actions[first].task == Task::ReloadAgent) {
                self.rscs[rsc].flags.remove(ResourceFlags::RELOAD);
            }
        }
        if let (Some(a), Some(b)) = (first_rsc, then_rsc)
            && a != b
            && !self.is_parent(b, a)
        {
            first = self.action_for_ordering(first);
        }
        if first == input.action {
            let first_flags = self.flags_for_ordering(first, then_node);
            let then_flags = self.flags_for_ordering(then, first_node);
            *result |= self.update_for(then, at, first, first_flags, then_flags);
        } else if self.order_actions(first, then, input.flags) {
            *result |= Changed::THEN;
            self.set_input_flags(then, at, OrderFlags::empty());
        }
        if result.contains(Changed::FIRST) {
            for at in (0..self.actions[first].after.len()).rev() {
                if let Some(after) = self.actions[first].after.get(at).copied() {
                    self.update_action(after.action);
                }
            }
            self.update_action(first);
        }
    }

    fn clear_if(&mut self, action: ActIx, flag: ActionFlags, condition: bool, what: Changed) -> Changed {
        if condition && self.actions[action].is(flag) {
            self.actions[action].flags &= !flag;
            return what;
        }
        Changed::empty()
    }

    fn update_for(
        &mut self,
        then: ActIx,
        at: usize,
        first: ActIx,
        first_flags: ActionFlags,
        then_flags: ActionFlags,
    ) -> Changed {
        let Some(input) = self.actions[then].before.get(at).copied() else { return Changed::empty() };
        let mut kind = input.flags;
        let mut node = self.actions[then].node;
        let mut result = Changed::empty();
        let (first_rsc, then_rsc) = (self.actions[first].rsc, self.actions[then].rsc);
        if kind.contains(OrderFlags::FIRST_IMPLIES_SAME_NODE_THEN) {
            kind = (kind & !OrderFlags::FIRST_IMPLIES_SAME_NODE_THEN) | OrderFlags::FIRST_IMPLIES_THEN;
            self.set_input_flags(then, at, kind);
            node = self.actions[first].node;
        }
        let optional = first_flags & ActionFlags::OPTIONAL;
        let up = |flags: ActionFlags, filter: ActionFlags, kind: OrderFlags| Update {
            first,
            then,
            node,
            flags,
            filter,
            kind,
        };
        if kind.contains(OrderFlags::FIRST_IMPLIES_THEN) {
            result |= match then_rsc {
                Some(rsc) => {
                    self.dispatch(rsc, up(optional, ActionFlags::OPTIONAL, OrderFlags::FIRST_IMPLIES_THEN))
                }
                None => self.clear_if(then, ActionFlags::OPTIONAL, optional.is_empty(), Changed::THEN),
            };
        }
        if let Some(rsc) = then_rsc.filter(|_| kind.contains(OrderFlags::INTERMEDIATE_STOP)) {
            let filter = ActionFlags::OPTIONAL | ActionFlags::RUNNABLE;
            result |= self.dispatch(rsc, up(first_flags, filter, OrderFlags::INTERMEDIATE_STOP));
        }
        if kind.contains(OrderFlags::THEN_IMPLIES_FIRST) {
            result |= match first_rsc {
                Some(rsc) => {
                    self.dispatch(rsc, up(first_flags, ActionFlags::OPTIONAL, OrderFlags::THEN_IMPLIES_FIRST))
                }
                None => self.clear_if(first, ActionFlags::RUNNABLE, optional.is_empty(), Changed::FIRST),
            };
        }
        if let Some(rsc) = then_rsc.filter(|_| kind.contains(OrderFlags::PROMOTED_THEN_IMPLIES_FIRST)) {
            result |= self
                .dispatch(rsc, up(optional, ActionFlags::OPTIONAL, OrderFlags::PROMOTED_THEN_IMPLIES_FIRST));
        }
        if kind.contains(OrderFlags::MIN_RUNNABLE) {
            result |= self.update_min_runnable(
                then,
                first_flags,
                up(first_flags, ActionFlags::RUNNABLE, OrderFlags::MIN_RUNNABLE),
            );
        }
        if let Some(rsc) = then_rsc.filter(|_| kind.contains(OrderFlags::NESTED_REMOTE_PROBE)) {
            let active = first_rsc.is_some_and(|r| !self.rscs[r].active_nodes.is_empty());
            if !first_flags.contains(ActionFlags::RUNNABLE) && active {
                kind = OrderFlags::empty();
                self.set_input_flags(then, at, kind);
            } else {
                result |= self.dispatch(
                    rsc,
                    up(first_flags, ActionFlags::RUNNABLE, OrderFlags::UNRUNNABLE_FIRST_BLOCKS),
                );
            }
        }
        if kind.contains(OrderFlags::UNRUNNABLE_FIRST_BLOCKS) {
            result |= match then_rsc {
                Some(rsc) => self.dispatch(
                    rsc,
                    up(first_flags, ActionFlags::RUNNABLE, OrderFlags::UNRUNNABLE_FIRST_BLOCKS),
                ),
                None => self.clear_if(
                    then,
                    ActionFlags::RUNNABLE,
                    !first_flags.contains(ActionFlags::RUNNABLE),
                    Changed::THEN,
                ),
            };
        }
        if let Some(rsc) = then_rsc {
            for (flag, filter) in [
                (OrderFlags::UNMIGRATABLE_THEN_BLOCKS, ActionFlags::OPTIONAL),
                (OrderFlags::FIRST_ELSE_THEN, ActionFlags::OPTIONAL),
                (OrderFlags::ORDERED, ActionFlags::RUNNABLE),
                (OrderFlags::ASYMMETRIC, ActionFlags::RUNNABLE),
            ] {
                if kind.intersects(flag) {
                    result |= self.dispatch(rsc, up(first_flags, filter, flag));
                }
            }
        }
        self.update_graphed(first, then, kind, first_flags, then_flags);
        result | self.update_blocked_stop(first, then, kind)
    }

    fn update_min_runnable(&mut self, then: ActIx, first_flags: ActionFlags, update: Update) -> Changed {
        if let Some(rsc) = self.actions[then].rsc {
            return self.dispatch(rsc, update);
        }
        if !first_flags.contains(ActionFlags::RUNNABLE) {
            return Changed::empty();
        }
        let a = &mut self.actions[then];
        a.op_mut().runnable_before += 1;
        if a.runnable_before >= a.required_runnable_before && !a.is(ActionFlags::RUNNABLE) {
            a.flags |= ActionFlags::RUNNABLE;
            return Changed::THEN;
        }
        Changed::empty()
    }

    fn update_graphed(
        &mut self,
        first: ActIx,
        then: ActIx,
        kind: OrderFlags,
        first_flags: ActionFlags,
        then_flags: ActionFlags,
    ) {
        if self.actions[first].is(ActionFlags::RUNNABLE)
            && kind.contains(OrderFlags::FIRST_IMPLIES_THEN_GRAPHED)
            && !first_flags.contains(ActionFlags::OPTIONAL)
        {
            self.set_flag(then, ActionFlags::ALWAYS_IN_GRAPH);
        }
        if kind.contains(OrderFlags::THEN_IMPLIES_FIRST_GRAPHED)
            && !then_flags.contains(ActionFlags::OPTIONAL)
        {
            self.set_flag(first, ActionFlags::ALWAYS_IN_GRAPH);
        }
    }

    /// A blocked resource that cannot be stopped blocks what depends on its stop.
    fn update_blocked_stop(&mut self, first: ActIx, then: ActIx, kind: OrderFlags) -> Changed {
        const IMPLYING: OrderFlags = OrderFlags::FIRST_IMPLIES_THEN
            .union(OrderFlags::THEN_IMPLIES_FIRST)
            .union(OrderFlags::INTERMEDIATE_STOP);
        let a = &self.actions[first];
        let blocked = kind.intersects(IMPLYING)
            && a.rsc.is_some_and(|r| {
                !self.rscs[r].is(ResourceFlags::MANAGED) && self.rscs[r].is(ResourceFlags::BLOCKED)
            })
            && !a.is(ActionFlags::RUNNABLE)
            && a.task == Task::Stop;
        self.clear_if(then, ActionFlags::RUNNABLE, blocked, Changed::THEN)
    }

    fn dispatch(&mut self, rsc: RscIx, update: Update) -> Changed {
        match self.rscs[rsc].variant {
            Variant::Primitive => self.update_one(update),
            Variant::Group => self.update_group(update),
            Variant::Clone | Variant::Bundle => self.update_instances(update),
        }
    }

    fn clear_because(&mut self, action: ActIx, flag: ActionFlags, reason: ActIx) {
        if !self.actions[action].is(flag) {
            return;
        }
        self.actions[action].flags &= !flag;
        let because = &self.actions[reason];
        if self.actions[action].rsc == because.rsc {
            return;
        }
        if self.actions[action].reason().is_some() {
            return;
        }
        let (resource, task) = (because.rsc.map(|rsc| self.rscs[rsc].id.clone()), because.task.clone());
        let change = if flag == ActionFlags::MIGRATABLE { "unmigrateable" } else { "required" };
        let text = match resource {
            resource if flag == ActionFlags::RUNNABLE => ActionReason::Unrunnable { resource, task },
            Some(resource) => format!("{change} {resource} {task}").into(),
            None => format!("{change} {task}").into(),
        };
        self.set_reason(action, text, false);
    }

    fn update_one(&mut self, u: Update) -> Changed {
        let (first, then) = (u.first, u.then);
        let (first_before, then_before) = (self.actions[first].flags, self.actions[then].flags);
        let kind = u.kind;
        if kind.contains(OrderFlags::ASYMMETRIC) {
            self.update_asymmetric(first, then);
        }
        if kind.contains(OrderFlags::THEN_IMPLIES_FIRST) && !then_before.contains(ActionFlags::OPTIONAL) {
            if u.filter.contains(ActionFlags::OPTIONAL)
                && !u.flags.contains(ActionFlags::OPTIONAL)
                && first_before.contains(ActionFlags::OPTIONAL)
            {
                self.clear_because(first, ActionFlags::OPTIONAL, then);
            }
            if u.flags.contains(ActionFlags::MIGRATABLE) && !self.actions[then].is(ActionFlags::MIGRATABLE) {
                self.clear_because(first, ActionFlags::MIGRATABLE, then);
            }
        }
        let was_promoted = self.actions[then].rsc.is_some_and(|r| self.rscs[r].role == Role::Promoted);
        if kind.contains(OrderFlags::PROMOTED_THEN_IMPLIES_FIRST)
            && was_promoted
            && u.filter.contains(ActionFlags::OPTIONAL)
            && !self.actions[then].is(ActionFlags::OPTIONAL)
        {
            self.clear_because(first, ActionFlags::OPTIONAL, then);
            if self.actions[first].is(ActionFlags::MIGRATABLE)
                && !self.actions[then].is(ActionFlags::MIGRATABLE)
            {
                self.clear_because(first, ActionFlags::MIGRATABLE, then);
            }
        }
        if kind.contains(OrderFlags::UNMIGRATABLE_THEN_BLOCKS) && u.filter.contains(ActionFlags::OPTIONAL) {
            if !self.actions[then].is(ActionFlags::MIGRATABLE | ActionFlags::RUNNABLE) {
                self.clear_because(first, ActionFlags::RUNNABLE, then);
            }
            if !self.actions[then].is(ActionFlags::OPTIONAL) {
                self.clear_because(first, ActionFlags::OPTIONAL, then);
            }
        }
        if kind.contains(OrderFlags::FIRST_ELSE_THEN)
            && u.filter.contains(ActionFlags::OPTIONAL)
            && !self.actions[first].is(ActionFlags::RUNNABLE)
        {
            self.clear_because(then, ActionFlags::MIGRATABLE, first);
            self.clear_flag(then, ActionFlags::PSEUDO);
        }
        if kind.contains(OrderFlags::UNRUNNABLE_FIRST_BLOCKS)
            && u.filter.contains(ActionFlags::RUNNABLE)
            && self.actions[then].is(ActionFlags::RUNNABLE)
            && !u.flags.contains(ActionFlags::RUNNABLE)
        {
            self.clear_because(then, ActionFlags::RUNNABLE, first);
            self.clear_because(then, ActionFlags::MIGRATABLE, first);
        }
        if kind.contains(OrderFlags::FIRST_IMPLIES_THEN)
            && u.filter.contains(ActionFlags::OPTIONAL)
            && self.actions[then].is(ActionFlags::OPTIONAL)
            && !u.flags.contains(ActionFlags::OPTIONAL)
            && !self.actions[first].is(ActionFlags::MIGRATABLE)
        {
            self.clear_because(then, ActionFlags::OPTIONAL, first);
        }
        if kind.contains(OrderFlags::INTERMEDIATE_STOP) {
            self.update_restart(first, then, u.filter);
        }
        let mut result = Changed::empty();
        if self.actions[then].flags != then_before {
            result |= Changed::THEN;
            if self.actions[then].rsc.is_some_and(|r| self.rscs[r].parent.is_some()) {
                self.update_action(then);
            }
        }
        if self.actions[first].flags != first_before {
            result |= Changed::FIRST;
        }
        result
    }

    fn update_asymmetric(&mut self, first: ActIx, then: ActIx) {
        let Some(rsc) = self.actions[then].rsc.filter(|_| !self.actions[first].is(ActionFlags::RUNNABLE))
        else {
            return;
        };
        let a = &self.actions[then];
        if a.is(ActionFlags::OPTIONAL) {
            let role = self.role_of(rsc, true);
            if role == Role::Stopped && a.task == Task::Stop {
                return;
            }
            let only_here = matches!(self.rscs[rsc].active_nodes.as_slice(), [one] if Some(*one) == a.node);
            if role >= Role::Started && a.task == Task::Start && only_here {
                return;
            }
        }
        self.clear_because(then, ActionFlags::OPTIONAL, first);
        self.clear_because(then, ActionFlags::RUNNABLE, first);
    }

    fn update_restart(&mut self, first: ActIx, then: ActIx, filter: ActionFlags) {
        let t = &self.actions[then];
        let restart = filter.contains(ActionFlags::OPTIONAL) && !t.is(ActionFlags::OPTIONAL);
        let stop = filter.contains(ActionFlags::RUNNABLE)
            && !t.is(ActionFlags::RUNNABLE)
            && t.rsc.is_some_and(|r| self.rscs[r].is(ResourceFlags::MANAGED))
            && self.actions[first].rsc == t.rsc;
        if !restart && !stop {
            return;
        }
        if self.actions[first].is(ActionFlags::RUNNABLE) || !self.actions[then].is(ActionFlags::OPTIONAL) {
            self.clear_because(first, ActionFlags::OPTIONAL, then);
        }
        if !self.actions[then].is(ActionFlags::MIGRATABLE) {
            self.clear_because(first, ActionFlags::MIGRATABLE, then);
        }
        if !self.actions[first].any(ActionFlags::OPTIONAL | ActionFlags::RUNNABLE) {
            self.clear_because(then, ActionFlags::RUNNABLE, first);
        }
    }

    fn update_group(&mut self, u: Update) -> Changed {
        if u.is_idle() {
            return Changed::empty();
        }
        let mut result = self.update_one(u);
        let Some(group) = self.actions[u.then].rsc else { return result };
        self.parts_seen += self.rscs[group].children.len() as u64;
        let task = self.actions[u.then].task.clone();
        for member in self.rscs[group].children.clone() {
            if let Some(own) = self.first_action(member, &task, u.node) {
                result |= self.dispatch(member, Update { then: own, ..u });
            }
        }
        result
    }

    fn update_instances(&mut self, u: Update) -> Changed {
        let Some(rsc) = self.actions[u.then].rsc else { return Changed::empty() };
        if self.can_interleave_actions(u.first, u.then) {
            return self.update_interleaved(u, rsc);
        }
        if u.is_idle() {
            self.settle_instances(u.then, rsc, u.node);
            return Changed::empty();
        }
        let mut result = self.update_one(u);
        self.parts_seen += self.rscs[rsc].children.len() as u64;
        let task = self.actions[u.then].task.clone();
        for instance in self.instances(rsc) {
            let Some(own) = self.first_action(instance, &task, u.node) else { continue };
            if !self.action_flags(own, u.node).contains(ActionFlags::RUNNABLE) {
                continue;
            }
            let one = self.dispatch(instance, Update { then: own, ..u });
            result |= one;
            if one.contains(Changed::THEN) {
                for at in (0..self.actions[own].after.len()).rev() {
                    if let Some(after) = self.actions[own].after.get(at).copied() {
                        self.update_action(after.action);
                    }
                }
            }
        }
        result
    }

    fn can_interleave_actions(&self, first: ActIx, then: ActIx) -> bool {
        let (Some(a), Some(b)) = (self.actions[first].rsc, self.actions[then].rsc) else { return false };
        if a == b || self.rscs[a].variant < Variant::Clone || self.rscs[b].variant < Variant::Clone {
            return false;
        }
        let key = &self.actions[then].key;
        let down = key.ends_with("_stop_0") || key.ends_with("_demote_0");
        self.meta_true(if down { a } else { b }, "interleave")
    }

    fn update_interleaved(&mut self, u: Update, then_rsc: RscIx) -> Changed {
        let Some(first_rsc) = self.actions[u.first].rsc else { return Changed::empty() };
        let first_task = self.instance_task(u.first);
        let then_task = self.actions[u.then].task.clone();
        let key = &self.actions[u.first].key;
        let current = key.ends_with("_stopped_0") || key.ends_with("_demoted_0");
        let mut result = Changed::empty();
        for then_instance in self.instances(then_rsc) {
            let found = self.compatible_instance(then_instance, first_rsc, Role::Unknown, current, None);
            let Some(first_instance) = found else {
                let mandatory =
                    u.kind.intersects(OrderFlags::UNRUNNABLE_FIRST_BLOCKS | OrderFlags::FIRST_IMPLIES_THEN);
                if !current && mandatory && self.assign_to(then_instance, None, true, true) {
                    result |= Changed::THEN;
                }
                continue;
            };
            let Some(first) = self.instance_action(u.first, first_instance, &first_task, u.node, true) else {
                continue;
            };
            let Some(then) = self.instance_action(u.then, then_instance, &then_task, u.node, false) else {
                continue;
            };
            if self.order_actions(first, then, u.kind) {
                result |= Changed::FIRST | Changed::THEN;
            }
            let flags = self.action_flags(first, u.node);
            result |= self.dispatch(then_instance, Update { first, then, flags, ..u });
        }
        result
    }

    fn instance_action(
        &self,
        action: ActIx,
        instance: RscIx,
        task: &Task,
        node: Option<NodeIx>,
        for_first: bool,
    ) -> Option<ActIx> {
        let of = &self.actions[action].task;
        let inner = if for_first {
            !matches!(of, Task::Stop | Task::Stopped)
        } else {
            matches!(of, Task::Promote | Task::Promoted | Task::Demote | Task::Demoted)
        };
        match self.rsc_in_container(instance).filter(|_| inner) {
            Some(rsc) => self.first_action(rsc, task, None),
            None => self.first_action(instance, task, node),
        }
    }

    /// If a resource cannot start or be promoted, blocks the same action for its mandatory colocation dependents.
    pub(crate) fn block_colocation_dependents(&mut self, action: ActIx) {
        let a = &self.actions[action];
        let is_start = a.task == Task::Start;
        let Some(own) =
            a.rsc.filter(|_| !a.is(ActionFlags::RUNNABLE) && (is_start || a.task == Task::Promote))
        else {
            return;
        };
        let task = a.task.clone();
        let mut rsc = self.uber_parent(own);
        if let Some(parent) = self.rscs[rsc].parent {
            rsc = parent;
        }
        for child in &self.rscs[rsc].children {
            match self.first_action(*child, &task, None) {
                Some(action) if !self.actions[action].is(ActionFlags::RUNNABLE) => {}
                _ => return,
            }
        }
        for colocation in self.with_this_colocations(rsc) {
            let c = &self.colocations[colocation];
            if c.score < base::INFINITY || (!is_start && c.primary_role != Role::Promoted) {
                continue;
            }
            let task = if c.dependent_role == Role::Promoted { &Task::Promote } else { &Task::Start };
            let dependent = c.dependent;
            self.mark_blocked(dependent, task, own);
        }
    }

    fn mark_blocked(&mut self, rsc: RscIx, task: &Task, reason: RscIx) {
        let text = format!("colocation with {}", self.rscs[reason].id);
        for action in self.rscs[rsc].actions.clone().into_iter().rev() {
            if self.actions[action].is(ActionFlags::RUNNABLE) && &self.actions[action].task == task {
                self.actions[action].flags.remove(ActionFlags::RUNNABLE);
                self.set_reason(action, text.as_str(), false);
                self.block_colocation_dependents(action);
                self.update_action(action);
            }
        }
        for child in self.rscs[rsc].children.clone() {
            self.mark_blocked(child, task, reason);
        }
    }
}
