//! Configurations that this node has discarded, and that the daemon has kept for the administrator.

use std::path::Path;

use cib::Note;

use crate::store::{CIB_DIRECTORY, FALLBACK, REJECTED};

/// Local changes that were discarded in favour of another partition's configuration; listed until their file is removed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LostChanges {
    pub file: String,
    /// The command that shows the changes.
    pub show_command: String,
    /// The command that applies the changes to the current configuration.
    pub apply_command: String,
}

/// The changes archived on this node, oldest first; empty if the directory is unreadable.
pub fn lost_changes() -> Vec<LostChanges> {
    lost_changes_in(Path::new(CIB_DIRECTORY))
}

fn lost_changes_in(directory: &Path) -> Vec<LostChanges> {
    let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
    let mut notes: Vec<Note> =
        entries.filter_map(|entry| Note::of_file(entry.file_name().to_str()?)).collect();
    notes.sort();
    let directory = directory.display().to_string();
    let describe = |note: Note| LostChanges {
        file: format!("{directory}/{}", note.file()),
        show_command: note.show_command(&directory),
        apply_command: note.apply_command(&directory),
    };
    notes.into_iter().map(describe).collect()
}

/// A stored CIB that this node could not use at a start; listed until its file is removed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RejectedCib {
    pub file: String,
    /// The file with the earlier version from which the node started. Without one, it started with an empty configuration.
    pub fallback: Option<String>,
}

/// `None` also if the directory is unreadable.
pub fn rejected_cib() -> Option<RejectedCib> {
    rejected_cib_in(Path::new(CIB_DIRECTORY))
}

pub(crate) fn rejected_cib_in(directory: &Path) -> Option<RejectedCib> {
    let existing = |name: &str| {
        let path = directory.join(name);
        path.exists().then(|| path.display().to_string())
    };
    Some(RejectedCib { file: existing(REJECTED)?, fallback: existing(FALLBACK) })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_entry_for_each_partition() {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path().to_owned();
        for note in [Note(10), Note(2)] {
            std::fs::write(directory.join(note.file()), "").unwrap();
            std::fs::write(directory.join(note.base_file()), "").unwrap();
        }
        let found = lost_changes_in(&directory);
        std::fs::remove_dir_all(&directory).unwrap();
        let files: Vec<&str> = found.iter().filter_map(|changes| changes.file.rsplit('/').next()).collect();
        assert_eq!(files, ["split-2.xml", "split-10.xml"]);
        assert!(found[0].apply_command.contains("split-2.base.xml"), "{found:?}");
        assert!(lost_changes_in(&directory).is_empty());
    }
}
