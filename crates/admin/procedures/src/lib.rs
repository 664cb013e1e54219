//! The procedures that change a running cluster in several steps and verify the result: `relevo apply` ([`declared`]),
//! `relevo drain` and `rolling` ([`maintenance`]), `relevo protect` ([`protect`]), and `relevo undo` ([`undo`]).

#![cfg_attr(test, allow(clippy::disallowed_methods, reason = "tests make their own files"))]

pub mod declared;
pub mod handover;
mod idle;
pub mod maintenance;
mod planned_stops;
mod prediction;
pub mod protect;
pub mod undo;
