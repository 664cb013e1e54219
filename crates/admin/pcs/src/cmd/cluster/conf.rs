//! `corosync.conf` of a new cluster. (pcs(8), "cluster setup"; corosync.conf(5).)

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, ToSocketAddrs};

use admin::report::{did_you_mean, quoted_list};
use admin::{Report, Reports};
use cib_model::Pairs;
use corosync_conf::Section;

use super::members::transport;
use super::rules::{self, LINKS_MAX, Purpose, Transport};

/// A node as given: its name and the addresses of its links.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Node {
    pub name: String,
    pub addresses: Vec<String>,
}

/// What the user wants of the cluster.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Plan {
    pub name: String,
    pub nodes: Vec<Node>,
    pub transport: String,
    pub transport_options: Pairs,
    pub links: Vec<Pairs>,
    pub compression: Pairs,
    pub crypto: Pairs,
    pub totem: Pairs,
    pub quorum: Pairs,
    /// Written as `cluster_uuid`; none leaves it out.
    pub uuid: Option<String>,
}

const TRANSPORTS: &[&str] = &["knet", "udp", "udpu"];
const LOG_FILE: &str = "/var/log/corosync/corosync.log";
/// Longest name that other programs accept without trouble (GFS2 needs it).
const NAME_GFS2_MAX: usize = 32;
/// A line of corosync.conf is not much longer.
const NAME_MAX: usize = 256;

impl Plan {
    /// Everything that speaks against the plan.
    pub fn check(&self) -> Reports {
        let mut issues = Reports::default();
        check_name(&self.name, &mut issues);
        if !TRANSPORTS.contains(&self.transport.as_str()) {
            let near = did_you_mean(&self.transport, TRANSPORTS.iter().copied());
            issues.push(Report::new(format!(
                "'{}' is not a valid transport value, use {}{near}",
                self.transport,
                quoted_list(TRANSPORTS)
            )));
        }
        let used = only_version(&self.transport, self.transport_options.value("ip_version"));
        for (link, address) in self.nodes.iter().flat_map(|node| node.addresses.iter().enumerate()) {
            check_version(address, used, Some(&link.to_string()), &mut issues);
        }
        self.check_nodes(&mut issues);
        let count = self.nodes.iter().map(|node| node.addresses.len()).max().unwrap_or(0);
        let is_mixed = |link: &usize| {
            mixes_versions(self.nodes.iter().filter_map(|node| node.addresses.get(*link)).map(String::as_str))
        };
        let mixed: Vec<String> = (0..count).filter(is_mixed).map(|link| link.to_string()).collect();
        if !mixed.is_empty() {
            issues.push(Report::new(format!("{MIXED} on link(s): {}", quoted_list(mixed))));
        }
        rules::links(&self.links, &self.transport, count, &mut issues);
        let transport =
            Transport { own: &self.transport_options, compression: &self.compression, crypto: &self.crypto };
        match self.transport.as_str() {
            "knet" => rules::knet(transport, |_| None, Purpose::NewCluster, &mut issues),
            _ => rules::udp(transport, Purpose::NewCluster, &mut issues),
        }
        rules::totem(&self.totem, Purpose::NewCluster, &mut issues);
        crate::cmd::quorum::check_options(&self.quorum, None, &mut issues);
        issues
    }

    pub(super) fn check_nodes(&self, issues: &mut Reports) {
        let most = if self.transport == "knet" { LINKS_MAX } else { 1 };
        for node in self.nodes.iter().filter(|node| !(1..=most).contains(&node.addresses.len())) {
            let allowed = match most {
                1 => "1 address".to_string(),
                _ => format!("At least 1 and at most {most} addresses"),
            };
            issues.push(Report::new(format!(
                "{allowed} must be specified for a node, {} specified for node '{}'",
                addresses(node.addresses.len()),
                node.name
            )));
        }
        for node in self.nodes.iter().filter(|node| node.name.contains(['{', '}', '\n', '\r'])) {
            issues
                .push(Report::new(format!("'{}' is not a valid node name value", node.name.escape_debug())));
        }
        let all = || self.nodes.iter().flat_map(|node| &node.addresses).map(String::as_str);
        let unsafe_ones = all().filter(|a| a.contains(|c: char| c.is_whitespace() || "{}".contains(c)));
        issues.0.extend(
            unsafe_ones
                .map(|a| Report::new(format!("'{}' is not a valid node address value", a.escape_debug()))),
        );
        let empty = self.nodes.iter().filter(|node| node.addresses.iter().any(String::is_empty));
        let empty: Vec<&str> = empty.map(|node| node.name.as_str()).collect();
        if !empty.is_empty() {
            let plural = if empty.len() == 1 { "" } else { "s" };
            let list = quoted_list(empty);
            issues.push(Report::new(format!(
                "Empty address set for node{plural} {list}, an address cannot be empty"
            )));
        }
        let unknown = self.unresolvable();
        if !unknown.is_empty() {
            issues.push(Report::forceable(format!("Unable to resolve addresses: {}", quoted_list(unknown))));
        }
        let mut seen = BTreeSet::new();
        let double: BTreeSet<&str> = all().filter(|a| !a.is_empty() && !seen.insert(*a)).collect();
        if !double.is_empty() {
            let list = quoted_list(double);
            issues.push(Report::new(format!("Node addresses must be unique, duplicate addresses: {list}")));
        }
        if self.transport == "knet" {
            self.check_counts(issues);
        }
    }

    /// Links connect all nodes, so all have the same number of addresses.
    fn check_counts(&self, issues: &mut Reports) {
        let mut by_count: BTreeMap<usize, Vec<&str>> = BTreeMap::new();
        for node in &self.nodes {
            by_count.entry(node.addresses.len()).or_default().push(&node.name);
        }
        if by_count.len() < 2 {
            return;
        }
        let mut all: Vec<(usize, Vec<&str>)> = by_count.into_iter().collect();
        // What most nodes have comes first.
        all.sort_by_key(|(_, names)| std::cmp::Reverse(names.len()));
        let parts = all.into_iter().map(|(count, names)| {
            let (plural, has) = if names.len() == 1 { ("", "has") } else { ("s", "have") };
            format!("; node{plural} {} {has} {}", quoted_list(names), addresses(count))
        });
        let parts: String = parts.collect();
        issues.push(Report::new(format!("All nodes must have the same number of addresses{parts}")));
    }

    /// Links with their numbers, in that order; who has none gets the lowest that is free.
    fn numbered_links(&self) -> Vec<(String, &Pairs)> {
        let is_free = |number: &String, all: &[(String, &Pairs)]| {
            !all.iter().any(|(taken, _)| taken == number)
                && !self.links.iter().any(|link| link.value("linknumber") == Some(number))
        };
        let mut all: Vec<(String, &Pairs)> = Vec::new();
        for link in &self.links {
            let given = link.value("linknumber").map(str::to_string);
            let number = given.or_else(|| (0..=LINKS_MAX).map(|n| n.to_string()).find(|n| is_free(n, &all)));
            all.push((number.unwrap_or_default(), link));
        }
        all.sort_by_key(|(number, _)| number.parse::<u32>().unwrap_or(u32::MAX));
        all
    }

    /// Addresses that name no host.
    fn unresolvable(&self) -> Vec<&str> {
        let all = self.nodes.iter().flat_map(|node| &node.addresses).map(String::as_str);
        let all = all.filter(|address| !address.is_empty());
        all.filter(|address| (*address, 0u16).to_socket_addrs().is_err()).collect()
    }

    /// The file.
    pub fn text(&self) -> String {
        let mut out = String::from("totem {\n    version: 2\n");
        let line = |out: &mut String, key: &str, value: &str| out.push_str(&format!("    {key}: {value}\n"));
        line(&mut out, "cluster_name", &self.name);
        line(&mut out, "transport", &self.transport);
        for (key, value) in self.totem.sorted() {
            line(&mut out, key, value);
        }
        for (key, value) in self.transport_options.sorted() {
            line(&mut out, key, value);
        }
        for (key, value) in self.compression.sorted() {
            line(&mut out, &format!("knet_compression_{key}"), value);
        }
        for (key, value) in self.crypto.sorted() {
            line(&mut out, &format!("crypto_{key}"), value);
        }
        if let Some(uuid) = &self.uuid {
            line(&mut out, "cluster_uuid", uuid);
        }
        for (number, link) in self.numbered_links() {
            let mut lines = interface(&number, link, self.transport == "knet");
            lines.retain(|(_, value)| !value.is_empty());
            // The number alone says nothing.
            if lines.len() == 1 {
                continue;
            }
            out.push_str("\n    interface {\n");
            out.extend(lines.iter().map(|(key, value)| format!("        {key}: {value}\n")));
            out.push_str("    }\n");
        }
        out.push_str("}\n\nnodelist {\n");
        for (index, node) in self.nodes.iter().enumerate() {
            if index > 0 {
                out.push('\n');
            }
            out.push_str("    node {\n");
            for (link, address) in node.addresses.iter().enumerate() {
                out.push_str(&format!("        ring{link}_addr: {address}\n"));
            }
            out.push_str(&format!("        name: {}\n        nodeid: {}\n    }}\n", node.name, index + 1));
        }
        out.push_str("}\n\nquorum {\n    provider: corosync_votequorum\n");
        if self.nodes.len() == 2 && self.quorum.value("auto_tie_breaker").is_none_or(|v| v != "1") {
            line(&mut out, "two_node", "1");
        }
        for (key, value) in self.quorum.sorted() {
            line(&mut out, key, value);
        }
        out.push_str("}\n\nlogging {\n    to_logfile: yes\n");
        line(&mut out, "logfile", LOG_FILE);
        out.push_str("    to_syslog: yes\n    timestamp: on\n}\n");
        out
    }
}

/// Lines of a section `interface`: the options of a link. One with an empty value is not to be there.
pub(super) fn interface(number: &str, link: &Pairs, is_knet: bool) -> Vec<(String, String)> {
    let mut lines: Vec<(String, String)> = vec![("linknumber".into(), number.to_string())];
    for (key, value) in link.iter().filter(|(key, _)| *key != "linknumber") {
        let key = if is_knet && key != "mcastport" { format!("knet_{key}") } else { key.to_string() };
        // The engine takes anything but "yes" for no.
        let value = match (key.as_str(), value) {
            ("broadcast", "1") => "yes",
            ("broadcast", _) => "",
            _ => value,
        };
        lines.push((key, value.to_string()));
    }
    lines.sort();
    lines
}

/// The version of IP of an address; a name may stand for either.
pub(super) fn version_of(address: &str) -> Option<&'static str> {
    address.parse::<IpAddr>().ok().map(|address| if address.is_ipv4() { "IPv4" } else { "IPv6" })
}

/// The version of IP to which the option `ip_version`, or the transport without it, holds all links.
fn only_version(transport: &str, option: Option<&str>) -> Option<&'static str> {
    match (option, transport) {
        (Some("ipv4"), _) | (None, "udp") => Some("IPv4"),
        (Some("ipv6"), _) => Some("IPv6"),
        _ => None,
    }
}

/// The same for a cluster that exists.
pub(super) fn ip_version(conf: &Section) -> Option<&'static str> {
    only_version(transport(conf), conf.all("totem").find_map(|totem| totem.value("ip_version")))
}

/// Refuses an address of another version than its link uses. A new link has no number yet.
pub(super) fn check_version(address: &str, used: Option<&str>, link: Option<&str>, issues: &mut Reports) {
    if let Some(used) = used.filter(|used| version_of(address).is_some_and(|own| own != *used)) {
        let link = link.map_or("the link".to_string(), |number| format!("link '{number}'"));
        issues.push(Report::new(format!(
            "Address '{address}' cannot be used in {link} because the link uses {used} addresses"
        )));
    }
}

pub(super) const MIXED: &str =
    "Using both IPv4 and IPv6 on one link is not allowed; please, use either IPv4 or IPv6";

/// A link carries one version of IP.
pub(super) fn mixes_versions<'a>(addresses: impl Iterator<Item = &'a str>) -> bool {
    addresses.filter_map(version_of).collect::<BTreeSet<_>>().len() > 1
}

/// What speaks against the addresses of one link by themselves, by node.
pub(super) fn check_link(given: &Pairs, issues: &mut Reports) {
    let node =
        |(name, address): (&str, &str)| Node { name: name.into(), addresses: vec![address.to_string()] };
    let plan = Plan { nodes: given.iter().map(node).collect(), transport: "knet".into(), ..Plan::default() };
    plan.check_nodes(issues);
}

/// What speaks against the name of a cluster.
pub(super) fn check_name(name: &str, issues: &mut Reports) {
    if name.is_empty() {
        issues.push(Report::new("cluster name cannot be empty"));
    } else if name.contains(['/', '\n', '{', '}']) {
        issues.push(Report::new(format!("'{}' is not a valid cluster name value", name.escape_debug())));
    } else if name.len() > NAME_GFS2_MAX
        || !name.chars().all(|c| c.is_ascii_alphanumeric() || "_-".contains(c))
    {
        issues.push(Report::forceable(format!(
            "Chosen cluster name '{}' will prevent mounting GFS2 volumes in the cluster, use at most \
             32 of a-z A-Z 0-9 _- characters; you may safely override this if you do not intend to use GFS2",
            name
        )));
    }
    if name.len() > NAME_MAX {
        issues.push(Report::new(format!(
            "'{}' is not a valid cluster name value, use a string (min length: 1) (max length: {NAME_MAX})",
            name
        )));
    }
}

pub(super) fn addresses(count: usize) -> String {
    format!("{count} address{}", if count == 1 { "" } else { "es" })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan() -> Plan {
        let node = |name: &str, address: &str| Node { name: name.into(), addresses: vec![address.into()] };
        Plan {
            name: "cluster1".into(),
            nodes: vec![node("nodo1.example.com", "172.31.0.11"), node("nodo2.example.com", "172.31.0.12")],
            transport: "udp".into(),
            uuid: Some("4736200a2b48436fa1a5d74509f95b7d".into()),
            ..Plan::default()
        }
    }

    #[test]
    fn the_tutorials_file() {
        assert!(plan().check().0.is_empty());
        assert_eq!(
            plan().text(),
            "totem {
    version: 2
    cluster_name: cluster1
    transport: udp
    cluster_uuid: 4736200a2b48436fa1a5d74509f95b7d
}

nodelist {
    node {
        ring0_addr: 172.31.0.11
        name: nodo1.example.com
        nodeid: 1
    }

    node {
        ring0_addr: 172.31.0.12
        name: nodo2.example.com
        nodeid: 2
    }
}

quorum {
    provider: corosync_votequorum
    two_node: 1
}

logging {
    to_logfile: yes
    logfile: /var/log/corosync/corosync.log
    to_syslog: yes
    timestamp: on
}
"
        );
    }

    #[test]
    fn what_does_not_fit_is_refused() {
        let mut wrong = plan();
        wrong.transport = "upd".into();
        assert!(!wrong.check().0.is_empty());
        let mut wrong = plan();
        wrong.nodes[1].addresses = vec!["172.31.0.11".into()];
        assert!(!wrong.check().0.is_empty());
        let mut wrong = plan();
        wrong.totem.set("tokn", "1000");
        assert_eq!(wrong.check().0[0].near.as_deref(), Some("token"));
        let mut wrong = plan();
        wrong.name = "a\nb".into();
        assert!(!wrong.check().0.is_empty());
        let mut wrong = plan();
        wrong.nodes[0].addresses.push("10.0.0.1".into());
        assert!(!wrong.check().0.is_empty());
    }
}
