//! The ways to handle a failed operation.

/// From the mildest to the most severe.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Policy {
    Ignore,
    Demote,
    Restart,
    ResetConnection,
    RestartContainer,
    Migrate,
    Block,
    Stop,
    Standby,
    Fence,
}

const WORDS: [(&str, Policy); 10] = [
    ("ignore", Policy::Ignore),
    ("nothing", Policy::Ignore),
    ("demote", Policy::Demote),
    ("restart", Policy::Restart),
    ("restart-container", Policy::RestartContainer),
    ("migrate", Policy::Migrate),
    ("block", Policy::Block),
    ("stop", Policy::Stop),
    ("standby", Policy::Standby),
    ("fence", Policy::Fence),
];

impl Policy {
    /// Whether the resource stays stopped until the failure is cleaned up or expires.
    pub(crate) fn keeps_stopped(self, has_reconnect_interval: bool) -> bool {
        self == Policy::Stop || (self == Policy::ResetConnection && has_reconnect_interval)
    }

    /// Reads a value of `on-fail`.
    pub(crate) fn parse(text: &str) -> Option<Policy> {
        super::keyword(text, &WORDS)
    }
}
