//! The placement stage: the node and role that each primitive should have.
//!
//! The subjects of decisions are [`Unit`]s. Each is decided once, after the units that it depends on. Its own scores and the
//! targets of its primaries give its domain, and the preferences of its dependents choose within that domain.

mod agenda;
mod capacity;
mod followers;
mod own;
mod possible;
mod primaries;
mod roles;
mod seats;
mod single;
mod table;
mod tickets;
mod units;

use std::cell::OnceCell;
use std::cmp::Ordering;
use std::sync::Arc;

use base::Score;
use cib_model::fast_hash::FastMap;

use agenda::Agenda;
pub use capacity::Amounts;
pub(crate) use own::own_scores;
use possible::Possible;
pub use roles::{Candidate, Refusal};
pub use table::{ScoreReason, ScoreStep, ScoreTable};
pub(crate) use tickets::apply_losses;
pub use tickets::state_with_tickets;
use units::{Relations, Unit};

use crate::config::{PlacementStrategy, QuorumPolicy};
use crate::constraints::{self, Colocation, ColocationIdx, Constraints};
use crate::ids::IndexVec;
use crate::node_map::{NodeMask, Scores};
use crate::observed::FenceReason;
use crate::plan::Step;
use crate::requirements::{self, Colocations, Requirement};
use crate::{ClusterState, Messages, NodeIdx, ResourceIdx, Role};

/// Where and how a primitive should run. Its score table has the reasons.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Target {
    pub node: NodeIdx,
    pub role: Role,
}

#[derive(Debug, Clone)]
pub struct Placement {
    targets: IndexVec<ResourceIdx, Option<Target>>,
    tables: IndexVec<ResourceIdx, ScoreTable>,
    candidates: FastMap<ResourceIdx, Candidate>,
    /// The configured colocations that are in force, followed by the implicit ones.
    pub(crate) colocations: Colocations,
    pub(crate) orderings: Arc<[constraints::Ordering]>,
    pub(crate) requirements: Vec<Requirement>,
    possible: Possible,
    available: NodeMask,
    remaining: IndexVec<NodeIdx, Amounts>,
    decided: Vec<ResourceIdx>,
    pub(crate) messages: Messages,
}

impl Placement {
    fn undecided(state: &ClusterState, constraints: &Constraints, colocations: Colocations) -> Placement {
        let config = &state.config;
        let orderings = requirements::all_orderings(state, constraints);
        let is_available = |node| state.node_state(node).is_available() && !is_leaving(state, node);
        Placement {
            targets: IndexVec::filled(None, config.resources.len()),
            tables: own_scores(state, constraints),
            candidates: FastMap::default(),
            requirements: requirements::resolve(state, &orderings, &colocations),
            colocations,
            orderings: orderings.into(),
            available: config.nodes.indices().map(is_available).collect(),
            remaining: state.observed.nodes.iter().map(|node| Amounts::of(&node.capacity)).collect(),
            possible: Possible::default(),
            decided: Vec::new(),
            messages: Messages::default(),
        }
    }

    pub fn target(&self, primitive: ResourceIdx) -> Option<Target> {
        self.targets[primitive]
    }

    pub fn node(&self, primitive: ResourceIdx) -> Option<NodeIdx> {
        self.targets[primitive].map(|target| target.node)
    }

    pub fn role(&self, primitive: ResourceIdx) -> Role {
        self.targets[primitive].map_or(Role::Stopped, |target| target.role)
    }

    pub fn scores(&self, resource: ResourceIdx) -> &ScoreTable {
        &self.tables[resource]
    }

    /// How a placed instance of a promotable clone has fared in the choice of those to promote.
    pub fn candidate(&self, instance: ResourceIdx) -> Option<&Candidate> {
        self.candidates.get(&instance)
    }

    pub fn colocation(&self, index: ColocationIdx) -> &Colocation {
        &self.colocations[index]
    }

    /// The configured colocations that are in force, followed by the implicit ones.
    pub fn colocations(&self) -> impl Iterator<Item = &Colocation> {
        self.colocations.iter()
    }

    /// The start or promotion whose own ban makes a node impossible for a dependent, however many constraints lie between them.
    pub fn excluded_by(&self, state: &ClusterState, dependent: Step, node: NodeIdx) -> Option<Step> {
        self.possible.origin(Unit::of_step(state, dependent), node).map(Unit::step)
    }

    /// Whether the node takes resources. A remote node does if its connection has a target.
    pub fn is_available(&self, node: NodeIdx) -> bool {
        self.available.get(node)
    }

    pub fn remaining_capacity(&self, node: NodeIdx) -> &Amounts {
        &self.remaining[node]
    }

    /// The primitives in the order in which they were placed.
    pub fn decision_order(&self) -> &[ResourceIdx] {
        &self.decided
    }

    /// The node that constraints see for an instance or group: for a bundled instance, the host of its container.
    pub(crate) fn site(&self, state: &ClusterState, resource: ResourceIdx) -> Option<NodeIdx> {
        let node = self.node(state.config.members(&resource)[0])?;
        match state.node(node).replica {
            Some(_) => self.node(state.config.node_launcher(node)?),
            None => Some(node),
        }
    }
}

/// The inputs, and the decisions so far.
#[derive(Clone)]
struct Board<'a> {
    state: &'a ClusterState,
    constraints: &'a Constraints,
    /// The promoted primitives that cannot be demoted.
    held: &'a [ResourceIdx],
    relations: &'a Relations,
    placement: Placement,
    /// The scores of each resource before any decision.
    own_scores: IndexVec<ResourceIdx, Scores>,
    /// For an instance that is placed against the wish of a follower, its score without that wish.
    uncontested_scores: FastMap<ResourceIdx, Score>,
    is_decided: Vec<bool>,
    /// See [`Agenda::turns`].
    turns: Vec<usize>,
    /// The number of primitives with a target on each node.
    load: IndexVec<NodeIdx, u32>,
    /// The position of each node in the order of names.
    rank: IndexVec<NodeIdx, usize>,
    /// The first resource whose followers had too many colocations to examine.
    truncated_walk: OnceCell<ResourceIdx>,
}

/// The primitives in `held` stay promoted, whatever their scores.
pub fn place(state: &ClusterState, constraints: &Constraints, held: &[ResourceIdx]) -> Placement {
    place_with(state, constraints, held, requirements::all_colocations(state, constraints))
}

fn place_with(
    state: &ClusterState,
    constraints: &Constraints,
    held: &[ResourceIdx],
    colocations: Colocations,
) -> Placement {
    let placement = Placement::undecided(state, constraints, colocations);
    let relations = Relations::new(state, constraints, &placement);
    let mut board = Board::new(state, constraints, held, &relations, placement);
    let agenda = Agenda::new(&board);

    // The other colocations of a loop keep its members together. The closing one would stop all of them for the loss of one.
    if !agenda.closing.is_empty() {
        let kept =
            board.placement.colocations.enumerate().filter(|(index, _)| !agenda.closing.contains(index));
        return place_with(
            state,
            constraints,
            held,
            kept.map(|(_, colocation)| colocation.clone()).collect(),
        );
    }

    board.turns = agenda.turns;
    board.placement.possible = Possible::new(&board, &agenda.mandatory_first);

    // In a loop, precedence decides which colocation is passed over, unless that defeats a mandatory constraint.
    if agenda.by_precedence != agenda.mandatory_first {
        let mut attempt = board.clone();
        attempt.decide(&agenda.by_precedence);
        if agenda.by_precedence.iter().all(|unit| primaries::are_obeyed(&attempt, *unit)) {
            return attempt.placement;
        }
    }
    board.decide(&agenda.mandatory_first);
    board.placement
}

/// Whether a remote or guest node is certain to be disconnected. A resource that is placed before the connection must not count on it.
fn is_leaving(state: &ClusterState, node: NodeIdx) -> bool {
    let mut supports = state.node(node).connection.into_iter().chain(state.config.node_launcher(node));
    supports.any(|support| {
        state.is_controlled(support)
            && (state.resource(support).is_removed() || state.role_limit(support) == Role::Stopped)
    })
}

impl<'a> Board<'a> {
    fn new(
        state: &'a ClusterState,
        constraints: &'a Constraints,
        held: &'a [ResourceIdx],
        relations: &'a Relations,
        placement: Placement,
    ) -> Board<'a> {
        let config = &state.config;
        let mut by_name = config.node_order.clone();
        by_name.sort_by_cached_key(|node| state.node_name(*node).to_ascii_lowercase());
        let mut rank = IndexVec::filled(0, config.nodes.len());
        for (position, &node) in by_name.iter().enumerate() {
            rank[node] = position;
        }

        Board {
            state,
            constraints,
            held,
            relations,
            own_scores: placement.tables.iter().map(|table| table.scores().clone()).collect(),
            placement,
            uncontested_scores: FastMap::default(),
            is_decided: vec![false; Unit::slots(state)],
            turns: Vec::new(),
            truncated_walk: OnceCell::new(),
            load: IndexVec::filled(0, config.nodes.len()),
            rank,
        }
    }

    fn decide(&mut self, units: &[Unit]) {
        for &unit in units {
            match unit {
                Unit::Single(primitive) => single::place(self, primitive),
                Unit::Instances(collective) => seats::place(self, collective),
                Unit::Promoted(collective) => roles::choose(self, collective),
            }
            self.is_decided[unit.slot()] = true;
        }
        followers::report_limit(self);
    }

    /// The available nodes that a table permits.
    fn options(&self, table: &ScoreTable) -> NodeMask {
        table.domain().and(&self.placement.available)
    }

    /// The available nodes that are not banned. The wishes of followers can outweigh any other negative score.
    fn prospects(&self, table: &ScoreTable) -> NodeMask {
        table.scores().map(|score| score > Some(Score::MINUS_INFINITY)).and(&self.placement.available)
    }

    /// How `placement-strategy` orders two nodes with equal scores, the better first.
    fn compare_load(&self, one: NodeIdx, other: NodeIdx) -> Ordering {
        let by_count = self.load[one].cmp(&self.load[other]);
        match self.state.config.options.placement_strategy {
            PlacementStrategy::Minimal => Ordering::Equal,
            PlacementStrategy::Balanced => {
                self.placement.remaining[other].compare(&self.placement.remaining[one]).then(by_count)
            }
            PlacementStrategy::Default | PlacementStrategy::Utilization => by_count,
        }
    }

    /// Orders two nodes with their scores, the better first. Load alone moves only a resource that has no preference for its node.
    fn compare(&self, current: Option<NodeIdx>, one: (NodeIdx, Score), other: (NodeIdx, Score)) -> Ordering {
        let packs = self.state.config.options.placement_strategy == PlacementStrategy::Minimal;
        let by_current = (Some(other.0) == current).cmp(&(Some(one.0) == current));
        (other.1.cmp(&one.1))
            .then(if one.1 > Score::ZERO { by_current } else { Ordering::Equal })
            .then_with(|| self.compare_load(one.0, other.0))
            .then(if packs { Ordering::Equal } else { by_current })
            .then_with(|| self.rank[one.0].cmp(&self.rank[other.0]))
    }

    /// The best of these nodes for a primitive.
    fn best(&self, primitive: ResourceIdx, options: &NodeMask) -> Option<NodeIdx> {
        let scores = self.placement.tables[primitive].scores_on(options);
        let highest = scores.runs().filter_map(|(_, score)| score).max()?;
        // An instance of a unique clone gets here only if its node has more than its share.
        let is_rebalanced =
            self.state.resource(primitive).is_unique && self.state.resource(primitive).instance.is_some();
        let current = self.current_node(primitive).filter(|_| !is_rebalanced);
        scores
            .map(|score| score == Some(highest))
            .nodes()
            .min_by(|one, other| self.compare(current, (*one, highest), (*other, highest)))
    }

    /// As [`ClusterState::current_node`], but independent of the order of the status section.
    fn current_node(&self, resource: ResourceIdx) -> Option<NodeIdx> {
        if let Some(bundle) = self.state.resource(resource).as_bundle() {
            return bundle.containers.iter().find_map(|container| self.current_node(*container));
        }
        let own = self.state.resource_state(resource);
        let source = own.partial_migration.map(|migration| migration.source);
        // An unmanaged resource counts where its broken migration has left it.
        let is_reached = |node| {
            !own.managed
                && own.presences.iter().any(|presence| presence.node == node && presence.stands_for_migration)
        };
        let remoteness = |&node: &NodeIdx| {
            let condition = self.state.node_state(node);
            (!condition.is_online_and_clean(), !is_reached(node), self.rank[node])
        };
        source.or_else(|| own.active_on.iter().copied().min_by_key(remoteness))
    }

    fn occupied_nodes(&self, unit: Unit) -> impl Iterator<Item = NodeIdx> {
        unit.holders(self.state).filter_map(|holder| self.current_node(holder))
    }

    /// Records the decision for a primitive. Whatever was chosen, an unmanaged one stays as it is.
    fn assign(&mut self, primitive: ResourceIdx, chosen: Option<NodeIdx>) {
        let state = self.state;
        let resource = state.resource(primitive);
        let node = match state.is_controlled(primitive) {
            true => chosen.filter(|_| !state.config.options.stop_all_resources),
            false => self.current_node(primitive),
        };

        self.placement.decided.push(primitive);
        if let Some(node) = node {
            let role = if state.config.can_be_promoted(primitive) {
                Role::Unpromoted
            } else if !state.is_controlled(primitive) && state.role(primitive) == Role::Promoted {
                Role::Promoted
            } else {
                Role::Started
            };
            self.placement.targets[primitive] = Some(Target { node, role });
            self.load[node] += 1;
            self.placement.remaining[node].consume(&resource.utilization);
        }

        if let Some(remote) = resource.remote_node.filter(|remote| !state.node(*remote).is_cluster_node()) {
            let condition = state.node_state(remote);
            let is_trusted = !condition.unclean
                || matches!(
                    condition.fence_reason,
                    Some(FenceReason::Disconnected(_) | FenceReason::Unaccounted)
                );
            // The instance in a bundle has no other node to go to, so only the standby of the host counts.
            let is_willing = condition.accepts_resources()
                || (state.node(remote).replica.is_some() && !condition.maintenance);
            // A frozen partition starts no connection, so a resource that moved to its node would merely stop.
            let is_frozen = state.quorum_restriction(primitive) == Some(QuorumPolicy::Freeze)
                && state.role(primitive) == Role::Stopped
                && state.node(remote).replica.is_none();
            let is_connected =
                node.is_some() && !is_frozen && (condition.online || state.is_controlled(primitive));
            self.placement.available.set(remote, is_connected && is_trusted && is_willing);
        }
    }
}
