//! Live migration.

use base::Task;
use cib_model::text::{Str, op_key, parse_op_key};

use crate::cluster::Cluster;
use crate::model::*;

impl Cluster {
    pub(crate) fn can_migrate(&self, rsc: RscIx, current: Option<NodeIx>) -> bool {
        let r = &self.rscs[rsc];
        let clean = |node: Option<NodeIx>| node.is_some_and(|n| !self.nodes[n].unclean);
        r.is(ResourceFlags::MIGRATABLE | ResourceFlags::MANAGED)
            && !r.any(ResourceFlags::FAILED | ResourceFlags::START_PENDING)
            && clean(current)
            && clean(r.assigned)
    }

    fn order_own(&mut self, rsc: RscIx, first: &Task, then: &Task, flags: OrderFlags) {
        let id = self.rscs[rsc].id.clone();
        self.new_ordering(
            (Some(rsc), Some(op_key(&id, first, 0)), None),
            (Some(rsc), Some(op_key(&id, then, 0)), None),
            flags,
        );
    }

    pub(crate) fn create_migration(&mut self, rsc: RscIx, current: NodeIx) {
        let (assigned, partial) = (self.rscs[rsc].assigned, self.rscs[rsc].partial_target.is_some());
        let start = self.start_action(rsc, assigned, true);
        let stop = self.stop_action(rsc, Some(current), true);
        let id = self.rscs[rsc].id.clone();
        let to = (!partial).then(|| {
            self.custom_action(
                Some(rsc),
                op_key(&id, &Task::MigrateTo, 0),
                Task::MigrateTo,
                Some(current),
                true,
            )
        });
        let from = self.custom_action(
            Some(rsc),
            op_key(&id, &Task::MigrateFrom, 0),
            Task::MigrateFrom,
            assigned,
            true,
        );
        self.actions[start].flags |= ActionFlags::MIGRATABLE | ActionFlags::PSEUDO;
        self.actions[stop].flags |= ActionFlags::MIGRATABLE;
        self.actions[from].flags |= ActionFlags::MIGRATABLE;
        let needs = self.actions[start].needs;
        const BLOCKS: OrderFlags = OrderFlags::ORDERED.union(OrderFlags::UNMIGRATABLE_THEN_BLOCKS);
        match to {
            Some(to) => {
                self.actions[to].flags |= ActionFlags::MIGRATABLE;
                self.actions[to].op_mut().needs = needs;
                self.order_own(rsc, &Task::Monitor, &Task::MigrateTo, OrderFlags::ORDERED);
                self.order_own(rsc, &Task::MigrateTo, &Task::MigrateFrom, BLOCKS);
            }
            None => {
                self.actions[from].op_mut().needs = needs;
                self.order_own(rsc, &Task::Monitor, &Task::MigrateFrom, OrderFlags::ORDERED);
            }
        }
        self.order_own(rsc, &Task::MigrateFrom, &Task::Stop, BLOCKS);
        self.order_own(rsc, &Task::MigrateFrom, &Task::Start, BLOCKS | OrderFlags::FIRST_ELSE_THEN);
        let source = self.nodes[current].name.clone();
        let target = assigned.map(|n| self.nodes[n].name.clone()).unwrap_or_default();
        for action in to.into_iter().chain([from]) {
            let meta = &mut self.actions[action].op_mut().meta;
            meta.set(Str::lit("migrate_source"), source.clone());
            meta.set(Str::lit("migrate_target"), target.clone());
        }
        if let Some(to) = to.filter(|_| !self.rscs[rsc].is(ResourceFlags::REMOTE_CONNECTION)) {
            self.actions[to].op_mut().meta.set(Str::lit("record-pending"), Str::lit("true"));
        }
    }

    /// Given an ordering of starts or stops, adds the equivalent orderings for live migration.
    pub(crate) fn order_migration_equivalents(&mut self, order: &Ends) {
        let (Some(first), Some(then)) = (order.first_rsc, order.then_rsc) else { return };
        if first == then || self.is_parent(first, then) || self.is_parent(then, first) {
            return;
        }
        let first_migrates = self.rscs[first].is(ResourceFlags::MIGRATABLE);
        let then_migrates = self.rscs[then].is(ResourceFlags::MIGRATABLE);
        if !first_migrates && !then_migrates {
            return;
        }
        let task = |action: Option<ActIx>, key: &Option<Str>| match action {
            Some(action) => self.actions[action].task.clone(),
            None => key.as_deref().and_then(parse_op_key).map_or("", |(_, task, _)| task).into(),
        };
        let (first_task, then_task) =
            (task(order.first, &order.first_task), task(order.then, &order.then_task));
        let partial = self.rscs[then].partial_target.is_some();
        let unmigratable =
            if first_migrates { OrderFlags::IF_FIRST_UNMIGRATABLE } else { OrderFlags::empty() };
        let mut add = |a: &Task, b: &Task, flags: OrderFlags| {
            let keys = (op_key(&self.rscs[first].id, a, 0), op_key(&self.rscs[then].id, b, 0));
            self.new_ordering((Some(first), Some(keys.0), None), (Some(then), Some(keys.1), None), flags);
        };
        match (first_task, then_task) {
            (Task::Start, Task::Start) => {
                if first_migrates && then_migrates {
                    add(&Task::MigrateFrom, &Task::MigrateTo, OrderFlags::ORDERED);
                }
                if then_migrates {
                    add(&Task::Start, &Task::MigrateTo, OrderFlags::ORDERED | unmigratable);
                }
            }
            (Task::Stop, Task::Stop) if then_migrates => {
                add(&Task::Stop, &Task::MigrateTo, OrderFlags::ORDERED | unmigratable);
                if partial {
                    add(&Task::Stop, &Task::MigrateFrom, OrderFlags::ORDERED | unmigratable);
                }
            }
            (Task::Promote, Task::Start) if then_migrates => {
                add(&Task::Promote, &Task::MigrateTo, OrderFlags::ORDERED)
            }
            (Task::Demote, Task::Stop) if then_migrates => {
                add(&Task::Demote, &Task::MigrateTo, OrderFlags::ORDERED);
                if partial {
                    add(&Task::Demote, &Task::MigrateFrom, OrderFlags::ORDERED);
                }
            }
            _ => {}
        }
    }
}
