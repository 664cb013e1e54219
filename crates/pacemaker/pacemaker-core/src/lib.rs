//! The manager of one node as a sans-IO core: the copy of the CIB, the history, the controller, the executor, node
//! attributes, the fencer, and all that passes between them. The daemon and the simulator drive the same one.
//!
//! Read [`Pacemaker`] first. Give it what arrives ([`Pacemaker::handle`]), and after each [`Input`] carry out [`Pacemaker::poll_output`]
//! until there is nothing left; some outputs want an answer, which may be given at once. When all that waits has been
//! handled, [`Pacemaker::write_collected`] writes what the turn has brought together. [`Pacemaker::poll_timeout`] tells
//! when [`Input::Timeout`] is due at the latest.

mod acl;
mod alerts;
mod attrd;
mod cib_service;
mod cib_sync;
mod clients;
mod clock_skew;
mod controld;
mod core;
mod corosync_loss;
mod events;
pub mod fence;
mod history;
mod input;
mod lrm;
mod malformed;
mod metadata_cache;
mod mixed_versions;
mod options;
mod orphans;
mod output;
mod pacemakerd;
pub mod recording;
mod results;
mod short_timeouts;
mod start_params;
mod virtual_ips;

pub use clients::{Answer, Client, Clients, DAEMON_USER, Request, Service};
pub use core::{Config, Identity, Now, Pacemaker};
pub use corosync_loss::ENGINE_WAIT_MS;
pub use input::Input;
pub use output::{Group, Level, Line, Members, Output};
pub use pacemakerd::{HandshakeEnd, SbdHandshake};
pub use start_params::Start;
