//! The controller's reactions to gaining and losing quorum, apart from stopping resources (`quorum_loss.rs`).

use base::NodeId;
use cib_model::ClusterOptions;
use xml::Document;

use crate::core::{Controller, Env, Output, Role};
use crate::fencing::has_fencing;
use crate::transition::Graph;

/// How long a DC that has just gained quorum waits before it fences, in ms (as upstream). Nodes tend to come back together,
/// and the first of them must not get the others fenced.
const FENCING_GRACE_MS: u64 = 5_000;

#[derive(Debug, Default)]
pub(crate) struct QuorumHistory {
    /// This controller has had quorum at some time.
    was_quorate: bool,
    grace_until_ms: Option<u64>,
    /// A transition was dropped during the grace period; schedule again at this time.
    pub deferred_until_ms: Option<u64>,
}

impl QuorumHistory {
    /// The end of the grace period after gaining quorum, if it is still running.
    pub fn grace_ms(&self, now_ms: u64) -> Option<u64> {
        self.grace_until_ms.filter(|until_ms| now_ms < *until_ms)
    }
}

/// Whether `no-quorum-policy` tells a partition without quorum to fence its own nodes.
pub(crate) fn fences_without_quorum(options: &ClusterOptions) -> bool {
    let policy = options.get("no-quorum-policy").unwrap_or_default();
    ["suicide", "fence"].iter().any(|word| policy.eq_ignore_ascii_case(word))
}

impl Controller {
    pub(crate) fn quorum_gained(&mut self, env: &Env<'_>) {
        self.quorum.was_quorate = true;
        self.quorum.grace_until_ms = (self.role == Role::Dc).then_some(env.now_ms + FENCING_GRACE_MS);
    }

    pub(crate) fn quorum_lost(&mut self, env: &Env<'_>) {
        self.quorum.grace_until_ms = None;
        self.quorum_loss_state.others_until_ms = None;
        let options = env.options();
        let is_fatal = fences_without_quorum(&options);
        if is_fatal && self.has_watchdog {
            self.outputs.push_back(Output::SelfFence);
        }
        // The DC of this partition fences its nodes instead, or first waits for `transition-delay`.
        let is_left_to_dc = (is_fatal && has_fencing(&options)) || env.transition_delay_ms().is_some();
        if !is_left_to_dc {
            self.stop_on_quorum_loss(env);
        }
    }

    /// Tells the scheduler that quorum was lost. A partition that never had quorum is not fenced by `no-quorum-policy`.
    pub(crate) fn with_quorum_loss(&self, mut input: Document) -> Document {
        if self.quorum.was_quorate && !self.quorate {
            let root = input.root();
            input.set_attr(root, "no-quorum-panic", "1");
        }
        input
    }

    /// Whether a transition has to wait for the end of the grace period; if so, the scheduler runs again then.
    pub(crate) fn defers_fencing(&mut self, env: &Env<'_>, graph: &Graph) -> bool {
        let is_absent =
            |(id, _): &(NodeId, String)| !self.peers.0.get(id).is_some_and(|peer| peer.is_running);
        let until_ms = self.quorum.grace_ms(env.now_ms);
        self.quorum.deferred_until_ms =
            until_ms.filter(|_| self.config.nodes.iter().any(is_absent) && graph.fences());
        self.quorum.deferred_until_ms.is_some()
    }
}
