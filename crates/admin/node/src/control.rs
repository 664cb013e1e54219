//! The socket through which `relevo run --reload` learns whether the file was accepted. A signal has no answer.

use std::fs::{self, DirBuilder, File};
use std::io::{self, Read, Write};
use std::net::Shutdown;
use std::os::fd::{AsFd, BorrowedFd};
use std::os::unix::fs::DirBuilderExt;
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::Path;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::verdict::{self, Awaited};
use crate::{Failure, doing};

/// Only root may enter it.
pub(crate) const DIRECTORY: &str = "/run/relevo-run";
const SOCKET: &str = "/run/relevo-run/control";
const MESSAGE_BYTES_MAX: u64 = 1 << 20;
const CLIENT_TIMEOUT: Duration = Duration::from_secs(2);
/// The node first ends an adoption that is in progress, and then runs the checks.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(300);

#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Request {
    /// A failed test is only a warning.
    pub is_forced: bool,
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Answer {
    pub is_accepted: bool,
    pub lines: Vec<String>,
    /// Unless the node is yet to start, or is to leave.
    pub(crate) awaited: Option<Awaited>,
}

pub(crate) struct Control {
    listener: UnixListener,
    /// Excludes a second `relevo run`.
    _lock: File,
}

fn receive<T: serde::de::DeserializeOwned>(stream: &UnixStream, timeout: Duration) -> io::Result<T> {
    stream.set_read_timeout(Some(timeout))?;
    Ok(serde_json::from_reader(stream.take(MESSAGE_BYTES_MAX))?)
}

fn send(mut stream: &UnixStream, message: &impl Serialize) -> io::Result<()> {
    stream.set_write_timeout(Some(CLIENT_TIMEOUT))?;
    stream.write_all(&serde_json::to_vec(message)?)?;
    stream.shutdown(Shutdown::Write)
}

pub(crate) fn require_root() -> Result<(), Failure> {
    if sys::namespace::effective_uid() == 0 {
        return Ok(());
    }
    Err(Failure::Refused("Only root can run a node. To validate a file: relevo run --check FILE".into()))
}

pub(crate) fn already_running() -> Failure {
    Failure::Refused("'relevo run' is already running on this host".into())
}

impl Control {
    pub fn open() -> Result<Control, Failure> {
        require_root()?;

        let failed = || doing(format!("Cannot use {DIRECTORY}"));
        DirBuilder::new().recursive(true).mode(0o700).create(DIRECTORY).map_err(failed())?;
        let lock = File::create(Path::new(DIRECTORY).join("lock")).map_err(failed())?;
        if lock.try_lock().is_err() {
            return Err(already_running());
        }

        // An earlier run may have left it.
        let _ = fs::remove_file(SOCKET);
        let listener = UnixListener::bind(SOCKET).map_err(failed())?;
        listener.set_nonblocking(true).map_err(failed())?;
        Ok(Control { listener, _lock: lock })
    }

    /// Answers a request, if there is one.
    pub fn serve(&self, answer: impl FnOnce(Request) -> Answer) {
        let Ok((stream, _)) = self.listener.accept() else { return };
        if let Ok(request) = receive(&stream, CLIENT_TIMEOUT) {
            // The outcome is in the log too.
            let _ = send(&stream, &answer(request));
        }
    }
}

/// Ends the requests. The thread that has the [`Control`] runs until the process exits, so that is never dropped.
pub(crate) fn withdraw() {
    // The next run removes it otherwise.
    let _ = fs::remove_file(SOCKET);
}

impl AsFd for Control {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.listener.as_fd()
    }
}

/// Whether `relevo run` accepts requests. Only root can tell.
pub fn is_running() -> bool {
    UnixStream::connect(SOCKET).is_ok()
}

/// Has the running node load its file again. If the other nodes have the same one, this waits for the cluster's verdict.
///
/// # Errors
/// If no node runs, the user is not root, or there is no answer.
pub fn reload(is_forced: bool) -> io::Result<Answer> {
    let stream = UnixStream::connect(SOCKET)?;
    send(&stream, &Request { is_forced })?;
    let mut answer: Answer = receive(&stream, ANSWER_TIMEOUT)?;

    if let Some(awaited) = &answer.awaited {
        let verdict = verdict::wait(awaited);
        answer.is_accepted = !verdict.is_refusal();
        answer.lines.push(verdict.to_string());
    }
    Ok(answer)
}
