//! The placement stage: a node and a next role for each primitive, with the reason for every score (S, L, P, I, T).
//!
//! `initial` fills the score tables. `agenda` then decides one resource after another, with `primitive`, `collective`
//! and `instances` for the different kinds. A colocation acts on its dependent through `follow`, and on its primary
//! through `blend`.

mod agenda;
mod blend;
mod budget;
mod collective;
mod colocations;
mod decision;
mod follow;
mod hash_order;
mod initial;
mod instances;
mod locations;
mod matching;
mod nodes;
mod primitive;
mod promotion;
mod restrictions;
mod sums;
mod table;
#[cfg(test)]
mod tests;
mod utilization;

use std::borrow::Cow;

use base::Score;
use budget::Budgets;
use colocations::{Colocations, Direction};
use decision::Decisions;
pub use decision::{Decision, Verdict};
use hash_order::hash_order;
pub use nodes::NodeStatus;
use nodes::Nodes;
pub use promotion::{Promotion, Refusal};
pub use table::{ScoreReason, ScoreStep, ScoreTable, ScoreTables};
pub use utilization::Amounts;

use crate::constraints::{Colocation, ColocationIdx, Constraints};
use crate::ids::IndexVec;
use crate::observed::ShutdownLock;
use crate::{ClusterState, Messages, NodeIdx, Recheck, ResourceIdx, Role};

/// Where each resource is to run, and why.
#[derive(Debug, Clone)]
pub struct Placement {
    resource_order: Vec<ResourceIdx>,
    tables: ScoreTables,
    decisions: Decisions,
    nodes: Nodes,
    colocations: Colocations,
    budgets: Budgets,
    /// The nodes that are to be fenced because a ticket was revoked (S6.2).
    pub ticket_fencing: Vec<NodeIdx>,
    /// The history entries to delete because their locked resource is active again (S7.1).
    pub released_locks: Vec<(ResourceIdx, NodeIdx)>,
    pub messages: Messages,
    /// Includes the times that the earlier stages propose.
    pub recheck: Recheck,
}

/// A placement in progress.
struct Draft<'a> {
    state: &'a ClusterState,
    constraints: &'a Constraints,
    tables: ScoreTables,
    decisions: Decisions,
    nodes: Nodes,
    colocations: Colocations,
    locations: locations::Deferred,
    matcher: matching::Matcher,
    budgets: Budgets,
    /// The resources that a blend skips, which ends loops. All false between blends, except during the sorting of I5.4.
    on_chain: IndexVec<ResourceIdx, bool>,
    sums: sums::Sums,
    messages: Messages,
}

pub fn place(state: &ClusterState, constraints: &Constraints) -> Placement {
    let mut decisions = Decisions::new(state);
    let mut nodes = Nodes::new(state);
    let mut recheck = constraints.recheck;
    let mut messages = Messages::default();

    // The order of these sources matters once a sum is infinite or an entry is created (S1.4).
    let mut tables = scores_from_history(state);
    let ticket_fencing = restrictions::apply_tickets(state, constraints, &mut tables, &mut decisions);
    for &node in &ticket_fencing {
        restrictions::expect_fencing(state, node, &mut nodes, &mut decisions);
    }
    let released_locks = restrictions::apply_locks(state, &nodes, &mut tables, &mut decisions, &mut recheck);
    let mut locations = locations::apply(state, constraints, &mut tables);
    locations::apply_health(state, &mut tables, &mut locations);
    initial::add_stickiness(state, &decisions, &mut tables);
    restrictions::apply_thresholds(state, &mut messages, &mut tables);
    restrictions::apply_exclusive_discovery(state, &mut tables);
    restrictions::apply_remote_rules(state, &decisions, &mut tables);
    tables.begin_placement();

    let colocations = Colocations::new(state, constraints, &decisions);
    let mut draft = Draft {
        state,
        constraints,
        tables,
        decisions,
        nodes,
        matcher: matching::Matcher::new(state, &colocations),
        budgets: Budgets::new(state, &colocations),
        colocations,
        locations,
        on_chain: IndexVec::filled(false, state.config.resources.len()),
        sums: sums::Sums::default(),
        messages,
    };
    let resource_order = agenda::decide_all(&mut draft);
    let Draft { tables, mut decisions, nodes, colocations, budgets, mut messages, .. } = draft;
    for leader in budgets.exhausted() {
        messages.warning(format!(
            "Too many interdependent colocations around {}: optional ones count only between the resources \
             that they name. Check the colocation constraints for loops and large sets",
            state.resource(leader).id
        ));
    }

    decisions.finish(state);
    Placement {
        resource_order,
        tables,
        decisions,
        nodes,
        colocations,
        budgets,
        ticket_fencing,
        released_locks,
        messages,
        recheck,
    }
}

/// The tables before any constraint applies (S1.4, steps 1 and 2).
pub fn scores_from_history(state: &ClusterState) -> ScoreTables {
    let mut tables = initial::tables(state);
    initial::apply_history(state, &mut tables);
    tables
}

/// The tables with the history, tickets and location constraints alone (FN7.1).
pub fn scores_from_constraints(state: &ClusterState, constraints: &Constraints) -> ScoreTables {
    let mut tables = scores_from_history(state);
    restrictions::apply_tickets(state, constraints, &mut tables, &mut Decisions::new(state));
    locations::apply(state, constraints, &mut tables);
    tables
}

/// The state with the resources that lost tickets block and the nodes that they make unclean (S6.2), for status tools. Returns
/// `None` if no ticket restricts anything.
pub fn state_with_tickets(state: &ClusterState) -> Option<ClusterState> {
    state.config.section("constraints")?.child("rsc_ticket")?;
    let constraints = crate::constraints::read(state);
    constraints.tickets.iter().find(|constraint| !constraint.permits())?;
    let (mut revised, mut decisions) = (state.clone(), Decisions::new(state));
    for node in restrictions::apply_tickets(state, &constraints, &mut initial::tables(state), &mut decisions)
    {
        match state.config.node_launcher(node) {
            Some(launcher) => revised.observed.resources[launcher].failed |= decisions[launcher].managed,
            None => revised.observed.nodes[node].unclean = true,
        }
    }
    for resource in state.config.resources.indices().filter(|resource| decisions[*resource].blocked) {
        revised.observed.resources[resource].managed = false;
        revised.observed.resources[resource].blocked.get_or_insert(crate::observed::BlockReason::Ticket);
    }
    Some(revised)
}

impl Placement {
    /// The top-level resources (P1.2).
    pub fn resource_order(&self) -> &[ResourceIdx] {
        &self.resource_order
    }

    /// The resources in the order in which they were first decided.
    pub fn decision_order(&self) -> &[ResourceIdx] {
        &self.decisions.order
    }

    pub fn decision(&self, resource: ResourceIdx) -> &Decision {
        &self.decisions[resource]
    }

    /// The node of a primitive.
    pub fn node(&self, primitive: ResourceIdx) -> Option<NodeIdx> {
        self.decisions[primitive].node
    }

    /// The resource's own current role, as revised by P6.2 and I5.
    pub fn role(&self, resource: ResourceIdx) -> Role {
        self.decisions[resource].role
    }

    /// The resource's own next role, which is never undecided for a primitive.
    pub fn next_role(&self, resource: ResourceIdx) -> Role {
        self.decisions[resource].next_role
    }

    pub fn is_managed(&self, resource: ResourceIdx) -> bool {
        self.decisions[resource].managed
    }

    /// Whether the resource was managed before P3.4 applied.
    pub fn was_managed(&self, resource: ResourceIdx) -> bool {
        self.is_managed(resource) || self.decisions[resource].lacks_fence_device
    }

    pub fn is_blocked(&self, resource: ResourceIdx) -> bool {
        self.decisions[resource].blocked
    }

    /// Whether a primitive was finally left without a node, so that AC3.4 applies.
    pub fn is_unplaced(&self, primitive: ResourceIdx) -> bool {
        self.was_unplaced(primitive) && self.node(primitive).is_none()
    }

    /// Also true for an unmanaged primitive that keeps its node in spite of L4.4 (P3.4).
    pub(crate) fn was_unplaced(&self, primitive: ResourceIdx) -> bool {
        self.decisions[primitive].is_forced_to_stop
    }

    pub fn lock(&self, primitive: ResourceIdx) -> Option<ShutdownLock> {
        self.decisions[primitive].lock
    }

    /// The children of a collective; for a clone, in instance order (I2.2).
    pub fn children(&self, resource: ResourceIdx) -> &[ResourceIdx] {
        &self.decisions[resource].children
    }

    pub fn scores(&self, resource: ResourceIdx) -> &ScoreTable {
        &self.tables[resource]
    }

    /// The resource's priority as placement left it (I4.3, I5.2).
    pub fn priority(&self, resource: ResourceIdx) -> Score {
        Score::new(self.decisions[resource].priority)
    }

    /// The nodes whose discovery mode is `exclusive` for the resource.
    pub fn exclusive_nodes(&self, resource: ResourceIdx) -> impl Iterator<Item = NodeIdx> {
        let runs = self.tables[resource]
            .discovery
            .runs()
            .filter(|(_, mode)| *mode == crate::constraints::Discovery::Exclusive);
        runs.flat_map(|(run, _)| crate::node_map::nodes_in(run))
    }

    /// Whether the resource is probed only on its [`Placement::exclusive_nodes`] (S8.1).
    pub fn has_exclusive_discovery(&self, resource: ResourceIdx) -> bool {
        self.tables[resource].has_exclusive_discovery
    }

    /// The nodes of a resource's table, ranked by P4.1 without a current node.
    pub fn ranked_nodes(&self, state: &ClusterState, resource: ResourceIdx) -> Vec<NodeIdx> {
        self.nodes.ranked(state, self.tables[resource].scores(), None)
    }

    /// The table that explains a primitive's node. It differs from [`Placement::scores`] only by I3.4.
    pub fn deciding_scores(&self, primitive: ResourceIdx) -> &ScoreTable {
        self.decisions[primitive].trial_table.as_deref().unwrap_or(self.scores(primitive))
    }

    pub fn colocation(&self, colocation: ColocationIdx) -> &Colocation {
        &self.colocations[colocation]
    }

    /// The effective incoming list (L2.3).
    pub fn incoming(
        &self,
        state: &ClusterState,
        resource: ResourceIdx,
    ) -> impl Iterator<Item = &Colocation> + use<'_> {
        let list = self.colocations.effective(state, &self.decisions, resource, Direction::Incoming);
        list.into_owned().into_iter().map(|colocation| self.colocation(colocation))
    }

    /// Whether the resource belongs to a set with too many chains of colocations to follow them all (L5.7).
    pub fn has_reached_colocation_limit(&self, resource: ResourceIdx) -> bool {
        self.budgets.is_exhausted(resource)
    }

    /// One top-level resource of each such set.
    pub fn sets_at_colocation_limit(&self) -> impl Iterator<Item = ResourceIdx> {
        self.budgets.exhausted()
    }

    pub fn node_state(&self, node: NodeIdx) -> NodeStatus {
        self.nodes.status(node)
    }

    pub fn is_available(&self, node: NodeIdx) -> bool {
        self.nodes.available().get(node)
    }

    pub fn remaining_capacity(&self, node: NodeIdx) -> &Amounts {
        self.nodes.capacity(node)
    }
}

impl Draft<'_> {
    /// The active node that counts as the resource's own, by the node states that placement has revised (H6.4).
    fn current_node(&self, resource: ResourceIdx) -> Option<NodeIdx> {
        self.state.current_node_if(resource, |node| {
            self.nodes.status(node).online && !self.nodes.status(node).unclean
        })
    }

    /// An effective list (L2.3).
    fn colocations_of(&self, resource: ResourceIdx, direction: Direction) -> Cow<'_, [ColocationIdx]> {
        self.colocations.effective(self.state, &self.decisions, resource, direction)
    }
}

/// Whether a score allows a resource to run on its node.
fn permits(score: Option<Score>) -> bool {
    score >= Some(Score::ZERO)
}
