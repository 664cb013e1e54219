//! `Stateful`: like `Dummy`, but with two roles, for testing promotable clones.

use std::path::Path;
use std::time::Duration;

use base::{OcfExit, Task};

use crate::dummy::{remember, state_file};
use crate::environment::{Described, metadata};
use crate::{Agent, Outcome, Parameters};

/// This agent runs a program to set its node's promotion score, so it needs its own process.
pub(crate) const AGENT: Agent = Agent {
    name: "Stateful",
    providers: &["pacemaker", "relevo"],
    metadata: describe,
    run,
    foreign: |parameters| {
        parameters
            .text("envfile")
            .map(|_| "envfile requires the agent from the pacemaker-resource-agents package".to_string())
    },
    is_stopped: |_| false,
    is_instant: |_, _| false,
};

const PROMOTED: &str = "Promoted";
const UNPROMOTED: &str = "Unpromoted";
const PROMOTED_SCORE: &str = "10";
const UNPROMOTED_SCORE: &str = "5";

fn run(action: &Task, parameters: &Parameters) -> Outcome {
    let file = state_file("Stateful", parameters);
    let state = std::fs::read_to_string(&file).ok();
    let state = state.as_deref().map(str::trim);
    match (action, state) {
        (Task::Start, Some(PROMOTED)) => Outcome::of(OcfExit::RUNNING_PROMOTED),
        (Task::Promote | Task::Demote, None) => Outcome::of(OcfExit::NOT_RUNNING),
        (Task::Start | Task::Demote, _) => take_role(&file, parameters, UNPROMOTED),
        (Task::Promote, _) => take_role(&file, parameters, PROMOTED),
        (Task::Stop, _) => {
            tell_score(parameters, &["-D"]);
            if state == Some(PROMOTED) {
                return Outcome::of(OcfExit::RUNNING_PROMOTED);
            }
            // As with the packaged agent, the next monitor detects a file that could not be removed.
            let _ = std::fs::remove_file(&file);
            Outcome::of(OcfExit::OK)
        }
        (Task::Monitor, _) => monitor(parameters, state),
        (Task::Notify, _) => {
            let delay = parameters.number("notify_delay", 0).unwrap_or(0);
            std::thread::sleep(Duration::from_secs(delay));
            Outcome::of(OcfExit::OK)
        }
        (Task::ValidateAll | Task::ReloadAgent, _) => Outcome::of(OcfExit::OK),
        (other, _) => Outcome::because(OcfExit::UNIMPLEMENTED, format!("unsupported action '{other}'")),
    }
}

fn take_role(file: &Path, parameters: &Parameters, role: &str) -> Outcome {
    match remember(file, &format!("{role}\n")) {
        Ok(()) => {
            tell_score(parameters, &["-U", score(role)]);
            Outcome::of(OcfExit::OK)
        }
        Err(outcome) => outcome,
    }
}

fn score(role: &str) -> &'static str {
    if role == PROMOTED { PROMOTED_SCORE } else { UNPROMOTED_SCORE }
}

fn monitor(parameters: &Parameters, state: Option<&str>) -> Outcome {
    let exit = match state {
        None => return Outcome::of(OcfExit::NOT_RUNNING),
        Some(PROMOTED) => OcfExit::RUNNING_PROMOTED,
        Some(UNPROMOTED) => OcfExit::OK,
        Some(other) => {
            return Outcome::because(OcfExit::UNKNOWN_ERROR, format!("invalid state '{other}'"));
        }
    };
    // A probe may be the first time that this cluster sees the resource.
    if parameters.number("CRM_meta_interval", 0) == Some(0) {
        tell_score(parameters, &["-U", score(state.unwrap_or(UNPROMOTED))]);
    }
    Outcome::of(exit)
}

fn tell_score(parameters: &Parameters, words: &[&str]) {
    let name = format!("master-{}", parameters.instance.split(':').next().unwrap_or(""));
    // Errors are ignored because the agent may be run by hand, without a cluster.
    let _ = std::process::Command::new("attrd_updater")
        .args(["-n", &name])
        .args(words)
        .stdin(std::process::Stdio::null())
        .stdout(std::process::Stdio::null())
        .stderr(std::process::Stdio::null())
        .status();
}

fn describe() -> String {
    let parameter = |name, marks, short| Described {
        name,
        kind: "string",
        required: false,
        marks,
        default: "",
        short,
        long: short,
    };
    let parameters = [
        parameter("state", "unique-group=\"state\"", "Path of the state file"),
        parameter("envfile", "reloadable=\"1\"", "File to which the environment of each call is appended"),
        parameter("notify_delay", "reloadable=\"1\"", "Number of seconds to sleep during a notification"),
    ];
    let actions = [
        ("start", "20s", "", ""),
        ("stop", "20s", "", ""),
        ("promote", "10s", "", ""),
        ("demote", "10s", "", ""),
        ("notify", "5s", "", ""),
        ("monitor", "20s", "10s", "Promoted"),
        ("monitor", "20s", "11s", "Unpromoted"),
        ("reload-agent", "10s", "", ""),
        ("validate-all", "30s", "", ""),
        ("meta-data", "5s", "", ""),
    ];
    let long = "A dummy promotable resource agent that only tracks its role. Useful for testing.";
    metadata(("Stateful", "1.1"), "Example stateful resource agent", long, &parameters, &actions)
}
