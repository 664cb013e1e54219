//! Texts with many objects: loaded files, and the result of `edit`.

use std::collections::HashSet;

use xml::{Document, Element, NodeId};

use super::{Change, Existing, WORDS, apply, erase, find_object, references, section, unchanged};
use crate::Error;
use crate::input::{Input, logical_line, split};
use crate::{obscure, render};

/// Lines with their numbers and their words.
pub type Lines = [(usize, Vec<String>)];

/// The object that a line defines.
struct Subject {
    /// The command; for an `xml` line, the command that makes the same kind of object.
    verb: String,
    /// The id of the object, unless several lines may add to it.
    id: Option<String>,
}

impl Subject {
    fn of(words: &[String]) -> Subject {
        const WITH_ID: &[&str] = &[
            "rsc_template",
            "primitive",
            "group",
            "clone",
            "ms",
            "master",
            "tag",
            "location",
            "colocation",
            "collocation",
            "order",
            "rsc_ticket",
        ];
        let verb = words.first().cloned().unwrap_or_default();
        let given =
            words.get(1..).filter(|_| verb == "xml").and_then(|text| Document::parse(&text.join(" ")).ok());
        let Some(given) = given else {
            let id = words.get(1).filter(|_| WITH_ID.contains(&verb.as_str()));
            return Subject { id: id.map(|id| id.trim_end_matches(':').to_string()), verb };
        };
        let root = given.root_element();
        let verb = match root.name() {
            "template" => "rsc_template",
            "bundle" => "clone",
            name @ ("node" | "primitive" | "group" | "clone" | "master") => name,
            _ => "xml",
        };
        Subject { verb: verb.into(), id: root.attr("id").filter(|_| verb != "node").map(str::to_string) }
    }
}

/// Applies lines in the order in which their objects can be made. Returns the ids that they define.
fn apply_all(doc: &mut Document, lines: &Lines, existing: Existing) -> Result<HashSet<String>, Error> {
    let mut ordered: Vec<_> =
        lines.iter().map(|(number, words)| (number, words, Subject::of(words))).collect();
    // An unknown command comes first, so that it is the reported error.
    ordered.sort_by_key(|(.., subject)| WORDS.iter().position(|word| *word == subject.verb));
    let mut ids = HashSet::new();
    for (number, words, subject) in ordered {
        if let Some(id) = subject.id.filter(|id| !ids.insert(id.clone())) {
            return Err(Error::invalid(format!("line {number}: {id} is defined twice")));
        }
        apply(doc, words, existing).map_err(|error| Error::at(format!("line {number}"), error))?;
    }
    Ok(ids)
}

/// Applies the lines of a file, whose objects may be in any order. With `replace`, other objects are removed.
///
/// # Errors
/// As [`apply`], with the line's number.
pub fn load(doc: &mut Document, lines: &Lines, replace: bool) -> Change {
    let old = doc.clone();
    if replace {
        erase(doc);
    }
    apply_all(doc, lines, if replace { Existing::Replaced } else { Existing::Updated })?;
    obscure::restore(doc, &old)?;
    unchanged::keep(doc, &old, lines);
    Ok(())
}

/// Replaces the `selected` objects with those of the lines. One whose line is gone is deleted.
pub(crate) fn replace_selected(doc: &mut Document, selected: &[NodeId], lines: &Lines) -> Change {
    let old = doc.clone();
    let ids = || {
        selected
            .iter()
            .filter(|object| old.name(**object) != "node")
            .filter_map(|object| old.attr(*object, "id"))
    };
    for (number, words) in lines {
        let id = Subject::of(words).id.filter(|id| !ids().any(|selected| selected == id));
        if let Some(id) = id.filter(|id| find_object(&old, id).is_some_and(|other| old.name(other) != "node"))
        {
            return Err(Error::invalid(format!(
                "line {number}: {id} already exists, and is not among the objects being edited"
            )));
        }
    }
    // Lines only add to sets of properties and defaults.
    let is_set = |object: &NodeId| matches!(old.name(*object), "cluster_property_set" | "meta_attributes");
    let sets: Vec<NodeId> = selected.iter().copied().filter(is_set).collect();
    for set in &sets {
        doc.remove_attr(*set, "score");
        doc.child_elements(*set).into_iter().for_each(|pair| doc.remove(pair));
    }
    let defined = apply_all(doc, lines, Existing::Replaced)?;
    for id in ids().filter(|id| !defined.contains(*id)) {
        let is_refilled =
            find_object(doc, id).is_some_and(|set| sets.contains(&set) && doc.first_child(set).is_some());
        if !is_refilled {
            references::delete_one(doc, id);
        }
    }
    obscure::restore(doc, &old)?;
    unchanged::keep(doc, &old, lines);
    Ok(())
}

/// Parses the text of one object in an otherwise empty configuration, with stand-ins for what the `original` refers to.
pub(crate) fn parse_alone(text: &str, original: Element<'_>) -> Option<(Document, NodeId)> {
    let mut doc = Document::new("cib");
    let resources = section(&mut doc, "resources");
    let direct = ["rsc", "with-rsc", "first", "then"].into_iter().filter_map(|name| original.attr(name));
    let members = original.children().filter(|child| render::is_resource(child.name()));
    let listed = original.descendants().filter(|part| matches!(part.name(), "resource_ref" | "obj_ref"));
    for id in direct.chain(members.chain(listed).filter_map(|part| part.attr("id"))) {
        doc.append_with(resources, "primitive", &[("id", id)]);
    }
    if let Some(id) = original.attr("template") {
        doc.append_with(resources, "template", &[("id", id)]);
    }
    let mut input = Input::Text(std::io::Cursor::new(text.to_string()));
    let line = logical_line(&mut input).ok()??;
    if logical_line(&mut input).ok()?.is_some() {
        return None;
    }
    apply(&mut doc, &split(&line).ok()?, Existing::Refused).ok()?;
    let parsed = find_object(&doc, original.attr("id")?)?;
    Some((doc, parsed))
}
