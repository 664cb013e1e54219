//! Preserves the targets of `id-ref` whose owner is removed by the upgrade to 4.0.
//!
//! Upstream expands all references before that step and restores them afterwards; if the original is gone, the first
//! reference receives its content (upgrade-3.10-0 and -99).

use std::collections::{HashMap, HashSet};

use xml::{Document, NodeId};

/// Maximum number of restored elements. Referenced elements may be nested, and are then restored more than once.
const MOST_PUT_BACK: usize = 1_000_000;

/// The document as it was before anything was removed.
pub(super) struct Before {
    cib: Document,
    by_id: HashMap<String, NodeId>,
}

/// An element's own id. References to resources and other objects use the same attribute for their target.
fn own_id(cib: &Document, element: NodeId) -> Option<&str> {
    cib.attr(element, "id").filter(|_| !cib.name(element).ends_with("_ref"))
}

/// Takes a snapshot if the configuration contains any references.
pub(super) fn keep(cib: &Document, configuration: NodeId) -> Option<Before> {
    let all = || cib.element(configuration).descendants().map(|e| e.id());
    let wanted: HashSet<&str> = all().filter_map(|at| cib.attr(at, "id-ref")).collect();
    if wanted.is_empty() {
        return None;
    }
    let mut by_id = HashMap::new();
    for at in all() {
        if let Some(id) = own_id(cib, at).filter(|id| wanted.contains(id)) {
            by_id.entry(id.to_string()).or_insert(at);
        }
    }
    Some(Before { cib: cib.clone(), by_id })
}

/// Expands the first reference to each removed element.
pub(super) fn put_back(cib: &mut Document, configuration: NodeId, before: &Before) {
    let all: Vec<NodeId> = cib.element(configuration).descendants().map(|e| e.id()).collect();
    let mut there: HashSet<String> =
        all.iter().filter_map(|at| own_id(cib, *at)).map(str::to_string).collect();
    let mut references = all;
    references.retain(|at| cib.attr(*at, "id-ref").is_some());
    references.reverse();
    let mut left = MOST_PUT_BACK;
    while let Some(reference) = references.pop() {
        let Some(id) = cib.attr(reference, "id-ref").filter(|id| !there.contains(*id)) else { continue };
        let (Some(original), Some(parent)) = (before.by_id.get(id).copied(), cib.parent(reference)) else {
            continue;
        };
        left = left.saturating_sub(before.cib.element(original).descendants().take(left).count());
        if left == 0 {
            return;
        }
        let copy = cib.import(parent, &before.cib, original);
        cib.move_to(copy, parent, Some(reference));
        cib.remove(reference);
        references.extend(settle(cib, copy, &mut there));
    }
}

/// Turns the parts of a copy that still exist elsewhere into references. Returns the copy's original references, in reverse
/// order.
fn settle(cib: &mut Document, copy: NodeId, there: &mut HashSet<String>) -> Vec<NodeId> {
    let (mut open, mut references) = (vec![copy], Vec::new());
    while let Some(at) = open.pop() {
        if cib.attr(at, "id-ref").is_some() {
            references.push(at);
            continue;
        }
        let id = own_id(cib, at).map(str::to_string);
        let mut inner = cib.child_elements(at);
        match id {
            Some(id) if there.contains(&id) => {
                for child in inner {
                    cib.remove(child);
                }
                cib.clear_attrs(at);
                cib.set_attr(at, "id-ref", &id);
                continue;
            }
            Some(id) => there.insert(id),
            None => false,
        };
        inner.reverse();
        open.append(&mut inner);
    }
    references.reverse();
    references
}

#[cfg(test)]
mod tests {
    use crate::upgrade::{Goal, transform};
    use xml::Document;

    fn resources(text: &str) -> String {
        let text = format!(
            "<cib validate-with='pacemaker-3.10'><configuration><resources>{text}</resources></configuration></cib>"
        );
        let mut cib = Document::parse(&text).unwrap_or_else(|e| panic!("{e}"));
        transform(&mut cib, Goal::V4);
        let out = cib.to_text().replace('"', "'");
        let (_, out) = out.split_once("<resources>").unwrap_or_else(|| panic!("{out}"));
        out.split("</resources>").next().unwrap_or("").to_string()
    }

    #[test]
    fn operations_outlive_the_resource_that_had_them() {
        let text = resources(
            "<primitive id='a' class='ocf' type='x'><operations id-ref='ops'/></primitive>\
             <primitive id='old' class='upstart' type='x'><operations id='ops'><op id='o' name='stop'/>\
             </operations></primitive>\
             <primitive id='b' class='ocf' type='x'><operations id-ref='ops'/></primitive>",
        );
        assert_eq!(
            text,
            "<primitive id='a' class='ocf' type='x'><operations id='ops'><op id='o' name='stop'/></operations>\
             </primitive><primitive id='b' class='ocf' type='x'><operations id-ref='ops'/></primitive>"
        );
    }

    #[test]
    fn a_part_that_was_put_back_already_is_referred_to() {
        let text = resources(
            "<primitive id='a'><meta_attributes id='m'><nvpair id-ref='p'/></meta_attributes>\
             <meta_attributes id-ref='n'/></primitive>\
             <primitive id='old' class='nagios'><meta_attributes id='n'><nvpair id='p' name='x' value='1'/>\
             <nvpair id='q' name='y' value='2'/></meta_attributes></primitive>",
        );
        assert_eq!(
            text,
            "<primitive id='a'><meta_attributes id='m'><nvpair id='p' name='x' value='1'/></meta_attributes>\
             <meta_attributes id='n'><nvpair id-ref='p'/><nvpair id='q' name='y' value='2'/></meta_attributes>\
             </primitive>"
        );
    }
}
