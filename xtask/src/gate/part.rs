//! One part of the gate.

use std::ffi::OsStr;
use std::process::Command;
use std::time::Duration;

use super::inputs::Inputs;

/// What a part needs from the machine. Parts start in this order, because those that compute take turns.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Load {
    /// It keeps processors busy.
    Computes,
    /// It computes at a low priority, in the time that the others leave.
    Yields,
    /// It runs a lab, and mostly waits.
    Waits,
    /// It fills the machine by itself, or judges how the cluster behaves under a load of its own making.
    Alone,
}

pub struct Part {
    pub name: String,
    /// Parts with the same lock share directories, so only one of them may run at a time.
    pub lock: String,
    pub limit: Duration,
    /// Runs in the workspace's directory.
    pub command: Command,
    pub load: Load,
    pub inputs: Inputs,
    /// For a random part: the further arguments of the command for a seed.
    pub seed_arguments: Option<fn(u64) -> Vec<String>>,
}

impl Part {
    /// The limit only ends a part that hangs. It allows for the builds and downloads that the first part of a group needs.
    pub fn new(name: &str, limit_minutes: u64, load: Load, inputs: Inputs, command: Command) -> Part {
        let limit = Duration::from_secs(60 * limit_minutes);
        Part { name: name.into(), lock: name.into(), limit, command, load, inputs, seed_arguments: None }
    }

    /// Makes the part share the lock of its innermost group.
    pub fn with_group_lock(mut self) -> Part {
        if let Some((group, _)) = self.name.rsplit_once('/') {
            self.lock = group.into();
        }
        self
    }

    pub fn with_seed(self, arguments: fn(u64) -> Vec<String>) -> Part {
        Part { seed_arguments: Some(arguments), ..self }
    }

    /// Whether the part tests the files of the release, and not the checkout.
    pub fn tests_artifact(&self) -> bool {
        !self.name.starts_with("source/")
    }

    /// The part's command, as the last arguments of the command `wrapper`.
    pub fn command_under<T: AsRef<OsStr>>(&self, wrapper: impl IntoIterator<Item = T>) -> Command {
        let mut command = Command::new("env");
        command.args(wrapper).arg(self.command.get_program()).args(self.command.get_args());
        command.envs(self.command.get_envs().filter_map(|(name, value)| Some((name, value?))));
        command
    }
}
