//! Rendering the configuration in the `configure` language.

use xml::{Document, Element};

use crate::canonical::Canonical;
use crate::configure::{self, RESOURCE_REFERENCE};

/// Kinds of objects in the order in which they are shown.
const KINDS: &[&str] = &[
    "node",
    "template",
    "primitive",
    "group",
    "clone",
    "master",
    "bundle",
    "rsc_colocation",
    "rsc_location",
    "rsc_order",
    "rsc_ticket",
    "tag",
    "acl_role",
    "acl_target",
    "acl_group",
    "acl_user",
    "alert",
    "cluster_property_set",
    "rsc_defaults",
    "op_defaults",
];

/// All objects.
pub fn all(doc: &Document) -> String {
    let found = objects(doc);
    let sorted = KINDS.iter().flat_map(|kind| found.iter().copied().filter(move |o| group_of(*o) == *kind));
    let levels: Vec<Element<'_>> = found.iter().copied().filter(|o| o.name() == "fencing-level").collect();
    some(doc, sorted) + &topology(&levels)
}

/// These objects of a configuration. An object is written as `xml` unless its usual syntax, read again, has the same effect.
pub(crate) fn some<'d>(doc: &'d Document, objects: impl IntoIterator<Item = Element<'d>>) -> String {
    let canonical = Canonical::of(doc);
    let text = |object: Element<'_>| {
        let is_exact = |text: &String| {
            let parsed = configure::parse_alone(text, object);
            parsed.is_some_and(|(doc, parsed)| canonical.form(doc.element(parsed)) == canonical.form(object))
        };
        syntax(object).filter(is_exact).unwrap_or_else(|| as_xml(object)) + "\n"
    };
    objects.into_iter().map(text).collect()
}

/// An object as XML. Resources inside it have lines of their own, so it only refers to them.
fn as_xml(object: Element<'_>) -> String {
    let mut copy = object.document().extract(object.id());
    for child in copy.child_elements(copy.root()) {
        if is_resource(copy.name(child)) {
            let id = copy.attr(child, "id").unwrap_or_default().to_string();
            let reference = copy.append_with(copy.root(), RESOURCE_REFERENCE, &[("id", &id)]);
            copy.move_to(reference, copy.root(), Some(child));
            copy.remove(child);
        }
    }
    // Line breaks remain in comments only.
    let text = copy.node_to_text(copy.root()).replace('\n', " ");
    match object.name() {
        "meta_attributes" => format!("xml <{0}>{text}</{0}>", group_of(object)),
        _ => format!("xml {text}"),
    }
}

/// Elements that are objects of the language.
pub fn objects(doc: &Document) -> Vec<Element<'_>> {
    let Some(configuration) = doc.root_element().child("configuration") else { return Vec::new() };
    let mut found = Vec::new();
    for section in configuration.children() {
        match section.name() {
            "resources" => found.extend(section.descendants().filter(|e| is_resource(e.name()))),
            _ => found.extend(section.children().filter(|e| e.attr("id").is_some())),
        }
    }
    found
}

pub(crate) fn is_resource(name: &str) -> bool {
    matches!(name, "primitive" | "group" | "clone" | "master" | "bundle" | "template")
}

fn group_of<'a>(object: Element<'a>) -> &'a str {
    match object.name() {
        "meta_attributes" => object.parent().map_or("", |p| p.name()),
        name => name,
    }
}

/// Continuation of an object on the next line.
const NEXT: &str = " \\\n\t";

/// An object in the usual syntax, which may omit details; `None` for kinds of objects that have no such syntax.
pub(crate) fn syntax(object: Element<'_>) -> Option<String> {
    let id = object.attr("id").unwrap_or_default();
    Some(match object.name() {
        "node" => node(object, id),
        "primitive" | "template" => primitive(object, id),
        "group" => {
            let members: Vec<&str> =
                object.children_named("primitive").filter_map(|p| p.attr("id")).collect();
            format!(
                "group {id} {}{}",
                members.join(" "),
                sets(object, &["meta_attributes", "instance_attributes"])
            )
        }
        "clone" | "master" => {
            let inner = object
                .children()
                .find(|c| is_resource(c.name()))
                .and_then(|c| c.attr("id"))
                .unwrap_or_default();
            let word = if object.name() == "master" { "ms" } else { "clone" };
            format!("{word} {id} {inner}{}", sets(object, &["meta_attributes", "instance_attributes"]))
        }
        "rsc_location" => location(object, id),
        "rsc_colocation" => colocation(object, id),
        "rsc_order" => order(object, id),
        "cluster_property_set" => named_set("property", object, id),
        "meta_attributes" => named_set(group_of(object), object, id),
        "tag" => {
            let members: Vec<&str> = object.children().filter_map(|r| r.attr("id")).collect();
            format!("tag {id}: {}", members.join(" "))
        }
        "rsc_ticket" => ticket(object, id),
        _ => return None,
    })
}

/// All fencing levels as one object, because `fencing_topology` replaces them as a whole.
pub(crate) fn topology(levels: &[Element<'_>]) -> String {
    let mut targets: Vec<String> = Vec::new();
    let mut sorted: Vec<(usize, u32, &str)> = Vec::new();
    for level in levels {
        let of = |name: &str| level.attr(name);
        let target = match (of("target"), of("target-pattern"), of("target-attribute"), of("target-value")) {
            (Some(node), ..) => Some(format!("{node}:")),
            (_, Some(pattern), ..) => Some(format!("pattern:{pattern}")),
            (.., Some(name), Some(value)) => Some(format!("attr:{name}={value}")),
            _ => None,
        };
        let target = match target.filter(|target| !target.contains([' ', '\t', '"', '\'', '\\'])) {
            Some(target) => target,
            // The language has no syntax for this target.
            None => {
                return levels
                    .iter()
                    .map(|l| format!("xml {}\n", l.document().node_to_text(l.id())))
                    .collect();
            }
        };
        let place = targets.iter().position(|known| *known == target).unwrap_or_else(|| {
            targets.push(target);
            targets.len() - 1
        });
        let index = level.attr("index").and_then(|index| index.parse().ok()).unwrap_or(0);
        sorted.push((place, index, level.attr("devices").unwrap_or_default()));
    }
    if sorted.is_empty() {
        return String::new();
    }
    sorted.sort();
    let mut text = "fencing_topology".to_string();
    for (place, target) in targets.iter().enumerate() {
        text.push_str(&format!("{NEXT}{target}"));
        for (.., devices) in sorted.iter().filter(|(at, ..)| *at == place) {
            text.push_str(&format!(" {devices}"));
        }
    }
    text + "\n"
}

fn node(object: Element<'_>, id: &str) -> String {
    let name = object.attr("uname").unwrap_or_default();
    let kind = object.attr("type").filter(|t| *t != "member").map(|t| format!(":{t}")).unwrap_or_default();
    let mut text = if id == name { format!("node {name}{kind}") } else { format!("node {id}: {name}{kind}") };
    text += &description(object);
    for (set, word) in [("instance_attributes", "attributes"), ("utilization", "utilization")] {
        for set in object.children_named(set).map(set_text).filter(|set| !set.is_empty()) {
            text.push_str(&format!("{NEXT}{word}{set}"));
        }
    }
    text
}

fn description(object: Element<'_>) -> String {
    object
        .attr("description")
        .map(|text| format!("{NEXT}{}", assignment("description", text)))
        .unwrap_or_default()
}

/// Those of these attributes that the object has.
fn options(object: Element<'_>, names: &[&str]) -> String {
    names.iter().filter_map(|name| Some(format!(" {}", assignment(name, object.attr(name)?)))).collect()
}

fn primitive(object: Element<'_>, id: &str) -> String {
    let kind = object.attr("type").unwrap_or_default();
    let agent = match (object.attr("class"), object.attr("provider")) {
        (Some("ocf"), Some("heartbeat")) => kind.to_string(),
        (Some(class), Some(provider)) => format!("{class}:{provider}:{kind}"),
        (Some(class), None) => format!("{class}:{kind}"),
        _ => object.attr("template").map(|t| format!("@{t}")).unwrap_or_default(),
    };
    let word = if object.name() == "template" { "rsc_template" } else { "primitive" };
    let mut text = format!("{word} {id} {agent}{}", description(object));
    for part in object.children() {
        match part.name() {
            "operations" => {
                if let Some(id) = part.attr("id-ref") {
                    text.push_str(&format!("{NEXT}operations $id-ref={id}"));
                }
                for operation in part.children_named("op") {
                    text.push_str(NEXT);
                    text.push_str(&operation_text(operation));
                }
            }
            name => {
                if let Some(word) = set_word(name) {
                    text.push_str(&format!("{NEXT}{word}{}", set_text(part)));
                }
            }
        }
    }
    text
}

fn set_word(name: &str) -> Option<&'static str> {
    match name {
        "instance_attributes" => Some("params"),
        "meta_attributes" => Some("meta"),
        "utilization" => Some("utilization"),
        _ => None,
    }
}

fn set_text(set: Element<'_>) -> String {
    if let Some(id) = set.attr("id-ref") {
        return format!(" $id-ref={id}");
    }
    let points = set.attr("score").map(|points| format!(" {}:", score(points))).unwrap_or_default();
    let rules: String = set.children_named("rule").map(|r| format!(" rule {}", rule(r))).collect();
    let pairs: String = set.children().filter_map(pair).map(|p| format!(" {p}")).collect();
    format!("{points}{rules}{pairs}")
}

fn sets(object: Element<'_>, kinds: &[&str]) -> String {
    let sets = object.children().filter(|s| kinds.contains(&s.name()));
    let texts = sets.map(|s| format!("{NEXT}{}{}", set_word(s.name()).unwrap_or_default(), set_text(s)));
    description(object) + &texts.collect::<String>()
}

fn operation_text(operation: Element<'_>) -> String {
    let mut text = format!("op {}", operation.attr("name").unwrap_or_default());
    for (name, value) in operation.attrs().filter(|(n, _)| !matches!(*n, "id" | "name")) {
        text.push_str(&format!(" {}", assignment(name, value)));
    }
    for (kind, word) in [("instance_attributes", "op_params"), ("meta_attributes", "op_meta")] {
        for set in operation.children_named(kind) {
            text.push_str(&format!(" {word}{}", set_text(set)));
        }
    }
    text
}

fn pair(element: Element<'_>) -> Option<String> {
    if element.name() != "nvpair" {
        return None;
    }
    let name = element.attr("name")?;
    Some(element.attr("value").map_or(name.to_string(), |value| assignment(name, value)))
}

/// `name=value`, quoted where it must be.
fn assignment(name: &str, value: &str) -> String {
    let plain = !value.is_empty() && value.chars().all(|c| c.is_alphanumeric() || "_.-".contains(c));
    if plain {
        return format!("{name}={value}");
    }
    format!("{name}=\"{}\"", value.replace('\\', "\\\\").replace('"', "\\\""))
}

/// A score in its short form, such as `inf`.
fn score(text: &str) -> String {
    text.replace("INFINITY", "inf").trim_start_matches('+').to_string()
}

fn named_set(word: &str, set: Element<'_>, id: &str) -> String {
    let rules: String = set.children_named("rule").map(|r| format!("{NEXT}rule {}", rule(r))).collect();
    let pairs: String = set.children().filter_map(pair).map(|p| format!("{NEXT}{p}")).collect();
    let points = set.attr("score").map(|points| format!(" {}:", score(points))).unwrap_or_default();
    format!("{word} {id}:{points}{rules}{pairs}")
}

fn location(object: Element<'_>, id: &str) -> String {
    let what = match (object.attr("rsc-pattern"), object.child("resource_set")) {
        (Some(pattern), _) => format!("/{pattern}/"),
        (None, Some(_)) => format!("{{{} }}", resource_sets(object)),
        (None, None) => object.attr("rsc").unwrap_or_default().to_string(),
    };
    let role = object.attr("role").map(|r| format!(" role={r}")).unwrap_or_default();
    let discovery =
        object.attr("resource-discovery").map(|d| format!(" resource-discovery={d}")).unwrap_or_default();
    if let Some(node) = object.attr("node") {
        let points = score(object.attr("score").unwrap_or("0"));
        return format!("location {id} {what}{role}{discovery} {points}: {node}");
    }
    let rules: String = object.children_named("rule").map(|r| format!("{NEXT}rule {}", rule(r))).collect();
    format!("location {id} {what}{role}{discovery}{rules}")
}

fn rule(element: Element<'_>) -> String {
    let role = element.attr("role").map(|r| format!("$role={r} ")).unwrap_or_default();
    let points = element.attr("score").map(score).or(element.attr("score-attribute").map(str::to_string));
    let operator = format!(" {} ", element.attr("boolean-op").unwrap_or("and"));
    let parts: Vec<String> = element.children().map(expression).collect();
    format!(
        "{role}{}{}",
        points.map(|points| format!("{points}: ")).unwrap_or_default(),
        parts.join(&operator)
    )
}

fn expression(element: Element<'_>) -> String {
    let text = |name: &str| element.attr(name).unwrap_or_default();
    match element.name() {
        "expression" => match element.attr("value") {
            Some(value) => {
                let kind = element
                    .attr("type")
                    .filter(|t| *t != "string" || !matches!(text("operation"), "eq" | "ne"))
                    .map(|t| format!("{t}:"))
                    .unwrap_or_default();
                format!("{} {kind}{} {value}", text("attribute"), text("operation"))
            }
            None => format!("{} {}", text("operation"), text("attribute")),
        },
        "date_expression" => match text("operation") {
            "lt" => format!("date lt \"{}\"", text("end")),
            "gt" => format!("date gt \"{}\"", text("start")),
            "in_range" => {
                let ends = element.attrs().filter(|(name, _)| matches!(*name, "start" | "end"));
                let length =
                    element.child("duration").into_iter().flat_map(|d| d.attrs().collect::<Vec<_>>());
                let parts = ends.chain(length.filter(|(name, _)| *name != "id"));
                format!(
                    "date in{}",
                    parts.map(|(name, value)| format!(" {name}={value}")).collect::<String>()
                )
            }
            _ => {
                let parts: String = element
                    .children()
                    .flat_map(|spec| spec.attrs().collect::<Vec<_>>())
                    .filter(|(n, _)| *n != "id")
                    .map(|(n, v)| format!(" {n}={v}"))
                    .collect();
                format!("date spec{parts}")
            }
        },
        _ => rule(element),
    }
}

fn with_role(object: Element<'_>, resource: &str, role: &str) -> String {
    let name = object.attr(resource).unwrap_or_default();
    object.attr(role).map_or(name.to_string(), |r| format!("{name}:{r}"))
}

fn resource_sets(object: Element<'_>) -> String {
    let mut text = String::new();
    let count = object.descendants().filter(|part| part.name() == "resource_ref").count();
    for set in object.children_named("resource_set") {
        let members: Vec<&str> = set.children().filter_map(|r| r.attr("id")).collect();
        let (open, close) = match (set.attr("sequential"), set.attr("require-all")) {
            (Some("false"), Some("false")) => ("[ ", " ]"),
            (_, Some("false")) => ("[ ", " sequential=true ]"),
            (Some("false"), _) => ("( ", " )"),
            // Two resources alone would be read as a constraint without a set.
            _ if count == 2
                && members.len() == 2
                && matches!(object.name(), "rsc_order" | "rsc_colocation") =>
            {
                ("_rsc_set_ ", "")
            }
            _ => ("", ""),
        };
        let suffix = set.attr("action").or(set.attr("role")).map(|s| format!(":{s}")).unwrap_or_default();
        let list: Vec<String> = members.iter().map(|m| format!("{m}{suffix}")).collect();
        text.push_str(&format!(" {open}{}{close}", list.join(" ")));
    }
    text
}

fn colocation(object: Element<'_>, id: &str) -> String {
    let points = score(object.attr("score").unwrap_or("0"));
    let options = options(object, &["node-attribute", "influence"]);
    if object.child("resource_set").is_some() {
        return format!("colocation {id} {points}:{}{options}", resource_sets(object));
    }
    let first = with_role(object, "rsc", "rsc-role");
    let second = with_role(object, "with-rsc", "with-rsc-role");
    format!("colocation {id} {points}: {first} {second}{options}")
}

fn ticket(object: Element<'_>, id: &str) -> String {
    let name = object.attr("ticket").unwrap_or_default();
    let policy = object.attr("loss-policy").map(|p| format!(" loss-policy={p}")).unwrap_or_default();
    let members = match object.child("resource_set") {
        Some(_) => resource_sets(object),
        None => format!(" {}", with_role(object, "rsc", "rsc-role")),
    };
    format!("rsc_ticket {id} {name}:{members}{policy}")
}

fn order(object: Element<'_>, id: &str) -> String {
    let kind = object.attr("kind").map(str::to_string).or(object.attr("score").map(score));
    let kind = kind.map(|k| format!(" {k}:")).unwrap_or_default();
    let symmetrical = object.attr("symmetrical").map(|s| format!(" symmetrical={s}")).unwrap_or_default();
    if object.child("resource_set").is_some() {
        return format!("order {id}{kind}{}{symmetrical}", resource_sets(object));
    }
    let first = with_role(object, "first", "first-action");
    let then = with_role(object, "then", "then-action");
    format!("order {id}{kind} {first} {then}{symmetrical}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typical_configuration() {
        let doc = Document::parse(
            "<cib><configuration><crm_config><cluster_property_set id='cib-bootstrap-options'>\
             <nvpair id='a' name='have-watchdog' value='false'/><nvpair id='b' name='no-quorum-policy' value='ignore'/></cluster_property_set></crm_config>\
             <nodes><node id='1' uname='nodo1.example.com'><instance_attributes id='nodes-1'/></node></nodes>\
             <resources><primitive id='CLUSTER_IP' class='ocf' type='IPaddr2' provider='heartbeat'>\
             <instance_attributes id='i'><nvpair id='c' name='ip' value='172.31.0.100'/></instance_attributes>\
             <operations><op name='monitor' interval='60s' id='m'/></operations></primitive></resources>\
             <constraints><rsc_location id='l' rsc='CLUSTER_IP' node='nodo1.example.com' score='INFINITY'/></constraints>\
             <op_defaults><meta_attributes id='op_defaults-meta_attributes'><nvpair id='d' name='timeout' value='20s'/></meta_attributes></op_defaults>\
             </configuration></cib>",
        )
        .unwrap();
        assert_eq!(
            all(&doc),
            "node 1: nodo1.example.com\n\
             primitive CLUSTER_IP IPaddr2 \\\n\tparams ip=172.31.0.100 \\\n\top monitor interval=60s\n\
             location l CLUSTER_IP inf: nodo1.example.com\n\
             property cib-bootstrap-options: \\\n\thave-watchdog=false \\\n\tno-quorum-policy=ignore\n\
             op_defaults op_defaults-meta_attributes: \\\n\ttimeout=20s\n"
        );
    }
}
