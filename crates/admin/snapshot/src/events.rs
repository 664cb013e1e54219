//! Recent events, from the event log, the operation history and the fencing history.

use base::{OcfExit, OpStatus, Task};
use cib_model::status::Record;
use event_log::incident::FenceCause;
use event_log::{Entry, Event as Logged, Formatter};
use scheduler::ClusterState;
use serde::Serialize;
use status::fencing::{FenceState, Known};

/// Limits the size of a snapshot of a large cluster.
const EVENTS_MAX: usize = 500;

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
    #[serde(rename = "fencing-request")]
    FencingRequest {
        action: String,
        cause: FenceCause,
    },
    /// The last errors that the agent of a failed operation wrote.
    #[serde(rename = "agent-output")]
    AgentOutput {
        resource: String,
        operation: String,
        lines: Vec<String>,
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
    /// A check of a virtual IP has failed, or passes again.
    Check {
        resource: String,
    },
    /// The node has finished or reset the connections to a virtual IP that has moved.
    Connections {
        address: std::net::IpAddr,
        finished: usize,
        reset: usize,
        /// The node that had them, if that is another one.
        former: Option<String>,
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
        /// See [`Formatter::main_changes`].
        #[serde(skip)]
        main_changes: Vec<String>,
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
pub(crate) fn all(cluster: &ClusterState, fencing: &Known, log_entries: &[Entry]) -> Vec<Event> {
    let mut found = recorded(cluster, fencing);
    if let Some(first) = log_entries.first() {
        let is_going_on = |event: &Event| matches!(event.what, EventKind::Fencing { is_pending: true, .. });
        found.retain(|event| event.at_s < first.at_ms / 1_000 || is_going_on(event));
    }
    let mut formatter = Formatter::for_log(log_entries);
    let mut kept: Vec<Event> =
        log_entries.iter().filter_map(|entry| of_entry(entry, &mut formatter)).collect();
    // Newest first, even within one second.
    kept.reverse();
    kept.append(&mut found);
    kept.sort_by_key(|event| std::cmp::Reverse(event.at_s));
    kept.truncate(EVENTS_MAX);
    kept
}

pub(crate) fn of_entry(entry: &Entry, formatter: &mut Formatter) -> Option<Event> {
    let effect = formatter.track(entry);
    if formatter.helper_of(entry).is_some() {
        return None;
    }

    let of_node = |node: &String, change, noticed_after_ms| {
        Some((node.clone(), EventKind::Node { change, noticed_after_ms }, None))
    };
    let (node, what, failure) = match &entry.event {
        Logged::Started { node } => of_node(node, Change::Started, None),
        Logged::Stopped { node } => of_node(node, Change::Stopped, None),
        Logged::Joined { node } => of_node(node, Change::Joined, None),
        Logged::Left { node } => of_node(node, Change::Left, None),
        Logged::Lost { node, noticed_after_ms, .. } => {
            of_node(node, Change::Lost, noticed_after_ms.filter(|_| !effect.follows_fencing))
        }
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
        Logged::Check { resource, node, failure } => {
            Some((node.clone(), EventKind::Check { resource: resource.clone() }, failure.clone()))
        }
        Logged::Connections { address, node, finished, reset, former } => {
            let what = EventKind::Connections {
                address: *address,
                finished: *finished,
                reset: *reset,
                former: former.clone(),
            };
            Some((node.clone(), what, None))
        }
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
        Logged::Changed { user, client, node, changes, .. } => {
            let what = EventKind::Configuration {
                user: user.clone(),
                client: client.clone(),
                changes: changes.clone(),
                main_changes: formatter.main_changes(changes),
            };
            Some((node.clone(), what, None))
        }
        Logged::FencingRequested { node, action, .. } => {
            let cause = effect.fence_cause.clone().unwrap_or(FenceCause::Unknown);
            Some((node.clone(), EventKind::FencingRequest { action: action.clone(), cause }, None))
        }
        Logged::AgentOutput { resource, operation, node, lines } => {
            let (resource, operation, lines) = (resource.clone(), operation.clone(), lines.clone());
            Some((node.clone(), EventKind::AgentOutput { resource, operation, lines }, None))
        }
        Logged::Cleared { .. }
        | Logged::TargetRoles { .. }
        | Logged::Decided(_)
        | Logged::Health(_)
        | Logged::Host { .. }
        | Logged::Notified(_)
        | Logged::Unknown => None,
    }?;
    Some(Event { at_s: entry.at_ms / 1_000, node, what, failure })
}

fn recorded(cluster: &ClusterState, fencing: &Known) -> Vec<Event> {
    let mut found = Vec::new();
    for state in cib_model::status::nodes(&cluster.config.cib) {
        let node = state.name().unwrap_or_default();
        for history in state.histories() {
            let resource = history.id().unwrap_or_default();
            found.extend(history.records().filter_map(|operation| event(operation, node, resource)));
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

fn event(record: Record<'_>, node: &str, resource: &str) -> Option<Event> {
    let (task, exit, is_probe) = (record.task()?, record.exit()?, record.is_probe());
    let is_good = record.status().is_none_or(|status| status == OpStatus::Done)
        && (exit == OcfExit::OK
            || Some(exit) == record.expected_exit()
            || (task == Task::Monitor && exit == OcfExit::RUNNING_PROMOTED)
            || (is_probe && exit == OcfExit::NOT_RUNNING));
    // Skip pending operations, and monitors that found nothing wrong.
    if record.is_pending() || (task == Task::Monitor && is_good) {
        return None;
    }
    Some(Event {
        at_s: record.changed_s().filter(|at| *at > 0)?,
        node: node.to_string(),
        what: EventKind::Operation {
            resource: resource.to_string(),
            operation: if is_probe { "probe" } else { task.as_str() }.to_string(),
            took_ms: record.exec_time_ms(),
            away_ms: None,
        },
        failure: (!is_good).then(|| record.exit_reason().unwrap_or(exit.text()).to_string()),
    })
}
