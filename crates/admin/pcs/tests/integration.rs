//! The integration tests of this crate, linked into one program to save build time.

#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]
#![allow(clippy::disallowed_methods, reason = "tests make their own files")]

mod decoders;
mod puppet;
mod python;
mod refusals;
mod suite;
mod upstream;
