//! Administrative operations: one typed function for each, shared by `pcs`, `crm`, the `crm_*` tools, the API and the web UI.
//!
//! An operation takes an [`Env`] and a typed request. It prints nothing and knows no command line. What it has to say is a
//! [`Report`], which carries a code, a severity and fields; front ends render reports as text or JSON.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests make their own files"))]

pub mod acl;
#[allow(clippy::disallowed_methods, reason = "agents are asked to describe and to check, nothing else")]
pub mod agent;
pub mod alert;
pub mod archive;
pub mod backup;
pub mod booth;
#[allow(clippy::disallowed_methods, reason = "its front ends have no dry run")]
pub mod bug_report;
pub mod check;
pub mod checkpoint;
#[allow(clippy::disallowed_methods, reason = "its front ends have no dry run")]
pub mod client_store;
pub mod cluster;
pub mod constraint;
#[allow(clippy::disallowed_methods, reason = "a dry run is asked here")]
pub mod daemon_calls;
pub mod declared;
pub mod defaults;
pub mod dr;
pub mod dry_run;
pub mod element;
mod env;
mod error;
pub mod export;
pub mod fence_lint;
pub mod fencing;
#[allow(clippy::disallowed_methods, reason = "a dry run is asked here")]
pub mod files;
pub mod host;
#[allow(clippy::disallowed_methods, reason = "a dry run has a copy in its place")]
pub mod live;
pub mod maintenance;
pub mod node;
pub mod notification;
mod paths;
pub mod pcsd;
mod planned_stops;
pub mod platform;
mod procedure;
#[allow(clippy::disallowed_methods, reason = "a dry run is asked here")]
pub mod program;
pub mod property;
pub mod protect;
pub mod qdevice;
pub mod quorum;
pub mod quorum_state;
pub mod remote;
pub mod remote_node;
pub mod report;
pub mod resource;
pub mod rule;
pub mod sbd;
pub mod schema;
pub mod scsi;
pub mod service;
pub mod settings;
pub mod status;
#[allow(clippy::disallowed_methods, reason = "a dry run has a copy in its place")]
pub mod store;
pub mod tag;
pub mod validation;
pub mod values;
pub mod verify;
pub mod vip;
pub mod warnings;

pub use env::{Env, EnvReport, REQUEST_TIMEOUT_S, Wait};
pub use error::Error;
pub use paths::{AgentDirs, Paths};
pub use report::{Code, Force, ForceFlag, Report, Reporter, Reports, Severity};
