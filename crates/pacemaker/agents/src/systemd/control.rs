//! Manages units through `systemctl`, for hosts without D-Bus.

use std::process::{Command, Output, Stdio};

use base::{OcfExit, Task};

use super::{POLL, State, Unit, after_start};
use crate::Outcome;

/// Exit status of `systemctl` for a unit that does not exist.
const NO_SUCH_UNIT: i32 = 5;

pub(super) fn run(action: &Task, unit: &Unit) -> Outcome {
    match action {
        Task::Monitor | Task::Status => monitor(unit),
        Task::Start => {
            if unit.take() {
                reload();
            }
            let ended = told(ask("start", unit), OcfExit::NOT_INSTALLED);
            if ended.exit == OcfExit::OK { after_start(unit, monitor(unit)) } else { ended }
        }
        Task::Stop => {
            if unit.give_back() {
                reload();
            }
            // Stopping a missing unit succeeds.
            told(ask("stop", unit), OcfExit::OK)
        }
        Task::MetaData => {
            let description =
                Command::new("systemctl").args(["show", "--value", "-p", "Description", &unit.name]).output();
            let text = description.map(|answer| String::from_utf8_lossy(&answer.stdout).trim().to_string());
            unit.describe(&text.unwrap_or_default())
        }
        other => Outcome::because(
            OcfExit::UNIMPLEMENTED,
            format!("action '{other}' is not supported for systemd units"),
        ),
    }
}

/// Waits while the unit is in a transitional state.
fn monitor(unit: &Unit) -> Outcome {
    loop {
        let Ok(answer) = ask("is-active", unit) else { return unreachable_outcome() };
        let text = String::from_utf8_lossy(&answer.stdout).trim().to_string();
        if let Some(outcome) = State::read(&text).outcome(&text) {
            return outcome;
        }
        std::thread::sleep(POLL);
    }
}

pub(super) fn is_active(unit: &Unit) -> bool {
    ask("is-active", unit).is_ok_and(|answer| answer.status.success())
}

/// For a missing unit, systemd before version 253 prints nothing.
pub(super) fn is_available(unit: &Unit) -> bool {
    ask("is-enabled", unit).is_ok_and(|answer| {
        !matches!(answer.stdout.trim_ascii(), b"" | b"not-found" | b"masked" | b"masked-runtime")
    })
}

fn ask(word: &str, unit: &Unit) -> std::io::Result<Output> {
    Command::new("systemctl").args([word, &unit.name]).stdin(Stdio::null()).output()
}

/// If the reload fails, the only consequence is that the drop-in has no effect.
fn reload() {
    let _ = Command::new("systemctl").arg("daemon-reload").stdin(Stdio::null()).output();
}

fn unreachable_outcome() -> Outcome {
    Outcome::because(OcfExit::UNKNOWN_ERROR, "neither the system bus nor systemctl is available")
}

fn told(answer: std::io::Result<Output>, missing: OcfExit) -> Outcome {
    let Ok(answer) = answer else { return unreachable_outcome() };
    let text = String::from_utf8_lossy(&answer.stderr).trim().replace('\n', "; ");
    match answer.status.code() {
        Some(0) => Outcome::of(OcfExit::OK),
        Some(NO_SUCH_UNIT) => Outcome::because(missing, text),
        _ => Outcome::because(OcfExit::UNKNOWN_ERROR, text),
    }
}
