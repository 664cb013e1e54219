//! What the configuration says to this node's manager itself: how many agents may run at once, and whom to alert.

use controller::alerts::Alert;
use scheduler::ClusterOptions;
use scheduler::iso8601::Moment;
use scheduler::rules::RuleInput;

use crate::core::Manager;

/// Agents that run at once for each processor, when nothing is configured.
const AGENTS_PER_PROCESSOR: usize = 2;

impl Manager {
    /// To be called often: it does something only when the configuration has changed.
    pub(crate) fn follow_configuration(&mut self) {
        let epochs = self.cib.epochs();
        if self.options_read == Some(epochs) {
            return;
        }
        self.options_read = Some(epochs);
        self.review_short_timeouts();
        self.executor.set_places(self.agents_at_once(), self.now.ms, self.now.wall_s);
        self.alerts.configured = Alert::all(&self.cib, &RuleInput::at(self.moment()));
    }

    /// The time by which rules are judged.
    pub(crate) fn moment(&self) -> Moment {
        Moment { epoch_s: self.now.wall_s, zone: self.config.zone }
    }

    pub(crate) fn options(&self) -> ClusterOptions {
        ClusterOptions::of(&self.cib, self.moment())
    }

    /// As in the reference: this node's own setting, else that of the cluster, else twice the number of processors.
    fn agents_at_once(&self) -> usize {
        let options = self.options();
        let limit = self.config.action_limit.as_deref().or_else(|| options.get("node-action-limit"));
        let limit = limit.and_then(|text| text.trim().parse().ok()).filter(|limit| *limit > 0);
        limit.unwrap_or_else(|| self.config.processors.saturating_mul(AGENTS_PER_PROCESSOR))
    }
}
