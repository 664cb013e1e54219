//! Detects clock skew between nodes. Failures expire and rules are evaluated by the DC's clock, and skew makes logs hard to
//! correlate. The DC receives every node's time when it compares the copies of the CIB.

use pacemaker_wire::own::cib::TIME;
use xml::Element;

use crate::shared::Shared;

/// Smaller differences are ignored, in s: replies take time, and times are whole seconds.
const DIFFERENCE_S: i64 = 3;

/// A change of a node's [`base::CLOCK_ATTRIBUTE`].
pub(crate) struct NewOffset {
    pub node: String,
    pub ahead_s: Option<i64>,
}

/// Adds this node's time to an outgoing reply to the CIB comparison.
pub(crate) fn date_answer(shared: &Shared, message: &mut xml::Document) {
    if is_answer(message.root_element()) {
        TIME.write(message, &shared.now.wall_s);
    }
}

/// Handles a node's reply: records its clock offset, if any, in a node attribute.
pub(crate) fn note_clock(shared: &mut Shared, from: &str, message: Element<'_>) -> Option<NewOffset> {
    let theirs = TIME.read(message).filter(|_| is_answer(message) && shared.controller.is_dc());
    set_clock(shared, from, theirs?.saturating_sub(shared.now.wall_s))
}

/// Removes the DC's own clock offset, which an earlier DC may have set.
pub(crate) fn forget_own_clock(shared: &mut Shared) -> Option<NewOffset> {
    let own = shared.identity.name.clone();
    set_clock(shared, &own, 0)
}

fn known_clock(shared: &Shared, node: &str) -> Option<i64> {
    let mut states = shared.cib.root_element().child("status")?.children_named("node_state");
    let attributes = states.find(|state| state.attr("uname") == Some(node))?.child("transient_attributes")?;
    let mut pairs = attributes.descendants();
    pairs.find(|pair| pair.attr("name") == Some(base::CLOCK_ATTRIBUTE))?.attr("value")?.parse().ok()
}

fn set_clock(shared: &mut Shared, node: &str, ahead_s: i64) -> Option<NewOffset> {
    let known_s = known_clock(shared, node);
    let ahead_s = Some(ahead_s).filter(|ahead_s| ahead_s.saturating_abs() >= DIFFERENCE_S);
    let is_same = match (known_s, ahead_s) {
        (Some(known_s), Some(ahead_s)) => known_s.abs_diff(ahead_s) < DIFFERENCE_S.unsigned_abs(),
        (known_s, ahead_s) => known_s == ahead_s,
    };
    if is_same {
        return None;
    }
    if let Some(ahead_s) = ahead_s {
        let direction = if ahead_s > 0 { "ahead of" } else { "behind" };
        let text = format!("The clock on {node} is {} s {direction} the local clock", ahead_s.unsigned_abs());
        shared.log.notice("pacemaker-controld", &text);
    }
    Some(NewOffset { node: node.to_string(), ahead_s })
}

fn is_answer(message: Element<'_>) -> bool {
    message.attr("cib_op") == Some("ping") && message.attr("cib_isreplyto").is_some()
}
