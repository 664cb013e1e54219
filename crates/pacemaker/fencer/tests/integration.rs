//! The integration tests of this crate, linked into one program to save build time.

#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

mod calls;
mod common;
mod fencing;
mod incarnations;
mod membership;
mod metadata;
mod unfencing;
