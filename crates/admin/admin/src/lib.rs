//! Administrative operations: one typed function for each, shared by `pcs`, `crm`, the `crm_*` tools, the API and the web UI.
//!
//! An operation takes an [`Env`] and a typed request. It prints nothing and knows no command line. What it has to say is a
//! [`Report`], which carries a code, a severity and fields; front ends render reports as text or JSON.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests make their own files"))]

pub mod acl;
pub mod alert;
pub mod backup;
pub mod booth;
#[allow(clippy::disallowed_methods, reason = "its front ends have no dry run")]
pub mod bug_report;
pub mod checkpoint;
pub mod cluster;
pub mod constraint;
pub mod defaults;
pub mod dr;
pub mod element;
pub mod export;
pub mod fencing;
pub mod host;
pub mod node;
pub mod notification;
pub mod pcsd;
pub mod property;
pub mod qdevice;
pub mod quorum;
pub mod remote_node;
pub mod resource;
pub mod rule;
pub mod sbd;
pub mod schema;
pub mod scsi;
pub mod status;
pub mod tag;
pub mod verify;
pub mod warnings;

pub use admin_base::{
    AgentDirs, Code, Env, EnvReport, Error, Force, ForceFlag, Paths, REQUEST_TIMEOUT_S, Report, Reporter,
    Reports, Severity, Wait, agent, archive, check, client_store, daemon_calls, dry_run, fence_lint, files,
    live, platform, procedure, program, quorum_state, remote, report, reports, service, settings, store,
    validation, values,
};
