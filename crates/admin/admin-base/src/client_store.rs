//! A [`Store`] on a connection that a front end has opened under its own client name.

use pacemaker_client::{Cib, Place};
use xml::Document;

use crate::live::LiveStore;
use crate::store::{Store, StoreError};
use crate::{Env, Error, Paths, Report};

/// For `crm` and the `crm_*` tools, which word connection errors themselves and derive their exit status from them.
#[derive(Debug)]
pub struct ClientStore {
    pub cib: Cib,
    place: Place,
    failure: Option<pacemaker_client::Error>,
}

/// Why an operation on a [`ClientStore`] failed.
#[derive(Debug)]
pub enum ClientFailure {
    /// The CIB could not be read or changed.
    Cib(pacemaker_client::Error),
    /// The operation's first error.
    Report(Report),
}

impl ClientStore {
    /// `cib` must be connected to `place`.
    pub fn new(cib: Cib, place: Place) -> ClientStore {
        ClientStore { cib, place, failure: None }
    }

    /// Runs an operation, and returns its result with its reports other than errors.
    ///
    /// # Errors
    /// If the operation fails.
    pub fn run<T>(
        &mut self,
        operation: impl FnOnce(&mut Env<'_>) -> Result<T, Error>,
    ) -> Result<(T, Vec<Report>), ClientFailure> {
        let mut reports = Vec::new();
        let error = match operation(&mut Env::new(&Paths::default(), self, &mut reports)) {
            Ok(result) => return Ok((result, reports)),
            Err(error) => error,
        };
        let first = reports.into_iter().chain(error.into_reports()).find(Report::is_error);
        let first = first.unwrap_or_else(|| Report::new(StoreError::NeedsCluster));
        Err(match self.failure.take().filter(|_| first.kind::<StoreError>().is_some()) {
            Some(failure) => ClientFailure::Cib(failure),
            None => ClientFailure::Report(first),
        })
    }
}

impl Store for ClientStore {
    fn load(&mut self) -> Result<Document, StoreError> {
        self.cib
            .query(None, 0)
            .map_err(|error| StoreError::Unreadable(self.failure.insert(error).to_string()))
    }

    fn save(&mut self, before: &Document, after: &Document) -> Result<(), StoreError> {
        self.cib.apply(before, after).map_err(|error| match self.failure.insert(error) {
            refused if refused.cib().is_some() => StoreError::Refused(refused.explained()),
            other => StoreError::Unanswered(other.explained()),
        })
    }

    fn place(&self) -> Place {
        self.place.clone()
    }

    fn local_node(&mut self) -> Result<String, StoreError> {
        if self.is_live() { LiveStore::default().local_node() } else { Err(StoreError::NeedsCluster) }
    }

    /// Nothing is in progress in a CIB file.
    fn wait_idle(&mut self, limit_s: Option<u64>) -> Result<(), StoreError> {
        if self.is_live() { LiveStore::default().wait_idle(limit_s) } else { Ok(()) }
    }
}
