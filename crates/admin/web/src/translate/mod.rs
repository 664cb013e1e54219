//! The Spanish for texts that other crates define. The English text is the value's `Display`.
//!
//! No match in these modules has a catch-all arm, so a new kind of reason does not compile without its
//! translation. Exit reasons of agents and the messages of pcs stay in English.

mod forms;
mod incidents;
mod obstacles;
mod properties;
mod reasons;
mod reports;

use std::fmt::Display;

use base::Text;
use event_log::history::GapReason;
use event_log::incident::FenceCause;
use snapshot::{Finding, Observation};
use status::Remedy;
use status::protection::Verdict;
use wording::{Describe, Summary};

pub use forms::form_wording;
pub(crate) use properties::property;
pub use reports::{WebReport, spanish_report};

use crate::Language;

pub(crate) trait Translate: Display {
    /// The default suits the types that are formatted as a [`Text`].
    fn spanish(&self) -> String {
        format!("{self:#}")
    }

    fn text(&self, language: Language) -> String {
        match language {
            Language::English => self.to_string(),
            Language::Spanish => self.spanish(),
        }
    }
}

impl Translate for Text {}
impl Translate for Summary {}
impl Translate for FenceCause {}
impl Translate for Verdict {}

impl Translate for Observation {
    fn spanish(&self) -> String {
        match self {
            Observation::Scheduler(reason) => reason.spanish(),
            Observation::Finding { summary, cause: Some(cause) } => {
                format!("{summary:#}: {}", cause.spanish())
            }
            other => other.describe().spanish,
        }
    }
}

impl Translate for Finding {
    fn spanish(&self) -> String {
        match &self.cause {
            Some(cause) => format!("{:#}: {}", self.summary, cause.spanish()),
            None => self.summary.spanish(),
        }
    }
}

impl Translate for GapReason {
    fn spanish(&self) -> String {
        let text = match self {
            Self::BeforeLog => "antes de la primera entrada del registro de eventos",
            Self::NotRunning => {
                "el clúster no estaba en ejecución en este nodo y ningún otro nodo aportó los eventos"
            }
            Self::NoQuorum => {
                "este nodo no tenía quórum, por lo que los recursos pudieron ejecutarse en otra partición"
            }
            Self::Partitioned => "este nodo estaba separado de los demás",
        };
        text.into()
    }
}

/// [`Remedy::note`] in the viewer's language.
pub(crate) fn note(language: Language, remedy: &Remedy) -> Option<String> {
    remedy.note().map(|note| note.text(language))
}
