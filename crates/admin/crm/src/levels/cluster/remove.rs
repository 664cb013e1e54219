//! `crm cluster remove`.

use admin::resource::Delete;
use cib_model::nodes::{self, Remote};
use cib_model::resource::Resource;
use xml::Document;

use super::dialogue::Dialogue;
use super::{ClusterError, QUIET, YES, services};
use crate::Error;
use crate::flags::{Flag, FlagError, Parsed, Position};
use crate::levels::sbd::setup as sbd;
use crate::output::info;
use crate::peers::{Peers, require_root, user_and_host};
use crate::shell::Shell;

pub(super) const FLAGS: &[Flag] = &[
    YES,
    QUIET,
    Flag::new('c', "cluster-node", "HOST", "The node to remove, by name or address"),
    Flag::new('F', "force", "", "Also remove this node itself, or a node that cannot be reached"),
    Flag::long("qdevice", "", "Remove the quorum device"),
];

pub(super) fn run(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let options = Parsed::new(FLAGS, words, Position::Anywhere)?;
    let named: Vec<&str> =
        options.words.iter().map(String::as_str).chain(options.values("cluster-node")).collect();
    if options.has("qdevice") && !named.is_empty() {
        return Err(FlagError::Conflict("qdevice", "cluster-node").into());
    }
    shell.place.must_be_live("this command changes the real cluster")?;
    require_root()?;
    shell.with_force(options.has("force"), |shell| {
        let dialogue = Dialogue::new(shell, &options)?;
        let peers = Peers::of_cluster(shell)?;
        if options.has("qdevice") {
            dialogue.confirm("Remove the quorum device from the cluster")?;
            services::stopping_if_needed(
                shell,
                &peers,
                "removing the quorum device",
                admin::quorum::device::remove,
            )?;
            info("The quorum device was removed");
            return sbd::adjust_fencing_delay(shell);
        }
        let remotes = shell.load().map(|(_, doc)| remote_nodes(&doc)).unwrap_or_default();
        let member = |word: &str| {
            let host = user_and_host(word)?.1;
            let remote = remotes.iter().find(|remote| remote.name == host || remote.address == host);
            peers.member(host).or_else(|error| remote.map(|remote| remote.name.clone()).ok_or(error))
        };
        let mut nodes = match named.as_slice() {
            [] if !dialogue.is_interactive => return Err(ClusterError::MissingOption("cluster-node").into()),
            [] => vec![dialogue.value("Name or address of the node to remove", "", member)?],
            named => named.iter().map(|word| member(word)).collect::<Result<_, _>>()?,
        };
        nodes.sort();
        nodes.dedup();
        if nodes.contains(&peers.ssh.local) && !shell.force {
            return Err(ClusterError::RemoveSelf.into());
        }
        dialogue.confirm(&format!("Remove {} from the cluster", nodes.join(", ")))?;
        let (members, remote): (Vec<String>, Vec<String>) =
            nodes.into_iter().partition(|node| peers.members.contains(node));
        remote.iter().try_for_each(|node| remove_remote(shell, node))?;
        if members.is_empty() { Ok(()) } else { remove(shell, peers, &members) }
    })
}

/// The remote nodes. A guest node is a resource with other purposes, which this command must not delete.
fn remote_nodes(doc: &Document) -> Vec<Remote> {
    let is_connection =
        |id: &str| Resource::find(doc, id).is_some_and(|found| found.agent().is_remote_connection());
    nodes::remotes(doc).into_iter().filter(|remote| is_connection(&remote.resource)).collect()
}

/// As in crmsh, the host itself is not changed, because the nodes need not be able to log in to it.
fn remove_remote(shell: &Shell, node: &str) -> Result<(), Error> {
    info(&format!("Removing the remote node {node} from the cluster"));
    let ids = vec![node.to_string()];
    shell.operate(|env| {
        admin::resource::stop_and_remove(env, &Delete { ids: ids.clone(), ..Delete::default() })?;
        admin::cluster::forget_nodes(env, &ids)
    })?;
    info(&format!("Done. pacemaker_remote can now be stopped and disabled on {node}"));
    Ok(())
}

fn remove(shell: &mut Shell, mut peers: Peers, nodes: &[String]) -> Result<(), Error> {
    peers.obey_force(shell);
    info(&format!("Removing {} from the cluster", nodes.join(", ")));
    if nodes.len() == peers.members.len() {
        peers.run(admin::cluster::destroy_all)?;
        info("The cluster was destroyed");
        return Ok(());
    }
    let operation = |env: &mut admin::Env<'_>| admin::cluster::remove_nodes(env, nodes);
    if nodes.contains(&peers.ssh.local) {
        // A node that has removed itself could not start the others again, so it does not stop them.
        peers.run(operation)?;
    } else {
        services::stopping_if_needed(
            shell,
            &peers,
            "removing a node from a cluster with diskless SBD",
            operation,
        )?;
        sbd::adjust_fencing_delay(shell)?;
    }
    info("Done");
    Ok(())
}
