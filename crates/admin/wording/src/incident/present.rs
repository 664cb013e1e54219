//! What an open incident says about the present. It quotes the blocks of the status, and not its first fault.

use base::Text;
use event_log::diagnosis::{Block, Step};
use event_log::health::Problem;
use event_log::incident::{Failure, Severity};

use super::Account;
use crate::{Describe, block};

impl Account<'_> {
    /// The blocks of the status that show its problems, the most severe first.
    #[must_use]
    pub fn blocks(&self) -> Vec<Block> {
        self.0.blocks().iter().cloned().map(block::complete).collect()
    }

    /// The blocks as far as they are this incident's. A warning does not speak of the outage with which it shares a block, because
    /// that has a critical alert of its own. A problem on an absent node has no block.
    pub(super) fn own_blocks(&self) -> Vec<Block> {
        let blocks = self.blocks();
        let shares_outage = self.severity() < Severity::Critical && blocks.iter().any(|it| it.is_outage);
        if shares_outage || blocks.is_empty() {
            // The explanation of a problem is its root cause, which may be that of other problems.
            let own = |it: &Problem| Block::of_problem(&Problem { explanation: None, ..it.clone() });
            return self.problems.iter().map(own).map(block::complete).collect();
        }
        blocks
    }

    /// The fault from which the cluster is recovering, if the status no longer shows a cause.
    #[must_use]
    pub fn recent_fault(&self) -> Option<Text> {
        let lacks_cause = |it: &Block| it.is_changing || (it.is_outage && it.causes.is_empty());
        let failure = self.unresolved_failure().or(self.failures.last());
        let is_present = |first: &Problem| self.problems.iter().any(|it| it.is_like(first));
        if !self.own_blocks().iter().all(lacks_cause)
            || (failure.is_none() && self.cause.as_ref().is_some_and(is_present))
        {
            return None;
        }
        Some(failure.map_or_else(|| self.first_fault(), Failure::describe))
    }

    /// Why it is open, the most urgent cause first. Never empty.
    #[must_use]
    pub fn present_causes(&self) -> Vec<Text> {
        let mut all = Vec::from_iter(self.recent_fault());
        let mut named = Vec::new();
        let blocks = self.own_blocks();
        for block in blocks.iter() {
            if block::has_fault_as_title(block) {
                all.push(block::summary(block).into());
                continue;
            }
            // One slow operation keeps all of its dependents down.
            for cause in &block.causes {
                if !named.contains(&cause) {
                    named.push(cause);
                    all.push(cause.text.as_str().into());
                }
            }
        }

        if all.is_empty() {
            all.push(self.first_fault());
        }
        all
    }

    /// The steps of its blocks, or else a query. It is empty once the incident has ended.
    #[must_use]
    pub fn next_steps(&self) -> Vec<String> {
        let mut steps: Vec<Step> = Vec::new();
        for step in self.blocks().into_iter().flat_map(|it| it.steps) {
            if !steps.contains(&step) {
                steps.push(step);
            }
        }

        if steps.is_empty() && self.is_open() {
            let query = self.unavailable().next().map(|id| format!("relevo why {id}"));
            return vec![query.unwrap_or("relevo status".into())];
        }
        steps.iter().map(block::step_line).collect()
    }
}
