//! Everything that leaves the daemon, in the order in which it must be performed.

use std::collections::VecDeque;

use cib::{Operation, options};
use event_log::{Entry, Event};
use xml::Document;

use crate::common::result_batch::{CALL, NO_CALL, Results, StateUpdate};
use crate::interface::{Group, Identity, Level, Line, Now, Output};

#[derive(Debug)]
pub(super) struct Outbox {
    identity: Identity,
    now: Now,
    /// These go before all other outputs.
    lines: VecDeque<Line>,
    outputs: VecDeque<Output>,
    /// Messages to this node's own controller.
    loopback: VecDeque<Document>,
    /// These are written before any other change of the CIB is sent.
    results: Results,
}

impl Outbox {
    pub fn new(identity: &Identity, now: Now) -> Outbox {
        Outbox {
            identity: identity.clone(),
            now,
            lines: VecDeque::new(),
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
        if host == Some(self.identity.name.as_str()) {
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
        let change = cib::message::change(&self.identity.name, call, operation, section, bits, data);
        self.send(Group::Cib, None, change.to_text());
    }

    /// Takes an `<lrm_resource>` with new results; [`Outbox::write_results`] writes it.
    pub fn add_result(&mut self, remote: Option<&str>, entry: &Document) {
        let node = remote.unwrap_or("");
        if !self.results.add(node, entry, || StateUpdate::of(&self.identity, remote)) {
            self.write_results();
            self.results.add(node, entry, || StateUpdate::of(&self.identity, remote));
        }
    }

    /// Writes the batched results immediately.
    pub fn write_results(&mut self) {
        // Both are taken first, because sending any change writes the batch.
        let erasures = self.results.take_erasures();
        let state = self.results.take(self.now.ms);
        if !erasures.is_empty() {
            let bits = options::XPATH | options::MULTIPLE | options::QUORUM_OVERRIDE;
            self.internal_cib(NO_CALL, Operation::Delete, Some(&erasures.join("|")), bits, None);
        }
        if let Some(state) = state {
            let bits = options::CAN_CREATE | options::QUORUM_OVERRIDE;
            self.internal_cib(CALL, Operation::Modify, Some("status"), bits, Some(&state));
        }
    }

    /// Logs an event. `id` is set if all nodes give it the same one.
    pub fn note(&mut self, id: Option<String>, event: Event) {
        self.outputs.push_back(Output::Note(Entry { id, ..Entry::new(self.now.wall_ms(), event) }));
    }

    pub fn log(&mut self, daemon: &'static str, level: Level, text: String) {
        self.lines.push_back(Line { daemon, level, text });
    }

    pub fn poll_line(&mut self) -> Option<Line> {
        self.lines.pop_front()
    }
}
