//! The `configure` level. Its commands change a working copy of the CIB through [`crm_lang`], and `commit` writes the
//! difference.

mod agents;
mod batch;
mod checks;
mod commit;
mod complete;
mod error;
pub(crate) mod fence_lint;
mod objects;
mod rsctest;
mod running;
mod show;
mod syntax;
mod table;
mod text;
mod tools;

#[cfg(test)]
mod tests;

use admin::AgentDirs;
use admin::agent::Library;
use crm_lang::Environment;
use crm_lang::change::Changed;
use pacemaker_client::Place;
use xml::Document;

use crate::Error;
use crate::output::info;
use crate::settings::Key;
use crate::shell::Shell;

pub(crate) use batch::Batch;
pub use checks::introduced_findings;
pub use error::ConfigureError;
pub(crate) use table::LEVEL;

/// An environment that knows the installed agents.
pub(crate) fn installed_agents() -> Environment {
    let agents = Library::new(&AgentDirs::default()).ocf_agents().into_iter();
    Environment::with_agents(agents.filter_map(|agent| Some((agent.provider?, agent.kind))))
}

impl Shell {
    fn environment(&self) -> Environment {
        let mut environment = installed_agents();
        environment.has_cluster = !matches!(self.place, Place::File(_));
        environment
    }

    /// The configuration with the uncommitted changes. If there are none, it is read again, so that it is never stale.
    fn working(&mut self) -> Result<Document, Error> {
        if let Some(doc) = self.working_copy().filter(|_| self.has_pending_changes()) {
            return Ok(doc.clone());
        }
        let mut doc = self.load()?.1;
        doc.share();
        self.batch = None;
        self.pending = Some((doc.clone(), doc.clone()));
        Ok(doc)
    }

    /// Makes the result of a change the working copy, which was `before`, unless the change would disturb the cluster.
    fn accept(&mut self, before: &Document, mut changed: Changed) -> Result<(), Error> {
        self.protect_running(before, &changed.doc)?;
        agents::correct_parameter_names(before, &mut changed.doc);
        changed.notices.iter().for_each(|notice| info(&notice.to_string()));
        if self.interactive && self.checks_each_change() {
            checks::print(&checks::introduced(before, &changed.doc), false);
        }
        if let Some((_, working)) = &mut self.pending {
            (*working, self.batch) = (changed.doc, None);
        }
        Ok(())
    }

    fn checks_each_change(&self) -> bool {
        self.settings.text(Key::CheckFrequency) == "always"
    }
}
