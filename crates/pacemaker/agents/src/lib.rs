//! Agents that ship with Relevo. They are ordinary OCF programs that any cluster manager can run, and also library calls
//! that Relevo's executor can make without starting a process.
//!
//! Read [`Agent`] first: a name, metadata, and a function from action and parameters to a [`Result`].
//! [`find`] looks one up by provider and type.

pub mod catalog;
mod command_environment;
pub mod command_line;
mod dummy;
mod environment;
pub mod glue;
pub mod healthcheck;
pub mod installed;
pub mod ipaddr2;
mod log;
mod network_watcher;
mod remote;
mod script;
mod stateful;
pub mod systemd;
pub mod vip_hook;
pub mod vip_notify;
pub mod vip_route;

use std::ffi::OsString;

use base::Task;
pub use environment::{Parameters, run_as_program};

/// The result of an action.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outcome {
    /// Exit status of the OCF API.
    pub exit: base::OcfExit,
    /// A human-readable exit reason; empty on success.
    pub reason: String,
}

impl Outcome {
    pub fn of(exit: base::OcfExit) -> Outcome {
        Outcome { exit, reason: String::new() }
    }

    fn of_result(result: std::io::Result<()>) -> Outcome {
        match result {
            Ok(()) => Outcome::of(base::OcfExit::OK),
            Err(error) => Outcome::because(base::OcfExit::UNKNOWN_ERROR, error.to_string()),
        }
    }

    pub fn because(exit: base::OcfExit, reason: impl Into<String>) -> Outcome {
        Outcome { exit, reason: reason.into() }
    }
}

/// A built-in agent.
#[derive(Debug, Clone, Copy)]
pub struct Agent {
    pub name: &'static str,
    /// Providers for which it replaces the packaged agent of the same name.
    pub providers: &'static [&'static str],
    pub metadata: fn() -> String,
    pub run: fn(&Task, &Parameters) -> Outcome,
    /// The reason to delegate to the packaged agent for these parameters, if any.
    pub foreign: fn(&Parameters) -> Option<String>,
    /// Whether the resource is certainly stopped, even with parameters that only the packaged agent supports.
    pub is_stopped: fn(&Parameters) -> bool,
    /// Whether an action never blocks, so that the executor may call it in-process.
    pub is_instant: fn(&Task, &Parameters) -> bool,
}

impl Agent {
    /// Whether this agent may run a resource instead of the packaged one. Only a shell script can write a trace.
    pub fn handles(&self, parameters: &Parameters) -> bool {
        (self.foreign)(parameters).is_none()
            && !parameters.is_true("trace_ra", false)
            && (self.name != ipaddr2::AGENT.name || ipaddr2::replaces_packaged(parameters))
    }
}

/// All agents.
pub const AGENTS: &[Agent] = &[
    ipaddr2::AGENT,
    dummy::OF_HEARTBEAT,
    dummy::OF_PACEMAKER,
    stateful::AGENT,
    remote::AGENT,
    healthcheck::AGENT,
    vip_hook::AGENT,
    vip_notify::AGENT,
    vip_route::AGENT,
];

/// The built-in agent for `ocf:provider:name`.
pub fn find(provider: &str, name: &str) -> Option<&'static Agent> {
    AGENTS.iter().find(|agent| agent.name == name && agent.providers.contains(&provider))
}

/// Whether a recurring monitor would succeed and have nothing to repair, so that it needs no process. This never blocks.
pub fn is_known_to_run(agent: &Agent, instance: &str) -> bool {
    let id = environment::resource_id(instance);
    if agent.name == healthcheck::AGENT.name {
        return healthcheck::is_known_to_run(id);
    }
    agent.name == vip_notify::AGENT.name && network_watcher::is_doing(network_watcher::Duty::Notify, id)
}

/// The running process that works for a resource, and that its recurring monitor would replace. This never blocks.
pub fn watcher_pid(agent: &Agent, instance: &str) -> Option<i32> {
    if agent.name == healthcheck::AGENT.name {
        return healthcheck::watcher_pid(environment::resource_id(instance));
    }
    (agent.name == vip_notify::AGENT.name).then(network_watcher::pid)?
}

/// A program's entry point: takes the arguments after its name and returns an exit status.
pub type Entry = fn(Vec<OsString>) -> i32;

/// Names under which the agents can be called as programs.
pub const ENTRIES: &[(&str, Entry)] = &[
    ("IPaddr2", |arguments| ipaddr2_program(&arguments)),
    ("Dummy", |arguments| run_as_program(dummy_of_caller(), &arguments)),
    ("Stateful", |arguments| run_as_program(&stateful::AGENT, &arguments)),
    ("remote", |arguments| run_as_program(&remote::AGENT, &arguments)),
    ("healthcheck", |arguments| run_as_program(&healthcheck::AGENT, &arguments)),
    ("vip-hook", |arguments| run_as_program(&vip_hook::AGENT, &arguments)),
    ("vip-notify", |arguments| run_as_program(&vip_notify::AGENT, &arguments)),
    ("vip-route", |arguments| run_as_program(&vip_route::AGENT, &arguments)),
    ("systemd-unit", |arguments| systemd::main(&arguments)),
];

/// There are two agents of this name.
fn dummy_of_caller() -> &'static Agent {
    let provider = std::env::var(environment::PROVIDER).unwrap_or_default();
    find(&provider, "Dummy").unwrap_or(&dummy::OF_HEARTBEAT)
}

/// When run as a program, the agent exits before all announcements are sent, so a second process sends the rest.
fn ipaddr2_program(arguments: &[OsString]) -> i32 {
    let status = run_as_program(&ipaddr2::AGENT, arguments);
    let started = arguments.first().is_some_and(|action| action == Task::Start.as_str()) && status == 0;
    if started && let Ok(own) = std::env::current_exe() {
        // If this fails, the neighbours only learn of the move a little later.
        let _ = std::process::Command::new(own)
            .args(["IPaddr2", "announce"])
            .stdin(std::process::Stdio::null())
            .stdout(std::process::Stdio::null())
            .stderr(std::process::Stdio::null())
            .spawn();
    }
    status
}
