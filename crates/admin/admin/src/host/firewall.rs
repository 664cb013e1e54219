//! How to open the cluster's ports in a host's firewall. The advice is only shown: the firewall is the administrator's.
//!
//! Only ufw and firewalld get commands. Other rule sets vary too much, and a host that seems to have none may still filter.

use std::collections::BTreeSet;
use std::fmt;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};

use corosync_conf::Section;
use sys::rtnl::Rtnl;

use super::network::{self, Network, Question};
use crate::remote::{Administrator, Host, PORT};
use crate::{Env, Error, dry_run, program, reports};

/// The default UDP ports of Corosync's eight links.
const FIRST_LINK_PORT: u16 = 5405;
const LAST_LINK_PORT: u16 = 5412;

reports! {
    enum FirewallReport {
        Advised { node: String, advice: String } = Other("{node} may filter the cluster's traffic. {advice}"),
    }
}

/// What a host has to admit, and the commands for that if they are known. `Display` gives sentences about that host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Advice {
    sources: BTreeSet<IpAddr>,
    commands: Vec<String>,
    /// The commands are those for this host's firewall, because the other host could not be asked.
    is_presumed: bool,
}

impl Advice {
    /// For a host that has answered a [`Question`] with these peers.
    pub fn of_host(answer: &Network, peers: &[IpAddr]) -> Advice {
        let sources = peers.iter().filter(|peer| !answer.addresses.contains(peer)).copied().collect();
        Advice { sources, commands: answer.firewall.clone(), is_presumed: false }
    }

    pub fn of_this_host(peers: &[IpAddr]) -> Advice {
        let sources = peers.iter().filter(|peer| network::source_address(**peer) != Some(**peer));
        Advice { sources: sources.copied().collect(), commands: commands_if_known(peers), is_presumed: false }
    }

    /// A host whose pcsd is unreachable cannot be asked, but the nodes of a cluster are usually installed alike.
    pub fn for_unreachable(address: IpAddr) -> Advice {
        let own = Vec::from_iter(network::source_address(address));
        Advice { commands: commands_if_known(&own), sources: own.into_iter().collect(), is_presumed: true }
    }
}

impl fmt::Display for Advice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut sources = Vec::from_iter(self.sources.iter().map(ToString::to_string)).join(", ");
        if sources.is_empty() {
            sources = "the other nodes".into();
        }
        write!(
            f,
            "Allow TCP port {PORT} and UDP ports {FIRST_LINK_PORT} to {LAST_LINK_PORT} from {sources}, in its firewall and \
             in those of the network"
        )?;
        if self.commands.is_empty() {
            return Ok(());
        }

        let introduction = if self.is_presumed {
            "If it has the same firewall as this host, run there"
        } else {
            "Run there"
        };
        write!(f, ". {introduction}:{}", shown(&self.commands))
    }
}

enum Firewall {
    Ufw,
    Firewalld,
}

/// The network that a peer shares with this host, so that a rule also covers later nodes. Otherwise, the peer alone.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Source {
    network: String,
    interface: Option<String>,
}

fn output(name: &str, words: &[&str]) -> Option<String> {
    program::run(name, words).ok().filter(|ended| ended.code == 0).map(|ended| ended.stdout)
}

impl Firewall {
    fn detect() -> Option<Firewall> {
        let ufw = std::fs::read_to_string("/etc/ufw/ufw.conf").unwrap_or_default();
        if program::is_installed("ufw") && ufw.lines().any(|line| line == "ENABLED=yes") {
            return Some(Firewall::Ufw);
        }
        output("firewall-cmd", &["--state"]).map(|_| Firewall::Firewalld)
    }

    fn admit(&self, source: &Source) -> Vec<String> {
        match self {
            Firewall::Ufw => {
                let allow = format!("ufw allow from {} to any port", source.network);
                vec![
                    format!("{allow} {PORT} proto tcp"),
                    format!("{allow} {FIRST_LINK_PORT}:{LAST_LINK_PORT} proto udp"),
                ]
            }
            Firewall::Firewalld => {
                let interface = source.interface.as_ref();
                let zone =
                    interface.and_then(|name| output("firewall-cmd", &["--get-zone-of-interface", name]));
                let zone = zone.map(|zone| format!(" --zone={}", zone.trim())).unwrap_or_default();
                let command = format!("firewall-cmd{zone} --add-service=high-availability");
                vec![format!("{command} --permanent"), command]
            }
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

/// The commands that let these peers reach pcsd and Corosync on this host; none unless it has ufw or firewalld.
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
            interface: link.map(|link| link.name.clone()),
        }
    };
    let sources: BTreeSet<Source> = peers.iter().map(source).collect();
    let commands: BTreeSet<String> = sources.iter().flat_map(|source| firewall.admit(source)).collect();
    Ok(commands.into_iter().collect())
}

/// The advice names the ports even without commands.
fn commands_if_known(peers: &[IpAddr]) -> Vec<String> {
    commands(peers).unwrap_or_default()
}

/// Each command on a line of its own, as this user would type it.
pub fn shown(commands: &[String]) -> String {
    let sudo = if Administrator::of_process().is_some() { "sudo " } else { "" };
    commands.iter().map(|command| format!("\n  {sudo}{command}")).collect()
}

/// Says what each host has to admit, after the nodes of `conf` have failed to meet.
///
/// # Errors
/// As [`network::ask`].
pub fn advise(env: &mut Env<'_>, hosts: &[Host], conf: &Section) -> Result<(), Error> {
    let addresses = conf.nodes().flat_map(|node| node.addresses());
    let peers = addresses.flat_map(|(_, address)| network::resolve(address)).collect();
    let question = Question { peers, probe: None };
    for (node, answer) in network::ask(env, hosts, &question)? {
        let advice = Advice::of_host(&answer, &question.peers).to_string();
        env.warn(FirewallReport::Advised { node, advice });
    }
    Ok(())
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
