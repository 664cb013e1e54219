//! Where the CIB is read from and written to.

use std::path::PathBuf;

pub use pacemaker_client::command::Purpose;
use pacemaker_client::{Cib, Place};

use xml::Document;

use crate::report::{Code, Kind, Payload};

/// A CIB could not be read or written.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum StoreError {
    /// Pacemaker is not running on this node.
    #[error("unable to get cib")]
    NotRunning,
    #[error("{path}: {cause}")]
    File { path: String, cause: String },
    /// Pacemaker refused the change, with this message.
    #[error("Unable to update cib\n{0}")]
    Refused(String),
    /// Pacemaker did not answer, so the change may or may not have been applied.
    #[error("Unable to update cib\n{0}")]
    Unanswered(String),
    #[error("unable to get cib, {0}")]
    Unreadable(String),
    #[error("this requires a live cluster and cannot be done on a copy of the configuration")]
    NeedsCluster,
    #[error("waiting timeout")]
    Timeout,
}

impl Kind for StoreError {
    fn code(&self) -> Code {
        match self {
            StoreError::NotRunning => Code::CibLoadError,
            StoreError::Unreadable(_) => Code::CibLoadErrorBadFormat,
            StoreError::Refused(_) | StoreError::Unanswered(_) => Code::CibPushError,
            StoreError::NeedsCluster => Code::LiveEnvironmentRequired,
            StoreError::Timeout => Code::WaitForIdleTimedOut,
            StoreError::File { .. } => Code::Other,
        }
    }

    fn payload(&self) -> Payload {
        match self {
            StoreError::Refused(reason)
            | StoreError::Unanswered(reason)
            | StoreError::Unreadable(reason)
            | StoreError::File { cause: reason, .. } => {
                Payload::from_iter([("reason".into(), reason.as_str().into())])
            }
            StoreError::NotRunning | StoreError::NeedsCluster | StoreError::Timeout => Payload::new(),
        }
    }
}

/// A place that holds a CIB.
pub trait Store {
    /// Pacemaker may restart before the next use, which then opens a new connection.
    fn expect_restart(&mut self) {}

    /// The whole CIB.
    ///
    /// # Errors
    /// When it cannot be reached or is not a CIB.
    fn load(&mut self) -> Result<Document, StoreError>;

    /// Applies the difference between `before` (as loaded) and `after`. Nothing changes on error.
    ///
    /// # Errors
    /// When the change is refused or conflicts with a concurrent one.
    fn save(&mut self, before: &Document, after: &Document) -> Result<(), StoreError>;

    /// The location of the CIB.
    fn place(&self) -> Place;

    /// Whether this is the running cluster rather than a file.
    fn is_live(&self) -> bool {
        self.place().is_live()
    }

    /// Pacemaker's name for the local node.
    ///
    /// # Errors
    /// For a file, or when Pacemaker does not answer.
    fn local_node(&mut self) -> Result<String, StoreError> {
        Err(StoreError::NeedsCluster)
    }

    /// Waits until the cluster is idle, for at most `limit_s` seconds if given.
    ///
    /// # Errors
    /// For a file, when the timeout expires, or when Pacemaker stops.
    fn wait_idle(&mut self, _limit_s: Option<u64>) -> Result<(), StoreError> {
        Err(StoreError::NeedsCluster)
    }
}

impl<S: Store + ?Sized> Store for &mut S {
    fn expect_restart(&mut self) {
        (**self).expect_restart();
    }

    fn load(&mut self) -> Result<Document, StoreError> {
        (**self).load()
    }

    fn save(&mut self, before: &Document, after: &Document) -> Result<(), StoreError> {
        (**self).save(before, after)
    }

    fn place(&self) -> Place {
        (**self).place()
    }

    fn is_live(&self) -> bool {
        (**self).is_live()
    }

    fn local_node(&mut self) -> Result<String, StoreError> {
        (**self).local_node()
    }

    fn wait_idle(&mut self, limit_s: Option<u64>) -> Result<(), StoreError> {
        (**self).wait_idle(limit_s)
    }
}

/// A CIB in memory, for tests and multi-step operations.
#[derive(Debug)]
pub struct MemoryStore(pub Document);

impl Store for MemoryStore {
    fn load(&mut self) -> Result<Document, StoreError> {
        Ok(self.0.clone())
    }

    fn save(&mut self, _before: &Document, after: &Document) -> Result<(), StoreError> {
        self.0 = after.clone();
        Ok(())
    }

    fn place(&self) -> Place {
        Place::File("(memory)".into())
    }
}

/// A CIB in a file: `pcs -f`, or what `CIB_file` or `CIB_shadow` name.
#[derive(Debug)]
pub struct FileStore {
    place: Place,
    /// The file as it was last read.
    file: Option<Cib>,
}

/// The client name recorded with changes, unless a store is given another.
pub const CLIENT: &str = "pcs";

impl FileStore {
    pub fn new(place: Place) -> Self {
        FileStore { place, file: None }
    }

    /// Reads the file, unless it is unchanged.
    fn cib(&mut self) -> Result<&mut Cib, pacemaker_client::Error> {
        let current = self.file.take().filter(|cib| matches!(cib, Cib::File(file) if file.is_current()));
        let cib = match current {
            Some(cib) => cib,
            None => Cib::open(CLIENT, &self.place)?,
        };
        Ok(self.file.insert(cib))
    }

    fn fault(&self, error: &pacemaker_client::Error) -> StoreError {
        let path = self.place.path().unwrap_or_default().display().to_string();
        match error {
            pacemaker_client::Error::File { cause, .. } => StoreError::File { path, cause: cause.clone() },
            // The change is invalid, not the file.
            unfit if unfit.cib() == Some(base::CibError::SchemaValidation) => {
                StoreError::Refused(unfit.explained())
            }
            // The CIB of another host has no path.
            denied if path.is_empty() && denied.cib().is_some() => StoreError::Refused(denied.explained()),
            other if path.is_empty() => StoreError::Unreadable(other.explained()),
            other => StoreError::File { path, cause: other.explained() },
        }
    }
}

impl Store for FileStore {
    fn load(&mut self) -> Result<Document, StoreError> {
        let found = self.cib().and_then(|cib| cib.query(None, 0));
        found.map_err(|error| self.fault(&error))
    }

    fn save(&mut self, before: &Document, after: &Document) -> Result<(), StoreError> {
        let done = self.cib().and_then(|cib| cib.apply(before, after));
        done.map_err(|error| self.fault(&error))
    }

    fn place(&self) -> Place {
        self.place.clone()
    }
}

/// A file that does not exist yet and is created by the first change. Automation does this before a cluster's first start.
#[derive(Debug)]
pub struct NewFileStore(pub PathBuf);

impl NewFileStore {
    fn file(&self) -> FileStore {
        FileStore::new(self.place())
    }
}

impl Store for NewFileStore {
    fn load(&mut self) -> Result<Document, StoreError> {
        if self.0.exists() { self.file().load() } else { Ok(cib::empty_cib()) }
    }

    fn save(&mut self, before: &Document, after: &Document) -> Result<(), StoreError> {
        if self.0.exists() {
            return self.file().save(before, after);
        }
        pacemaker_client::write_document(&self.0, before).map_err(|error| self.file().fault(&error))?;
        self.file().save(before, after).inspect_err(|_| {
            // The file did not exist before.
            let _ = std::fs::remove_file(&self.0);
        })
    }

    fn place(&self) -> Place {
        Place::File(self.0.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reading takes most of the time of a command on a large file.
    #[test]
    fn a_file_is_read_again_only_when_it_has_changed() {
        let scratch = tempfile::tempdir().unwrap();
        let path = scratch.path().join("read.xml");
        let text = |name: &str| cib::empty_cib().to_text().replace("<crm_config/>", &format!("<{name}/>"));
        std::fs::write(&path, text("crm_config")).unwrap();
        let mut store = FileStore::new(Place::File(path.clone()));
        let before = store.load().unwrap();
        let time = std::fs::metadata(&path).unwrap().modified().unwrap();
        std::fs::write(&path, text("mrc_config")).unwrap();
        let file = std::fs::File::options().write(true).open(&path).unwrap();
        file.set_modified(time).unwrap();
        assert_eq!(store.load().unwrap().to_text(), before.to_text());
        file.set_modified(time + std::time::Duration::from_secs(1)).unwrap();
        assert_ne!(store.load().unwrap().to_text(), before.to_text());
    }

    #[test]
    fn a_change_that_does_not_conform_is_refused_as_by_a_cluster() {
        let scratch = tempfile::tempdir().unwrap();
        let path = scratch.path().join("unfit.xml");
        std::fs::write(&path, cib::empty_cib().to_text()).unwrap();
        let mut store = FileStore::new(Place::File(path.clone()));
        let before = store.load().unwrap();
        let after = Document::parse(&before.to_text().replace("<nodes/>", "<nodes><odd/></nodes>")).unwrap();
        let text = store.save(&before, &after).unwrap_err().to_string();
        assert!(
            text.starts_with("Unable to update cib\nUpdate does not conform") && text.contains("odd"),
            "{text}"
        );
    }

    #[test]
    fn concurrent_changes_are_kept() {
        let scratch = tempfile::tempdir().unwrap();
        let path = scratch.path().join("both.xml");
        std::fs::write(&path, cib::empty_cib().to_text()).unwrap();
        let property = |store: &mut FileStore, name: &str| {
            let before = store.load().unwrap();
            let mut after = before.clone();
            let top = after.root_element().path(&["configuration", "crm_config"]).unwrap().id();
            let set = after.append_with(top, "cluster_property_set", &[("id", name)]);
            after.append_with(set, "nvpair", &[("id", &format!("{name}-n")), ("name", name), ("value", "1")]);
            (before, after)
        };
        let store = || FileStore::new(Place::File(path.clone()));
        let (mut one, mut other) = (store(), store());
        let (before, after) = property(&mut one, "batch-limit");
        let (old, new) = property(&mut other, "migration-limit");
        other.save(&old, &new).unwrap();
        one.save(&before, &after).unwrap();
        let text = std::fs::read_to_string(&path).unwrap();
        assert!(text.contains("batch-limit") && text.contains("migration-limit"), "{text}");
    }

    #[test]
    fn the_first_change_makes_the_file() {
        let scratch = tempfile::tempdir().unwrap();
        let path = scratch.path().join("new.xml");
        let mut store = NewFileStore(path.clone());
        let before = store.load().unwrap();
        assert!(!path.exists(), "nothing is written for a reader");
        let mut wrong = before.clone();
        let section = |cib: &Document| {
            cib.root_element().descendants().find(|one| one.name() == "crm_config").unwrap().id()
        };
        wrong.append(section(&before), "rubbish");
        assert!(store.save(&before, &wrong).is_err());
        assert!(!path.exists(), "what was refused leaves nothing");
        let mut after = before.clone();
        let set = after.append(section(&before), "cluster_property_set");
        after.set_attr(set, "id", "cib-bootstrap-options");
        store.save(&before, &after).unwrap();
        assert!(store.load().unwrap().to_pretty().contains("cib-bootstrap-options"));
    }
}
