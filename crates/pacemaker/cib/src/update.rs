//! Merges one element into another, for modify and create operations.

use std::borrow::Cow;
use std::collections::HashMap;

use base::{CibError, Score};
use xml::{Document, Element, NodeId, NodeKind};

/// An update with more children than this matches them through a lookup table, because a batch of results touches many
/// resources.
const SCANNED_MAX: usize = 4;

/// Merges `update` into `target`: attributes are set, children matched by name and id (or `id-ref`) are merged, others are
/// added. A value such as `epoch++` or `epoch+=5` increments the old one.
pub fn merge(cib: &mut Document, target: NodeId, update: Element<'_>) {
    for (name, value) in update.attrs() {
        let value = counted(cib.attr(target, name), name, value);
        cib.set_attr(target, name, &value);
    }
    let source = update.document();
    let is_large = update.children().nth(SCANNED_MAX).is_some();
    let mut by_id = if is_large { partners_by_id(cib, target, update) } else { HashMap::new() };
    let mut next = source.first_child(update.id());
    while let Some(child) = next {
        next = source.next_sibling(child);
        if source.kind(child) != NodeKind::Element {
            merge_comment(cib, target, source, child);
            continue;
        }
        let element = source.element(child);
        let id = element.attr("id").filter(|_| is_large);
        let listed = id.and_then(|id| by_id.get(id).copied().flatten());
        let partner = match listed {
            Some(child) if cib.name(child) == element.name() => Some(child),
            None if id.is_some() => None,
            _ => matching_child(cib, target, element),
        };
        let is_leaf = source.first_child(child).is_none();
        let (partner, is_done) = match partner {
            Some(partner) => (partner, false),
            // There is no existing element to merge with.
            None if is_leaf => (cib.import(target, source, child), true),
            None => (cib.append(target, element.name()), false),
        };
        if let (Some(id), None) = (id, listed) {
            by_id.insert(id, Some(partner));
        }
        if !is_done {
            merge(cib, partner, element);
        }
    }
}

/// Maps the id of each child of an update to the first child of `target` with that id.
fn partners_by_id<'u>(
    cib: &Document,
    target: NodeId,
    update: Element<'u>,
) -> HashMap<&'u str, Option<NodeId>> {
    let mut partners: HashMap<&str, Option<NodeId>> =
        update.children().filter_map(|child| Some((child.attr("id")?, None))).collect();
    let mut missing = partners.len();
    let mut ids = cib.columns(["id"]);
    for child in cib.element(target).children() {
        if missing == 0 {
            break;
        }
        let [id] = ids.read(cib, child.id());
        let place = id.and_then(|id| partners.get_mut(id)).filter(|place| place.is_none());
        if let Some(place) = place {
            *place = Some(child.id());
            missing -= 1;
        }
    }
    partners
}

/// Finds the first element at or below `top` that `update` names (same name and id) and merges.
///
/// # Errors
/// [`CibError::NotFound`] if there is no such element.
pub fn merge_or_fail(cib: &mut Document, top: NodeId, update: Element<'_>) -> Result<(), CibError> {
    let name = cib.key(update.name());
    let mut at = Some(top);
    while let Some(node) = at {
        if cib.is_named(node, name) && cib.attr(node, "id") == update.attr("id") {
            merge(cib, node, update);
            return Ok(());
        }
        at = cib.next_in_order(top, node);
    }
    Err(CibError::NotFound)
}

/// The child of `parent` that matches an update or a new object.
pub(crate) fn matching_child(cib: &Document, parent: NodeId, wanted: Element<'_>) -> Option<NodeId> {
    let key = ["id", "id-ref"].into_iter().find_map(|name| Some((name, wanted.attr(name)?)));
    let (name, mut ids) = (cib.key(wanted.name()), cib.columns([key.map_or("id", |(name, _)| name)]));
    let fits = |child: &NodeId| {
        cib.is_named(*child, name) && key.is_none_or(|(_, value)| ids.read(cib, *child) == [Some(value)])
    };
    std::iter::successors(cib.first_child(parent), |child| cib.next_sibling(*child)).find(fits)
}

fn merge_comment(cib: &mut Document, target: NodeId, source: &Document, comment: NodeId) {
    let text = source.text(comment);
    let mut next = cib.first_child(target);
    while let Some(child) = next {
        if cib.kind(child) == source.kind(comment) && cib.text(child) == text {
            return;
        }
        next = cib.next_sibling(child);
    }
    cib.import(target, source, comment);
}

fn counted<'v>(old: Option<&str>, name: &str, value: &'v str) -> Cow<'v, str> {
    let step = value.strip_prefix(name).and_then(|rest| match rest.strip_prefix("+=") {
        Some(step) => step.parse::<Score>().ok().map(Score::value),
        None => (rest == "++").then_some(1),
    });
    match (old, step) {
        (Some(old), Some(step)) => {
            let start = old.parse::<Score>().map_or(0, Score::value);
            Cow::Owned(Score::new(i64::from(start) + i64::from(step)).value().to_string())
        }
        _ => Cow::Borrowed(value),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn merging_sets_adds_and_counts() {
        let mut cib = Document::parse("<r><p id='a' n='4'><m id='m'/></p><p id='b'/></r>").unwrap();
        let update =
            Document::parse("<r><p id='a' n='n++' x='1'><m id='m' y='2'/><k/></p><p id='c'/></r>").unwrap();
        let root = cib.root();
        merge(&mut cib, root, update.root_element());
        let want =
            "<r><p id=\"a\" n=\"5\" x=\"1\"><m id=\"m\" y=\"2\"/><k/></p><p id=\"b\"/><p id=\"c\"/></r>";
        assert_eq!(cib.to_text(), want);
    }

    /// Updates with many children take a different code path from those with few.
    #[test]
    fn many_children_are_merged_as_few() {
        let all = "<k id='b' n='1'/><p id='b' n='2'/><p id='d'/><p/><p id='a' x='1'/><p id='d' y='1'/><q id-ref='z'/>";
        let start = "<r><p id='a'/><p id='b'/><k id='b'/><p id='b' second=''/><p/><q id-ref='z'/></r>";
        let (mut together, mut apart) = (Document::parse(start).unwrap(), Document::parse(start).unwrap());
        let root = together.root();
        let update = Document::parse(&format!("<r>{all}</r>")).unwrap();
        merge(&mut together, root, update.root_element());
        for child in update.root_element().children() {
            let single =
                Document::parse(&format!("<r>{}</r>", child.document().extract(child.id()).to_text()));
            merge(&mut apart, root, single.unwrap().root_element());
        }
        assert_eq!(together.to_text(), apart.to_text());
        assert_eq!(together.root_element().children().count(), 7);
    }

    #[test]
    fn merging_into_a_missing_element_fails() {
        let mut cib = Document::parse("<r><p id='a'/></r>").unwrap();
        let update = Document::parse("<p id='b'/>").unwrap();
        let root = cib.root();
        assert_eq!(merge_or_fail(&mut cib, root, update.root_element()), Err(CibError::NotFound));
    }
}
