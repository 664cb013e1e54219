//! What is known of a node that is missing: whether, when and why it was fenced, and how it returns.

use base::iso8601::Zone;
use event_log::incident::FenceCause;
use health::{Facts, Origin, Problem, Reason};
use status::Remedy;
use wording::Advice;

use crate::{Absence, Doubt, Finding, Node, NodeKind, NodeState, Observation, Severity, Snapshot};

fn doubt(snapshot: &Snapshot, name: &str) -> Doubt {
    let has_services = snapshot.health.primitives.values().any(|it| it.is_service);
    let is_split = |it: &Problem| it.is_possible_split() && it.node.as_deref() == Some(name);

    let is_cut_off = snapshot.health.primitives.values().any(|it| it.place.may_run_elsewhere);
    if snapshot.lacks_quorum() || is_cut_off {
        Doubt::NoContact
    } else if snapshot.health.problems.iter().any(is_split) {
        Doubt::SecondCopy
    } else if !snapshot.is_fencing_off {
        Doubt::UntilFenced
    } else if has_services && !snapshot.has_only_virtual_ips {
        Doubt::Services
    } else {
        Doubt::Addresses
    }
}

/// Gives each missing node its [`Absence`]. One that was shut down, or has never joined, has none.
pub(crate) fn record(snapshot: &mut Snapshot, facts: &Facts, zone: Zone) {
    let doubts = Vec::from_iter(snapshot.nodes.iter().map(|it| doubt(snapshot, &it.name)));
    let Snapshot { nodes, health, .. } = snapshot;
    for (node, doubt) in nodes.iter_mut().zip(doubts).filter(|(it, _)| !it.state.is_there()) {
        let mut problems = health.problems.iter().chain(&health.accepted);
        let is_lost = facts.is_lost(&node.name)
            || problems.any(|it| {
                it.reason == Reason::NodeOffline
                    && it.node.as_ref() == Some(&node.name)
                    && it.origin == Origin::Fault
                    && !it.has_cause()
            });

        let fencing = facts.fencing_of(&node.name);
        let cause = fencing.map_or(FenceCause::Unknown, |it| it.cause.clone());
        node.absence = match fencing.and_then(|it| it.success.as_ref()) {
            Some(success) if node.state == NodeState::Offline => Some(Absence::Fenced {
                by: success.by.clone(),
                time: zone.time(success.at_ms.div_euclid(1_000)).zoned_text(),
                failed_stop: facts
                    .failed_stop(&node.name)
                    .filter(|_| matches!(cause, FenceCause::Scheduler { .. }))
                    .cloned(),
                cause,
            }),
            _ if is_lost => Some(Absence::Lost(doubt)),
            _ if fencing.is_some() && node.state == NodeState::Lost => Some(Absence::FencingRequested(cause)),
            _ => None,
        };
    }
}

/// Why a node is missing, after the failed stop for which it was fenced.
pub(crate) fn observations(snapshot: &Snapshot, name: &str) -> Vec<Observation> {
    let Some(absence) = snapshot.node(name).and_then(|it| it.absence.clone()) else { return Vec::new() };

    let mut found = Vec::new();
    if let Absence::Fenced { failed_stop: Some(stop), .. } = &absence {
        found.push(Observation::Failure {
            resource: stop.resource.clone(),
            node: name.into(),
            operation: "stop".into(),
            words: event_log::one_line(&stop.reason),
        });
    }
    found.push(Observation::Absence { node: name.into(), absence });
    found
}

pub(crate) fn remedy(snapshot: &Snapshot, name: &str) -> Remedy {
    match snapshot.node(name).and_then(|it| it.absence.as_ref()) {
        _ if snapshot.follows_file && snapshot.is_fencing_off => Remedy::StartFromFile(name.into()),
        Some(Absence::Lost(_)) => Remedy::RestoreNode(name.into()),
        Some(Absence::Fenced { failed_stop: Some(_), .. }) => Remedy::RepairNode(name.into()),
        _ => Remedy::StartNode(name.into()),
    }
}

/// The scheduler does not know why a node is offline. This gives all findings that need a node the same step.
pub(crate) fn unify_remedies(snapshot: &Snapshot, findings: &mut [Finding]) {
    for finding in findings {
        if let Some(Remedy::StartNode(name)) = &finding.remedy {
            finding.remedy = Some(remedy(snapshot, name));
        }
    }
}

/// If no replica can be promoted, the absent node may have the newest data. Its return is a better step than a mere query.
pub(crate) fn await_primary(snapshot: &Snapshot, node: &str, finding: &mut Finding) {
    let lacks_primary =
        finding.problems.iter().any(|it| it.reason == Reason::NoPrimary && it.origin == Origin::Fault);
    let is_query = matches!(finding.remedy, Some(Remedy::ShowPromotionScores | Remedy::ShowAttributes));
    let is_offline = snapshot.node(node).is_some_and(|it| it.state == NodeState::Offline);
    if lacks_primary && is_query && is_offline {
        finding.remedy = Some(remedy(snapshot, node));
    }
}

/// Whether a warning only asks for the return of a node whose absence has been silenced.
pub(crate) fn is_silenced_with_node(snapshot: &Snapshot, finding: &Finding) -> bool {
    let Some(node) = finding.awaited_node().filter(|_| finding.severity == Severity::Notice) else {
        return false;
    };
    snapshot.health.accepted.iter().any(|it| it.is_missing_node() && it.node.as_deref() == Some(node))
}

/// The remedy for too few votes, if a node is missing.
pub(crate) fn restore_votes(snapshot: &Snapshot) -> Option<Remedy> {
    let missing: Vec<&Node> =
        snapshot.nodes.iter().filter(|it| it.kind == NodeKind::Member && !it.state.is_there()).collect();
    let first = &missing.first()?.name;

    // A fenced node is known not to run in another partition.
    if let Some(node) = missing.iter().find(|it| matches!(it.absence, Some(Absence::Fenced { .. }))) {
        return Some(remedy(snapshot, &node.name));
    }
    if !snapshot.lacks_quorum() {
        return Some(remedy(snapshot, first));
    }

    let nodes = missing.iter().map(|it| it.name.clone()).collect();
    Some(Remedy::from(Advice::BringBack { first: first.into(), nodes }))
}
