//! `pcs alert config`: alerts as text, as JSON, and as commands.

use admin::alert;
use admin::export::{self, sets, word};
use cib_model::nvset;
use xml::{Document, Element};

use crate::context::Context;
use crate::format::Format;
use crate::report::{Failure, Outcome};

pub(super) fn config(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if !words.is_empty() {
        return Err(Failure::USAGE);
    }
    let format = Format::of(context)?;
    let doc = context.load()?;
    let shown = match format {
        Format::Text if context.is_v011() => super::text_v011::alerts(&doc).join("\n"),
        Format::Text => lines(&doc).join("\n"),
        Format::Json => export::json_indented(&alert::config(&doc)),
        Format::Cmd => export::commands(&alert::all(&doc).flat_map(commands).collect::<Vec<_>>()),
    };
    if !shown.is_empty() {
        context.output(shown);
    }
    Ok(())
}

fn sets(owner: Element<'_>) -> Vec<String> {
    let mut lines = sets::first_lines(owner, "instance_attributes", "Attributes", None);
    lines.extend(sets::first_lines(owner, "meta_attributes", "Meta Attributes", None));
    lines
}

fn description(owner: Element<'_>) -> Option<String> {
    owner.attr("description").filter(|text| !text.is_empty()).map(|text| format!("Description: {text}"))
}

fn below(depth: usize, lines: impl IntoIterator<Item = String>) -> impl Iterator<Item = String> {
    lines.into_iter().map(move |line| format!("{}{line}", "  ".repeat(depth)))
}

/// All alerts with their recipients.
pub(super) fn lines(doc: &Document) -> Vec<String> {
    let mut lines = Vec::new();
    for alert in alert::all(doc) {
        lines.push(format!("Alert: {}", alert.attr("id").unwrap_or_default()));
        lines.extend(below(1, description(alert)));
        lines.push(format!("  Path: {}", alert.attr("path").unwrap_or_default()));
        for (at, recipient) in alert.children_named("recipient").enumerate() {
            lines.extend((at == 0).then(|| "  Recipients:".to_string()));
            lines.push(format!("    Recipient: {}", recipient.attr("id").unwrap_or_default()));
            lines.extend(below(3, description(recipient)));
            lines.push(format!("      Value: {}", recipient.attr("value").unwrap_or_default()));
            lines.extend(below(3, sets(recipient)));
        }
        lines.extend(below(1, alert.child("select").into_iter().flat_map(select)));
        lines.extend(below(1, sets(alert)));
    }
    lines
}

const SELECTED: [(&str, &str); 4] = [
    ("select_nodes", "nodes"),
    ("select_fencing", "fencing"),
    ("select_resources", "resources"),
    ("select_attributes", "attributes"),
];

/// The events that an alert receives.
fn select(select: Element<'_>) -> Vec<String> {
    let mut lines = vec!["Receives:".to_string()];
    for (element, name) in SELECTED {
        let Some(found) = select.child(element) else { continue };
        let mut names: Vec<String> = found
            .children_named("attribute")
            .filter_map(|a| a.attr("name"))
            .map(|name| format!("'{name}'"))
            .collect();
        names.sort();
        let of = if names.is_empty() { String::new() } else { format!(": {}", names.join(", ")) };
        lines.push(format!("  {name}{of}"));
    }
    lines
}

/// The commands that recreate an alert and its recipients.
fn commands(alert: Element<'_>) -> Vec<String> {
    let text = |element: Element<'_>, name: &str| word(element.attr(name).unwrap_or_default());
    let options = |owner: Element<'_>| {
        let mut words = String::new();
        if let Some(description) = owner.attr("description").filter(|text| !text.is_empty()) {
            words.push_str(&format!(" description={}", word(description)));
        }
        for (kind, keyword) in [("instance_attributes", "options"), ("meta_attributes", "meta")] {
            let pairs = owner.child(kind).map(nvset::in_order).unwrap_or_default();
            if !pairs.is_empty() {
                words.push_str(&format!(" {keyword} {}", export::pairs(pairs)));
            }
        }
        words
    };
    let id = text(alert, "id");
    let mut all = vec![format!("pcs -- alert create path={} id={id}{}", text(alert, "path"), options(alert))];
    all.extend(alert.children_named("recipient").map(|recipient| {
        let (value, own) = (text(recipient, "value"), text(recipient, "id"));
        format!("pcs -- alert recipient add {id} value={value} id={own}{}", options(recipient))
    }));
    all
}
