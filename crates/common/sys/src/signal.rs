//! Signals as descriptors, and sending them.

use crate::{Errno, Result, check};
use std::mem::MaybeUninit;
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, FromRawFd, OwnedFd};

pub use libc::{
    SIGCHLD, SIGCONT, SIGHUP, SIGINT, SIGKILL, SIGQUIT, SIGSTOP, SIGTERM, SIGUSR1, SIGUSR2, SIGWINCH,
};

/// Signals delivered through a descriptor instead of a handler.
///
/// The signals are blocked in the calling thread (and threads it starts later), so create it first in `main`.
#[derive(Debug)]
pub struct SignalFd(OwnedFd);

impl SignalFd {
    pub fn new(signals: &[i32]) -> Result<SignalFd> {
        let set = signal_set(signals);
        // SAFETY: `set` is initialised; the old mask is not asked for.
        let rc = unsafe { libc::pthread_sigmask(libc::SIG_BLOCK, &set, std::ptr::null_mut()) };
        if rc != 0 {
            return Err(Errno::from_raw_os_error(rc));
        }
        // SAFETY: `set` is initialised; -1 asks for a new descriptor.
        let fd = check(unsafe { libc::signalfd(-1, &set, libc::SFD_CLOEXEC | libc::SFD_NONBLOCK) })?;
        // SAFETY: `fd` was just created and is not stored elsewhere.
        Ok(SignalFd(unsafe { OwnedFd::from_raw_fd(fd) }))
    }

    /// Leaves out the signals that the process ignores, as under `nohup`. The descriptor would deliver those too.
    pub fn unless_ignored(signals: &[i32]) -> Result<SignalFd> {
        let wanted: Vec<i32> = signals.iter().copied().filter(|signal| !is_ignored(*signal)).collect();
        SignalFd::new(&wanted)
    }

    /// The next pending signal number, if any.
    pub fn next_signal(&self) -> Option<i32> {
        let mut info = MaybeUninit::<libc::signalfd_siginfo>::uninit();
        let size = size_of::<libc::signalfd_siginfo>();
        // SAFETY: the buffer has exactly the size of one record.
        let n = unsafe { libc::read(self.0.as_raw_fd(), info.as_mut_ptr().cast(), size) };
        if n != size as isize {
            return None;
        }
        // SAFETY: the kernel filled the whole record.
        Some(unsafe { info.assume_init() }.ssi_signo as i32)
    }
}

impl AsFd for SignalFd {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}

fn is_ignored(signal: i32) -> bool {
    let mut action = MaybeUninit::<libc::sigaction>::zeroed();
    // SAFETY: without a new action, the call only fills in the present one; a zeroed record is valid too.
    unsafe {
        libc::sigaction(signal, std::ptr::null(), action.as_mut_ptr());
        action.assume_init().sa_sigaction == libc::SIG_IGN
    }
}

fn signal_set(signals: &[i32]) -> libc::sigset_t {
    let mut set = MaybeUninit::uninit();
    // SAFETY: sigemptyset initialises the set; sigaddset refuses numbers out of range by itself.
    unsafe {
        libc::sigemptyset(set.as_mut_ptr());
        for &signal in signals {
            libc::sigaddset(set.as_mut_ptr(), signal);
        }
        set.assume_init()
    }
}

/// Makes writes to closed pipes and sockets return EPIPE (Rust's runtime does so already in `main`).
pub fn ignore_sigpipe() {
    // SAFETY: SIG_IGN is a valid disposition.
    unsafe { libc::signal(libc::SIGPIPE, libc::SIG_IGN) };
}

/// Lets a write to a closed pipe terminate the program silently, as is usual for command-line tools.
pub fn default_sigpipe() {
    // SAFETY: SIG_DFL is a valid disposition.
    unsafe { libc::signal(libc::SIGPIPE, libc::SIG_DFL) };
}

/// Sends a signal to one process. Process ids below 2 are refused: they mean groups or everything.
pub fn kill(pid: i32, signal: i32) -> Result<()> {
    if pid < 2 {
        return Err(Errno::INVAL);
    }
    // SAFETY: plain call.
    check(unsafe { libc::kill(pid, signal) }).map(drop)
}

/// Sends a signal to every process of a process group.
pub fn kill_group(group: i32, signal: i32) -> Result<()> {
    if group < 2 {
        return Err(Errno::INVAL);
    }
    // SAFETY: plain call.
    check(unsafe { libc::kill(-group, signal) }).map(drop)
}

/// Sends a signal to every process that this one may signal, itself excepted. Only for process 1 of a PID namespace.
pub fn kill_all_others(signal: i32) -> Result<()> {
    if std::process::id() != 1 {
        return Err(Errno::PERM);
    }
    // SAFETY: plain call; -1 is limited to the PID namespace whose process 1 we are.
    check(unsafe { libc::kill(-1, signal) }).map(drop)
}

/// The C library's description of a signal, such as "Killed".
pub fn description(signal: i32) -> String {
    // SAFETY: plain call; the result is a static or thread-local string.
    let text = unsafe { libc::strsignal(signal) };
    if text.is_null() {
        return format!("Unknown signal {signal}");
    }
    // SAFETY: the string ends with NUL and stays valid until this thread's next call.
    unsafe { std::ffi::CStr::from_ptr(text) }.to_string_lossy().into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn signal_arrives_on_descriptor() {
        std::thread::spawn(|| {
            let fd = SignalFd::new(&[SIGUSR1]).unwrap();
            assert_eq!(fd.next_signal(), None);
            // SAFETY: raises a signal that this thread blocks.
            unsafe { libc::pthread_kill(libc::pthread_self(), SIGUSR1) };
            assert_eq!(fd.next_signal(), Some(SIGUSR1));
        })
        .join()
        .unwrap();
    }

    #[test]
    fn dangerous_pids_are_refused() {
        assert_eq!(kill(-1, 0), Err(Errno::INVAL));
        assert_eq!(kill(0, 0), Err(Errno::INVAL));
        assert_eq!(kill_group(1, 0), Err(Errno::INVAL));
        assert_eq!(kill_all_others(0), Err(Errno::PERM));
    }
}
