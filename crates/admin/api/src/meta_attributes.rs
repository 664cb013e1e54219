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
        short: "Whether the resource may be live-migrated.",
        long: "The agent must support the migrate_to and migrate_from actions. The default is true only for \
            ocf:pacemaker:remote." },
    Row { name: "allow-unhealthy-nodes", kind: "boolean", default: Some("false"), choices: &[],
        short: "Whether the resource may run on unhealthy nodes.",
        long: "If true, node health attributes do not move the resource away." },
    Row { name: "container-attribute-target", kind: "string", default: None, choices: &[],
        short: "Where a bundled resource stores its node attributes; 'host' selects the node that runs the container.",
        long: "" },
    Row { name: "critical", kind: "boolean", default: Some("true"), choices: &[],
        short: "Default for the influence option of colocation constraints with this resource as the dependent.",
        long: "If false, the resource is stopped when it cannot stay on its node, instead of forcing its \
            primary to move." },
    Row { name: "failure-timeout", kind: "duration", default: Some("0"), choices: &[],
        short: "Time after which failures expire.",
        long: "0 means that failures remain until they are cleaned up." },
    Row { name: "is-managed", kind: "boolean", default: Some("true"), choices: &[],
        short: "Whether the cluster may start and stop the resource.",
        long: "" },
    Row { name: "maintenance", kind: "boolean", default: Some("false"), choices: &[],
        short: "Whether the cluster stops managing and monitoring the resource.",
        long: "" },
    Row { name: "migration-threshold", kind: "score", default: Some("INFINITY"), choices: &[],
        short: "Number of failures on a node after which the resource is banned from it.",
        long: "With INFINITY, the resource is restarted on the same node for as long as it starts successfully." },
    Row { name: "multiple-active", kind: "select", default: Some("stop_start"), choices: &["block", "stop_only", "stop_start", "stop_unexpected"],
        short: "What to do if the resource is active on more nodes than allowed.",
        long: "block: leave it unmanaged; stop_only: stop all instances; stop_start: stop all instances and \
            start one; stop_unexpected: stop only the unexpected instances." },
    Row { name: "priority", kind: "score", default: Some("0"), choices: &[],
        short: "If not all resources can run, those with a lower priority are stopped.",
        long: "" },
    Row { name: "remote-addr", kind: "string", default: None, choices: &[],
        short: "Address of the guest node that the resource provides.",
        long: "The default is the name of the guest node." },
    Row { name: "remote-allow-migrate", kind: "boolean", default: Some("true"), choices: &[],
        short: "Whether the guest node may be live-migrated.",
        long: "" },
    Row { name: "remote-connect-timeout", kind: "timeout", default: Some("60s"), choices: &[],
        short: "Timeout for connecting to the guest node.",
        long: "" },
    Row { name: "remote-node", kind: "string", default: None, choices: &[],
        short: "Name of the guest node that the resource provides.",
        long: "It must differ from all other node names and resource IDs." },
    Row { name: "remote-port", kind: "port", default: Some("3121"), choices: &[],
        short: "Port of the guest node.",
        long: "" },
    Row { name: "requires", kind: "select", default: None, choices: &["nothing", "quorum", "fencing", "unfencing"],
        short: "Conditions that must be met before the resource can start.",
        long: "nothing; quorum; fencing: quorum, and failed nodes have been fenced; unfencing: in addition, \
            the node has been unfenced. The default depends on the resource and the cluster options." },
    Row { name: "resource-stickiness", kind: "score", default: None, choices: &[],
        short: "Score added to the node on which the resource is active.",
        long: "The default is 0, or 1 for clones." },
    Row { name: "target-role", kind: "select", default: Some("Started"), choices: &["Stopped", "Started", "Unpromoted", "Promoted"],
        short: "The role that the cluster tries to keep the resource in.",
        long: "" },
];

/// Fence devices have it too.
const OF_DEVICES: Row = Row {
    name: "provides",
    kind: "string",
    default: None,
    choices: &[],
    short: "",
    long: "Additional capabilities of the device, such as 'unfencing'.",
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
