//! Checks of resource options against an agent's metadata.

use std::collections::BTreeMap;

use cib_model::{Pairs, find, nvset, role};
use xml::Document;

use super::metadata::OLD_FENCE_PARAMETERS;
use super::{Action, Metadata};
use crate::report::common::invalid_options;
use crate::report::{Report, quoted_list};
use crate::values::seconds;

/// Attributes of `<op>` that a user may give; OCF_CHECK_LEVEL goes into a set inside it.
const OPERATION_ATTRIBUTES: &[&str] = &[
    "OCF_CHECK_LEVEL",
    "description",
    "enabled",
    "id",
    "interval",
    "interval-origin",
    "name",
    "on-fail",
    "record-pending",
    "role",
    "start-delay",
    "timeout",
];

const ON_FAIL: &[&str] =
    &["block", "demote", "fence", "ignore", "restart", "restart-container", "standby", "stop"];

/// Interval of an operation that has none.
pub fn default_interval(operation: &str) -> &'static str {
    if operation == "monitor" { "60s" } else { "0s" }
}

/// Checks instance attributes. `resource`: the one being changed, with `current` as its values, or
/// none for a new resource.
pub fn instance_attributes(
    metadata: &Metadata,
    given: &Pairs,
    resource: Option<(&str, &BTreeMap<String, String>)>,
    doc: &Document,
) -> Vec<Report> {
    let mut issues = Vec::new();
    if resource.is_none() {
        for (name, _) in given.iter().filter(|(_, value)| value.is_empty()) {
            issues.push(Report::new(format!("{name} cannot be empty")));
        }
    }
    let kind = if metadata.name.class == "stonith" { "stonith" } else { "resource" };
    // The manager tells a fence device itself what to do; another word there would override it for every call.
    let is_overriding = kind == "stonith" && given.value("action").is_some_and(|action| !action.is_empty());
    let overriding = is_overriding
        .then(|| Report::forceable(deprecation(kind, "action", &["pcmk_off_action", "pcmk_reboot_action"])));
    if !metadata.exists {
        issues.extend(overriding);
        return issues;
    }
    let current = resource.map(|(_, current)| current);
    unknown_names(metadata, given, current, kind, &mut issues);
    old_names(metadata, given, kind, &mut issues);
    let mut after: BTreeMap<String, String> = current.cloned().unwrap_or_default();
    for (name, value) in given.iter() {
        if value.is_empty() {
            after.remove(name);
        } else {
            after.insert(name.to_string(), value.to_string());
        }
    }
    missing_names(metadata, given, &after, resource.is_some(), kind, &mut issues);
    issues.extend(overriding);
    not_unique(metadata, given, resource.map(|(id, _)| id), doc, &mut issues);
    issues
}

fn unknown_names(
    metadata: &Metadata,
    given: &Pairs,
    current: Option<&BTreeMap<String, String>>,
    kind: &str,
    issues: &mut Vec<Report>,
) {
    let unknown: Vec<&str> = given
        .iter()
        .map(|(name, _)| name)
        .filter(|name| metadata.parameter(name).is_none() && !current.is_some_and(|c| c.contains_key(*name)))
        .collect();
    let is_of_today = |name: &&str| kind != "stonith" || !OLD_FENCE_PARAMETERS.contains(name);
    let allowed = metadata.parameters.iter().map(|p| p.name.as_str()).filter(is_of_today);
    issues.extend(invalid_options(&unknown, allowed, kind));
}

/// Parameters of old still work; who gives one is told the name of today.
fn old_names(metadata: &Metadata, given: &Pairs, kind: &str, issues: &mut Vec<Report>) {
    let is_given = |name: &str| given.value(name).is_some_and(|value| !value.is_empty());
    let old = metadata.parameters.iter().filter(|p| p.deprecated && is_given(&p.name));
    for parameter in old.filter(|p| kind != "stonith" || p.name != "action") {
        issues.push(Report::warning(deprecation(kind, &parameter.name, &parameter.deprecated_by)));
    }
}

fn deprecation(kind: &str, name: &str, successors: &[impl AsRef<str>]) -> String {
    let instead = match successors {
        [] => String::new(),
        _ => format!(", use {} instead", quoted_list(successors)),
    };
    format!(
        "{kind} option '{name}' is deprecated and might be removed in a future release, therefore it should not be \
         used{instead}"
    )
}

fn missing_names(
    metadata: &Metadata,
    given: &Pairs,
    after: &BTreeMap<String, String>,
    update: bool,
    kind: &str,
    issues: &mut Vec<Report>,
) {
    let mut missing: Vec<&str> = Vec::new();
    let mut either: Vec<String> = Vec::new();
    for parameter in metadata.parameters.iter().filter(|p| p.required && !p.deprecated) {
        // A parameter of old may stand in for its successor.
        let predecessors: Vec<&str> = metadata
            .parameters
            .iter()
            .filter(|old| old.deprecated_by.contains(&parameter.name))
            .map(|old| old.name.as_str())
            .collect();
        let mut names = std::iter::once(parameter.name.as_str()).chain(predecessors.iter().copied());
        // An update complains only about what it takes away itself.
        if names.clone().any(|name| after.contains_key(name))
            || (update && !names.any(|name| given.has(name)))
        {
            continue;
        }
        if predecessors.is_empty() {
            missing.push(&parameter.name);
        } else {
            let old: Vec<String> = predecessors.iter().map(|old| format!("'{old}' (deprecated)")).collect();
            either.push(format!("'{}' or {}", parameter.name, old.join(" or ")));
        }
    }
    let either = either.into_iter().map(|names| format!("{kind} option {names} has to be specified"));
    issues.extend(either.map(Report::forceable));
    let list = quoted_list(&missing);
    match missing.len() {
        0 => {}
        1 => issues.push(Report::forceable(format!("required {kind} option {list} is missing"))),
        _ => issues.push(Report::forceable(format!("required {kind} options {list} are missing"))),
    }
}

fn not_unique(
    metadata: &Metadata,
    given: &Pairs,
    own: Option<&str>,
    doc: &Document,
    issues: &mut Vec<Report>,
) {
    let mut groups: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for parameter in &metadata.parameters {
        if let Some(group) = &parameter.unique_group {
            groups.entry(group).or_default().push(&parameter.name);
        }
    }
    let agent = metadata.name.to_string();
    for (group, names) in groups {
        let values: Vec<&str> = names.iter().map(|n| given.value(n).unwrap_or("")).collect();
        if values.iter().all(|v| v.is_empty()) {
            continue;
        }
        let same: Vec<&str> = find::all(doc)
            .into_iter()
            .filter(|r| r.name() == "primitive" && find::agent_name(*r) == agent && r.attr("id") != own)
            .filter(|r| {
                names.iter().zip(&values).all(|(name, value)| {
                    nvset::value(*r, "instance_attributes", name).unwrap_or("") == *value
                })
            })
            .filter_map(|r| r.attr("id"))
            .collect();
        if same.is_empty() {
            continue;
        }
        issues.push(Report::forceable(not_unique_text(group, &names, &values, &agent, &same)));
    }
}

fn not_unique_text(group: &str, names: &[&str], values: &[&str], agent: &str, same: &[&str]) -> String {
    let list = quoted_list(same);
    if let ([name], [value]) = (names, values) {
        return format!(
            "Value '{value}' of option '{name}' is not unique across '{agent}' resources. Following \
             resources are configured with the same value of the instance attribute: {list}"
        );
    }
    let mut pairs: Vec<(&&str, &&str)> = names.iter().zip(values).collect();
    pairs.sort();
    let join = |items: Vec<&str>| items.iter().map(|i| format!("'{i}'")).collect::<Vec<_>>().join(", ");
    let names = join(pairs.iter().map(|(n, _)| **n).collect());
    let values = join(pairs.iter().map(|(_, v)| **v).collect());
    format!(
        "Value {values} of options {names} (group '{group}') is not unique across '{agent}' resources. \
         Following resources are configured with the same values of the instance attributes: {list}"
    )
}

/// Checks operations that the user gave, normalises them, and adds the agent's defaults for those
/// that were not given. Warnings are returned beside the issues.
pub fn operations(
    metadata: &Metadata,
    given: &[Pairs],
    use_defaults: bool,
    new_roles: bool,
    issues: &mut Vec<Report>,
    warnings: &mut Vec<String>,
) -> Vec<Pairs> {
    let mut all = Vec::new();
    for operation in given {
        let mut operation = operation.clone();
        check_operation(metadata, &mut operation, issues);
        if let Some(found) = operation.value("role").map(|r| role::for_cib(r, new_roles).to_string()) {
            operation.set("role", &found);
        }
        operation.0.retain(|(_, value)| !value.is_empty());
        all.push(operation);
    }
    same_intervals(&all, issues);
    for operation in &mut all {
        if !operation.has("interval") {
            let name = operation.value("name").unwrap_or_default().to_string();
            operation.set("interval", default_interval(&name));
        }
    }
    let mut used: Vec<(String, u64)> = Vec::new();
    for action in metadata.default_operations(!use_defaults) {
        if given.iter().any(|o| o.value("name") == Some(action.name.as_str())) {
            continue;
        }
        all.push(from_action(&action, new_roles, &mut used, warnings));
    }
    all
}

fn from_action(
    action: &Action,
    new_roles: bool,
    used: &mut Vec<(String, u64)>,
    warnings: &mut Vec<String>,
) -> Pairs {
    let name = action.name.as_str();
    let written = action.interval.as_deref().unwrap_or(default_interval(name));
    let mut interval = written.to_string();
    if let Some(mut s) = seconds(written) {
        let taken = |s: u64, used: &[(String, u64)]| used.iter().any(|(n, u)| n == name && *u == s);
        if taken(s, used) {
            while taken(s, used) {
                s += 1;
            }
            interval = s.to_string();
            warnings.push(format!(
                "changing a {name} operation interval from {written} to {interval} to make the operation unique"
            ));
        }
        used.push((name.to_string(), s));
    }
    let mut operation = Pairs::default();
    operation.set("name", name);
    operation.set("interval", &interval);
    if let Some(delay) = &action.start_delay {
        operation.set("start-delay", delay);
    }
    if let Some(timeout) = &action.timeout {
        operation.set("timeout", timeout);
    }
    if let Some(found) = &action.role {
        operation.set("role", role::for_cib(found, new_roles));
    }
    if let Some(depth) = action.depth.as_deref().filter(|d| *d != "0") {
        operation.set("OCF_CHECK_LEVEL", depth);
    }
    operation
}

/// Checks one operation, `name` and options, and brings its values to the usual spelling.
pub fn check_operation(metadata: &Metadata, operation: &mut Pairs, issues: &mut Vec<Report>) {
    let unknown: Vec<&str> =
        operation.iter().map(|(n, _)| n).filter(|n| !OPERATION_ATTRIBUTES.contains(n)).collect();
    if let Some(mut issue) =
        invalid_options(&unknown, OPERATION_ATTRIBUTES.iter().copied(), "resource operation")
    {
        issue.forceable = false;
        issues.push(issue);
    }
    let name = operation.value("name").unwrap_or_default().to_string();
    if !metadata.actions.iter().any(|a| a.name == name) {
        let names: Vec<&str> = metadata.actions.iter().map(|a| a.name.as_str()).collect();
        let others = if names.is_empty() { String::new() } else { format!(", use {}", quoted_list(&names)) };
        let text = format!("'{name}' is not a valid operation name value{others}");
        issues.push(Report::forceable(text).meant(&name, names));
    }
    if let Some(given) = operation.value("role").map(str::to_string) {
        let normal = role::capitalize(&given);
        if role::ALL.contains(&normal.as_str()) {
            operation.set("role", &normal);
        } else {
            issues.push(Report::new(format!(
                "'{given}' is not a valid role value, use 'Promoted', 'Started', 'Stopped', 'Unpromoted'"
            )));
        }
    }
    one_of(operation, "on-fail", ON_FAIL, issues);
    one_of(operation, "record-pending", BOOLEANS, issues);
    one_of(operation, "enabled", BOOLEANS, issues);
    if operation.has("interval-origin") && operation.has("start-delay") {
        issues.push(Report::new(
            "Only one of resource operation options 'interval-origin' and 'start-delay' can be used",
        ));
    }
    if let Some(id) = operation.value("id") {
        issues.extend(cib_model::id::faults("operation id", id).into_iter().map(Report::new));
    }
    for option in ["interval", "timeout"] {
        if let Some(wrong) = operation.value(option).filter(|value| seconds(value).is_none()) {
            issues.push(Report::new(format!(
                "'{wrong}' is not a valid {option} value, use time interval (e.g. 1, 2s, 3m, 4h, ...)"
            )));
        }
    }
}

const BOOLEANS: &[&str] = &["0", "1", "false", "true"];

fn one_of(operation: &mut Pairs, option: &str, allowed: &[&str], issues: &mut Vec<Report>) {
    let Some(given) = operation.value(option).map(str::to_string) else { return };
    let normal = given.to_lowercase();
    if allowed.contains(&normal.as_str()) {
        operation.set(option, &normal);
    } else {
        let kind = if allowed == BOOLEANS { "a boolean value: " } else { "" };
        issues.push(Report::new(format!(
            "'{given}' is not a valid {option} value, use {kind}{}",
            quoted_list(allowed)
        )));
    }
}

fn same_intervals(all: &[Pairs], issues: &mut Vec<Report>) {
    /// Name and interval in seconds.
    type When<'a> = (&'a str, Option<u64>);
    let mut by_time: Vec<(When<'_>, Vec<&str>)> = Vec::new();
    for operation in all {
        let name = operation.value("name").unwrap_or_default();
        let interval = operation.value("interval").unwrap_or(default_interval(name));
        let key = (name, seconds(interval));
        match by_time.iter_mut().find(|(known, _)| *known == key) {
            Some((_, same)) => same.push(interval),
            None => by_time.push((key, vec![interval])),
        }
    }
    let lines: Vec<String> = by_time
        .iter()
        .filter(|(_, intervals)| intervals.len() > 1)
        .map(|((name, _), intervals)| format!("{name} with intervals {}", intervals.join(", ")))
        .collect();
    if !lines.is_empty() {
        issues.push(Report::new(format!(
            "multiple specification of the same operation with the same interval:\n{}",
            lines.join("\n")
        )));
    }
}
