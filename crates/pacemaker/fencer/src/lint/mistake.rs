//! A misconfiguration, and the command that fixes it in the syntax of pcs or crm.

use base::Text;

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
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mistake {
    pub problem: Text,
    pub fix: Fix,
}

impl Mistake {
    pub(super) fn new(problem: impl Into<Text>, fix: Fix) -> Mistake {
        Mistake { problem: problem.into(), fix }
    }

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
        let problem = Text::from("n1 has no port");
        let finding = Mistake { problem: problem.clone(), fix: Fix::set("a", "pcmk_host_map", "\"n1:1\"") };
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
