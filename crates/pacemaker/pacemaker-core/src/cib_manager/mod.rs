//! The CIB manager: serves the clients of the CIB, and follows each change to the disk and to its client's answer.
//!
//! `service` sends a client's change to the process group, unless the ACLs or `mixed_versions` refuse it. The replica applies
//! it on every node, and reports what has happened to [`CibManager::handle_event`]. `durability` saves the change and answers the
//! client. `saved_status` keeps tickets and node states across a crash, and `clock_skew` compares the nodes' clocks.

mod clock_skew;
mod durability;
mod mixed_versions;
mod saved_status;
mod service;

use cib::{Before, Event};
use clock_skew::ClockQuestion;
use durability::{Durability, LOG_NAME};
use saved_status::StatusKeeper;
pub(crate) use service::cib_request;
use xml::Document;

use crate::common::{Clients, ControllerInput, Effects, Shared};
use crate::interface::{Group, Output};

/// A change that the replica has applied, and of which the other parts must learn.
pub(crate) struct Change {
    pub before: Box<Before>,
    /// The whole CIB was replaced by another copy.
    pub is_replaced: bool,
    /// The difference, if a client has needed it.
    pub patch: Option<Document>,
}

#[derive(Debug, Default)]
pub(crate) struct CibManager {
    pub durability: Durability,
    pub status: StatusKeeper,
    pub clock_question: ClockQuestion,
}

impl CibManager {
    /// Handles one result of the delivery of a message.
    pub fn handle_event(
        &mut self,
        shared: &Shared,
        clients: &mut Clients,
        effects: &mut Effects,
        message: &Document,
        event: Event,
    ) -> Option<Change> {
        let now_ms = shared.now.ms;
        match event {
            Event::Changed { before, is_replaced } => {
                let patch = self.changed(shared, clients, effects, message, &before);
                return Some(Change { before, is_replaced, patch });
            }
            Event::Answer { error, data } => {
                self.durability.change_ended(shared, clients, effects, message, error, data)
            }
            Event::Held => self.durability.answers().held(now_ms, message.clone()),
            Event::Overtaken => self.durability.answers().overtaken(now_ms),
            Event::Save => self.durability.save_cib(shared, effects),
            Event::Copy(from) => effects.tell_controller(ControllerInput::Copy(from)),
            Event::Send { to, mut message } => {
                clock_skew::date_answer(shared, &mut message);
                effects.send(Group::Cib, to.as_deref(), message.to_text());
            }
            Event::Lost(lost) => effects.output(Output::Keep(lost)),
            Event::Log(text) => effects.notice(LOG_NAME, &text),
        }
        None
    }

    /// Returns the patch if there are clients to notify.
    fn changed(
        &mut self,
        shared: &Shared,
        clients: &mut Clients,
        effects: &mut Effects,
        message: &Document,
        before: &Before,
    ) -> Option<Document> {
        // This precedes the reply, so a crash cannot bring back a ticket whose revocation was acknowledged.
        self.status.save_status_after(shared, effects, message.root_element());

        let mut patch = None;
        if clients.has_listeners() {
            patch = before.patch_to(&shared.cib);
        }
        if let Some(patch) = &patch {
            service::notify(shared, clients, message, before, patch);
        }
        self.durability.answers().compare_later(shared.now.ms);
        patch
    }

    /// Whether this node must compare the copies of the CIB now.
    pub fn is_time_to_compare(&mut self, shared: &Shared) -> bool {
        self.durability.answers().is_time_to_compare(shared.now.ms)
            && shared.controller.is_dc()
            && shared.cib.members().len() > 1
    }

    /// Sends the replica's `ping`. The replies also carry the times of the other nodes.
    pub fn compare_copies(&mut self, shared: &Shared, effects: &mut Effects, ping: &Document) {
        clock_skew::forget_own_clock(shared, effects);
        self.clock_question = ClockQuestion::new(ping.root_element(), shared.now.ms);
        effects.send(Group::Cib, None, ping.to_text());
    }
}
