//! Changes made in one partition that are missing from the cluster's configuration.

use std::path::Path;

use cib::Note;

/// The directory in which the daemon archives them.
const DIRECTORY: &str = "/var/lib/pacemaker/cib";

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
    lost_changes_in(Path::new(DIRECTORY))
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
