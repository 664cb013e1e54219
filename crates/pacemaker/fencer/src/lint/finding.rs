//! A misconfiguration, and the command that fixes it in the syntax of pcs or crm.

use crate::device::HOST_CHECKS;

/// The command line in whose syntax a fix is shown.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shell {
    Pcs,
    Crm,
}

/// The suggested fix for a finding.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Fix {
    /// `value` is quoted for the shell where necessary.
    Set { device: String, option: String, value: String },
    /// `target` is in the syntax of `pcs stonith level`.
    RemoveLevel { index: String, target: String },
    /// Shows the agent's options and actions.
    Describe { agent: String },
}

impl Fix {
    pub fn set(device: &str, option: &str, value: &str) -> Fix {
        Fix::Set { device: device.into(), option: option.into(), value: value.into() }
    }

    pub fn command(&self, shell: Shell) -> String {
        match (self, shell) {
            (Fix::Set { device, option, value }, Shell::Pcs) => {
                format!("pcs stonith update {device} {option}={value}")
            }
            (Fix::Set { device, option, value }, Shell::Crm) => {
                format!("crm resource param {device} set {option} {value}")
            }
            (Fix::RemoveLevel { index, target }, Shell::Pcs) => {
                format!("pcs stonith level remove {index} target {target}")
            }
            // crm has a single object for all levels.
            (Fix::RemoveLevel { .. }, Shell::Crm) => "crm configure edit".into(),
            (Fix::Describe { agent }, Shell::Pcs) => format!("pcs stonith describe {agent} --full"),
            (Fix::Describe { agent }, Shell::Crm) => format!("crm ra info stonith:{agent}"),
        }
    }

    fn purpose(&self) -> &'static str {
        match self {
            Fix::Set { .. } => "to fix it",
            Fix::RemoveLevel { .. } => "to remove it",
            Fix::Describe { .. } => "to list the valid values",
        }
    }
}

/// A misconfiguration that prevents a node from being fenced, or gets another node fenced instead.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    #[error("{option} of '{device}' is '{value}', which is not a parameter of {agent}{}", did_you_mean(.near))]
    UnknownAgentOption { device: String, option: String, value: String, agent: String, near: Option<String> },
    #[error("{option} of '{device}' is '{value}', which is not an action of {agent}{}", did_you_mean(.near))]
    UnknownAgentAction { device: String, option: String, value: String, agent: String, near: Option<String> },
    #[error("Fencing level {index} for '{target}' {problem}")]
    Level { index: String, target: String, problem: LevelProblem },
    #[error("pcmk_host_map of '{device}': '{mapping}' is not NODE:PORT and is ignored")]
    MalformedMapping { device: String, mapping: String },
    #[error(
        "pcmk_host_check of '{device}' is '{value}', which is not one of {}, so the device has no targets{}",
        quoted(HOST_CHECKS),
        did_you_mean(.near)
    )]
    UnknownHostCheck { device: String, value: String, near: Option<String> },
    #[error(
        "pcmk_host_check of '{device}' is '{value}', but no host list is set, so the device has no targets"
    )]
    MissingHostList { device: String, value: String },
    #[error("pcmk_host_map of '{device}' contains '{node}' twice, so port {ignored_port} is ignored")]
    NodeMappedTwice { device: String, node: String, ignored_port: String },
    /// `nodes` lists the cluster's nodes if the correct name cannot be guessed, and is empty otherwise.
    #[error(
        "{option} of '{device}' contains '{name}', which is not a cluster node{}{}",
        did_you_mean(.near),
        if .nodes.is_empty() { String::new() } else { format!("; the nodes are {}", quoted(.nodes)) }
    )]
    UnknownNode { device: String, option: String, name: String, near: Option<String>, nodes: Vec<String> },
    #[error("{option} of '{device}' is '{value}', which is not a duration and is ignored")]
    InvalidDuration { device: String, option: String, value: String },
    #[error("{option} of '{device}' is '{value}', which is not a number and is ignored")]
    InvalidNumber { device: String, option: String, value: String },
    #[error(
        "{} and {} have the same address {address} but target different nodes ({} and {}): the wrong \
         node would be fenced",
        .devices[0], .devices[1], .targets[0].join(", "), .targets[1].join(", ")
    )]
    SharedAddress { devices: [String; 2], address: String, targets: [Vec<String>; 2] },
    #[error("pcmk_{action}_action={value} of {device} does not fence the node, so {device} is not used")]
    HarmlessAction { device: String, action: &'static str, value: String },
    #[error(
        "pcmk_host_map of {device} has the same port {port} for {} and {}: the wrong node would be fenced",
        .nodes[0], .nodes[1]
    )]
    SharedPort { device: String, port: String, nodes: [String; 2] },
    /// The agent controls a single host, but the device has several targets or no list of targets.
    #[error(
        "{device} controls only the host at {address}, but {}: the wrong node would be fenced",
        match .targets.is_empty() {
            true => "has no host list, so it is assumed to fence every node".to_string(),
            false => format!("targets {}", .targets.join(", ")),
        }
    )]
    SingleHostAgent { device: String, address: String, targets: Vec<String> },
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum LevelProblem {
    #[error("is ignored because its pattern is not a valid regular expression")]
    InvalidPattern,
    #[error("matches none of the nodes {}", quoted(.nodes))]
    NoTarget { nodes: Vec<String> },
    #[error("refers to '{device}', which is not a fence device{}, so it always fails", did_you_mean(.near))]
    UnknownDevice { device: String, near: Option<String> },
}

fn quoted(items: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    let mut all: Vec<String> = items.into_iter().map(|item| format!("'{}'", item.as_ref())).collect();
    all.sort();
    all.join(", ")
}

fn did_you_mean(near: &Option<String>) -> String {
    near.as_ref().map(|near| format!(" (did you mean '{near}'?)")).unwrap_or_default()
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Finding {
    pub problem: Problem,
    pub fix: Fix,
}

impl Finding {
    /// The problem and the command that fixes it, as one line.
    pub fn render(&self, shell: Shell) -> String {
        format!("{}; {}: {}", self.problem, self.fix.purpose(), self.fix.command(shell))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_fix_is_shown_in_the_syntax_of_each_shell() {
        let problem = Problem::MalformedMapping { device: "a".into(), mapping: "n1".into() };
        let finding = Finding { problem: problem.clone(), fix: Fix::set("a", "pcmk_host_map", "\"n1:1\"") };
        assert_eq!(
            finding.render(Shell::Pcs),
            format!("{problem}; to fix it: pcs stonith update a pcmk_host_map=\"n1:1\"")
        );
        assert_eq!(
            finding.render(Shell::Crm),
            format!("{problem}; to fix it: crm resource param a set pcmk_host_map \"n1:1\"")
        );
    }
}
