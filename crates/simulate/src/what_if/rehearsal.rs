//! Commands of pcs on a copy of the CIB. Those that act on the running cluster cannot be given a file: what they would leave
//! behind is made here, step by step.

use std::collections::BTreeSet;
use std::sync::Arc;

use scheduler::{Cluster, Options, rf};
use xml::{Document, NodeId};

use super::command::Pcs;
use super::{Change, Injections, Kind, Supposed, foresee, node_named, play, primitives, resource_named};

/// Options that the commands of this file may have. With any other one pcs itself has to answer.
const KNOWN: [&str; 7] = ["--all", "--force", "--yes", "--skip-offline", "--off", "--promoted", "--master"];

pub(super) struct Rehearsal<'a> {
    pub pcs: Pcs<'a>,
    /// Whether the others have quorum without these nodes.
    pub keeps_quorum: &'a dyn Fn(&Cluster, &[String]) -> bool,
    pub options: &'a Options,
    /// Nodes that the commands switch off.
    pub lost: Vec<String>,
    /// What they stop for a while: the state that they leave does not show it.
    pub restarts: Vec<Change>,
}

impl Rehearsal<'_> {
    /// The CIB as a command leaves it.
    pub fn after(&mut self, cib: &Document, command: &[String]) -> Result<Document, String> {
        let is_wait = |word: &&str| *word == "--wait" || word.starts_with("--wait=");
        let all: Vec<&str> = command.iter().map(String::as_str).filter(|word| !is_wait(word)).collect();
        let (options, words): (Vec<&str>, Vec<&str>) = all.iter().partition(|word| word.starts_with('-'));
        if options.iter().any(|option| !KNOWN.contains(option)) {
            return self.run(cib, &all);
        }
        let cluster = Cluster::unpack(cib, self.options);
        let is_for_all = options.contains(&"--all");
        let nodes = |names: &[&str]| nodes(&cluster, names, is_for_all);
        match words.as_slice() {
            ["node", verb @ ("standby" | "unstandby" | "maintenance" | "unmaintenance")] if !is_for_all => {
                self.run(cib, &["node", verb, &here(&cluster)?])
            }
            ["resource", "move", rest @ ..] => self.moved(cib, &[rest, &options].concat()),
            ["resource", "restart", id] => self.restarted(cib, id),
            ["resource" | "stonith", "cleanup" | "refresh"] => forgiven(&cluster, None),
            ["resource" | "stonith", "cleanup" | "refresh", id] if !id.contains('=') => {
                forgiven(&cluster, Some(id))
            }
            ["stonith", "fence", node] => {
                self.lost.extend(nodes(&[node])?);
                Ok(cib.clone())
            }
            ["cluster", "stop" | "destroy", names @ ..] => {
                let leaving = nodes(names)?;
                let has_quorum = is_for_all || (self.keeps_quorum)(&cluster, &leaving);
                self.left(cib, leaving, has_quorum)
            }
            // Their votes go with them.
            ["cluster", "node", "remove" | "delete", names @ ..] if !names.is_empty() => {
                self.left(cib, nodes(names)?, true)
            }
            // Whether they would bring the quorum only their engines know.
            ["cluster", "start", names @ ..] if cluster.config.quorate => {
                self.rest(cib.clone(), Injections { node_up: nodes(names)?, ..Injections::default() })
            }
            ["cluster", "enable" | "disable", names @ ..] => nodes(names).map(|_| cib.clone()),
            _ => self.run(cib, &all),
        }
    }

    fn run(&self, cib: &Document, words: &[&str]) -> Result<Document, String> {
        (self.pcs)(cib, &words.iter().map(ToString::to_string).collect::<Vec<_>>())
    }

    fn rest(&self, cib: Document, injections: Injections) -> Result<Document, String> {
        let played = play(Arc::new(cib), injections, self.options.now_s, self.options.zone)?;
        Ok(Arc::unwrap_or_clone(played.state))
    }

    /// A move takes its constraint away when it is done, and the resource may go back then.
    fn moved(&mut self, cib: &Document, words: &[&str]) -> Result<Document, String> {
        let held = self.run(cib, &[&["resource", "move-with-constraint"], words].concat())?;
        let found = foresee(cib, held.clone(), &Supposed::default(), self.options.now_s, self.options.zone)?;
        let moves = found.changes.into_iter().filter(|change| change.kind == Kind::Move);
        self.restarts
            .extend(moves.map(|away| super::change(&away.resource, Kind::Restart, Vec::new(), away.from)));
        let mut after = self.rest(held, Injections::default())?;
        let known: BTreeSet<String> = constraints(cib).iter().map(|id| cib.node_to_text(*id)).collect();
        for id in constraints(&after) {
            if !known.contains(&after.node_to_text(id)) {
                after.remove(id);
            }
        }
        Ok(after)
    }

    fn restarted(&mut self, cib: &Document, id: &str) -> Result<Document, String> {
        let disabled = self.run(cib, &["resource", "disable", id])?;
        let found =
            foresee(cib, disabled.clone(), &Supposed::default(), self.options.now_s, self.options.zone)?;
        let stops: Vec<Change> =
            found.changes.into_iter().filter(|change| change.kind == Kind::Stop).collect();
        if stops.is_empty() {
            return Err(format!(
                "{id} does not run or is not managed, so it cannot be restarted. Next: relevo why {id}"
            ));
        }
        self.restarts.extend(
            stops.into_iter().map(|stop| super::change(&stop.resource, Kind::Restart, Vec::new(), stop.from)),
        );
        self.run(&self.rest(disabled, Injections::default())?, &["resource", "enable", id])
    }

    /// Nodes hand over what they run, and then they go.
    fn left(&self, cib: &Document, nodes: Vec<String>, has_quorum: bool) -> Result<Document, String> {
        let words: Vec<&str> =
            ["node", "standby"].into_iter().chain(nodes.iter().map(String::as_str)).collect();
        let emptied = self.rest(self.run(cib, &words)?, Injections::default())?;
        let quorum = (!has_quorum).then(|| "0".to_string());
        self.rest(emptied, Injections { quorum, node_down: nodes, ..Injections::default() })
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

/// The CIB without the failures of a resource and of all that it is in, or of all resources. What runs well is found running
/// again, all else stopped.
fn forgiven(cluster: &Cluster, id: Option<&str>) -> Result<Document, String> {
    let mut parts = Vec::new();
    match id {
        Some(id) => primitives(cluster, cluster.top_of(resource_named(cluster, id)?, false), &mut parts),
        None => cluster.top.iter().for_each(|top| primitives(cluster, *top, &mut parts)),
    }
    let meant: BTreeSet<&str> = parts.iter().map(|part| &*cluster.rscs[*part].xml_id).collect();
    let sound = parts.iter().map(|part| &cluster.rscs[*part]).filter(|rsc| !rsc.is(rf::FAILED));
    let running: BTreeSet<(&str, &str)> = sound
        .flat_map(|rsc| rsc.active_nodes.iter().map(|node| (&*rsc.xml_id, cluster.node_name(*node))))
        .collect();
    let mut after = Document::clone(&cluster.doc);
    for state in cluster.doc.root_element().child("status").into_iter().flat_map(|all| all.children()) {
        let node = state.attr("uname").unwrap_or_default();
        for element in state.descendants() {
            let name = match element.name() {
                "lrm_resource" => element.attr("id"),
                _ => element.attr("name").and_then(|name| name.strip_prefix("fail-count-")),
            };
            let Some(id) =
                name.and_then(|name| name.split([':', '#']).next()).filter(|id| meant.contains(id))
            else {
                continue;
            };
            if element.name() == "lrm_resource" && running.contains(&(id, node)) {
                continue;
            }
            after.remove(element.id());
        }
    }
    Ok(after)
}
