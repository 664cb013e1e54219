//! Adds location constraints and node health to the score tables (S3.5, S3.6, S5, S8.1).

use base::Score;
use cib_model::fast_hash::FastMap;

use super::table::sum;
use super::{ScoreReason, ScoreTables};
use crate::config::{Details, HealthStrategy};
use crate::constraints::{Constraints, Discovery, LocationIdx};
use crate::node_map::Scores;

use crate::{ClusterState, ResourceIdx, Role};

/// The location scores that are needed again while resources are decided.
#[derive(Default)]
pub(super) struct Deferred {
    /// The sum of the constraints that name each group (L5.2).
    pub of_groups: FastMap<ResourceIdx, Scores>,
    /// The constraints for the promoted role, in reverse document order (I5.2).
    pub for_promotion: FastMap<ResourceIdx, Vec<LocationIdx>>,
}

/// A location constraint, or the health of the nodes.
#[derive(Clone, Copy)]
struct Source<'a> {
    scores: &'a Scores,
    role: Option<Role>,
    discovery: Discovery,
    reason: ScoreReason,
}

pub(super) fn apply(state: &ClusterState, constraints: &Constraints, tables: &mut ScoreTables) -> Deferred {
    let mut deferred = Deferred::default();
    for (index, location) in constraints.locations.enumerate().rev() {
        let (resource, role, discovery) = (location.resource, location.role, location.discovery);
        tables[resource].has_exclusive_discovery |= discovery == Discovery::Exclusive;
        if role == Some(Role::Promoted) {
            let inner_clone = state.resource(resource).as_bundle().and_then(|bundle| bundle.inner_clone);
            deferred.for_promotion.entry(inner_clone.unwrap_or(resource)).or_default().push(index);
        } else {
            let source =
                Source { scores: &location.scores, role, discovery, reason: ScoreReason::Location(index) };
            source.apply(state, resource, tables, &mut deferred);
        }
    }
    deferred
}

/// Treats the health of the nodes as a location constraint on every resource (S5.2).
pub(super) fn apply_health(state: &ClusterState, tables: &mut ScoreTables, deferred: &mut Deferred) {
    let options = &state.config.options;
    if options.health_strategy == HealthStrategy::None {
        return;
    }
    let all: Scores = state
        .config
        .nodes
        .indices()
        .map(|node| Some(state.health(node)).filter(|health| *health != Score::ZERO))
        .collect();
    let positive = all.map(|health| health.filter(|health| *health > Score::ZERO));
    for &resource in &state.config.top_level {
        let scores = if state.resource(resource).allow_unhealthy_nodes { &positive } else { &all };
        let source = Source { scores, role: None, discovery: Discovery::Always, reason: ScoreReason::Health };
        source.apply(state, resource, tables, deferred);
    }
}

impl Source<'_> {
    fn apply(
        self,
        state: &ClusterState,
        resource: ResourceIdx,
        tables: &mut ScoreTables,
        deferred: &mut Deferred,
    ) {
        self.add_to(state, resource, tables);
        if state.resource(resource).as_group().is_some() && self.fits(state, resource) {
            let total = deferred.of_groups.entry(resource).or_default();
            *total = total.combine(self.scores, sum);
        }
    }

    /// Whether the source applies to the role that the resource is already known to get (S3.6).
    fn fits(self, state: &ClusterState, resource: ResourceIdx) -> bool {
        self.role.is_none_or(|role| role == state.resource_state(resource).next_role)
    }

    /// Adds the scores to a resource and its parts. A colocated group counts them once, in its first member (S3.5).
    fn add_to(self, state: &ClusterState, resource: ResourceIdx, tables: &mut ScoreTables) {
        if self.fits(state, resource) {
            let table = &mut tables[resource];
            table.add(self.scores, self.reason);
            if self.discovery != Discovery::Always {
                table.discovery = table.discovery.combine(self.scores, |mode, score| {
                    let is_raised = score.is_some() && mode < self.discovery;
                    table.has_exclusive_discovery |= is_raised && self.discovery == Discovery::Exclusive;
                    if is_raised { self.discovery } else { mode }
                });
            }
        }
        let resource = state.resource(resource);
        match (&resource.details, &resource.children[..]) {
            (Details::Bundle(bundle), _) => {
                for part in
                    bundle.replicas.iter().flat_map(|replica| [Some(replica.container), replica.ip]).flatten()
                {
                    self.add_to(state, part, tables);
                }
            }
            (Details::Group(group), [first, others @ ..]) if group.colocated => {
                self.add_to(state, *first, tables);
                let zeros = Source { scores: &self.scores.map(|score| score.and(Some(Score::ZERO))), ..self };
                others.iter().for_each(|member| zeros.add_to(state, *member, tables));
            }
            (_, children) => children.iter().for_each(|child| self.add_to(state, *child, tables)),
        }
    }
}
