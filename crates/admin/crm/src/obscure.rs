//! Secrets in `configure show`: they are hidden there, and the placeholder is never stored.

use cib_model::nvset::{self, NvPair};
use xml::{Document, Element, NodeId};

use crate::Error;
use crate::render::is_resource;
use crate::selection::matches_pattern;

/// What crmsh shows in place of a secret.
const PLACEHOLDER: &str = "******";

fn pairs(doc: &Document) -> impl Iterator<Item = Element<'_>> {
    doc.root_element().child("configuration").into_iter().flat_map(nvset::pairs_below).map(NvPair::element)
}

/// A copy without the values of secret parameters, or of those whose names match one of the patterns.
pub(crate) fn hidden(doc: &Document, patterns: &[&str]) -> Document {
    let is_secret = |name: &str| {
        base::is_secret_name(name) || patterns.iter().any(|pattern| matches_pattern(name, pattern))
    };
    let mut copy = doc.clone();
    for pair in
        pairs(doc).filter(|pair| pair.attr("value").is_some() && pair.attr("name").is_some_and(is_secret))
    {
        copy.set_attr(pair.id(), "value", PLACEHOLDER);
    }
    copy
}

/// What identifies a pair when its id may have changed: the owner's id, the kind of set, and the name.
fn key(pair: Element<'_>) -> (&str, &str, &str) {
    let set = pair.parent();
    let is_owner = |element: &Element<'_>| {
        let is_in_section = || {
            element
                .parent()
                .is_some_and(|parent| parent.attr("id").is_none() && parent.name() != "operations")
        };
        is_resource(element.name())
            || element.name() == "recipient"
            || (element.attr("id").is_some() && is_in_section())
    };
    let owner = std::iter::successors(set, |element| element.parent()).find(is_owner);
    (
        owner.and_then(|owner| owner.attr("id")).unwrap_or_default(),
        set.map_or("", Element::name),
        pair.attr("name").unwrap_or_default(),
    )
}

/// Replaces each placeholder with the value that the same parameter has in `old`.
///
/// # Errors
/// If there is no such value, or it is ambiguous.
pub(crate) fn restore(doc: &mut Document, old: &Document) -> Result<(), Error> {
    let is_placeholder = |value: &str| value == PLACEHOLDER || value == base::HIDDEN_VALUE;
    let mut values: Vec<(NodeId, &str)> = Vec::new();
    for pair in pairs(doc).filter(|pair| pair.attr("value").is_some_and(is_placeholder)) {
        let now: Vec<NodeId> = pairs(doc).filter(|other| key(*other) == key(pair)).map(Element::id).collect();
        let before: Vec<Element<'_>> = pairs(old).filter(|other| key(*other) == key(pair)).collect();
        let position = now.iter().position(|other| *other == pair.id()).filter(|_| now.len() == before.len());
        let Some(value) = position.and_then(|position| before.get(position)?.attr("value")) else {
            let (owner, _, name) = key(pair);
            return Err(Error::invalid(format!(
                "{owner}: the value of {name} is the placeholder that 'configure show' prints for a secret; enter the real \
                 value, or export the configuration with 'crm configure save FILE'"
            )));
        };
        values.push((pair.id(), value));
    }
    values.into_iter().for_each(|(pair, value)| doc.set_attr(pair, "value", value));
    Ok(())
}
