//! Names of the files that preserve a partition's changes when another partition's configuration wins, and the commands that
//! use them.

/// Maximum number kept; the oldest are removed first.
pub const MAX_NOTES: usize = 10;

/// A numbered set of discarded changes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Note(pub u32);

impl Note {
    /// The note that a file of the CIB's directory belongs to.
    pub fn of_file(name: &str) -> Option<Note> {
        name.strip_prefix("split-")?.strip_suffix(".xml")?.parse().ok().map(Note)
    }

    /// The configuration that this node had.
    pub fn file(self) -> String {
        format!("split-{}.xml", self.0)
    }

    /// The common base configuration of both partitions.
    pub fn base_file(self) -> String {
        format!("split-{}.base.xml", self.0)
    }

    /// The command that shows the changes.
    pub fn show_command(self, directory: &str) -> String {
        format!("crm_diff --original {directory}/{} --new {directory}/{}", self.base_file(), self.file())
    }

    /// The command that applies the changes to the current configuration.
    pub fn apply_command(self, directory: &str) -> String {
        format!(
            "pcs cluster cib-push {directory}/{} diff-against={directory}/{}",
            self.file(),
            self.base_file()
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_belong_to_their_note() {
        assert_eq!(Note::of_file(&Note(7).file()), Some(Note(7)));
        assert_eq!(Note::of_file(&Note(7).base_file()), None, "one entry for each note");
        assert_eq!(Note::of_file("cib.xml"), None);
    }
}
