//! The configuration that applies to the local daemon: the job limit and the alerts.

use base::iso8601::Moment;
use cib_model::ClusterOptions;
use cib_model::rules::RuleInput;
use controller::alerts::Alert;
use controller::{Env, Load, Throttle};

use crate::core::{Now, Pacemaker, env};

/// Default number of concurrent agents per processor.
const AGENTS_PER_PROCESSOR: usize = 2;
/// The DC enforces the job limit. The executor queues only beyond this multiple of it, which protects the host from a DC
/// that does not.
const OVERLOAD_FACTOR: usize = 4;
/// Default of `load-threshold`, in percent.
const LOAD_THRESHOLD: f64 = 80.0;

impl Pacemaker {
    /// Call often: does nothing unless the configuration has changed.
    pub(crate) fn follow_configuration(&mut self) {
        let epochs = self.cib.epochs();
        if self.options_read == Some(epochs) {
            return;
        }
        self.options_read = Some(epochs);
        self.review_short_timeouts();
        let places = self.agents_at_once().saturating_mul(OVERLOAD_FACTOR);
        self.executor.set_places(places, self.now.ms, self.now.wall_s);
        self.update_throttle();
        self.alerts.configured = Alert::all(&self.cib, &RuleInput::at(self.moment()));
    }

    pub(crate) fn handle_load(&mut self, now: Now, load: u32) {
        self.begin(now);
        self.load = load;
        self.update_throttle();
    }

    fn update_throttle(&mut self) {
        let options = self.options();
        let percent =
            options.get("load-threshold").and_then(|text| text.trim().trim_end_matches('%').parse().ok());
        let average = f64::from(self.load) / 100.0;
        let load = Load::of(average, percent.unwrap_or(LOAD_THRESHOLD) / 100.0, self.config.processors);
        let throttle = Throttle { load, maximum: self.agents_at_once() };
        if self.controller.throttle().is_some_and(|old| old.load != load) {
            let (jobs, maximum) = (throttle.job_limit(), throttle.maximum);
            let lead = if load == Load::High { "High CPU load detected:" } else { "Load average is" };
            let text = format!(
                "{lead} {average:.2}; running up to {jobs} of {maximum} actions at a time (load-threshold)"
            );
            self.log.notice("pacemaker-controld", &text);
        }
        self.controller.set_throttle(&env!(self), throttle);
    }

    /// The time at which rules are evaluated.
    pub(crate) fn moment(&self) -> Moment {
        Moment { epoch_s: self.now.wall_s, zone: self.config.zone }
    }

    pub(crate) fn options(&self) -> ClusterOptions {
        ClusterOptions::of(&self.cib, self.moment())
    }

    /// As in upstream: this node's own setting, else that of the cluster, else twice the number of processors.
    fn agents_at_once(&self) -> usize {
        let options = self.options();
        let limit = self.config.action_limit.as_deref().or_else(|| options.get("node-action-limit"));
        let limit = limit.and_then(|text| text.trim().parse().ok()).filter(|limit| *limit > 0);
        limit.unwrap_or_else(|| self.config.processors.saturating_mul(AGENTS_PER_PROCESSOR))
    }
}
