//! What an open incident says about the present. It follows from the problems that last, and not from the first fault.

use std::collections::BTreeSet;

use base::{Text, text};

use super::brief::explained;
use super::{Failure, Incident, Trigger, Wait};
use crate::health::{Origin, Problem, Reason};

/// Whether a problem only says that a service is unavailable, as the impact does.
fn is_symptom(problem: &Problem) -> bool {
    matches!(problem.reason, Reason::NotRunning | Reason::NoPrimary | Reason::Unconfirmed)
        && problem.explanation.is_none()
        && problem.detail.is_none()
}

impl Incident {
    /// The problems that the cluster does not end by itself, the most urgent first.
    pub(super) fn lasting_problems(&self) -> impl Iterator<Item = &Problem> {
        self.problems.iter().filter(|it| it.origin != Origin::Transition)
    }

    /// Why it is open, the most urgent cause first. Never empty.
    #[must_use]
    pub fn present_causes(&self) -> Vec<Text> {
        let mut all = self.failed_fencing();
        all.extend(self.lasting_problems().filter(|it| !is_symptom(it)).map(explained));

        // While the cluster is recovering, the cause is the fault from which it recovers.
        if all.is_empty() {
            let progress = self.problems.iter().find(|it| !is_symptom(it));
            if progress.is_none_or(|it| it.explanation.is_none()) {
                let failure = self.unresolved_failure().or(self.failures.last());
                all.push(failure.map_or_else(|| self.first_fault(), Failure::describe));
            }
            all.extend(progress.map(explained));
        }

        // An explanation joins several statements, one of which may be all that a lesser problem has.
        let mut distinct: Vec<Text> = Vec::new();
        for cause in all {
            let statement = format!("; {cause}; ");
            if !distinct.iter().any(|earlier| format!("; {earlier}; ").contains(&statement)) {
                distinct.push(cause);
            }
        }
        distinct
    }

    /// The failed fencing for which it waits, unless one of its own problems states that.
    fn failed_fencing(&self) -> Vec<Text> {
        let mut found = Vec::new();
        for record in self.fencing.iter().filter(|it| it.fenced_by.is_none()) {
            let node = &record.node;
            let is_awaited = self.waits.contains(&Wait::Fencing { node: node.clone() });
            let is_stated = self
                .problems
                .iter()
                .any(|it| it.reason == Reason::NodeUnclean && it.node.as_ref() == Some(node));
            if let Some(reason) = record.last_failure.as_ref().filter(|_| is_awaited && !is_stated) {
                found.push(text!(
                    "fencing of {node} failed: {reason}",
                    "el fencing de {node} falló: {reason}"
                ));
            }
        }
        found
    }

    /// The remedies of its lasting problems. The keeper of an earlier release records none.
    #[must_use]
    pub fn remedies(&self) -> BTreeSet<&str> {
        self.lasting_problems().filter_map(|it| it.remedy.as_deref()).collect()
    }

    /// Why the services of its lasting problems have last failed to start. After a cleanup, another reason may need another repair.
    pub(super) fn start_failures(&self) -> impl Iterator<Item = &str> {
        self.lasting_problems().filter(|it| it.remedy.is_some()).filter_map(|problem| {
            let resource = problem.resource.as_ref()?;
            let node = problem.node.as_ref()?;
            let is_meant =
                |it: &&Failure| it.operation == "start" && it.resource == *resource && it.node == *node;
            self.failures.iter().rfind(is_meant).map(|it| it.reason.as_str())
        })
    }

    /// `None` once it has ended.
    pub(super) fn next_step(&self) -> Option<String> {
        let remedy = self.lasting_problems().chain(&self.problems).find_map(|it| it.remedy.clone());
        let inquiry =
            self.unavailable().next().map_or("relevo status".into(), |id| format!("relevo why {id}"));
        self.is_open().then(|| remedy.unwrap_or(inquiry))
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
