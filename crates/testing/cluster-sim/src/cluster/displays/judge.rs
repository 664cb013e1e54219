//! Compares what a person reads with the faults that are present. It reads the texts, as that person does.

use base::NodeId;
use event_log::incident::Severity;
use event_log::notification::Due;
use health::{Level, Reason};

use super::faults::{Fault, Kind};
use crate::cluster::Cluster;
use crate::cluster::configuration::name;
use crate::node_ids;

/// The ways in which a text says that something is wrong with a node. `{}` stands for its name.
const ACCUSATIONS: [&str; 10] = [
    "failed on {}",
    "fails on {}",
    "service on {}",
    "network of {}",
    "check {}",
    "node {} ",
    "{} was fenced",
    "bring back {}",
    "cluster start {}",
    "({}: ",
];

/// One problem of the status, or one open alert.
#[derive(Debug)]
pub(super) struct Block {
    /// What is wrong, and why.
    pub text: String,
    pub next: Option<String>,
}

#[derive(Debug)]
pub(super) struct Status {
    pub level: Level,
    pub blocks: Vec<Block>,
    /// Nothing is left to repair, but the failures are too recent for the health to be ok.
    pub is_only_flapping: bool,
}

impl Cluster {
    pub(super) fn status(&self, id: NodeId) -> Result<Status, String> {
        let snapshot = self.snapshot(id).ok_or("no status")?;
        let mut blocks = Vec::new();
        for topic in snapshot.digest() {
            let mut lines = vec![topic.title.to_string()];
            lines.extend(topic.causes.iter().map(ToString::to_string));
            blocks.push(Block { text: lines.join(" | "), next: topic.remedy.map(|it| it.to_string()) });
        }

        let is_only_flapping =
            snapshot.health.problems.iter().all(|it| matches!(it.reason, Reason::Flapping { .. }));
        Ok(Status { level: snapshot.health.level, blocks, is_only_flapping })
    }

    /// The last message of each alert that is still open, with its severity. The newest is the last.
    fn open_alerts(&self) -> Vec<(Severity, Block)> {
        let mut last: Vec<&Due> = Vec::new();
        for due in self.event_logs.iter().flat_map(|logs| &logs.messages) {
            last.retain(|earlier| due.incidents().all(|it| it.id != earlier.row.incident.id));
            last.push(due);
        }

        let read = |due: &Due| {
            let incident = &due.row.incident;
            let brief = incident.brief(incident.updated_ms);
            let subject = incident.subject("", incident.updated_ms);
            let text = format!("{subject} | {} | {} | {}", brief.impact, brief.cause, brief.place);
            (due.severity, Block { text, next: brief.next })
        };
        last.into_iter().filter(|due| due.severity > Severity::Info).map(read).collect()
    }

    pub(super) fn judge_displays(&self) -> Result<(), String> {
        let alerts = self.open_alerts();
        for (_, alert) in &alerts {
            self.judge_blame(alert).map_err(|problem| format!("an alert {problem}: {alert:?}"))?;
        }

        for id in self.live_nodes() {
            let status = self.status(id)?;
            let verdict = self.judge_status(&status).and_then(|()| judge_agreement(&status, &alerts));
            verdict.map_err(|problem| format!("the status of {} {problem}: {status:?}", name(id)))?;
        }
        Ok(())
    }

    fn judge_status(&self, status: &Status) -> Result<(), String> {
        let is_known = |it: &&Fault| it.is_reported || it.kind == Kind::NodeDown;
        for fault in self.faults.lasting.iter().filter(is_known) {
            if !status.blocks.iter().any(|block| fault.is_named_in(&block.text)) {
                return Err(format!("omits {fault:?}"));
            }
        }
        status.blocks.iter().try_for_each(|block| self.judge_blame(block))
    }

    fn judge_blame(&self, block: &Block) -> Result<(), String> {
        let text = format!("{} | {}", block.text, block.next.as_deref().unwrap_or_default());
        // The cluster cannot learn of a repair on a node that is still down.
        let mut repaired = self.faults.repaired.iter().filter(|it| !self.faults.has(Kind::NodeDown, it.node));
        if let Some(fault) = repaired.find(|it| text.contains(it.reason)) {
            return Err(format!("names the repaired {fault:?}"));
        }

        let healthy = node_ids(self.nodes).filter(|id| self.faults.lasting.iter().all(|it| it.node != *id));
        for node in healthy.map(name) {
            if ACCUSATIONS.iter().any(|words| text.contains(&words.replace("{}", &node))) {
                return Err(format!("blames the healthy {node}"));
            }
        }
        Ok(())
    }
}

/// The worst open alert must have the severity of the health, and the newest must give a next step of the status.
/// An older one may be about a lesser fault of the same service, whose block has only the most urgent step.
fn judge_agreement(status: &Status, alerts: &[(Severity, Block)]) -> Result<(), String> {
    let expected = match status.level {
        Level::Stopped | Level::Ok => None,
        Level::Degraded => Some(Severity::Warning),
        Level::Unknown | Level::Down => Some(Severity::Critical),
    };
    if alerts.iter().map(|(severity, _)| *severity).max() != expected {
        return Err(format!("has another severity than the alerts {alerts:?}"));
    }

    match alerts.last().filter(|(_, alert)| status.blocks.iter().all(|block| block.next != alert.next)) {
        Some((_, alert)) => Err(format!("has another next step than the alert {alert:?}")),
        None => Ok(()),
    }
}
