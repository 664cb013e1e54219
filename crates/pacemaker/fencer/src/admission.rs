//! How an operation comes to be known: from a request, another node's query, or its result.

use base::OpStatus;
use pacemaker_wire::fencing::{call_options, delay_s, number, owned, seconds, with_attr};
use pacemaker_wire::own::fencer::INCARNATION;
use xml::Element;

use crate::completion::MANUAL_DELEGATE;
use crate::core::{Fencer, Level, Now};
use crate::message::{copied, options};
use crate::operation::{Operation, Phase, State};
use crate::outcome::{Outcome, exit};
use crate::plan::with_margin;
use crate::request::Sender;
use crate::requester::Requester;
use crate::route::Route;

impl Operation {
    /// An operation without an ID, as a message describes it. `part` is the element that names the action.
    pub fn read(now: Now, message: Element<'_>, part: Element<'_>, target: &str) -> Operation {
        let text = |element, name| owned(element, name).unwrap_or_default();
        Operation {
            id: String::new(),
            action: text(part, "st_device_action"),
            target: target.to_string(),
            state: State::Query,
            phase: Phase::Requested,
            delegate: owned(part, "st_delegate"),
            originator: text(part, "st_origin"),
            client: text(message, "st_clientid"),
            client_name: text(message, "st_clientname"),
            client_node: owned(message, "st_clientnode"),
            requester: Requester::read(message),
            request: copied(message),
            call_id: number(message, "st_callid").unwrap_or(0),
            options: call_options(message) & !options::NODE_ID,
            base_timeout_s: seconds(message, "st_timeout"),
            total_timeout_s: 0,
            delay_s: delay_s(message),
            created_ms: now.ms,
            incarnation: None,
            completed: (0, 0),
            ended_ms: None,
            outcome: Outcome::new(OpStatus::Pending, exit::OK, None),
            is_ours: false,
            is_told: false,
            is_survived: false,
            route: Route::default(),
            required: Vec::new(),
            answers: Vec::new(),
            replies: 0,
            replies_expected: 0,
            worker: None,
            awaits_watchdog: false,
            duplicates: Vec::new(),
            lost_coordinator: None,
        }
    }
}

impl Fencer {
    /// Coordinates a request, unless it duplicates an earlier one.
    pub(crate) fn start_operation(&mut self, now: Now, mut op: Operation) {
        self.merge_if_duplicate(&mut op);
        if op.state != State::Duplicate {
            self.notify("st_notify_history", &Outcome::success(), None);
            self.open_query(now, &mut op);
        }
        self.admit(op);
    }

    pub(crate) fn confirm_manually(&mut self, mut op: Operation) {
        op.delegate = Some(MANUAL_DELEGATE.into());
        self.end(&mut op, Outcome::success());
        self.operations.insert(op.id.clone(), op);
    }

    /// Records the operation that another node's query belongs to.
    pub(crate) fn note_query(&mut self, now: Now, sender: &Sender, query: Element<'_>) {
        let id = with_attr(query, "st_remote_op").and_then(|part| owned(part, "st_remote_op"));
        let Some(id) = id.filter(|id| sender.peer().is_some() && !self.operations.contains_key(id)) else {
            return;
        };
        let Some(part) = with_attr(query, "st_target") else { return };
        let mut op = self.foreign_operation(now, id, query, part);
        self.merge_if_duplicate(&mut op);
        self.admit(op);
    }

    /// Records an operation from its broadcast success.
    pub(crate) fn learn_operation(&mut self, now: Now, id: &str, result: Element<'_>) {
        let Some(part) = with_attr(result, "st_target") else { return };
        let mut op = self.foreign_operation(now, id.to_string(), part, part);

        // The query was sent before this node joined, so the target may have restarted since. A confirmation has no query. It
        // counts as of now, so that it ends every wait, and only its target asks which incarnation was meant.
        let is_confirmation = op.delegate.as_deref() == Some(MANUAL_DELEGATE);
        if !is_confirmation || (self.is_own(&op.target) && INCARNATION.is_in(result)) {
            op.created_ms = 0;
        }
        self.admit(op);
    }

    pub(crate) fn own_operation(
        &mut self,
        now: Now,
        message: Element<'_>,
        part: Element<'_>,
        target: &str,
    ) -> Operation {
        let mut op = Operation::read(now, message, part, target);
        op.id = self.rng.uuid();
        op.originator = self.config.name.clone();
        op.is_ours = true;
        op.incarnation = self.incarnation_of(target);
        op
    }

    fn foreign_operation(&self, now: Now, id: String, message: Element<'_>, part: Element<'_>) -> Operation {
        let target = self.node_name(part.attr("st_target").unwrap_or_default(), call_options(message));
        Operation { id, ..Operation::read(now, message, part, &target) }
    }

    fn admit(&mut self, op: Operation) {
        self.operations.insert(op.id.clone(), op);
        self.trim_history();
    }

    /// Whether an operation can share the result of an earlier one, so that the target is not fenced twice.
    fn is_duplicate(&self, op: &Operation, earlier: &Operation) -> bool {
        if !earlier.does_the_same_as(op) {
            return false;
        }
        // An operation whose coordinator has left never gets a result.
        if !self.is_member(&earlier.originator) {
            return false;
        }
        // The earlier result would count for an incarnation that was not fenced, whose resources would then run twice.
        if self.has_restarted_since(&op.target, earlier.created_ms) {
            return false;
        }

        // A client that asks again has given up on the earlier operation, and must not wait for it a second time.
        let is_retry = earlier.client_name.eq_ignore_ascii_case(&op.client_name)
            && !self.has_come_since(&op.target, earlier.created_ms);
        !is_retry
    }

    fn merge_if_duplicate(&mut self, op: &mut Operation) {
        let id = self
            .operations
            .values()
            .find(|earlier| self.is_duplicate(op, earlier))
            .map(|earlier| earlier.id.clone());
        let Some(earlier) = id.and_then(|id| self.operations.get_mut(&id)) else { return };
        op.state = State::Duplicate;
        earlier.duplicates.push(op.id.clone());
        let total_s = earlier.total_timeout_s.max(with_margin(earlier.base_timeout_s));
        let text = format!(
            "Merging fencing action '{}' targeting {} originating from client {} with identical request from {} | \
             original={} duplicate={} total_timeout={total_s}s",
            op.action,
            op.target,
            op.client_name,
            earlier.who(),
            earlier.short_id(),
            op.short_id()
        );
        self.log(Level::Notice, text);
        self.report_timeout(op, total_s);
    }
}
