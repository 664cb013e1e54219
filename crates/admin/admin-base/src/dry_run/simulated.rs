//! A cluster that exists only as a simulation. An operation runs on it unchanged, so a preview cannot differ from the
//! operation's own steps.

use pacemaker_client::Place;
use simulate::what_if::Trial;
use xml::Document;

use super::copy::checked;
use crate::store::{Store, StoreError};
use crate::{Env, Error, Force, Paths};

/// It needs no running cluster, unlike a [`super::Copy`]. Use it only inside [`super::take`].
#[derive(Debug)]
pub struct Simulated<'a> {
    pub trial: &'a mut Trial,
    /// Where operations take the CIB to be. Only on a live cluster do they wait between their steps.
    pub place: Place,
}

impl Simulated<'_> {
    /// Makes a dry run of an operation. Its reports are dropped, because they describe steps that do not take place.
    ///
    /// # Errors
    /// As the operation would fail.
    pub fn run(
        mut self,
        paths: &Paths,
        force: Force,
        operation: impl FnOnce(&mut Env<'_>) -> Result<(), Error>,
    ) -> Result<(), Error> {
        let mut reports = Vec::new();
        let (outcome, notes) =
            super::take(|| operation(&mut Env { force, ..Env::new(paths, &mut self, &mut reports) }));
        notes.refusal.map_or(outcome, Err)
    }
}

impl Store for Simulated<'_> {
    fn load(&mut self) -> Result<Document, StoreError> {
        Ok(self.trial.cib().clone())
    }

    fn save(&mut self, before: &Document, after: &Document) -> Result<(), StoreError> {
        self.trial.replace(checked(before, after, false)?);
        Ok(())
    }

    fn place(&self) -> Place {
        self.place.clone()
    }

    fn wait_idle(&mut self, _limit_s: Option<u64>) -> Result<(), StoreError> {
        self.trial.wait().map_err(|error| StoreError::Unreadable(error.to_string()))
    }
}
