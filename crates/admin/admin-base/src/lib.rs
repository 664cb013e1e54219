//! What every administrative operation stands on: the [`Env`], the store of the CIB, [`Report`]s, requests to other hosts, and
//! the few modules through which an operation has effects. The crate `admin` exports all of it again.

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests make their own files"))]

#[allow(clippy::disallowed_methods, reason = "agents are asked to describe and to check, nothing else")]
pub mod agent;
pub mod archive;
pub mod check;
#[allow(clippy::disallowed_methods, reason = "its front ends have no dry run")]
pub mod client_store;
#[allow(clippy::disallowed_methods, reason = "a dry run is asked here")]
pub mod daemon_calls;
pub mod dry_run;
mod env;
mod error;
pub mod fence_lint;
#[allow(clippy::disallowed_methods, reason = "a dry run is asked here")]
pub mod files;
#[allow(clippy::disallowed_methods, reason = "a dry run has a copy in its place")]
pub mod live;
mod paths;
pub mod platform;
pub mod procedure;
#[allow(clippy::disallowed_methods, reason = "a dry run is asked here")]
pub mod program;
pub mod quorum_state;
pub mod remote;
pub mod report;
pub mod service;
pub mod settings;
#[allow(clippy::disallowed_methods, reason = "a dry run has a copy in its place")]
pub mod store;
pub mod validation;
pub mod values;

pub use env::{Env, EnvReport, REQUEST_TIMEOUT_S, Wait};
pub use error::Error;
pub use paths::{AgentDirs, Paths};
pub use report::{Code, Force, ForceFlag, Report, Reporter, Reports, Severity};
