//! Traces stopped resources and the problems of the health to their root causes, so that each cause is reported once.

use base::{Text, text};
use event_log::one_line;
use health::{Health, Level, Origin, Problem, Reason, Trials, accepted};
use scheduler::Schedule;
use simulate::why::{ReasonKind, Roots};
use status::Remedy;

use crate::{
    CheckState, Code, Finding, Node, NodeState, Observation, Severity, Snapshot, State, absences, evidence,
    risks,
};

/// The most reports of agents in the explanation of a problem.
const EVIDENCE_MAX: usize = 4;

/// One finding for each reason why resources cannot run. One of `found` that has the same cause takes over its resources.
pub(crate) fn stopped(snapshot: &Snapshot, schedule: &Schedule, found: &mut [Finding]) -> Vec<Finding> {
    let mut stopped = Vec::new();
    let mut collections = Vec::new();
    for (one, around) in snapshot.primitives() {
        let Some(reason) = &one.reason else { continue };
        stopped.push((one.id.as_str(), reason));
        // A constraint may refer to the group or clone, whose reason is that of its first stopped member.
        collections.extend(around.into_iter().map(|id| (id, reason)));
    }
    let all = [stopped.as_slice(), &collections].concat();
    let root_of = |reason| *risks::first_cause(&all, reason, |it| it.remedy.as_ref());

    let mut roots = Roots::new(schedule);
    let mut findings: Vec<Finding> = Vec::new();
    for root in stopped.iter().map(|(_, reason)| root_of(reason)) {
        if findings.iter().any(|it| it.reason() == Some(&root.kind)) {
            continue;
        }

        let mut own = Vec::new();
        let mut dependents = Vec::new();
        for (id, reason) in stopped.iter().filter(|it| root_of(&it.1).kind == root.kind) {
            let list = if std::ptr::eq(root_of(reason), *reason) { &mut own } else { &mut dependents };
            list.push(id.to_string());
        }

        // A remedy for only one of several resources would mislead.
        let fixes_all = |it: &Remedy| own.len() == 1 || own.iter().all(|id| it.resource() != Some(id));
        let names = own.join(", ");
        let summary = text!("{names} cannot run", "no es posible ejecutar {names}");
        let mut finding = Finding {
            cause: Some(Observation::Scheduler(root.kind.clone())),
            resources: [&own[..], &dependents].concat(),
            dependents,
            is_warning: false,
            ..Finding::notice(
                Code::Stopped,
                own.first().map_or("", String::as_str),
                summary,
                root.remedy.clone().filter(fixes_all),
            )
        };

        let unpromoted = roots.of(root).filter(|it| it.unpromoted_on.is_some()).map(|it| it.resource);
        for other in found.iter_mut() {
            let has_same_remedy = other.remedy.is_some() && other.remedy == root.remedy;
            let is_root = match (other.code, &root.kind) {
                (Code::NoQuorum, ReasonKind::NoQuorum { .. })
                | (Code::Protection, ReasonKind::NoFenceDevices) => true,
                (Code::Protection, _) => own.iter().all(|id| snapshot.is_failing_device(id)),
                (Code::Fencing, ReasonKind::WaitsForFencing { node, .. }) => other.subject == *node,
                (Code::Displaced, _) => unpromoted.as_ref() == Some(&other.subject),
                _ => has_same_remedy,
            };
            if other.severity < Severity::Serious {
                other.is_repeat |= has_same_remedy;
            } else if is_root {
                other.resources.extend_from_slice(&finding.resources);
                other.dependents.extend(finding.resources.iter().filter(|_| unpromoted.is_some()).cloned());
                finding.is_repeat = true;
            }
        }
        findings.push(finding);
    }
    findings
}

/// Removes the finding that a failure has displaced a resource, if another one says that its agent is missing there.
pub(crate) fn drop_consequences(found: &mut Vec<Finding>) {
    let missing = found.iter().filter(|it| it.code == Code::AgentMissing);
    let cleanups: Vec<_> = missing.map(|it| Some(Remedy::CleanUpResource(it.subject.clone()))).collect();
    found.retain(|it| it.code != Code::Displaced || !cleanups.contains(&it.remedy));
}

/// Names the failed check in place of the constraint through which it bans a virtual IP.
pub(crate) fn name_check(finding: &mut Finding, snapshot: &Snapshot) {
    let Some(check) = snapshot.health.problems_of(&finding.subject).find(|it| it.is_failed_check()) else {
        return;
    };
    let may_run_elsewhere =
        snapshot.health.primitives.get(&finding.subject).is_some_and(|it| it.place.may_run_elsewhere);
    if may_run_elsewhere && finding.code == Code::Stopped {
        let node = check.node.as_deref().unwrap_or_default();
        finding.cause = Some(Observation::CutOff { node: node.into() });
        finding.remedy = Some(check_remedy(check, snapshot));
    } else if let Some(ReasonKind::Check(_)) = finding.reason() {
        finding.cause = Some(Observation::Check(Box::new(check.clone())));
        finding.remedy = Some(check_remedy(check, snapshot));
        finding.is_repeat |= finding.code != Code::Stopped;
    }
}

/// To a node without a network, its running peer seems offline. Without fencing, it cannot tell whether an address is served.
pub(crate) fn doubt_outages(snapshot: &mut Snapshot) {
    let Health { problems, primitives, .. } = &mut snapshot.health;
    let has_lost_peer = problems.iter().any(|it| it.is_missing_node() && it.origin == Origin::Fault);
    let is_cut_off = snapshot.nodes.iter().filter(|it| it.state.is_there()).all(lacks_network);
    if !snapshot.is_fencing_off || !has_lost_peer || !is_cut_off {
        return;
    }

    for id in problems.iter().filter(|it| it.is_failed_check()).flat_map(|it| &it.resource) {
        if let Some(address) = primitives.get_mut(id) {
            address.place.may_run_elsewhere = address.place.nodes.is_empty();
        }
    }
}

fn lacks_network(node: &Node) -> bool {
    node.checks.iter().any(|it| it.is_network && it.state == CheckState::Failing)
}

/// The address of a holder whose checks pass, if the problem is that another host answers for it too.
fn contested_address<'a>(problem: &Problem, snapshot: &'a Snapshot) -> Option<&'a String> {
    let place = &snapshot.health.primitives.get(problem.resource.as_ref()?)?.place;
    let is_warning =
        problem.level == Level::Degraded && problem.reason == Reason::CheckFailed { since_ms: None };
    let is_holder = place.nodes.contains(problem.node.as_ref()?);
    place.address.as_ref().filter(|_| place.is_contested && is_warning && is_holder)
}

/// The repair, and for an address that is stuck on the failing node also the command that lets it move.
fn check_remedy(check: &Problem, snapshot: &Snapshot) -> Remedy {
    let id = check.resource.as_deref().unwrap_or_default();
    let node = check.node.as_deref().unwrap_or_default();
    let mut results = snapshot.node(node).into_iter().flat_map(|it| &it.checks);
    let is_network = check.reason == (Reason::CheckFailed { since_ms: None })
        || snapshot.node(node).is_some_and(lacks_network);
    let repair = if let Some(hook) = results.find_map(|it| it.failed_hook.as_ref()) {
        text!(
            "repair the --on-gain command on {node}, then pcs resource refresh {hook}",
            "repare el comando de --on-gain en {node} y después pcs resource refresh {hook}"
        )
    } else if let Some(address) = contested_address(check, snapshot) {
        text!(
            "remove {address} from the other host that answers for it; on a removed node, run pcs cluster destroy",
            "quite {address} del otro equipo que responde por esa dirección; en un nodo eliminado, ejecute pcs cluster destroy"
        )
    } else if is_network {
        text!(
            "check the network of {node}; relevo vip shows its faults",
            "revise la red de {node}; relevo vip muestra sus fallos"
        )
    } else {
        text!("repair the service on {node}", "repare el servicio en {node}")
    };
    if check.level != Level::Down {
        return Remedy::Manual(repair);
    }

    let is_pinned = snapshot.health.problems_of(id).any(|it| it.reason == Reason::Pinned);
    if is_pinned && snapshot.constraints.iter().any(|it| it.is_left_over && it.concerns(id)) {
        return Remedy::Manual(text!(
            "{repair}, or remove the manual move or ban: pcs resource clear {id}",
            "{repair:#}, o elimine el move o ban: pcs resource clear {id}"
        ));
    }

    let is_stuck = snapshot.health.primitives.get(id).is_some_and(|it| !it.is_changing);
    let standby = snapshot.nodes.iter().find(|it| it.state == NodeState::Standby && it.name != node);
    if is_stuck && let Some(Node { name, .. }) = standby {
        return Remedy::Manual(text!(
            "{repair}, or end the standby of {name}: relevo drain {name} --undo",
            "{repair:#}, o saque {name} de standby: relevo drain {name} --undo"
        ));
    }
    Remedy::Manual(repair)
}

/// Gives each problem to the finding that explains it, which is a new one if there is none. Returns the problems with the
/// explanation and the remedy that an incident records, and with symptoms after their causes.
pub(crate) fn explain(
    snapshot: &Snapshot,
    problems: &[Problem],
    trials: &Trials<'_>,
    findings: &mut Vec<Finding>,
) -> Vec<Problem> {
    let known = findings.len();
    let mut indexes = Vec::new();
    for problem in problems {
        let index = findings.iter().position(|it| explains(it, problem, snapshot)).unwrap_or(findings.len());
        if index == findings.len() {
            findings.push(of_problem(problem, snapshot, trials));
        }

        let finding = &mut findings[index];
        finding.severity = finding.severity.max(severity(problem));
        finding.is_repeat = false;
        finding.problems.push(problem.clone());
        finding.resources.extend(problem.resource.clone().filter(|id| !finding.resources.contains(id)));
        indexes.push(index);
    }

    absences::unify_remedies(snapshot, findings);
    for finding in findings.iter_mut() {
        evidence::add(snapshot, finding);
        offer_standby_node(snapshot, trials, finding);
    }
    crate::rolling::keep_node_drained(findings);

    let mut causes = Vec::new();
    let mut symptoms = Vec::new();
    for (problem, index) in problems.iter().zip(indexes) {
        let finding = &findings[index];
        let is_symptom = problem.resource.as_ref().is_some_and(|id| finding.dependents.contains(id));
        let list = if is_symptom { &mut symptoms } else { &mut causes };
        list.push(Problem {
            explanation: explanation(snapshot, problem, finding, index < known),
            remedy: finding.remedy.as_ref().map(Remedy::to_string),
            ..problem.clone()
        });
    }

    for finding in findings.iter_mut().skip(known) {
        let [first, others @ ..] = &finding.resources[..] else { continue };
        let service = snapshot.health.service_id(first);
        let others = Vec::from_iter(others.iter().filter(|id| snapshot.health.service_id(id) != service));

        if *first == finding.subject && !others.is_empty() {
            let summary = &finding.summary;
            let others = Text::list(&others);
            finding.summary = text!("{summary} (likewise {others})", "{summary:#} (también {others:#})");
        }
    }
    [causes, symptoms].concat()
}

/// Names a node in standby that could run a service which is down, unless the remedy already ends a standby.
fn offer_standby_node(snapshot: &Snapshot, trials: &Trials<'_>, finding: &mut Finding) {
    let is_standby = |node: &Node| node.state == NodeState::Standby;
    if !snapshot.nodes.iter().any(is_standby) || matches!(finding.remedy, Some(Remedy::EndStandby(_))) {
        return;
    }

    let is_outage = |it: &&Problem| {
        it.level == Level::Down
            && it.origin == Origin::Fault
            && matches!(it.reason, Reason::NotRunning | Reason::NoPrimary)
    };
    let Some(problem) = finding.problems.iter().find(is_outage) else { return };
    let Some(id) = &problem.resource else { return };
    let nodes = trials.nodes_without_standby(id);
    let Some(node) = nodes.iter().find(|it| snapshot.node(it).is_some_and(is_standby)) else { return };

    // Whether that instance could be promoted is known only once its agent has set a score.
    let is_instance = problem.reason == Reason::NoPrimary;
    finding.evidence.push(Observation::Spare { resource: id.clone(), node: node.clone(), is_instance });

    // A repair remains the next step, but a mere query does not end the outage.
    if matches!(
        finding.remedy,
        Some(Remedy::ShowHealthAttributes | Remedy::ShowAttributes | Remedy::ShowConstraints)
    ) {
        finding.remedy = Some(Remedy::EndStandby(node.clone()));
    }
}

/// What a finding adds to a problem, in the order of its block. `is_independent` tells that it was not made from a problem.
fn explanation(
    snapshot: &Snapshot,
    problem: &Problem,
    finding: &Finding,
    is_independent: bool,
) -> Option<String> {
    let mut parts: Vec<String> =
        finding.evidence.iter().take(EVIDENCE_MAX).map(Observation::to_string).collect();
    let has_evidence = !parts.is_empty();
    if finding.evidence.len() > EVIDENCE_MAX {
        parts.push(format!("{} more: relevo status", finding.evidence.len() - EVIDENCE_MAX));
    }

    match finding.code {
        // Without quorum, every missing node counts as unclean.
        Code::Fencing if snapshot.lacks_quorum() => {}
        // The progress of a fencing changes without a new assessment, so only its failure is recorded.
        Code::Fencing if problem.reason == Reason::NodeUnclean && has_evidence => {
            parts.push(problem.to_string())
        }
        Code::Fencing => return None,
        Code::NoQuorum if has_evidence => parts.insert(0, finding.to_string()),
        _ if finding.further_cause().is_none() => {}
        _ if has_evidence || is_independent || problem.detail.is_none() => parts.push(finding.to_string()),
        _ => {}
    }
    (!parts.is_empty()).then(|| parts.join("; "))
}

fn explains(finding: &Finding, problem: &Problem, snapshot: &Snapshot) -> bool {
    let has_resource = || {
        let Some(id) = &problem.resource else { return false };
        let owner = snapshot.health.primitives.get(id).map(|it| &it.owner);
        finding.subject == *id || owner == Some(&finding.subject) || finding.resources.contains(id)
    };
    let has_node = problem.node.as_ref() == Some(&finding.subject);
    let is_serious = finding.severity >= Severity::Serious;
    let first = finding.problems.first();

    match (finding.code, &problem.reason) {
        (Code::NoQuorum, Reason::NoQuorum | Reason::NoDc | Reason::Unconfirmed | Reason::NodeOffline)
        | (Code::MaintenanceMode, Reason::Unmonitored)
        | (Code::QuorumDevice | Code::LastVote, Reason::LastVote) => true,
        (Code::Fencing, Reason::NodeUnclean | Reason::Unconfirmed) => has_node,
        (Code::Protection, Reason::Unfenceable) => is_serious,
        (Code::Protection, Reason::FenceDeviceFailed) => {
            problem.resource.as_ref().is_some_and(|id| snapshot.is_failing_device(id))
        }
        (Code::Stopped, Reason::NotRunning | Reason::FenceDeviceFailed) => {
            !finding.is_repeat && problem.resource.as_ref().is_some_and(|id| finding.resources.contains(id))
        }
        (Code::Blocked, Reason::Unconfirmed | Reason::MissingInstances { .. })
        | (Code::Unmanaged, Reason::NoFailover)
        | (Code::LeftOver, Reason::Pinned) => has_resource(),
        (Code::NoSurvivor, Reason::NoFailover) if finding.is_warning => has_resource(),
        (_, Reason::NotRunning | Reason::NoPrimary) if finding.is_warning => is_serious && has_resource(),
        (_, Reason::NodeOffline) if first.is_some_and(Problem::is_possible_split) => has_node,
        (_, Reason::NoFailover | Reason::MissingInstances { .. } | Reason::LastVote)
            if first.is_some_and(|it| it.is_missing_node() || it.is_possible_split()) =>
        {
            problem.origin == Origin::Expected && problem.detail.is_none()
        }
        // Of very many stopped resources, only the first have a reason. The others share one finding.
        (Code::Down, Reason::NotRunning) if lacks_reason(problem, snapshot) => {
            first.is_some_and(|it| lacks_reason(it, snapshot))
        }
        // Both ends of a link report it.
        (_, Reason::LinkDown { link, peer }) => {
            first.zip(problem.node.clone()).is_some_and(|(first, node)| {
                finding.subject == *peer && first.reason == Reason::LinkDown { link: *link, peer: node }
            })
        }
        // A standby or a move affects many resources alike.
        _ if finding.is_warning || (problem.origin == Origin::Fault && !problem.is_failed_check()) => false,
        _ => first.is_some_and(|it| *it == Problem { resource: it.resource.clone(), ..problem.clone() }),
    }
}

fn lacks_reason(problem: &Problem, snapshot: &Snapshot) -> bool {
    let resource = problem.resource.as_ref().and_then(|id| snapshot.resource(id));
    problem.origin == Origin::Fault
        && problem.detail.is_none()
        && resource.is_some_and(|it| it.state == State::Stopped && it.reason.is_none())
}

fn severity(problem: &Problem) -> Severity {
    match (problem.level, problem.origin) {
        (Level::Down, _) | (Level::Unknown, Origin::Fault) => Severity::Down,
        (Level::Unknown, _) => Severity::Unknown,
        _ => Severity::Degraded,
    }
}

fn of_problem(problem: &Problem, snapshot: &Snapshot, trials: &Trials<'_>) -> Finding {
    let code = match accepted::key(problem) {
        Some(key) => key.code,
        None if problem.reason == Reason::NodeUnclean => Code::Fencing,
        None if problem.level == Level::Unknown => Code::Unknown,
        None => Code::Down,
    };
    let subject = problem.resource.as_deref().or(problem.node.as_deref()).unwrap_or_default();
    let mut finding = Finding {
        cause: problem
            .detail
            .as_ref()
            .map(|detail| Observation::Detail { node: problem.node.clone(), words: one_line(detail) }),
        is_warning: false,
        ..Finding::notice(code, subject, problem.summary(), remedy(problem, snapshot))
    };

    let lacks_node = matches!(problem.reason, Reason::NoFailover | Reason::MissingInstances { .. })
        && problem.detail.is_none();
    let standby = snapshot.nodes.iter().find(|it| it.state == NodeState::Standby).map(|it| &it.name);
    if let Some(node) = standby.filter(|_| lacks_node && problem.origin == Origin::Expected) {
        finding.cause = Some(Observation::Standby { node: node.clone() });
        finding.remedy = Some(Remedy::EndStandby(node.clone()));
    } else if lacks_node && let Some(reason) = failover_obstacle(problem, &snapshot.health, trials) {
        finding.cause = Some(Observation::Scheduler(reason.kind));
        finding.remedy = reason.remedy.or(finding.remedy);
    } else if problem.reason == Reason::NotRunning
        && snapshot.resource(subject).is_some_and(|it| !it.is_managed && !snapshot.is_maintenance)
    {
        finding.remedy = Some(Remedy::ManageResource(subject.into()));
    } else if contested_address(problem, snapshot).is_some() {
        finding.summary =
            text!("the address of {subject} is in use twice", "la dirección de {subject} está duplicada");
    } else if let Some(node) = drained_node(problem, snapshot) {
        finding.summary = text!(
            "{subject} is being moved off {node}, which is in standby",
            "{subject} se está trasladando desde {node}, que está en standby"
        );
    }

    // A cleanup would erase the failure for which the node is being fenced.
    if problem.resource.is_some()
        && snapshot
            .health
            .problems
            .iter()
            .any(|it| it.reason == Reason::NodeUnclean && it.node == problem.node)
    {
        finding.remedy = Some(Remedy::ExplainResource(subject.into()));
    }
    finding
}

/// Whether a service only waits for an operation that is within its timeout.
fn is_in_progress(problem: &Problem, snapshot: &Snapshot) -> bool {
    let resource = problem.resource.as_ref().and_then(|id| snapshot.resource(id));
    problem.origin == Origin::Transition
        && (problem.detail.is_some() || resource.is_some_and(|it| it.state == State::Starting))
}

/// The node in standby that the service, or the rest of its group, is still leaving.
fn drained_node<'a>(problem: &Problem, snapshot: &'a Snapshot) -> Option<&'a String> {
    let id = problem.resource.as_ref().filter(|_| is_in_progress(problem, snapshot))?;
    let owner = snapshot.resource(&snapshot.health.primitives.get(id)?.owner)?;
    let places = owner.members.iter().chain([owner]).flat_map(|it| &it.places);
    places
        .map(|it| &it.node)
        .find(|node| snapshot.node(node).is_some_and(|it| it.state == NodeState::Standby))
}

fn failover_obstacle(
    problem: &Problem,
    health: &Health,
    trials: &Trials<'_>,
) -> Option<simulate::why::Reason> {
    let id = problem.resource.as_ref().filter(|_| problem.reason == Reason::NoFailover)?;
    let service = health.primitives.get(id).filter(|it| !it.is_promotable)?;
    let trial = trials.without(service.place.nodes.first()?)?;
    // The trial has removed the holder, so a statement about every node would be untrue.
    simulate::why::obstacle(&trial.schedule, id).filter(|it| !matches!(it.kind, ReasonKind::AllNodes(_)))
}

/// The remedy for a problem that neither the scheduler nor a warning explains.
fn remedy(problem: &Problem, snapshot: &Snapshot) -> Option<Remedy> {
    let node = problem.node.as_deref().unwrap_or_default();
    let is_fault = problem.origin == Origin::Fault;
    Some(match (&problem.reason, problem.resource.clone()) {
        (Reason::CheckFailed { .. }, _) => check_remedy(problem, snapshot),
        (Reason::MayRunTwice, _) => Remedy::Manual(text!(
            "repair the cluster network, or keep a node whose service works and power off the other",
            "repare la red del clúster, o conserve un nodo cuyo servicio funcione y apague el otro"
        )),
        (Reason::Flapping { .. }, Some(id)) => Remedy::ShowEvents(id),
        (Reason::FenceDeviceFailed, Some(id)) => Remedy::RecheckFenceDevice(id),
        (_, Some(id)) if is_fault && problem.detail.is_some() && !node.is_empty() => {
            Remedy::CleanUpResource(id)
        }
        (_, Some(_)) if is_in_progress(problem, snapshot) => return None,
        (_, Some(id)) => Remedy::ExplainResource(id),
        (Reason::NodeOffline | Reason::PossibleSplit { .. }, _) => Remedy::StartNode(node.into()),
        (Reason::NodeUnclean, _) if problem.detail.is_some() => Remedy::FenceNode(node.into()),
        (Reason::NodeUnhealthy, _) => match snapshot.node(node)? {
            Node { state: NodeState::StandbyOnFail, .. } => Remedy::ShowMembers,
            Node { has_bad_health: true, .. } => Remedy::ShowHealthAttributes,
            _ => Remedy::Manual(text!(
                "check the network between {node} and the hosts that it pings",
                "revise la red entre {node} y los equipos a los que hace ping"
            )),
        },
        (Reason::NoQuorum | Reason::LastVote, _) => Remedy::ShowQuorum,
        (Reason::LinkDown { peer, .. }, _) => Remedy::Manual(text!(
            "check the cables and switches between {node} and {peer}",
            "revise los cables y conmutadores entre {node} y {peer}"
        )),
        (Reason::DiskFull { path }, _) => {
            Remedy::Manual(text!("free some space in {path} on {node}", "libere espacio en {path} de {node}"))
        }
        (Reason::Unreadable, _) => return None,
        _ => Remedy::ShowMembers,
    })
}
