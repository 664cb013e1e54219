//! Why the DC does not run the scheduler yet.

use super::Graph;
use crate::context::Context;
use crate::membership::{Join, Peer};
use crate::timers::Timer;

/// A shorter wait is ordinary, and is not reported, in ms.
const NOTABLE_MS: u64 = 1_000;

/// Each variant names the harm that scheduling now would do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Blocker {
    /// A crashed controller is restarting. Its resources still run, and would be started a second time or get it fenced.
    Return,
    /// A joining node has not reported its resources, which would be taken for stopped.
    Join,
    /// A node that stalled, or a partition without quorum, is stopping resources that would otherwise run twice.
    IsolatedStops,
    /// Corosync has not reported the new membership and quorum yet, so a minority could act as if it had quorum.
    Membership,
    /// Actions of the current transition are in flight, and would be repeated.
    Transition,
    /// The same for actions that an earlier DC began.
    EarlierActions,
    /// The scheduler is running already.
    Scheduler,
    /// The administrator has set `transition-delay`, so that related changes are seen together.
    Delay,
    /// The DC's own updates have not reached the CIB, which may still show a lost node as online.
    CibUpdates,
    /// A fail count or another attribute has not reached the CIB, so a resource would restart where it must not.
    Attributes,
    /// An action was refused. The result may be the same, and the DC would spin.
    Refusal,
}

impl Blocker {
    /// Completes the sentence "Scheduling waits for".
    fn describe(self, cx: &Context, graphs: &[Graph]) -> String {
        let names = |is_meant: fn(&Peer) -> bool| {
            Vec::from_iter(cx.peers.all().filter(|peer| is_meant(peer)).map(|peer| peer.name.as_str()))
                .join(", ")
        };
        match self {
            Blocker::Return => format!("the controller on {} to restart", names(Peer::is_restarting)),
            Blocker::Join => {
                format!("{} to join", names(|peer| peer.is_running() && peer.join() != Join::Confirmed))
            }
            Blocker::IsolatedStops => "nodes that were without quorum to stop their resources".into(),
            Blocker::Membership => "Corosync to report the new membership".into(),
            Blocker::Transition => match graphs.iter().flat_map(|graph| graph.running()).next() {
                Some(action) => match action.resource() {
                    Some(resource) => format!("the {} of {resource} on {}", action.operation, action.node),
                    None => format!("the fencing of {}", action.node),
                },
                None => "the current transition".into(),
            },
            Blocker::EarlierActions => "actions that began before the last election".into(),
            Blocker::Scheduler => "the previous run of the scheduler".into(),
            Blocker::Delay => "transition-delay".into(),
            Blocker::CibUpdates => "the DC's updates to reach the CIB".into(),
            Blocker::Attributes => "node attributes to reach the CIB".into(),
            Blocker::Refusal => "a pause after a refused action".into(),
        }
    }
}

/// What keeps a wanted scheduler run from starting.
#[derive(Debug, Default)]
pub(crate) struct Wait(Option<Blocker>);

impl Wait {
    pub fn set(&mut self, cx: &mut Context, now_ms: u64, blocker: Option<Blocker>) {
        match blocker {
            None => cx.timers.stop(Timer::Wait),
            Some(_) if blocker != self.0 => cx.timers.start(Timer::Wait, now_ms, NOTABLE_MS),
            Some(_) => {}
        }
        self.0 = blocker;
    }

    /// A sentence for the log and `relevo why`, once the wait is notable.
    pub fn explanation(&self, cx: &Context, graphs: &[Graph]) -> Option<String> {
        if cx.timers.is_set(Timer::Wait) {
            return None;
        }
        Some(format!("Scheduling waits for {}", self.0?.describe(cx, graphs)))
    }
}
