//! The controller's timers.

/// What the controller waits for. Timers that expire together are handled in this order.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Timer {
    /// Scheduling has waited long enough to say why.
    Wait,
    /// No join offer has arrived.
    Seek,
    /// An upstream DC has recorded the fencing of this node after its return.
    Rejoin,
    /// `election-timeout`.
    Election,
    /// `join-finalization-timeout`.
    Finalization,
    /// `shutdown-escalation`.
    Escalation,
    /// A transition was dropped because further nodes may be about to join.
    DeferredTransition,
    /// `transition-delay`.
    TransitionDelay,
    /// `join-integration-timeout`.
    Integration,
    /// The winning copy of the CIB has not arrived.
    Copy,
    /// Corosync's membership and the process group still differ.
    Membership,
    /// A lost node may still be stopping its resources.
    HeadStart,
    /// A crashed controller has not returned.
    Return,
    /// An attribute has not reached the CIB.
    Attribute,
    /// An isolated node repeats its failed stops.
    StopRetry,
    /// The scheduler runs again after an action was refused.
    Refusal,
    /// `cluster-recheck-interval`, or the next change of a rule.
    Recheck,
    /// No other node has answered a DC that is about to exit.
    Witness,
    /// Actions have been in flight for so long that a virtual IP does not wait for them.
    Overtaking,
    /// An action has not reported its result.
    Action,
}

impl Timer {
    pub const ALL: [Timer; Timer::Action as usize + 1] = [
        Timer::Wait,
        Timer::Seek,
        Timer::Rejoin,
        Timer::Election,
        Timer::Finalization,
        Timer::Escalation,
        Timer::DeferredTransition,
        Timer::TransitionDelay,
        Timer::Integration,
        Timer::Copy,
        Timer::Membership,
        Timer::HeadStart,
        Timer::Return,
        Timer::Attribute,
        Timer::StopRetry,
        Timer::Refusal,
        Timer::Recheck,
        Timer::Witness,
        Timer::Overtaking,
        Timer::Action,
    ];
}

/// The deadline of each timer, in ms of the monotonic clock. A part that has one deadline for each node, attribute or action
/// keeps them itself.
#[derive(Debug, Default)]
pub(crate) struct Timers([Option<u64>; Timer::ALL.len()]);

impl Timers {
    pub fn get(&self, timer: Timer) -> Option<u64> {
        self.0[timer as usize]
    }

    pub fn is_set(&self, timer: Timer) -> bool {
        self.get(timer).is_some()
    }

    pub fn start(&mut self, timer: Timer, now_ms: u64, wait_ms: u64) {
        self.0[timer as usize] = Some(now_ms.saturating_add(wait_ms));
    }

    pub fn start_unless_set(&mut self, timer: Timer, now_ms: u64, wait_ms: u64) {
        if !self.is_set(timer) {
            self.start(timer, now_ms, wait_ms);
        }
    }

    pub fn stop(&mut self, timer: Timer) {
        self.0[timer as usize] = None;
    }
}
