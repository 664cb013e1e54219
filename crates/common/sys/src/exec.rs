//! An `execve` that the parent does not wait for.
//!
//! The standard library's `spawn` returns when the child closes a pipe, which normally happens during `execve`. Here the
//! child closes its inherited descriptors first, and reports a failure through a pipe of its own. A child that hangs in
//! `execve` therefore neither blocks its parent nor keeps the parent's sockets open after a crash.

use std::collections::BTreeMap;
use std::ffi::{CString, OsString};
use std::io;
use std::os::fd::{AsRawFd, OwnedFd, RawFd};
use std::os::unix::ffi::OsStringExt;
use std::os::unix::process::CommandExt;
use std::process::Command;

use rustix::pipe::{PipeFlags, pipe_with};
use rustix::process::{Resource, getrlimit};

use crate::child::Spawn;

/// The child's descriptor for the error. It follows the standard streams, and all higher ones are closed.
const REPORT_FD: RawFd = 3;
/// The exit status of a child whose program could not be run, as in a shell.
const EXIT_NOT_RUN: i32 = 127;
/// Without `close_range` (before Linux 5.9), descriptors are closed one by one, up to this number.
const DESCRIPTORS_MAX: u64 = 1 << 16;

/// A null-terminated array of C strings. It is built before the fork, because the child must not allocate.
struct Strings {
    pointers: Vec<*const libc::c_char>,
    _owned: Vec<CString>,
}

// SAFETY: the pointers refer to heap memory that the value owns and never changes.
unsafe impl Send for Strings {}
// SAFETY: as above.
unsafe impl Sync for Strings {}

impl Strings {
    fn new(texts: impl IntoIterator<Item = OsString>) -> io::Result<Strings> {
        let owned: Vec<CString> =
            texts.into_iter().map(|text| CString::new(text.into_vec())).collect::<Result<_, _>>()?;
        let pointers = owned.iter().map(|text| text.as_ptr()).chain([std::ptr::null()]).collect();
        Ok(Strings { pointers, _owned: owned })
    }

    fn as_ptr(&self) -> *const *const libc::c_char {
        self.pointers.as_ptr()
    }
}

fn environment(spawn: &Spawn) -> io::Result<Strings> {
    let mut variables = BTreeMap::new();
    if !spawn.clear_environment {
        variables.extend(std::env::vars_os());
    }
    for name in &spawn.removed_environment {
        variables.remove(name);
    }
    variables.extend(spawn.environment.iter().cloned());

    Strings::new(variables.into_iter().map(|(name, value)| OsString::from_iter([name, "=".into(), value])))
}

/// Makes `command` run the program of `spawn` in this way. Returns the descriptor for [`read_error`].
pub(crate) fn without_waiting(command: &mut Command, spawn: &Spawn) -> io::Result<OwnedFd> {
    let arguments = Strings::new(std::iter::once(spawn.program.clone().into()).chain(spawn.args.clone()))?;
    let environment = environment(spawn)?;
    let (errors, report) = pipe_with(PipeFlags::CLOEXEC | PipeFlags::NONBLOCK)?;
    let limit = getrlimit(Resource::Nofile).current.unwrap_or(u64::MAX).min(DESCRIPTORS_MAX) as RawFd;

    // SAFETY: the closure runs between fork and exec, and neither allocates nor locks. Once it has touched descriptors that
    // other values own, it does not return. Both arrays are null-terminated, and the first has at least one string.
    unsafe {
        command.pre_exec(move || {
            libc::dup2(report.as_raw_fd(), REPORT_FD);
            libc::fcntl(REPORT_FD, libc::F_SETFD, libc::FD_CLOEXEC);
            if libc::syscall(libc::SYS_close_range, REPORT_FD + 1, libc::c_uint::MAX, 0) != 0 {
                for fd in REPORT_FD + 1..limit {
                    libc::close(fd);
                }
            }

            libc::execvpe(*arguments.as_ptr(), arguments.as_ptr(), environment.as_ptr());

            let errno = crate::last_errno().raw_os_error().to_ne_bytes();
            libc::write(REPORT_FD, errno.as_ptr().cast(), errno.len());
            libc::_exit(EXIT_NOT_RUN)
        });
    }
    Ok(errors)
}

/// The error of `execve`, if it has failed.
pub(crate) fn read_error(errors: &OwnedFd) -> Option<io::Error> {
    let mut errno = [0; 4];
    let bytes = rustix::io::read(errors, &mut errno).ok()?;
    (bytes == errno.len()).then(|| io::Error::from_raw_os_error(i32::from_ne_bytes(errno)))
}
