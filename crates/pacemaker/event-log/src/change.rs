//! One configuration change of the event log, and its stored form.

use std::fmt;

/// A configuration change. It is stored as the text of [`Change::to_stored`], which must not change; `Display` gives the text
/// for users.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Change {
    /// An element was created, removed or moved.
    Element { element: ChangedElement, action: ChangeAction },
    /// XML attributes of an element were changed; `attributes` lists them as `name=value`.
    Modified { element: ChangedElement, attributes: String },
    /// A name-value pair was set, or removed if it has no value. Cluster-wide pairs have no owner.
    Pair { owner: Option<String>, name: String, value: Option<String> },
    /// This many further changes are not listed.
    More(usize),
    /// A stored text of an unknown form.
    Other(String),
}

/// An element of the configuration.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ChangedElement {
    /// The XML element name.
    pub name: String,
    pub id: Option<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ChangeAction {
    Created,
    Removed,
    Moved,
}

impl ChangeAction {
    const ALL: [ChangeAction; 3] = [Self::Created, Self::Removed, Self::Moved];

    fn word(self) -> &'static str {
        match self {
            Self::Created => "created",
            Self::Removed => "removed",
            Self::Moved => "moved",
        }
    }
}

impl ChangedElement {
    fn read(text: &str) -> ChangedElement {
        let (name, id) = text.split_once(' ').map_or((text, None), |(name, id)| (name, Some(id)));
        ChangedElement { name: name.to_string(), id: id.map(str::to_string) }
    }

    /// The usual term for this kind of element.
    #[must_use]
    pub fn term(&self) -> &str {
        match self.name.as_str() {
            "primitive" => "resource",
            "master" => "clone",
            "op" => "operation",
            "rsc_location" => "location constraint",
            "rsc_colocation" => "colocation constraint",
            "rsc_order" => "order constraint",
            "rsc_ticket" => "ticket constraint",
            "instance_attributes" => "attribute set",
            "meta_attributes" => "meta-attribute set",
            "fencing-level" => "fencing level",
            other => other,
        }
    }
}

impl Change {
    /// Reads the stored form. It cannot tell a removed cluster-wide pair from a removed element without an id, and reads both
    /// as a pair.
    #[must_use]
    pub fn from_stored(text: &str) -> Change {
        let more = text.strip_prefix("and ").and_then(|rest| rest.strip_suffix(" more")?.parse().ok());
        if let Some(count) = more {
            return Change::More(count);
        }
        let (owner, rest) = match text.split_once(": ") {
            Some((head, attributes)) if !head.contains('=') && head.contains(' ') => {
                return Change::Modified {
                    element: ChangedElement::read(head),
                    attributes: attributes.into(),
                };
            }
            Some((head, rest)) if !head.contains('=') => (Some(head.to_string()), rest),
            _ => (None, text),
        };
        if let Some((name, value)) = rest.split_once('=') {
            return Change::Pair { owner, name: name.into(), value: Some(value.into()) };
        }
        let action = rest.rsplit_once(' ').and_then(|(subject, word)| {
            Some((subject, ChangeAction::ALL.into_iter().find(|action| action.word() == word)?))
        });
        match action {
            Some((name, ChangeAction::Removed)) if owner.is_some() || !name.contains(' ') => {
                Change::Pair { owner, name: name.into(), value: None }
            }
            Some((subject, action)) if owner.is_none() => {
                Change::Element { element: ChangedElement::read(subject), action }
            }
            _ => Change::Other(text.to_string()),
        }
    }

    #[must_use]
    pub fn to_stored(&self) -> String {
        self.text(|element| &element.name)
    }

    fn text(&self, kind: fn(&ChangedElement) -> &str) -> String {
        let subject = |element: &ChangedElement| match &element.id {
            Some(id) => format!("{} {id}", kind(element)),
            None => kind(element).to_string(),
        };
        match self {
            Change::Element { element, action } => format!("{} {}", subject(element), action.word()),
            Change::Modified { element, attributes } => format!("{}: {attributes}", subject(element)),
            Change::Pair { owner, name, value } => {
                let owner = owner.as_ref().map(|owner| format!("{owner}: ")).unwrap_or_default();
                match value {
                    Some(value) => format!("{owner}{name}={value}"),
                    None => format!("{owner}{name} removed"),
                }
            }
            Change::More(count) => format!("and {count} more"),
            Change::Other(text) => text.clone(),
        }
    }
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text(ChangedElement::term))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_changes_are_read_without_loss() {
        for (stored, shown) in [
            ("primitive web removed", "resource web removed"),
            ("rsc_order o1 created", "order constraint o1 created"),
            ("primitive db: class=lsb type removed", "resource db: class=lsb type removed"),
            ("tags created", "tags created"),
            ("vip: ip removed", "vip: ip removed"),
            ("primitive removed", "primitive removed"),
            ("note=primitive a: b created", "note=primitive a: b created"),
            ("vip: note=a: b=c", "vip: note=a: b=c"),
            ("and 30 more", "and 30 more"),
            ("something else", "something else"),
        ] {
            let change = Change::from_stored(stored);
            assert_eq!([change.to_stored(), change.to_string()], [stored, shown]);
        }
        let pair =
            Change::Pair { owner: Some("vip".into()), name: "note".into(), value: Some("a: b=c".into()) };
        assert_eq!(Change::from_stored("vip: note=a: b=c"), pair);
    }
}
