//! Implicit constraints: stop before start, group members in order, and so on.

use base::Task;
use cib_model::text::op_key;

use super::colocation::NewColocation;
use crate::cluster::{Cluster, Placement};
use crate::model::*;

/// Score for colocating a connection that may run on remote nodes with its container.
const NESTED_CONNECTION: i32 = 10_000;

impl Cluster {
    pub(super) fn primitive_constraints(&mut self, rsc: RscIx) {
        let r = &self.rscs[rsc];
        if !r.is(ResourceFlags::MANAGED) {
            return;
        }
        let unfencing = !r.is(ResourceFlags::FENCE_DEVICE)
            && self.config.enable_unfencing
            && r.is(ResourceFlags::NEEDS_UNFENCING);
        let utilization = !r.utilization.is_empty() && self.config.placement != Placement::Default;
        let launcher = r.launcher;
        self.order_rsc_actions(
            rsc,
            &Task::Stop,
            rsc,
            &Task::Start,
            OrderFlags::ORDERED | OrderFlags::FIRST_IMPLIES_THEN | OrderFlags::INTERMEDIATE_STOP,
        );
        if self.rscs[self.top_of(rsc, false)].is(ResourceFlags::PROMOTABLE)
            || self.rscs[rsc].role > Role::Unpromoted
        {
            self.order_rsc_actions(
                rsc,
                &Task::Demote,
                rsc,
                &Task::Stop,
                OrderFlags::PROMOTED_THEN_IMPLIES_FIRST,
            );
            self.order_rsc_actions(
                rsc,
                &Task::Start,
                rsc,
                &Task::Promote,
                OrderFlags::UNRUNNABLE_FIRST_BLOCKS,
            );
        }
        self.order_rsc_actions(
            rsc,
            &Task::LrmDelete,
            rsc,
            &Task::Monitor,
            OrderFlags::IF_ON_SAME_NODE | OrderFlags::THEN_CANCELS_FIRST,
        );
        // The list of allowed nodes is needed only for a few resources.
        let allowed = match unfencing || utilization || launcher.is_some() {
            true => self.row_by_name(&self.rscs[rsc].allowed),
            false => Vec::new(),
        };
        if unfencing {
            for node in &allowed {
                self.order_restart_vs_unfence(rsc, *node);
            }
        }
        if utilization {
            self.utilization_constraints(rsc, &allowed);
        }
        if let Some(launcher) = launcher {
            self.launcher_constraints(rsc, launcher, &allowed);
        }
        if self.rscs[rsc].any(ResourceFlags::REMOTE_CONNECTION | ResourceFlags::FENCE_DEVICE) {
            self.avoid_remote_nodes(rsc);
        }
    }

    fn avoid_remote_nodes(&mut self, rsc: RscIx) {
        for node in row_nodes(&self.rscs[rsc].allowed) {
            if self.nodes[node].remote.is_some() {
                self.set_score(rsc, node, -base::INFINITY, "never on remote nodes");
            }
        }
    }

    fn launcher_constraints(&mut self, rsc: RscIx, launcher: RscIx, allowed: &[NodeIx]) {
        let connection = self.rscs[rsc].is(ResourceFlags::REMOTE_CONNECTION);
        let nesting = self.rscs[rsc].is(ResourceFlags::REMOTE_NESTING_ALLOWED);
        let mut remote = None;
        if connection {
            if !nesting {
                self.avoid_remote_nodes(launcher);
            }
            self.order_rsc_actions(launcher, &Task::Monitor, rsc, &Task::Stop, OrderFlags::ORDERED);
        } else if self.rscs[launcher].is(ResourceFlags::REMOTE_CONNECTION) {
            remote = Some(launcher);
        } else {
            remote = self.contained_guest(launcher);
        }
        if let Some(remote) = remote {
            for node in allowed {
                if self.nodes[*node].remote != Some(remote) {
                    self.set_score(rsc, *node, -base::INFINITY, "inside its container only");
                }
            }
            return;
        }
        self.order_starts(
            launcher,
            rsc,
            OrderFlags::FIRST_IMPLIES_THEN | OrderFlags::UNRUNNABLE_FIRST_BLOCKS,
        );
        self.order_stops(rsc, launcher, OrderFlags::THEN_IMPLIES_FIRST);
        let score = if nesting { NESTED_CONNECTION } else { base::INFINITY };
        self.internal_colocation("#resource-with-container", score, rsc, launcher, true);
    }

    pub(crate) fn internal_colocation(
        &mut self,
        id: &str,
        score: i32,
        dependent: RscIx,
        primary: RscIx,
        influence: bool,
    ) {
        self.new_colocation(NewColocation {
            id,
            attribute: None,
            score,
            dependent,
            primary,
            dependent_role: None,
            primary_role: None,
            explicit: false,
            influence,
        });
    }

    fn utilization_constraints(&mut self, rsc: RscIx, allowed: &[NodeIx]) {
        let id = self.rscs[rsc].id.clone();
        let flags = OrderFlags::IF_ON_SAME_NODE_OR_TARGET;
        for node in self.rscs[rsc].active_nodes.clone() {
            let stopped = self.load_stopped(node);
            self.new_ordering(
                (Some(rsc), Some(op_key(&id, &Task::Stop, 0)), None),
                (None, None, Some(stopped)),
                flags,
            );
        }
        for node in allowed {
            let stopped = self.load_stopped(*node);
            for then in [Task::Start, Task::MigrateTo] {
                self.new_ordering(
                    (None, None, Some(stopped)),
                    (Some(rsc), Some(op_key(&id, then, 0)), None),
                    flags,
                );
            }
        }
    }

    fn load_stopped(&mut self, node: NodeIx) -> ActIx {
        let action = self.pseudo_op(format!("load_stopped_{}", self.nodes[node].name).into());
        if self.actions[action].node.is_none() {
            self.actions[action].node = Some(node);
            self.actions[action].flags.remove(ActionFlags::OPTIONAL);
        }
        action
    }

    pub(super) fn group_constraints(&mut self, group: RscIx) {
        self.order_rsc_actions(
            group,
            &Task::Stop,
            group,
            &Task::Stopped,
            OrderFlags::UNRUNNABLE_FIRST_BLOCKS,
        );
        self.order_rsc_actions(group, &Task::Stopped, group, &Task::Start, OrderFlags::ORDERED);
        self.order_rsc_actions(
            group,
            &Task::Start,
            group,
            &Task::Running,
            OrderFlags::UNRUNNABLE_FIRST_BLOCKS,
        );
        let promotable = self.rscs[self.top_of(group, false)].is(ResourceFlags::PROMOTABLE);
        let (mut previous, mut last_active) = (None, None);
        for member in self.rscs[group].children.clone() {
            self.internal_constraints_of(member);
            self.member_constraints(group, member, previous, last_active, promotable);
            if !self.rscs[member].active_nodes.is_empty() {
                last_active = Some(member);
            }
            previous = Some(member);
        }
    }

    fn member_constraints(
        &mut self,
        group: RscIx,
        member: RscIx,
        previous: Option<RscIx>,
        last_active: Option<RscIx>,
        promotable: bool,
    ) {
        const IMPLIED: OrderFlags = OrderFlags::FIRST_IMPLIES_THEN.union(OrderFlags::UNRUNNABLE_FIRST_BLOCKS);
        const UP: OrderFlags = IMPLIED.union(OrderFlags::FIRST_IMPLIES_THEN_GRAPHED);
        let data = self.rscs[group].group.clone().unwrap_or(GroupData { ordered: true, colocated: true });
        let mut down = OrderFlags::THEN_IMPLIES_FIRST_GRAPHED;
        let mut after_down = OrderFlags::FIRST_IMPLIES_THEN_GRAPHED;
        match previous {
            None if data.ordered => {
                down |= OrderFlags::ORDERED;
                after_down = OrderFlags::FIRST_IMPLIES_THEN;
            }
            Some(previous) if data.colocated => {
                let influence = self.rscs[member].is(ResourceFlags::CRITICAL);
                self.internal_colocation("#group-members", base::INFINITY, member, previous, influence);
            }
            _ => {}
        }
        if promotable {
            self.order_rsc_actions(group, &Task::Demote, member, &Task::Demote, down);
            self.order_rsc_actions(member, &Task::Demote, group, &Task::Demoted, after_down);
            self.order_rsc_actions(member, &Task::Promote, group, &Task::Promoted, UP);
            self.order_rsc_actions(
                group,
                &Task::Promote,
                member,
                &Task::Promote,
                OrderFlags::THEN_IMPLIES_FIRST_GRAPHED,
            );
        }
        self.order_stops(group, member, down);
        self.order_rsc_actions(member, &Task::Stop, group, &Task::Stopped, after_down);
        self.order_starts(group, member, OrderFlags::THEN_IMPLIES_FIRST_GRAPHED);
        self.order_rsc_actions(member, &Task::Start, group, &Task::Running, UP);
        match previous {
            _ if !data.ordered => {
                let flags = IMPLIED | OrderFlags::THEN_IMPLIES_FIRST_GRAPHED;
                self.order_starts(group, member, flags);
                if promotable {
                    self.order_rsc_actions(group, &Task::Promote, member, &Task::Promote, flags);
                }
            }
            None => {
                self.order_starts(group, member, OrderFlags::empty());
                if promotable {
                    self.order_rsc_actions(
                        group,
                        &Task::Promote,
                        member,
                        &Task::Promote,
                        OrderFlags::empty(),
                    );
                }
            }
            Some(previous) => self.member_after(member, previous, promotable),
        }
        let active = |rsc: RscIx| !self.rscs[rsc].active_nodes.is_empty();
        if let (Some(previous), Some(last)) = (previous, last_active)
            && data.ordered
            && active(member)
            && !active(previous)
        {
            self.order_stops(member, last, OrderFlags::ORDERED);
        }
    }

    fn member_after(&mut self, member: RscIx, previous: RscIx, promotable: bool) {
        const IMPLIED: OrderFlags = OrderFlags::FIRST_IMPLIES_THEN.union(OrderFlags::UNRUNNABLE_FIRST_BLOCKS);
        self.order_starts(previous, member, IMPLIED);
        self.order_stops(member, previous, OrderFlags::ORDERED | OrderFlags::INTERMEDIATE_STOP);
        if !self.rscs[member].active_nodes.is_empty() && self.rscs[previous].active_nodes.is_empty() {
            let flags = OrderFlags::THEN_IMPLIES_FIRST | OrderFlags::UNRUNNABLE_FIRST_BLOCKS;
            self.order_rsc_actions(member, &Task::Stop, previous, &Task::Start, flags);
        }
        if promotable {
            self.order_rsc_actions(previous, &Task::Promote, member, &Task::Promote, IMPLIED);
            self.order_rsc_actions(member, &Task::Demote, previous, &Task::Demote, OrderFlags::ORDERED);
        }
    }

    pub(super) fn clone_constraints(&mut self, clone: RscIx) {
        let promotable = self.rscs[clone].is(ResourceFlags::PROMOTABLE);
        self.order_rsc_actions(clone, &Task::Stopped, clone, &Task::Start, OrderFlags::ORDERED);
        self.order_rsc_actions(
            clone,
            &Task::Start,
            clone,
            &Task::Running,
            OrderFlags::UNRUNNABLE_FIRST_BLOCKS,
        );
        self.order_rsc_actions(
            clone,
            &Task::Stop,
            clone,
            &Task::Stopped,
            OrderFlags::UNRUNNABLE_FIRST_BLOCKS,
        );
        if promotable {
            self.order_rsc_actions(clone, &Task::Demoted, clone, &Task::Stop, OrderFlags::ORDERED);
            self.order_rsc_actions(
                clone,
                &Task::Running,
                clone,
                &Task::Promote,
                OrderFlags::UNRUNNABLE_FIRST_BLOCKS,
            );
        }
        let ordered = self.rscs[clone].clone.as_ref().is_some_and(|c| c.ordered);
        if ordered {
            self.sort_children_by_number(clone);
        }
        let children = self.rscs[clone].children.clone();
        for (at, child) in children.iter().enumerate() {
            self.internal_constraints_of(*child);
            self.order_starts(
                clone,
                *child,
                OrderFlags::UNRUNNABLE_FIRST_BLOCKS | OrderFlags::THEN_IMPLIES_FIRST_GRAPHED,
            );
            self.order_rsc_actions(
                *child,
                &Task::Start,
                clone,
                &Task::Running,
                OrderFlags::FIRST_IMPLIES_THEN_GRAPHED,
            );
            self.order_stops(clone, *child, OrderFlags::THEN_IMPLIES_FIRST_GRAPHED);
            self.order_rsc_actions(
                *child,
                &Task::Stop,
                clone,
                &Task::Stopped,
                OrderFlags::FIRST_IMPLIES_THEN_GRAPHED,
            );
            for later in children.iter().skip(at + 1).filter(|_| ordered) {
                self.order_starts(*child, *later, OrderFlags::ORDERED);
                self.order_stops(*later, *child, OrderFlags::ORDERED);
            }
        }
        if promotable {
            self.order_promotable_instances(clone, ordered);
        }
    }

    fn restart_orderings(&mut self, rsc: RscIx) {
        for (first, then) in [
            (&Task::Stopped, &Task::Start),
            (&Task::Stopped, &Task::Promote),
            (&Task::Demoted, &Task::Stop),
            (&Task::Demoted, &Task::Start),
            (&Task::Demoted, &Task::Promote),
            (&Task::Running, &Task::Promote),
            (&Task::Demote, &Task::Demoted),
        ] {
            self.order_rsc_actions(rsc, first, rsc, then, OrderFlags::ORDERED);
        }
    }

    fn order_promotable_instances(&mut self, clone: RscIx, ordered: bool) {
        self.restart_orderings(clone);
        let mut previous: Option<RscIx> = None;
        for child in self.rscs[clone].children.clone() {
            self.order_rsc_actions(child, &Task::Demote, child, &Task::Promote, OrderFlags::ORDERED);
            self.order_rsc_actions(clone, &Task::Promote, child, &Task::Promote, OrderFlags::ORDERED);
            self.order_rsc_actions(child, &Task::Promote, clone, &Task::Promoted, OrderFlags::ORDERED);
            if let Some(last) = previous.filter(|_| ordered) {
                self.order_rsc_actions(last, &Task::Promote, child, &Task::Promote, OrderFlags::ORDERED);
            }
            self.order_rsc_actions(
                clone,
                &Task::Demote,
                child,
                &Task::Demote,
                OrderFlags::THEN_IMPLIES_FIRST_GRAPHED,
            );
            self.order_rsc_actions(
                child,
                &Task::Demote,
                clone,
                &Task::Demoted,
                OrderFlags::FIRST_IMPLIES_THEN_GRAPHED,
            );
            if let Some(last) = previous.filter(|_| ordered) {
                self.order_rsc_actions(child, &Task::Demote, last, &Task::Demote, OrderFlags::ORDERED);
            }
            previous = Some(child);
        }
    }

    pub(super) fn bundle_constraints(&mut self, bundle: RscIx) {
        for replica in self.replicas(bundle) {
            self.replica_constraints(bundle, &replica);
        }
        let Some(child) = self.bundle_of(bundle).and_then(|b| b.child) else { return };
        const BEFORE: OrderFlags = OrderFlags::THEN_IMPLIES_FIRST_GRAPHED;
        const AFTER: OrderFlags = OrderFlags::FIRST_IMPLIES_THEN_GRAPHED;
        self.order_rsc_actions(bundle, &Task::Start, child, &Task::Start, BEFORE);
        self.order_rsc_actions(child, &Task::Running, bundle, &Task::Running, AFTER);
        self.order_rsc_actions(bundle, &Task::Stop, child, &Task::Stop, BEFORE);
        self.order_rsc_actions(child, &Task::Stopped, bundle, &Task::Stopped, AFTER);
        self.internal_constraints_of(child);
        if self.rscs[child].is(ResourceFlags::PROMOTABLE) {
            self.restart_orderings(bundle);
            self.order_rsc_actions(bundle, &Task::Demote, child, &Task::Demote, BEFORE);
            self.order_rsc_actions(child, &Task::Demoted, bundle, &Task::Demoted, AFTER);
            self.order_rsc_actions(bundle, &Task::Promote, child, &Task::Promote, BEFORE);
            self.order_rsc_actions(child, &Task::Promoted, bundle, &Task::Promoted, AFTER);
        }
    }

    fn replica_constraints(&mut self, bundle: RscIx, replica: &Replica) {
        let container = replica.container;
        self.internal_constraints_of(container);
        self.order_starts(
            bundle,
            container,
            OrderFlags::UNRUNNABLE_FIRST_BLOCKS | OrderFlags::THEN_IMPLIES_FIRST_GRAPHED,
        );
        if let Some(child) = replica.child {
            self.order_stops(bundle, child, OrderFlags::THEN_IMPLIES_FIRST_GRAPHED);
        }
        self.order_stops(bundle, container, OrderFlags::THEN_IMPLIES_FIRST_GRAPHED);
        self.order_rsc_actions(
            container,
            &Task::Start,
            bundle,
            &Task::Running,
            OrderFlags::FIRST_IMPLIES_THEN_GRAPHED,
        );
        self.order_rsc_actions(
            container,
            &Task::Stop,
            bundle,
            &Task::Stopped,
            OrderFlags::FIRST_IMPLIES_THEN_GRAPHED,
        );
        if let Some(ip) = replica.ip {
            self.internal_constraints_of(ip);
            self.order_starts(ip, container, OrderFlags::UNRUNNABLE_FIRST_BLOCKS | OrderFlags::GUEST_ALLOWED);
            self.order_stops(container, ip, OrderFlags::THEN_IMPLIES_FIRST | OrderFlags::GUEST_ALLOWED);
            self.internal_colocation("#ip-with-container", base::INFINITY, ip, container, true);
        }
        if let Some(remote) = replica.remote {
            self.internal_constraints_of(remote);
        }
    }
}
