//! Valid combinations of `crm_resource` options. An option without effect is refused or causes a warning.

use base::ExitCode;

use super::{AGENT_COMMANDS, NEEDS_RESOURCE, node_option};
use crate::options::Parsed;
use crate::{err, session};

/// Options that describe an agent without a resource in the configuration.
const AGENT: &[&str] = &["class", "agent", "provider"];

/// The commands that need no resource.
const OTHERS: &[&str] = &[
    "list",
    "list-raw",
    "list-cts",
    "list-operations",
    "list-all-operations",
    "list-options",
    "list-standards",
    "list-ocf-providers",
    "list-ocf-alternatives",
    "list-agents",
    "show-metadata",
    "wait",
    "cleanup",
    "refresh",
];

/// Options, each with the commands that it affects.
const APPLIES_TO: &[(&str, &[&str])] = &[
    ("all", &["list-options"]),
    ("element", PARAMETERS),
    ("interval", &["cleanup"]),
    ("lifetime", &["move", "ban"]),
    ("master", &["move", "ban", "expired"]),
    ("meta", PARAMETERS),
    ("nvpair", PARAMETERS),
    ("operation", &["cleanup"]),
    ("parameter-value", &["set-parameter", "set-property"]),
    ("promoted", &["move", "ban", "expired"]),
    ("recursive", &["set-parameter", "constraints", "stack"]),
    ("resource-type", &["delete"]),
    ("set-name", PARAMETERS),
    (
        "timeout",
        &[
            "wait",
            "restart",
            "validate",
            "force-start",
            "force-stop",
            "force-check",
            "force-promote",
            "force-demote",
            "force-reload",
        ],
    ),
    ("utilization", PARAMETERS),
];

const PARAMETERS: &[&str] = &["get-parameter", "set-parameter", "delete-parameter"];

/// The commands that change the configuration or the cluster. They cannot be used with a file that is only read.
const CHANGES: &[&str] = &[
    "set-parameter",
    "delete-parameter",
    "set-property",
    "cleanup",
    "refresh",
    "fail",
    "delete",
    "move",
    "ban",
    "clear",
    "restart",
    "wait",
];

const HOST_NAME: &str = "/proc/sys/kernel/hostname";

fn command(parsed: &Parsed) -> Option<&'static str> {
    let is_command = |name: &&'static str| NEEDS_RESOURCE.contains(name) || OTHERS.contains(name);
    parsed.given.iter().rev().map(|(name, _)| *name).find(is_command)
}

pub(super) fn names_an_agent(parsed: &Parsed) -> bool {
    AGENT.iter().any(|name| parsed.has(name))
}

/// # Errors
/// The exit status, after the error has been printed.
pub(super) fn check(parsed: &Parsed) -> Result<(), ExitCode> {
    let command = command(parsed);
    if let Some(text) = contradiction(parsed, command) {
        err(&format!("crm_resource: {text}"));
        return Err(ExitCode::USAGE);
    }
    if let Some((command, node)) = command.filter(|c| AGENT_COMMANDS.contains(c)).zip(node_option(parsed)) {
        refuse_remote_node(command, node)?;
    }
    let Some(command) = command else { return Ok(()) };
    warn_of_no_effect(parsed, command);
    Ok(())
}

fn warn_of_no_effect(parsed: &Parsed, command: &str) {
    let command = if parsed.has("expired") { "expired" } else { command };
    for (option, commands) in APPLIES_TO {
        if !commands.contains(&command) {
            parsed.warn_of_no_effect(&[option], command);
        }
    }

    let ignored: &[&str] = match command {
        "set-parameter" | "delete-parameter" => &["node", "host"],
        "set-property" | "delete" => &["node", "host", "force"],
        "ban" | "expired" | "fail" => &["force"],
        _ => &[],
    };
    parsed.warn_of_no_effect(ignored, command);

    if PARAMETERS.contains(&command) && parsed.has("element") {
        parsed.warn_of_no_effect(&["meta", "utilization", "set-name", "nvpair", "recursive"], "element");
    } else if PARAMETERS.contains(&command) && parsed.has("meta") {
        parsed.warn_of_no_effect(&["utilization"], "meta");
    }
}

fn contradiction(parsed: &Parsed, command: Option<&str>) -> Option<String> {
    if parsed.has("expired") && command != Some("clear") {
        return Some("--expired requires --clear or -U".into());
    }
    if parsed.has("xml-file") && command.is_some_and(|command| CHANGES.contains(&command)) {
        return Some("--xml-file is read-only: to modify a file, set CIB_file=FILE".into());
    }
    if !names_an_agent(parsed) {
        let text = "--option must be used with --validate and without -r";
        return parsed.has("option").then(|| text.into());
    }
    let all = "--class, --agent, and --provider";
    if parsed.has("resource") {
        return Some(format!("{all} cannot be used with -r/--resource"));
    }
    if !command.is_some_and(|command| AGENT_COMMANDS.contains(&command)) {
        return Some(format!("{all} can only be used with --validate and --force-*"));
    }
    let text = match (parsed.value("class"), parsed.has("provider"), parsed.has("agent")) {
        (Some("ocf"), true, true) => return None,
        (Some("ocf"), ..) => "--provider and --agent are required with --class=ocf",
        (Some(_), false, true) => return None,
        (_, true, _) => "--provider is supported only with --class=ocf",
        (_, _, false) => "--agent is required with --class",
        (None, ..) => "--class is required with --agent",
    };
    Some(text.into())
}

/// An agent that is run directly always runs on the local node, so naming another node is an error.
fn refuse_remote_node(command: &str, node: &str) -> Result<(), ExitCode> {
    let here = session::local_node("crm_resource").ok();
    let here = here.or_else(|| std::fs::read_to_string(HOST_NAME).ok()).unwrap_or_default();
    let here = here.trim_end();
    if here == node {
        return Ok(());
    }
    err(&format!(
        "crm_resource: --{command} runs the agent on this node ({here}): log in to {node} to run it there"
    ));
    Err(ExitCode::USAGE)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::resource::TOOL;

    fn parsed(line: &str) -> Parsed {
        TOOL.parse(line.split(' ').map(Into::into).collect()).unwrap()
    }

    #[test]
    fn an_agent_is_named_in_full_or_not_at_all() {
        let wrong = |line: &str| {
            let parsed = parsed(line);
            contradiction(&parsed, command(&parsed)).is_some()
        };
        assert!(!wrong("--validate --class ocf --provider pacemaker --agent Dummy --option a=b"));
        assert!(!wrong("--validate --class systemd --agent ssh"));
        for line in [
            "--validate --class ocf --agent Dummy",
            "--validate --class systemd --provider x --agent ssh",
            "--validate --agent Dummy",
            "--validate --class ocf",
            "--validate -r A --option a=b",
            "-D --class systemd --agent ssh",
            "--cleanup --expired -r A",
            "--move -r A -x cib.xml",
        ] {
            assert!(wrong(line), "{line}");
        }
    }

    #[test]
    fn each_option_and_command_exists() {
        let names: Vec<&str> =
            TOOL.groups.iter().flat_map(|(_, group)| group.iter().map(|o| o.long)).collect();
        let counted = APPLIES_TO.iter().flat_map(|(option, commands)| commands.iter().chain([option]));
        for name in counted.chain(CHANGES).chain(OTHERS).chain(AGENT) {
            assert!(names.contains(name), "{name}");
        }
    }
}
