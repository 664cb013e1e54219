//! Whether this partition has quorum, and since when.

use cib_model::ClusterOptions;

/// How long a DC that has just gained quorum waits for further nodes, in ms (as upstream). Nodes tend to come back together,
/// and the first of them must not get the others fenced, or their resources started a second time.
const GRACE_MS: u64 = 5_000;

#[derive(Debug, Default, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Quorum {
    /// `no-quorum-policy` does not fence a partition that never had quorum.
    #[default]
    NeverHeld,
    Held {
        grace_until_ms: u64,
    },
    Lost,
}

impl Quorum {
    pub fn gained(now_ms: u64, is_dc: bool) -> Quorum {
        Quorum::Held { grace_until_ms: if is_dc { now_ms + GRACE_MS } else { 0 } }
    }

    pub fn is_held(self) -> bool {
        matches!(self, Quorum::Held { .. })
    }

    pub fn end_grace(&mut self) {
        if let Quorum::Held { grace_until_ms } = self {
            *grace_until_ms = 0;
        }
    }

    /// What is left of the grace period after gaining quorum, in ms.
    pub fn grace_left_ms(self, now_ms: u64) -> Option<u64> {
        match self {
            Quorum::Held { grace_until_ms } if now_ms < grace_until_ms => Some(grace_until_ms - now_ms),
            _ => None,
        }
    }

    /// The value of `have-quorum`.
    pub fn attribute(self) -> &'static str {
        if self.is_held() { "1" } else { "0" }
    }
}

/// Whether `no-quorum-policy` tells a partition without quorum to fence its own nodes.
pub(crate) fn fences_without_quorum(options: &ClusterOptions) -> bool {
    let policy = options.get("no-quorum-policy").unwrap_or_default();
    ["suicide", "fence"].iter().any(|word| policy.eq_ignore_ascii_case(word))
}
