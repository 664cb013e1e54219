//! The CIB on disk: `cib.xml` with `cib.xml.sig`, and a history of `cib-N.raw`.
//!
//! A new state is written to a temporary file, synced and renamed over the old one, so a complete state always exists. The
//! signature is upstream's MD5 digest. A file written by upstream or edited by hand is used only if its signature matches or
//! is missing; Relevo's own files are self-verifying ([`cib::to_file`]). Owner and modes are upstream's, so that upstream
//! Pacemaker can take over the directory.

use std::fs::{self, File, OpenOptions, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::{OpenOptionsExt, PermissionsExt, chown, fchown};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::SystemTime;

use cib::{Lost, MAX_NOTES, Note, State};
use xml::Document;

/// Number of earlier states kept.
const HISTORY: u32 = 100;
const MODE: u32 = 0o600;
const DIRECTORY_MODE: u32 = 0o750;
/// The configuration before the first change that was made without the other nodes.
const BASE: &str = "split-base.xml";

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
    /// `cib.xml` was unusable (the reason); this is the newest usable earlier state.
    History(State, String),
    /// No CIB has been stored yet.
    Nothing,
    /// Files exist but none is usable; holds the reason.
    Unusable(String),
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
            Err(reason) => reason,
        };
        let numbers = self.history_numbers();
        for number in &numbers {
            if let Ok(state) = self.read(&format!("cib-{number}.raw")) {
                return Loaded::History(State { base, ..state }, reason.to_string());
            }
        }
        let is_new = !self.path("cib.xml").exists() && numbers.is_empty();
        if is_new { Loaded::Nothing } else { Loaded::Unusable(reason.to_string()) }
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
        let cib = cib::without_status(state.cib.clone());
        let (text, digest) = (cib::to_file(&cib, &state.lineage), cib.digest_on_disk());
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
mod tests {
    use super::*;
    use std::os::unix::fs::MetadataExt;

    fn state(epoch: u32) -> State {
        let text =
            format!("<cib admin_epoch='0' epoch='{epoch}' num_updates='0'><configuration/><status/></cib>");
        let lineage = cib::Lineage::parse("ancestors=05");
        State { cib: Document::parse(&text).unwrap(), lineage, base: None }
    }

    fn epoch(loaded: Loaded) -> String {
        let epoch = |state: State| state.cib.attr(state.cib.root(), "epoch").unwrap().to_string();
        match loaded {
            Loaded::Current(state) => format!("current {}", epoch(state)),
            Loaded::History(state, _) => format!("history {}", epoch(state)),
            Loaded::Nothing => "nothing".into(),
            Loaded::Unusable(_) => "unusable".into(),
        }
    }

    /// `tests/stored` in the relevo crate holds files written by an earlier release.
    #[test]
    fn the_directory_of_a_former_release_is_used() {
        let stored = Path::new(env!("CARGO_MANIFEST_DIR")).join("../../relevo/tests/stored/cib");
        let scratch = tempfile::tempdir().unwrap();
        let mut store = Store::new(scratch.path().join("cib"), None);
        fs::create_dir_all(&store.directory).unwrap();
        for entry in fs::read_dir(stored).unwrap().flatten() {
            fs::copy(entry.path(), store.path(&entry.file_name().into_string().unwrap())).unwrap();
        }
        let has_address = |state: &State| state.cib.to_text().contains("id=\"CLUSTER_IP\"");
        let Loaded::Current(state) = store.load() else { panic!("cib.xml is refused") };
        assert!(has_address(&state));
        store.save(&State { cib: Document::parse("<cib epoch='9'/>").unwrap(), ..state }).unwrap();
        fs::write(store.path("cib.xml"), "damaged").unwrap();
        let Loaded::History(state, _) = store.load() else { panic!("the state before is not found") };
        assert!(has_address(&state));
    }

    #[test]
    fn the_newest_state_comes_back() {
        let scratch = tempfile::tempdir().unwrap();
        let mut store = Store::new(scratch.path().join("cib"), None);
        assert_eq!(epoch(store.load()), "nothing");
        for n in 1..=3 {
            store.save(&state(n)).unwrap();
        }
        let Loaded::Current(found) = store.load() else { panic!("nothing is there") };
        assert_eq!((found.lineage, found.cib.to_text()), (state(3).lineage, state(3).cib.to_text()));
        let mode = fs::metadata(store.path("cib.xml")).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o600);
    }

    #[test]
    fn a_damaged_state_is_replaced_by_the_one_before() {
        let scratch = tempfile::tempdir().unwrap();
        let mut store = Store::new(scratch.path().join("cib"), None);
        for n in 1..=3 {
            store.save(&state(n)).unwrap();
        }
        fs::write(store.path("cib.xml"), "<cib epoch='9'>").unwrap();
        assert_eq!(epoch(store.load()), "history 2");
        fs::write(store.path("cib.xml"), "<cib epoch='9'/>").unwrap();
        assert_eq!(epoch(store.load()), "history 2");
        fs::remove_file(store.path("cib.xml.sig")).unwrap();
        assert_eq!(epoch(store.load()), "current 9");
    }

    #[test]
    fn the_newest_backup_is_found_after_the_counter_wraps() {
        for saved in [99, 100, 101, 102, 150, 201] {
            let scratch = tempfile::tempdir().unwrap();
            let store = Store::new(scratch.path().join("cib"), None);
            fs::create_dir_all(&store.directory).unwrap();
            for n in 1..=saved {
                let text = cib::to_file(&state(n).cib, &state(n).lineage);
                fs::write(store.path(&format!("cib-{}.raw", (n - 1) % HISTORY)), text).unwrap();
            }
            fs::write(store.path("cib.last"), format!("{}\n", saved % HISTORY)).unwrap();
            fs::write(store.path("cib.xml"), "damaged").unwrap();
            assert_eq!(epoch(store.load()), format!("history {saved}"));
        }
    }

    #[test]
    fn the_newest_earlier_state_is_found_without_the_counter_file() {
        let scratch = tempfile::tempdir().unwrap();
        let mut store = Store::new(scratch.path().join("cib"), None);
        for n in 1..=130 {
            store.save(&state(n)).unwrap();
        }
        fs::write(store.path("cib.last"), "").unwrap();
        fs::write(store.path("cib.xml"), "damaged").unwrap();
        assert_eq!(epoch(store.load()), "history 129");
        for n in [131, 132] {
            fs::remove_file(store.path("cib.last")).unwrap();
            store.save(&state(n)).unwrap();
        }
        fs::write(store.path("cib.xml"), "damaged").unwrap();
        assert_eq!(epoch(store.load()), "history 131");
    }

    #[test]
    fn a_power_cut_before_the_signature_was_written_loses_nothing() {
        let scratch = tempfile::tempdir().unwrap();
        let mut store = Store::new(scratch.path().join("cib"), None);
        store.save(&state(1)).unwrap();
        let old_signature = fs::read(store.path("cib.xml.sig")).unwrap();
        store.save(&state(2)).unwrap();
        fs::write(store.path("cib.xml.sig"), old_signature).unwrap();
        assert_eq!(epoch(store.load()), "current 2");
    }

    #[test]
    fn files_of_earlier_releases_open_and_get_their_owner_and_modes() {
        let scratch = tempfile::tempdir().unwrap();
        let mut store = Store::new(scratch.path().join("cib"), None);
        let text = state(4).cib.to_pretty();
        fs::create_dir_all(&store.directory).unwrap();
        fs::write(store.path("cib.xml"), &text).unwrap();
        fs::write(store.path("cib.xml.sig"), state(4).cib.digest_on_disk()).unwrap();
        // Only root may change a file's owner, but any user may set it to themselves.
        let own = fs::metadata(&store.directory).unwrap();
        store.owner = Some((own.uid(), own.gid()));
        store.fix_ownership().unwrap();
        assert_eq!(own.mode() & 0o777, 0o755, "as it was");
        assert_eq!(fs::metadata(&store.directory).unwrap().mode() & 0o777, DIRECTORY_MODE);
        let Loaded::Current(found) = store.load() else { panic!("the file is good") };
        assert_eq!(found.lineage, cib::Lineage::default());
    }

    #[test]
    fn a_new_lineage_alone_adds_no_history_entry() {
        let scratch = tempfile::tempdir().unwrap();
        let mut store = Store::new(scratch.path().join("cib"), None);
        let mut state = state(1);
        store.save(&state).unwrap();
        state.lineage = cib::Lineage::parse("ancestors=06");
        store.save(&state).unwrap();
        assert!(matches!(store.load(), Loaded::Current(found) if found.lineage == state.lineage));
        assert!(store.history_numbers().is_empty());
    }

    #[test]
    fn a_failed_write_leaves_the_old_state() {
        let scratch = tempfile::tempdir().unwrap();
        let mut store = Store::new(scratch.path().join("cib"), None);
        store.save(&state(1)).unwrap();
        fs::create_dir(store.path(".cib.xml.new")).unwrap();
        assert!(store.save(&state(2)).is_err());
        assert_eq!(epoch(store.load()), "current 1");
    }

    #[test]
    fn only_the_newest_superseded_changes_are_kept() {
        let scratch = tempfile::tempdir().unwrap();
        let store = Store::new(scratch.path().join("cib"), None);
        let version = cib::Version::default();
        for n in 1..=12 {
            let base = Arc::new(state(1).cib);
            let lost = Lost { base, ours: state(n).cib, winner: "n2".into(), version };
            assert_eq!(store.keep(&lost).unwrap(), Note(n));
        }
        let kept = fs::read_dir(&store.directory).unwrap().count();
        assert_eq!(kept, 2 * MAX_NOTES);
        assert!(fs::read_to_string(store.path(&Note(12).file())).unwrap().contains("epoch=\"12\""));
    }
}
