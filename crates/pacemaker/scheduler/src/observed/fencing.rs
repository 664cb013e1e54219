//! Why a node cannot be trusted, and whether it can be fenced.

use std::fmt;

use cib_model::text::Str;

use crate::config::{Configuration, QuorumPolicy};
use crate::{ClusterState, Level, NodeIdx, Topic};

/// The texts are part of the transition summary.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FenceReason {
    /// The node has no state at all.
    Unaccounted,
    NeverSeen,
    Rejected,
    PendingTooLong,
    NoLongerMember,
    ControllerLost,
    InvalidState,
    Requested,
    NoQuorum,
    TicketLost,
    ResourceFailed(Str),
    ResourceStranded(Str),
    /// As `ResourceStranded`, but a new connection to the remote node makes the fencing unnecessary.
    Disconnected(Str),
    ConnectionFailed,
    Unreachable,
    GuestFailed,
    NotUnfenced,
    DeviceChanged,
}

impl fmt::Display for FenceReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Unaccounted => "node is unclean",
            Self::NeverSeen => "peer has not been seen by the cluster",
            Self::Rejected => "peer failed Pacemaker membership criteria",
            Self::PendingTooLong => "peer pending timed out on joining the process group",
            Self::NoLongerMember => "peer is no longer part of the cluster",
            Self::ControllerLost => "peer process is no longer available",
            Self::InvalidState => "peer has an invalid join state",
            Self::Requested => "fencing was requested",
            Self::NoQuorum => "cluster does not have quorum",
            Self::TicketLost => "deadman ticket was lost",
            Self::ResourceFailed(id) => return write!(f, "{id} failed there"),
            Self::ResourceStranded(id) | Self::Disconnected(id) => {
                return write!(f, "{id} is thought to be active there");
            }
            Self::ConnectionFailed => "remote connection is unrecoverable",
            Self::Unreachable => "resources are active but connection is unrecoverable",
            Self::GuestFailed => "guest is unclean",
            Self::NotUnfenced => "node has not been unfenced",
            Self::DeviceChanged => "Device parameters changed",
        })
    }
}

impl FenceReason {
    /// Whether a new connection could clear the node.
    fn is_provisional(&self) -> bool {
        matches!(self, FenceReason::Disconnected(_))
    }
}

/// Everything that speaks against a node, in the order in which it was found.
#[derive(Debug, Clone, Default)]
pub(crate) struct Suspicions(Vec<FenceReason>);

impl Suspicions {
    pub fn add(&mut self, reason: FenceReason) {
        self.0.push(reason);
    }

    pub(super) fn decisive(&self) -> Option<&FenceReason> {
        self.0.iter().find(|reason| !reason.is_provisional()).or(self.0.last())
    }
}

/// Brings the state of these nodes up to date with their suspicions. A guest is fenced by recovering its launcher.
pub(crate) fn judge(state: &mut ClusterState, nodes: impl IntoIterator<Item = NodeIdx>) {
    for node in nodes {
        let own = &mut state.observed.nodes[node];
        let launcher =
            state.config.node_launcher(node).map(|launcher| &mut state.observed.resources[launcher]);
        match (own.suspicions.decisive().cloned(), launcher) {
            (reason, None) => {
                own.unclean = reason.is_some();
                own.fence_reason = reason;
            }
            (Some(_), Some(launcher)) if launcher.managed => {
                launcher.require_recovery();
                own.fence_reason = Some(FenceReason::GuestFailed);
            }
            _ => {}
        }

        // A lost ticket makes a node unclean after the copies have been counted.
        for &primitive in &state.observed.nodes[node].active {
            if state.resource_state(primitive).is_duplicated {
                state.observed.resources[primitive].is_duplicated =
                    super::resources::has_surplus_copy(state, primitive);
            }
        }
    }
}

/// Adds a message for each node that is unclean for one of the selected reasons.
pub(crate) fn announce(state: &mut ClusterState, is_selected: impl Fn(&FenceReason) -> bool) {
    for node in state.config.node_order.clone() {
        let own = state.node_state(node);
        let Some(reason) = own.fence_reason.as_ref().filter(|reason| own.unclean && is_selected(reason))
        else {
            continue;
        };
        let kind = if state.node(node).is_cluster_node() { "Cluster" } else { "Remote" };
        let fate = if is_possible(state, node) { "will be fenced" } else { "is unclean" };
        let text = format!("{kind} node {} {fate}: {reason}", state.node_name(node));
        state.observed.messages.situation(text);
    }
}

/// Reports a configuration in which no recovery would be safe.
pub(super) fn check_devices(config: &mut Configuration) {
    if config.options.fencing_enabled && !config.has_fence_device {
        config.messages.push(Level::Error, Topic::NoFenceDevices, NO_FENCE_DEVICES);
    }
}

const NO_FENCE_DEVICES: &str = "Resource start-up disabled since no fencing resources have been defined. \
    Create a fence device, or run 'relevo protect' to choose one. Set fencing-enabled=false only if a resource can safely \
    run on two nodes at once.";

/// Whether this partition acts for the whole cluster.
pub(crate) fn has_authority(state: &ClusterState) -> bool {
    state.config.options.has_quorum || state.config.options.no_quorum_policy == QuorumPolicy::Ignore
}

/// A partition without quorum may fence only its own nodes. The others may belong to the partition that provides the services.
pub(crate) fn is_possible(state: &ClusterState, node: NodeIdx) -> bool {
    is_possible_among(state, node, |_| true)
}

/// As [`is_possible`], for a caller that knows which cluster nodes may run the connection of a remote node.
pub(crate) fn is_possible_among(
    state: &ClusterState,
    node: NodeIdx,
    may_connect: impl Fn(NodeIdx) -> bool,
) -> bool {
    let options = &state.config.options;
    let has_means = options.fencing_enabled && state.config.has_fence_device;
    let has_authority = has_authority(state);
    let is_online = |node| state.node_state(node).online;

    if let Some(launcher) = state.config.node_launcher(node) {
        return (has_means && has_authority)
            || state.resource_state(launcher).active_on.iter().all(|host| {
                is_online(*host) || !(state.node(*host).is_cluster_node() || state.node_state(*host).unclean)
            });
    }

    // A remote node that appears to be online may be connected to another partition by now.
    let mut hosts =
        state.config.nodes.indices().filter(|host| state.node(*host).is_cluster_node() && may_connect(*host));
    let is_ours = if state.node(node).connection.is_none() {
        is_online(node)
    } else {
        options.fence_remote_without_quorum || hosts.all(is_online)
    };
    has_means && (has_authority || is_ours)
}
