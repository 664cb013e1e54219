//! The reader of the file, for the daemon and all tools. Only an absent file means that a host has no cluster.

use std::io::{self, ErrorKind, Read as _};
use std::path::{Path, PathBuf};

use crate::{ParseError, Section, Syntax};

/// The maximum size of a file.
const MAX_BYTES: u64 = 4 << 20;

#[derive(Debug, thiserror::Error)]
pub enum ReadError {
    #[error("cannot read {}: {source}", path.display())]
    Absent { path: PathBuf, source: io::Error },
    #[error("cannot read {}: {source}", path.display())]
    Unreadable { path: PathBuf, source: io::Error },
    #[error("{}:{}: {source}", path.display(), source.line)]
    Invalid { path: PathBuf, source: ParseError },
    #[error("{} does not name the cluster's nodes; copy it from another node", path.display())]
    Incomplete { path: PathBuf },
}

impl From<ReadError> for io::Error {
    /// The cause, without the path.
    fn from(error: ReadError) -> io::Error {
        match error {
            ReadError::Absent { source, .. } | ReadError::Unreadable { source, .. } => source,
            ReadError::Invalid { source, .. } => io::Error::new(ErrorKind::InvalidData, source),
            ReadError::Incomplete { .. } => io::Error::new(ErrorKind::InvalidData, "it has no nodes"),
        }
    }
}

/// Whether it is certain that there is no file. A link to a file system that is not mounted does not count as absent, nor does
/// a file in a directory that the user may not search.
pub fn is_absent(path: impl AsRef<Path>) -> bool {
    path.as_ref().symlink_metadata().is_err_and(|error| error.kind() == ErrorKind::NotFound)
}

/// The content of a file.
#[derive(Debug, Clone)]
pub struct File {
    path: PathBuf,
    text: String,
    is_utf8: bool,
}

impl File {
    /// Reads a file in any encoding, as Corosync does. Bytes that are not UTF-8 become U+FFFD.
    ///
    /// # Errors
    /// When the file is absent or unreadable.
    pub fn read(path: impl AsRef<Path>) -> Result<File, ReadError> {
        let path = path.as_ref().to_path_buf();
        match read_bytes(&path) {
            Ok(bytes) => Ok(File {
                path,
                text: String::from_utf8_lossy(&bytes).into_owned(),
                is_utf8: std::str::from_utf8(&bytes).is_ok(),
            }),
            Err(source) if is_absent(&path) => Err(ReadError::Absent { path, source }),
            Err(source) => Err(ReadError::Unreadable { path, source }),
        }
    }

    /// As [`File::read`], but `None` if the file is absent.
    ///
    /// # Errors
    /// When the file is unreadable.
    pub fn find(path: impl AsRef<Path>) -> Result<Option<File>, ReadError> {
        match File::read(path) {
            Err(ReadError::Absent { .. }) => Ok(None),
            other => other.map(Some),
        }
    }

    pub fn text(&self) -> &str {
        &self.text
    }

    /// Whether [`File::text`] has exactly the bytes of the file.
    pub fn is_utf8(&self) -> bool {
        self.is_utf8
    }

    /// The configuration as the daemon parses it.
    ///
    /// # Errors
    /// The first syntax error.
    pub fn parse(&self) -> Result<Section, ReadError> {
        Section::parse_as(&self.text, Syntax::Corosync)
            .map_err(|source| ReadError::Invalid { path: self.path.clone(), source })
    }

    /// As [`File::parse`], for a decision that rests on the members. An empty or truncated file can have a valid syntax.
    ///
    /// # Errors
    /// Also when there is no node.
    pub fn parse_cluster(&self) -> Result<Section, ReadError> {
        let conf = self.parse()?;
        if conf.nodes().next().is_none() {
            return Err(ReadError::Incomplete { path: self.path.clone() });
        }
        Ok(conf)
    }

    /// See [`Section::parse_lossy`].
    pub fn parse_lossy(&self) -> Section {
        Section::parse_lossy(&self.text)
    }

    /// The number of the first line that is not UTF-8 and is no comment.
    pub fn undecodable_setting(&self) -> Option<usize> {
        if self.is_utf8 {
            return None;
        }

        let is_affected =
            |line: &str| line.contains(char::REPLACEMENT_CHARACTER) && !line.trim_start().starts_with('#');
        self.text.lines().position(is_affected).map(|index| index + 1)
    }

    /// The text, in order to write it again or to send it to another node.
    ///
    /// # Errors
    /// When that would change a setting, such as a key or the name of the cluster, because it is not UTF-8.
    pub fn into_editable_text(self) -> Result<String, ReadError> {
        let Some(line) = self.undecodable_setting() else { return Ok(self.text) };
        let source =
            io::Error::new(ErrorKind::InvalidData, format!("the setting in line {line} is not UTF-8"));
        Err(ReadError::Unreadable { path: self.path, source })
    }
}

fn read_bytes(path: &Path) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    std::fs::File::open(path)?.take(MAX_BYTES + 1).read_to_end(&mut bytes)?;
    if bytes.len() as u64 > MAX_BYTES {
        let text = format!("the file exceeds the limit of {} MiB", MAX_BYTES >> 20);
        return Err(io::Error::new(ErrorKind::FileTooLarge, text));
    }
    Ok(bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(content: &[u8]) -> File {
        let scratch = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&scratch, content).unwrap();
        File::read(&scratch).unwrap()
    }

    #[test]
    fn only_a_missing_file_is_absent() {
        let scratch = tempfile::tempdir().unwrap();
        let missing = scratch.path().join("missing");
        assert!(matches!(File::read(&missing), Err(ReadError::Absent { .. })));
        assert!(File::find(&missing).unwrap().is_none());

        let link = scratch.path().join("link");
        std::os::unix::fs::symlink(&missing, &link).unwrap();
        for path in [&link, scratch.path(), Path::new("/dev/zero")] {
            assert!(matches!(File::find(path), Err(ReadError::Unreadable { .. })), "{}", path.display());
        }
    }

    #[test]
    fn an_invalid_file_names_its_line_and_its_cluster() {
        let invalid = file(b"totem {\ncluster_name: c\noops\n}\n");
        assert!(matches!(invalid.parse(), Err(ReadError::Invalid { source, .. }) if source.line == 3));
        assert_eq!(invalid.parse_lossy().cluster_name(), Some("c"));
    }

    #[test]
    fn an_empty_file_is_no_cluster_of_zero_nodes() {
        assert!(matches!(file(b"").parse_cluster(), Err(ReadError::Incomplete { .. })));
        assert!(file(b"nodelist {\nnode {\nname: n1\n}\n}\n").parse_cluster().is_ok());
    }

    #[test]
    fn a_comment_may_have_any_encoding() {
        let commented = file(b"  # Configuraci\xf3n\ntotem {\ncluster_name: c\n}\n");
        assert_eq!(commented.parse().unwrap().cluster_name(), Some("c"));
        assert!(commented.into_editable_text().is_ok());
    }

    #[test]
    fn a_setting_that_is_not_utf8_is_never_written_back() {
        let latin1 = file(b"totem {\ncluster_name: cl\xfaster\n}\n");
        assert!(latin1.parse().is_ok());
        assert!(latin1.into_editable_text().unwrap_err().to_string().contains("line 2"));
    }
}
