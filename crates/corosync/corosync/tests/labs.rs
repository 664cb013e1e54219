//! The tests that run daemons in namespaces. `cargo xtask test` runs several of these modules at a time.

#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

mod hostile;
mod knet;
mod options;
mod ring;
mod tools;
mod votes;
