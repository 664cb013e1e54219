//! `attrd_updater`: queries and changes attributes in the attribute manager.

use std::ffi::OsString;

use base::ExitCode;
use pacemaker_client::{Attributes, Error, Update};

use super::{named_node, wait};
use crate::options::{Parsed, Tool, Value, opt, start};
use crate::output::answer;
use crate::{err, session};

/// The attribute manager reads this as the name of its own node.
const LOCAL: &str = "localhost";

const UPDATER: Tool = Tool {
    name: "attrd_updater",
    about: "Query and update transient node attributes.",
    rest: "",
    groups: &[
        (
            "Commands",
            &[
                opt("update", Some('U'), Value::Required("VALUE"), "Set the value"),
                opt(
                    "update-both",
                    Some('B'),
                    Value::Required("VALUE"),
                    "Set the value and the dampening delay",
                ),
                opt("update-delay", Some('Y'), Value::None, "Set the dampening delay"),
                opt("query", Some('Q'), Value::None, "Show the value"),
                opt("delete", Some('D'), Value::None, "Delete the attribute"),
                opt("refresh", Some('R'), Value::None, "Write all attributes to the CIB again"),
            ],
        ),
        (
            "Additional options",
            &[
                opt("name", Some('n'), Value::Required("NAME"), "Attribute name"),
                opt(
                    "pattern",
                    Some('P'),
                    Value::Required("PATTERN"),
                    "Operate on all attributes whose names match this pattern",
                ),
                opt("node", Some('N'), Value::Required("NODE"), "Node name (default: the local node)"),
                opt("all", Some('A'), Value::None, "With --query: show the values on all nodes"),
                opt(
                    "delay",
                    Some('d'),
                    Value::Required("TIME"),
                    "Time to wait for further changes before writing to the CIB (dampening)",
                ),
                opt("lifetime", Some('l'), Value::Required("LIFETIME"), ""),
                opt("private", Some('p'), Value::None, "Never write the attribute to the CIB"),
                opt("set", Some('s'), Value::Required("SET"), "ID of the attribute set for a new attribute"),
                opt("utilization", Some('z'), Value::None, "Create it as a utilization attribute"),
                opt("section", Some('S'), Value::Required("SECTION"), ""),
                wait::WAIT,
                opt("quiet", Some('q'), Value::None, ""),
            ],
        ),
    ],
};

pub fn attrd_updater(arguments: Vec<OsString>) -> i32 {
    start(&UPDATER, arguments, |parsed| updater(parsed).err().unwrap_or(ExitCode::OK))
}

fn usage(text: &str) -> ExitCode {
    err(&format!("attrd_updater: {text}"));
    ExitCode::USAGE
}

fn failed(error: Error) -> ExitCode {
    match error.exit() {
        ExitCode::INSUFFICIENT_PRIV => err(&format!("attrd_updater: {error}")),
        _ => err(&format!("attrd_updater: Could not connect to the attribute manager: {error}")),
    }
    error.exit()
}

fn updater(parsed: &Parsed) -> Result<(), ExitCode> {
    const COMMANDS: &[&str] = &["update", "update-both", "update-delay", "query", "delete", "refresh"];
    let command = parsed.last_of(COMMANDS).unwrap_or("query");
    let name = match (parsed.value("name"), parsed.value("pattern")) {
        (Some(_), Some(_)) => {
            return Err(usage("Error: --name and --pattern cannot be used at the same time"));
        }
        (None, Some(_)) if matches!(command, "query" | "refresh") => {
            return Err(usage("Error: pattern can only be used with delete or update"));
        }
        (None, Some(pattern)) => match regex_lite::Regex::new(pattern) {
            Ok(_) => pattern,
            Err(error) => return Err(usage(&format!("'{pattern}' is not a valid pattern: {error}"))),
        },
        (Some(name), None) => name,
        (None, None) if command == "refresh" => "",
        (None, None) => return Err(usage("Command requires --name or --pattern argument")),
    };
    let node = named_node(parsed);
    let node = node.as_deref().unwrap_or(LOCAL);
    let mut attributes = session::attributes("attrd_updater").map_err(failed)?;
    match command {
        "refresh" => attributes.refresh().map_err(failed),
        "query" => query(&mut attributes, name, (!parsed.has("all")).then_some(node)),
        _ => change(&mut attributes, parsed, command, name, node),
    }
}

/// A deleted value is shown as an empty one.
fn query(attributes: &mut Attributes, name: &str, node: Option<&str>) -> Result<(), ExitCode> {
    let mut found = attributes.query(name, node).map_err(failed)?;
    if found.is_empty() {
        err(&format!("attrd_updater: Could not query value of {name}: attribute does not exist"));
        return Err(ExitCode::CONFIG);
    }
    found.sort_by(|a, b| a.node.cmp(&b.node));
    for found in &found {
        let (host, value) = (found.node.as_str(), found.value.as_deref().unwrap_or(""));
        answer(
            || format!("name=\"{name}\" host=\"{host}\" value=\"{value}\"\n"),
            |doc, root| {
                doc.append_with(root, "attribute", &[("name", name), ("value", value), ("host", host)]);
            },
        );
    }
    Ok(())
}

fn change(
    attributes: &mut Attributes,
    parsed: &Parsed,
    command: &str,
    name: &str,
    node: &str,
) -> Result<(), ExitCode> {
    let waits = wait::is_wanted(parsed, "attrd_updater")?;
    let update = Update {
        name,
        value: parsed.value(command),
        node: Some(node).filter(|node| *node != LOCAL),
        is_remote: false,
        dampening: parsed.value("delay"),
        set: parsed.value("set"),
        private: parsed.has("private"),
        utilization: parsed.has("utilization"),
        task: matches!(command, "update-both" | "update-delay").then_some(command),
        pattern: parsed.has("pattern"),
    };
    // Pacemaker ignores these two requests and exits with 0, so scripts may rely on that.
    if update.task.is_some() && update.dampening.and_then(base::configured_interval_ms).is_none() {
        err(&format!("attrd_updater: Warning: --{command} needs a valid --delay; nothing was changed"));
        return Ok(());
    }
    let is_delay = command == "update-delay";
    if is_delay && !update.pattern && attributes.query(name, Some(node)).map_err(failed)?.is_empty() {
        err(&format!("attrd_updater: Warning: attribute {name} does not exist; nothing was changed"));
    }
    attributes.update(&update).map_err(failed)?;
    if waits && !update.pattern && !is_delay {
        wait::until(attributes, name, Some(node), update.value).map_err(failed)?;
    }
    Ok(())
}
