//! What the target of a colocation's primary means for its dependent.

use std::collections::BTreeSet;

use base::Score;

use super::units::Unit;
use super::{Board, Placement, ScoreReason, ScoreTable};
use crate::constraints::{Colocation, ColocationIdx};
use crate::node_map::{NodeMask, Scores};
use crate::{ClusterState, NodeIdx, ResourceIdx, Role};

impl Placement {
    /// The primitives through which a resource has a role, one for each instance, with their sites. A dependent that `needs_all`
    /// of a group depends on its last member, unless the group is cloned. An unmanaged primitive counts through each
    /// of its [`unmanaged_copies`].
    pub fn providers(
        &self,
        state: &ClusterState,
        resource: ResourceIdx,
        role: Option<Role>,
        needs_all: bool,
    ) -> Vec<(ResourceIdx, NodeIdx)> {
        let config = &state.config;
        let subject = if role.is_some() { config.service(resource) } else { resource };
        let instances = match config.instances(subject) {
            [] => std::slice::from_ref(&subject),
            instances => instances,
        };
        let provider = |instance: &ResourceIdx| {
            let members = config.members(instance);
            let member = *if needs_all && *instance == subject { members.last() } else { members.first() }?;
            // A dependent can use another instance instead of one of which any member has been given up.
            let is_abandoned = members.iter().any(|member| state.resource_state(*member).is_abandoned());
            // A blocked group that is promoted keeps the promotion, so its dependents would have nowhere to go.
            let keeps_promotion = role == Some(Role::Promoted)
                && members.len() > 1
                && state.is_stuck_in(*instance, Role::Promoted);
            if needs_all && *instance != subject && is_abandoned && !keeps_promotion {
                return None;
            }
            let site = self.site(state, member)?;
            role.is_none_or(|role| role == self.role(member)).then_some((member, site))
        };
        let mut providers: Vec<_> = instances.iter().filter_map(provider).collect();
        if let [(member, site)] = providers[..] {
            let copies = unmanaged_copies(state, member, needs_all);
            if needs_all && !copies.is_empty() && !copies.contains(&site) {
                providers.clear();
            }
            providers.extend(copies.into_iter().filter(|node| *node != site).map(|node| (member, node)));
        }
        providers
    }
}

/// The nodes with a healthy copy of a primitive that should run once, but is active on several and is outside the cluster's control.
/// A failed probe proves no copy. For a dependent that `needs_all`, the earlier members of its group must be healthy there too.
pub(super) fn unmanaged_copies(
    state: &ClusterState,
    primitive: ResourceIdx,
    needs_all: bool,
) -> Vec<NodeIdx> {
    let own = state.resource_state(primitive);
    let is_single = state.config.instances(state.config.top(primitive)).is_empty();
    if !is_single || own.active_on.len() < 2 || state.is_controlled(primitive) {
        return Vec::new();
    }

    let group = state.resource(primitive).parent.map(|parent| state.resource(parent));
    let group = group.filter(|group| needs_all && group.as_group().is_some_and(|it| it.colocated));
    let members = group.iter().flat_map(|group| &group.children);
    let earlier = members.copied().take_while(|member| *member != primitive);

    let mut nodes = own.active_on.clone();
    for member in earlier.chain([primitive]) {
        nodes.retain(|node| state.activity(member).any(|it| it.node == *node && it.recovery.is_none()));
    }
    nodes.sort_unstable();
    nodes
}

/// The value by which a colocation compares nodes.
pub(super) fn zone(state: &ClusterState, colocation: &Colocation, node: NodeIdx) -> Option<String> {
    state.node_state(node).attribute(&colocation.node_attribute).map(str::to_ascii_lowercase)
}

/// These nodes, and those that the colocation's `node-attribute` makes equivalent to them.
fn widened(state: &ClusterState, colocation: &Colocation, nodes: impl Iterator<Item = NodeIdx>) -> NodeMask {
    if colocation.is_by_node() {
        return NodeMask::of(nodes);
    }
    let zones: BTreeSet<_> = nodes.map(|node| zone(state, colocation, node)).collect();
    state.config.nodes.indices().map(|node| zones.contains(&zone(state, colocation, node))).collect()
}

/// A colocation whose other side has been decided.
pub(super) struct Anchor {
    pub nodes: NodeMask,
    pub score: Score,
    pub reason: ScoreReason,
    /// The resource to which it applies.
    pub subject: ResourceIdx,
    /// The clone or bundle, if the nodes are those of all its instances.
    pub collective: Option<ResourceIdx>,
}

impl Anchor {
    /// `None` if the colocation names a role that its resources cannot have.
    pub fn of(board: &Board<'_>, index: ColocationIdx) -> Option<Anchor> {
        let state = board.state;
        let colocation = &board.placement.colocations[index];
        if !colocation.has_possible_roles(&state.config) {
            return None;
        }
        let mut providers = board.placement.providers(
            state,
            colocation.primary,
            colocation.primary_role,
            colocation.score == Score::INFINITY,
        );
        // Such a colocation forbids the promotion beside the primary, so further copies of it could leave none promoted.
        if colocation.dependent_role == Some(Role::Unpromoted) {
            providers.dedup_by_key(|(member, _)| *member);
        }

        Some(Anchor {
            nodes: widened(state, colocation, providers.into_iter().map(|(_, site)| site)),
            score: colocation.score,
            reason: ScoreReason::Primary(index),
            subject: colocation.dependent,
            collective: match Unit::of(state, colocation.primary, colocation.primary_role) {
                Unit::Instances(collective) if colocation.is_by_node() => Some(collective),
                _ => None,
            },
        })
    }

    pub fn is_mandatory(&self) -> bool {
        matches!(self.score, Score::INFINITY | Score::MINUS_INFINITY)
    }

    /// An optional colocation is dropped if it would leave no node.
    pub fn apply(&self, table: &mut ScoreTable, available: &NodeMask) {
        match self.score {
            Score::INFINITY => table.confine(&self.nodes, self.reason),
            Score::MINUS_INFINITY => table.exclude(&self.nodes, self.reason),
            _ if self.leaves_node(table, available) => {
                table.update(&self.nodes, self.reason, |score, is_anchor| self.adjusted(score, is_anchor))
            }
            _ => {}
        }
    }

    fn adjusted(&self, score: Score, is_anchor: bool) -> Score {
        if is_anchor { score + self.score } else { score }
    }

    fn leaves_node(&self, table: &ScoreTable, available: &NodeMask) -> bool {
        let left = table.scores().combine(&self.nodes, |score, is_anchor| {
            score.is_some_and(|score| self.adjusted(score, is_anchor) >= Score::ZERO)
        });
        left.and(available).count() > 0
    }
}

/// What the decisions so far demand of a unit.
pub(super) fn anchors(board: &Board<'_>, unit: Unit) -> Vec<Anchor> {
    let neighbours = board.relations.of(unit);
    let decided =
        neighbours.primaries.iter().filter(|link| link.other != unit && board.is_decided[link.other.slot()]);
    let mut anchors: Vec<_> = decided.filter_map(|link| Anchor::of(board, link.colocation)).collect();

    for &partner in neighbours.partners.iter().filter(|partner| board.is_decided[partner.slot()]) {
        anchors.push(Anchor {
            nodes: permitted_sites(board, unit, partner),
            score: Score::INFINITY,
            reason: ScoreReason::Prerequisite(partner.resource()),
            subject: unit.resource(),
            collective: Some(partner.resource()),
        });
    }
    anchors
}

/// The sites on which an interleaved partner lets a unit have its role.
fn permitted_sites(board: &Board<'_>, unit: Unit, partner: Unit) -> NodeMask {
    let state = board.state;
    // A blocked partner of the promoted role costs an instance only its promotion.
    let of_promotion = &board.relations.of(Unit::Promoted(unit.resource())).partners;
    let needs_all =
        unit.role().is_some() || of_promotion.iter().all(|other| other.resource() != partner.resource());
    let service = state.config.service(partner.resource());
    let providers = board.placement.providers(state, service, partner.role(), needs_all);
    let mut sites: Vec<_> = providers.into_iter().map(|(_, site)| site).collect();

    // Between two promotions, the partner is needed on the same node only for the step itself.
    if let (Unit::Promoted(collective), Unit::Promoted(_)) = (unit, partner) {
        for part in state.config.primitives(collective).filter(|part| state.role(*part) == Role::Promoted) {
            if !state.resource_state(part).failed && board.placement.node(part) == board.current_node(part) {
                sites.extend(board.placement.site(state, part));
            }
        }
    }
    NodeMask::of(sites)
}

/// Whether a decided unit is only where its mandatory colocations and its partners allow it.
pub(super) fn are_obeyed(board: &Board<'_>, unit: Unit) -> bool {
    let own = board.placement.providers(board.state, unit.resource(), unit.role(), false);
    let is_clone = |unit: &Unit| matches!(unit, Unit::Instances(_));
    let is_partner = |anchor: &Anchor| matches!(anchor.reason, ScoreReason::Prerequisite(_));

    // Planning stops the instances without a partner. That matters only if none is left, or if the unit needs one of them.
    let clones = board.relations.supports(unit).filter(is_clone);
    let inherited = clones.flat_map(|clone| anchors(board, clone)).filter(is_partner);
    anchors(board, unit).into_iter().chain(inherited).filter(Anchor::is_mandatory).all(|anchor| {
        let is_wanted = anchor.score == Score::INFINITY;
        let obeying = own.iter().filter(|(_, site)| anchor.nodes.get(*site) == is_wanted).count();
        obeying == own.len() || (obeying > 0 && is_clone(&unit) && is_partner(&anchor))
    })
}

/// Ranks the instances of the clones that a primitive must run with, so that load alone does not move it between them.
pub(super) fn prefer_instances(board: &Board<'_>, unit: Unit, table: &mut ScoreTable) {
    for link in &board.relations.of(unit).primaries {
        let colocation = &board.placement.colocations[link.colocation];
        if colocation.score != Score::INFINITY || matches!(link.other, Unit::Single(_)) {
            continue;
        }
        let reason = ScoreReason::Primary(link.colocation);
        let providers =
            board.placement.providers(board.state, colocation.primary, colocation.primary_role, false);

        // The score of an instance can also outweigh a finite dislike of its node, which would leave the dependent stopped.
        if matches!(link.other, Unit::Promoted(_)) {
            let scores = providers.iter().map(|&(instance, site)| {
                let uncontested = board.uncontested_scores.get(&instance).copied();
                (site, uncontested.or(board.placement.tables[instance].score(site)).max(Some(Score::ZERO)))
            });
            table.adjust(&Scores::from_pairs(scores), reason);
        }

        // A node that only shares the `node-attribute` with an instance is the last resort.
        if !colocation.is_by_node() {
            let sites = NodeMask::of(providers.iter().map(|(_, site)| *site));
            if board.options(table).and(&sites).count() > 0 {
                table.confine(&sites, reason);
            }
        }
    }
}

/// Applies an optional colocation to a primitive. One that cannot avoid all instances of a clone still avoids the promoted ones, and
/// otherwise stays, because moving from one instance to another gains nothing.
pub(super) fn apply_preference(
    board: &Board<'_>,
    primitive: ResourceIdx,
    mut anchor: Anchor,
    table: &mut ScoreTable,
) {
    let state = board.state;
    let available = &board.placement.available;
    if let Some(collective) = anchor.collective
        && anchor.score < Score::ZERO
        && !anchor.leaves_node(table, available)
    {
        let promoted = state
            .config
            .instances(collective)
            .iter()
            .filter(|instance| state.role(**instance) == Role::Promoted);
        let promoted = NodeMask::of(promoted.filter_map(|instance| board.current_node(*instance)));
        // Replicas keep their numbers, so every scheduler in a mixed cluster can agree on the last one.
        let containers =
            state.resource(collective).as_bundle().into_iter().flat_map(|bundle| &bundle.containers);
        let favoured = containers
            .rev()
            .find_map(|container| board.placement.node(*container))
            .or(board.current_node(primitive));
        let merit = |node: &NodeIdx| (!promoted.get(*node), Some(*node) == favoured, board.rank[*node]);
        if let Some(spared) = board.options(table).nodes().max_by_key(merit) {
            anchor.nodes.set(spared, false);
        }
    }
    anchor.apply(table, available);
}
