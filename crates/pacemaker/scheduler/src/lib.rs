//! The scheduler: a function from a CIB and a time to a transition graph.
//!
//! Each stage is a module with one entry function, which takes the results of the earlier stages and returns its own.
//! [`ClusterState::read`] runs the first two stages, which is all that status tools need.
//! `docs/internals/scheduler.md` explains the design.

pub mod config;
pub mod constraints;
mod devices;
pub mod digest;
pub mod graph;
pub mod ids;
mod messages;
pub mod node_map;
pub mod observed;
pub mod placement;
pub mod plan;
mod recheck;
mod requirements;
mod schedule;
mod state;

use base::iso8601::{Moment, Zone};
use cib_model::text::parse_int;
use xml::Document;

pub use base::Role;
pub use devices::{FenceDevice, fence_devices};
pub use ids::{NodeIdx, ResourceIdx};
pub use messages::{Level, Message, Messages, Topic};
pub use recheck::Recheck;
pub use schedule::{AgentCall, Schedule, schedule};
pub use state::ClusterState;

/// The newest major version of the feature set that the scheduler understands.
const FEATURE_SET_MAJOR_MAX: i64 = 3;

/// The inputs other than the CIB.
#[derive(Debug, Clone, Default)]
pub struct Settings {
    /// Seconds since 1970.
    pub now_s: i64,
    /// The time zone of dates that name none.
    pub zone: Zone,
    /// Replaces `zone` in rules but not in displays, for a simulated time that names its own zone.
    pub rule_zone: Option<Zone>,
    /// Secret parameters were removed from the CIB.
    pub sanitized: bool,
    /// Configured IDs of resources that, with their descendants, are taken to have stickiness 0.
    pub without_stickiness: Vec<String>,
}

impl Settings {
    pub fn now(&self) -> Moment {
        Moment { epoch_s: self.now_s, zone: self.rule_zone.unwrap_or(self.zone) }
    }
}

/// Why the scheduler refuses a document.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Error {
    #[error("the document is <{0}>, not <cib>: the scheduler requires a complete CIB")]
    NotACib(String),
    #[error(
        "the CIB has feature set {0}, newer than {FEATURE_SET_MAJOR_MAX}.x: upgrade Relevo on this node first"
    )]
    FeatureSetTooNew(String),
}

/// Checks that the scheduler can work with a document.
///
/// # Errors
/// If it is not a CIB, or its feature set is too new.
pub fn check_input(cib: &Document) -> Result<(), Error> {
    let root = cib.root_element();
    if root.name() != "cib" {
        return Err(Error::NotACib(root.name().to_string()));
    }
    match root.attr("crm_feature_set") {
        Some(version) if parse_int(version) > Some(FEATURE_SET_MAJOR_MAX) => {
            Err(Error::FeatureSetTooNew(version.to_string()))
        }
        _ => Ok(()),
    }
}
