//! Imports the event logs of releases 0.1.0 and 0.2.0, which derived their incidents from the log instead of storing them.

mod finder;

use std::collections::BTreeMap;

use super::table::{Claim, Delivery, ROWS_MAX, Row, Subject, Table};
use super::{Incident, Severity};
use crate::history::Replayed;
use crate::notification::Attempt;
use crate::{Entry, Event};

/// The incidents that those releases show for these entries, with the same ids and with what has been sent about them.
/// `is_running` tells whether the cluster runs on this node.
#[must_use]
pub fn import(entries: &[Entry], is_running: bool) -> Table {
    let mut rows = rows(entries, is_running);
    rows.drain(..rows.len().saturating_sub(ROWS_MAX));
    Table { rows, attempts: attempts(entries), ..Table::default() }
}

fn rows(entries: &[Entry], is_running: bool) -> Vec<Row> {
    let mut attempts: BTreeMap<&str, Vec<&Attempt>> = BTreeMap::new();
    for entry in entries {
        if let Event::Notified(attempt) = &entry.event {
            for id in std::iter::once(&attempt.incident).chain(&attempt.merged) {
                attempts.entry(id).or_default().push(attempt);
            }
        }
    }

    let mut rows = Vec::new();
    for incident in finder::find(&Replayed::new(entries, None, is_running)) {
        let mut row = Row { is_converted: true, claims: claims(&incident), ..Row::new(incident) };
        for attempt in attempts.remove(&*row.incident.id).unwrap_or_default() {
            let delivery: &mut Delivery = row.deliveries.entry(attempt.target.clone()).or_default();
            delivery.record(attempt);
            if attempt.incident == row.incident.id {
                row.entry_ids.insert(attempt.incident.clone());
            } else if !row.incident.is_open() {
                // The recipient knows it under another id, and needs no end under this one.
                delivery.sent = Some(Severity::Info);
            }
        }

        // The end of an alert that is open at a recipient must be confirmed by the health.
        let is_awaited = row.deliveries.values().any(|it| it.sent > Some(Severity::Info));
        if is_running && is_awaited && row.incident.state == super::State::Unobserved {
            row.incident.state = super::State::Open;
        }
        if !row.incident.is_open() {
            row.claims.clear();
            row.deliveries.retain(|_, it| it.sent.is_some());
        }
        rows.push(row);
    }
    rows
}

/// The latest attempt to notify each target, with its time.
fn attempts(entries: &[Entry]) -> BTreeMap<String, (i64, Attempt)> {
    let mut latest = BTreeMap::new();
    for entry in entries {
        if let Event::Notified(attempt) = &entry.event {
            latest.insert(attempt.target.clone(), (entry.at_ms, attempt.clone()));
        }
    }
    latest
}

fn claims(incident: &Incident) -> Vec<Claim> {
    let mut claims: Vec<Claim> = incident.problems.iter().map(Claim::of).collect();
    for outage in incident.outages.iter().filter(|it| it.to_node.is_none()) {
        claims.push(Claim::new(Subject::Resource(outage.resource.clone()), Severity::Critical));
    }
    for node in &incident.absent_nodes {
        claims.push(Claim::new(Subject::Node(node.clone()), Severity::Warning));
    }

    claims.sort();
    claims.dedup();
    claims
}
