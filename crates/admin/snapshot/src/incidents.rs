//! Incidents in the status of the cluster.

use base::iso8601::Zone;
use event_log::history::{duration, primitive_id};
use event_log::incident::{self, Incident};
use event_log::{Entry, Event, one_line};

use crate::Resource;

/// The most open incidents that `pcs status` shows, and the lines of an agent's errors for each.
const SHOWN_MAX: usize = 5;
const ERROR_LINES_MAX: usize = 3;

pub fn now_ms() -> i64 {
    i64::try_from(sys::clock::realtime_ns() / 1_000_000).unwrap_or(i64::MAX)
}

/// A Unix time in ms as local time with its zone, because a report may be read anywhere.
pub fn zoned_time(at_ms: i64) -> String {
    let text = Zone::Local(sys::clock::utc_offset_s).time(at_ms.div_euclid(1_000)).zoned_text();
    match text.split_at_checked("YYYY-MM-DD HH:MM:SS".len()) {
        Some((clock, zone)) => format!("{clock}.{:03}{zone}", at_ms.rem_euclid(1_000)),
        None => text,
    }
}

/// The open incidents of a running cluster, and a recent one.
pub fn current(entries: &[Entry], now_ms: i64) -> Vec<Incident> {
    incident::current(incident::find(entries, true), now_ms)
}

/// The lines for those incidents in `pcs status`.
pub fn status_lines(incidents: &[Incident], now_ms: i64) -> Vec<String> {
    let age = |at_ms: i64| duration(u64::try_from(now_ms.saturating_sub(at_ms)).unwrap_or(0));
    let (open, ended): (Vec<_>, Vec<_>) = incidents.iter().partition(|incident| incident.is_open());
    let mut lines = Vec::new();
    for incident in open.iter().take(SHOWN_MAX) {
        lines.push(format!("Open for {}: {}", age(incident.began_ms), incident.headline(now_ms)));
        if let Some(errors) = incident.unresolved_failure().map(|failure| &failure.stderr) {
            let last = &errors[errors.len().saturating_sub(ERROR_LINES_MAX)..];
            lines.extend(last.iter().map(|line| format!("  > {}", one_line(line))));
        }
        lines.extend(incident.next_steps().first().map(|step| format!("  Next: {}", one_line(step))));
        lines.push(format!("  Details: relevo incidents {}", incident.id));
    }
    if open.len() > SHOWN_MAX {
        lines.push(format!("More open incidents: {} (relevo incidents --open)", open.len() - SHOWN_MAX));
    }
    for incident in ended {
        let (age, headline) = (age(incident.updated_ms), incident.headline(now_ms));
        lines.push(format!("{age} ago: {headline} (relevo incidents {})", incident.id));
    }
    lines
}

/// Gives each failed operation the errors that its agent wrote.
pub(crate) fn add_agent_errors(resources: &mut [Resource], entries: &[Entry]) {
    for own in resources {
        add_agent_errors(&mut own.members, entries);
        for failure in &mut own.failures {
            let is_meant = |entry: &&Entry| {
                matches!(&entry.event, Event::Operation { resource, operation, node, failure: Some(_), .. }
                    if primitive_id(resource) == own.id && *node == failure.node
                        && (*operation == failure.operation || (operation == "probe" && failure.operation == "monitor")))
            };
            let Some(failed) = entries.iter().rfind(is_meant) else { continue };
            for entry in entries.iter().filter(|entry| entry.id == failed.id) {
                if let Event::AgentOutput { lines, .. } = &entry.event {
                    failure.stderr.clone_from(lines);
                }
            }
        }
    }
}
