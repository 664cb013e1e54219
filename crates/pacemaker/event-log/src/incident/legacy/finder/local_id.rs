//! The id of an incident whose first entry has none.

use crate::incident::{FenceCause, Trigger};
use crate::short_id;

/// Stored notification attempts and the recipients refer to these ids, so the hashed text must never change.
pub(super) fn of(at_ms: i64, trigger: &Trigger) -> String {
    let text = match trigger {
        Trigger::NodeLost { nodes, quorum_lost } => {
            let nodes: Vec<String> = nodes.iter().map(|node| quoted(node)).collect();
            format!("NodeLost {{ nodes: [{}], quorum_lost: {quorum_lost} }}", nodes.join(", "))
        }
        Trigger::QuorumLost => "QuorumLost".into(),
        Trigger::NodeStalled { node } => format!("NodeStalled {{ node: {} }}", quoted(node)),
        Trigger::PacemakerCrashed { node } => format!("PacemakerCrashed {{ node: {} }}", quoted(node)),
        Trigger::OperationFailed { resource, operation, node, reason } => {
            let [resource, operation, node, reason] =
                [resource, operation, node, reason].map(|it| quoted(it));
            format!(
                "OperationFailed {{ resource: {resource}, operation: {operation}, node: {node}, reason: {reason} }}"
            )
        }
        Trigger::Fencing { node, cause } => {
            format!("Fencing {{ node: {}, cause: {} }}", quoted(node), of_cause(cause))
        }
        // These come from decisions, which the daemon always gives an id, or do not occur in old logs.
        Trigger::ClusterInterrupted { .. }
        | Trigger::AttributeChanged { .. }
        | Trigger::ConfigurationChanged { .. }
        | Trigger::Unknown => "Unknown".into(),
    };
    short_id(&format!("{at_ms} {text}"))
}

fn of_cause(cause: &FenceCause) -> String {
    match cause {
        FenceCause::Scheduler { reason } => format!("Scheduler {{ reason: {} }}", quoted(reason)),
        FenceCause::Request { client, origin, user } => {
            let user = user.as_ref().map_or("None".into(), |user| format!("Some({})", quoted(user)));
            format!("Request {{ client: {}, origin: {}, user: {user} }}", quoted(client), quoted(origin))
        }
        FenceCause::Unknown => "Unknown".into(),
    }
}

fn quoted(text: &str) -> String {
    let escaped = |c: char| if c == '\'' { c.to_string() } else { c.escape_debug().to_string() };
    format!("\"{}\"", text.chars().map(escaped).collect::<String>())
}
