//! Completion of a fencing operation: the coordinator broadcasts the result, and each node notifies its clients.

use pacemaker_wire::fencing::{set, with_attr};
use pacemaker_wire::own::fencer::INCARNATION;
use xml::{Document, Element};

use crate::core::{Conclusion, Fencer, Level, Now, Output};
use crate::message::{command, options, reply};
use crate::operation::{Operation, Phase, State};
use crate::outcome::Outcome;
use crate::timer::Timer;

/// The delegate recorded for a manual confirmation.
pub const MANUAL_DELEGATE: &str = "a human";

impl Fencer {
    /// Finishes an operation that we coordinate. Peers and local clients learn the result from the broadcast.
    pub(crate) fn end(&mut self, op: &mut Operation, outcome: Outcome) {
        self.clear_timers(&op.id);
        self.enter_phase(op, Phase::Requested);
        op.state = if outcome.is_success() { State::Done } else { State::Failed };
        op.outcome = outcome;

        // The target may have been running at the request, and have made itself known only since.
        let running = self.ids_of(&op.target).find_map(|id| self.incarnations.started_by(id, op.created_ms));
        op.incarnation = running.or(op.incarnation);
        self.broadcast(op);
    }

    fn clear_timers(&mut self, id: &str) {
        for timer in [Timer::Query(id.into()), Timer::Total(id.into()), Timer::Attempt(id.into())] {
            self.timers.clear(&timer);
        }
    }

    pub(crate) fn broadcast(&mut self, op: &Operation) {
        self.broadcasts = self.broadcasts.wrapping_add(1);
        let mut message = Document::new("st-reply");
        let root = message.root();
        let count = self.broadcasts.to_string();
        for (name, value) in
            [("t", "st_notify"), ("subt", "broadcast"), ("st_op", "st_notify"), ("count", &count)]
        {
            message.set_attr(root, name, value);
        }
        if let Some(incarnation) = op.incarnation {
            INCARNATION.write(&mut message, &incarnation);
        }
        let wrapper = message.append(root, "st_calldata");
        let data = describe(op);
        let place = message.import(wrapper, &data, data.root());
        op.outcome.write(&mut message, place);
        self.send(None, message);
    }

    /// Handles a result: the coordinator's broadcast, or the executing node's reply to the coordinator.
    pub(crate) fn handle_result(
        &mut self,
        now: Now,
        from: &str,
        id: String,
        is_final: bool,
        message: Element<'_>,
    ) {
        let outcome = Outcome::read(message);

        if !self.operations.contains_key(&id) {
            // The success of one device is not that of the operation: the target may have a second power supply.
            if !outcome.is_success() || !is_final {
                return self
                    .log(Level::Info, format!("Ignoring result from {from} for unknown operation {id}"));
            }
            self.learn_operation(now, &id, message);
        }

        let Some(op) = self.operations.get_mut(&id) else { return };

        // A second result could be taken for the fencing of a later incarnation.
        if op.is_told {
            let text = format!(
                "Operation '{}' targeting {} for {}: Result arrived too late",
                op.action,
                op.target,
                op.who()
            );
            return self.log(Level::Notice, text);
        }

        let is_ours = op.is_ours;
        if is_final {
            op.incarnation = INCARNATION.read(message);
            let delegate = with_attr(message, "st_delegate").and_then(|part| part.attr("st_delegate"));
            // A node that acted on a target's own request broadcasts the result in its own name.
            let delegate = delegate.or((message.attr("t") == Some("stonith-ng")).then_some(from));
            self.conclude(now, &id, outcome, delegate);
        } else if is_ours {
            self.worker_answered(now, &id, from, message, outcome);
        }
    }

    /// Records the result locally and notifies clients, including those of merged requests.
    pub(crate) fn conclude(&mut self, now: Now, id: &str, outcome: Outcome, delegate: Option<&str>) {
        let Some(op) = self.operations.get_mut(id).filter(|op| !op.is_told) else { return };
        op.is_told = true;
        // Self-fencing ends with the first device, and the result is broadcast immediately.
        if let Some(text) = op.enter_phase(Phase::Requested) {
            self.outputs.push_back(Output::Log(Level::Info, text));
        }

        op.completed = now.wall;
        op.ended_ms = Some(now.ms);
        op.state = if outcome.is_success() { State::Done } else { State::Failed };
        op.outcome = outcome.clone();
        if delegate.is_some() {
            op.delegate = delegate.map(str::to_string);
        }
        let duplicates = std::mem::take(&mut op.duplicates);
        // Only its record is kept.
        op.answers = Vec::new();
        let op = op.clone();
        self.clear_timers(id);

        let level = if outcome.is_success() || !op.is_ours { Level::Notice } else { Level::Error };
        let text = format!(
            "Operation '{}' targeting {} by {} for {}: {} | id={}",
            op.action,
            op.target,
            op.delegate.as_deref().unwrap_or("unknown node"),
            op.who(),
            outcome.text(),
            op.short_id()
        );
        self.log(level, text);

        if self.has_survived(&op) {
            self.report_survival(id);
        }
        self.tell_clients(&op);
        for duplicate in duplicates {
            self.conclude(now, &duplicate, outcome.clone(), op.delegate.as_deref());
        }
    }

    /// Whether a device claims to have fenced the running incarnation of this node.
    fn has_survived(&self, op: &Operation) -> bool {
        if !op.isolates() || !op.outcome.is_success() || !self.is_own(&op.target) {
            return false;
        }
        // A wrong confirmation says nothing about a device.
        if op.delegate.as_deref().is_none_or(|delegate| delegate == MANUAL_DELEGATE) {
            return false;
        }
        // A node that boots before the result arrives was really fenced, and must not report a working device as faulty.
        op.created_ms > 0 || op.incarnation == Some(self.incarnation)
    }

    /// Whether the target has restarted since the request.
    fn is_outdated(&self, op: &Operation) -> bool {
        if op.created_ms > 0 {
            return self.has_restarted_since(&op.target, op.created_ms);
        }
        if let Some((named, latest)) = op.incarnation.zip(self.incarnation_of(&op.target)) {
            return named != latest;
        }

        // This node has missed the request, and the result names no incarnation. If it was with the coordinator before, it
        // must assume that it was only cut off.
        if self.is_own(&op.target) {
            return !self.ids_of(&op.originator).any(|id| self.incarnations.has_returned(id));
        }
        self.has_restarted_since(&op.target, 0)
    }

    fn tell_clients(&mut self, op: &Operation) {
        let mut answer = reply(&op.request, &op.outcome);
        let root = answer.root();
        if let Some(delegate) = &op.delegate {
            answer.set_attr(root, "st_delegate", delegate);
        }
        let wrapper = answer.append(root, "st_calldata");
        let state = (op.state as i32).to_string();
        let values = [("state", state.as_str()), ("st_target", &op.target), ("st_op", &op.action)];
        answer.append_with(wrapper, "remote-op", &values);
        self.answer(&op.client, op.options & options::SYNC != 0, answer);

        let data = describe(op);
        self.notify("st_notify_fence", &op.outcome, Some(&data));
        self.notify("st_notify_history", &Outcome::success(), None);
        self.outputs.push_back(Output::Concluded(Conclusion {
            id: op.id.clone(),
            target: op.target.clone(),
            action: op.action.clone(),
            outcome: op.outcome.clone(),
            delegate: op.delegate.clone(),
            originator: op.originator.clone(),
            client_name: op.client_name.clone(),
            is_outdated: self.is_outdated(op),
            is_survived: self.has_survived(op),
        }));
    }

    /// Tells a client that waits for an event how long the operation may take.
    pub(crate) fn report_timeout(&mut self, op: &Operation, timeout_s: i64) {
        let node = op.client_node.as_deref();
        let call_id = op.call_id.to_string();
        match node {
            Some(_) if op.options & options::SYNC != 0 => {}
            Some(node) if self.is_own(node) => self.tell_timeout(&op.client, &call_id, timeout_s),
            Some(node) => {
                let mut update = command("st_timeout_update", op.call_id, 0);
                let root = update.root();
                let timeout = timeout_s.to_string();
                let values = [
                    ("st_remote_op", Some(op.id.as_str())),
                    ("st_clientid", Some(&op.client)),
                    ("st_timeout", Some(&timeout)),
                ];
                set(&mut update, root, &values);
                self.send(Some(node), update);
            }
            None => {}
        }
    }

    pub(crate) fn tell_timeout(&mut self, client: &str, call_id: &str, timeout_s: i64) {
        if timeout_s <= 0 || call_id.is_empty() {
            return;
        }
        let mut message = Document::new("st-async-timeout-value");
        let root = message.root();
        let timeout = timeout_s.to_string();
        for (name, value) in
            [("t", "st-async-timeout-value"), ("st_callid", call_id), ("st_timeout", &timeout)]
        {
            message.set_attr(root, name, value);
        }
        self.answer(client, false, message);
    }
}

/// An operation in the format of notifications.
fn describe(op: &Operation) -> Document {
    let mut data = Document::new("st_notify_fence");
    let root = data.root();
    let state = (op.state as i32).to_string();
    let values = [
        ("state", Some(state.as_str())),
        ("st_target", Some(&op.target)),
        ("st_device_action", Some(&op.action)),
        ("st_delegate", op.delegate.as_deref()),
        ("st_remote_op", Some(&op.id)),
        ("st_origin", Some(&op.originator)),
        ("st_clientid", Some(&op.client)),
        ("st_clientname", Some(&op.client_name)),
    ];
    set(&mut data, root, &values);
    data
}
