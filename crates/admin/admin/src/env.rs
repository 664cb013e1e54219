//! The environment of an operation: the CIB, this node's files, the receiver of reports and what the caller overrides.

use xml::Document;

use crate::agent::Library;
use crate::report::Kind;
use crate::store::{Store, StoreError};
use crate::{Error, Force, Paths, Report, Reporter, Reports, Severity, reports};

/// How often a change is repeated after a concurrent change by another client.
const MAX_RETRIES: usize = 20;

reports! {
    pub enum EnvReport {
        Waiting { timeout: Option<u64> } = WaitForIdleStarted(
            "Waiting for the cluster to apply configuration changes{}...",
            match timeout {
                None => String::new(),
                Some(1) => " (timeout: 1 second)".into(),
                Some(seconds) => format!(" (timeout: {seconds} seconds)"),
            }
        ),
    }
}

/// How long to wait for the cluster to settle after a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Wait {
    No,
    /// Without a limit.
    Forever,
    Seconds(u64),
}

pub struct Env<'a> {
    pub paths: &'a Paths,
    pub store: &'a mut dyn Store,
    pub reporter: &'a mut dyn Reporter,
    pub force: Force,
}

impl std::fmt::Debug for Env<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Env").field("force", &self.force).finish_non_exhaustive()
    }
}

impl<'a> Env<'a> {
    /// An environment that overrides no errors.
    pub fn new(paths: &'a Paths, store: &'a mut dyn Store, reporter: &'a mut dyn Reporter) -> Env<'a> {
        Env { paths, store, reporter, force: Force::default() }
    }

    /// The same environment with another receiver of reports.
    pub fn reporting_to<'b>(&'b mut self, reporter: &'b mut dyn Reporter) -> Env<'b> {
        Env { paths: self.paths, store: &mut *self.store, reporter, force: self.force.clone() }
    }

    pub fn report(&mut self, report: Report) {
        self.reporter.report(report);
    }

    pub fn info(&mut self, kind: impl Kind) {
        self.report(Report::info(kind));
    }

    pub fn warn(&mut self, kind: impl Kind) {
        self.report(Report::warning(kind));
    }

    /// Ends a validation. Errors that the caller overrides become warnings; if no error remains, the findings are reported.
    ///
    /// # Errors
    /// All findings, if an error remains.
    pub fn settle(&mut self, Reports(mut found): Reports) -> Result<(), Error> {
        for report in found.iter_mut().filter(|report| self.force.overrides(report)) {
            report.severity = Severity::Warning;
        }
        if found.iter().any(Report::is_error) {
            return Err(Error::Invalid(found));
        }
        found.into_iter().for_each(|report| self.report(report));
        Ok(())
    }

    /// # Errors
    /// When the CIB cannot be read.
    pub fn load(&mut self) -> Result<Document, Error> {
        Ok(self.store.load()?)
    }

    /// # Errors
    /// When the change is refused.
    pub fn save(&mut self, before: &Document, after: &Document) -> Result<(), Error> {
        Ok(self.put(before, after)?)
    }

    /// Saves a change and, in a running cluster, warns about the misconfigurations that it introduces.
    ///
    /// # Errors
    /// When the change is refused.
    pub fn put(&mut self, before: &Document, after: &Document) -> Result<(), StoreError> {
        self.store.save(before, after)?;
        if self.store.is_live() {
            let old = status::unserved(before);
            for found in status::unserved(after).into_iter().filter(|found| !old.contains(found)) {
                self.warn(found.to_string());
            }
            let found = crate::model::fencing::new_mistakes(before, after, &Library::new(&self.paths.agents));
            found.into_iter().for_each(|found| self.warn(found));
        }
        Ok(())
    }

    /// Loads the CIB, applies `change` and saves the result. If another client has changed the same elements in the meantime,
    /// `change` runs again on the new CIB.
    ///
    /// # Errors
    /// Of loading, of `change` (nothing is saved then), or of saving.
    pub fn change<T>(
        &mut self,
        mut change: impl FnMut(&mut Env<'_>, &mut Document) -> Result<T, Error>,
    ) -> Result<T, Error> {
        let epochs = |doc: &Document| cib::Version::of(doc.root_element()).epochs();
        let mut before = self.load()?;
        let mut after = before.clone();
        let mut result = change(self, &mut after)?;
        for _ in 0..MAX_RETRIES {
            let Err(refused) = self.put(&before, &after) else { return Ok(result) };
            // An unanswered change may have been applied, so it must not be repeated.
            let is_refused = !matches!(refused, StoreError::Unanswered(_));
            let fresh = self.load().ok().filter(|fresh| is_refused && epochs(fresh) != epochs(&before));
            let Some(fresh) = fresh else { return Err(refused.into()) };
            after = fresh.clone();
            // The first attempt has delivered its reports already; only those of a failure are new.
            let mut repeated = Vec::new();
            let outcome = change(&mut self.reporting_to(&mut repeated), &mut after);
            result = outcome.inspect_err(|_| repeated.into_iter().for_each(|report| self.report(report)))?;
            before = fresh;
        }
        self.save(&before, &after).map(|()| result)
    }

    /// Waits until the cluster has no transition left to run.
    ///
    /// # Errors
    /// When the timeout expires first.
    pub fn wait(&mut self, wait: Wait) -> Result<(), Error> {
        let timeout = match wait {
            Wait::No => return Ok(()),
            Wait::Forever => None,
            Wait::Seconds(seconds) => Some(seconds),
        };
        self.info(EnvReport::Waiting { timeout });
        Ok(self.store.wait_idle(timeout)?)
    }
}

impl From<StoreError> for Error {
    fn from(error: StoreError) -> Error {
        Error::failed(error.to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::store::MemoryStore;
    use crate::{Code, ForceFlag};

    reports! {
        enum Finding {
            Taken { id: String } = IdAlreadyExists("'{id}' already exists"),
            Unknown = InvalidOptions("invalid options"),
        }
    }

    /// The severities of the two findings after validation, and whether it passed.
    fn settle(force: Force) -> (Vec<Severity>, bool) {
        let (paths, mut store, mut reported) = (Paths::default(), MemoryStore(cib::empty_cib()), Vec::new());
        let found =
            vec![Report::forceable(Finding::Taken { id: "a".into() }), Report::forceable(Finding::Unknown)];
        let outcome = Env { force, ..Env::new(&paths, &mut store, &mut reported) }.settle(Reports(found));
        let passed = outcome.is_ok();
        reported.extend(outcome.err().map(Error::into_reports).unwrap_or_default());
        (reported.iter().map(|report| report.severity).collect(), passed)
    }

    #[test]
    fn forcing_one_code_does_not_force_another() {
        use Severity::{Error, Warning};
        assert_eq!(settle(Force::default()), (vec![Error, Error], false));
        assert_eq!(
            settle(Force { codes: vec![Code::IdAlreadyExists], ..Force::default() }),
            (vec![Warning, Error], false)
        );
        assert_eq!(settle(Force::flags([ForceFlag::SkipOffline])), (vec![Error, Error], false));
        assert_eq!(settle(Force::flags([ForceFlag::Force])), (vec![Warning, Warning], true));
    }

    #[test]
    fn a_report_keeps_its_code_and_fields() {
        let report = Report::new(Finding::Taken { id: "a".into() });
        assert_eq!(
            serde_json::json!([report.code(), report.kind.payload()]),
            serde_json::json!(["ID_ALREADY_EXISTS", {"id": "a"}])
        );
        assert_eq!(report.kind(), Some(&Finding::Taken { id: "a".into() }));
        assert_eq!(report.to_string(), "'a' already exists");
    }
}
