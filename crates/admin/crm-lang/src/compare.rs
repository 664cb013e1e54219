//! Comparing objects, and the configurations that two users have changed.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::fmt::Write as _;

use cib_model::nvset::{NvPair, NvSet};
use cib_model::role;
use xml::{Document, Element};

use crate::object::{comments, is_member, is_reference};
use crate::{Key, Object, objects};

/// A text that is equal for two objects if they differ only in the order of attributes, the order of children of different
/// kinds, default values, the spelling of roles, and those ids of inner elements for which `is_significant` is false. Members
/// are represented by their ids.
pub(crate) fn form(object: Element<'_>, is_significant: &dyn Fn(&str) -> bool) -> String {
    let mut text = String::new();
    write_form(object, true, is_significant, &mut text);
    text
}

/// As [`form`], for a part of an object, none of whose ids count.
pub(crate) fn inner_form(part: Element<'_>) -> String {
    let mut text = String::new();
    write_form(part, false, &|_| false, &mut text);
    text
}

fn write_form(element: Element<'_>, is_top: bool, is_significant: &dyn Fn(&str) -> bool, text: &mut String) {
    let keeps_id = |id: &str| is_top || is_reference(element) || is_significant(id);
    let attributes = element
        .attrs()
        .filter(|(name, value)| (*name != "id" || keeps_id(value)) && !is_default(element, name, value));
    let mut attributes: Vec<(&str, &str)> = attributes
        .map(|(name, value)| (name, if holds_role(element, name) { role::primary(value) } else { value }))
        .collect();
    attributes.sort_unstable();
    text.extend(["(", element.name()]);
    // XML cannot contain the character that separates the parts.
    attributes.into_iter().for_each(|(name, value)| text.extend(["\0", name, "=", value]));
    for comment in comments(element) {
        text.push_str("\0#");
        text.extend(comment.trim().trim_start_matches('#').split_whitespace().flat_map(|word| [" ", word]));
    }
    let mut children: Vec<Element<'_>> = element.children().collect();
    children.sort_by_key(|child| match child.name() {
        _ if is_member(*child) => ("", None),
        "expression" | "date_expression" => ("expression", None),
        "fencing-level" => ("fencing-level", Some((level_target(*child), child.attr("index")))),
        name => (name, None),
    });
    for child in children {
        if is_member(child) {
            let _ = write!(text, "\0member {}", child.attr("id").unwrap_or_default());
        } else {
            text.push('\0');
            write_form(child, false, is_significant, text);
        }
    }
    text.push_str("\0)");
}

/// Whether an attribute only states what applies without it.
pub(crate) fn is_default(element: Element<'_>, name: &str, value: &str) -> bool {
    match (element.name(), name, value) {
        ("rule", "boolean-op", "and")
        | ("node", "type", "member")
        | ("resource_set", "sequential" | "require-all", "true") => true,
        // The other comparisons are numeric by default.
        ("expression", "type", "string") => {
            !matches!(element.attr("operation"), Some("lt" | "gt" | "lte" | "gte"))
        }
        _ => false,
    }
}

/// Whether the value of this attribute is a resource role.
pub(crate) fn holds_role(element: Element<'_>, attribute: &str) -> bool {
    match attribute {
        "role" | "rsc-role" | "with-rsc-role" => true,
        "value" => NvPair::of(element).is_some_and(|pair| pair.is_named("target-role")),
        _ => false,
    }
}

/// The attributes that say which nodes a fencing level is for.
pub(crate) fn level_target(level: Element<'_>) -> [Option<&str>; 4] {
    ["target", "target-pattern", "target-attribute", "target-value"].map(|name| level.attr(name))
}

pub(crate) fn by_key(doc: &Document) -> HashMap<Key<'_>, Object<'_>> {
    objects(doc).into_iter().map(|object| (object.key(), object)).collect()
}

fn is_same(a: Object<'_>, b: Object<'_>) -> bool {
    let (a, b) = (a.element, b.element);
    a.document().is_same(a.id(), b.document(), b.id()) || form(a, &|_| true) == form(b, &|_| true)
}

/// The objects that are new or different in `after`. A container does not change with the definitions of its members.
pub fn changed<'d>(before: &Document, after: &'d Document) -> Vec<Object<'d>> {
    let old = by_key(before);
    let is_unchanged = |object: &Object<'_>| old.get(&object.key()).is_some_and(|old| is_same(*old, *object));
    objects(after).into_iter().filter(|object| !is_unchanged(object)).collect()
}

/// The objects that `after` lacks, or has with another kind.
pub fn removed<'d>(before: &'d Document, after: &Document) -> Vec<Object<'d>> {
    let new = by_key(after);
    let is_kept = |object: &Object<'_>| new.get(&object.key()).is_some_and(|new| new.kind == object.kind);
    objects(before).into_iter().filter(|object| !is_kept(object)).collect()
}

/// The names of the objects that were added, changed or removed.
pub fn differing<'d>(before: &'d Document, after: &'d Document) -> BTreeSet<&'d str> {
    changed(before, after).into_iter().chain(removed(before, after)).map(Object::name).collect()
}

/// The values of an object's settings. Two users can set the same one in elements with different ids, which a comparison of
/// the XML does not see as a conflict.
fn settings(object: Object<'_>) -> BTreeMap<String, Vec<String>> {
    let mut all: BTreeMap<String, Vec<String>> = BTreeMap::new();
    for part in object.parts() {
        let name = part.attr("name").unwrap_or_default();
        let setting = match part.name() {
            "op" => format!("op {name} {:?}", part.attr("interval").and_then(base::configured_interval_ms)),
            "fencing-level" => format!("{:?} {:?}", level_target(part), part.attr("index")),
            NvPair::ELEMENT => format!("{:?} {name}", part.parent().and_then(NvSet::of).map(NvSet::kind)),
            _ => continue,
        };
        let mut values: Vec<_> = part.attrs().filter(|(name, _)| *name != "id").collect();
        values.sort_unstable();
        all.entry(setting).or_default().push(format!("{values:?}"));
    }
    all
}

/// The names of the objects in which `mine` and `theirs`, two changed copies of `base`, give one setting different values.
pub fn contradicting<'d>(base: &Document, mine: &'d Document, theirs: &Document) -> BTreeSet<&'d str> {
    let (old, other) = (by_key(base), by_key(theirs));
    let contradicts = |object: &Object<'_>| {
        let Some(theirs) = other.get(&object.key()).copied().map(settings) else { return false };
        let old = old.get(&object.key()).copied().map(settings).unwrap_or_default();
        let mine = settings(*object);
        mine.keys().chain(old.keys()).any(|name| {
            let (old, mine, theirs) = (old.get(name), mine.get(name), theirs.get(name));
            mine != old && theirs != old && mine != theirs
        })
    };
    changed(base, mine).into_iter().filter(contradicts).map(Object::name).collect()
}
