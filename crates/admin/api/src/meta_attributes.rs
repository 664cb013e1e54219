//! Meta attributes that the cluster heeds, described as agents describe their parameters.

use admin::Error;
use admin::agent::{AgentReport, Parameter};
use serde_json::{Value, json};

use crate::agents::parameter;

/// Name, type, default and choices of an attribute, and what it is for.
struct Row {
    name: &'static str,
    kind: &'static str,
    default: Option<&'static str>,
    choices: &'static [&'static str],
    short: &'static str,
    long: &'static str,
}

/// Types and defaults are those of Pacemaker 3.
#[rustfmt::skip]
const OF_RESOURCES: &[Row] = &[
    Row { name: "allow-migrate", kind: "boolean", default: None, choices: &[],
        short: "Whether the resource may move without being stopped.",
        long: "The agent must know the actions migrate_to and migrate_from. Without a value only ocf:pacemaker:remote may." },
    Row { name: "allow-unhealthy-nodes", kind: "boolean", default: Some("false"), choices: &[],
        short: "Whether the resource may run on a node whose health is bad.",
        long: "Health attributes of nodes then do not move it away." },
    Row { name: "container-attribute-target", kind: "string", default: None, choices: &[],
        short: "Where a bundled resource keeps its node attributes: 'host' is the node that runs the container.",
        long: "" },
    Row { name: "critical", kind: "boolean", default: Some("true"), choices: &[],
        short: "Whether a resource that cannot stay may take along what it must be with.",
        long: "With 'false' it is stopped where it stands in the way of the resource that it is placed with." },
    Row { name: "failure-timeout", kind: "duration", default: Some("0"), choices: &[],
        short: "After this time a failure counts no more.",
        long: "0: failures count until somebody cleans them up." },
    Row { name: "is-managed", kind: "boolean", default: Some("true"), choices: &[],
        short: "Whether the cluster starts and stops the resource.",
        long: "" },
    Row { name: "maintenance", kind: "boolean", default: Some("false"), choices: &[],
        short: "Whether the cluster leaves the resource alone and does not even watch it.",
        long: "" },
    Row { name: "migration-threshold", kind: "score", default: Some("INFINITY"), choices: &[],
        short: "Failures on a node after which the resource leaves it.",
        long: "INFINITY: it stays as long as it can be started again." },
    Row { name: "multiple-active", kind: "select", default: Some("stop_start"), choices: &["block", "stop_only", "stop_start", "stop_unexpected"],
        short: "What is done when the resource runs on more nodes than it may.",
        long: "block: nothing; stop_only: all are stopped; stop_start: all are stopped and one is started; stop_unexpected: only those too many are stopped." },
    Row { name: "priority", kind: "score", default: Some("0"), choices: &[],
        short: "Where not all resources can run, those with a lower priority are stopped.",
        long: "" },
    Row { name: "remote-addr", kind: "string", default: None, choices: &[],
        short: "Address of the guest node that the resource makes.",
        long: "Without one, the name of the node." },
    Row { name: "remote-allow-migrate", kind: "boolean", default: Some("true"), choices: &[],
        short: "Whether the guest node may move without being stopped.",
        long: "" },
    Row { name: "remote-connect-timeout", kind: "timeout", default: Some("60s"), choices: &[],
        short: "How long a connection to the guest node may take.",
        long: "" },
    Row { name: "remote-node", kind: "string", default: None, choices: &[],
        short: "Name of the guest node that the resource makes.",
        long: "It must be that of no other node or resource." },
    Row { name: "remote-port", kind: "port", default: Some("3121"), choices: &[],
        short: "Port of the guest node.",
        long: "" },
    Row { name: "requires", kind: "select", default: None, choices: &["nothing", "quorum", "fencing", "unfencing"],
        short: "What must hold before the resource is started.",
        long: "nothing; quorum; fencing: lost nodes have been fenced as well; unfencing: the node has been let in again too. Without a value it follows from the resource and the cluster's options." },
    Row { name: "resource-stickiness", kind: "score", default: None, choices: &[],
        short: "How much the resource wants to stay where it is.",
        long: "Without a value 0, for clones 1." },
    Row { name: "target-role", kind: "select", default: Some("Started"), choices: &["Stopped", "Started", "Unpromoted", "Promoted"],
        short: "The role that the cluster brings the resource to.",
        long: "" },
];

/// Fence devices have it too.
const OF_DEVICES: Row = Row {
    name: "provides",
    kind: "string",
    default: None,
    choices: &[],
    short: "",
    long: "What the device can do besides fencing, such as 'unfencing'.",
};

pub(crate) fn metadata(resource_type: &str) -> Result<Value, Error> {
    let more = match resource_type {
        "primitive-meta" => None,
        "stonith-meta" => Some(&OF_DEVICES),
        other => {
            return Err(Error::failed(AgentReport::NoMetadata {
                agent: other.into(),
                reason: "Unknown agent".into(),
            }));
        }
    };
    let described = OF_RESOURCES.iter().chain(more).map(|row| {
        parameter(&Parameter {
            name: row.name.into(),
            kind: row.kind.into(),
            default: row.default.map(Into::into),
            choices: row.choices.iter().map(ToString::to_string).collect(),
            short: row.short.into(),
            long: if row.long.is_empty() { row.short } else { row.long }.into(),
            ..Parameter::default()
        })
    });
    Ok(json!({"name": resource_type, "parameters": described.collect::<Vec<_>>()}))
}
