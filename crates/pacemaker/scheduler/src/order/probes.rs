//! What waits for a probe besides the start of its resource (PR3.2 to PR3.4).

use std::collections::BTreeSet;

use cib_model::fast_hash::FastMap;

use super::interleave::{Basis, Partners};
use super::parts;
use crate::ResourceIdx;
use crate::actions::{ActionIdx, Actions, Declared, Edge, Inputs, Kind, Marks, Operation};
use crate::ids::Idx;

pub(super) fn order(inputs: Inputs<'_>, plan: &mut Actions, declared: &[Declared]) {
    let mut restarts = None;
    for primitive in plan.goals.primitives(inputs) {
        for index in (0..plan.table.probes(primitive).len()).rev() {
            let probe = plan.table.probes(primitive)[index];
            gate_inactive_instances(inputs, plan, probe, primitive);
            let restarts = restarts.get_or_insert_with(|| RestartSearch::new(inputs, plan));
            for stop in restarts.stops_after(inputs, plan, probe, primitive) {
                plan.edges.add(probe, stop, Marks::PLAIN);
            }
        }
    }
    for ordering in declared {
        order_like_stop(inputs, plan, ordering);
    }
}

/// An instance may be running where it cannot be probed, so no further one starts (PR3.2).
fn gate_inactive_instances(inputs: Inputs<'_>, plan: &mut Actions, probe: ActionIdx, primitive: ResourceIdx) {
    if inputs.parent(primitive).is_none() || plan.table[probe].is_runnable() {
        return;
    }
    let clone = inputs.outermost(primitive);
    let Some(start) =
        plan.table.newest(clone, Operation::Start).filter(|_| inputs.kind(clone) == Kind::Clone)
    else {
        return;
    };
    if !plan.edges.outgoing(probe).any(|edge| edge.then == start && !edge.marks.contains(Marks::GATE)) {
        return;
    }
    for &instance in inputs.children(clone).iter().rev().filter(|instance| !inputs.is_active(**instance)) {
        for start in plan.table.matching(instance, Operation::Start) {
            plan.edges.add(probe, start, Marks::PLAIN | Marks::GATE);
        }
    }
}

/// Searches for the restarts that a probe may prove unnecessary (PR3.3).
struct RestartSearch {
    /// For each action, whether any restart can be reached from it. In a cluster that is starting, which is when most
    /// probes occur, none can, and each search ends at once.
    leads_to_restart: Vec<bool>,
    /// For each action, the number of the latest probe whose search has reached it.
    reached_by: Vec<u32>,
    partners: Partners,
    /// For the start of a group's member, the starts of those dependents of the group that are [`condemned`].
    beyond_group: FastMap<ActionIdx, Vec<ActionIdx>>,
}

impl RestartSearch {
    fn new(inputs: Inputs<'_>, plan: &Actions) -> RestartSearch {
        let count = plan.table.ids().len();
        let mut leads_to_restart = vec![false; count];
        let mut work: Vec<ActionIdx> =
            plan.table.ids().filter(|id| undoing(plan, *id).next().is_some()).collect();
        let beyond_group = if work.is_empty() { FastMap::default() } else { beyond_group(inputs, plan) };
        work.extend(beyond_group.keys());
        while let Some(action) = work.pop() {
            if !std::mem::replace(&mut leads_to_restart[action.index()], true) {
                for (_, edge) in plan.edges.incoming(action) {
                    if edge.marks.contains(Marks::TRIGGER) || descent(inputs, plan, edge).is_some() {
                        work.push(edge.first);
                    }
                }
            }
        }
        RestartSearch {
            leads_to_restart,
            reached_by: vec![0; count],
            partners: Partners::default(),
            beyond_group,
        }
    }

    fn stops_after(
        &mut self,
        inputs: Inputs<'_>,
        plan: &Actions,
        probe: ActionIdx,
        probed: ResourceIdx,
    ) -> Vec<ActionIdx> {
        let mut stops = Vec::new();
        let onward =
            |action| plan.edges.outgoing(action).filter(|edge| self.leads_to_restart[edge.then.index()]);
        let mut work: Vec<ActionIdx> = onward(probe).map(|edge| edge.then).collect();
        while let Some(action) = work.pop() {
            if std::mem::replace(&mut self.reached_by[action.index()], probe.number()) == probe.number() {
                continue;
            }
            if plan.table[action]
                .resource
                .is_some_and(|resource| resource != probed && inputs.is_primitive(resource))
            {
                stops.extend(undoing(plan, action));
            }
            work.extend(self.beyond_group.get(&action).into_iter().flatten());
            for edge in onward(action) {
                let enters = |(collective, part)| {
                    let is_paired =
                        inputs.has_instances(collective) && inputs.resource(collective).interleave;
                    inputs.parent(probed) != Some(collective)
                        && (!is_paired
                            || self.partners.find(inputs, plan, probed, collective, Basis::Assigned)
                                == Some(part))
                };
                if edge.marks.contains(Marks::TRIGGER) || descent(inputs, plan, edge).is_some_and(enters) {
                    work.push(edge.then);
                }
            }
        }
        stops
    }
}

fn beyond_group(inputs: Inputs<'_>, plan: &Actions) -> FastMap<ActionIdx, Vec<ActionIdx>> {
    let mut dependents: FastMap<ActionIdx, Vec<ActionIdx>> = FastMap::default();
    for then in condemned(inputs, plan) {
        for (_, edge) in plan.edges.incoming(then).filter(|(_, edge)| edge.marks.contains(Marks::TRIGGER)) {
            let first = &plan.table[edge.first];
            let Some(group) = first.resource.filter(|resource| inputs.kind(*resource) == Kind::Group) else {
                continue;
            };
            if first.operation != Operation::Start || descent(inputs, plan, edge).is_some() {
                continue;
            }
            for start in inputs
                .children(group)
                .iter()
                .flat_map(|member| plan.table.matching(*member, Operation::Start))
            {
                dependents.entry(start).or_default().push(then);
            }
        }
    }
    dependents
}

/// The actions that a colocation with a stuck resource is going to block (PG5), and those that they gate.
fn condemned(inputs: Inputs<'_>, plan: &Actions) -> BTreeSet<ActionIdx> {
    let mut work = Vec::new();
    for &primary in &inputs.state.config.top_level {
        for operation in [Operation::Start, Operation::Promote] {
            let arrivals = parts::arrivals(inputs, &plan.table, primary, operation);
            if arrivals.is_some_and(|arrivals| arrivals.iter().all(|id| !plan.table[*id].is_runnable())) {
                work.extend(parts::colocated(inputs, &plan.table, primary, operation));
            }
        }
    }
    work.retain(|id| plan.table[*id].is_runnable());

    let mut condemned = BTreeSet::new();
    while let Some(id) = work.pop() {
        if !condemned.insert(id) {
            continue;
        }
        work.extend(
            plan.edges.outgoing(id).filter(|edge| edge.marks.contains(Marks::GATE)).map(|edge| edge.then),
        );
        if let (Some(primary), Operation::Start) = (plan.table[id].resource, plan.table[id].operation)
            && inputs.parent(primary).is_none()
        {
            work.extend(parts::colocated(inputs, &plan.table, primary, Operation::Start));
        }
    }
    condemned
}

/// The real stops of a start's resource, or the real demotes of a promote's.
fn undoing(plan: &Actions, id: ActionIdx) -> impl Iterator<Item = ActionIdx> {
    let opposite = match plan.table[id].operation {
        Operation::Start => Some(Operation::Stop),
        Operation::Promote => Some(Operation::Demote),
        _ => None,
    };
    let key = plan.table[id].resource.zip(opposite).into_iter();
    key.flat_map(|(resource, opposite)| plan.table.matching(resource, opposite))
        .filter(|id| !plan.table[*id].is_pseudo())
}

/// The two resources of an edge that leads from a collective to a primitive or group directly within it.
fn descent(inputs: Inputs<'_>, plan: &Actions, edge: &Edge) -> Option<(ResourceIdx, ResourceIdx)> {
    let part = plan.table[edge.then].resource?;
    let collective = inputs.parent(part)?;
    (plan.table[edge.first].resource == Some(collective) && !inputs.has_instances(part))
        .then_some((collective, part))
}

/// What waits for a stop also waits for the probes, which may find another copy to stop (PR3.4).
fn order_like_stop(inputs: Inputs<'_>, plan: &mut Actions, ordering: &Declared) {
    let Some((primitive, Operation::Stop)) = ordering.first.key(&plan.table) else { return };
    if !inputs.is_primitive(primitive) || plan.table.probes(primitive).is_empty() {
        return;
    }
    let marks = if ordering.marks.intersects(Marks::CAPACITY | Marks::VACATE) {
        ordering.marks
    } else {
        Marks::PLAIN | (ordering.marks & (Marks::SAME_NODE | Marks::UNLESS_MIGRATING))
    };
    for id in ordering.then.actions(&plan.table) {
        let then = &plan.table[id];
        let stops_launcher = then.operation == Operation::Stop && then.resource == inputs.launcher(primitive);
        if then.resource == Some(primitive) || stops_launcher {
            return;
        }
        for &probe in plan.table.probes(primitive) {
            let is_local = plan.table[probe].node.map(|node| then.node == Some(node));
            let is_exempt = match then.operation {
                Operation::Unfence => is_local == Some(true),
                Operation::Shutdown => is_local == Some(false),
                _ => false,
            };
            // PG1.2 would only remove such an edge again.
            let is_void = marks.contains(Marks::SAME_NODE) && then.node.is_some() && is_local == Some(false);
            if !is_exempt && !is_void {
                plan.edges.add(probe, id, marks);
            }
        }
    }
}
