//! Renders the web UI as HTML. `pcsd` serves it.
//!
//! A page is a function of the [`View`], the [`ClusterState`] and the [`Viewer`]. [`document`] renders the whole page, and
//! [`live`] the part that is updated while it is open. [`actions`] defines what users can do, each with its fields, its
//! privilege and its operation. All text passes through `maud`, which escapes it, so user input cannot become markup.

pub mod actions;
mod advice;
mod components;
mod effects;
mod failures;
mod form;
mod graph;
mod job;
mod language;
mod layout;
pub mod panel;
pub mod permits;
mod phrases;
mod revisions;
mod translate;
mod view;
mod views;

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use admin::notification::LastTest;
use base::iso8601::Zone;
pub use effects::{
    Effect, Plan, abandoned, effects, failed_check, failed_checks, hidden_effects, lost_page, pending_fencing,
};
pub use form::Form;
pub use graph::prepare_graph;
pub use job::{Job, Progress};
pub use language::Language;
use language::say;
pub use layout::{Sheet, document, live, login, view_alone};
pub use panel::{Agent, Panel, Parameter};
pub use permits::{Draft, Permit};
pub use revisions::{CONTROLLER, Diff, Reversal, Revision, Revisions};
use snapshot::history::EventLog;
use snapshot::{EventKind, Snapshot};
pub use translate::{WebReport, form_wording, spanish_report};
pub use view::{Filter, LIVE, View};
use xml::Document;

pub const STYLE: &str = include_str!("../assets/style.css");
pub const SCRIPT: &str = include_str!("../assets/page.js");
pub const ICON: &str = include_str!("../assets/icon.svg");

/// The state of the cluster as this node sees it.
#[derive(Debug, Clone)]
pub enum ClusterState {
    /// The cluster is running on this node.
    Running(Arc<Running>),
    /// The cluster is configured, but not running on this node.
    Stopped(Stopped),
    /// This node belongs to no cluster.
    New,
}

#[derive(Debug)]
pub struct Running {
    pub snapshot: Snapshot,
    /// The CIB of the snapshot, for views that run the scheduler.
    pub cib: Arc<Document>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Stopped {
    pub cluster_name: String,
    /// The name and one address of each node.
    pub nodes: Vec<(String, String)>,
    /// Why Pacemaker does not answer, if that is known.
    pub reason: String,
    /// The cluster may be running, but ACLs hide it from this user.
    pub is_hidden: bool,
}

/// A user's permissions in `pcs_settings.conf`, and in the CIB.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
pub struct Rights {
    pub write: bool,
    pub grant: bool,
    pub full: bool,
    /// No ACL hides anything from the user. Only such users see data that ACLs cannot filter.
    pub reads_whole_cib: bool,
}

/// The data from outside the CIB that one view needs.
#[derive(Debug, Clone, Default)]
pub enum Details {
    /// The view needs none, or the user may not see them.
    #[default]
    None,
    Events(Arc<EventLog>),
    /// The result of [`view_alone`], from a process that had the details.
    Rendered(String),
    Revisions(Arc<Revisions>),
    Diff(Arc<Diff>),
    NodeLog(Arc<NodeLog>),
    /// By the id of the notification target.
    LastTests(Arc<BTreeMap<String, LastTest>>),
    /// Why they could not be read.
    Failed(String),
}

/// The end of a log.
#[derive(Debug, Clone, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct NodeLog {
    /// The file, or the command that printed it.
    pub source: String,
    /// Oldest first.
    pub lines: Vec<String>,
}

/// The user, and the context of the request.
#[derive(Debug, Clone)]
pub struct Viewer {
    pub user: String,
    pub rights: Rights,
    pub language: Language,
    /// The name of this node.
    pub here: String,
    /// The name or address by which the browser has reached it.
    pub host: String,
    /// The port of the web UI on the other nodes.
    pub port: u16,
    pub now_s: i64,
    pub zone: Zone,
    /// All permissions. Empty unless the user may change them.
    pub permits: Arc<[Permit]>,
    /// The last known state of SBD and the daemons on each node.
    pub watchdogs: Arc<[Watchdog]>,
    /// The last known state of other clusters.
    pub other_clusters: Arc<[OtherCluster]>,
    /// This user's jobs whose result they have not seen yet.
    pub jobs: Arc<[Job]>,
    pub details: Details,
}

impl Viewer {
    /// The end of the current second.
    fn now_ms(&self) -> i64 {
        self.now_s * 1_000 + 999
    }
}

/// The state of SBD and the other daemons on a node.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Watchdog {
    pub name: String,
    /// Whether the node has answered.
    pub is_known: bool,
    pub is_installed: bool,
    /// Whether SBD starts with the cluster.
    pub is_enabled: bool,
    pub runs: bool,
    pub device: String,
    pub disks: String,
    pub daemons: Vec<Daemon>,
}

/// A cluster service that is installed on a node.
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
    /// The address of the node that answered; empty if none did.
    pub host: String,
    pub port: u16,
    /// The name and pcsd status of each node.
    pub nodes: Vec<(String, String)>,
    pub has_quorum: bool,
    pub services: usize,
    pub down: usize,
    /// Why its state is unknown.
    pub problem: String,
    pub at_s: i64,
}

impl OtherCluster {
    /// The URL of its web UI.
    pub fn address(&self) -> Option<String> {
        let host = if self.host.contains(':') { format!("[{}]", self.host) } else { self.host.clone() };
        (!host.is_empty()).then(|| format!("https://{host}:{}{}", self.port, view::ROOT))
    }
}

/// The result of an action, which is shown once on the next page.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Flash {
    pub is_good: bool,
    /// Empty if there are only warnings.
    pub command: String,
    pub text: String,
    /// The text is the progress of a procedure, which is outdated once that has ended.
    pub is_transcript: bool,
    pub warnings: Vec<String>,
    /// The action that usually follows, and its object.
    pub next: Option<(&'static actions::Action, String)>,
}

impl Flash {
    /// What is known of a node that has served the user's previous session, which began at `since_s`, if it has no result to
    /// pass on. `None` if it has answered and was not fenced.
    pub fn of_former_node(
        l: Language,
        snapshot: &Snapshot,
        node: &str,
        since_s: i64,
        has_answered: bool,
    ) -> Option<Flash> {
        let mut events = snapshot.events.iter().filter(|event| event.node == node && event.at_s >= since_s);
        let fencing = events.find(|event| matches!(event.what, EventKind::Fencing { .. }));
        let text = match fencing.map(|event| phrases::event(l, event)) {
            Some(fencing) => say!(
                l,
                "{node} served your previous session. {fencing}",
                "{node} servía su sesión anterior. {fencing}"
            ),
            None if has_answered => return None,
            None => say!(
                l,
                "{node} served your previous session, and cannot be asked for the result of an action that you may have applied \
                 there. The history shows what the cluster has done.",
                "{node} servía su sesión anterior, y no se le puede pedir el resultado de una acción que usted haya aplicado allí. \
                 El historial muestra lo que ha hecho el clúster."
            ),
        };
        Some(Flash { warnings: vec![text], ..Flash::default() })
    }
}
