//! The effect of a primary's placement on its dependent (L3, L4).

use base::Score;
use cib_model::fast_hash::FastMap;
use cib_model::text::is_true;

use super::colocations::replica_of;
use super::matching::Side;
use super::{Draft, ScoreReason, Verdict};
use crate::config::{Bundle, Details, Resource};
use crate::constraints::{Colocation, ColocationIdx};
use crate::node_map::{NodeMask, Scores};
use crate::{ClusterState, NodeIdx, ResourceIdx, Role};

/// Applies a colocation to a primitive. Returns what it adds to the primitive's promotion priority.
pub(super) fn apply(draft: &mut Draft<'_>, dependent: ResourceIdx, index: ColocationIdx) -> Score {
    let colocation = draft.colocations[index].clone();
    let primary = colocation.primary;
    let mut link = Link { draft, dependent, index, colocation, for_promotion: Score::ZERO };
    link.follow(primary);
    link.for_promotion
}

/// Whether a colocation bears on the role of a placed instance, rather than on its node (L3.2).
pub(super) fn affects_promotion(draft: &Draft<'_>, colocation: &Colocation, dependent: ResourceIdx) -> bool {
    let dependent = role_holder(draft.state, dependent);
    // A cloned group inherits the meta attribute, but can override it.
    let is_marked_promotable = |parent| is_true(draft.state.resource(parent).meta.get("promotable"));
    colocation.dependent_role >= Some(Role::Unpromoted)
        && draft.decisions[dependent].is_decided
        && draft.state.resource(dependent).parent.is_some_and(is_marked_promotable)
        && draft.state.config.can_be_promoted(dependent)
}

/// Whether a resource has the next role that one side of a colocation asks for.
pub(super) fn has_role(draft: &Draft<'_>, resource: ResourceIdx, role: Option<Role>) -> bool {
    role.is_none_or(|role| role == draft.decisions[role_holder(draft.state, resource)].next_role)
}

/// A container has the role of the instance in it.
fn role_holder(state: &ClusterState, resource: ResourceIdx) -> ResourceIdx {
    replica_of(state, resource).and_then(|replica| replica.instance).unwrap_or(resource)
}

/// The node limit of a clone or bundle.
fn instances_per_node(resource: &Resource) -> Option<u32> {
    resource
        .as_clone()
        .map(|clone| clone.node_max)
        .or(resource.as_bundle().map(|bundle| bundle.replicas_per_host))
}

/// One colocation, as it applies to one primitive.
struct Link<'a, 'b> {
    draft: &'b mut Draft<'a>,
    dependent: ResourceIdx,
    index: ColocationIdx,
    colocation: Colocation,
    for_promotion: Score,
}

impl Link<'_, '_> {
    fn is_required(&self) -> bool {
        self.colocation.score == Score::INFINITY
    }

    fn side(&self, resource: ResourceIdx) -> Side<'_> {
        Side::new(self.draft, &self.colocation, resource)
    }

    /// `primary` is the colocation's primary or a part of it.
    fn follow(&mut self, primary: ResourceIdx) {
        if !self.draft.decisions[primary].is_decided {
            return;
        }
        let resource = self.draft.state.resource(primary);
        match &resource.details {
            Details::Primitive => self.follow_primitive(primary),
            // A mandatory dependent needs the whole group, which runs only if its last member does (L4.1).
            Details::Group(group) if group.colocated => {
                if let Some(member) = if self.is_required() { resource.children.last() } else { resource.children.first() } {
                    self.follow(*member);
                }
            }
            Details::Group(_) if self.is_required() => self.draft.messages.error(format!(
                "Cannot perform mandatory colocation of {} with {}, because the members of that group are not colocated",
                self.draft.state.resource(self.dependent).id,
                resource.id
            )),
            Details::Group(_) => resource.children.iter().for_each(|member| self.follow(*member)),
            Details::Clone(_) => self.follow_clone(primary),
            Details::Bundle(bundle) => self.follow_bundle(bundle),
        }
    }

    /// Changes the dependent's claim to promotion, or its scores if both sides have the named roles (L3.2).
    fn follow_primitive(&mut self, primary: ResourceIdx) {
        if affects_promotion(self.draft, &self.colocation, self.dependent) {
            self.for_promotion += self.promotion_amount(primary);
        } else if !self.draft.decisions[self.dependent].is_decided
            && has_role(self.draft, self.dependent, self.colocation.dependent_role)
            && has_role(self.draft, primary, self.colocation.primary_role)
        {
            self.change_scores(primary);
        }
    }

    /// Draws the dependent to the primary's node, or repels it. Only a mandatory colocation may stop it (L3.3).
    fn change_scores(&mut self, primary: ResourceIdx) {
        let (amount, node) = (self.colocation.score, self.draft.decisions[primary].node);
        let (if_matching, otherwise) = match node {
            _ if self.is_required() => (Score::ZERO, Score::MINUS_INFINITY),
            Some(_) => (amount, Score::ZERO),
            None => (Score::ZERO, -amount.max(Score::ZERO)),
        };
        let matching =
            node.map(|node| self.side(self.dependent).matches(&self.side(primary), node)).unwrap_or_default();
        let table = &mut self.draft.tables[self.dependent];
        let scores = table.scores().combine(&matching, |score, matches| {
            Some(score? + if matches { if_matching } else { otherwise })
        });
        if self.colocation.is_mandatory() || self.draft.nodes.any_eligible(&scores) {
            table.replace(&scores, ScoreReason::Primary(self.index));
        }
    }

    /// What the placement of a primitive adds to the dependent's claim to promotion (L3.4).
    fn promotion_amount(&self, primary: ResourceIdx) -> Score {
        let (own, theirs) = (self.draft.decisions[self.dependent].node, self.draft.decisions[primary].node);
        if own.is_none() || theirs.is_some() && !has_role(self.draft, primary, self.colocation.primary_role) {
            return Score::ZERO;
        }
        self.amount_if(self.side(self.dependent).class(own) == self.side(primary).class(theirs))
    }

    /// A wish to be unpromoted beside the primary counts against promotion there (L3.4).
    fn amount_if(&self, nodes_match: bool) -> Score {
        match (nodes_match, self.colocation.dependent_role == Some(Role::Promoted)) {
            (true, true) => self.colocation.score,
            (true, false) => -self.colocation.score,
            (false, true) if self.is_required() => Score::MINUS_INFINITY,
            (false, _) => Score::ZERO,
        }
    }

    fn follow_clone(&mut self, index: ResourceIdx) {
        let (clone, named) =
            (self.draft.state.resource(index), self.draft.state.resource(self.colocation.dependent));
        let mut instances = self.draft.decisions[index].children.clone();
        let is_decided = self.draft.decisions[self.dependent].is_decided;
        if let Some(role) = self.colocation.primary_role
            && clone.is_promotable
            && (!is_decided || self.colocation.dependent_role == Some(Role::Promoted))
        {
            instances.retain(|instance| self.draft.decisions.highest_next_role(*instance) == role);
            if is_decided { self.promote_with(&instances) } else { self.run_with_role(&instances) }
        } else if named.interleave && instances_per_node(named) == instances_per_node(clone) {
            self.follow_partner(&instances, false);
        } else {
            if named.interleave && instances_per_node(named).is_some() {
                let problem = "they allow different numbers of instances per node";
                self.draft
                    .messages
                    .error(format!("Cannot interleave {} and {} because {problem}", named.id, clone.id));
            }
            self.follow_all(&instances);
        }
    }

    /// Follows a bundle's containers, because the dependent runs on their hosts and not inside them (L4.7).
    fn follow_bundle(&mut self, bundle: &Bundle) {
        let mut containers: Vec<_> = bundle.replicas.iter().map(|replica| replica.container).collect();
        if instances_per_node(self.draft.state.resource(self.colocation.dependent)).is_some() {
            return self.follow_partner(&containers, true);
        }
        if self.is_required() && self.colocation.primary_role == Some(Role::Promoted) {
            containers.retain(|container| has_role(self.draft, *container, Some(Role::Promoted)));
        }
        self.follow_all(&containers);
    }

    /// Follows only the given instances, which have the role that the colocation names (L4.2).
    fn run_with_role(&mut self, instances: &[ResourceIdx]) {
        let (decisions, reason) = (&self.draft.decisions, ScoreReason::Primary(self.index));
        let placed: Vec<_> = instances
            .iter()
            .filter_map(|instance| Some((decisions.sole_node(*instance)?, *instance)))
            .collect();
        if !self.is_required() {
            for (node, instance) in placed {
                let (matching, amount) =
                    (self.side(self.dependent).matches(&self.side(instance), node), self.colocation.score);
                self.draft.tables[self.dependent]
                    .update(&matching, reason, |score, matches| if matches { score + amount } else { score });
            }
        } else if [self.colocation.dependent_role, self.colocation.primary_role] != [Some(Role::Promoted); 2]
        {
            let score = |instance| {
                decisions
                    .members(instance)
                    .find(|member| member.node.is_some())
                    .map(|member| member.placement_score)
            };
            let amounts =
                Scores::from_pairs(placed.into_iter().map(|(node, instance)| (node, score(instance))));
            self.draft.tables[self.dependent]
                .update(&amounts, reason, |score, amount| score + amount.unwrap_or(Score::MINUS_INFINITY));
        }
    }

    /// Makes the dependent's promotion depend on whether one of these instances is beside it (L4.3).
    fn promote_with(&mut self, instances: &[ResourceIdx]) {
        let own = self.hosts_to_try(Some);
        let has_partner = self.usable(instances).any(|(node, instance)| {
            let side = self.side(instance);
            own.iter().any(|own| side.class(Some(*own)) == side.class(Some(node)))
        });
        self.for_promotion += self.amount_if(has_partner);
    }

    /// Pairs an interleaved instance with one of the primary's, and stops it if a required partner is missing (L4.4 and L4.6).
    fn follow_partner(&mut self, instances: &[ResourceIdx], are_containers: bool) {
        let state = self.draft.state;
        let partners: FastMap<NodeIdx, ResourceIdx> = self.usable(instances).rev().collect();
        let host = |node| match state.config.node_launcher(node) {
            Some(container) if are_containers && state.node(node).replica.is_some() => {
                self.draft.decisions[container].node
            }
            _ => Some(node),
        };
        if let Some(partner) = self.hosts_to_try(host).iter().find_map(|host| partners.get(host)) {
            self.follow(*partner);
        } else if self.is_required() {
            self.draft.decisions.stop(
                state,
                &mut self.draft.nodes,
                self.dependent,
                Verdict::NoPartner(self.index),
            );
        }
    }

    /// Lets the dependent run beside any of the instances (L4.5).
    fn follow_all(&mut self, instances: &[ResourceIdx]) {
        if self.is_required() {
            let nodes = NodeMask::from_pairs(self.usable(instances).map(|(node, _)| (node, true)));
            self.draft.tables[self.dependent].confine(&nodes, ScoreReason::Primary(self.index));
        } else {
            instances.iter().for_each(|instance| self.follow(*instance));
        }
    }

    /// The instances that are placed on one node and have no blocked part.
    fn usable(&self, instances: &[ResourceIdx]) -> impl DoubleEndedIterator<Item = (NodeIdx, ResourceIdx)> {
        let decisions = &self.draft.decisions;
        let unblocked =
            instances.iter().filter(|instance| !decisions.members(**instance).any(|member| member.blocked));
        unblocked.filter_map(|instance| Some((decisions.sole_node(*instance)?, *instance)))
    }

    /// Where to look for a partner: on the dependent's host, or else on the hosts of all its nodes, best first (L4.6).
    /// An instance whose container runs nowhere has a node, but no host.
    fn hosts_to_try(&self, host: impl Fn(NodeIdx) -> Option<NodeIdx>) -> Vec<NodeIdx> {
        if let Some(own) = self.draft.decisions[self.dependent].node.and_then(&host) {
            return vec![own];
        }

        let scores = self.draft.tables[self.dependent].scores();
        self.draft.nodes.ranked(self.draft.state, scores, None).into_iter().filter_map(host).collect()
    }
}
