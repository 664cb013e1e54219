//! A node that is on its own leaves, and something has not stopped: it is tried again before that.
//!
//! The others start elsewhere what runs here, and nobody else can see to it that it ends. Where fencing is off, a stop that
//! failed once is never tried again by the scheduler, so it is shown a node of which nothing is known of such a resource: it
//! has it looked at, and stopped if it runs. What can be stopped is stopped before anything is tried again.

use xml::{Document, Element};

use crate::core::{Controller, Env, Output};
use crate::isolation::{activity, has_not_stopped};

/// How often it is tried, and the pause before it is tried again, in ms: where nobody fences, the others wait for five seconds
/// before they start anything, and the engine has been away for two of them.
const ROUNDS_MAX: u32 = 3;
const PAUSE_MS: u64 = 1_000;

/// How far a node on its own has come with what did not stop.
#[derive(Debug, Default)]
pub(crate) struct StopRetry {
    rounds: u32,
    /// The next decision is to have them tried.
    is_due: bool,
    /// When the next round begins.
    pub next_ms: Option<u64>,
}

impl StopRetry {
    /// What had failed to stop before the node was on its own is tried at once.
    pub fn begin() -> StopRetry {
        StopRetry { rounds: 1, is_due: true, next_ms: None }
    }

    /// The scheduler has answered: what fails from now on waits for the next round.
    pub fn note_answer(&mut self) {
        self.is_due = false;
    }
}

impl Controller {
    /// Has the scheduler look anew at what did not stop, if it is time for that.
    pub(crate) fn with_last_tries(&self, mut view: Document) -> Document {
        if self.last_tries.is_due {
            let forgotten: Vec<_> = self.not_stopped(&view).map(|resource| resource.id()).collect();
            forgotten.into_iter().for_each(|resource| view.remove(resource));
        }
        view
    }

    /// Resources of this node whose stop has failed.
    fn not_stopped<'a>(&self, cib: &'a Document) -> impl Iterator<Item = Element<'a>> + use<'a> {
        self.known(cib).filter(|resource| has_not_stopped(*resource))
    }

    /// What is known of resources on this node.
    fn known<'a>(&self, cib: &'a Document) -> impl Iterator<Item = Element<'a>> + use<'a> {
        let id = self.config.id.to_string();
        let states = cib
            .root_element()
            .child("status")
            .into_iter()
            .flat_map(|status| status.children_named("node_state"));
        let own = states.filter(move |state| state.attr("id") == Some(&id));
        let resources = own.filter_map(|state| state.path(&["lrm", "lrm_resources"]));
        resources.flat_map(|list| list.children())
    }

    /// There is nothing left to do on this node, which is on its own: it leaves, unless something has not stopped.
    pub(crate) fn leave_or_try_again(&mut self, env: &Env<'_>) {
        let id = |resource: Element<'_>| resource.attr("id").map(str::to_string);
        let failed: Vec<String> = self.not_stopped(env.cib).filter_map(id).collect();
        if failed.is_empty() {
            return self.outputs.push_back(Output::Exit);
        }
        if self.last_tries.rounds < ROUNDS_MAX {
            self.log(&format!("{} did not stop: trying again in {PAUSE_MS} ms", failed.join(" ")));
            self.last_tries.next_ms.get_or_insert(env.now_ms + PAUSE_MS);
            return;
        }
        // What had to wait for those runs as well.
        let runs = |resource: &Element<'_>| has_not_stopped(*resource) || activity(*resource).is_some();
        let left = self.known(env.cib).filter(runs).filter_map(id).collect();
        self.outputs.extend([Output::StillRuns(left), Output::Exit]);
    }

    pub(crate) fn try_again(&mut self) {
        self.last_tries = StopRetry { rounds: self.last_tries.rounds + 1, is_due: true, next_ms: None };
        self.request_transition("something did not stop");
    }
}
