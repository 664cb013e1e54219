//! What a form has shown to the user. The form returns it with "Apply", so that an action is never run on an outdated preview.

use std::fmt;

use super::{Panel, Stage};
use crate::actions::Command;
use crate::{Form, Language};

/// The hidden field that holds the receipt.
pub(super) const FIELD: &str = "previewed";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Receipt {
    /// A hash of what the user has chosen.
    request: String,
    /// A hash of the effects and warnings.
    outcome: String,
    /// The field `force` as it was for the preview. The user may have set it since.
    pub force: String,
}

/// Why "Apply" has shown a new preview instead of running the action.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Outdated {
    /// The configuration of the action's object has changed.
    Object { by: String },
    /// The user has changed a field since the preview.
    Request,
    /// The action would have other effects or warnings now.
    Outcome,
}

fn hash(parts: &[&str]) -> String {
    xml::md5_hex(format!("{parts:?}").as_bytes())
}

impl Receipt {
    /// The receipt of a previewed form. `reports` identify the warnings and errors of its preview.
    pub fn of(panel: &Panel, command: Option<Command>, reports: &[String], language: Language) -> Receipt {
        // An action that logs in is applied as soon as it has been filled in.
        let command = command.filter(|_| !panel.action.logs_in());
        let is_ready = command.is_some() && matches!(panel.stage, Stage::Ready { .. });

        let mut lines: Vec<&str> = panel.caution.iter().chain(reports).map(String::as_str).collect();
        if let Stage::Ready { command, effects } = &panel.stage
            && is_ready
        {
            lines.push(command);
            lines.extend(effects.iter().flatten().map(|effect| effect.gist()));
        }
        if let Some(plan) = &panel.plan {
            lines.extend(plan.notes.iter().chain(&plan.steps).map(String::as_str));
        }
        lines.sort_unstable();

        // The whole line also has settings that come from the cluster.
        let entered = command.map(|mut command| {
            command.line = None;
            command.text()
        });
        Receipt {
            request: hash(&[language.say("en", "es"), &entered.unwrap_or_default()]),
            outcome: hash(&lines),
            force: panel.form.text("force").into(),
        }
    }

    /// The receipt that a form returns; `None` if it has none, as in release 0.4.0. A damaged one equals no other.
    pub fn posted(form: &Form) -> Option<Receipt> {
        let text = form.optional(FIELD)?;
        let mut parts = text.splitn(3, ':').map(str::to_string);
        let mut next = || parts.next().unwrap_or_default();
        Some(Receipt { request: next(), outcome: next(), force: next() })
    }

    /// Whether the user has made the same choices, so that any other difference comes from the cluster.
    pub fn has_same_request(&self, other: &Receipt) -> bool {
        self.request == other.request
    }
}

impl fmt::Display for Receipt {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}:{}", self.request, self.outcome, self.force)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Effect;
    use crate::actions::resources::MOVE;

    fn receipt(fields: &str, effects: &[Effect]) -> Receipt {
        let mut panel = Panel::new(&MOVE, Form::parse(fields), Vec::new());
        let command = panel.command(None).unwrap();
        panel.stage = Stage::Ready { command: command.text(), effects: Some(effects.to_vec()) };
        Receipt::of(&panel, Some(command), &[], Language::English)
    }

    #[test]
    fn other_effects_are_told_apart_from_other_choices() {
        let moves = |text: &str| [Effect::new(text.into(), false)];
        let shown = receipt("resource=ip", &moves("ip moves from n1 to n2."));

        let reversed = receipt("resource=ip", &moves("ip moves from n2 to n1."));
        assert!(shown != reversed && shown.has_same_request(&reversed));
        assert!(!shown.has_same_request(&receipt("resource=ip&node=n2", &moves("ip moves from n1 to n2."))));
    }

    #[test]
    fn the_output_of_a_check_is_not_compared() {
        let failure = |gist: &str, output: &str| {
            let effect = Effect { gist: Some(gist.into()), ..Effect::new(format!("{gist}: {output}"), true) };
            receipt("resource=ip", &[effect])
        };
        assert_eq!(failure("fails on n1", "after 1 ms"), failure("fails on n1", "after 2 ms"));
        assert_ne!(failure("fails on n1", "after 1 ms"), failure("fails on n2", "after 1 ms"));
    }

    #[test]
    fn a_receipt_returns_with_its_form() {
        let shown = receipt("resource=ip&force=--force+--skip-offline", &[]);
        let mut form = Form::default();
        assert_eq!(Receipt::posted(&form), None);

        form.set(FIELD, &shown.to_string());
        assert_eq!(Receipt::posted(&form), Some(shown));
    }
}
