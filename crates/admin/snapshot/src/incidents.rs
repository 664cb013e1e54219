//! Reads the incidents that the daemon has stored, and formats them for the status.

use std::io::{self, ErrorKind};
use std::path::Path;

use base::iso8601::Zone;
use event_log::history::{duration, primitive_id};
use event_log::incident::table::Table;
use event_log::incident::{self, Incident, State, legacy};
use event_log::{Entry, Event, one_line};
use health::Facts;
use health::incidents::{CURRENT_FILE, DIRECTORY, FACTS_FILE, TABLE_FILE};
use serde::de::DeserializeOwned;
use wording::Account;

use crate::{Resource, Snapshot, log_files};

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

/// `None` if the file does not exist.
fn read<T: DeserializeOwned>(directory: &str, name: &str) -> io::Result<Option<T>> {
    match std::fs::read(Path::new(directory).join(name)) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        other => Ok(Some(serde_json::from_slice(&other?)?)),
    }
}

/// What the daemon knows about the health. If it cannot be read, the health is unknown.
pub fn facts() -> Facts {
    read(DIRECTORY, FACTS_FILE).map(Option::unwrap_or_default).unwrap_or_else(|error| {
        let mut facts = Facts::default();
        facts.error = Some(error.to_string());
        facts
    })
}

/// What the daemon of this node says about the present.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Published {
    pub facts: Facts,
    /// The open incidents and the recent ones.
    pub table: Table,
    /// The table is missing, or this user cannot read it.
    pub is_hidden: bool,
}

impl Published {
    pub fn read() -> Published {
        let table = read(DIRECTORY, CURRENT_FILE).ok().flatten();
        Published { facts: facts(), is_hidden: table.is_none(), table: table.unwrap_or_default() }
    }

    /// For a user from whom ACLs may hide a resource.
    pub fn hide(&mut self) {
        self.table = Table::default();
        self.is_hidden = true;
    }

    /// The open incidents, newest first, and up to two recent ones.
    pub fn current(&self, now_ms: i64) -> Vec<Incident> {
        incident::current(self.table.incidents(), now_ms)
    }
}

/// All incidents, oldest first, with their timelines in `entries`. Unless the cluster runs on this node, none is known to be
/// open.
///
/// # Errors
/// If the table is not readable.
pub fn all(entries: &[Entry], is_running: bool) -> io::Result<Vec<Incident>> {
    let mut table = read(DIRECTORY, TABLE_FILE)?;
    if table.is_none() {
        table = read(log_files::DIRECTORY, TABLE_FILE)?;
    }
    // The daemon imports the log at its first start, which may not have happened since the upgrade.
    let mut all = table.unwrap_or_else(|| legacy::import(entries, is_running)).incidents();

    incident::locate(&mut all, entries);
    for incident in all.iter_mut().filter(|it| it.is_open() && !is_running) {
        incident.observer = None;
        incident.end(State::Unobserved, incident.updated_ms);
    }
    Ok(all)
}

/// The current incidents in `pcs status`.
pub fn status_lines(snapshot: &Snapshot) -> Vec<String> {
    if snapshot.are_incidents_unknown {
        return vec!["Incidents: unknown, because they cannot be read".into()];
    }

    let now_ms = now_ms();
    let age = |at_ms: i64| duration(u64::try_from(now_ms.saturating_sub(at_ms)).unwrap_or(0));
    let (open, ended): (Vec<_>, Vec<_>) = snapshot.incidents.iter().partition(|incident| incident.is_open());
    let mut lines = Vec::new();
    for incident in open.iter().take(SHOWN_MAX) {
        lines.push(format!("Open for {}: {}", age(incident.began_ms), Account(incident).headline(now_ms)));
        if let Some(errors) = incident.unresolved_failure().map(|failure| &failure.stderr) {
            let last = &errors[errors.len().saturating_sub(ERROR_LINES_MAX)..];
            lines.extend(last.iter().map(|line| format!("  > {}", one_line(line))));
        }
        lines.extend(Account(incident).next_steps().iter().map(|step| format!("  Next: {}", one_line(step))));
        lines.push(format!("  Details: relevo incidents {}", incident.id));
    }
    if open.len() > SHOWN_MAX {
        lines.push(format!("More open incidents: {} (relevo incidents --open)", open.len() - SHOWN_MAX));
    }
    for incident in ended {
        let (age, headline) = (age(incident.updated_ms), Account(incident).headline(now_ms));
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
