//! Attributes of nodes that join, leave or restart.
//!
//! After each membership change every node sends its own values, and the DC sends all that it has. A node's attributes
//! survive a crash of its daemon or its Corosync in two places: the other nodes keep them while they wait for it, and the
//! daemon saves its own, because there may be no other node.

use std::collections::BTreeSet;

use attributes::{Definition, PROTOCOL_VERSION, Source, Update, message};
use base::NodeId;
use controller::message::{Messages, Route};
use pacemaker_wire::own::attributes::{OWN_VALUES, OwnValues};
use xml::{Document, Element};

use super::unconfirmed::marked_name;
use super::writes::erase_attributes;
use super::{Attrd, Context, DAEMON};
use crate::common::Effect;
use crate::interface::{Group, Members};

const PROTOCOL_ATTRIBUTE: &str = "#attrd-protocol";
/// Attributes that are not saved. After a restart they would shut the node down or fence it again, or skip the unfencing of a
/// node that was fenced meanwhile.
const NOT_SAVED: [&str; 6] =
    ["shutdown", "terminate", "#node-unfenced", "#digests-all", "#digests-secure", PROTOCOL_ATTRIBUTE];

/// `attr_writer` in the messages of a Pacemaker that has won the writer election.
const ELECTION_WON: &str = "3";

/// What this node knows about the members of the attribute group.
#[derive(Debug, Default)]
pub(super) struct Membership {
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

impl Attrd {
    /// Takes the values that an earlier daemon on this node saved before it crashed.
    pub fn restore(&mut self, context: &Context<'_>, saved: &Document, was_alone: bool) {
        self.effects.notice(DAEMON, "Restoring this node's transient attributes after a crash");
        let own = context.name.to_string();
        for update in
            self.peer_updates(context, saved.root_element()).iter().filter(|update| update.node == own)
        {
            self.table.apply(context.now.ms, update, Source::Saved);
        }
        self.mark_restored(context, saved.root_element(), was_alone);
        while self.table.poll_published().is_some() {}
        self.members.is_restored = true;
    }

    pub fn start(&mut self, context: &Context<'_>) {
        let name = context.name.to_string();
        if !self.members.is_restored {
            self.unconfirmed.start_afresh();
            erase_attributes(&mut self.effects, context.name, &name);
        }
        let private = Definition { is_private: true, ..Definition::default() };
        self.set_defined(context, &name, PROTOCOL_ATTRIBUTE, Some(PROTOCOL_VERSION), private);
    }

    /// This node's values, if they have changed since they were saved.
    pub fn poll_unsaved(&mut self, context: &Context<'_>) -> Option<Document> {
        if !std::mem::take(&mut self.members.has_unsaved) {
            return None;
        }
        let own = self.table.entries(|node| context.is_own_node(node)).into_iter();
        let own = own.filter(|entry| entry.value.is_some() && !NOT_SAVED.contains(&entry.name.as_str()));
        let mut table = message::sync(own);
        self.unconfirmed.describe_saved(&mut table);
        Some(table)
    }

    pub fn handle_members(&mut self, context: &Context<'_>, members: &Members) {
        let earlier = std::mem::replace(&mut self.members.nodes, members.nodes.clone());
        self.members.is_restored &= earlier.is_empty();
        self.table.begin_round();
        let peers = context.controller.peers().filter(|peer| !peer.name.is_empty());
        let peers: Vec<(NodeId, String)> = peers.map(|peer| (peer.id, peer.name.clone())).collect();
        let mut joined = Vec::new();
        for (id, name) in peers {
            if members.nodes.contains(&id) {
                self.members.awaited.remove(&id);
                if !earlier.contains(&id) {
                    joined.push(name);
                }
                continue;
            }
            self.members.foreign_writer.take_if(|writer| *writer == name);
            if members.dead.contains(&id) && !members.hosts_up.contains(&id) {
                self.members.awaited.remove(&id);
                self.drop_node(context, &name);
            } else {
                self.members.awaited.insert(id);
            }
        }
        self.drop_absent(context);
        if !self.own_marked_names(context).is_empty() {
            // Upstream has not seen this node leave if the supervisor stood in for it, and sends its table only on request.
            self.broadcast(&message::new("attrd_client_sync", "sync"));
        }
        self.send_table(context, &joined);
    }

    /// Drops the values of absent nodes that the controller no longer waits for.
    pub fn drop_absent(&mut self, context: &Context<'_>) {
        let awaited = &mut self.members.awaited;
        // A peer still counts as running if the controller has not yet seen it leave.
        let given_up = context.controller.peers().filter(|peer| !peer.is_running() && !peer.is_restarting());
        let names: Vec<String> =
            given_up.filter(|peer| awaited.remove(&peer.id)).map(|peer| peer.name.clone()).collect();
        for name in &names {
            self.drop_node(context, name);
        }
    }

    /// Forgets the values of a node on request.
    pub(super) fn purge_node(&mut self, context: &Context<'_>, node: &str) {
        let had_values = !self.table.entries(|name| name.eq_ignore_ascii_case(node)).is_empty();
        self.table.remove_node(node);

        // The host of the connection deletes them from the CIB too, but through another group. If that deletion has
        // overtaken the request, the writer has restored them, and a shutdown request would keep the node stopped.
        if had_values && context.controller.is_dc() && context.is_remote_node(node) {
            erase_attributes(&mut self.effects, context.name, node);
        }
    }

    fn drop_node(&mut self, context: &Context<'_>, node: &str) {
        if self.table.entries(|name| name.eq_ignore_ascii_case(node)).is_empty() {
            return;
        }
        self.effects.notice(DAEMON, &format!("Removing all {node} attributes for peer loss"));
        self.table.remove_node(node);
        if context.controller.is_dc() {
            erase_attributes(&mut self.effects, context.name, node);
        }
    }

    /// Sends our own values and those that we kept for the nodes that have `joined`; the DC sends all.
    fn send_table(&mut self, context: &Context<'_>, joined: &[String]) {
        let is_sent = |node: &str| {
            context.controller.is_dc()
                || context.is_own_node(node)
                || context.remotes.is_connected(node)
                || joined.iter().any(|name| name == node)
        };
        let mut entries = self.table.entries(is_sent);
        // Pacemaker takes every protocol version in a table for the sender's, and would wait for confirmations from us.
        entries.retain(|entry| {
            entry.name != PROTOCOL_ATTRIBUTE || entry.value.as_deref() == Some(PROTOCOL_VERSION)
        });

        let mut table = message::sync(entries);
        let kind = if self.members.is_restored { OwnValues::Saved } else { OwnValues::Complete };
        OWN_VALUES.write(&mut table, &kind);
        self.unconfirmed.describe_sent(&mut table);
        self.broadcast(&table);
    }

    pub(super) fn receive_table(&mut self, context: &Context<'_>, from: &str, table: Element<'_>) {
        if context.is_own_node(from) {
            return;
        }
        let mut entries = self.peer_updates(context, table);
        let kind = OWN_VALUES.read(table);
        if kind == Some(OwnValues::Complete) {
            let listed = entries.iter().filter(|entry| entry.node == from);
            let listed: BTreeSet<&str> = listed.map(|entry| entry.name.as_str()).collect();
            let mut stale = self.table.entries(|node| node == from);
            stale.retain(|entry| !listed.contains(entry.name.as_str()));
            entries.extend(stale.into_iter().map(|entry| Update { value: None, ..entry }));
        }
        self.drop_outdated(&mut entries);

        let marked = marked_values(&entries);
        let mut corrections = Vec::new();
        for entry in entries {
            if entry.node == from {
                let source = if kind == Some(OwnValues::Saved) { Source::Saved } else { Source::Owner };
                self.apply(context, from, &entry, source);
            } else if !context.is_own_node(&entry.node) {
                self.apply(context, from, &entry, Source::Peer);
            } else if marked.contains(&subject(&entry)) {
                corrections.extend(self.disown(entry));
            } else if marked_name(&entry.name).is_none() {
                corrections.extend(self.receive_own_value(context, from, entry));
            }
        }
        for name in self.cleared_by_inquiry(context, from, table) {
            corrections.extend(self.confirm(context, &name));
        }

        if !corrections.is_empty() {
            self.broadcast(&message::sync(corrections));
        }
    }

    /// Drops the unconfirmed values for which this node has confirmed ones, and their marks. They would undo an update that
    /// their node has missed.
    fn drop_outdated(&self, entries: &mut Vec<Update>) {
        let mut outdated = marked_values(entries);
        outdated.retain(|(node, name)| self.has_entry(node, name) && !self.is_marked(node, name));
        if !outdated.is_empty() {
            entries.retain(|entry| !outdated.contains(&subject(entry)));
        }
    }

    /// Deletes an unconfirmed value, or its mark, that another node has kept from an earlier incarnation of this one. Only the
    /// owner removes a mark, so it would bar this node's promotion for ever.
    fn disown(&self, entry: Update) -> Option<Update> {
        let (node, name) = subject(&entry);
        (!self.has_entry(&node, &name) && !self.is_marked(&node, &name))
            .then_some(Update { value: None, ..entry })
    }

    /// Handles another node's copy of one of our values. Returns the entries that correct the other nodes.
    fn receive_own_value(&mut self, context: &Context<'_>, from: &str, entry: Update) -> Vec<Update> {
        if self.is_marked(&entry.node, &entry.name) {
            self.apply(context, from, &entry, Source::Peer);
            return self.confirm(context, &entry.name);
        }
        if self.members.is_restored {
            self.apply(context, from, &entry, Source::Peer);
        } else if !self.table.agrees_with(&entry) {
            // A node is authoritative for its own values.
            let value = self.table.value(&entry.name, &entry.node).map(str::to_string);
            return vec![Update { value, ..entry }];
        }
        Vec::new()
    }

    /// Pacemaker's attribute managers elect a writer, and write nothing until every member has voted or two minutes have
    /// passed. We always concede, because a Pacemaker DC needs a writer.
    pub(super) fn follow_election(&mut self, context: &Context<'_>, from: &str, message: Element<'_>) {
        if message.attr("attr_writer") == Some(ELECTION_WON) {
            self.members.foreign_writer = Some(from.to_string());
        }
        if message.attr("crm_task") != Some("vote") {
            return;
        }
        let route = Route { task: "no-vote", to: "attrd", from: "attrd", host: Some(from) };
        let mut answer = Messages::new().request("send_no_vote", route, context.now.wall_s, None);
        for name in ["election-owner", "election-id"] {
            answer.set_attr(answer.root(), name, message.attr(name).unwrap_or(""));
        }
        self.effects.ask(Effect::Send {
            group: Group::Attributes,
            to: Some(from.into()),
            text: answer.to_text(),
        });
    }
}

/// The node and the attribute that an entry sets or marks.
fn subject(entry: &Update) -> (String, String) {
    (entry.node.clone(), marked_name(&entry.name).unwrap_or(&entry.name).to_string())
}

/// The values that a table marks as unconfirmed.
fn marked_values(entries: &[Update]) -> BTreeSet<(String, String)> {
    entries
        .iter()
        .filter(|entry| entry.value.is_some() && marked_name(&entry.name).is_some())
        .map(subject)
        .collect()
}
