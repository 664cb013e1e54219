//! The commands, one module per topic. Each module has a table of its commands.

mod acl;
mod alert;
mod alert_config;
mod backup;
mod booth;
mod checkpoint;
mod cluster;
mod config;
mod constraint;
mod defaults;
mod dr;
mod element;
mod fencing;
mod host;
mod kinds;
mod level_config;
mod levels;
mod node;
mod node_config;
mod operation;
mod pcsd;
mod property;
mod qdevice;
mod query;
mod quorum;
pub(crate) mod resource;
mod sbd;
mod scsi;
mod status;
mod stonith;
mod tag;
mod text_v011;

pub(crate) use host::credentials;

use crate::context::Context;
use crate::router::Command;

/// Joins the arguments that form a rule.
fn rule_text<S: AsRef<str>>(context: &mut Context<'_>, words: &[S]) -> String {
    if words.len() > 1 {
        context.deprecated(
            "Specifying a rule as multiple arguments is deprecated; put the whole rule in quotes",
        );
    }
    admin::report::strings(words).join(" ")
}

pub use cib_model::properties::purpose;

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
    pcsd::COMMANDS,
    sbd::COMMANDS,
    crate::local::COMMANDS,
    dr::COMMANDS,
    status::COMMANDS,
    config::COMMANDS,
    backup::COMMANDS,
    checkpoint::COMMANDS,
    quorum::COMMANDS,
    qdevice::COMMANDS,
    node::COMMANDS,
    alert::COMMANDS,
    tag::COMMANDS,
    booth::COMMANDS,
    element::COMMANDS,
    query::COMMANDS,
];
