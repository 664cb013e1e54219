//! Tools for one attribute: `crm_standby`, `crm_failcount`, `crm_master`.

use std::ffi::OsString;

use base::{ExitCode, INFINITY};
use pacemaker_client::{Error, Place};
use regex_lite::Regex;

use super::target::{Names, Target, is_named};
use super::{chosen_node, section_of_lifetime};
use crate::options::{Opt, Parsed, Tool, Value, opt, start};
use crate::output::answer;
use crate::{err, out, session};

const NODE: Opt = opt("node", Some('N'), Value::Required("NODE"), "Node name (default: the local node)");
const LIFETIME: Opt = opt("lifetime", Some('l'), Value::Required("LIFETIME"), "forever or reboot");

pub(crate) const STANDBY: Tool = Tool {
    name: "crm_standby",
    about: "Query or change a node's standby state. A node in standby runs no resources.",
    rest: "",
    groups: &[(
        "Options",
        &[
            opt("query", Some('G'), Value::None, "Show the value"),
            opt("update", Some('v'), Value::Required("VALUE"), "on or off"),
            opt("delete", Some('D'), Value::None, "Take the node out of standby"),
            NODE,
            LIFETIME,
            opt("id", Some('i'), Value::Required("ID"), "ID of the attribute"),
            opt("quiet", Some('q'), Value::None, "Print only the value"),
        ],
    )],
};

pub(crate) const MASTER: Tool = Tool {
    name: "crm_master",
    about: "Query or change a resource's promotion score (see crm_attribute --promotion).",
    rest: "",
    groups: &[(
        "Options",
        &[
            opt("query", Some('G'), Value::None, "Show the score"),
            opt("update", Some('v'), Value::Required("SCORE"), "Set the score"),
            opt("delete", Some('D'), Value::None, "Delete the score"),
            opt(
                "resource",
                Some('r'),
                Value::Required("RSC"),
                "Resource ID (default: the calling agent's resource)",
            ),
            NODE,
            LIFETIME,
            opt("id", Some('i'), Value::Required("ID"), "ID of the attribute"),
            opt("quiet", Some('q'), Value::None, "Print only the score"),
        ],
    )],
};

pub(crate) const FAILCOUNT: Tool = Tool {
    name: "crm_failcount",
    about: "Query or reset the fail count of a resource.",
    rest: "",
    groups: &[(
        "Options",
        &[
            opt("query", Some('G'), Value::None, "Show the fail count"),
            opt("delete", Some('D'), Value::None, "Reset the fail count"),
            opt("resource", Some('r'), Value::Required("RSC"), "Resource ID"),
            NODE,
            opt("operation", Some('n'), Value::Required("OPERATION"), "Only this operation"),
            opt("interval", Some('I'), Value::Required("INTERVAL"), "Only this interval"),
            opt("quiet", Some('q'), Value::None, "Print only the count"),
            // Accepted for compatibility; a fail count can only be reset.
            opt("update", Some('v'), Value::Required("0"), ""),
            opt("lifetime", Some('l'), Value::Required("LIFETIME"), ""),
            opt("id", Some('i'), Value::Required("ID"), ""),
        ],
    )],
};

pub fn crm_standby(arguments: Vec<OsString>) -> i32 {
    start(&STANDBY, arguments, |parsed| standby(parsed).err().unwrap_or(ExitCode::OK))
}

pub fn crm_master(arguments: Vec<OsString>) -> i32 {
    start(&MASTER, arguments, |parsed| master(parsed).err().unwrap_or(ExitCode::OK))
}

pub fn crm_failcount(arguments: Vec<OsString>) -> i32 {
    start(&FAILCOUNT, arguments, |parsed| failcount(parsed).err().unwrap_or(ExitCode::OK))
}

fn until_reboot(parsed: &Parsed) -> bool {
    parsed.value("lifetime").and_then(section_of_lifetime) == Some("status")
}

fn of_node<'a>(tool: &'static str, names: Names<'a>, node: &str, transient: bool) -> Target<'a> {
    let section = if transient { "status" } else { "nodes" };
    let node = Some(node.to_string());
    Target { tool, names, node, section, transient, utilization: false, set: None, id: None }
}

fn standby(parsed: &Parsed) -> Result<(), ExitCode> {
    let node = chosen_node(parsed, "crm_standby")?;
    let target = |transient| Target {
        id: parsed.value("id"),
        ..of_node("crm_standby", Names::One("standby"), &node, transient)
    };
    let chosen = target(until_reboot(parsed));
    let quiet = parsed.has("quiet");
    if let Some(value) = parsed.value("update") {
        return chosen.update(value);
    }
    match (parsed.has("delete"), parsed.has("lifetime")) {
        (true, true) => chosen.delete(),
        (true, false) => target(false).delete().and_then(|()| target(true).delete()),
        (false, true) => chosen.query(None, quiet),
        (false, false) => {
            let (_, doc) = session::load_cib("crm_standby")?;
            let lasting = target(false);
            if lasting.pairs(&doc)?.is_empty() {
                target(true).query(Some("off"), quiet)
            } else {
                lasting.query(None, quiet)
            }
        }
    }
}

fn master(parsed: &Parsed) -> Result<(), ExitCode> {
    let named = parsed.value("resource").map(str::to_string);
    let Some(resource) =
        named.or_else(|| std::env::var("OCF_RESOURCE_INSTANCE").ok()).filter(|r| !r.is_empty())
    else {
        err("crm_master: No resource specified: use -r, or call crm_master from a resource agent");
        return Err(ExitCode::USAGE);
    };
    let node = chosen_node(parsed, "crm_master")?;
    let name = format!("master-{resource}");
    let target = Target {
        id: parsed.value("id"),
        ..of_node("crm_master", Names::One(&name), &node, until_reboot(parsed))
    };
    match parsed.value("update") {
        _ if parsed.has("delete") => target.delete(),
        Some(score) => target.update(score),
        None => target.query(None, parsed.has("quiet")),
    }
}

/// The name prefix of a resource's fail count attributes.
fn counts(resource: &str, operation: Option<&str>, interval_ms: u64) -> String {
    match operation {
        Some(operation) => format!("fail-count-{resource}#{operation}_{interval_ms}"),
        None => format!("fail-count-{resource}"),
    }
}

fn failcount(parsed: &Parsed) -> Result<(), ExitCode> {
    let Some(resource) = parsed.value("resource") else {
        err("crm_failcount: Must specify a resource with -r");
        return Err(ExitCode::USAGE);
    };
    let reset = parsed.has("delete") || parsed.value("update") == Some("0");
    if parsed.value("update").is_some_and(|value| value != "0") {
        err("crm_failcount: A fail count can only be reset, not set (use crm_resource --fail to \
             simulate a failure)");
        return Err(ExitCode::USAGE);
    }
    let node = chosen_node(parsed, "crm_failcount")?;
    let interval_ms = parsed.value("interval").and_then(base::parse_interval_ms).unwrap_or(0);
    let operation = parsed.value("operation");
    if reset {
        let operation = operation.map(|name| (name, interval_ms));
        return forget(resource, &node, operation);
    }
    let prefix = counts(resource, operation, interval_ms);
    let (_, doc) = session::load_cib("crm_failcount")?;
    let status = doc.root_element().child("status");
    let state = status.into_iter().flat_map(|s| s.children()).find(|s| is_named(*s, &node));
    let mut sum: i64 = 0;
    for pair in state.into_iter().flat_map(cib_model::nvset::pairs_below) {
        let rest = pair.name().and_then(|name| name.strip_prefix(prefix.as_str()));
        if rest.is_some_and(|rest| rest.is_empty() || rest.starts_with('#')) {
            let value = pair.value().unwrap_or("0");
            sum += if value == "INFINITY" { i64::from(INFINITY) } else { value.parse().unwrap_or(0) };
        }
    }
    let shown = if sum >= i64::from(INFINITY) { "INFINITY".to_string() } else { sum.to_string() };
    let name = format!("fail-count-{resource}");
    answer(
        || {
            if parsed.has("quiet") {
                format!("{shown}\n")
            } else {
                format!("scope=status  name={name} value={shown}\n")
            }
        },
        |doc, root| {
            doc.append_with(root, "attribute", &[("name", &name), ("value", &shown), ("scope", "status")]);
        },
    );
    Ok(())
}

fn forget(resource: &str, node: &str, operation: Option<(&str, u64)>) -> Result<(), ExitCode> {
    let failed = |error: Error| {
        err(&format!("crm_failcount: {error}"));
        error.exit()
    };
    let (_, doc) = session::load_cib("crm_failcount")?;
    let states = doc.root_element().child("status").into_iter().flat_map(|status| status.children());
    let node =
        states.filter(|state| is_named(*state, node)).find_map(|state| state.attr("uname")).unwrap_or(node);
    if !Place::chosen(None).map_err(failed)?.is_live() {
        let counted =
            regex_lite::escape(&counts(resource, operation.map(|o| o.0), operation.map_or(0, |o| o.1)));
        let Ok(pattern) = Regex::new(&format!("^{counted}(#|$)")) else { return Err(ExitCode::SOFTWARE) };
        return of_node("crm_failcount", Names::Matching("", pattern), node, true).delete();
    }
    let mut attributes = session::attributes("crm_failcount").map_err(failed)?;
    if let Some((name, interval_ms)) = operation {
        let interval = format!("{interval_ms}ms");
        attributes.clear_failures(Some(resource), Some((name, &interval)), Some(node)).map_err(failed)?;
    } else {
        let mut controller = session::controller("crm_failcount").map_err(failed)?;
        let ids = [resource.to_string()];
        for history in pacemaker_client::histories(&doc, Some(&ids), Some(node)).iter().filter(|h| h.failed) {
            pacemaker_client::forget(&mut attributes, &mut controller, history).map_err(failed)?;
        }
    }
    out(&format!("Cleaned up {resource} on {node}"));
    Ok(())
}
