//! `crm_simulate`, `relevo why` and `relevo what-if` on CIB documents.

mod agents;
mod dependencies;
mod large;
mod properties;
mod questions;
mod shrunk_bundle;
mod ties;
mod unusual;
mod what_if;
mod why;
mod zones;
