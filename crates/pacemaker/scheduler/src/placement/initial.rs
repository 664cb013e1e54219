//! The scores that follow from the configuration and the history, without any constraint (S2, S4).

use base::Score;

use super::decision::Decisions;
use super::{ScoreReason, ScoreTable, ScoreTables};
use crate::config::{Bundle, Node};
use crate::constraints::Discovery;
use crate::node_map::{NodeMask, Scores};
use crate::observed::{ScoreChange, ScoreEffect};
use crate::{ClusterState, NodeIdx, ResourceIdx};

/// The initial score of a replica's instance on its bundle node (S2.3).
const OWN_BUNDLE_NODE: Score = Score::new(500);

/// A table without entries, in which bundle nodes are never probed (S1.2).
fn empty_table(state: &ClusterState) -> ScoreTable {
    let bundle_nodes = state.config.nodes.enumerate().filter(|(_, node)| node.replica.is_some());
    let mut table = ScoreTable::default();
    table.discovery =
        crate::node_map::NodeMap::from_pairs(bundle_nodes.map(|(node, _)| (node, Discovery::Never)));
    table
}

/// The base scores of the selected nodes, before the status section is read.
fn configured_scores(state: &ClusterState, select: impl Fn(&Node) -> bool) -> Scores {
    let is_orphan = |node: &Node| {
        !node.is_listed && node.connection.is_some_and(|connection| state.resource(connection).is_orphan)
    };
    let score =
        |node: &Node| if node.replica.is_some() { Score::MINUS_INFINITY } else { node.configured_score };
    state.config.nodes.iter().map(|node| (select(node) && !is_orphan(node)).then(|| score(node))).collect()
}

/// The tables that resources start with: all nodes in a symmetric cluster, and otherwise none (S2).
pub(super) fn tables(state: &ClusterState) -> ScoreTables {
    let (config, empty) = (&state.config, empty_table(state));
    let mut common = empty.clone();
    if config.options.symmetric {
        common.replace(&configured_scores(state, |node| node.replica.is_none()), ScoreReason::Base);
    }
    let mut tables = ScoreTables::filled(common, config.resources.len());
    if config.options.symmetric {
        for (index, node) in config.nodes.enumerate().filter(|(_, node)| node.is_listed) {
            if let Some((bundle, number)) = node.replica {
                add_listed_bundle_node(state, &mut tables, index, bundle, number);
            }
        }
    } else {
        let all = configured_scores(state, |_| true);
        for (index, resource) in config
            .resources
            .enumerate()
            .filter(|(_, resource)| resource.is_connection && resource.launcher.is_some())
        {
            let scores = match resource.remote_node.and_then(|node| state.node(node).replica) {
                Some(own) => &configured_scores(state, |node| node.is_listed || node.replica <= Some(own)),
                None => &all,
            };
            tables[index].replace(scores, ScoreReason::Base);
        }
    }
    let remote_nodes = config.nodes.iter().map(|node| !node.is_cluster_node()).collect();
    for bundle in config.resources.iter().filter_map(|resource| resource.as_bundle()) {
        add_bundle(&mut tables, bundle, &empty, &remote_nodes);
    }
    tables
}

/// Opens each bundle node to its own instance, and keeps the connections on cluster nodes (S2.3).
fn add_bundle(tables: &mut ScoreTables, bundle: &Bundle, empty: &ScoreTable, remote_nodes: &NodeMask) {
    let Some(clone) = bundle.inner_clone else { return };
    for replica in &bundle.replicas {
        let (Some(instance), Some(connection), Some(node)) =
            (replica.instance, replica.connection, replica.node)
        else {
            continue;
        };
        tables[instance] = empty.clone();
        tables[instance].has_exclusive_discovery = true;
        for (resource, score) in [(instance, OWN_BUNDLE_NODE), (clone, Score::MINUS_INFINITY)] {
            tables[resource].add(&Scores::single(node, Some(score)), ScoreReason::BundleNode);
            tables[resource].discovery.set(node, Discovery::Exclusive);
        }
        tables[connection].exclude(remote_nodes, ScoreReason::NeedsClusterNode);
    }
}

/// Gives earlier resources the entries that Pacemaker prints for a bundle node that is listed in `nodes` (S2.3).
fn add_listed_bundle_node(
    state: &ClusterState,
    tables: &mut ScoreTables,
    node: NodeIdx,
    bundle: ResourceIdx,
    number: usize,
) {
    for &earlier in state.config.top_level.iter().filter(|resource| **resource < bundle) {
        tables.ban(state, earlier, &NodeMask::single(node, true), ScoreReason::BundleNode);
    }
    let replicas = state.resource(bundle).as_bundle().into_iter().flat_map(|bundle| &bundle.replicas);
    for replica in replicas.take(number + 1) {
        let connection = replica.connection.filter(|_| replica.node != Some(node));
        for part in [Some(replica.container), replica.ip, connection].into_iter().flatten() {
            tables[part]
                .add(&Scores::single(node, Some(state.node(node).configured_score)), ScoreReason::Base);
            tables[part].discovery.set(node, Discovery::Always);
        }
    }
}

/// Applies the bans and pins that follow from failures, orphans and unmanaged resources (S1.4, step 2).
pub(super) fn apply_history(state: &ClusterState, tables: &mut ScoreTables) {
    let (config, empty) = (&state.config, empty_table(state));
    let is_open = |node| config.options.symmetric && state.node(node).replica.is_none();
    let for_orphans: Scores =
        config.nodes.indices().map(|node| is_open(node).then(|| state.node_state(node).base_score)).collect();
    for &ScoreEffect { resource, change, reason, node_count } in &state.observed.score_effects {
        let (reason, existing) = (ScoreReason::History(reason), NodeMask::uniform(node_count, true));
        match change {
            ScoreChange::Found => {
                let scores = for_orphans.combine(&existing, |score, exists| score.filter(|_| exists));
                for part in config.subtree(resource) {
                    tables[part] = empty.clone();
                    tables[part].replace(&scores, ScoreReason::Base);
                }
            }
            ScoreChange::Ban(node) => tables.give(state, resource, node, Score::MINUS_INFINITY, reason),
            ScoreChange::Pin(node) => tables.give(state, resource, node, Score::INFINITY, reason),
            ScoreChange::BanEverywhere => tables.ban(state, resource, &existing, reason),
            ScoreChange::ShutOut => {
                tables[resource].replace(&Scores::uniform(node_count, Some(Score::MINUS_INFINITY)), reason);
                tables[resource].discovery = empty.discovery.clone();
            }
        }
    }
}

/// Favours the node on which a primitive is active, because a move interrupts its service (S4.1).
pub(super) fn add_stickiness(state: &ClusterState, decisions: &Decisions, tables: &mut ScoreTables) {
    for (index, resource) in state.config.resources.enumerate() {
        if let [node] = state.resource_state(index).active_on[..]
            && resource.is_primitive()
            && resource.stickiness > Score::ZERO
            && decisions[index].managed
            && (state.config.options.symmetric || tables[index].score(node).is_some())
        {
            tables.give(state, index, node, resource.stickiness, ScoreReason::Stickiness);
        }
    }
}
