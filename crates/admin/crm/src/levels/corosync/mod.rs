//! The `corosync` level.

mod file;
mod in_place;
mod link;

use admin::cluster::conf;
use admin::remote::ssh::Prompts;
use admin::remote::{self, Body};

use super::cluster::files::{compared_nodes, comparison};
use crate::Error;
use crate::command::Skill::Administrator;
use crate::command::{Command, Level};
use crate::completion::{choice, nodes, nothing};
use crate::output::{info, say};
use crate::peers::{PeerError, Peers, local_conf};
use crate::shell::Shell;

#[derive(Debug, thiserror::Error)]
pub enum CorosyncError {
    #[error("{0} is not set in corosync.conf")]
    NotSet(String),
    #[error("'{0}' is not the path of an option; use SECTION.NAME, such as totem.token")]
    BadPath(String),
    #[error("corosync.conf has no section {section} with the index {index}")]
    NoSection { section: String, index: usize },
    #[error("corosync.conf was not changed, because the result would be invalid: {0}")]
    Invalid(String),
    #[error("corosync.conf already has a node {0}")]
    NodeExists(String),
    #[error("the cluster has no quorum device")]
    NoQuorumDevice,
    #[error("link {0} is the only working link to some node, so removing it would split the cluster")]
    LastWorkingLink(String),
}

pub(super) static LEVEL: Level = Level::new(
    "corosync",
    "Corosync configuration and status",
    &[
        Command::new("status", "[ring|quorum|qdevice|qnetd|cpg]", "Show the status of Corosync", status)
            .arguments(0, 1)
            .completes(&[|_| choice(&["ring", "quorum", "qdevice", "qnetd", "cpg"])]),
        Command::new("show", "", "Show corosync.conf", |shell, _| shell.page(&file::text()?)).arguments(0, 0),
        Command::new("get", "<path>", "Show an option of corosync.conf", file::get)
            .arguments(1, 1)
            .completes(&[file::paths])
            .details("Examples:\n  get totem.token\n  get nodelist.node.ring0_addr"),
        Command::new("set", "<path> <value> [<index>]", "Change an option in this node's corosync.conf", file::set)
            .arguments(2, 3)
            .completes(&[file::paths, nothing])
            .skill(Administrator)
            .details("The index, from 0, selects one of several sections with the same name. Use 'push' and\n'reload' afterwards.\n\nExample:\n  set totem.token 10000"),
        Command::new("edit", "", "Edit this node's corosync.conf", file::edit).arguments(0, 0).skill(Administrator),
        Command::new("add-node", "<address> [<name>]", "Add a node to this node's corosync.conf", file::add_node)
            .aliases(&["add_node"])
            .arguments(1, 2)
            .skill(Administrator)
            .details("This only edits the file. 'cluster join' adds a node to the cluster."),
        Command::new("del-node", "<address>|<name>", "Remove a node from this node's corosync.conf", file::delete_node)
            .aliases(&["del_node"])
            .arguments(1, 1)
            .skill(Administrator)
            .details("This only edits the file. 'cluster remove' removes a node from the cluster."),
        Command::new("diff", "[--checksum] [<node>...]", "Compare corosync.conf between nodes", diff).completes(&[nodes]),
        Command::new("push", "[<node>...]", "Copy corosync.conf to the other nodes", push).completes(&[nodes]).skill(Administrator),
        Command::new("pull", "<node>", "Copy corosync.conf from another node", pull).arguments(1, 1).completes(&[nodes]).skill(Administrator),
        Command::new("reload", "", "Make all nodes reload corosync.conf", reload).arguments(0, 0).skill(Administrator),
        Command::new("log", "", "Show the log file of Corosync", log).arguments(0, 0),
        Command::level(&link::LEVEL),
    ],
);

/// The daemon only warns of an unknown key, so the file is checked first.
fn reload(shell: &mut Shell, _: &[String]) -> Result<(), Error> {
    file::validate(shell, &file::text()?)?;
    shell.run("corosync-cfgtool", &["-R"])
}

fn status(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    match words.first().map_or("ring", String::as_str) {
        "ring" => shell.run("corosync-cfgtool", &["-s"]),
        "cpg" => shell.run("corosync-cpgtool", &["-e"]),
        "quorum" => match shell.run("corosync-quorumtool", &["-s"]) {
            // This status means that the partition has no quorum.
            Err(Error::Program { status: 2, .. }) => Ok(()),
            other => other,
        },
        kind @ ("qdevice" | "qnetd") => {
            let conf = file::read()?;
            let server = conf
                .quorum_device()
                .and_then(|device| device.value_in("net", "host"))
                .ok_or(CorosyncError::NoQuorumDevice)?;
            let peers = Peers::over_ssh(shell)?;
            let script = format!(
                "corosync-qnetd-tool -lv -c {}",
                base::shell::quote(conf.cluster_name().unwrap_or_default())
            );
            say(&match kind {
                "qdevice" => peers.run(|_| admin::quorum::device::status(true))?,
                _ => peers.script(server, &script, "", Prompts::Allowed)?,
            });
            Ok(())
        }
        _ => Err(Error::BadArguments),
    }
}

fn diff(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let peers = Peers::of_cluster(shell)?;
    let (nodes, as_checksums) = compared_nodes(&peers, words)?;
    let copies = nodes.iter().map(|node| Ok((node, peers.run(|env| conf::fetch(env, node))?.into_bytes())));
    shell.page(&comparison(corosync_conf::PATH, &copies.collect::<Result<Vec<_>, Error>>()?, as_checksums))
}

fn push(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let (text, peers) = (file::text()?, Peers::of_cluster(shell)?);
    file::validate(shell, &text)?;
    let nodes = peers.named_or_others(words)?;
    Ok(peers.run(|env| {
        let hosts = admin::host::find_all(env.paths, &nodes)?;
        let mut errors = Vec::new();
        for (node, reply) in
            remote::query(env, &hosts, "remote/set_corosync_conf", &Body::form([("corosync_conf", &text)]))?
        {
            match reply {
                Ok(_) => info(&format!("Copied corosync.conf to {node}")),
                Err(error) => errors.push(error.report()),
            }
        }
        if errors.is_empty() { Ok(()) } else { Err(admin::Error::Invalid(errors)) }
    })?)
}

fn pull(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    // This node's file may be missing or damaged, so the host need not be listed in it.
    let mut peers = Peers::of_cluster(shell).unwrap_or_else(|_| Peers::alone(shell));
    let word = words.concat();
    let node = peers.member(&word).or_else(|_| peers.add_host(&word))?;
    file::write(shell, &peers.run(|env| conf::fetch(env, &node))?)?;
    info(&format!("Copied corosync.conf from {node}"));
    Ok(())
}

fn log(shell: &mut Shell, _: &[String]) -> Result<(), Error> {
    let conf = local_conf()?.ok_or(PeerError::NoCluster)?;
    let path =
        conf.value_in("logging", "logfile").ok_or_else(|| CorosyncError::NotSet("logging.logfile".into()))?;
    shell
        .page(&String::from_utf8_lossy(&sys::file::read_input(path).map_err(|error| Error::at(path, error))?))
}
