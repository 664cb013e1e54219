//! The state that the driver keeps for the next daemon on this node.

use executor::{Agent, InheritedAgent, Recurrence};
use serde::{Deserialize, Serialize};
use xml::Document;

use super::encoding::text;

/// A driver uses saved state for this long after a daemon last ran, in ms. That covers a hang and the restart after it. Later,
/// an administrator may have started or stopped resources by hand, and the other nodes no longer wait for this one.
pub const SAVED_STATE_LIFETIME_MS: u64 = 60_000;

/// The start parameters of one resource.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Start {
    pub agent: Agent,
    pub parameters: Vec<(String, String)>,
}

/// What is known about one resource on this node.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SavedResource {
    /// Its `<lrm_resource>`.
    #[serde(with = "text")]
    pub history: Document,
    pub recurring: Vec<Recurrence>,
    /// The call that is changing the resource. The history is out of date unless that call's result is recovered.
    pub changing: Option<i32>,
}

impl SavedResource {
    pub fn id(&self) -> &str {
        self.history.root_element().attr("id").unwrap_or_default()
    }
}

/// What an earlier daemon on this node has left.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Restored {
    pub resources: Vec<SavedResource>,
    /// The driver reports the end of each with [`Input::OperationEnd`](crate::Input::OperationEnd), as for its own agents.
    pub agents: Vec<InheritedAgent>,
}

/// What an earlier daemon has saved, and what has happened since.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct SavedStatus {
    #[serde(with = "text")]
    pub status: Document,
    /// The time since that daemon last handled its inputs, in ms.
    pub absent_ms: u64,
    /// The number of Corosync's members, if the ring is still the one that it last saw.
    pub unchanged_ring: Option<usize>,
    /// No other node has sent a message that the daemon did not handle.
    #[serde(default)]
    pub has_missed_nothing: bool,
}
