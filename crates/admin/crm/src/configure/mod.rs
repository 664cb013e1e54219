//! The parser of the `configure` language, which turns lines into CIB elements. This module has what all objects share;
//! [`resources`], [`constraints`], [`rules`] and [`others`] have the syntax of each kind.

mod constraints;
mod files;
mod others;
mod references;
mod resources;
mod rules;
mod unchanged;

use xml::{Document, NodeId};

use crate::Error;
use crate::render;

pub use files::load;
pub(crate) use files::{parse_alone, replace_selected};

/// In an `xml` line, the element that stands for a resource which has its own line. The name is crmsh's.
pub(crate) const RESOURCE_REFERENCE: &str = "crmsh-ref";

/// The result of applying one line.
pub type Change = Result<(), Error>;

/// The commands that create or change objects, in the order in which they are applied from a file: an object must exist
/// before another one refers to it.
pub const WORDS: &[&str] = &[
    "node",
    "rsc_template",
    "primitive",
    "monitor",
    "group",
    "clone",
    "ms",
    "master",
    "tag",
    "xml",
    "location",
    "colocation",
    "collocation",
    "order",
    "rsc_ticket",
    "fencing_topology",
    "property",
    "rsc_defaults",
    "op_defaults",
    "modgroup",
    "rename",
    "delete",
    "remove",
];

/// Properties that the cluster itself writes.
const OWN_PROPERTIES: &[&str] =
    &["dc-version", "cluster-infrastructure", "cluster-name", "have-watchdog", "last-lrm-refresh"];

/// What a line does if an object with its id exists.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Existing {
    /// It is an error.
    Refused,
    /// The object is replaced, but a node keeps the attributes that the line does not name.
    Updated,
    /// The object is replaced.
    Replaced,
}

/// Applies one line to a configuration.
///
/// # Errors
/// If the line is invalid. The configuration may then be partly changed and must be discarded.
pub fn apply(doc: &mut Document, words: &[String], existing: Existing) -> Change {
    let (verb, rest) = words.split_first().ok_or_else(|| Error::invalid("nothing to do"))?;
    let line = Line { words: rest, existing };
    match verb.as_str() {
        "node" => others::node(doc, line),
        "primitive" | "rsc_template" => resources::primitive(doc, line, verb == "rsc_template"),
        "monitor" => resources::monitor(doc, rest),
        "group" => resources::group(doc, line),
        "modgroup" => resources::modgroup(doc, rest),
        "clone" => resources::clone(doc, line, false),
        "ms" | "master" => resources::clone(doc, line, true),
        "location" => constraints::location(doc, line),
        "colocation" | "collocation" => constraints::colocation(doc, line),
        "order" => constraints::order(doc, line),
        "rsc_ticket" => constraints::ticket(doc, line),
        "tag" => others::tag(doc, line),
        "fencing_topology" => others::fencing_topology(doc, rest),
        "property" => others::property(doc, rest),
        "rsc_defaults" | "op_defaults" => others::defaults(doc, verb, rest),
        "xml" => others::xml(doc, rest, existing),
        "delete" | "remove" => references::delete(doc, rest),
        "rename" => match rest {
            [old, new] => rename(doc, old, new),
            _ => Err(Error::usage("rename", "<old_id> <new_id>")),
        },
        other => Err(Error::NoSuchCommand { kind: "command", name: other.into(), near: None }),
    }
}

/// Removes everything that a file can define, except nodes and the properties that the cluster writes itself.
pub fn erase(doc: &mut Document) {
    let Some(configuration) = doc.child(doc.root(), "configuration") else { return };
    for part in doc.child_elements(configuration) {
        match doc.name(part) {
            "nodes" => {}
            "crm_config" => {
                for set in doc.child_elements(part) {
                    let own =
                        |pair: &NodeId| doc.attr(*pair, "name").is_some_and(|n| OWN_PROPERTIES.contains(&n));
                    let (kept, gone): (Vec<NodeId>, Vec<NodeId>) =
                        doc.child_elements(set).into_iter().partition(own);
                    gone.into_iter().for_each(|pair| doc.remove(pair));
                    if kept.is_empty() {
                        doc.remove(set);
                    }
                }
            }
            _ => doc.child_elements(part).into_iter().for_each(|child| doc.remove(child)),
        }
    }
}

/// The arguments of a line, and what to do if its object exists.
#[derive(Clone, Copy)]
struct Line<'a> {
    words: &'a [String],
    existing: Existing,
}

impl Line<'_> {
    /// The element for an object: a new one in this section, or the existing one, cleared of everything but its member
    /// resources.
    fn element(&self, doc: &mut Document, in_section: &str, name: &str, id: &str) -> Result<NodeId, Error> {
        check_id(id)?;
        let Some(old) = find_object(doc, id).filter(|old| doc.name(*old) != "node") else {
            if exists(doc, id) {
                return Err(Error::IdInUse(id.into()));
            }
            let top = section(doc, in_section);
            return Ok(doc.append_with(top, name, &[("id", id)]));
        };
        if self.existing == Existing::Refused {
            return Err(Error::IdInUse(id.into()));
        }
        let same = |name: &str| if name == "master" { "clone".to_string() } else { name.to_string() };
        if same(doc.name(old)) != same(name) {
            return Err(Error::invalid(format!(
                "{id} exists already and is a {}, not a {name}",
                doc.name(old)
            )));
        }
        let attributes: Vec<String> = doc.element(old).attrs().map(|(name, _)| name.to_string()).collect();
        for name in attributes.iter().filter(|name| *name != "id") {
            doc.remove_attr(old, name);
        }
        for child in doc.child_elements(old) {
            if !is_resource(doc.name(child)) {
                doc.remove(child);
            }
        }
        Ok(old)
    }
}

fn syntax(what: &str, words: &[String]) -> Error {
    Error::usage(what, words.join(" "))
}

fn section(doc: &mut Document, name: &str) -> NodeId {
    let root = doc.root();
    let configuration = doc.child(root, "configuration").unwrap_or_else(|| doc.append(root, "configuration"));
    doc.child(configuration, name).unwrap_or_else(|| doc.append(configuration, name))
}

fn is_resource(name: &str) -> bool {
    matches!(name, "primitive" | "group" | "clone" | "master" | "bundle" | "template")
}

/// The object with this id. A remote node has the same id as its connection resource, and the resource is preferred.
fn find_object(doc: &Document, id: &str) -> Option<NodeId> {
    let found = render::objects(doc).into_iter().filter(|o| o.attr("id") == Some(id));
    found.min_by_key(|o| o.name() == "node").map(|o| o.id())
}

/// Whether an id is taken. The ids of nodes are a namespace of their own.
fn exists(doc: &Document, id: &str) -> bool {
    let mut all = doc.root_element().child("configuration").into_iter().flat_map(xml::Element::descendants);
    all.any(|e| e.attr("id") == Some(id) && !is_reference(e) && e.name() != "node")
}

/// Whether the element's `id` refers to another element.
fn is_reference(element: xml::Element<'_>) -> bool {
    matches!(element.name(), "resource_ref" | "obj_ref")
        || (element.name() == "role" && element.parent().is_some_and(|p| p.name().starts_with("acl_")))
}

fn check_id(id: &str) -> Change {
    let mut chars = id.chars();
    let first = chars.next().is_some_and(|c| c.is_alphabetic() || c == '_');
    if !first || chars.any(|c| !(c.is_alphanumeric() || "_-.".contains(c))) {
        return Err(Error::syntax(format!("{id} is not a valid id")));
    }
    Ok(())
}

/// This id, with a number appended if it is taken.
pub(crate) fn unique(doc: &Document, base: &str) -> String {
    let base: String =
        base.chars().map(|c| if c.is_alphanumeric() || "_-.".contains(c) { c } else { '_' }).collect();
    let mut id = base.clone();
    let mut n = 0;
    while exists(doc, &id) {
        id = format!("{base}-{n}");
        n += 1;
    }
    id
}

fn resource(doc: &Document, id: &str) -> Result<NodeId, Error> {
    find_object(doc, id).filter(|found| is_resource(doc.name(*found))).ok_or_else(|| {
        let known = render::objects(doc);
        let ids = known.iter().filter(|o| is_resource(o.name())).filter_map(|o| o.attr("id"));
        Error::NotFound { kind: "object", id: id.into(), near: base::nearest(id, ids).map(str::to_string) }
    })
}

/// Splits words at keywords: what comes before the first, then each keyword with its words.
fn parts<'a>(words: &'a [String], keywords: &[&str]) -> (&'a [String], Vec<(&'a str, &'a [String])>) {
    let starts: Vec<usize> =
        words.iter().enumerate().filter(|(_, w)| keywords.contains(&w.as_str())).map(|(i, _)| i).collect();
    let first = words.get(..starts.first().copied().unwrap_or(words.len())).unwrap_or_default();
    let mut found = Vec::new();
    for (n, start) in starts.iter().enumerate() {
        let end = starts.get(n + 1).copied().unwrap_or(words.len());
        if let (Some(keyword), Some(rest)) = (words.get(*start), words.get(start + 1..end)) {
            found.push((keyword.as_str(), rest));
        }
    }
    (first, found)
}

/// A set of pairs: `[$id=<id>] [<score>:] [rule …] <name>=<value> …`, or `$id-ref=<id>`. Properties, defaults and
/// node attributes without an id, a score or a rule are added to the set that is already there.
fn add_set(doc: &mut Document, owner: NodeId, kind: &str, default_id: &str, words: &[String]) -> Change {
    let (mut id, mut points, mut rest) = (None, None, words);
    while let Some((first, others)) = rest.split_first() {
        if let Some(value) = first.strip_prefix("$id=") {
            id = Some(value.to_string());
        } else if let Some(value) = first.strip_prefix("$id-ref=") {
            doc.append_with(owner, kind, &[("id-ref", value)]);
            return if others.is_empty() {
                Ok(())
            } else {
                Err(Error::invalid("nothing can follow $id-ref="))
            };
        } else if let Some(found) = score(first) {
            points = Some(found);
        } else if let Some(name) = first.strip_suffix(':').filter(|name| check_id(name).is_ok()) {
            // `show` writes the ids of property sets and defaults in this form.
            id = Some(name.to_string());
        } else {
            break;
        }
        rest = others;
    }
    let has_rules = rest.first().is_some_and(|w| w == "rule");
    let merges = points.is_none() && !has_rules && !is_resource(doc.name(owner)) && doc.name(owner) != "op";
    let same = |set: &xml::Element<'_>| match &id {
        Some(id) => set.attr("id") == Some(id),
        None => merges && set.child("rule").is_none() && set.attr("id-ref").is_none(),
    };
    let candidates = doc.element(owner).children_named(kind).filter(same);
    let present = candidates.min_by_key(|set| set.attr("id") != Some(default_id)).map(|set| set.id());
    let set = match present {
        Some(set) => set,
        None => {
            if let Some(id) = &id {
                check_id(id)?;
                if exists(doc, id) {
                    return Err(Error::IdInUse(id.into()));
                }
            }
            let id = id.unwrap_or_else(|| unique(doc, default_id));
            doc.append_with(owner, kind, &[("id", &id)])
        }
    };
    if let Some(points) = points {
        doc.set_attr(set, "score", &points);
    }
    while rest.first().is_some_and(|w| w == "rule") {
        rest = rules::rule(doc, set, rest.get(1..).unwrap_or_default(), Some("INFINITY"))?;
    }
    rest.iter().try_for_each(|word| put_pair(doc, set, word))
}

fn put_pair(doc: &mut Document, set: NodeId, word: &str) -> Change {
    let (name, value) =
        word.split_once('=').ok_or_else(|| Error::syntax(format!("expected name=value, got '{word}'")))?;
    if name.is_empty() || name.starts_with('$') {
        return Err(Error::syntax(format!("'{word}' is not understood here")));
    }
    let existing = doc.element(set).children().find(|p| p.attr("name") == Some(name)).map(|p| p.id());
    match existing {
        Some(pair) => doc.set_attr(pair, "value", value),
        None => {
            let id = unique(doc, &format!("{}-{name}", doc.attr(set, "id").unwrap_or_default()));
            doc.append_with(set, "nvpair", &[("name", name), ("value", value), ("id", &id)]);
        }
    }
    Ok(())
}

/// Attributes of an element, from `name=value` words.
fn attributes(doc: &mut Document, element: NodeId, words: &[String]) -> Change {
    for word in words {
        let (key, value) = word
            .split_once('=')
            .filter(|(key, _)| check_id(key).is_ok())
            .ok_or_else(|| Error::syntax(format!("'{word}' is not understood here")))?;
        doc.set_attr(element, key, value);
    }
    Ok(())
}

/// Parses a score such as `inf:`, `-100:` or `mandatory:`.
fn score(word: &str) -> Option<String> {
    let text = word.strip_suffix(':')?;
    let sign = if text.starts_with('-') { "-" } else { "" };
    match text.trim_start_matches(['-', '+']).to_lowercase().as_str() {
        "inf" | "infinity" => Some(format!("{sign}INFINITY")),
        "mandatory" => Some(format!("{sign}INFINITY")),
        "advisory" => Some("0".into()),
        number if number.parse::<u32>().is_ok() => Some(format!("{sign}{number}")),
        _ => None,
    }
}

fn rename(doc: &mut Document, old: &str, new: &str) -> Change {
    check_id(new)?;
    if exists(doc, new) {
        return Err(Error::IdInUse(new.into()));
    }
    if !exists(doc, old) {
        return Err(Error::not_found("object", old));
    }
    let Some(top) = doc.child(doc.root(), "configuration") else {
        return Err(Error::invalid("there is no configuration"));
    };
    let nodes: Vec<NodeId> =
        doc.element(top).descendants().filter(|e| e.name() != "node").map(|e| e.id()).collect();
    for node in nodes {
        for name in ["id", "rsc", "with-rsc", "first", "then", "template", "id-ref", "reference"] {
            if doc.attr(node, name) == Some(old) {
                doc.set_attr(node, name, new);
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests;
