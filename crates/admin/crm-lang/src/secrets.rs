//! Secrets: `show` hides them, and its placeholder is never stored.

use cib_model::nvset::NvPair;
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
