//! `pacemaker-remoted` as process 1 of a container. That process inherits every orphan, so it only reaps them, and runs the
//! daemon as its child.

use std::io;
use std::os::unix::process::CommandExt;
use std::process::Command;

use sys::ChildExit;
use sys::poll::{Interest, wait_one};
use sys::signal::{SIGCHLD, SIGINT, SIGTERM, SignalFd, kill};

use super::NAME;

/// Host-specific variables for a container. Those that are already set win.
const ENVIRONMENT_FILE: &str = "/etc/pacemaker/pcmk-init.env";
/// An image may lack `/var/log/pacemaker`.
const LOG_FILE: &str = "/var/log/pcmk-init.log";
/// `full` acts as process 1 does in any process; `vars` only reads the file.
const MODE: &str = "PCMK_remote_pid1";

/// The exit status, unless this process is to be the daemon itself.
pub(super) fn run_if_needed() -> Option<i32> {
    let ended = match std::env::var(MODE).as_deref() {
        _ if std::process::id() == 1 => supervise(),
        Ok("full") => supervise(),
        Ok("vars") => Err(daemon().exec()),
        _ => return None,
    };
    Some(ended.unwrap_or_else(|error| {
        sys::errln!("{NAME}: cannot run the daemon: {error}");
        crate::EXIT_FATAL
    }))
}

/// This program again, with the variables of the file.
fn daemon() -> Command {
    let text = crate::settings::read_files(&[ENVIRONMENT_FILE]).concat();
    let mut command = Command::new(sys::child::own_program());
    // The first argument may be the name of this daemon, as in `relevo pacemaker-remoted`.
    command.arg0(NAME).args(std::env::args_os().skip(1).skip_while(|word| word == NAME));
    command.envs(sys::env_file::assignments(&text).filter(|(name, _)| std::env::var_os(name).is_none()));
    command.env_remove(MODE);
    command
}

fn supervise() -> io::Result<i32> {
    let signals = SignalFd::new(&[SIGCHLD, SIGINT, SIGTERM])?;
    let mut command = daemon();
    if std::env::var_os("PCMK_logfile").is_none()
        && !command.get_envs().any(|(name, _)| name == "PCMK_logfile")
    {
        command.env("PCMK_logfile", LOG_FILE);
    }
    sys::child::reset_signals(&mut command);
    let child = command.process_group(0).spawn()?.id().cast_signed();
    loop {
        wait_one(&signals, Interest::READ, None)?;
        while let Some(signal) = signals.next_signal() {
            match signal {
                SIGINT => return Ok(0),
                // Upstream ignores it, so that stopping a container takes until its timeout.
                SIGTERM => drop(kill(child, SIGTERM)),
                _ => {}
            }
        }
        while let Some((pid, exit)) = sys::namespace::reap_any() {
            if pid == child {
                return Ok(if let ChildExit::Code(code) = exit { code } else { 1 });
            }
        }
    }
}
