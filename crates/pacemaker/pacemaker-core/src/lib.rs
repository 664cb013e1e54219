//! The Pacemaker of one node as a sans-IO core. The daemon and the simulator drive the same code.
//!
//! Start with [`Pacemaker`]. Pass each [`Input`] to [`Pacemaker::handle`], then perform the outputs of
//! [`Pacemaker::poll_output`] until there are none. Some outputs need an answer, which may be given immediately. When all
//! pending inputs are handled, [`Pacemaker::write_collected`] writes the batched updates. [`Pacemaker::poll_timeout`]
//! returns the deadline for [`Input::Timeout`].
//!
//! # Structure
//!
//! Each folder may use only those of lower layers; `xtask/src/parts.rs` enforces that.
//!
//! | Layer | Folder | Job |
//! |---|---|---|
//! | recorder | `recording` | records the inputs, and replays them |
//! | top level | `router` | [`Pacemaker`]: owns the parts, the controller and the copy of the CIB, and routes between them |
//! | parts | `cib_manager` | serves the clients of the CIB, and saves and answers each change |
//! | | `controller_service` | relays and answers the requests of clients to the controller |
//! | | `scheduling` | decides when the scheduler may run, and how many actions this node accepts |
//! | | `fence` | fences nodes, and runs fence devices |
//! | | `resources` | runs operations, here and on remote nodes, and records their results |
//! | | `node_attributes` | replicates node attributes, and writes them to the CIB |
//! | | `lifecycle` | this daemon's first join, its shutdown, and the loss of Corosync |
//! | | `reporting` | the event log and alerts |
//! | common | `common` | `Shared`, which parts read; `Effects`, which they return; the clients and their ACLs |
//! | types | `interface` | [`Input`], [`Output`] and the types in them |
//!
//! No part uses another one. The router gives a part an input and `&Shared`. The part changes its own state, and appends
//! effects to a list, which the router then performs (`router/effects.rs`).
//!
//! - **An operation's result** goes to `resources` (`Resources::record`), which returns it as an update for the CIB.
//! - **A lost node** goes through `router/membership.rs` to the controller, which asks `scheduling` for a transition and `fence`
//!   for the fencing.
//! - **A change of the CIB** goes through `router/cib_changes.rs` to `cib_manager`, and then to the other parts and the controller.

mod cib_manager;
mod common;
mod controller_service;
pub mod fence;
mod interface;
mod lifecycle;
mod node_attributes;
pub mod recording;
mod reporting;
mod resources;
mod router;
mod scheduling;

pub use common::{Client, Clients, DAEMON_USER};
pub use interface::{
    Answer, Config, Group, Identity, Input, Level, Line, LinkEvent, Members, Now, Output, Request, Restored,
    SAVED_STATE_LIFETIME_MS, SavedResource, SavedStatus, Service, Start,
};
pub use lifecycle::{COROSYNC_WAIT_MS, HandshakeEnd, RemotePings, SbdHandshake};
pub use reporting::Decisions;
pub use router::Pacemaker;
