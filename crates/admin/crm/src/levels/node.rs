//! The `node` level.

use cib_model::nodes;
use cib_model::nvset::{self, NvPair, SetKind};
use pacemaker_client::{Controller, Place};
use xml::Document;

use super::attributes::{self, NodeSet, actions};
use super::node_fencing;
use crate::Error;
use crate::command::{Command, Level, Skill};
use crate::completion::{self, Request, choice, nothing};
use crate::output::{info, say};
use crate::shell::{CLIENT, Shell, unpack};

#[derive(Debug, thiserror::Error)]
pub enum NodeError {
    #[error("Node \"{0}\" is not a cluster node")]
    Unknown(String),
    #[error(
        "node {0} is still active; stop the cluster services on it first, or use 'crm cluster remove {0}'"
    )]
    Active(String),
    #[error(
        "{0} is offline according to Pacemaker, but still a member according to Corosync; power it off first"
    )]
    StillMember(String),
}

const ATTRIBUTE_SYNTAX: &str = "<node> set <name> <value>\n<node> delete <name>\n<node> show <name>";

pub(super) static LEVEL: Level = Level::new(
    "node",
    "Node management",
    &[
        Command::new("show", "[<node>]", "Show nodes and their attributes", show)
            .aliases(&["list", "status"])
            .arguments(0, 1)
            .completes(&[completion::nodes]),
        Command::new(
            "standby",
            "[<node>... | --all] [reboot|forever]",
            "Move all resources off nodes",
            standby,
        )
        .completes(&[nodes_or_all, |request| {
            [nodes_or_all(request), choice(&["reboot", "forever"])].concat()
        }])
        .waits()
        .details("The default is the local node. With 'reboot', the standby ends when the node restarts."),
        Command::new("online", "[<node>... | --all]", "End the standby of nodes", online)
            .completes(&[nodes_or_all])
            .waits(),
        Command::new(
            "maintenance",
            "[<node> | --all]",
            "Put a node into maintenance mode",
            |shell, words| set_maintenance(shell, words, "true"),
        )
        .arguments(0, 1)
        .completes(&[nodes_or_all])
        .waits()
        .details("The node's resources keep running, but the cluster does not manage or monitor them."),
        Command::new("ready", "[<node> | --all]", "End the maintenance mode of a node", |shell, words| {
            set_maintenance(shell, words, "false")
        })
        .arguments(0, 1)
        .completes(&[nodes_or_all])
        .waits(),
        Command::new(
            "attribute",
            ATTRIBUTE_SYNTAX,
            "Show or change a permanent node attribute",
            |shell, words| attributes::of_node(shell, NodeSet::Permanent, words),
        )
        .completes(&[completion::nodes, actions, attribute_names, nothing])
        .waits(),
        Command::new(
            "status-attr",
            ATTRIBUTE_SYNTAX,
            "Show or change a transient node attribute",
            |shell, words| attributes::of_node(shell, NodeSet::Transient, words),
        )
        .aliases(&["status_attr"])
        .completes(&[completion::nodes, actions, transient_names, nothing])
        .waits(),
        Command::new(
            "utilization",
            ATTRIBUTE_SYNTAX,
            "Show or change the capacity of a node",
            |shell, words| attributes::of_node(shell, NodeSet::Utilization, words),
        )
        .completes(&[completion::nodes, actions, nothing])
        .waits(),
        Command::new("fence", "<node>", "Fence a node", node_fencing::fence)
            .arguments(1, 1)
            .completes(&[completion::nodes])
            .waits(),
        Command::new("clearstate", "<node>", "Confirm that a node is powered off", node_fencing::clear_state)
            .arguments(0, 1)
            .completes(&[completion::nodes])
            .waits()
            .details(
                "The cluster then starts the node's resources elsewhere. If the node is still running,\n\
                 this can corrupt data. For an online node, the command cleans up its resources instead.",
            ),
        Command::new("delete", "<node>", "Delete a node that has left the cluster from the CIB", delete)
            .arguments(1, 1)
            .completes(&[completion::nodes])
            .skill(Skill::Administrator)
            .details("'cluster remove' also removes the node from corosync.conf."),
        Command::new("server", "[<node>...]", "Show the host names of nodes", servers)
            .completes(&[completion::nodes]),
    ],
);

pub(super) fn nodes_or_all(request: &Request<'_>) -> Vec<String> {
    [completion::nodes(request), choice(&["--all"])].concat()
}

fn attribute_names(request: &Request<'_>) -> Vec<String> {
    let node = request
        .cib()
        .zip(request.before.first())
        .and_then(|(doc, name)| Some(doc.element(nodes::by_name(doc, name)?)));
    let pairs = node.into_iter().flat_map(|node| nvset::own_pairs(node, SetKind::Instance));
    pairs.filter_map(NvPair::name).map(str::to_string).collect()
}

fn transient_names(request: &Request<'_>) -> Vec<String> {
    let pairs = request
        .cib()
        .zip(request.before.first())
        .into_iter()
        .flat_map(|(doc, node)| transient_attributes(doc, node));
    pairs.map(|(name, _)| name.into()).collect()
}

/// The configured spelling of a node's name, which is compared without regard to case.
pub(super) fn known_name(doc: &Document, name: &str) -> Result<String, Error> {
    let cluster = unpack(doc);
    let node = cluster.config.node_named(name).ok_or_else(|| NodeError::Unknown(name.into()))?;
    Ok(cluster.node_name(node).to_string())
}

/// A node's entry in the status section.
pub(super) fn state<'d>(doc: &'d Document, node: &str) -> Option<cib_model::status::NodeState<'d>> {
    cib_model::status::nodes(doc)
        .find(|state| state.name().is_some_and(|name| name.eq_ignore_ascii_case(node)))
}

pub(super) fn transient_attributes<'d>(
    doc: &'d Document,
    node: &str,
) -> impl Iterator<Item = (&'d str, &'d str)> + use<'d> {
    state(doc, node).into_iter().flat_map(|state| state.attributes()).filter_map(NvPair::entry)
}

pub(super) fn is_online(doc: &Document, name: &str) -> bool {
    let cluster = unpack(doc);
    cluster.config.node_named(name).is_some_and(|node| cluster.node_state(node).online)
}

/// The name of this node in the running cluster, or else its host name.
pub(super) fn local_name() -> String {
    let info = Controller::open(CLIENT, &Place::Live).and_then(|mut controller| controller.node_info(None));
    info.ok().and_then(|info| info.name).unwrap_or_else(admin::remote::ssh::host_name)
}

/// The nodes that a command names: those listed, all with `--all`, or else the local one.
fn selected(doc: &Document, words: &[String]) -> Result<Vec<String>, Error> {
    match words {
        [] => Ok(vec![known_name(doc, &local_name())?]),
        [all] if all == "--all" => {
            Ok(nodes::all(doc).filter_map(|node| node.name()).map(str::to_string).collect())
        }
        names => names.iter().map(|name| known_name(doc, name)).collect(),
    }
}

/// Sets a permanent attribute of nodes, in one change.
fn set_attribute(shell: &Shell, nodes: &[String], name: &str, value: &str) -> Result<(), Error> {
    shell.store()?.run(|env| admin::node::enforce_attribute(env, nodes, name, value))?;
    Ok(())
}

fn set_maintenance(shell: &Shell, words: &[String], value: &str) -> Result<(), Error> {
    set_attribute(shell, &selected(&shell.load()?.1, words)?, "maintenance", value)
}

/// Separates a trailing lifetime from the nodes. The second result is whether it is `reboot`.
fn without_lifetime(words: &[String]) -> (&[String], bool) {
    match words.split_last() {
        Some((last, rest)) if matches!(last.as_str(), "reboot" | "forever") => (rest, last == "reboot"),
        _ => (words, false),
    }
}

fn standby(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let (names, is_transient) = without_lifetime(words);
    if !is_transient {
        return set_standby(shell, names, "on", "standby");
    }
    let doc = shell.load()?.1;
    for node in selected(&doc, names)? {
        shell.run("crm_standby", &["--node", &node, "--update", "on", "--lifetime", "reboot"])?;
        // A permanent standby would outlast the restart.
        if nodes::all(&doc).any(|known| known.name() == Some(&node) && known.flag("standby")) {
            let removal = cib_model::Pairs(vec![("standby".into(), String::new())]);
            shell.operate(|env| admin::node::set_attributes(env, &node, &removal))?;
        }
        info(&format!("standby node {node}"));
    }
    Ok(())
}

fn online(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    set_standby(shell, without_lifetime(words).0, "off", "online")
}

/// Sets the permanent attribute, and deletes a transient one, which would override it.
fn set_standby(shell: &Shell, names: &[String], value: &str, verb: &str) -> Result<(), Error> {
    let doc = shell.load()?.1;
    let nodes = selected(&doc, names)?;
    set_attribute(shell, &nodes, "standby", value)?;
    for node in &nodes {
        if transient_attributes(&doc, node).any(|(name, _)| name == "standby") {
            shell.run("crm_standby", &["--node", node, "--delete", "--lifetime", "reboot"])?;
        }
        info(&format!("{verb} node {node}"));
    }
    Ok(())
}

fn show(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let doc = shell.load()?.1;
    let only = words.first().map(|name| known_name(&doc, name)).transpose()?;
    let cluster = unpack(&doc);
    for node in nodes::elements(&doc) {
        let [name, id] = ["uname", "id"].map(|name| node.attr(name).unwrap_or_default());
        if only.as_ref().is_some_and(|only| only != name) {
            continue;
        }
        let is_online = cluster.config.node_named(name).is_some_and(|found| cluster.node_state(found).online);
        let id = if id == name { String::new() } else { format!("({id})") };
        say(&format!(
            "{name}{id}: {}{}",
            node.attr("type").unwrap_or("member"),
            if is_online { "" } else { "(offline)" }
        ));
        for (name, value) in node.attrs().filter(|(name, _)| !matches!(*name, "id" | "uname" | "type")) {
            say(&format!("\t{name}: {value}"));
        }
        for set in nvset::sets(node, SetKind::Instance) {
            let pairs: Vec<String> = set
                .pairs()
                .filter_map(NvPair::entry)
                .map(|(name, value)| format!("{name}={value}"))
                .collect();
            if !pairs.is_empty() {
                say(&format!("\t{}", pairs.join(" ")));
            }
        }
    }
    Ok(())
}

fn delete(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let [node] = words else { return Err(Error::BadArguments) };
    shell.place.must_be_live("the node would be removed from the running cluster")?;
    let doc = shell.load()?.1;
    if !shell.force && is_online(&doc, node) {
        return Err(NodeError::Active(node.clone()).into());
    }
    let name = known_name(&doc, node).unwrap_or_else(|_| node.clone());
    shell.operate(|env| admin::cluster::remove_nodes_from_cib(env, &[name]))?;
    info(&format!("node {node} deleted"));
    Ok(())
}

/// Prints the name of each node, or for a remote node the address of its host.
fn servers(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let doc = shell.load()?.1;
    let remotes = nodes::remotes(&doc);
    let names = if words.is_empty() { selected(&doc, &["--all".into()]) } else { selected(&doc, words) };
    for name in names? {
        say(remotes.iter().find(|remote| remote.name == name).map_or(&name, |remote| &remote.address));
    }
    Ok(())
}
