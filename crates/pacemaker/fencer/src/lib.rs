//! Fencing as a sans-IO core: devices, topology, choice of the executing node, and success criteria.
//!
//! Start with [`Fencer`]. Pass inputs to the `handle_*` functions (client and peer messages, agent results, membership,
//! configuration, timeouts); then drain [`Fencer::poll_output`] and call [`Fencer::poll_timeout`] for the next deadline.
//!
//! A fencing operation passes through `request` (a client asks), `admission` (it is recorded), `plan` and `coordinator` (all
//! nodes are queried and one is chosen), `call` (that node tries its devices) and `completion` (the result is broadcast). Each
//! use of a device is a `job`, which waits in the device's `queue` until `execute` runs the agent. Only
//! [`Outcome::is_success`] defines success.

mod admission;
mod call;
mod candidate;
mod capabilities;
mod common_options;
mod completion;
mod config;
mod coordinator;
mod core;
mod delay;
mod device;
mod execute;
mod history;
mod incarnations;
mod job;
pub mod lint;
mod message;
mod metadata;
mod operation;
mod outcome;
mod parameters;
mod plan;
mod progress;
mod queue;
mod request;
mod requester;
mod rng;
mod route;
pub mod sbd;
mod search;
mod timer;
mod topology;

pub use core::{Conclusion, Config, Fencer, Level, Now, Output, PendingRequest, Run};

pub use capabilities::Capabilities;
pub use common_options::metadata;
pub use completion::MANUAL_DELEGATE;
pub use config::{Configuration, NO_WATCHDOG, Settings, WATCHED};
pub use delay::DelayRange;
pub use device::{HOST_CHECKS, Registration, WATCHDOG};
pub use execute::{End, Ended};
pub use message::options;
pub use outcome::{Outcome, exit};
pub use parameters::{
    Parameters, host_map, host_pairs, hosts, is_fencing, rename_in_list, rename_in_map, seconds,
    with_semicolons,
};
pub use request::Trust;
pub use requester::Requester;
pub use topology::Topology;
