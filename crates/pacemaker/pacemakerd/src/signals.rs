//! The signals that Pacemaker's daemons handle.

use std::os::fd::{AsFd, BorrowedFd};

use rustix::process::Signal;
use sys::signal::{SIGHUP, SIGINT, SIGTERM, SIGUSR1, SIGUSR2, SignalFd};

const SHUTDOWN: [i32; 2] = [SIGTERM, SIGINT];
/// Upstream ignores SIGHUP, and uses the others to control its blackbox, which Relevo does not have.
const IGNORED: [i32; 4] = [SIGHUP, SIGUSR1, SIGUSR2, Signal::TRAP.as_raw()];
/// Sent by a new supervisor to the controller that it has adopted.
pub const ADOPTED: Signal = Signal::ALARM;

/// What a signal means.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Notice {
    Shutdown(i32),
    Adopted,
}

/// A descriptor that is readable when a signal has arrived.
#[derive(Debug)]
pub struct Signals(SignalFd);

impl Signals {
    /// Call before any thread is started, or a signal would terminate the process instead of being read.
    pub fn new() -> sys::Result<Signals> {
        sys::signal::ignore_sigpipe();
        SignalFd::new(&[SHUTDOWN.as_slice(), &IGNORED, &[ADOPTED.as_raw()]].concat()).map(Signals)
    }

    /// The next signal that is not ignored.
    pub fn next_notice(&self) -> Option<Notice> {
        let signal = std::iter::from_fn(|| self.0.next_signal()).find(|signal| !IGNORED.contains(signal))?;
        Some(if signal == ADOPTED.as_raw() { Notice::Adopted } else { Notice::Shutdown(signal) })
    }

    /// The next signal that asks for a shutdown. Others are discarded.
    pub fn next_shutdown(&self) -> Option<i32> {
        loop {
            if let Notice::Shutdown(signal) = self.next_notice()? {
                return Some(signal);
            }
        }
    }

    /// Makes [`Signals::next_shutdown`] return a signal.
    pub fn request_shutdown(&self) {
        // A process may always signal itself.
        let _ = rustix::process::kill_process(rustix::process::getpid(), Signal::TERM);
    }
}

impl AsFd for Signals {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}
