//! Limits the work of following chains of colocations, whose number can grow exponentially (L5.7).
//!
//! Each connected set of resources has its own budget, so that no placement depends on unrelated constraints.

use super::colocations::{Colocations, Direction};
use crate::ids::IndexVec;
use crate::{ClusterState, ResourceIdx};

/// For each pair of a resource of the set and a node.
const STEPS_PER_PAIR: usize = 100;
const STEPS_MIN: usize = 10_000_000;
const STEPS_MAX: usize = 100_000_000;

#[derive(Debug, Clone)]
pub(super) struct Budgets {
    /// The first top-level resource of each resource's set.
    leaders: IndexVec<ResourceIdx, ResourceIdx>,
    /// By leader.
    steps_left: IndexVec<ResourceIdx, usize>,
}

impl Budgets {
    pub fn new(state: &ClusterState, colocations: &Colocations) -> Budgets {
        let config = &state.config;
        let mut leaders: IndexVec<ResourceIdx, ResourceIdx> = config.resources.indices().collect();
        let mut steps_left = IndexVec::filled(STEPS_MIN, config.resources.len());
        let mut is_reached = IndexVec::filled(false, config.resources.len());
        let mut waiting = Vec::new();

        for &leader in &config.top_level {
            let mut size = 0_usize;
            waiting.push(leader);
            while let Some(resource) = waiting.pop() {
                if is_reached[resource] {
                    continue;
                }
                for part in config.subtree(config.top(resource)) {
                    is_reached[part] = true;
                    leaders[part] = leader;
                    size += 1;
                    for direction in [Direction::Outgoing, Direction::Incoming] {
                        let own = colocations.own(part, direction).iter();
                        waiting.extend(own.map(|index| direction.far_end(&colocations[*index])));
                    }
                }
            }
            let pairs = size.saturating_mul(config.nodes.len());
            steps_left[leader] = pairs.saturating_mul(STEPS_PER_PAIR).clamp(STEPS_MIN, STEPS_MAX);
        }
        Budgets { leaders, steps_left }
    }

    pub fn spend(&mut self, resource: ResourceIdx, steps: usize) {
        let left = &mut self.steps_left[self.leaders[resource]];
        *left = left.saturating_sub(steps);
    }

    pub fn is_exhausted(&self, resource: ResourceIdx) -> bool {
        self.steps_left[self.leaders[resource]] == 0
    }

    /// The leaders of the sets that have used up their budgets.
    pub fn exhausted(&self) -> impl Iterator<Item = ResourceIdx> {
        self.steps_left.enumerate().filter(|(_, left)| **left == 0).map(|(leader, _)| leader)
    }
}
