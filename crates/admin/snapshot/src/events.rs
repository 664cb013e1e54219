//! What happened lately, as far as the cluster's own records tell: operations of resources, and fencing.

use cib_model::text::{parse_int, parse_transition_key};
use event_log::{Effect, Entry, Event as Told, Formatter};
use scheduler::Cluster;
use serde::Serialize;
use status::fencing::{FenceState, Known};
use xml::Element;

/// The records of a large cluster are not kept twice.
const EVENTS_MAX: usize = 500;
/// Exit status of a monitor that finds a promoted instance where one is expected.
const PROMOTED: i64 = 8;
const NOT_RUNNING: i64 = 7;

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase", tag = "what")]
pub enum What {
    /// An operation of a resource that changed something, or failed.
    Operation {
        resource: String,
        operation: String,
        took_ms: Option<i64>,
        /// How long a resource was away that runs again with this.
        away_ms: Option<i64>,
    },
    /// A node was isolated, or given back its access.
    Fencing {
        action: String,
        by: Option<String>,
        is_pending: bool,
    },
    /// The node came, went, or was lost.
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
    /// Somebody has changed the configuration on this node.
    Configuration {
        user: String,
        client: String,
        changes: Vec<String>,
    },
}

/// What became of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Change {
    /// The cluster was started there, or stopped.
    Started,
    Stopped,
    Joined,
    Left,
    Lost,
    /// It stood still, and the others went on.
    Stalled,
    /// Pacemaker exited unexpectedly, and the node stayed up.
    Crashed,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Event {
    pub at_s: i64,
    pub node: String,
    #[serde(flatten)]
    pub what: What,
    /// Why it failed; nothing when it did not.
    pub failure: Option<String>,
}

/// What the cluster's own records tell, and the story that this node has kept: it knows more, from its beginning on.
pub(crate) fn all(cluster: &Cluster, fencing: &Known, story: &[Entry]) -> Vec<Event> {
    let mut found = recorded(cluster, fencing);
    if let Some(first) = story.first() {
        let is_going_on = |event: &Event| matches!(event.what, What::Fencing { is_pending: true, .. });
        found.retain(|event| event.at_s < first.at_ms / 1_000 || is_going_on(event));
    }
    let mut formatter = Formatter::default();
    let mut kept: Vec<Event> =
        story.iter().filter_map(|entry| of_story(entry, &formatter.track(entry))).collect();
    // The latest first, also of those of one second.
    kept.reverse();
    kept.append(&mut found);
    kept.sort_by_key(|event| std::cmp::Reverse(event.at_s));
    kept.truncate(EVENTS_MAX);
    kept
}

fn of_story(entry: &Entry, effect: &Effect) -> Option<Event> {
    let of_node = |node: &String, change, noticed_after_ms| {
        Some((node.clone(), What::Node { change, noticed_after_ms }, None))
    };
    let (node, what, failure) = match &entry.event {
        Told::Started { node } => of_node(node, Change::Started, None),
        Told::Stopped { node } => of_node(node, Change::Stopped, None),
        Told::Joined { node } => of_node(node, Change::Joined, None),
        Told::Left { node } => of_node(node, Change::Left, None),
        Told::Lost { node, noticed_after_ms, .. } => of_node(node, Change::Lost, *noticed_after_ms),
        Told::Stalled { node } => of_node(node, Change::Stalled, None),
        Told::Crashed { node } => of_node(node, Change::Crashed, None),
        Told::Found { resource, node, promoted } => {
            Some((node.clone(), What::Found { resource: resource.clone(), is_promoted: *promoted }, None))
        }
        Told::Attribute { node, name, from, to } => Some((
            node.clone(),
            What::Attribute { name: name.clone(), from: from.clone(), to: to.clone() },
            None,
        )),
        Told::Quorum { has } => Some((String::new(), What::Quorum { has: *has }, None)),
        Told::Fenced { node, action, by, failure } => {
            let what = What::Fencing { action: action.clone(), by: Some(by.clone()), is_pending: false };
            Some((node.clone(), what, failure.clone()))
        }
        Told::Operation { resource, operation, node, took_ms, failure, .. } => {
            let operation = if effect.is_reload { "reload" } else { operation };
            let what = What::Operation {
                resource: resource.clone(),
                operation: operation.to_string(),
                took_ms: i64::try_from(*took_ms).ok(),
                away_ms: effect.away_ms,
            };
            Some((node.clone(), what, failure.clone()))
        }
        Told::Changed { user, client, node, changes } => {
            let (user, client, changes) = (user.clone(), client.clone(), changes.clone());
            Some((node.clone(), What::Configuration { user, client, changes }, None))
        }
        Told::Unknown => None,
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
                what: What::Fencing {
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
    // The last operation and the last failure may be one and the same.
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
    // Not done yet, or a monitor that only looked.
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
        what: What::Operation {
            resource: resource.to_string(),
            operation: if is_probe { "probe" } else { operation }.to_string(),
            took_ms: number("exec-time"),
            away_ms: None,
        },
        failure: (!is_good).then(|| said.unwrap_or_else(meaning)),
    })
}
