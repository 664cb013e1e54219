//! The scheduler: a pure function from a CIB and a time to a transition.
//!
//! Read [`schedule`] first. It goes through stages, each in its own module, over one set of arenas
//! ([`Cluster`]):
//!
//! 1. `expand`: expands what the configuration implies (templates, guests, bundles);
//! 2. `unpack`: loads nodes, resources and history into the arenas;
//! 3. `constraints`: unpacks location, colocation and ordering constraints;
//! 4. `assign`: assigns resources to nodes;
//! 5. `actions`: creates the required actions;
//! 6. `order`: orders the actions and propagates their effects on each other;
//! 7. `graph`: builds the transition graph.
//!
//! Status tools need only [`Cluster::unpack`]. This crate reads no clock and does no I/O: the time is an argument, and
//! messages are collected in [`Cluster::messages`].
//!
//! Behaviour matches Pacemaker 3.0 (Pacemaker Explained). Where an upstream result depends on the order of lists or hash
//! tables, that order is reproduced.

mod actions;
mod assign;
mod cluster;
mod constraints;
mod decide;
mod deep;
mod devices;
pub mod digest;
mod expand;
mod graph;
mod hash_order;
mod model;
mod order;
mod summary;
mod trail;
mod unpack;

pub use cluster::{
    Cluster, Config, FailedOp, Level, Line, Message, NO_FENCE_DEVICES_MESSAGE, NoQuorum, Options, Placement,
    add_scores, fatal_failure_message,
};
pub use decide::{Decision, Error, check_input, schedule, schedule_shared};
pub use deep::with_deep_stack;
pub use devices::{FenceDevice, fence_devices};
pub use graph::{AgentCall, Graph};
pub use model::*;
pub use summary::{SummaryLine, summary};
pub use trail::Step;
