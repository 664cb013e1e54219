//! Decides which actions must run and which cannot (PG2 to PG6).
//!
//! Edges, collectives and colocations are stated as implications between [facts](super::facts), and the result is their least
//! fixed point. The plan is read-only until that is known, so no rule can see the effect of another and their order is
//! irrelevant. Some implications are withdrawn beforehand, for the sake of [compatibility](super::exemptions).

use cib_model::fast_hash::FastMap;

use super::exemptions;
use super::facts::Property::{
    Blocked, FailedByParts, Gated, NeededByParts, NotMigrating, Real, Required, Triggered, Withheld,
};
use super::facts::{self, Fact, Knowledge, Property, Reason};
use super::interleave::{self, Pairs};
use super::parts::{self, effective_node};
use crate::actions::{ActionIdx, Actions, Detail, Edge, Flags, Inputs, Kind, Marks, Operation, Phase};
use crate::ids::Idx;
use crate::{NodeIdx, ResourceIdx, Role};

pub(super) fn settle(inputs: Inputs<'_>, plan: &mut Actions, pairs: &Pairs) {
    let mut rules = Rules::new(inputs, plan);
    let mut conclusions = rules.known.conclude();
    if conclusions.iter().any(|(fact, reason)| exemptions::disturbs(inputs, plan, *fact, *reason)) {
        rules = Rules::new(inputs, plan);
        exemptions::apply(inputs, plan, pairs, &mut rules.known);
        conclusions = rules.known.conclude();
    }

    let kept = rules.boundaries();
    facts::record(&mut plan.table, conclusions);
    for id in kept {
        plan.table[id].flags |= Flags::KEPT;
    }
    drop_superseded(plan);
}

/// Withdraws actions that a required one makes pointless, such as a reload before a restart (PG6.2).
fn drop_superseded(plan: &mut Actions) {
    for (_, edge) in plan.edges.iter() {
        if edge.marks.contains(Marks::SUPERSEDE) && plan.table[edge.then].is_required() {
            let action = &mut plan.table[edge.first];
            action.cause = None;
            if let (Operation::ReloadAgent, Some(resource)) = (action.operation, action.resource) {
                plan.goals[resource].reloads = false;
            }
        }
    }
}

struct Rules<'a> {
    inputs: Inputs<'a>,
    plan: &'a Actions,
    known: Knowledge,
    /// For each action, its resource if that is a collective.
    collectives: Vec<Option<ResourceIdx>>,
    /// The results of [`parts::by_node`], because a clone can have many dependents.
    local_parts: FastMap<ActionIdx, FastMap<NodeIdx, Vec<ActionIdx>>>,
}

impl<'a> Rules<'a> {
    fn new(inputs: Inputs<'a>, plan: &'a Actions) -> Rules<'a> {
        let owners = plan.table.ids().map(|id| plan.table[id].resource);
        let collectives = owners.map(|owner| owner.filter(|owner| !inputs.is_primitive(*owner))).collect();
        let mut rules = Rules {
            inputs,
            plan,
            known: facts::given(&plan.table),
            collectives,
            local_parts: FastMap::default(),
        };

        for id in plan.table.ids() {
            if let Some(collective) = rules.collectives[id.index()] {
                rules.whole_from_parts(id, collective);
                rules.parts_from_whole(id, collective);
            } else if plan.table[id].operation == Operation::Threshold {
                rules.threshold(id);
            }
        }
        for (_, edge) in plan.edges.iter() {
            if edge.marks != Marks::PLAIN {
                rules.dependency(edge);
                rules.recovery(edge);
                rules.migration(edge);
            }
        }
        for &primary in &inputs.state.config.top_level {
            rules.colocations(primary);
        }
        rules
    }

    fn is_collective(&self, id: ActionIdx) -> bool {
        self.collectives[id.index()].is_some()
    }

    /// The fact that others have to react to this action. Of a collective, only what its parts do counts.
    fn happens(&self, id: ActionIdx) -> Fact {
        (if self.is_collective(id) { NeededByParts } else { Required }, id)
    }

    /// The fact that others cannot rely on this action.
    fn fails(&self, id: ActionIdx) -> Fact {
        (if self.is_collective(id) { FailedByParts } else { Blocked }, id)
    }

    /// A collective acts if any part does. A group needs all of its members, whereas one instance is enough for a clone or
    /// bundle, so that a single failure does not stop all dependents (PG2).
    fn whole_from_parts(&mut self, id: ActionIdx, collective: ResourceIdx) {
        let operation = self.plan.table[id].operation;
        let parts = parts::of(self.inputs, &self.plan.table, collective, operation);
        let happening: Vec<Fact> = parts.iter().map(|part| self.happens(*part)).collect();
        self.known.at_least(1, &happening, (NeededByParts, id), Reason::Parts);
        self.known.all(&[(NeededByParts, id)], (Required, id), Reason::Parts);

        let failing: Vec<Fact> = parts.iter().map(|part| self.fails(*part)).collect();
        if self.inputs.has_instances(collective) {
            self.known.all(&failing, (FailedByParts, id), Reason::Parts);
            self.known.all(&[(FailedByParts, id)], (Blocked, id), Reason::Parts);
            return;
        }
        // A group can begin even if it cannot complete, so that its earlier members run.
        if operation.is_closing() {
            self.known.at_least(1, &failing, (FailedByParts, id), Reason::Parts);
            for &part in &parts {
                self.known.all(&[(Blocked, part)], (Blocked, id), Reason::Awaits(part));
            }
        }
        // A member that has nothing to stop or demote is no obstacle.
        let has_idle_member = parts.len() < self.inputs.children(collective).len();
        if has_idle_member && !operation.phase().is_some_and(Phase::lowers_role) {
            self.known.all(&[], (FailedByParts, id), Reason::Parts);
        }
    }

    /// An ordering that names a collective binds each part, because only the parts call agents (PG4.1).
    fn parts_from_whole(&mut self, id: ActionIdx, collective: ResourceIdx) {
        let table = &self.plan.table;
        if !table[id].operation.is_opening() {
            return;
        }
        for &part in self.plan.goals.instances(self.inputs, collective) {
            let Some(action) = table.newest(part, table[id].operation) else { continue };
            // A spare instance must not count as restarting, or the clone's dependents would restart with it.
            if self.inputs.has_instances(collective) && !table[action].is_runnable() {
                continue;
            }
            for demand in [Triggered, Gated, Withheld] {
                self.impose(&[(demand, id)], demand, action, Reason::Inherited((demand, id)));
            }
        }
    }

    /// States what it means for an action to be triggered, gated or withheld under these premises.
    fn impose(&mut self, premises: &[Fact], demand: Property, id: ActionIdx, reason: Reason) {
        if self.is_collective(id) {
            self.known.all(premises, (demand, id), reason);
        }
        let consequences: &[Property] = match demand {
            Triggered => &[Required],
            Gated => &[Blocked, NotMigrating],
            _ if self.is_accomplished(id) => {
                return self.known.all(&[premises, &[(Required, id)]].concat(), (Blocked, id), reason);
            }
            _ => &[Required, Blocked],
        };
        for &consequence in consequences {
            self.known.all(premises, (consequence, id), reason);
        }
    }

    /// Whether the resource is already in the state that this action leads to.
    fn is_accomplished(&self, id: ActionIdx) -> bool {
        let action = &self.plan.table[id];
        action.resource.is_some_and(|resource| match self.plan.goals.current_role(self.inputs, resource) {
            Role::Unknown => false,
            Role::Stopped => action.operation == Operation::Stop,
            _ => {
                action.operation == Operation::Start
                    && action.node.is_some_and(|node| self.inputs.active_nodes(resource) == [node])
            }
        })
    }

    /// A dependent never runs without its prerequisite, and is renewed with it (PG3.1).
    fn dependency(&mut self, edge: &Edge) {
        let Edge { first, then, marks, .. } = *edge;
        if self.is_interleaved(edge) {
            return;
        }
        let reason =
            if self.plan.table[first].is_probe() { Reason::Probe(first) } else { Reason::Ordering(first) };
        let has_resource = self.plan.table[then].resource.is_some();
        if marks.contains(Marks::GATE) {
            self.impose(&[self.fails(first)], Gated, then, reason);
        }
        if marks.contains(Marks::ONE_WAY) && has_resource {
            self.impose(&[(Blocked, first)], Withheld, then, reason);
        }
        if marks.contains(Marks::TRIGGER) {
            for event in self.events_near(first, then) {
                // A live migration does not interrupt the service that other resources use.
                let premises: &[Fact] = if has_resource { &[event, (NotMigrating, first)] } else { &[event] };
                self.impose(premises, Triggered, then, reason);
            }
        }
    }

    /// Whether the edge acts through pairs of instances, which have their own edges.
    fn is_interleaved(&self, edge: &Edge) -> bool {
        self.is_collective(edge.first) && interleave::applies(self.inputs, self.plan, edge)
    }

    /// The facts of which any one triggers `then`. A resource uses only a clone's instances on its own node, and must not
    /// restart because an instance starts elsewhere (PG2.4).
    fn events_near(&mut self, first: ActionIdx, then: ActionIdx) -> Vec<Fact> {
        if let Some(clone) = self.collectives[first.index()]
            && self.inputs.kind(clone) == Kind::Clone
            && let Some(node) = effective_node(self.inputs, self.plan, then)
        {
            let table = &self.plan.table;
            let index = || parts::by_node(self.inputs, table, clone, table[first].operation);
            let local = self.local_parts.entry(first).or_insert_with(index).get(&node);
            return local.into_iter().flatten().map(|part| (Required, *part)).collect();
        }
        vec![self.happens(first)]
    }

    /// A resource is taken down before it is brought up again, so that it never runs twice (PG3.2, PG3.4).
    fn recovery(&mut self, edge: &Edge) {
        let Edge { first, then, marks, .. } = *edge;
        let Some(resource) = self.plan.table[first].resource else { return };
        let goal = &self.plan.goals[resource];
        if marks.contains(Marks::RESTART)
            || (marks.contains(Marks::DEMOTE_FIRST) && goal.role == Role::Promoted)
        {
            self.known.all(&[(Required, then)], (Required, first), Reason::Ordering(then));
        }
        if marks.contains(Marks::RESTART) {
            self.known.all(&[(Required, then), (Blocked, first)], (Blocked, then), Reason::Ordering(first));
            // A resource that may not start may not keep running either.
            if self.plan.table[then].resource == Some(resource)
                && goal.managed
                && self.plan.table[first].is_runnable()
            {
                self.known.all(&[(Blocked, then)], (Required, first), Reason::Ordering(then));
            }
        }

        // A blocked resource may still be using what it depends on.
        if goal.blocked
            && !goal.managed
            && self.plan.table[first].operation == Operation::Stop
            && marks.intersects(Marks::TRIGGER | Marks::UNWIND | Marks::RESTART)
        {
            self.known.all(&[(Blocked, first)], (Blocked, then), Reason::Awaits(first));
        }
    }

    /// A live migration happens as a whole or becomes a stop and a start, and it cannot outlast a real stop of something that
    /// the resource needs (PG3.5).
    fn migration(&mut self, edge: &Edge) {
        let Edge { first, then, marks, .. } = *edge;
        if !self.plan.table[first].is_migrating() || self.is_collective(first) {
            return;
        }
        if marks.intersects(Marks::RESTART | Marks::UNWIND) {
            self.known.all(
                &[(Required, then), (NotMigrating, then)],
                (NotMigrating, first),
                Reason::Ordering(then),
            );
        }
        if marks.contains(Marks::RESTART) && self.plan.table[first].resource == self.plan.table[then].resource
        {
            self.known.all(&[(Blocked, then)], (NotMigrating, first), Reason::Ordering(then));
        }
        if marks.contains(Marks::HANDOVER) {
            self.known.all(&[(Required, then)], (Required, first), Reason::Ordering(then));
            self.known.at_least(
                1,
                &[(Blocked, then), (NotMigrating, then)],
                (Blocked, first),
                Reason::Migration(then),
            );
        }
        if marks.contains(Marks::FALLBACK) {
            self.known.all(&[(Blocked, first)], (NotMigrating, then), Reason::Migration(first));
            self.known.all(&[(Blocked, first)], (Real, then), Reason::Migration(first));
        }
    }

    /// A threshold fails once more of its inputs fail than it can spare (PG3.3).
    fn threshold(&mut self, id: ActionIdx) {
        let Some(Detail::Threshold { votes, .. }) = self.plan.table.detail(id) else { return };
        let voters = self.plan.edges.incoming(id).filter(|(_, edge)| edge.marks.contains(Marks::VOTE));
        let failing: Vec<Fact> = voters.map(|(_, edge)| self.fails(edge.first)).collect();
        self.known.at_least(
            (failing.len() + 1).saturating_sub(*votes),
            &failing,
            (Blocked, id),
            Reason::Votes,
        );
    }

    /// Placement assumes that a primary reaches its role. If no part of it can, its mandatory dependents must not run alone
    /// (PG5).
    fn colocations(&mut self, primary: ResourceIdx) {
        let table = &self.plan.table;
        for operation in [Operation::Start, Operation::Promote] {
            let arrivals = parts::arrivals(self.inputs, table, primary, operation);
            let Some(arrivals @ [.., witness]) = arrivals.as_deref() else { continue };
            let stuck: Vec<Fact> = arrivals.iter().map(|id| (Blocked, *id)).collect();
            for id in parts::colocated(self.inputs, table, primary, operation) {
                self.known.all(&stuck, (Blocked, id), Reason::Colocation(*witness));
            }
        }
    }

    /// The pseudo-actions that enclose work. Without them in the graph, what follows would not wait for that work (PG6.1).
    fn boundaries(&self) -> Vec<ActionIdx> {
        let mut kept = Vec::new();
        for (_, edge) in self.plan.edges.iter() {
            if edge.marks.contains(Marks::OPENS) && self.known.holds(self.happens(edge.then)) {
                kept.push(edge.first);
            }
            if edge.marks.contains(Marks::CLOSES)
                && self.known.holds(self.happens(edge.first))
                && !self.known.holds((Blocked, edge.first))
            {
                kept.push(edge.then);
            }
        }
        kept
    }
}
