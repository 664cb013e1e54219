//! What the cluster will do with a new configuration, and the verification that it has done so.

use std::collections::{BTreeMap, BTreeSet};

use admin::procedure::{self, Goal, Unmet};
use admin::resource::forecast;
use admin::{Env, Error, verify};
use cib_model::resource::AgentName;
use scheduler::ClusterState;
use simulate::what_if::{self, Outlook, Scenario, Trial};
use snapshot::health::Health;
use sys::signal::SignalFd;
use xml::Document;

use super::{ApplyReport, disable};
use crate::maintenance::{View, Watch};

/// Agents publish their attributes with a delay, which is 5 s for `ping` by default.
const ATTRIBUTE_DELAY_S: u64 = 6;
const IN_MAINTENANCE: &str = "Resources may stop or move when maintenance mode ends; \
                              'pcs property set maintenance-mode=false --dry-run' shows which.";

#[derive(Debug)]
pub struct Effects {
    pub(super) outlook: Outlook,
    /// The resources that are expected to be down afterwards.
    unavailable: BTreeSet<String>,
    is_in_maintenance: bool,
}

impl Effects {
    /// Includes the stops before the commit, which interrupt whatever depends on a deleted resource.
    pub(super) fn predict(before: &Document, after: &Document, to_stop: &[String]) -> Result<Effects, Error> {
        let failed = |error: what_if::Error| forecast::failed(&error);
        let trial = simulate(before, after, to_stop).map_err(failed)?;

        let view = View::new(trial.cib().clone(), Default::default())?;
        let unavailable = view.unavailable();
        let is_in_maintenance = view.state.config.options.maintenance_mode;

        let outlook = trial.finish(Scenario::default()).map_err(failed)?;
        Ok(Effects { outlook, unavailable, is_in_maintenance })
    }

    pub fn lines(&self) -> Vec<String> {
        let mut lines = self.outlook.lines();
        if self.is_in_maintenance {
            lines.push(IN_MAINTENANCE.into());
        }
        lines
    }

    /// The former configuration is not restored after a failure, because new resources may have changed data by then.
    pub(super) fn verify(
        &self,
        env: &mut Env<'_>,
        timeout_s: u64,
        signals: Option<&SignalFd>,
    ) -> Result<Health, Error> {
        let found = &self.outlook.found;
        let settle_s =
            if found.doubts.is_empty() && found.attributes.is_empty() { 0 } else { ATTRIBUTE_DELAY_S };
        let goal = Goal { statement: "the services work as planned".into(), timeout_s, settle_s };

        let mut excused = self.unavailable.clone();
        excused.extend(View::load(env)?.flapping_except(&self.outlook.found.changes));

        let mut watch = Watch::begin(env, &excused)?;
        let view = procedure::verify(env, &goal, |env| {
            if signals.and_then(SignalFd::next_signal).is_some() {
                return Err(Unmet::Failed(Error::failed(ApplyReport::WaitInterrupted)));
            }
            watch.observe(env)
        })?;
        Ok(watch.await_monitors(env, view, &self.outlook.found.changes, timeout_s)?.health)
    }
}

fn simulate(before: &Document, after: &Document, to_stop: &[String]) -> Result<Trial, what_if::Error> {
    let mut trial = forecast::trial(before.clone())?;
    if !to_stop.is_empty() {
        let mut disabled = trial.cib().clone();
        disable(&mut disabled, to_stop);
        trial.replace(disabled);
        trial.wait()?;
    }

    let mut changed = trial.cib().clone();
    if let [Some(old), Some(new)] = [&changed, after].map(|doc| doc.child(doc.root(), "configuration")) {
        changed.overwrite(old, after, new);
    }
    trial.replace(changed);

    // The cluster forgets the failures of a resource whose definition has changed, and the simulation does not.
    let redefined = redefined(before, after);
    let has_failed = |id: &str, node: &str| {
        let history = cib_model::status::node_named(before, node).and_then(|state| state.history(id));
        let mut failures = history.into_iter().flat_map(|it| it.records()).filter(|it| it.is_last_failure());
        failures.any(|it| matches!(it.task(), Some(base::Task::Start | base::Task::Monitor)))
    };
    trial.clear_failures(|id, node| redefined.contains_key(id) && has_failed(id, node));

    trial.settle(Default::default())?;
    Ok(trial)
}

/// The agent and the parameters of primitives, by id, including what they get from templates and containers.
type Definitions = BTreeMap<String, (AgentName, BTreeMap<String, String>)>;

fn definitions(cib: &Document) -> Definitions {
    let state = ClusterState::read(cib::without_status(cib.clone()), &verify::scheduler_options());
    let node = state.config.nodes.indices().next();

    let mut all = Definitions::new();
    for (index, resource) in state.config.resources.enumerate() {
        if !resource.is_primitive() || resource.definition.element.is_none() {
            continue;
        }
        let agent = resource.agent();
        let name = AgentName {
            class: agent.class.as_deref().unwrap_or_default().into(),
            provider: agent.provider.as_deref().map(str::to_string),
            kind: agent.kind.as_deref().unwrap_or_default().into(),
        };
        let parameters = state.parameters_on(index, node);
        let parameters = parameters.iter().map(|(name, value)| (name.to_string(), value.to_string()));
        all.insert(resource.configured_id().to_string(), (name, parameters.collect()));
    }
    all
}

/// The primitives that are new, or have another agent or other parameters.
pub(super) fn redefined(before: &Document, after: &Document) -> Definitions {
    let former = definitions(before);
    let mut all = definitions(after);
    all.retain(|id, definition| former.get(id) != Some(definition));
    all
}
