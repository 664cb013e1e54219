//! Node attributes, cluster options and defaults. This module has `crm_attribute`, [`single`] has the single-purpose tools,
//! and [`updater`] has `attrd_updater`.

mod single;
mod target;
mod updater;
mod wait;

use std::ffi::OsString;

use base::ExitCode;
use regex_lite::Regex;

use crate::options::{Parsed, Tool, Value, opt, start};
use crate::{err, list_options, session};
use target::{Names, Target};

pub(crate) use single::{FAILCOUNT, MASTER, STANDBY};
pub use single::{crm_failcount, crm_master, crm_standby};
pub use updater::attrd_updater;

pub(crate) const ATTRIBUTE: Tool = Tool {
    name: "crm_attribute",
    about: "Query and manage node attributes, cluster options and defaults.",
    rest: "",
    groups: &[
        (
            "Selecting",
            &[
                opt(
                    "name",
                    Some('n'),
                    Value::Required("NAME"),
                    "Attribute name; a query without it shows all attributes",
                ),
                opt(
                    "pattern",
                    Some('P'),
                    Value::Required("PATTERN"),
                    "Operate on all attributes whose names match this pattern",
                ),
                opt(
                    "promotion",
                    Some('p'),
                    Value::Optional("RSC"),
                    "Operate on a resource's promotion score (default: the calling agent's resource)",
                ),
                opt("set-name", Some('s'), Value::Required("SET"), "ID of the attribute set"),
                opt("id", Some('i'), Value::Required("ID"), "ID of the name-value pair"),
            ],
        ),
        (
            "Commands",
            &[
                opt("query", Some('G'), Value::None, "Show the value"),
                opt("update", Some('v'), Value::Required("VALUE"), "Set the value"),
                opt("delete", Some('D'), Value::None, "Delete the attribute"),
                opt(
                    "list-options",
                    Some('L'),
                    Value::Required("cluster"),
                    "List the available cluster options with their descriptions",
                ),
            ],
        ),
        (
            "Additional options",
            &[
                opt("node", Some('N'), Value::Required("NODE"), "Operate on this node's attribute (with -l)"),
                opt(
                    "type",
                    Some('t'),
                    Value::Required("SECTION"),
                    "Section: nodes, status, crm_config, rsc_defaults, op_defaults, tickets",
                ),
                opt(
                    "lifetime",
                    Some('l'),
                    Value::Required("LIFETIME"),
                    "Lifetime of a node attribute: forever, or reboot (until the node restarts)",
                ),
                opt(
                    "default",
                    Some('d'),
                    Value::Required("VALUE"),
                    "Value to show if the attribute is not set",
                ),
                opt("utilization", Some('z'), Value::None, "Operate on a node's utilization attribute"),
                opt(
                    "score",
                    None,
                    Value::None,
                    "With -v: treat value++ and value+=N as increments (the default)",
                ),
                wait::WAIT,
                opt("inhibit-policy-engine", Some('!'), Value::None, ""),
                opt("quiet", Some('q'), Value::None, "Print only the value"),
                opt(
                    "all",
                    Some('a'),
                    Value::None,
                    "With --list-options: include advanced and deprecated options",
                ),
            ],
        ),
    ],
};

pub fn crm_attribute(arguments: Vec<OsString>) -> i32 {
    start(&ATTRIBUTE, arguments, |parsed| attribute(parsed).err().unwrap_or(ExitCode::OK))
}

fn usage(text: &str) -> ExitCode {
    err(&format!("crm_attribute: {text}"));
    ExitCode::USAGE
}

/// The name of the promotion score attribute of the named resource, or of the resource whose agent is calling.
fn promotion(parsed: &Parsed) -> Result<Option<String>, ExitCode> {
    if !parsed.has("promotion") {
        return Ok(None);
    }
    let named = parsed.value("promotion").filter(|r| !r.is_empty()).map(str::to_string);
    let own = || std::env::var("OCF_RESOURCE_INSTANCE").ok().filter(|r| !r.is_empty());
    match named.or_else(own) {
        Some(resource) => Ok(Some(format!("master-{resource}"))),
        None => Err(usage(
            "-p/--promotion must be called from an OCF resource agent or with a resource ID specified",
        )),
    }
}

fn names<'a>(parsed: &'a Parsed, promotion: Option<&'a str>) -> Result<Names<'a>, ExitCode> {
    if let Some(name) = promotion.or(parsed.value("name")) {
        if parsed.has("pattern") {
            return Err(usage("Error: --name and --pattern cannot be used at the same time"));
        }
        return Ok(Names::One(name));
    }
    let Some(text) = parsed.value("pattern") else { return Ok(Names::All) };
    let pattern =
        Regex::new(text).map_err(|error| usage(&format!("'{text}' is not a valid pattern: {error}")))?;
    Ok(Names::Matching(text, pattern))
}

fn attribute(parsed: &Parsed) -> Result<(), ExitCode> {
    if parsed.has("list-options") {
        return list_options::show(parsed, "crm_attribute", &["cluster"]);
    }
    let promotion = promotion(parsed)?;
    let names = names(parsed, promotion.as_deref())?;
    let chosen = chosen_section(parsed)?;
    let section = chosen.unwrap_or(match (&promotion, parsed.has("node")) {
        (Some(_), _) => "status",
        (None, true) => "nodes",
        (None, false) => "crm_config",
    });
    let value = parsed.value("update");
    let delete = parsed.has("delete");
    if (delete || value.is_some()) && matches!(names, Names::All) {
        let what = if delete { "delete" } else { "update" };
        return Err(usage(&format!("Error: must specify attribute name or pattern to {what}")));
    }
    let is_implied = chosen.is_none() && section == "nodes";
    if (delete || value.is_some()) && is_implied && matches!(names, Names::Matching(..)) {
        return Err(usage(
            "Error: a pattern changes permanent attributes only with --type nodes; for transient ones use \
             --lifetime reboot",
        ));
    }
    let is_of_node = matches!(section, "nodes" | "status");
    if let Some(change) = parsed.last_of(&["update", "delete"]) {
        parsed.warn_of_no_effect(&["default", "all"], change);
        if !is_of_node {
            parsed.warn_of_no_effect(&["node"], &format!("type={section}"));
        }
    }

    let target = Target {
        tool: "crm_attribute",
        names,
        section,
        node: is_of_node.then(|| chosen_node(parsed, "crm_attribute")).transpose()?,
        transient: section == "status",
        utilization: parsed.has("utilization"),
        set: parsed.value("set-name"),
        id: parsed.value("id"),
    };
    let waits = wait::is_wanted(parsed, "crm_attribute")?;
    match value {
        _ if delete => target.delete().and_then(|()| target.arrived(waits, None)),
        Some(value) => target.update(value).and_then(|()| target.arrived(waits, Some(value))),
        None => target.query(parsed.value("default"), parsed.has("quiet")),
    }
}

/// The section that the last of `--type`, `--lifetime` and `--utilization` selects.
fn chosen_section(parsed: &Parsed) -> Result<Option<&'static str>, ExitCode> {
    const SECTIONS: [&str; 6] = ["crm_config", "nodes", "status", "rsc_defaults", "op_defaults", "tickets"];
    let Some(option) = parsed.last_of(&["type", "lifetime", "utilization"]) else { return Ok(None) };
    let word = parsed.value(option).unwrap_or("nodes");
    let section =
        section_of_lifetime(word).or_else(|| SECTIONS.into_iter().find(|s| s.eq_ignore_ascii_case(word)));
    section.map(Some).ok_or_else(|| usage(&format!("Invalid {option} '{word}'")))
}

fn section_of_lifetime(word: &str) -> Option<&'static str> {
    match word.to_ascii_lowercase().as_str() {
        "forever" | "nodes" => Some("nodes"),
        "reboot" | "status" => Some("status"),
        _ => None,
    }
}

/// The node that `--node` names, or else the one on which the calling resource agent runs. `None` is the local node.
fn named_node(parsed: &Parsed) -> Option<String> {
    let is_local = |name: &str| ["auto", "localhost"].iter().any(|word| word.eq_ignore_ascii_case(name));
    if let Some(name) = parsed.value("node").filter(|name| !is_local(name)) {
        return Some(name.to_string());
    }
    let meta =
        |name: &str| std::env::var(format!("OCF_RESKEY_CRM_meta_{name}")).ok().filter(|v| !v.is_empty());
    let wants_host =
        meta("container_attribute_target").is_some_and(|target| target.eq_ignore_ascii_case("host"));
    meta("physical_host").filter(|_| wants_host).or_else(|| meta("on_node"))
}

fn chosen_node(parsed: &Parsed, tool: &str) -> Result<String, ExitCode> {
    named_node(parsed).map_or_else(|| session::local_node(tool), Ok).map_err(|error| {
        err(&format!("{tool}: Could not get the name of this node: {error}"));
        error.exit()
    })
}
