//! The manager of one node as a sans-IO core: the copy of the CIB, the history, the controller, the executor, node
//! attributes, the fencer, and all that passes between them. The daemon and the simulator drive the same one.
//!
//! Read [`Manager`] first. Give it what arrives ([`Manager::handle`]), and after each [`Input`] carry out [`Manager::poll_output`]
//! until there is nothing left; some outputs want an answer, which may be given at once. When all that waits has been
//! handled, [`Manager::write_collected`] writes what the turn has brought together. [`Manager::poll_timeout`] tells
//! when [`Input::Timeout`] is due at the latest.

mod alerts;
mod alone;
mod attrd;
mod cib_service;
mod clients;
mod clocks;
mod controld;
mod copy;
mod core;
mod described;
pub mod fence;
mod floating;
mod history;
mod input;
mod local;
mod mixed;
mod options;
mod orders;
mod output;
mod pacemakerd;
pub mod recording;
mod results;
mod rights;
mod short_timeouts;
mod started;
mod story;
mod strays;

pub use alone::ENGINE_WAIT_MS;
pub use clients::{Answer, Client, Clients, DAEMON_USER, Request, Service};
pub use core::{Config, Identity, Manager, Now};
pub use input::Input;
pub use output::{Group, Level, Line, Members, Output};
pub use pacemakerd::{HandshakeEnd, SbdHandshake};
pub use started::Start;
