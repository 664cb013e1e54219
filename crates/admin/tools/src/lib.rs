//! Pacemaker's command-line tools.
//!
//! Each tool is a module with an option table ([`options::Tool`]) and an entry point; [`ENTRIES`] lists them by name. Shared
//! code is in [`session`] and [`options`].

pub mod options;

mod attribute;
mod bug_report;
mod cibadmin;
mod codes;
mod dates;
mod diff;
mod fence_agent;
mod list_options;
mod mon;
mod node;
mod output;
mod resource;
mod secret;
pub mod session;
mod shadow;
mod show_access;
mod stonith;
mod ticket;
mod verify;
mod xml_result;

use std::ffi::OsString;

/// An entry point: takes the arguments without the program name and returns the exit status.
pub type Entry = fn(Vec<OsString>) -> i32;

/// The programs of this crate, by name.
pub const ENTRIES: &[(&str, Entry)] = &[
    ("cibadmin", cibadmin::main),
    ("crm_mon", mon::main),
    ("crm_resource", resource::main),
    ("crm_verify", verify::crm_verify),
    ("crm_node", node::crm_node),
    ("crmadmin", node::crmadmin),
    ("crm_attribute", attribute::crm_attribute),
    ("crm_standby", attribute::crm_standby),
    ("crm_failcount", attribute::crm_failcount),
    ("crm_master", attribute::crm_master),
    ("crm_shadow", shadow::crm_shadow),
    ("crm_ticket", ticket::crm_ticket),
    ("attrd_updater", attribute::attrd_updater),
    ("crm_diff", diff::crm_diff),
    ("crm_error", codes::main),
    ("crm_rule", dates::crm_rule),
    ("iso8601", dates::iso8601),
    ("stonith_admin", stonith::main),
    ("crm_simulate", crm_simulate),
    ("cibsecret", secret::main),
    ("crm_report", bug_report::main),
];

/// The option tables of the programs that edit the CIB.
pub const EDITORS: &[options::Tool] = &[
    cibadmin::TOOL,
    resource::TOOL,
    ticket::TOOL,
    attribute::ATTRIBUTE,
    attribute::FAILCOUNT,
    attribute::MASTER,
    attribute::STANDBY,
];

pub use mon::main as crm_mon;
use output::{err, out, out_raw};

/// Runs `crm_simulate` and returns its exit status.
fn crm_simulate(arguments: Vec<OsString>) -> i32 {
    let place = pacemaker_client::Place::chosen(None).unwrap_or_default();
    simulate::main_on(arguments, &|| session::query_cib("crm_simulate"), place.path())
}

/// Opens the CIB that the environment selects.
fn open_cib(client: &str) -> Result<pacemaker_client::Cib, pacemaker_client::Error> {
    pacemaker_client::Cib::open(client, &pacemaker_client::Place::chosen(None)?)
}
