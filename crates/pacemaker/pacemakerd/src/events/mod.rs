//! The event log: its file, its exchange with the other nodes, and incidents with their notifications.

pub mod agent_errors;
pub mod announcements;
pub mod event_store;
pub mod event_sync;
pub mod health_watch;
pub mod host;
mod incident_files;
mod incident_thread;
pub mod notifier;
mod packet_loss;
