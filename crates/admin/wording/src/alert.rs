//! The subject and the text of a message.

use std::collections::BTreeSet;

use event_log::diagnosis::Block;
use event_log::incident::{Incident, Severity};
use event_log::notification::Due;

use crate::incident::present_outage;
use crate::{Account, Describe, NAMED_MAX, block};

const LINE_BYTES_MAX: usize = 500;
/// The most blocks of the status that a message has.
const BLOCKS_MAX: usize = 8;
/// For how long after the end of an incident its locations pass for the present ones.
const PRESENT_MS: i64 = 10_000;

/// A critical alert names all that is down, whichever incident it is about.
#[must_use]
pub fn subject(due: &Due, cluster: &str, now_ms: i64) -> String {
    let word = if due.severity > Severity::Info { due.severity.name() } else { "resolved" };
    let label = format!("{} {cluster}", word.to_uppercase());
    let incident = Account(&due.row.incident);
    match due.severity {
        Severity::Critical => {
            let outage = present_outage(&due.status.unserved).map(|it| it.english);
            match outage {
                Some(outage) if has_competing_causes(due) => incident.bare_subject(&label, &outage),
                _ => incident.subject(&label, outage.as_deref(), now_ms),
            }
        }
        Severity::Info if incident.is_open() => incident.all_clear(&label, now_ms),
        _ => incident.subject(&label, None, now_ms),
    }
}

/// Whether a quotation would be only one of several causes. Nothing tells which of them has taken which service down.
fn has_competing_causes(due: &Due) -> bool {
    let outages = due.status.blocks.iter().filter(|it| it.is_urgent && !it.is_changing);
    let causes = outages.cloned().flat_map(|it| block::complete(it).causes);
    BTreeSet::from_iter(causes.map(|it| it.words)).len() > 1
}

/// A few lines about the incident, or else its `report`, and the status. `time` formats a Unix time in ms.
#[must_use]
pub fn text(due: &Due, report: Option<String>, now_ms: i64, time: &dyn Fn(i64) -> String) -> String {
    let incident = &due.row.incident;
    let blocks = Vec::from_iter(due.status.blocks.iter().cloned().map(block::complete));
    let is_open = due.severity > Severity::Info;
    let is_report = report.is_some();

    let mut text = match report {
        Some(report) => report,
        None if is_open => alert(incident, &blocks) + &whereabouts(incident, now_ms, time),
        None => outcome(incident, now_ms) + &whereabouts(incident, now_ms, time),
    };
    for other in due.incidents().skip(1).take(NAMED_MAX) {
        text += &format!(
            "Also resolved: {}: {}\n",
            other.id,
            shortened(&Account(other).headline(now_ms), LINE_BYTES_MAX)
        );
    }
    if due.merged.len() > NAMED_MAX {
        text += &format!("Also resolved: {} more\n", due.merged.len() - NAMED_MAX);
    }
    if (is_report || !is_open) && !blocks.is_empty() {
        text += &format!("\nThe status now shows:\n\n{}", status_text(&blocks));
    }
    text
}

/// The beginning of a text, with an ellipsis if it is longer.
#[must_use]
pub fn shortened(text: &str, bytes_max: usize) -> String {
    if text.len() <= bytes_max {
        text.into()
    } else {
        format!("{}...", &text[..text.floor_char_boundary(bytes_max)])
    }
}

fn line(label: &str, text: &str) -> String {
    format!("{label}{}\n", shortened(&event_log::one_line(text), LINE_BYTES_MAX))
}

/// The blocks as the status prints them, each followed by an empty line.
fn status_text(blocks: &[Block]) -> String {
    let mut text = String::new();
    for block in blocks.iter().take(BLOCKS_MAX) {
        text += &line("", &format!("{}.", block.title));
        text.extend(block::lines(block).iter().map(|it| line(it.label, &it.text)));
        text += "\n";
    }
    if blocks.len() > BLOCKS_MAX {
        text += &format!("And {} more: relevo doctor\n\n", blocks.len() - BLOCKS_MAX);
    }
    text
}

/// The status, and what only the incident knows.
fn alert(incident: &Incident, blocks: &[Block]) -> String {
    let mut text = status_text(blocks);
    if let Some(fault) = Account(incident).recent_fault() {
        text += &line("Trigger: ", &fault.english);
        let errors = incident.unresolved_failure().into_iter().flat_map(|it| block::error_lines(&it.stderr));
        text.extend(errors.map(|it| line(it.label, &it.text)));
    }
    text
}

/// How an incident has ended, and its first fault.
fn outcome(incident: &Incident, now_ms: i64) -> String {
    let impact = if incident.is_open() {
        Account(incident).past_outage(now_ms)
    } else {
        Account(incident).brief(now_ms).impact
    };
    let mut text = line("Impact: ", &impact.english);
    text += &line("Cause: ", &Account(incident).first_fault().english);
    text.extend(incident.change.iter().map(|change| line("Preceded by: ", &change.describe().english)));
    text
}

fn whereabouts(incident: &Incident, now_ms: i64, time: &dyn Fn(i64) -> String) -> String {
    let is_late = !incident.is_open() && now_ms.saturating_sub(incident.updated_ms) > PRESENT_MS;
    let label = if is_late { "Location when it ended: " } else { "Location: " };
    line(label, &Account(incident).brief(now_ms).place.english)
        + &line("Detected: ", &time(incident.began_ms))
}
