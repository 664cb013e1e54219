//! `vip-hook`: runs one command when it starts and another when it stops.
//!
//! A failed `on_gain` does not fail the start, because the cluster would then neither try it at the next gain nor stop the
//! hook when the address leaves. The [`network_watcher`] repeats it, and reports it through the link check.

use std::path::Path;
use std::time::Duration;
use std::{fs, io};

use base::{OcfExit, Task};

use crate::command_line::CommandLine;
use crate::environment::{Described, metadata};
use crate::network_watcher::{self, Duty, duty};
use crate::script::Script;
use crate::{Agent, Outcome, Parameters, log};

pub(crate) const AGENT: Agent = Agent {
    name: "vip-hook",
    providers: &["relevo"],
    metadata: describe,
    run,
    foreign: |_| None,
    is_stopped: |_| false,
    is_instant: |action, _| *action == Task::Monitor,
};

pub const DEFAULT_TIMEOUT_MS: u32 = 20_000;
/// The parameter of [`Duty::Gain`] that says why the first attempt has failed.
pub(crate) const FIRST_FAILURE: &str = "first_failure";
/// The extension of the file that exists from a failed `on_gain` to the next success, or to a probe.
const FAILED: &str = "failed";
const CANCEL_POLL: Duration = Duration::from_millis(50);

fn run(action: &Task, parameters: &Parameters) -> Outcome {
    let state = Path::new("/run").join(format!("relevo-vip-hook-{}", parameters.instance));
    let result = match action {
        Task::Monitor | Task::Status if !state.exists() => {
            // The administrator's refresh lets the node try again at once.
            forget_failure(parameters.id());
            return Outcome::of(OcfExit::NOT_RUNNING);
        }
        Task::Start => fs::write(&state, "").and_then(|()| start(parameters)),
        Task::Stop if state.exists() => {
            let result = fs::remove_file(&state).and_then(|()| stop(parameters));
            // With any other policy, as for a deleted resource, the failure would block the address or fence the node.
            if parameters.text("CRM_meta_on_fail") == Some("ignore") { result } else { Ok(()) }
        }
        Task::ValidateAll => command(parameters, "on_gain").and(command(parameters, "on_loss")).map(drop),
        Task::Stop | Task::Monitor | Task::Status => Ok(()),
        _ if action.as_str() == "reload-agent" => reload(parameters),
        _ => return Outcome::because(OcfExit::UNIMPLEMENTED, format!("unsupported action '{action}'")),
    };
    Outcome::of_result(result)
}

fn start(parameters: &Parameters) -> io::Result<()> {
    match gain(parameters, || true) {
        Err(error) if network_watcher::is_needed() => {
            fs::write(duty::path(parameters.id(), FAILED), "")?;
            network_watcher::assign(Duty::Gain, &parameters.with(FIRST_FAILURE, &error.to_string()))
        }
        result => result,
    }
}

fn stop(parameters: &Parameters) -> io::Result<()> {
    // The watcher kills an attempt that is in progress, and then frees the lock.
    Duty::Gain.remove(parameters.id())?;
    let _lock = duty::lock_for_stop(parameters.id());
    execute(parameters, "on_loss", || true)
}

/// The repetitions continue with the corrected command.
fn reload(parameters: &Parameters) -> io::Result<()> {
    let Some(pending) = Duty::Gain.read(parameters.id()) else { return Ok(()) };
    let cause = pending.text(FIRST_FAILURE).unwrap_or_default();
    network_watcher::assign(Duty::Gain, &parameters.with(FIRST_FAILURE, cause))
}

pub(crate) fn has_failed(id: &str) -> bool {
    duty::path(id, FAILED).exists()
}

fn forget_failure(id: &str) {
    // There usually is none.
    let _ = fs::remove_file(duty::path(id, FAILED));
}

/// Runs `on_gain`, and kills it as soon as it is no longer wanted.
pub(crate) fn gain(parameters: &Parameters, is_wanted: impl Fn() -> bool) -> io::Result<()> {
    execute(parameters, "on_gain", is_wanted)?;
    forget_failure(parameters.id());
    Ok(())
}

pub(crate) fn command(parameters: &Parameters, name: &str) -> io::Result<Option<CommandLine>> {
    parameters.text(name).map(str::parse::<CommandLine>).transpose().map_err(io::Error::other)
}

fn execute(parameters: &Parameters, name: &str, is_wanted: impl Fn() -> bool) -> io::Result<()> {
    let Some(command) = command(parameters, name)? else { return Ok(()) };
    let timeout_ms = parameters.number("timeout_ms", DEFAULT_TIMEOUT_MS.into());
    let timeout_ms = timeout_ms.ok_or_else(|| io::Error::other("timeout_ms is not a number"))?;

    let mut script = Script::start(&command, parameters.text("user"), Duration::from_millis(timeout_ms))?;
    let result = loop {
        match script.wait(CANCEL_POLL) {
            Some(result) => break result,
            None if is_wanted() => {}
            None => script.kill(),
        }
    };

    script.log_messages(parameters.id(), result.is_err());
    let Err(error) = result else { return Ok(()) };
    log::warning(parameters.id(), &format!("{name} has failed: {error}"));
    Err(script.last_words().map_or(error, io::Error::other))
}

fn describe() -> String {
    let parameters = [
        ("on_gain", "string", "", "Command to run at the start"),
        ("on_loss", "string", "", "Command to run at the stop"),
        ("user", "string", "", "USER or USER:GROUP to run them as, instead of root"),
        ("timeout_ms", "integer", "20000", "Time after which a command has failed, in milliseconds"),
    ]
    .map(|row| Described { marks: "reloadable=\"1\"", ..Described::optional(row) });
    let actions = [
        ("start", "30s", "", ""),
        ("stop", "30s", "", ""),
        ("monitor", "20s", "10s", ""),
        ("reload-agent", "20s", "", ""),
        ("validate-all", "20s", "", ""),
        ("meta-data", "5s", "", ""),
    ];
    let long = "Colocate this resource with a virtual IP. A failure of on_loss is reported only if the stop operation has \
                on-fail=ignore.";
    metadata(
        (AGENT.name, "1.1"),
        "Runs commands when a node gains or loses a virtual IP",
        long,
        &parameters,
        &actions,
    )
}
