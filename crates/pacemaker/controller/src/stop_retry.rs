//! Retries failed stops before an isolated node exits.
//!
//! The other nodes will start the local resources, and only this node can stop them here. With fencing disabled the
//! scheduler never retries a failed stop, so it is given a CIB without the resource's history: it then probes the resource,
//! and stops it if it is running. All other stops complete before any retry.

use cib_model::status::{self, Activity, NodeState, ResourceHistory};
use xml::Document;

use crate::active::presumed_activity;
use crate::core::{Controller, Env, Output};

/// The number of attempts, and the delay between them in ms. Without fencing the other nodes wait five seconds before they
/// start anything, and Corosync has already been gone for two.
const ROUNDS_MAX: u32 = 3;
const PAUSE_MS: u64 = 1_000;

/// Progress of an isolated node's stop retries.
#[derive(Debug, Default)]
pub(crate) struct StopRetry {
    rounds: u32,
    /// The next scheduler run retries the stops.
    is_due: bool,
    /// When the next round begins.
    pub next_ms: Option<u64>,
}

impl StopRetry {
    /// Stops that failed before the node was isolated are retried immediately.
    pub fn begin() -> StopRetry {
        StopRetry { rounds: 1, is_due: true, next_ms: None }
    }

    /// Records the scheduler's result; later failures wait for the next round.
    pub fn note_answer(&mut self) {
        self.is_due = false;
    }
}

impl Controller {
    /// Makes the scheduler probe the resources that failed to stop, if a retry is due.
    pub(crate) fn with_stop_retries(&self, mut view: Document) -> Document {
        if self.stop_retry_state.is_due {
            let forgotten: Vec<_> = self.not_stopped(&view).map(|resource| resource.element().id()).collect();
            forgotten.into_iter().for_each(|resource| view.remove(resource));
        }
        view
    }

    /// Resources of this node whose stop has failed.
    fn not_stopped<'a>(&self, cib: &'a Document) -> impl Iterator<Item = ResourceHistory<'a>> + use<'a> {
        self.known(cib).filter(|resource| presumed_activity(*resource) == Activity::StopFailed)
    }

    /// The resource history of this node.
    fn known<'a>(&self, cib: &'a Document) -> impl Iterator<Item = ResourceHistory<'a>> + use<'a> {
        let id = self.config.id.to_string();
        status::nodes(cib).filter(move |state| state.id() == Some(&id)).flat_map(NodeState::histories)
    }

    /// The isolated node has nothing left to do: it exits, unless a stop has failed.
    pub(crate) fn leave_or_try_again(&mut self, env: &Env<'_>) {
        let id = |resource: ResourceHistory<'_>| resource.id().map(str::to_string);
        let failed: Vec<String> = self.not_stopped(env.cib).filter_map(id).collect();
        if failed.is_empty() {
            return self.outputs.push_back(Output::Exit);
        }
        if self.stop_retry_state.rounds < ROUNDS_MAX {
            self.log(&format!("Could not stop {}: retrying in {PAUSE_MS} ms", failed.join(" ")));
            self.stop_retry_state.next_ms.get_or_insert(env.now_ms + PAUSE_MS);
            return;
        }
        // Resources whose stops depend on the failed ones are still running too.
        let runs = |resource: &ResourceHistory<'_>| presumed_activity(*resource) != Activity::Stopped;
        let left = self.known(env.cib).filter(runs).filter_map(id).collect();
        self.outputs.extend([Output::StillRuns(left), Output::Exit]);
    }

    pub(crate) fn try_again(&mut self) {
        self.stop_retry_state =
            StopRetry { rounds: self.stop_retry_state.rounds + 1, is_due: true, next_ms: None };
        self.request_transition("Retrying failed stop");
    }
}
