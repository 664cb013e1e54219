//! The stored table of incidents. Every node has a copy, and copies converge when their rows are merged in any order.
//!
//! The serialised forms are stored on disk and sent between nodes, so a new field needs a default.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::{Incident, Severity};
use crate::health::{Level, Problem, Reason};
use crate::history::OPEN;
use crate::notification::Attempt;

/// The most incidents that are kept. Open ones are never dropped.
pub const ROWS_MAX: usize = 1_000;

/// What a problem is about.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Subject {
    /// The membership of a node.
    Node(String),
    Quorum,
    /// The disks and the health attributes of a node.
    Host(String),
    Resource(String),
    Links,
    Fencing,
}

/// A subject at one severity. An incident is open while the health has a problem for one of its claims.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Claim {
    pub subject: Subject,
    pub severity: Severity,
}

impl Claim {
    #[must_use]
    pub fn new(subject: Subject, severity: Severity) -> Claim {
        Claim { subject, severity }
    }

    #[must_use]
    pub fn of(problem: &Problem) -> Claim {
        let node = || problem.node.clone().unwrap_or_default();
        let subject = match (&problem.reason, &problem.resource) {
            (Reason::FenceDeviceFailed | Reason::Unfenceable, _) => Subject::Fencing,
            (_, Some(id)) => Subject::Resource(id.clone()),
            (Reason::NodeOffline | Reason::NodeUnclean | Reason::PossibleSplit { .. }, _) => {
                Subject::Node(node())
            }
            (Reason::DiskFull { .. } | Reason::NodeUnhealthy, _) => Subject::Host(node()),
            (Reason::LinkDown { .. }, _) => Subject::Links,
            _ => Subject::Quorum,
        };
        Claim::new(
            subject,
            if problem.level > Level::Degraded { Severity::Critical } else { Severity::Warning },
        )
    }
}

/// What one target has been told of one incident. Of two versions, the greater is the later.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(default)]
pub struct Delivery {
    pub successes: u32,
    /// The failed attempts since the last success.
    pub failures: u32,
    /// The severity of the last message that arrived.
    pub sent: Option<Severity>,
    /// The [marks](crate::diagnosis::Block::marks) of the status that the target last received while this was its leading
    /// alert; `None` if the alert has ended.
    #[serde(rename = "advice", skip_serializing_if = "Option::is_none")]
    pub marks: Option<BTreeSet<String>>,
}

impl Delivery {
    pub fn record(&mut self, attempt: &Attempt) {
        if attempt.failure.is_some() {
            self.failures = self.failures.saturating_add(1);
            return;
        }

        // Release 0.1.0 has no severities.
        let implied = if attempt.is_open { Severity::Critical } else { Severity::Info };
        self.sent = Some(attempt.severity.unwrap_or(implied));
        self.successes = self.successes.saturating_add(1);
        self.failures = 0;
    }

    /// Notes the status in a message that has arrived.
    pub fn record_marks(&mut self, marks: &BTreeSet<String>) {
        self.marks = (self.sent > Some(Severity::Info)).then(|| marks.clone());
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Row {
    #[serde(with = "Incident")]
    pub incident: Incident,
    /// Orders the incidents without a clock: it is greater than that of all rows which its author knew.
    pub sequence: u64,
    /// Counts the changes, except those of `deliveries`. Its author tells the revisions of two partitions apart.
    pub revision: (u64, String),
    /// It was imported from an event log, and no keeper has changed it since.
    pub is_converted: bool,
    pub claims: Vec<Claim>,
    /// The [ids](crate::Entry::id) of the failures that it describes. A converted row has its own id if it was sent under it.
    pub entry_ids: BTreeSet<String>,
    /// By the id of the target.
    pub deliveries: BTreeMap<String, Delivery>,
}

impl Row {
    #[must_use]
    pub fn new(incident: Incident) -> Row {
        Row {
            incident,
            sequence: 0,
            revision: (0, String::new()),
            is_converted: false,
            claims: Vec::new(),
            entry_ids: BTreeSet::new(),
            deliveries: BTreeMap::new(),
        }
    }

    #[must_use]
    pub fn has(&self, subject: &Subject) -> bool {
        self.claims.iter().any(|claim| claim.subject == *subject)
    }

    #[must_use]
    pub fn was_sent(&self) -> bool {
        self.deliveries.values().any(|delivery| delivery.sent.is_some())
    }

    /// Takes the later of the two records for each target.
    pub fn add_deliveries(&mut self, other: &Row) {
        for (target, delivery) in &other.deliveries {
            let own = self.deliveries.entry(target.clone()).or_default();
            *own = delivery.max(own).clone();
        }
    }

    /// Equal for two copies that need no merging.
    #[must_use]
    pub fn digest(&self) -> String {
        crate::short_id(&serde_json::json!([self.incident.id, self.version(), self.deliveries]).to_string())
    }

    /// The end of an incident is final, so that a node which has missed it cannot reopen the alert.
    fn version(&self) -> (bool, bool, &(u64, String)) {
        (!self.is_converted, !self.incident.is_open(), &self.revision)
    }

    /// Moves the times of an open incident to a clock that is `by_ms` ahead, which preserves its durations.
    pub fn shift(&mut self, by_ms: i64) {
        let incident = &mut self.incident;
        if !incident.is_open() {
            return;
        }

        let periods = incident.outages.iter_mut().map(|it| &mut it.time).chain(&mut incident.unobserved);
        let times = periods
            .flat_map(|it| [&mut it.from_ms, &mut it.to_ms])
            .chain(incident.failures.iter_mut().map(|it| &mut it.at_ms))
            .chain([&mut incident.began_ms, &mut incident.updated_ms]);
        for time in times.filter(|time| **time != OPEN) {
            *time = time.saturating_add(by_ms);
        }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Table {
    /// Oldest first.
    pub rows: Vec<Row>,
    /// The latest attempt for each target, with its Unix time in ms.
    pub attempts: BTreeMap<String, (i64, Attempt)>,
    /// The targets whose rate limit is holding a message back, as far as this node knows.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub rate_limited: BTreeSet<String>,
}

impl Table {
    pub fn row_mut(&mut self, id: &str) -> Option<&mut Row> {
        self.rows.iter_mut().rfind(|row| row.incident.id == id)
    }

    #[must_use]
    pub fn next_sequence(&self) -> u64 {
        self.rows.last().map_or(0, |last| last.sequence.saturating_add(1))
    }

    /// Adds a row, or combines it with this table's version of it.
    pub fn merge(&mut self, mut row: Row) {
        if let Some(index) = self.rows.iter().rposition(|own| own.incident.id == row.incident.id) {
            let mut older = self.rows.remove(index);
            if older.version() >= row.version() {
                std::mem::swap(&mut older, &mut row);
            }
            row.add_deliveries(&older);
        }

        let key = (row.sequence, &row.incident.id);
        let index = self.rows.partition_point(|own| (own.sequence, &own.incident.id) < key);
        self.rows.insert(index, row);

        if self.rows.len() > ROWS_MAX
            && let Some(oldest) = self.rows.iter().position(|own| !own.incident.is_open())
        {
            self.rows.remove(oldest);
        }
    }

    /// Oldest first.
    #[must_use]
    pub fn incidents(&self) -> Vec<Incident> {
        self.rows.iter().map(|row| row.incident.clone()).collect()
    }

    /// The part that a status needs: the open incidents, and up to two that have recently ended.
    #[must_use]
    pub fn current(&self, now_ms: i64) -> Table {
        let (mut rows, ended): (Vec<_>, Vec<_>) = self.rows.iter().partition(|row| row.incident.is_open());
        let resolved = ended.into_iter().filter(|row| row.incident.state == super::State::Resolved);
        rows.extend(super::latest(resolved.collect(), |row: &&Row| &row.incident, now_ms));
        Table {
            rows: rows.into_iter().cloned().collect(),
            attempts: self.attempts.clone(),
            rate_limited: self.rate_limited.clone(),
        }
    }
}
