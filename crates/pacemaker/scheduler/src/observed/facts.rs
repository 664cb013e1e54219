//! What the observed stage finds.

use std::fmt;

use base::{Score, Task};
use cib_model::text::{Str, Table};

use super::fail_counts::FailCounts;
use crate::config::Attributes;
use crate::ids::NodeSet;
use crate::{NodeIdx, ResourceIdx, Role};

/// The condition of a node according to the status section (N1 to N4).
#[derive(Debug, Clone, Default)]
pub struct NodeState {
    pub online: bool,
    pub unclean: bool,
    pub pending: bool,
    pub standby: bool,
    /// The node is in standby because of `on-fail=standby`.
    pub standby_on_fail: bool,
    pub maintenance: bool,
    pub shutting_down: bool,
    /// A cluster node that is expected to be a member.
    pub expected_up: bool,
    /// If the node is unclean, a successful reconnection spares it the fencing (N3.6).
    pub unconfirmed: bool,
    /// A remote or guest node that must be recovered before it is used again (N3.2).
    pub needs_reset: bool,
    /// A remote node whose fencing is recorded (N3.4).
    pub was_fenced: bool,
    /// The controller already treats this remote or guest node as in maintenance (N3.3).
    pub recorded_maintenance: bool,
    /// Resources may be probed on this node (N3.3).
    pub allows_probes: bool,
    /// The first reason for which the node is to be fenced (N5.2).
    pub fence_reason: Option<FenceReason>,
    /// The score of the node itself, for any resource (N1.3).
    pub base_score: Score,
    /// The total priority of the resources here, for `priority-fencing-delay` (N4.1).
    pub priority: i64,
    /// The permanent, transient and built-in node attributes (N1.4).
    pub attributes: Attributes,
    /// The node's utilization attributes (N1.6).
    pub capacity: Table,
    /// The primitives that are active here, in the order in which they were found.
    pub active: Vec<ResourceIdx>,
    pub(crate) fail_counts: FailCounts,
    /// The node's first `<node_state>`.
    pub(crate) element: Option<xml::NodeId>,
}

impl NodeState {
    pub fn attribute(&self, name: &str) -> Option<&str> {
        self.attributes.get(name).map(Str::as_str)
    }

    pub fn is_online_and_clean(&self) -> bool {
        self.online && !self.unclean
    }
}

/// The condition of a resource according to the histories of all nodes (H and F).
#[derive(Debug, Clone, Default)]
pub struct ResourceState {
    /// The resource's own current role (H6.3).
    pub role: Role,
    /// The resource's own next role; `Unknown` while it is undecided.
    pub next_role: Role,
    /// The nodes on which it runs or may be running (H6.2).
    pub active_on: Vec<NodeIdx>,
    /// The nodes on which it needs no probe (H6.6).
    pub known_on: NodeSet,
    /// The ID under which the nodes know it, if that differs from its own (H2.5).
    pub history_name: Option<Str>,
    pub managed: bool,
    pub maintenance: bool,
    pub blocked: Option<BlockReason>,
    pub failed: bool,
    pub must_stop: bool,
    /// A failure was treated as a success, so the migration threshold does not apply (F4.2).
    pub failure_ignored: bool,
    /// The value in effect (C3.7, F1.4).
    pub failure_timeout_ms: u32,
    /// It is configured for live migration, and no failed migration rules that out (MG1.1).
    pub allow_migrate: bool,
    /// A start has no result yet, so dependents must still wait for it (H4.6).
    pub has_pending_start: bool,
    /// The operation in progress that the status shows (H4.6).
    pub pending: Option<PendingOperation>,
    /// A live migration whose second half is still to be done (H5.2).
    pub partial_migration: Option<Migration>,
    /// The sources of dangling migrations (H5.2), in the order in which they were found.
    pub dangling_sources: Vec<NodeIdx>,
    /// The node that it waits for after a clean shutdown (H7.1).
    pub lock: Option<ShutdownLock>,
    /// The nodes for which there is a [`Demand::Stop`].
    pub(crate) stops_demanded: Vec<NodeIdx>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BlockReason {
    /// An operation failed on this node, and its policy is `block` (F5.1) or the node cannot be fenced (H4.3).
    Failure(NodeIdx),
    /// This primitive is multiply active, with `multiple-active=block` (H6.5).
    MultiplyActive(ResourceIdx),
    /// A ticket with `loss-policy=freeze` was lost (S6.2).
    Ticket,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PendingOperation {
    pub task: Task,
    pub node: NodeIdx,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Migration {
    pub source: NodeIdx,
    pub target: NodeIdx,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ShutdownLock {
    pub node: NodeIdx,
    pub since_s: i64,
}

/// A record of a failure. [`ClusterState::record`](crate::ClusterState::record) gives the details.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Failure {
    pub resource: ResourceIdx,
    pub node: NodeIdx,
    pub record: xml::NodeId,
}

/// What the history does to a score table (S1.4, step 2).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ScoreEffect {
    pub resource: ResourceIdx,
    pub change: ScoreChange,
    pub reason: HistoryReason,
    /// How many nodes existed at that point. They are those with the lowest indexes.
    pub node_count: usize,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ScoreChange {
    /// An orphan was found, and it and its members get their initial tables (S2.1).
    Found,
    Ban(NodeIdx),
    BanEverywhere,
    /// The whole table is replaced by bans (F4.3).
    ShutOut,
    /// It is given `INFINITY` on the node (H6.2).
    Pin(NodeIdx),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum HistoryReason {
    /// The resource is no longer configured (H2.4).
    Orphan,
    /// An unmanaged resource stays where it is (H6.2).
    Unmanaged,
    /// It is active on several nodes, with `multiple-active=stop_only` (H6.5).
    MultiplyActive,
    /// A probe has shown that it cannot run on the node (H4.4).
    MaskedProbe(Failure),
    /// A hard failure or a missing agent (F4.3).
    HardFailure(Failure),
    FatalFailure(Failure),
    FailedStop(Failure),
    /// The policy is `stop`, or a connection waits for its reconnect interval (F4.3).
    StopPolicy(Failure),
    /// The recovery is `migrate` (F5.1).
    MigratePolicy(Failure),
}

/// A primitive that has reached its migration threshold on a node (F3.1).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ReachedThreshold {
    pub resource: ResourceIdx,
    pub node: NodeIdx,
    pub fail_count: Score,
    /// F2.4 clears the failures, so there is no ban (F3.2).
    pub is_cleared: bool,
}

/// What the history asks of the actions (AC3).
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Demand {
    /// `managed` is the resource's state at that point (AC1.4), and `offline` the node's (AC2.2).
    Stop {
        resource: ResourceIdx,
        node: NodeIdx,
        managed: bool,
        offline: bool,
    },
    /// An earlier stop is no longer required (H6.7).
    WithdrawStop {
        resource: ResourceIdx,
        node: NodeIdx,
    },
    Demote {
        resource: ResourceIdx,
        node: NodeIdx,
        managed: bool,
    },
    /// F2.4. The action follows any fencing of the node `after_fencing` (FN3.4).
    ClearFailures {
        resource: ResourceIdx,
        node: NodeIdx,
        managed: bool,
        offline: bool,
        after_fencing: Option<NodeIdx>,
    },
    /// The shutdown lock has reached its limit, and is to be deleted (H7.1).
    ExpiredLock {
        resource: ResourceIdx,
        node: NodeIdx,
    },
    /// A recurring operation is in effect, and need not be started again (H6.8).
    RunningRecurring {
        resource: ResourceIdx,
        node: NodeIdx,
        task: Task,
        interval_ms: u32,
    },
    /// The node's fencing action exists from here on (FN1.1). `resource_count` leaves out later orphans (FN5.1).
    Fence {
        node: NodeIdx,
        reason: FenceReason,
        resource_count: usize,
        /// N5.1 at the time of the request (FN5.2).
        can_be_fenced: bool,
    },
}

/// Why a node is to be fenced (N2.3, N5.3).
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FenceReason {
    NeverSeen,
    FailedMembership,
    Requested,
    PendingTooLong,
    /// The only reason to which `priority-fencing-delay` applies (FN2.3).
    NoLongerMember,
    ControllerLost,
    UnknownState,
    UnexpectedlyDown,
    NoQuorum,
    /// The resource with this ID is active on the offline node (H6.1).
    ResourceActive(Str),
    /// The same on a remote node, which is not fenced if it can be reconnected.
    ResourceActiveUnconfirmed(Str),
    ResourceFailed(Str),
    ConnectionFailed,
    StopUnrunnable,
    /// The node runs a resource whose ticket has `loss-policy=fence` (S6.2).
    TicketLost,
    /// A remote node cannot be probed (PR1.2).
    ConnectionLost,
    /// An action is needed on a remote node that cannot be reached (RM2.1).
    ConnectionLostWhileActive,
    ConnectionLostWhileUnknown,
    /// No more specific reason was recorded (FN2.1).
    Unclean,
    GuestUnclean,
    /// This and the following are reasons for unfencing (FN4).
    DeviceAgentChanged,
    DeviceRestarts,
    DeviceReloads,
    DeviceMonitorChanged,
    /// The resource with this ID is to be started or probed on the node.
    RequiredBy(Str, Task),
}

impl fmt::Display for FenceReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FenceReason::NeverSeen => f.write_str("peer has not been seen by the cluster"),
            FenceReason::FailedMembership => f.write_str("peer failed Pacemaker membership criteria"),
            FenceReason::Requested => f.write_str("fencing was requested"),
            FenceReason::PendingTooLong => f.write_str("peer pending timed out on joining the process group"),
            FenceReason::NoLongerMember => f.write_str("peer is no longer part of the cluster"),
            FenceReason::ControllerLost => f.write_str("peer process is no longer available"),
            FenceReason::UnknownState => f.write_str("peer was in an unknown state"),
            FenceReason::UnexpectedlyDown => f.write_str("peer is unexpectedly down"),
            FenceReason::NoQuorum => f.write_str("cluster does not have quorum"),
            FenceReason::ResourceActive(id) => write!(f, "{id} is thought to be active there"),
            FenceReason::ResourceActiveUnconfirmed(id) => write!(
                f,
                "{id} is active there (fencing will be revoked if remote connection can be re-established elsewhere)"
            ),
            FenceReason::ResourceFailed(id) => write!(f, "{id} failed there"),
            FenceReason::ConnectionFailed => f.write_str("remote connection is unrecoverable"),
            FenceReason::StopUnrunnable => f.write_str("stop is unrunnable"),
            FenceReason::TicketLost => f.write_str("deadman ticket was lost"),
            FenceReason::ConnectionLost => f.write_str("the connection is unrecoverable"),
            FenceReason::ConnectionLostWhileActive => {
                f.write_str("resources are active but connection is unrecoverable")
            }
            FenceReason::ConnectionLostWhileUnknown => {
                f.write_str("resources are in unknown state and connection is unrecoverable")
            }
            FenceReason::Unclean => f.write_str("node is unclean"),
            FenceReason::GuestUnclean => f.write_str("guest is unclean"),
            FenceReason::DeviceAgentChanged => f.write_str("Device definition changed"),
            FenceReason::DeviceRestarts => f.write_str("Device parameters changed"),
            FenceReason::DeviceReloads => f.write_str("Device parameters changed (reload)"),
            FenceReason::DeviceMonitorChanged => f.write_str("Device parameters changed (reschedule)"),
            FenceReason::RequiredBy(id, task) => write!(f, "required by {id} {task}"),
        }
    }
}

/// The state of a ticket (S6.1).
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Ticket {
    pub id: Str,
    pub granted: bool,
    pub standby: bool,
    pub last_granted_s: Option<i64>,
}
