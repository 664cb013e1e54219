//! A test cluster on one machine: namespaces, network links, fault injection, service supervisor, DNS and a guided tour.
//!
//! A lab consists only of Linux namespaces. It needs a kernel and one multi-call program, but not root. The process that
//! owns it (the *keeper*) holds the switch, and each host has its own init process that runs its services.

mod api;
mod barrier;
mod boot;
mod cli;
mod clocks;
mod control;
mod dns;
mod enter;
mod error;
mod fence_agent;
mod files;
mod hello;
mod help;
mod init;
mod inside;
mod keeper;
mod layout;
mod ping;
mod restriction;
mod services;
mod strip;
mod supervisor;
mod systemctl;
mod tour;
mod upstream;
mod watch;
mod web;

pub use api::{Lab, LabOptions, Outage};
pub use cli::main;
pub use error::Error;
pub use fence_agent::fence_lab_main;
pub use help::commands;
pub use layout::{DOMAIN, Host, Layout, Plan, Role, Stack, VIRTUAL_IP};
pub use ping::ping_main;
pub use systemctl::systemctl_main;
pub use watch::{Answerer, Gap, WatchOptions, WatchReport};
