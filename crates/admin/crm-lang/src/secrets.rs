//! Secrets: `show` hides them, and its placeholder is never stored.

use std::collections::BTreeSet;

use cib_model::nvset::NvPair;
use cib_model::secrets::{FREE_TEXT_ATTRIBUTES, hide_embedded};
use xml::{Document, Element, NodeId};

use crate::object::elements;
use crate::parse::Definition;
use crate::{Error, Object};

/// What crmsh shows in place of a secret.
const PLACEHOLDER: &str = "******";

/// Replaces the values of the pairs whose names are secret.
pub fn hide(doc: &mut Document, is_secret: impl Fn(&str) -> bool) {
    let pairs = elements(doc).filter_map(NvPair::of);
    let secret: Vec<NodeId> = pairs
        .filter(|pair| pair.entry().is_some_and(|(name, _)| is_secret(name)))
        .map(NvPair::node)
        .collect();
    secret.into_iter().for_each(|pair| doc.set_attr(pair, "value", PLACEHOLDER));
}

/// Replaces the secrets inside values, such as the password in a URL.
pub fn hide_inside_values(doc: &mut Document) {
    hide_embedded(doc, PLACEHOLDER);
}

/// Replaces each placeholder inside a value with the secret that the same attribute has in the existing object.
fn restore_inside_values(definition: &mut Definition, old: Option<Object<'_>>) -> Result<(), Error> {
    let new = definition.object();
    let mut values = Vec::new();
    for (element, attribute) in new.parts().flat_map(|part| FREE_TEXT_ATTRIBUTES.map(|name| (part, name))) {
        let value = element.attr(attribute).unwrap_or_default();
        let name = element.attr("name").unwrap_or(element.name());
        let Some(placeholder) = [base::HIDDEN_VALUE, PLACEHOLDER].into_iter().find(|it| value.contains(it))
        else {
            continue;
        };
        if value == placeholder && NvPair::of(element).is_some() {
            continue;
        }

        let is_namesake = |other: &Element<'_>| {
            other.name() == element.name() && other.attr("name") == element.attr("name")
        };
        let namesakes = old.into_iter().flat_map(|old| old.parts()).filter(is_namesake);
        let mut stored: Vec<&str> = namesakes.filter_map(|other| other.attr(attribute)).collect();

        // An edit can leave a placeholder in any position, so asterisks are literal only where no secret can have been.
        let is_masked = value == placeholder || base::has_placeholder(name, value, PLACEHOLDER);
        let is_literal = !is_masked
            && stored.iter().all(|it| it.contains(PLACEHOLDER) && base::shown_value(name, it) == *it);
        if is_literal || stored.contains(&value) {
            continue;
        }

        let is_unchanged = |stored: &&str| base::hide_embedded_secrets(stored, placeholder) == value;
        if stored.iter().any(is_unchanged) {
            stored.retain(is_unchanged);
        }
        let restore = |stored| base::restore_embedded_secrets(value, stored, placeholder);
        let mut restored: BTreeSet<String> =
            stored.into_iter().filter_map(restore).filter(|it| !it.contains(PLACEHOLDER)).collect();
        let Some(only) = restored.pop_first().filter(|_| restored.is_empty()) else {
            return Err(Error::Placeholder { object: new.name().into(), name: name.into() });
        };
        values.push((element.id(), attribute, only));
    }
    values.into_iter().for_each(|(node, attribute, value)| definition.xml.set_attr(node, attribute, &value));
    Ok(())
}

/// What identifies a pair within an object without its id: the operation or recipient that it belongs to, the kind of set,
/// and the name.
fn key(pair: NvPair<'_>) -> [Option<&str>; 3] {
    let set = pair.element().parent();
    let owner = set.and_then(Element::parent).and_then(|owner| owner.attr("name").or(owner.attr("value")));
    [owner, set.map(Element::name), pair.name()]
}

/// Replaces each placeholder in a definition with the value that the same pair has in the existing object.
///
/// # Errors
/// If there is no such pair, or it is ambiguous.
pub(crate) fn restore(definition: &mut Definition, old: Option<Object<'_>>) -> Result<(), Error> {
    fn namesakes<'d>(object: Object<'d>, pair: NvPair<'_>) -> Vec<NvPair<'d>> {
        object.parts().filter_map(NvPair::of).filter(|other| key(*other) == key(pair)).collect()
    }
    restore_inside_values(definition, old)?;
    let new = definition.object();
    let is_hidden = |pair: &NvPair<'_>| matches!(pair.value(), Some(PLACEHOLDER | base::HIDDEN_VALUE));
    let mut values = Vec::new();
    for pair in new.parts().filter_map(NvPair::of).filter(is_hidden) {
        let (now, before) = (namesakes(new, pair), old.map(|old| namesakes(old, pair)).unwrap_or_default());
        let position =
            now.iter().position(|other| other.node() == pair.node()).filter(|_| now.len() == before.len());
        let value = position.and_then(|position| before.get(position)?.value()).ok_or_else(|| {
            Error::Placeholder { object: new.name().into(), name: pair.name().unwrap_or_default().into() }
        })?;
        values.push((pair.node(), value));
    }
    values.into_iter().for_each(|(pair, value)| definition.xml.set_attr(pair, "value", value));
    Ok(())
}
