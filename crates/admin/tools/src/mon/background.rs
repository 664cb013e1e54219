//! `crm_mon --daemonize`: runs the program again, detached from the terminal.

use std::ffi::OsString;
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};

use base::ExitCode;

use super::settings::Shape;
use crate::err;

/// This environment variable marks the background process.
const MARK: &str = "RELEVO_MON_BACKGROUND";

pub(super) fn is_background() -> bool {
    std::env::var_os(MARK).is_some()
}

/// Starts the process that keeps the output file up to date, and writes its PID file.
pub(super) fn spawn(shape: &Shape, pid_file: Option<&str>, arguments: &[OsString]) -> ExitCode {
    if shape.file.is_none() {
        err("crm_mon: --daemonize requires --output-to");
        return ExitCode::USAGE;
    }
    let started = std::env::current_exe().and_then(|program| {
        Command::new(program)
            .arg("crm_mon")
            .args(arguments)
            .env(MARK, "1")
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(Stdio::null())
            // Keep it from receiving the terminal's signals.
            .process_group(0)
            .spawn()
    });
    let mut child = match started {
        Ok(child) => child,
        Err(error) => {
            err(&format!("crm_mon: Could not start in the background: {error}"));
            return ExitCode::OSERR;
        }
    };
    if let Some(path) = pid_file
        && let Err(error) = std::fs::write(path, format!("{}\n", child.id()))
    {
        err(&format!("crm_mon: Could not write {path}: {error}"));
        // Without a PID file the process could not be found again.
        let _ = child.kill().and_then(|()| child.wait());
        return ExitCode::CANTCREAT;
    }
    ExitCode::OK
}
