//! Adds to the findings what was observed: the failures that agents have reported, and what happened to missing nodes.
//!
//! The scheduler's reason for an outage may be a mere consequence, such as a promotion score. The agent's words say what to repair.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use health::{Health, Origin, Problem, Reason};
use status::Remedy;

use crate::{Code, Failure, Finding, Observation, Resource, Snapshot, absences, hints};

pub(crate) fn add(snapshot: &Snapshot, finding: &mut Finding) {
    let is_service = |id: &&str| snapshot.health.primitives.get(*id).is_some_and(|it| it.is_service);
    let unseen = finding.problems.iter().filter(|it| it.reason == Reason::Unconfirmed);
    let mut unseen = unseen.filter_map(|it| it.resource.as_deref()).filter(is_service).peekable();
    if finding.code == Code::NoQuorum && unseen.peek().is_some() {
        finding.evidence.push(Observation::NotKnown(snapshot.name_services(unseen)));
    }

    for node in finding.problems.iter().filter(|it| it.is_missing_node()).flat_map(|it| &it.node) {
        finding.evidence.extend(absences::observations(snapshot, node));
    }

    // A target of critical alerts never gets the block of the absent node.
    let outages = finding.problems.iter().filter(|it| it.is_unplanned_outage());
    let services = outages.filter_map(|it| snapshot.health.primitives.get(it.resource.as_ref()?));
    let lost_nodes = BTreeSet::from_iter(services.flat_map(|it| &it.lost_node));

    let mut failures: Vec<(&str, &Failure)> = Vec::new();
    for problem in &finding.problems {
        let Some(resource) = problem.resource.as_ref().and_then(|id| snapshot.resource(id)) else { continue };
        for failure in failures_behind(snapshot, problem, resource) {
            if !failures.contains(&(&resource.id, failure)) {
                failures.push((&resource.id, failure));
            }
        }
    }
    failures.sort_by_key(|(_, it)| Reverse(it.at_s));
    for failure in finding.problems.iter().flat_map(|it| failures_of_primaries(snapshot, it)) {
        if !failures.contains(&failure) {
            failures.push(failure);
        }
    }
    finding.evidence.extend(failures.iter().map(|(id, failure)| observation(id, failure)));
    for observation in lost_nodes.into_iter().flat_map(|node| absences::observations(snapshot, node)) {
        if !finding.evidence.contains(&observation) {
            finding.evidence.push(observation);
        }
    }

    let Some(&(id, latest)) = failures.first() else { return };
    finding.latest_failure = Some((id.into(), latest.clone()));

    // A cleanup would erase the failure for which a node is being fenced.
    let own = failures.iter().filter(|(other, _)| *other == id).map(|(_, it)| it.node.as_str());
    let nodes: BTreeSet<&str> = own.collect();
    let is_passing = failures.iter().all(|(_, it)| !it.bars_node)
        && finding.problems.iter().all(|it| hints::is_being_recovered(it, snapshot));
    if needs_repair(finding, id) && !is_passing && nodes.iter().all(|node| is_there(snapshot, node)) {
        finding.remedy = Some(repair(id, nodes));
    }
}

pub(crate) fn repair(id: &str, nodes: BTreeSet<&str>) -> Remedy {
    Remedy::RepairResource { resource: id.into(), nodes: nodes.into_iter().map(String::from).collect() }
}

/// The failures that keep a resource off nodes which could otherwise run it.
pub(crate) fn barring_failures<'a>(snapshot: &Snapshot, resource: &'a Resource) -> Vec<&'a Failure> {
    resource.failures.iter().filter(|it| it.bars_node && is_there(snapshot, &it.node)).collect()
}

fn is_there(snapshot: &Snapshot, node: &str) -> bool {
    snapshot.node(node).is_some_and(|it| it.state.is_there())
}

/// A failure from which the resource has recovered stays in the CIB until a cleanup, but explains no problem.
fn failures_behind<'a>(snapshot: &Snapshot, problem: &Problem, resource: &'a Resource) -> Vec<&'a Failure> {
    match problem.reason {
        _ if problem.origin == Origin::Expected => Vec::new(),
        // With a detail, the problem has a failure that the CIB lacks.
        Reason::Flapping { .. } if !problem.has_cause() => {
            Vec::from_iter(resource.failures.iter().max_by_key(|it| it.at_s))
        }
        Reason::NotRunning
        | Reason::NoPrimary
        | Reason::Unconfirmed
        | Reason::NoFailover
        | Reason::MissingInstances { .. }
        | Reason::FailureIgnored
        | Reason::FenceDeviceFailed => {
            let mut found = barring_failures(snapshot, resource);
            if problem.reason == Reason::NoPrimary {
                let is_lasting = |it: &&Failure| it.prevents_promotion && is_there(snapshot, &it.node);
                found.extend(resource.failures.iter().filter(is_lasting));
            }

            let is_named = |it: &&Failure| problem.has_cause() && problem.node.as_ref() == Some(&it.node);
            found.extend(resource.failures.iter().filter(is_named).max_by_key(|it| it.at_s));
            found
        }
        _ => Vec::new(),
    }
}

/// The failures that keep a stopped service off a node because a resource that it needs cannot run there. That resource works
/// elsewhere, and so has no problem that would name them.
fn failures_of_primaries<'a>(snapshot: &'a Snapshot, problem: &Problem) -> Vec<(&'a str, &'a Failure)> {
    let Health { primitives, relations, .. } = &snapshot.health;
    let is_outage = problem.reason == Reason::NotRunning && problem.origin == Origin::Fault;
    let is_stuck = |id: &&String| primitives.get(*id).is_some_and(|it| !it.is_changing);
    let Some(id) = problem.resource.as_ref().filter(|id| is_outage && is_stuck(id)) else {
        return Vec::new();
    };

    let mut found = Vec::new();
    for primary in relations.primaries_of(id).into_iter().filter_map(|id| snapshot.resource(id)) {
        if primitives.get(&primary.id).is_some_and(|it| !it.place.nodes.is_empty()) {
            found.extend(barring_failures(snapshot, primary).into_iter().map(|it| (primary.id.as_str(), it)));
        }
    }
    found
}

/// Whether the finding's own remedy is that cleanup, or would only show more about the problem.
fn needs_repair(finding: &Finding, id: &str) -> bool {
    match &finding.remedy {
        _ if matches!(finding.code, Code::Fencing | Code::NoQuorum | Code::Protection) => false,
        Some(Remedy::CleanUpResource(other)) => other == id,
        Some(
            Remedy::ExplainResource(_)
            | Remedy::ShowPromotionScores
            | Remedy::ShowAttributes
            | Remedy::ShowConstraints,
        )
        | None => finding.problems.iter().any(|it| it.origin == Origin::Fault),
        Some(_) => false,
    }
}

pub(crate) fn observation(resource: &str, failure: &Failure) -> Observation {
    let (operation, words) = match &failure.start_failure {
        Some(words) => ("start", words),
        None => (failure.operation.as_str(), &failure.text),
    };
    Observation::Failure {
        resource: resource.into(),
        node: failure.node.clone(),
        operation: operation.into(),
        words: event_log::one_line(words),
    }
}
