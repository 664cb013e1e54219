//! Primitives, templates, groups, clones and bundles, and the commands that change them.

use cib_model::nvset::SetKind;
use xml::{Document, NodeId};

use super::sets::{self, Keywords};
use super::words::{Parsed, Words, one_of};
use super::{GroupChange, Instruction, ROLES, description, set};
use crate::object::{MEMBER, child_or_new};
use crate::{Environment, Problem};

const PRIMITIVE_SETS: &Keywords =
    &[("params", SetKind::Instance), ("meta", SetKind::Meta), ("utilization", SetKind::Utilization)];
const CONTAINER_SETS: &Keywords = &[("params", SetKind::Instance), ("meta", SetKind::Meta)];
const OPERATION_SETS: &Keywords = &[("op_params", SetKind::Instance), ("op_meta", SetKind::Meta)];

/// The XML attributes of an operation. Any other name is a parameter for the agent.
pub const OPERATION_ATTRIBUTES: &[&str] = &[
    "interval",
    "timeout",
    "role",
    "on-fail",
    "requires",
    "enabled",
    "start-delay",
    "interval-origin",
    "record-pending",
    "description",
];

/// Attributes whose misspelling is refused, because the operation would silently get the default.
const TYPO_PRONE: &[&str] = &["interval", "timeout", "on-fail", "start-delay"];

const ON_FAIL: &[&str] =
    &["ignore", "block", "demote", "stop", "restart", "standby", "fence", "restart-container"];

/// `<id> {<agent> | @<template>} [description=<text>] [[params] ...] [meta ...] [utilization ...] [operations ...] [op ...]...`
pub(super) fn primitive(words: &mut Words<'_>, xml: &mut Document, environment: &Environment) -> Parsed {
    let root = xml.root();
    set(xml, "id", words.id()?);
    let may_use_template = xml.name(root) == "primitive";
    if let Some(template) = words.take(|word| word.strip_prefix('@').filter(|_| may_use_template)) {
        set(xml, "template", words.valid_id(template)?);
    } else {
        let agent = words.require("an agent: [<class>:[<provider>:]]<type>", |word| {
            let is_other = word.contains('=')
                || word.starts_with('@')
                || one_of(word, &["params", "meta", "op"]).is_some();
            environment.agent(word).filter(|_| !is_other)
        })?;
        set(xml, "class", &agent.class);
        agent.provider.iter().for_each(|provider| set(xml, "provider", provider));
        set(xml, "type", &agent.kind);
    }
    sets::implicit_set(words, xml, root)?;
    loop {
        if words.eat("op") {
            let list = child_or_new(xml, root, "operations");
            operation(words, xml, list)?;
        } else if words.eat("operations") {
            let (name, id) = words
                .option_of(&["$id", "$id-ref"])
                .ok_or_else(|| words.error(Problem::Expected("$id=<id> or $id-ref=<id>")))?;
            let list = child_or_new(xml, root, "operations");
            xml.set_attr(list, name.trim_start_matches('$'), words.valid_id(id)?);
        } else if !sets::keyword_set(words, xml, root, PRIMITIVE_SETS, &[])? {
            return Ok(());
        }
    }
}

/// Checks the value of an operation's attribute, and returns its proper spelling.
pub(crate) fn check_operation_attribute<'v>(name: &str, value: &'v str) -> Result<&'v str, Problem> {
    let choice = |choices| one_of(value, choices).ok_or(Problem::OneOf(choices));
    match name {
        "role" => choice(ROLES),
        "on-fail" => choice(ON_FAIL),
        "interval" | "timeout" | "start-delay" if base::configured_interval_ms(value).is_none() => {
            Err(Problem::Expected("a duration such as 30s"))
        }
        _ => Ok(value),
    }
}

/// `<name> [<attribute>=<value>]... [[op_params] ...] [op_meta ...]`
fn operation(words: &mut Words<'_>, xml: &mut Document, list: NodeId) -> Parsed {
    let name = words.reference("the name of an operation, such as monitor")?;
    let op = xml.append_with(list, "op", &[("name", name)]);
    let parameters = xml.append(op, SetKind::Instance.element());
    loop {
        if let Some((_, id)) = words.option_of(&["id", "$id"]) {
            xml.set_attr(op, "id", words.valid_id(id)?);
        } else if let Some((key, value)) = words.option_of(OPERATION_ATTRIBUTES) {
            let value =
                check_operation_attribute(key, value).map_err(|problem| words.error_in_previous(problem))?;
            xml.set_attr(op, key, value);
        } else if words.peek().is_some_and(|word| OPERATION_ATTRIBUTES.contains(&word)) {
            return Err(words.error(Problem::Expected("<name>=<value>")));
        } else if let Some((key, _)) = words.peek().and_then(|word| word.split_once('='))
            // Old configurations have this spelling, which has never had an effect.
            && key != "start_delay"
            && let Some(near) = base::nearest(key, TYPO_PRONE.iter().copied())
        {
            return Err(words.error(Problem::MisspeltOption(near)));
        } else if !sets::pair(words, xml, parameters, &[])? {
            break;
        }
    }
    if xml.attr(op, "interval").is_none() {
        xml.set_attr(op, "interval", if name == "monitor" { "60s" } else { "0s" });
    }
    if xml.first_child(parameters).is_none() {
        xml.remove(parameters);
    }
    while sets::keyword_set(words, xml, op, OPERATION_SETS, &[])? {}
    Ok(())
}

/// A group or clone: `<id> <member>... [description=<text>] [[params] ...] [meta ...]`
pub(super) fn container(words: &mut Words<'_>, xml: &mut Document) -> Parsed {
    let root = xml.root();
    set(xml, "id", words.id()?);
    let is_option = |word: &str| word.contains('=') || one_of(word, &["params", "meta"]).is_some();
    let mut members = Vec::new();
    let mut seen = std::collections::HashSet::new();
    while words.peek().is_some_and(|word| !is_option(word)) {
        if xml.name(root) != "group" && !members.is_empty() {
            return Err(
                words.error(Problem::Expected("meta or params, because a clone has only one resource"))
            );
        }
        let member = words.reference("a resource")?;
        if !seen.insert(member) {
            return Err(words.error_in_previous(Problem::Repeated));
        }
        members.push(member);
    }
    if members.is_empty() {
        return Err(words.error(Problem::Expected("a resource")));
    }
    sets::implicit_set(words, xml, root)?;
    while sets::keyword_set(words, xml, root, CONTAINER_SETS, &[])? {}
    for member in members {
        xml.append_with(root, MEMBER, &[("id", member)]);
    }
    Ok(())
}

const RUNTIMES: &[&str] = &["docker", "podman", "rkt"];
const BUNDLE_PARTS: &[&str] = &["docker", "podman", "rkt", "network", "storage", "primitive"];

/// The attributes of a part of a bundle.
pub fn bundle_options(part: &str) -> &'static [&'static str] {
    match part {
        "network" => &["ip-range-start", "control-port", "host-interface", "host-netmask", "add-host"],
        "port-mapping" => &["id", "port", "internal-port", "range"],
        "storage" => &[],
        "storage-mapping" => &["id", "source-dir", "source-dir-root", "target-dir", "options"],
        _ => &[
            "image",
            "replicas",
            "replicas-per-host",
            "promoted-max",
            "masters",
            "run-command",
            "network",
            "options",
        ],
    }
}

/// `<id> {docker|podman} <options> [network <options> [port-mapping <options>]...] [storage [storage-mapping <options>]...]
/// [primitive <id>] [meta ...]`
pub(super) fn bundle(words: &mut Words<'_>, xml: &mut Document) -> Parsed {
    fn options(words: &mut Words<'_>, xml: &mut Document, part: NodeId) -> Parsed {
        let known = bundle_options(xml.name(part));
        while let Some((name, value)) = words.option_of(known) {
            xml.set_attr(part, name, if name == "id" { words.valid_id(value)? } else { value });
        }
        match words.peek() {
            Some(word) if word.contains('=') && !known.is_empty() => Err(words.error(Problem::OneOf(known))),
            _ => Ok(()),
        }
    }
    let root = xml.root();
    set(xml, "id", words.id()?);
    description(words, xml, root);
    loop {
        match words.keyword(BUNDLE_PARTS) {
            Some("primitive") if xml.child(root, MEMBER).is_some() => {
                return Err(words.error_in_previous(Problem::Repeated));
            }
            Some("primitive") => {
                xml.append_with(root, MEMBER, &[("id", words.reference("a primitive")?)]);
            }
            Some(name) => {
                let part = child_or_new(xml, root, name);
                options(words, xml, part)?;
                let mapping = if name == "network" { "port-mapping" } else { "storage-mapping" };
                while !RUNTIMES.contains(&name) && words.eat(mapping) {
                    let element = xml.append(part, mapping);
                    options(words, xml, element)?;
                }
            }
            None if sets::keyword_set(words, xml, root, CONTAINER_SETS, BUNDLE_PARTS)? => {}
            None => break,
        }
    }
    let has_image =
        |runtime: &&str| xml.child(root, runtime).is_some_and(|part| xml.attr(part, "image").is_some());
    if RUNTIMES.iter().any(has_image) {
        Ok(())
    } else {
        Err(words.error(Problem::Expected("docker or podman with image=<image>")))
    }
}

/// `<resource>[:<role>] <interval>[:<timeout>]`
pub(super) fn monitor(words: &mut Words<'_>) -> Parsed<Instruction> {
    let mut operation = Document::new("op");
    set(&mut operation, "name", "monitor");
    let target = words.any("a primitive")?;
    let (resource, role) = target.split_once(':').map_or((target, None), |(id, role)| (id, Some(role)));
    let role = role.map(|role| words.valid_choice(role, ROLES)).transpose()?;
    for (name, value) in
        ["interval", "timeout"].into_iter().zip(words.any("<interval>[:<timeout>]")?.splitn(2, ':'))
    {
        check_operation_attribute(name, value).map_err(|problem| words.error_in_previous(problem))?;
        set(&mut operation, name, value);
    }
    role.iter().for_each(|role| set(&mut operation, "role", role));
    Ok(Instruction::Monitor { resource: resource.into(), operation })
}

/// `<group> add <id> [{before|after} <id>]` or `<group> remove <id>`
pub(super) fn modgroup(words: &mut Words<'_>) -> Parsed<Instruction> {
    let group = words.any("a group")?.to_string();
    let action = words.require("add or remove", |word| one_of(word, &["add", "remove"]))?;
    let member = words.any("a primitive")?.to_string();
    let how = if action == "remove" {
        GroupChange::Remove
    } else if words.eat("before") {
        GroupChange::Before(words.any("a member of the group")?.into())
    } else if words.eat("after") {
        GroupChange::After(words.any("a member of the group")?.into())
    } else {
        GroupChange::Append
    };
    Ok(Instruction::ModifyGroup { group, member, how })
}
