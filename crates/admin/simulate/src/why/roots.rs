//! Follows a chain of stopped dependencies to its root cause.

use std::collections::HashMap;

use scheduler::Decision;
use status::Remedy;

use super::{Reason, idle, obstacle_now};

/// The resource at the end of a chain of dependencies, and why it cannot run.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Root {
    pub resource: String,
    pub reason: Reason,
}

/// Remembers the roots that it has found, so that the members of a large group do not each walk the whole chain.
#[derive(Debug)]
pub struct Roots<'a> {
    decision: &'a Decision,
    known: HashMap<String, Option<Root>>,
}

impl<'a> Roots<'a> {
    pub fn new(decision: &'a Decision) -> Roots<'a> {
        Roots { decision, known: HashMap::new() }
    }

    /// The root behind a reason; `None` if the reason is the root cause itself.
    pub fn of(&mut self, reason: &Reason) -> Option<Root> {
        let (mut next, mut root, mut visited) = (reason.remedy.clone(), None, Vec::new());
        while let Some(Remedy::ExplainResource(id)) = next.take() {
            if let Some(known) = self.known.get(&id) {
                root = known.clone().or(root);
                break;
            }
            // This entry also ends a loop of dependencies.
            self.known.insert(id.clone(), None);
            let Some((answer, reason)) = idle(self.decision, &id).zip(obstacle_now(self.decision, &id))
            else {
                break;
            };
            next.clone_from(&reason.remedy);
            root = Some(Root { resource: answer.resource, reason });
            visited.push(id);
        }
        self.known.extend(visited.into_iter().map(|id| (id, root.clone())));
        root
    }
}
