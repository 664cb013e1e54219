//! What propagation can find out about an action, and how that is recorded in the plan.

use cib_model::fast_hash::FastMap;

use super::implications::{Implications, Statement};
use crate::ResourceIdx;
use crate::actions::{ActionIdx, ActionTable, Blocker, Cause, Flags, Remark};
use crate::ids::Idx;

/// A property that an action can gain, but never lose.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Property {
    Required,
    Blocked,
    NotMigrating,
    /// The start of an abandoned migration, which must call the agent after all.
    Real,
    /// A collective's action that some part needs.
    NeededByParts,
    /// A collective's action that its parts cannot perform.
    FailedByParts,
    /// A collective's action that an ordering requires of all parts.
    Triggered,
    /// A collective's action that an ordering forbids for all parts.
    Gated,
    /// The same, except for parts that have nothing left to do.
    Withheld,
}

const PROPERTIES: usize = Property::Withheld as usize + 1;

pub(super) type Fact = (Property, ActionIdx);

impl Statement for Fact {
    fn slot(self) -> usize {
        self.1.index() * PROPERTIES + self.0 as usize
    }
}

/// Why a fact holds. Among equally direct reasons, the later variant is reported.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Reason {
    Votes,
    Parts,
    Migration(ActionIdx),
    /// This stop of a blocked resource, or this action of a member, cannot run.
    Awaits(ActionIdx),
    Ordering(ActionIdx),
    /// An ordering with this probe.
    Probe(ActionIdx),
    /// Whatever the reason for this fact about the enclosing collective is.
    Inherited(Fact),
    Colocation(ActionIdx),
    /// This interleaved collective has no instance on the node.
    NoPartner(ResourceIdx),
}

pub(super) type Knowledge = Implications<Fact, Reason>;

/// What the actions stage has established, and what follows at once from the pairing of instances.
pub(super) fn given(table: &ActionTable) -> Knowledge {
    let mut facts = Vec::new();
    let mut stranded = Vec::new();
    for id in table.ids() {
        let action = &table[id];
        if action.is_required() {
            facts.push((Property::Required, id));
        }
        match action.blocker {
            Some(Blocker::NoPartner(needed)) => stranded.push((id, needed)),
            Some(_) => facts.push((Property::Blocked, id)),
            None => {}
        }
        if !action.is_migrating() {
            facts.push((Property::NotMigrating, id));
        }
    }

    let mut known = Implications::new(table.ids().len() * PROPERTIES, facts);
    for (id, needed) in stranded {
        known.all(&[], (Property::Blocked, id), Reason::NoPartner(needed));
    }
    known
}

/// Writes conclusions to their actions, with the causes and blockers that explanations follow.
pub(super) fn record(table: &mut ActionTable, conclusions: Vec<(Fact, Reason)>) {
    let mut heritable = FastMap::default();
    for (fact @ (property, id), mut reason) in conclusions {
        if let Reason::Inherited(whole) = reason {
            reason = heritable.get(&whole).copied().unwrap_or(Reason::Parts);
        }
        if let Reason::Probe(probe) = reason {
            reason = Reason::Ordering(probe);
        }
        let remark = remark(table, fact, reason);
        let action = &mut table[id];
        action.remark = action.remark.or(remark);
        match property {
            Property::Required => action.require(reason.cause()),
            Property::Blocked => action.block(reason.blocker()),
            Property::NotMigrating => action.flags -= Flags::MIGRATING,
            Property::Real => action.flags -= Flags::PSEUDO,
            Property::NeededByParts | Property::FailedByParts => {}
            Property::Triggered | Property::Gated | Property::Withheld => {
                heritable.insert(fact, reason);
            }
        }
    }
}

impl Reason {
    fn cause(self) -> Cause {
        match self {
            Reason::Ordering(other) => Cause::Ordering(other),
            _ => Cause::Parts,
        }
    }

    fn blocker(self) -> Blocker {
        match self {
            Reason::Ordering(other) | Reason::Probe(other) | Reason::Awaits(other) => {
                Blocker::Ordering(other)
            }
            Reason::Colocation(primary) => Blocker::Colocation(primary),
            Reason::Migration(step) => Blocker::MigrationAbandoned(step),
            Reason::NoPartner(needed) => Blocker::NoPartner(needed),
            Reason::Votes => Blocker::TooFewInputs,
            Reason::Parts | Reason::Inherited(_) => Blocker::Parts,
        }
    }
}

/// The summary names a reason only if it lies in another resource (SM3.2).
fn remark(table: &ActionTable, (property, id): Fact, reason: Reason) -> Option<Remark> {
    let resource = table[id].resource?;
    match (reason, property) {
        (Reason::Colocation(primary), _) => table[primary].resource.map(Remark::Colocation),
        (Reason::Ordering(other), _) if table[other].resource == Some(resource) => None,
        (Reason::Ordering(other), Property::Required) => Some(Remark::Required(other)),
        (Reason::Ordering(other), Property::Blocked) => Some(Remark::Unrunnable(other)),
        (Reason::Ordering(other), Property::NotMigrating) => Some(Remark::Unmigratable(other)),
        _ => None,
    }
}
