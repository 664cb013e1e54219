//! Traces stopped resources to the scheduler's root reasons, so that each reason is reported once.

use std::collections::BTreeMap;

use cib_model::vip::{self, CheckResult, Level};
use scheduler::Schedule;
use simulate::why::{Reason, ReasonKind, Roots};
use status::Remedy;
use wording::Summary;
use xml::Document;

use crate::diagnosis::Root;
use crate::{Code, Finding, Observation, Snapshot, State, hints, risks};

#[derive(Default)]
pub(crate) struct Stopped {
    /// One for each root reason.
    pub findings: Vec<Finding>,
    /// Those of the root reasons, even if they help only one of the resources.
    pub remedies: Vec<Remedy>,
    /// For each stopped resource, the state of the cluster that keeps it stopped, if that is a finding of its own.
    pub states: BTreeMap<String, Root>,
}

pub(crate) fn all(snapshot: &Snapshot, schedule: &Schedule) -> Stopped {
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
    let mut found = Stopped::default();
    for root in stopped.iter().map(|(_, reason)| root_of(reason)) {
        if found.findings.iter().any(|it| it.reason() == Some(&root.kind)) {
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
        let summary = Summary::Stopped(own.clone());
        let finding = Finding {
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
        let state =
            unpromoted.map(|id| Root::State(Code::Displaced, id)).or_else(|| state(snapshot, root, &own));
        if let Some(state) = state {
            found.states.extend(finding.resources.iter().map(|id| (id.clone(), state.clone())));
        }
        found.remedies.extend(root.remedy.clone());
        found.findings.push(finding);
    }
    found
}

/// The state to which a reason refers. `own` are the resources that have this reason.
fn state(snapshot: &Snapshot, reason: &Reason, own: &[String]) -> Option<Root> {
    let is_blocked = |id: &str| snapshot.resource(id).is_some_and(|it| it.state == State::Blocked);
    let (code, subject) = match (&reason.kind, &reason.remedy) {
        (ReasonKind::NoQuorum { .. }, _) => (Code::NoQuorum, ""),
        (ReasonKind::NoFenceDevices, _) => (Code::Protection, ""),
        (ReasonKind::StopAllResources, _) => (Code::StopAllResources, ""),
        (ReasonKind::WaitsForFencing { node, .. }, _) | (_, Some(Remedy::FenceNode(node))) => {
            (Code::Fencing, node.as_str())
        }
        (_, Some(Remedy::CleanUpResource(id))) if is_blocked(id) => (Code::Blocked, id.as_str()),
        _ if own.iter().all(|id| snapshot.is_failing_device(id)) => (Code::Protection, ""),
        _ => return None,
    };
    Some(Root::State(code, subject.into()))
}

/// Names the failed check in place of the constraint through which it bans a virtual IP.
pub(crate) fn name_check(finding: &mut Finding, snapshot: &Snapshot, cib: &Document) {
    let Some(check) = snapshot.health.problems_of(&finding.subject).find(|it| it.is_failed_check()) else {
        return;
    };
    let may_run_elsewhere =
        snapshot.health.primitives.get(&finding.subject).is_some_and(|it| it.place.may_run_elsewhere);
    if may_run_elsewhere && !snapshot.lacks_quorum() && finding.code == Code::Stopped {
        let node = check.node.as_deref().unwrap_or_default();
        finding.cause = Some(Observation::CutOff { node: node.into() });
        finding.evidence.push(Observation::Check(Box::new(check.clone())));
        finding.remedy = Some(hints::of_check(check, snapshot));
    } else if matches!(finding.reason(), Some(ReasonKind::Check(_)))
        && !lacks_role(cib, &finding.subject, snapshot)
    {
        finding.cause = Some(Observation::Check(Box::new(check.clone())));
        finding.remedy = Some(hints::of_check(check, snapshot));
        finding.is_repeat |= finding.code != Code::Stopped;
    }
}

/// Whether no node passes a role check of this address. The scheduler's reason says so, and another failed check is not the cause.
fn lacks_role(cib: &Document, address: &str, snapshot: &Snapshot) -> bool {
    let passes = |node: &str, check: &str| CheckResult::read(cib, node, check).level == Some(Level::Healthy);
    let checks = vip::find(cib, address).map(|it| it.checks).unwrap_or_default();
    let mut roles = checks.iter().filter(|it| it.tests_role());
    roles.any(|role| !snapshot.nodes.iter().any(|node| passes(&node.name, role.resource.id())))
}
