//! Follows the exclusion of a resource from each node to its origins.
//!
//! The search asks each question once, so a loop of constraints ends it, and the work is linear in the size of the tables.

use std::collections::{HashSet, VecDeque};
use std::fmt;

use base::Score;
use scheduler::constraints::Colocation;
use scheduler::placement::{Refusal, ScoreReason, ScoreStep};
use scheduler::{NodeIdx, ResourceIdx, Role, Schedule};
use status::Remedy;

use super::displacement::amount;
use super::primaries::{self, Primaries};
use super::roots::Dependency;
use super::{Reason, ReasonKind, causes, conditions, obstacles, promotion, target_node};

/// A reason that no other resource explains.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Origin {
    /// Empty for [`Effect::General`].
    pub resource: String,
    pub effect: Effect,
    /// Empty if the reason applies on all nodes, or names them itself.
    pub nodes: Vec<String>,
    pub reason: Reason,
}

/// What a reason does to the resource of an [`Origin`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Effect {
    CannotRun,
    CannotBePromoted,
    /// The resource could use the node on which it is needed, but prefers its own.
    Held,
    /// The reason concerns a node or the cluster, and names its subject itself.
    General,
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Origin { resource, effect, nodes, reason } = self;
        let place = if nodes.is_empty() { String::new() } else { format!(" on {}", nodes.join(", ")) };
        match effect {
            Effect::CannotRun => write!(f, "{resource} cannot run{place}: {reason}"),
            Effect::CannotBePromoted => write!(f, "{resource} cannot be promoted{place}: {reason}"),
            Effect::Held => write!(f, "{resource} is held{place}: {reason}"),
            Effect::General => reason.fmt(f),
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Question {
    /// Why the resource has its role nowhere.
    Anywhere(Dependency),
    /// Why it does not have its role on this node.
    On(Dependency, NodeIdx),
}

/// Finds origins in one schedule.
#[derive(Debug)]
pub struct Tracer<'a> {
    schedule: &'a Schedule,
    primaries: Primaries<'a>,
}

impl<'a> Tracer<'a> {
    pub fn new(schedule: &'a Schedule) -> Tracer<'a> {
        Tracer { schedule, primaries: Primaries::new(schedule) }
    }

    /// Why a resource runs nowhere, the nearest origin first.
    pub fn origins(&self, resource: ResourceIdx) -> Vec<Origin> {
        self.of(Dependency::started(resource))
    }

    pub(super) fn of(&self, subject: Dependency) -> Vec<Origin> {
        // The bans of a dependent do not matter while its primary runs nowhere. In a loop, that is true of every member.
        let found = self.search(subject, false);
        if found.is_empty() { self.search(subject, true) } else { found }
    }

    fn search(&self, subject: Dependency, asks_all_nodes: bool) -> Vec<Origin> {
        let mut search = Search {
            schedule: self.schedule,
            primaries: &self.primaries,
            asks_all_nodes,
            asked: HashSet::new(),
            open: VecDeque::new(),
            found: Vec::new(),
        };
        search.ask(Question::Anywhere(subject));

        while let Some(question) = search.open.pop_front() {
            match question {
                Question::Anywhere(it) if it.needs_promotion => search.unpromoted(it.resource),
                Question::Anywhere(it) => search.stopped(it.resource),
                Question::On(it, node) if it.needs_promotion => search.unpromoted_on(it.resource, node),
                Question::On(it, node) => search.absent_from(it.resource, node),
            }
        }
        search.found
    }
}

struct Search<'a> {
    schedule: &'a Schedule,
    primaries: &'a Primaries<'a>,
    asks_all_nodes: bool,
    asked: HashSet<Question>,
    open: VecDeque<Question>,
    found: Vec<Origin>,
}

impl Search<'_> {
    fn ask(&mut self, question: Question) {
        if self.asked.insert(question) {
            self.open.push_back(question);
        }
    }

    fn ask_each_node(&mut self, subject: Dependency) {
        for &node in &self.schedule.state.config.node_order {
            self.ask(Question::On(subject, node));
        }
    }

    /// Records a reason, or asks about the resource to which it refers.
    fn note(&mut self, resource: ResourceIdx, effect: Effect, node: Option<NodeIdx>, reason: Reason) {
        let state = &self.schedule.state;
        if let Some(dependency) = Dependency::behind(self.schedule, &reason) {
            return self.ask(Question::Anywhere(dependency));
        }

        let effect = if is_general(&reason.kind) { Effect::General } else { effect };
        let nodes = Vec::from_iter(node.map(|node| state.node_name(node).to_string()));
        let resource = match effect {
            Effect::General => String::new(),
            _ => state.resource(resource).configured_id().to_string(),
        };

        let is_same =
            |it: &&mut Origin| it.resource == resource && it.effect == effect && it.reason == reason;
        match self.found.iter_mut().find(is_same) {
            Some(known) if nodes.iter().all(|node| known.nodes.contains(node)) => {}
            Some(known) => known.nodes.extend(nodes),
            None => self.found.push(Origin { resource, effect, nodes, reason }),
        }
    }

    /// Notes the conditions that apply to a primitive on all nodes. Returns whether it has any.
    fn note_conditions(&mut self, primitive: ResourceIdx, effect: Effect) -> bool {
        let mut reasons = conditions::of_resource(self.schedule, primitive);
        if effect != Effect::CannotBePromoted {
            reasons.retain(|reason| *reason.kind.root() != ReasonKind::TargetUnpromoted);
        }

        let has_any = !reasons.is_empty();
        for reason in reasons {
            // A partition without quorum lacks its other nodes.
            if matches!(reason.kind, ReasonKind::NoQuorum { .. }) {
                self.note_absent_nodes(primitive);
            }
            self.note(primitive, effect, None, reason);
        }
        has_any
    }

    fn note_absent_nodes(&mut self, resource: ResourceIdx) {
        let state = &self.schedule.state;
        for &node in &state.config.node_order {
            if !state.node(node).is_cluster_node() || state.node_state(node).online {
                continue;
            }

            // Without quorum, an unclean node is not fenced either, so it has to return.
            let name = state.node_name(node);
            if let Some(reason) = conditions::of_node(self.schedule, node) {
                let remedy = Some(Remedy::StartNode(name.to_string()));
                self.note(resource, Effect::General, None, Reason { remedy, ..reason.on_node(name) });
            }
        }
    }

    fn note_unusable(&mut self, resource: ResourceIdx, node: NodeIdx) {
        let state = &self.schedule.state;
        let Some(reason) = conditions::of_node(self.schedule, node) else { return };
        if conditions::lacks_quorum(&state.config.options) && state.node_state(node).unclean {
            return self.note_absent_nodes(resource);
        }

        let mut beneath = state.config.node_launcher(node).into_iter().chain(state.node(node).connection);
        match beneath.find(|part| target_node(self.schedule, *part).is_none()) {
            Some(part) => self.ask(Question::Anywhere(Dependency::started(part))),
            None => self.note(resource, Effect::General, None, reason.on_node(state.node_name(node))),
        }
    }

    /// Asks about the primaries that have their role nowhere, and notes those that are apart. Returns whether one is missing.
    fn examine_primaries(&mut self, resource: ResourceIdx, role: Option<Role>, effect: Effect) -> bool {
        let mut is_missing = false;
        for colocation in self.primaries.of(resource, role) {
            if primaries::sites(self.schedule, colocation).is_empty() {
                self.ask(Question::Anywhere(Dependency::primary_of(colocation)));
                is_missing = true;
            }
        }

        if let Some(colocations) = self.primaries.apart(resource, role) {
            self.note(resource, effect, None, primaries::separation(self.schedule, &colocations));
            // A table records only the first ban from a node, which would hide the other primaries.
            for colocation in colocations {
                self.ask_each_node(Dependency::primary_of(colocation));
            }
        }
        is_missing
    }

    fn stopped(&mut self, resource: ResourceIdx) {
        let schedule = self.schedule;
        if !schedule.state.resource(resource).is_primitive() {
            for part in obstacles::stopped_parts(schedule, resource) {
                self.ask(Question::Anywhere(Dependency::started(part)));
            }
            return;
        }

        let has_conditions = self.note_conditions(resource, Effect::CannotRun);
        if let Some(node) = schedule.placement.node(resource) {
            // The instance of a primary on that node can be blocked although another one runs.
            for colocation in self.primaries.of(resource, None) {
                self.ask(Question::On(Dependency::primary_of(colocation), node));
            }
            return;
        }
        let lacks_primary = self.examine_primaries(resource, None, Effect::CannotRun);
        if self.asks_all_nodes || !(has_conditions || lacks_primary) {
            self.ask_each_node(Dependency::started(resource));
        }

        let options = &schedule.state.config.options;
        if !has_conditions && conditions::lacks_quorum(options) {
            self.note_absent_nodes(resource);
            self.note(resource, Effect::CannotRun, None, conditions::no_quorum(false));
        }
    }

    fn unpromoted(&mut self, resource: ResourceIdx) {
        if promotion::candidate(self.schedule, resource).is_none() {
            return self.ask(Question::Anywhere(Dependency::started(resource)));
        }

        let lacks_primary = self.examine_primaries(resource, Some(Role::Promoted), Effect::CannotBePromoted);
        if self.asks_all_nodes || !lacks_primary {
            self.ask_each_node(Dependency { resource, needs_promotion: true });
        }
    }

    fn absent_from(&mut self, resource: ResourceIdx, node: NodeIdx) {
        let Schedule { state, placement, .. } = self.schedule;
        if !state.resource(resource).is_primitive() {
            if let Some(part) = obstacles::part_missing_from(self.schedule, resource, node) {
                self.ask(Question::On(Dependency::started(part), node));
            }
            return;
        }

        let place = placement.node(resource);
        let is_fixed = !state.is_controlled(resource) || conditions::is_disabled(state, resource);
        if place == Some(node) || is_fixed {
            match target_node(self.schedule, resource) {
                None => self.ask(Question::Anywhere(Dependency::started(resource))),
                Some(own) if own != node => _ = self.note_conditions(resource, Effect::Held),
                Some(_) => {}
            }
            return;
        }

        let steps: Vec<_> = placement.scores(resource).steps(node).collect();
        match (exclusion(&steps), place) {
            (Some(step), _) => self.follow(resource, Effect::CannotRun, node, step.reason),
            (None, _) if steps.is_empty() && !state.config.options.symmetric => {
                let kind = ReasonKind::NodeNotAllowed;
                let reason = Reason::new("symmetric-cluster", kind, Some(Remedy::ShowConstraints));
                self.note(resource, Effect::CannotRun, Some(node), reason);
            }
            (None, _) if steps.is_empty() => {}
            (None, _) if !placement.is_available(node) => self.note_unusable(resource, node),
            (None, Some(own)) => {
                self.note_hold(resource, own, placement.scores(resource).steps(own).collect())
            }
            (None, None) => {}
        }
    }

    fn unpromoted_on(&mut self, resource: ResourceIdx, node: NodeIdx) {
        let Schedule { state, placement, .. } = self.schedule;
        let instances = placement.providers(state, resource, Some(Role::Unpromoted), false);
        let promoted = placement.providers(state, resource, Some(Role::Promoted), false);
        let local = instances.iter().chain(&promoted).find(|(_, site)| *site == node);
        let candidacy =
            |primitive| state.config.lineage(primitive).find_map(|part| placement.candidate(part));
        let Some((primitive, candidate)) = local.and_then(|(part, _)| Some((*part, candidacy(*part)?)))
        else {
            return self.ask(Question::On(Dependency::started(resource), node));
        };

        if self.note_conditions(primitive, Effect::CannotBePromoted) {
            return;
        }
        let ban = candidate.steps.iter().find(|step| is_ban(step) && step.reason != ScoreReason::AgentScore);
        match (candidate.refusal, ban) {
            (None, _) => {}
            (_, Some(step)) => self.follow(resource, Effect::CannotBePromoted, node, step.reason),
            (Some(Refusal::PromotedMax), None) if let Some((holder, site)) = promoted.first() => {
                let steps = candidacy(*holder).map(|holder| holder.steps.clone());
                self.note_hold(resource, *site, steps.unwrap_or_default());
            }
            (Some(_), None) => {
                if let Some(reason) = promotion::cause(self.schedule, candidate.instance, None) {
                    self.note(resource, Effect::CannotBePromoted, Some(node), reason);
                }
            }
        }
    }

    /// Follows the step that excludes a resource from a node.
    fn follow(&mut self, resource: ResourceIdx, effect: Effect, node: NodeIdx, reason: ScoreReason) {
        let schedule = self.schedule;
        match reason {
            ScoreReason::Primary(index) if schedule.placement.colocation(index).score > Score::ZERO => {
                self.follow_primary(schedule.placement.colocation(index), node);
            }
            ScoreReason::Primary(index) => {
                self.note(resource, effect, Some(node), causes::of_score(schedule, resource, node, reason));
                // The node would be free if the resource that it avoids could use another.
                self.ask_each_node(Dependency::primary_of(schedule.placement.colocation(index)));
            }
            ScoreReason::Dependent { banned: Some(other), .. } | ScoreReason::Prerequisite(other) => {
                self.ask(Question::On(Dependency::started(other), node));
            }
            ScoreReason::NodeUnavailable => self.note_unusable(resource, node),
            _ => {
                let reason = causes::of_score(schedule, resource, node, reason);
                if reason.kind.is_routine() {
                    return;
                }
                // An unusable node is a cause only if the resource could otherwise return to it.
                if matches!(reason.kind, ReasonKind::Failure { .. } | ReasonKind::LeftOver { .. })
                    || reason.kind.depends_on_attributes()
                {
                    self.note_unusable(resource, node);
                }
                self.note(resource, effect, Some(node), reason);
            }
        }
    }

    fn follow_primary(&mut self, colocation: &Colocation, node: NodeIdx) {
        let primary = Dependency::primary_of(colocation);
        if primaries::sites(self.schedule, colocation).is_empty() {
            self.ask(Question::Anywhere(primary));
        }
        self.ask(Question::On(primary, node));
    }

    /// Notes the largest score that keeps a resource on its node. The score of a follower is named by its source.
    fn note_hold(&mut self, resource: ResourceIdx, node: NodeIdx, steps: Vec<ScoreStep>) {
        let placement = &self.schedule.placement;
        let Some(largest) =
            steps.into_iter().filter(|step| amount(*step) > 0).max_by_key(|step| amount(*step))
        else {
            return;
        };

        let mut source = (resource, largest.reason);
        if let ScoreReason::Dependent { last, .. } = largest.reason {
            let follower = placement.colocation(last).dependent;
            let is_own = |step: &ScoreStep| {
                matches!(step.reason, ScoreReason::Location(_) | ScoreReason::Stickiness) && amount(*step) > 0
            };
            let own = placement.scores(follower).steps(node).filter(is_own).max_by_key(|step| amount(*step));
            source = own.map_or(source, |step| (follower, step.reason));
        }

        let reason = causes::of_score(self.schedule, source.0, node, source.1);
        self.note(source.0, Effect::Held, Some(node), reason);
    }
}

fn is_general(kind: &ReasonKind) -> bool {
    matches!(
        kind,
        ReasonKind::NoQuorum { .. }
            | ReasonKind::MaintenanceMode
            | ReasonKind::StopAllResources
            | ReasonKind::NoFenceDevices
    )
}

fn is_ban(step: &ScoreStep) -> bool {
    step.to == Some(Score::MINUS_INFINITY)
}

/// The step that rules out a node: the first ban, or else the largest part of a negative score.
fn exclusion(steps: &[ScoreStep]) -> Option<ScoreStep> {
    if steps.last()?.to >= Some(Score::ZERO) {
        return None;
    }
    steps.iter().find(|step| is_ban(step)).or(steps.iter().min_by_key(|step| amount(**step))).copied()
}
