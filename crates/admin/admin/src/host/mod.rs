//! Authentication to the pcsd of other hosts: the tokens in the known-hosts file.

mod change;
pub mod firewall;
pub mod network;
mod new_nodes;
pub mod ports;
mod revocation;
mod trust;

use std::collections::BTreeMap;
use std::path::Path;

pub use new_nodes::{auth_over_ssh, node_names, store_node_names};
use pcsd_client::known_hosts;
pub use revocation::{end_access, end_earlier_access, release, revoke};
pub use trust::Trust;

use self::change::Change;
use crate::cluster::conf::{self, Nameless};
use crate::remote::{self, Body, Host, KnownHosts, RemoteReport, ReplyError, call_all};
use crate::report::quoted_list;
use crate::{Env, Error, Paths, Report, dry_run, files, reports};

reports! {
    pub enum HostReport {
        Authorized { node: String } = AuthorizationSuccessful("{node}: Authorized"),
        AlreadyAuthorized { node: String } = Other("{node}: Already authorized"),
        NotAuthorized { node: String } = Other("{node}: Not authorized"),
        IncorrectCredentials { node: String } = IncorrectCredentials("{node}: Username and/or password is incorrect"),
        Unreachable { node: String, reason: String } = NodeCommunicationError("Unable to communicate with {node}\n  {reason}"),
        NotFound { host_list: Vec<String> } = Other("Following hosts were not found: {}", quoted_list(host_list)),
        NotSynchronized { node_list: Vec<String>, removed: Vec<String> } = Other(
            "Unable to synchronize and save known-hosts on nodes: {}. Run 'pcs host {}' there.",
            quoted_list(node_list),
            // Without names, that command would remove all tokens.
            if removed.is_empty() { "auth".into() } else { format!("deauth {}", removed.join(" ")) }
        ),
        MembersUnknown { reason: String } = Other("The other nodes may not get this change: {reason}"),
    }
}

#[derive(Clone)]
pub struct Credentials {
    pub username: String,
    pub password: String,
}

/// # Errors
/// When the known-hosts file cannot be read or parsed.
pub fn known(paths: &Paths) -> Result<KnownHosts, Error> {
    paths.ssh.as_ref().map_or_else(|| Ok(KnownHosts::load(&paths.known_hosts)?), |ssh| Ok(ssh.known_hosts()))
}

/// The hosts with these names. An unknown host has no token, and its name is its address.
///
/// # Errors
/// As [`known`].
pub fn find_all(paths: &Paths, names: &[String]) -> Result<Vec<Host>, Error> {
    let known = known(paths)?;
    Ok(names.iter().map(|name| known.find(name)).collect())
}

/// Writes a known-hosts file.
///
/// # Errors
/// When it cannot be written.
#[allow(clippy::disallowed_methods, reason = "a dry run is handled here")]
pub fn save(known: &mut KnownHosts, path: &Path) -> Result<(), Error> {
    if !dry_run::is_on() {
        return Ok(known.save(path)?);
    }
    files::may_change(path).map_err(|source| known_hosts::Error::Write { path: path.into(), source })?;
    let old = KnownHosts::load(path).unwrap_or_default();
    // The tokens are secret.
    let line = |host: &Host| {
        let is_new = old.hosts.get(&host.name).is_none_or(|known| known.token != host.token);
        let token = if is_new { ", with a new token" } else { "" };
        format!("{} at {} port {}{token}\n", host.name, host.address, host.port)
    };
    let text = |all: &KnownHosts| all.hosts.values().map(line).collect::<String>();
    dry_run::note(dry_run::lines::change(&path.display().to_string(), Some(&text(&old)), &text(known)));
    Ok(())
}

pub(crate) fn not_authenticated(name: &str) -> Report {
    Report::new(RemoteReport::HostNotAuthenticated { host_list: vec![name.into()] })
}

/// The same error, with the command as a hint.
pub(crate) fn not_known(name: &str) -> Report {
    let report = Report::new(RemoteReport::HostNotKnown { host_list: vec![name.into()] });
    Report { next: Some(format!("pcs host auth {name}")), ..report }
}

pub(crate) fn warn_if_file_missing(env: &mut Env<'_>) {
    let path = &env.paths.known_hosts;
    if let Err(error) = std::fs::metadata(path) {
        env.warn(RemoteReport::KnownHostsMissing { reason: files::reason(&error, path) });
    }
}

/// Logs in to the hosts and stores their tokens.
///
/// # Errors
/// When a login fails. The tokens of the other hosts are stored all the same.
pub fn auth(env: &mut Env<'_>, hosts: &[Host], credentials: &Credentials) -> Result<(), Error> {
    // A token that cannot be stored must not be issued.
    known(env.paths)?;
    let body = Body::form([("username", &credentials.username), ("password", &credentials.password)]);
    let mut new = Vec::new();
    call_all(env, hosts, "remote/auth", &body, |env, node, reply| match reply {
        Ok(token) if !token.trim().is_empty() => {
            let host = hosts.iter().find(|host| host.name == node);
            new.extend(host.map(|host| Host { token: token.trim().into(), ..host.clone() }));
            env.info(HostReport::Authorized { node });
        }
        Ok(_) => env.report(Report::new(HostReport::IncorrectCredentials { node })),
        Err(error @ ReplyError::InvalidResponse { .. }) => env.report(Report::new(error.clone())),
        Err(ReplyError::Unreachable { cause, .. }) => {
            let host = hosts.iter().find(|host| host.name == node);
            let mut reason = format!("{cause}. Check the address, and that pcsd runs there");
            if let Some(address) = host.and_then(|host| network::resolve(&host.address).first().copied()) {
                reason += &format!(". {}", firewall::Advice::for_unreachable(address));
            }
            env.report(Report::new(HostReport::Unreachable { node, reason }));
        }
        Err(error) => env.report(Report::new(HostReport::Unreachable { node, reason: error.to_string() })),
    })?;
    let is_complete = new.len() == hosts.len();
    if !new.is_empty() {
        Change::begin(env, &new)?.apply(env, &new, &[])?;
    }
    if is_complete { Ok(()) } else { Err(Error::Reported) }
}

/// Stores a token that the hosts have been given in another way ([`crate::pcsd::accept_token`]).
///
/// # Errors
/// When the known-hosts file cannot be read or written.
pub fn auth_with_token(env: &mut Env<'_>, hosts: &[Host], token: &str) -> Result<(), Error> {
    let new: Vec<Host> = hosts.iter().map(|host| Host { token: token.into(), ..host.clone() }).collect();
    let change = Change::begin(env, &new)?;
    // A refusal is only a warning, because the hosts may be given the token later.
    call_all(env, &new, "remote/check_auth", &Body::None, |env, node, reply| match reply {
        Ok(_) => env.info(HostReport::Authorized { node }),
        Err(error) => env.warn(error.clone()),
    })?;
    change.apply(env, &new, &[])
}

/// The nodes of the local cluster for which [`auth`] is needed. If there are none, all nodes get the tokens.
///
/// # Errors
/// When corosync.conf or the known-hosts file cannot be read.
pub fn check_cluster_auth(env: &mut Env<'_>) -> Result<Vec<Host>, Error> {
    let conf = conf::read(env.paths)?;
    let all = conf::hosts(env, &conf, Nameless::Omitted)?;
    let (with_token, mut needed): (Vec<Host>, Vec<Host>) =
        all.into_iter().partition(|host| !host.token.is_empty());
    for host in &mut needed {
        env.info(HostReport::NotAuthorized { node: host.name.clone() });
        // A node's name need not resolve.
        let node = conf.nodes().find(|node| node.name() == Some(&host.name));
        host.address =
            node.and_then(|node| node.addresses().next()).map_or(&*host.name, |(_, address)| address).into();
    }
    call_all(env, &with_token, "remote/check_auth", &Body::None, |env, node, reply| match reply {
        Ok(_) => env.info(HostReport::AlreadyAuthorized { node }),
        Err(error) => {
            env.report(Report { severity: crate::Severity::Info, ..error.report() });
            needed.extend(with_token.iter().find(|host| host.name == node).cloned());
        }
    })?;
    if needed.is_empty() {
        Change::begin(env, &[])?.apply(env, &[], &[])?;
    }
    Ok(needed)
}

/// Removes the tokens of these hosts, or of all hosts if `names` is empty.
///
/// # Errors
/// When a host is not known.
pub fn deauth(env: &mut Env<'_>, names: &[String]) -> Result<(), Error> {
    let change = Change::begin(env, &[])?;
    let known = &change.newest;
    let host_list: Vec<String> =
        names.iter().filter(|name| !known.hosts.contains_key(*name)).cloned().collect();
    if !host_list.is_empty() {
        return Err(Error::failed(HostReport::NotFound { host_list }));
    }
    let removed: Vec<String> =
        if names.is_empty() { known.hosts.keys().cloned().collect() } else { names.to_vec() };
    change.apply(env, &[], &removed)
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PcsdStatus {
    Online,
    Offline,
    Unauthorized,
}

/// Whether the pcsd of each host responds and accepts this host's token.
///
/// # Errors
/// As [`known`].
pub fn pcsd_status(env: &mut Env<'_>, names: &[String]) -> Result<BTreeMap<String, PcsdStatus>, Error> {
    let hosts = find_all(env.paths, names)?;
    let replies = remote::query(env, &hosts, "remote/check_auth?check_auth_only=1", &Body::None)?;
    let status = |reply| match reply {
        Err(ReplyError::Unreachable { .. }) => PcsdStatus::Offline,
        Err(ReplyError::Unauthorized(_)) => PcsdStatus::Unauthorized,
        _ => PcsdStatus::Online,
    };
    Ok(replies.into_iter().map(|(name, reply)| (name, status(reply))).collect())
}
