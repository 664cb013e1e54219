//! The findings about quorum, fencing, nodes and the configuration.

use std::collections::BTreeSet;

use base::{Role, text};
use cib_model::find;
use cib_model::nvset::{self, NvPair, SetKind};
use health::Reason;
use pacemaker_client::{LostChanges, RejectedCib};
use pacemaker_wire::own::attributes::HELD_ACTION;
use scheduler::{ClusterState, Schedule};
use simulate::why::{Displacement, ReasonKind};
use status::fencing::Known;
use status::fencing_delay::FencingDelay;
use status::protection::{PendingFencing, Verdict};
use status::{Notice, Remedy};
use wording::{Advice, Summary};
use xml::Document;

use crate::{
    Code, Collection, Finding, Kind, Observation, Outside, Resource, RingSettings, Severity, Snapshot, State,
    absences, hazards,
};

/// The most findings about displaced resources. One offline node may displace hundreds.
const DISPLACED_MAX: usize = 20;
/// Fence agents whose only method is `cycle`.
const ALWAYS_CYCLING: &[&str] = &["fence_sbd", "fence_heuristics_ping"];
/// For how long a failed notification is reported.
const NOTIFICATION_AGE_MAX_S: i64 = 86_400;

pub(crate) fn quorum(snapshot: &Snapshot, outside: &Outside) -> Vec<Finding> {
    let mut found = Vec::new();
    if snapshot.lacks_quorum() && snapshot.votes.is_some_and(|votes| votes.waits_for_all) {
        let summary = Summary::WaitsForAll;
        let remedy = Remedy::from(Advice::AskOtherNodes);
        let finding = Finding::serious(Code::NoQuorum, "", summary, remedy);
        found.push(Finding { last_resort: Some(Remedy::UnblockQuorum), ..finding });
    } else if snapshot.lacks_quorum() {
        let summary = Summary::NoQuorum;
        let remedy = absences::restore_votes(snapshot).unwrap_or(Remedy::FindMissingNodes);
        found.push(Finding::serious(Code::NoQuorum, "", summary, remedy));
    }

    if outside.ring.is_some_and(|ring| ring.device.is_some())
        && snapshot.votes.is_some_and(|it| !it.has_device_vote)
    {
        let summary = Summary::SilentQuorumDevice;
        found.push(Finding::notice(Code::QuorumDevice, "", summary, Remedy::ShowQuorumDevice));
    }
    found
}

pub(crate) fn fencing(snapshot: &Snapshot, cluster: &ClusterState, history: &Known) -> Vec<Finding> {
    let mut found = Vec::new();
    for notice in status::notices(cluster, || history.clone()) {
        let Notice::Pending(pending) = notice else { continue };
        found.push(pending_fencing(snapshot, pending));
    }

    // A pending fencing reports its failed attempts itself.
    if let Some(protection) = snapshot.protection.as_ref().filter(|it| it.remedy.is_some())
        && !matches!(&protection.verdict, Verdict::Failing { node, .. } if found.iter().any(|it| it.subject == *node))
    {
        let new = if snapshot.is_fencing_off { Finding::notice } else { Finding::serious };
        found.insert(
            0,
            new(
                Code::Protection,
                "",
                Summary::Quoted(protection.verdict.describe()),
                protection.remedy.clone(),
            ),
        );
    }
    found
}

fn pending_fencing(snapshot: &Snapshot, pending: PendingFencing) -> Finding {
    let PendingFencing { node, summary, progress, last_failure, remedy, last_resort } = pending;
    // The health has the failure even if the fencer's history cannot be read.
    let unclean = snapshot
        .health
        .problems
        .iter()
        .find(|it| it.reason == Reason::NodeUnclean && it.node.as_ref() == Some(&node));
    let failure = last_failure.or_else(|| unclean?.detail.clone());

    // The confirmation of a fencing can destroy data, so it is never the only step.
    let safe_step = if failure.is_some() { Remedy::FenceNode(node.clone()) } else { Remedy::ShowMembers };
    let cause = match failure {
        Some(words) => Observation::FencingFailure { node: node.clone(), words },
        None => Observation::FencingProgress { progress, is_withheld: remedy.is_some() },
    };
    let remedy = remedy.or(last_resort.is_some().then_some(safe_step));
    Finding {
        cause: Some(cause),
        last_resort,
        ..Finding::serious(Code::Fencing, &node, Summary::Quoted(summary), remedy)
    }
}

/// The fence devices with discouraged options.
pub fn risky_devices(cib: &Document) -> Vec<Finding> {
    let mut found = Vec::new();
    for device in find::all(cib).into_iter().filter(|resource| find::is_stonith(*resource)) {
        let [id, agent] = ["id", "type"].map(|name| device.attr(name).unwrap_or_default());
        let finding = |code: Code| {
            Finding::notice(code, id, Summary::Quoted(code.about()), Remedy::ShowFenceDevice(id.into()))
        };

        // Check all sets, because a rule may select a different one on each node.
        let pairs = || nvset::own_pairs(device, SetKind::Instance).filter_map(NvPair::entry);
        if pairs().any(|(name, value)| name == "action" && !value.is_empty()) {
            found.push(finding(Code::FenceAction));
        }
        if pairs().any(|pair| pair == ("method", "cycle")) && !ALWAYS_CYCLING.contains(&agent) {
            found.push(finding(Code::FenceCycle));
        }
    }
    found
}

/// A pair with fencing, in which neither a quorum device nor a delay chooses the survivor of a split.
pub(crate) fn fence_race(cluster: &ClusterState, ring: &RingSettings) -> Option<Finding> {
    if !cluster.config.options.fencing_enabled || !hazards::can_both_fence(cluster, ring) {
        return None;
    }

    let remedy = Remedy::DelayFencing(Box::new(FencingDelay::missing(cluster, None)?));
    let summary = Summary::FenceRace;
    Some(Finding::notice(Code::FenceRace, "", summary, remedy))
}

/// What keeps the cluster from recovering resources.
pub(crate) fn management(snapshot: &Snapshot, cluster: &ClusterState) -> Vec<Finding> {
    let mut found = Vec::new();
    unmanaged(&snapshot.resources, &mut found);

    let switch_off = |name| Remedy::SetProperty { name, value: false };
    if snapshot.is_maintenance {
        let summary = Summary::MaintenanceMode;
        found.push(Finding::notice(Code::MaintenanceMode, "", summary, switch_off("maintenance-mode")));
    }
    if cluster.config.options.stop_all_resources {
        let summary = Summary::StopAllResources;
        found.push(Finding::serious(Code::StopAllResources, "", summary, switch_off("stop-all-resources")));
    }

    // The DC's explanation includes the next step.
    if let Some(explanation) = cluster.config.dc.and_then(|dc| cluster.node_state(dc).attribute(HELD_ACTION))
    {
        let summary = Summary::HeldAction { explanation: explanation.into() };
        found.push(Finding::serious(Code::HeldAction, "", summary, None));
    }

    for (Resource { id, .. }, _) in snapshot.primitives().iter().filter(|it| it.0.state == State::Blocked) {
        let summary = Summary::Blocked { id: id.into() };
        found.push(Finding::serious(Code::Blocked, id, summary, Remedy::CleanUpResource(id.clone())));
    }
    found
}

/// Whether a resource has been set to unmanaged, or all its members have.
pub(crate) fn is_unmanaged(resource: &Resource) -> bool {
    let is_set = |(name, value): &(String, String)| name == "is-managed" && !base::is_true(value);
    (!resource.is_managed && resource.meta.iter().any(is_set))
        || (!resource.members.is_empty() && resource.members.iter().all(is_unmanaged))
}

/// One finding for each of the outermost such resources.
fn unmanaged(resources: &[Resource], found: &mut Vec<Finding>) {
    for resource in resources {
        if is_unmanaged(resource) {
            let id = &resource.id;
            let summary = Summary::Unmanaged { id: id.into() };
            found.push(Finding::notice(Code::Unmanaged, id, summary, Remedy::ManageResource(id.clone())));
        } else {
            unmanaged(&resource.members, found);
        }
    }
}

/// The constraints that moves and bans have left.
pub(crate) fn left_overs(snapshot: &Snapshot) -> Vec<Finding> {
    let mut found = Vec::new();
    for constraint in snapshot.constraints.iter().filter(|constraint| constraint.is_left_over) {
        let Kind::Location { resource, node, .. } = &constraint.kind else { continue };
        let id = &resource.id;
        let node = node.clone();
        let summary = match (constraint.is_against(), Role::parse(&resource.word)) {
            (true, Some(Role::Promoted)) => Summary::BannedFromPromotion { id: id.into(), node },
            (true, _) => Summary::Banned { id: id.into(), node },
            (false, _) => Summary::Pinned { id: id.into(), node },
        };
        found.push(Finding::notice(Code::LeftOver, id, summary, Remedy::ClearResource(id.clone())));
    }
    found
}

/// What the online nodes have published about their clocks and networks.
pub(crate) fn hosts(snapshot: &Snapshot, cluster: &ClusterState) -> Vec<Finding> {
    let mut found = Vec::new();
    for (node, state) in cluster.nodes().filter(|(_, state)| state.online) {
        let node = &*node.name;
        let ahead_s = state.attribute(base::CLOCK_ATTRIBUTE).and_then(|text| text.parse::<i64>().ok());
        if let (Some(ahead_s), Some(dc)) = (ahead_s, &snapshot.dc) {
            let summary = Summary::Clock { node: node.into(), dc: dc.into(), ahead_s };
            found.push(Finding::notice(Code::Clocks, node, summary, Remedy::SynchronizeClocks));
        }

        for name in state.attribute(base::INTERFACES_DOWN_ATTRIBUTE).unwrap_or_default().split_whitespace() {
            let summary = Summary::InterfaceDown { node: node.into(), name: name.into() };
            found.push(Finding::serious(Code::InterfaceDown, node, summary, None));
        }

        if let Some(file) = state.attribute(base::NETWORK_ATTRIBUTE) {
            // The name becomes part of a command that the user will paste into a shell.
            let is_plain = file.chars().all(|c| c.is_ascii_alphanumeric() || "-_.@:".contains(c));
            let remedy = is_plain.then(|| Remedy::KeepVirtualIps { network_file: file.into() });
            let summary = Summary::Networkd { node: node.into() };
            found.push(Finding::notice(Code::Network, node, summary, remedy));
        }
    }
    found
}

fn rejected_cib(RejectedCib { file, fallback }: &RejectedCib) -> Finding {
    let summary = match fallback {
        Some(fallback) => Summary::EarlierCib { file: file.into(), fallback: fallback.into() },
        None => Summary::EmptyCib { file: file.into() },
    };
    Finding::notice(Code::LostChanges, file, summary, None)
}

/// What only this node knows.
pub(crate) fn local(snapshot: &Snapshot, outside: &Outside) -> Vec<Finding> {
    let mut found = Vec::new();
    for LostChanges { file, show_command, apply_command } in &outside.lost_changes {
        let summary = Summary::LostChanges {
            file: file.into(),
            show_command: show_command.into(),
            apply_command: apply_command.into(),
        };
        found.push(Finding::notice(Code::LostChanges, file, summary, None));
    }
    found.extend(outside.rejected_cib.as_ref().map(rejected_cib));

    // Guides for replicated databases disable the start at boot: a failed primary must be rebuilt before it rejoins.
    let has_database = snapshot.resources.iter().any(|it| it.collection == Collection::Promotable);
    if let Some(node) = outside.stays_off.as_ref().filter(|_| !has_database) {
        let summary = Summary::StaysOff { node: node.into() };
        let remedy = if snapshot.follows_file { Advice::EnableUnit.into() } else { Remedy::EnableAtBoot };
        found.push(Finding::notice(Code::Boot, node, summary, remedy));
    }

    for id in snapshot.notification_targets.iter().map(|target| &target.id) {
        if let Some((at_ms, attempt)) = snapshot.last_attempts.get(id)
            && let Some(reason) = &attempt.failure
            && outside.now_s - at_ms / 1_000 < NOTIFICATION_AGE_MAX_S
        {
            let summary = Summary::NotificationFailed { id: id.into(), reason: reason.into() };
            found.push(Finding::notice(
                Code::Notification,
                "",
                summary,
                Remedy::TestNotification(id.clone()),
            ));
        }
        if snapshot.rate_limited_targets.contains(id) {
            let summary = Summary::RateLimited { id: id.into() };
            found.push(Finding::notice(Code::Notification, "", summary, None));
        }
    }
    found
}

/// The facts that could not be read. Without these findings, they would look like the absence of a fault.
pub(crate) fn unknown(outside: &Outside) -> impl Iterator<Item = Finding> {
    let mut unread = outside.unread.clone();
    if matches!(outside.fencing, Some(Err(_))) {
        unread.push(text!("the fencing history", "el historial de fencing"));
    }
    if outside.published.is_hidden {
        unread.push(text!("the incidents", "los incidentes"));
    }

    unread.into_iter().map(|fact| {
        let summary = Summary::Unread { fact };
        let remedy = Remedy::from(Advice::RunDoctor);
        Finding {
            severity: Severity::Unknown,
            is_warning: false,
            ..Finding::notice(Code::Unknown, "", summary, remedy)
        }
    })
}

/// The scheduler's errors about resources and constraints. Failures and missing fence devices have findings of their own.
pub fn configuration_errors(
    cluster: &ClusterState,
    constraints: &scheduler::constraints::Constraints,
) -> Vec<Finding> {
    let mut seen = BTreeSet::new();
    let mut found = Vec::new();
    for message in cluster.messages().chain(constraints.messages.iter()) {
        if message.level == scheduler::Level::Error
            && message.topic == scheduler::Topic::General
            && seen.insert(&message.text)
        {
            found.push(Finding::notice(
                Code::Configuration,
                "",
                Summary::Quoted((&message.text).into()),
                Remedy::Verify,
            ));
        }
    }
    found
}

/// The resources that are not on their preferred nodes, unless stickiness or a colocation keeps them away as configured,
/// and the clones without a promoted instance.
pub(crate) fn displaced(decision: &Schedule) -> Vec<Finding> {
    let all = simulate::why::displaced(decision).filter_map(|one| {
        let severity = match (&one.displacement, &one.reason) {
            (Displacement::NotPromoted { .. }, reason) if *reason != ReasonKind::TargetUnpromoted => {
                Severity::Serious
            }
            (
                _,
                ReasonKind::HeldByStickiness
                | ReasonKind::Colocation(_)
                | ReasonKind::Dependent { .. }
                | ReasonKind::InheritedBan { .. },
            ) => return None,
            _ => Severity::Notice,
        };
        let finding =
            Finding::notice(Code::Displaced, &one.resource, Summary::Quoted(one.summary()), one.remedy);
        Some(Finding { severity, cause: Some(Observation::Scheduler(one.reason)), ..finding })
    });
    all.take(DISPLACED_MAX).collect()
}
