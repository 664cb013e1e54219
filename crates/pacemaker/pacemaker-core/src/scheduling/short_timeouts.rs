//! Whether this node asks Corosync for the short failure-detection timeouts.
//!
//! Under the automatic timeout, a node that stalls for three seconds is declared failed. That is acceptable only while fencing
//! is disabled and only virtual IPs can move. If the configuration stops being of that kind just after such a verdict,
//! scheduling waits until the default timeouts have passed too, so that the node can still return unharmed.

use super::node_loss::affects_only_virtual_ips;
use crate::common::{Effects, Shared};
use crate::interface::Members;

/// Corosync's default `token` and `token_coefficient`. The automatic timeout applies only if neither is configured.
const DEFAULT_TOKEN_MS: u64 = 3_000;
const TOKEN_COEFFICIENT_MS: u64 = 650;
/// A partition with quorum waits this much longer, so that one without quorum stops its resources first.
const QUORATE_DELAY_MS: u64 = 500;

#[derive(Debug, Default)]
pub(crate) struct ShortTimeouts {
    is_wanted: bool,
    permits_fast: bool,
    /// See [`crate::Input::TwoNode`].
    is_two_node: bool,
    /// Until then a node that was declared failed might still be a member under the default timeouts.
    doubtful_until_ms: u64,
    /// Scheduler runs that wait for that, and when they are due.
    deferred: Vec<u32>,
    release_ms: Option<u64>,
}

impl ShortTimeouts {
    /// Starts the wait for Corosync's default timeouts.
    fn note_early_loss(&mut self, now_ms: u64, nodes: usize) {
        let further = u64::try_from(nodes.saturating_sub(2)).unwrap_or(0);
        let token_ms = DEFAULT_TOKEN_MS + further * TOKEN_COEFFICIENT_MS;
        let consensus_ms = token_ms * 6 / 5;
        self.doubtful_until_ms = now_ms + token_ms + consensus_ms;
    }

    /// True if the scheduler run has to wait.
    fn defer(&mut self, now_ms: u64, id: u32, is_quorate: bool) -> bool {
        if self.is_wanted || now_ms >= self.doubtful_until_ms {
            return false;
        }
        self.deferred.push(id);
        self.release_ms = Some(self.doubtful_until_ms + if is_quorate { QUORATE_DELAY_MS } else { 0 });
        true
    }

    pub fn poll_timeout(&self) -> Option<u64> {
        self.release_ms
    }

    pub fn is_wanted(&self) -> bool {
        self.is_wanted
    }

    pub fn permits_fast(&self) -> bool {
        self.permits_fast
    }

    pub fn review_short_timeouts(&mut self, shared: &Shared) {
        let options = shared.options();
        let is_quorate_alone = self.is_two_node && shared.identity.nodes.len() == 2;
        let is_harmless = is_node_loss_harmless(&options)
            && affects_only_virtual_ips(&shared.cib, &options, is_quorate_alone);
        self.is_wanted = is_harmless;
        self.permits_fast =
            is_harmless || (is_node_loss_harmless(&options) && !cib_model::vip::all(&shared.cib).is_empty());
    }

    pub fn handle_two_node(&mut self, shared: &Shared, is_two_node: bool) {
        self.is_two_node = is_two_node;
        self.review_short_timeouts(shared);
    }

    /// Nodes have left the ring without a clean shutdown. Returns whether a short timeout has caused that verdict.
    pub fn note_node_loss(&mut self, shared: &Shared, members: &Members) -> bool {
        if members.had_automatic_timeout {
            self.note_early_loss(shared.now.ms, shared.identity.nodes.len());
        }
        members.had_automatic_timeout && self.is_wanted
    }

    /// Whether the scheduler may run now. The run is deferred while a recent failure verdict is still in doubt.
    pub fn admit_run(&mut self, shared: &Shared, effects: &mut Effects, id: u32) -> bool {
        // A rule can enable fencing without a change of the configuration.
        self.review_short_timeouts(shared);
        if self.defer(shared.now.ms, id, shared.controller.is_quorate()) {
            let text = "A node was lost under the automatic token timeout; waiting for the default timeout before scheduling";
            effects.notice("pacemaker-controld", text);
            return false;
        }
        true
    }

    pub fn take_deferred(&mut self) -> Vec<u32> {
        self.release_ms = None;
        std::mem::take(&mut self.deferred)
    }
}

/// sbd resets a node that loses quorum even if fencing is disabled.
fn is_node_loss_harmless(options: &cib_model::ClusterOptions) -> bool {
    !options.is_on("fencing-enabled") && !options.is_on("have-watchdog")
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "tests report failure by panicking")]
mod tests {
    use super::*;

    #[test]
    fn a_short_verdict_is_not_acted_on_under_a_configuration_that_it_could_harm() {
        let mut state = ShortTimeouts { is_wanted: true, ..ShortTimeouts::default() };
        state.note_early_loss(10_000, 2);
        assert!(!state.defer(10_000, 1, true), "virtual IPs move at once");
        state.is_wanted = false;
        assert!(state.defer(10_100, 2, true));
        assert_eq!(state.poll_timeout(), Some(17_100));
        assert!(!state.defer(17_100, 2, true));
    }

    #[test]
    fn the_wait_grows_with_the_default_timeouts_and_is_shorter_without_quorum() {
        let mut state = ShortTimeouts::default();
        state.note_early_loss(10_000, 3);
        assert!(state.defer(10_000, 1, false));
        assert_eq!(state.poll_timeout(), Some(10_000 + 3_650 + 4_380));
    }

    #[test]
    fn a_false_verdict_is_not_harmless_with_sbd() {
        let is_harmless = |have_watchdog: &str| {
            let text = format!(
                "<cib><configuration><crm_config><cluster_property_set><nvpair name='stonith-enabled' value='false'/>\
                 <nvpair name='have-watchdog' value='{have_watchdog}'/></cluster_property_set></crm_config>\
                 </configuration></cib>"
            );
            let now = base::iso8601::Moment { epoch_s: 0, zone: base::iso8601::Zone::Fixed(0) };
            is_node_loss_harmless(&cib_model::ClusterOptions::of(&xml::Document::parse(&text).unwrap(), now))
        };
        assert_eq!(["false", "true"].map(is_harmless), [true, false]);
    }
}
