//! Commands of pcs on a copy of the CIB. Those that act on the running cluster cannot be given a file: what they would leave
//! behind is made here, step by step.

use std::collections::BTreeSet;

use scheduler::Cluster;
use xml::{Document, NodeId};

use super::command::Pcs;
use super::{Injections, Trial, node_named, primitives, resource_named};

/// Options that the commands of this file may have. With any other one pcs itself has to answer.
const KNOWN: [&str; 7] = ["--all", "--force", "--yes", "--skip-offline", "--off", "--promoted", "--master"];

pub(super) struct Rehearsal<'a> {
    pub pcs: Pcs<'a>,
    /// Whether the others have quorum without these nodes.
    pub keeps_quorum: &'a dyn Fn(&Cluster, &[String]) -> bool,
    pub trial: Trial,
    /// Nodes that the commands switch off.
    pub lost: Vec<String>,
}

impl Rehearsal<'_> {
    /// Leaves the trial as the command would leave the cluster.
    pub fn play(&mut self, command: &[String]) -> Result<(), String> {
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
            ["resource", "move", rest @ ..] => self.moved(&[rest, &options].concat()),
            ["resource", "restart", id] => self.restarted(id),
            ["resource" | "stonith", "cleanup" | "refresh"] => {
                self.trial.forgive(|_, _| true);
                Ok(())
            }
            ["resource" | "stonith", "cleanup" | "refresh", id] if !id.contains('=') => {
                // All that it is in goes with it.
                let mut parts = Vec::new();
                primitives(&cluster, cluster.top_of(resource_named(&cluster, id)?, false), &mut parts);
                self.trial.forgive(|id, _| parts.iter().any(|part| *cluster.rscs[*part].xml_id == *id));
                Ok(())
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

    fn run(&mut self, words: &[&str]) -> Result<(), String> {
        let words: Vec<String> = words.iter().map(ToString::to_string).collect();
        (self.pcs)(self.trial.cib(), &words).map(|cib| self.trial.replace(cib))
    }

    /// A move takes its constraint away when it is done, and the resource may go back then.
    fn moved(&mut self, words: &[&str]) -> Result<(), String> {
        let cib = self.trial.cib();
        let known: BTreeSet<String> = constraints(cib).iter().map(|id| cib.node_to_text(*id)).collect();
        self.run(&[&["resource", "move-with-constraint"], words].concat())?;
        self.trial.settle(Injections::default())?;
        let mut after = self.trial.cib().clone();
        for id in constraints(&after) {
            if !known.contains(&after.node_to_text(id)) {
                after.remove(id);
            }
        }
        self.trial.replace(after);
        Ok(())
    }

    fn restarted(&mut self, id: &str) -> Result<(), String> {
        self.run(&["resource", "disable", id])?;
        if !self.trial.settle(Injections::default())? {
            return Err(format!(
                "{id} does not run or is not managed, so it cannot be restarted. Next: relevo why {id}"
            ));
        }
        self.run(&["resource", "enable", id])
    }
}

fn constraints(cib: &Document) -> Vec<NodeId> {
    let all = cib.root_element().path(&["configuration", "constraints"]);
    all.into_iter().flat_map(|all| all.children()).map(|one| one.id()).collect()
}

/// The nodes that a command is about: all, those that it names, or this one.
fn nodes(cluster: &Cluster, names: &[&str], is_for_all: bool) -> Result<Vec<String>, String> {
    match names {
        [] if is_for_all => Ok(cluster
            .nodes
            .iter()
            .filter(|node| !node.is_remote)
            .map(|node| node.name.to_string())
            .collect()),
        [] => Ok(vec![here(cluster)?]),
        _ => names.iter().map(|name| node_named(cluster, name).map(str::to_string)).collect(),
    }
}

fn here(cluster: &Cluster) -> Result<String, String> {
    let host = std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default();
    let host = host.trim();
    let found =
        node_named(cluster, host).or_else(|_| node_named(cluster, host.split('.').next().unwrap_or(host)));
    found
        .map(str::to_string)
        .map_err(|_| format!("no node has the name of this host, {host}: name the node in the command"))
}
