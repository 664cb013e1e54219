//! The scores that a resource has whatever becomes of other resources.

use base::Score;

use super::{ScoreReason, ScoreTable, tickets};
use crate::config::{Details, HealthStrategy};
use crate::constraints::{Constraints, Discoveries};
use crate::ids::IndexVec;
use crate::node_map::{NodeMask, Scores};
use crate::observed::BlockReason;
use crate::{ClusterState, NodeIdx, ResourceIdx, Role};

type Tables = IndexVec<ResourceIdx, ScoreTable>;

pub(crate) fn own_scores(state: &ClusterState, constraints: &Constraints) -> Tables {
    let config = &state.config;
    let everywhere = |score| Scores::uniform(config.nodes.len(), Some(score));
    let mut tables = defaults(state);

    // Only the first ban from a node is recorded as a reason, and one that leaves no node explains the most.
    let mut locations: Vec<_> =
        constraints.locations.enumerate().filter(|(_, location)| location.role.is_none()).collect();
    locations.sort_by_cached_key(|(_, location)| {
        config.nodes.indices().any(|node| location.scores.get(node) != Some(Score::MINUS_INFINITY))
    });
    for (index, location) in locations {
        add_preference(state, &mut tables, location.resource, &location.scores, ScoreReason::Location(index));
    }
    if config.options.health_strategy != HealthStrategy::None {
        let health: Scores = config
            .nodes
            .indices()
            .map(|node| Some(state.health(node)).filter(|score| *score != Score::ZERO))
            .collect();
        for &top in &config.top_level {
            let scores = health.map(|score| {
                score.filter(|score| *score > Score::ZERO || !state.resource(top).allow_unhealthy_nodes)
            });
            add_preference(state, &mut tables, top, &scores, ScoreReason::Health);
        }
    }

    let from_history =
        state.observed.bans.iter().map(|ban| (ban.resource, ban.node, ScoreReason::History(ban.reason)));
    let from_tickets = constraints.tickets.enumerate().filter(|(_, ticket)| ticket.forbids_running());
    for (resource, node, reason) in from_history
        .chain(from_tickets.map(|(index, ticket)| (ticket.resource, None, ScoreReason::Ticket(index))))
    {
        let scores = node.map_or_else(
            || everywhere(Score::MINUS_INFINITY),
            |node| Scores::single(node, Some(Score::MINUS_INFINITY)),
        );
        let is_spared = |part| matches!(reason, ScoreReason::Ticket(index) if tickets::spares(state, &constraints.tickets[index], part));
        for part in config.subtree(resource).filter(|part| !is_spared(*part)) {
            tables[part].add(&scores, reason);
        }
    }

    let discoveries = Discoveries::new(state, constraints);
    let kinds = NodeKinds::of(state);
    for (index, resource) in config.resources.enumerate() {
        let table = &mut tables[index];
        if resource.is_primitive() {
            add_attachment(state, index, table);
        }
        if resource.is_removed() {
            table.add(&everywhere(Score::MINUS_INFINITY), ScoreReason::Removed);
        }
        if !config.is_inside_container(index) {
            kinds.restrict(state, index, table);
            // One member does not restrict where its group can run.
            if let Some(only) = discoveries.exclusive(index)
                && discoveries.exclusive(config.top(index)).is_some()
            {
                table.confine(only, ScoreReason::ExclusiveDiscovery);
            }
        }
    }
    tables
}

/// An opt-in cluster allows no node by default, except for the implied resources that no constraint can name.
fn defaults(state: &ClusterState) -> Tables {
    let config = &state.config;
    let mut open = ScoreTable::default();
    open.add(&config.nodes.iter().map(|node| Some(node.configured_score)).collect(), ScoreReason::Base);

    let is_open = |index| {
        let resource = state.resource(index);
        (config.options.symmetric || (resource.is_connection && resource.launcher.is_some()))
            && !config.is_inside_container(index)
    };
    let mut tables: Tables = config
        .resources
        .indices()
        .map(|index| if is_open(index) { open.clone() } else { ScoreTable::default() })
        .collect();
    for replica in config
        .resources
        .iter()
        .filter_map(|resource| resource.as_bundle())
        .flat_map(|bundle| &bundle.replicas)
    {
        if let Some((instance, node)) = replica.instance.zip(replica.node) {
            tables[instance].add(&Scores::single(node, Some(Score::INFINITY)), ScoreReason::BundleNode);
        }
    }
    tables
}

/// Gives scores to a resource and to the parts that choose its nodes. A group's preference counts once, however many members it has.
fn add_preference(
    state: &ClusterState,
    tables: &mut Tables,
    index: ResourceIdx,
    scores: &Scores,
    reason: ScoreReason,
) {
    tables[index].add(scores, reason);
    let resource = state.resource(index);
    match &resource.details {
        Details::Group(group) if group.colocated => {
            let mut permission = scores.map(|score| {
                score.map(|score| if score == Score::MINUS_INFINITY { score } else { Score::ZERO })
            });

            // An unmanaged first member keeps the group on its node. As with Pacemaker, a ban does not stop the others there.
            if let (Some(&first), None) = (resource.children.first(), resource.parent) {
                let own = state.resource_state(first);
                for &node in own.active_on.iter().filter(|_| !own.managed && own.blocked.is_none()) {
                    permission.set(node, permission.get(node).map(|_| Score::ZERO));
                }
            }

            for (position, &member) in resource.children.iter().enumerate() {
                tables[member].add(if position == 0 { scores } else { &permission }, reason);
            }
        }
        Details::Bundle(bundle) => {
            for part in
                bundle.replicas.iter().flat_map(|replica| [Some(replica.container), replica.ip]).flatten()
            {
                tables[part].add(scores, reason);
            }
        }
        _ => {
            for &child in &resource.children {
                add_preference(state, tables, child, scores, reason);
            }
        }
    }
}

/// Adds what holds a primitive on its present node.
fn add_attachment(state: &ClusterState, primitive: ResourceIdx, table: &mut ScoreTable) {
    let own = state.resource_state(primitive);
    let is_unmanaged = own.maintenance || !state.resource(primitive).initial.managed;
    if !own.managed && (is_unmanaged || matches!(own.blocked, None | Some(BlockReason::Failure(_)))) {
        let awaited = own
            .partial_migration
            .map(|migration| migration.target)
            .filter(|target| !state.node_state(*target).maintenance);
        for &node in own.active_on.iter().filter(|node| Some(**node) != awaited) {
            table.add(&Scores::single(node, Some(Score::INFINITY)), ScoreReason::Unmanaged);
        }
    } else if let [node] = own.active_on[..]
        && own.managed
    {
        // A negative value would drive the resource away again after each start.
        let stickiness = state.resource(primitive).stickiness.max(Score::ZERO);
        table.adjust(&Scores::single(node, Some(stickiness)), ScoreReason::Stickiness);
    }
    if let Some(lock) = state.effective_lock(primitive) {
        table.confine(&NodeMask::single(lock.node, true), ScoreReason::ShutdownLock);
    }
}

struct NodeKinds {
    cluster: NodeMask,
    bundle: NodeMask,
}

impl NodeKinds {
    fn of(state: &ClusterState) -> NodeKinds {
        let mask =
            |is_selected: &dyn Fn(NodeIdx) -> bool| state.config.nodes.indices().map(is_selected).collect();
        NodeKinds {
            cluster: mask(&|node| state.node(node).is_cluster_node()),
            bundle: mask(&|node| state.node(node).replica.is_some()),
        }
    }

    /// Excludes the nodes that lack the daemons which a resource needs.
    fn restrict(&self, state: &ClusterState, resource: ResourceIdx, table: &mut ScoreTable) {
        let enclosing = state.config.enclosing_connection(resource);
        match enclosing.and_then(|connection| Some((connection, state.resource(connection).remote_node?))) {
            Some((connection, node)) => {
                table.confine(&NodeMask::single(node, true), ScoreReason::InsideNode(connection))
            }
            None => table.exclude(&self.bundle, ScoreReason::BundleNode),
        }
        if state.config.needs_cluster_node(resource) {
            table.confine(&self.cluster, ScoreReason::NeedsClusterNode);
        }
    }
}

/// Rules out all nodes for a primitive that is to be stopped. Its primaries do not see this, so disabling it does not move them.
pub(super) fn apply_role_limit(state: &ClusterState, primitive: ResourceIdx, table: &mut ScoreTable) {
    if state.role_limit(primitive) == Role::Stopped {
        table.add(
            &Scores::uniform(state.config.nodes.len(), Some(Score::MINUS_INFINITY)),
            ScoreReason::RoleLimit,
        );
    }
}
