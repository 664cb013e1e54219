//! Lists fence agents, reads their metadata and validates their options. Nothing here fences, and no cluster is needed.

use std::time::{Duration, Instant};

use agents::catalog::AgentDirs;
use pacemaker_client::FenceFailure;
use sys::{RunError, Spawn};
use xml::Document;

/// The target used for validation. Whether options are valid does not depend on the node.
const ANY_TARGET: &str = "node1";

/// Installed agents and plugins of cluster-glue, by name.
pub(crate) fn installed() -> Vec<String> {
    AgentDirs::default().list("stonith")
}

/// An agent's exit status and output.
pub(crate) struct AgentOutput {
    pub succeeded: bool,
    pub output: String,
    pub errors: String,
}

fn run(agent: &str, options: &[(&str, &str)], timeout: Duration) -> Result<AgentOutput, FenceFailure> {
    let program = AgentDirs::default().fence_agent(agent).map_err(|_| FenceFailure::NoDevice)?;
    let input: String = options.iter().map(|(name, value)| format!("{name}={value}\n")).collect();
    let mut spawn = Spawn::new(program);
    spawn.stdin = Some(input.into_bytes());
    // Metadata may be long.
    spawn.output_limit_bytes = 4 << 20;
    let ended = spawn.run(timeout).map_err(|error| match error {
        RunError::Io(_) => FenceFailure::Failed,
        RunError::TimedOut(_) => FenceFailure::TimedOut,
    })?;
    Ok(AgentOutput {
        succeeded: ended.is_success(),
        output: ended.stdout_text(),
        errors: ended.stderr_text(),
    })
}

/// An agent's metadata as the cluster presents it: with start and stop actions, and with the options that the cluster
/// supplies marked optional.
pub(crate) fn metadata(agent: &str, timeout: Duration) -> Result<Document, FenceFailure> {
    if agents::glue::is_plugin(agent) {
        let text =
            admin::agent::raw::metadata(&format!("stonith:{agent}")).map_err(|_| FenceFailure::Failed)?;
        return Document::parse(&text).map_err(|_| FenceFailure::Invalid);
    }
    let result = run(agent, &[("action", "metadata")], timeout)?;
    if !result.succeeded {
        return Err(FenceFailure::Failed);
    }
    let mut doc = Document::parse(&result.output).map_err(|_| FenceFailure::Invalid)?;
    let names: Vec<_> = doc
        .root_element()
        .descendants()
        .filter(|e| e.name() == "parameter" && matches!(e.attr("name"), Some("action" | "plug" | "port")))
        .map(|e| e.id())
        .collect();
    names.into_iter().for_each(|parameter| doc.set_attr(parameter, "required", "0"));
    let actions = doc
        .root_element()
        .child("actions")
        .map(|actions| (actions.id(), actions.children().any(|action| action.attr("name") == Some("stop"))));
    if let Some((actions, false)) = actions {
        for name in ["stop", "start"] {
            doc.append_with(actions, "action", &[("name", name), ("timeout", "20s")]);
        }
    }
    Ok(doc)
}

/// Whether the fencer handles this option instead of passing it to the agent.
fn is_for_cluster(name: &str) -> bool {
    matches!(name, "action" | "provides" | "stonith-timeout")
        || name.starts_with("CRM_meta_")
        || name.starts_with("pcmk_")
}

/// Has an agent check the options of a device. `timeout` covers all calls of the agent.
pub(crate) fn validate(
    agent: &str,
    options: &[(String, String)],
    timeout: Duration,
) -> Result<AgentOutput, FenceFailure> {
    let began = Instant::now();
    let options = options.iter().map(|(name, value)| (name.as_str(), value.as_str()));
    let placeholder = match options.clone().find(|(name, _)| *name == "pcmk_host_argument") {
        Some((_, "none")) => None,
        Some((_, name)) => Some(name),
        None => declared_target(&metadata(agent, timeout)?),
    };

    // Agents reject a call without a target, which the fencer would supply.
    let is_open = |wanted: &&str| options.clone().all(|(name, value)| name != *wanted || value == "dynamic");
    let mut input = vec![("action", "validate-all"), ("nodename", ANY_TARGET)];
    input.extend(placeholder.filter(is_open).map(|name| (name, ANY_TARGET)));
    input.extend(options.filter(|(name, _)| !is_for_cluster(name)));
    run(agent, &input, timeout.saturating_sub(began.elapsed()))
}

/// The parameter in which an agent expects the target. `port` is the older name of `plug`.
fn declared_target(metadata: &Document) -> Option<&'static str> {
    let parameters = metadata.root_element().descendants().filter(|element| element.name() == "parameter");
    let declared = Vec::from_iter(parameters.filter_map(|parameter| parameter.attr("name")));
    ["plug", "port"].into_iter().find(|name| declared.contains(name))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_agent_name_may_not_be_a_path() {
        for name in ["../bin/sh", "fence_/../../bin/sh", "sh", ""] {
            assert!(matches!(metadata(name, Duration::ZERO), Err(FenceFailure::NoDevice)));
        }
    }

    #[test]
    fn the_option_that_names_the_target() {
        let of = |text: &str| declared_target(&Document::parse(text).unwrap());
        assert_eq!(of("<a><parameter name='port'/><parameter name='plug'/></a>"), Some("plug"));
        assert_eq!(of("<a><parameter name='port'/></a>"), Some("port"));
        assert_eq!(of("<a><parameter name='ip'/></a>"), None);
    }
}
