//! The file through which `pacemaker-controld` shows its supervisor that it is alive. Either may crash and be restarted
//! without the other, so they share nothing else.
//!
//! The file is overwritten in place. Unlike a new file, that needs no space, so a full `/run` does not look like a hang.

use std::cell::Cell;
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
const SIZE_BYTES: usize = 512;

/// What a daemon that is connected to Corosync reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Serving {
    /// `None` while it knows of no DC.
    pub has_upstream_dc: Option<bool>,
    /// Fencing is disabled.
    pub restarts_corosync: bool,
}

/// The content of the file. Times are in ms of the monotonic clock.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Beat {
    pub process: Process,
    pub at_ms: u64,
    pub serving: Option<Serving>,
    /// When this daemon or an earlier one last managed the resources; `None` while the saved state is incomplete.
    served_ms: Option<u64>,
    /// All messages that had arrived by this time were handled.
    handled_ms: Option<u64>,
    /// The sequence number of the last ring whose events were handled.
    ring: Option<u64>,
    /// The daemon has been asked to shut down.
    pub is_stopping: bool,
    /// Only the DC has asked for that shutdown.
    pub is_dismissed: bool,
    /// The daemon is exiting deliberately with this status.
    pub exit: Option<i32>,
}

impl Beat {
    /// Whether a restarted daemon would find the node's state.
    pub fn has_saved_state(&self) -> bool {
        self.served_ms.is_some()
    }

    /// Whether this daemon has crashed, and would have started Corosync again.
    pub fn owes_corosync_restart(&self) -> bool {
        self.exit.is_none() && self.serving.is_some_and(|serving| serving.restarts_corosync)
    }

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
    last: Cell<Beat>,
    is_state_complete: Cell<bool>,
    /// When the present iteration of a serving daemon began.
    iteration_ms: Cell<Option<u64>>,
}

impl Heartbeat {
    /// # Errors
    /// If another daemon runs, or the file cannot be written.
    pub fn start(path: &Path) -> io::Result<Heartbeat> {
        let earlier = Beat::read(path);
        let served_ms = earlier.and_then(|earlier| earlier.served_ms);
        let handled_ms = earlier.and_then(|earlier| earlier.handled_ms);
        let ring = earlier.and_then(|earlier| earlier.ring);

        let file = lock(path)?;
        let process = Process::of(std::process::id().cast_signed()).ok_or(io::ErrorKind::NotFound)?;
        let last = Beat {
            process,
            at_ms: sys::clock::monotonic_ms(),
            serving: None,
            served_ms,
            handled_ms,
            ring,
            is_stopping: false,
            is_dismissed: false,
            exit: None,
        };
        let heartbeat = Heartbeat {
            file,
            last: Cell::new(last),
            is_state_complete: Cell::new(true),
            iteration_ms: Cell::new(None),
        };
        heartbeat.write(last)?;
        Ok(heartbeat)
    }

    /// Whether the state that an earlier daemon has saved can be trusted.
    pub fn was_serving_recently(&self) -> bool {
        self.absent_ms() <= SAVED_STATE_LIFETIME_MS
    }

    /// The time since a daemon last vouched for the saved state, in ms.
    pub fn absent_ms(&self) -> u64 {
        let served_ms = self.last.get().served_ms;
        served_ms.and_then(|at_ms| sys::clock::monotonic_ms().checked_sub(at_ms)).unwrap_or(u64::MAX)
    }

    pub fn handled_ms(&self) -> Option<u64> {
        self.last.get().handled_ms
    }

    pub fn ring(&self) -> Option<u64> {
        self.last.get().ring
    }

    pub fn set_ring(&self, ring: u64) {
        self.overwrite(Beat { ring: Some(ring), ..self.last.get() });
    }

    pub fn set_stopping(&self, is_dismissed: bool) {
        let last = self.last.get();
        if !last.is_stopping {
            self.overwrite(Beat { is_stopping: true, is_dismissed, ..last });
        }
    }

    pub fn is_state_complete(&self) -> bool {
        self.is_state_complete.get()
    }

    /// Withdraws the saved state at once, or vouches for it again from the next beat on. A daemon that took an incomplete
    /// state for the whole would return unfenced, and hide a resource that is running here.
    pub fn set_state_complete(&self, is_complete: bool) {
        self.is_state_complete.set(is_complete);
        if !is_complete {
            self.overwrite(Beat { served_ms: None, ..self.last.get() });
        }
    }

    /// Call in every iteration of a loop.
    pub fn beat(&self, serving: Option<Serving>) {
        let last = self.last.get();
        let mut beat = Beat { at_ms: sys::clock::monotonic_ms(), serving, ..last };
        if serving.is_some() && self.is_state_complete.get() {
            beat.served_ms = Some(beat.at_ms);
            beat.handled_ms = self.iteration_ms.replace(Some(beat.at_ms)).or(last.handled_ms);
        }

        let has_news = serving != last.serving || beat.served_ms.is_some() != last.served_ms.is_some();
        if has_news || beat.at_ms >= last.at_ms + WRITE_INTERVAL_MS {
            self.overwrite(beat);
        }
    }

    /// Tells the supervisor not to restart this daemon.
    pub fn end(&self, status: i32) {
        self.overwrite(Beat { exit: Some(status), ..self.last.get() });
    }

    fn overwrite(&self, beat: Beat) {
        self.last.set(beat);
        // The first write has allocated the space.
        let _ = self.write(beat);
    }

    fn write(&self, beat: Beat) -> io::Result<()> {
        let text = serde_json::to_string(&beat)?;
        self.file.write_all_at(format!("{text:SIZE_BYTES$}").as_bytes(), 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn state_is_trusted_only_shortly_after_a_daemon_has_served() {
        let scratch = tempfile::tempdir().unwrap();
        let directory = scratch.path().join("heartbeat");
        let path = directory.join("controld");
        let first = Heartbeat::start(&path).unwrap();
        assert!(!first.was_serving_recently());
        first.beat(Some(Serving::default()));
        first.end(102);
        assert_eq!(Beat::read(&path).unwrap().exit, Some(102));
        drop(first);

        let mut second = Heartbeat::start(&path).unwrap();
        assert!(second.was_serving_recently());
        assert_eq!(Beat::read(&path).unwrap().exit, None);
        // Waiting for Corosync does not keep the state fresh.
        second.last.get_mut().served_ms = sys::clock::monotonic_ms().checked_sub(SAVED_STATE_LIFETIME_MS + 1);
        second.last.get_mut().at_ms = 0;
        second.beat(None);
        drop(second);
        assert!(!Heartbeat::start(&path).unwrap().was_serving_recently());
    }

    #[test]
    fn an_incomplete_state_is_not_trusted() {
        let scratch = tempfile::tempdir().unwrap();
        let path = scratch.path().join("incomplete");
        let heartbeat = Heartbeat::start(&path).unwrap();
        let serving = Some(Serving::default());
        let is_trusted = || Beat::read(&path).unwrap().served_ms.is_some();
        heartbeat.beat(serving);

        heartbeat.set_state_complete(false);
        assert!(!is_trusted());
        heartbeat.beat(serving);
        assert!(!is_trusted());

        heartbeat.set_state_complete(true);
        heartbeat.beat(serving);
        assert!(is_trusted());
    }
}
