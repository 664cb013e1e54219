//! Replication of the CIB: group messages, persistence and comparison of copies.

use std::collections::BTreeSet;

use base::{CibError, NodeId};
use cib::{Kept, Situation, Turn};
use pacemaker_wire::own::cib::{CONFIGURES, URGENT, WARNING};
use xml::{Document, Element};

use crate::output::{Group, Output};
use crate::shared::{Shared, env};
use crate::{cib_service, results};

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
        shared: &mut Shared,
        message: &Document,
        error: Option<CibError>,
        data: Option<Document>,
    ) {
        let root = message.root_element();
        if root.attr("cib_clientid") == Some(cib::message::INTERNAL) {
            let call = root.attr("cib_callid").and_then(|call| call.parse::<u32>().ok()).unwrap_or(0);
            match call {
                0 => {}
                results::CALL => shared.outbox.results().arrived(),
                _ => shared.controller.handle_cib_reply(&env!(shared), call, error),
            }
            return;
        }
        let Some(error) = error else {
            if URGENT.is_in(root) {
                acknowledge(shared, message.clone());
            } else {
                self.answers.made(shared.now.ms, message.clone(), shared.cib.epochs(), self.save);
            }
            return;
        };
        let name = |attribute| root.attr(attribute).unwrap_or("");
        let text = format!("{} by {} refused: {error}", name("cib_op"), name("cib_clientname"));
        shared.log.notice(LOG_NAME, &text);
        cib_service::cib_reply(shared, message, error.code(), data.as_ref());
    }

    pub fn serve_waiting(&mut self, shared: &mut Shared) {
        let now_ms = shared.now.ms;
        let is_quorate = shared.controller.is_quorate();
        let saved = self.saved;
        while let Some(turn) =
            self.answers.poll(&Situation { now_ms, replica: &shared.cib, is_quorate, saved })
        {
            match turn {
                Turn::Send(change) => send_change(shared, change),
                Turn::Fail(change) => {
                    let text = "A CIB update was not confirmed by a quorum, and may be discarded when this node \
                        rejoins. Repeat it on a node that has quorum";
                    shared.log.error(LOG_NAME, text);
                    // The change may also survive, so it is not reported as refused.
                    cib_service::cib_reply(shared, &change, CibError::Timeout.code(), None);
                }
                Turn::Answer { change, is_late } => {
                    if is_late {
                        let text = "Acknowledged a CIB update that may not have been written to disk on enough nodes";
                        shared.log.error(LOG_NAME, text);
                    }
                    acknowledge(shared, change);
                }
            }
        }
    }

    pub fn save_cib(&mut self, shared: &mut Shared) {
        self.save += 1;
        shared.outbox.push(Output::Save { number: self.save, state: Box::new(shared.cib.state()) });
    }

    /// State `number` is on disk, or is no longer waited for; `kept` describes it.
    pub fn handle_saved(&mut self, shared: &mut Shared, number: u64, kept: Kept) {
        self.saved = number;
        if let Some(kept) = shared.cib.tell_kept(kept) {
            shared.outbox.send(Group::Cib, None, kept.to_text());
        }
    }
}

/// Tells a client that its change has succeeded.
fn acknowledge(shared: &mut Shared, mut change: Document) {
    if !shared.controller.is_quorate() && CONFIGURES.is_in(change.root_element()) {
        WARNING.write(&mut change, &NO_QUORUM_WARNING.into());
    }
    cib_service::cib_reply(shared, &change, 0, None);
}

/// Broadcasts a client's change.
pub(crate) fn send_change(shared: &mut Shared, mut change: Document) {
    if shared.controller.is_mixed() || shared.controller.is_led_by_foreign() {
        cib::hold(&mut change, false);
    }
    shared.outbox.send(Group::Cib, None, change.to_text());
}

/// Sends our CIB to all nodes whose copies have been compared.
pub(crate) fn sync_ours(shared: &mut Shared) {
    ask_for_cib(shared, &shared.identity.name.clone(), Some(&shared.controller.compared_nodes()));
}

/// Requests the full CIB of `source` for these nodes, or for all that have the same copy.
pub(crate) fn ask_for_cib(shared: &mut Shared, source: &str, takers: Option<&BTreeSet<NodeId>>) {
    let message = shared.cib.ask_for_copy(source, takers);
    shared.outbox.send(Group::Cib, None, message.to_text());
}

/// Whether a patch deletes all transient attributes of a node. The deleting node may have known less than the attribute
/// writer: a partitioned DC considers all others lost until it hears from them again, and a lost node may be back with new
/// values.
pub(crate) fn loses_attributes(patch: Element<'_>) -> bool {
    patch.children_named("change").any(|change| {
        let path = change.attr("path").unwrap_or("");
        change.attr("operation") == Some("delete")
            && path.starts_with("/cib/status")
            && !["/lrm", "/nvpair", "/tickets"].iter().any(|other| path.contains(other))
    })
}
