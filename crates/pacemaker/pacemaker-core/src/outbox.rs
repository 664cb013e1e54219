//! Everything that leaves the daemon, in the order in which it must be performed.

use std::collections::VecDeque;

use base::NodeId;
use cib::{Operation, options};
use event_log::{Entry, Event};
use xml::Document;

use crate::core::{Identity, Now};
use crate::output::{Group, Output};
use crate::results::{CALL, Results, StateUpdate};

/// Call number of changes whose reply is not needed.
const NO_CALL: u32 = 0;

#[derive(Debug)]
pub(crate) struct Outbox {
    id: NodeId,
    name: String,
    now: Now,
    outputs: VecDeque<Output>,
    /// Messages to this node's own controller.
    loopback: VecDeque<Document>,
    /// These are written before any other change of the CIB is sent.
    results: Results,
}

impl Outbox {
    pub fn new(identity: &Identity, now: Now) -> Outbox {
        Outbox {
            id: identity.id,
            name: identity.name.clone(),
            now,
            outputs: VecDeque::new(),
            loopback: VecDeque::new(),
            results: Results::default(),
        }
    }

    pub fn set_time(&mut self, now: Now) {
        self.now = now;
    }

    pub fn push(&mut self, output: Output) {
        self.outputs.push_back(output);
    }

    pub fn extend(&mut self, outputs: impl IntoIterator<Item = Output>) {
        self.outputs.extend(outputs);
    }

    pub fn poll_output(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    pub fn poll_loopback(&mut self) -> Option<Document> {
        self.loopback.pop_front()
    }

    pub fn poll_timeout(&self) -> Option<u64> {
        self.results.poll_timeout()
    }

    /// The batch that has not been written yet.
    pub fn results(&mut self) -> &mut Results {
        &mut self.results
    }

    pub fn send(&mut self, group: Group, to: Option<&str>, text: String) {
        if group == Group::Cib {
            // Keep CIB changes in order.
            self.write_results();
        }
        self.outputs.push_back(Output::Send { group, to: to.map(str::to_string), text });
    }

    /// Sends to one node's controller or to all. Messages to this node bypass Corosync.
    pub fn send_controller(&mut self, host: Option<&str>, message: Document) {
        if host == Some(self.name.as_str()) {
            self.loopback.push_back(message);
        } else {
            self.send(Group::Controller, host, message.to_text());
        }
    }

    /// A change that the daemon itself makes.
    pub fn internal_cib(
        &mut self,
        call: u32,
        operation: Operation,
        section: Option<&str>,
        bits: u32,
        data: Option<&Document>,
    ) {
        let change = cib::message::change(&self.name, call, operation, section, bits, data);
        self.send(Group::Cib, None, change.to_text());
    }

    /// Like [`Outbox::internal_cib`], without a reply.
    pub fn write_cib(&mut self, operation: Operation, section: &str, bits: u32, data: Option<&Document>) {
        self.internal_cib(NO_CALL, operation, Some(section), bits, data);
    }

    /// An update without results for a remote node, or else for this one.
    pub fn state_update(&self, remote: Option<&str>) -> StateUpdate {
        remote.map_or_else(|| StateUpdate::new(&self.id.to_string(), &self.name), StateUpdate::of_remote_node)
    }

    /// Takes an `<lrm_resource>` with new results; [`Outbox::write_results`] writes it.
    pub fn add_result(&mut self, remote: Option<&str>, entry: &Document) {
        let node = remote.unwrap_or("");
        let mut results = std::mem::take(&mut self.results);
        if !results.add(node, entry, || self.state_update(remote)) {
            self.results = results;
            self.write_results();
            results = std::mem::take(&mut self.results);
            results.add(node, entry, || self.state_update(remote));
        }
        self.results = results;
    }

    /// Writes the batched results immediately.
    pub fn write_results(&mut self) {
        // Both are taken first, because sending any change writes the batch.
        let erasures = self.results.take_erasures();
        let state = self.results.take(self.now.ms);
        if !erasures.is_empty() {
            let bits = options::XPATH | options::MULTIPLE | options::QUORUM_OVERRIDE;
            self.write_cib(Operation::Delete, &erasures.join("|"), bits, None);
        }
        if let Some(state) = state {
            let bits = options::CAN_CREATE | options::QUORUM_OVERRIDE;
            self.internal_cib(CALL, Operation::Modify, Some("status"), bits, Some(&state));
        }
    }

    pub fn wall_ms(&self) -> i64 {
        self.now.wall_s.saturating_mul(1_000).saturating_add(i64::from(self.now.wall_ns / 1_000_000))
    }

    pub fn note(&mut self, event: Event) {
        self.outputs.push_back(Output::Note(Entry {
            at_ms: self.wall_ms(),
            event,
            is_late: false,
            id: None,
        }));
    }

    /// Logs an event with an id that all nodes give it alike.
    pub fn note_with_id(&mut self, id: String, event: Event) {
        self.outputs.push_back(Output::Note(Entry { id: Some(id), ..Entry::new(self.wall_ms(), event) }));
    }
}
