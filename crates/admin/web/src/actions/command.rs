//! The command that is equivalent to an action, which is shown to the user and logged.

use std::collections::BTreeSet;

use super::{Action, Field, PARAMETER_PREFIX};
use crate::Form;

/// A part of a command.
#[derive(Debug)]
pub(crate) enum Argument {
    /// Words that are separated by spaces.
    Fixed(&'static str),
    Required(&'static Field),
    /// Omitted if the field is empty.
    Optional(&'static Field),
    /// One word for each item of the field, which needs at least one.
    List(&'static Field),
    /// `NAME=VALUE` with a fixed name.
    Named(&'static str, &'static Field),
    /// The same, omitted if the field is empty.
    NamedOptional(&'static str, &'static Field),
    /// An option without a value, for a check box.
    Flag(&'static str, &'static Field),
    /// `NAME=VALUE` from two required fields.
    Pair(&'static Field, &'static Field),
    /// The same with a value that may be empty, which removes the name.
    Setting(&'static Field, &'static Field),
    /// `NAME=VALUE` for each parameter that the form changes.
    Parameters(ParametersOf),
    /// Omitted together unless all their fields have values.
    IfFilled(&'static [Argument]),
}

/// The owner of the parameters that a form asks for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ParametersOf {
    NewResource,
    Resource,
    NewDevice,
    Device,
    NewOperation,
    Operation,
    Constraint,
}

/// A field as one action uses it.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Slot {
    pub field: &'static Field,
    pub is_required: bool,
    pub is_flag: bool,
}

impl Argument {
    pub(super) fn slots(&self) -> Vec<Slot> {
        let required = |field| Slot { field, is_required: true, is_flag: false };
        let optional = |field| Slot { field, is_required: false, is_flag: false };
        match *self {
            Self::Fixed(_) | Self::Parameters(_) => Vec::new(),
            Self::Required(field) | Self::List(field) | Self::Named(_, field) => vec![required(field)],
            Self::Optional(field) | Self::NamedOptional(_, field) => vec![optional(field)],
            Self::Flag(_, field) => vec![Slot { is_flag: true, ..optional(field) }],
            Self::Pair(name, value) => vec![required(name), required(value)],
            Self::Setting(name, value) => vec![required(name), optional(value)],
            Self::IfFilled(parts) => {
                parts.iter().flat_map(Self::slots).map(|it| optional(it.field)).collect()
            }
        }
    }

    fn words(&self, form: &Form) -> Result<Vec<Word>, Gap> {
        if let Some(empty) = self.slots().iter().find(|slot| slot.is_required && !form.has(slot.field.name)) {
            return Err(Gap::Missing(empty.field));
        }

        let word = |prefix: &str, field: &Field| Word {
            text: format!("{prefix}{}", form.text(field.name)),
            mask: field.mask.map(|mask| format!("{prefix}{mask}")),
        };
        Ok(match *self {
            Self::Optional(field) | Self::NamedOptional(_, field) | Self::Flag(_, field)
                if !form.has(field.name) =>
            {
                Vec::new()
            }
            Self::Fixed(text) | Self::Flag(text, _) => text.split(' ').map(Word::plain).collect(),
            Self::Required(field) | Self::Optional(field) => vec![word("", field)],
            Self::List(field) if form.list(field.name).is_empty() => return Err(Gap::Missing(field)),
            Self::List(field) => form.list(field.name).into_iter().map(Word::plain).collect(),
            Self::Named(name, field) | Self::NamedOptional(name, field) => {
                vec![word(&format!("{name}="), field)]
            }
            Self::Pair(name, value) | Self::Setting(name, value) => {
                vec![word(&format!("{}=", form.text(name.name)), value)]
            }
            Self::Parameters(owner) => {
                let changed = form.starting(PARAMETER_PREFIX);
                let words: Vec<_> =
                    changed.map(|(name, value)| Word::plain(format!("{name}={value}"))).collect();
                if words.is_empty() && !owner.is_new() {
                    return Err(Gap::Unchanged);
                }
                words
            }
            Self::IfFilled(parts) => words_of(parts, form).unwrap_or_default(),
        })
    }
}

fn words_of(arguments: &[Argument], form: &Form) -> Result<Vec<Word>, Gap> {
    let mut words = Vec::new();
    for argument in arguments {
        words.extend(argument.words(form)?);
    }
    Ok(words)
}

impl ParametersOf {
    fn is_new(self) -> bool {
        matches!(self, Self::NewResource | Self::NewDevice | Self::NewOperation)
    }
}

/// Why a form is not ready.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Gap {
    /// A required field is empty.
    Missing(&'static Field),
    /// No value has changed.
    Unchanged,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Word {
    text: String,
    /// What is shown instead, if its field is a secret.
    mask: Option<String>,
}

impl Word {
    fn plain(text: impl Into<String>) -> Word {
        Word { text: text.into(), mask: None }
    }
}

/// A command with its values. Two commands that differ only in a secret are not equal.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Command {
    words: Vec<Word>,
    /// The parameters that the agent marks as private.
    pub private: BTreeSet<String>,
    /// See [`Action::whole_command`].
    pub(crate) line: Option<String>,
}

impl Command {
    /// The command as it would be typed, with secrets masked. Empty for a simulation.
    pub fn text(&self) -> String {
        if let Some(line) = &self.line {
            return line.clone();
        }
        self.words.iter().map(|word| self.shown(word)).collect::<Vec<_>>().join(" ")
    }

    fn shown(&self, word: &Word) -> String {
        if let Some(mask) = &word.mask {
            return mask.clone();
        }
        if let Some((name, value)) = word.text.split_once('=')
            && (base::is_secret_name(name) || self.private.contains(name))
            && !value.is_empty()
        {
            return format!("{name}={}", base::HIDDEN_VALUE);
        }
        base::shell::word(&base::shown_argument(&word.text))
    }
}

impl Action {
    /// The equivalent command.
    ///
    /// # Errors
    /// See [`Gap`].
    pub fn command(&self, form: &Form) -> Result<Command, Gap> {
        let mut words = words_of(self.arguments, form)?;
        if !self.is_simulation() {
            words.extend(Override::given(form).into_iter().map(|one| Word::plain(one.option())));
        }
        Ok(Command { words, ..Command::default() })
    }
}

/// A way to override a refusal.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Override {
    Force,
    SkipOffline,
}

impl Override {
    /// The option of pcs, which is also its value in a form.
    pub fn option(self) -> &'static str {
        match self {
            Override::Force => "--force",
            Override::SkipOffline => "--skip-offline",
        }
    }

    /// The overrides that the user has accepted. Scripts send `force=1`.
    pub fn given(form: &Form) -> Vec<Override> {
        let words =
            || form.text("force").split_whitespace().map(|word| if word == "1" { "--force" } else { word });
        [Override::Force, Override::SkipOffline]
            .into_iter()
            .filter(|one| words().any(|word| word == one.option()))
            .collect()
    }
}
