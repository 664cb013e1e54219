//! The edges between actions (OR1, OR2.4).

use std::num::NonZeroU32;
use std::ops::Index;

use super::ActionIdx;
use crate::ids::Idx;

bitflags::bitflags! {
    /// The effects of an edge (OR1).
    #[derive(Debug, Clone, Copy, PartialEq, Eq)]
    pub(crate) struct Marks: u32 {
        const TRIGGER = 1;
        const RESTART = 1 << 1;
        const UNWIND = 1 << 2;
        const DEMOTE_FIRST = 1 << 3;
        const GATE = 1 << 4;
        const HANDOVER = 1 << 5;
        const FALLBACK = 1 << 6;
        const PLAIN = 1 << 7;
        const ONE_WAY = 1 << 8;
        const CLOSES = 1 << 9;
        const OPENS = 1 << 10;
        const SUPERSEDE = 1 << 11;
        const VOTE = 1 << 12;
        const SERIAL = 1 << 13;
        const SAME_NODE = 1 << 14;
        const CAPACITY = 1 << 15;
        const VACATE = 1 << 16;
        const UNLESS_MIGRATING = 1 << 17;
        const CROSS_GUEST = 1 << 18;
        /// The edge no longer affects its ends. It stays stored because the lists pass through it.
        const REMOVED = 1 << 19;
    }
}

impl Marks {
    /// These marks if the condition holds, and none otherwise.
    pub fn when(self, condition: bool) -> Marks {
        if condition { self } else { Marks::empty() }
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
    older: Links,
}

impl Edge {
    pub fn is_removed(&self) -> bool {
        self.marks.contains(Marks::REMOVED)
    }
}

#[derive(Debug, Clone, Copy, Default)]
struct Links {
    incoming: Option<EdgeIdx>,
    outgoing: Option<EdgeIdx>,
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
        // Such an edge would be in both lists, so the search can end with the shorter one.
        let mut at = self.heads(first, then);
        while let (Some(incoming), Some(outgoing)) = (at.incoming, at.outgoing) {
            let (incoming, outgoing) = (&self[incoming], &self[outgoing]);
            if (incoming.first == first && incoming.marks.intersects(marks))
                || (outgoing.then == then && outgoing.marks.intersects(marks))
            {
                return false;
            }
            at = Links { incoming: incoming.older.incoming, outgoing: outgoing.older.outgoing };
        }
        self.push(first, then, marks);
        true
    }

    fn heads(&self, first: ActionIdx, then: ActionIdx) -> Links {
        Links { incoming: self.newest(then).incoming, outgoing: self.newest(first).outgoing }
    }

    /// Adds an edge, whatever other edges join the same actions.
    pub fn push(&mut self, first: ActionIdx, then: ActionIdx, marks: Marks) {
        let length = first.max(then).index() + 1;
        if self.newest.len() < length {
            self.newest.resize(length, Links::default());
        }
        let older = self.heads(first, then);
        self.edges.push(Edge { first, then, marks, older });
        let id = NonZeroU32::new(self.edges.len() as u32).map(EdgeIdx);
        self.newest[then.index()].incoming = id;
        self.newest[first.index()].outgoing = id;
    }

    pub fn remove(&mut self, edge: EdgeIdx) {
        self.edges[edge.index()].marks |= Marks::REMOVED;
    }

    /// The heads of an action's two lists.
    fn newest(&self, action: ActionIdx) -> Links {
        self.newest.get(action.index()).copied().unwrap_or_default()
    }

    /// The edges into an action that have not been removed, newest first.
    pub fn incoming(&self, action: ActionIdx) -> impl Iterator<Item = (EdgeIdx, &Edge)> {
        let ids = std::iter::successors(self.newest(action).incoming, |id| self[*id].older.incoming);
        ids.map(|id| (id, &self[id])).filter(|(_, edge)| !edge.is_removed())
    }

    /// The same for the edges out of an action.
    pub fn outgoing(&self, action: ActionIdx) -> impl Iterator<Item = &Edge> {
        let ids = std::iter::successors(self.newest(action).outgoing, |id| self[*id].older.outgoing);
        ids.map(|id| &self[id]).filter(|edge| !edge.is_removed())
    }

    pub fn including_removed(&self) -> &[Edge] {
        &self.edges
    }

    /// All edges that have not been removed.
    pub fn iter(&self) -> impl Iterator<Item = (EdgeIdx, &Edge)> {
        let mut number = 0;
        self.edges.iter().filter_map(move |edge| {
            number += 1;
            if edge.is_removed() { None } else { Some((EdgeIdx(NonZeroU32::new(number)?), edge)) }
        })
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
}
