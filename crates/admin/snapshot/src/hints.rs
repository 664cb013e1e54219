//! The next step for each kind of problem, unless the scheduler's reason or an agent's failure gives a more precise one.

use health::{Circumstance, Level, Origin, Problem, Reason};
use status::Remedy;
use wording::Advice;

use crate::{CheckState, Node, NodeState, Snapshot, State, absences};

pub(crate) fn of(problem: &Problem, snapshot: &Snapshot) -> Option<Remedy> {
    if let Some(hint) = wording::problem::hint(problem) {
        return Some(Remedy::Manual(hint));
    }

    let node = problem.node.as_deref().unwrap_or_default();
    let is_fault = problem.origin == Origin::Fault;
    let is_unclean = |it: &Problem| it.reason == Reason::NodeUnclean && it.node == problem.node;
    let is_unmanaged =
        |id: &str| snapshot.resource(id).is_some_and(|it| !it.is_managed && !snapshot.is_maintenance);
    Some(match (&problem.reason, problem.resource.clone()) {
        // A cleanup would erase the failure for which the node is being fenced.
        (_, Some(id)) if snapshot.health.problems.iter().any(is_unclean) => Remedy::ExplainResource(id),
        (_, Some(id)) if matches!(problem.circumstance, Some(Circumstance::LostInMaintenance { .. })) => {
            end_of_maintenance(id, node, snapshot)
        }
        (Reason::CheckFailed { .. }, _) => of_check(problem, snapshot),
        (Reason::Flapping { .. }, Some(id)) => Remedy::ShowEvents(id),
        (Reason::FenceDeviceFailed, Some(id)) => Remedy::RecheckFenceDevice(id),
        (Reason::NotRunning | Reason::Pinned, Some(id)) if is_unmanaged(&id) => Remedy::ManageResource(id),
        (Reason::Pinned, _) if snapshot.is_maintenance => {
            Remedy::SetProperty { name: "maintenance-mode", value: false }
        }
        (Reason::Pinned, Some(id)) => Remedy::ExplainResource(id),
        (_, Some(_)) if is_being_recovered(problem, snapshot) => return None,
        (_, Some(id)) if is_fault && problem.has_cause() && !node.is_empty() => Remedy::CleanUpResource(id),
        (_, Some(_)) if is_in_progress(problem, snapshot) => return None,
        (_, Some(id)) => Remedy::ExplainResource(id),
        (Reason::NodeOffline | Reason::PossibleSplit { .. }, _) => Remedy::StartNode(node.into()),
        (Reason::NodeUnclean, _) if problem.has_cause() => Remedy::FenceNode(node.into()),
        (Reason::NodeUnhealthy, _) => match snapshot.node(node)? {
            Node { state: NodeState::StandbyOnFail, .. } => Remedy::ShowMembers,
            Node { has_bad_health: true, .. } => Remedy::ShowHealthAttributes,
            _ => Remedy::from(Advice::CheckPingedHosts { node: node.into() }),
        },
        (Reason::LastVote, _) if problem.has_cause() => Remedy::ShowQuorumDevice,
        (Reason::NoQuorum | Reason::LastVote, _) => {
            absences::restore_votes(snapshot).unwrap_or(Remedy::ShowQuorum)
        }
        (Reason::Unreadable, _) => return None,
        _ => Remedy::ShowMembers,
    })
}

/// The step that lets the cluster recover a service which has run on this node.
fn end_of_maintenance(id: String, node: &str, snapshot: &Snapshot) -> Remedy {
    if snapshot.is_maintenance {
        Remedy::SetProperty { name: "maintenance-mode", value: false }
    } else if snapshot.node(node).is_some_and(|it| it.is_maintenance) {
        Remedy::EndMaintenance(node.into())
    } else {
        Remedy::ExplainResource(id)
    }
}

/// Whether a service only waits for an operation that is within its timeout.
pub(crate) fn is_in_progress(problem: &Problem, snapshot: &Snapshot) -> bool {
    let resource = problem.resource.as_ref().and_then(|id| snapshot.resource(id));
    problem.origin == Origin::Transition
        && (problem.has_cause() || resource.is_some_and(|it| it.state == State::Starting))
}

/// Whether the cluster is about to start a failed service again. A cleanup would only disturb that.
pub(crate) fn is_being_recovered(problem: &Problem, snapshot: &Snapshot) -> bool {
    let service = problem.resource.as_ref().and_then(|id| snapshot.health.primitives.get(id));
    matches!(problem.reason, Reason::NotRunning)
        && problem.origin == Origin::Fault
        && service.is_some_and(|it| it.is_changing)
}

fn lacks_network(node: &Node) -> bool {
    node.checks.iter().any(|it| it.is_network && it.state == CheckState::Failing)
}

/// The address of a holder whose checks pass, if the problem is that another host answers for it too.
pub(crate) fn contested_address<'a>(problem: &Problem, snapshot: &'a Snapshot) -> Option<&'a String> {
    let place = &snapshot.health.primitives.get(problem.resource.as_ref()?)?.place;
    let is_warning =
        problem.level == Level::Degraded && problem.reason == Reason::CheckFailed { since_ms: None };
    let is_holder = place.nodes.contains(problem.node.as_ref()?);
    place.address.as_ref().filter(|_| place.is_contested && is_warning && is_holder)
}

/// The repair, and for an address that is stuck on the failing node also the command that lets it move.
pub(crate) fn of_check(check: &Problem, snapshot: &Snapshot) -> Remedy {
    let id = check.resource.as_deref().unwrap_or_default();
    let node = check.node.as_deref().unwrap_or_default();
    let mut results = snapshot.node(node).into_iter().flat_map(|it| &it.checks);
    let is_network = check.reason == (Reason::CheckFailed { since_ms: None })
        || snapshot.node(node).is_some_and(lacks_network);
    let repair = if let Some(hook) = results.find_map(|it| it.failed_hook.as_ref()) {
        Advice::RepairHook { node: node.into(), hook: hook.into() }
    } else if let Some(address) = contested_address(check, snapshot) {
        Advice::RemoveAddress { address: address.into() }
    } else if is_network {
        Advice::CheckNetwork { node: node.into() }
    } else if snapshot.health.primitives.get(id).is_some_and(|it| it.place.is_kept) {
        Advice::RepairCheck { node: node.into() }
    } else {
        Advice::RepairService { node: node.into() }
    };
    if check.level != Level::Down {
        return repair.into();
    }

    let is_pinned = snapshot.health.problems_of(id).any(|it| it.reason == Reason::Pinned);
    if is_pinned && snapshot.constraints.iter().any(|it| it.is_left_over && it.concerns(id)) {
        return Remedy::from(Advice::OrClear { repair: Box::new(repair), id: id.into() });
    }

    let is_stuck = snapshot.health.primitives.get(id).is_some_and(|it| !it.is_changing);
    let standby = snapshot.nodes.iter().find(|it| it.state == NodeState::Standby && it.name != node);
    if is_stuck
        && let Some(Node { name, .. }) = standby
        && snapshot.rolling_node.as_ref() != Some(name)
    {
        return Remedy::from(Advice::OrEndStandby { repair: Box::new(repair), name: name.into() });
    }
    repair.into()
}
