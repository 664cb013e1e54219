//! The signals that Pacemaker's daemons handle.

use std::os::fd::{AsFd, BorrowedFd};

use rustix::process::Signal;
use sys::signal::{SIGHUP, SIGINT, SIGTERM, SIGUSR1, SIGUSR2, SignalFd};

const SHUTDOWN: [i32; 2] = [SIGTERM, SIGINT];
/// Upstream ignores SIGHUP, and uses the others to control its blackbox, which Relevo does not have.
const IGNORED: [i32; 4] = [SIGHUP, SIGUSR1, SIGUSR2, Signal::TRAP.as_raw()];

/// A descriptor that is readable when a signal has arrived.
#[derive(Debug)]
pub struct Signals(SignalFd);

impl Signals {
    /// Call before any thread is started, or a signal would terminate the process instead of being read.
    pub fn new() -> sys::Result<Signals> {
        sys::signal::ignore_sigpipe();
        SignalFd::new(&[SHUTDOWN.as_slice(), &IGNORED].concat()).map(Signals)
    }

    /// The next signal that asks for a shutdown. Others are discarded.
    pub fn next_shutdown(&self) -> Option<i32> {
        std::iter::from_fn(|| self.0.next_signal()).find(|signal| SHUTDOWN.contains(signal))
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
