//! Detects clock skew between nodes. Failures expire and rules are evaluated by the DC's clock, and skew makes logs hard to
//! correlate. The DC receives every node's time when it compares the copies of the CIB.

use pacemaker_wire::own::cib::TIME;
use xml::Element;

use crate::core::Pacemaker;

/// Smaller differences are ignored, in s: replies take time, and times are whole seconds.
const DIFFERENCE_S: i64 = 3;

impl Pacemaker {
    /// Adds this node's time to an outgoing reply to the CIB comparison.
    pub(crate) fn date_answer(&self, message: &mut xml::Document) {
        if is_answer(message.root_element()) {
            TIME.write(message, &self.now.wall_s);
        }
    }

    /// Handles a node's reply: records its clock offset, if any, in a node attribute.
    pub(crate) fn note_clock(&mut self, from: &str, message: Element<'_>) {
        let theirs = TIME.read(message).filter(|_| is_answer(message) && self.controller.is_dc());
        let Some(theirs_s) = theirs else { return };
        self.set_clock(from, theirs_s.saturating_sub(self.now.wall_s));
    }

    /// Removes the DC's own clock offset, which an earlier DC may have set.
    pub(crate) fn forget_own_clock(&mut self) {
        let own = self.identity.name.clone();
        self.set_clock(&own, 0);
    }

    fn known_clock(&self, node: &str) -> Option<i64> {
        let mut states = self.cib.root_element().child("status")?.children_named("node_state");
        let attributes =
            states.find(|state| state.attr("uname") == Some(node))?.child("transient_attributes")?;
        let mut pairs = attributes.descendants();
        pairs.find(|pair| pair.attr("name") == Some(base::CLOCK_ATTRIBUTE))?.attr("value")?.parse().ok()
    }

    fn set_clock(&mut self, node: &str, ahead_s: i64) {
        let known_s = self.known_clock(node);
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
            let text =
                format!("The clock on {node} is {} s {direction} the local clock", ahead_s.unsigned_abs());
            self.log.notice("pacemaker-controld", &text);
        }
        self.send_attribute(
            node,
            base::CLOCK_ATTRIBUTE,
            ahead_s.map(|ahead_s| ahead_s.to_string()).as_deref(),
        );
    }
}

fn is_answer(message: Element<'_>) -> bool {
    message.attr("cib_op") == Some("ping") && message.attr("cib_isreplyto").is_some()
}
