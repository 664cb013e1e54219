//! `vip-hook`: runs one command when it starts and another when it stops.

use std::io;
use std::path::Path;
use std::time::Duration;

use base::{OcfExit, Task};

use crate::command_line::CommandLine;
use crate::environment::{Described, metadata};
use crate::{Agent, Outcome, Parameters};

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

fn run(action: &Task, parameters: &Parameters) -> Outcome {
    let state = Path::new("/run").join(format!("relevo-vip-hook-{}", parameters.instance));
    let result = match action {
        Task::Monitor | Task::Status if !state.exists() => return Outcome::of(OcfExit::NOT_RUNNING),
        // The stop after a failed start must not run `on_loss`, because the node still has the address.
        Task::Start => execute(parameters, "on_gain").and_then(|()| std::fs::write(&state, "")),
        Task::Stop if state.exists() => {
            let result = std::fs::remove_file(&state).and_then(|()| execute(parameters, "on_loss"));
            // With any other policy, as for a deleted resource, the failure would block the address or fence the node.
            if parameters.text("CRM_meta_on_fail") == Some("ignore") { result } else { Ok(()) }
        }
        Task::ValidateAll => command(parameters, "on_gain").and(command(parameters, "on_loss")).map(drop),
        Task::Stop | Task::Monitor | Task::Status => Ok(()),
        _ if action.as_str() == "reload-agent" => Ok(()),
        _ => return Outcome::because(OcfExit::UNIMPLEMENTED, format!("unsupported action '{action}'")),
    };
    Outcome::of_result(result)
}

fn command(parameters: &Parameters, name: &str) -> io::Result<Option<CommandLine>> {
    parameters.text(name).map(str::parse::<CommandLine>).transpose().map_err(io::Error::other)
}

fn execute(parameters: &Parameters, name: &str) -> io::Result<()> {
    let Some(command) = command(parameters, name)? else { return Ok(()) };
    let timeout_ms = parameters.number("timeout_ms", DEFAULT_TIMEOUT_MS.into());
    let timeout_ms = timeout_ms.ok_or_else(|| io::Error::other("timeout_ms is not a number"))?;
    command.run(parameters.text("user"), Duration::from_millis(timeout_ms))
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
