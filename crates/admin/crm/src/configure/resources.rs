//! Primitives, templates, groups and clones.

use cib_model::nvset::{self, SetKind};
use xml::{Document, NodeId};

use super::{
    Change, Existing, Line, add_set, attributes, check_id, parts, references, resource, syntax, unique,
};
use crate::Error;

/// The XML attributes of an operation. Any other name is a parameter for the agent.
const OPERATION_ATTRIBUTES: &[&str] = &[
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
    "id",
];

/// Attributes of an operation whose misspelling is refused, because the operation would silently get the default.
const TYPO_PRONE: &[&str] = &["interval", "timeout", "on-fail", "start-delay"];

/// Applies `description=…`, and returns the other words.
fn described(doc: &mut Document, element: NodeId, words: &[String]) -> Vec<String> {
    let (description, rest): (Vec<String>, Vec<String>) =
        words.iter().cloned().partition(|word| word.starts_with("description="));
    if let Some(text) = description.first().and_then(|word| word.strip_prefix("description=")) {
        doc.set_attr(element, "description", text);
    }
    rest
}

fn set_kind(keyword: &str) -> &'static str {
    match keyword {
        "meta" => "meta_attributes",
        "utilization" => "utilization",
        _ => "instance_attributes",
    }
}

fn add_sets(doc: &mut Document, element: NodeId, sets: &[(&str, &[String])]) -> Change {
    let id = doc.attr(element, "id").unwrap_or_default().to_string();
    for (keyword, given) in sets {
        let kind = set_kind(keyword);
        if !given.is_empty() {
            add_set(doc, element, kind, &format!("{id}-{kind}"), given)?;
        }
    }
    Ok(())
}

pub(super) fn primitive(doc: &mut Document, line: Line<'_>, is_template: bool) -> Change {
    let word = if is_template { "rsc_template" } else { "primitive" };
    let (head, rest) = parts(line.words, &["params", "meta", "utilization", "op", "operations"]);
    let [id, agent, direct @ ..] = head else { return Err(syntax(word, line.words)) };
    let element = line.element(doc, "resources", if is_template { "template" } else { "primitive" }, id)?;
    let names: Vec<&str> = agent.split(':').collect();
    match names.as_slice() {
        [name] if name.starts_with('@') && !is_template => {
            let name = name.trim_start_matches('@');
            if super::find_object(doc, name).is_none_or(|found| doc.name(found) != "template") {
                return Err(Error::invalid(format!("there is no rsc_template {name}")));
            }
            doc.set_attr(element, "template", name);
        }
        [kind] => set_agent(doc, element, "ocf", Some("heartbeat"), kind),
        ["ocf", provider, kind] => set_agent(doc, element, "ocf", Some(provider), kind),
        [class, kind] => set_agent(doc, element, class, None, kind),
        _ => return Err(Error::invalid(format!("{agent}: no such resource agent"))),
    }
    let direct = described(doc, element, direct);
    add_sets(doc, element, &[("params", &direct)])?;
    for (keyword, given) in rest {
        match keyword {
            "op" => operation(doc, element, given)?,
            "operations" => {
                let list = operations(doc, element);
                match given {
                    [word] if word.starts_with("$id=") => doc.set_attr(list, "id", &word["$id=".len()..]),
                    [word] if word.starts_with("$id-ref=") => {
                        doc.set_attr(list, "id-ref", &word["$id-ref=".len()..]);
                    }
                    _ => return Err(Error::usage("operations", "$id=<id> or $id-ref=<id>")),
                }
            }
            _ => add_sets(doc, element, &[(keyword, given)])?,
        }
    }
    Ok(())
}

fn set_agent(doc: &mut Document, element: NodeId, class: &str, provider: Option<&str>, kind: &str) {
    doc.set_attr(element, "class", class);
    if let Some(provider) = provider {
        doc.set_attr(element, "provider", provider);
    }
    doc.set_attr(element, "type", kind);
}

fn operations(doc: &mut Document, element: NodeId) -> NodeId {
    doc.child(element, "operations").unwrap_or_else(|| doc.append(element, "operations"))
}

fn operation(doc: &mut Document, element: NodeId, words: &[String]) -> Change {
    let (name, rest) =
        words.split_first().ok_or_else(|| Error::invalid("syntax: op needs an operation name"))?;
    let (options, sets) = parts(rest, &["op_params", "op_meta"]);
    let list = operations(doc, element);
    let interval = options.iter().find_map(|w| w.strip_prefix("interval=")).unwrap_or(if name == "monitor" {
        "60s"
    } else {
        "0s"
    });
    let resource = doc.attr(element, "id").unwrap_or_default().to_string();
    let mut id = unique(doc, &format!("{resource}-{name}-{interval}"));
    let op = doc.append_with(list, "op", &[("name", name), ("interval", interval)]);
    let mut parameters = Vec::new();
    for word in options {
        let (key, value) =
            word.split_once('=').ok_or_else(|| Error::syntax(format!("'{word}' in op {name}")))?;
        if key == "id" || key == "$id" {
            check_id(value)?;
            id = value.to_string();
        } else if OPERATION_ATTRIBUTES.contains(&key) {
            doc.set_attr(op, key, value);
        } else if let Some(near) = base::nearest(key, TYPO_PRONE.iter().copied()) {
            return Err(Error::syntax(format!(
                "an operation has no '{key}' (did you mean '{near}'?); to pass it to the agent, write op_params {word}"
            )));
        } else {
            parameters.push(word.clone());
        }
    }
    doc.set_attr(op, "id", &id);
    let with_sets = [("params", parameters.as_slice())].into_iter();
    let given =
        sets.into_iter().map(|(word, given)| (if word == "op_meta" { "meta" } else { "params" }, given));
    add_sets(doc, op, &with_sets.chain(given).collect::<Vec<_>>())
}

/// `monitor <rsc>[:<role>] <interval>[:<timeout>]`
pub(super) fn monitor(doc: &mut Document, words: &[String]) -> Change {
    let [target, times] = words else { return Err(syntax("monitor", words)) };
    let (id, role) = target.split_once(':').map_or((target.as_str(), None), |(id, role)| (id, Some(role)));
    let (interval, timeout) = times.split_once(':').map_or((times.as_str(), None), |(i, t)| (i, Some(t)));
    let element = resource(doc, id)?;
    if doc.name(element) != "primitive" {
        return Err(Error::invalid(format!("{id} is not a primitive: only primitives are monitored")));
    }
    let mut options = vec!["monitor".to_string(), format!("interval={interval}")];
    options.extend(timeout.map(|timeout| format!("timeout={timeout}")));
    options.extend(role.map(|role| format!("role={role}")));
    operation(doc, element, &options)
}

/// Finds a primitive that is not part of any other resource than this group.
fn member(doc: &Document, id: &str, group: Option<NodeId>, group_id: &str) -> Result<NodeId, Error> {
    let node = resource(doc, id)?;
    if doc.name(node) != "primitive" {
        return Err(Error::invalid(format!("{id} is not a primitive: only primitives go into a group")));
    }
    if doc.parent(node) != group && doc.parent(node).is_some_and(|p| doc.name(p) != "resources") {
        return Err(Error::invalid(format!(
            "child {id} listed in group {group_id} is in another resource already"
        )));
    }
    Ok(node)
}

pub(super) fn group(doc: &mut Document, line: Line<'_>) -> Change {
    let (head, sets) = parts(line.words, &["meta", "params"]);
    let [id, members @ ..] = head else { return Err(syntax("group", line.words)) };
    let present = super::find_object(doc, id);
    let members: Vec<&String> = members.iter().filter(|word| !word.starts_with("description=")).collect();
    if members.is_empty() {
        return Err(syntax("group", line.words));
    }
    let nodes: Vec<NodeId> = members.iter().map(|m| member(doc, m, present, id)).collect::<Result<_, _>>()?;
    let element = line.element(doc, "resources", "group", id)?;
    described(doc, element, head);
    let top = super::section(doc, "resources");
    for old in doc.child_elements(element) {
        doc.move_to(old, top, None);
    }
    add_sets(doc, element, &sets)?;
    nodes.into_iter().for_each(|n| doc.move_to(n, element, None));
    if present.is_none() {
        references::adopt_constraints(doc, element);
    }
    Ok(())
}

/// `modgroup <id> add <id> [after|before <id>]` and `modgroup <id> remove <id>`
pub(super) fn modgroup(doc: &mut Document, words: &[String]) -> Change {
    let usage = || Error::usage("modgroup", "<id> add <id> [after <id>|before <id>] | remove <id>");
    let [group_id, action, id, place @ ..] = words else { return Err(usage()) };
    let group = resource(doc, group_id)?;
    if doc.name(group) != "group" {
        return Err(Error::invalid(format!("{group_id} is not a group")));
    }
    let inside = |doc: &Document, id: &str| -> Result<NodeId, Error> {
        let found = resource(doc, id)?;
        if doc.parent(found) == Some(group) {
            Ok(found)
        } else {
            Err(Error::invalid(format!("{id} is not in group {group_id}")))
        }
    };
    match (action.as_str(), place) {
        ("remove", []) => {
            let found = inside(doc, id)?;
            if doc.element(group).children_named("primitive").count() < 2 {
                return Err(Error::invalid(format!(
                    "{id} is the last member of {group_id}: delete the group"
                )));
            }
            let top = super::section(doc, "resources");
            doc.move_to(found, top, None);
        }
        ("add", place) => {
            let new = member(doc, id, None, group_id)?;
            let before = match place {
                [] => None,
                [word, other] if word == "before" => Some(inside(doc, other)?),
                [word, other] if word == "after" => doc.next_sibling(inside(doc, other)?),
                _ => return Err(usage()),
            };
            doc.move_to(new, group, before);
        }
        _ => return Err(usage()),
    }
    Ok(())
}

pub(super) fn clone(doc: &mut Document, line: Line<'_>, promotable: bool) -> Change {
    let (head, sets) = parts(line.words, &["meta", "params"]);
    let [id, inner, direct @ ..] = head else { return Err(syntax("clone", line.words)) };
    let node = resource(doc, inner)?;
    let present = super::find_object(doc, id).filter(|_| line.existing != Existing::Refused);
    if doc.parent(node) != present && doc.parent(node).is_some_and(|p| doc.name(p) != "resources") {
        return Err(Error::invalid(format!("{inner} is in another resource already")));
    }
    let element = line.element(doc, "resources", "clone", id)?;
    let rest = described(doc, element, direct);
    attributes(doc, element, &rest)?;
    let top = super::section(doc, "resources");
    for old in doc.child_elements(element) {
        doc.move_to(old, top, None);
    }
    add_sets(doc, element, &sets)?;
    if promotable {
        nvset::assign(doc, element, SetKind::Meta, &format!("{id}-meta_attributes"), "promotable", "true");
    }
    doc.move_to(node, element, None);
    if present.is_none() {
        references::adopt_constraints(doc, element);
    }
    Ok(())
}
