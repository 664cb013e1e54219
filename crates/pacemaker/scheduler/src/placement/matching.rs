//! Which nodes count as the same place for a colocation (L3.1).

use cib_model::fast_hash::FastMap;
use cib_model::text::Str;

use super::Draft;
use super::colocations::Colocations;
use crate::constraints::Colocation;
use crate::ids::IndexVec;
use crate::node_map::{NodeMask, Scores};
use crate::{ClusterState, NodeIdx, ResourceIdx};

/// The class of the nodes on which an attribute is undefined.
const UNDEFINED: usize = 0;

/// Numbers the values of one node attribute.
struct Classes {
    of_nodes: IndexVec<NodeIdx, usize>,
    /// The number of different values.
    count: usize,
}

/// The classes for each attribute that a colocation uses.
pub(super) struct Matcher(FastMap<Str, Classes>);

impl Matcher {
    pub fn new(state: &ClusterState, colocations: &Colocations) -> Matcher {
        let mut all = FastMap::default();
        // I6.2 adds colocations by node name later.
        for name in
            colocations.iter().map(|colocation| colocation.node_attribute.clone()).chain([Str::lit("#uname")])
        {
            all.entry(name).or_insert_with_key(|name| {
                let mut numbers = FastMap::default();
                let mut number = |value: &str| {
                    let next = numbers.len() + 1;
                    *numbers.entry(value.to_ascii_lowercase()).or_insert(next)
                };
                let of_nodes = state
                    .observed
                    .nodes
                    .iter()
                    .map(|node| node.attribute(name).map_or(UNDEFINED, &mut number))
                    .collect();
                Classes { of_nodes, count: numbers.len() }
            });
        }
        Matcher(all)
    }
}

/// Whether a resource reads the attributes of some guest nodes from their hosts.
pub(super) fn may_use_host(state: &ClusterState, resource: ResourceIdx) -> bool {
    let config = &state.config;
    state.resource(resource).uses_host_attributes
        || config.is_in_bundle(resource) && state.resource(config.outermost(resource)).as_clone().is_some()
}

/// A colocation's node attribute, as the resource on one side sees it.
pub(super) struct Side<'a> {
    draft: &'a Draft<'a>,
    classes: &'a Classes,
    resource: ResourceIdx,
    may_use_host: bool,
}

impl<'a> Side<'a> {
    pub fn new(draft: &'a Draft<'a>, colocation: &Colocation, resource: ResourceIdx) -> Side<'a> {
        let classes = &draft.matcher.0[&colocation.node_attribute];
        Side { draft, classes, resource, may_use_host: may_use_host(draft.state, resource) }
    }

    /// Two nodes match if their classes are equal.
    pub fn class(&self, mut node: Option<NodeIdx>) -> usize {
        let state = self.draft.state;
        if let Some(guest) = node.filter(|_| self.may_use_host)
            && let Some(launcher) = state.config.node_launcher(guest)
            && (state.resource(self.resource).uses_host_attributes || state.node(guest).replica.is_some())
        {
            node = self.draft.decisions[launcher].node;
        }
        node.map_or(UNDEFINED, |node| self.classes.of_nodes[node])
    }

    /// Whether each node matches only itself. That is the usual case, and needs no pass over the nodes.
    fn is_identity(&self, other: &Side<'_>) -> bool {
        self.classes.count == self.classes.of_nodes.len() && !self.may_use_host && !other.may_use_host
    }

    /// The nodes on this side that match a node on the other.
    pub fn matches(&self, other: &Side<'_>, node: NodeIdx) -> NodeMask {
        if self.is_identity(other) {
            return NodeMask::single(node, true);
        }
        let class = other.class(Some(node));
        self.classes.of_nodes.indices().map(|own| self.class(Some(own)) == class).collect()
    }

    /// For each node on this side, the other side's highest score on a matching node.
    pub fn highest(&self, other: &Side<'_>, scores: Scores) -> Scores {
        if self.is_identity(other) {
            return scores;
        }
        let mut highest = vec![None; self.classes.count + 1];
        for (node, score) in scores.entries() {
            let class = other.class(Some(node));
            highest[class] = highest[class].max(Some(score));
        }
        self.classes.of_nodes.indices().map(|own| highest[self.class(Some(own))]).collect()
    }
}
