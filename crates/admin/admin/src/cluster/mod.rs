//! Operations on the cluster as a whole: its creation, its nodes and links, its services and corosync.conf.

mod admission;
pub mod cib;
pub mod conf;
mod config;
mod destroy;
pub mod hosts;
pub mod link;
mod membership;
mod options;
mod origin;
mod plan;
mod rename;
mod rename_cib;
mod rename_running;
mod services;
mod setup;
mod startup;
pub mod uidgid;
mod verify;

pub use crate::remote::progress::{NodeAction, Progress};
pub use admission::AdmissionReport;
pub use config::{Config, ConfigUpdate, Options, generate_uuid, set_authkey, update_config};
pub use destroy::{destroy_all, destroy_local};
pub use hosts::HostCheckReport;
pub use membership::{
    AddNode, Applicant, MembershipReport, add_node, admit, clear_node, dismiss, forget_nodes,
    remove_from_cib_on, remove_nodes, remove_nodes_from_cib,
};
pub use options::OptionReport;
pub use origin::{Description, Origin, VIP_CLUSTER_NAME, has_only_addresses, is_address_cluster};
pub use plan::{NewNode, Plan, PlanReport, check_name};
pub use rename::{RenameReport, remove_name_from_cib, rename, rename_node_in_corosync};
pub use rename_cib::rename_node_in_cib;
pub use rename_running::rename_running;
pub use services::{Component, ServicesReport, Target, disable, enable, kill, start, stop};
pub(crate) use setup::KEY_BYTES;
pub use setup::{Setup, setup, setup_file};
pub use startup::Startup;
pub use verify::verify;

/// The items that occur more than once, each once and in ascending order.
pub(crate) fn duplicates<S: AsRef<str>>(items: impl IntoIterator<Item = S>) -> Vec<String> {
    let mut all = crate::report::strings(items);
    all.sort();
    all.chunk_by(PartialEq::eq).filter_map(|same| same.get(1).cloned()).collect()
}
