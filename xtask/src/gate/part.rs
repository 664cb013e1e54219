//! One part of the gate.

use std::collections::BTreeSet;
use std::ffi::OsStr;
use std::process::Command;
use std::time::Duration;

use super::inputs::Inputs;
use super::seeds::{self, Failure};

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

/// How a random part takes its seed.
pub struct Random {
    /// The further arguments of the command for a seed.
    pub arguments: fn(u64) -> Vec<String>,
    /// The name under which a failed seed is stored.
    pub stored_as: String,
    /// The seed that this part repeats. Without one, each attempt has a new seed.
    pub seed: Option<u64>,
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
    pub random: Option<Random>,
}

impl Part {
    /// The limit only ends a part that hangs. It allows for the builds and downloads that the first part of a group needs.
    pub fn new(name: &str, limit_minutes: u64, load: Load, inputs: Inputs, command: Command) -> Part {
        let limit = Duration::from_secs(60 * limit_minutes);
        Part { name: name.into(), lock: name.into(), limit, command, load, inputs, random: None }
    }

    /// Makes the part share the lock of its innermost group.
    pub fn with_group_lock(mut self) -> Part {
        if let Some((group, _)) = self.name.rsplit_once('/') {
            self.lock = group.into();
        }
        self
    }

    pub fn with_seed(self, arguments: fn(u64) -> Vec<String>) -> Part {
        Part { random: Some(Random { arguments, stored_as: self.name.clone(), seed: None }), ..self }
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

    /// The part that repeats one seed of this one.
    fn repeating(&self, seed: u64) -> Option<Part> {
        let arguments = self.random.as_ref()?.arguments;
        Some(Part {
            name: format!("{}/seed-{seed}", self.name),
            lock: self.lock.clone(),
            command: self.command_under::<&str>([]),
            random: Some(Random { arguments, stored_as: self.name.clone(), seed: Some(seed) }),
            ..*self
        })
    }
}

/// Adds a part for each seed that has ever failed.
pub fn with_failed_seeds(mut parts: Vec<Part>, failures: &[Failure]) -> Result<Vec<Part>, String> {
    let distinct: BTreeSet<(&str, u64)> = failures.iter().map(|found| (&*found.part, found.seed)).collect();
    for (name, seed) in distinct {
        let part = parts.iter().find(|part| part.name == name).and_then(|part| part.repeating(seed));
        parts.push(part.ok_or_else(|| format!("{}: '{name}' is not a random part", seeds::FILE))?);
    }
    Ok(parts)
}
