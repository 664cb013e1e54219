//! The tests that run daemons in namespaces. `cargo xtask test` runs several of them at a time.

#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

mod access;
mod agents;
mod browser;
mod cluster;
mod common;
mod compatibility;
mod configuration;
mod crashes;
mod crm_cluster;
mod crm_configure;
mod crm_suite;
mod declared;
mod detection;
mod devices;
mod diagnostics;
mod doctor;
mod dry_run;
mod faults;
mod fenced_faults;
mod fencing;
mod fencing_suite;
mod guides;
mod incidents;
mod knet;
mod maintenance;
mod mixed;
mod moves;
mod older_releases;
mod pacemaker;
mod predict;
mod protect;
mod remote;
mod remote_suite;
mod resources;
mod ring;
mod sbd;
mod schema;
mod shared_files;
mod unusable_files;
mod upgrade;
mod vip;
mod web_actions;
mod web_operations;
mod web_ui;
