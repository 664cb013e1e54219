//! One thing that needs the administrator. Every display filters and formats the same list of these.

use std::fmt;

use event_log::incident::Incident;
use health::keys::{Code, Key};
use health::{Level, Origin, Problem};
use serde::{Serialize, Serializer};
use simulate::why::ReasonKind;
use status::Remedy;
use wording::Summary;

use crate::{Failure, Observation};

/// Later variants are more urgent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// A risk that does not lower the health.
    Notice,
    Degraded,
    Unknown,
    /// Resources could not be recovered, or could run twice.
    Serious,
    Down,
}

/// `Display` gives the summary and the cause in English.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    pub code: Code,
    /// The resource, node or file concerned; empty for the whole cluster.
    pub subject: String,
    pub severity: Severity,
    pub summary: Summary,
    pub cause: Option<Observation>,
    /// What agents have reported, the latest first, and what has happened to missing nodes.
    pub evidence: Vec<Observation>,
    /// The latest of those reports, with the id of its resource.
    pub latest_failure: Option<(String, Failure)>,
    pub remedy: Option<Remedy>,
    /// A dangerous step, for the case that the remedy does not help.
    pub last_resort: Option<Remedy>,
    /// The primitives that it affects.
    pub resources: Vec<String>,
    /// Those of them that are stopped only because they depend on the others.
    pub dependents: Vec<String>,
    /// The problems of the health that have it as their root.
    pub problems: Vec<Problem>,
    /// Another finding has the same cause and remedy.
    pub is_repeat: bool,
    /// It belongs to the list `warnings` in JSON, which omits what the health and the resources say there.
    pub is_warning: bool,
}

impl Finding {
    pub(crate) fn notice(
        code: Code,
        subject: &str,
        summary: Summary,
        remedy: impl Into<Option<Remedy>>,
    ) -> Finding {
        Finding {
            code,
            subject: subject.into(),
            severity: Severity::Notice,
            summary,
            cause: None,
            evidence: Vec::new(),
            latest_failure: None,
            remedy: remedy.into(),
            last_resort: None,
            resources: Vec::new(),
            dependents: Vec::new(),
            problems: Vec::new(),
            is_repeat: false,
            is_warning: true,
        }
    }

    pub(crate) fn serious(
        code: Code,
        subject: &str,
        summary: Summary,
        remedy: impl Into<Option<Remedy>>,
    ) -> Finding {
        Finding { severity: Severity::Serious, ..Finding::notice(code, subject, summary, remedy) }
    }

    /// Takes a problem with this root, which makes it at least as severe.
    pub(crate) fn add(&mut self, problem: &Problem) {
        let severity = match (problem.level, problem.origin) {
            (Level::Down, _) | (Level::Unknown, Origin::Fault) => Severity::Down,
            (Level::Unknown, _) => Severity::Unknown,
            _ => Severity::Degraded,
        };
        self.severity = self.severity.max(severity);
        self.is_repeat = false;
        self.problems.push(problem.clone());
        self.resources.extend(problem.resource.clone().filter(|id| !self.resources.contains(id)));
    }

    /// The key that silences it; `None` if it cannot be silenced.
    pub fn key(&self) -> Option<Key> {
        let is_silenceable = self.severity <= Severity::Degraded && Code::SILENCEABLE.contains(&self.code);
        is_silenceable.then(|| self.code.of(&self.subject))
    }

    /// The scheduler's reason, if that is the cause.
    pub fn reason(&self) -> Option<&ReasonKind> {
        let Some(Observation::Scheduler(reason)) = &self.cause else { return None };
        Some(reason)
    }

    /// The absent node whose return is its remedy.
    pub(crate) fn awaited_node(&self) -> Option<&str> {
        match &self.remedy {
            Some(
                Remedy::StartNode(node)
                | Remedy::RestoreNode(node)
                | Remedy::RepairNode(node)
                | Remedy::StartFromFile(node),
            ) => Some(node),
            _ => None,
        }
    }

    /// The cause, unless it only repeats a failure that is among the evidence.
    pub(crate) fn further_cause(&self) -> Option<&Observation> {
        let is_failure = matches!(
            self.cause,
            Some(
                Observation::Scheduler(ReasonKind::Failure { .. })
                    | Observation::Detail { node: Some(_), .. }
            )
        );
        self.cause.as_ref().filter(|_| self.latest_failure.is_none() || !is_failure)
    }

    /// Whether an open incident reports the same fault.
    pub fn is_part_of(&self, incident: &Incident) -> bool {
        self.problems.iter().any(|own| incident.problems.iter().any(|it| it.is_like(own)))
    }

    pub fn with_dependents(&self) -> String {
        match self.dependents.join(", ").as_str() {
            "" => self.to_string(),
            names => format!("{self}. Also stopped as a result: {names}"),
        }
    }

    /// The whole finding in one line.
    pub fn line(&self) -> String {
        let mut line = self.with_dependents();
        line.extend(self.remedy.as_ref().map(|remedy| format!(". Next: {remedy}")));
        line.extend(self.last_resort.as_ref().map(|remedy| format!(". Or: {remedy}")));
        line
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.summary)?;
        self.cause.as_ref().map_or(Ok(()), |cause| write!(f, ": {cause}"))
    }
}

impl Serialize for Finding {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let weight = if self.severity >= Severity::Serious { Severity::Serious } else { Severity::Notice };
        let json = serde_json::json!({
            "code": self.code.name(), "key": self.key().as_ref().map(Key::to_string), "about": self.subject,
            "severity": self.severity, "weight": weight, "text": self.to_string(),
            "fix": self.remedy.as_ref().map(Remedy::to_string),
            "last_resort": self.last_resort.as_ref().map(Remedy::to_string),
        });
        json.serialize(serializer)
    }
}
