//! References that stand for secrets: `@env:NAME` and `@file:PATH`.

use std::collections::{BTreeSet, HashMap, HashSet};

use cib_model::secrets::{EXTERNAL, FREE_TEXT_ATTRIBUTES, MARK, Secrets};
use xml::{Document, Element, NodeId, NodeKind};

use crate::object::elements;
use crate::parse::Definition;
use crate::{Error, Object, objects};

const PREFIX: &str = "RELEVO_SECRET_";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reference<'a> {
    Variable(&'a str),
    File(&'a str),
}

/// Gives the value of a reference, `None` for a variable that is not set, or the reason for a failure.
pub type Lookup<'a> = &'a dyn Fn(Reference<'_>) -> Result<Option<String>, String>;

impl Reference<'_> {
    fn parse(value: &str) -> Option<Reference<'_>> {
        let variable = value.strip_prefix("@env:").map(Reference::Variable);
        variable.or_else(|| value.strip_prefix("@file:").map(Reference::File))
    }
}

/// Whether a value is a reference, or was meant as one but has typographic quotes or capitals.
fn resembles_reference(value: &str) -> bool {
    let bare = value.trim_start_matches(['“', '”', '„', '‘', '’', ' ']);
    bare.starts_with('@') && Reference::parse(&bare.to_ascii_lowercase()).is_some()
}

/// An attribute that may hold a secret.
#[derive(Clone, Copy)]
struct Slot<'d> {
    element: Element<'d>,
    attribute: &'static str,
    value: &'d str,
}

fn slots(object: Object<'_>) -> impl Iterator<Item = Slot<'_>> {
    object.parts().flat_map(|element| {
        let slot = move |attribute| Some(Slot { element, attribute, value: element.attr(attribute)? });
        FREE_TEXT_ATTRIBUTES.into_iter().filter_map(slot)
    })
}

impl<'d> Slot<'d> {
    fn name(self) -> &'d str {
        self.element.attr("name").unwrap_or(self.element.name())
    }

    fn is_secret(self, secrets: &Secrets) -> bool {
        // A stored value that looks like a reference could not be written literally.
        let is_ambiguous = resembles_reference(self.value);
        self.value != EXTERNAL
            && (secrets.has_secret_value(self.element)
                || is_ambiguous
                || secrets.shown(self.name(), self.value) != self.value)
    }
}

/// The secrets of a configuration with their names. A name does not depend on a position, so that a deletion cannot make it
/// stand for the secret next to it.
fn named_secrets(doc: &Document) -> Vec<(String, Slot<'_>)> {
    let secrets = Secrets::of(doc);
    let mut found = Vec::new();
    let mut uses: HashMap<String, usize> = HashMap::new();
    for object in objects(doc) {
        for slot in slots(object).filter(|slot| slot.is_secret(&secrets)) {
            let name = format!("{PREFIX}{}_{}", object.name(), slot.name()).to_ascii_uppercase();
            let name = name.replace(|letter: char| !letter.is_ascii_alphanumeric(), "_");
            *uses.entry(name.clone()).or_default() += 1;
            found.push((name, slot));
        }
    }

    for (name, slot) in found.iter_mut().filter(|(name, _)| uses[name] > 1) {
        let place = format!("{}/@{}", doc.xpath_of(slot.element.id()), slot.attribute);
        *name = format!("{name}_{:.8}", xml::md5_hex(place.as_bytes()).to_ascii_uppercase());
    }
    found
}

/// A statement that is commented out may still have its password.
fn hide_in_comments(doc: &mut Document) {
    let mut comments = Vec::new();
    for element in doc.root_element().descendants() {
        let children = std::iter::successors(doc.first_child(element.id()), |child| doc.next_sibling(*child));
        comments.extend(children.filter(|child| doc.kind(*child) == NodeKind::Comment));
    }

    for comment in comments {
        let text = base::hide_embedded_secrets(doc.text(comment), base::HIDDEN_VALUE).into_owned();
        doc.set_text(comment, &text);
    }
}

/// Replaces each secret with a reference, and returns the names and values.
pub(super) fn replace_secrets(doc: &mut Document, directory: Option<&str>) -> Vec<(String, String)> {
    hide_in_comments(doc);
    let original = doc.clone();
    let mut values = Vec::new();
    for (name, slot) in named_secrets(&original) {
        let reference = match directory {
            Some(directory) => format!("@file:{directory}/{name}"),
            None => format!("@env:{name}"),
        };
        doc.set_attr(slot.element.id(), slot.attribute, &reference);
        values.push((name, slot.value.to_string()));
    }
    values
}

/// Refuses a reference from an export, which would otherwise overwrite the password that it stands for.
pub(crate) fn refuse_unresolved(definition: &Definition) -> Result<(), Error> {
    for slot in slots(definition.object()).filter(|slot| slot.value.contains(PREFIX)) {
        if let Some(start) = ["@env:", "@file:"].iter().find_map(|kind| slot.value.find(kind)) {
            let reason = if start == 0 {
                "only 'relevo apply' reads references"
            } else {
                "a reference must be the whole value"
            };
            return Err(Error::Secret { reference: slot.value[start..].into(), reason: reason.into() });
        }
    }
    Ok(())
}

/// Properties and defaults get the id of their set only when they are stored.
fn owner(object: Object<'_>) -> &str {
    object.kind.default_set().unwrap_or(object.name())
}

pub(super) struct Resolver<'a> {
    lookup: Lookup<'a>,
    stored: HashMap<String, Slot<'a>>,
    /// The names of the parameters that were given by reference, and so are secret.
    referred: HashSet<String>,
    /// The owner, name and value of each of them.
    given: HashSet<[String; 3]>,
    unset: BTreeSet<String>,
}

impl<'a> Resolver<'a> {
    pub fn new(doc: &'a Document, lookup: Lookup<'a>) -> Resolver<'a> {
        let stored = named_secrets(doc).into_iter().collect();
        Resolver { lookup, stored, referred: HashSet::new(), given: HashSet::new(), unset: BTreeSet::new() }
    }

    pub fn resolve(&mut self, definition: &mut Definition) -> Result<(), Error> {
        hide_in_comments(&mut definition.xml);

        let mut values: Vec<(NodeId, &str, String)> = Vec::new();
        for slot in slots(definition.object()).filter(|slot| resembles_reference(slot.value)) {
            let value = Reference::parse(slot.value)
                .ok_or_else(|| "write @env:NAME or @file:PATH, with plain quotes or none".to_string())
                .and_then(|reference| self.value(reference))
                .map_err(|reason| Error::Secret { reference: slot.value.into(), reason })?;
            self.referred.insert(slot.name().into());
            self.given.insert([owner(definition.object()), slot.name(), &value].map(str::to_string));
            values.push((slot.element.id(), slot.attribute, value));
        }

        for (element, attribute, value) in values {
            definition.xml.set_attr(element, attribute, &value);
        }
        Ok(())
    }

    /// Marks the values that were given by reference, so that no export prints them.
    pub fn mark(&self, doc: &mut Document) -> Result<(), Error> {
        let secrets = Secrets::of(doc);
        let mut ids = HashSet::new();
        for object in objects(doc) {
            let is_given = |slot: &Slot<'_>| {
                self.given.contains(&[owner(object), slot.name(), slot.value].map(str::to_string))
            };
            for slot in
                slots(object).filter(is_given).filter(|it| !it.is_secret(&secrets) && it.value != EXTERNAL)
            {
                let id = slot.element.attr("id").ok_or_else(|| Error::Secret {
                    reference: format!("a reference for {} of {}", slot.attribute, object.name()),
                    reason: "an export could not tell that the value is secret".into(),
                })?;
                ids.insert(id.to_string());
            }
        }

        for element in elements(doc).map(Element::id).collect::<Vec<_>>() {
            for name in ["id", "id-ref", "reference"] {
                if let Some(id) = doc.attr(element, name).and_then(|id| ids.get(id)) {
                    doc.set_attr(element, name, &format!("{id}{MARK}"));
                }
            }
        }
        Ok(())
    }

    fn value(&mut self, reference: Reference<'_>) -> Result<String, String> {
        let (Reference::Variable(name) | Reference::File(name)) = reference;
        match (self.lookup)(reference)? {
            Some(value) if value.is_empty() => Err("it is empty".into()),
            Some(value) if value.contains(|it: char| it < ' ' && !"\t\r\n".contains(it)) => {
                Err("it contains a control character".into())
            }
            Some(value) if self.has_stray_line_break(&value) => Err("it has an extra line break".into()),
            Some(value) => Ok(value),
            None => {
                let stored =
                    self.stored.get(name).ok_or("it is not set, and the cluster has no such secret")?;
                self.unset.insert(name.into());
                Ok(stored.value.into())
            }
        }
    }

    /// The plan hides secrets, so a blank line after a password would go unnoticed until a fence device fails.
    fn has_stray_line_break(&self, value: &str) -> bool {
        const BREAKS: [char; 2] = ['\r', '\n'];
        let is_stored = || self.stored.values().any(|slot| slot.value == value);
        value.contains(BREAKS) && !value.trim().contains(BREAKS) && !is_stored()
    }

    /// A copy of a configuration that may be shown.
    pub fn masked(&self, doc: &Document, secrets: &Secrets) -> Document {
        let mut masked = doc.clone();
        hide_in_comments(&mut masked);
        for slot in objects(doc).into_iter().flat_map(slots) {
            if slot.is_secret(secrets) || self.referred.contains(slot.name()) {
                masked.set_attr(slot.element.id(), slot.attribute, base::HIDDEN_VALUE);
            }
        }
        masked
    }

    pub fn into_unset(self) -> BTreeSet<String> {
        self.unset
    }
}
