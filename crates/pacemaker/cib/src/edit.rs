//! Rebases a client's read-modify-write change when the configuration has changed concurrently.

use std::collections::HashMap;

use cib_model::nvset::{NvPair, NvSet, SetKind};
use xml::{Document, Element, NodeId, XPath, patch};

/// Whether an element is an nvpair or an nvpair set. If two clients add the same one, one copy is enough.
fn is_setting(name: &str) -> bool {
    name == NvPair::ELEMENT || SetKind::from_element(name).is_some()
}

/// Finds an element that shares its id with a sibling. An update would silently merge the two, as in Pacemaker 2.1 and 3.0:
/// two devices become one with the address of the second. Identical duplicates and parts of the same nvpair set do not
/// count.
pub fn with_a_twin(input: Element<'_>) -> Option<Element<'_>> {
    input.descendants().find_map(|parent| {
        let mut seen: HashMap<(&str, &str), Element<'_>> = HashMap::new();
        parent.children().find(|child| {
            let Some(id) = child.attr("id") else { return false };
            let Some(twin) = seen.insert((child.name(), id), *child) else { return false };
            let is_set = NvSet::of(*child).is_some();
            !is_set && !child.document().is_same(child.id(), twin.document(), twin.id())
        })
    })
}

/// Expresses a change of one setting as an object to merge into `configuration` with [`crate::Operation::Modify`], which is
/// independent of concurrent changes. `None` if the difference is larger.
pub fn as_update(before: &Document, after: &Document) -> Option<Document> {
    let own = |cib: &Document| -> Vec<(String, String)> {
        let attributes = cib.attrs(cib.root()).filter(|(name, _)| !MANAGED.contains(name));
        attributes.map(|(name, value)| (name.to_string(), value.to_string())).collect()
    };
    if own(before) != own(after) {
        return None;
    }
    let difference = patch::diff(before, after)?;
    let mut changes =
        difference.root_element().children_named("change").filter(|change| !is_of_root(*change));
    let change = changes.next()?;
    let place = find(before, change.attr("path")?)?;
    if changes.next().is_some() || before.name(place) == "cib" || !is_in_configuration(before, place) {
        return None;
    }
    let mut update = Document::new(before.name(place));
    let root = update.root();
    if let Some(id) = before.attr(place, "id") {
        update.set_attr(root, "id", id);
    }
    match change.attr("operation")? {
        "create" => {
            let content = change.children().next().filter(|content| is_setting(content.name()))?;
            let position: usize = change.attr("position")?.parse().ok()?;
            if position < before.child_elements(place).len() {
                return None;
            }
            update.import(root, content.document(), content.id());
        }
        "modify" if before.name(place) == NvPair::ELEMENT => {
            for (name, value) in changed_attributes(change) {
                update.set_attr(root, name, value?);
            }
        }
        _ => return None,
    }
    Some(update)
}

/// The patch that applies the difference between two configurations to `fresh`. It is empty if `fresh` already has the
/// change, and `None` on a conflict. It has no versions, so unrelated changes may still intervene.
pub fn rebase(before: &Document, after: &Document, fresh: &Document) -> Option<Document> {
    let mut wanted = after.clone();
    let root = wanted.root();
    take_managed(&mut wanted, root, before);
    let Some(mut difference) = patch::diff(before, &wanted) else { return Some(Document::new("diff")) };
    let (mut superfluous, mut of_root) = (Vec::new(), None);
    for change in difference.root_element().children() {
        if is_of_root(change) {
            of_root =
                change.child("change-result").and_then(|result| result.children().next()).map(|cib| cib.id());
            continue;
        }
        match fit(change, before, after, fresh) {
            Fit::Open => {}
            Fit::Done => superfluous.push(change.id()),
            Fit::Conflict => return None,
        }
    }
    if let Some(cib) = of_root {
        take_managed(&mut difference, cib, fresh);
    }
    superfluous.into_iter().for_each(|change| difference.remove(change));
    Some(difference)
}

/// The root attributes that describe the last change of the live cluster.
pub const STAMPS: [&str; 4] = ["cib-last-written", "update-origin", "update-client", "update-user"];
const COUNTERS: [&str; 3] = ["admin_epoch", "epoch", "num_updates"];

/// A patch for a CIB of any version; `None` if the documents differ only in their counters, their [`STAMPS`] or the order of
/// the root's attributes. It must go through [`complete_root`] before it is applied.
pub fn unversioned_patch(original: &Document, new: &Document, options: patch::Options) -> Option<Document> {
    let is_compared = |name: &str| !COUNTERS.contains(&name) && !STAMPS.contains(&name);
    let (old_root, new_root) = (original.root_element(), new.root_element());

    let mut wanted = new.clone();
    let root = wanted.root();
    wanted.clear_attrs(root);
    for (name, _) in old_root.attrs().chain(new_root.attrs()) {
        let source = if is_compared(name) { new_root } else { old_root };
        if let Some(value) = source.attr(name) {
            wanted.set_attr(root, name, value);
        }
    }

    let mut difference = patch::diff_with(original, &wanted, options)?;
    if let Some(result) = root_change(&difference).map(|(_, result)| result.id()) {
        for name in COUNTERS.into_iter().chain(STAMPS) {
            difference.remove_attr(result, name);
        }
    }
    Some(difference)
}

/// Whether [`complete_root`] has anything to do for this patch.
pub fn needs_root(difference: &Document) -> bool {
    incomplete_root(difference).is_some()
}

/// A patch replaces all attributes of an element that it changes. If it changes the root and has no counters, this takes the
/// attributes that it does not mean to change from the CIB to which it is about to be applied.
pub fn complete_root(difference: &mut Document, cib: &Document) {
    let given = difference.clone();
    let Some((change, result)) = incomplete_root(&given) else { return };

    difference.clear_attrs(result.id());
    for (name, value) in cib.root_element().attrs() {
        difference.set_attr(result.id(), name, value);
    }
    for (name, value) in changed_attributes(change) {
        match value {
            Some(value) => difference.set_attr(result.id(), name, value),
            None => {
                difference.remove_attr(result.id(), name);
            }
        }
    }
}

fn incomplete_root(difference: &Document) -> Option<(Element<'_>, Element<'_>)> {
    root_change(difference)
        .filter(|(change, result)| change.child("change-list").is_some() && result.attr("epoch").is_none())
}

/// The change of the root's attributes in a patch, and the root that results from it.
fn root_change(difference: &Document) -> Option<(Element<'_>, Element<'_>)> {
    let change = difference.root_element().children_named("change").find(|change| is_of_root(*change))?;
    Some((change, change.child("change-result")?.children().next()?))
}

/// Root attributes maintained by Pacemaker, which clients never intend to change.
const MANAGED: [&str; 10] = [
    "crm_feature_set",
    "admin_epoch",
    "epoch",
    "num_updates",
    "cib-last-written",
    "update-origin",
    "update-client",
    "update-user",
    "have-quorum",
    "dc-uuid",
];

/// Copies the [`MANAGED`] attributes of a CIB to an element.
fn take_managed(document: &mut Document, element: NodeId, cib: &Document) {
    for name in MANAGED {
        match cib.attr(cib.root(), name) {
            Some(value) => document.set_attr(element, name, value),
            None => {
                document.remove_attr(element, name);
            }
        }
    }
}

/// Whether a change still applies to a configuration that has since changed.
enum Fit {
    Open,
    Done,
    Conflict,
}

fn fit(change: Element<'_>, before: &Document, after: &Document, fresh: &Document) -> Fit {
    let path = change.attr("path").unwrap_or("");
    let [old, wanted, present] = [before, after, fresh].map(|cib| find(cib, path));
    let (is_open, is_done) = match change.attr("operation") {
        Some("delete") => {
            let is_same = old.zip(present).is_some_and(|(old, present)| before.is_same(old, fresh, present));
            (is_same, present.is_none())
        }
        Some("modify") => {
            let is_like = |cib: &Document, node: Option<NodeId>| {
                node.zip(present).is_some_and(|(node, present)| cib.attrs(node).eq(fresh.attrs(present)))
            };
            (is_like(before, old), is_like(after, wanted))
        }
        Some("create") => {
            let content = change.children().next();
            let id = content.and_then(|content| content.attr("id"));
            // A resource's operation history has the same id, and may outlive the resource briefly.
            let configured = |cib: &Document| {
                let configuration = find(cib, "/cib/configuration").unwrap_or(cib.root());
                id.and_then(|id| cib.find_id(configuration, id))
            };
            let twin = configured(fresh);
            let is_same = |(content, twin): (Element<'_>, NodeId)| {
                content.document().is_same(content.id(), fresh, twin)
            };
            // An existing element with this id may be the one being moved or the target of a reference; it must then be
            // unchanged.
            let is_free = match configured(before) {
                Some(old) => twin.is_some_and(|twin| before.is_same(old, fresh, twin)),
                None => twin.is_none(),
            };
            let is_there = twin.is_some_and(|twin| fresh.parent(twin) == present);
            (present.is_some() && is_free, is_there && content.zip(twin).is_some_and(is_same))
        }
        _ => (present.is_some(), false),
    };
    match (is_done, is_open) {
        (true, _) => Fit::Done,
        (false, true) => Fit::Open,
        _ => Fit::Conflict,
    }
}

/// Whether a change affects the root element, such as its version counters.
fn is_of_root(change: Element<'_>) -> bool {
    change.attr("path") == Some("/cib") && change.attr("operation") == Some("modify")
}

fn find(cib: &Document, path: &str) -> Option<NodeId> {
    XPath::parse(path).ok()?.select(cib).ok()?.first().copied()
}

fn is_in_configuration(cib: &Document, node: NodeId) -> bool {
    std::iter::successors(Some(node), |at| cib.parent(*at)).any(|up| cib.name(up) == "configuration")
}

/// Attribute names and new values; a deleted attribute has no value.
fn changed_attributes(change: Element<'_>) -> impl Iterator<Item = (&str, Option<&str>)> {
    let list = change.child("change-list").into_iter().flat_map(|list| list.children_named("change-attr"));
    list.map(|attribute| {
        let value = attribute.attr("value").filter(|_| attribute.attr("operation") == Some("set"));
        (attribute.attr("name").unwrap_or(""), value)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cib(pairs: &str, resources: &str) -> Document {
        let text = format!(
            "<cib epoch='1'><configuration><crm_config><cluster_property_set id='s'>{pairs}</cluster_property_set>\
             </crm_config><resources>{resources}</resources></configuration><status/></cib>"
        );
        Document::parse(&text).unwrap()
    }

    const A: &str = "<nvpair id='s-a' name='a' value='1'/>";
    const P: &str = "<primitive id='p' class='lsb' type='x'/>";

    #[test]
    fn duplicate_ids_are_found() {
        let twin = |text: &str| {
            let doc = Document::parse(text).unwrap();
            with_a_twin(doc.root_element()).and_then(|element| element.attr("id").map(str::to_string))
        };
        let f = "<primitive id='f' class='stonith' type='fence_x'/>";
        let other = f.replace("fence_x", "fence_y");
        assert_eq!(twin(&format!("<resources>{f}{other}</resources>")).as_deref(), Some("f"));
        assert_eq!(
            twin("<s id='s'><nvpair id='a' name='x' value='1'/><nvpair id='a' name='y' value='1'/></s>")
                .as_deref(),
            Some("a")
        );
        for fine in [
            format!("<resources>{f}{f}</resources>"),
            format!("<cib><resources>{f}</resources><lrm_resources><lrm_resource id='f'/></lrm_resources></cib>"),
            "<crm_config><cluster_property_set id='o'><nvpair id='a'/></cluster_property_set><cluster_property_set id='o'>\
             <nvpair id='b'/></cluster_property_set></crm_config>"
                .to_string(),
        ] {
            assert_eq!(twin(&fine), None, "{fine}");
        }
    }

    #[test]
    fn one_setting_is_an_update_and_more_is_not() {
        let update = |after: &Document| as_update(&cib(A, P), after).map(|update| update.to_text());
        let changed = cib(&A.replace("'1'", "'2'"), P);
        assert_eq!(update(&changed).unwrap(), "<nvpair id=\"s-a\" value=\"2\"/>");
        let added = cib(&format!("{A}<nvpair id='s-b' name='b' value='1'/>"), P);
        let wanted = "<cluster_property_set id=\"s\"><nvpair id=\"s-b\" name=\"b\" value=\"1\"/></cluster_property_set>";
        assert_eq!(update(&added).unwrap(), wanted);
        assert_eq!(update(&cib("", P)), None, "a deletion");
        assert_eq!(
            update(&cib(A, &format!("{P}<primitive id='q' class='lsb' type='x'/>"))),
            None,
            "a resource"
        );
        assert_eq!(update(&cib(&A.replace("'1'", "'2'"), "")), None, "two changes");
    }

    #[test]
    fn independent_changes_are_merged() {
        let ours = cib(A, &format!("{P}<primitive id='q' class='lsb' type='x'/>"));
        let theirs = cib(&A.replace("'1'", "'2'"), P);
        let patch = rebase(&cib(A, P), &ours, &theirs).unwrap();
        let mut both = theirs.clone();
        crate::apply_patchset(&mut both, patch.root_element()).unwrap();
        let text = both.to_text();
        assert!(text.contains("id=\"q\"") && text.contains("value=\"2\""), "{text}");
        let nothing = rebase(&cib(A, P), &ours, &both).unwrap();
        assert!(nothing.first_child(nothing.root()).is_none(), "made already: {}", nothing.to_text());
    }

    /// A resource is deleted and recreated while the old one's last result arrives, or while its history is deleted.
    #[test]
    fn operation_history_causes_no_conflict() {
        let late = "<status><node_state id='1'><lrm_resource id='p'/></node_state></status>";
        let with_results =
            |cib: Document| Document::parse(&cib.to_text().replace("<status/>", late)).unwrap();
        let (none, with) = (cib(A, ""), with_results(cib(A, "")));
        for (before, after, mut fresh) in
            [(&none, cib(A, P), with.clone()), (&with, with_results(cib(A, P)), none.clone())]
        {
            let patch = rebase(before, &after, &fresh).expect("no conflict");
            crate::apply_patchset(&mut fresh, patch.root_element()).unwrap();
            assert!(fresh.to_text().contains("<primitive id=\"p\""), "{}", fresh.to_text());
        }
    }

    #[test]
    fn moved_elements_are_kept() {
        let q = "<primitive id='q' class='lsb' type='x'/>";
        let before = cib(A, &format!("<group id='g'>{P}</group>{q}"));
        let grouped = cib(A, &format!("<group id='g'>{P}{q}</group>"));
        let loose = cib(A, &format!("{q}{P}"));
        for wanted in [&grouped, &loose] {
            let mut fresh = cib(&A.replace("'1'", "'2'"), &format!("<group id='g'>{P}</group>{q}"));
            let patch = rebase(&before, wanted, &fresh).unwrap();
            crate::apply_patchset(&mut fresh, patch.root_element()).unwrap();
            let resources =
                |cib: &Document| cib.node_to_text(find(cib, "/cib/configuration/resources").unwrap());
            assert_eq!(resources(&fresh), resources(wanted));
        }
        let gone = cib(A, &format!("<group id='g'>{P}</group>"));
        assert!(rebase(&before, &grouped, &gone).is_none(), "somebody else has deleted it");
    }

    #[test]
    fn another_schema_is_a_change_and_other_counters_are_not() {
        let before = cib(A, P);
        let (mut upgraded, mut fresh) = (before.clone(), before.clone());
        let root = before.root();
        upgraded.set_attr(root, "validate-with", "pacemaker-4.0");
        fresh.set_attr(root, "epoch", "9");
        let patch = rebase(&before, &upgraded, &fresh).unwrap();
        crate::apply_patchset(&mut fresh, patch.root_element()).unwrap();
        assert!(
            fresh.to_text().starts_with("<cib epoch=\"9\" validate-with=\"pacemaker-4.0\">"),
            "{}",
            fresh.to_text()
        );
        let patch = rebase(&before, &before, &fresh).unwrap();
        assert!(patch.first_child(patch.root()).is_none());
    }

    #[test]
    fn conflicting_changes_are_reported() {
        let before = cib(A, P);
        let ours = cib(A, &P.replace("'x'", "'y'"));
        assert!(rebase(&before, &ours, &cib(A, &P.replace("'x'", "'z'"))).is_none(), "the same element");
        assert!(rebase(&before, &ours, &cib(A, "")).is_none(), "it is gone");
        let deleted = cib(A, "");
        assert!(rebase(&before, &deleted, &cib(A, &P.replace("'x'", "'z'"))).is_none(), "changed meanwhile");
        let with = |kind: &str| cib(A, &format!("{P}<primitive id='q' class='lsb' type='{kind}'/>"));
        assert!(rebase(&before, &with("x"), &with("z")).is_none(), "the same new id");
    }
}
