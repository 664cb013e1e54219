//! The observed stage: what runs where, what has failed, and which nodes must be fenced (N, H, F).

mod aftermath;
mod entry;
mod evidence;
mod expiry;
mod facts;
mod fail_counts;
pub(crate) mod fencing;
mod merge;
mod migration;
mod nodes;
mod owner;
mod policy;
mod reading;
mod records;
mod recovery;
mod report;
mod resources;
#[cfg(test)]
mod tests;

use cib_model::fast_hash::FastMap;
use cib_model::text::Str;

pub use facts::*;
pub use fail_counts::FailCount;
pub use reading::observe;
pub use records::{EntryToCheck, entries_to_check, oldest_first, since_start};

use crate::digest::Comparer;
use crate::ids::IndexVec;
use crate::{Messages, NodeIdx, Recheck, ResourceIdx};

/// The state of the cluster according to the status section.
#[derive(Debug, Clone)]
pub struct Observed {
    pub nodes: IndexVec<NodeIdx, NodeState>,
    pub resources: IndexVec<ResourceIdx, ResourceState>,
    /// The tickets that have a state, in document order.
    pub tickets: Vec<Ticket>,
    /// The list of failed operations (F6).
    pub failures: Vec<Failure>,
    /// In the order of reading.
    pub score_effects: Vec<ScoreEffect>,
    /// In node order.
    pub reached_thresholds: Vec<ReachedThreshold>,
    /// In the order of reading.
    pub demands: Vec<Demand>,
    /// Last failures whose digests can be compared only after placement (CH2.5), in the order of reading.
    pub deferred_failures: Vec<Failure>,
    /// The comparisons made so far. A later stage continues with a copy (DG3.2).
    pub comparer: Comparer,
    pub messages: Messages,
    /// Includes the times that the configuration proposes.
    pub recheck: Recheck,
    /// The primitives that have each history name, in ascending order.
    pub(crate) history_names: FastMap<Str, Vec<ResourceIdx>>,
}
