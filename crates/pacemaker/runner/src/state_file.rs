//! Files under `/run` that let a restarted daemon continue where its predecessor stopped. Only root can read them.

use std::fs::{self, DirBuilder, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

/// Writes a file atomically.
pub fn write(file: &Path, text: &str) -> io::Result<()> {
    let directory = file.parent().unwrap_or(Path::new("/"));
    let new = directory.join(".new");
    let open = || OpenOptions::new().write(true).create(true).truncate(true).mode(0o600).open(&new);
    let mut opened = match open() {
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
            open()?
        }
        other => other?,
    };
    opened.write_all(text.as_bytes())?;
    fs::rename(&new, file)
}

/// The file of one resource.
pub fn file_of(directory: &Path, resource: &str) -> PathBuf {
    // Valid ids contain no slash; escaping keeps any other input inside the directory.
    directory.join(format!("{}.xml", resource.replace('/', "%2f")))
}
