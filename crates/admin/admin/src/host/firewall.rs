//! The commands that open the cluster's ports in this host's firewall. They are only shown: the firewall is the administrator's.

use std::collections::BTreeSet;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use base::shell::word;
use corosync_conf::Section;
use sys::rtnl::Rtnl;

use super::network::{self, Question};
use crate::remote::{self, Administrator, Host, PORT};
use crate::{Env, Error, dry_run, program, reports};

/// The default UDP ports of Corosync's eight links.
const FIRST_LINK_PORT: u16 = 5405;
const LAST_LINK_PORT: u16 = 5412;
const NOT_SAVED: &str = "   # also add it to the saved rules";

reports! {
    enum FirewallReport {
        Present { node: String, commands: Vec<String> } =
            Other("{node} has a firewall. To open the cluster's ports, run there:{}", shown(commands)),
    }
}

enum Firewall {
    Ufw,
    Firewalld,
    /// With the family, table and name of each chain that filters input. A packet has to pass all of them.
    Nftables(Vec<String>),
    Iptables,
}

/// The network that a peer shares with this host, so that a rule also covers later nodes. Otherwise, the peer alone.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Source {
    network: String,
    is_ipv6: bool,
    interface: Option<String>,
}

fn output(name: &str, words: &[&str]) -> Option<String> {
    program::run(name, words).ok().filter(|ended| ended.code == 0).map(|ended| ended.stdout)
}

/// Reads the output of `nft --json list chains`. The chains of iptables are left to that program.
fn input_chains(listing: &str) -> Vec<String> {
    let listing = remote::json(listing);
    let chains = listing["nftables"].as_array().into_iter().flatten().map(|entry| &entry["chain"]);
    chains
        .filter(|chain| chain["hook"] == "input" && chain["type"] == "filter")
        .filter(|chain| chain["family"] == "inet" || chain["name"] != "INPUT")
        .map(|chain| {
            ["family", "table", "name"].map(|key| word(chain[key].as_str().unwrap_or_default())).join(" ")
        })
        .collect()
}

impl Firewall {
    /// ufw and firewalld come first, because they are built on the other two.
    fn detect() -> Option<Firewall> {
        let ufw = std::fs::read_to_string("/etc/ufw/ufw.conf").unwrap_or_default();
        if program::is_installed("ufw") && ufw.lines().any(|line| line == "ENABLED=yes") {
            return Some(Firewall::Ufw);
        }
        if output("firewall-cmd", &["--state"]).is_some() {
            return Some(Firewall::Firewalld);
        }

        let rules = output("iptables", &["-S", "INPUT"]).unwrap_or_default();
        if rules.contains("DROP") || rules.contains("REJECT") {
            return Some(Firewall::Iptables);
        }
        output("nft", &["--json", "list", "chains"]).map(|listing| Firewall::Nftables(input_chains(&listing)))
    }

    fn admit(&self, source: &Source) -> Vec<String> {
        let network = &source.network;
        let ip = if source.is_ipv6 { "ip6" } else { "ip" };
        let ports = |separator| {
            [("tcp", PORT.to_string()), ("udp", format!("{FIRST_LINK_PORT}{separator}{LAST_LINK_PORT}"))]
        };

        match self {
            Firewall::Ufw => ports(':')
                .map(|(protocol, ports)| format!("ufw allow from {network} to any port {ports} proto {protocol}"))
                .into(),
            Firewall::Firewalld => {
                let interface = source.interface.as_ref();
                let zone = interface.and_then(|name| output("firewall-cmd", &["--get-zone-of-interface", name]));
                let zone = zone.map(|zone| format!(" --zone={}", zone.trim())).unwrap_or_default();
                let command = format!("firewall-cmd{zone} --add-service=high-availability");
                vec![format!("{command} --permanent"), command]
            }
            Firewall::Nftables(chains) => chains
                .iter()
                .filter(|chain| chain.split(' ').next().is_some_and(|family| ["inet", ip].contains(&family)))
                .flat_map(|chain| {
                    ports('-').map(|(protocol, ports)| {
                        format!("nft insert rule {chain} {ip} saddr {network} {protocol} dport {ports} accept{NOT_SAVED}")
                    })
                })
                .collect(),
            Firewall::Iptables => ports(':')
                .map(|(protocol, ports)| {
                    format!("{ip}tables -I INPUT -s {network} -p {protocol} --dport {ports} -j ACCEPT{NOT_SAVED}")
                })
                .into(),
        }
    }
}

fn network_of(ip: IpAddr, prefix: u8) -> String {
    let first: IpAddr = match ip {
        IpAddr::V4(ip) => (ip & !Ipv4Addr::from(u32::MAX.unbounded_shr(prefix.into()))).into(),
        IpAddr::V6(ip) => (ip & !Ipv6Addr::from(u128::MAX.unbounded_shr(prefix.into()))).into(),
    };
    format!("{first}/{prefix}")
}

/// The commands that let these peers reach pcsd and Corosync on this host; none if it has no firewall.
pub(super) fn commands(peers: &[IpAddr]) -> sys::Result<Vec<String>> {
    if peers.is_empty() || dry_run::is_on() {
        return Ok(Vec::new());
    }
    let Some(firewall) = Firewall::detect() else { return Ok(Vec::new()) };
    let mut kernel = Rtnl::open()?;
    let links = kernel.links()?;
    let addresses = kernel.addresses()?;

    let source = |&peer: &IpAddr| {
        let shared =
            addresses.iter().find(|own| network_of(own.ip, own.prefix) == network_of(peer, own.prefix));
        let link = shared.and_then(|own| links.iter().find(|link| link.index == own.index));
        Source {
            network: shared.map_or_else(|| peer.to_string(), |own| network_of(peer, own.prefix)),
            is_ipv6: peer.is_ipv6(),
            interface: link.map(|link| link.name.clone()),
        }
    };
    let sources: BTreeSet<Source> = peers.iter().map(source).collect();
    let commands: BTreeSet<String> = sources.iter().flat_map(|source| firewall.admit(source)).collect();
    Ok(commands.into_iter().collect())
}

/// Each command on a line of its own, as this user would type it.
pub fn shown(commands: &[String]) -> String {
    let sudo = if Administrator::of_process().is_some() { "sudo " } else { "" };
    commands.iter().map(|command| format!("\n  {sudo}{command}")).collect()
}

/// Warns of each host that has a firewall, after the nodes of `conf` have failed to meet.
///
/// # Errors
/// As [`network::ask`].
pub fn advise(env: &mut Env<'_>, hosts: &[Host], conf: &Section) -> Result<(), Error> {
    let addresses = conf.nodes().flat_map(|node| node.addresses());
    let peers = addresses.flat_map(|(_, address)| network::resolve(address)).collect();
    for (node, network) in network::ask(env, hosts, &Question { peers, probe: None })? {
        if !network.firewall.is_empty() {
            env.warn(FirewallReport::Present { node, commands: network.firewall });
        }
    }
    Ok(())
}

/// A host whose pcsd is unreachable cannot be asked, but the nodes of a cluster are usually installed alike.
pub fn advice_for_unreachable(host: &Host) -> Option<String> {
    let own = network::source_address(*network::resolve(&host.address).first()?)?;
    let commands = commands(&[own]).ok().filter(|commands| !commands.is_empty())?;
    Some(format!(". If it has the same firewall as this host, run there:{}", shown(&commands)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_network_is_named_by_its_first_address() {
        assert_eq!(network_of("192.0.2.77".parse().unwrap(), 26), "192.0.2.64/26");
        assert_eq!(network_of("192.0.2.77".parse().unwrap(), 32), "192.0.2.77/32");
        assert_eq!(network_of("2001:db8::77".parse().unwrap(), 64), "2001:db8::/64");
    }
}
