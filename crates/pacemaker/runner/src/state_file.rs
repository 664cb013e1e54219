//! Files under `/run` that let a restarted daemon continue where its predecessor stopped. Only root can read them.

use std::fs::{self, DirBuilder, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};

use serde::Serialize;
use serde::de::DeserializeOwned;

/// Writes a file atomically.
pub fn write(file: &Path, text: &str) -> io::Result<()> {
    let directory = file.parent().unwrap_or(Path::new("/"));
    // Several processes may write to one directory.
    let new = directory.join(format!(".new-{}", std::process::id()));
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

/// Writes a value as JSON, atomically.
pub fn write_json(file: &Path, value: &impl Serialize) -> io::Result<()> {
    write(file, &serde_json::to_string(value)?)
}

/// Reads what [`write_json`] wrote; `None` if the file is missing or damaged.
pub fn read_json<T: DeserializeOwned>(file: &Path) -> Option<T> {
    serde_json::from_slice(&fs::read(file).ok()?).ok()
}

/// The file of one resource.
pub fn file_of(directory: &Path, resource: &str, extension: &str) -> PathBuf {
    // Valid ids contain no slash; escaping keeps any other input inside the directory.
    directory.join(format!("{}.{extension}", resource.replace('/', "%2f")))
}
