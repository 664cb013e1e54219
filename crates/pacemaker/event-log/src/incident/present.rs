//! What an open incident says about the present. It quotes the blocks of the status, and not its first fault.

use std::borrow::Cow;

use base::Text;

use super::{Failure, Incident, Severity, Trigger, Wait};
use crate::diagnosis::{Block, Step};
use crate::health::Problem;

impl Incident {
    /// The blocks of the status that show its problems, the most severe first.
    #[must_use]
    pub fn blocks(&self) -> Cow<'_, [Block]> {
        match &self.diagnosis {
            Some(blocks) => Cow::Borrowed(blocks),
            None => self.problems.iter().map(Block::of_problem).collect(),
        }
    }

    /// The blocks as far as they are this incident's. A warning does not speak of the outage with which it shares a block, because
    /// that has a critical alert of its own. A problem on an absent node has no block.
    pub(super) fn own_blocks(&self) -> Cow<'_, [Block]> {
        let blocks = self.blocks();
        let shares_outage = self.severity() < Severity::Critical && blocks.iter().any(|it| it.is_outage);
        if shares_outage || blocks.is_empty() {
            return self.problems.iter().map(Block::of_own_words).collect();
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
            if block.has_fault_as_title() {
                all.push(block.summary().into());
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
        for step in self.blocks().iter().flat_map(|it| &it.steps) {
            if !steps.contains(step) {
                steps.push(step.clone());
            }
        }

        if steps.is_empty() && self.is_open() {
            let query = self.unavailable().next().map(|id| format!("relevo why {id}"));
            return vec![query.unwrap_or("relevo status".into())];
        }
        steps.iter().map(Step::line).collect()
    }

    /// The latest failure that still keeps a resource from working.
    #[must_use]
    pub fn unresolved_failure(&self) -> Option<&Failure> {
        self.failures.iter().rfind(|failure| {
            let Failure { resource, node, .. } = failure;
            let is_stuck =
                self.waits.contains(&Wait::Stop { resource: resource.clone(), node: node.clone() });

            let own = || self.problems.iter().filter(|it| it.resource.as_ref() == Some(resource));
            let is_impaired = own().next().is_some() || self.unavailable().any(|id| id == resource);
            let is_elsewhere =
                own().any(|it| it.node.is_some()) && own().all(|it| it.node.as_ref() != Some(node));
            is_stuck || (is_impaired && !is_elsewhere)
        })
    }

    /// The configuration change that may explain the present problems.
    #[must_use]
    pub fn suspect_change(&self) -> Option<&Trigger> {
        let is_down = self.unavailable().next().is_some();
        match &self.trigger {
            Trigger::ConfigurationChanged { .. } if is_down && self.failures.is_empty() => {
                Some(&self.trigger)
            }
            _ => self.change.as_ref().filter(|_| is_down || self.unresolved_failure().is_some()),
        }
    }
}
