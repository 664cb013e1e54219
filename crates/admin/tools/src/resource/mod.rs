//! `crm_resource`: querying and managing resources.

mod agents;
pub(crate) mod attribute;
mod combinations;
mod constraints;
mod digests;
mod direct;
mod history;
mod operations;
mod placement;
mod query;
mod restart;
mod why;

use std::ffi::OsString;
use std::time::Duration;

use admin::Code;
use admin::client_store::{ClientFailure, ClientStore};
use admin::resource::attribute::find_owner;
use base::ExitCode;
use pacemaker_client::{Error, Place};
use scheduler::{ClusterState, ResourceIdx};
use xml::{Document, Element, NodeId};

use crate::options::{Parsed, Tool, Value, opt, start};
use crate::session;
use crate::{err, list_options};

pub(crate) const TOOL: Tool = Tool {
    name: "crm_resource",
    about: "Perform tasks related to cluster resources.",
    rest: "",
    groups: &[
        (
            "Queries",
            &[
                opt("list", Some('L'), Value::None, "List all resources with their status"),
                opt("list-raw", Some('l'), Value::None, "List the IDs of all primitives"),
                opt("list-cts", Some('c'), Value::None, ""),
                opt("list-operations", Some('O'), Value::None, "List active operations"),
                opt("list-all-operations", Some('o'), Value::None, "List all operations"),
                opt(
                    "list-options",
                    None,
                    Value::Required("TYPE"),
                    "List the available resource options: primitive or fencing",
                ),
                opt("list-standards", None, Value::None, "List the supported agent standards"),
                opt("list-ocf-providers", None, Value::None, "List OCF providers"),
                opt(
                    "list-ocf-alternatives",
                    None,
                    Value::Required("TYPE"),
                    "List the providers of this OCF agent",
                ),
                opt("list-agents", None, Value::Required("STD[:PROV]"), "List the agents of a standard"),
                opt("show-metadata", None, Value::Required("STD:PROV:TYPE"), "Show an agent's metadata"),
                opt("query-xml", Some('q'), Value::None, "Show the resource's XML with templates expanded"),
                opt("query-xml-raw", Some('w'), Value::None, "Show the resource's XML as configured"),
                opt("locate", Some('W'), Value::None, "Show the nodes on which the resource is active"),
                opt("constraints", Some('a'), Value::None, "Show the resource's constraints"),
                opt("stack", Some('A'), Value::None, ""),
                opt("why", Some('Y'), Value::None, "Show why the resource is not running"),
                opt("get-parameter", Some('g'), Value::Required("NAME"), "Show the value of a parameter"),
                opt("get-property", Some('G'), Value::Required("NAME"), "Show a property (class, type …)"),
                opt("validate", None, Value::Optional("LEVEL"), "Validate the parameters with the agent"),
                opt(
                    "digests",
                    None,
                    Value::None,
                    "Show the digests used to detect parameter changes (with -N)",
                ),
            ],
        ),
        (
            "Commands",
            &[
                opt("set-parameter", Some('p'), Value::Required("NAME"), "Set a parameter (with -v)"),
                opt("delete-parameter", Some('d'), Value::Required("NAME"), "Delete a parameter"),
                opt("set-property", Some('S'), Value::Required("NAME"), "Set a property (with -v)"),
                opt("cleanup", Some('C'), Value::None, "Clear failed operations and fail counts"),
                opt(
                    "refresh",
                    Some('R'),
                    Value::None,
                    "Clear the operation history and probe the resource again",
                ),
                opt("fail", Some('F'), Value::None, "Simulate a failure of the resource on a node"),
                opt("delete", Some('D'), Value::None, "Delete the resource from the configuration (with -t)"),
            ],
        ),
        (
            "Location",
            &[
                opt("move", Some('M'), Value::None, "Move the resource (to --node)"),
                opt("ban", Some('B'), Value::None, "Ban the resource from a node"),
                opt("clear", Some('U'), Value::None, "Remove the constraints created by --move and --ban"),
                opt("expired", Some('e'), Value::None, "With --clear: remove only expired constraints"),
                opt(
                    "lifetime",
                    Some('u'),
                    Value::Required("TIMESPEC"),
                    "Lifetime of a move or ban (ISO 8601 duration)",
                ),
                opt("promoted", None, Value::None, "Apply to the promoted role only"),
                opt("master", None, Value::None, ""),
            ],
        ),
        (
            "Advanced commands",
            &[
                opt("wait", None, Value::None, "Wait until the cluster has settled"),
                opt("restart", None, Value::None, "Stop and start the resource"),
                opt("force-start", None, Value::None, "Start the resource locally, bypassing the cluster"),
                opt("force-stop", None, Value::None, "Stop the resource locally, bypassing the cluster"),
                opt(
                    "force-check",
                    None,
                    Value::Optional("LEVEL"),
                    "Monitor the resource locally, bypassing the cluster",
                ),
                opt(
                    "force-promote",
                    None,
                    Value::None,
                    "Promote the resource locally, bypassing the cluster",
                ),
                opt("force-demote", None, Value::None, "Demote the resource locally, bypassing the cluster"),
                opt("force-reload", None, Value::None, "Reload the resource locally, bypassing the cluster"),
            ],
        ),
        (
            "Additional options",
            &[
                opt("resource", Some('r'), Value::Required("ID"), "Resource ID"),
                opt("node", Some('N'), Value::Required("NAME"), "Node name"),
                opt("host", Some('H'), Value::Required("NAME"), ""),
                opt("meta", Some('m'), Value::None, "Operate on meta-attributes instead of parameters"),
                opt(
                    "utilization",
                    Some('z'),
                    Value::None,
                    "Operate on utilization attributes instead of parameters",
                ),
                opt("set-name", Some('s'), Value::Required("ID"), "ID of the attribute set"),
                opt("nvpair", Some('i'), Value::Required("ID"), "ID of the name-value pair"),
                opt("parameter-value", Some('v'), Value::Required("VALUE"), "Value to set"),
                opt("resource-type", Some('t'), Value::Required("ELEMENT"), "Resource type (with -D)"),
                opt("recursive", None, Value::None, "Also apply to related resources"),
                opt(
                    "element",
                    None,
                    Value::None,
                    "With -g, -p, -d: operate on an attribute of the XML element itself",
                ),
                opt(
                    "operation",
                    Some('n'),
                    Value::Required("OPERATION"),
                    "With --cleanup: only this operation",
                ),
                opt("interval", Some('I'), Value::Required("N"), "With --cleanup: only this interval"),
                opt(
                    "class",
                    None,
                    Value::Required("CLASS"),
                    "With --validate and --force-*: standard of an agent to run without a resource",
                ),
                opt("agent", None, Value::Required("AGENT"), "Agent name"),
                opt("provider", None, Value::Required("PROVIDER"), "Agent provider"),
                opt("option", None, Value::Required("NAME=VALUE"), "Agent parameter; may be repeated"),
                opt(
                    "timeout",
                    Some('T'),
                    Value::Required("N"),
                    "Timeout for --wait, --restart, --validate and --force-*",
                ),
                opt("all", None, Value::None, "With --list-options: include advanced options"),
                opt("force", Some('f'), Value::None, "Force the action"),
                opt("xml-file", Some('x'), Value::Required("FILE"), ""),
            ],
        ),
    ],
};

pub fn main(arguments: Vec<OsString>) -> i32 {
    start(&TOOL, arguments, run)
}

fn run(parsed: &Parsed) -> ExitCode {
    if !parsed.words.is_empty() && !parsed.last_of(NEEDS_RESOURCE).is_some_and(direct::takes_options) {
        let count = parsed.words.len();
        let list =
            parsed.words.iter().enumerate().map(|(at, word)| format!("\n[{} of {count}] {word}", at + 1));
        err(&format!("crm_resource: non-option ARGV-elements:{}", list.collect::<String>()));
        return ExitCode::USAGE;
    }
    if let Err(status) = combinations::check(parsed) {
        return status;
    }
    let result = if parsed.has("list-standards")
        || parsed.has("list-ocf-providers")
        || parsed.has("list-agents")
        || parsed.has("list-ocf-alternatives")
        || parsed.has("show-metadata")
    {
        agents::run(parsed)
    } else if parsed.has("list-options") {
        list_options::show(parsed, "crm_resource", &["primitive", "fencing"])
    } else if parsed.has("list") || parsed.has("list-raw") || parsed.has("list-cts") {
        query::list(parsed)
    } else if parsed.has("wait") {
        restart::wait(parsed)
    } else if parsed.has("cleanup") {
        history::cleanup(parsed)
    } else if parsed.has("refresh") {
        history::refresh(parsed)
    } else if parsed.has("list-operations") || parsed.has("list-all-operations") {
        operations::list(parsed)
    } else if parsed.has("why") && parsed.value("resource").is_none() {
        why::run(parsed, None)
    } else {
        with_resource(parsed)
    };
    result.err().unwrap_or(ExitCode::OK)
}

/// Commands that run an agent on this node.
const AGENT_COMMANDS: &[&str] = &[
    "validate",
    "force-start",
    "force-stop",
    "force-check",
    "force-promote",
    "force-demote",
    "force-reload",
];

const NEEDS_RESOURCE: &[&str] = &[
    "query-xml",
    "query-xml-raw",
    "locate",
    "constraints",
    "stack",
    "why",
    "get-parameter",
    "get-property",
    "set-parameter",
    "delete-parameter",
    "set-property",
    "fail",
    "delete",
    "move",
    "ban",
    "clear",
    "restart",
    "force-start",
    "force-stop",
    "force-check",
    "force-promote",
    "force-demote",
    "force-reload",
    "validate",
    "digests",
];

fn with_resource(parsed: &Parsed) -> Result<(), ExitCode> {
    let Some(command) = parsed.last_of(NEEDS_RESOURCE) else {
        // No command was given.
        if parsed.words.is_empty() && parsed.value("resource").is_none() {
            return query::list(parsed);
        }
        err("crm_resource: Must specify a command option (--help lists them)");
        return Err(ExitCode::USAGE);
    };
    if combinations::names_an_agent(parsed) {
        return direct::agent(parsed, command);
    }
    if command == "clear" && parsed.has("expired") && parsed.value("resource").is_none() {
        return placement::clear(parsed, None);
    }
    let Some(id) = parsed.value("resource") else {
        err("crm_resource: Must supply a resource id with -r");
        return Err(ExitCode::USAGE);
    };
    match command {
        "query-xml" | "query-xml-raw" => query::xml(parsed, id),
        "locate" => query::locate(parsed, id),
        "constraints" | "stack" => constraints::run(parsed, id),
        "why" => why::run(parsed, Some(id)),
        "get-parameter" => query::parameter(parsed, id),
        "set-parameter" => attribute::set(parsed, id),
        "delete-parameter" => attribute::delete(parsed, id),
        "get-property" => query::property(parsed, id),
        "set-property" => attribute::set_property(parsed, id),
        "fail" => history::fail(parsed, id),
        "delete" => attribute::delete_resource(parsed, id),
        "move" => placement::place(parsed, id, false),
        "ban" => placement::place(parsed, id, true),
        "clear" => placement::clear(parsed, Some(id)),
        "restart" => restart::restart(parsed, id),
        "digests" => digests::show(parsed, id),
        command => direct::resource(parsed, command, id),
    }
}

fn connection(error: pacemaker_client::Error) -> ExitCode {
    match &error {
        Error::Place(text) | Error::TrialCopy(text) => err(&format!("crm_resource: {text}")),
        other => return not_connected(&other.explained(), error.exit()),
    }
    session::failed(error.exit())
}

fn not_connected(reason: &str, status: ExitCode) -> ExitCode {
    match status {
        ExitCode::INSUFFICIENT_PRIV => err(&format!("crm_resource: {reason}")),
        _ => err(&format!("crm_resource: could not connect to the cluster manager: {reason}")),
    }
    session::failed(status)
}

/// Connects to the CIB and reads it.
fn open() -> Result<(ClientStore, Document), ExitCode> {
    let (cib, doc) = session::load_cib("crm_resource")?;
    Ok((ClientStore::new(cib, Place::chosen(None).map_err(connection)?), doc))
}

/// Prints a failure for which `crm_resource` has no wording of its own.
fn other_failure(failure: ClientFailure) -> ExitCode {
    match failure {
        ClientFailure::Cib(error) => connection(error),
        ClientFailure::Report(report) => {
            err(&format!("crm_resource: {report}"));
            session::failed(if report.code() == Code::IdNotFound {
                ExitCode::NOSUCH
            } else {
                ExitCode::ERROR
            })
        }
    }
}

fn unknown_resource(id: &str) -> ExitCode {
    err(&format!("crm_resource: Resource '{id}' not found"));
    session::failed(ExitCode::NOSUCH)
}

/// Finds a resource or template, or prints that it does not exist.
pub(crate) fn find(doc: &Document, id: &str) -> Result<NodeId, ExitCode> {
    find_owner(doc, id).map(Element::id).ok_or_else(|| unknown_resource(id))
}

/// As [`find`]; the name of a clone instance, such as `db:0`, stands for the resource that is cloned.
fn find_configured(doc: &Document, id: &str) -> Result<NodeId, ExitCode> {
    if let Some(found) = find_owner(doc, id) {
        return Ok(found.id());
    }
    let cluster = ClusterState::read(doc.clone(), &session::options());
    find(doc, cluster.resource(unpacked(&cluster, id)?).configured_id())
}

/// The scheduler's resource. The configured id of a cloned resource stands for its first instance.
fn unpacked(cluster: &ClusterState, id: &str) -> Result<ResourceIdx, ExitCode> {
    let by_name =
        || cluster.config.resources.indices().find(|rsc| cluster.resource(*rsc).configured_id() == id);
    cluster.find(id).or_else(by_name).ok_or_else(|| unknown_resource(id))
}

/// Parses `NAME=VALUE` arguments.
///
/// # Errors
/// If an argument has another form.
fn pairs<'a>(words: impl Iterator<Item = &'a str>) -> Result<Vec<(String, String)>, ExitCode> {
    let read = |word: &str| match word.split_once('=') {
        Some((name, value)) if !name.is_empty() => Ok((name.to_string(), value.to_string())),
        _ => {
            err(&format!("crm_resource: Error parsing '{word}' as a name=value pair"));
            Err(ExitCode::USAGE)
        }
    };
    words.map(read).collect()
}

/// Refuses the name of a clone instance, because a single instance cannot be moved or restarted.
fn refuse_instance(doc: &Document, id: &str) -> Result<(), ExitCode> {
    let name = id.rsplit_once(':').filter(|(_, number)| number.chars().all(|digit| digit.is_ascii_digit()));
    if find_owner(doc, id).is_some() || name.is_none_or(|(name, _)| find_owner(doc, name).is_none()) {
        return Ok(());
    }
    err(&format!("crm_resource: Cannot operate on clone resource instance '{id}'"));
    Err(session::failed(ExitCode::INVALID_PARAM))
}

/// The configured name of the node that `--node` names. Node names are compared without regard to case.
fn named_node(cluster: &ClusterState, parsed: &Parsed) -> Result<Option<String>, ExitCode> {
    let Some(name) = node_option(parsed) else { return Ok(None) };
    match cluster.config.node_named(name) {
        Some(node) => Ok(Some(cluster.node_name(node).to_string())),
        None => Err(unknown_node(name)),
    }
}

fn unknown_node(name: &str) -> ExitCode {
    err(&format!("crm_resource: Node '{name}' not found"));
    session::failed(ExitCode::NOSUCH)
}

fn node_option(parsed: &Parsed) -> Option<&str> {
    parsed.value("node").or(parsed.value("host"))
}

/// The value of `--timeout`.
fn time_limit(parsed: &Parsed) -> Result<Option<Duration>, ExitCode> {
    parsed.time("timeout").map_err(|text| {
        err(&format!("crm_resource: {text}"));
        ExitCode::USAGE
    })
}
