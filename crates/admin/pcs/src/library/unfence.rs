//! Letting a node at new shared disks again: `scsi.unfence_node` and `scsi.unfence_node_mpath`, which other nodes call when
//! the disks of a fence device have changed.

use std::collections::BTreeSet;
use std::process::Command;

use admin::report::quoted_list;
use serde::Deserialize;
use serde_json::Value;

use super::report::Report;
use super::{Answer, Refused, Session, read};

/// Status of an agent for a disk at which the node is locked out.
const LOCKED_OUT: i32 = 2;

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct ByNode {
    node: String,
    original_devices: BTreeSet<String>,
    updated_devices: BTreeSet<String>,
}

#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields)]
struct ByKey {
    key: String,
    original_devices: BTreeSet<String>,
    updated_devices: BTreeSet<String>,
}

pub(super) fn by_node(session: &mut Session<'_>, params: Value) -> Answer {
    let ByNode { node, original_devices, updated_devices } = read(session, params)?;
    unfence(session, "fence_scsi", &node, &original_devices, &updated_devices)
}

pub(super) fn by_key(session: &mut Session<'_>, params: Value) -> Answer {
    let ByKey { key, original_devices, updated_devices } = read(session, params)?;
    unfence(session, "fence_mpath", &key, &original_devices, &updated_devices)
}

/// Opens the new disks to the node, unless it is locked out at one that it had: then it has been fenced, and must not write.
fn unfence(
    session: &mut Session<'_>,
    agent: &str,
    plug: &str,
    old: &BTreeSet<String>,
    new: &BTreeSet<String>,
) -> Answer {
    let added: Vec<&str> = new.difference(old).map(String::as_str).collect();
    if added.is_empty() {
        return Ok(Value::Null);
    }
    let mut locked_out = Vec::new();
    for device in old.intersection(new) {
        match run(session, agent, "status", device, plug)? {
            (0, _) => {}
            (LOCKED_OUT, _) => locked_out.push(device),
            (_, text) => {
                let text = format!("Unfencing failed, unable to check status of device '{device}': {text}");
                return Err(session.refuse(text));
            }
        }
    }
    if !locked_out.is_empty() {
        let plural = if locked_out.len() == 1 { ("", "is") } else { ("s", "are") };
        let text =
            format!("Unfencing skipped, device{} {} {} fenced", plural.0, quoted_list(locked_out), plural.1);
        (session.tell)(Report::new("INFO", text));
        return Ok(Value::Null);
    }
    match run(session, agent, "on", &added.join(","), plug)? {
        (0, _) => Ok(Value::Null),
        (_, text) => Err(session.refuse(format!("Unfencing failed:\n{text}"))),
    }
}

fn run(
    session: &mut Session<'_>,
    agent: &str,
    action: &str,
    devices: &str,
    plug: &str,
) -> Result<(i32, String), Refused> {
    let folders = session.paths.agents.fence.clone();
    let Some(program) = folders.iter().map(|folder| folder.join(agent)).find(|path| path.is_file()) else {
        return Err(session.refuse(format!("Unfencing failed:\n{agent} is not installed on this node")));
    };
    let arguments = [format!("--action={action}"), format!("--devices={devices}"), format!("--plug={plug}")];
    let output = Command::new(program).args(arguments).output();
    let output = output.map_err(|error| session.refuse(format!("Unfencing failed:\n{agent}: {error}")))?;
    let text = [output.stderr, output.stdout].concat();
    Ok((output.status.code().unwrap_or(-1), String::from_utf8_lossy(&text).trim().to_string()))
}
