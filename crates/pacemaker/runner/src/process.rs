//! Processes that need not be children of this one, because an earlier daemon may have started them.

use std::fs;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};

use rustix::process::{Pid, PidfdFlags, Signal, WaitId, WaitIdOptions};
use serde::{Deserialize, Serialize};

/// This very program, even if its file has been replaced by another version.
pub const OWN_PROGRAM: &str = "/proc/self/exe";

/// Identifies a process, even if its PID is reused later.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Process {
    pub pid: i32,
    /// Start time, in clock ticks since boot.
    started: u64,
}

impl Process {
    /// `None` if there is no such process. One that has exited and was not reaped yet still exists.
    pub fn of(pid: i32) -> Option<Process> {
        let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
        // The preceding command name may contain any character, including parentheses.
        let started = stat.rsplit_once(')')?.1.split_whitespace().nth(19)?.parse().ok()?;
        Some(Process { pid, started })
    }

    fn exists(self) -> bool {
        Process::of(self.pid) == Some(self)
    }

    /// `None` if the process is gone.
    pub fn open(self) -> Option<Handle> {
        let fd = rustix::process::pidfd_open(Pid::from_raw(self.pid)?, PidfdFlags::empty()).ok()?;
        self.exists().then_some(Handle(fd))
    }

    /// Kills the process group that this process leads, if the process still exists.
    pub fn kill_group(self) {
        if self.exists() {
            // The group may have exited meanwhile.
            let _ = sys::signal::kill_group(self.pid, sys::signal::SIGKILL);
        }
    }
}

/// A descriptor for a process. It is readable once the process has exited.
#[derive(Debug)]
pub struct Handle(OwnedFd);

impl Handle {
    pub(crate) fn of_child(child: &sys::child::Child) -> std::io::Result<Handle> {
        child.exit_fd().try_clone_to_owned().map(Handle)
    }

    pub fn has_exited(&self) -> bool {
        let ready = sys::poll::wait_one(self, sys::poll::Interest::READ, Some(std::time::Duration::ZERO));
        matches!(ready, Ok(Some(_)))
    }

    /// Reaps a process that has exited. Only its parent learns how it ended.
    pub fn reap(&self) -> Option<sys::child::ChildExit> {
        let options = WaitIdOptions::EXITED | WaitIdOptions::NOHANG;
        let status = rustix::process::waitid(WaitId::PidFd(self.0.as_fd()), options).ok()??;
        let code = status.exit_status().map(sys::child::ChildExit::Code);
        code.or_else(|| status.terminating_signal().map(sys::child::ChildExit::Signal))
    }

    /// Sends a signal, unless the process has exited.
    pub fn signal(&self, signal: Signal) {
        let _ = rustix::process::pidfd_send_signal(&self.0, signal);
    }
}

impl AsFd for Handle {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}
