//! Computes the base from which a losing partition's changes can be reapplied to the winning configuration.

use std::collections::HashMap;

use xml::{Document, Element, NodeId};

/// An element among its siblings: name and id.
type Key<'a> = (&'a str, Option<&'a str>);

/// Adjusts the common `base` so that its diff to `ours` applies to `theirs`: adds what both sides added, in the form of
/// `theirs`, and removes what `theirs` deleted but `ours` changed.
pub(crate) fn meet(base: &Document, ours: &Document, theirs: &Document) -> Document {
    let mut met = base.clone();
    let root = met.root();
    let configuration = |cib: &Document| cib.child(cib.root(), "configuration");
    if let (Some(place), Some(ours_at), Some(theirs_at)) =
        (met.child(root, "configuration"), configuration(ours), configuration(theirs))
    {
        meet_children(&mut met, place, ours.element(ours_at), theirs.element(theirs_at), theirs);
    }
    met
}

fn key(element: Element<'_>) -> Key<'_> {
    (element.name(), element.attr("id"))
}

fn meet_children(met: &mut Document, place: NodeId, ours: Element<'_>, theirs: Element<'_>, cib: &Document) {
    let known: HashMap<(String, Option<String>), NodeId> = met
        .child_elements(place)
        .into_iter()
        .map(|child| ((met.name(child).to_string(), met.attr(child, "id").map(str::to_string)), child))
        .collect();
    let there: HashMap<Key<'_>, Element<'_>> = theirs.children().map(|child| (key(child), child)).collect();
    for child in ours.children() {
        let (name, id) = key(child);
        let before = known.get(&(name.to_string(), id.map(str::to_string))).copied();
        match (before, there.get(&(name, id))) {
            (Some(before), Some(other)) => meet_children(met, before, child, *other, cib),
            (Some(before), None) => {
                let is_changed = !met.is_same(before, child.document(), child.id());
                let is_gone = id.is_some_and(|id| cib.find_id(cib.root(), id).is_none());
                if is_changed && is_gone {
                    met.remove(before);
                }
            }
            (None, Some(other)) => {
                let attributes: Vec<(&str, &str)> = other.attrs().collect();
                let added = met.append_with(place, name, &attributes);
                meet_children(met, added, child, *other, cib);
            }
            (None, None) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cib(options: &str, resources: &str) -> Document {
        let text = format!(
            "<cib><configuration><crm_config><cluster_property_set id='s'>{options}</cluster_property_set></crm_config>\
             <resources>{resources}</resources></configuration><status/></cib>"
        );
        Document::parse(&text).unwrap()
    }

    fn option(name: &str, value: &str) -> String {
        format!("<nvpair id='s-{name}' name='{name}' value='{value}'/>")
    }

    fn resource(id: &str, inside: &str) -> String {
        format!("<primitive id='{id}' class='lsb' type='x'>{inside}</primitive>")
    }

    /// The result of applying the changes of `ours` to `theirs`.
    fn applied(base: &Document, ours: &Document, theirs: &Document) -> String {
        let patch = xml::patch::diff(&meet(base, ours, theirs), ours).unwrap();
        let mut result = theirs.clone();
        xml::patch::apply(&mut result, patch.root_element()).unwrap();
        result.to_text()
    }

    #[test]
    fn an_object_added_in_both_partitions_is_updated() {
        let base = cib(&option("a", "1"), "");
        let ours = cib(&(option("a", "1") + &option("b", "ours") + &option("c", "1")), "");
        let theirs = cib(&(option("a", "1") + &option("d", "1") + &option("b", "theirs")), "");
        let wanted = option("a", "1") + &option("b", "ours") + &option("c", "1") + &option("d", "1");
        let sorted = |text: &str| {
            let mut parts: Vec<String> = text.replace('\'', "\"").split('<').map(str::to_string).collect();
            parts.sort();
            parts
        };
        assert_eq!(sorted(&applied(&base, &ours, &theirs)), sorted(&cib(&wanted, "").to_text()));
    }

    #[test]
    fn both_partitions_add_the_first_options_of_a_resource() {
        let set =
            |inside: &str| resource("p", &format!("<meta_attributes id='m'>{inside}</meta_attributes>"));
        let (ours, theirs) = (cib("", &set(&option("x", "1"))), cib("", &set(&option("y", "1"))));
        let text = applied(&cib("", &resource("p", "")), &ours, &theirs);
        assert_eq!(
            (text.matches("<meta_attributes").count(), text.matches("<nvpair").count()),
            (1, 2),
            "{text}"
        );
    }

    #[test]
    fn an_object_changed_in_one_partition_and_deleted_in_the_other_is_restored() {
        let base = cib("", &(resource("p", "") + &resource("q", "")));
        let changed = resource("p", "<operations/>");
        let ours = cib("", &(changed + &resource("q", "")));
        let text = applied(&base, &ours, &cib("", ""));
        assert!(text.contains("<operations/>") && !text.contains("\"q\""), "{text}");
    }

    #[test]
    fn a_deletion_in_both_partitions_is_no_conflict() {
        let base = cib(&option("a", "1"), &resource("p", ""));
        let text = applied(&base, &cib(&option("a", "2"), ""), &cib(&option("a", "1"), ""));
        assert!(text.contains("value=\"2\"") && !text.contains("<primitive"), "{text}");
    }
}
