//! Replication of the CIB: group messages, persistence and comparison of copies.

use std::collections::BTreeSet;

use pacemaker_wire::own::cib::{WARNING,CONFIGURES};
use base::iso8601::Zone;
use base::{CibError, NodeId};
use cib::{Before, Event, Kept, Situation, Turn};
use controller::Env;
use jiff::tz::{Offset, TimeZone};
use xml::{Document, Element};

use crate::core::{Now, Pacemaker, env};
use crate::output::{Group, Output};
use crate::results;

const LOG_NAME: &str = "pacemaker-based";
const NO_QUORUM_WARNING: &str = "This node has no quorum. The change is in effect here, but if the absent nodes \
    have changed the configuration too, only the copy with the higher version will be kept";

impl Pacemaker {
    pub(crate) fn cib_members(&mut self, members: &[NodeId]) {
        self.cib.handle_members(members);
        self.offer_status();
    }

    /// A message of the CIB's process group.
    pub(crate) fn cib_message(&mut self, node: NodeId, from: &str, mut message: Document) {
        let written = self.written_now();
        let dc = self.controller.dc_name().map(str::to_string);
        let expects_copy = self.controller.expects_copy();
        let moment = cib::Moment { written: &written, expects_copy, dc: dc.as_deref() };
        let epochs = self.cib.epochs();
        let events = self.cib.deliver(node, from, &message, &moment);
        if node == self.identity.id && self.cib.epochs() != epochs {
            CONFIGURES.set(&mut message);
        }

        for event in events {
            self.cib_event(&message, event);
        }
        self.receive_status_offer(node, &message);
        self.note_clock(from, message.root_element());
        self.restore_history(&message);
        self.forget_completed_migrations();
    }

    fn cib_event(&mut self, message: &Document, event: Event) {
        let now_ms = self.now.ms;
        match event {
            Event::Changed { before, is_replaced } => self.cib_changed(message, &before, is_replaced),
            Event::Answer { error, data } => self.change_ended(message, error, data),
            Event::Held => self.answers.held(now_ms, message.clone()),
            Event::Overtaken => self.answers.overtaken(now_ms),
            Event::Save => self.save_cib(),
            Event::Copy(from) => self.controller.handle_copy(&env!(self), from),
            Event::Send { to, mut message } => {
                self.date_answer(&mut message);
                self.send(Group::Cib, to.as_deref(), message.to_text());
            }
            Event::Lost(lost) => self.outputs.push_back(Output::Keep(lost)),
            Event::Log(text) => self.log.notice(LOG_NAME, &text),
        }
    }

    fn cib_changed(&mut self, message: &Document, before: &Before, is_replaced: bool) {
        // This precedes the reply, so a crash cannot bring back a ticket whose revocation was acknowledged.
        self.save_status_after(message.root_element());

        let mut patch = None;
        if self.clients.has_listeners() {
            patch = before.patch_to(&self.cib);
        }
        if let Some(patch) = &patch {
            self.notify(message, before, patch);
        }
        self.answers.compare_later(self.now.ms);

        if is_replaced {
            // Another copy may have other devices, alerts and resources under the same epoch.
            self.fences.note_replacement();
            self.options_read = None;
            self.orphans_probed = None;

            // Its status may lack what runs here, and the scheduler would start that a second time.
            self.with_remotes(|remotes, cx| remotes.restore_states(cx));
            self.controller.handle_cib_replaced(&env!(self), before.document());
            self.attrd.write_again();
        }

        if self.controller.reads_changes() && patch.is_none() {
            // The patch is empty if only a comment changed.
            patch = before.patch_to(&self.cib).or_else(|| Some(Document::new("diff")));
        }
        let patch = patch.as_ref().map(Document::root_element);
        self.note_change(message, before, patch);
        let mut changes = cib::message::changes_in(message.root_element());
        if changes.any(|change| change.attr("cib_op") == Some("cib_delete"))
            && patch.is_some_and(loses_attributes)
        {
            self.attrd.write_again();
        }
        self.controller.handle_cib_change(&env!(self), patch, is_replaced);
    }

    /// A change from this node was applied or refused. Clients get the reply once the change is durable.
    fn change_ended(&mut self, message: &Document, error: Option<CibError>, data: Option<Document>) {
        let root = message.root_element();
        if root.attr("cib_clientid") == Some(cib::message::INTERNAL) {
            let call = root.attr("cib_callid").and_then(|call| call.parse::<u32>().ok()).unwrap_or(0);
            match call {
                0 => {}
                results::CALL => self.results.arrived(),
                _ => self.controller.handle_cib_reply(&env!(self), call, error),
            }
            return;
        }
        let Some(error) = error else {
            self.answers.made(self.now.ms, message.clone(), self.cib.epochs(), self.save);
            return;
        };
        let name = |attribute| root.attr(attribute).unwrap_or("");
        let text = format!("{} by {} refused: {error}", name("cib_op"), name("cib_clientname"));
        self.log.notice(LOG_NAME, &text);
        self.cib_reply(message, error.code(), data.as_ref());
    }

    /// Broadcasts a client's change.
    pub(crate) fn send_change(&mut self, mut change: Document) {
        if self.controller.is_mixed() || self.controller.is_led_by_foreign() {
            cib::hold(&mut change, false);
        }
        self.send(Group::Cib, None, change.to_text());
    }

    /// Housekeeping after any input: asks for reports of disk writes, and sends deferred changes and replies.
    pub(crate) fn maintain_cib(&mut self) {
        if self.controller.is_led_by_foreign() {
            self.cib.follow_foreign();
        } else if self.controller.leads_quorum(self.cib.members())
            && let Some(effect) = self.cib.ask_for_reports(self.controller.is_mixed())
        {
            self.send(Group::Cib, None, effect.to_text());
        }
        self.serve_waiting();
        self.with_remotes(|remotes, cx| remotes.maintain_watchdogs(cx));
        if self.answers.is_time_to_compare(self.now.ms)
            && self.controller.is_dc()
            && self.cib.members().len() > 1
        {
            if !self.cib.is_in_step() {
                return self.sync_ours();
            }
            self.forget_own_clock();
            let ping = self.cib.ping();
            self.send(Group::Cib, None, ping.to_text());
        }
    }

    fn serve_waiting(&mut self) {
        let now_ms = self.now.ms;
        let is_quorate = self.controller.is_quorate();
        let saved = self.saved;
        while let Some(turn) = self.answers.poll(&Situation { now_ms, replica: &self.cib, is_quorate, saved })
        {
            match turn {
                Turn::Send(change) => self.send_change(change),
                Turn::Fail(change) => {
                    let text = "A CIB update was not confirmed by a quorum, and may be discarded when this node \
                        rejoins. Repeat it on a node that has quorum";
                    self.log.error(LOG_NAME, text);
                    // The change may also survive, so it is not reported as refused.
                    self.cib_reply(&change, CibError::Timeout.code(), None);
                }
                Turn::Answer { mut change, is_late } => {
                    if is_late {
                        let text = "Acknowledged a CIB update that may not have been written to disk on enough nodes";
                        self.log.error(LOG_NAME, text);
                    }

                    if !is_quorate && CONFIGURES.is_in(change.root_element()) {
                        WARNING.write(&mut change, &NO_QUORUM_WARNING.into());
                    }
                    self.cib_reply(&change, 0, None);
                }
            }
        }
    }

    fn save_cib(&mut self) {
        self.save += 1;
        self.outputs.push_back(Output::Save { number: self.save, state: Box::new(self.cib.state()) });
    }

    /// State `number` is on disk, or is no longer waited for; `kept` describes it.
    pub(crate) fn handle_saved(&mut self, now: Now, number: u64, kept: Kept) {
        self.begin(now);
        self.saved = number;
        if let Some(kept) = self.cib.tell_kept(kept) {
            self.send(Group::Cib, None, kept.to_text());
        }
    }

    /// Sends our CIB to all nodes whose copies have been compared.
    pub(crate) fn sync_ours(&mut self) {
        self.ask_for_cib(&self.identity.name.clone(), Some(&self.controller.compared_nodes()));
    }

    /// Requests the full CIB of `source` for these nodes, or for all that have the same copy.
    pub(crate) fn ask_for_cib(&mut self, source: &str, takers: Option<&BTreeSet<NodeId>>) {
        let message = self.cib.ask_for_copy(source, takers);
        self.send(Group::Cib, None, message.to_text());
    }

    /// The current time in `cib-last-written` format.
    pub(crate) fn written_now(&self) -> String {
        let offset_s = match self.config.zone {
            Zone::Fixed(offset_s) => offset_s,
            Zone::Local(offset_s_at) => offset_s_at(self.now.wall_s),
        };
        let zone = Offset::from_seconds(offset_s).map_or(TimeZone::UTC, TimeZone::fixed);
        let now = jiff::Timestamp::from_second(self.now.wall_s).unwrap_or_default();
        now.to_zoned(zone).strftime("%a %b %e %H:%M:%S %Y").to_string()
    }
}

/// Whether a patch deletes all transient attributes of a node. The deleting node may have known less than the attribute
/// writer: a partitioned DC considers all others lost until it hears from them again, and a lost node may be back with new
/// values.
fn loses_attributes(patch: Element<'_>) -> bool {
    patch.children_named("change").any(|change| {
        let path = change.attr("path").unwrap_or("");
        change.attr("operation") == Some("delete")
            && path.starts_with("/cib/status")
            && !["/lrm", "/nvpair", "/tickets"].iter().any(|other| path.contains(other))
    })
}
