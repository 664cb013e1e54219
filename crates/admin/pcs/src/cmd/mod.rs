//! The commands, one module per topic; each brings the table of its words.

mod acl;
mod alert;
mod alert_config;
pub(crate) mod backup;
pub(crate) mod booth;
mod checkpoint;
pub(crate) mod cluster;
mod config;
mod constraint;
mod daemon;
mod defaults;
mod element;
mod fencing;
mod host;
mod kinds;
mod level_config;
mod levels;
mod node;
mod node_config;
mod operation;
mod property;
mod puppet;
mod qdevice;
mod query;
pub(crate) mod quorum;
mod recovery;
pub(crate) mod resource;
mod sbd;
mod scsi;
mod status;
mod stonith;
mod tag;

use admin::rule::{Allowed, Condition};
use admin::{Report, Reports, rule};
pub(crate) use host::credentials;

use crate::context::Context;
use crate::router::Command;

/// The rule that words make, if it is one and may stand here; collects what is wrong.
fn read_rule(
    context: &mut Context<'_>,
    words: &[String],
    allowed: Allowed,
    issues: &mut Reports,
) -> Option<Condition> {
    if words.len() > 1 {
        context.deprecated(
            "Specifying a rule as multiple arguments is deprecated and might be removed in a future release, specify \
             the rule as a single string instead",
        );
    }
    let text = words.join(" ");
    if text.trim().is_empty() {
        issues.push(Report::new("No rule expression was specified"));
        return None;
    }
    match rule::parse(&text) {
        Ok(condition) => {
            issues.0.extend(rule::check(&condition, allowed).0);
            Some(condition)
        }
        Err(error) => {
            issues.push(Report::new(error.to_string()));
            None
        }
    }
}

pub use pacemaker_client::properties::purpose;

/// All commands, in the order in which usage shows them.
pub const TABLES: &[&[Command]] = &[
    cluster::COMMANDS,
    resource::COMMANDS,
    operation::COMMANDS,
    defaults::COMMANDS,
    stonith::COMMANDS,
    levels::COMMANDS,
    fencing::COMMANDS,
    scsi::COMMANDS,
    constraint::COMMANDS,
    property::COMMANDS,
    acl::COMMANDS,
    host::COMMANDS,
    daemon::COMMANDS,
    sbd::COMMANDS,
    crate::local::COMMANDS,
    recovery::COMMANDS,
    status::COMMANDS,
    config::COMMANDS,
    backup::COMMANDS,
    checkpoint::COMMANDS,
    quorum::COMMANDS,
    quorum::device::COMMANDS,
    qdevice::COMMANDS,
    node::COMMANDS,
    alert::COMMANDS,
    tag::COMMANDS,
    booth::COMMANDS,
    booth::running::COMMANDS,
    element::COMMANDS,
    query::COMMANDS,
];
