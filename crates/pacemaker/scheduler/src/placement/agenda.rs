//! The order in which resources are decided (P1, P2).
//!
//! A decision can need another one first, and that a third, along a chain of any length. Each decision is therefore a
//! [`Job`] that pauses when it needs another, and the paused jobs wait in a list rather than on the call stack.

use std::cmp::{Ordering, Reverse};

use base::Score;

use super::Draft;
use super::blend::{Mode, blend, followers};
use super::collective::{BundleJob, CloneJob, GroupJob};
use super::colocations::Direction;
use super::primitive::PrimitiveJob;
use crate::config::{Details, PlacementStrategy, Replica};
use crate::node_map::Scores;
use crate::{NodeIdx, ResourceIdx};

/// The need for a resource's decision.
#[derive(Clone, Copy)]
pub(super) struct Need {
    pub resource: ResourceIdx,
    /// The node that wins a tie (P3.5).
    pub preferred: Option<NodeIdx>,
    /// The decision may be undone, so finding no node must not stop the resource (I3.3).
    pub on_trial: bool,
    /// A primitive's parent is decided first (P2.2).
    pub parent_first: bool,
}

impl Need {
    pub fn of(resource: ResourceIdx) -> Need {
        Need { resource, preferred: None, on_trial: false, parent_first: true }
    }
}

pub(super) trait Job {
    /// Continues until another decision is needed, which is made before the next call. Returns `None` when finished.
    fn resume(&mut self, draft: &mut Draft<'_>) -> Option<Need>;
}

enum Item<'a> {
    Need(Need),
    Job(ResourceIdx, Box<dyn Job + 'a>),
}

/// Decides all resources (P1.4). Returns the resource order.
pub(super) fn decide_all(draft: &mut Draft<'_>) -> Vec<ResourceIdx> {
    let (state, order) = (draft.state, resource_order(draft));
    let (connections, others): (Vec<_>, Vec<_>) =
        order.iter().partition(|resource| state.resource(**resource).is_connection);
    let has_remote_nodes = state.config.nodes.iter().any(|node| !node.is_cluster_node());
    let connections = connections.into_iter().filter(|_| has_remote_nodes).map(|connection| Need {
        preferred: state.resource_state(connection).partial_migration.map(|migration| migration.target),
        ..Need::of(connection)
    });
    let mut agenda: Vec<_> =
        connections.chain(others.into_iter().map(Need::of)).rev().map(Item::Need).collect();
    while let Some(item) = agenda.pop() {
        match item {
            Item::Need(need) => {
                let resource = state.resource(need.resource);
                let parent = resource.parent.filter(|_| need.parent_first && resource.is_primitive());
                if let Some(parent) = parent.filter(|parent| !draft.decisions[*parent].in_progress) {
                    agenda.extend(
                        [Need { parent_first: false, ..need }, Need { resource: parent, ..need }]
                            .map(Item::Need),
                    );
                } else if let Some(job) = begin(draft, need) {
                    draft.decisions[need.resource].in_progress = true;
                    agenda.push(Item::Job(need.resource, job));
                }
            }
            Item::Job(resource, mut job) => match job.resume(draft) {
                Some(need) => agenda.extend([Item::Job(resource, job), Item::Need(need)]),
                None => draft.decisions.conclude(resource),
            },
        }
    }
    order
}

/// `None` if the need is met without doing anything (P2.3).
fn begin<'a>(draft: &mut Draft<'a>, need: Need) -> Option<Box<dyn Job + 'a>> {
    if is_needed_by_own_container(draft, need.resource) {
        draft.decisions[need.resource].is_in_loop = true;
    } else if !draft.decisions[need.resource].is_waiting() {
        return None;
    }
    Some(match &draft.state.resource(need.resource).details {
        Details::Bundle(bundle) => Box::new(BundleJob::new(draft, need, bundle)),
        Details::Primitive => Box::new(PrimitiveJob::new(draft, need)),
        Details::Group(_) => Box::new(GroupJob::new(need)),
        Details::Clone(settings) => Box::new(CloneJob::new(draft, need, *settings)),
    })
}

/// Whether a colocation loop has led from a container back to its bundle. The other replicas are then placed first, so that the
/// resources in the loop have something to follow (I6.4).
fn is_needed_by_own_container(draft: &Draft<'_>, resource: ResourceIdx) -> bool {
    let Some(bundle) = draft.state.resource(resource).as_bundle() else { return false };
    let is_in_progress = |replica: &Replica| draft.decisions[replica.container].in_progress;
    if draft.decisions[resource].is_decided || !bundle.replicas.iter().any(is_in_progress) {
        return false;
    }

    // Without room for the others, the loop would see too few replicas, and stop dependents or promote nothing.
    let scores = draft.tables[resource].scores();
    let is_host =
        |node: NodeIdx| draft.nodes.is_eligible(scores, node) && draft.state.node(node).replica.is_none();
    let hosts = scores.entries().filter(|(node, _)| is_host(*node)).count();
    bundle.replicas.len() <= hosts.saturating_mul(bundle.replicas_per_host as usize)
}

/// The order in which resources choose. Where capacity counts, those with the strongest claim to their current
/// node come first, so that others do not displace them (P1.2).
fn resource_order(draft: &mut Draft<'_>) -> Vec<ResourceIdx> {
    let (state, config) = (draft.state, &draft.state.config);
    if config.options.placement_strategy == PlacementStrategy::Default {
        return config.top_level.clone();
    }
    let base_scores = state.observed.nodes.iter().map(|node| Some(node.base_score)).collect();
    let nodes = draft.nodes.sorted(state, config.node_order.clone(), &base_scores, None);
    let mut entries = Vec::new();
    for &resource in &config.top_level {
        // An absent node ranks like one with `-INFINITY`.
        let outlook =
            outlook(draft, resource).map(|score| score.filter(|score| *score > Score::MINUS_INFINITY));
        let on_current = claimed_node(draft, resource).and_then(|node| outlook.get(node));
        entries.push((Reverse((state.resource(resource).priority, on_current)), outlook, resource));
    }
    let by_nodes = |a: &Scores, b: &Scores| {
        if a.zip(b).all(|(_, a, b)| a == b) {
            return Ordering::Equal;
        }
        nodes.iter().map(|node| b.get(*node)).cmp(nodes.iter().map(|node| a.get(*node)))
    };
    entries.sort_by(|(a_key, a, _), (b_key, b, _)| a_key.cmp(b_key).then_with(|| by_nodes(a, b)));
    entries.into_iter().map(|(_, _, resource)| resource).collect()
}

/// The current node, for the order of placement. An unmanaged part that is left on an offline node must not cost its group or
/// clone the claim to the node on which it still runs (P1.2).
fn claimed_node(draft: &Draft<'_>, resource: ResourceIdx) -> Option<NodeIdx> {
    let state = draft.state;
    let current = draft.current_node(resource)?;
    let is_collective = matches!(state.resource(resource).details, Details::Group(_) | Details::Clone(_));
    let counts = |node: &NodeIdx| {
        let mut parts = state.config.primitives(resource).map(|part| state.resource_state(part));
        state.node_state(*node).online || parts.any(|part| part.managed && part.active_on.contains(node))
    };
    if !is_collective || counts(&current) {
        return Some(current);
    }

    state.resource_state(resource).active_on.iter().copied().find(counts)
}

/// Estimates a resource's scores before anything is placed, from its own and those of its primaries (P1.3).
fn outlook(draft: &mut Draft<'_>, index: ResourceIdx) -> Scores {
    let resource = draft.state.resource(index);
    let owner = resource.as_group().and(resource.children.last().copied()).unwrap_or(index);
    let mut scores = draft.tables[owner].scores().clone();
    if draft.nodes.any_eligible(&scores) {
        let mode = Mode {
            first: Direction::Outgoing,
            followers: Direction::Outgoing,
            owner_on_chain: true,
            ..Mode::PLAIN
        };
        for colocation in followers(draft, owner, Direction::Outgoing) {
            scores = blend(draft, owner, scores, colocation, mode).scores;
        }
    }
    scores
}
