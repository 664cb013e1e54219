//! The configuration that applies to the local daemon: the job limit and the alerts.

use cib_model::rules::RuleInput;
use controller::alerts::Alert;
use controller::{Load, Throttle};

use crate::shared::{Shared, env};

/// Default number of concurrent agents per processor.
const AGENTS_PER_PROCESSOR: usize = 2;
/// The DC enforces the job limit. The executor queues only beyond this multiple of it, which protects the host from a DC
/// that does not.
const OVERLOAD_FACTOR: usize = 4;
/// Default of `load-threshold`, in percent.
const LOAD_THRESHOLD: f64 = 80.0;

#[derive(Debug, Default)]
pub(crate) struct LocalOptions {
    /// The configuration version from which the options were read.
    read: Option<cib::Epochs>,
    /// The host's one-minute load average, in hundredths.
    load: u32,
}

impl LocalOptions {
    pub fn handle_load(&mut self, shared: &mut Shared, load: u32) {
        self.load = load;
        self.update_throttle(shared);
    }

    fn update_throttle(&mut self, shared: &mut Shared) {
        let options = shared.options();
        let percent =
            options.get("load-threshold").and_then(|text| text.trim().trim_end_matches('%').parse().ok());
        let average = f64::from(self.load) / 100.0;
        let load = Load::of(average, percent.unwrap_or(LOAD_THRESHOLD) / 100.0, shared.config.processors);
        let throttle = Throttle { load, maximum: agents_at_once(shared) };
        if shared.controller.throttle().is_some_and(|old| old.load != load) {
            let (jobs, maximum) = (throttle.job_limit(), throttle.maximum);
            let lead = if load == Load::High { "High CPU load detected:" } else { "Load average is" };
            let text = format!(
                "{lead} {average:.2}; running up to {jobs} of {maximum} actions at a time (load-threshold)"
            );
            shared.log.notice("pacemaker-controld", &text);
        }
        shared.controller.set_throttle(&env!(shared), throttle);
    }

    /// Returns whether the configuration has changed since the last call.
    pub fn read_changes(&mut self, shared: &mut Shared) -> bool {
        let epochs = shared.cib.epochs();
        if self.read.replace(epochs) == Some(epochs) {
            return false;
        }

        let places = agents_at_once(shared).saturating_mul(OVERLOAD_FACTOR);
        shared.executor.set_places(places, shared.now.ms, shared.now.wall_s);
        self.update_throttle(shared);
        shared.alerts.configure(Alert::all(&shared.cib, &RuleInput::at(shared.moment())));
        true
    }

    pub fn read_again(&mut self) {
        self.read = None;
    }
}

/// As in upstream: this node's own setting, else that of the cluster, else twice the number of processors.
fn agents_at_once(shared: &Shared) -> usize {
    let options = shared.options();
    let limit = shared.config.action_limit.as_deref().or_else(|| options.get("node-action-limit"));
    let limit = limit.and_then(|text| text.trim().parse().ok()).filter(|limit| *limit > 0);
    limit.unwrap_or_else(|| shared.config.processors.saturating_mul(AGENTS_PER_PROCESSOR))
}
