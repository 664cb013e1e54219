//! Manages units through `systemctl`, for hosts without D-Bus.

use std::time::{Duration, Instant};

use base::{OcfExit, Task};
use sys::service::{query, systemctl};
use sys::{Finished, RunError};

use super::{NoAnswer, POLL, State, Unit, after_start};
use crate::Outcome;

/// Exit status of `systemctl` for a unit that does not exist.
const NO_SUCH_UNIT: i32 = 5;
/// What `systemctl` prints when it cannot reach systemd. Its exit status is then the same as for a failed job.
const DISCONNECTED: [&str; 6] = [
    "Failed to connect to",
    "Connection reset by peer",
    "Connection timed out",
    "Transport endpoint is not connected",
    "connection terminated",
    "disconnected",
];
/// How long a question that is not part of an operation waits for systemd to return.
const RETURN_TIMEOUT: Duration = Duration::from_secs(10);

pub(super) fn run(action: &Task, unit: &Unit) -> Result<Outcome, NoAnswer> {
    match action {
        Task::Monitor | Task::Status => monitor(unit),
        Task::Start => {
            if unit.take() {
                reload();
            }
            let ended = job("start", unit, OcfExit::NOT_INSTALLED)?;
            Ok(if ended.exit == OcfExit::OK { after_start(unit, monitor(unit)?) } else { ended })
        }
        Task::Stop => {
            if unit.give_back() {
                reload();
            }
            // Stopping a missing unit succeeds.
            job("stop", unit, OcfExit::OK)
        }
        Task::MetaData => {
            let answer = query(&["show", "--value", "-p", "Description", &unit.name]);
            Ok(unit.describe(answer.map(|answer| answer.stdout_text()).unwrap_or_default().trim()))
        }
        other => Ok(Outcome::because(
            OcfExit::UNIMPLEMENTED,
            format!("action '{other}' is not supported for systemd units"),
        )),
    }
}

/// Waits while the unit is in a transitional state.
fn monitor(unit: &Unit) -> Result<Outcome, NoAnswer> {
    loop {
        let text = active_state(unit)?;
        if let Some(outcome) = State::read(&text).outcome(&text) {
            return Ok(outcome);
        }
        std::thread::sleep(POLL);
    }
}

fn active_state(unit: &Unit) -> Result<String, NoAnswer> {
    let answer = query(&["is-active", &unit.name]).map_err(unavailable)?;
    let text = answer.stdout_text().trim().to_string();
    // Taking a missing answer for "stopped" would start the resource a second time elsewhere.
    if text.is_empty() && unit.has_systemd() { Err(NoAnswer(complaint(&answer))) } else { Ok(text) }
}

pub(super) fn state(unit: &Unit) -> State {
    let began = Instant::now();
    loop {
        match active_state(unit) {
            Ok(text) => return State::read(&text),
            Err(_) if unit.has_systemd() && began.elapsed() < RETURN_TIMEOUT => std::thread::sleep(POLL),
            Err(_) => return State::Stopped,
        }
    }
}

/// Whether systemd has a job for the unit, queued or running. If it does not say, the action proceeds without waiting.
pub(super) fn has_job(unit: &Unit) -> bool {
    let answer = query(&["show", "--value", "-p", "Job", &unit.name]);
    answer.is_ok_and(|answer| answer.stdout_text().trim().parse::<u32>().is_ok_and(|id| id > 0))
}

/// For a missing unit, systemd before version 253 prints nothing.
pub(super) fn is_available(unit: &Unit) -> bool {
    query(&["is-enabled", &unit.name]).is_ok_and(|answer| {
        !matches!(answer.stdout.trim_ascii(), b"" | b"not-found" | b"masked" | b"masked-runtime")
    })
}

/// `systemctl` stays in this process group, which is killed at the operation's timeout.
fn change(arguments: &[&str]) -> Result<Finished, NoAnswer> {
    systemctl(arguments).env("LC_ALL", "C").in_foreground().run(Duration::MAX).map_err(unavailable)
}

/// If the reload fails, the only consequence is that the drop-in has no effect.
fn reload() {
    let _ = change(&["daemon-reload"]);
}

fn unavailable(error: RunError) -> NoAnswer {
    NoAnswer(format!("neither the system bus nor systemctl is available: {error}"))
}

fn complaint(answer: &Finished) -> String {
    answer.stderr_text().trim().replace('\n', "; ")
}

/// Starts or stops a unit. `missing` is the result if it does not exist.
fn job(verb: &str, unit: &Unit, missing: OcfExit) -> Result<Outcome, NoAnswer> {
    let answer = change(&[verb, &unit.name])?;
    let text = complaint(&answer);
    match answer.code() {
        Some(0) => Ok(Outcome::of(OcfExit::OK)),
        Some(NO_SUCH_UNIT) => Ok(Outcome::because(missing, text)),
        _ if DISCONNECTED.iter().any(|words| text.contains(words)) => Err(NoAnswer(text)),
        _ => Ok(Outcome::because(OcfExit::UNKNOWN_ERROR, text)),
    }
}
