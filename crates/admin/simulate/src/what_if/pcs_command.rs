//! Simulates a pcs command line. Most commands run on the simulated cluster themselves. Those that only make a request to a
//! daemon or a host cannot, because a CIB file has neither, so their request is passed to the trial as an event.

use scheduler::ClusterState;

use super::command::Pcs;
use super::{Error, Trial, node_named};

/// The options that the commands in this file may have. With any other, the command is passed to pcs.
const KNOWN: [&str; 5] = ["--all", "--force", "--yes", "--skip-offline", "--off"];

pub(super) struct PcsSimulation<'a> {
    pub pcs: Pcs<'a>,
    /// Whether the others have quorum without these nodes.
    pub keeps_quorum: &'a dyn Fn(&ClusterState, &[String]) -> bool,
    pub trial: Trial,
    /// Nodes that the commands switch off.
    pub lost: Vec<String>,
}

impl PcsSimulation<'_> {
    /// Leaves the trial as the command would leave the cluster.
    pub fn play(&mut self, command: &[String]) -> Result<(), Error> {
        let is_wait = |word: &&str| *word == "--wait" || word.starts_with("--wait=");
        let all: Vec<&str> = command.iter().map(String::as_str).filter(|word| !is_wait(word)).collect();
        let (options, words): (Vec<&str>, Vec<&str>) = all.iter().partition(|word| word.starts_with('-'));
        if options.iter().any(|option| !KNOWN.contains(option)) {
            return self.run(&all);
        }
        let cluster = self.trial.cluster();
        let is_for_all = options.contains(&"--all");
        let nodes = |names: &[&str]| nodes(&cluster, names, is_for_all);
        match words.as_slice() {
            ["node", verb @ ("standby" | "unstandby" | "maintenance" | "unmaintenance")] if !is_for_all => {
                self.run(&["node", verb, &here(&cluster)?])
            }
            ["resource" | "stonith", "cleanup" | "refresh"] => self.trial.clean_up(None),
            ["resource" | "stonith", "cleanup" | "refresh", id] if !id.contains('=') => {
                self.trial.clean_up(Some(id))
            }
            ["stonith", "fence", node] => nodes(&[node]).map(|nodes| self.lost.extend(nodes)),
            ["cluster", "stop" | "destroy", names @ ..] => {
                let leaving = nodes(names)?;
                let has_quorum = is_for_all || (self.keeps_quorum)(&cluster, &leaving);
                self.trial.leave(leaving, has_quorum)
            }
            // Their votes go with them.
            ["cluster", "node", "remove" | "delete", names @ ..] if !names.is_empty() => {
                self.trial.leave(nodes(names)?, true)
            }
            ["cluster", "start", names @ ..] => self.trial.join(nodes(names)?),
            ["cluster", "enable" | "disable", names @ ..] => nodes(names).map(drop),
            _ => self.run(&all),
        }
    }

    fn run(&mut self, words: &[&str]) -> Result<(), Error> {
        let words: Vec<String> = words.iter().map(ToString::to_string).collect();
        match (self.pcs)(&mut self.trial, &words) {
            // The result names the loop that has held the command up, which its own message does not.
            Err(Error::PcsFailed { .. }) if self.trial.is_stalled() => Ok(()),
            outcome => outcome,
        }
    }
}

/// The nodes that a command is about: all, those that it names, or this one.
fn nodes(cluster: &ClusterState, names: &[&str], is_for_all: bool) -> Result<Vec<String>, Error> {
    match names {
        [] if is_for_all => Ok(cluster
            .config
            .nodes
            .iter()
            .filter(|node| node.is_cluster_node())
            .map(|node| node.name.to_string())
            .collect()),
        [] => Ok(vec![here(cluster)?]),
        _ => names.iter().map(|name| node_named(cluster, name).map(str::to_string)).collect(),
    }
}

fn here(cluster: &ClusterState) -> Result<String, Error> {
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let host = host.trim();
    let found =
        node_named(cluster, host).or_else(|_| node_named(cluster, host.split('.').next().unwrap_or(host)));
    found.map(str::to_string).map_err(|_| Error::UnknownLocalNode { host: host.into() })
}
