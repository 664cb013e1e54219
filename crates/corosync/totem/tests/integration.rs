//! The integration tests of this crate, linked into one program to save build time.

#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

mod captures;
mod detection;
mod flapping;
mod formation;
mod loss;
mod lost_commit;
mod net;
mod overload;
mod pace;
mod pcap;
mod ring;
mod scripted;
