//! Builds the command and environment for an operation.

use std::ffi::OsString;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use agents::catalog::{AgentDirs, ResolveError, Resolved};
use agents::installed::{DIRECTORY, OCF_ROOT};
use base::Task;
use executor::{Agent, Finish, FinishStatus, Operation, Stamp};
use sys::background::Lookup;
use sys::child::Spawn;

pub const OCF_REASON: &str = "ocf-exit-reason:";
/// Maximum bytes of an agent's output that are kept.
const OUTPUT_LIMIT_BYTES: usize = 64 << 10;
/// Maximum bytes of an agent's metadata that are kept.
const METADATA_LIMIT_BYTES: usize = 1 << 20;

/// The file of an OCF agent.
fn ocf_file(agent: &Agent) -> PathBuf {
    let provider = agent.provider.as_deref().unwrap_or("heartbeat");
    [DIRECTORY, provider, &agent.kind].iter().collect()
}

/// Identifies an OCF agent's file, to detect upgrades.
pub fn stamp(agent: &Agent) -> Option<Stamp> {
    static STAMPS: Lookup<PathBuf, Option<Stamp>> = Lookup::new();
    STAMPS.latest(ocf_file(agent), |path| {
        let file = std::fs::metadata(path).ok()?;
        Some((file.ino(), file.mtime(), file.size()))
    })?
}

/// The built-in agent that replaces an OCF agent.
pub fn own_agent(agent: &Agent) -> Option<&'static agents::Agent> {
    let provider = agent.provider.as_deref().unwrap_or("heartbeat");
    (agent.class == "ocf").then(|| agents::find(provider, &agent.kind)).flatten()
}

/// Finds an agent on this node.
///
/// # Errors
/// The result of its operations, if there is no such agent.
pub(crate) fn resolve(agent: &Agent) -> Result<Resolved, Finish> {
    let found = AgentDirs::default().resolve(&agent.class, agent.provider.as_deref(), &agent.kind);
    found.map_err(|error| match error {
        // As upstream, a missing init script is reported with the system's error, by which the status recognises it.
        ResolveError::NotInstalled(path) if agent.class == "lsb" => {
            crate::not_started(&path, &sys::Errno::NOENT.into())
        }
        other => not_installed(other),
    })
}

fn not_installed(error: ResolveError) -> Finish {
    Finish::new(FinishStatus::NotInstalled, 5, error.to_string())
}

/// The command for an operation. `surroundings` are the environment variables common to all agents.
///
/// # Errors
/// The operation's result, if there is no such program.
pub(crate) fn command(
    agent: &Resolved,
    operation: &Operation,
    surroundings: &[(&'static str, String)],
) -> Result<Spawn, Finish> {
    let Some(mut spawn) = agent.command(operation.task.as_str()) else {
        return Err(not_installed(ResolveError::UnsupportedClass(operation.agent.class.clone())));
    };
    if matches!(agent, Resolved::Ocf(_)) {
        spawn = with_parameters(spawn, operation);
    }
    if matches!(agent, Resolved::Unit(_))
        && operation.parameters.iter().any(|(name, _)| name == executor::UNMONITORED_PARAMETER)
    {
        spawn = spawn.arg(agents::systemd::UNMONITORED);
    }

    for (name, value) in surroundings {
        spawn = spawn.env(*name, value);
    }
    // A process with this variable could tell systemd that the daemon is ready or has exited.
    spawn = spawn.without_env("NOTIFY_SOCKET");
    let is_metadata = operation.task == Task::MetaData;
    spawn.output_limit_bytes = if is_metadata { METADATA_LIMIT_BYTES } else { OUTPUT_LIMIT_BYTES };
    Ok(spawn)
}

fn with_parameters(mut spawn: Spawn, operation: &Operation) -> Spawn {
    let agent = &operation.agent;
    for (name, value) in [
        ("OCF_RA_VERSION_MAJOR", "1"),
        ("OCF_RA_VERSION_MINOR", "1"),
        ("OCF_ROOT", OCF_ROOT),
        ("OCF_EXIT_REASON_PREFIX", OCF_REASON),
        ("OCF_RESOURCE_INSTANCE", &operation.resource),
        ("OCF_RESOURCE_TYPE", &agent.kind),
        ("OCF_RESOURCE_PROVIDER", agent.provider.as_deref().unwrap_or("")),
    ] {
        spawn = spawn.env(name, value);
    }
    for (name, value) in &operation.parameters {
        // Environment names and values cannot contain NUL, and names cannot contain "=".
        if name.contains(['=', '\0']) || value.contains('\0') {
            continue;
        }
        let name: OsString = match name.as_str() {
            "OCF_CHECK_LEVEL" => name.into(),
            name => format!("OCF_RESKEY_{name}").into(),
        };
        spawn = spawn.env(name, value);
    }
    spawn
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn agent_environment() {
        let order = xml::Document::parse(
            "<rsc_op operation='monitor'><primitive id='r' class='ocf' provider='pacemaker' type='Stateful'/>\
             <attributes OCF_CHECK_LEVEL='20' CRM_meta_interval='5'><param name='my option' value='x'/></attributes>\
             </rsc_op>",
        );
        let operation = Operation::read(order.unwrap().root_element()).unwrap();
        let spawn =
            command(&resolve(&operation.agent).unwrap(), &operation, &[("HA_LOGFILE", "/log".into())])
                .unwrap();
        let has = |name: &str, value: &str| spawn.environment.contains(&(name.into(), value.into()));
        assert!(
            has("OCF_CHECK_LEVEL", "20") && has("OCF_RESKEY_my option", "x") && has("HA_LOGFILE", "/log")
        );
        assert!(has("OCF_RESKEY_CRM_meta_interval", "5"));
        assert_eq!(spawn.removed_environment, ["NOTIFY_SOCKET"]);
    }
}
