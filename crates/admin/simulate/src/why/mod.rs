//! `relevo why`: why a resource runs where it runs, or does not run, and what would change that.
//!
//! The answer is read from the scheduler's score trail and actions. No placement logic is duplicated here.

mod causes;
mod command;
mod displacement;
mod promotion;
pub mod reason;
mod roots;
mod text;

use base::Task;

pub use causes::is_left_over;
use cib_model::nvset::{self, SetKind};
pub use command::main;
pub use displacement::{Displaced, Displacement, displaced};
pub use reason::{NodeCondition, Reason, ReasonKind};
pub use roots::{Root, Roots};
use scheduler::{
    Action, ActionFlags, ActionReason, Cluster, Decision, NoQuorum, NodeFlags, NodeIx, ResourceFlags, Role,
    RscIx, Variant, slot,
};
use status::Remedy;

/// Why one primitive is where it is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Answer {
    pub resource: String,
    /// As in `ocf:heartbeat:IPaddr2`.
    pub agent: String,
    /// Nodes on which it is active now.
    pub active_on: Vec<String>,
    pub role: &'static str,
    /// The node and role that the scheduler has assigned.
    pub wanted_on: Option<String>,
    pub wanted_role: &'static str,
    pub outlook: Outlook,
    /// Reasons that apply on all nodes.
    pub reasons: Vec<Reason>,
    pub nodes: Vec<Place>,
}

/// How the cluster treats an active resource.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Outlook {
    Normal,
    /// It has failed, and is stopped before it starts again.
    Recovery,
    /// It is unmanaged or blocked.
    LeftAlone,
    /// It can neither stop nor start until other actions can run.
    Waiting,
}

/// One node, and the resource's scores on it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Place {
    pub node: String,
    pub chosen: bool,
    /// Why nothing may run there.
    pub unusable: Option<Reason>,
    pub score: Option<i32>,
    pub steps: Vec<Step>,
}

/// One change of a score.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    pub reason: Reason,
    pub from: Option<i32>,
    pub to: Option<i32>,
}

/// Nodes for which the explanation is the same.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NodeGroup<'a> {
    pub nodes: Vec<&'a str>,
    /// The first of the nodes.
    pub place: &'a Place,
    /// Its steps, without those that only repeat [`Answer::reasons`].
    pub steps: Vec<&'a Step>,
}

impl Answer {
    /// The nodes, merged so that no explanation is given twice.
    pub fn node_groups(&self) -> Vec<NodeGroup<'_>> {
        let mut groups: Vec<NodeGroup<'_>> = Vec::new();
        for place in &self.nodes {
            let is_new = |step: &&Step| self.reasons.iter().all(|reason| reason.kind != step.reason.kind);
            let steps: Vec<&Step> = place.steps.iter().filter(is_new).collect();
            let summary = |place: &Place| (place.chosen, place.condition(), place.score);
            match groups
                .iter_mut()
                .find(|group| summary(group.place) == summary(place) && group.steps == steps)
            {
                Some(group) => group.nodes.push(&place.node),
                None => groups.push(NodeGroup { nodes: vec![&place.node], place, steps }),
            }
        }
        groups
    }
}

impl Place {
    /// The condition of the node, if it is unusable.
    fn condition(&self) -> Option<NodeCondition> {
        match self.unusable.as_ref()?.kind {
            ReasonKind::Node(condition) => Some(condition),
            _ => None,
        }
    }

    /// The reason why the node is unusable, restated as `kind`.
    fn unusable_as(&self, kind: impl FnOnce(NodeCondition) -> ReasonKind) -> Option<Reason> {
        Some(Reason { kind: kind(self.condition()?), ..self.unusable.clone()? })
    }
}

/// One answer for each primitive in the resource; `None` if it does not exist.
pub fn explain(decision: &Decision, id: &str) -> Option<Vec<Answer>> {
    let cluster = &decision.cluster;
    let rsc = cluster.find_rsc(id)?;
    let mut primitives = Vec::new();
    collect(cluster, rsc, &mut primitives);
    Some(primitives.into_iter().map(|rsc| answer(cluster, rsc)).collect())
}

/// Answers for everything that is configured.
pub fn explain_all(decision: &Decision) -> Vec<Answer> {
    let cluster = &decision.cluster;
    let mut primitives = Vec::new();
    for rsc in &cluster.top {
        collect(cluster, *rsc, &mut primitives);
    }
    primitives.into_iter().map(|rsc| answer(cluster, rsc)).collect()
}

/// Why a resource cannot run anywhere: a reason that applies on all nodes, or else a ban from a usable node, or else the
/// state of the nodes.
pub fn obstacle(decision: &Decision, id: &str) -> Option<Reason> {
    let answer = idle(decision, id)?;
    let ban = ban(&answer);
    let config = &decision.cluster.config;
    let unusable = match config.quorate || config.no_quorum == NoQuorum::Ignore {
        true => unusable_all(&answer.nodes),
        false => Some(causes::of_blocked(&decision.cluster, &Task::Start, &ActionReason::NoQuorum)),
    };
    answer.reasons.into_iter().next().or(ban).or(unusable)
}

/// Why no node is usable. The remedy is that of the first node.
fn unusable_all(places: &[Place]) -> Option<Reason> {
    let all: Vec<_> =
        places.iter().filter_map(|place| Some((place.node.clone(), place.condition()?))).collect();
    places.iter().find(|place| place.unusable.is_some())?.unusable_as(|first| {
        match all.iter().all(|(_, condition)| *condition == first) {
            true => ReasonKind::AllNodes(first),
            false => ReasonKind::NoUsableNode(all),
        }
    })
}

/// Like [`obstacle`], for the current state. If the constraints leave only an unusable node, that node is the reason: the
/// constraints are the user's intent.
pub fn obstacle_now(decision: &Decision, id: &str) -> Option<Reason> {
    let answer = idle(decision, id)?;
    let ban = ban(&answer).filter(|_| answer.reasons.is_empty());
    // A clone instance whose only free node is unusable.
    if ban.as_ref().is_some_and(|ban| causes::is_taken(&ban.cause))
        && let Some(place) = answer.nodes.iter().find(|place| place.unusable.is_some())
    {
        let all: Vec<_> =
            answer.nodes.iter().filter_map(|place| Some((place.node.clone(), place.condition()?))).collect();
        return place.unusable_as(|condition| match all.len() {
            1 => ReasonKind::NamedNode { node: place.node.clone(), condition },
            _ => ReasonKind::NoUsableNode(all),
        });
    }
    let wish = ban.filter(|ban| is_wanted(&decision.cluster, ban));
    let awaited = wish.and_then(|wish| {
        let may_run = |place: &&Place| place.score.is_some_and(|score| score > -base::INFINITY);
        let place = answer.nodes.iter().filter(|place| place.unusable.is_some()).find(may_run)?;
        place.unusable_as(|condition| ReasonKind::AllowedNode {
            node: place.node.clone(),
            condition,
            ban: Box::new(wish.kind),
        })
    });
    awaited.or_else(|| obstacle(decision, id))
}

/// The first primitive of a resource that is to run nowhere.
fn idle(decision: &Decision, id: &str) -> Option<Answer> {
    explain(decision, id)?.into_iter().find(|answer| answer.wanted_on.is_none())
}

/// Why a resource is banned from a usable node.
fn ban<'a>(answer: &'a Answer) -> Option<Reason> {
    let usable = answer.nodes.iter().filter(|place| place.unusable.is_none());
    let last_ban = |place: &'a Place, is_cause: fn(&str) -> bool| {
        place.steps.iter().rfind(|step| step.to == Some(-base::INFINITY) && is_cause(&step.reason.cause))
    };
    // An instance of a clone finds the other nodes taken; what matters is why the remaining one is not available.
    let specific = usable.clone().filter_map(|place| last_ban(place, |cause| !causes::is_taken(cause)));
    let mut bans = specific.chain(usable.filter_map(|place| last_ban(place, |_| true)));
    // Any negative score keeps it off a node.
    let shunned = answer
        .nodes
        .iter()
        .filter(|place| place.unusable.is_none() && place.score.is_some_and(|score| score < 0));
    let mut dislikes = shunned
        .filter_map(|place| place.steps.iter().rfind(|step| step.to.unwrap_or(0) < step.from.unwrap_or(0)));
    let mut reason = bans.next().or_else(|| dislikes.next())?.reason.clone();
    // The reason is shown on its own, so it has to name the nodes.
    let affected =
        answer.nodes.iter().filter(|place| place.steps.iter().any(|step| step.reason.kind == reason.kind));
    let affected = affected.map(|place| place.node.clone()).collect();
    if let ReasonKind::Failure { nodes, .. } = &mut reason.kind
        && nodes.is_empty()
    {
        *nodes = affected;
    }
    Some(reason)
}

/// Whether a ban is a permanent constraint that a user configured.
fn is_wanted(cluster: &Cluster, ban: &Reason) -> bool {
    !is_left_over(&ban.cause) && cluster.has_location(&ban.cause)
}

/// The ids of all resources.
pub fn ids(decision: &Decision) -> Vec<String> {
    let cluster = &decision.cluster;
    cluster.rscs.iter().map(|r| r.id.to_string()).collect()
}

fn collect(cluster: &Cluster, rsc: RscIx, out: &mut Vec<RscIx>) {
    let r = &cluster.rscs[rsc];
    if let Some(bundle) = r.bundle.as_ref().filter(|_| r.variant == Variant::Bundle) {
        for replica in &bundle.replicas {
            let parts = [replica.ip, Some(replica.container), replica.remote, replica.child];
            parts.into_iter().flatten().for_each(|part| collect(cluster, part, out));
        }
        return;
    }
    if r.variant == Variant::Primitive {
        out.push(rsc);
    }
    // The scheduler creates an instance for a node on which the clone was only probed.
    let is_placeholder =
        |child: RscIx| cluster.rscs[child].is(ResourceFlags::REMOVED) && !cluster.is_active(child, false);
    for child in r.children.iter().filter(|child| !is_placeholder(**child)) {
        collect(cluster, *child, out);
    }
}

fn answer(cluster: &Cluster, rsc: RscIx) -> Answer {
    let r = &cluster.rscs[rsc];
    let parts = [&r.class, &r.provider, &r.agent];
    let agent: Vec<&str> = parts.into_iter().flatten().map(|part| &**part).collect();
    let mut steps: Vec<Vec<Step>> = vec![Vec::new(); cluster.nodes.len()];
    for step in cluster.steps_of(rsc) {
        if let Some(list) = steps.get_mut(usize::from(step.node)) {
            let reason = causes::of_step(cluster, step);
            list.push(Step { reason, from: step.from, to: step.to });
        }
    }
    let place = |node: NodeIx| Place {
        node: cluster.node_name(node).to_string(),
        chosen: r.assigned == Some(node),
        unusable: unusable(cluster, node),
        score: slot(&r.allowed, node).map(|cell| cell.score),
        steps: steps.get(usize::from(node)).cloned().unwrap_or_default(),
    };
    let starts = r.assigned.is_some() && startable(cluster, rsc);
    Answer {
        resource: r.id.to_string(),
        agent: agent.join(":"),
        active_on: r.active_nodes.iter().map(|node| cluster.node_name(*node).to_string()).collect(),
        role: r.role.text(),
        wanted_on: r.assigned.filter(|_| starts).map(|node| cluster.node_name(node).to_string()),
        wanted_role: r.next_role.text(),
        outlook: outlook(cluster, rsc),
        reasons: reasons(cluster, rsc),
        nodes: cluster.node_order.iter().map(|node| place(*node)).collect(),
    }
}

/// Why nothing may run on a node.
fn unusable(cluster: &Cluster, node: NodeIx) -> Option<Reason> {
    if cluster.node_up(node) {
        return None;
    }
    let n = &cluster.nodes[node];
    let name = n.name.to_string();
    let (cause, condition, remedy) = if n.unclean {
        let may_be_off = status::may_be_off(cluster, node);
        (
            "unclean",
            NodeCondition::Unclean,
            Some(if may_be_off { Remedy::ConfirmUnclean(name) } else { Remedy::ShowMembers }),
        )
    } else if n.is_remote && !n.online {
        ("offline", NodeCondition::Offline, None)
    } else if n.shutdown {
        ("shutdown", NodeCondition::ShuttingDown, None)
    } else if !n.online {
        ("offline", NodeCondition::Offline, Some(Remedy::StartNode(name)))
    } else if n.is(NodeFlags::FAIL_STANDBY) {
        ("fail-standby", NodeCondition::StandbyOnFail, None)
    } else if n.is(NodeFlags::STANDBY) {
        ("standby", NodeCondition::Standby, Some(Remedy::EndStandby(name)))
    } else {
        ("maintenance", NodeCondition::Maintenance, Some(Remedy::EndMaintenance(name)))
    };
    Some(Reason::new(cause, ReasonKind::Node(condition), remedy))
}

/// The reasons that apply on all nodes, the most important first.
fn reasons(cluster: &Cluster, rsc: RscIx) -> Vec<Reason> {
    let r = &cluster.rscs[rsc];
    let mut found = Vec::new();
    if r.is(ResourceFlags::REMOVED) {
        found.push(Reason::new("removed", ReasonKind::Removed, None));
    }
    if cluster.config.stop_all {
        let remedy = Remedy::SetProperty { name: "stop-all-resources", value: false };
        found.push(Reason::new("stop-all-resources", ReasonKind::StopAllResources, Some(remedy)));
    }
    if cluster.config.fencing_enabled && !cluster.config.have_fencing {
        found.push(Reason::new("no-fencing", ReasonKind::NoFenceDevices, Some(Remedy::CreateFenceDevice)));
    } else if r.is(ResourceFlags::BLOCKED) {
        found.push(blocked(cluster, rsc));
    } else if !r.is(ResourceFlags::MANAGED) {
        found.push(unmanaged(cluster, rsc));
    }
    if cluster.is_disabled(rsc) {
        let remedy = Remedy::EnableResource(disabled(cluster, rsc));
        if Role::parse(r.meta.get("target-role")) != Role::Unpromoted {
            found.push(Reason::new("target-role", ReasonKind::Disabled, Some(remedy)));
        } else if r.assigned.is_some() {
            found.push(Reason::new("target-role", ReasonKind::TargetUnpromoted, Some(remedy)));
        }
    }
    found.extend(blocked_actions(cluster, rsc));
    found
}

/// The id of the resource whose `target-role` disables this one.
fn disabled(cluster: &Cluster, rsc: RscIx) -> String {
    owner_of(cluster, rsc, "target-role")
}

/// The id of the resource on which a meta-attribute of this one is set: itself or an ancestor.
fn owner_of(cluster: &Cluster, rsc: RscIx, name: &str) -> String {
    let doc = &cluster.doc;
    let is_set =
        |id: &xml::NodeId| nvset::own_pairs(doc.element(*id), SetKind::Meta).any(|pair| pair.is_named(name));
    let around = std::iter::successors(Some(cluster.rscs[rsc].xml), |id| doc.parent(*id));
    let found = around.take_while(|id| doc.name(*id) != "resources").find(is_set);
    let own = found.and_then(|id| doc.attr(id, "id")).map(str::to_string);
    own.unwrap_or_else(|| cluster.rscs[cluster.top_of(rsc, false)].xml_id.to_string())
}

/// Why the scheduler refuses to touch a resource that is configured as managed.
fn blocked(cluster: &Cluster, rsc: RscIx) -> Reason {
    let r = &cluster.rscs[rsc];
    let top = cluster.top_of(rsc, false);
    let is_related = |id: &str| cluster.find_rsc(id).is_some_and(|other| cluster.top_of(other, false) == top);
    let is_multiple = |other: RscIx| {
        let o = &cluster.rscs[other];
        o.variant == Variant::Primitive && o.active_nodes.len() > 1 && cluster.top_of(other, false) == top
    };
    if cluster.failed.iter().any(|failed| is_related(&failed.rsc)) {
        Reason::new("blocked", ReasonKind::Blocked, Some(Remedy::CleanUpResource(r.xml_id.to_string())))
    } else if cluster.rscs.indices().any(is_multiple) {
        Reason::new("blocked", ReasonKind::MultipleActive, None)
    } else {
        // The only other cause is a ticket with `loss-policy=freeze`.
        Reason::new("blocked", ReasonKind::TicketLost, None)
    }
}

fn unmanaged(cluster: &Cluster, rsc: RscIx) -> Reason {
    if cluster.config.maintenance {
        let remedy = Remedy::SetProperty { name: "maintenance-mode", value: false };
        return Reason::new("maintenance-mode", ReasonKind::MaintenanceMode, Some(remedy));
    }
    let r = &cluster.rscs[rsc];
    if let Some(node) = r.active_nodes.iter().find(|node| cluster.nodes[**node].maintenance) {
        let node = cluster.node_name(*node).to_string();
        let remedy = Remedy::EndMaintenance(node.clone());
        let kind = ReasonKind::NamedNode { node, condition: NodeCondition::Maintenance };
        return Reason::new("maintenance", kind, Some(remedy));
    }
    if r.is(ResourceFlags::MAINTENANCE) {
        let remedy = Remedy::EndResourceMaintenance(owner_of(cluster, rsc, "maintenance"));
        return Reason::new("maintenance", ReasonKind::InMaintenance, Some(remedy));
    }
    let id = &r.xml_id;
    Reason::new("is-managed", ReasonKind::Unmanaged, Some(Remedy::ManageResource(id.to_string())))
}

/// The required start or promotion, if there is one. An unrunnable action stays marked as optional.
fn wanted<'a>(cluster: &'a Cluster, rsc: RscIx, task: &Task) -> Option<&'a Action> {
    let r = &cluster.rscs[rsc];
    let actions = r.actions.iter().map(|ix| &cluster.actions[*ix]);
    let due = |a: &Action| !a.is(ActionFlags::OPTIONAL) || !a.is(ActionFlags::RUNNABLE);
    actions.into_iter().find(|a| a.task == *task && a.node.is_some() && a.node == r.assigned && due(a))
}

pub(crate) fn startable(cluster: &Cluster, rsc: RscIx) -> bool {
    wanted(cluster, rsc, &Task::Start).is_none_or(|start| start.is(ActionFlags::RUNNABLE))
}

/// Required actions that are unrunnable.
fn blocked_actions(cluster: &Cluster, rsc: RscIx) -> Vec<Reason> {
    let mut found = Vec::new();
    for task in [&Task::Start, &Task::Promote] {
        let Some(action) = wanted(cluster, rsc, task).filter(|a| !a.is(ActionFlags::RUNNABLE)) else {
            continue;
        };
        if *task == Task::Promote && cluster.rscs[rsc].next_role < Role::Promoted {
            continue;
        }
        let why = action.reason().cloned().unwrap_or_else(|| unrunnable_input(cluster, action));
        found.push(causes::of_blocked(cluster, task, &why));
    }
    found
}

/// The scheduler gives no reason to an action that is unrunnable only because of the stop before it, or of a notification.
fn unrunnable_input(cluster: &Cluster, action: &Action) -> ActionReason {
    let inputs = action.before.iter().map(|input| &cluster.actions[input.action]);
    let unrunnable = inputs.filter(|input| !input.is(ActionFlags::RUNNABLE));
    match unrunnable.min_by_key(|input| input.rsc == action.rsc || input.rsc.is_none()) {
        Some(input) => ActionReason::Unrunnable {
            resource: input.rsc.map(|rsc| cluster.rscs[rsc].id.clone()),
            task: input.task.clone(),
        },
        None => "an action that it depends on cannot run".into(),
    }
}

fn outlook(cluster: &Cluster, rsc: RscIx) -> Outlook {
    let r = &cluster.rscs[rsc];
    let mut stops =
        r.actions.iter().map(|ix| &cluster.actions[*ix]).filter(|action| action.task == Task::Stop);
    if !r.is(ResourceFlags::MANAGED) {
        Outlook::LeftAlone
    } else if r.is(ResourceFlags::FAILED) {
        Outlook::Recovery
    } else if !startable(cluster, rsc) && !stops.any(|stop| stop.is(ActionFlags::RUNNABLE)) {
        Outlook::Waiting
    } else {
        Outlook::Normal
    }
}
