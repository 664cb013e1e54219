//! Probes of fence devices.
//!
//! A node that lacks a device's agent cannot fence with it, and status tools learn that from the probe's exit reason. A
//! probe runs only once, so it waits briefly for the fencer's first call of the agent.

use executor::{Finish, FinishStatus, Operation};
use fencer::Fencer;

/// A missing agent is noticed within milliseconds. One that hangs must neither fail the probe nor hold up the transition.
const WAIT_MAX_MS: u64 = 1_000;
const NOT_RUNNING: i32 = 7;

#[derive(Debug)]
struct Probe {
    call_id: i32,
    device: String,
    deadline_ms: u64,
}

/// The probes that have no result yet: at most one for each device.
#[derive(Debug, Default)]
pub(super) struct Probes {
    waiting: Vec<Probe>,
}

impl Probes {
    pub fn begin(&mut self, now_ms: u64, call_id: i32, operation: &Operation) {
        let deadline_ms = now_ms + WAIT_MAX_MS.min(operation.timeout_ms / 4);
        self.waiting.push(Probe { call_id, device: operation.resource.clone(), deadline_ms });
    }

    /// Ends the wait of a probe. Returns whether the call is one.
    pub fn expire(&mut self, call_id: i32) -> bool {
        let Some(probe) = self.waiting.iter_mut().find(|probe| probe.call_id == call_id) else {
            return false;
        };
        probe.deadline_ms = 0;
        true
    }

    pub fn poll_timeout(&self) -> Option<u64> {
        self.waiting.iter().map(|probe| probe.deadline_ms).min()
    }

    /// The call id and result of a probe that need not wait any longer. `is_configured` says whether the fencer has the
    /// CIB's current devices.
    pub fn poll_result(
        &mut self,
        now_ms: u64,
        fencer: &Fencer,
        is_configured: bool,
    ) -> Option<(i32, Finish)> {
        let is_ready = |probe: &Probe| {
            probe.deadline_ms <= now_ms || (is_configured && !fencer.is_checking_agent(&probe.device))
        };
        let probe = self.waiting.remove(self.waiting.iter().position(is_ready)?);

        let rc = if fencer.is_started(&probe.device) { 0 } else { NOT_RUNNING };
        let reason = fencer.lacks_agent(&probe.device).unwrap_or_default();
        Some((probe.call_id, Finish::new(FinishStatus::Done, rc, reason)))
    }
}
