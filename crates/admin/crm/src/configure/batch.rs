//! The statements of a script, applied in time that does not depend on the size of the configuration.

use crm_lang::change::Additions;
use crm_lang::{Environment, Object};

use super::agents::{self, Agents, Primitive};
use crate::shell::Shell;

/// What consecutive statements share. Any other change of the working copy discards it.
pub(crate) struct Batch {
    additions: Additions,
    environment: Environment,
    agents: Agents,
}

impl Shell {
    /// Applies a statement to the working copy in place, if it only adds an object. Returns whether it did.
    ///
    /// The first statement is never applied here, because it has to read the configuration. Nor is one at the prompt, which
    /// is checked at once.
    pub(super) fn add_in_place(&mut self, words: &[String]) -> bool {
        let batch = match self.batch.take() {
            Some(batch) => batch,
            None => match self.working_copy().filter(|_| !self.interactive && self.has_pending_changes()) {
                Some(doc) => Batch {
                    additions: Additions::to(doc),
                    environment: self.environment(),
                    agents: Agents::default(),
                },
                None => return false,
            },
        };
        let Batch { additions, environment, mut agents } = batch;
        let Some((_, doc)) = &mut self.pending else { return false };
        let Some((additions, element)) = additions.add(doc, words, &environment) else { return false };
        if let Some(primitive) = Object::of(doc.element(element)).and_then(Primitive::of) {
            for (pair, name) in agents::corrected_names(primitive, None, &mut agents) {
                doc.set_attr(pair, "name", &name);
            }
        }
        self.batch = Some(Batch { additions, environment, agents });
        true
    }
}
