//! `crm_mon --external-agent`: runs a program for every operation result, as `ocf:pacemaker:ClusterMon` requires. Alerts
//! (`pcs alert create`) do the same without crm_mon.

use std::collections::HashSet;
use std::process::{Child, Command, Stdio};

use base::OcfExit;
use cib_model::text::{parse_op_key, parse_transition_magic};
use pacemaker_client::Overview;
use status::fencing::{FenceEvent, FenceState};
use xml::{Document, Element};

use crate::err;
use crate::options::Parsed;

/// The limit on concurrent programs, so that one that hangs cannot exhaust the host.
const RUNNING_MAX: usize = 64;
/// The status of a completed operation.
const DONE: i32 = 0;

/// The environment variables for one event, without their prefix.
type Facts = Vec<(&'static str, String)>;

pub(super) struct Listener {
    program: String,
    recipient: Option<String>,
    running: Vec<Child>,
    /// Results that were already reported or existed at startup. They are remembered because a node's whole history is
    /// rewritten when it joins. Like the fencing events, this is `None` until the first refresh.
    results: Option<HashSet<Mark>>,
    fencings: Option<HashSet<(String, i64, u32)>>,
}

/// Identifies a result.
type Mark = [String; 5];

fn mark(op: Element<'_>) -> Mark {
    ["on_node", "operation_key", "transition-magic", "call-id", "last-rc-change"]
        .map(|name| op.attr(name).unwrap_or_default().to_string())
}

impl Listener {
    pub(super) fn of(parsed: &Parsed) -> Option<Listener> {
        let program = parsed.value("external-agent")?.to_string();
        if !std::path::Path::new(&program).is_file() {
            err(&format!("crm_mon: warning: --external-agent {program}: program not found"));
        }
        let recipient = parsed.value("external-recipient").map(str::to_string);
        Some(Listener { program, recipient, running: Vec::new(), results: None, fencings: None })
    }

    /// Handles a CIB change notification.
    pub(super) fn on_change(&mut self, notification: &Document) {
        let known = self.results.get_or_insert_default();
        for facts in results(notification.root_element(), known) {
            self.run_agent(&facts);
        }
    }

    /// Handles the current state. What the first refresh finds is never reported.
    pub(super) fn on_refresh(&mut self, overview: &Overview) {
        let present: HashSet<Mark> = operations(overview.cib.root_element()).map(mark).collect();
        match &mut self.results {
            // Do not add new results: their notification may still arrive.
            Some(known) => known.retain(|mark| present.contains(mark)),
            None => self.results = Some(present),
        }
        self.report_fencings(overview);
    }

    /// Reports new fencing events. They are not in the CIB, so they come from the fencing history.
    fn report_fencings(&mut self, overview: &Overview) {
        let Some(Ok(history)) = status::fencing::known(overview.fence_history("crm_mon")) else { return };
        let ended = || history.events().iter().filter(|event| !event.is_pending());
        let key = |event: &FenceEvent| (event.target.clone(), event.completed.0, event.completed.1);
        let Some(known) = self.fencings.replace(ended().map(key).collect()) else { return };
        for event in ended().filter(|event| !known.contains(&key(event))) {
            self.run_agent(&fencing(event));
        }
    }

    fn run_agent(&mut self, facts: &Facts) {
        self.running.retain_mut(|child| matches!(child.try_wait(), Ok(None)));
        if self.running.len() >= RUNNING_MAX {
            err(&format!("crm_mon: {} is too slow: dropping an event", self.program));
            return;
        }
        let mut command = Command::new(&self.program);
        command.stdin(Stdio::null());
        for (name, value) in facts {
            command.env(format!("CRM_notify_{name}"), value);
        }
        if let Some(recipient) = &self.recipient {
            command.env("CRM_notify_recipient", recipient);
        }
        match command.spawn() {
            Ok(child) => self.running.push(child),
            Err(error) => err(&format!("crm_mon: Could not run {}: {error}", self.program)),
        }
    }
}

fn operations(root: Element<'_>) -> impl Iterator<Item = Element<'_>> {
    root.descendants().filter(|element| element.name() == "lrm_rsc_op")
}

/// The new results in a notification. A result that is recorded both as the last operation and as the last failure counts
/// once.
fn results(notification: Element<'_>, known: &mut HashSet<Mark>) -> Vec<Facts> {
    operations(notification).filter(|op| known.insert(mark(*op))).filter_map(result).collect()
}

fn result(op: Element<'_>) -> Option<Facts> {
    let (status, rc, key) = parse_transition_magic(op.attr("transition-magic")?)?;
    let (resource, task, _) = parse_op_key(op.attr("operation_key").or(op.attr("id"))?)?;
    let is_expected = status == DONE && rc == key.target_rc;
    // Skip pending operations, and probes that find a resource stopped as expected.
    if status < DONE || is_expected && rc == OcfExit::NOT_RUNNING.0 {
        return None;
    }
    let description = match status {
        _ if is_expected => "OK",
        DONE => OcfExit(rc).text(),
        _ => status::status_text(i64::from(status)),
    };
    let facts = [
        ("node", op.attr("on_node").unwrap_or_default()),
        ("rsc", resource),
        ("task", task),
        ("desc", description),
        ("rc", &rc.to_string()),
        ("target_rc", &key.target_rc.to_string()),
        ("status", &status.to_string()),
    ];
    Some(facts.map(|(name, value)| (name, value.to_string())).to_vec())
}

fn fencing(event: &FenceEvent) -> Facts {
    let is_done = event.state == FenceState::Done;
    let result = if is_done { "OK" } else { event.exit_reason.as_deref().unwrap_or("Error") };
    let FenceEvent { target, action, client, origin, .. } = event;
    let description =
        format!("Operation {action} requested by {client} on {origin} for peer {target}: {result}");
    let facts = [
        ("node", target.as_str()),
        ("task", action),
        ("desc", &description),
        ("rc", if is_done { "0" } else { "1" }),
        ("target_rc", "0"),
        ("status", "0"),
    ];
    facts.map(|(name, value)| (name, value.to_string())).to_vec()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reported(ops: &str, known: &mut HashSet<Mark>) -> Vec<String> {
        let text =
            format!("<notify><cib_update_result><diff format='2'>{ops}</diff></cib_update_result></notify>");
        let notification = Document::parse(&text).unwrap();
        let line = |facts: Facts| facts.into_iter().map(|(_, value)| value).collect::<Vec<_>>().join(" ");
        results(notification.root_element(), known).into_iter().map(line).collect()
    }

    #[test]
    fn results_are_reported_once_except_an_expected_not_running() {
        let op = |id: &str, key: &str, magic: &str| {
            format!(
                "<lrm_rsc_op id='{id}' operation_key='{key}' on_node='nodo1' transition-magic='{magic}' call-id='7'/>"
            )
        };
        let uuid = "01234567-89ab-cdef-0123-456789abcdef";
        let start = op("web_last_0", "web_start_0", &format!("0:0;5:1:0:{uuid}"));
        let failed = format!("0:1;6:1:0:{uuid}");
        let monitor =
            op("web_last_0", "web_monitor_0", &failed) + &op("web_last_failure_0", "web_monitor_0", &failed);
        let probe = op("ip_last_0", "ip_monitor_0", &format!("0:7;2:1:7:{uuid}"));
        let late = op("db_last_0", "db_start_0", &format!("2:1;9:1:0:{uuid}"));
        let running = op("db_last_0", "db_stop_0", &format!("-1:193;9:1:0:{uuid}"));
        let changes = format!(
            "<change operation='modify' path='/x'><change-result>{start}</change-result></change>\
             <change operation='create' path='/y'>{monitor}{probe}{late}{running}</change>"
        );
        // The texts are upstream's, which scripts search for.
        let mut known = HashSet::new();
        assert_eq!(
            reported(&changes, &mut known),
            ["nodo1 web start OK 0 0 0", "nodo1 web monitor error 1 0 0", "nodo1 db start Timed out 1 0 2"]
        );
        assert!(reported(&changes, &mut known).is_empty(), "a history that is written again is no news");
    }
}
