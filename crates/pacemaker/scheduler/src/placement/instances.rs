//! The order and the distribution of the instances of a clone, or the containers of a bundle (I2, I3).

use std::cmp::{Ordering, Reverse};

use base::Score;
use cib_model::text::merge_sort;

use super::agenda::{Job, Need};
use super::blend::{Mode, blend};
use super::colocations::{Direction, has_influence};
use super::{Draft, ScoreReason, ScoreTable, permits};
use crate::node_map::{NodeMap, Scores};
use crate::observed::HistoryReason;
use crate::{NodeIdx, ResourceIdx};

/// An instance's claim to its current node. The fields are the tests of I2.1 in order, and the lower value wins.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Claim {
    is_displaced: bool,
    priority: Reverse<i64>,
    has_no_node: bool,
    node_is_unavailable: bool,
    parent_lacks_node: bool,
    /// Tests 7 to 9, unless they are skipped.
    rest: Option<TieBreak>,
}

#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct TieBreak {
    has_failed: bool,
    attachment: Reverse<Option<Score>>,
    instance: ResourceIdx,
}

fn claim(draft: &mut Draft<'_>, parent: ResourceIdx, instance: ResourceIdx) -> Claim {
    let current = draft.current_node(instance);
    let kept = current.filter(|node| permits(draft.tables[instance].score(*node)));
    let in_parent = kept.filter(|node| draft.tables[parent].score(*node).is_some());
    let has_failed = draft.decisions.members(instance).any(|member| member.failed);
    Claim {
        is_displaced: current != kept,
        priority: Reverse(draft.decisions[instance].priority),
        has_no_node: kept.is_none(),
        node_is_unavailable: kept.is_some_and(|node| !draft.nodes.available().get(node)),
        parent_lacks_node: in_parent.is_none(),
        rest: in_parent.map(|node| TieBreak {
            has_failed,
            attachment: Reverse(attachment(draft, instance, node)),
            instance,
        }),
    }
}

/// How much the colocated resources want an instance to stay on its current node (I2.3).
fn attachment(draft: &mut Draft<'_>, instance: ResourceIdx, node: NodeIdx) -> Option<Score> {
    let mut scores = Scores::single(node, Some(draft.state.node_state(node).base_score));
    for first in [Direction::Outgoing, Direction::Incoming] {
        let mode = Mode { first, protective: first == Direction::Incoming, keeps_first: true, ..Mode::PLAIN };
        let colocations = draft.colocations_of(instance, first).into_owned();
        for index in colocations {
            if first == Direction::Outgoing
                || has_influence(draft.state, &draft.decisions, &draft.colocations[index], instance)
            {
                scores = blend(draft, instance, scores, index, mode).scores;
            }
        }
    }
    scores.get(node)
}

/// Sorts instances by `key`, and then by I2.1.
pub(super) fn sorted<K: Ord>(
    draft: &mut Draft<'_>,
    parent: ResourceIdx,
    instances: &[ResourceIdx],
    key: impl Fn(&Draft<'_>, ResourceIdx) -> K,
) -> Vec<ResourceIdx> {
    let entries: Vec<_> = instances
        .iter()
        .map(|&instance| (instance, key(draft, instance), claim(draft, parent, instance)))
        .collect();
    let mut order: Vec<_> = entries.iter().collect();
    merge_sort(&mut order, &mut |(a, a_key, a_claim), (b, b_key, b_claim)| {
        let by_active_nodes =
            match [a, b].map(|instance| draft.state.resource_state(*instance).active_on.len()) {
                [0, _] | [_, 0] => Ordering::Equal,
                [a, b] => a.cmp(&b),
            };
        a_key.cmp(b_key).then(by_active_nodes).then_with(|| a_claim.cmp(b_claim))
    });
    order.into_iter().map(|(instance, _, _)| *instance).collect()
}

/// The attempts to keep one instance on its current node (I3.3).
struct Trial {
    instance: ResourceIdx,
    current: NodeIdx,
    /// The tables of the instance and its members before the trial.
    tables: Vec<(ResourceIdx, ScoreTable)>,
    reserved: Vec<NodeIdx>,
}

/// The decision for which a distribution has paused.
enum Awaited {
    Trial(Trial),
    Final(ResourceIdx),
}

pub(super) struct Distribution {
    parent: ResourceIdx,
    node_limit: u32,
    /// The places that are taken or reserved on each node.
    counts: NodeMap<u32>,
    /// The most instances that may stay on one node in the first round, so that a clone spreads out (I3.2).
    share: u32,
    /// The places that remain under the total limit.
    remaining: usize,
    first_round: std::vec::IntoIter<ResourceIdx>,
    second_round: std::vec::IntoIter<ResourceIdx>,
    awaited: Option<Awaited>,
}

impl Job for Distribution {
    fn resume(&mut self, draft: &mut Draft<'_>) -> Option<Need> {
        match self.awaited.take() {
            Some(Awaited::Trial(trial)) => {
                if let Some(trial) = self.judge(draft, trial) {
                    return Some(self.attempt(draft, trial));
                }
            }
            Some(Awaited::Final(instance)) => {
                if let Some(node) = node_of(draft, instance) {
                    self.count(node, 1);
                    self.remaining -= 1;
                }
            }
            None => {}
        }
        while let Some(instance) = self.first_round.next() {
            if let Some(current) = self.node_to_keep(draft, instance) {
                let tables = draft
                    .state
                    .config
                    .subtree(instance)
                    .map(|part| (part, draft.tables[part].clone()))
                    .collect();
                return Some(self.attempt(draft, Trial { instance, current, tables, reserved: Vec::new() }));
            }
        }
        // The remaining instances take the best open nodes, up to the total limit (I3.5).
        while let Some(instance) = self.second_round.find(|instance| draft.decisions[*instance].is_waiting())
        {
            if self.remaining > 0 {
                self.close_nodes(draft, instance);
                self.awaited = Some(Awaited::Final(instance));
                return Some(Need::of(instance));
            }
            draft.tables.ban_everywhere(draft.state, instance, ScoreReason::TotalLimit);
        }
        None
    }
}

impl Distribution {
    pub fn new(
        draft: &Draft<'_>,
        parent: ResourceIdx,
        order: Vec<ResourceIdx>,
        total_limit: u32,
        node_limit: u32,
    ) -> Distribution {
        let runs = draft.tables[parent].scores().zip(draft.nodes.available());
        let available = runs
            .filter(|(_, score, available)| score.is_some() && *available)
            .map(|(run, _, _)| run.end - run.start)
            .sum();
        Distribution {
            parent,
            node_limit,
            counts: NodeMap::default(),
            share: total_limit.checked_div(available).unwrap_or(0).max(1),
            remaining: total_limit as usize,
            first_round: order.clone().into_iter(),
            second_round: order.into_iter(),
            awaited: None,
        }
    }

    fn count(&mut self, node: NodeIdx, change: i32) {
        self.counts.set(node, self.counts.get(node).saturating_add_signed(change));
    }

    /// The current node of an instance that takes part in the first round (I3.2).
    fn node_to_keep(&self, draft: &Draft<'_>, instance: ResourceIdx) -> Option<NodeIdx> {
        draft.current_node(instance).filter(|&node| {
            self.remaining > 0
                && draft.decisions[instance].is_waiting()
                && !draft.decisions[instance].failed
                && draft.nodes.is_eligible(draft.tables[instance].scores(), node)
                && draft.state.node_state(node).base_score >= Score::ZERO
                && self.counts.get(node) < self.share
        })
    }

    fn attempt(&mut self, draft: &mut Draft<'_>, trial: Trial) -> Need {
        self.close_nodes(draft, trial.instance);
        let need = Need { preferred: Some(trial.current), on_trial: true, ..Need::of(trial.instance) };
        self.awaited = Some(Awaited::Trial(trial));
        need
    }

    /// Keeps or undoes the result of a trial (I3.3, I3.4). Returns the trial if it is to be repeated.
    fn judge(&mut self, draft: &mut Draft<'_>, mut trial: Trial) -> Option<Trial> {
        let chosen = node_of(draft, trial.instance);
        if chosen == Some(trial.current) {
            self.count(trial.current, 1);
            self.remaining -= 1;
        } else {
            draft.decisions[trial.instance].is_decided = false;
            for (part, table) in &trial.tables {
                let tried = std::mem::replace(&mut draft.tables[*part], table.clone());
                if chosen.is_some() {
                    draft.decisions.set_node(draft.state, &mut draft.nodes, *part, None);
                    draft.decisions[*part].is_decided = false;
                } else if *part != trial.instance {
                    draft.decisions[*part].trial_table = Some(Box::new(tried));
                }
            }
            if let Some(node) = chosen {
                self.count(node, 1);
                trial.reserved.push(node);
                if trial.reserved.len() < self.remaining {
                    return Some(trial);
                }
            }
        }
        for node in trial.reserved {
            self.count(node, -1);
        }
        None
    }

    /// Excludes the nodes that are not open (I3.1).
    fn close_nodes(&self, draft: &mut Draft<'_>, instance: ResourceIdx) {
        let is_orphan = draft.state.resource(instance).is_orphan;
        let usable = draft.tables[self.parent]
            .scores()
            .combine(draft.nodes.available(), |score, available| (permits(score), available));
        let facts = usable.combine(&self.counts, |usable, count| (usable, count));
        let facts = facts.combine(draft.tables[instance].scores(), |facts, own| (facts, own.is_some()));
        for part in draft.state.config.subtree(instance) {
            draft.tables[part].revise(
                &facts,
                |score, (((parent_permits, available), count), instance_has_entry)| {
                    let closed =
                        if instance_has_entry { score.and(Some(Score::MINUS_INFINITY)) } else { score };
                    if is_orphan {
                        (closed, ScoreReason::History(HistoryReason::Orphan))
                    } else if !available {
                        (closed, ScoreReason::NodeUnavailable)
                    } else if !parent_permits {
                        (closed, ScoreReason::ParentExcluded(self.parent))
                    } else {
                        (if count < self.node_limit { score } else { closed }, ScoreReason::NodeLimit)
                    }
                },
            );
        }
    }
}

/// The node for which an instance counts (P6.2).
fn node_of(draft: &Draft<'_>, instance: ResourceIdx) -> Option<NodeIdx> {
    let is_together = draft.state.resource(instance).as_group().is_none_or(|group| group.colocated);
    draft.decisions.members(instance).find_map(|member| member.node).filter(|_| is_together)
}
