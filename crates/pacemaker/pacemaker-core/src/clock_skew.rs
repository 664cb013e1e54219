//! Clocks of nodes that differ. Failures are forgotten and rules hold by the DC's clock, and a log of two nodes cannot be read
//! together. The DC hears every node's time when it compares the copies of the CIB.

use xml::Element;

use crate::core::Pacemaker;

/// A node's time in its answer, in seconds since 1970. Real Pacemakers send none.
const TIME: &str = "relevo_time_s";
/// Answers take a moment, and seconds are whole: what is less is no difference, in s.
const DIFFERENCE_S: i64 = 3;

impl Pacemaker {
    /// An answer to the comparison of copies, on its way out.
    pub(crate) fn date_answer(&self, message: &mut xml::Document) {
        let root = message.root();
        if is_answer(message.root_element()) {
            message.set_attr(root, TIME, &self.now.wall_s.to_string());
        }
    }

    /// A node has answered: its attribute says how far its clock is from ours, if it is.
    pub(crate) fn note_clock(&mut self, from: &str, message: Element<'_>) {
        let theirs = message.attr(TIME).filter(|_| is_answer(message) && self.controller.is_dc());
        let Some(theirs_s) = theirs.and_then(|time| time.parse::<i64>().ok()) else { return };
        self.set_clock(from, theirs_s.saturating_sub(self.now.wall_s));
    }

    /// Nobody says how far the leader's own clock is from itself; an earlier leader may have.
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
            let text = format!("The clock of {node} is {} s {direction} ours", ahead_s.unsigned_abs());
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
