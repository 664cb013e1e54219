//! Applies the orderings until nothing changes (PG1 to PG7).
//!
//! The work list is a stack of small steps, because the consequences of a change are followed before interrupted work
//! continues (PG7.2). Steps are therefore pushed in reverse. A step causes a further visit only if it has changed an action
//! or an edge. Such changes go one way only and there are finitely many, so the list runs empty even if edges form loops.

use super::colocation::StuckResources;
use super::effects::{self, Pair};
use super::interleave::{self, Basis, Partners};
use super::views::{View, Views, effective_node};
use crate::ResourceIdx;
use crate::actions::{
    self, ActionIdx, Actions, Blocker, Detail, Edge, EdgeIdx, Flags, Inputs, Kind, Marks, NotifyStep,
    Operation, Remark,
};

/// The marks that act on pairs of instances if an edge is interleaved (PG4.2).
const INTERLEAVED: Marks =
    Marks::TRIGGER.union(Marks::GATE).union(Marks::ONE_WAY).union(Marks::UNWIND).union(Marks::PLAIN);

#[derive(Debug, Clone, Copy)]
enum Step {
    /// Examines all edges into an action.
    Visit(ActionIdx),
    /// Visits everything that an action precedes.
    VisitSuccessors(ActionIdx),
    /// Examines this edge, and then the older ones into the same action.
    Examine(EdgeIdx),
    /// Applies those marks of an edge that are still `left`.
    Continue {
        edge: EdgeIdx,
        pair: Pair,
        then_required: bool,
        left: Marks,
    },
    /// Applies a mark to a member of a group (PG4.1).
    ApplyToMember(Pair, Marks),
    /// Applies a mark to an instance of a clone or bundle (PG4.1).
    ApplyToInstance(Pair, Marks),
    /// Visits the successors of an instance's action, if the visit has counted more than these changes by now.
    FollowInstance {
        action: ActionIdx,
        changes: u32,
    },
    /// Applies a mark of an interleaved edge to one instance and its partner (PG4.3).
    Interleave(Pair, Marks, ResourceIdx),
    /// Counts the first of the current edge as changed unless it still has this state.
    CompareFirst(ActionIdx, View, Flags),
    EndVisit,
    /// Blocks whatever must run with the resource of this action, if the action cannot run (PG5.1).
    CheckColocations(ActionIdx),
    /// PG5.2.
    BlockColocated {
        action: ActionIdx,
        primary: ActionIdx,
    },
}

/// A visit in progress.
#[derive(Debug)]
struct Visit {
    action: ActionIdx,
    was_runnable: bool,
    /// Changes to the action, its parts or its edges.
    changes: u32,
    /// The edge that is being examined has changed its first.
    first_changed: bool,
    votes: usize,
}

pub(super) struct Propagation<'a> {
    inputs: Inputs<'a>,
    work: Vec<Step>,
    /// The last one is current, and the others are interrupted.
    visits: Vec<Visit>,
    views: Views<'a>,
    partners: Partners,
    stuck: StuckResources,
}

impl<'a> Propagation<'a> {
    pub fn new(inputs: Inputs<'a>) -> Propagation<'a> {
        Propagation {
            inputs,
            work: Vec::new(),
            visits: Vec::new(),
            views: Views::new(inputs),
            partners: Partners::default(),
            stuck: StuckResources::default(),
        }
    }

    /// Applies PG5 to the actions that are unrunnable at the outset.
    pub fn check_colocations(&mut self, plan: &mut Actions) {
        for action in plan.table.ids().rev() {
            if !plan.table[action].is_runnable() {
                self.run(plan, Step::CheckColocations(action));
            }
        }
    }

    pub fn visit_all(mut self, plan: &mut Actions) {
        for action in plan.table.ids().rev() {
            self.run(plan, Step::Visit(action));
        }
    }

    fn run(&mut self, plan: &mut Actions, first: Step) {
        self.work.push(first);
        while let Some(step) = self.work.pop() {
            match step {
                Step::Visit(action) => self.begin_visit(plan, action),
                Step::VisitSuccessors(action) => {
                    self.push_all(plan.edges.outgoing(action).map(|edge| Step::Visit(edge.then)));
                }
                Step::Examine(edge) => self.examine(plan, edge),
                Step::Continue { edge, pair, then_required, left } => {
                    self.apply_marks(plan, edge, pair, then_required, left);
                }
                Step::ApplyToMember(pair, mark) => self.apply(plan, pair, mark),
                Step::ApplyToInstance(pair, mark) => {
                    if self.views.full(plan, pair.then).runnable {
                        let changes = self.current().changes;
                        self.work.push(Step::FollowInstance { action: pair.then, changes });
                        self.apply(plan, pair, mark);
                    }
                }
                Step::FollowInstance { action, changes } => {
                    if self.current().changes > changes {
                        self.work.push(Step::VisitSuccessors(action));
                    }
                }
                Step::Interleave(pair, mark, instance) => self.interleave(plan, pair, mark, instance),
                Step::CompareFirst(first, view, flags) => {
                    let first = &plan.table[first];
                    self.current().first_changed |= (View::own(first), first.flags) != (view, flags);
                }
                Step::EndVisit => self.end_visit(plan),
                Step::CheckColocations(primary) => {
                    let blocked = self.stuck.dependent_actions(self.inputs, plan, primary);
                    self.push_all(blocked.into_iter().map(|action| Step::BlockColocated { action, primary }));
                }
                Step::BlockColocated { action, primary } => self.block_colocated(plan, action, primary),
            }
        }
        debug_assert!(self.visits.is_empty(), "every visit has ended");
    }

    /// Schedules steps so that they are taken next, in the order given.
    fn push_all(&mut self, steps: impl IntoIterator<Item = Step>) {
        let begin = self.work.len();
        self.work.extend(steps);
        self.work[begin..].reverse();
    }

    fn current(&mut self) -> &mut Visit {
        self.visits.last_mut().expect("edges are examined only during a visit")
    }

    fn begin_visit(&mut self, plan: &Actions, action: ActionIdx) {
        let newest = plan.edges.newest(action).incoming;
        if newest.is_none() && plan.table[action].operation != Operation::Threshold {
            return;
        }
        let was_runnable = plan.table[action].is_runnable();
        self.visits.push(Visit { action, was_runnable, changes: 0, first_changed: false, votes: 0 });
        self.work.push(Step::EndVisit);
        self.work.extend(newest.map(Step::Examine));
    }

    fn end_visit(&mut self, plan: &mut Actions) {
        let Some(Visit { action, was_runnable, mut changes, votes, .. }) = self.visits.pop() else { return };
        // PG3.3
        if plan.table[action].operation == Operation::Threshold
            && matches!(plan.table.detail(action), Some(Detail::Threshold { votes: needed, .. }) if votes < *needed)
        {
            changes += u32::from(plan.table[action].block(Blocker::TooFewInputs));
        }
        if changes > 0 {
            self.push_all([Step::Visit(action), Step::VisitSuccessors(action)]);
            if was_runnable && !plan.table[action].is_runnable() {
                self.work.push(Step::CheckColocations(action));
            }
        }
    }

    /// Prepares an edge (PG1), and takes the views of its ends.
    fn examine(&mut self, plan: &mut Actions, id: EdgeIdx) {
        let edge = plan.edges[id];
        let Edge { first, then, marks, older } = edge;
        self.work.extend(older.incoming.map(Step::Examine));
        if edge.is_removed() {
            return;
        }
        if marks.contains(Marks::SAME_NODE)
            && let [Some(one), Some(other)] = [first, then].map(|end| effective_node(self.inputs, plan, end))
            && one != other
        {
            return plan.edges.remove(id);
        }
        if marks.contains(Marks::SUPERSEDE) && plan.table[then].is_required() {
            effects::supersede(plan, first);
        }
        let completion = completion(self.inputs, plan, &edge);
        let view = self.views.seen_from(plan, completion.unwrap_or(first), then);
        let then_required = self.views.seen_from(plan, then, first).required;
        match completion {
            None => self.apply_marks(plan, id, Pair { first, then, view }, then_required, marks),
            Some(completion) => {
                if plan.edges.add(completion, then, marks) {
                    plan.edges.remove(id);
                    self.current().changes += 1;
                }
            }
        }
    }

    /// Applies marks until one has consequences. The rest of the edge then waits for those.
    fn apply_marks(
        &mut self,
        plan: &mut Actions,
        edge: EdgeIdx,
        pair: Pair,
        then_required: bool,
        mut left: Marks,
    ) {
        let depth = self.work.len();
        while !left.is_empty() {
            let mark = left.first();
            left -= mark;
            let first = &mut plan.table[pair.first];
            match mark {
                Marks::OPENS if then_required => first.flags |= Flags::KEPT,
                Marks::CLOSES if first.is_runnable() && pair.view.required => {
                    let then = &mut plan.table[pair.then];
                    // Becoming kept counts as a change only for a threshold (PG7.2).
                    if then.operation == Operation::Threshold && !then.flags.contains(Flags::KEPT) {
                        self.current().changes += 1;
                    }
                    then.flags |= Flags::KEPT;
                }
                Marks::VOTE => self.current().votes += usize::from(pair.view.runnable),
                Marks::NESTED if !first.is_runnable() => {
                    if first.resource.is_some_and(|resource| self.inputs.is_active(resource)) {
                        plan.edges.remove(edge);
                    } else {
                        self.apply(plan, pair, Marks::GATE);
                    }
                }
                _ => self.apply(plan, pair, mark),
            }
            if self.work.len() > depth {
                return self.work.insert(depth, Step::Continue { edge, pair, then_required, left });
            }
        }
        if std::mem::take(&mut self.current().first_changed) {
            self.push_all([Step::VisitSuccessors(pair.first), Step::Visit(pair.first)]);
        }
        // PG3.4
        if plan.edges[edge].marks.intersects(Marks::TRIGGER | Marks::UNWIND | Marks::RESTART)
            && effects::is_blocked_stop(plan, pair.first)
            && plan.table[pair.then].block(Blocker::Ordering(pair.first))
        {
            self.views.invalidate(plan.table[pair.then].resource);
            self.current().changes += 1;
        }
    }

    /// Applies one mark to two actions, and schedules its application to the parts of a collective (PG4).
    fn apply(&mut self, plan: &mut Actions, pair: Pair, mark: Marks) {
        let inputs = self.inputs;
        let resource = plan.table[pair.then].resource;
        if let Some(collective) = resource.filter(|resource| !inputs.is_primitive(*resource)) {
            let parts = plan.goals.instances(inputs, collective).iter();
            if INTERLEAVED.contains(mark) && interleave::applies(inputs, plan, pair.first, pair.then) {
                return self.push_all(parts.map(|instance| Step::Interleave(pair, mark, *instance)));
            }
            let operation = plan.table[pair.then].operation;
            let is_group = inputs.kind(collective) == Kind::Group;
            // The members of a group are primitives, which have no closing actions.
            if effects::is_armed(&plan.table, pair, mark) && !(is_group && operation.is_closing()) {
                let step = if is_group { Step::ApplyToMember } else { Step::ApplyToInstance };
                let actions = parts.filter_map(|part| plan.table.newest(*part, operation));
                self.push_all(actions.map(|then| step(Pair { then, ..pair }, mark)));
            }
        }
        if mark == Marks::PLAIN {
            return;
        }
        let changed = effects::apply(inputs, plan, pair, mark);
        if changed.first {
            self.views.invalidate(plan.table[pair.first].resource);
            self.current().first_changed = true;
        }
        if changed.then {
            self.views.invalidate(resource);
            self.current().changes += 1;
            if resource.is_some_and(|resource| inputs.parent(resource).is_some()) {
                let first = &plan.table[pair.first];
                self.push_all([
                    Step::Visit(pair.then),
                    Step::CompareFirst(pair.first, View::own(first), first.flags),
                ]);
            }
        }
    }

    fn interleave(&mut self, plan: &mut Actions, collectives: Pair, mark: Marks, instance: ResourceIdx) {
        let inputs = self.inputs;
        let (first, then) = (plan.table[collectives.first], plan.table[collectives.then]);
        let (Some(earlier), Some(later)) = (first.resource, then.resource) else { return };
        let basis = Basis::after(first.operation);
        let Some(partner) = self.partners.find(inputs, plan, instance, earlier, basis) else {
            // PG4.4
            if basis == Basis::Assigned && mark.intersects(Marks::TRIGGER | Marks::GATE) {
                for &primitive in inputs.members_or_self(&instance) {
                    if plan.goals[primitive].node.is_some() {
                        self.partners.invalidate(later);
                        self.current().changes += 1;
                    }
                    actions::unassign(plan, primitive, Blocker::NoPartner(earlier));
                    self.views.invalidate(Some(primitive));
                }
            }
            return;
        };
        let Some(first) = interleave::first_in(inputs, plan, partner, first.operation) else { return };
        let Some(then) = interleave::then_in(inputs, plan, instance, then.operation) else { return };
        if plan.edges.add(first, then, mark) {
            let visit = self.current();
            visit.changes += 1;
            visit.first_changed = true;
        }
        let view = self.views.full(plan, first);
        self.apply(plan, Pair { first, then, view }, mark);
    }

    fn block_colocated(&mut self, plan: &mut Actions, id: ActionIdx, primary: ActionIdx) {
        let remark = plan.table[primary].resource.map(Remark::Colocation);
        let action = &mut plan.table[id];
        if action.block(Blocker::Colocation(primary)) {
            action.remark = action.remark.or(remark);
            self.views.invalidate(action.resource);
            self.push_all([Step::CheckColocations(id), Step::Visit(id)]);
        }
    }
}

/// The action that replaces the first of an edge which leaves a collective (PG1.1).
fn completion(inputs: Inputs<'_>, plan: &Actions, edge: &Edge) -> Option<ActionIdx> {
    let first = &plan.table[edge.first];
    let phase = first.operation.phase()?;
    let collective = first.resource.filter(|resource| !inputs.is_primitive(*resource))?;
    if inputs.contains(collective, plan.table[edge.then].resource?) {
        return None;
    }
    let operation = if inputs.has_instances(collective) && inputs.resource(collective).notify {
        Operation::Frame(NotifyStep::ConfirmedPost, phase)
    } else {
        phase.closing()
    };
    plan.table.matching(collective, operation).next_back().filter(|id| *id != edge.first)
}
