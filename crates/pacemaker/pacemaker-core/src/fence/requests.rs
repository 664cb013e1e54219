//! The DC's fencing and unfencing requests.

use std::collections::BTreeMap;

use base::{FenceAction, OpStatus};
use controller::{FenceOrder, Fencing};
use fencer::{Outcome, options};
use xml::Document;

use super::Fences;
use crate::common::{ControllerInput, Effects, Shared};

/// The DC's client name for the fencer.
pub const CLIENT: &str = event_log::DC_CLIENT;
/// Delay before a failure is reported, in ms, because the scheduler retries immediately.
const RETRY_MS: u64 = 2_000;
/// Defaults of `stonith-timeout` and `stonith-max-attempts`.
const TIMEOUT_S: i64 = 60;
const MAX_ATTEMPTS: u32 = 10;
/// Grace period for a reply beyond the fencer's reported timeout, in s.
const RESERVE_S: i64 = 30;

/// A fencing request in progress.
#[derive(Debug, Clone)]
struct Order {
    what: FenceOrder,
    until_ms: u64,
}

/// The failed attempts to fence one node.
#[derive(Debug, Default)]
struct Attempts {
    count: u32,
    last_ms: u64,
}

/// All fencing requests in progress.
#[derive(Debug, Default)]
pub struct FenceRequests {
    asked: BTreeMap<i32, Order>,
    /// Deferred failures: when to report, the result, and the request.
    failed: Vec<(u64, Fencing, Order)>,
    attempts: BTreeMap<String, Attempts>,
}

impl FenceRequests {
    pub fn poll_timeout(&self) -> Option<u64> {
        let asked = self.asked.values().map(|order| order.until_ms);
        asked.chain(self.failed.iter().map(|(at, ..)| *at)).min()
    }
}

fn after_s(now_ms: u64, seconds: i64) -> u64 {
    let ms = u64::try_from(seconds).unwrap_or(0).saturating_mul(1000);
    now_ms.saturating_add(ms)
}

/// `stonith-max-attempts`: a positive number, or `INFINITY` for no limit.
fn most_attempts(text: &str) -> Option<u32> {
    match text.trim().trim_start_matches('+') {
        "INFINITY" => Some(u32::MAX),
        number => number.parse().ok().filter(|most| *most > 0),
    }
}

impl Fences {
    /// The DC requests that a node be fenced (`off`, `reboot`) or unfenced (`on`).
    pub fn fence(&mut self, shared: &Shared, effects: &mut Effects, what: FenceOrder) {
        let node = what.node.as_str();
        let how = what.action.as_str();
        let delay_s = what.delay_s;
        let timeout = shared.options().interval_ms("fencing-timeout");
        let timeout_s = timeout.and_then(|ms| i64::try_from(ms.div_ceil(1000)).ok()).filter(|s| *s > 0);
        let timeout_s = timeout_s.unwrap_or(TIMEOUT_S);
        let text = format!("Requesting fencing ({how}) targeting node {node} | timeout={timeout_s}s");
        effects.notice("pacemaker-controld", &text);

        let mut data = Document::new("stonith_api_fence_with_delay");
        let root = data.root();
        for (name, value) in [
            ("st_target", node),
            ("st_device_action", how),
            ("st_timeout", &timeout_s.to_string()),
            ("st_tolerance", "0"),
            ("st_delay", &delay_s.to_string()),
        ] {
            data.set_attr(root, name, value);
        }

        // The last remaining node has no peer to execute the fencing.
        let is_alone = shared.controller.peers().filter(|peer| peer.is_running()).count() <= 1;
        let bits = if is_alone { options::ALLOW_SELF } else { 0 };
        let call = self.ask(shared.now.of_fencer(), CLIENT, "st_fence", bits, timeout_s, &data);

        let until_ms =
            after_s(shared.now.ms, timeout_s.saturating_mul(2).saturating_add(delay_s.max(0) + RESERVE_S));
        let order = Order { what, until_ms };
        self.orders.asked.insert(call, order);
    }

    /// Handles the fencer's reply to one of our requests: its result, or its timeout.
    pub(super) fn handle_fence_reply(&mut self, shared: &Shared, effects: &mut Effects, message: &Document) {
        let root = message.root_element();
        let number = |name: &str| root.attr(name).and_then(|text| text.parse::<i64>().ok());
        let Some(call) = number("st_callid").and_then(|call| i32::try_from(call).ok()) else { return };
        if root.name() == "st-async-timeout-value" {
            if let Some(order) = self.orders.asked.get_mut(&call) {
                let timeout_s = number("st_timeout").unwrap_or(0);
                order.until_ms =
                    order.until_ms.max(after_s(shared.now.ms, timeout_s.saturating_add(RESERVE_S)));
            }
            return;
        }
        if let Some(order) = self.orders.asked.remove(&call) {
            self.end_fence_request(shared, effects, order, &Outcome::read(root));
        }
    }

    fn end_fence_request(&mut self, shared: &Shared, effects: &mut Effects, order: Order, outcome: &Outcome) {
        if outcome.is_success() {
            self.orders.attempts.remove(&order.what.node);
            // Even a target that has restarted was given nothing to run, because the transition has waited for this result.
            // Fencing it again would never end if it boots faster than the device acts.
            let end =
                if order.what.action == FenceAction::On { Fencing::Unfenced } else { Fencing::Confirmed };
            if end == Fencing::Unfenced {
                note_unfenced(shared, effects, &order);
            }
            return effects.tell_controller(ControllerInput::Fenced(order.what, end));
        }

        let most = shared.options().get("fencing-max-attempts").and_then(most_attempts);
        let attempts = self.orders.attempts.entry(order.what.node.clone()).or_default();
        if self.service.core.has_come_since(&order.what.node, attempts.last_ms) {
            attempts.count = 0;
        }
        attempts.count = attempts.count.saturating_add(1);
        attempts.last_ms = shared.now.ms;
        let gives_up =
            outcome.status == OpStatus::NoFenceDevice || attempts.count >= most.unwrap_or(MAX_ATTEMPTS);

        let node = &order.what.node;
        let next = if gives_up {
            format!(
                "Fencing will be retried at the next cluster event; to retry now: stonith_admin --reboot {node}"
            )
        } else {
            "Fencing will be retried".to_string()
        };
        let text = format!(
            "Fencing of {node} ({}) failed: {}. Resources from {node} cannot be recovered because they \
             may still be active there. {next}. For details: stonith_admin --history {node} --verbose; \
             if you have verified that {node} is powered off: stonith_admin --confirm {node}",
            order.what.action,
            outcome.text()
        );
        effects.error("pacemaker-controld", &text);
        let end = if gives_up { Fencing::GivenUp } else { Fencing::Failed };
        self.orders.failed.push((shared.now.ms + RETRY_MS, end, order));
    }

    /// Completes our requests for a node that was fenced by any requester.
    pub fn confirm_requests(&mut self, effects: &mut Effects, node: &str) {
        let is_meant = |order: &Order| order.what.node == node && order.what.action.is_fencing();
        let orders = &mut self.orders;
        let asked: Vec<i32> =
            orders.asked.iter().filter(|(_, o)| is_meant(o)).map(|(call, _)| *call).collect();
        let mut done: Vec<Order> = asked.iter().filter_map(|call| orders.asked.remove(call)).collect();
        done.extend(orders.failed.extract_if(.., |(_, _, order)| is_meant(order)).map(|(_, _, order)| order));
        orders.attempts.remove(node);
        for order in done {
            effects.tell_controller(ControllerInput::Fenced(order.what, Fencing::Confirmed));
        }
    }

    /// Reports deferred failures immediately: something has changed, so a retry need not wait.
    pub(super) fn report_failures_now(&mut self) {
        for (at_ms, ..) in &mut self.orders.failed {
            *at_ms = 0;
        }
    }

    pub(super) fn fence_requests_timeout(&mut self, shared: &Shared, effects: &mut Effects) {
        let now_ms = shared.now.ms;
        let late = self.orders.asked.iter().filter(|(_, order)| order.until_ms <= now_ms);
        let late: Vec<i32> = late.map(|(call, _)| *call).collect();
        for call in late {
            if let Some(order) = self.orders.asked.remove(&call) {
                self.end_fence_request(
                    shared,
                    effects,
                    order,
                    &Outcome::error(OpStatus::Timeout, "timed out waiting for the fencer"),
                );
            }
        }
        let (due, later) =
            std::mem::take(&mut self.orders.failed).into_iter().partition(|(at, ..)| *at <= now_ms);
        self.orders.failed = later;
        let due: Vec<(u64, Fencing, Order)> = due;
        for (_, end, order) in due {
            effects.tell_controller(ControllerInput::Fenced(order.what, end));
        }
    }
}

/// Records the unfencing. The scheduler compares these attributes to decide whether to unfence again.
fn note_unfenced(shared: &Shared, effects: &mut Effects, order: &Order) {
    let now = shared.now.wall_s.to_string();
    let [all, secure] = order.what.digests.clone();
    for (name, value) in [("#node-unfenced", Some(now)), ("#digests-all", all), ("#digests-secure", secure)] {
        effects.send_attribute(&order.what.node, name, value.as_deref());
    }
}
