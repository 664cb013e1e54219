//! Running agents to read their metadata and to validate the options of a resource.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use agents::installed::{self, Installed};
use agents::{Agent, Outcome, Parameters};
use base::Task;
use sys::{RunError, Spawn};

use super::environment::{self, EXIT_REASON};
use super::{AgentError, AgentName, Library};

/// Longest output accepted from an agent, in bytes.
const OUTPUT_LIMIT: usize = 1 << 20;
/// The time after which an agent is killed.
const TIMEOUT: Duration = Duration::from_secs(30);

/// What a program wrote, and whether it succeeded.
pub(super) struct Output {
    pub text: String,
    /// Its standard error.
    pub messages: String,
    pub success: bool,
}

/// A fence agent gets its options on standard input, which is all that the fence agent API requires it to read.
pub(super) fn fence_command(path: &Path, options: &str) -> Spawn {
    Spawn { stdin: Some(options.into()), ..Spawn::new(path) }
}

/// Runs an agent, with limits on its time and the size of its output.
pub(super) fn run(mut command: Spawn) -> Result<Output, AgentError> {
    command.output_limit_bytes = OUTPUT_LIMIT;
    let finished = command.in_foreground().run(TIMEOUT).map_err(|error| match error {
        RunError::Io(error) => AgentError::Io(error),
        RunError::TimedOut(limit) => AgentError::Timeout(limit),
    })?;
    Ok(Output {
        text: finished.stdout_text(),
        messages: finished.stderr_text(),
        success: finished.is_success(),
    })
}

/// The result of an agent's `validate-all` action.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Verdict {
    pub passed: bool,
    /// The agent's messages, without empty lines.
    pub output: String,
}

impl Verdict {
    const PASSED: Verdict = Verdict { passed: true, output: String::new() };

    fn failed(output: String) -> Verdict {
        Verdict { passed: false, output }
    }
}

impl Library {
    /// Asks the agent whether it accepts these options. An agent that is not installed accepts any.
    pub fn validate(&self, name: &AgentName, resource: &str, options: &BTreeMap<String, String>) -> Verdict {
        let command = match name.class.as_str() {
            "ocf" => match self.ocf_agent(name) {
                Some(Installed::Own(agent)) => return own(agent, &parameters(name, resource, options)),
                Some(_) if self.built_in_agent_accepts(name, resource, options) => return Verdict::PASSED,
                Some(agent @ Installed::Packaged(_)) => ocf(&agent, name, resource, options),
                None => return Verdict::PASSED,
            },
            "stonith" => {
                let Some(path) = self.fence_agent(&name.kind) else { return Verdict::PASSED };
                // The fencer's own options are not passed to the agent in normal use either.
                let own = options.iter().filter(|(option, _)| !option.starts_with("pcmk_"));
                let given: String = own.map(|(option, value)| format!("{option}={value}\n")).collect();
                fence_command(
                    &path,
                    &format!("{}{given}action=validate-all\n", self.any_target(name, options)),
                )
            }
            // Services have no options.
            _ => return Verdict::PASSED,
        };
        run_validation(command).unwrap_or_else(|error| Verdict::failed(error.to_string()))
    }

    /// The line that names a target, if the fencer supplies one. Agents that need a port refuse their options without it.
    fn any_target(&self, name: &AgentName, options: &BTreeMap<String, String>) -> String {
        const PORTS: [&str; 2] = ["plug", "port"];
        let argument = match options.get("pcmk_host_argument").map(String::as_str) {
            _ if PORTS.iter().any(|port| options.contains_key(*port)) => None,
            Some("none") => None,
            Some(argument) => Some(argument),
            None => self.metadata(name).ok().and_then(|metadata| {
                PORTS.into_iter().find(|port| metadata.parameters.iter().any(|known| known.name == *port))
            }),
        };
        argument.map(|argument| format!("{argument}=node1\n")).unwrap_or_default()
    }

    /// Whether Pacemaker will run a built-in agent instead of the packaged one, and the built-in agent accepts the options
    /// without a message. Otherwise the packaged agent is asked, because users and scripts know its messages.
    fn built_in_agent_accepts(
        &self,
        name: &AgentName,
        resource: &str,
        options: &BTreeMap<String, String>,
    ) -> bool {
        let ours = installed::own(&self.dirs.ocf, name.provider.as_deref().unwrap_or_default(), &name.kind);
        let parameters = parameters(name, resource, options);
        let ours = ours
            .filter(|agent| !installed::prefers_packaged() && (agent.is_instant)(&Task::Start, &parameters));
        ours.is_some_and(|agent| agent.handles(&parameters) && own(agent, &parameters) == Verdict::PASSED)
    }
}

fn run_validation(command: Spawn) -> Result<Verdict, AgentError> {
    let Output { text, messages, success } = run(command)?;
    let mut output = lines(&messages);
    if !success && output.is_empty() {
        // Some fence agents print their errors to standard output.
        output = lines(&text);
    }
    Ok(Verdict { passed: success, output })
}

/// Trims the lines and drops the empty ones.
fn lines(text: &str) -> String {
    text.lines().map(str::trim).filter(|line| !line.is_empty()).collect::<Vec<_>>().join("\n")
}

fn ocf(agent: &Installed, name: &AgentName, resource: &str, options: &BTreeMap<String, String>) -> Spawn {
    let mut command = agent.command().arg("validate-all");
    for (name, value) in environment::variables(name, resource, options) {
        command = command.env(name, value);
    }
    if let Installed::Packaged(path) = agent {
        command = command.env("OCF_ROOT", installed::ocf_root(path));
    }
    command.without_env("OCF_CHECK_LEVEL").env("HA_LOGFACILITY", "none").env("LC_ALL", "C")
}

fn parameters(name: &AgentName, resource: &str, options: &BTreeMap<String, String>) -> Parameters {
    let options = options.iter().map(|(name, value)| (name.clone(), value.clone()));
    Parameters::new(resource, options).of_provider(name.provider.as_deref().unwrap_or_default())
}

/// Built-in agents run in this process.
fn own(agent: &Agent, parameters: &Parameters) -> Verdict {
    if let Some(reason) = (agent.foreign)(parameters) {
        return Verdict::failed(format!("{EXIT_REASON}{reason}"));
    }
    let Outcome { exit, reason } = (agent.run)(&Task::ValidateAll, parameters);
    let text = if reason.is_empty() { reason } else { format!("{EXIT_REASON}{reason}") };
    Verdict { passed: exit == base::OcfExit::OK, output: text }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt;

    use super::*;
    use crate::AgentDirs;

    #[test]
    fn the_packaged_agent_runs_only_if_the_built_in_one_objects() {
        let scratch = tempfile::tempdir().unwrap();
        let top = scratch.path().join("validation");
        let script = top.join("heartbeat/IPaddr2");
        std::fs::create_dir_all(top.join("heartbeat")).unwrap();
        std::fs::write(&script, "#!/bin/sh\necho packaged >&2; exit 6\n").unwrap();
        std::fs::set_permissions(&script, std::fs::Permissions::from_mode(0o755)).unwrap();
        let ocf = vec![top.clone(), installed::DIRECTORY.into()];
        let library = Library::new(&AgentDirs { ocf, ..AgentDirs::default() });
        let ask = |name: &str, value: &str| {
            let options = [("ip", "192.0.2.9"), ("nic", "lo"), ("cidr_netmask", "24"), (name, value)];
            let options = options.into_iter().map(|(name, value)| (name.into(), value.into())).collect();
            library.validate(&library.resolve("ocf:heartbeat:IPaddr2").unwrap(), "A", &options)
        };
        assert_eq!(ask("arp_count", "3"), Verdict::PASSED);
        for (name, value) in [("ip", "192.0.2.999"), ("nic", "nothing0"), ("lvs_support", "true")] {
            assert_eq!(ask(name, value), Verdict::failed("packaged".into()), "{name}");
        }
    }
}
