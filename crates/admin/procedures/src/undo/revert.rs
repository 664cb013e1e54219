//! Reverts the difference between two configurations in a later one, as a three-way merge of their elements.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use cib_model::removal::{Removal, Section};
use xml::{Document, Element, NodeId};

/// The elements that only hold others. Commands create and leave them as they need, so an empty one equals a missing one.
const HOLDERS: [&str; 12] = [
    "acls",
    "alerts",
    "cluster_property_set",
    "fencing-topology",
    "instance_attributes",
    "meta_attributes",
    "node",
    "op_defaults",
    "operations",
    "rsc_defaults",
    "tags",
    "utilization",
];
/// The elements whose `id` refers to another one.
const REFERENCES: [&str; 3] = ["obj_ref", "resource_ref", "role"];

/// Why a difference cannot be reverted. Each variant has the ID or name of an object.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Conflict {
    /// A later change has touched what the command has changed.
    Changed(String),
    /// This object would refer to one that does not exist.
    Dangling(String),
}

/// `present` without the change from `before` to `after`. No node is added or removed.
pub fn revert(before: &Document, after: &Document, present: &Document) -> Result<Document, Conflict> {
    let mut result = present.clone();
    let [Some(old), Some(new), Some(own)] = [before, after, present].map(configuration) else {
        return Err(Conflict::Changed("configuration".into()));
    };

    merge(&mut result, Some(old), Some(new), own)?;
    require_consistent(&result, &ids(before).chain(ids(present)).collect())?;
    Ok(result)
}

fn configuration(cib: &Document) -> Option<Element<'_>> {
    cib.root_element().child("configuration")
}

fn ids(cib: &Document) -> impl Iterator<Item = &str> {
    let all = configuration(cib).into_iter().flat_map(Element::descendants);
    all.filter(|it| !REFERENCES.contains(&it.name())).filter_map(|it| it.attr("id"))
}

fn is_holder(element: Element<'_>) -> bool {
    HOLDERS.contains(&element.name())
}

fn is_empty_holder(element: Element<'_>) -> bool {
    is_holder(element) && element.name() != "node" && element.children().all(is_empty_holder)
}

/// The order of attributes and empty holders make no difference.
fn is_equivalent(one: Element<'_>, other: Element<'_>) -> bool {
    let [own, others] =
        [one, other].map(|it| it.children().filter(|child| !is_empty_holder(*child)).collect::<Vec<_>>());
    one.name() == other.name()
        && BTreeMap::from_iter(one.attrs()) == BTreeMap::from_iter(other.attrs())
        && own.len() == others.len()
        && own.iter().zip(&others).all(|(one, other)| is_equivalent(*one, *other))
}

fn conflict(element: Element<'_>) -> Conflict {
    let name = element.attr("uname").or(element.attr("id")).unwrap_or(element.name());
    Conflict::Changed(name.into())
}

/// The name and ID of a child, and how many earlier ones have the same.
type Key<'a> = (&'a str, Option<&'a str>, usize);

struct Children<'a> {
    order: Vec<Key<'a>>,
    by_key: HashMap<Key<'a>, Element<'a>>,
}

impl<'a> Children<'a> {
    fn of(parent: Option<Element<'a>>) -> Children<'a> {
        let mut children = Children { order: Vec::new(), by_key: HashMap::new() };
        for child in parent.into_iter().flat_map(Element::children) {
            let mut key = (child.name(), child.attr("id"), 0);
            while children.by_key.contains_key(&key) {
                key.2 += 1;
            }
            children.order.push(key);
            children.by_key.insert(key, child);
        }
        children
    }

    fn get(&self, key: &Key<'a>) -> Option<Element<'a>> {
        self.by_key.get(key).copied()
    }

    /// The order of the children that the others have too.
    fn shared_order(&self, others: [&Children<'a>; 2]) -> Vec<Key<'a>> {
        self.order
            .iter()
            .filter(|key| others.iter().all(|it| it.by_key.contains_key(*key)))
            .copied()
            .collect()
    }
}

/// `result` is a copy of the document of `own`, so their elements have the same handles.
fn merge<'a>(
    result: &mut Document,
    old: Option<Element<'a>>,
    new: Option<Element<'a>>,
    own: Element<'a>,
) -> Result<(), Conflict> {
    if let Some((old, new)) = old.zip(new) {
        if old.document().is_same(old.id(), new.document(), new.id()) {
            return Ok(());
        }
        merge_attributes(result, old, new, own)?;
    }

    let [old, new, present] = [old, new, Some(own)].map(Children::of);
    for key in new.order.iter().filter(|key| old.get(key).is_none()) {
        let Some(created) = new.get(key) else { continue };
        remove_created(result, created, present.get(key))?;
    }

    let mut previous = None;
    for key in &old.order {
        let Some(former) = old.get(key) else { continue };
        match (new.get(key), present.get(key)) {
            (Some(changed), Some(child)) => merge(result, Some(former), Some(changed), child)?,
            (None, Some(child)) if is_holder(child) => merge(result, Some(former), None, child)?,
            (None, Some(child)) if is_equivalent(former, child) => {}
            (_, None) if former.name() == "node" => {}
            (Some(changed), None) if is_equivalent(former, changed) => {}
            (changed, None) if changed.is_none_or(is_empty_holder) => {
                previous = Some(insert(result, own.id(), previous, former));
            }
            _ => return Err(conflict(former)),
        }
        previous = present.get(key).map(Element::id).or(previous);
    }

    reorder(result, own, [&old, &new, &present])
}

fn merge_attributes(
    result: &mut Document,
    old: Element<'_>,
    new: Element<'_>,
    own: Element<'_>,
) -> Result<(), Conflict> {
    for (name, _) in old.attrs().chain(new.attrs()).filter(|(name, _)| old.attr(name) != new.attr(name)) {
        if own.attr(name) != new.attr(name) && own.attr(name) != old.attr(name) {
            return Err(conflict(own));
        }
        if let Some(value) = old.attr(name) {
            result.set_attr(own.id(), name, value);
        } else {
            result.remove_attr(own.id(), name);
        }
    }
    Ok(())
}

fn remove_created<'a>(
    result: &mut Document,
    created: Element<'a>,
    own: Option<Element<'a>>,
) -> Result<(), Conflict> {
    match own {
        None if created.name() == "node" || is_empty_holder(created) => {}
        Some(own) if is_holder(own) => {
            merge(result, None, Some(created), own)?;
            if is_empty_holder(result.element(own.id())) {
                result.remove(own.id());
            }
        }
        Some(own) if is_equivalent(created, own) => result.remove(own.id()),
        _ => return Err(conflict(created)),
    }
    Ok(())
}

/// Inserts a copy of an element after `previous`, or first.
fn insert(result: &mut Document, parent: NodeId, previous: Option<NodeId>, element: Element<'_>) -> NodeId {
    let next = previous.map_or(result.first_child(parent), |previous| result.next_sibling(previous));
    let copy = result.import(parent, element.document(), element.id());
    if next.is_some() {
        result.move_to(copy, parent, next);
    }
    copy
}

/// Restores the order of the children, which in a group is that of their starts.
fn reorder<'a>(
    result: &mut Document,
    own: Element<'a>,
    [old, new, present]: [&Children<'a>; 3],
) -> Result<(), Conflict> {
    let former = old.shared_order([new, present]);
    let changed = new.shared_order([old, present]);
    if former == changed {
        return Ok(());
    }
    if present.shared_order([old, new]) != changed {
        return Err(conflict(own));
    }

    // The children that are newer than the command come last.
    let now = Children::of(Some(result.element(own.id())));
    let later = now.order.iter().filter(|key| old.get(key).is_none());
    let order: Vec<NodeId> =
        old.order.iter().chain(later).filter_map(|key| now.get(key)).map(Element::id).collect();
    for child in order {
        result.move_to(child, own.id(), None);
    }
    Ok(())
}

/// No ID is used twice, and nothing refers to one of the `known` IDs that is gone.
fn require_consistent(result: &Document, known: &BTreeSet<&str>) -> Result<(), Conflict> {
    let mut remaining = BTreeSet::new();
    let named = || configuration(result).into_iter().flat_map(Element::descendants);
    // The ID of a node or an ACL user is not an XML ID.
    let is_unique =
        |it: &Element<'_>| !REFERENCES.contains(&it.name()) && !["node", "acl_target"].contains(&it.name());
    for id in named().filter(is_unique).filter_map(|it| it.attr("id")) {
        if !remaining.insert(id) {
            return Err(Conflict::Changed(id.into()));
        }
    }

    let present: BTreeSet<&str> = ids(result).collect();
    let gone: Vec<&str> = known.difference(&present).copied().collect();
    let removal = Removal::of_references(result, &gone, &Section::ALL);
    let dangles = |it: &Element<'_>| {
        let mut targets =
            it.attr("template").into_iter().chain(it.attr("id-ref")).chain(cib_model::removal::devices(*it));
        removal.removes(*it) || targets.any(|id| gone.binary_search(&id).is_ok())
    };
    let Some(referrer) = named().find(dangles) else { return Ok(()) };

    let mut lineage = std::iter::successors(Some(referrer), |it| it.parent()).filter(is_unique);
    Err(Conflict::Dangling(lineage.find_map(|it| it.attr("id")).unwrap_or(referrer.name()).into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A CIB with these contents of `<resources>` and `<constraints>`, separated by a bar. `[a]` is a primitive.
    fn cib(text: &str) -> Document {
        with_nodes("<node id='1' uname='n1'/>", text)
    }

    fn with_nodes(nodes: &str, text: &str) -> Document {
        let text = text.replace('[', "<primitive id='").replace(']', "'/>");
        let (resources, constraints) = text.split_once('|').unwrap_or((&text, ""));
        let all = format!(
            "<nodes>{nodes}</nodes><resources>{resources}</resources><constraints>{constraints}</constraints>"
        );
        Document::parse(&format!("<cib><configuration>{all}</configuration></cib>")).unwrap()
    }

    fn reverted(before: &str, after: &str, present: &str) -> Result<String, Conflict> {
        revert(&cib(before), &cib(after), &cib(present)).map(|result| result.to_text())
    }

    fn meta(pairs: &[&str]) -> String {
        let pairs: String =
            pairs.iter().map(|name| format!("<nvpair id='{name}' name='{name}' value='1'/>")).collect();
        format!("<primitive id='a'><meta_attributes id='m'>{pairs}</meta_attributes></primitive>")
    }

    const ORDER: &str = "<rsc_order id='o' first='a' then='b'/>";

    #[test]
    fn later_changes_of_other_things_stay() {
        let tied = format!("[a][b]|{ORDER}");
        for (before, after, present, expected) in [
            ("[a]", "[a][b]", "[a][b][c]", "[a][c]"),
            (&tied, "[b]", "[b][c]", &format!("[a][b][c]|{ORDER}")),
            ("[a]", &meta(&["x"]), &meta(&["x", "y"]), &meta(&["y"])),
            ("[a]", &meta(&["x"]), &(meta(&["x"]) + "[b]"), "[a][b]"),
            ("[a][b]", "[b]<group id='g'>[a]</group>", "[b]<group id='g'>[a]</group>[c]", "[a][b][c]"),
            (
                "<group id='g'>[a][b]</group>",
                "<group id='g'>[b][a]</group>",
                "<group id='g'>[b][a][c]</group>",
                "<group id='g'>[a][b][c]</group>",
            ),
            // A resource that was disabled and enabled again keeps an empty set.
            ("", "[a]", &meta(&[]), ""),
        ] {
            assert_eq!(
                reverted(before, after, present),
                Ok(cib(expected).to_text()),
                "{before} -> {after} -> {present}"
            );
        }
    }

    #[test]
    fn a_later_change_of_the_same_object_is_a_conflict() {
        let changed = |id: &str| Err(Conflict::Changed(id.into()));
        assert_eq!(reverted("", "[a]", &meta(&["x"])), changed("a"));
        assert_eq!(reverted("[a]", &meta(&["x"]), ""), changed("a"));
        assert_eq!(reverted("[a]", &meta(&["x"]), &meta(&["x"]).replace("'1'", "'2'")), changed("x"));
        assert_eq!(reverted("[a]", "", "<group id='g'>[a]</group>"), changed("a"));
        assert_eq!(reverted("[a]", "<group id='g'>[a]</group>", ""), changed("g"));
    }

    #[test]
    fn no_reference_is_left_without_its_target() {
        let tied = format!("[a][b]|{ORDER}");
        assert_eq!(reverted("[a]", "[a][b]", &tied), Err(Conflict::Dangling("o".into())));
        assert_eq!(reverted(&tied, "[a][b]", "[a]"), Err(Conflict::Dangling("o".into())));
    }

    #[test]
    fn nodes_are_neither_added_nor_removed_but_their_attributes_are_reverted() {
        let [n1, n2, n3] = [1, 2, 3].map(|id| format!("<node id='{id}' uname='n{id}'/>"));
        let standby = "<node id='1' uname='n1'><instance_attributes id='s'><nvpair id='p' name='standby' value='on'/>\
            </instance_attributes></node>";
        let before = with_nodes(&format!("{n1}{n2}"), "");
        let after = with_nodes(&format!("{standby}{n3}"), "");
        assert_eq!(
            revert(&before, &after, &after).unwrap().to_text(),
            with_nodes(&format!("{n1}{n3}"), "").to_text()
        );
    }
}
