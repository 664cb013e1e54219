//! Problems that need the administrator, each with a remedy.

use std::fmt;

use base::Role;
use pacemaker_client::LostChanges;
use pacemaker_wire::own::attributes::HELD_ACTION;
use scheduler::{ClusterState, Schedule, config, observed};
use serde::{Serialize, Serializer};
use simulate::why::{Displaced, Displacement, ReasonKind};
use status::fencing::Known;
use status::fencing_delay::FencingDelay;
use status::protection::{PendingFencing, Verdict};
use status::silenced::{Key, Silenced, Topic};
use status::{Notice, Remedy};

use crate::hazards::{self, Hazard};
use crate::{Kind, MissingAgent, Outside, Resource, RingSettings, Snapshot, State};

/// The most warnings about displaced resources. One offline node may displace hundreds.
const DISPLACED_MAX: usize = 20;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Weight {
    /// Resources are down, or could not be recovered.
    Serious,
    Notice,
}

/// `Display` gives the English text without the remedy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Warning {
    pub kind: WarningKind,
    pub weight: Weight,
    pub remedy: Option<Remedy>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum WarningKind {
    NoQuorum,
    WaitForAll,
    Unprotected(Verdict),
    PendingFencing(PendingFencing),
    MaintenanceMode,
    StopAllResources,
    ClockSkew {
        node: String,
        dc: String,
        ahead_s: i64,
    },
    NetworkdRemovesAddresses {
        node: String,
    },
    /// This interface has a virtual IP and is down.
    InterfaceDown {
        node: String,
        interface: String,
    },

    /// A constraint from a move or ban. `node` is `None` if the constraint has a rule.
    LeftOver {
        resource: String,
        node: Option<String>,
        effect: LeftOver,
    },
    Blocked {
        resource: String,
    },
    Unmanaged {
        resource: String,
    },
    /// The last attempt to send an incident to this target has failed.
    NotificationFailed {
        target: String,
        reason: String,
    },
    Displaced(Displaced),
    NotEnabledAtBoot {
        node: String,
    },
    /// The loss of one more node would cost quorum.
    LastVote,
    /// Two nodes that lose each other would fence each other at the same time.
    FenceRace,
    LostChanges(LostChanges),
    /// The DC's explanation, which includes the next step.
    HeldAction(String),
    /// These resources could not fail over from this node.
    NoFailover {
        node: String,
        resources: Vec<String>,
        obstacle: Obstacle,
    },
    MissingAgent(MissingAgent),
    Hazard(Hazard),
    ShortTimeout {
        resource: String,
        operation: String,
        took_ms: u64,
        timeout_ms: u64,
    },
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LeftOver {
    Move,
    Ban,
    PromotionBan,
}

/// Why a resource could not fail over.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Obstacle {
    Placement(ReasonKind),
    MissingAgent(MissingAgent),
}

impl fmt::Display for Obstacle {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Obstacle::Placement(reason) => reason.fmt(f),
            Obstacle::MissingAgent(missing) => missing.fmt(f),
        }
    }
}

impl Warning {
    pub(crate) fn notice(kind: WarningKind, remedy: impl Into<Option<Remedy>>) -> Warning {
        Warning { kind, weight: Weight::Notice, remedy: remedy.into() }
    }

    fn serious(kind: WarningKind, remedy: impl Into<Option<Remedy>>) -> Warning {
        Warning { kind, weight: Weight::Serious, remedy: remedy.into() }
    }

    /// The stable name in JSON and metrics.
    pub fn code(&self) -> &'static str {
        match self.kind {
            WarningKind::NoQuorum | WarningKind::WaitForAll => "no-quorum",
            WarningKind::Unprotected(_) => "protection",
            WarningKind::PendingFencing(_) => "fencing",
            WarningKind::MaintenanceMode => "maintenance-mode",
            WarningKind::StopAllResources => "stop-all-resources",
            WarningKind::ClockSkew { .. } => "clocks",
            WarningKind::InterfaceDown { .. } => "interface-down",
            WarningKind::NetworkdRemovesAddresses { .. } => "network",

            WarningKind::LeftOver { .. } => "left-over",
            WarningKind::Blocked { .. } => "blocked",
            WarningKind::Unmanaged { .. } => "unmanaged",
            WarningKind::NotificationFailed { .. } => "notification",
            WarningKind::Displaced(_) => "displaced",
            WarningKind::NotEnabledAtBoot { .. } => "boot",
            WarningKind::LastVote => "last-vote",
            WarningKind::FenceRace => "fence-race",
            WarningKind::LostChanges(_) => "lost-changes",
            WarningKind::HeldAction(_) => "held-action",
            WarningKind::NoFailover { .. } => "no-survivor",
            WarningKind::MissingAgent(_) => "agent-missing",
            WarningKind::ShortTimeout { .. } => "short-timeout",
            WarningKind::Hazard(_) => "fencing-setup",
        }
    }

    /// The resource, node or file concerned; empty for the whole cluster.
    pub fn about(&self) -> &str {
        match &self.kind {
            WarningKind::PendingFencing(PendingFencing { node, .. })
            | WarningKind::ClockSkew { node, .. }
            | WarningKind::InterfaceDown { node, .. }
            | WarningKind::NetworkdRemovesAddresses { node }
            | WarningKind::NotEnabledAtBoot { node } => node,
            WarningKind::LeftOver { resource, .. }
            | WarningKind::Blocked { resource }
            | WarningKind::Unmanaged { resource }
            | WarningKind::Displaced(Displaced { resource, .. })
            | WarningKind::MissingAgent(MissingAgent { resource, .. })
            | WarningKind::ShortTimeout { resource, .. } => resource,
            WarningKind::LostChanges(lost) => &lost.file,
            WarningKind::NoFailover { resources, .. } => resources.first().map_or("", String::as_str),
            _ => "",
        }
    }

    /// The key that silences this warning; `None` if it cannot be silenced.
    pub fn key(&self) -> Option<Key> {
        let topic = Topic::ALL.into_iter().find(|topic| topic.name() == self.code())?;
        (self.weight == Weight::Notice).then(|| topic.of(self.about()))
    }

    pub(crate) fn is_silenced(&self, silenced: &Silenced) -> bool {
        self.key().is_some_and(|key| silenced.covers(&key))
    }

    /// A dangerous step, for the case that the remedy does not help.
    pub fn last_resort(&self) -> Option<Remedy> {
        let WarningKind::PendingFencing(pending) = &self.kind else { return None };
        pending.last_resort()
    }

    /// The scheduler's reason, if the warning is about placement.
    pub fn reason(&self) -> Option<&ReasonKind> {
        match &self.kind {
            WarningKind::Displaced(Displaced { reason, .. })
            | WarningKind::NoFailover { obstacle: Obstacle::Placement(reason), .. } => Some(reason),
            _ => None,
        }
    }

    /// Whether `pcs status` prints this warning. It reports the others in its own way.
    pub fn is_for_status(&self) -> bool {
        !matches!(
            self.kind,
            WarningKind::Unprotected(_)
                | WarningKind::PendingFencing(_)
                | WarningKind::MaintenanceMode
                | WarningKind::StopAllResources
                | WarningKind::LeftOver { .. }
                | WarningKind::Blocked { .. }
                | WarningKind::Unmanaged { .. }
        )
    }
}

impl fmt::Display for Warning {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.kind {
            WarningKind::NoQuorum => {
                write!(f, "This partition has no quorum: resources that require quorum cannot run")
            }
            WarningKind::WaitForAll => {
                write!(
                    f,
                    "No resources start until all nodes have joined at least once (wait_for_all). If they \
                     are running, check the firewall (UDP port 5405) and corosync-cfgtool -s"
                )
            }
            WarningKind::Unprotected(verdict) => verdict.fmt(f),
            WarningKind::PendingFencing(pending) => pending.fmt(f),
            WarningKind::MaintenanceMode => {
                write!(
                    f,
                    "Maintenance mode is enabled: the cluster does not start, stop or monitor resources"
                )
            }
            WarningKind::StopAllResources => {
                write!(f, "All resources are kept stopped (stop-all-resources)")
            }
            WarningKind::ClockSkew { node, dc, ahead_s } => write!(
                f,
                "The clock on {node} is {} s {} the clock on the DC, {dc}, which is used for rules and \
                 failure timeouts",
                ahead_s.unsigned_abs(),
                if *ahead_s > 0 { "ahead of" } else { "behind" }
            ),
            WarningKind::InterfaceDown { node, interface } => write!(
                f,
                "A virtual IP is on {interface} of {node}, which is down: repair the link, or move the address"
            ),
            WarningKind::NetworkdRemovesAddresses { node } => write!(
                f,
                "systemd-networkd on {node} removes virtual IPs whenever it reconfigures their interface"
            ),

            WarningKind::LeftOver { resource, node, effect } => {
                let node = node.as_deref().unwrap_or("its node");
                match effect {
                    LeftOver::Move => {
                        write!(f, "{resource} is pinned to {node} by a constraint from a manual move")
                    }
                    LeftOver::Ban => write!(
                        f,
                        "{resource} is banned from {node} by a constraint from a manual move or ban"
                    ),
                    LeftOver::PromotionBan => {
                        write!(
                            f,
                            "{resource} cannot be promoted on {node} because of a constraint from a manual \
                            move or ban"
                        )
                    }
                }
            }
            WarningKind::Blocked { resource } => {
                write!(f, "{resource} is blocked after a failure: the cluster will not recover it")
            }
            WarningKind::Unmanaged { resource } => {
                write!(f, "{resource} is not managed: the cluster will not recover it")
            }
            WarningKind::NotificationFailed { target, reason } => {
                write!(f, "The last notification to {target} could not be sent: {reason}")
            }
            WarningKind::Displaced(displaced) => displaced.fmt(f),

            WarningKind::NotEnabledAtBoot { node } => {
                write!(f, "Cluster services are not enabled at boot on {node}")
            }
            WarningKind::FenceRace => f.write_str(
                "No fencing delay is configured, so both nodes may be fenced if they lose contact with each other",
            ),
            WarningKind::HeldAction(explanation) => f.write_str(explanation),
            WarningKind::LostChanges(LostChanges { file, show_command, apply_command }) => write!(
                f,
                "Configuration changes made while the nodes were apart were discarded, superseded by another \
                 node's CIB; to view them: {show_command}; to apply them again: {apply_command}; then delete {file}"
            ),
            WarningKind::LastVote => {
                write!(f, "If one more node fails, the cluster loses quorum and stops its resources")
            }
            WarningKind::NoFailover { node, resources, obstacle } => {
                write!(f, "If {node} fails, {} cannot fail over: {obstacle}", resources.join(", "))
            }
            WarningKind::MissingAgent(missing) => missing.fmt(f),
            WarningKind::Hazard(hazard) => hazard.fmt(f),
            WarningKind::ShortTimeout { resource, operation, took_ms, timeout_ms } => {
                let [took, timeout] = [*took_ms, *timeout_ms].map(event_log::seconds);
                write!(f, "{operation} of {resource} took {took}, close to its timeout of {timeout}")
            }
        }
    }
}

impl Serialize for Warning {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let (text, fix) = (self.to_string(), self.remedy.as_ref().map(Remedy::to_string));
        serde_json::json!({"code": self.code(), "weight": self.weight, "about": self.about(), "text": text, "fix": fix,
            "last_resort": self.last_resort().as_ref().map(Remedy::to_string), "key": self.key().as_ref().map(Key::to_string)})
            .serialize(serializer)
    }
}

pub(crate) fn all(snapshot: &Snapshot, cluster: &ClusterState, fencing: &Known) -> Vec<Warning> {
    let mut found = Vec::new();
    if snapshot.votes.is_some_and(|votes| votes.waits_for_all) {
        found.push(Warning::serious(WarningKind::WaitForAll, Remedy::UnblockQuorum));
    } else if !snapshot.has_quorum {
        found.push(Warning::serious(WarningKind::NoQuorum, Remedy::ShowQuorum));
    }
    found.extend(status::notices(cluster, || fencing.clone()).into_iter().map(|notice| match notice {
        Notice::Unprotected(protection) => Warning {
            kind: WarningKind::Unprotected(protection.verdict),
            weight: if cluster.config.options.fencing_enabled { Weight::Serious } else { Weight::Notice },
            remedy: protection.remedy,
        },
        Notice::Pending(pending) => {
            let remedy = pending.remedy();
            Warning::serious(WarningKind::PendingFencing(pending), remedy)
        }
    }));
    // A pending fencing reports its failed attempts itself.
    if let Some(protection) = &snapshot.protection
        && let Verdict::Failing { node, .. } = &protection.verdict
        && !found.iter().any(|warning| warning.about() == node)
    {
        found.push(Warning::serious(
            WarningKind::Unprotected(protection.verdict.clone()),
            protection.remedy.clone(),
        ));
    }
    unmanaged(&snapshot.resources, &mut found);
    let switch_off = |name| Remedy::SetProperty { name, value: false };
    if snapshot.is_maintenance {
        found.push(Warning::notice(WarningKind::MaintenanceMode, switch_off("maintenance-mode")));
    }
    if cluster.config.options.stop_all_resources {
        found.push(Warning::serious(WarningKind::StopAllResources, switch_off("stop-all-resources")));
    }
    found.extend(cluster.nodes().filter_map(|node| clock(cluster, node)));
    found.extend(held_action(cluster));
    for (node, state) in cluster.nodes().filter(|(_, state)| state.online) {
        for name in state.attribute(base::INTERFACES_DOWN_ATTRIBUTE).unwrap_or_default().split_whitespace() {
            let kind = WarningKind::InterfaceDown { node: node.name.to_string(), interface: name.into() };
            found.push(Warning::serious(kind, None));
        }
    }
    found.extend(cluster.nodes().filter_map(network));

    for constraint in snapshot.constraints.iter().filter(|constraint| constraint.is_left_over) {
        let Kind::Location { resource, node, .. } = &constraint.kind else { continue };
        let effect = match (constraint.is_against(), Role::parse(&resource.word)) {
            (true, Some(Role::Promoted)) => LeftOver::PromotionBan,
            (true, _) => LeftOver::Ban,
            (false, _) => LeftOver::Move,
        };
        let kind = WarningKind::LeftOver { resource: resource.id.clone(), node: node.clone(), effect };
        found.push(Warning::notice(kind, Remedy::ClearResource(resource.id.clone())));
    }
    for (resource, _) in snapshot.primitives() {
        if resource.state == State::Blocked {
            let kind = WarningKind::Blocked { resource: resource.id.clone() };
            found.push(Warning::serious(kind, Remedy::CleanUpResource(resource.id.clone())));
        }
    }
    found
}

/// One warning for each resource that has been set to unmanaged, or for its group or clone if all its members have.
fn unmanaged(resources: &[Resource], found: &mut Vec<Warning>) {
    fn is_set(resource: &Resource) -> bool {
        resource
            .meta
            .iter()
            .any(|(name, value)| name == "is-managed" && !resource.is_managed && !base::is_true(value))
            || (!resource.members.is_empty() && resource.members.iter().all(is_set))
    }
    for resource in resources {
        if is_set(resource) {
            let kind = WarningKind::Unmanaged { resource: resource.id.clone() };
            found.push(Warning::notice(kind, Remedy::ManageResource(resource.id.clone())));
        } else {
            unmanaged(&resource.members, found);
        }
    }
}

/// The targets that have missed a notification within the last day.
pub(crate) fn failed_notifications(snapshot: &Snapshot, outside: &Outside) -> Vec<Warning> {
    const DAY_S: i64 = 86_400;
    let failed = snapshot.notification_targets.iter().filter_map(|target| {
        let (at_ms, attempt) = snapshot.last_attempts.get(&target.id)?;
        let reason = attempt.failure.clone().filter(|_| outside.now_s - at_ms / 1_000 < DAY_S)?;
        let kind = WarningKind::NotificationFailed { target: target.id.clone(), reason };
        Some(Warning::notice(kind, Remedy::TestNotification(target.id.clone())))
    });
    failed.collect()
}

/// The warning for a pair with fencing, in which neither a quorum device nor a delay chooses the survivor of a split.
pub(crate) fn fence_race(cluster: &ClusterState, ring: &RingSettings) -> Option<Warning> {
    if !cluster.config.options.fencing_enabled || !hazards::can_both_fence(cluster, ring) {
        return None;
    }
    let delay = FencingDelay::missing(cluster, None)?;
    Some(Warning::notice(WarningKind::FenceRace, Remedy::DelayFencing(Box::new(delay))))
}

pub(crate) fn lost_changes(outside: &Outside) -> impl Iterator<Item = Warning> {
    outside.lost_changes.iter().map(|lost| Warning::notice(WarningKind::LostChanges(lost.clone()), None))
}

pub(crate) fn hazards(cluster: &ClusterState, ring: Option<&RingSettings>) -> Vec<Warning> {
    let found = hazards::find(cluster, ring, &hazards::published(cluster)).into_iter();
    found.map(|(hazard, remedy)| Warning::serious(WarningKind::Hazard(hazard), remedy)).collect()
}

/// Whether the scheduler has to be run. It does not if every resource runs on the node that its constraint prefers.
pub(crate) fn may_be_displaced(snapshot: &Snapshot) -> bool {
    let is_second = |place: &crate::Place| place.role == Role::Unpromoted;
    snapshot.resources.iter().any(|one| !one.places.is_empty() && one.places.iter().all(is_second))
        || snapshot.constraints.iter().filter(|rule| !rule.is_against()).any(|rule| match &rule.kind {
            Kind::Location { resource, node: Some(node), .. } => snapshot
                .resource(&resource.id)
                .is_none_or(|one| one.places.iter().all(|place| place.node != *node || is_second(place))),
            Kind::Location { .. } => true,
            Kind::Sets { of, .. } => of == "location",
            _ => false,
        })
}

/// The resources that are not on their preferred nodes, unless stickiness or a colocation keeps them away as configured,
/// and the clones without a promoted instance.
pub(crate) fn displaced(decision: &Schedule) -> Vec<Warning> {
    let all = simulate::why::displaced(decision).filter_map(|one| {
        let remedy = one.remedy.clone();
        match (&one.displacement, &one.reason) {
            (Displacement::NotPromoted { .. }, reason) if *reason != ReasonKind::TargetUnpromoted => {
                Some(Warning::serious(WarningKind::Displaced(one), remedy))
            }
            (
                _,
                ReasonKind::HeldByStickiness
                | ReasonKind::Colocation(_)
                | ReasonKind::Dependent { .. }
                | ReasonKind::InheritedBan { .. },
            ) => None,
            _ => Some(Warning::notice(WarningKind::Displaced(one), remedy)),
        }
    });
    all.take(DISPLACED_MAX).collect()
}

/// Removes the warning that a failure has displaced a resource, if another one says that its agent is missing there.
pub(crate) fn drop_consequences(warnings: &mut Vec<Warning>) {
    let missing = warnings.iter().filter_map(|warning| match &warning.kind {
        WarningKind::MissingAgent(missing) => Some(Remedy::CleanUpResource(missing.resource.clone())),
        _ => None,
    });
    let cleanups: Vec<Remedy> = missing.collect();
    warnings.retain(
        |warning| !matches!(&warning.kind, WarningKind::Displaced(one) if cleanups.contains(&one.remedy)),
    );
}

/// The cluster would not start on this node after a power cut.
pub(crate) fn boot(node: &str) -> Warning {
    Warning::notice(WarningKind::NotEnabledAtBoot { node: node.into() }, Remedy::EnableAtBoot)
}

/// Warns if the DC holds back an action because a node that it could not probe may be running the resource.
fn held_action(cluster: &ClusterState) -> Option<Warning> {
    let explanation = cluster.node_state(cluster.config.dc?).attribute(HELD_ACTION)?;
    Some(Warning::serious(WarningKind::HeldAction(explanation.to_string()), None))
}

/// Warns if a node's clock differs from the DC's.
fn clock(cluster: &ClusterState, (node, state): (&config::Node, &observed::NodeState)) -> Option<Warning> {
    let ahead_s = state.attribute(base::CLOCK_ATTRIBUTE)?.parse::<i64>().ok().filter(|_| state.online)?;
    let (node, dc) = (node.name.to_string(), cluster.node_name(cluster.config.dc?).to_string());
    Some(Warning::notice(WarningKind::ClockSkew { node, dc, ahead_s }, Remedy::SynchronizeClocks))
}

/// Warns if systemd-networkd will remove virtual IPs on a node.
fn network((node, state): (&config::Node, &observed::NodeState)) -> Option<Warning> {
    let file = state.attribute(base::NETWORK_ATTRIBUTE).filter(|_| state.online)?;
    // The name becomes part of a command that the user will paste into a shell.
    let is_plain = file.chars().all(|c| c.is_ascii_alphanumeric() || "-_.@:".contains(c));
    let remedy = is_plain.then(|| Remedy::KeepVirtualIps { network_file: file.into() });
    Some(Warning::notice(WarningKind::NetworkdRemovesAddresses { node: node.name.to_string() }, remedy))
}
