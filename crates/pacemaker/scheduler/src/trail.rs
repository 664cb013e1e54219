//! The trail: a log of score changes, each with its cause and its old and new value.
//!
//! Recorded when [`Options::trail`](crate::Options::trail) is set. The steps for one resource and node form a chain: each
//! starts from the score at which the previous one ended.

use std::collections::HashMap;

use cib_model::text::Str;
use xml::{Element, NodeId};

use crate::cluster::{Cluster, add_scores};
use crate::model::{ColocIx, Colocation, NodeIx, Row, RscIx, slot, slot_mut};

/// One score change in the trail.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Step {
    pub rsc: RscIx,
    pub node: NodeIx,
    /// A constraint ID, or the scheduler's internal name for the cause.
    pub cause: Str,
    /// `None` if the node was not in the resource's table.
    pub from: Option<i32>,
    /// `None` if the node was removed from the table.
    pub to: Option<i32>,
}

impl Cluster {
    pub(crate) fn note(&mut self, rsc: RscIx, node: NodeIx, cause: &Str, from: Option<i32>, to: i32) {
        self.note_change(rsc, node, cause, from, Some(to));
    }

    pub(crate) fn note_change(
        &mut self,
        rsc: RscIx,
        node: NodeIx,
        cause: &Str,
        from: Option<i32>,
        to: Option<i32>,
    ) {
        if self.opts.trail && from != to {
            self.trail.push(Step { rsc, node, cause: cause.clone(), from, to });
        }
    }

    /// Sets the score of a node that is in the resource's table.
    pub(crate) fn set_score(&mut self, rsc: RscIx, node: NodeIx, score: i32, cause: &'static str) {
        if let Some(cell) = slot_mut(self.row_mut(rsc), node) {
            let old = std::mem::replace(&mut cell.score, score);
            self.note(rsc, node, &Str::lit(cause), Some(old), score);
        }
    }

    /// Adds to the score of a node that is in the resource's table.
    pub(crate) fn add_score(&mut self, rsc: RscIx, node: NodeIx, score: i32, cause: &'static str) {
        self.add_score_for(rsc, node, score, &Str::lit(cause));
    }

    pub(crate) fn add_score_for(&mut self, rsc: RscIx, node: NodeIx, score: i32, cause: &Str) {
        if let Some(cell) = slot_mut(self.row_mut(rsc), node) {
            let old = cell.score;
            cell.score = add_scores(old, score);
            let new = cell.score;
            self.note(rsc, node, cause, Some(old), new);
        }
    }

    pub(crate) fn replace_row(&mut self, rsc: RscIx, row: Row, cause: &'static str) {
        let old = std::mem::replace(self.row_mut(rsc), row);
        if self.opts.trail {
            self.note_row(rsc, &old, &Str::lit(cause));
        }
    }

    /// Records every difference between a resource's row and `old`.
    pub(crate) fn note_row(&mut self, rsc: RscIx, old: &Row, cause: &Str) {
        for node in self.nodes.indices() {
            let new = slot(&self.rscs[rsc].allowed, node).map(|s| s.score);
            let before = slot(old, node).map(|s| s.score);
            self.note_change(rsc, node, cause, before, new);
        }
    }

    /// Discards the steps recorded since `mark` for resources whose rows are being restored.
    pub(crate) fn forget_steps(&mut self, mark: usize, restored: &HashMap<RscIx, Row>) {
        let recent = self.trail.split_off(mark.min(self.trail.len()));
        self.trail.extend(recent.into_iter().filter(|step| !restored.contains_key(&step.rsc)));
    }

    /// The steps of one resource, in order. Like the look-ups below, this is for a cluster that has been scheduled.
    pub fn steps_of(&self, rsc: RscIx) -> impl Iterator<Item = &Step> {
        self.trail_index().steps.get(&rsc).into_iter().flatten().filter_map(|at| self.trail.get(*at))
    }

    /// The colocation that is the cause of a step of `rsc`. Those within a group or a resource set share an id.
    pub fn colocation_named(&self, id: &str, rsc: RscIx) -> Option<&Colocation> {
        let (first, by_dependent) = self.trail_index().colocations.get(id)?;
        Some(&self.colocations[*by_dependent.get(&rsc).unwrap_or(first)])
    }

    pub fn has_location(&self, id: &str) -> bool {
        self.trail_index().locations.contains_key(id)
    }

    /// The constraint or rule from which the locations with this id were made.
    pub fn location_element(&self, id: &str) -> Option<NodeId> {
        *self.trail_index().locations.get(id)?
    }

    fn trail_index(&self) -> &TrailIndex {
        self.trail_index.get_or_init(|| TrailIndex::of(self))
    }
}

/// Finds steps and their causes in constant time, so that explaining all resources takes linear time.
#[derive(Debug, Clone, Default)]
pub(crate) struct TrailIndex {
    steps: HashMap<RscIx, Vec<usize>>,
    /// For each id, the first colocation, and the first one of each dependent.
    colocations: HashMap<String, (ColocIx, HashMap<RscIx, ColocIx>)>,
    locations: HashMap<String, Option<NodeId>>,
}

impl TrailIndex {
    fn of(cluster: &Cluster) -> TrailIndex {
        let mut index = TrailIndex::default();
        for (at, step) in cluster.trail.iter().enumerate() {
            index.steps.entry(step.rsc).or_default().push(at);
        }
        for at in cluster.colocations.indices() {
            let colocation = &cluster.colocations[at];
            let (_, by_dependent) =
                index.colocations.entry(colocation.id.to_string()).or_insert_with(|| (at, HashMap::new()));
            by_dependent.entry(colocation.dependent).or_insert(at);
        }
        index.locations.extend(cluster.locations.iter().map(|location| (location.id.to_string(), None)));
        let all =
            cluster.doc.root_element().child("configuration").into_iter().flat_map(Element::descendants);
        for element in all.filter(|element| matches!(element.name(), "rule" | "rsc_location")) {
            if let Some(entry) = element.attr("id").and_then(|id| index.locations.get_mut(id)) {
                entry.get_or_insert(element.id());
            }
        }
        index
    }
}
