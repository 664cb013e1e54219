//! Writes changes of the CIB to the disk, and decides when their clients are answered.

use base::CibError;
use cib::{Kept, Situation, Turn};
use pacemaker_wire::own::cib::{CONFIGURES, URGENT, WARNING};
use xml::Document;

use super::service::{cib_reply, send_change};
use crate::common::{Clients, ControllerInput, Effect, Effects, Shared, result_batch};
use crate::interface::{Group, Output};

pub(crate) const LOG_NAME: &str = "pacemaker-based";
const NO_QUORUM_WARNING: &str = "This node has no quorum. The change is in effect here, but if the absent nodes \
    have changed the configuration too, only the copy with the higher version will be kept";

/// Follows each change from its delivery to the disk and to its client's answer.
#[derive(Debug, Default)]
pub(crate) struct Durability {
    /// Sequence numbers of the latest requested save and the latest completed one.
    save: u64,
    saved: u64,
    answers: cib::PendingReplies,
}

impl Durability {
    pub fn poll_timeout(&self) -> Option<u64> {
        self.answers.poll_timeout()
    }

    /// The clients that wait for their answer.
    pub fn answers(&mut self) -> &mut cib::PendingReplies {
        &mut self.answers
    }

    /// A change from this node was applied or refused. Unless it is urgent, its client gets the reply once it is durable.
    pub fn change_ended(
        &mut self,
        shared: &Shared,
        clients: &mut Clients,
        effects: &mut Effects,
        message: &Document,
        error: Option<CibError>,
        data: Option<Document>,
    ) {
        let root = message.root_element();
        if root.attr("cib_clientid") == Some(cib::message::INTERNAL) {
            let call = root.attr("cib_callid").and_then(|call| call.parse::<u32>().ok()).unwrap_or(0);
            match call {
                0 => {}
                result_batch::CALL => effects.ask(Effect::ResultsArrived),
                _ => effects.tell_controller(ControllerInput::CibReply { call, error }),
            }
            return;
        }
        let Some(error) = error else {
            if URGENT.is_in(root) {
                acknowledge(shared, clients, message.clone());
            } else {
                self.answers.made(shared.now.ms, message.clone(), shared.cib.epochs(), self.save);
            }
            return;
        };
        let name = |attribute| root.attr(attribute).unwrap_or("");
        let text = format!("{} by {} refused: {error}", name("cib_op"), name("cib_clientname"));
        effects.notice(LOG_NAME, &text);
        cib_reply(clients, message, error.code(), data.as_ref());
    }

    pub fn serve_waiting(&mut self, shared: &Shared, clients: &mut Clients, effects: &mut Effects) {
        let now_ms = shared.now.ms;
        let is_quorate = shared.controller.is_quorate();
        let saved = self.saved;
        while let Some(turn) =
            self.answers.poll(&Situation { now_ms, replica: &shared.cib, is_quorate, saved })
        {
            match turn {
                Turn::Send(change) => send_change(shared, effects, change),
                Turn::Fail(change) => {
                    let text = "A CIB update was not confirmed by a quorum, and may be discarded when this node \
                        rejoins. Repeat it on a node that has quorum";
                    effects.error(LOG_NAME, text);
                    // The change may also survive, so it is not reported as refused.
                    cib_reply(clients, &change, CibError::Timeout.code(), None);
                }
                Turn::Answer { change, is_late } => {
                    if is_late {
                        let text = "Acknowledged a CIB update that may not have been written to disk on enough nodes";
                        effects.error(LOG_NAME, text);
                    }
                    acknowledge(shared, clients, change);
                }
            }
        }
    }

    pub fn save_cib(&mut self, shared: &Shared, effects: &mut Effects) {
        self.save += 1;
        effects.output(Output::Save { number: self.save, state: Box::new(shared.cib.state()) });
    }

    /// State `number` is on disk, or is no longer waited for; `kept` describes it.
    pub fn handle_saved(&mut self, shared: &Shared, effects: &mut Effects, number: u64, kept: Kept) {
        self.saved = number;
        if let Some(kept) = shared.cib.tell_kept(kept) {
            effects.send(Group::Cib, None, kept.to_text());
        }
    }
}

/// Tells a client that its change has succeeded.
fn acknowledge(shared: &Shared, clients: &mut Clients, mut change: Document) {
    if !shared.controller.is_quorate() && CONFIGURES.is_in(change.root_element()) {
        WARNING.write(&mut change, &NO_QUORUM_WARNING.into());
    }
    cib_reply(clients, &change, 0, None);
}
