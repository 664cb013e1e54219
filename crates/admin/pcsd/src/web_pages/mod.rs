//! Relevo's own web UI. The crate `web` renders its HTML.

pub mod actions;
pub mod cluster_list;
pub mod context;
pub mod details;
mod form_data;
pub mod handover;
pub mod history;
pub mod jobs;
pub mod live_state;
pub mod pages;
pub mod permits;
