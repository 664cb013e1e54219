//! `relevo vip`: addresses that follow the health of their interfaces and of a service.
//!
//! [`plan`] has every node [`survey`] itself, and compares the wanted resources and constraints ([`layout`]) with the CIB.
//! [`apply`] runs the steps that are left, and undoes them if one fails. Nothing is stored outside the CIB, from which
//! [`cib_model::vip`] reads a virtual IP back.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests make their own files"))]

mod apply;
mod claim;
mod conversion;
mod edit;
mod fast;
pub mod file;
mod judge;
pub mod keepalived;
mod layout;
mod manage;
mod members;
mod new_cluster;
mod notes;
mod ownership;
mod place;
mod plan;
mod preference;
mod quorum;
mod references;
mod repair;
mod request;
mod site;
mod step;
pub mod survey;
#[cfg(test)]
mod tests;

pub use agents::vip_notify::Role;
pub use apply::{Detail, apply, predict};
pub use claim::Claim;
pub use conversion::plan_conversion;
pub use manage::{VirtualIp, ip_of, list, move_to, remove};
pub use members::{ChangesReport, NodeChange, RemovalReport, RosterReport};
pub use plan::{Plan, PlanReport, plan};
pub use preference::undo_move;
pub use quorum::QuorumRule;
pub use request::{CheckOptions, Millis, Request, RequestReport};
pub use site::SiteReport;
pub use step::Step;

/// How long the cluster may take to settle after a step. A systemd unit has 100 s to start.
const SETTLE: admin::Wait = admin::Wait::Seconds(120);

fn pairs(all: &[(&str, &str)]) -> cib_model::Pairs {
    cib_model::Pairs(all.iter().map(|(name, value)| (name.to_string(), value.to_string())).collect())
}
