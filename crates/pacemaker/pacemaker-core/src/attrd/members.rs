//! Attributes of nodes that join, leave or restart.
//!
//! After each membership change every node sends its own values, and the DC sends all that it has. A node's attributes
//! survive a crash of its daemon or its Corosync in two places: the other nodes keep them while they wait for it, and the
//! daemon saves its own, because there may be no other node.

use std::collections::BTreeSet;

use attributes::{Definition, PROTOCOL_VERSION, Source, Update, message};
use base::NodeId;
use cib::{Operation as CibOperation, options};
use controller::message::{Messages, Route};
use xml::{Document, Element};

use super::DAEMON;
use crate::core::{Now, Pacemaker};
use crate::output::{Group, Members, Output};

const PROTOCOL_ATTRIBUTE: &str = "#attrd-protocol";
/// Attributes that are not saved. After a restart they would shut the node down or fence it again, or skip the unfencing of a
/// node that was fenced meanwhile.
const NOT_SAVED: [&str; 6] =
    ["shutdown", "terminate", "#node-unfenced", "#digests-all", "#digests-secure", PROTOCOL_ATTRIBUTE];

/// Describes the sender's own values in a table. Upstream's tables lack this attribute.
const OWN_VALUES: &str = "relevo_own";
/// The sender has no other values than these.
const COMPLETE: &str = "complete";
/// The sender saved these values before it crashed.
const SAVED: &str = "saved";
/// `attr_writer` in the messages of a Pacemaker that has won the writer election.
const ELECTION_WON: &str = "3";

/// What this node knows about the members of the attribute group.
#[derive(Debug, Default)]
pub(crate) struct Membership {
    nodes: Vec<NodeId>,
    /// Nodes outside the group whose values are kept for as long as the controller waits for them.
    awaited: BTreeSet<NodeId>,
    /// A Pacemaker node that writes attributes too, and sends the alerts for them.
    foreign_writer: Option<String>,
    /// Our values come from before a crash, and may be older than those of the other nodes.
    is_restored: bool,
    has_unsaved: bool,
}

impl Membership {
    pub fn has_foreign_writer(&self) -> bool {
        self.foreign_writer.is_some()
    }

    pub fn is_restored(&self) -> bool {
        self.is_restored
    }

    pub fn note_own_change(&mut self, name: &str) {
        self.has_unsaved |= !NOT_SAVED.contains(&name);
    }
}

impl Pacemaker {
    /// Takes the values that an earlier daemon on this node saved before it crashed.
    pub(crate) fn restore_attributes(&mut self, now: Now, saved: &Document) {
        self.begin(now);
        self.log.notice(DAEMON, "Restoring this node's transient attributes after a crash");
        let own = self.identity.name.clone();
        for update in self.peer_updates(saved.root_element()).iter().filter(|update| update.node == own) {
            self.attributes.apply(now.ms, update, Source::Saved);
        }
        while self.attributes.poll_published().is_some() {}
        self.attribute_members.is_restored = true;
        self.controller.note_restored_state();
        // The node has not been started again, so `PCMK_node_start_state` must not put it in standby.
        self.has_joined = true;
    }

    pub(crate) fn handle_start(&mut self, now: Now) {
        self.begin(now);
        let name = self.identity.name.clone();
        self.note(event_log::Event::Started { node: name.clone() });
        if !self.attribute_members.is_restored {
            self.erase_attributes(&name);
        }
        let private = Definition { is_private: true, ..Definition::default() };
        self.send_defined_attribute(&name, PROTOCOL_ATTRIBUTE, Some(PROTOCOL_VERSION), private);
    }

    /// The output that saves this node's values if they have changed.
    pub(crate) fn poll_saved_attributes(&mut self) -> Option<Output> {
        // The file stands for the whole state. A node that has lost its state must not gain one by crashing again.
        if !self.has_joined || self.has_left() || !std::mem::take(&mut self.attribute_members.has_unsaved) {
            return None;
        }
        let own = self.attributes.entries(|node| self.is_own_node(node)).into_iter();
        let own = own.filter(|entry| entry.value.is_some() && !NOT_SAVED.contains(&entry.name.as_str()));
        Some(Output::SaveAttributes(Some(message::sync(own))))
    }

    pub(crate) fn attribute_members(&mut self, members: &Members) {
        let earlier = std::mem::replace(&mut self.attribute_members.nodes, members.nodes.clone());
        self.attribute_members.is_restored &= earlier.is_empty();
        self.attributes.begin_round();
        let peers = self.controller.peers().filter(|peer| !peer.name.is_empty());
        let peers: Vec<(NodeId, String)> = peers.map(|peer| (peer.id, peer.name.clone())).collect();
        let mut joined = Vec::new();
        for (id, name) in peers {
            if members.nodes.contains(&id) {
                self.attribute_members.awaited.remove(&id);
                joined.extend((!earlier.contains(&id)).then_some(name));
                continue;
            }
            self.attribute_members.foreign_writer.take_if(|writer| *writer == name);
            if members.dead.contains(&id) && !members.hosts_up.contains(&id) {
                self.attribute_members.awaited.remove(&id);
                self.drop_attributes(&name);
            } else {
                self.attribute_members.awaited.insert(id);
            }
        }
        self.drop_attributes_of_absent();
        self.send_table(&joined);
    }

    /// Drops the values of absent nodes that the controller no longer waits for.
    pub(crate) fn drop_attributes_of_absent(&mut self) {
        let awaited = &mut self.attribute_members.awaited;
        // A peer still counts as running if the controller has not yet seen it leave.
        let given_up = self.controller.peers().filter(|peer| !peer.is_running() && !peer.is_restarting());
        let names: Vec<String> =
            given_up.filter(|peer| awaited.remove(&peer.id)).map(|peer| peer.name.clone()).collect();
        names.iter().for_each(|name| self.drop_attributes(name));
    }

    fn drop_attributes(&mut self, node: &str) {
        if self.attributes.entries(|name| name.eq_ignore_ascii_case(node)).is_empty() {
            return;
        }
        self.log.notice(DAEMON, &format!("Removing all {node} attributes for peer loss"));
        self.attributes.remove_node(node);
        if self.controller.is_dc() {
            self.erase_attributes(node);
        }
    }

    fn erase_attributes(&mut self, node: &str) {
        let xpath = format!("//node_state[@uname='{node}']/transient_attributes");
        self.write_cib(CibOperation::Delete, &xpath, options::XPATH | options::QUORUM_OVERRIDE, None);
    }

    /// Sends our own values and those that we kept for the nodes that have `joined`; the DC sends all.
    fn send_table(&mut self, joined: &[String]) {
        let is_sent = |node: &str| {
            self.controller.is_dc()
                || self.is_own_node(node)
                || self.remotes.is_connected(node)
                || joined.iter().any(|name| name == node)
        };
        let mut table = message::sync(self.attributes.entries(is_sent));
        let kind = if self.attribute_members.is_restored { SAVED } else { COMPLETE };
        table.set_attr(table.root(), OWN_VALUES, kind);
        self.send_to_attrd(&table);
    }

    pub(super) fn receive_table(&mut self, from: &str, table: Element<'_>) {
        if self.is_own_node(from) {
            return;
        }
        let mut entries = self.peer_updates(table);
        let kind = table.attr(OWN_VALUES);
        if kind == Some(COMPLETE) {
            let listed = entries.iter().filter(|entry| entry.node == from);
            let listed: BTreeSet<&str> = listed.map(|entry| entry.name.as_str()).collect();
            let mut stale = self.attributes.entries(|node| node == from);
            stale.retain(|entry| !listed.contains(entry.name.as_str()));
            entries.extend(stale.into_iter().map(|entry| Update { value: None, ..entry }));
        }
        let mut corrections = Vec::new();
        for entry in entries {
            if entry.node == from {
                self.apply_attribute(
                    from,
                    &entry,
                    if kind == Some(SAVED) { Source::Saved } else { Source::Owner },
                );
            } else if !self.is_own_node(&entry.node) || self.attribute_members.is_restored {
                self.apply_attribute(from, &entry, Source::Peer);
            } else if !self.attributes.agrees_with(&entry) {
                // A node is authoritative for its own values.
                let value = self.attributes.value(&entry.name, &entry.node).map(str::to_string);
                corrections.push(Update { value, ..entry });
            }
        }
        if !corrections.is_empty() {
            self.send_to_attrd(&message::sync(corrections));
        }
    }

    /// Pacemaker's attribute managers elect a writer, and write nothing until every member has voted or two minutes have
    /// passed. We always concede, because a Pacemaker DC needs a writer.
    pub(super) fn follow_election(&mut self, from: &str, message: Element<'_>) {
        if message.attr("attr_writer") == Some(ELECTION_WON) {
            self.attribute_members.foreign_writer = Some(from.to_string());
        }
        if message.attr("crm_task") != Some("vote") {
            return;
        }
        let route = Route { task: "no-vote", to: "attrd", from: "attrd", host: Some(from) };
        let mut answer = Messages::new().request("send_no_vote", route, self.now.wall_s, None);
        for name in ["election-owner", "election-id"] {
            answer.set_attr(answer.root(), name, message.attr(name).unwrap_or(""));
        }
        self.send(Group::Attributes, Some(from), answer.to_text());
    }
}
