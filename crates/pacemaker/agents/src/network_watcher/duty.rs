//! What the network watcher does for each running resource. A file below `/run` has the resource's parameters, so a new
//! watcher continues where another has ended.

use std::collections::BTreeMap;
use std::fs::{self, File};
use std::io;
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use crate::Parameters;

const STOP_PATIENCE: Duration = Duration::from_secs(3);
const LOCK_POLL: Duration = Duration::from_millis(10);
const DIRECTORY: &str = "/run/relevo-network";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Duty {
    /// Check the interfaces of a `healthcheck` resource, and announce its addresses.
    Link,
    /// Run the commands of a `vip-notify` resource.
    Notify,
    /// Repeat the failed `on_gain` of a `vip-hook` resource.
    Gain,
    /// Restore the route of a `vip-route` resource.
    Route,
}

fn create_directory() -> io::Result<()> {
    fs::DirBuilder::new().recursive(true).mode(0o700).create(DIRECTORY)
}

/// A file of the watcher's directory.
pub(crate) fn path(id: &str, extension: &str) -> PathBuf {
    Path::new(DIRECTORY).join(format!("{id}.{extension}"))
}

/// Opens the file whose lock keeps the watcher and an agent from acting for a resource at the same time.
pub(crate) fn lock_file(id: &str) -> io::Result<File> {
    create_directory()?;
    File::create(path(id, "lock"))
}

/// Waits for the lock of [`lock_file`].
pub(crate) fn lock(id: &str) -> io::Result<File> {
    let file = lock_file(id)?;
    file.lock()?;
    Ok(file)
}

/// Like [`lock`], for a stop. That continues without the lock, because a hung watcher must not get the node fenced.
pub(crate) fn lock_for_stop(id: &str) -> Option<File> {
    let began = Instant::now();
    let file = lock_file(id).ok()?;
    while file.try_lock().is_err() && began.elapsed() < STOP_PATIENCE {
        std::thread::sleep(LOCK_POLL);
    }
    Some(file)
}

impl Duty {
    fn extension(self) -> &'static str {
        match self {
            Duty::Link => "link",
            Duty::Notify => "notify",
            Duty::Gain => "gain",
            Duty::Route => "route",
        }
    }

    pub fn is_assigned(self, id: &str) -> bool {
        path(id, self.extension()).exists()
    }

    /// The time makes the watcher begin anew even if the parameters are the same.
    pub fn save(self, parameters: &Parameters) -> io::Result<()> {
        let dated = parameters.with("assigned_ms", &sys::clock::monotonic_ms().to_string());
        create_directory()?;
        sys::file::replace(&path(parameters.id(), self.extension()), &serde_json::to_vec(&dated)?, 0o600)
    }

    pub fn remove(self, id: &str) -> io::Result<()> {
        match fs::remove_file(path(id, self.extension())) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            result => result,
        }
    }

    pub fn read(self, id: &str) -> Option<Parameters> {
        serde_json::from_slice(&fs::read(path(id, self.extension())).ok()?).ok()
    }

    /// By the id of the resource.
    pub fn all(self) -> BTreeMap<String, Parameters> {
        let mut all = BTreeMap::new();
        for entry in fs::read_dir(DIRECTORY).into_iter().flatten().flatten() {
            if let Some((id, extension)) = entry.file_name().to_string_lossy().rsplit_once('.')
                && extension == self.extension()
            {
                all.extend(self.read(id).map(|parameters| (id.to_string(), parameters)));
            }
        }
        all
    }
}
