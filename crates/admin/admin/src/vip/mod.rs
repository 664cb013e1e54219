//! `relevo vip`: a virtual IP that follows the health of its interface and of a service.
//!
//! [`plan`] has every node [`survey`] itself, and compares the wanted resources and constraints with the CIB. [`apply`] runs
//! the missing steps, and undoes them if one fails. Nothing else is stored: the parts of a virtual IP are found by their ids.

mod apply;
mod layout;
mod manage;
mod plan;
mod request;
mod step;
pub mod survey;

pub use apply::apply;
pub use manage::{VirtualIp, list, move_to, remove};
pub use plan::{Plan, plan};
pub use request::Request;
pub use step::Step;

/// How long the cluster may take to settle after a step. A systemd unit has 100 s to start.
const SETTLE: crate::Wait = crate::Wait::Seconds(120);
