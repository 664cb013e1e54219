//! Compares what a person reads with the faults that are present. It reads the texts, as that person does.

use std::collections::BTreeSet;

use base::NodeId;
use event_log::diagnosis;
use event_log::incident::Severity;
use event_log::notification::Due;
use health::{Level, Origin, Reason};
use wording::{Account, block};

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

/// One block of the status or of a message.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Block {
    /// What is wrong, and why.
    pub text: String,
    pub steps: Vec<String>,
}

impl Block {
    fn read(block: &diagnosis::Block) -> Block {
        let mut lines = vec![block.title.to_string()];
        lines.extend(block.causes.iter().map(|it| it.text.clone()));
        lines.extend(block.last_resort.iter().map(block::step_line));
        Block { text: lines.join(" | "), steps: block.steps.iter().map(block::step_line).collect() }
    }
}

#[derive(Debug)]
pub(super) struct Status {
    pub level: Level,
    pub blocks: Vec<Block>,
    /// Those of them that show a fault, as opposed to a risk.
    faults: Vec<diagnosis::Block>,
    idle_services: Vec<String>,
    /// Nothing is left to repair, but the failures are too recent for the health to be ok.
    pub is_only_flapping: bool,
}

impl Cluster {
    pub(super) fn status(&self, id: NodeId) -> Result<Status, String> {
        let snapshot = self.snapshot(id).ok_or("no status")?;
        let blocks = snapshot.digest().iter().map(|topic| Block::read(&topic.block())).collect();
        let faults =
            block::of_health(&snapshot.health, |it| it.origin == Origin::Fault || it.is_missing_node());
        let is_only_flapping =
            snapshot.health.problems.iter().all(|it| matches!(it.reason, Reason::Flapping { .. }));
        let idle =
            snapshot.health.primitives.iter().filter(|(_, it)| it.is_service && it.place.nodes.is_empty());
        let idle_services = idle.map(|(id, _)| id.clone()).collect();
        Ok(Status { level: snapshot.health.level, blocks, faults, idle_services, is_only_flapping })
    }

    fn messages(&self) -> impl DoubleEndedIterator<Item = &Due> {
        self.event_logs.iter().flat_map(|logs| &logs.messages)
    }

    /// The severity of the worst alert that is still open.
    fn worst_alert(&self) -> Option<Severity> {
        let mut last: Vec<&Due> = Vec::new();
        for due in self.messages() {
            last.retain(|earlier| due.incidents().all(|it| it.id != earlier.row.incident.id));
            last.push(due);
        }

        last.into_iter().map(|due| due.severity).filter(|it| *it > Severity::Info).max()
    }

    pub(super) fn judge_displays(&self) -> Result<(), String> {
        let last = self.messages().next_back();
        if let Some(due) = last.filter(|it| it.row.incident.is_open()) {
            let incident = &due.row.incident;
            let subject = wording::alert::subject(due, "", incident.updated_ms);
            let text = format!("{subject} | {}", Account(incident).brief(incident.updated_ms).place);
            let head = Block { text, steps: Vec::new() };
            self.judge_blame(&head).map_err(|problem| format!("the last alert {problem}: {head:?}"))?;
        }

        let sent = last.map_or(&[][..], |due| &due.status.blocks);
        let page =
            last.filter(|it| it.severity == Severity::Critical).map(|it| wording::alert::subject(it, "", 0));
        for id in self.live_nodes() {
            let status = self.status(id)?;
            let verdict = self
                .judge_status(&status)
                .and_then(|()| judge_agreement(&status, self.worst_alert(), sent))
                .and_then(|()| page.iter().try_for_each(|subject| judge_subject(&status, subject)));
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
        let text = format!("{} | {}", block.text, block.steps.join(" | "));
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

/// The subject of a page must name each service that does not serve.
fn judge_subject(status: &Status, subject: &str) -> Result<(), String> {
    match status.idle_services.iter().find(|id| !subject.contains(*id)) {
        Some(id) => Err(format!("has {id} as down, but the subject of the last message is {subject:?}")),
        None => Ok(()),
    }
}

/// The worst open alert must have the severity of the health, and the last message must have exactly the faults of the status.
fn judge_agreement(
    status: &Status,
    worst: Option<Severity>,
    sent: &[diagnosis::Block],
) -> Result<(), String> {
    let expected = match status.level {
        Level::Stopped | Level::Ok => None,
        Level::Degraded => Some(Severity::Warning),
        Level::Unknown | Level::Down => Some(Severity::Critical),
    };
    if worst != expected {
        return Err(format!("has another severity than the alerts ({worst:?})"));
    }

    let read = |blocks: &[diagnosis::Block]| BTreeSet::from_iter(blocks.iter().map(Block::read));
    if read(&status.faults) != read(sent) {
        return Err(format!("differs from the last message {:?}", read(sent)));
    }
    Ok(())
}
