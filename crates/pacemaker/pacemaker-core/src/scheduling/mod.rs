//! The conditions under which the controller schedules: when the scheduler may run, on which input, and how many actions
//! this node accepts. The scheduler itself runs in the driver.
//!
//! `short_timeouts` defers a run after the loss of a node, unless `node_loss` finds that loss harmless. `invalid_cib` corrects the
//! input, and `job_limit` follows the load.

mod invalid_cib;
mod job_limit;
mod node_loss;
mod short_timeouts;

use cib::schema::Fault;
use job_limit::JobLimit;
pub(crate) use job_limit::executor_places;
use short_timeouts::ShortTimeouts;
use xml::Document;

use crate::common::{ControllerInput, Effects, Shared};
use crate::interface::{Now, Output};

/// If the wall clock and the monotonic clock diverge by this much between two loop iterations, in s, the wall clock was
/// stepped.
const CLOCK_SET_S: i64 = 5;

#[derive(Debug)]
pub(crate) struct Scheduling {
    pub short_timeouts: ShortTimeouts,
    pub job_limit: JobLimit,
    /// The time of the last loop iteration.
    last_turn: Now,
}

impl Scheduling {
    pub fn new(now: Now) -> Scheduling {
        Scheduling {
            short_timeouts: ShortTimeouts::default(),
            job_limit: JobLimit::default(),
            last_turn: now,
        }
    }

    pub fn handle_configuration(&mut self, shared: &Shared, effects: &mut Effects) {
        self.job_limit.update_throttle(shared, effects);
        self.short_timeouts.review_short_timeouts(shared);
    }

    /// Detects whether the wall clock was stepped since the last loop iteration.
    pub fn detect_clock_step(&mut self, shared: &Shared, effects: &mut Effects) {
        let last = std::mem::replace(&mut self.last_turn, shared.now);
        let passed_s = i64::try_from(shared.now.ms.saturating_sub(last.ms) / 1_000).unwrap_or(i64::MAX);
        let set_s = shared.now.wall_s.saturating_sub(last.wall_s).saturating_sub(passed_s);
        if set_s.abs() < CLOCK_SET_S {
            return;
        }
        let (by_s, where_to) = (set_s.abs(), if set_s > 0 { "forward" } else { "back" });
        let text = format!("The system clock was set {where_to} by {by_s} s");
        effects.notice("pacemaker-controld", &text);
        effects.tell_controller(ControllerInput::ClockSet);
    }
}

/// Asks the driver to run the scheduler. `faults` are the ways in which the CIB violates its schema.
pub(crate) fn run_scheduler(
    shared: &Shared,
    effects: &mut Effects,
    id: u32,
    mut cib: Document,
    faults: &[Fault],
) {
    if !faults.is_empty() {
        for resource in invalid_cib::unmanage_affected(&mut cib, faults) {
            let text = format!("Not managing {resource}: one of its constraints is invalid (crm_verify -LV)");
            effects.error("pacemaker-controld", &text);
        }
    }
    effects.output(Output::Schedule { id, cib, now_s: shared.now.wall_s });
}
