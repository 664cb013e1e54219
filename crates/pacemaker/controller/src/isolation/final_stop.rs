//! A node without Corosync stops its resources, retries the stops that fail, and exits.
//!
//! The other nodes will start the local resources, and only this node can stop them here. With fencing disabled the
//! scheduler never retries a failed stop, so it is given a CIB without the resource's history: it then probes the resource,
//! and stops it if it is running. All other stops complete before any retry.

use base::NodeId;
use cib_model::status::{Activity, NodeState, ResourceHistory};
use xml::Document;

use super::views::with_everything_stopped;
use crate::active::presumed_activity;
use crate::context::{Context, Env};
use crate::status::node_states::state_of;
use crate::timers::Timer;
use crate::{Config, Output};

/// The number of attempts, and the delay between them in ms. Without fencing the other nodes wait five seconds before they
/// start anything, and Corosync has already been gone for two.
const ROUNDS_MAX: u32 = 3;
const PAUSE_MS: u64 = 1_000;

#[derive(Debug)]
pub(crate) struct FinalStop {
    rounds: u32,
    /// The next scheduler run retries the failed stops.
    is_retry_due: bool,
}

impl FinalStop {
    /// Stops that failed before the node was isolated are retried immediately.
    pub fn begin() -> FinalStop {
        FinalStop { rounds: 1, is_retry_due: true }
    }

    pub fn next_round(&mut self) {
        self.rounds += 1;
        self.is_retry_due = true;
    }

    /// The scheduler has answered; later failures wait for the next round.
    pub fn note_answer(&mut self) {
        self.is_retry_due = false;
    }

    pub fn scheduler_input(&self, config: &Config, cib: &Document) -> Document {
        let mut view = cib.clone();

        // A node that has not joined does not know what runs locally. It needs a state, or nothing would be probed and stopped.
        if state_of(cib, config.id).is_none()
            && let Some(status) = view.child(view.root(), "status")
        {
            view.append_with(
                status,
                "node_state",
                &[("id", &config.id.to_string()), ("uname", &config.name)],
            );
        }

        let mut view = with_everything_stopped(view, config.id);
        if self.is_retry_due {
            let failed: Vec<_> =
                failed_stops(&view, config.id).map(|history| history.element().id()).collect();
            for history in failed {
                view.remove(history);
            }
        }
        view
    }

    /// Nothing is left to do: the node exits, unless a stop has failed.
    pub fn exit_or_retry(&self, cx: &mut Context, env: &Env<'_>) {
        let failed: Vec<&str> = failed_stops(env.cib, cx.config.id).filter_map(ResourceHistory::id).collect();
        if failed.is_empty() {
            return cx.out.push(Output::Exit);
        }

        if self.rounds < ROUNDS_MAX {
            cx.out.log(format!("Could not stop {}: retrying in {PAUSE_MS} ms", failed.join(" ")));
            return cx.timers.start_unless_set(Timer::StopRetry, env.now_ms, PAUSE_MS);
        }

        // Resources whose stops depend on the failed ones are still running too.
        let active = histories(env.cib, cx.config.id)
            .filter(|history| presumed_activity(*history) != Activity::Stopped);
        cx.out.push(Output::StillRuns(active.filter_map(ResourceHistory::id).map(str::to_string).collect()));
        cx.out.push(Output::Exit);
    }
}

fn histories(cib: &Document, node: NodeId) -> impl Iterator<Item = ResourceHistory<'_>> {
    state_of(cib, node).map(NodeState::new).into_iter().flat_map(NodeState::histories)
}

fn failed_stops(cib: &Document, node: NodeId) -> impl Iterator<Item = ResourceHistory<'_>> {
    histories(cib, node).filter(|history| presumed_activity(*history) == Activity::StopFailed)
}
