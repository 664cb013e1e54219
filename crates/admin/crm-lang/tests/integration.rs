//! The integration tests of this crate, linked into one program to save build time.

#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

mod common;
mod declared;
mod notations;
mod round_trip;
mod statements;
