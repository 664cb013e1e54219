//! How many actions may run on this node at a time.

use controller::{Load, Throttle};

use crate::common::{ControllerInput, Effects, Shared};

/// Default number of concurrent agents per processor.
const AGENTS_PER_PROCESSOR: usize = 2;
/// The DC enforces the job limit. The executor queues only beyond this multiple of it, which protects the host from a DC
/// that does not.
const OVERLOAD_FACTOR: usize = 4;
/// Default of `load-threshold`, in percent.
const LOAD_THRESHOLD: f64 = 80.0;

#[derive(Debug, Default)]
pub(crate) struct JobLimit {
    /// The host's one-minute load average, in hundredths.
    load: u32,
}

impl JobLimit {
    pub fn handle_load(&mut self, shared: &Shared, effects: &mut Effects, load: u32) {
        self.load = load;
        self.update_throttle(shared, effects);
    }

    pub fn update_throttle(&self, shared: &Shared, effects: &mut Effects) {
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
            effects.notice("pacemaker-controld", &text);
        }
        effects.tell_controller(ControllerInput::Throttle(throttle));
    }
}

/// How many agents the executor runs at a time.
pub(crate) fn executor_places(shared: &Shared) -> usize {
    agents_at_once(shared).saturating_mul(OVERLOAD_FACTOR)
}

/// As in upstream: this node's own setting, else that of the cluster, else twice the number of processors.
fn agents_at_once(shared: &Shared) -> usize {
    let options = shared.options();
    let limit = shared.config.action_limit.as_deref().or_else(|| options.get("node-action-limit"));
    let limit = limit.and_then(|text| text.trim().parse().ok()).filter(|limit| *limit > 0);
    limit.unwrap_or_else(|| shared.config.processors.saturating_mul(AGENTS_PER_PROCESSOR))
}
