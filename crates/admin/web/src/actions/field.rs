//! The definition of a form's field, and the values that a form has for its fields.

use base::{Text, text};
use operations::Pairs;

use super::Label;
use crate::{Form, Running};

/// The prefix of the fields that hold the parameters of an agent, or the options of an operation or constraint.
pub(crate) const PARAMETER_PREFIX: &str = "o_";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Field {
    /// Its name in URLs and forms.
    pub name: &'static str,
    pub(crate) label: Label,
    pub(crate) input: Input,
    /// The initial value.
    pub(crate) preset: &'static str,
    /// An explanation below the control.
    pub(crate) hint: Label,
    /// What a command shows in place of the value, if that is a secret.
    pub(crate) mask: Option<&'static str>,
    /// Whether the user must type the value. A link, which may come from another site, cannot supply it.
    pub(crate) must_be_typed: bool,
}

/// The kind of input control.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Input {
    Text,
    Password,
    Node,
    Resource,
    /// A resource other than the object of the action.
    OtherResource,
    Group,
    /// A member of a group.
    Member,
    /// Text that is asked for only if it has an initial value.
    Proposed,
    Agent,
    /// The name of a cluster property.
    Property,
    /// The value of that property.
    PropertyValue,
    /// Entered on a card of the choice of fencing.
    Card,
    /// Values, each with its English and Spanish label.
    Choice(&'static [(&'static str, &'static str, &'static str)]),
}

impl Field {
    pub(super) const fn new(name: &'static str, label: Label) -> Field {
        Field {
            name,
            label,
            input: Input::Text,
            preset: "",
            hint: ("", ""),
            mask: None,
            must_be_typed: false,
        }
    }

    /// Its label in quotation marks, for a sentence that refers to it.
    pub(crate) fn quoted(&self) -> Text {
        let (english, spanish) = self.label;
        text!("\"{english}\"", "«{spanish}»")
    }

    pub(super) const fn input(self, input: Input) -> Field {
        Field { input, ..self }
    }

    pub(super) const fn preset(self, preset: &'static str) -> Field {
        Field { preset, ..self }
    }

    pub(super) const fn hint(self, english: &'static str, spanish: &'static str) -> Field {
        Field { hint: (english, spanish), ..self }
    }

    pub(super) const fn masked(self, mask: &'static str) -> Field {
        Field { mask: Some(mask), ..self }
    }

    /// For a confirmation, or a program that the preview runs.
    pub(super) const fn typed(self) -> Field {
        Field { must_be_typed: true, ..self }
    }
}

/// A form as the definition of its action reads it.
pub(crate) struct Values<'a> {
    form: &'a Form,
    /// The present values of the parameters that the form edits.
    current: &'a [(String, String)],
    /// `None` unless the cluster is running on this node.
    pub(super) running: Option<&'a Running>,
}

impl<'a> Values<'a> {
    pub(crate) fn new(form: &'a Form, current: &'a [(String, String)], running: Option<&'a Running>) -> Self {
        Values { form, current, running }
    }

    pub(super) fn text(&self, field: &Field) -> String {
        self.form.text(field.name).to_string()
    }

    pub(super) fn optional(&self, field: &Field) -> Option<String> {
        self.form.optional(field.name)
    }

    pub(super) fn has(&self, field: &Field) -> bool {
        self.form.has(field.name)
    }

    pub(super) fn list(&self, field: &Field) -> Vec<String> {
        self.form.list(field.name)
    }

    /// One pair, whose name and value are those of these fields.
    pub(super) fn pairs(&self, name: &Field, value: &Field) -> Pairs {
        vec![(self.text(name), self.text(value))]
    }

    /// One pair, with the field's own name and its value.
    pub(super) fn option(&self, field: &Field) -> Pairs {
        vec![(field.name.to_string(), self.text(field))]
    }

    /// The parameters that the form sets. A placeholder inside an edited value stands for the secret that is there now.
    pub(crate) fn parameters(&self) -> Pairs {
        let stored = |(name, value): (&str, &str)| {
            let own = self.current.iter().find(|(own, _)| own == name).map_or("", |(_, value)| value);
            let restored = base::restore_embedded_secrets(value, own, base::HIDDEN_VALUE);
            (name.to_string(), restored.unwrap_or_else(|| value.into()))
        };
        self.form.starting(PARAMETER_PREFIX).map(stored).collect()
    }
}
