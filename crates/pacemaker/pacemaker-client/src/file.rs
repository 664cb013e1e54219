//! A CIB in a file: the same operations as on the live CIB, assuming no concurrent writer.

use std::io::Write;
use std::os::unix::fs::{MetadataExt, OpenOptionsExt, PermissionsExt};
use std::path::{Path, PathBuf};

use cib::{Operation, Request};
use xml::Document;

use crate::cib::{Answer, Change};
use crate::error::Error;
use crate::store::Store;

/// The file name that selects standard input.
const STANDARD_INPUT: &str = "-";

/// A CIB in a file. Changes are written immediately, through a temporary file in the same directory.
#[derive(Debug)]
pub struct FileCib {
    path: PathBuf,
    client: String,
    content: Document,
    /// The user whose ACLs apply; none if empty.
    pub(crate) acts_for: String,
    /// The file is compressed, and therefore read-only.
    packed: bool,
    /// The file's state when it was read.
    state: Option<State>,
}

/// Changes whenever a file is written: its identity, length and modification time.
type State = (u64, u64, i64, i64);

fn state(path: &Path) -> Option<State> {
    let found = std::fs::metadata(path).ok()?;
    Some((found.ino(), found.len(), found.mtime(), found.mtime_nsec()))
}

/// Reads XML from a file in any supported format; `-` is standard input.
///
/// # Errors
/// If the file cannot be read or is not XML.
pub fn read_document(path: &Path) -> Result<Document, Error> {
    read(path).map(|(document, _)| document)
}

/// The document, and whether the file is compressed.
fn read(path: &Path) -> Result<(Document, bool), Error> {
    let fault = |cause: String| Error::File { path: path.display().to_string(), cause };
    let bytes = if path.as_os_str() == STANDARD_INPUT {
        sys::file::read_stream(std::io::stdin().lock())
    } else {
        sys::file::read_input(path)
    };
    let bytes = bytes.map_err(|e| fault(e.to_string()))?;
    let document = Document::parse_bytes(&bytes).map_err(|e| fault(e.to_string()))?;
    Ok((document, xml::is_packed(&bytes)))
}

/// Writes a CIB to a file, through a temporary file in the same directory. A new file is accessible only to its owner,
/// because a CIB may contain passwords. The stored CIB is also signed, because the daemon would otherwise discard it.
///
/// # Errors
/// When it cannot be written.
pub fn write_document(path: &Path, content: &Document) -> Result<(), Error> {
    let fault = |e: std::io::Error| Error::File { path: path.display().to_string(), cause: e.to_string() };
    // Preserve a symbolic link by writing to its target.
    let path = &std::fs::canonicalize(path).unwrap_or_else(|_| path.to_path_buf());
    if let Some(store) = Store::of_file(path) {
        return store.save_edited(content).map_err(fault);
    }

    let beside = |ending: &str| {
        let mut name = path.as_os_str().to_os_string();
        name.push(ending);
        PathBuf::from(name)
    };
    let temporary = beside(".new");
    let mode = std::fs::metadata(path).map_or(0o600, |old| old.permissions().mode());
    let _ = std::fs::remove_file(&temporary);
    let mut options = std::fs::OpenOptions::new();
    let new = options.write(true).create_new(true).mode(mode & 0o7777).open(&temporary);
    let text = content.to_pretty();
    let old = std::fs::OpenOptions::new().write(true).open(path).ok();
    // A file with another hard link is someone's copy.
    let old = old.filter(|old| old.metadata().is_ok_and(|old| old.is_file() && old.nlink() == 1));
    let aside = beside(".new.former");
    let _ = std::fs::remove_file(&aside);
    let written = new.and_then(|mut file| file.write_all(text.as_bytes())).and_then(|()| {
        // On file systems without hard links, the old file cannot be restored.
        let _ = old.as_ref().map(|_| std::fs::hard_link(path, &aside));
        std::fs::rename(&temporary, path)
    });
    if let (Ok(()), Some(old)) = (&written, old) {
        // The change has succeeded even if holders of the old file do not see it.
        let _ = keep_for_holders(old, &text, &aside, path);
    }
    let _ = std::fs::remove_file(&aside);
    written.map_err(|error| {
        // A partial file would only waste scarce disk space.
        let _ = std::fs::remove_file(&temporary);
        fault(error)
    })
}

/// Lets programs that hold the old file open see this and later changes; upstream `pcs` relies on that for its temporary
/// files. The old file is rewritten while moved aside, then renamed back.
fn keep_for_holders(mut old: std::fs::File, text: &str, aside: &Path, path: &Path) -> std::io::Result<()> {
    old.set_len(0)?;
    old.write_all(text.as_bytes())?;
    std::fs::rename(aside, path)
}

impl FileCib {
    /// Reads the file.
    ///
    /// # Errors
    /// If the file cannot be read or is not XML.
    pub fn open(path: PathBuf, client: &str) -> Result<FileCib, Error> {
        let state = state(&path);
        let (mut content, packed) = read(&path)?;
        // A change copies it several times, and compares the copies.
        content.share();
        Ok(FileCib { path, client: client.to_string(), content, acts_for: acting_user(), packed, state })
    }

    /// Whether the file is unchanged since it was read. Standard input can be read only once.
    pub fn is_current(&self) -> bool {
        self.path.as_os_str() == STANDARD_INPUT || (self.state.is_some() && self.state == state(&self.path))
    }

    /// Replaces the whole CIB with `after`, provided that it still equals `before`. Returns `None` and changes nothing if it
    /// does not, or if a plain replacement is not enough.
    pub(crate) fn replace(&mut self, before: &Document, after: &Document) -> Option<Result<(), Error>> {
        let is = |one: &Document, other: &Document| one.is_same(one.root(), other, other.root());
        let has_own_words = !before.attrs(before.root()).eq(after.attrs(after.root()));
        if !self.acts_for.is_empty() || has_own_words || !is(&self.content, before) {
            return None;
        }
        if is(before, after) {
            return Some(Ok(()));
        }
        let change = Change { operation: Operation::Replace, section: None, input: Some(after), options: 0 };
        match self.change(&change) {
            Err(Error::Refused { .. }) => None,
            result => Some(result.map(|_| ())),
        }
    }

    /// As [`crate::Cib::query`].
    ///
    /// # Errors
    /// As [`crate::Cib::query`].
    pub fn query(&self, section: Option<&str>, options: u32) -> Result<Document, Error> {
        let refused = |error| Error::Refused { error, details: None };
        let groups = groups_of(&self.acts_for);
        let user = cib::acl::User { name: &self.acts_for, groups: &groups };
        let rights = cib::acl::Rights::of(&self.content, user);
        let part = rights.map(|rights| rights.readable(&self.content)).transpose().map_err(refused)?;
        cib::query(part.as_ref().unwrap_or(&self.content), section, options).map_err(refused)
    }

    /// As [`crate::Cib::change`].
    ///
    /// # Errors
    /// As [`crate::Cib::change`]; also when the file cannot be written.
    pub fn change(&mut self, change: &Change<'_>) -> Result<Answer, Error> {
        let groups = groups_of(&self.acts_for);
        let request = Request {
            operation: change.operation,
            section: change.section,
            options: change.options,
            input: change.input.map(Document::root_element),
            origin: "",
            client: &self.client,
            user: "",
            rights_of: cib::acl::User { name: &self.acts_for, groups: &groups },
            written: "",
            keep_version: false,
        };
        let outcome = cib::perform(&self.content, &request)
            .map_err(|failure| Error::Refused { error: failure.error, details: failure.details })?;
        if change.options & cib::options::DRY_RUN == 0 {
            let before = std::mem::replace(&mut self.content, outcome.cib);
            keep_origin(&before, &mut self.content);
            if let Err(error) = self.write() {
                self.content = before;
                return Err(error);
            }
        }
        Ok(None)
    }

    fn write(&mut self) -> Result<(), Error> {
        if self.path.as_os_str() == STANDARD_INPUT {
            let cause = "standard input cannot be modified; set CIB_file to a file".into();
            return Err(Error::File { path: STANDARD_INPUT.into(), cause });
        }
        if self.packed {
            let cause = "the file is compressed and therefore read-only: decompress it to modify it".into();
            return Err(Error::File { path: self.path.display().to_string(), cause });
        }
        write_document(&self.path, &self.content)?;
        self.state = state(&self.path);
        Ok(())
    }
}

/// The origin attributes describe the last change to the live cluster, so a file keeps its values. They also keep their
/// places, because another order of the root's attributes is a difference to `crm_diff`.
fn keep_origin(before: &Document, after: &mut Document) {
    let root = after.root();
    let changed: Vec<(String, String)> =
        after.attrs(root).map(|(name, value)| (name.into(), value.into())).collect();

    after.clear_attrs(root);
    for (name, value) in before.root_element().attrs() {
        if cib::STAMPS.contains(&name) || changed.iter().any(|(kept, _)| kept == name) {
            after.set_attr(root, name, value);
        }
    }
    for (name, value) in changed.iter().filter(|(name, _)| !cib::STAMPS.contains(&name.as_str())) {
        after.set_attr(root, name, value);
    }
}

/// The user on whose behalf a privileged program acts, as requested by `pcsd`. That user's ACLs apply.
pub(crate) fn acting_user() -> String {
    std::env::var("CIB_user").unwrap_or_default()
}

fn groups_of(user: &str) -> Vec<String> {
    if user.is_empty() { Vec::new() } else { sys::accounts::groups_of(user) }
}

#[cfg(test)]
mod tests {
    use std::io::Read;

    use super::*;

    #[test]
    fn open_handles_see_the_change_and_copies_do_not() {
        let scratch = tempfile::tempdir().unwrap();
        let folder = scratch.path().to_owned();
        let (path, copy) = (folder.join("cib.xml"), folder.join("copy.xml"));
        let document = |name: &str| Document::parse(&format!("<{name}/>")).unwrap();
        write_document(&path, &document("old")).unwrap();
        let mut held = std::fs::File::open(&path).unwrap();
        write_document(&path, &document("between")).unwrap();
        write_document(&path, &document("new")).unwrap();
        assert_eq!(std::fs::read_dir(&folder).unwrap().count(), 1);
        let mut text = String::new();
        held.read_to_string(&mut text).unwrap();
        assert!(text.contains("<new/>"), "{text}");
        std::fs::hard_link(&path, &copy).unwrap();
        write_document(&path, &document("newest")).unwrap();
        assert!(std::fs::read_to_string(&copy).unwrap().contains("<new/>"));
    }

    #[test]
    fn a_file_that_cannot_be_written_leaves_nothing_behind() {
        let scratch = tempfile::tempdir().unwrap();
        let folder = scratch.path().join("write");
        let taken = folder.join("taken");
        std::fs::create_dir_all(taken.join("by something")).unwrap();
        assert!(write_document(&taken, &Document::new("cib")).is_err());
        assert_eq!(std::fs::read_dir(&folder).unwrap().count(), 1);
    }
}
