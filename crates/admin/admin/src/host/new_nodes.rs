//! The names and tokens of hosts that are to form a cluster.

use std::net::IpAddr;

use super::network::{self, Question};
use super::{find_all, known, save};
use crate::cluster::{conf, duplicates};
use crate::remote::ssh::TOKEN_CALL;
use crate::remote::{self, Body, Host, KnownHosts};
use crate::{Env, Error};

/// The node names for these hosts. One that is given by its address gets its host name, unless that is ambiguous.
///
/// # Errors
/// When the known-hosts file cannot be read.
pub fn node_names(env: &mut Env<'_>, given: &[String]) -> Result<Vec<String>, Error> {
    let mut hosts = find_all(env.paths, given)?;
    hosts.retain(|host| host.name.parse::<IpAddr>().is_ok());
    let networks = network::ask(env, &hosts, &Question::default())?;

    let name = |host: &String| networks.get(host).map_or(host, |network| &network.host_name).clone();
    let names: Vec<String> = given.iter().map(name).collect();
    let is_unusable = |name: &String| name.starts_with("localhost") || !base::shell::is_plain(name);
    if names.iter().any(is_unusable) || !duplicates(&names).is_empty() {
        return Ok(given.to_vec());
    }
    Ok(names)
}

/// Stores the tokens of authenticated hosts under their [`node_names`], and returns those.
///
/// # Errors
/// When the known-hosts file cannot be read or written.
pub fn store_node_names(env: &mut Env<'_>, given: &[String]) -> Result<Vec<String>, Error> {
    let names = node_names(env, given)?;
    let mut known = known(env.paths)?;
    let own_address = given.iter().flat_map(|host| network::resolve(host)).find_map(network::source_address);

    for (old, name) in given.iter().zip(&names) {
        let Some(mut host) = known.hosts.remove(old) else { continue };
        // The other nodes get this entry too, and may not know a name that is a loopback address here.
        if let Some(own) = own_address.filter(|_| network::resolve(&host.address).is_empty()) {
            host.address = own.to_string();
        }
        known.hosts.insert(name.clone(), Host { name: name.clone(), ..host });
    }

    save(&mut known, &env.paths.known_hosts)?;
    Ok(names)
}

/// Does over SSH what `pcs host auth` does with a password: every node that this command reaches gets a valid token for the
/// pcsd of each. The nodes in `changed` are new or have another address; the others keep the address that this host has for them.
///
/// # Errors
/// When a node does not answer.
pub fn auth_over_ssh(env: &mut Env<'_>, changed: &[String]) -> Result<(), Error> {
    let conf = conf::read(env.paths)?;
    let stored = KnownHosts::load(&env.paths.known_hosts)?;
    let mut hosts = conf::named_hosts(env.paths, &conf)?;
    hosts.retain(|host| !host.token.is_empty());

    let mut authenticated = Vec::new();
    for host in &hosts {
        let old = stored.hosts.get(&host.name);
        let mut token = host.token.clone();
        if env.paths.is_over_ssh(&host.name) {
            let body = old.map_or(Body::None, |old| Body::form([("token", &old.token)]));
            let reply = remote::query_one(env, host, &format!("remote/{TOKEN_CALL}"), &body)?;
            token = reply.map_err(|error| error.report())?;
        }

        let node = conf.nodes().find(|node| node.name() == Some(&host.name));
        let address =
            node.and_then(|node| node.addresses().next()).map_or(&*host.address, |(_, first)| first);
        let listed = Host { address: address.into(), ..host.clone() };
        let entry = old.filter(|_| !changed.contains(&host.name)).cloned().unwrap_or(listed);
        authenticated.push(Host { token, ..entry });
    }

    for host in &hosts {
        // A new node's copy may have the higher version and replace all others, so it gets the tokens of all hosts.
        let others = stored.hosts.values().filter(|_| changed.contains(&host.name));
        let body = Body::data_json(&stored.change_request(others.chain(&authenticated), &[]));
        remote::query_one(env, host, "remote/known_hosts_change", &body)?.map_err(|error| error.report())?;
    }
    Ok(())
}
