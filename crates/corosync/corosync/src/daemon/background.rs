//! Daemonizing: the program starts a copy of itself and waits until that is ready. This module also notifies the service
//! manager and writes the PID file.

use std::ffi::OsString;
use std::io::{self, Read as _, Write as _};
use std::os::unix::process::CommandExt as _;
use std::process::{Command, Stdio};

/// Set in the environment of the background process.
const MARK: &str = "COROSYNC_BACKGROUND";
const READY: &[u8] = b"ready\n";

/// True in the background process.
pub fn is_background() -> bool {
    std::env::var_os(MARK).is_some()
}

/// Starts the background process and returns the status to exit with.
///
/// # Errors
/// When the program cannot be started again.
pub fn background(args: &[OsString]) -> io::Result<i32> {
    // The multi-call binary selects the program by name, so the name must be passed on.
    let mut child = Command::new(std::env::current_exe()?)
        .arg0("corosync")
        .args(args)
        .env(MARK, "1")
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()?;
    let mut said = [0u8; READY.len()];
    let is_ready =
        child.stdout.take().is_some_and(|mut pipe| pipe.read_exact(&mut said).is_ok()) && said == READY;
    if is_ready {
        return Ok(0);
    }
    if let Some(mut pipe) = child.stderr.take() {
        let mut text = Vec::new();
        pipe.read_to_end(&mut text)?;
        io::stderr().write_all(&text)?;
    }
    Ok(child.wait()?.code().unwrap_or(1))
}

/// The same PID file as upstream's.
pub const PID_FILE: &str = "/run/corosync.pid";

/// Notifies systemd that the daemon is ready, and writes the PID file.
pub fn announce_service() {
    // The daemon works without /run.
    let _ = std::fs::write(PID_FILE, format!("{}\n", std::process::id()));
    sys::service::ready();
}

/// Removes the PID file if it still belongs to this process.
pub fn withdraw_service() {
    let is_ours =
        std::fs::read_to_string(PID_FILE).is_ok_and(|text| text.trim() == std::process::id().to_string());
    if is_ours {
        let _ = std::fs::remove_file(PID_FILE);
    }
}

/// Tells the waiting parent that start-up is complete.
pub fn announce_ready() {
    let _ = sys::namespace::new_session();
    let mut out = io::stdout();
    let _ = out.write_all(READY).and_then(|()| out.flush());
}
