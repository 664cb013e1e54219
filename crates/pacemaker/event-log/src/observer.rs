//! Finds events in the messages by which nodes change the CIB.

use std::collections::{HashMap, HashSet};
use std::hash::{DefaultHasher, Hash, Hasher};

use cib_model::status::{NodeState, Record};
use cib_model::vip::{self, CheckResult, Level};
use xml::{Document, Element};

use crate::active::found_promoted;
use crate::attributes::Pending;
use crate::remotes::Remotes;
use crate::{Active, Entry, Event, short_id};

/// The `crm-debug-origin` of the old history that the DC writes when a node joins.
const JOIN_ORIGIN: &str = "controld_query_executor_state";
/// The attributes that tell one result of an operation from another.
const RESULT: [&str; 3] = ["call-id", "transition-magic", "last-rc-change"];
const NOT_RUNNING: i32 = base::OcfExit::NOT_RUNNING.0;
/// Beyond this many operations the table is cleared. At worst, an event is then logged twice.
const SEEN_MAX: usize = 200_000;

/// An event, and the id of its entry.
type Found = (Event, Option<String>);

/// Remembers operations, because nodes report some results more than once.
#[derive(Debug, Default)]
pub struct Observer {
    /// The last result of each operation. Both are hashed to save memory.
    seen: HashMap<u64, u64>,
    /// The interval of the operation with which a resource has failed on a node, until it has a good result there.
    failed: HashMap<(String, String), Option<String>>,
    attributes: Pending,
    /// The checks whose failure has been logged, by node and id.
    failed_checks: HashSet<(String, String)>,
    remotes: Remotes,
}

impl Observer {
    /// The entries for a message that has changed the CIB from `before` to `after`: operations, preceded by the attribute
    /// changes that may have caused them.
    pub fn entries(
        &mut self,
        message: &Document,
        before: &Document,
        after: &Document,
        at_ms: i64,
    ) -> Vec<Entry> {
        let mut entries = Vec::new();
        // Operation results are by far the most frequent messages, and they change no attribute.
        if !message.root_element().descendants().any(|element| element.name() == "lrm") {
            for (node, name) in self.attributes.compare(before, after, at_ms) {
                entries.extend(self.check(after, node, name).map(|event| Entry::new(at_ms, event)));
            }
        }
        for (event, id) in self.operations(message, before) {
            if let Event::Operation { operation, took_ms, .. } = &event {
                entries.extend(self.attributes.causes(
                    operation,
                    at_ms.saturating_sub_unsigned(*took_ms),
                    after,
                ));
            }
            entries.push(Entry { id, ..Entry::new(at_ms, event) });
        }
        entries
    }

    /// The event for a changed node attribute, if that is the result of a check.
    fn check(&mut self, cib: &Document, node: String, name: String) -> Option<Event> {
        let result = CheckResult::read(cib, &node, &name);
        let key = (node.clone(), name.clone());
        let news = if self.failed_checks.contains(&key) { Level::Healthy } else { Level::Failed };
        if result.level != Some(news) {
            return None;
        }

        let mut owners = vip::all(cib);
        owners.retain(|vip| vip.checks.iter().any(|check| check.resource.id() == name));
        let resource = if owners.len() > 1 { name.as_str() } else { owners.first()?.id };
        if !self.failed_checks.remove(&key) {
            self.failed_checks.insert(key);
        }
        Some(Event::Check { resource: resource.into(), node, failure: result.problem() })
    }

    /// The events for the operation results in a message.
    fn operations(&mut self, message: &Document, before: &Document) -> Vec<Found> {
        let root = message.root_element();
        let is_change = root.attr("cib_op") == Some("cib_modify");
        let Some(data) = root.child("cib_calldata").filter(|_| is_change) else { return Vec::new() };
        let mut found = Vec::new();
        for part in data.children() {
            match part.name() {
                "node_state" => self.state(part, before, &mut found),
                "status" => {
                    part.children_named("node_state").for_each(|state| self.state(state, before, &mut found))
                }
                _ => {}
            }
        }
        found
    }

    fn state(&mut self, state: Element<'_>, before: &Document, found: &mut Vec<Found>) {
        if state.attr("crm-debug-origin") == Some(JOIN_ORIGIN) {
            return;
        }
        found.extend(self.remotes.updated(state, before).map(|event| (event, None)));
        let node = state.attr("uname").unwrap_or_default();
        // The id of a remote node is its name. Its `on_node` names the host of the connection.
        let remote = state.attr("id").filter(|id| id.parse::<base::NodeId>().is_err());
        for history in NodeState::new(state).histories() {
            let id = history.id().unwrap_or_default();
            for operation in history.records().map(Record::element) {
                let node = remote.or(operation.attr("on_node")).unwrap_or(node);
                if !self.is_new(node, id, operation) {
                    continue;
                }
                let Some(mut event) =
                    event(node, id, operation).or_else(|| self.recovery(node, id, operation))
                else {
                    continue;
                };
                let (key, mut entry_id) = ((node.to_string(), id.to_string()), None);
                if let Event::Operation { failure: Some(_), active, .. } = &mut event {
                    let is_clone =
                        |it: &Active| !it.promoted.is_empty() || it.nodes.iter().any(|own| own != node);
                    *active = Some(Active::of(before, id)).filter(is_clone);
                    let result = RESULT.map(|name| operation.attr(name).unwrap_or_default()).join(" ");
                    entry_id = Some(short_id(&format!("{node} {id} {result}")));
                    self.failed.insert(key, operation.attr("interval").map(str::to_string));
                } else {
                    self.failed.remove(&key);
                }
                let lost = self.remotes.lost_by(history.element(), &event, before);
                found.push((event, entry_id));
                found.extend(lost.map(|event| (event, None)));
            }
        }
    }

    /// The event for a good monitor result that ends a failure without a restart, as with `on-fail=ignore` or a cleanup.
    fn recovery(&self, node: &str, resource: &str, record: Element<'_>) -> Option<Event> {
        let (result, key) = (Record::new(record), (node.to_string(), resource.to_string()));
        let failed_interval = self.failed.get(&key).filter(|_| !result.is_pending())?.as_deref();
        let (node, resource) = key;
        if result.is_probe() {
            return Some(Event::Cleared { resource, node });
        }
        // Another monitor of the resource may check less.
        let is_conclusive = failed_interval == record.attr("interval") || failed_interval == Some("0");
        let promoted = found_promoted(result.exit()?).filter(|_| is_conclusive)?;
        Some(Event::Found { resource, node, promoted })
    }

    /// A failure appears twice in the history: as the last operation and as the last failure.
    fn is_new(&mut self, node: &str, resource: &str, operation: Element<'_>) -> bool {
        let hash = |names: &[&str], more: &[&str]| {
            let mut hasher = DefaultHasher::new();
            more.hash(&mut hasher);
            names.iter().for_each(|name| operation.attr(name).hash(&mut hasher));
            hasher.finish()
        };
        let key = hash(&["operation", "interval"], &[node, resource]);
        // A DC that requests an operation which is already running gets the result of that call under its own transition key.
        let record = Record::new(operation);
        let is_success = record.exit() == Some(base::OcfExit::OK) && record.status_code() == Some(0);
        let may_be_shared = is_success && operation.attr("operation") != Some("monitor");
        let result = hash(if may_be_shared { &["call-id", "last-rc-change"] } else { &RESULT }, &[]);
        if self.seen.len() >= SEEN_MAX {
            self.seen.clear();
            self.failed.clear();
        }
        if self.seen.insert(key, result) == Some(result) {
            return false;
        }

        // That request may also have a call id of its own. Its result then follows the first directly, with the same times.
        let run = hash(&["operation", "rc-code", "op-status", "last-rc-change", "exec-time"], &[]);
        let is_same_run = self.seen.insert(hash(&[], &[node, resource]), run) == Some(run);
        !(may_be_shared && is_same_run)
    }
}

fn event(node: &str, resource: &str, record: Element<'_>) -> Option<Event> {
    let result = Record::new(record);
    let operation = record.attr("operation")?;
    let exit = result.exit()?;
    let (code, status) = (exit.0, result.status_code().unwrap_or(0));
    if result.is_pending() {
        return None;
    }
    // `action:transition:expected exit code:uuid`
    let wanted = record.attr("transition-key").and_then(|key| key.split(':').nth(2)?.parse().ok());
    let is_monitor = operation == "monitor";
    let is_good = status == 0 && exit.effective().0 == wanted.unwrap_or(0);
    let is_probe = result.is_probe();
    if is_probe && status == 0 {
        if let Some(promoted) = found_promoted(exit) {
            return Some(Event::Found { resource: resource.to_string(), node: node.to_string(), promoted });
        }
        if code == NOT_RUNNING {
            return None;
        }
    } else if is_monitor && is_good {
        return None;
    }
    let said = result.failure_reason();
    let meaning = || match code {
        NOT_RUNNING if is_monitor => "not running",
        _ => exit.text(),
    };
    Some(Event::Operation {
        resource: resource.to_string(),
        operation: if is_probe { "probe" } else { operation }.to_string(),
        node: node.to_string(),
        took_ms: result.exec_time_ms().and_then(|ms| u64::try_from(ms).ok()).unwrap_or(0),
        failure: (is_probe || !is_good).then(|| said.unwrap_or_else(meaning).to_string()),
        is_address: matches!(
            record.parent().and_then(|it| it.attr("type")),
            Some("IPaddr" | "IPaddr2" | "IPv6addr")
        ),
        active: None,
        interval_ms: record
            .attr("interval")
            .and_then(|ms| ms.parse().ok())
            .filter(|ms| is_monitor && *ms > 0),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn message(origin: &str, operations: &str) -> Document {
        let text = format!(
            "<cib_command cib_op='cib_modify'><cib_calldata><node_state id='1' uname='n1' crm-debug-origin='{origin}'>\
             <lrm id='1'><lrm_resources><lrm_resource id='vip'>{operations}</lrm_resource></lrm_resources></lrm>\
             </node_state></cib_calldata></cib_command>"
        );
        Document::parse(&text).unwrap()
    }

    fn operation(id: &str, name: &str, interval: u32, call: u32, [status, rc, wanted]: [i32; 3]) -> String {
        format!(
            "<lrm_rsc_op id='{id}' operation='{name}' interval='{interval}' call-id='{call}' op-status='{status}' \
             rc-code='{rc}' transition-key='3:4:{wanted}:u' transition-magic='{status}:{rc};3:4:{wanted}:u' exec-time='30'/>"
        )
    }

    fn texts(observer: &mut Observer, operations: &[String]) -> Vec<String> {
        let found =
            observer.operations(&message("do_update_resource", &operations.concat()), &Document::new("cib"));
        let words = found.into_iter().map(|(event, _)| match event {
            Event::Operation { operation, failure, .. } => format!("{operation} {failure:?}"),
            other => format!("{other:?}"),
        });
        words.collect()
    }

    #[test]
    fn one_run_that_answers_two_requests_is_logged_once() {
        let calls = [("stop", 6), ("stop", 7), ("start", 8), ("stop", 9)];
        let results = calls.map(|(name, call)| operation("vip_last_0", name, 0, call, [0, 0, 0]));
        assert_eq!(texts(&mut Observer::default(), &results), ["stop None", "start None", "stop None"]);
    }

    #[test]
    fn changes_and_failures_are_logged_once() {
        let mut observer = Observer::default();
        let probe = operation("vip_last_0", "monitor", 0, 5, [0, 7, 7]);
        let begun = operation("vip_last_0", "start", 0, 6, [-1, 193, 0]);
        let start = operation("vip_last_0", "start", 0, 6, [0, 0, 0]);
        assert_eq!(texts(&mut observer, &[probe, begun]), [""; 0]);
        assert_eq!(texts(&mut observer, std::slice::from_ref(&start)), ["start None"]);
        let watched = operation("vip_monitor_10000", "monitor", 10_000, 7, [0, 0, 0]);
        assert_eq!(texts(&mut observer, &[start, watched]), [""; 0], "it is told again");
        let failed = operation("vip_last_failure_0", "monitor", 10_000, 7, [0, 7, 0]);
        assert_eq!(texts(&mut observer, &[failed]), ["monitor Some(\"not running\")"]);
        let both = ["vip_last_failure_0", "vip_last_0"].map(|id| operation(id, "stop", 0, 8, [0, 1, 0]));
        assert_eq!(texts(&mut observer, &both), ["stop Some(\"error\")"]);
    }

    #[test]
    fn a_monitor_fails_when_it_finds_another_role_and_not_when_the_service_is_degraded() {
        let has_failed = |[rc, wanted]: [i32; 2]| {
            let watched = operation("vip_last_failure_0", "monitor", 10_000, 7, [0, rc, wanted]);
            !texts(&mut Observer::default(), &[watched]).is_empty()
        };
        assert_eq!([[9, 8], [0, 8], [8, 0]].map(has_failed), [true; 3]);
        assert_eq!([[8, 8], [190, 0], [191, 8], [7, 7]].map(has_failed), [false; 4]);
    }

    #[test]
    fn a_failure_that_ends_without_a_restart_is_logged_as_ended() {
        let mut observer = Observer::default();
        let mut monitor = |interval, call, result| {
            texts(&mut observer, &[operation("vip_op", "monitor", interval, call, result)]).concat()
        };
        monitor(10_000, 7, [0, 7, 0]);
        assert_eq!(monitor(60_000, 8, [0, 0, 0]), "");
        assert!(monitor(10_000, 7, [0, 0, 0]).starts_with("Found"));
        monitor(10_000, 7, [0, 1, 0]);
        assert!(monitor(0, 9, [0, 7, 7]).starts_with("Cleared"));
        assert_eq!(monitor(0, 10, [0, 7, 7]), "");
    }

    #[test]
    fn history_from_before_a_join_is_not_logged() {
        let start = operation("vip_last_0", "start", 0, 6, [0, 0, 0]);
        assert!(
            Observer::default().operations(&message(JOIN_ORIGIN, &start), &Document::new("cib")).is_empty()
        );
    }

    #[test]
    fn a_probe_is_reported_when_it_fails_or_finds_the_resource_running() {
        let probe = |rc| {
            texts(&mut Observer::default(), &[operation("vip_last_0", "monitor", 0, 5, [0, rc, 7])]).concat()
        };
        assert_eq!(probe(7), "");
        assert_eq!(probe(5).to_lowercase(), "probe some(\"not installed\")");
        assert_eq!(probe(0), "Found { resource: \"vip\", node: \"n1\", promoted: false }");
        assert!(probe(8).ends_with("promoted: true }"));
    }
}
