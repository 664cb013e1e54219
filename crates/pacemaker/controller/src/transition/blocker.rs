//! Why the DC does not run the scheduler yet.

/// Each variant names the harm that scheduling now would do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Blocker {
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
