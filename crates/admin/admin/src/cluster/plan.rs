//! The corosync.conf of a new cluster, and the rules for node names and addresses (pcs(8), corosync.conf(5)).

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, ToSocketAddrs};

use cib_model::Pairs;
use corosync_conf::{MAX_LINKS, Section, address_key};
use snapshot::ring_settings::VIP_MARKER;

use super::duplicates;
use super::options::{self, Purpose, Transport};
use crate::report::common::invalid_value;
use crate::report::strings;
use crate::report::{did_you_mean, phrases, plural, quoted_list};
use crate::{Report, Reports, quorum, reports};

const TRANSPORTS: &[&str] = &["knet", "udp", "udpu"];
const LOG_FILE: &str = "/var/log/corosync/corosync.log";
/// The longest cluster name that GFS2 accepts.
const MAX_GFS2_NAME: usize = 32;
/// A longer name would not fit on a line of corosync.conf.
const MAX_NAME: usize = 256;

reports! {
    pub enum PlanReport {
        EmptyValue { option_name: &'static str } = InvalidOptionValue("{option_name} cannot be empty"),
        InvalidValue { option_name: &'static str, option_value: String } =
            InvalidOptionValue("'{}' is not a valid {option_name} value", option_value.escape_debug()),
        NameUnfitForGfs2 { cluster_name: String } = CorosyncClusterNameInvalidForGfs2(
            "Chosen cluster name '{cluster_name}' will prevent mounting GFS2 volumes because GFS2 accepts only letters, \
             digits, '_' and '-', up to {MAX_GFS2_NAME} in all; without GFS2 the name does no harm"
        ),
        AddressCount { node_name: String, actual_count: usize, min_count: usize, max_count: usize } = CorosyncBadNodeAddressesCount(
            "{} must be specified for a node, {} specified for node '{node_name}'",
            if min_count == max_count { addresses(*min_count) } else { format!("At least {min_count} and at most {max_count} addresses") },
            addresses(*actual_count)
        ),
        /// `nodes_by_count` starts with the most frequent number of addresses.
        AddressCountMismatch { nodes_by_count: Vec<(usize, Vec<String>)> } = CorosyncNodeAddressCountMismatch(
            "All nodes must have the same number of addresses{}",
            nodes_by_count.iter().map(|(count, names)| match names.len() {
                1 => format!("; node {} has {}", quoted_list(names), addresses(*count)),
                _ => format!("; nodes {} have {}", quoted_list(names), addresses(*count)),
            }).collect::<String>()
        ),
        EmptyAddresses { node_name_list: Vec<String> } = NodeAddressesCannotBeEmpty(
            "Empty address set for node{} {}, an address cannot be empty", plural(node_name_list.len()), quoted_list(node_name_list)
        ),
        UnresolvableAddresses { address_list: Vec<String> } =
            NodeAddressesUnresolvable("Unable to resolve addresses: {}", quoted_list(address_list)),
        ResolvesToLoopback { name: String, address: String } = Other(
            "'{name}' resolves to the loopback address {address}, which other nodes cannot reach. Remove the name from that \
             line of /etc/hosts on each node, or give the addresses with addr="
        ),
        DuplicateAddresses { address_list: Vec<String> } =
            NodeAddressesDuplication("Node addresses must be unique, duplicate addresses: {}", quoted_list(address_list)),
        AddressesInUse { address_list: Vec<String> } = NodeAddressesAlreadyExist(
            "Node address{0} {1} {2} already used by existing nodes; please, use other address{0}",
            if address_list.len() == 1 { "" } else { "es" }, quoted_list(address_list), if address_list.len() == 1 { "is" } else { "are" }
        ),
        /// A new link has no number yet.
        WrongIpVersion { address: String, expected_address_type: IpVersion, link_number: Option<String> } =
            CorosyncAddressIpVersionWrongForLink(
                "Address '{address}' cannot be used in {} because the link uses {expected_address_type} addresses",
                link_number.as_ref().map_or("the link".into(), |number| format!("link '{number}'"))
            ),
        MixedIpVersions { link_numbers: Vec<String> } = CorosyncIpVersionMismatchInLinks(
            "The addresses of a link must be all IPv4 or all IPv6{}",
            if link_numbers.is_empty() { String::new() } else { format!(" on link(s): {}", quoted_list(link_numbers)) }
        ),
    }
}

fn addresses(count: usize) -> String {
    format!("{count} address{}", if count == 1 { "" } else { "es" })
}

phrases! {
    #[derive(PartialOrd, Ord)]
    pub enum IpVersion {
        V4 = "IPv4",
        V6 = "IPv6",
    }
}

impl IpVersion {
    /// `None` for a host name, which may stand for either version.
    pub(super) fn of(address: &str) -> Option<IpVersion> {
        address
            .parse::<IpAddr>()
            .ok()
            .map(|address| if address.is_ipv4() { IpVersion::V4 } else { IpVersion::V6 })
    }

    /// The version to which the option `ip_version`, or else the transport, restricts all links.
    fn required(transport: &str, option: Option<&str>) -> Option<IpVersion> {
        match (option, transport) {
            (Some("ipv4"), _) | (None, "udp") => Some(IpVersion::V4),
            (Some("ipv6"), _) => Some(IpVersion::V6),
            _ => None,
        }
    }

    pub(super) fn required_by(conf: &Section) -> Option<IpVersion> {
        IpVersion::required(conf.transport(), conf.value_in("totem", "ip_version"))
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct NewNode {
    pub name: String,
    /// One for each link. If empty, the host's address in the known-hosts file is used.
    pub addresses: Vec<String>,
}

/// The configuration of a new cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Plan {
    pub name: String,
    pub nodes: Vec<NewNode>,
    /// `knet` by default.
    pub transport: String,
    pub transport_options: Pairs,
    pub links: Vec<Pairs>,
    pub compression: Pairs,
    /// If empty, knet uses AES-256 and SHA-256.
    pub crypto: Pairs,
    pub totem: Pairs,
    pub quorum: Pairs,
    /// The file gets [`VIP_MARKER`].
    pub is_for_virtual_ips: bool,
}

impl Default for Plan {
    fn default() -> Plan {
        let none = Pairs::default;
        Plan {
            name: String::new(),
            nodes: Vec::new(),
            transport: "knet".into(),
            transport_options: none(),
            links: Vec::new(),
            compression: none(),
            crypto: none(),
            totem: none(),
            quorum: none(),
            is_for_virtual_ips: false,
        }
    }
}

impl Plan {
    pub fn check(&self) -> Reports {
        let mut issues = Reports::default();
        check_name(&self.name, &mut issues);
        if !TRANSPORTS.contains(&self.transport.as_str()) {
            let allowed =
                quoted_list(TRANSPORTS) + &did_you_mean(&self.transport, TRANSPORTS.iter().copied());
            issues.push(invalid_value("transport", &self.transport, &allowed));
        }
        let required = IpVersion::required(&self.transport, self.transport_options.value("ip_version"));
        for (link, address) in self.nodes.iter().flat_map(|node| node.addresses.iter().enumerate()) {
            issues.extend(check_version(address, required, Some(&link.to_string())));
        }
        check_nodes(&self.nodes, &self.transport, &mut issues);
        let count = self.nodes.iter().map(|node| node.addresses.len()).max().unwrap_or(0);
        let is_mixed = |link: &usize| {
            mixes_versions(self.nodes.iter().filter_map(|node| node.addresses.get(*link)).map(String::as_str))
        };
        let link_numbers: Vec<String> = (0..count).filter(is_mixed).map(|link| link.to_string()).collect();
        if !link_numbers.is_empty() {
            issues.push(Report::new(PlanReport::MixedIpVersions { link_numbers }));
        }
        options::links(&self.links, &self.transport, count, &mut issues);
        let transport =
            Transport { own: &self.transport_options, compression: &self.compression, crypto: &self.crypto };
        match self.transport.as_str() {
            "knet" => options::knet(transport, |_| None, Purpose::NewCluster, &mut issues),
            _ => options::udp(transport, Purpose::NewCluster, &mut issues),
        }
        options::totem(&self.totem, Purpose::NewCluster, &mut issues);
        quorum::check_options(&self.quorum, None, &mut issues);
        issues
    }

    /// The links in the order of their numbers. A link without a number gets the lowest free one.
    fn numbered_links(&self) -> Vec<(String, &Pairs)> {
        let is_free = |number: &String, all: &[(String, &Pairs)]| {
            !all.iter().any(|(taken, _)| taken == number)
                && !self.links.iter().any(|link| link.value("linknumber") == Some(number))
        };
        let mut all: Vec<(String, &Pairs)> = Vec::new();
        for link in &self.links {
            let given = link.value("linknumber").map(str::to_string);
            let number = given.or_else(|| (0..=MAX_LINKS).map(|n| n.to_string()).find(|n| is_free(n, &all)));
            all.push((number.unwrap_or_default(), link));
        }
        all.sort_by_key(|(number, _)| number.parse::<u32>().unwrap_or(u32::MAX));
        all
    }

    /// The file, for a plan that has passed [`Plan::check`].
    pub fn text(&self, uuid: Option<&str>) -> String {
        let mut conf = Section::default();
        let totem = conf.ensure("totem");
        for (name, value) in [("version", "2"), ("cluster_name", &self.name), ("transport", &self.transport)]
        {
            totem.set(name, value);
        }
        let transport =
            Transport { own: &self.transport_options, compression: &self.compression, crypto: &self.crypto };
        set_totem_options(totem, &self.totem, transport);
        totem.set("cluster_uuid", uuid.unwrap_or_default());
        for (number, link) in self.numbered_links() {
            let mut interface = Section::new("interface");
            set_link_options(&mut interface, &number, link, self.transport == "knet");
            // A section with nothing but its number is omitted.
            totem.sections.extend((interface.attributes().count() > 1).then_some(interface));
        }
        conf.ensure("nodelist")
            .sections
            .extend((1..).zip(&self.nodes).map(|(id, node)| node_section(node, id, 0..)));
        let quorum = conf.ensure("quorum");
        quorum.set("provider", "corosync_votequorum");
        if self.nodes.len() == 2 && self.quorum.value("auto_tie_breaker") != Some("1") {
            quorum.set("two_node", "1");
        }
        self.quorum.sorted().into_iter().for_each(|(name, value)| quorum.set(name, value));
        for (name, value) in
            [("to_logfile", "yes"), ("logfile", LOG_FILE), ("to_syslog", "yes"), ("timestamp", "on")]
        {
            conf.ensure("logging").set(name, value);
        }
        if self.is_for_virtual_ips {
            let (section, key, value) = VIP_MARKER;
            conf.ensure(section).set(key, value);
        }
        conf.text()
    }
}

/// Debian's installer maps a host's own name to 127.0.1.1. Only a cluster on a single host can work with that.
fn loopback_names(resolved: &[(&str, Vec<IpAddr>)]) -> Vec<Report> {
    let is_local = |found: &[IpAddr]| found.iter().all(IpAddr::is_loopback);
    if resolved.iter().all(|(_, found)| is_local(found)) {
        return Vec::new();
    }
    let mut reports = Vec::new();
    for (name, found) in resolved {
        if let Some(address) = found.first().filter(|_| is_local(found) && IpVersion::of(name).is_none()) {
            let (name, address) = (name.to_string(), address.to_string());
            reports.push(Report::forceable(PlanReport::ResolvesToLoopback { name, address }));
        }
    }
    reports
}

pub(super) fn node_section(node: &NewNode, id: usize, links: impl IntoIterator<Item = usize>) -> Section {
    let mut section = Section::new("node");
    links
        .into_iter()
        .zip(&node.addresses)
        .for_each(|(link, address)| section.set(&address_key(link), address));
    section.set("name", &node.name);
    section.set("nodeid", &id.to_string());
    section
}

/// An empty value removes an option.
pub(super) fn set_totem_options(totem: &mut Section, own: &Pairs, transport: Transport<'_>) {
    for (prefix, group) in [
        ("", own),
        ("", transport.own),
        ("knet_compression_", transport.compression),
        ("crypto_", transport.crypto),
    ] {
        group.sorted().into_iter().for_each(|(name, value)| totem.set(&format!("{prefix}{name}"), value));
    }
}

/// Writes the options of a link to its `interface` section. An empty value removes an option.
pub(super) fn set_link_options(interface: &mut Section, number: &str, link: &Pairs, is_knet: bool) {
    let mut lines = vec![("linknumber".to_string(), number)];
    for (key, value) in link.iter().filter(|(key, _)| *key != "linknumber") {
        let key = if is_knet && key != "mcastport" { format!("knet_{key}") } else { key.to_string() };
        // Corosync reads anything but "yes" as no.
        let value = match (key.as_str(), value) {
            ("broadcast", "1") => "yes",
            ("broadcast", _) => "",
            _ => value,
        };
        lines.push((key, value));
    }
    lines.sort();
    lines.iter().for_each(|(name, value)| interface.set(name, value));
}

/// Checks names and addresses by themselves, without regard to an existing cluster.
pub(super) fn check_nodes(nodes: &[NewNode], transport: &str, issues: &mut Reports) {
    let max_count = if transport == "knet" { MAX_LINKS } else { 1 };
    for node in nodes.iter().filter(|node| !(1..=max_count).contains(&node.addresses.len())) {
        let (node_name, actual_count) = (node.name.clone(), node.addresses.len());
        issues.push(Report::new(PlanReport::AddressCount {
            node_name,
            actual_count,
            min_count: 1,
            max_count,
        }));
    }
    let invalid = |option_name, value: &str| {
        Report::new(PlanReport::InvalidValue { option_name, option_value: value.into() })
    };
    let names = nodes.iter().map(|node| &node.name);
    issues.extend(
        names.filter(|name| name.contains(['{', '}', '\n', '\r'])).map(|name| invalid("node name", name)),
    );
    let all = || {
        nodes
            .iter()
            .flat_map(|node| &node.addresses)
            .map(String::as_str)
            .filter(|address| !address.is_empty())
    };
    let is_unsafe = |address: &&str| address.contains(|c: char| c.is_whitespace() || "{}".contains(c));
    issues.extend(all().filter(is_unsafe).map(|address| invalid("node address", address)));
    let node_name_list = strings(
        nodes.iter().filter(|node| node.addresses.iter().any(String::is_empty)).map(|node| &node.name),
    );
    if !node_name_list.is_empty() {
        issues.push(Report::new(PlanReport::EmptyAddresses { node_name_list }));
    }
    let resolve =
        |name: &str| (name, 0u16).to_socket_addrs().into_iter().flatten().map(|found| found.ip()).collect();
    let resolved: Vec<(&str, Vec<IpAddr>)> = all().map(|name| (name, resolve(name))).collect();
    issues.extend(loopback_names(&resolved));
    let address_list = strings(resolved.iter().filter(|(_, found)| found.is_empty()).map(|(name, _)| *name));
    if !address_list.is_empty() {
        issues.push(Report::forceable(PlanReport::UnresolvableAddresses { address_list }));
    }
    let address_list = duplicates(all());
    if !address_list.is_empty() {
        issues.push(Report::new(PlanReport::DuplicateAddresses { address_list }));
    }
    // Every link connects all nodes, so they all need the same number of addresses.
    let mut by_count: BTreeMap<usize, Vec<String>> = BTreeMap::new();
    nodes.iter().for_each(|node| by_count.entry(node.addresses.len()).or_default().push(node.name.clone()));
    if transport == "knet" && by_count.len() > 1 {
        let mut nodes_by_count = Vec::from_iter(by_count);
        nodes_by_count.sort_by_key(|(_, names)| std::cmp::Reverse(names.len()));
        issues.push(Report::new(PlanReport::AddressCountMismatch { nodes_by_count }));
    }
}

pub(super) fn check_version(
    address: &str,
    required: Option<IpVersion>,
    link: Option<&str>,
) -> Option<Report> {
    let expected_address_type =
        required.filter(|required| IpVersion::of(address).is_some_and(|own| own != *required))?;
    let (address, link_number) = (address.into(), link.map(str::to_string));
    Some(Report::new(PlanReport::WrongIpVersion { address, expected_address_type, link_number }))
}

pub(super) fn mixes_versions<'a>(addresses: impl Iterator<Item = &'a str>) -> bool {
    addresses.filter_map(IpVersion::of).collect::<BTreeSet<_>>().len() > 1
}

pub fn check_name(name: &str, issues: &mut Reports) {
    let option_name = "cluster name";
    if name.is_empty() {
        issues.push(Report::new(PlanReport::EmptyValue { option_name }));
    } else if name.contains(['/', '\n', '{', '}']) {
        issues.push(Report::new(PlanReport::InvalidValue { option_name, option_value: name.into() }));
    } else if name.len() > MAX_GFS2_NAME
        || !name.chars().all(|c| c.is_ascii_alphanumeric() || "_-".contains(c))
    {
        issues.push(Report::forceable(PlanReport::NameUnfitForGfs2 { cluster_name: name.into() }));
    }
    if name.len() > MAX_NAME {
        issues.push(invalid_value(
            option_name,
            name,
            &format!("a string (min length: 1) (max length: {MAX_NAME})"),
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan() -> Plan {
        let node = |name: &str, address: &str| NewNode { name: name.into(), addresses: vec![address.into()] };
        Plan {
            name: "cluster1".into(),
            nodes: vec![node("nodo1.example.com", "172.31.0.11"), node("nodo2.example.com", "172.31.0.12")],
            transport: "udp".into(),
            ..Plan::default()
        }
    }

    #[test]
    fn the_file_of_a_two_node_cluster() {
        assert!(plan().check().0.is_empty());
        assert_eq!(
            plan().text(Some("4736200a2b48436fa1a5d74509f95b7d")),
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
    fn invalid_plans_are_refused() {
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
