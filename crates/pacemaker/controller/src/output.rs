//! What the controller asks of its driver.

use std::collections::{BTreeSet, VecDeque};

use cib::{Operation, options};
use xml::Document;

#[cfg(doc)]
use crate::Controller;
use crate::message::{Messages, Route};
use crate::{Env, FenceOrder};

/// The severity of a log line.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Level {
    Error,
    Warning,
    Notice,
}

/// An action for the driver. Actions must be performed in order.
#[derive(Debug)]
pub enum Output {
    /// To one node's controller, or to all.
    Send { host: Option<String>, message: Document },
    /// An ordered change of the CIB; answer with [`Controller::handle_cib_reply`].
    Cib { call: u32, operation: Operation, section: Option<String>, options: u32, data: Option<Document> },
    /// Sync our CIB to all nodes.
    SyncOurs,
    /// Ask a node to distribute its CIB.
    SyncFrom(String),
    /// Run the scheduler on the current CIB; answer with [`Controller::handle_graph`].
    Schedule(u32),
    /// Set (or with `None` delete) a transient attribute. `value` may be `value++`.
    Attribute { node: String, name: String, value: Option<String> },
    /// Clear the failures of a resource on a node: (resource, node, operation and interval).
    ClearFailures { resource: String, node: String, operation: Option<(String, u64)> },
    /// Fence a node, or unfence it with `on`; answer with [`Controller::handle_fenced`].
    Fence(FenceOrder),
    /// A remote node runs nothing any more: drop its attributes, and tell the other nodes.
    RemoteDown(String),
    /// This node is isolated and exiting, and has given up stopping these resources: they may still be running.
    StillRuns(Vec<String>),
    /// Announce the addresses among these resources again, because another node has had them too.
    Announce(Vec<String>),
    /// Reset this host immediately, as required by `no-quorum-policy`.
    SelfFence,
    /// The daemon may exit.
    Exit,
    /// A line for the log.
    Log(Level, String),
}

/// The outputs that the driver has not taken, and the CIB changes that it has not answered.
#[derive(Debug, Default)]
pub(crate) struct Outbox {
    outputs: VecDeque<Output>,
    messages: Messages,
    open_calls: BTreeSet<u32>,
    last_call: u32,
}

impl Outbox {
    pub fn push(&mut self, output: Output) {
        self.outputs.push_back(output);
    }

    pub fn pop(&mut self) -> Option<Output> {
        self.outputs.pop_front()
    }

    /// Logs a notice. The lines that log monitors and guides depend on have upstream's wording.
    pub fn log(&mut self, text: impl Into<String>) {
        self.log_at(Level::Notice, text);
    }

    pub fn log_at(&mut self, level: Level, text: impl Into<String>) {
        self.push(Output::Log(level, text.into()));
    }

    /// Sends a request to the controllers that `route` names.
    pub fn send(
        &mut self,
        env: &Env<'_>,
        origin: &str,
        route: Route<'_>,
        body: Option<&Document>,
        attributes: &[(&str, String)],
    ) {
        let mut message = self.messages.request(origin, route, env.wall_s, body);
        for (name, value) in attributes {
            message.set_attr(message.root(), name, value);
        }
        self.push(Output::Send { host: route.host.map(str::to_string), message });
    }

    pub fn set_attribute(&mut self, node: &str, name: &str, value: String) {
        self.push(Output::Attribute { node: node.into(), name: name.into(), value: Some(value) });
    }

    /// Merges an element into a section of the CIB, and creates it if necessary.
    pub fn write(&mut self, section: &str, data: Document) {
        self.change_cib(Operation::Modify, section, options::CAN_CREATE, Some(data));
    }

    /// Changes an element of the CIB, if it exists.
    pub fn modify(&mut self, section: &str, data: Document) {
        self.change_cib(Operation::Modify, section, 0, Some(data));
    }

    pub fn write_root(&mut self, attributes: &[(&str, &str)]) {
        self.modify("cib", element("cib", attributes));
    }

    pub fn delete(&mut self, xpath: &str) {
        self.change_cib(Operation::Delete, xpath, options::XPATH | options::MULTIPLE, None);
    }

    fn change_cib(&mut self, operation: Operation, section: &str, bits: u32, data: Option<Document>) {
        self.last_call = self.last_call.wrapping_add(1).max(1);
        self.open_calls.insert(self.last_call);

        let options = bits | options::QUORUM_OVERRIDE;
        self.push(Output::Cib {
            call: self.last_call,
            operation,
            section: Some(section.into()),
            options,
            data,
        });
    }

    pub fn has_open_calls(&self) -> bool {
        !self.open_calls.is_empty()
    }

    pub fn close_call(&mut self, call: u32) {
        self.open_calls.remove(&call);
    }

    pub fn abandon_calls(&mut self) {
        self.open_calls.clear();
    }
}

/// A document of one element.
pub(crate) fn element(name: &str, attributes: &[(&str, &str)]) -> Document {
    let mut document = Document::new(name);
    for (name, value) in attributes {
        document.set_attr(document.root(), name, value);
    }
    document
}
