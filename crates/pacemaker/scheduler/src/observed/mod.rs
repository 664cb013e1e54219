//! The state stage: what the status section shows about nodes and resources.
//!
//! Each history is reduced to a [`Presence`]. The state of a resource is a summary of its presences, and the state of a remote
//! node follows from that of its connection. Nodes are therefore read in layers, beginning with the cluster nodes.

mod chronology;
mod entry;
mod evidence;
mod expiry;
mod fail_counts;
pub(crate) mod fencing;
mod identity;
mod migration;
mod nodes;
mod policy;
mod presence;
mod report;
mod resources;
mod summary;
#[cfg(test)]
mod tests;

use cib_model::fast_hash::FastMap;
use cib_model::status::{self, EmptyProbes};
use cib_model::text::{Str, Table};

pub use chronology::{oldest_first, since_start};
pub use fail_counts::FailCount;
pub use fencing::FenceReason;
pub use migration::Migration;
pub use nodes::NodeState;
pub use presence::Presence;
pub(crate) use presence::Recurring;
pub use resources::{BlockReason, Lock, Pending, ResourceState};

use crate::config::Configuration;
use crate::ids::IndexVec;
use crate::{ClusterState, Messages, NodeIdx, Recheck, ResourceIdx};

#[derive(Debug, Clone)]
pub struct Observed {
    pub nodes: IndexVec<NodeIdx, NodeState>,
    pub resources: IndexVec<ResourceIdx, ResourceState>,
    pub tickets: Vec<Ticket>,
    /// The failed operations that have not expired.
    pub failures: Vec<Failure>,
    pub bans: Vec<Ban>,
    /// The fail counts that have expired, or that belong to parameters which have changed since.
    pub(crate) obsolete_failures: Vec<(ResourceIdx, NodeIdx)>,
    /// The fail counts of active resources with a changed definition. The change may be unrelated, so they count until they are cleared.
    pub(crate) redefined: Vec<(ResourceIdx, NodeIdx)>,
    pub(crate) expired_locks: Vec<(ResourceIdx, NodeIdx)>,
    /// An anonymous instance for each name under which one has a history.
    pub(crate) history_names: FastMap<Str, ResourceIdx>,
    pub messages: Messages,
    pub recheck: Recheck,
}

/// A failed operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Failure {
    pub resource: ResourceIdx,
    pub node: NodeIdx,
    pub record: xml::NodeId,
}

/// The history rules out a node for a resource and its descendants.
#[derive(Debug, Clone, Copy)]
pub struct Ban {
    pub resource: ResourceIdx,
    /// `None` stands for all nodes.
    pub node: Option<NodeIdx>,
    pub reason: BanReason,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum BanReason {
    /// A probe has found that the agent cannot work on the node.
    Unusable(Failure),
    HardFailure(Failure),
    FatalFailure(Failure),
    FailedStop(Failure),
    StopPolicy(Failure),
    MigratePolicy(Failure),
    /// This primitive has reached its `migration-threshold`.
    Threshold(ResourceIdx),
    /// `multiple-active=stop_only`.
    MultiplyActive,
}

#[derive(Debug, Clone, Default)]
pub struct Ticket {
    pub id: Str,
    pub granted: bool,
    pub standby: bool,
    pub last_granted_s: Option<i64>,
    pub attributes: Table,
}

/// The `<node_state>` of each node that has one.
type Reports<'a> = FastMap<NodeIdx, status::NodeState<'a>>;

pub(crate) fn observe(mut config: Configuration) -> ClusterState {
    fencing::check_devices(&mut config);
    let cib = config.cib.clone();
    let observed = Observed {
        nodes: IndexVec::default(),
        resources: IndexVec::default(),
        tickets: status::tickets(&cib).filter_map(ticket).collect(),
        failures: Vec::new(),
        bans: Vec::new(),
        obsolete_failures: Vec::new(),
        redefined: Vec::new(),
        expired_locks: Vec::new(),
        history_names: FastMap::default(),
        messages: Messages::default(),
        recheck: config.recheck,
    };
    let mut state = ClusterState { config, observed };
    resources::add_missing(&mut state);
    let mut identities = identity::Identities::new(&state);
    let mut empty_probes = EmptyProbes::new(&cib);

    let mut reports = Reports::default();
    let mut unmatched: Vec<_> = status::nodes(&cib).collect();
    let mut unread = Vec::new();
    loop {
        // The history of a removed connection brings its node back, so that the resources there can be stopped.
        unread.extend(nodes::add_missing(&mut state, &mut unmatched, &mut reports));
        let layer = nodes::take_layer(&state, &mut unread);
        if layer.is_empty() {
            break;
        }

        let mut changed = Vec::new();
        for node in layer {
            nodes::assess(&mut state, node, reports.get(&node).copied());
            let mut histories: Vec<_> =
                reports.get(&node).into_iter().flat_map(|report| report.histories()).collect();
            identities.sort_numbered(&mut histories);
            for history in histories {
                let is_empty = empty_probes.matches(history);
                changed.extend(presence::read(&mut state, &mut identities, node, history, is_empty));
            }
        }
        identities.link_orphans(&mut state);

        // What the failure of a connection means depends on whether another resource has its host fenced.
        changed.sort_unstable_by_key(|primitive| (state.resource(*primitive).is_connection, *primitive));
        changed.dedup();
        for primitive in changed {
            migration::reconcile(&mut state, primitive, &reports);
            summary::update(&mut state, primitive);
        }
        let known: Vec<_> = state.observed.nodes.indices().collect();
        fencing::judge(&mut state, known);
    }

    fencing::announce(&mut state, |reason| *reason != FenceReason::Unaccounted);
    resources::conclude(&mut state);
    fail_counts::apply_thresholds(&mut state);
    state
}

fn ticket(recorded: status::TicketState<'_>) -> Option<Ticket> {
    Some(Ticket {
        id: recorded.id().filter(|id| !id.is_empty())?.into(),
        granted: recorded.is_granted(),
        standby: recorded.is_in_standby(),
        last_granted_s: recorded.last_granted_s(),
        attributes: recorded.attributes().filter(|(name, _)| *name != "id").collect(),
    })
}
