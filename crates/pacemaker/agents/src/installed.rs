//! The OCF agents available on this node: packaged ones, with the built-in ones as a fallback.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use sys::Spawn;

use crate::environment::PROVIDER;
use crate::{AGENTS, Agent, find};

/// The value of the variable `OCF_ROOT`.
pub const OCF_ROOT: &str = "/usr/lib/ocf";
/// Where packages put OCF agents.
pub const DIRECTORY: &str = "/usr/lib/ocf/resource.d";
/// The provider under which the built-in agents are always available. Listings omit it, because they show the names to
/// configure.
const OWN_PROVIDER: &str = "relevo";

/// An agent of this node.
#[derive(Debug, Clone)]
pub enum Installed {
    Packaged(PathBuf),
    Own(&'static Agent),
}

impl Installed {
    /// Finds an agent in these directories. Built-in agents are a fallback only for the directory where packages install
    /// agents.
    pub fn find(directories: &[PathBuf], provider: &str, name: &str) -> Option<Installed> {
        let is_plain = |part: &str| !part.is_empty() && !part.contains('/') && !part.starts_with('.');
        if !is_plain(provider) || !is_plain(name) {
            return None;
        }
        let mut paths = directories.iter().map(|directory| directory.join(provider).join(name));
        let packaged = paths.find(|path| path.is_file()).map(Installed::Packaged);
        packaged.or_else(|| own(directories, provider, name).map(Installed::Own))
    }

    /// The command that runs the agent, without the action argument.
    pub fn command(&self) -> Spawn {
        match self {
            Installed::Packaged(path) => Spawn::new(path).env("OCF_ROOT", ocf_root(path)),
            Installed::Own(agent) => {
                // Two packages have an agent "Dummy"; the provider tells which one is meant.
                let provider = agent.providers.first().unwrap_or(&OWN_PROVIDER);
                Spawn::new(sys::child::own_program()).arg(agent.name).env(PROVIDER, provider)
            }
        }
    }
}

/// `/usr/lib/ocf` for `/usr/lib/ocf/resource.d/heartbeat/X`.
pub fn ocf_root(agent: &Path) -> &Path {
    agent.ancestors().nth(3).unwrap_or(Path::new(OCF_ROOT))
}

/// Provider and name of all agents below these directories, sorted.
pub fn all(directories: &[PathBuf]) -> BTreeSet<(String, String)> {
    let mut found = BTreeSet::new();
    for directory in directories {
        for provider in names_in(directory) {
            let place = directory.join(&provider);
            let mut names = names_in(&place);
            names.retain(|name| place.join(name).is_file());
            found.extend(names.into_iter().map(|name| (provider.clone(), name)));
        }
    }
    if has_own(directories) {
        for agent in AGENTS {
            let providers = agent.providers.iter().filter(|provider| **provider != OWN_PROVIDER);
            found.extend(providers.map(|provider| (provider.to_string(), agent.name.to_string())));
        }
    }
    found
}

/// The built-in agent with this name, even if a package also provides one.
pub fn own(directories: &[PathBuf], provider: &str, name: &str) -> Option<&'static Agent> {
    find(provider, name).filter(|_| has_own(directories))
}

/// Whether the administrator prefers packaged agents to built-in ones (`RELEVO_AGENTS=packaged` in the environment).
pub fn prefers_packaged() -> bool {
    std::env::var_os("RELEVO_AGENTS").is_some_and(|choice| choice == "packaged")
}

fn has_own(directories: &[PathBuf]) -> bool {
    directories.iter().any(|directory| directory == Path::new(DIRECTORY))
}

pub(crate) fn names_in(directory: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(directory).into_iter().flatten().flatten();
    let names = entries.filter_map(|entry| entry.file_name().into_string().ok());
    names.filter(|name| !name.starts_with('.')).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn built_in_agents_need_no_package_but_only_in_the_default_directory() {
        let usual = [PathBuf::from(DIRECTORY)];
        for (provider, name) in [("heartbeat", "IPaddr2"), ("pacemaker", "Stateful"), ("relevo", "Dummy")] {
            assert!(Installed::find(&usual, provider, name).is_some(), "{provider}:{name}");
        }
        let command = Installed::Own(find("pacemaker", "Dummy").unwrap()).command();
        assert!(command.environment.iter().any(|(_, value)| value == "pacemaker"));
        let listed = all(&usual);
        assert!(listed.contains(&("heartbeat".into(), "IPaddr2".into())));
        assert!(!listed.iter().any(|(provider, name)| provider == OWN_PROVIDER && name == "IPaddr2"));
        for (provider, name) in
            [("heartbeat", "../heartbeat/IPaddr2"), ("", "IPaddr2"), ("heartbeat", "Nothing")]
        {
            assert!(Installed::find(&usual, provider, name).is_none(), "{provider}:{name}");
        }
        let elsewhere = [std::env::temp_dir().join("no-such-directory")];
        assert!(Installed::find(&elsewhere, "heartbeat", "IPaddr2").is_none() && all(&elsewhere).is_empty());
    }
}
