//! Detects clock skew between nodes. Failures expire and rules are evaluated by the DC's clock, and skew makes logs hard to
//! correlate. The DC receives every node's time when it compares the copies of the CIB.

use pacemaker_wire::own::cib::TIME;
use xml::{Document, Element};

use crate::common::{Effects, Shared};

/// Smaller differences are ignored, in s: replies take time, and times are whole seconds.
const DIFFERENCE_S: i64 = 3;
/// A slower reply is ignored, in ms. It may have waited in a broken ring, and would make its sender's clock seem behind.
const REPLY_MAX_MS: u64 = 2_000;

/// The DC's latest request to compare the copies of the CIB.
#[derive(Debug, Default)]
pub(crate) struct ClockQuestion {
    id: Option<String>,
    asked_ms: u64,
}

impl ClockQuestion {
    pub fn new(ping: Element<'_>, now_ms: u64) -> ClockQuestion {
        ClockQuestion { id: ping_id(ping).map(str::to_string), asked_ms: now_ms }
    }

    /// Handles a node's reply: records its clock offset, if any, in a node attribute.
    pub fn note_reply(&self, shared: &Shared, effects: &mut Effects, from: &str, message: Element<'_>) {
        let Some(theirs_s) = TIME.read(message) else { return };
        let is_prompt = ping_id(message) == self.id.as_deref()
            && shared.now.ms.saturating_sub(self.asked_ms) <= REPLY_MAX_MS;
        if !is_answer(message) || !is_prompt || !shared.controller.is_dc() {
            return;
        }
        set_clock(shared, effects, from, theirs_s.saturating_sub(shared.now.wall_s));
    }
}

/// Adds this node's time to an outgoing reply to the CIB comparison.
pub(crate) fn date_answer(shared: &Shared, message: &mut Document) {
    if is_answer(message.root_element()) {
        TIME.write(message, &shared.now.wall_s);
    }
}

/// Removes the DC's own clock offset, which an earlier DC may have set.
pub(crate) fn forget_own_clock(shared: &Shared, effects: &mut Effects) {
    set_clock(shared, effects, &shared.identity.name, 0);
}

fn known_clock(shared: &Shared, node: &str) -> Option<i64> {
    let mut states = shared.cib.root_element().child("status")?.children_named("node_state");
    let attributes = states.find(|state| state.attr("uname") == Some(node))?.child("transient_attributes")?;
    let mut pairs = attributes.descendants();
    pairs.find(|pair| pair.attr("name") == Some(base::CLOCK_ATTRIBUTE))?.attr("value")?.parse().ok()
}

fn set_clock(shared: &Shared, effects: &mut Effects, node: &str, ahead_s: i64) {
    let known_s = known_clock(shared, node);
    let ahead_s = Some(ahead_s).filter(|ahead_s| ahead_s.saturating_abs() >= DIFFERENCE_S);
    let is_same = match (known_s, ahead_s) {
        (Some(known_s), Some(ahead_s)) => known_s.abs_diff(ahead_s) < DIFFERENCE_S.unsigned_abs(),
        (known_s, ahead_s) => known_s == ahead_s,
    };
    if is_same {
        return;
    }
    if let Some(ahead_s) = ahead_s {
        let direction = if ahead_s > 0 { "ahead of" } else { "behind" };
        let text = format!("The clock on {node} is {} s {direction} the local clock", ahead_s.unsigned_abs());
        effects.notice("pacemaker-controld", &text);
    }
    let value = ahead_s.map(|ahead_s| ahead_s.to_string());
    effects.send_attribute(node, base::CLOCK_ATTRIBUTE, value.as_deref());
}

fn ping_id(message: Element<'_>) -> Option<&str> {
    message.descendants().find_map(|part| part.attr("cib_ping_id"))
}

fn is_answer(message: Element<'_>) -> bool {
    message.attr("cib_op") == Some("ping") && message.attr("cib_isreplyto").is_some()
}
