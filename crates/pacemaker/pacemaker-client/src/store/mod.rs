//! The stored CIB: `cib.xml` with `cib.xml.sig`, and a history of `cib-N.raw`. The daemon and the commands that change a
//! stopped node both write it through [`Store`].
//!
//! A new state is written to a temporary file, synced and renamed over the old one, so a complete state always exists. The
//! signature is upstream's MD5 digest. A file written by upstream or edited by hand is used only if its signature matches or
//! is missing; Relevo's own files are self-verifying ([`cib::to_file`]). Owner and modes are upstream's, so that upstream
//! Pacemaker can take over the directory.

use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt, chown, fchown};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use cib::{Lineage, Lost, MAX_NOTES, Note, State};
use xml::Document;

pub const CIB_DIRECTORY: &str = "/var/lib/pacemaker/cib";
/// Number of earlier states kept.
const HISTORY: u32 = 100;
const MODE: u32 = 0o600;
const DIRECTORY_MODE: u32 = 0o750;
/// The configuration before the first change that was made without the other nodes.
const BASE: &str = "split-base.xml";
/// The `cib.xml` that the daemon could not use at a start; empty if there was none.
pub(crate) const REJECTED: &str = "rejected.xml";
/// The earlier state that it used instead, if there was one.
pub(crate) const FALLBACK: &str = "rejected.base.xml";

/// The directory of the CIB.
#[derive(Debug)]
pub struct Store {
    directory: PathBuf,
    /// User and group of the files, where they exist.
    owner: Option<(u32, u32)>,
    /// The current content of `BASE`.
    base: Option<Arc<Document>>,
}

/// Where a state came from.
#[derive(Debug)]
pub enum Loaded {
    /// From `cib.xml`.
    Current(State),
    /// `cib.xml` was unusable; this is the newest usable earlier state.
    History(State, Rejection),
    /// No CIB has been stored yet.
    Nothing,
    /// Files exist but none is usable.
    Unusable(Rejection),
}

/// Why `cib.xml` was not used.
#[derive(Debug)]
pub struct Rejection {
    pub reason: String,
    /// The name of the file that was used instead.
    fallback: Option<String>,
}

/// The contents of `cib.xml` and `cib.xml.sig`.
#[derive(Debug)]
pub struct Signed {
    pub text: String,
    pub digest: String,
}

impl Signed {
    pub fn new(cib: &Document, lineage: &Lineage) -> Signed {
        let cib = cib::without_status(cib.clone());
        Signed { text: cib::to_file(&cib, lineage), digest: cib.digest_on_disk() }
    }
}

/// Why a stored CIB cannot be used.
#[derive(Debug, thiserror::Error)]
enum ReadError {
    #[error("{0}: {1}")]
    Io(PathBuf, std::io::Error),
    #[error("{0}: not a CIB, or corrupt")]
    Damaged(PathBuf),
    #[error("{0}: digest mismatch")]
    Signature(PathBuf),
}

impl Store {
    pub fn new(directory: impl Into<PathBuf>, owner: Option<(u32, u32)>) -> Self {
        Store { directory: directory.into(), owner, base: None }
    }

    /// The store whose `cib.xml` is at this path: that of this node, or a copy of one with its signature.
    pub(crate) fn of_file(path: &Path) -> Option<Store> {
        let path = std::path::absolute(path).ok()?;
        let directory = fs::canonicalize(path.parent()?).ok()?;
        let is_own = fs::canonicalize(CIB_DIRECTORY).is_ok_and(|own| own == directory);
        if !path.ends_with("cib.xml") || !(is_own || directory.join("cib.xml.sig").exists()) {
            return None;
        }

        // Upstream's daemon cannot read a file that root has taken over.
        let found = fs::metadata(&path).or_else(|_| fs::metadata(&directory)).ok()?;
        Some(Store::new(directory, Some((found.uid(), found.gid()))))
    }

    fn path(&self, name: &str) -> PathBuf {
        self.directory.join(name)
    }

    /// Fixes the ownership of files from earlier releases, and of files created by root.
    ///
    /// # Errors
    /// Any I/O error.
    pub fn fix_ownership(&self) -> io::Result<()> {
        let (Some((user, group)), true) = (self.owner, self.directory.exists()) else { return Ok(()) };
        chown(&self.directory, Some(user), Some(group))?;
        fs::set_permissions(&self.directory, Permissions::from_mode(DIRECTORY_MODE))?;
        for entry in fs::read_dir(&self.directory)? {
            let entry = entry?;
            if entry.file_type()?.is_file() {
                chown(entry.path(), Some(user), Some(group))?;
            }
        }
        Ok(())
    }

    /// Reads the newest usable state.
    pub fn load(&self) -> Loaded {
        let base = fs::read(self.path(BASE)).ok().and_then(|bytes| Document::parse_bytes(&bytes).ok());
        let base = base.map(Arc::new);
        let reason = match self.read("cib.xml") {
            Ok(state) => return Loaded::Current(State { base, ..state }),
            Err(reason) => reason.to_string(),
        };
        let numbers = self.history_numbers();
        for name in numbers.iter().map(|number| format!("cib-{number}.raw")) {
            if let Ok(state) = self.read(&name) {
                return Loaded::History(State { base, ..state }, Rejection { reason, fallback: Some(name) });
            }
        }
        let is_new = !self.path("cib.xml").exists() && numbers.is_empty();
        if is_new { Loaded::Nothing } else { Loaded::Unusable(Rejection { reason, fallback: None }) }
    }

    /// Keeps the rejected `cib.xml` and the state that replaces it, so that the status can report them.
    ///
    /// # Errors
    /// Any I/O error.
    pub fn keep_rejected(&self, rejection: &Rejection) -> io::Result<()> {
        let _ = fs::remove_file(self.path(REJECTED));
        let _ = fs::remove_file(self.path(FALLBACK));

        // Links need no space, and a full disk is a common cause of the damage.
        if let Some(name) = &rejection.fallback {
            fs::hard_link(self.path(name), self.path(FALLBACK))?;
        }
        match fs::hard_link(self.path("cib.xml"), self.path(REJECTED)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => self.replace(REJECTED, b""),
            result => result,
        }
    }

    /// The earlier states: when each was written, and its number.
    fn history(&self) -> impl Iterator<Item = (Option<SystemTime>, u32)> {
        let entries = fs::read_dir(&self.directory).into_iter().flatten().flatten();
        entries.filter_map(|entry| {
            let name = entry.file_name().into_string().ok()?;
            let number = name.strip_prefix("cib-")?.strip_suffix(".raw")?.parse().ok()?;
            Some((entry.metadata().and_then(|file| file.modified()).ok(), number))
        })
    }

    /// Numbers of the earlier states, newest first.
    fn history_numbers(&self) -> Vec<u32> {
        let mut numbers: Vec<u32> = self.history().map(|(_, number)| number).collect();
        // The numbers wrap around: the newest is the one before the next to be written.
        let next = self.next_number();
        numbers.sort_by_key(|number| (next + 2 * HISTORY - 1 - number % HISTORY) % HISTORY);
        numbers
    }

    /// The next history number. Whatever damaged `cib.xml` may also have damaged the counter file. Timestamps are used only
    /// in that case, since the clock may have been set back.
    fn next_number(&self) -> u32 {
        let text = fs::read_to_string(self.path("cib.last")).unwrap_or_default();
        let told = text.trim().parse::<u32>().ok();
        let next = told.or_else(|| self.history().max().map(|(_, newest)| newest.saturating_add(1)));
        next.unwrap_or(0) % HISTORY
    }

    /// Writes a state without its status section, and archives the previous one.
    ///
    /// # Errors
    /// Any I/O error; the old state is then unchanged.
    pub fn save(&mut self, state: &State) -> io::Result<()> {
        self.make_directory()?;
        self.save_base(state.base.as_ref())?;
        self.write(&state.cib, &state.lineage)
    }

    /// Writes a configuration that a command has derived from the stored one.
    pub(crate) fn save_edited(&self, edited: &Document) -> io::Result<()> {
        // A node that returns with the previous configuration has lost no change.
        let mut lineage = Lineage::default();
        if let Ok(previous) = self.read("cib.xml") {
            lineage = previous.lineage;
            lineage.add(&previous.cib);
        }
        self.write(edited, &lineage)
    }

    fn write(&self, cib: &Document, lineage: &Lineage) -> io::Result<()> {
        let Signed { text, digest } = Signed::new(cib, lineage);
        let signature = self.path("cib.xml.sig");
        if fs::read_to_string(&signature).is_ok_and(|old| old.trim() == digest) {
            // The configuration is unchanged, so a history entry would be a duplicate.
            self.replace("cib.xml", text.as_bytes())?;
            return File::open(&self.directory)?.sync_all();
        }
        let file = self.prepare("cib.xml", text.as_bytes())?;
        self.archive();
        fs::rename(&file, self.path("cib.xml"))?;
        // Clients wait for their changes to be durable, and every synced file costs as much as the first. Relevo does not
        // need the signature to read the state; upstream's programs do.
        self.write_behind("cib.xml.sig", &digest)?;
        File::open(&self.directory)?.sync_all()
    }

    fn make_directory(&self) -> io::Result<()> {
        if self.directory.exists() {
            return Ok(());
        }
        fs::create_dir_all(&self.directory)?;
        self.fix_ownership()
    }

    fn save_base(&mut self, base: Option<&Arc<Document>>) -> io::Result<()> {
        match (base, &self.base) {
            (Some(new), Some(old)) if Arc::ptr_eq(new, old) => {}
            (Some(new), _) => {
                self.replace(BASE, new.to_pretty().as_bytes())?;
                self.base = Some(new.clone());
            }
            (None, _) => {
                let _ = fs::remove_file(self.path(BASE));
                self.base = None;
            }
        }
        Ok(())
    }

    /// Archives a node's changes that were superseded by another configuration. Only the newest are kept.
    ///
    /// # Errors
    /// Any I/O error.
    pub fn keep(&self, lost: &Lost) -> io::Result<Note> {
        self.make_directory()?;
        let names =
            fs::read_dir(&self.directory)?.flatten().filter_map(|entry| entry.file_name().into_string().ok());
        let mut notes: Vec<Note> = names.filter_map(|name| Note::of_file(&name)).collect();
        notes.sort();
        let note = Note(notes.last().map_or(1, |last| last.0.saturating_add(1)));
        self.replace(&note.base_file(), lost.base.to_pretty().as_bytes())?;
        self.replace(&note.file(), lost.ours.to_pretty().as_bytes())?;
        for old in notes.iter().rev().skip(MAX_NOTES - 1) {
            let _ = fs::remove_file(self.path(&old.file()));
            let _ = fs::remove_file(self.path(&old.base_file()));
        }
        Ok(note)
    }

    fn replace(&self, name: &str, content: &[u8]) -> io::Result<()> {
        fs::rename(self.prepare(name, content)?, self.path(name))
    }

    /// Writes and syncs a temporary file next to the one that it will replace.
    fn prepare(&self, name: &str, content: &[u8]) -> io::Result<PathBuf> {
        let path = self.path(&format!(".{name}.new"));
        let written = self.write_new(&path, content).and_then(|file| file.sync_all());
        if let Err(error) = written {
            let _ = fs::remove_file(&path);
            return Err(error);
        }
        Ok(path)
    }

    /// Replaces a file that may be lost in a power cut.
    fn write_behind(&self, name: &str, content: &str) -> io::Result<()> {
        let path = self.path(&format!(".{name}.new"));
        self.write_new(&path, content.as_bytes())?;
        fs::rename(path, self.path(name))
    }

    fn write_new(&self, path: &Path, content: &[u8]) -> io::Result<File> {
        let _ = fs::remove_file(path);
        let mut file = OpenOptions::new().write(true).create_new(true).mode(MODE).open(path)?;
        if let Some((user, group)) = self.owner {
            fchown(&file, Some(user), Some(group))?;
        }
        file.write_all(content)?;
        Ok(file)
    }

    /// Archives the state that is about to be replaced. A failure must not prevent the new write.
    fn archive(&self) {
        let current = self.path("cib.xml");
        if !current.exists() {
            return;
        }
        let number = self.next_number();
        let raw = self.path(&format!("cib-{number}.raw"));
        let signature = self.path(&format!("cib-{number}.raw.sig"));
        let _ = fs::remove_file(&raw);
        let _ = fs::remove_file(&signature);
        if fs::hard_link(&current, &raw).is_ok() {
            let _ = fs::hard_link(self.path("cib.xml.sig"), &signature);
            let _ = self.write_behind("cib.last", &format!("{}\n", (number + 1) % HISTORY));
        }
    }

    fn read(&self, name: &str) -> Result<State, ReadError> {
        let path = self.path(name);
        let bytes = fs::read(&path).map_err(|error| ReadError::Io(path.clone(), error))?;
        let read = cib::from_file(&bytes);
        let (cib, lineage) = read.map_err(|_| ReadError::Damaged(path.clone()))?;
        // A missing signature is accepted, as upstream: the file was installed manually.
        let signature = fs::read_to_string(self.path(&format!("{name}.sig")));
        if lineage.is_none() && signature.is_ok_and(|signature| !cib.has_digest_on_disk(signature.trim())) {
            return Err(ReadError::Signature(path));
        }
        Ok(State { cib, lineage: lineage.unwrap_or_default(), base: None })
    }
}

#[cfg(test)]
mod tests;
