//! The environment of an operation: the CIB, this node's files, the receiver of reports and what the caller overrides.

use xml::Document;

use crate::report::Kind;
use crate::store::{Store, StoreError};
use crate::validation::ValueReport;
use crate::{Error, Force, ForceFlag, Paths, Report, Reporter, Reports, Severity, reports};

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
        InvalidTimeout { timeout: String } = InvalidTimeoutValue("'{timeout}' is not a valid number of seconds to wait"),
        WaitOnFile = WaitForIdleNotLiveCluster("Cannot use '-f' together with '--wait'"),
        WaitOnCopy = WaitForIdleNotLiveCluster("Cannot use '--wait' on a copy of the configuration (CIB_file, CIB_shadow)"),
        FileNotSupported = LiveEnvironmentRequired("This command does not support passing '-f': it requires a live cluster"),
        CopyNotSupported { reason: String } = LiveEnvironmentRequired("{reason}"),
        ClusterRequired = LiveEnvironmentRequired("This command requires a live cluster"),
        FencingMisconfigured { description: String } = Other("{description}"),
        ConfirmedByForce = Other(
            "Using --force to confirm this action is deprecated; write --yes"
        ),
    }
}

/// Default timeout of one request to another node, in seconds.
pub const REQUEST_TIMEOUT_S: u64 = 60;

/// How long to wait for the cluster to settle after a change.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Wait {
    #[default]
    No,
    /// Without a limit.
    Forever,
    Seconds(u64),
}

impl Wait {
    /// Parses a timeout such as `30` or `2min`. Zero means no limit.
    ///
    /// # Errors
    /// When `text` is not a duration.
    pub fn parse(text: &str) -> Result<Wait, Error> {
        match crate::values::seconds(text) {
            Some(0) => Ok(Wait::Forever),
            Some(seconds) => Ok(Wait::Seconds(seconds)),
            None => Err(Report::new(EnvReport::InvalidTimeout { timeout: text.into() }).into()),
        }
    }
}

pub struct Env<'a> {
    pub paths: &'a Paths,
    pub store: &'a mut dyn Store,
    pub reporter: &'a mut dyn Reporter,
    pub force: Force,
    /// Timeout of one request to another node, in seconds.
    pub request_timeout_s: u64,
    /// The user named the CIB file in this invocation, rather than through `CIB_file` or `CIB_shadow`.
    pub is_explicit_file: bool,
    /// The user named [`Paths::corosync_conf`], so only that file may be changed, and no other node.
    pub is_explicit_corosync_conf: bool,
    /// An invalid value of a meta attribute or a default must be forced. Otherwise it gives a warning, for the callers of
    /// pcs and its API, whose upstream accepts such values.
    pub is_strict: bool,
}

impl std::fmt::Debug for Env<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Env").field("force", &self.force).finish_non_exhaustive()
    }
}

impl<'a> Env<'a> {
    /// An environment that overrides no errors.
    pub fn new(paths: &'a Paths, store: &'a mut dyn Store, reporter: &'a mut dyn Reporter) -> Env<'a> {
        Env {
            paths,
            store,
            reporter,
            force: Force::default(),
            request_timeout_s: REQUEST_TIMEOUT_S,
            is_explicit_file: false,
            is_explicit_corosync_conf: false,
            is_strict: false,
        }
    }

    /// The same environment with another receiver of reports.
    pub fn reporting_to<'b>(&'b mut self, reporter: &'b mut dyn Reporter) -> Env<'b> {
        Env {
            paths: self.paths,
            store: &mut *self.store,
            reporter,
            force: self.force.clone(),
            request_timeout_s: self.request_timeout_s,
            is_explicit_file: self.is_explicit_file,
            is_explicit_corosync_conf: self.is_explicit_corosync_conf,
            is_strict: self.is_strict,
        }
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

    pub fn hint(&mut self, kind: impl Kind) {
        self.report(Report::hint(kind));
    }

    /// Reports errors at once, and returns the error that ends the operation.
    pub fn fail(&mut self, reports: impl IntoIterator<Item = Report>) -> Error {
        reports.into_iter().for_each(|report| self.report(report));
        Error::Reported
    }

    /// Ends the operation with `report`, unless the caller overrides it. An overridden report is dropped, not downgraded.
    ///
    /// # Errors
    /// [`Error::Failed`] with the report.
    pub fn refuse(&self, report: Report) -> Result<(), Error> {
        if self.force.overrides(&report) { Ok(()) } else { Err(Error::Failed(report)) }
    }

    /// Whether to go ahead with a dangerous action: the caller has confirmed it in advance, or the user is asked.
    ///
    /// # Errors
    /// When it is not confirmed and there is no user to ask.
    pub fn confirm(&mut self, risk: impl Kind) -> Result<bool, Error> {
        let risk = Report { flag: ForceFlag::Confirm, ..Report::forceable(risk) };
        if !self.force.overrides(&risk) {
            if !self.force.has(ForceFlag::Force) {
                return self.reporter.confirm(&risk).ok_or(Error::Failed(risk));
            }
            self.report(Report::deprecation(EnvReport::ConfirmedByForce));
        }
        self.report(Report { severity: Severity::Warning, ..risk });
        Ok(true)
    }

    /// # Errors
    /// When the CIB is a file and not that of the running cluster.
    pub fn need_live(&self) -> Result<(), Error> {
        if self.store.is_live() {
            return Ok(());
        }
        let kind = match self.store.place().must_be_live("this command requires a live cluster") {
            _ if self.is_explicit_file => EnvReport::FileNotSupported,
            Err(error) => EnvReport::CopyNotSupported { reason: error.to_string() },
            Ok(()) => EnvReport::ClusterRequired,
        };
        Err(Report::new(kind).into())
    }

    /// Checks, before anything is changed, that [`Env::wait`] can work.
    ///
    /// # Errors
    /// When the CIB is a file.
    pub fn check_wait(&self, wait: Wait) -> Result<(), Error> {
        if wait == Wait::No || self.store.is_live() {
            Ok(())
        } else if self.is_explicit_file {
            Err(Error::failed(EnvReport::WaitOnFile))
        } else {
            Err(Report::new(EnvReport::WaitOnCopy).into())
        }
    }

    /// The name of the local node.
    ///
    /// # Errors
    /// When the CIB is a file or Pacemaker does not answer.
    pub fn local_node(&mut self) -> Result<String, Error> {
        Ok(self.store.local_node()?)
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
    fn put(&mut self, before: &Document, after: &Document) -> Result<(), StoreError> {
        self.store.save(before, after)?;
        if self.store.is_live() {
            let found = crate::fence_lint::new_findings(before, after, self.paths);
            found
                .into_iter()
                .for_each(|description| self.warn(EnvReport::FencingMisconfigured { description }));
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
        self.check_values(&before, &after)?;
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

    fn check_values(&mut self, before: &Document, after: &Document) -> Result<(), Error> {
        let mut found = crate::validation::introduced(before, after);
        if !self.is_strict {
            // A placeholder would destroy the stored secret, so it stays an error.
            for report in &mut found {
                if !matches!(report.kind::<ValueReport>(), Some(ValueReport::Placeholder { .. })) {
                    report.severity = Severity::Warning;
                }
            }
        }
        self.settle(Reports(found))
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
        Error::failed(error)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Code;
    use crate::store::MemoryStore;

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
