//! The event log: its file, its exchange with the other nodes, and the notifications that follow from it.

pub mod agent_errors;
pub mod announcements;
pub mod event_store;
pub mod event_sync;
pub mod health_watch;
pub mod host;
pub mod notifier;
