//! A mistake, and the command that takes it away, in the words of the shell that somebody uses.

/// Command lines that have words of their own for the same thing.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Shell {
    Pcs,
    Crm,
}

/// What to do about a mistake.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Next {
    /// The value is as one types it, with quotes where it needs them.
    Set { device: String, option: String, value: String },
    /// The target is as `pcs stonith level` has it.
    RemoveLevel { index: String, target: String },
    /// To see what an agent knows.
    Describe { agent: String },
}

impl Next {
    pub(crate) fn set(device: &str, option: &str, value: &str) -> Next {
        Next::Set { device: device.into(), option: option.into(), value: value.into() }
    }

    pub fn command(&self, shell: Shell) -> String {
        match (self, shell) {
            (Next::Set { device, option, value }, Shell::Pcs) => {
                format!("pcs stonith update {device} {option}={value}")
            }
            (Next::Set { device, option, value }, Shell::Crm) => {
                format!("crm resource param {device} set {option} {value}")
            }
            (Next::RemoveLevel { index, target }, Shell::Pcs) => {
                format!("pcs stonith level remove {index} target {target}")
            }
            // It has all levels as one object.
            (Next::RemoveLevel { .. }, Shell::Crm) => "crm configure edit".into(),
            (Next::Describe { agent }, Shell::Pcs) => format!("pcs stonith describe {agent} --full"),
            (Next::Describe { agent }, Shell::Crm) => format!("crm ra info stonith:{agent}"),
        }
    }

    fn purpose(&self) -> &'static str {
        match self {
            Next::Set { .. } => "to correct it",
            Next::RemoveLevel { .. } => "to remove it",
            Next::Describe { .. } => "to see what it has",
        }
    }
}

/// Something in the configuration that keeps a node from being fenced, or has another one fenced in its place.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mistake {
    pub text: String,
    pub next: Next,
}

impl Mistake {
    pub fn told(&self, shell: Shell) -> String {
        format!("{}; {}: {}", self.text, self.next.purpose(), self.next.command(shell))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_shell_has_its_own_words() {
        let mistake =
            Mistake { text: "a has no map".into(), next: Next::set("a", "pcmk_host_map", "\"n1:1\"") };
        assert_eq!(
            mistake.told(Shell::Pcs),
            "a has no map; to correct it: pcs stonith update a pcmk_host_map=\"n1:1\""
        );
        assert_eq!(
            mistake.told(Shell::Crm),
            "a has no map; to correct it: crm resource param a set pcmk_host_map \"n1:1\""
        );
    }
}
