//! Sets of name-value pairs: `instance_attributes`, `meta_attributes`, `utilization`, properties.

mod effective;
mod view;

pub use effective::{assign, effective, pairs_to_edit, ranked, visit_effective, visit_merged};
pub use view::{NvPair, NvSet, SetKind, append_pair, own_pairs, pairs_below, sets};
use xml::{Document, Element, NodeId};

use super::id;

/// A new set at the end of `owner` with id `<owner's id>-<kind>`; pairs in ascending order.
pub fn append(doc: &mut Document, owner: NodeId, kind: SetKind, pairs: &[(&str, &str)]) -> NodeId {
    let owner_id = doc.attr(owner, "id").map_or_else(|| doc.name(owner).to_string(), str::to_string);
    let set_id = id::unique(doc, &format!("{owner_id}-{}", kind.element()));
    append_with_id(doc, owner, kind, &set_id, pairs)
}

/// As [`append`], the id chosen by the caller.
pub fn append_with_id(
    doc: &mut Document,
    owner: NodeId,
    kind: SetKind,
    set_id: &str,
    pairs: &[(&str, &str)],
) -> NodeId {
    let set = doc.append_with(owner, kind.element(), &[("id", set_id)]);
    let mut sorted = pairs.to_vec();
    sorted.sort_unstable();
    for (name, value) in sorted {
        set_pair(doc, set, name, value);
    }
    set
}

/// Adds the meta-attributes of a newly created element. An empty value is stored here, and overrides a default.
pub fn first_meta(doc: &mut Document, owner: NodeId, pairs: &[(&str, &str)]) {
    if !pairs.is_empty() {
        let set = append(doc, owner, SetKind::Meta, &[]);
        pairs.iter().for_each(|(name, value)| add_pair(doc, set, name, value, name));
    }
}

/// How many characters of the name appear in the ID of a property, a default, or a pair added by `resource meta`.
const BRIEF_NAME_CHARS: usize = 20;

/// Sets, changes, or (empty value) removes one pair.
pub fn set_pair(doc: &mut Document, set: NodeId, name: &str, value: &str) {
    put_pair(doc, set, name, value, name);
}

/// As [`set_pair`], with a shortened ID. Duplicate pairs with this name, which other tools may have left, are removed.
pub fn set_brief_pair(doc: &mut Document, set: NodeId, name: &str, value: &str) {
    let named =
        doc.element(set).children_named(NvPair::ELEMENT).filter(|pair| pair.attr("name") == Some(name));
    let further: Vec<NodeId> = named.skip(1).map(Element::id).collect();
    further.into_iter().for_each(|pair| doc.remove(pair));
    put_pair(doc, set, name, value, &name.chars().take(BRIEF_NAME_CHARS).collect::<String>());
}

fn put_pair(doc: &mut Document, set: NodeId, name: &str, value: &str, end_of_id: &str) {
    let found = doc
        .element(set)
        .children_named(NvPair::ELEMENT)
        .find(|p| p.attr("name") == Some(name))
        .map(Element::id);
    match found {
        Some(pair) if value.is_empty() => doc.remove(pair),
        Some(pair) => doc.set_attr(pair, "value", value),
        None if value.is_empty() => {}
        None => add_pair(doc, set, name, value, end_of_id),
    }
}

/// Adds a pair that is not there yet, whatever its value.
fn add_pair(doc: &mut Document, set: NodeId, name: &str, value: &str, end_of_id: &str) {
    let pair_id = id::unique(doc, &pair_id(doc, set, end_of_id));
    append_pair(doc, set, &pair_id, name, value);
}

fn pair_id(doc: &Document, set: NodeId, end: &str) -> String {
    id::sanitize(&format!("{}-{end}", doc.attr(set, "id").unwrap_or_default()))
}

/// The owner's first set of this kind. If there is none, one is appended when any of these pairs has a value to store.
pub fn set_for(doc: &mut Document, owner: NodeId, kind: SetKind, pairs: &[(&str, &str)]) -> Option<NodeId> {
    let is_needed = pairs.iter().any(|(_, value)| !value.is_empty());
    doc.child(owner, kind.element()).or_else(|| is_needed.then(|| append(doc, owner, kind, &[])))
}

/// Updates the owner's first set of this kind, appending one if needed to store a value.
pub fn update(doc: &mut Document, owner: NodeId, kind: SetKind, pairs: &[(&str, &str)]) {
    let Some(set) = set_for(doc, owner, kind, pairs) else { return };
    for (name, value) in pairs {
        set_pair(doc, set, name, value);
    }
}

/// Sets a meta-attribute that controls a resource, or removes it if the value is empty. A newly created set is placed first.
pub fn set_meta(doc: &mut Document, owner: NodeId, name: &str, value: &str) {
    set_meta_of_all(doc, [owner], name, value);
}

/// As [`set_meta`], for many resources.
pub fn set_meta_of_all(
    doc: &mut Document,
    owners: impl IntoIterator<Item = NodeId>,
    name: &str,
    value: &str,
) {
    const KIND: &str = SetKind::Meta.element();
    let mut ids = id::Supply::default();
    for owner in owners {
        let set = match doc.child(owner, KIND) {
            Some(set) => set,
            None if value.is_empty() => continue,
            None => {
                let owner_id = doc.attr(owner, "id").unwrap_or(doc.name(owner));
                let set_id = ids.unique(doc, &format!("{owner_id}-{KIND}"));
                let set = doc.append_with(owner, KIND, &[("id", &set_id)]);
                put_first(doc, owner, set);
                set
            }
        };
        if value.is_empty()
            || doc.element(set).children_named(NvPair::ELEMENT).any(|pair| pair.attr("name") == Some(name))
        {
            set_pair(doc, set, name, value);
        } else {
            let pair_id = ids.unique(doc, &pair_id(doc, set, name));
            append_pair(doc, set, &pair_id, name, value);
        }
    }
}

fn put_first(doc: &mut Document, owner: NodeId, set: NodeId) {
    let first = doc.first_child(owner).filter(|first| *first != set);
    if first.is_some() {
        doc.move_to(set, owner, first);
    }
}

/// As [`update`]; a new set comes first in its owner.
pub fn update_first(doc: &mut Document, owner: NodeId, kind: SetKind, pairs: &[(&str, &str)]) {
    let is_new = doc.child(owner, kind.element()).is_none();
    update(doc, owner, kind, pairs);
    if is_new && let Some(set) = doc.child(owner, kind.element()) {
        put_first(doc, owner, set);
    }
}

/// The first value that is written for a name, as pcs reads it: without scores, rules or references. The value that the cluster
/// uses is [`effective`].
pub fn value<'a>(owner: Element<'a>, kind: SetKind, name: &str) -> Option<&'a str> {
    own_pairs(owner, kind).find(|pair| pair.is_named(name)).and_then(NvPair::value)
}

/// Pairs of a set, sorted by name.
pub fn pairs(set: Element<'_>) -> Vec<(String, String)> {
    let mut all: Vec<(String, String)> = set
        .children()
        .filter(|p| p.name() == NvPair::ELEMENT)
        .map(|p| {
            (p.attr("name").unwrap_or_default().to_string(), p.attr("value").unwrap_or_default().to_string())
        })
        .collect();
    all.sort();
    all
}

/// A set's pairs for machine-readable output, sorted by ID, which is nearly the same as by name.
pub fn in_order(set: Element<'_>) -> Vec<(&str, &str)> {
    by_id(set).into_iter().filter_map(|pair| Some((pair.attr("name")?, pair.attr("value")?))).collect()
}

/// A pair with an empty ID was added only for display, and sorts last.
pub fn by_id(set: Element<'_>) -> Vec<Element<'_>> {
    let mut pairs: Vec<Element<'_>> = set.children_named(NvPair::ELEMENT).collect();
    pairs.sort_by_key(|pair| (pair.attr("id") == Some(""), pair.attr("id")));
    pairs
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pairs_are_set_changed_and_removed() {
        let mut doc = Document::parse("<cib><configuration><resources><primitive id='A'><operations/></primitive></resources></configuration></cib>").unwrap();
        let a = doc.find_id(doc.root(), "A").unwrap();
        update(&mut doc, a, SetKind::Meta, &[("b", "1"), ("a", "2")]);
        update(&mut doc, a, SetKind::Meta, &[("b", ""), ("a", "3")]);
        assert_eq!(
            doc.node_to_text(a),
            "<primitive id=\"A\"><operations/><meta_attributes id=\"A-meta_attributes\">\
             <nvpair id=\"A-meta_attributes-a\" name=\"a\" value=\"3\"/></meta_attributes></primitive>"
        );
    }
}
