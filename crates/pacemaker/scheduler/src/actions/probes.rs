//! Probes, which detect where resources are already running.

use std::cmp::Ordering as Cmp;

use base::Task;
use cib_model::text::{Str, op_key};

use crate::cluster::Cluster;
use crate::model::*;

/// Expected exit status of probes.
const NOT_RUNNING: i32 = 7;
const PROMOTED: i32 = 8;

impl Cluster {
    pub(crate) fn schedule_probes(&mut self) {
        self.make_room_for_probes();
        for node in self.node_order.clone() {
            if !self.nodes[node].online {
                if self.is_failed_remote(node) {
                    self.fence_node(node, "the connection is unrecoverable", false);
                }
                continue;
            }
            if self.nodes[node].unclean || !self.nodes[node].is(NodeFlags::PROBES_ALLOWED) {
                continue;
            }
            for rsc in self.top.clone() {
                self.create_probe(rsc, node);
            }
        }
    }

    /// Reserves capacity for the probes up front, because these are the longest lists and growing them would copy them
    /// repeatedly.
    fn make_room_for_probes(&mut self) {
        let online = self.nodes.iter().filter(|n| n.online).count();
        let mut all = 0;
        for rsc in self.rscs.iter_mut().filter(|r| r.variant == Variant::Primitive && r.parent.is_none()) {
            let unknown = online.saturating_sub(rsc.probed.iter().filter(|known| **known).count());
            rsc.actions.reserve(unknown);
            all += unknown;
        }
        self.actions.reserve(all);
    }

    fn create_probe(&mut self, rsc: RscIx, node: NodeIx) -> bool {
        match self.rscs[rsc].variant {
            Variant::Primitive | Variant::Group => self.probe_rsc(rsc, node),
            Variant::Clone => self.probe_clone(rsc, node),
            Variant::Bundle => self.probe_bundle(rsc, node),
        }
    }

    fn probe_rsc(&mut self, rsc: RscIx, node: NodeIx) -> bool {
        if !self.config.probe_resources {
            return false;
        }
        let r = &self.rscs[rsc];
        if self.nodes[node].is_remote
            && (r.any(ResourceFlags::FENCE_DEVICE | ResourceFlags::REMOTE_CONNECTION)
                || (self.is_guest(node) && self.contained_guest(rsc).is_some()))
        {
            return false;
        }
        if !r.children.is_empty() {
            let mut any = false;
            for child in r.children.clone() {
                any |= self.create_probe(child, node);
            }
            return any;
        }
        if (r.launcher.is_some() && !r.is(ResourceFlags::REMOTE_CONNECTION))
            || r.is(ResourceFlags::REMOVED)
            || r.probed_on(node)
        {
            return false;
        }
        let top = self.uber_parent(rsc);
        let allowed = slot(&r.allowed, node).copied();
        let exclusive =
            r.is(ResourceFlags::EXCLUSIVE_PROBES) || self.rscs[top].is(ResourceFlags::EXCLUSIVE_PROBES);
        if exclusive && allowed.is_none_or(|a| a.probe != ProbeMode::Exclusive) {
            return false;
        }
        if allowed.unwrap_or(self.nodes[node].base).probe == ProbeMode::Never {
            return false;
        }
        if let Some(guest) = self.guest_launcher(node)
            && !self.guest_probeable(node, guest, top)
        {
            return false;
        }
        self.add_probe(rsc, node, top);
        true
    }

    /// Whether a guest node's launcher stays up, so that resources on the node can be probed.
    fn guest_probeable(&mut self, node: NodeIx, guest: RscIx, top: RscIx) -> bool {
        let start = op_key(&self.rscs[top].id, &Task::Start, 0);
        let g = &self.rscs[guest];
        if g.role == Role::Stopped {
            if g.assigned.is_some_and(|n| !g.probed_on(n)) {
                let probe = op_key(&g.id, &Task::Monitor, 0);
                self.new_ordering(
                    (Some(guest), Some(probe), None),
                    (Some(top), Some(start), None),
                    OrderFlags::ORDERED,
                );
            }
            return false;
        }
        let n = &self.nodes[node];
        let moves = g.role > Role::Stopped && g.assigned.is_some_and(|n| !g.active_nodes.contains(&n));
        if n.is(NodeFlags::REMOTE_RESET)
            || n.unclean
            || g.is(ResourceFlags::FAILED)
            || g.next_role == Role::Stopped
            || moves
        {
            let stop = op_key(&g.id, &Task::Stop, 0);
            self.new_ordering(
                (Some(guest), Some(stop), None),
                (Some(top), Some(start), None),
                OrderFlags::ORDERED,
            );
            return false;
        }
        true
    }

    fn add_probe(&mut self, rsc: RscIx, node: NodeIx, top: RscIx) {
        let r = &self.rscs[rsc];
        let known = r.action_index.operations.iter().find(|op| op.probe).map(|op| op.key.clone());
        let key = known.unwrap_or_else(|| op_key(&r.id, &Task::Monitor, 0));
        let probe = self.custom_action(Some(rsc), key, Task::Monitor, Some(node), false);
        self.actions[probe].flags.remove(ActionFlags::OPTIONAL);
        self.order_vs_unfencing(rsc, node, probe, OrderFlags::ORDERED);
        if !self.rscs[rsc].active_nodes.contains(&node) {
            self.expect_result(probe, NOT_RUNNING);
        } else if self.rscs[rsc].role == Role::Promoted {
            self.expect_result(probe, PROMOTED);
        }
        let top = if self.is_clone(top) { top } else { rsc };
        let mut flags = OrderFlags::ORDERED;
        if !self.actions[probe].is(ActionFlags::RUNNABLE) && self.rscs[top].active_nodes.is_empty() {
            flags |= OrderFlags::UNRUNNABLE_FIRST_BLOCKS;
        }
        let next = ActIx::from(usize::from(probe) + 1);
        match self.orderings.last_mut() {
            Some(Ordering::Probes { end, flags: same, .. }) if *end == probe && *same == flags => *end = next,
            _ => self.orderings.push(Ordering::Probes { first: probe, end: next, flags }),
        }
    }

    fn probed_anywhere_in(&self, rsc: RscIx, node: NodeIx) -> bool {
        let r = &self.rscs[rsc];
        if r.children.is_empty() {
            return r.probed_on(node);
        }
        r.children.iter().any(|c| self.probed_anywhere_in(*c, node))
    }

    fn probe_clone(&mut self, clone: RscIx, node: NodeIx) -> bool {
        if self.rscs[clone].is(ResourceFlags::EXCLUSIVE_PROBES) {
            let allowed = slot(&self.rscs[clone].allowed, node);
            if allowed.is_none_or(|a| a.probe != ProbeMode::Exclusive) {
                if let Some(cell) = slot_mut(self.row_mut(clone), node) {
                    cell.present = false;
                    let old = cell.score;
                    self.note_change(clone, node, &Str::lit("resource-discovery=never"), Some(old), None);
                }
                return false;
            }
        }
        self.sort_children_by_number(clone);
        let children = self.rscs[clone].children.clone();
        if self.rscs[clone].is(ResourceFlags::UNIQUE) {
            let mut any = false;
            for child in children {
                any |= self.create_probe(child, node);
            }
            return any;
        }
        let probed = children.iter().copied().find(|c| self.probed_anywhere_in(*c, node));
        let assigned =
            || children.iter().copied().find(|c| self.place(*c, PlaceFlags::ASSIGNED) == Some(node));
        match probed.or_else(assigned).or(children.first().copied()) {
            Some(child) => self.create_probe(child, node),
            None => false,
        }
    }

    pub(crate) fn sort_children_by_number(&mut self, rsc: RscIx) {
        // This runs once per node, so the instances are usually sorted already.
        if self.rscs[rsc].children.iter().map(|c| self.instance_number(*c)).is_sorted() {
            return;
        }
        let mut children = std::mem::take(&mut self.rscs[rsc].children);
        cib_model::text::merge_sort(&mut children, &mut |a, b| self.compare_numbers(a, b));
        self.rscs[rsc].children = children;
    }

    /// Orders instances by the number at the end of their id.
    pub(crate) fn compare_numbers(&self, a: RscIx, b: RscIx) -> Cmp {
        self.instance_number(a).cmp(&self.instance_number(b))
    }

    fn instance_number(&self, rsc: RscIx) -> i64 {
        let id = &self.rscs[rsc].id;
        let at = id.rfind(':').or_else(|| id.rfind('-'));
        at.and_then(|at| cib_model::text::parse_int(id.get(at + 1..)?)).unwrap_or(0)
    }

    fn probe_bundle(&mut self, bundle: RscIx, node: NodeIx) -> bool {
        let replicas = self.replicas(bundle);
        let single = self.max_per_node(bundle) == 1;
        let mut any = false;
        for replica in &replicas {
            if let Some(ip) = replica.ip {
                any |= self.create_probe(ip, node);
            }
            if let Some(child) = replica.child.filter(|_| replica.node == Some(node)) {
                any |= self.create_probe(child, node);
            }
            if self.create_probe(replica.container, node) {
                any = true;
                // These orderings apply to the probes on all nodes.
                let key = op_key(&self.rscs[replica.container].id, &Task::Monitor, 0);
                if single && self.find_actions(replica.container, &key, None).len() == 1 {
                    self.order_replicas_after_probe(&replicas, replica.container);
                }
            }
            if let Some(remote) = replica.remote
                && self.create_probe(remote, node)
            {
                let key = op_key(&self.rscs[remote].id, &Task::Monitor, 0);
                if let Some(probe) = self.first_action_by_key(remote, &key, Some(node)) {
                    any = true;
                    let start = op_key(&self.rscs[replica.container].id, &Task::Start, 0);
                    self.new_ordering(
                        (Some(replica.container), Some(start), None),
                        (Some(remote), None, Some(probe)),
                        OrderFlags::NESTED_REMOTE_PROBE,
                    );
                }
            }
        }
        any
    }

    fn order_replicas_after_probe(&mut self, replicas: &[Replica], probed: RscIx) {
        for other in replicas.iter().map(|r| r.container).filter(|c| *c != probed) {
            let probe = op_key(&self.rscs[probed].id, &Task::Monitor, 0);
            let start = op_key(&self.rscs[other].id, &Task::Start, 0);
            self.new_ordering(
                (Some(probed), Some(probe), None),
                (Some(other), Some(start), None),
                OrderFlags::ORDERED | OrderFlags::IF_ON_SAME_NODE,
            );
        }
    }

    // Orderings implied by probes

    pub(crate) fn order_probes(&mut self) {
        let leads = self.lead_to_restarts();
        for rsc in self.top.clone() {
            self.order_probes_of(rsc, &leads);
        }
        self.order_probes_before_stops();
    }

    /// Marks the actions that a restart depends on, directly or indirectly. Traversing the orderings from any other action
    /// would find nothing. (The traversals never follow the orderings that they add.)
    fn lead_to_restarts(&self) -> Vec<bool> {
        let restarts = |action: &ActIx| {
            let a = &self.actions[*action];
            let ends = match &a.task {
                Task::Start => "stop",
                Task::Promote => "demote",
                _ => return false,
            };
            let rsc = a.rsc.filter(|r| self.rscs[*r].variant == Variant::Primitive);
            rsc.is_some_and(|r| {
                let others = self.rscs[r].action_index.others.iter();
                others.map(|o| &self.actions[*o]).any(|o| !o.is(ActionFlags::PSEUDO) && o.key.contains(ends))
            })
        };
        let mut leads = vec![false; self.actions.len()];
        let mut queue: Vec<ActIx> = self.actions.indices().filter(restarts).collect();
        while let Some(then) = queue.pop() {
            match leads.get_mut(usize::from(then)) {
                Some(cell) if !*cell => *cell = true,
                _ => continue,
            }
            let chained = self.actions[then].rsc;
            // An ordering without flags may have been disabled on this side only.
            let followed = |input: &&Related| {
                input.flags == OrderFlags::empty()
                    || input.flags.contains(OrderFlags::FIRST_IMPLIES_THEN)
                    || (chained.is_some()
                        && self.actions[input.action]
                            .rsc
                            .is_some_and(|r| self.rscs[r].variant >= Variant::Group))
            };
            queue.extend(self.actions[then].before.iter().filter(followed).map(|input| input.action));
        }
        leads
    }

    fn order_probes_of(&mut self, rsc: RscIx, leads: &[bool]) {
        if self.rscs[rsc].variant != Variant::Primitive {
            for child in self.rscs[rsc].children.clone() {
                self.order_probes_of(child, leads);
            }
            return;
        }
        for probe in self.rsc_actions(rsc, None, &Task::Monitor, false) {
            let mut at = self.actions[probe].after.len();
            while at > 0 {
                at -= 1;
                let Some(then) = self.actions[probe].after.get(at).copied() else { continue };
                self.start_orderings_for_probe(probe, then);
                let mut marked = Vec::new();
                self.restart_orderings_for_probe(probe, then.action, leads, &mut marked);
                for action in marked {
                    self.actions[action].flags.remove(ActionFlags::DETECT_LOOP);
                }
            }
        }
    }

    fn start_orderings_for_probe(&mut self, probe: ActIx, after: Related) {
        let Some(after_rsc) = self.actions[after.action].rsc else { return };
        let Some(probe_rsc) = self.actions[probe].rsc else { return };
        if self.rscs[after_rsc].variant <= Variant::Group
            || self.actions[probe].is(ActionFlags::RUNNABLE)
            || after.flags.contains(OrderFlags::UNRUNNABLE_FIRST_BLOCKS)
            || self.top_of(probe_rsc, false) != after_rsc
            || self.actions[after.action].task != Task::Start
        {
            return;
        }
        for at in (0..self.actions[after.action].after.len()).rev() {
            let Some(then) = self.actions[after.action].after.get(at).copied() else { continue };
            let Some(rsc) = self.actions[then.action].rsc else { continue };
            if self.rscs[rsc].active_nodes.is_empty()
                && self.top_of(rsc, false) == after_rsc
                && self.actions[then.action].task == Task::Start
            {
                self.order_actions(
                    probe,
                    then.action,
                    OrderFlags::ORDERED | OrderFlags::UNRUNNABLE_FIRST_BLOCKS,
                );
            }
        }
    }

    fn restart_orderings_for_probe(
        &mut self,
        probe: ActIx,
        after: ActIx,
        leads: &[bool],
        marked: &mut Vec<ActIx>,
    ) {
        if leads.get(usize::from(after)) == Some(&false) {
            return;
        }
        let Some(probe_rsc) = self.actions[probe].rsc else { return };
        if self.rscs[probe_rsc].variant != Variant::Primitive
            || self.actions[probe].task != Task::Monitor
            || self.actions[after].is(ActionFlags::DETECT_LOOP)
        {
            return;
        }
        self.actions[after].flags |= ActionFlags::DETECT_LOOP;
        marked.push(after);
        let after_rsc = self.actions[after].rsc;
        if let Some(rsc) =
            after_rsc.filter(|r| self.rscs[*r].variant == Variant::Primitive && *r != probe_rsc)
        {
            let then = match &self.actions[after].task {
                Task::Start => self.rsc_actions(rsc, None, &Task::Stop, false),
                Task::Promote => self.rsc_actions(rsc, None, &Task::Demote, false),
                _ => Vec::new(),
            };
            for then in then {
                if !self.actions[then].is(ActionFlags::PSEUDO) {
                    self.order_actions(probe, then, OrderFlags::ORDERED);
                }
            }
        }
        let collective = after_rsc.filter(|r| self.rscs[*r].variant > Variant::Group);
        let interleave = collective.is_some_and(|r| self.meta_true(r, "interleave"));
        let compatible = match collective.filter(|_| interleave) {
            Some(rsc) => self.compatible_instance(probe_rsc, rsc, Role::Unknown, false, None),
            None => None,
        };
        for at in (0..self.actions[after].after.len()).rev() {
            let Some(then) = self.actions[after].after.get(at).copied() else { continue };
            if !then.flags.contains(OrderFlags::FIRST_IMPLIES_THEN) {
                let (Some(rsc), Some(chained)) = (after_rsc, self.actions[then.action].rsc) else { continue };
                if self.rscs[rsc].variant < Variant::Group
                    || self.rscs[probe_rsc].parent == Some(rsc)
                    || self.rscs[chained].variant > Variant::Group
                    || self.rscs[chained].parent != Some(rsc)
                    || (collective.is_some() && interleave && compatible != Some(chained))
                {
                    continue;
                }
            }
            self.restart_orderings_for_probe(probe, then.action, leads, marked);
        }
    }

    fn order_probes_before_stops(&mut self) {
        let orderings = std::mem::take(&mut self.orderings);
        for ordering in &orderings {
            let Ordering::Ends(order) = ordering else { continue };
            let Some(first_rsc) = order.first_rsc.filter(|r| Some(*r) != order.then_rsc) else { continue };
            if order.flags == OrderFlags::empty()
                || (order.first.is_none() && order.first_task.is_none())
                || (order.then.is_none() && order.then_task.is_none())
            {
                continue;
            }
            let is_stop = |action: Option<ActIx>, task: &Option<Str>| match action {
                Some(action) => self.actions[action].task == Task::Stop,
                None => task.as_ref().is_some_and(|t| t.ends_with("_stop_0")),
            };
            if !is_stop(order.first, &order.first_task) {
                continue;
            }
            if order.then_rsc.is_some()
                && self.rscs[first_rsc].launcher == order.then_rsc
                && is_stop(order.then, &order.then_task)
            {
                continue;
            }
            let mut flags = OrderFlags::ORDERED;
            flags |= order.flags & (OrderFlags::IF_FIRST_UNMIGRATABLE | OrderFlags::IF_ON_SAME_NODE);
            if order.flags == OrderFlags::IF_REQUIRED_ON_SAME_NODE
                || order.flags == OrderFlags::IF_ON_SAME_NODE_OR_TARGET
            {
                flags = order.flags;
            }
            let probes = self.rsc_actions(first_rsc, None, &Task::Monitor, false);
            if probes.is_empty() {
                continue;
            }
            let thens = match (order.then, order.then_rsc, &order.then_task) {
                (Some(then), ..) => vec![then],
                (None, Some(rsc), Some(task)) => self.find_actions(rsc, task, None),
                _ => Vec::new(),
            };
            for probe in probes {
                for then in &thens {
                    if self.probe_needed_before(probe, *then) {
                        self.order_actions(probe, *then, flags);
                    }
                }
            }
        }
        self.orderings = orderings;
    }

    fn probe_needed_before(&self, probe: ActIx, then: ActIx) -> bool {
        let (p, t) = (&self.actions[probe], &self.actions[then]);
        if t.task == Task::Fence
            && p.node.is_some()
            && p.node == t.node
            && t.meta.get("stonith_action").is_some_and(|op| op.eq_ignore_ascii_case("on"))
        {
            return false;
        }
        !(t.task == Task::Shutdown && p.node.is_some() && t.node.is_some() && p.node != t.node)
    }
}
