//! One action, with the reasons for its state (AC1).

use super::Operation;
use crate::ids::index_type;
use crate::{NodeIdx, ResourceIdx};

index_type! {
    /// An action. Older actions have lower indexes (AC1.5).
    ActionIdx
}

impl ActionIdx {
    /// The action's `id` in the transition graph.
    pub fn number(self) -> u32 {
        self.0 + 1
    }
}

/// Why the transition needs an action.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    /// The next role differs from the current one.
    RoleChange,
    /// The resource is placed on another node.
    Move,
    /// The resource is placed on no node.
    Unplaced,
    /// The resource, or one that it launches, has failed.
    Failure,
    MultiplyActive,
    /// A live migration was interrupted.
    UnfinishedMigration,
    /// The resource is blocked, and would have to restart to be known as healthy.
    Blocked,
    /// The definition of the resource or operation has changed, or was removed.
    DefinitionChange,
    /// A failure or a shutdown lock no longer applies.
    Obsolete,
    /// The resource's state on the node is not known.
    UnknownState,
    /// A recurring operation that fits the next role is not in effect, or will end with a restart.
    NotInEffect,
    /// A recurring operation does not fit the next role.
    WrongRole,
    Maintenance,
    /// The node is to be fenced or unfenced. [`Detail::Fencing`](super::Detail::Fencing) has the reason.
    Fencing,
    /// The node is shutting down.
    Shutdown,
    /// Resources with utilization may have to wait for free capacity.
    Utilization,
    /// An action of a part of this collective is required.
    Parts,
    /// An ordering with this action.
    Ordering(ActionIdx),
}

/// Why an action cannot run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Blocker {
    /// The resource is not going to perform this operation on any node.
    NoNode,
    NodeOffline,
    NodeUnclean,
    /// The node has not joined the cluster yet.
    NodePending,
    /// The guest node's host is lost and cannot be fenced.
    HostLost,
    NoQuorum,
    /// The partition has no quorum and `no-quorum-policy` is `freeze`.
    QuorumFreeze,
    Unmanaged,
    /// The parts of this collective cannot perform the operation.
    Parts,
    /// Too few of the actions that this threshold counts can run (PG3.3).
    TooFewInputs,
    /// This clone or bundle has no instance to interleave with (PG4.4).
    NoPartner(ResourceIdx),
    /// An ordering with this action, which cannot run.
    Ordering(ActionIdx),
    /// A mandatory colocation with the resource of this action, which cannot run (PG5).
    Colocation(ActionIdx),
    /// This action cannot be part of a live migration.
    MigrationAbandoned(ActionIdx),
}

/// What the transition summary prints after "due to" (SM3). It names the first change to an action,
/// which need not be the decisive one. Explanations use [`Cause`] and [`Blocker`] instead.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Remark {
    NoQuorum,
    QuorumFreeze,
    NodeAvailability,
    MultiplyActive,
    DefinitionChange,
    Required(ActionIdx),
    Unrunnable(ActionIdx),
    Unmigratable(ActionIdx),
    Colocation(ResourceIdx),
}

bitflags::bitflags! {
    #[derive(Debug, Clone, Copy, PartialEq, Eq)]
    pub(crate) struct Flags: u8 {
        const PSEUDO = 1;
        const MIGRATING = 1 << 1;
        const KEPT = 1 << 2;
        /// The action cancels the recurring operation that its key names (RO4.1).
        const CANCELS = 1 << 3;
        /// A recurring operation that is in effect, but must be started again (CH3.1).
        const RUN_AGAIN = 1 << 4;
        /// A recurring operation that is in effect, and whose latest result is an expired failure (RO2.4).
        const UNCONFIRMED = 1 << 5;
    }
}

/// A candidate for the transition. It is required if it has a cause, and runnable unless it has a blocker.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Action {
    pub resource: Option<ResourceIdx>,
    pub node: Option<NodeIdx>,
    pub operation: Operation,
    pub interval_ms: u32,
    pub cause: Option<Cause>,
    pub blocker: Option<Blocker>,
    pub(crate) remark: Option<Remark>,
    pub(crate) flags: Flags,
    /// The expected exit status of the agent.
    pub(crate) expected: u8,
}

impl Action {
    /// An optional, runnable action.
    pub(crate) fn new(resource: Option<ResourceIdx>, operation: Operation, node: Option<NodeIdx>) -> Action {
        Action {
            resource,
            node,
            operation,
            interval_ms: 0,
            cause: None,
            blocker: None,
            remark: None,
            flags: Flags::empty(),
            expected: 0,
        }
    }

    pub(crate) fn pseudo(resource: Option<ResourceIdx>, operation: Operation) -> Action {
        Action { flags: Flags::PSEUDO, ..Action::new(resource, operation, None) }
    }

    pub fn is_required(&self) -> bool {
        self.cause.is_some()
    }

    pub fn is_runnable(&self) -> bool {
        self.blocker.is_none()
    }

    pub fn is_pseudo(&self) -> bool {
        self.flags.contains(Flags::PSEUDO)
    }

    pub fn is_probe(&self) -> bool {
        self.operation == Operation::Monitor && self.interval_ms == 0
    }

    pub fn is_cancellation(&self) -> bool {
        self.flags.contains(Flags::CANCELS)
    }

    pub(crate) fn is_migrating(&self) -> bool {
        self.flags.contains(Flags::MIGRATING)
    }

    /// Whether the action belongs in the graph, provided that it can run.
    pub(crate) fn is_wanted(&self) -> bool {
        self.is_required() || self.flags.contains(Flags::KEPT)
    }

    /// Makes the action required. An earlier cause stays.
    pub(crate) fn require(&mut self, cause: Cause) {
        self.cause.get_or_insert(cause);
    }

    /// Makes the action unrunnable. An earlier blocker stays.
    pub(crate) fn block(&mut self, blocker: Blocker) {
        self.blocker.get_or_insert(blocker);
    }
}
