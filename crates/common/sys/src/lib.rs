//! System calls: the only crate with unsafe code.
//!
//! Everything here is a thin, safe wrapper for one kernel facility, with no policy and no logging. Errors are [`Errno`],
//! which converts to `std::io::Error` with `into()`.

#[cfg(not(target_pointer_width = "64"))]
compile_error!(
    "Relevo needs a 64-bit system: it shares memory with libqb clients such as sbd, whose semaphores and rings have \
     another layout on 32-bit systems. Use a 64-bit operating system, such as x86-64 or arm64."
);

pub mod accounts;
pub mod arguments;
pub mod background;
pub mod child;
pub mod clock;
pub mod conntrack;
pub mod console;
pub mod env_file;
mod exec;
pub mod file;
pub mod lease;
pub mod linger;
pub mod log;
pub mod memory;
pub mod names;
pub mod namespace;
pub mod netlink;
pub mod networkd;
pub mod next_hop;
pub mod nft;
pub mod packet;
pub mod pam;
pub mod poll;
pub mod pty;
pub mod rtnl;
mod run;
pub mod service;
pub mod shm;
pub mod signal;
pub mod socket;
pub mod tcp;
pub mod tls;
pub mod udp;

pub use child::{Child, ChildExit, Spawn};
pub use poll::{EventFd, Interest, Poller, Ready, TimerFd};
pub use run::{Finished, RunError};
pub use rustix::io::Errno;
pub use signal::SignalFd;
pub use socket::Credentials;

/// Result of a system call.
pub type Result<T> = std::result::Result<T, Errno>;

/// `errno` of the last failed libc call, as a typed error.
pub(crate) fn last_errno() -> Errno {
    Errno::from_io_error(&std::io::Error::last_os_error()).unwrap_or(Errno::IO)
}

/// Turns the -1 convention of libc into a `Result`.
pub(crate) fn check(rc: libc::c_int) -> Result<libc::c_int> {
    if rc < 0 { Err(last_errno()) } else { Ok(rc) }
}

/// The typed error for a raw errno value such as those carried in messages (sign ignored).
pub fn errno_from_raw(value: i32) -> Errno {
    Errno::from_raw_os_error(value.unsigned_abs() as i32)
}
