//! `relevo vip add --file`: the file that results if the command is applied to this host's definition.
//!
//! The Ansible playbook takes the options of `relevo vip add`, and gets its file from here. As with the command, whatever the
//! options do not concern stays: other virtual IPs, the notification targets, and the names, ids and links of the nodes.

use std::net::IpAddr;
use std::path::Path;

use admin::cluster::{VIP_CLUSTER_NAME, conf, has_only_addresses};
use admin::host::network;
use admin::remote::ssh;
use admin::{Env, Error, reports};
use cib_model::status;
use cib_model::vip::file::in_force;
use serde::Serialize;
use xml::Document;

use super::parse::ips;
use super::print::{self, definition_of, resolved};
use super::{Definition, Key, Node, PATH, derived_id};
use crate::Request;
use crate::manage::node_named;

const DEFAULT_ID: &str = "vip";
/// The text is validated without the real key, which may not exist yet.
const PLACEHOLDER_KEY: [u8; 32] = [b'k'; 32];

reports! {
    enum DeclarationReport {
        NotOnlyAddresses = Other(
            "This cluster has fencing, a quorum device or other resources, and does not follow a file. Change it with 'relevo vip \
             add', or change over by hand with 'relevo vip config --file'"
        ),
        Stopped { cause: String } = Other("The cluster of this host cannot be read ({cause}). To start it: relevo pcs cluster start"),
        OtherName { name: String } = Other("The cluster has the name {name}, which --name cannot change"),
        NoNodes = Other("A new file needs its hosts, as in --nodes lb1=192.0.2.11,lb2=192.0.2.12"),
        Unlisted { node: String } = Other("The cluster has the node {node}, which is not among the given hosts. To remove it, add --remove-node {node}"),
        StillOnline { node: String } = Other(
            "{node} would keep running with its own file. Before you remove it, run there: systemctl disable --now relevo, or \
             without a file: pcs cluster destroy"
        ),
        Ambiguous { ids: String } = Other("No virtual IP has this address yet. Give --id with a new id, or with the one to change: {ids}"),
    }
}

/// Where the earlier definition comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Basis {
    /// This host's file, which its running cluster has adopted.
    FileInForce,
    /// The configuration of a running cluster, for which this host has no file.
    Cluster,
    /// This host's file, which may be out of date.
    File,
    Nothing,
}

#[derive(Debug, Serialize)]
pub struct Declared {
    /// The text, with its secrets.
    pub file: String,
    pub basis: Basis,
    /// That of the virtual IP.
    pub id: String,
    /// The node name of each given host.
    pub nodes: Vec<String>,
    /// The nodes that are new, or have a new address.
    pub changed_nodes: Vec<String>,
    /// The nodes and virtual IPs that differ, without secrets. A line begins with `-` for the earlier state, or with `+`.
    pub difference: Vec<String>,
}

/// # Errors
/// If the present definition cannot be read, the request contradicts it, or the result is no valid file.
pub fn declare(env: &mut Env<'_>, request: Request) -> Result<Declared, Error> {
    let (basis, earlier, cib) = present(env)?;
    let id = id_for(&earlier.virtual_ips, &request)?;
    let (definition, nodes) = amended(&earlier, request)?;

    for node in earlier.nodes.iter().filter(|node| definition.node(&node.name).is_none()) {
        if cib.as_ref().is_some_and(|cib| status::is_member(cib, &node.name)) {
            return Err(Error::failed(DeclarationReport::StillOnline { node: node.name.clone() }));
        }
    }

    let file = definition.text();
    Definition::parse("the new file", &file, &|_| Ok(Some(PLACEHOLDER_KEY.into())))?.test(env)?;

    let changed = definition.nodes.iter().filter(|node| !earlier.nodes.contains(node));
    let changed_nodes = changed.map(|node| node.name.clone()).collect();
    Ok(Declared { file, basis, id, nodes, changed_nodes, difference: difference(&earlier, &definition) })
}

/// This host's definition, and the CIB if its node runs.
fn present(env: &mut Env<'_>) -> Result<(Basis, Definition, Option<Document>), Error> {
    let conf = conf::find(env.paths)?;
    let follows_file = sys::service::is_one_unit();

    if Path::new(PATH).exists() && (follows_file || conf.is_none()) {
        let definition = Definition::read(Path::new(PATH))?;
        // The file of a stopped node is a basis too.
        let cib = follows_file.then(|| env.load().ok()).flatten();
        let is_in_force = cib.as_ref().and_then(in_force) == Some(&definition.digest());
        return Ok((if is_in_force { Basis::FileInForce } else { Basis::File }, definition, cib));
    }

    let Some(conf) = conf else { return Ok((Basis::Nothing, empty(), None)) };
    let cib =
        env.load().map_err(|error| Error::failed(DeclarationReport::Stopped { cause: error.to_string() }))?;
    if !follows_file && (!has_only_addresses(&cib) || conf.quorum_device().is_some()) {
        return Err(Error::failed(DeclarationReport::NotOnlyAddresses));
    }
    Ok((Basis::Cluster, definition_of(&cib, &conf)?, Some(cib)))
}

fn empty() -> Definition {
    Definition {
        name: VIP_CLUSTER_NAME.into(),
        key: Key::default(),
        nodes: Vec::new(),
        virtual_ips: Vec::new(),
        targets: Vec::new(),
    }
}

/// The definition with the request in it, and the node name of each given host.
fn amended(earlier: &Definition, mut request: Request) -> Result<(Definition, Vec<String>), Error> {
    let mut definition = earlier.clone();
    if let Some(name) = request.cluster_name.take() {
        if !earlier.nodes.is_empty() && name != earlier.name {
            return Err(Error::failed(DeclarationReport::OtherName { name: earlier.name.clone() }));
        }
        definition.name = name;
    }

    let given = std::mem::take(&mut request.nodes);
    let hosts = Vec::from_iter(given.iter().map(|text| Host::parse(text)));
    definition.nodes = nodes(&earlier.nodes, &hosts, &std::mem::take(&mut request.removed_nodes))?;
    let names = Vec::from_iter(definition.nodes.iter().map(|node| node.name.clone()));

    let mut preferred = request.preferred();
    for word in &mut preferred {
        let by_host = hosts.iter().position(|host| host.name == word || host.links.contains(&word.as_str()));
        *word = by_host.map_or_else(|| node_named(&names, word), |index| Ok(names[index].clone()))?;
    }
    request.set_preferred(&preferred);

    request.id = Some(id_for(&earlier.virtual_ips, &request)?);
    let replaced = earlier.virtual_ips.iter().find(|other| other.id == request.id);
    request.quorum = request.quorum.or(replaced.and_then(|other| other.quorum));
    definition.virtual_ips.retain(|other| other.id != request.id);
    for other in &mut definition.virtual_ips {
        let remaining = other.preferred().into_iter().filter(|name| names.contains(name));
        other.set_preferred(&Vec::from_iter(remaining));
    }
    definition.virtual_ips.push(request);

    definition.virtual_ips.sort_by(|one, other| one.id.cmp(&other.id));
    definition.nodes.sort_by(|one, other| one.name.cmp(&other.name));
    Ok((definition, names))
}

/// Without an id, an unknown address replaces that of the only virtual IP.
fn id_for(all: &[Request], request: &Request) -> Result<String, Error> {
    let wanted = ips(request);
    let owner = all.iter().find(|other| ips(other).iter().any(|ip| wanted.contains(ip)));
    if let Some(id) = request.id.clone().or(owner.and_then(|owner| owner.id.clone())) {
        return Ok(id);
    }

    let ids = Vec::from_iter(all.iter().filter_map(|other| other.id.as_deref()));
    if ids.iter().any(|id| *id != DEFAULT_ID) {
        return Err(Error::failed(DeclarationReport::Ambiguous { ids: ids.join(", ") }));
    }
    Ok(DEFAULT_ID.into())
}

/// An entry of `--nodes`: `[NAME=]HOST[+HOST…]`.
struct Host<'a> {
    name: &'a str,
    links: Vec<&'a str>,
}

impl Host<'_> {
    fn parse(text: &str) -> Host<'_> {
        let (name, links) = text.split_once('=').map_or((None, text), |(name, links)| (Some(name), links));
        let links = Vec::from_iter(links.split('+'));
        Host { name: name.unwrap_or(links[0]), links }
    }

    fn is_named(&self, node: &Node) -> bool {
        let is_short_for =
            |short: &str, long: &str| long.parse::<IpAddr>().is_err() && ssh::short(long) == short;
        self.name == node.name || is_short_for(self.name, &node.name) || is_short_for(&node.name, self.name)
    }

    /// Debian resolves a host's own name to a loopback address, for which the one on the way to a peer stands.
    fn addresses(&self, all: &[Host<'_>]) -> Result<Vec<IpAddr>, Error> {
        let mut addresses = Vec::new();
        for link in &self.links {
            let own = || {
                let is_own = sys::names::address(link).is_ok_and(|found| !found.is_empty());
                let peer = all.iter().find_map(|host| resolved(host.links[0]).ok());
                peer.filter(|_| is_own).and_then(network::source_address)
            };
            let ip = resolved(link).or_else(|error| own().ok_or(error))?;
            if !addresses.contains(&ip) {
                addresses.push(ip);
            }
        }
        Ok(addresses)
    }
}

/// The nodes in the order of the hosts. A member is recognised by its name, or else by its address.
fn nodes(members: &[Node], hosts: &[Host<'_>], removed: &[String]) -> Result<Vec<Node>, Error> {
    let is_removed = |node: &Node| {
        let has_address = |text: &String| text.parse().is_ok_and(|ip| node.addresses.contains(&ip));
        removed.iter().any(|text| Host::parse(text).is_named(node) || has_address(text))
    };
    let mut unclaimed = Vec::from_iter(members.iter().filter(|node| !is_removed(node)));
    if hosts.is_empty() {
        let kept = Vec::from_iter(unclaimed.into_iter().cloned());
        return if kept.is_empty() { Err(Error::failed(DeclarationReport::NoNodes)) } else { Ok(kept) };
    }

    let mut all = Vec::new();
    for host in hosts {
        let addresses = host.addresses(hosts)?;
        let is_at_address = |node: &&Node| {
            node.addresses.contains(&addresses[0]) && !hosts.iter().any(|other| other.is_named(node))
        };
        let found = unclaimed.iter().position(|node| host.is_named(node));
        let member = found.or(unclaimed.iter().position(is_at_address)).map(|index| unclaimed.remove(index));

        all.push(match member {
            Some(member) if member.addresses.contains(&addresses[0]) => member.clone(),
            Some(member) => {
                let further = member.addresses.iter().skip(addresses.len()).copied();
                Node { addresses: addresses.iter().copied().chain(further).collect(), ..member.clone() }
            }
            None => Node { name: host.name.into(), id: derived_id(host.name), addresses },
        });
    }
    if let Some(node) = unclaimed.first() {
        return Err(Error::failed(DeclarationReport::Unlisted { node: node.name.clone() }));
    }

    // A cluster keeps its links. A new one gets those that all hosts have.
    let counted = if members.is_empty() { &all[..] } else { members };
    let links = counted.iter().map(|node| node.addresses.len()).min().unwrap_or_default();
    for node in &mut all {
        node.addresses.truncate(links);
    }
    Ok(all)
}

fn difference(earlier: &Definition, new: &Definition) -> Vec<String> {
    let mut lines = Vec::new();
    for (sign, one, other) in [('-', earlier, new), ('+', new, earlier)] {
        let nodes = one.nodes.iter().filter(|node| !other.nodes.contains(node));
        lines.extend(nodes.map(|node| format!("{sign} {}", print::node(node))));

        let is_in_other =
            |request: &Request| other.virtual_ips.iter().any(|same| same.command() == request.command());
        let virtual_ips = one.virtual_ips.iter().filter(|request| !is_in_other(request));
        lines.extend(virtual_ips.map(|request| format!("{sign} {}", request.shown_command())));
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::*;

    const PAIR: &str = r#"
        key-file = "key"
        [nodes]
        lb1 = { addresses = ["10.0.0.11", "192.0.2.11"], id = 1 }
        "lb2.example.com" = { addresses = ["10.0.0.12", "192.0.2.12"], id = 2 }
        [vip.vip]
        addresses = "192.0.2.10"
        check = "mysqladmin -phush ping"
        quorum = true
    "#;

    fn parse(text: &str) -> Definition {
        Definition::parse("f", text, &|_| Ok(Some(PLACEHOLDER_KEY.into()))).unwrap()
    }

    fn request(address: &str, nodes: &str) -> Request {
        Request {
            addresses: vec![address.into()],
            nodes: nodes.split(',').map(Into::into).collect(),
            ..Request::default()
        }
    }

    fn amend(earlier: &Definition, request: Request) -> Result<Definition, String> {
        amended(earlier, request).map(|(definition, _)| definition).map_err(|error| error.to_string())
    }

    #[test]
    fn members_keep_their_names_ids_and_links() {
        let earlier = parse(PAIR);
        for nodes in ["lb2=10.0.0.12,lb1=10.0.0.11", "10.0.0.11,renamed=192.0.2.12"] {
            assert_eq!(
                amend(&earlier, request("192.0.2.10", nodes)).unwrap().nodes,
                earlier.nodes,
                "{nodes}"
            );
        }

        let renumbered = amend(&earlier, request("192.0.2.10", "lb1=10.0.0.21,lb2=10.0.0.12")).unwrap();
        assert_eq!(renumbered.nodes, parse(&PAIR.replace("10.0.0.11", "10.0.0.21")).nodes);
    }

    #[test]
    fn a_new_cluster_has_the_links_that_all_hosts_have() {
        for (nodes, links) in
            [("a=10.0.0.1+192.0.2.1,b=10.0.0.2+192.0.2.2", 2), ("a=10.0.0.1+192.0.2.1,b=10.0.0.2", 1)]
        {
            let definition = amend(&empty(), request("192.0.2.10", nodes)).unwrap();
            assert_eq!(Vec::from_iter(definition.nodes.iter().map(|node| node.addresses.len())), [links; 2]);
        }
    }

    #[test]
    fn a_member_is_removed_only_on_request() {
        let alone = request("192.0.2.10", "lb1=10.0.0.11");
        assert!(amend(&parse(PAIR), alone.clone()).unwrap_err().contains("--remove-node lb2.example.com"));

        let confirmed = amend(&parse(PAIR), Request { removed_nodes: vec!["lb2".into()], ..alone }).unwrap();
        assert_eq!(confirmed.nodes, parse(PAIR).nodes[..1]);
    }

    #[test]
    fn a_removed_member_leaves_the_preferences_of_other_virtual_ips() {
        let earlier =
            parse(&format!("{PAIR}[vip.db]\naddresses = '192.0.2.30'\nprefer = ['lb2.example.com', 'lb1']"));
        let removal = Request { removed_nodes: vec!["lb2".into()], ..request("192.0.2.10", "lb1=10.0.0.11") };
        assert_eq!(amend(&earlier, removal).unwrap().virtual_ips[0].preferred(), ["lb1"]);
    }

    #[test]
    fn a_new_address_replaces_only_the_default_virtual_ip() {
        let changed = request("192.0.2.20", "10.0.0.11,10.0.0.12");
        let preferring = Request { prefer: Some("10.0.0.12".into()), ..changed.clone() };
        assert_eq!(
            difference(&parse(PAIR), &amend(&parse(PAIR), preferring).unwrap())[1..],
            ["+ relevo vip add 192.0.2.20 --id vip --prefer lb2.example.com --quorum"]
        );

        let two = amend(&parse(PAIR), Request { id: Some("db".into()), ..changed }).unwrap();
        assert_eq!(two.virtual_ips[1], parse(PAIR).virtual_ips[0]);
        assert!(amend(&two, request("192.0.2.30", "10.0.0.11,10.0.0.12")).unwrap_err().ends_with("db, vip"));
    }

    #[test]
    fn the_difference_names_a_removed_check_without_its_password() {
        let earlier = parse(PAIR);
        let lines =
            difference(&earlier, &amend(&earlier, request("192.0.2.10", "10.0.0.11,10.0.0.12")).unwrap());
        assert!(
            lines[0].starts_with("- ") && lines[0].contains("mysqladmin") && !lines[0].contains("hush"),
            "{lines:?}"
        );
    }
}
