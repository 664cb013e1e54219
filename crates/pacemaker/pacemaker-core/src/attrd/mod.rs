//! Transient node attributes: updates between the nodes, and writes to the CIB.
//!
//! `clients` serves local programs; `members` handles nodes that join, leave or restart.

mod clients;
mod members;

use attributes::message::{self, Entry};
use attributes::status::Status;
use attributes::{Definition, SetType, Source, Update};
use base::NodeId;
use cib::{Operation as CibOperation, options};
use controller::alerts::Event;
pub(crate) use members::Membership;
use xml::{Document, Element};

use crate::core::Pacemaker;
use crate::output::Group;

const DAEMON: &str = "pacemaker-attrd";
/// Sender of the requests that the controller makes.
const CONTROLLER: &str = "pacemaker-controld";
/// Marks an empty table that asks all nodes to end their write delays. Pacemaker ignores it.
const REFRESH: &str = "relevo_refresh";

impl Pacemaker {
    /// Sets an attribute on behalf of the controller; `None` deletes it.
    pub(crate) fn send_attribute(&mut self, node: &str, name: &str, value: Option<&str>) {
        self.send_defined_attribute(node, name, value, Definition::default());
    }

    fn send_defined_attribute(
        &mut self,
        node: &str,
        name: &str,
        value: Option<&str>,
        definition: Definition,
    ) {
        let value = value.map(|value| self.attributes.expand(name, node, value));
        let update = Update { name: name.into(), value, node: node.into(), definition, ..Update::default() };
        self.send_to_attrd(&message::updates(&[self.identify(update)]));
    }

    pub(crate) fn send_clear_failures(
        &mut self,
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
            (message::IS_REMOTE, node.filter(|node| self.is_remote_node(node)).map(|_| "1")),
            ("attr_clear_operation", operation.map(|(name, _)| name.as_str())),
            ("attr_clear_interval", interval.as_deref()),
        ] {
            if let Some(text) = text {
                message.set_attr(root, key, text);
            }
        }
        self.send_to_attrd(&message);
    }

    /// Makes all nodes forget the attributes of a remote node.
    pub(crate) fn purge_attributes(&mut self, node: &str) {
        let mut message = message::new("create_attrd_op", "peer-remove");
        for (key, text) in [("src", CONTROLLER), ("attr_host", node), (message::IS_REMOTE, "1")] {
            message.set_attr(message.root(), key, text);
        }
        self.send_to_attrd(&message);
    }

    fn send_to_attrd(&mut self, message: &Document) {
        self.send(Group::Attributes, None, message.to_text());
    }

    /// Merges the writer's pending values into the CIB.
    pub(crate) fn write_attributes(&mut self, status: &Status) {
        let bits = options::CAN_CREATE | options::MIXED_UPDATE | options::QUORUM_OVERRIDE;
        self.write_cib(CibOperation::Modify, "status", bits, Some(status.document()));
    }

    pub(crate) fn attributes_timeout(&mut self) {
        self.attributes.handle_timeout(self.now.ms);
        self.alert_attributes();
    }

    /// Handles an attribute group message. All nodes receive the same messages in the same order.
    pub(crate) fn attribute_message(&mut self, from: &str, message: &Document) {
        let root = message.root_element();
        self.follow_election(from, root);
        match root.attr("task").unwrap_or("") {
            "peer-remove" => {
                if let Some(node) = self.node_to_remove(root) {
                    self.attributes.remove_node(&node);
                }
            }
            "clear-failure" => {
                self.forget_last_failure(root);
                for update in self.cleared_failures(root) {
                    self.apply_attribute(from, &update, Source::Update);
                }
            }
            message::SYNC if root.attr(REFRESH).is_some() => {
                self.attributes.end_delays();
                // Pacemaker's writer does not react to the message, so the sender does the writing.
                if from == self.identity.name {
                    self.attributes.write_all();
                }
            }
            message::SYNC => self.receive_table(from, root),
            _ => {
                for update in self.peer_updates(root) {
                    self.apply_attribute(from, &update, Source::Update);
                }
            }
        }
        self.alert_attributes();
    }

    /// The updates in a node's message. One without a node is for every node that has the attribute.
    fn peer_updates(&self, message: Element<'_>) -> Vec<Update> {
        let mut updates = Vec::new();
        for entry in Entry::all(message) {
            let Some(name) = entry.name() else { continue };
            match entry.node() {
                Some(node) => updates.push(self.identify(entry.update(name, node))),
                None => {
                    updates.extend(self.attributes.entries_of(name).map(|old| entry.update(name, &old.node)))
                }
            }
        }
        updates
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

    fn apply_attribute(&mut self, from: &str, update: &Update, source: Source) {
        let Some(change) = self.attributes.apply(self.now.ms, update, source) else { return };
        if self.is_own_node(&change.node) {
            self.attribute_members.note_own_change(&change.name);
        }
        let set = match self.attributes.definition(&change.name).map(|definition| definition.set_type) {
            Some(SetType::Utilization) => " in utilization",
            _ => "",
        };
        let delay = match self.attributes.delay_ms(&change.name) {
            ms if ms == 0 || source != Source::Update => "no".to_string(),
            ms if ms % 1_000 == 0 => format!("{}s", ms / 1_000),
            ms => format!("{ms}ms"),
        };
        let [old, new] = [&change.old, &change.new].map(|value| value.as_deref().unwrap_or("(unset)"));
        let (name, node) = (&change.name, &change.node);
        let text =
            format!("Setting {name}[{node}]{set}: {old} -> {new} | from {from} with {delay} write delay");
        self.log.notice(DAEMON, &text);
    }

    fn is_own_node(&self, node: &str) -> bool {
        node.eq_ignore_ascii_case(&self.identity.name)
    }

    /// The writer sends an alert for each value that it writes.
    fn alert_attributes(&mut self) {
        while let Some(change) = self.attributes.poll_published() {
            if self.controller.is_dc() && !self.attribute_members.has_foreign_writer() {
                let value = change.new.as_deref().unwrap_or("");
                self.alert(&Event::attribute(&change.node, &change.node_id, &change.name, value));
            }
        }
    }

    /// The node that a `peer-remove` message names, by name or by id.
    fn node_to_remove(&self, message: Element<'_>) -> Option<String> {
        let id = message.attr("attr_host_id").and_then(|id| id.parse::<NodeId>().ok());
        let by_id =
            || self.controller.peers().find(|peer| Some(peer.id) == id).map(|peer| peer.name.as_str());
        message.attr("attr_host").or_else(by_id).map(str::to_string)
    }

    /// Handles the scheduler's request to clear a failure on this node or a remote one. The history entry must be deleted too, or the
    /// request is repeated.
    fn forget_last_failure(&mut self, message: Element<'_>) {
        let target = message.attr("attr_host").zip(message.attr("attr_resource"));
        let Some((node, resource)) = target.filter(|_| message.attr("src") == Some(CONTROLLER)) else {
            return;
        };
        let key = format!("{resource}_last_failure_0");
        if node == self.identity.name {
            if self.local.history.entry(resource, &key).is_some() {
                self.remove_entry(None, resource, &key);
            }
        } else if self.remotes.is_connected(node) || self.controller.is_dc() && self.is_remote_node(node) {
            // The DC acts for a remote node that is connected nowhere.
            self.remove_entry(Some(node), resource, &key);
        }
    }

    /// The deletions that a `clear-failure` message stands for.
    fn cleared_failures(&self, message: Element<'_>) -> Vec<Update> {
        let interval =
            message.attr("attr_clear_interval").and_then(base::configured_interval_ms).unwrap_or(0);
        let operation = message.attr("attr_clear_operation").map(|name| (name, interval));
        let names = self.attributes.failure_names(message.attr("attr_resource"), operation);
        let only = message.attr("attr_host");
        let entries = names.iter().flat_map(|name| self.attributes.entries_of(name));
        entries
            .filter(|entry| {
                entry.value.is_some() && only.is_none_or(|only| only.eq_ignore_ascii_case(&entry.node))
            })
            .map(|entry| Update { value: None, ..entry })
            .collect()
    }
}
