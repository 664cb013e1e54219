//! What the parts have in common: the state that they read ([`Shared`]), the effects that they return ([`Effects`]), and the
//! clients that they serve ([`Clients`]). The other modules are rules and formats that several parts need.

pub(crate) mod acl;
mod clients;
mod effects;
pub(crate) mod malformed;
pub(crate) mod result_batch;
mod shared;
pub(crate) mod watchdog;

pub use clients::{Client, Clients, DAEMON_USER};
pub(crate) use clients::{Proxied, Watcher};
pub(crate) use effects::{ControllerInput, Effect, Effects, RemoteEffect};
pub(crate) use shared::{RemoteNodes, Shared, env};
