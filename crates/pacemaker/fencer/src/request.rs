//! Requests of clients and of other fencers.

use std::collections::BTreeSet;

use base::{NodeId, OpStatus};
use xml::{Document, Element};

use crate::core::{Fencer, Level, Now};
use crate::device::{Registration, WATCHDOG};
use crate::execute::Command;
use crate::message::{call_options, copied, named, number, options, owned, reply, with_attr};
use crate::outcome::{Outcome, exit};

/// Maximum number of requests that wait for agent metadata; further ones run without it.
const MAX_HELD: usize = 1_000;

/// Maximum number of concurrent actions and operations; further ones are rejected.
const MAX_OPEN: usize = 2_000;

/// A client's privilege level; each level includes the previous ones.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Trust {
    /// The user is restricted by ACLs: queries only, and only about these devices.
    Asks(BTreeSet<String>),
    /// May request fencing; devices and levels must be changed through the CIB.
    Fences,
    Full,
}

/// The requester.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Sender {
    /// The fencer of a node.
    Peer(String),
    Client {
        id: String,
        trust: Trust,
    },
}

impl Sender {
    pub fn peer(&self) -> Option<&str> {
        match self {
            Sender::Peer(name) => Some(name),
            Sender::Client { .. } => None,
        }
    }

    fn trust(&self) -> &Trust {
        match self {
            Sender::Peer(_) => &Trust::Full,
            Sender::Client { trust, .. } => trust,
        }
    }

    pub(crate) fn may_see(&self, device: &str) -> bool {
        match self.trust() {
            // A clone instance has a number after its id.
            Trust::Asks(devices) => devices.contains(device.split(':').next().unwrap_or(device)),
            Trust::Fences | Trust::Full => true,
        }
    }
}

/// A deferred request.
#[derive(Debug, Clone)]
pub struct Held {
    pub sender: Sender,
    pub message: Document,
}

/// Whether a request acts on a node or changes state, as opposed to being a query.
fn is_act(op: &str, message: Element<'_>) -> bool {
    match op {
        "st_fence" | "st_relay" => true,
        "st_execute" => with_attr(message, "st_device_action")
            .and_then(|part| part.attr("st_device_action"))
            .is_none_or(|action| !matches!(action, "list" | "status" | "monitor" | "metadata")),
        "st_fence_history" => call_options(message) & options::CLEANUP != 0,
        _ => false,
    }
}

fn client_name(message: Element<'_>) -> &str {
    message.attr("st_clientname").unwrap_or("a client")
}

impl Fencer {
    /// Holds requests while agent metadata is being fetched, since the replies would be wrong without it.
    pub(crate) fn hold_or_dispatch(&mut self, now: Now, held: Held) {
        if self.questions.are_urgent() && self.held.len() < MAX_HELD {
            self.held.push_back(held);
        } else {
            self.carry_out(now, held, true);
        }
    }

    pub(crate) fn release(&mut self, now: Now) {
        while !self.questions.are_urgent()
            && let Some(held) = self.held.pop_front()
        {
            // Its agent's metadata has been requested already, so proceed regardless of the result.
            self.carry_out(now, held, false);
        }
    }

    fn carry_out(&mut self, now: Now, held: Held, may_wait: bool) {
        let root = held.message.root_element();
        let agent = named(root, "st_device_id").and_then(|device| device.attr("agent"));
        if may_wait
            && root.attr("st_op") == Some("st_device_register")
            && agent.is_some_and(|agent| self.request_metadata(now, agent))
        {
            return self.held.push_front(held);
        }
        let Held { sender, message } = held;
        let root = message.root_element();
        let op = root.attr("st_op").unwrap_or("");
        let bits = call_options(root);
        let is_full = self.commands.len() >= MAX_OPEN || self.operations.len() >= MAX_OPEN;
        let outcome = match op {
            "st_execute" | "st_fence" | "st_relay" | "st_query" if is_full => {
                Some(Outcome::error(OpStatus::Error, "too many actions are queued"))
            }
            _ if matches!(sender.trust(), Trust::Asks(_)) && is_act(op, root) => {
                self.log(Level::Warning, format!("ACLs deny '{op}' to {}", client_name(root)));
                Some(Outcome::new(
                    OpStatus::Invalid,
                    exit::INSUFFICIENT_PRIV,
                    Some("ACLs deny this request to this user"),
                ))
            }
            "st_device_register" | "st_device_remove" => self.handle_device(now, &sender, op, root),
            "st_level_add" | "st_level_remove" => self.handle_level(&sender, op, root),
            "st_execute" => self.handle_execute(now, &sender, root),
            "st_fence" if sender.peer().is_some() => self.fence_here(now, &sender, root),
            "st_fence" => self.handle_fence(now, root),
            "st_relay" => self.handle_relay(now, &sender, root),
            "st_query" => {
                self.note_query(now, &sender, root);
                if with_attr(root, "st_device_id").and_then(|part| part.attr("st_device_id"))
                    != Some("manual_ack")
                {
                    self.handle_query(now, sender, root);
                }
                return;
            }
            "st_fence_history" => {
                return match sender.peer() {
                    Some(peer) => self.receive_history(now, peer, root),
                    None => self.serve_history(&sender, root),
                };
            }
            "st_timeout_update" => {
                let client = root.attr("st_clientid").unwrap_or("").to_string();
                let timeout_s = number(root, "st_timeout").unwrap_or(0);
                return self.tell_timeout(&client, root.attr("st_callid").unwrap_or(""), timeout_s);
            }
            _ => {
                let from = sender.peer().unwrap_or("a client");
                self.log(Level::Warning, format!("Unknown request '{op}' from {from}"));
                Some(Outcome::new(
                    OpStatus::Invalid,
                    exit::PROTOCOL,
                    Some(&format!("Unknown request type '{op}'")),
                ))
            }
        };
        if let Some(outcome) = outcome {
            self.reply(&sender, bits, reply(&copied(root), &outcome));
        }
    }

    fn handle_device(
        &mut self,
        now: Now,
        sender: &Sender,
        op: &str,
        message: Element<'_>,
    ) -> Option<Outcome> {
        let part = named(message, "st_device_id");
        let id = part.and_then(|part| part.attr("id")).unwrap_or("").to_string();
        let outcome = if *sender.trust() != Trust::Full {
            let reason = "Unprivileged users must change devices via CIB";
            Outcome::new(OpStatus::Invalid, exit::INSUFFICIENT_PRIV, Some(reason))
        } else if op == "st_device_remove" {
            self.remove_device(now, &id, false);
            Outcome::success()
        } else {
            match part.and_then(Registration::read) {
                Some(given) => self.register(now, given, false),
                None => Outcome::bad_request(),
            }
        };
        let mut data = Document::new(op);
        let root = data.root();
        data.set_attr(root, "st_device_id", &id);
        self.notify(op, &outcome, Some(&data));
        Some(outcome)
    }

    fn handle_level(&mut self, sender: &Sender, op: &str, message: Element<'_>) -> Option<Outcome> {
        if *sender.trust() != Trust::Full {
            let reason = "Unprivileged users must change levels via CIB";
            return Some(Outcome::new(OpStatus::Invalid, exit::INSUFFICIENT_PRIV, Some(reason)));
        }
        let Some(level) = named(message, "fencing-level") else { return Some(Outcome::bad_request()) };
        let done = if op == "st_level_add" { self.topology.add(level) } else { self.topology.remove(level) };
        let outcome = done.err().unwrap_or_else(Outcome::success);
        if let Some(reason) = &outcome.reason {
            self.log(Level::Warning, reason.clone());
        }
        Some(outcome)
    }

    /// An action on one device of this node: list, monitor, status.
    fn handle_execute(&mut self, now: Now, sender: &Sender, message: Element<'_>) -> Option<Outcome> {
        let Some(command) = Command::read(now, sender, message) else { return Some(Outcome::bad_request()) };
        let Some(id) = command.device.clone() else { return Some(Outcome::bad_request()) };
        if id == WATCHDOG && self.settings.watchdog_ms > 0 {
            let mut outcome = Outcome::success();
            if command.action == "list" {
                outcome.output = Some(self.settings.watchdog_list());
            }
            if matches!(command.action.as_str(), "list" | "monitor") {
                return Some(outcome);
            }
        }
        match self.devices.get(&id).filter(|_| sender.may_see(&id)) {
            None => Some(Outcome::error(OpStatus::NoFenceDevice, format!("'{id}' not found"))),
            // The executor must learn that a device is no longer started here. An administrator may test it from any node.
            Some(device) if command.is_resource_monitor() && !device.by_client => {
                Some(Outcome::error(OpStatus::NoFenceDevice, format!("'{id}' not active")))
            }
            Some(_) => {
                let key = self.add_command(command);
                self.schedule(now, key, &id);
                None
            }
        }
    }

    /// Handles the coordinator's request to execute fencing on this node.
    fn fence_here(&mut self, now: Now, sender: &Sender, message: Element<'_>) -> Option<Outcome> {
        let Some(mut command) = Command::read(now, sender, message) else {
            return Some(Outcome::bad_request());
        };
        let Some(target) = command.target.clone() else { return Some(Outcome::bad_request()) };
        command.target = Some(self.node_name(&target, command.options));
        match command.device.clone() {
            Some(id) if !self.devices.contains_key(&id) => {
                let reason = format!("Requested device '{id}' not found");
                self.send_end(&command, &Outcome::error(OpStatus::NoFenceDevice, reason), 0, false);
            }
            Some(id) => {
                let key = self.add_command(command);
                self.schedule(now, key, &id);
            }
            None => {
                let key = self.add_command(command);
                self.find_devices(now, key);
            }
        }
        None
    }

    /// Handles a client's fencing request.
    fn handle_fence(&mut self, now: Now, message: Element<'_>) -> Option<Outcome> {
        let part = with_attr(message, "st_target");
        if part.is_some_and(|part| part.attr("st_target") == Some("")) {
            return Some(Outcome::error(OpStatus::NoFenceDevice, "no target node was specified"));
        }
        let target = part.and_then(|part| owned(part, "st_target"));
        let action = part.and_then(|part| owned(part, "st_device_action"));
        let (Some(part), Some(target), Some(action)) = (part, target, action) else {
            return Some(Outcome::bad_request());
        };
        let bits = call_options(message);
        let target = self.node_name(&target, bits);
        let client = client_name(message);
        if bits & options::MANUAL_ACK != 0 {
            self.log(
                Level::Notice,
                format!("Received manual confirmation from {client} that {target} is fenced"),
            );
            self.confirm_manually(now, message, part, &target);
            return None;
        }
        self.log(Level::Notice, format!("Client {client} wants to fence ({action}) {target}"));
        let tolerance_s = number(part, "st_tolerance").unwrap_or(0);
        if self.was_fenced_lately(now, &target, &action, tolerance_s) {
            return Some(Outcome::success());
        }

        // A target that coordinates its own fencing cannot announce the result, so it would be fenced again.
        let is_other = |id: &&NodeId| **id != self.config.id;
        let other = self.members.iter().find(is_other).and_then(|id| self.names.get(id)).cloned();
        match other {
            Some(other) if self.is_own(&target) => {
                self.log(Level::Notice, format!("Forwarding self-fencing request to {other}"));
                let mut relay = message.document().extract(message.id());
                let root = relay.root();
                relay.set_attr(root, "st_op", "st_relay");
                self.send(Some(&other), relay);
            }
            _ => self.start_operation(now, message, part, &target),
        }
        None
    }

    /// Handles a peer's request that we coordinate its fencing.
    fn handle_relay(&mut self, now: Now, sender: &Sender, message: Element<'_>) -> Option<Outcome> {
        let part = with_attr(message, "st_target");
        let target = part.and_then(|part| owned(part, "st_target"));
        let action = part.and_then(|part| owned(part, "st_device_action"));
        let (Some(part), Some(target), Some(action)) = (part, target, action) else {
            return Some(Outcome::bad_request());
        };
        let target = self.node_name(&target, call_options(message));
        let from = sender.peer().unwrap_or("a client");
        let text = format!("Received forwarded request of {from} to fence ({action}) {target}");
        self.log(Level::Notice, text);
        self.start_operation(now, message, part, &target);
        None
    }
}
