//! Shell commands and files on several nodes.

use std::path::Path;
use std::process::{Command, Stdio};

use admin::remote::ssh::Prompts;
use base::shell::quote;
use sha2::{Digest, Sha256};

use super::ClusterError;
use crate::Error;
use crate::output::{info, say};
use crate::peers::{PeerError, Peers, conclude, succeeded};
use crate::shell::Shell;

/// Prints what a command wrote on each node, below the node's name.
pub(crate) fn run_everywhere(
    peers: &Peers,
    nodes: &[String],
    command: impl Fn(&str) -> Command + Sync,
) -> Result<(), Error> {
    let show = |(node, output): (&String, Result<std::process::Output, Error>)| {
        let output = output?;
        say(&format!("INFO: [{node}]\n{}", String::from_utf8_lossy(&output.stdout)));
        if output.status.success() {
            sys::console::write_error(&output.stderr);
        }
        succeeded(node, output).map(drop)
    };
    conclude(nodes.iter().zip(nodes.iter().zip(peers.each(nodes, command)).map(show)))
}

pub(super) fn run(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let (script, named) = words.split_first().ok_or(Error::BadArguments)?;
    let peers = Peers::over_ssh(shell)?;
    run_everywhere(&peers, &peers.named_or_all(named)?, |node| {
        peers.ssh.command(node, script, Prompts::Never)
    })
}

pub(super) fn copy(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let (path, named) = words.split_first().ok_or(Error::BadArguments)?;
    let path = std::path::absolute(path)
        .and_then(|path| path.symlink_metadata().map(|_| path))
        .map_err(|error| Error::at(path, error))?;
    let peers = Peers::over_ssh(shell)?;
    let nodes = peers.named_or_others(named)?;
    conclude(nodes.iter().map(|node| (node, send(&peers, node, &path))))
}

/// Copies a path with its permissions and owners.
fn send(peers: &Peers, node: &str, path: &Path) -> Result<(), Error> {
    let mut tar = Command::new("tar");
    tar.args(["-C", "/", "-cf", "-", "--"])
        .arg(path.strip_prefix("/").unwrap_or(path))
        .stdout(Stdio::piped());
    let mut tar = tar.spawn().map_err(|error| Error::at("tar", error))?;
    let archive = tar.stdout.take().map_or(Stdio::null(), Stdio::from);
    let output = peers.ssh.command(node, "tar -C / -xpf -", Prompts::Never).stdin(archive).output();
    let status = tar.wait()?;
    succeeded(node, output.map_err(|error| Error::at("ssh", error))?)?;
    if !status.success() {
        return Err(Error::Program { program: "tar".into(), status: status.code().unwrap_or(1) });
    }
    info(&format!("Copied {} to {node}", path.display()));
    Ok(())
}

/// The nodes of `[--checksum] [<node>...]`, with this node first if it takes part, and whether checksums are wanted.
pub(crate) fn compared_nodes(peers: &Peers, words: &[String]) -> Result<(Vec<String>, bool), Error> {
    let (options, named): (Vec<String>, Vec<String>) =
        words.iter().cloned().partition(|word| word == "--checksum");
    let mut nodes = peers.named_or_all(&named)?;
    if nodes.len() == 1 && options.is_empty() && !nodes.contains(&peers.ssh.local) {
        nodes.push(peers.ssh.local.clone());
    }
    nodes.sort_by_key(|node| *node != peers.ssh.local);
    Ok((nodes, !options.is_empty()))
}

/// The differences between the first node's copy of a file and the others, or the checksum of each copy.
pub(crate) fn comparison(path: &str, copies: &[(&String, Vec<u8>)], as_checksums: bool) -> String {
    let Some(((first_node, first), others)) = copies.split_first() else { return String::new() };
    if as_checksums {
        let hex =
            |content| Sha256::digest(content).iter().map(|byte| format!("{byte:02x}")).collect::<String>();
        return copies.iter().map(|(node, content)| format!("{node:16} {}\n", hex(content))).collect();
    }
    let difference = |(node, content): &(&String, Vec<u8>)| match (
        std::str::from_utf8(first),
        std::str::from_utf8(content),
    ) {
        (Ok(old), Ok(new)) => crate::output::unified_diff(
            (&format!("{first_node}:{path}"), old),
            (&format!("{node}:{path}"), new),
        ),
        _ => format!("Binary files {first_node}:{path} and {node}:{path} differ\n"),
    };
    others.iter().filter(|(_, content)| content != first).map(difference).collect()
}

fn compare_file(peers: &Peers, path: &str, nodes: &[String], as_checksums: bool) -> Result<String, Error> {
    let outputs =
        peers.each(nodes, |node| peers.ssh.command(node, &format!("cat -- {}", quote(path)), Prompts::Never));
    let copies = nodes.iter().zip(outputs).map(|(node, output)| Ok((node, succeeded(node, output?)?)));
    Ok(comparison(path, &copies.collect::<Result<Vec<_>, Error>>()?, as_checksums))
}

pub(super) fn diff(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let position = words.iter().position(|word| word != "--checksum").ok_or(Error::BadArguments)?;
    let mut rest = words.to_vec();
    let path = std::path::absolute(rest.remove(position))?;
    let peers = Peers::over_ssh(shell)?;
    let (nodes, as_checksums) = compared_nodes(&peers, &rest)?;
    shell.page(&compare_file(&peers, &path.to_string_lossy(), &nodes, as_checksums)?)
}

pub(super) fn health(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    match words.first().map(String::as_str) {
        None => {}
        Some("sbd") => return crate::levels::sbd::check(shell),
        Some(other) => return Err(ClusterError::UnknownCheck(other.into()).into()),
    }
    let peers = Peers::over_ssh(shell)?;
    let (nodes, _) = compared_nodes(&peers, &[])?;
    let checked = run_everywhere(&peers, &nodes, |node| peers.ssh.program(node, &["doctor", "--no-pcs"]));
    match compare_file(&peers, corosync_conf::PATH, &nodes, false) {
        Ok(differences) if !differences.is_empty() => {
            say(&differences);
            let message =
                "corosync.conf differs on other nodes; 'crm corosync push' distributes this node's file"
                    .into();
            Err(PeerError::Failed { node: peers.ssh.local.clone(), message }.into())
        }
        compared => checked.and(compared.map(drop)),
    }
}
