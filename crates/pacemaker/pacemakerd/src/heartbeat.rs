//! The file through which `pacemaker-controld` shows its supervisor that it is alive. Either may crash and be restarted
//! without the other, so they share nothing else.
//!
//! The file is overwritten in place. Unlike a new file, that needs no space, so a full `/run` does not look like a hang.

use std::fs::{DirBuilder, File, OpenOptions};
use std::io;
use std::os::unix::fs::{DirBuilderExt, FileExt, OpenOptionsExt};
use std::path::Path;
use std::time::Duration;

use pacemaker_core::SAVED_STATE_LIFETIME_MS;
use runner::process::Process;
use serde::{Deserialize, Serialize};

pub const FILE: &str = "/run/relevo/controld";
/// The longest time between two beats of a healthy daemon.
pub const INTERVAL: Duration = Duration::from_secs(2);
/// The shortest time between two writes that differ only in their time, in ms.
const WRITE_INTERVAL_MS: u64 = 1_000;
/// Each write is padded to this size.
const SIZE_BYTES: usize = 256;

/// What a daemon that is connected to Corosync reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Serving {
    /// `None` while it knows of no DC.
    pub has_upstream_dc: Option<bool>,
}

/// The content of the file. Times are in ms of the monotonic clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Beat {
    pub process: Process,
    pub at_ms: u64,
    pub serving: Option<Serving>,
    /// When this daemon or an earlier one last managed the resources.
    served_ms: Option<u64>,
    /// The daemon is exiting deliberately with this status.
    pub exit: Option<i32>,
}

impl Beat {
    pub fn read(file: &Path) -> Option<Beat> {
        runner::state_file::read_json(file)
    }
}

/// Opens a file below `/run` and locks it until it is closed.
///
/// # Errors
/// [`io::ErrorKind::WouldBlock`] if another process has the lock.
pub fn lock(path: &Path) -> io::Result<File> {
    if let Some(directory) = path.parent() {
        DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
    }
    let file = OpenOptions::new().write(true).create(true).truncate(false).mode(0o600).open(path)?;
    // Unlike flock(2), this lock is not shared with a child between its fork and its exec.
    rustix::fs::fcntl_lock(&file, rustix::fs::FlockOperation::NonBlockingLockExclusive)?;
    Ok(file)
}

/// The daemon's side of the file.
#[derive(Debug)]
pub struct Heartbeat {
    file: File,
    last: Beat,
}

impl Heartbeat {
    /// # Errors
    /// If another daemon runs, or the file cannot be written.
    pub fn start(path: &Path) -> io::Result<Heartbeat> {
        let served_ms = Beat::read(path).and_then(|earlier| earlier.served_ms);
        let file = lock(path)?;
        let process = Process::of(std::process::id().cast_signed()).ok_or(io::ErrorKind::NotFound)?;
        let last = Beat { process, at_ms: sys::clock::monotonic_ms(), serving: None, served_ms, exit: None };
        let heartbeat = Heartbeat { file, last };
        heartbeat.write()?;
        Ok(heartbeat)
    }

    /// Whether the state that an earlier daemon has saved can be trusted.
    pub fn was_serving_recently(&self) -> bool {
        let age_ms = self.last.served_ms.and_then(|at_ms| sys::clock::monotonic_ms().checked_sub(at_ms));
        age_ms.is_some_and(|age_ms| age_ms <= SAVED_STATE_LIFETIME_MS)
    }

    /// Call in every iteration of a loop.
    pub fn beat(&mut self, serving: Option<Serving>) {
        let at_ms = sys::clock::monotonic_ms();
        if serving == self.last.serving && at_ms < self.last.at_ms + WRITE_INTERVAL_MS {
            return;
        }
        let served_ms = if serving.is_some() { Some(at_ms) } else { self.last.served_ms };
        self.last = Beat { at_ms, serving, served_ms, ..self.last };
        // The first write has allocated the space.
        let _ = self.write();
    }

    /// Tells the supervisor not to restart this daemon.
    pub fn end(&mut self, status: i32) {
        self.last.exit = Some(status);
        let _ = self.write();
    }

    fn write(&self) -> io::Result<()> {
        let text = serde_json::to_string(&self.last)?;
        self.file.write_all_at(format!("{text:SIZE_BYTES$}").as_bytes(), 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn state_is_trusted_only_shortly_after_a_daemon_has_served() {
        let directory = std::env::temp_dir().join(format!("relevo-heartbeat-{}", std::process::id()));
        let path = directory.join("controld");
        let mut first = Heartbeat::start(&path).unwrap();
        assert!(!first.was_serving_recently());
        first.beat(Some(Serving { has_upstream_dc: None }));
        first.end(102);
        assert_eq!(Beat::read(&path).unwrap().exit, Some(102));
        drop(first);

        let mut second = Heartbeat::start(&path).unwrap();
        assert!(second.was_serving_recently());
        assert_eq!(Beat::read(&path).unwrap().exit, None);
        // Waiting for Corosync does not keep the state fresh.
        second.last.served_ms = sys::clock::monotonic_ms().checked_sub(SAVED_STATE_LIFETIME_MS + 1);
        second.last.at_ms = 0;
        second.beat(None);
        drop(second);
        assert!(!Heartbeat::start(&path).unwrap().was_serving_recently());
        std::fs::remove_dir_all(directory).unwrap();
    }
}
