//! Risks in a healthy cluster: resources that could not fail over, and operations that came close to their timeout.

use std::collections::BTreeMap;
use std::sync::Arc;

use health::{Failover, Trials};
use simulate::why::ReasonKind;
use simulate::why::reason::Failure;
use status::Remedy;
use wording::{Advice, Summary};
use xml::{Document, Element};

use crate::{
    Code, Collection, Finding, NodeState, Observation, Operation, Resource, Snapshot, State, missing_agents,
};

/// An operation that has used this percentage of its timeout will eventually exceed it.
const SHARE_MAX: u64 = 75;
/// Shorter durations, in ms, are too noisy to judge.
const SHORT_MS: u64 = 2_000;
/// The default operation timeout, in ms.
const TIMEOUT_MS: u64 = 20_000;

/// Why a resource cannot fail over, and the step that changes that.
type Obstacle = (Observation, Option<Remedy>);

pub(crate) fn all(snapshot: &Snapshot, cib: &Arc<Document>, trials: &Trials<'_>) -> Vec<Finding> {
    let mut found = Vec::new();
    let mut missing_agents = missing_agents::all(snapshot, cib.root_element());
    if !snapshot.is_maintenance && !snapshot.lacks_quorum() {
        found.extend(snapshot.health.has_unknown_failover().then(unchecked_failover));
        found.extend(failover_risks(snapshot, trials, &mut missing_agents));
    }
    found.extend(missing_agents);
    found.extend(times(snapshot, cib.root_element()));
    found
}

fn unchecked_failover() -> Finding {
    let summary = Summary::FailoverUnchecked;
    let remedy = Advice::TryFailovers;
    Finding::notice(Code::FailoverUnchecked, "", summary, Remedy::from(remedy))
}

/// Gives the scheduler's reason for each single resource that, as the health predicts, could not fail over.
fn failover_risks(
    snapshot: &Snapshot,
    trials: &Trials<'_>,
    missing_agents: &mut Vec<Finding>,
) -> Vec<Finding> {
    let usable: Vec<&str> =
        snapshot.nodes.iter().filter(|node| node.state.is_usable()).map(|node| node.name.as_str()).collect();
    let primitives = snapshot.primitives();
    let is_stranded = |id: &str| {
        snapshot
            .health
            .primitives
            .get(id)
            .is_some_and(|it| matches!(it.failover, Failover::Nowhere | Failover::Tied))
    };
    let is_one = |(resource, around): &&(&Resource, Vec<&str>)| {
        let is_alone =
            |id: &&str| snapshot.resource(id).is_none_or(|one| one.collection == Collection::Group);
        resource.state == State::Running && around.iter().all(is_alone)
    };
    let services: Vec<(&str, &str)> = primitives
        .iter()
        .filter(is_one)
        .filter(|(resource, _)| is_stranded(&resource.id))
        .filter_map(|(resource, _)| match resource.places.as_slice() {
            [place] => Some((resource.id.as_str(), place.node.as_str())),
            _ => None,
        })
        .collect();

    // Nothing can start until a joining node has been probed, which is no lasting risk.
    let is_joining = snapshot.nodes.iter().any(|node| node.state == NodeState::Pending);
    if usable.len() < 2 || is_joining {
        return Vec::new();
    }
    let mut found = Vec::new();
    for node in usable {
        let here: Vec<&str> = services.iter().filter(|(_, on)| *on == node).map(|(id, _)| *id).collect();
        let trial = if here.is_empty() { None } else { trials.without(node) };
        let Some(trial) = trial else { continue };
        let mut obstacles: Vec<(&str, Obstacle)> = Vec::new();
        for id in here {
            let Some(reason) = simulate::why::obstacle(&trial.schedule, id) else { continue };
            // A missing agent explains the failure that it causes, and is then not reported a second time.
            let may_be_agent = matches!(
                reason.kind,
                ReasonKind::Failure { failure: Failure::Hard | Failure::Fatal | Failure::Probe, .. }
            );
            let obstacle =
                match missing_agents.iter().position(|missing| missing.subject == id && may_be_agent) {
                    Some(at) => {
                        let missing = missing_agents.remove(at);
                        (Observation::Finding { summary: missing.summary, cause: None }, missing.remedy)
                    }
                    None => (Observation::Scheduler(reason.kind), reason.remedy),
                };
            obstacles.push((id, obstacle));
        }
        // One warning for each root cause.
        let mut causes: Vec<(&Obstacle, Vec<String>)> = Vec::new();
        for (id, own) in &obstacles {
            let root = first_cause(&obstacles, own, |(_, remedy)| remedy.as_ref());
            match causes.iter_mut().find(|(known, _)| known.0 == root.0) {
                Some((_, resources)) => resources.push(id.to_string()),
                None => causes.push((root, vec![id.to_string()])),
            }
        }
        for (root, resources) in causes {
            let (cause, remedy) = root.clone();
            let summary = Summary::NoSurvivor { node: node.into(), ids: resources.clone() };
            let finding = Finding::notice(Code::NoSurvivor, &resources[0], summary, remedy);
            found.push(Finding { cause: Some(cause), resources, ..finding });
        }
    }
    found
}

/// Follows dependencies to the root cause: a resource that is stopped because of another has that one's reason.
pub(crate) fn first_cause<'a, R>(
    reasons: &'a [(&str, R)],
    reason: &'a R,
    remedy: impl Fn(&R) -> Option<&Remedy>,
) -> &'a R {
    let mut found = reason;
    for _ in reasons {
        let Some(Remedy::ExplainResource(followed)) = remedy(found) else { return found };
        // The scheduler may name a clone instance.
        let followed = followed.split(':').next().unwrap_or_default();
        match reasons.iter().find(|(id, _)| *id == followed) {
            Some((_, next)) => found = next,
            None => return found,
        }
    }
    // The dependencies form a loop, which has no root.
    reason
}

/// The operations whose last run took most of their timeout.
fn times(snapshot: &Snapshot, cib: Element<'_>) -> Vec<Finding> {
    let default = snapshot.operation_defaults.iter().find(|(name, _)| name == "timeout");
    let default_ms = default.and_then(|(_, value)| base::configured_interval_ms(value)).unwrap_or(TIMEOUT_MS);
    let histories = cib_model::status::nodes(cib.document()).flat_map(|node| node.histories());
    let mut found: BTreeMap<(&str, String), (u64, u64, String)> = BTreeMap::new();
    for history in
        histories.filter(|it| it.records().any(|done| done.exec_time_ms() >= Some(SHORT_MS as i64)))
    {
        let id = history.id().unwrap_or_default().split(':').next().unwrap_or_default();
        let Some(resource) = snapshot.resource(id).filter(|one| !one.is_removed) else { continue };
        for done in history.records() {
            let name = done.task().map(String::from).unwrap_or_default();
            let took_ms = done.exec_time_ms().and_then(|ms| u64::try_from(ms).ok()).unwrap_or(0);
            // A probe takes its timeout from a recurring monitor.
            let own = resource.operations.iter().filter(|own| own.name == name);
            let of = |own: &Operation| {
                (base::configured_interval_ms(&own.timeout).unwrap_or(default_ms), own.interval.clone())
            };
            let (limit_ms, interval) = own.map(of).max().unwrap_or((default_ms, String::new()));
            let is_over = done.status() == Some(base::OpStatus::Done) && took_ms >= SHORT_MS;
            if is_over && took_ms * 100 >= limit_ms * SHARE_MAX && took_ms <= limit_ms {
                let longest = found.entry((&resource.id, name)).or_default();
                *longest = longest.clone().max((took_ms, limit_ms, interval));
            }
        }
    }
    let tell = |((id, name), (took_ms, limit_ms, interval)): ((&str, String), (u64, u64, String))| {
        let is_recurring = base::configured_interval_ms(&interval).is_some_and(|interval_ms| interval_ms > 0);
        let remedy = Remedy::RaiseTimeout {
            resource: id.into(),
            operation: name.clone(),
            interval: is_recurring.then_some(interval),
            timeout_s: (took_ms * 3).div_ceil(1_000),
        };
        let summary = Summary::ShortTimeout { id: id.into(), name, took_ms, limit_ms };
        Finding::notice(Code::ShortTimeout, id, summary, remedy)
    };
    found.into_iter().map(tell).collect()
}
