//! Predicting what the cluster would do with a CIB before it is saved.

use std::collections::{BTreeSet, HashSet};
use std::sync::Arc;

use base::iso8601::Zone;
use scheduler::constraints::ColocationOrigin;
use scheduler::{AgentCall, Schedule};
use simulate::{record, sim, what_if};
use xml::Document;

use crate::{Error, reports};

reports! {
    pub enum ForecastReport {
        Failed { reason: String } = Other("unable to simulate the change: {reason}"),
        NoResult = Other("the move could not be simulated"),
        FencingPending { nodes: String } = Other(
            "The cluster is waiting to fence {nodes}. Until that succeeds, a resource that is stopped cannot start on another \
             node, so nothing was changed. Wait for the fencing, or repair it if it fails"
        ),
    }
}

pub(super) struct Forecast(Schedule);

impl Forecast {
    pub fn of(cib: &Document) -> Result<Forecast, Error> {
        Forecast::without_stickiness(Arc::new(cib.clone()), HashSet::new())
    }

    /// Ignores the stickiness of the resources with these ids.
    pub fn without_stickiness(cib: Arc<Document>, loose: HashSet<String>) -> Result<Forecast, Error> {
        let (options, _) = sim::settings(&cib, &request());
        let decision = scheduler::schedule(
            cib,
            &scheduler::Settings { without_stickiness: loose.into_iter().collect(), ..options },
        );
        decision.map(Forecast).map_err(|error| failed(&error))
    }

    /// The actions that start, stop, promote, demote or migrate a resource.
    pub fn state_changes(&self) -> impl Iterator<Item = AgentCall<'_>> {
        self.actions().filter(|action| super::state::changes_state(&action.task))
    }

    /// The ids of the location and colocation constraints of a resource, and of the group or clone that it is in.
    pub fn placement_constraints(&self, id: &str) -> Vec<String> {
        let Schedule { state, constraints, .. } = &self.0;
        let top = state.find(id).map(|resource| state.config.outermost(resource));
        let is_own = |resource| Some(state.config.outermost(resource)) == top;
        let locations = constraints.locations.iter().filter(|location| is_own(location.resource));
        let mut elements: Vec<_> = locations.map(|location| location.constraint).collect();
        for colocation in constraints.colocations.iter() {
            if let ColocationOrigin::Constraint(element) = colocation.origin
                && (is_own(colocation.dependent) || is_own(colocation.primary))
            {
                elements.push(element);
            }
        }
        let ids: BTreeSet<&str> =
            elements.into_iter().filter_map(|element| state.config.cib.attr(element, "id")).collect();
        ids.into_iter().map(str::to_string).collect()
    }

    /// The actions on resources.
    pub fn actions(&self) -> impl Iterator<Item = AgentCall<'_>> {
        self.0.agent_calls()
    }
}

/// The state and the transition as `crm_simulate` prints them, ignoring the stickiness of these resources.
pub(super) fn summary(cib: Document, loose: HashSet<String>) -> Result<String, Error> {
    text(cib, &sim::Request { without_stickiness: loose.into_iter().collect(), ..request() })
}

/// The same with each step of the transition and the resulting state.
pub(super) fn simulation(cib: &Document) -> Result<String, Error> {
    text(cib.clone(), &sim::Request { simulate: true, ..request() })
}

/// The CIB after the cluster has run the pending transition.
pub(super) fn settled(cib: &Document) -> Result<Document, Error> {
    let run = sim::run(cib, &sim::Request { simulate: true, sanitized: true, quiet: true, ..request() });
    let output = run.ok().and_then(|run| run.output);
    output.map(Arc::unwrap_or_clone).ok_or_else(|| Error::failed(ForecastReport::NoResult))
}

fn text(cib: Document, request: &sim::Request) -> Result<String, Error> {
    let run = sim::run_shared(Arc::new(cib), request).map_err(|error| failed(&error))?;
    Ok(status::tree::text(&record::text(&run.parts)).trim_end().to_string())
}

fn request() -> sim::Request {
    let zone = Zone::Local(sys::clock::utc_offset_s);
    sim::Request { now_s: sys::clock::now_s(), zone, process: true, ..sim::Request::default() }
}

/// A simulation in several steps that begins now.
pub fn trial(cib: Document) -> Result<what_if::Trial, what_if::Error> {
    let now = request();
    what_if::Trial::new(cib, now.now_s, now.zone)
}

/// What the cluster would do without any further change.
pub fn pending(cib: &Document) -> Result<what_if::Prediction, Error> {
    let now = request();
    what_if::predict(cib, cib.clone(), &Default::default(), now.now_s, now.zone)
        .map_err(|error| failed(&error))
}

/// Refuses to move resources while a node awaits fencing. Their stops would run at once, but their starts would wait for it.
/// A simulation does not show that outage, because its fencing always succeeds.
pub fn require_no_pending_fencing(cib: &Document) -> Result<(), Error> {
    let nodes = pending(cib)?.fenced;
    if nodes.is_empty() {
        return Ok(());
    }
    Err(Error::failed(ForecastReport::FencingPending { nodes: nodes.join(", ") }))
}

pub fn failed(error: &impl std::fmt::Display) -> Error {
    Error::failed(ForecastReport::Failed { reason: error.to_string() })
}
