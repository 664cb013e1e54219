//! Batches operation results, and the states of remote nodes, into CIB updates.
//!
//! Every node processes the whole CIB for each update. With one update per result, a transition's duration would be
//! quadratic in the number of resources. So only one update is in flight at a time, and results that arrive meanwhile go
//! into the next: batches grow with the load. A lone result is written in the same loop iteration, without delay.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use base::OpStatus;
use executor::history::status_of;
use xml::{Document, Element, NodeId};

use crate::interface::Identity;

/// Call number of these changes: the last one that upstream Pacemaker reads.
pub(crate) const CALL: u32 = i32::MAX.unsigned_abs();
/// Call number of changes whose reply is not needed.
pub(crate) const NO_CALL: u32 = 0;
/// How long an update may be in flight, in ms, before the next one is sent regardless.
const IN_FLIGHT_TIMEOUT_MS: u64 = 1_000;

/// Maximum operations per update, so that other writers are not delayed and the message needs no compression.
const OPERATIONS_MAX: usize = 500;

/// Results that have not been written yet.
#[derive(Debug, Default)]
pub(crate) struct Results {
    /// By the name of the remote node; this node has the empty name.
    batch: BTreeMap<String, StateUpdate>,
    /// XPaths that are deleted before the batch is written.
    erasures: Vec<String>,
    /// History entries for which the batch holds a final result.
    ended: BTreeSet<String>,
    operations: usize,
    /// Number of updates in flight, and when the last was sent, in ms.
    in_flight: u32,
    sent_ms: u64,
}

/// A `<node_state>` with new results.
#[derive(Debug)]
pub(crate) struct StateUpdate {
    state: Document,
    /// `<lrm_resources>`, and what is in it.
    place: Option<NodeId>,
    resources: HashMap<String, NodeId>,
}

impl StateUpdate {
    pub fn new(id: &str, name: &str) -> StateUpdate {
        let mut state = Document::new("node_state");
        for (name, value) in [("id", id), ("uname", name), ("crm-debug-origin", "do_update_resource")] {
            state.set_attr(state.root(), name, value);
        }
        StateUpdate { state, place: None, resources: HashMap::new() }
    }

    /// An update without results for a remote node, or else for this one.
    pub fn of(identity: &Identity, remote: Option<&str>) -> StateUpdate {
        remote.map_or_else(
            || StateUpdate::new(&identity.id.to_string(), &identity.name),
            StateUpdate::of_remote_node,
        )
    }

    pub fn of_remote_node(node: &str) -> StateUpdate {
        let mut update = StateUpdate::new(node, node);
        update.state.set_attr(update.state.root(), "remote_node", "true");
        update
    }

    /// Adds an `<lrm_resource>`.
    pub fn add(&mut self, entry: Element<'_>) {
        let StateUpdate { state, place, resources } = self;
        let place = *place.get_or_insert_with(|| {
            let id = state.attr(state.root(), "id").unwrap_or_default().to_string();
            let lrm = state.append_with(state.root(), "lrm", &[("id", &id)]);
            state.append(lrm, "lrm_resources")
        });
        let id = entry.attr("id").unwrap_or_default();
        match resources.get(id) {
            Some(known) => cib::merge(state, *known, entry),
            None => {
                resources.insert(id.to_string(), state.import(place, entry.document(), entry.id()));
            }
        }
    }

    pub fn into_document(self) -> Document {
        self.state
    }
}

impl Results {
    /// The deadline for writing the batch, in ms.
    pub fn poll_timeout(&self) -> Option<u64> {
        (!self.is_empty() && self.in_flight > 0).then_some(self.sent_ms.saturating_add(IN_FLIGHT_TIMEOUT_MS))
    }

    /// Records that one of our updates was applied or rejected.
    pub fn arrived(&mut self) {
        self.in_flight = self.in_flight.saturating_sub(1);
    }

    /// Forgets the updates in flight: Corosync is gone, so they will not be delivered.
    pub fn forget_sent(&mut self) {
        self.in_flight = 0;
    }

    fn is_empty(&self) -> bool {
        self.batch.is_empty() && self.erasures.is_empty()
    }

    pub fn is_due(&self, now_ms: u64) -> bool {
        !self.is_empty() && self.poll_timeout().is_none_or(|at| at <= now_ms)
    }

    /// Takes the batch for sending.
    pub fn take(&mut self, now_ms: u64) -> Option<Document> {
        let mut states = std::mem::take(&mut self.batch).into_values().map(StateUpdate::into_document);
        let mut state = states.next()?;
        if states.len() > 0 {
            let mut status = Document::new("status");
            for state in std::iter::once(state).chain(states) {
                status.import(status.root(), &state, state.root());
            }
            state = status;
        }
        self.ended.clear();
        (self.operations, self.sent_ms) = (0, now_ms);
        self.in_flight = self.in_flight.saturating_add(1);
        Some(state)
    }

    /// Adds an `<lrm_resource>` if there is room; `empty` is the node's state without any. A final result keeps its history
    /// entry until it has been sent to the DC, because the next operation with the same entry would overwrite it.
    pub fn add(&mut self, node: &str, entry: &Document, empty: impl FnOnce() -> StateUpdate) -> bool {
        let entry = entry.root_element();
        let hides = |op: Element<'_>| place_of(node, op).is_some_and(|place| self.ended.contains(&place));
        if self.operations >= OPERATIONS_MAX || entry.children().any(hides) {
            return false;
        }
        for op in entry.children() {
            self.operations += 1;
            if status_of(op) != Some(OpStatus::Pending) {
                self.ended.extend(place_of(node, op));
            }
        }
        self.batch.entry(node.to_string()).or_insert_with(empty).add(entry);
        true
    }

    /// Sets attributes of a remote node's `<node_state>`.
    pub fn set_state(&mut self, node: &str, attributes: &[(&str, &str)]) {
        let state = &mut self
            .batch
            .entry(node.to_string())
            .or_insert_with(|| StateUpdate::of_remote_node(node))
            .state;
        attributes.iter().for_each(|(name, value)| state.set_attr(state.root(), name, value));
    }

    pub fn take_erasures(&mut self) -> Vec<String> {
        std::mem::take(&mut self.erasures)
    }

    pub fn erase(&mut self, xpath: String) {
        self.erasures.push(xpath);
    }

    /// Deletes a remote node's history at this XPath, and its results in the batch.
    pub fn erase_history(&mut self, node: &str, xpath: String) {
        self.batch.remove(node);
        self.erase(xpath);
    }
}

/// Node, resource and name of an entry of the history.
fn place_of(node: &str, op: Element<'_>) -> Option<String> {
    Some(format!("{node} {} {}", op.parent()?.attr("id")?, op.attr("id")?))
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "tests report failure by panicking")]
mod tests {
    use super::*;

    fn add(results: &mut Results, resource: &str, entry: &str, status: &str) -> bool {
        let text = format!(
            "<lrm_resource id='{resource}'><lrm_rsc_op id='{entry}' operation='start' op-status='{status}'/></lrm_resource>"
        );
        results.add("", &Document::parse(&text).unwrap(), || StateUpdate::new("1", "n1"))
    }

    #[test]
    fn results_of_many_resources_make_one_change() {
        let mut results = Results::default();
        for number in 0..OPERATIONS_MAX {
            assert!(add(&mut results, &format!("r{number}"), "last_0", "0"));
        }
        assert!(!add(&mut results, "more", "last_0", "0"), "a change has an end");
        let state = results.take(0).unwrap();
        let resources = state.root_element().path(&["lrm", "lrm_resources"]).unwrap();
        assert_eq!(resources.children().count(), OPERATIONS_MAX);
    }

    /// Work is measured in updates: each makes every node process the whole CIB.
    #[test]
    fn results_are_batched_while_an_update_is_in_flight() {
        let mut results = Results::default();
        let mut changes = 0;
        // One result per ms, and updates that take 20 ms.
        let mut back_ms = None;
        for now_ms in 0..1_000 {
            if back_ms == Some(now_ms) {
                results.arrived();
            }
            assert!(add(&mut results, &format!("r{now_ms}"), "last_0", "0"));
            if results.is_due(now_ms) {
                assert!(results.take(now_ms).is_some());
                (changes, back_ms) = (changes + 1, Some(now_ms + 20));
            }
        }
        assert_eq!(changes, 50);
        // A lost update does not block later ones forever.
        let wait_ms = results.poll_timeout().unwrap();
        assert!(!results.is_due(wait_ms - 1) && results.is_due(wait_ms));
        results.forget_sent();
        assert!(results.is_due(0), "there is no engine any more");
    }

    #[test]
    fn a_final_result_is_not_overwritten_in_a_batch() {
        let mut results = Results::default();
        assert!(add(&mut results, "a", "last_0", "-1"), "it has begun");
        assert!(add(&mut results, "a", "last_0", "0"), "and ended");
        assert!(!add(&mut results, "a", "last_0", "-1"), "the next one must wait");
        assert!(add(&mut results, "a", "monitor_5000", "0"));
        assert!(add(&mut results, "b", "last_0", "0"));
        let state = results.take(0).unwrap();
        let resources = state.root_element().path(&["lrm", "lrm_resources"]).unwrap();
        let resources: Vec<usize> = resources.children().map(|all| all.children().count()).collect();
        assert_eq!(resources, [2, 1]);
    }
}
