//! Finds the active resources that Pacemaker leaves alone although a constraint would restart or stop them (PG7).
//!
//! Pacemaker applies an implication only if it examines the dependent after the premises have come to hold. Enforcing the others
//! would interrupt services that ran undisturbed before an upgrade, and dropping more would break constraints that were honoured.
//! This module therefore models which changes Pacemaker notices. It only withdraws implications, and adds none.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use cib_model::fast_hash::FastMap;

use super::facts::Property::{Blocked, NotMigrating, Real, Required, Triggered};
use super::facts::{Fact, Knowledge, Reason};
use super::interleave::Pairs;
use crate::ResourceIdx;
use crate::actions::{ActionIdx, Actions, Inputs, Marks, Operation};
use crate::ids::Idx;

/// Whether an implication lets another resource disturb an active one.
pub(super) fn disturbs(inputs: Inputs<'_>, plan: &Actions, (_, id): Fact, reason: Reason) -> bool {
    let (Reason::Ordering(other) | Reason::Colocation(other)) = reason else { return false };
    let Some(resource) = plan.table[id].resource.filter(|resource| inputs.is_active(*resource)) else {
        return false;
    };
    let is_foreign = |action| top(inputs, plan, action) != top(inputs, plan, id);
    if plan.table[other].resource == Some(resource) && plan.table[other].operation == Operation::Stop {
        // The start after a stop that a constraint demands can close a loop.
        let mut edges = plan.edges.incoming(other);
        return edges.any(|(_, edge)| {
            edge.marks.contains(Marks::TRIGGER)
                && plan.table[edge.first].resource.is_some()
                && is_foreign(edge.first)
        });
    }
    is_foreign(other)
}

/// Withdraws the disturbing implications whose conclusions Pacemaker does not reach.
pub(super) fn apply(inputs: Inputs<'_>, plan: &Actions, pairs: &Pairs, known: &mut Knowledge) {
    let noticed = Model::new(inputs, plan, pairs, known.clone()).run();
    known.withdraw(|fact, reason| !noticed.holds(fact) && disturbs(inputs, plan, fact, reason));
}

fn top(inputs: Inputs<'_>, plan: &Actions, id: ActionIdx) -> Option<ResourceIdx> {
    plan.table[id].resource.map(|resource| inputs.state.config.top(resource))
}

/// What must be examined for an implication to take effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Subject {
    /// The orderings before an action.
    Action(ActionIdx),
    /// The colocations with a top-level resource.
    Primary(ResourceIdx),
}

/// A conclusion whose premises hold. Demands for an action sort before the rest, and a collective before its parts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Pending {
    restricts: bool,
    resource: Option<ResourceIdx>,
    action: ActionIdx,
    fact: Fact,
    reason: Reason,
}

enum Task {
    Examine(Subject),
    Resume { subject: Subject, was_blocked: bool, has_changed: bool },
}

struct Model<'a> {
    inputs: Inputs<'a>,
    plan: &'a Actions,
    pairs: &'a Pairs,
    known: Knowledge,
    /// For each action, the actions that are ordered after it, in ascending order.
    successors: Vec<Vec<ActionIdx>>,
    /// The actions that follow a collective and are yet to be examined. That first examination counts as a change.
    unexamined: BTreeSet<ActionIdx>,
    /// For each action whose instances are yet to be paired, the actions of the other collectives.
    unpaired: FastMap<ActionIdx, BTreeSet<ActionIdx>>,
    pending: FastMap<Subject, BTreeSet<Pending>>,
    /// The last task is the next one.
    tasks: Vec<Task>,
}

impl<'a> Model<'a> {
    fn new(inputs: Inputs<'a>, plan: &'a Actions, pairs: &'a Pairs, known: Knowledge) -> Model<'a> {
        let mut successors = vec![Vec::new(); plan.table.ids().len()];
        let mut unexamined = BTreeSet::new();
        for edge in plan.edges.including_removed() {
            successors[edge.first.index()].push(edge.then);
            if edge.is_removed() && !edge.marks.contains(Marks::SAME_NODE) {
                unexamined.insert(edge.then);
            }
        }
        for list in &mut successors {
            list.sort_unstable();
            list.dedup();
        }

        let mut unpaired: FastMap<ActionIdx, BTreeSet<ActionIdx>> = FastMap::default();
        for whole in pairs.values() {
            unpaired.entry(whole.then).or_default().insert(whole.first);
        }
        Model {
            inputs,
            plan,
            pairs,
            known,
            successors,
            unexamined,
            unpaired,
            pending: FastMap::default(),
            tasks: Vec::new(),
        }
    }

    /// Gives each subject its turn (PG7.2), and returns the facts that are noticed.
    fn run(mut self) -> Knowledge {
        self.collect(None);
        let primaries = self.inputs.state.config.top_level.iter().copied().map(Subject::Primary);
        for subject in self.plan.table.ids().map(Subject::Action).chain(primaries).rev() {
            self.tasks.push(Task::Examine(subject));
            while let Some(task) = self.tasks.pop() {
                match task {
                    Task::Examine(subject) => {
                        let is_new = matches!(subject, Subject::Action(id) if self.unexamined.remove(&id));
                        self.advance(subject, self.is_blocked(subject), is_new);
                    }
                    Task::Resume { subject, was_blocked, has_changed } => {
                        self.advance(subject, was_blocked, has_changed);
                    }
                }
            }
        }
        self.known
    }

    fn is_blocked(&self, subject: Subject) -> bool {
        matches!(subject, Subject::Action(id) if self.known.holds((Blocked, id)))
    }

    fn start_of(&self, collective: ResourceIdx) -> Option<Subject> {
        self.plan.table.newest(collective, Operation::Start).map(Subject::Action)
    }

    /// An instance does not miss its partner until that has been found to lack a partner itself.
    fn is_premature(&self, reason: Reason) -> bool {
        let Reason::NoPartner(needed) = reason else { return false };
        let mut earlier =
            self.start_of(needed).and_then(|start| self.pending.get(&start)).into_iter().flatten();
        earlier.any(|pending| matches!(pending.reason, Reason::NoPartner(_)))
    }

    fn precedes(&self, first: ActionIdx, then: ActionIdx) -> bool {
        self.successors[first.index()].binary_search(&then).is_ok()
            && self.pairs.get(&(first, then)).is_none_or(|whole| !self.unpaired.contains_key(&whole.then))
    }

    /// Assigns each conclusion that has become due to its subjects. What a collective derives from its parts needs none.
    fn collect(&mut self, current: Option<Subject>) {
        while let Some((fact @ (property, action), reason)) = self.known.next_due() {
            let subjects = match reason {
                Reason::Parts => [None; 3],
                Reason::Awaits(_) if self.plan.table[action].operation.is_closing() => [None; 3],
                Reason::Votes => [Some(Subject::Action(action)), None, None],
                Reason::NoPartner(_) => {
                    [top(self.inputs, self.plan, action).and_then(|own| self.start_of(own)), None, None]
                }
                Reason::Inherited(_) => [current, None, None],
                Reason::Colocation(other) => {
                    [top(self.inputs, self.plan, other).map(Subject::Primary), None, None]
                }
                Reason::Ordering(other)
                | Reason::Probe(other)
                | Reason::Awaits(other)
                | Reason::Migration(other) => [
                    self.precedes(other, action).then_some(Subject::Action(action)),
                    self.precedes(action, other).then_some(Subject::Action(other)),
                    self.pairs.get(&(other, action)).map(|whole| Subject::Action(whole.then)),
                ],
            };
            if subjects == [None; 3] {
                self.known.establish(fact);
            }

            let resource = self.plan.table[action].resource;
            let restricts = !matches!(property, Required | Triggered);
            for subject in subjects.into_iter().flatten() {
                self.pending.entry(subject).or_default().insert(Pending {
                    restricts,
                    resource,
                    action,
                    fact,
                    reason,
                });
            }
        }
    }

    /// Draws the subject's next conclusion, or ends its examination. Schedules whatever notices that (PG7.3).
    fn advance(&mut self, subject: Subject, was_blocked: bool, has_changed: bool) {
        let Some(Pending { action, reason, .. }) = self.next_change(subject) else {
            if has_changed && let Subject::Action(id) = subject {
                self.examine_successors(id);
                if !was_blocked && self.is_blocked(subject) {
                    self.examine_colocations(id);
                }
                for other in self.unpaired.remove(&id).unwrap_or_default() {
                    self.examine_successors(other);
                }
            }
            return;
        };

        let is_inherited = matches!(reason, Reason::Inherited(_));
        let is_predecessor =
            matches!(subject, Subject::Action(id) if !is_inherited && self.precedes(action, id));
        self.tasks.push(Task::Resume { subject, was_blocked, has_changed: has_changed || !is_predecessor });
        if subject == Subject::Action(action) || matches!(reason, Reason::NoPartner(_)) {
            return;
        }

        let parent = self.plan.table[action].resource.and_then(|part| self.inputs.parent(part));
        if is_inherited && parent.is_some_and(|parent| self.inputs.has_instances(parent)) {
            self.examine_successors(action);
        }
        self.tasks.push(Task::Examine(Subject::Action(action)));
        if is_predecessor {
            self.examine_successors(action);
        }
        if matches!(subject, Subject::Primary(_)) {
            self.examine_colocations(action);
        }
    }

    /// Draws the subject's conclusions until one changes an action.
    fn next_change(&mut self, subject: Subject) -> Option<Pending> {
        loop {
            let next = *self.pending.get(&subject)?.iter().find(|next| !self.is_premature(next.reason))?;
            self.pending.get_mut(&subject)?.remove(&next);

            let is_new = self.known.establish(next.fact);
            self.collect(Some(subject));
            let loses_node = matches!(next.reason, Reason::NoPartner(_));
            if loses_node || (is_new && matches!(next.fact.0, Required | Blocked | NotMigrating | Real)) {
                return Some(next);
            }
        }
    }

    /// The successors within the action's own resource are examined first.
    fn examine_successors(&mut self, id: ActionIdx) {
        let mut successors = self.successors[id.index()].clone();
        successors.retain(|then| self.precedes(id, *then));
        let table = &self.plan.table;
        if table[id].operation.unframed().is_closing() {
            // Until its first examination, a dependent follows the beginning of a collective's phase and not its end.
            successors.retain(|then| {
                table[*then].resource == table[id].resource || !self.unexamined.contains(then)
            });
        }

        let own = top(self.inputs, self.plan, id);
        successors.sort_by_key(|then| Reverse(top(self.inputs, self.plan, *then) != own));
        self.tasks.extend(successors.into_iter().map(Subject::Action).map(Task::Examine));
    }

    fn examine_colocations(&mut self, id: ActionIdx) {
        if matches!(self.plan.table[id].operation, Operation::Start | Operation::Promote) {
            self.tasks.extend(top(self.inputs, self.plan, id).map(Subject::Primary).map(Task::Examine));
        }
    }
}
