//! The edges between actions (OR1, OR2.4).

use std::num::NonZeroU32;
use std::ops::Index;

use super::ActionIdx;
use crate::ids::Idx;

bitflags::bitflags! {
    /// The effects of an edge (OR1). Propagation applies them in the order of their bits (PG7.1).
    #[derive(Debug, Clone, Copy, PartialEq, Eq)]
    pub(crate) struct Marks: u32 {
        const TRIGGER = 1;
        const RESTART = 1 << 1;
        const UNWIND = 1 << 2;
        const DEMOTE_FIRST = 1 << 3;
        const NESTED = 1 << 4;
        const GATE = 1 << 5;
        const HANDOVER = 1 << 6;
        const FALLBACK = 1 << 7;
        const PLAIN = 1 << 8;
        const ONE_WAY = 1 << 9;
        const CLOSES = 1 << 10;
        const OPENS = 1 << 11;
        const SUPERSEDE = 1 << 12;
        const VOTE = 1 << 13;
        const SERIAL = 1 << 14;
        const SAME_NODE = 1 << 15;
        const CAPACITY = 1 << 16;
        const VACATE = 1 << 17;
        const UNLESS_MIGRATING = 1 << 18;
        const CROSS_GUEST = 1 << 19;
        /// The edge no longer affects its ends. It stays stored so that it is never added again.
        const REMOVED = 1 << 20;
    }
}

impl Marks {
    /// These marks if the condition holds, and none otherwise.
    pub fn when(self, condition: bool) -> Marks {
        if condition { self } else { Marks::empty() }
    }

    /// The mark that is applied first.
    pub fn first(self) -> Marks {
        Marks::from_bits_retain(self.bits() & self.bits().wrapping_neg())
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct EdgeIdx(NonZeroU32);

impl EdgeIdx {
    fn index(self) -> usize {
        self.0.get() as usize - 1
    }
}

#[derive(Debug, Clone, Copy)]
pub(crate) struct Edge {
    pub first: ActionIdx,
    pub then: ActionIdx,
    pub marks: Marks,
    /// The next older edge into `then`, and the next older edge out of `first`.
    pub older: Links,
}

impl Edge {
    pub fn is_removed(&self) -> bool {
        self.marks.contains(Marks::REMOVED)
    }
}

#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Links {
    pub incoming: Option<EdgeIdx>,
    pub outgoing: Option<EdgeIdx>,
}

/// All edges, linked into two lists per action, newest first. Linked lists need no allocation per action, and a position
/// in one stays valid while edges are added.
#[derive(Debug, Default)]
pub(crate) struct Edges {
    edges: Vec<Edge>,
    newest: Vec<Links>,
}

impl Edges {
    /// Adds an edge unless one between the same actions shares a mark with it (OR2.4). Returns whether it was added.
    pub fn add(&mut self, first: ActionIdx, then: ActionIdx, marks: Marks) -> bool {
        let length = first.max(then).index() + 1;
        if self.newest.len() < length {
            self.newest.resize(length, Links::default());
        }
        let older = Links { incoming: self.newest(then).incoming, outgoing: self.newest(first).outgoing };
        // Such an edge would be in both lists, so the search can end with the shorter one.
        let mut at = older;
        while let (Some(incoming), Some(outgoing)) = (at.incoming, at.outgoing) {
            let (incoming, outgoing) = (&self[incoming], &self[outgoing]);
            if (incoming.first == first && incoming.marks.intersects(marks))
                || (outgoing.then == then && outgoing.marks.intersects(marks))
            {
                return false;
            }
            at = Links { incoming: incoming.older.incoming, outgoing: outgoing.older.outgoing };
        }
        self.edges.push(Edge { first, then, marks, older });
        let id = NonZeroU32::new(self.edges.len() as u32).map(EdgeIdx);
        self.newest[then.index()].incoming = id;
        self.newest[first.index()].outgoing = id;
        true
    }

    pub fn remove(&mut self, edge: EdgeIdx) {
        self.edges[edge.index()].marks |= Marks::REMOVED;
    }

    /// The heads of an action's two lists.
    pub fn newest(&self, action: ActionIdx) -> Links {
        self.newest.get(action.index()).copied().unwrap_or_default()
    }

    /// The edges into an action that have not been removed, newest first.
    pub fn incoming(&self, action: ActionIdx) -> impl Iterator<Item = (EdgeIdx, &Edge)> {
        self.all_incoming(action).filter(|(_, edge)| !edge.is_removed())
    }

    /// The same, including removed edges.
    pub fn all_incoming(&self, action: ActionIdx) -> impl Iterator<Item = (EdgeIdx, &Edge)> {
        std::iter::successors(self.newest(action).incoming, |id| self[*id].older.incoming)
            .map(|id| (id, &self[id]))
    }

    /// The edges out of an action, newest first. Removed ones count in this direction (PG7.2, PR3.3).
    pub fn outgoing(&self, action: ActionIdx) -> impl Iterator<Item = &Edge> {
        std::iter::successors(self.newest(action).outgoing, |id| self[*id].older.outgoing).map(|id| &self[id])
    }
}

impl Index<EdgeIdx> for Edges {
    type Output = Edge;

    fn index(&self, id: EdgeIdx) -> &Edge {
        &self.edges[id.index()]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_edge_that_shares_a_mark_with_an_earlier_one_is_discarded() {
        let [a, b, c, d] = [0, 1, 2, 3].map(ActionIdx::new);
        let mut edges = Edges::default();
        assert!(edges.add(a, b, Marks::PLAIN));
        assert!(edges.add(a, c, Marks::PLAIN));
        assert!(edges.add(a, d, Marks::PLAIN));
        assert!(!edges.add(a, b, Marks::PLAIN | Marks::GATE));
        assert!(edges.add(a, b, Marks::GATE));
        let marks: Vec<Marks> = edges.incoming(b).map(|(_, edge)| edge.marks).collect();
        assert_eq!(marks, [Marks::GATE, Marks::PLAIN]);
    }

    #[test]
    fn a_removed_edge_is_not_added_again() {
        let [a, b] = [0, 1].map(ActionIdx::new);
        let mut edges = Edges::default();
        edges.add(a, b, Marks::TRIGGER);
        edges.remove(edges.newest(b).incoming.unwrap());
        assert!(!edges.add(a, b, Marks::TRIGGER));
        assert_eq!(edges.incoming(b).count(), 0);
    }
}
