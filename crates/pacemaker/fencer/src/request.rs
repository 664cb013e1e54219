//! Requests of clients and of other fencers.

use std::collections::BTreeSet;

use base::{NodeId, OpStatus};
use pacemaker_wire::fencing::{Caller, Fencing, Request, call_options, operation_name};
use xml::{Document, Element};

use crate::call::Call;
use crate::core::{Fencer, Level, Now};
use crate::device::Registration;
use crate::job::{Owner, is_test};
use crate::message::{copied, options, reply};
use crate::outcome::{Outcome, exit};
use crate::topology::Topology;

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
    pub request: Request,
    pub message: Document,
}

/// Whether a request acts on a node or changes state, as opposed to being a query.
fn is_act(request: &Request, call_options: u32) -> bool {
    match request {
        Request::Execute(Some(action)) => !is_test(&action.name) && action.name != "metadata",
        Request::Execute(None) | Request::Order(_) | Request::Fence(_) | Request::Relay(_) => true,
        Request::History => call_options & options::CLEANUP != 0,
        _ => false,
    }
}

fn client_name(message: Element<'_>) -> &str {
    message.attr("st_clientname").unwrap_or("a client")
}

impl Fencer {
    /// Holds requests while agent metadata is being fetched, since the replies would be wrong without it.
    ///
    /// Results are never held, so a peer's word that an operation is pending must not be either: it would follow the result.
    pub(crate) fn hold_or_dispatch(&mut self, now: Now, held: Held) {
        let is_peer_history = held.sender.peer().is_some() && matches!(held.request, Request::History);
        if is_peer_history || !self.questions.are_urgent() || self.held.len() >= MAX_HELD {
            return self.carry_out(now, held, true);
        }

        if matches!(held.request, Request::Query(_)) {
            self.note_query(now, &held.sender, held.message.root_element());
        }
        self.held.push_back(held);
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
        if may_wait
            && let Request::AddDevice(Some(device)) = held.request
            && held.message.attr(device, "agent").is_some_and(|agent| self.request_metadata(now, agent))
        {
            return self.held.push_front(held);
        }

        let Held { sender, request, message } = held;
        let root = message.root_element();
        let outcome =
            self.refusal(&sender, &request, root).or_else(|| self.dispatch(now, &sender, request, root));
        if let Some(outcome) = outcome {
            self.reply(&sender, call_options(root), reply(&copied(root), &outcome));
        }
    }

    /// Applies the limit on open requests, and the ACLs.
    fn refusal(&mut self, sender: &Sender, request: &Request, message: Element<'_>) -> Option<Outcome> {
        let adds_work = matches!(
            request,
            Request::Execute(_)
                | Request::Order(_)
                | Request::Fence(_)
                | Request::Relay(_)
                | Request::Query(_)
        );
        let actions =
            self.calls.len() + self.jobs.values().filter(|job| matches!(job.owner, Owner::Search(_))).count();
        if adds_work && actions.max(self.operations.len()) >= MAX_OPEN {
            return Some(Outcome::error(OpStatus::Error, "too many actions are queued"));
        }

        if matches!(sender.trust(), Trust::Asks(_)) && is_act(request, call_options(message)) {
            let text = format!("ACLs deny '{}' to {}", operation_name(message), client_name(message));
            self.log(Level::Warning, text);
            let reason = "ACLs deny this request to this user";
            return Some(Outcome::new(OpStatus::Invalid, exit::INSUFFICIENT_PRIV, Some(reason)));
        }
        None
    }

    /// Returns the result, unless the request is answered elsewhere or not at all.
    fn dispatch(
        &mut self,
        now: Now,
        sender: &Sender,
        request: Request,
        message: Element<'_>,
    ) -> Option<Outcome> {
        let op = operation_name(message);
        let element = |id: Option<xml::NodeId>| id.map(|id| message.document().element(id));
        let call = |action: Option<_>| Some(Call::new(now, sender.clone(), Caller::read(message)?, action?));
        match request {
            Request::AddDevice(id) | Request::RemoveDevice(id) => {
                let removes = matches!(request, Request::RemoveDevice(_));
                Some(self.handle_device(now, sender, op, element(id), removes))
            }
            Request::AddLevel(id) => Some(self.handle_level(sender, element(id), Topology::add)),
            Request::RemoveLevel(id) => Some(self.handle_level(sender, element(id), Topology::remove)),
            Request::Execute(action) => match call(action) {
                Some(call) => self.call_device(now, call),
                None => Some(Outcome::bad_request()),
            },
            Request::Order(action) => match call(action) {
                Some(call) => {
                    self.call_order(now, call);
                    None
                }
                None => Some(Outcome::bad_request()),
            },
            Request::Fence(Some(fencing)) => self.handle_fence(now, fencing, message),
            Request::Relay(Some(fencing)) => self.handle_relay(now, sender, fencing, message),
            Request::Fence(None) | Request::Relay(None) => Some(Outcome::bad_request()),
            Request::Query(query) => {
                self.note_query(now, sender, message);
                if !query.is_confirmation {
                    self.handle_query(now, sender.clone(), query, message);
                }
                None
            }
            Request::History => {
                match sender.peer() {
                    Some(peer) => self.receive_history(now, peer, message),
                    None => self.serve_history(sender, message),
                }
                None
            }
            Request::TimeoutUpdate { client, call_id, timeout_s } => {
                self.tell_timeout(&client, &call_id, timeout_s);
                None
            }
            Request::Unknown => {
                let from = sender.peer().unwrap_or("a client");
                self.log(Level::Warning, format!("Unknown request '{op}' from {from}"));
                let reason = format!("Unknown request type '{op}'");
                Some(Outcome::new(OpStatus::Invalid, exit::PROTOCOL, Some(&reason)))
            }
        }
    }

    fn handle_device(
        &mut self,
        now: Now,
        sender: &Sender,
        op: &str,
        part: Option<Element<'_>>,
        removes: bool,
    ) -> Outcome {
        let id = part.and_then(|part| part.attr("id")).unwrap_or("").to_string();
        let outcome = if *sender.trust() != Trust::Full {
            let reason = "Unprivileged users must change devices via CIB";
            Outcome::new(OpStatus::Invalid, exit::INSUFFICIENT_PRIV, Some(reason))
        } else if removes {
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
        outcome
    }

    fn handle_level(
        &mut self,
        sender: &Sender,
        level: Option<Element<'_>>,
        change: fn(&mut Topology, Element<'_>) -> Result<(), Outcome>,
    ) -> Outcome {
        if *sender.trust() != Trust::Full {
            let reason = "Unprivileged users must change levels via CIB";
            return Outcome::new(OpStatus::Invalid, exit::INSUFFICIENT_PRIV, Some(reason));
        }
        let Some(level) = level else { return Outcome::bad_request() };
        let outcome = change(&mut self.topology, level).err().unwrap_or_else(Outcome::success);
        if let Some(reason) = &outcome.reason {
            self.log(Level::Warning, reason.clone());
        }
        outcome
    }

    /// Handles a client's fencing request.
    fn handle_fence(&mut self, now: Now, fencing: Fencing, message: Element<'_>) -> Option<Outcome> {
        let Some(target) = fencing.target else {
            return Some(Outcome::error(OpStatus::NoFenceDevice, "no target node was specified"));
        };
        let Some(action) = fencing.action else { return Some(Outcome::bad_request()) };

        let part = message.document().element(fencing.element);
        let bits = call_options(message);
        let target = self.node_name(&target, bits);
        let client = client_name(message);
        if bits & options::MANUAL_ACK != 0 {
            self.log(
                Level::Notice,
                format!("Received manual confirmation from {client} that {target} is fenced"),
            );
            let op = self.own_operation(now, message, part, &target);
            self.confirm_manually(op);
            return None;
        }
        self.log(Level::Notice, format!("Client {client} wants to fence ({action}) {target}"));
        if self.was_fenced_lately(now, &target, &action, fencing.tolerance_s) {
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
            _ => {
                let op = self.own_operation(now, message, part, &target);
                self.start_operation(now, op);
            }
        }
        None
    }

    /// Handles a peer's request that we coordinate its fencing.
    fn handle_relay(
        &mut self,
        now: Now,
        sender: &Sender,
        fencing: Fencing,
        message: Element<'_>,
    ) -> Option<Outcome> {
        let Some((target, action)) = fencing.target.zip(fencing.action) else {
            return Some(Outcome::bad_request());
        };
        let target = self.node_name(&target, call_options(message));
        let from = sender.peer().unwrap_or("a client");
        let text = format!("Received forwarded request of {from} to fence ({action}) {target}");
        self.log(Level::Notice, text);

        let mut op = self.own_operation(now, message, message.document().element(fencing.element), &target);
        op.client_name = format!("pacemaker-fenced.{}", self.config.pid);
        self.start_operation(now, op);
        None
    }
}
