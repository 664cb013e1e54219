//! Timers as a table of deadlines.

use core::time::Duration;

use crate::time::Instant;

/// The timers of the protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Timer {
    /// The token timeout: the ring is broken.
    Token,
    /// Log that the token is late.
    Warning,
    /// Send the last token again.
    Retransmit,
    /// The representative releases the held token.
    Hold,
    /// The representative forwards a paced token.
    Pace,
    /// Announce this ring to other rings.
    Merge,
    /// Repeat the join.
    Join,
    /// Send a join that was delayed at random.
    SendJoin,
    /// Nodes that have not agreed by now are declared failed.
    Consensus,
    /// Detects stalls of the local event loop.
    Pause,
    /// Form the first ring with the nodes that are present.
    Assembly,
    /// The token is late: tell the other members that this node is alive.
    Heartbeat,
}

impl Timer {
    /// The timers that end with a ring's token.
    pub(crate) const OF_TOKEN: &[Self] =
        &[Self::Token, Self::Warning, Self::Retransmit, Self::Hold, Self::Pace, Self::Merge, Self::Heartbeat];
    /// The timers that end when the nodes have agreed.
    pub(crate) const OF_ROUND: &[Self] = &[Self::Join, Self::SendJoin, Self::Consensus, Self::Assembly];
}

const COUNT: usize = 12;

/// One deadline for each timer.
#[derive(Debug, Default)]
pub(crate) struct Timers {
    deadlines: [Option<Instant>; COUNT],
}

const ALL: [Timer; COUNT] = [
    Timer::Pause,
    Timer::Hold,
    Timer::Pace,
    Timer::Retransmit,
    Timer::Heartbeat,
    Timer::SendJoin,
    Timer::Assembly,
    Timer::Join,
    Timer::Merge,
    Timer::Warning,
    Timer::Token,
    Timer::Consensus,
];

impl Timers {
    fn slot(&mut self, timer: Timer) -> Option<&mut Option<Instant>> {
        self.deadlines.get_mut(timer as usize)
    }

    /// Starts or restarts the timer.
    pub(crate) fn start(&mut self, timer: Timer, now: Instant, after: Duration) {
        if let Some(slot) = self.slot(timer) {
            *slot = Some(now.after(after));
        }
    }

    pub(crate) fn stop(&mut self, timer: Timer) {
        if let Some(slot) = self.slot(timer) {
            *slot = None;
        }
    }

    pub(crate) fn stop_each(&mut self, timers: &[Timer]) {
        for timer in timers {
            self.stop(*timer);
        }
    }

    pub(crate) fn stop_all(&mut self) {
        self.deadlines = [None; COUNT];
    }

    pub(crate) fn deadline(&self, timer: Timer) -> Option<Instant> {
        self.deadlines.get(timer as usize).copied().flatten()
    }

    pub(crate) fn is_running(&self, timer: Timer) -> bool {
        self.deadline(timer).is_some()
    }

    pub(crate) fn next(&self) -> Option<Instant> {
        self.deadlines.iter().flatten().min().copied()
    }

    /// Takes one expired timer; retransmission timers take precedence over those that declare a failure.
    pub(crate) fn take_expired(&mut self, now: Instant) -> Option<Timer> {
        let expired = ALL.into_iter().find(|timer| self.deadline(*timer).is_some_and(|at| at <= now))?;
        self.stop(expired);
        Some(expired)
    }
}
