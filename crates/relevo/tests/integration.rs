//! The integration tests of this crate, linked into one program to save build time.

#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

mod advice;
mod cib_files;
mod commands;
mod common;
mod completion;
mod crm_shell;
