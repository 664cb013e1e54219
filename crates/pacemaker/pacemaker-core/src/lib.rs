//! The Pacemaker of one node as a sans-IO core: the copy of the CIB, the history, the controller, the executor, node
//! attributes, the fencer, and the routing between them. The daemon and the simulator drive the same code.
//!
//! Start with [`Pacemaker`]. Pass each [`Input`] to [`Pacemaker::handle`], then perform the outputs of
//! [`Pacemaker::poll_output`] until there are none. Some outputs need an answer, which may be given immediately. When all
//! pending inputs are handled, [`Pacemaker::write_collected`] writes the batched updates. [`Pacemaker::poll_timeout`]
//! returns the deadline for [`Input::Timeout`].

mod acl;
mod alerts;
mod attrd;
mod change_log;
mod cib_service;
mod cib_sync;
mod clients;
mod clock_skew;
mod context;
mod controld;
mod core;
mod corosync_loss;
mod decisions;
mod events;
pub mod fence;
mod history;
mod input;
mod invalid_cib;
mod lrm;
mod malformed;
mod metadata_cache;
mod migration;
mod mixed_versions;
mod node_loss;
mod operation_log;
mod options;
mod orphans;
mod outbox;
mod output;
mod pacemakerd;
pub mod recording;
mod refresh;
mod remote_nodes;
mod restart;
mod results;
mod saved_status;
mod shared;
mod short_timeouts;
mod start_params;
mod virtual_ips;

pub use clients::{Answer, Client, Clients, DAEMON_USER, Request, Service};
pub use core::{Config, Identity, Now, Pacemaker};
pub use corosync_loss::COROSYNC_WAIT_MS;
pub use decisions::Decisions;
pub use input::Input;
pub use output::{Group, Level, Line, Members, Output};
pub use pacemakerd::{HandshakeEnd, RemotePings, SbdHandshake};
pub use remote_nodes::LinkEvent;
pub use restart::{Restored, SAVED_STATE_LIFETIME_MS, SavedResource};
pub use saved_status::SavedStatus;
pub use start_params::Start;
