//! This node's files and services.

pub mod files;
pub mod known_hosts;
pub mod local;
pub mod logs;
pub mod programs;
pub mod renewal;
pub mod services;
pub mod sync;
