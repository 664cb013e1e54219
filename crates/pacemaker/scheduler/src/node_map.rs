//! A value for each node, stored as runs of neighbouring nodes with equal values.
//!
//! Most resources treat most nodes alike. The size of a map, and the cost of combining two, therefore follow the number
//! of exceptions and not the number of nodes.

use std::ops::Range;

use base::Score;

use crate::NodeIdx;
use crate::ids::Idx;

/// A score for some of the nodes.
pub type Scores = NodeMap<Option<Score>>;

/// Selects some of the nodes.
pub type NodeMask = NodeMap<bool>;

/// Nodes beyond the last run have the default value, so functions that transform maps must preserve that value.
#[derive(Debug, Clone, Default)]
pub struct NodeMap<T> {
    /// The exclusive end of each run, in ascending order, and its value.
    runs: Vec<(u32, T)>,
}

/// The nodes of a run.
pub(crate) fn nodes_in(run: Range<u32>) -> impl Iterator<Item = NodeIdx> {
    run.map(|index| NodeIdx::new(index as usize))
}

impl<T: Copy + Default + PartialEq> NodeMap<T> {
    /// The same value for the first `count` nodes.
    pub(crate) fn uniform(count: usize, value: T) -> Self {
        let mut map = Self::default();
        map.extend_to(count as u32, value);
        map
    }

    pub(crate) fn single(node: NodeIdx, value: T) -> Self {
        let mut map = Self::uniform(node.index(), T::default());
        map.extend_to(node.index() as u32 + 1, value);
        map
    }

    /// Of several values for one node, the last applies.
    pub(crate) fn from_pairs(pairs: impl IntoIterator<Item = (NodeIdx, T)>) -> Self {
        let mut pairs: Vec<_> = pairs.into_iter().collect();
        pairs.reverse();
        pairs.sort_by_key(|(node, _)| *node);
        let mut map = Self::default();
        for (node, value) in pairs {
            map.extend_to(node.index() as u32, T::default());
            map.extend_to(node.index() as u32 + 1, value);
        }
        map
    }

    /// Gives `value` to the nodes between the last run and `end`, if there are any.
    fn extend_to(&mut self, end: u32, value: T) {
        match self.runs.last_mut() {
            Some(last) if last.0 >= end => {}
            Some(last) if last.1 == value => last.0 = end,
            None if end == 0 => {}
            _ => self.runs.push((end, value)),
        }
    }

    pub fn get(&self, node: NodeIdx) -> T {
        let position = self.runs.partition_point(|(end, _)| *end as usize <= node.index());
        self.runs.get(position).map(|(_, value)| *value).unwrap_or_default()
    }

    pub(crate) fn set(&mut self, node: NodeIdx, value: T) {
        if self.get(node) != value {
            *self =
                self.combine(&NodeMask::single(node, true), |old, is_node| if is_node { value } else { old });
        }
    }

    pub(crate) fn runs(&self) -> impl Iterator<Item = (Range<u32>, T)> {
        self.runs.iter().scan(0, |start, &(end, value)| Some((std::mem::replace(start, end)..end, value)))
    }

    /// The runs within which both maps are constant.
    pub(crate) fn zip<U: Copy + Default>(
        &self,
        other: &NodeMap<U>,
    ) -> impl Iterator<Item = (Range<u32>, T, U)> {
        let (mut left, mut right, mut start) = (&self.runs[..], &other.runs[..], 0);
        std::iter::from_fn(move || {
            let (end, own, theirs) = match (left, right) {
                ([], []) => return None,
                ([own, ..], []) => (own.0, own.1, U::default()),
                ([], [theirs, ..]) => (theirs.0, T::default(), theirs.1),
                ([own, ..], [theirs, ..]) => (own.0.min(theirs.0), own.1, theirs.1),
            };
            if let [first, rest @ ..] = left
                && first.0 == end
            {
                left = rest;
            }
            if let [first, rest @ ..] = right
                && first.0 == end
            {
                right = rest;
            }
            Some((std::mem::replace(&mut start, end)..end, own, theirs))
        })
    }

    pub(crate) fn combine<U: Copy + Default, V: Copy + Default + PartialEq>(
        &self,
        other: &NodeMap<U>,
        mut combine: impl FnMut(T, U) -> V,
    ) -> NodeMap<V> {
        let mut map = NodeMap::default();
        for (run, own, theirs) in self.zip(other) {
            map.extend_to(run.end, combine(own, theirs));
        }
        map
    }

    pub(crate) fn map<V: Copy + Default + PartialEq>(&self, change: impl Fn(T) -> V) -> NodeMap<V> {
        self.combine(&NodeMask::default(), |value, _| change(value))
    }
}

impl<T: Copy + PartialEq> NodeMap<Option<T>> {
    /// The nodes that have a value, by ascending index.
    pub fn entries(&self) -> impl Iterator<Item = (NodeIdx, T)> {
        let present = self.runs().filter_map(|(run, value)| Some((run, value?)));
        present.flat_map(|(run, value)| nodes_in(run).map(move |node| (node, value)))
    }
}

impl NodeMask {
    pub(crate) fn of(nodes: impl IntoIterator<Item = NodeIdx>) -> NodeMask {
        NodeMask::from_pairs(nodes.into_iter().map(|node| (node, true)))
    }

    pub(crate) fn nodes(&self) -> impl Iterator<Item = NodeIdx> {
        self.runs().filter(|(_, is_selected)| *is_selected).flat_map(|(run, _)| nodes_in(run))
    }

    pub(crate) fn count(&self) -> usize {
        self.runs().filter(|(_, is_selected)| *is_selected).map(|(run, _)| run.len()).sum()
    }

    pub(crate) fn and(&self, other: &NodeMask) -> NodeMask {
        self.combine(other, |own, theirs| own && theirs)
    }
}

/// Collects one value for each node, by ascending index.
impl<T: Copy + Default + PartialEq> FromIterator<T> for NodeMap<T> {
    fn from_iter<I: IntoIterator<Item = T>>(values: I) -> Self {
        let mut map = Self::default();
        for (end, value) in (1..).zip(values) {
            map.extend_to(end, value);
        }
        map
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn combining_agrees_with_bitwise_arithmetic() {
        let set = |bits: u32| -> NodeMask {
            (0..32 - bits.leading_zeros()).map(|bit| bits >> bit & 1 == 1).collect()
        };
        for (left, right) in (0..32).flat_map(|left| (0..32).map(move |right| (left, right))) {
            let combined = set(left).combine(&set(right), |a, b| a ^ b);
            for bit in 0..7 {
                assert_eq!(combined.get(NodeIdx::new(bit)), (left ^ right) >> bit & 1 == 1);
            }
        }
    }

    #[test]
    fn the_size_follows_the_exceptions() {
        let mut map = NodeMap::uniform(100_000, 1);
        map.set(NodeIdx::new(500), 2);
        assert_eq!(map.runs().count(), 3);
        map.set(NodeIdx::new(500), 1);
        assert_eq!(map.runs().count(), 1);
    }

    #[test]
    fn the_last_pair_for_a_node_applies() {
        let map =
            NodeMap::from_pairs([(3, 1), (1, 2), (3, 4)].map(|(node, value)| (NodeIdx::new(node), value)));
        assert_eq!([0, 1, 2, 3, 4].map(|node| map.get(NodeIdx::new(node))), [0, 2, 0, 4, 0]);
    }
}
