//! Preserving the objects that a loaded file does not change.

use std::collections::HashSet;

use xml::{Document, Element};

use crate::canonical::Canonical;
use crate::render;

/// Restores objects whose effect has not changed, with their ids, order and comments. Loading a file that was saved therefore
/// changes nothing, and causes no transition. An object whose line assigns ids gets those.
pub(super) fn keep(doc: &mut Document, old: &Document, lines: &[(usize, Vec<String>)]) {
    let with_ids: Vec<&str> = lines
        .iter()
        .filter(|(_, words)| words.iter().skip(2).any(|word| word.starts_with("$id=")))
        .filter_map(|(_, words)| words.get(1).map(|word| word.trim_end_matches(':')))
        .collect();
    let canonical = Canonical::of(doc);
    let said = |element: Element<'_>| forms(&canonical, element);
    let mut kept = doc.clone();
    for object in render::objects(old) {
        let id = object.attr("id").unwrap_or_default();
        let mut inside = object.descendants().filter_map(|part| part.attr("id"));
        if with_ids.contains(&id) || inside.any(|part| with_ids.contains(&part)) {
            continue;
        }
        let is_same = |now: &Element<'_>| {
            now.attr("id") == Some(id) && (now.name() == "node") == (object.name() == "node")
        };
        let Some(now) = render::objects(&kept).into_iter().find(is_same).map(Element::id) else { continue };
        if said(kept.element(now)) == said(object) {
            kept.overwrite(now, old, object.id());
        }
    }
    let sections = old.root_element().child("configuration").into_iter().flat_map(|all| all.children());
    for section in sections.filter(|_| with_ids.is_empty()) {
        let now = kept.root_element().path(&["configuration", section.name()]).map(|now| now.id());
        if let Some(now) = now.filter(|now| said(kept.element(*now)) == said(section)) {
            kept.overwrite(now, old, section.id());
        }
    }
    // A new object may have got an id that was free only without the old ones.
    if has_unique_ids(&kept) {
        *doc = kept;
    }
}

/// The canonical forms of an element and of all objects in it.
fn forms(canonical: &Canonical, element: Element<'_>) -> Vec<String> {
    if element.name() == "fencing-topology" {
        return vec![render::topology(&element.children().collect::<Vec<_>>())];
    }
    let is_section = element.attr("id").is_none();
    let own = (!is_section).then_some(element);
    let inner = element.descendants().filter(|part| {
        let is_child = part.parent().is_some_and(|parent| parent.id() == element.id());
        render::is_resource(part.name()) || (is_section && is_child)
    });
    let mut texts: Vec<String> = own.into_iter().chain(inner).map(|object| canonical.form(object)).collect();
    texts.sort();
    texts.dedup();
    texts
}

fn has_unique_ids(doc: &Document) -> bool {
    let mut seen = HashSet::new();
    let configuration = doc.root_element().child("configuration");
    let parts = configuration.into_iter().flat_map(|all| all.descendants());
    parts
        .filter(|part| !super::is_reference(*part) && part.name() != "node")
        .filter_map(|part| part.attr("id"))
        .all(|id| seen.insert(id.to_string()))
}
