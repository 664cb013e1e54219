//! Recent events, from the event log, the operation history and the fencing history.

use cib_model::text::{parse_int, parse_transition_key};
use event_log::{Effect, Entry, Event as Logged, Formatter};
use scheduler::Cluster;
use serde::Serialize;
use status::fencing::{FenceState, Known};
use xml::Element;

/// Limits the size of a snapshot of a large cluster.
const EVENTS_MAX: usize = 500;
/// The exit code of a monitor that finds a promoted instance.
const PROMOTED: i64 = 8;
const NOT_RUNNING: i64 = 7;

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase", tag = "what")]
pub enum EventKind {
    /// An operation of a resource that changed something, or failed.
    Operation {
        resource: String,
        operation: String,
        took_ms: Option<i64>,
        /// The downtime that this operation ended.
        away_ms: Option<i64>,
    },
    /// A node was fenced or unfenced.
    Fencing {
        action: String,
        by: Option<String>,
        is_pending: bool,
    },
    /// A change of membership.
    Node {
        change: Change,
        noticed_after_ms: Option<u64>,
    },
    Quorum {
        has: bool,
    },
    /// A probe found a resource running.
    Found {
        resource: String,
        is_promoted: bool,
    },
    /// A transient node attribute has changed, and resource operations followed.
    Attribute {
        name: String,
        from: Option<String>,
        to: Option<String>,
    },
    /// The configuration was changed from this node.
    Configuration {
        user: String,
        client: String,
        changes: Vec<String>,
    },
}

/// A change of a node's membership.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Change {
    /// The cluster was started there, or stopped.
    Started,
    Stopped,
    Joined,
    Left,
    Lost,
    /// It stalled, and the other nodes formed a ring without it.
    Stalled,
    /// Pacemaker exited unexpectedly, and the node stayed up.
    Crashed,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Event {
    pub at_s: i64,
    pub node: String,
    #[serde(flatten)]
    pub what: EventKind,
    /// The reason of a failure.
    pub failure: Option<String>,
}

/// The events in this node's event log, and older ones from the operation and fencing histories.
pub(crate) fn all(cluster: &Cluster, fencing: &Known, log_entries: &[Entry]) -> Vec<Event> {
    let mut found = recorded(cluster, fencing);
    if let Some(first) = log_entries.first() {
        let is_going_on = |event: &Event| matches!(event.what, EventKind::Fencing { is_pending: true, .. });
        found.retain(|event| event.at_s < first.at_ms / 1_000 || is_going_on(event));
    }
    let mut formatter = Formatter::default();
    let mut kept: Vec<Event> =
        log_entries.iter().filter_map(|entry| of_entry(entry, &formatter.track(entry))).collect();
    // Newest first, even within one second.
    kept.reverse();
    kept.append(&mut found);
    kept.sort_by_key(|event| std::cmp::Reverse(event.at_s));
    kept.truncate(EVENTS_MAX);
    kept
}

pub(crate) fn of_entry(entry: &Entry, effect: &Effect) -> Option<Event> {
    let of_node = |node: &String, change, noticed_after_ms| {
        Some((node.clone(), EventKind::Node { change, noticed_after_ms }, None))
    };
    let (node, what, failure) = match &entry.event {
        Logged::Started { node } => of_node(node, Change::Started, None),
        Logged::Stopped { node } => of_node(node, Change::Stopped, None),
        Logged::Joined { node } => of_node(node, Change::Joined, None),
        Logged::Left { node } => of_node(node, Change::Left, None),
        Logged::Lost { node, noticed_after_ms, .. } => of_node(node, Change::Lost, *noticed_after_ms),
        Logged::Stalled { node } => of_node(node, Change::Stalled, None),
        Logged::Crashed { node } => of_node(node, Change::Crashed, None),
        Logged::Found { resource, node, promoted } => Some((
            node.clone(),
            EventKind::Found { resource: resource.clone(), is_promoted: *promoted },
            None,
        )),
        Logged::Attribute { node, name, from, to } => Some((
            node.clone(),
            EventKind::Attribute { name: name.clone(), from: from.clone(), to: to.clone() },
            None,
        )),
        Logged::Quorum { has } => Some((String::new(), EventKind::Quorum { has: *has }, None)),
        Logged::Fenced { node, action, by, failure } => {
            let what = EventKind::Fencing { action: action.clone(), by: Some(by.clone()), is_pending: false };
            Some((node.clone(), what, failure.clone()))
        }
        Logged::Operation { resource, operation, node, took_ms, failure, .. } => {
            let operation = if effect.is_reload { "reload" } else { operation };
            let what = EventKind::Operation {
                resource: resource.clone(),
                operation: operation.to_string(),
                took_ms: i64::try_from(*took_ms).ok(),
                away_ms: effect.away_ms,
            };
            Some((node.clone(), what, failure.clone()))
        }
        Logged::Changed { user, client, node, changes } => {
            let (user, client, changes) = (user.clone(), client.clone(), changes.clone());
            Some((node.clone(), EventKind::Configuration { user, client, changes }, None))
        }
        Logged::Unknown => None,
    }?;
    Some(Event { at_s: entry.at_ms / 1_000, node, what, failure })
}

fn recorded(cluster: &Cluster, fencing: &Known) -> Vec<Event> {
    let mut found = Vec::new();
    let states = cluster.doc.root_element().child("status");
    for state in states.into_iter().flat_map(|all| all.children_named("node_state")) {
        let node = state.attr("uname").unwrap_or_default();
        let resources = state.path(&["lrm", "lrm_resources"]).into_iter().flat_map(Element::children);
        for history in resources {
            let resource = history.attr("id").unwrap_or_default();
            found.extend(history.children().filter_map(|operation| event(operation, node, resource)));
        }
    }
    if let Some(Ok(history)) = fencing {
        found.extend(history.events().iter().map(|event| {
            Event {
                at_s: event
                    .wait
                    .as_ref()
                    .filter(|_| event.is_pending())
                    .map_or(event.completed.0, |wait| wait.since_s),
                node: event.target.clone(),
                what: EventKind::Fencing {
                    action: event.action.clone(),
                    by: event.delegate.clone(),
                    is_pending: event.is_pending(),
                },
                failure: (event.state == FenceState::Failed)
                    .then(|| event.exit_reason.clone().unwrap_or_default()),
            }
        }));
    }
    found.sort_by_key(|event| std::cmp::Reverse(event.at_s));
    // The last operation may also be the last failure.
    found.dedup();
    found.truncate(EVENTS_MAX);
    found
}

fn event(record: Element<'_>, node: &str, resource: &str) -> Option<Event> {
    let number = |name: &str| record.attr(name).and_then(parse_int);
    let operation = record.attr("operation")?;
    let (code, status) = (number("rc-code")?, number("op-status").unwrap_or(0));
    let wanted = record
        .attr("transition-key")
        .and_then(parse_transition_key)
        .map_or(0, |key| i64::from(key.target_rc));
    // Skip pending operations, and monitors that found nothing wrong.
    let is_good =
        status == 0 && (code == wanted || code == 0 || (operation == "monitor" && code == PROMOTED));
    let is_probe = operation == "monitor" && number("interval") == Some(0);
    if status < 0 || (operation == "monitor" && is_good) || (is_probe && status == 0 && code == NOT_RUNNING) {
        return None;
    }
    let said = record.attr("exit-reason").filter(|text| !text.is_empty()).map(str::to_string);
    let meaning = || base::OcfExit(i32::try_from(code).unwrap_or(1)).text().to_string();
    Some(Event {
        at_s: number("last-rc-change").filter(|at| *at > 0)?,
        node: node.to_string(),
        what: EventKind::Operation {
            resource: resource.to_string(),
            operation: if is_probe { "probe" } else { operation }.to_string(),
            took_ms: number("exec-time"),
            away_ms: None,
        },
        failure: (!is_good).then(|| said.unwrap_or_else(meaning)),
    })
}
