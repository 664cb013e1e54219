//! What is known of a node that is missing: whether, when and why it was fenced, and how it returns.

use base::iso8601::Zone;
use base::{Text, text};
use event_log::incident::{FenceCause, Trigger};
use health::{Facts, FailedStop, Origin, Reason};
use status::Remedy;

use crate::{Finding, Node, NodeKind, NodeState, Severity, Snapshot};

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Absence {
    /// It has stopped answering, and is not known to have been fenced.
    Lost,
    /// It is to be fenced although it has not been lost.
    FencingRequested(FenceCause),
    Fenced {
        by: String,
        time: String,
        cause: FenceCause,
        /// The stop that had failed there when the scheduler had it fenced.
        failed_stop: Option<FailedStop>,
    },
}

/// Gives each missing node its [`Absence`]. One that was shut down, or has never joined, has none.
pub(crate) fn record(snapshot: &mut Snapshot, facts: &Facts, zone: Zone) {
    let Snapshot { nodes, health, .. } = snapshot;
    for node in nodes.iter_mut().filter(|it| !it.state.is_there()) {
        let mut problems = health.problems.iter().chain(&health.accepted);
        let is_lost = facts.is_lost(&node.name)
            || problems.any(|it| {
                it.reason == Reason::NodeOffline
                    && it.node.as_ref() == Some(&node.name)
                    && it.origin == Origin::Fault
                    && it.detail.is_none()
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
            _ if is_lost => Some(Absence::Lost),
            _ if fencing.is_some() && node.state == NodeState::Lost => Some(Absence::FencingRequested(cause)),
            _ => None,
        };
    }
}

/// Why a node is missing.
pub(crate) fn describe(snapshot: &Snapshot, name: &str) -> Option<Text> {
    let node = snapshot.node(name)?;
    let has_services = snapshot.health.primitives.values().any(|it| it.is_service);
    let may_be_split =
        snapshot.health.problems.iter().any(|it| it.is_possible_split() && it.node.as_deref() == Some(name));
    Some(match node.absence.as_ref()? {
        Absence::Fenced { by, time, cause, .. } => text!(
            "{name} was fenced by {by} at {time} ({cause})",
            "{by} hizo el fencing de {name} el {time} ({cause:#})"
        ),
        // The other nodes may well be the working cluster.
        Absence::Lost if snapshot.lacks_quorum() => {
            text!("this partition has no contact with {name}", "esta partición no tiene contacto con {name}")
        }
        Absence::Lost if may_be_split => text!(
            "node {name} was lost, and was not fenced because fencing is disabled; if it is only cut off, \
             repair the network, or else power it off and run pcs stonith confirm {name}",
            "se perdió el nodo {name}, y no hubo fencing porque está deshabilitado; si solo está aislado, \
             repare la red, o apáguelo y ejecute pcs stonith confirm {name}"
        ),
        Absence::Lost if snapshot.is_fencing_off && has_services && !snapshot.has_only_virtual_ips => text!(
            "node {name} was lost, and was not fenced because fencing is disabled; \
             any services that it ran may still be running there too",
            "se perdió el nodo {name}, y no hubo fencing porque está deshabilitado; \
             los servicios que ejecutaba pueden seguir activos también allí"
        ),
        Absence::Lost if snapshot.is_fencing_off => text!(
            "node {name} was lost, and was not fenced because fencing is disabled",
            "se perdió el nodo {name}, y no hubo fencing porque está deshabilitado"
        ),
        Absence::Lost => Trigger::NodeLost { nodes: vec![name.into()], quorum_lost: false }.describe(),
        Absence::FencingRequested(cause) => {
            Trigger::Fencing { node: name.into(), cause: cause.clone() }.describe()
        }
    })
}

/// What the agent reported of the stop for which a node was fenced.
pub(crate) fn describe_failed_stop(snapshot: &Snapshot, name: &str) -> Option<Text> {
    let Some(Absence::Fenced { failed_stop: Some(stop), .. }) = &snapshot.node(name)?.absence else {
        return None;
    };
    let id = &stop.resource;
    let words = event_log::one_line(&stop.reason);
    Some(text!(
        "stop of {id} failed on {name}: {words}",
        "la operación stop de {id} falló en {name}: {words}"
    ))
}

pub(crate) fn remedy(snapshot: &Snapshot, name: &str) -> Remedy {
    match snapshot.node(name).and_then(|it| it.absence.as_ref()) {
        Some(Absence::Lost) => Remedy::RestoreNode(name.into()),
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

    let names: Vec<&str> = missing.iter().map(|it| it.name.as_str()).collect();
    let names = Text { english: names.join(" or "), spanish: names.join(" o ") };
    Some(Remedy::Manual(text!(
        "bring back {names}, which may still be running: check the network and the power, then pcs cluster start {first}",
        "recupere {names:#}, que puede seguir en marcha: revise la red y la alimentación, y después pcs cluster start {first}"
    )))
}
