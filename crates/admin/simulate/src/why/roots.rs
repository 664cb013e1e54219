//! Follows a chain of stopped dependencies to its root cause.

use std::collections::{HashMap, HashSet};

use scheduler::{ResourceIdx, Role, Schedule, constraints};
use status::Remedy;

use super::reason::{Colocation, MissingPrimary};
use super::trace::{Effect, Tracer};
use super::{Reason, ReasonKind, obstacles, promotion, target_node};

/// The resource at the end of a chain of dependencies, and why it cannot run or be promoted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Root {
    pub resource: String,
    /// If the resource can run but not be promoted: the node of its best instance, to which the reason refers.
    pub unpromoted_on: Option<String>,
    pub reason: Reason,
}

impl Root {
    /// What the resource cannot do.
    pub(super) fn problem(&self) -> String {
        match &self.unpromoted_on {
            Some(node) => format!("cannot be promoted, not even on {node}"),
            None => "cannot run".to_string(),
        }
    }
}

/// What a dependent lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Dependency {
    pub resource: ResourceIdx,
    pub needs_promotion: bool,
}

impl Dependency {
    pub fn started(resource: ResourceIdx) -> Dependency {
        Dependency { resource, needs_promotion: false }
    }

    pub fn primary_of(colocation: &constraints::Colocation) -> Dependency {
        let needs_promotion = colocation.primary_role == Some(Role::Promoted);
        Dependency { resource: colocation.primary, needs_promotion }
    }

    /// The resource that a reason merely waits for.
    pub fn behind(schedule: &Schedule, reason: &Reason) -> Option<Dependency> {
        let (id, needs_promotion) = match &reason.kind {
            ReasonKind::Colocation(Colocation {
                primary, missing: Some(MissingPrimary::Stopped), ..
            }) => (primary, false),
            ReasonKind::Colocation(Colocation {
                primary,
                missing: Some(MissingPrimary::NotPromoted),
                ..
            }) => (primary, true),
            ReasonKind::OrderedAfter { resource, .. } | ReasonKind::ColocatedWithBlocked { resource, .. } => {
                (resource, false)
            }
            ReasonKind::OrderedAfterPromotion { resource } => (resource, true),
            ReasonKind::Unrunnable { .. } | ReasonKind::NamedNode { .. }
                if let Some(Remedy::ExplainResource(resource)) = &reason.remedy =>
            {
                (resource, false)
            }
            _ => return None,
        };
        Some(Dependency { resource: schedule.state.config.resource_with_id(id)?, needs_promotion })
    }
}

/// Remembers the roots that it has found, so that the members of a large group do not each walk the whole chain.
#[derive(Debug)]
pub struct Roots<'a> {
    schedule: &'a Schedule,
    known: HashMap<Dependency, Option<Root>>,
}

impl<'a> Roots<'a> {
    pub fn new(schedule: &'a Schedule) -> Roots<'a> {
        Roots { schedule, known: HashMap::new() }
    }

    /// The root behind a reason; `None` if the reason is the root cause itself.
    pub fn of(&mut self, reason: &Reason) -> Option<Root> {
        let mut next = Dependency::behind(self.schedule, reason);
        let mut root = None;
        let mut visited = HashSet::new();
        while let Some(dependency) = next {
            if let Some(known) = self.known.get(&dependency) {
                root = known.clone().or(root);
                break;
            }
            if visited.contains(&dependency) {
                root = self.in_loop(dependency);
                break;
            }

            let Some(found) = self.examine(dependency) else { break };
            next = Dependency::behind(self.schedule, &found.reason);
            root = Some(found);
            visited.insert(dependency);
        }

        self.known.extend(visited.into_iter().map(|dependency| (dependency, root.clone())));
        root
    }

    /// Each member of a loop refers to the next, so only the nodes' scores show where the trouble began.
    fn in_loop(&self, member: Dependency) -> Option<Root> {
        let mut origins = Tracer::new(self.schedule).of(member).into_iter();
        let origin = origins.find(|it| matches!(it.effect, Effect::CannotRun | Effect::CannotBePromoted))?;

        let node = origin.nodes.first();
        Some(Root {
            resource: origin.resource,
            unpromoted_on: node.filter(|_| origin.effect == Effect::CannotBePromoted).cloned(),
            reason: node.into_iter().fold(origin.reason, |reason, node| reason.on_node(node)),
        })
    }

    fn examine(&self, Dependency { resource, needs_promotion }: Dependency) -> Option<Root> {
        let (schedule, state) = (self.schedule, &self.schedule.state);
        if let Some(instance) = promotion::candidate(schedule, resource).filter(|_| needs_promotion) {
            let node = schedule.placement.candidate(instance)?.node;
            return Some(Root {
                resource: state.resource(resource).id.to_string(),
                unpromoted_on: Some(state.node_name(node).to_string()),
                reason: promotion::cause(schedule, instance, None)?,
            });
        }
        // While one instance can run, another that is stopped may be meant to be, and is not the cause.
        let runs = |parts: &Vec<ResourceIdx>| parts.iter().all(|part| target_node(schedule, *part).is_some());
        if obstacles::instances(state, resource).iter().any(runs) {
            return None;
        }
        let answer = obstacles::idle(schedule, resource)?;
        Some(Root {
            reason: obstacles::of_answer(schedule, &answer)?,
            unpromoted_on: None,
            resource: answer.resource,
        })
    }
}
