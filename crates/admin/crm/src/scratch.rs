//! Temporary directories.

use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use crate::Error;

/// A new directory that only its owner can access. It is removed with its content when this value is dropped.
pub(crate) struct Scratch(PathBuf);

impl Scratch {
    pub fn new() -> Result<Scratch, Error> {
        let path =
            std::env::temp_dir().join(format!("crm-{}-{}", std::process::id(), sys::clock::monotonic_ns()));
        // This fails if the path exists, so nobody else can have prepared it.
        std::fs::DirBuilder::new()
            .mode(0o700)
            .create(&path)
            .map_err(|error| Error::at(path.display(), error))?;
        Ok(Scratch(path))
    }

    pub fn path(&self) -> &Path {
        &self.0
    }
}

impl Drop for Scratch {
    fn drop(&mut self) {
        let _ = std::fs::remove_dir_all(&self.0);
    }
}
