//! Operations on resources, including fence devices.

pub mod attribute;
pub mod bundle;
mod checks;
mod clone;
pub mod config;
mod create;
mod delete;
mod description;
mod enable;
mod fencing;
pub mod forecast;
mod group;
pub mod guest;
mod history;
mod manage;
mod meta;
mod moving;
mod operation;
mod references;
pub mod relocate;
pub mod removal;
mod restart;
pub mod secrets;
pub mod self_validation;
mod state;
mod update;
mod wait;

pub use checks::Checks;
use cib_model::find::resource_ids;
use cib_model::resource::Resource;
pub use clone::{CloneReport, CreateClone, clone, find_cloneable, unclone};
pub use create::{
    Create, CreateReport, NewPrimitive, Place, add_primitive, allow, create, create_fence_device, load_agent,
};
pub use delete::{Delete, DeleteReport, delete, stop_and_remove};
pub use description::{DescriptionReport, description, set_description};
pub use enable::{
    DisableReport, Enable, Simulation, Tolerance, disable, disable_safe, enable, simulate_disable, stop,
};
pub use fencing::{FencingReport, fencing_left, fencing_left_without_sbd};
pub use group::{Adjacent, GroupAdd, GroupReport, group_add, ungroup};
pub use history::{
    Cleaned, Cleanup, FailCount, HistoryReport, OperationFilter, Selection, cleanup, fail_counts, refresh,
};
pub use manage::{Manage, ManageReport, manage, unmanage};
pub use meta::{KNOWN_META, MetaReport, MetaScope, UpdateMeta, set_utilization, unknown_meta, update_meta};
pub use moving::{
    Clear, Expiry, Move, MoveAutoclean, MoveReport, Rules, ban, clear, move_autoclean, move_with_constraint,
};
pub use operation::{
    NewOperation, OperationReport, add_operation, remove_operation_by_id, remove_operations, update_operation,
};
pub use references::ReferenceReport;
pub use restart::{
    Restart, RestartFailure, RestartNotice, RestartReport, RestartStep, restart, restart_with_progress,
};
pub use self_validation::SelfValidationReport;
pub use state::{Roles, State, StateReport};
pub use update::{Update, UpdateReport, update};
pub use wait::{Expected, WaitReport, wait_for_state};
use xml::Document;

use crate::{Error, Report, report::common, reports};

/// How reports name the expected type when any kind of resource is accepted.
pub const ANY: &str = "bundle / clone / group / resource";
const ANY_OR_TAG: &str = "bundle / clone / group / resource / tag";

reports! {
    /// Reports that several operations share.
    pub enum ResourceReport {
        FenceDeviceNotAccepted { not_accepted_type: &'static str } =
            CommandArgumentTypeMismatch("This command does not accept {not_accepted_type}."),
        FenceDeviceDeprecated = Other(
            "Ability of this command to accept stonith resources is deprecated."
        ),
        Unmanaged { resource_id: String } = ResourceIsUnmanaged("'{resource_id}' is unmanaged"),
        NotFound { id: String } = Other("Unable to find resource: {id}"),
    }
}

/// The report for an id that does not belong to `what`. It suggests the most similar resource.
pub fn missing(doc: &Document, id: &str, what: &str) -> Report {
    suggesting(common::id_not_found(doc, what, id), doc, id)
}

fn suggesting(report: Report, doc: &Document, id: &str) -> Report {
    report.meant(id, resource_ids(doc).iter().map(String::as_str))
}

pub fn fence_device_not_accepted() -> Report {
    Report::new(ResourceReport::FenceDeviceNotAccepted { not_accepted_type: "stonith resource" })
}

/// For an operation that accepts a fence device in pcs 0.11, and no longer in 0.12.
fn fence_device_deprecated() -> Report {
    Report::deprecation(ResourceReport::FenceDeviceDeprecated)
}

/// The resources with these ids, where a tag stands for its members, and a report for each unknown id.
fn resources_or_tags<'a>(doc: &'a Document, ids: &[String]) -> (Vec<Resource<'a>>, crate::Reports) {
    let (mut found, mut reports) = (Vec::new(), crate::Reports::default());
    for id in ids {
        match Resource::find_or_tagged(doc, id) {
            Some(resources) => found.extend(resources),
            None => reports.push(missing(doc, id, ANY_OR_TAG)),
        }
    }
    (found, reports)
}

fn invalid(kind: impl crate::report::Kind) -> Error {
    Report::new(kind).into()
}

fn owned_ids<'a>(resources: impl IntoIterator<Item = Resource<'a>>) -> Vec<String> {
    resources.into_iter().map(|resource| resource.id().to_string()).collect()
}
