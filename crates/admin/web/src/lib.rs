//! The web page of a cluster, as functions from what is known to HTML. `pcsd` serves it.
//!
//! [`View`] says what is looked at, [`ClusterState`] what is known, [`Viewer`] who looks. [`document`] makes the whole page,
//! [`live`] the part of it that changes while somebody looks. [`actions`] is the table of what can be done from the page:
//! each is a command of pcs, with its form, its preview and the right that it needs. Every text goes through `maud`, which
//! escapes it: nothing that a user wrote becomes markup.

pub mod actions;
mod components;
mod effects;
mod form;
mod job;
mod language;
mod layout;
pub mod panel;
pub mod permits;
mod phrases;
mod translate;
mod view;
mod views;

#[cfg(test)]
mod tests;

use std::sync::Arc;

use cib_model::iso8601::Zone;
pub use effects::Foreseen;
pub use form::Form;
pub use job::Job;
pub use language::Language;
pub use layout::{Sheet, document, live, login};
pub use panel::{Agent, Panel, Parameter};
pub use permits::{Draft, Permit};
use snapshot::Snapshot;
pub use view::View;
use xml::Document;

pub const STYLE: &str = include_str!("../assets/style.css");
pub const SCRIPT: &str = include_str!("../assets/page.js");
pub const ICON: &str = include_str!("../assets/icon.svg");

/// What is known of the cluster.
#[derive(Debug, Clone)]
pub enum ClusterState {
    /// The cluster runs on the node that answers.
    Running(Arc<Running>),
    /// It is set up, and does not run here.
    Stopped(Stopped),
    /// The node that answers belongs to no cluster.
    New,
}

#[derive(Debug)]
pub struct Running {
    pub snapshot: Snapshot,
    /// What the picture was made of: some views ask the scheduler more.
    pub cib: Arc<Document>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Stopped {
    pub cluster_name: String,
    /// Names of the nodes, and an address of each.
    pub nodes: Vec<(String, String)>,
    /// Why it does not answer, when that is known.
    pub reason: String,
    /// It may well run: the access rules do not let this user see it.
    pub is_hidden: bool,
}

/// What somebody may do, as `pcs_settings.conf` names it.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct Rights {
    pub write: bool,
    pub grant: bool,
    pub full: bool,
}

/// Who looks, and from where.
#[derive(Debug, Clone)]
pub struct Viewer {
    pub user: String,
    pub rights: Rights,
    pub language: Language,
    /// Name of the node that answers.
    pub here: String,
    /// Port at which the other nodes have the same page.
    pub port: u16,
    pub now_s: i64,
    pub zone: Zone,
    /// Who may do what, for those who may change it.
    pub permits: Arc<[Permit]>,
    /// How SBD stood on the nodes when they were asked last.
    pub watchdogs: Arc<[Watchdog]>,
    /// Other clusters, as they were seen last.
    pub other_clusters: Arc<[OtherCluster]>,
    /// What this user has begun and has not seen the end of.
    pub jobs: Arc<[Job]>,
}

/// A node's SBD, and the daemons beside it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Watchdog {
    pub name: String,
    /// The node has answered.
    pub is_known: bool,
    pub is_installed: bool,
    /// It runs whenever the cluster does.
    pub is_enabled: bool,
    pub runs: bool,
    pub device: String,
    pub disks: String,
    pub daemons: Vec<Daemon>,
}

/// One of the cluster's own services that is installed on a node.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Daemon {
    pub name: String,
    pub is_enabled: bool,
    pub runs: bool,
}

/// Another cluster, as one of its nodes describes it.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct OtherCluster {
    pub name: String,
    /// The node that has answered; empty if none has.
    pub host: String,
    pub port: u16,
    /// Names and states, in pcsd's words.
    pub nodes: Vec<(String, String)>,
    pub has_quorum: bool,
    pub services: usize,
    pub down: usize,
    /// Why nothing is known of it.
    pub problem: String,
    pub at_s: i64,
}

impl OtherCluster {
    /// Its own page.
    pub fn address(&self) -> Option<String> {
        let host = if self.host.contains(':') { format!("[{}]", self.host) } else { self.host.clone() };
        (!host.is_empty()).then(|| format!("https://{host}:{}{}", self.port, view::ROOT))
    }
}

/// What came of something that was done.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Flash {
    pub is_good: bool,
    pub command: String,
    pub text: String,
}
