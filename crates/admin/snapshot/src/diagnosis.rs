//! Puts the problems of the health into words.
//!
//! The health alone decides what is wrong. Each problem has one [`Root`], which follows from its kind, its resource and its
//! node, and the problems with the same root are one finding.

use std::collections::BTreeMap;

use health::{Health, Level, Origin, Problem, Reason, Trials, accepted};
use simulate::why::ReasonKind;
use status::Remedy;
use wording::{Summary, block};

use crate::{
    Code, Finding, Node, NodeState, Observation, Severity, Snapshot, State, absences, evidence, hints,
    warnings,
};

/// The most reports of agents in the explanation of a problem.
const EVIDENCE_MAX: usize = 4;

/// What a finding is about.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Root {
    /// A state that is a warning even if it harms no service, by the code and the subject of that warning.
    State(Code, String),
    /// See [`Health::is_isolated`].
    Isolation,
    Absence(String),
    /// Both ends of a link report it.
    Link(u8, [String; 2]),
    /// Of very many stopped resources, only the first have a reason.
    Unexplained,
    /// A problem without its resource, because a standby, a move or a shared check affects many resources alike.
    Shared(Box<Problem>),
    Own(Box<Problem>),
}

impl Root {
    fn of_warning(warning: &Finding) -> Root {
        Root::State(warning.code, warning.subject.clone())
    }

    /// A warning may have been silenced.
    fn is_among(&self, warnings: &[Finding]) -> bool {
        matches!(self, Root::State(code, subject) if warnings.iter().any(|it| it.code == *code && it.subject == *subject))
    }
}

pub(crate) struct Diagnosis<'a, 't> {
    pub snapshot: &'a Snapshot,
    pub trials: &'a Trials<'t>,
    /// See [`Stopped::states`](crate::stopped::Stopped::states).
    pub states: BTreeMap<String, Root>,
}

impl Diagnosis<'_, '_> {
    /// Adds the problems to the warnings. Returns them with the explanation and the remedy that JSON and incidents have, and with
    /// symptoms after their causes.
    pub fn add(&self, problems: &[Problem], findings: &mut Vec<Finding>) -> Vec<Problem> {
        let mut roots = Vec::from_iter(findings.iter().map(Root::of_warning));
        let warning_count = findings.len();
        self.refer_to_states(&roots, findings);

        let absence = problems.iter().find(|it| it.is_missing_node());
        let mut indexes = Vec::new();
        for problem in problems {
            let root = self.root(problem, absence, &findings[..warning_count]);
            let index = roots.iter().position(|it| *it == root).unwrap_or(roots.len());
            if index == roots.len() {
                roots.push(root);
                findings.push(self.finding(problem));
            }

            findings[index].add(problem);
            indexes.push(index);
        }

        absences::unify_remedies(self.snapshot, findings);
        for finding in findings.iter_mut() {
            evidence::add(self.snapshot, finding);
            offer_standby_node(self.snapshot, self.trials, finding);
            if let Some(node) = absence.and_then(|it| it.node.as_ref()) {
                absences::await_primary(self.snapshot, node, finding);
            }
        }
        crate::rolling::keep_node_drained(findings);

        let mut causes = Vec::new();
        let mut symptoms = Vec::new();
        for (problem, index) in problems.iter().zip(indexes) {
            let finding = &findings[index];
            let is_symptom = problem.resource.as_ref().is_some_and(|id| finding.dependents.contains(id));
            let list = if is_symptom { &mut symptoms } else { &mut causes };
            let remedy = finding.remedy.as_ref().map(|it| block::step_line(&block::step(it)));
            list.push(Problem {
                explanation: explanation(finding),
                remedy,
                ..wording::problem::with_detail(problem.clone())
            });
        }

        for finding in &mut findings[warning_count..] {
            name_other_services(&self.snapshot.health, finding);
        }
        [causes, symptoms].concat()
    }

    /// Marks the warnings that another finding states too.
    fn refer_to_states(&self, roots: &[Root], warnings: &mut [Finding]) {
        let health = &self.snapshot.health;
        let is_elsewhere = |id: &str| health.problems_of(id).any(|it| it.reason == Reason::ServedElsewhere);
        for finding in warnings.iter_mut() {
            finding.is_repeat |= match finding.code {
                Code::Stopped | Code::Displaced if is_elsewhere(&finding.subject) => true,
                // The scheduler of a partition without quorum does not know what runs in the others.
                Code::Stopped if roots.contains(&Root::State(Code::NoQuorum, String::new())) => true,
                Code::Stopped => self.states.get(&finding.subject).is_some_and(|it| roots.contains(it)),
                Code::NoQuorum | Code::Fencing => health.is_isolated,
                _ => false,
            };
        }

        for (id, state) in &self.states {
            if let Root::State(Code::Displaced, _) = state
                && let Some(index) = roots.iter().position(|it| it == state)
            {
                warnings[index].dependents.push(id.clone());
            }
        }
    }

    /// The state of the cluster from which a problem follows, if its kind has one.
    fn state(&self, problem: &Problem, warnings: &[Finding]) -> Option<Root> {
        let snapshot = self.snapshot;
        let id = problem.resource.as_deref().unwrap_or_default();
        let node = problem.node.as_deref().unwrap_or_default();
        let owner = snapshot.health.primitives.get(id).map_or(id, |it| &it.owner);
        let is_blocked = || snapshot.resource(id).is_some_and(|it| it.state == State::Blocked);
        let is_unmanaged = |id: &&str| snapshot.resource(id).is_some_and(warnings::is_unmanaged);
        let is_unpromoted = |it: &Finding| {
            it.code == Code::Displaced && it.subject == owner && it.severity >= Severity::Serious
        };
        // Resources that have the same reason share a warning, whose subject is the first of them.
        let shared = |code| {
            warnings
                .iter()
                .find(|it| it.code == code && it.resources.iter().any(|it| it == id))
                .map(Root::of_warning)
        };

        let (code, subject) = match problem.reason {
            Reason::NoQuorum | Reason::NoDc | Reason::Unconfirmed | Reason::NodeOffline
                if snapshot.lacks_quorum() =>
            {
                (Code::NoQuorum, "")
            }
            Reason::NodeUnclean => (Code::Fencing, node),
            Reason::Unconfirmed if problem.node.is_none() => return shared(Code::Stopped),
            // A node without a network knows nothing of the others.
            Reason::NodeOffline | Reason::CheckFailed { .. } => {
                let is_cut_off = |it: &&Finding| matches!(it.cause, Some(Observation::CutOff { .. }));
                return warnings.iter().find(is_cut_off).map(Root::of_warning);
            }
            Reason::Unconfirmed if snapshot.node(node).is_some_and(|it| !it.state.is_there()) => {
                (Code::Fencing, node)
            }
            Reason::Unconfirmed
            | Reason::MissingInstances { .. }
            | Reason::NotRunning
            | Reason::NoPrimary
                if is_blocked() =>
            {
                (Code::Blocked, id)
            }
            Reason::Unmonitored => (Code::MaintenanceMode, ""),
            Reason::Unfenceable => (Code::Protection, ""),
            Reason::FenceDeviceFailed if snapshot.is_failing_device(id) => (Code::Protection, ""),
            Reason::NotRunning | Reason::FenceDeviceFailed => {
                let state = self.states.get(id).filter(|it| it.is_among(warnings));
                return state.cloned().or_else(|| shared(Code::Stopped));
            }
            Reason::NoPrimary if warnings.iter().any(is_unpromoted) => (Code::Displaced, owner),
            Reason::NoFailover => match [owner, id].into_iter().find(is_unmanaged) {
                Some(unmanaged) => (Code::Unmanaged, unmanaged),
                None => return shared(Code::NoSurvivor),
            },
            Reason::Pinned => (Code::LeftOver, owner),
            _ => return None,
        };
        Some(Root::State(code, subject.into()))
    }

    /// `absence` is the problem of the first missing node.
    fn root(&self, problem: &Problem, absence: Option<&Problem>, warnings: &[Finding]) -> Root {
        let lacks_contact =
            problem.is_missing_node() || matches!(problem.reason, Reason::ServedElsewhere | Reason::NoQuorum);
        if lacks_contact && self.snapshot.health.is_isolated {
            return Root::Isolation;
        }
        if let Some(state) = self.state(problem, warnings).filter(|it| it.is_among(warnings)) {
            return state;
        }

        let node = problem.node.clone().unwrap_or_default();
        let is_alone = self.snapshot.nodes.iter().filter(|it| it.state.is_there()).count() == 1;
        let lacks_node = (problem.origin == Origin::Expected || is_alone) && !problem.has_cause();
        match &problem.reason {
            Reason::NodeOffline | Reason::NodeUnclean | Reason::PossibleSplit { .. } => Root::Absence(node),
            Reason::NoFailover | Reason::MissingInstances { .. }
                if lacks_node && let Some(absence) = absence =>
            {
                self.root(absence, None, warnings)
            }
            Reason::LinkDown { link, peer } => {
                let mut ends = [node, peer.clone()];
                ends.sort();
                Root::Link(*link, ends)
            }
            Reason::NotRunning if lacks_reason(problem, self.snapshot) => Root::Unexplained,
            _ if problem.origin == Origin::Fault && !problem.is_failed_check() => {
                Root::Own(Box::new(problem.clone()))
            }
            _ => Root::Shared(Box::new(Problem { resource: None, ..problem.clone() })),
        }
    }

    /// The words for the first problem of a root.
    fn finding(&self, problem: &Problem) -> Finding {
        let snapshot = self.snapshot;
        let code = match accepted::key(problem) {
            Some(key) => key.code,
            None if problem.reason == Reason::NodeUnclean => Code::Fencing,
            None if problem.level == Level::Unknown => Code::Unknown,
            None => Code::Down,
        };
        let subject = problem.resource.as_deref().or(problem.node.as_deref()).unwrap_or_default();
        let quote = |words| Observation::Detail { node: problem.node.clone(), words };
        let mut finding = Finding {
            cause: wording::problem::detail(problem).map(quote),
            is_warning: problem.reason == Reason::LastVote,
            ..Finding::notice(
                code,
                subject,
                Summary::Problem(Box::new(problem.clone())),
                hints::of(problem, snapshot),
            )
        };

        let lacks_node = matches!(problem.reason, Reason::NoFailover | Reason::MissingInstances { .. })
            && !problem.has_cause();
        let standby = snapshot.nodes.iter().find(|it| it.state == NodeState::Standby).map(|it| &it.name);
        if let Some(node) = standby.filter(|_| lacks_node && problem.origin == Origin::Expected) {
            finding.cause = Some(Observation::Standby { node: node.clone() });
            finding.remedy = Some(Remedy::EndStandby(node.clone()));
        } else if lacks_node && let Some(reason) = failover_obstacle(problem, &snapshot.health, self.trials) {
            finding.cause = Some(Observation::Scheduler(reason.kind));
            finding.remedy = reason.remedy.or(finding.remedy);
        } else if problem.reason == Reason::LastVote {
            finding.summary = Summary::LastVote;
        } else if hints::contested_address(problem, snapshot).is_some() {
            finding.summary = Summary::Contested { subject: subject.into() };
        } else if let Some(node) = drained_node(problem, snapshot) {
            finding.summary = Summary::Draining { subject: subject.into(), node: node.into() };
        }

        finding
    }
}

/// A finding that was made from the problem of one service names the others that share it.
fn name_other_services(health: &Health, finding: &mut Finding) {
    let [first, others @ ..] = &finding.resources[..] else { return };
    let service = health.service_id(first);
    let others = Vec::from_iter(others.iter().filter(|id| health.service_id(id) != service).cloned());

    if *first == finding.subject && !others.is_empty() {
        finding.summary = Summary::Likewise { summary: Box::new(finding.summary.clone()), others };
    }
}

/// Names a node in standby that could run a service which is down, unless the remedy already ends a standby.
fn offer_standby_node(snapshot: &Snapshot, trials: &Trials<'_>, finding: &mut Finding) {
    let is_standby = |node: &Node| node.state == NodeState::Standby;
    if !snapshot.nodes.iter().any(is_standby) || matches!(finding.remedy, Some(Remedy::EndStandby(_))) {
        return;
    }

    let Some(problem) = finding.problems.iter().find(|it| it.is_unplanned_outage()) else { return };
    let Some(id) = &problem.resource else { return };
    let nodes = trials.nodes_without_standby(id);
    let Some(node) = nodes.iter().find(|it| snapshot.node(it).is_some_and(is_standby)) else { return };

    // Whether that instance could be promoted is known only once its agent has set a score.
    let is_instance = problem.reason == Reason::NoPrimary;
    let is_in_run = snapshot.rolling_node.as_ref() == Some(node);
    finding.evidence.push(Observation::Spare {
        resource: id.clone(),
        node: node.clone(),
        is_instance,
        is_in_run,
    });

    // A repair remains the next step, but a mere query does not end the outage.
    if matches!(
        finding.remedy,
        Some(Remedy::ShowHealthAttributes | Remedy::ShowAttributes | Remedy::ShowConstraints)
    ) {
        finding.remedy = Some(Remedy::EndStandby(node.clone()));
    }
}

/// What a finding adds to the words of its problems.
fn explanation(finding: &Finding) -> Option<String> {
    let mut parts = Vec::from_iter(finding.evidence.iter().take(EVIDENCE_MAX).map(Observation::to_string));
    if finding.evidence.len() > EVIDENCE_MAX {
        parts.push(format!("{} more: relevo status", finding.evidence.len() - EVIDENCE_MAX));
    }

    match finding.further_cause() {
        None if finding.code == Code::NoQuorum && !parts.is_empty() => parts.insert(0, finding.to_string()),
        Some(Observation::Detail { .. }) if parts.is_empty() => {}
        Some(cause) if !cause.is_fleeting() => parts.push(finding.to_string()),
        _ => {}
    }
    (!parts.is_empty()).then(|| parts.join("; "))
}

fn lacks_reason(problem: &Problem, snapshot: &Snapshot) -> bool {
    let resource = problem.resource.as_ref().and_then(|id| snapshot.resource(id));
    problem.origin == Origin::Fault
        && !problem.has_cause()
        && resource.is_some_and(|it| it.state == State::Stopped && it.reason.is_none())
}

/// The node in standby that the service, or the rest of its group, is still leaving.
fn drained_node<'a>(problem: &Problem, snapshot: &'a Snapshot) -> Option<&'a String> {
    let id = problem.resource.as_ref().filter(|_| hints::is_in_progress(problem, snapshot))?;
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
