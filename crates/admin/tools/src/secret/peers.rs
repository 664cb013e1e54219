//! The other nodes, which need the same secrets.

use std::ffi::OsStr;
use std::path::Path;
use std::process::{Command, Stdio};

use admin::Paths;
use admin::cluster::conf;
use admin::remote::ssh::{Prompts, Ssh};
use base::ExitCode;

use super::Failure;
use super::files::Secret;
use crate::{out, session};

/// The change to make on the other nodes.
pub enum Delivery<'a> {
    /// Replace all their secrets by those of this node.
    All(&'a Path),
    One(&'a Secret),
    Delete(&'a Secret),
}

pub struct Peers {
    /// The names of the other nodes, and whether each is a member now.
    nodes: Vec<(String, bool)>,
    login: Ssh,
}

impl Peers {
    /// # Errors
    /// When Pacemaker is not running on this node.
    pub fn find() -> Result<Peers, Failure> {
        let unavailable = |error: pacemaker_client::Error| {
            let text =
                format!("{error}; cibsecret requires a running cluster on this node: pcs cluster start");
            (text, ExitCode::UNAVAILABLE)
        };
        let mut controller = session::controller("cibsecret").map_err(unavailable)?;
        let own = controller.node_info(None).map_err(unavailable)?.name;
        let all = controller.nodes().map_err(unavailable)?;
        let others = all.into_iter().filter(|node| Some(&node.name) != own.as_ref());
        let nodes = others.map(|node| (node.name, node.state == "member")).collect();

        let conf = conf::find(&Paths::default()).map_err(|error| (error.to_string(), ExitCode::CONFIG))?;
        // Pacemaker's name is certain. A peer that passed for this node would have the local secrets deleted.
        let mut login = Ssh::of_cluster(conf.as_ref());
        login.local = own.unwrap_or_default();
        Ok(Peers { nodes, login })
    }

    /// # Errors
    /// When the change failed on a member.
    pub fn distribute(&self, delivery: &Delivery<'_>) -> Result<(), Failure> {
        for (node, is_member) in &self.nodes {
            let result = distribute_to(&self.login, node, delivery);
            admin::remote::ssh::close_connections();

            let Err(reason) = result else { continue };
            if *is_member {
                let text = format!(
                    "could not update node {node}: {reason}; give root an ssh key for it, then run: \
                     cibsecret sync"
                );
                return Err((text, ExitCode::ERROR));
            }
            out(&format!("WARNING: node {node} is down"));
            out("WARNING: when it is back, run: cibsecret sync");
        }
        Ok(())
    }
}

fn distribute_to(login: &Ssh, node: &str, delivery: &Delivery<'_>) -> Result<(), String> {
    let quoted = |path: &Path| base::shell::quote(&path.to_string_lossy());
    match delivery {
        Delivery::Delete(secret) => {
            let [value, sum] = secret.paths();
            ssh(login, node, &format!("rm -f {} {}", quoted(&value), quoted(&sum)), Stdio::null())
        }
        Delivery::One(secret) => {
            let names = secret.paths().map(|path| path.file_name().unwrap_or_default().to_owned());
            let names: Vec<&OsStr> = names.iter().map(AsRef::as_ref).collect();
            let to = quoted(&secret.directory);
            send(
                login,
                node,
                &secret.directory,
                &names,
                &format!("umask 077; mkdir -p {to} && tar -C {to} -xpf -"),
            )
        }
        Delivery::All(top) => {
            let to = quoted(top);
            let take = format!("umask 077; rm -rf {to} && mkdir -p {to} && tar -C {to} -xpf -");
            // An empty directory makes the other nodes delete their secrets.
            let _ = std::fs::create_dir_all(top);
            send(login, node, top, &[OsStr::new(".")], &take)
        }
    }
}

/// Sends files to a node as an archive.
fn send(login: &Ssh, node: &str, directory: &Path, names: &[&OsStr], take: &str) -> Result<(), String> {
    let mut tar = Command::new("tar")
        .arg("-C")
        .arg(directory)
        .args(["-cf", "-", "--"])
        .args(names)
        .stdout(Stdio::piped())
        .spawn()
        .map_err(|error| format!("tar: {error}"))?;
    let packed = tar.stdout.take().map_or_else(Stdio::null, Stdio::from);
    let sent = ssh(login, node, take, packed);
    let is_packed = tar.wait().is_ok_and(|status| status.success());
    sent.and(if is_packed { Ok(()) } else { Err("tar failed".to_owned()) })
}

fn ssh(login: &Ssh, node: &str, command: &str, input: Stdio) -> Result<(), String> {
    let output = login.command(node, command, Prompts::Never).stdin(input).output();
    let output = output.map_err(|error| format!("ssh: {error}"))?;
    if output.status.success() {
        return Ok(());
    }
    let text = String::from_utf8_lossy(&output.stderr);
    Err(text.lines().last().unwrap_or("ssh failed").trim().to_owned())
}
