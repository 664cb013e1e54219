//! Node attributes: updates of the transient ones between the nodes, and writes to the CIB.
//!
//! `service` and `clients` serve local programs; `members` handles nodes that join, leave or restart; `writes` changes the
//! CIB. `unconfirmed` and `promotion` keep outdated values from promoting anything.

mod clients;
mod members;
mod promotion;
mod service;
mod unconfirmed;
mod writes;

use attributes::message::{self, Entry};
use attributes::status::Status;
use attributes::{Attributes, Change, Definition, SetType, Source, Update};
use base::NodeId;
use controller::Controller;
use controller::alerts::Event;
use members::Membership;
use pacemaker_wire::own::attributes::REFRESH;
pub(crate) use promotion::bar_unconfirmed;
use unconfirmed::Unconfirmed;
pub(crate) use writes::{apply_start_state, set_node_attribute, write_attributes};
use xml::{Document, Element};

use crate::common::{Effect, Effects, RemoteNodes, Shared};
use crate::interface::{Group, Now};

const DAEMON: &str = "pacemaker-attrd";
/// Sender of the requests that the controller makes.
const CONTROLLER: &str = "pacemaker-controld";

/// What the attribute manager reads of the rest of the daemon.
pub(crate) struct Context<'a> {
    now: Now,
    /// This node's name.
    name: &'a str,
    controller: &'a Controller,
    cib: &'a Document,
    remotes: &'a dyn RemoteNodes,
}

impl<'a> Context<'a> {
    pub fn new(shared: &'a Shared, remotes: &'a dyn RemoteNodes) -> Context<'a> {
        Context {
            now: shared.now,
            name: &shared.identity.name,
            controller: &shared.controller,
            cib: &shared.cib,
            remotes,
        }
    }

    fn is_own_node(&self, node: &str) -> bool {
        node.eq_ignore_ascii_case(self.name)
    }

    fn is_remote_node(&self, node: &str) -> bool {
        self.remotes.is_remote_node(self.controller, self.cib, node)
    }

    /// Fills in the node's id, and its name as the cluster spells it.
    fn identify(&self, mut update: Update) -> Update {
        if let Some(peer) = self.controller.peers().find(|peer| peer.name.eq_ignore_ascii_case(&update.node))
        {
            update.node.clone_from(&peer.name);
            update.node_id = peer.id.to_string();
        } else if update.node_id.is_empty() && self.is_remote_node(&update.node) {
            update.node_id.clone_from(&update.node);
        }
        update
    }

    /// The node that a `peer-remove` message names, by name or by id.
    fn node_to_remove(&self, message: Element<'_>) -> Option<String> {
        let id = message.attr("attr_host_id").and_then(|id| id.parse::<NodeId>().ok());
        let by_id =
            || self.controller.peers().find(|peer| Some(peer.id) == id).map(|peer| peer.name.as_str());
        message.attr("attr_host").or_else(by_id).map(str::to_string)
    }
}

/// The attribute manager.
#[derive(Debug, Default)]
pub(crate) struct Attrd {
    table: Attributes,
    members: Membership,
    unconfirmed: Unconfirmed,
    effects: Effects,
}

impl Attrd {
    /// The effects of the calls since the last one.
    pub fn take_effects(&mut self) -> Effects {
        std::mem::take(&mut self.effects)
    }

    pub fn poll_timeout(&self) -> Option<u64> {
        self.table.poll_timeout().into_iter().chain(self.unconfirmed.poll_timeout()).min()
    }

    /// The values to write to the CIB, if this node is the writer.
    pub fn poll_write(&mut self) -> Option<Status> {
        self.table.poll_write()
    }

    pub fn value(&self, name: &str, node: &str) -> Option<&str> {
        self.table.value(name, node)
    }

    pub fn set_writer(&mut self, is_writer: bool) {
        self.table.set_writer(is_writer);
    }

    /// The CIB has lost values.
    pub fn write_again(&mut self) {
        self.table.write_again();
    }

    /// Call for each change of the CIB.
    pub fn handle_cib_change(&mut self, message: Element<'_>, patch: Option<Element<'_>>) {
        let mut changes = cib::message::changes_in(message);
        if changes.any(|change| change.attr("cib_op") == Some("cib_delete"))
            && patch.is_some_and(writes::loses_attributes)
        {
            self.write_again();
        }
    }

    /// Whether this node's values come from before a crash.
    pub fn is_restored(&self) -> bool {
        self.members.is_restored()
    }

    /// Whether a node has an attribute, or has had it.
    pub fn has_entry(&self, node: &str, name: &str) -> bool {
        self.table.entries_of(name).any(|entry| entry.node == node)
    }

    /// Sets an attribute on behalf of the controller; `None` deletes it.
    pub fn set(&mut self, context: &Context<'_>, node: &str, name: &str, value: Option<&str>) {
        self.set_defined(context, node, name, value, Definition::default());
    }

    fn set_defined(
        &mut self,
        context: &Context<'_>,
        node: &str,
        name: &str,
        value: Option<&str>,
        definition: Definition,
    ) {
        let value = value.map(|value| self.table.expand(name, node, value));
        let update = Update { name: name.into(), value, node: node.into(), definition, ..Update::default() };
        self.broadcast(&message::updates(&[context.identify(update)]));
    }

    pub fn clear_failures(
        &mut self,
        context: &Context<'_>,
        resource: Option<&str>,
        node: Option<&str>,
        operation: Option<&(String, u64)>,
    ) {
        let mut message = message::new("create_attrd_op", "clear-failure");
        let root = message.root();
        let interval = operation.map(|(_, interval)| format!("{interval}ms"));
        for (key, text) in [
            ("src", Some(CONTROLLER)),
            ("attr_resource", resource),
            ("attr_host", node),
            (message::IS_REMOTE, node.filter(|node| context.is_remote_node(node)).map(|_| "1")),
            ("attr_clear_operation", operation.map(|(name, _)| name.as_str())),
            ("attr_clear_interval", interval.as_deref()),
        ] {
            if let Some(text) = text {
                message.set_attr(root, key, text);
            }
        }
        self.broadcast(&message);
    }

    /// Makes all nodes forget the attributes of a remote node.
    pub fn purge(&mut self, node: &str) {
        let mut message = message::new("create_attrd_op", "peer-remove");
        for (key, text) in [("src", CONTROLLER), ("attr_host", node), (message::IS_REMOTE, "1")] {
            message.set_attr(message.root(), key, text);
        }
        self.broadcast(&message);
    }

    fn broadcast(&mut self, message: &Document) {
        self.effects.ask(Effect::Send { group: Group::Attributes, to: None, text: message.to_text() });
    }

    pub fn handle_timeout(&mut self, context: &Context<'_>) {
        self.table.handle_timeout(context.now.ms);
        self.end_inquiry_if_due(context);
        self.alert_published(context);
    }

    /// Handles an attribute group message. All nodes receive the same messages in the same order.
    pub fn handle_message(&mut self, context: &Context<'_>, from: &str, message: &Document) {
        let root = message.root_element();
        self.follow_election(context, from, root);
        match root.attr("task").unwrap_or("") {
            "peer-remove" => {
                if let Some(node) = context.node_to_remove(root) {
                    self.purge_node(context, &node);
                }
            }
            "clear-failure" => {
                self.forget_last_failure(root);
                for update in self.cleared_failures(root) {
                    self.apply(context, from, &update, Source::Update);
                }
            }
            message::SYNC if REFRESH.is_in(root) => {
                self.table.end_delays();
                // Pacemaker's writer does not react to the message, so the sender does the writing.
                if from == context.name {
                    self.table.write_all();
                }
            }
            message::SYNC => self.receive_table(context, from, root),
            // Election messages have no task. The other three do not change a value.
            "" | "sync" | "flush" | "confirm" => {}
            task if message::read_task(task).is_none() => {
                self.effects
                    .notice(DAEMON, &format!("Cannot apply the unknown request '{task}' from {from}"));
            }
            _ => {
                for update in self.peer_updates(context, root) {
                    self.apply(context, from, &update, Source::Update);
                    self.note_update(context, from, &update);
                }
            }
        }
        self.alert_published(context);
    }

    /// The updates in a node's message. One without a node is for every node that has the attribute.
    fn peer_updates(&self, context: &Context<'_>, message: Element<'_>) -> Vec<Update> {
        let mut updates = Vec::new();
        for entry in Entry::all(message) {
            let Some(name) = entry.name() else { continue };
            match entry.node() {
                Some(node) => updates.push(context.identify(entry.update(name, node))),
                None => updates.extend(self.table.entries_of(name).map(|old| entry.update(name, &old.node))),
            }
        }
        updates
    }

    fn apply(&mut self, context: &Context<'_>, from: &str, update: &Update, source: Source) {
        let Some(change) = self.table.apply(context.now.ms, update, source) else { return };
        if context.is_own_node(&change.node) {
            self.members.note_own_change(&change.name);
        }
        let set = match self.table.definition(&change.name).map(|definition| definition.set_type) {
            Some(SetType::Utilization) => " in utilization",
            _ => "",
        };
        let delay = match self.table.delay_ms(&change.name) {
            ms if ms == 0 || source != Source::Update => "no".to_string(),
            ms if ms % 1_000 == 0 => format!("{}s", ms / 1_000),
            ms => format!("{ms}ms"),
        };
        let [old, new] = [&change.old, &change.new].map(|value| value.as_deref().unwrap_or("(unset)"));
        let Change { name, node, .. } = &change;
        let text =
            format!("Setting {name}[{node}]{set}: {old} -> {new} | from {from} with {delay} write delay");
        self.effects.notice(DAEMON, &text);
    }

    /// The writer sends an alert for each value that it writes.
    fn alert_published(&mut self, context: &Context<'_>) {
        while let Some(change) = self.table.poll_published() {
            if context.controller.is_dc() && !self.members.has_foreign_writer() {
                let value = change.new.as_deref().unwrap_or("");
                let event = Event::attribute(&change.node, &change.node_id, &change.name, value);
                self.effects.ask(Effect::Alert(event));
            }
        }
    }

    /// Handles the scheduler's request to clear a failure on this node or a remote one. The history entry must be deleted too, or the
    /// request is repeated.
    fn forget_last_failure(&mut self, message: Element<'_>) {
        let target = message.attr("attr_host").zip(message.attr("attr_resource"));
        let Some((node, resource)) = target.filter(|_| message.attr("src") == Some(CONTROLLER)) else {
            return;
        };
        self.effects.ask(Effect::ForgetFailure { node: node.into(), resource: resource.into() });
    }

    /// The deletions that a `clear-failure` message stands for.
    fn cleared_failures(&self, message: Element<'_>) -> Vec<Update> {
        let interval =
            message.attr("attr_clear_interval").and_then(base::configured_interval_ms).unwrap_or(0);
        let operation = message.attr("attr_clear_operation").map(|name| (name, interval));
        let names = self.table.failure_names(message.attr("attr_resource"), operation);
        let only = message.attr("attr_host");
        let entries = names.iter().flat_map(|name| self.table.entries_of(name));
        entries
            .filter(|entry| {
                entry.value.is_some() && only.is_none_or(|only| only.eq_ignore_ascii_case(&entry.node))
            })
            .map(|entry| Update { value: None, ..entry })
            .collect()
    }
}
