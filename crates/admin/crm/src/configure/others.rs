//! Nodes, tags, fencing levels, properties, defaults, and objects given as XML.

use xml::{Document, Element, NodeId};

use super::{
    Change, Existing, Line, RESOURCE_REFERENCE, add_set, check_id, find_object, is_resource, parts, section,
    syntax, unique,
};
use crate::Error;
use crate::render;

/// The elements that are objects, each with its section of the configuration.
const SECTIONS: &[(&str, &str)] = &[
    ("node", "nodes"),
    ("primitive", "resources"),
    ("group", "resources"),
    ("clone", "resources"),
    ("master", "resources"),
    ("bundle", "resources"),
    ("template", "resources"),
    ("rsc_location", "constraints"),
    ("rsc_colocation", "constraints"),
    ("rsc_order", "constraints"),
    ("rsc_ticket", "constraints"),
    ("cluster_property_set", "crm_config"),
    ("tag", "tags"),
    ("fencing-level", "fencing-topology"),
    ("acl_role", "acls"),
    ("acl_target", "acls"),
    ("acl_group", "acls"),
    ("acl_user", "acls"),
    ("alert", "alerts"),
];

/// `node [<id>:] <name>[:<type>] [attributes <name>=<value>…] [utilization …]`
pub(super) fn node(doc: &mut Document, line: Line<'_>) -> Change {
    let words = line.words;
    let (head, sets) = parts(words, &["attributes", "utilization"]);
    let (id, rest) = match head {
        [first, rest @ ..] if first.starts_with("$id=") => (first.strip_prefix("$id="), rest),
        [first, rest @ ..] if first.ends_with(':') => (first.strip_suffix(':'), rest),
        _ => (None, head),
    };
    let [name, rest @ ..] = rest else { return Err(syntax("node", words)) };
    let (name, kind) = name.split_once(':').map_or((name.as_str(), None), |(name, kind)| (name, Some(kind)));
    let nodes = section(doc, "nodes");
    let same =
        |node: &xml::Element<'_>| node.attr("uname") == Some(name) || (id.is_some() && node.attr("id") == id);
    let found = doc.element(nodes).children().find(same).map(|node| node.id());
    let element = match found {
        Some(found) => found,
        None => {
            let id = id.unwrap_or(name);
            doc.append_with(nodes, "node", &[("id", id), ("uname", name)])
        }
    };
    if doc.attr(element, "uname") != Some(name) {
        let old = doc.attr(element, "uname").unwrap_or_default();
        return Err(Error::invalid(format!(
            "node {} is called {old} in this cluster, not {name}",
            id.unwrap_or_default()
        )));
    }
    if let Some(kind) = kind {
        doc.set_attr(element, "type", kind);
    }
    for word in rest {
        let text = word.strip_prefix("description=").ok_or_else(|| syntax("node", words))?;
        doc.set_attr(element, "description", text);
    }
    if line.existing == Existing::Replaced {
        doc.child_elements(element).into_iter().for_each(|set| doc.remove(set));
    }
    for (keyword, given) in sets {
        let kind = if keyword == "attributes" { "instance_attributes" } else { "utilization" };
        if !given.is_empty() {
            add_set(doc, element, kind, &format!("{name}-{kind}"), given)?;
        }
    }
    Ok(())
}

/// `tag <id>: <object>…`
pub(super) fn tag(doc: &mut Document, line: Line<'_>) -> Change {
    let [id, members @ ..] = line.words else { return Err(syntax("tag", line.words)) };
    if members.is_empty() {
        return Err(syntax("tag", line.words));
    }
    if let Some(unknown) = members.iter().find(|member| !super::exists(doc, member)) {
        return Err(Error::not_found("object", unknown));
    }
    let element = line.element(doc, "tags", "tag", id.trim_end_matches(':'))?;
    for member in members {
        doc.append_with(element, "obj_ref", &[("id", member)]);
    }
    Ok(())
}

/// The XML attributes that select the targets of a fencing level.
type Target = Vec<(&'static str, String)>;

/// Parses `node:`, `pattern:PATTERN` or `attr:NAME=VALUE`. `None` for a device.
fn level_target(word: &str) -> Option<Target> {
    if let Some((name, value)) = word.strip_prefix("attr:").and_then(|rest| rest.split_once('=')) {
        return Some(vec![("target-attribute", name.into()), ("target-value", value.into())]);
    }
    if let Some(pattern) = word.strip_prefix("pattern:") {
        // Older versions required a trailing colon.
        return Some(vec![("target-pattern", pattern.strip_suffix(':').unwrap_or(pattern).into())]);
    }
    word.strip_suffix(':').map(|node| vec![("target", node.into())])
}

/// `fencing_topology [<target>:] <device>[,<device>]… …`. Each word after a target is a level. The line replaces all levels.
pub(super) fn fencing_topology(doc: &mut Document, words: &[String]) -> Change {
    let mut levels: Vec<(Target, &str)> = Vec::new();
    let mut targets: Vec<Target> = Vec::new();
    for word in words {
        if let Some(target) = level_target(word) {
            targets = vec![target];
            continue;
        }
        if targets.is_empty() {
            let nodes = doc.root_element().path(&["configuration", "nodes"]);
            let names =
                nodes.into_iter().flat_map(|nodes| nodes.children()).filter_map(|node| node.attr("uname"));
            targets = names.map(|name| vec![("target", name.to_string())]).collect();
        }
        levels.extend(targets.iter().map(|target| (target.clone(), word.as_str())));
    }
    if levels.is_empty() {
        return Err(Error::usage(
            "fencing_topology",
            "[<node>: | pattern:<pattern> | attr:<name>=<value>] \
             <device>[,<device>]... ...",
        ));
    }
    let devices = levels.iter().flat_map(|(_, devices)| devices.split(','));
    if let Some(unknown) = devices.clone().find(|device| find_object(doc, device).is_none()) {
        return Err(Error::not_found("object", unknown));
    }
    let topology = section(doc, "fencing-topology");
    doc.child_elements(topology).into_iter().for_each(|old| doc.remove(old));
    for (at, (target, devices)) in levels.iter().enumerate() {
        let earlier = levels.iter().take(at).filter(|(other, _)| other == target).count();
        let id = unique(doc, "fencing");
        let index = (earlier + 1).to_string();
        let whom = target.iter().map(|(name, value)| (*name, value.as_str()));
        let rest = [("index", index.as_str()), ("devices", devices), ("id", &id)];
        doc.append_with(topology, "fencing-level", &whom.chain(rest).collect::<Vec<_>>());
    }
    Ok(())
}

/// Whether the words set a value, or are the `<id>:` with which an empty set is shown.
fn has_content(words: &[String]) -> bool {
    matches!(words, [id] if id.ends_with(':'))
        || words.iter().any(|word| word.contains('=') && !word.starts_with('$'))
}

pub(super) fn property(doc: &mut Document, words: &[String]) -> Change {
    if !has_content(words) {
        return Err(Error::usage("property", "<option>=<value> ..."));
    }
    let config = section(doc, "crm_config");
    add_set(doc, config, "cluster_property_set", "cib-bootstrap-options", words)
}

pub(super) fn defaults(doc: &mut Document, name: &str, words: &[String]) -> Change {
    if !has_content(words) {
        return Err(Error::usage(name, "<option>=<value> ..."));
    }
    let owner = section(doc, name);
    let id = if name == "rsc_defaults" { "rsc-options" } else { "op-options" };
    add_set(doc, owner, "meta_attributes", id, words)
}

/// `xml <element>`: an object in its CIB form.
pub(super) fn xml(doc: &mut Document, words: &[String], existing: Existing) -> Change {
    let text = words.join(" ");
    let object =
        Document::parse(&text).map_err(|error| Error::invalid(format!("this is no XML: {error}")))?;
    let root = object.root();
    let name = object.name(root);
    if matches!(name, "rsc_defaults" | "op_defaults") {
        return object
            .child_elements(root)
            .into_iter()
            .try_for_each(|set| import(doc, name, &object, set, existing));
    }
    let (_, place) = SECTIONS
        .iter()
        .find(|(known, _)| *known == name)
        .ok_or_else(|| Error::invalid(format!("<{name}> is no object of the configuration")))?;
    import(doc, place, &object, root, existing)
}

/// Copies an element of `source` into a section, replacing the object with the same id.
fn import(doc: &mut Document, place: &str, source: &Document, object: NodeId, existing: Existing) -> Change {
    let name = source.name(object);
    let id = source.attr(object, "id").ok_or_else(|| Error::invalid(format!("<{name}> has no id")))?;
    check_id(id).or_else(|error| if name == "node" { Ok(()) } else { Err(error) })?;
    let is_same = |old: &Element<'_>| old.name() == name && old.attr("id") == Some(id);
    let present = render::objects(doc).into_iter().find(is_same).map(Element::id);
    let top = section(doc, place);
    let element = match present {
        Some(_) if existing == Existing::Refused => return Err(Error::IdInUse(id.into())),
        Some(old) => {
            // Members remain in the configuration, whether or not the new element lists them.
            let members = doc.element(old).children().filter(|child| is_resource(child.name()));
            for member in members.map(Element::id).collect::<Vec<_>>() {
                doc.move_to(member, top, None);
            }
            doc.overwrite(old, source, object);
            old
        }
        None => doc.import(top, source, object),
    };
    let parts: Vec<NodeId> =
        doc.element(element).descendants().map(Element::id).filter(|part| *part != element).collect();
    for part in parts {
        let is_reference = doc.name(part) == RESOURCE_REFERENCE;
        if !is_reference && (existing == Existing::Refused || !is_resource(doc.name(part))) {
            continue;
        }
        let id = doc.attr(part, "id").unwrap_or_default();
        let outside =
            doc.element(top).children().find(|other| other.attr("id") == Some(id) && other.id() != element);
        match (outside.map(Element::id), doc.parent(part)) {
            (Some(member), Some(parent)) if is_reference => {
                doc.move_to(member, parent, Some(part));
                doc.remove(part);
            }
            (Some(older), _) => {
                let members = doc.element(older).children().filter(|child| is_resource(child.name()));
                members
                    .map(Element::id)
                    .collect::<Vec<_>>()
                    .into_iter()
                    .for_each(|member| doc.move_to(member, top, None));
                doc.remove(older);
            }
            (None, _) if is_reference => {
                return Err(Error::invalid(format!(
                    "{id} does not exist, or is in another resource already"
                )));
            }
            (None, _) => {}
        }
    }
    Ok(())
}
