//! The daemon's settings, derived from the configuration keys: nodes, addresses, transport and timeouts.

mod knet;
mod local;

use std::collections::{BTreeMap, BTreeSet};
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::path::PathBuf;

use base::NodeId;
use corosync_core::Map;
use totem::{Timing, TimingSettings};

pub use self::knet::{KnetSettings, LinkSettings};
use self::local::{find_local, refuse_loopback};
pub use self::local::{interface_of, scoped};

/// The default UDP port.
pub const DEFAULT_PORT: u16 = 5405;
/// The default directory of the state files.
pub const DEFAULT_STATE_DIR: &str = "/var/lib/corosync";
/// Bytes that one visit of the token sends on an encrypted ring: two packets, so that the receivers decrypt the first
/// while the sender encrypts the second. With one packet per visit each side would wait for the other's work.
const ENCRYPTED_VISIT_BYTES: usize = 120_000;
const DEFAULT_MTU: u32 = 1500;
/// Knet cuts packets into fragments itself.
const KNET_MTU: u32 = 65_536;
/// The smallest packet that has room for a fragment after all headers.
pub(crate) const MTU_MIN: u32 = 256;
pub(crate) const MTU_MAX: u32 = 65_536;

/// How packets travel.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Transport {
    /// One copy for each node.
    Udpu,
    /// To a multicast group (or the broadcast address).
    Udp { group: IpAddr, broadcast: bool, ttl: u8 },
    /// Over several links, with encryption.
    Knet(Box<KnetSettings>),
}

impl Transport {
    /// The value of `totem.transport`.
    #[must_use]
    pub fn key(&self) -> &'static str {
        match self {
            Self::Udpu => "udpu",
            Self::Udp { .. } => "udp",
            Self::Knet(_) => "knet",
        }
    }

    /// The name in upstream's log.
    #[must_use]
    pub fn label(&self) -> &'static str {
        match self {
            Self::Udpu => "UDP/IP Unicast",
            Self::Udp { .. } => "UDP/IP Multicast",
            Self::Knet(_) => "Kronosnet",
        }
    }

    /// What the log calls a member.
    #[must_use]
    pub fn member_label(&self) -> &'static str {
        match self {
            Self::Udpu => "UDPU",
            Self::Udp { .. } => "UDP",
            Self::Knet(_) => "KNET",
        }
    }
}

/// A configured node.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Node {
    pub id: NodeId,
    /// Address on the lowest link.
    pub address: IpAddr,
    /// Addresses by link; only knet has more than one.
    pub links: BTreeMap<u8, IpAddr>,
    pub name: Option<String>,
}

/// The settings derived from a configuration.
#[derive(Clone, Debug)]
pub struct Settings {
    pub nodeid: NodeId,
    /// The index of the local node in the node list.
    pub position: u32,
    pub address: IpAddr,
    pub nodes: Vec<Node>,
    pub transport: Transport,
    pub port: u16,
    pub timing: Timing,
    pub net_mtu: u32,
    pub block_unlisted: bool,
    /// The DSCP of outgoing packets, or 0 for the default of the transport.
    pub dscp: u8,
    pub sched_rr: bool,
    /// The nice value if round-robin scheduling is off.
    pub nice: Option<i32>,
    pub state_dir: PathBuf,
    /// By link: the interface after the `%` of a link-local address of this node.
    pub zones: BTreeMap<u8, String>,
}

/// A configuration that cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct SettingsError(pub String);

fn fail<T>(text: impl Into<String>) -> Result<T, SettingsError> {
    Err(SettingsError(text.into()))
}

impl Settings {
    /// Derives the settings for a host with these local addresses.
    ///
    /// # Errors
    /// The first setting that is missing, contradictory or unsupported.
    pub fn from_map(map: &Map, local: &[IpAddr], host_name: &str) -> Result<Self, SettingsError> {
        if map.u32("totem.version") != Some(2) {
            return fail("This totem parser can only parse version 2 configurations.");
        }
        let kind = map.text("totem.transport").unwrap_or("knet");
        let nodes = read_nodes(map, kind)?;
        let position = find_local(&nodes, local, host_name, kind == "knet")?;
        let Some(own) = nodes.get(position).cloned() else {
            return fail("No nodelist defined or our node is not in the nodelist");
        };
        refuse_loopback(map, position, &nodes)?;
        let timing = read_timing(map, nodes.len())?;
        let usual_mtu = if kind == "knet" { KNET_MTU } else { DEFAULT_MTU };
        let net_mtu = map.u32("totem.netmtu").filter(|mtu| *mtu > 0).unwrap_or(usual_mtu);
        if !(MTU_MIN..=MTU_MAX).contains(&net_mtu) {
            return fail(format!(
                "The netmtu parameter ({net_mtu}) must be between {MTU_MIN} and {MTU_MAX}."
            ));
        }
        Ok(Self {
            nodeid: own.id,
            position: u32::try_from(position).unwrap_or(u32::MAX),
            address: own.address,
            transport: if kind == "knet" {
                Transport::Knet(Box::new(KnetSettings::from_map(map, &own, &nodes, &timing)?))
            } else {
                read_transport(map, kind, own.address)?
            },
            port: read_port(map),
            timing,
            net_mtu,
            block_unlisted: map.text("totem.block_unlisted_ips") != Some("no"),
            dscp: map.number("totem.ip_dscp").and_then(|dscp| u8::try_from(dscp).ok()).unwrap_or(0),
            sched_rr: map.text("system.sched_rr") != Some("no"),
            nice: read_nice(map)?,
            state_dir: state_dir(map, std::env::var_os("STATE_DIRECTORY")),
            zones: own.links.keys().filter_map(|link| Some((*link, zone(map, position, *link)?))).collect(),
            nodes,
        })
    }

    /// Why a running daemon cannot switch to these settings.
    #[must_use]
    pub fn forbids(&self, next: &Self) -> Option<String> {
        match (&self.transport, &next.transport) {
            (Transport::Knet(old), Transport::Knet(new)) => old.forbids(&self.nodes, new, &next.nodes),
            _ => None,
        }
    }

    /// Parameters of the ring that do not depend on time.
    #[must_use]
    pub fn ring_config(&self, map: &Map, seed: u64) -> totem::Config {
        let mut config = totem::Config::new(self.nodeid, self.timing.clone());
        config.net_mtu = usize::try_from(self.net_mtu).unwrap_or(1500);
        config.seed = seed;
        config.known_nodes = self.known_nodes();
        let number = |key: &str, default: u32| map.u32(key).filter(|value| *value > 0).unwrap_or(default);
        config.window_size = number("totem.window_size", config.window_size);
        config.max_messages = number("totem.max_messages", config.max_messages);
        config.widen_window =
            ["totem.window_size", "totem.max_messages"].into_iter().all(|key| map.number(key).is_none());
        if matches!(&self.transport, Transport::Knet(knet) if knet.keys.is_some()) {
            config.relevo_visit_bytes = ENCRYPTED_VISIT_BYTES;
        }
        config.miss_count_const = number("totem.miss_count_const", config.miss_count_const);
        config.seqno_unchanged_const = number("totem.seqno_unchanged_const", config.seqno_unchanged_const);
        config.fail_recv_const = number("totem.fail_recv_const", config.fail_recv_const);
        config.cancel_token_hold_on_retransmit =
            map.text("totem.cancel_token_hold_on_retransmit") == Some("yes");
        config
    }

    /// The ids of the nodes that may join; empty if unlisted nodes are accepted.
    #[must_use]
    pub fn known_nodes(&self) -> BTreeSet<NodeId> {
        if self.block_unlisted { self.nodes.iter().map(|node| node.id).collect() } else { BTreeSet::new() }
    }

    /// Publishes the effective values in the configuration map.
    pub fn publish(&self, map: &mut Map) {
        map.set("nodelist.local_node_pos", self.position);
        for (position, node) in self.nodes.iter().enumerate() {
            // Clients expect the id here even if it was generated.
            map.set(&format!("nodelist.node.{position}.nodeid"), node.id.0);
        }
        if let Transport::Knet(knet) = &self.transport {
            knet.publish(map);
        } else if map.get("totem.interface.0.bindnetaddr").is_none() {
            map.set("totem.interface.0.bindnetaddr", self.address.to_string().as_str());
        }
        let ms = |value: core::time::Duration| u32::try_from(value.as_millis()).unwrap_or(u32::MAX);
        let timing = &self.timing;
        let warning = timing.token_warning_percent;
        let values = [
            ("token", ms(timing.token)),
            ("token_warning", warning),
            ("token_retransmit", ms(timing.token_retransmit)),
            ("hold", ms(timing.hold)),
            ("join", ms(timing.join)),
            ("send_join", ms(timing.send_join)),
            ("consensus", ms(timing.consensus)),
            ("merge", ms(timing.merge)),
        ];
        for (name, value) in values {
            map.set(&format!("runtime.config.totem.{name}"), value);
        }
        let constants = [
            ("token_retransmits_before_loss_const", 4),
            ("downcheck", 1000),
            ("fail_recv_const", 2500),
            ("seqno_unchanged_const", 30),
            ("heartbeat_failures_allowed", 0),
            ("max_network_delay", 50),
            ("window_size", 50),
            ("max_messages", 17),
            ("miss_count_const", 5),
        ];
        for (name, default) in constants {
            let value = map.u32(&format!("totem.{name}")).unwrap_or(default);
            map.set(&format!("runtime.config.totem.{name}"), value);
        }
        map.set("runtime.config.totem.block_unlisted_ips", u32::from(self.block_unlisted));
        let cancel = map.text("totem.cancel_token_hold_on_retransmit") == Some("yes");
        map.set("runtime.config.totem.cancel_token_hold_on_retransmit", u32::from(cancel));
    }
}

/// `from_systemd` is the value of `$STATE_DIRECTORY`.
fn state_dir(map: &Map, from_systemd: Option<std::ffi::OsString>) -> PathBuf {
    let configured = map.text("system.state_dir").map(PathBuf::from);
    let inherited = from_systemd.filter(|path| !path.is_empty()).map(PathBuf::from);
    configured.or(inherited).unwrap_or_else(|| DEFAULT_STATE_DIR.into())
}

fn zone(map: &Map, position: usize, link: u8) -> Option<String> {
    let (_, zone) = map.text(&format!("nodelist.node.{position}.ring{link}_addr"))?.split_once('%')?;
    Some(zone.to_owned())
}

/// The host in a `ringX_addr`. The zone of another node's link-local address names an interface of that node.
#[must_use]
pub fn without_zone(host: &str) -> &str {
    host.split_once('%').map_or(host, |(address, _)| address)
}

fn read_timing(map: &Map, nodes: usize) -> Result<Timing, SettingsError> {
    let number = |name: &str| map.u32(&format!("totem.{name}"));
    // As upstream, 0 selects the default where it is not a possible value.
    let value = |name: &str| number(name).filter(|value| *value > 0);
    let settings = TimingSettings {
        token_ms: value("token"),
        token_coefficient_ms: number("token_coefficient"),
        token_warning_percent: number("token_warning"),
        token_retransmit_ms: value("token_retransmit"),
        token_retransmits_before_loss_const: value("token_retransmits_before_loss_const"),
        hold_ms: value("hold"),
        join_ms: value("join"),
        send_join_ms: number("send_join"),
        consensus_ms: value("consensus"),
        merge_ms: value("merge"),
    };
    Timing::derive(&settings, nodes).map_err(|error| SettingsError(error.to_string()))
}

fn read_nodes(map: &Map, transport: &str) -> Result<Vec<Node>, SettingsError> {
    let version = map.text("totem.ip_version").unwrap_or(if transport == "udp" { "ipv4" } else { "ipv6-4" });
    let addresses = map.with_prefix("nodelist.node.").filter(|(key, _)| key.ends_with("_addr"));
    let hosts: Vec<_> = addresses.filter_map(|(key, _)| map.text(key)).map(without_zone).collect();
    let found = sys::names::addresses(hosts)
        .map_err(|error| SettingsError(format!("Can't resolve names: {error}")))?;
    let mut nodes: Vec<Node> = Vec::new();
    let mut ids = BTreeSet::new();
    for position in 0..totem::wire::NODES_MAX {
        let key = |name: &str| format!("nodelist.node.{position}.{name}");
        if map.with_prefix(&format!("nodelist.node.{position}.")).next().is_none() {
            break;
        }
        let mut links = BTreeMap::new();
        for (link, key) in self::knet::address_keys(position) {
            let Some(host) = map.text(&key) else { continue };
            if link > 0 && transport != "knet" {
                return fail(format!(
                    "Transport {transport} supports only one link, but ring{link}_addr is set for a node"
                ));
            }
            links.insert(link, choose(&found, without_zone(host), version)?);
        }
        let Some(address) = links.values().next().copied() else {
            return fail(format!("Node {position} of the nodelist has no ring0_addr"));
        };
        let id = match map.u32(&key("nodeid")) {
            Some(0) => return fail("A node has nodeid 0, which is reserved"),
            Some(id) => NodeId(id),
            None if transport == "knet" => {
                return fail(format!(
                    "Knet requires an explicit nodeid to be specified for address '{address}'."
                ));
            }
            None => id_of(address, map)?,
        };
        if !ids.insert(id) {
            return fail(format!("Nodeid {id} appears twice in corosync.conf"));
        }
        let name = map.text(&key("name")).map(str::to_owned);
        let node = Node { id, address, links, name };
        check_families(nodes.first(), &node)?;
        nodes.push(node);
    }
    if nodes.is_empty() {
        return fail("No nodelist with ring0_addr is defined");
    }
    Ok(nodes)
}

/// All addresses of a link must be of one address family.
fn check_families(first: Option<&Node>, node: &Node) -> Result<(), SettingsError> {
    for (link, address) in &node.links {
        let other = first.and_then(|first| first.links.get(link));
        if let Some(other) = other.filter(|other| other.is_ipv6() != address.is_ipv6()) {
            return fail(format!(
                "Nodes for link {link} have different IP families (compared {other} with {address})"
            ));
        }
    }
    Ok(())
}

/// A node id generated from an IPv4 address.
fn id_of(address: IpAddr, map: &Map) -> Result<NodeId, SettingsError> {
    let IpAddr::V4(address) = address else {
        return fail("An IPV6 network requires that a node ID be specified.");
    };
    let id = u32::from(address);
    Ok(NodeId(if map.text("totem.clear_node_high_bit") == Some("yes") { id & 0x7fff_ffff } else { id }))
}

/// Selects the address of a host that `ip_version` allows or prefers.
fn choose(found: &sys::names::Addresses, host: &str, version: &str) -> Result<IpAddr, SettingsError> {
    let found = found.get(host).map_or(&[][..], Vec::as_slice);
    if found.is_empty() {
        return fail(format!("Can't resolve \"{host}\": name not found (check with getent ahosts {host})"));
    }
    let first = |v6: bool| found.iter().copied().find(|address| address.is_ipv6() == v6);
    let chosen = match version {
        "ipv4" => first(false),
        "ipv6" => first(true),
        "ipv4-6" => first(false).or_else(|| first(true)),
        _ => first(true).or_else(|| first(false)),
    };
    chosen.map_or_else(|| fail(format!("\"{host}\" has no address of family {version}")), Ok)
}

fn read_port(map: &Map) -> u16 {
    let port = map.number("totem.interface.0.mcastport").and_then(|port| u16::try_from(port).ok());
    port.filter(|port| *port > 0).unwrap_or(DEFAULT_PORT)
}

fn read_nice(map: &Map) -> Result<Option<i32>, SettingsError> {
    match map.text("system.priority") {
        None => Ok(None),
        Some("max") => Ok(Some(-20)),
        Some("min") => Ok(Some(19)),
        Some(text) => match text.parse::<i32>() {
            Ok(nice) if (-20..=19).contains(&nice) => Ok(Some(nice)),
            _ => fail(format!(
                "Value of key \"system.priority\" should be max, min or -20..19, but \"{text}\" was given"
            )),
        },
    }
}

fn read_transport(map: &Map, kind: &str, own: IpAddr) -> Result<Transport, SettingsError> {
    if kind == "udpu" {
        return Ok(Transport::Udpu);
    }
    let ttl = map.number("totem.interface.0.ttl").and_then(|ttl| u8::try_from(ttl).ok()).unwrap_or(1);
    if map.text("totem.interface.0.broadcast") == Some("yes") {
        return Ok(Transport::Udp { group: IpAddr::V4(Ipv4Addr::BROADCAST), broadcast: true, ttl });
    }
    let group = match (map.text("totem.interface.0.mcastaddr"), map.text("totem.cluster_name")) {
        (Some(text), _) => match text.parse::<IpAddr>() {
            Ok(group) if group.is_multicast() && group.is_ipv4() == own.is_ipv4() => group,
            _ => {
                return fail(format!(
                    "\"{text}\" is not a multicast address of the same family as the nodes"
                ));
            }
        },
        (None, Some(name)) => group_of(name, own.is_ipv6()),
        (None, None) => return fail("No multicast address specified: set cluster_name or mcastaddr"),
    };
    Ok(Transport::Udp { group, broadcast: false, ttl })
}

/// The multicast group derived from a cluster name.
fn group_of(name: &str, ipv6: bool) -> IpAddr {
    let id = name.bytes().fold(0u16, |id, byte| (id << 1).wrapping_add(u16::from(byte)));
    if ipv6 {
        return IpAddr::V6(Ipv6Addr::new(0xff15, 0, 0, 0, 0, 0, 0, id));
    }
    let [high, _] = id.to_be_bytes();
    let low = u8::try_from(id % 255).unwrap_or(0);
    IpAddr::V4(Ipv4Addr::new(239, 192, high, low))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn map(extra: &[(&str, &str)]) -> Map {
        let mut map = Map::default();
        map.set("totem.version", 2u32);
        map.set("totem.transport", "udpu");
        for (position, id) in [(0, 1u32), (1, 2)] {
            map.set(&format!("nodelist.node.{position}.ring0_addr"), format!("10.0.0.{id}").as_str());
            map.set(&format!("nodelist.node.{position}.nodeid"), id);
            map.set(&format!("nodelist.node.{position}.name"), format!("n{id}.example.com").as_str());
        }
        for (key, value) in extra {
            map.set(key, *value);
        }
        map
    }

    fn local(last: u8) -> Vec<IpAddr> {
        vec![IpAddr::V4(Ipv4Addr::new(10, 0, 0, last))]
    }

    #[test]
    fn the_local_node_is_found_by_its_address() {
        let settings = Settings::from_map(&map(&[]), &local(2), "elsewhere").expect("valid");
        assert_eq!((settings.nodeid, settings.position), (NodeId(2), 1));
        assert!(Settings::from_map(&map(&[]), &local(9), "n1").is_err());
    }

    fn knet(extra: &[(&str, &str)]) -> Result<Settings, SettingsError> {
        let mut all = vec![("totem.transport", "knet")];
        all.extend(extra);
        Settings::from_map(&map(&all), &local(1), "")
    }

    #[test]
    fn knet_starts_before_its_address_is_configured() {
        let own = |host: &str| {
            Settings::from_map(&map(&[("totem.transport", "knet")]), &[], host).map(|s| s.nodeid)
        };
        assert_eq!((own("n2.example.com"), own("n2")), (Ok(NodeId(2)), Ok(NodeId(2))));
        assert!(own("elsewhere").is_err());
    }

    #[test]
    fn a_loopback_address_is_refused_unless_the_other_nodes_are_local_too() {
        let own = ("nodelist.node.0.ring0_addr", "127.0.1.1");
        for transport in ["knet", "udpu"] {
            let with = |other: &str| {
                let keys = [own, ("nodelist.node.1.ring0_addr", other), ("totem.transport", transport)];
                Settings::from_map(&map(&keys), &local(1), "n1")
            };
            let text = with("10.0.0.2").expect_err("the peer cannot reach it").0;
            assert!(text.contains("127.0.1.1") && text.contains("loopback"), "{text}");
            assert_eq!(with("127.0.1.2").expect("valid").nodeid, NodeId(1));
        }
    }

    #[test]
    fn only_the_local_zone_of_link_local_addresses_counts() {
        let keys =
            [("nodelist.node.0.ring0_addr", "fe80::1%eth7"), ("nodelist.node.1.ring0_addr", "fe80::2%other")];
        let own: IpAddr = "fe80::1".parse().expect("an address");
        let settings = Settings::from_map(&map(&keys), &[own], "").expect("valid");
        assert_eq!((settings.address, settings.zones), (own, [(0, "eth7".to_owned())].into()));
    }

    #[test]
    fn the_state_directory_comes_from_the_file_or_from_systemd() {
        let (none, own) = (map(&[]), map(&[("system.state_dir", "/a")]));
        assert_eq!(state_dir(&own, Some("/b".into())), PathBuf::from("/a"));
        assert_eq!(state_dir(&none, Some("/b".into())), PathBuf::from("/b"));
        assert_eq!(state_dir(&none, None), PathBuf::from("/var/lib/corosync"));
    }

    #[test]
    fn the_default_ping_timeout_is_upstreams() {
        let Transport::Knet(knet) = knet(&[]).expect("valid").transport else { panic!("knet") };
        assert_eq!(knet.links[&0].config.ping_timeout.as_millis(), 1500);
    }

    #[test]
    fn knet_has_links_with_ports_and_times() {
        let settings =
            knet(&[("nodelist.node.0.ring1_addr", "10.1.0.1"), ("nodelist.node.1.ring1_addr", "10.1.0.2")])
                .expect("valid");
        let Transport::Knet(knet) = &settings.transport else { panic!("knet") };
        let ends: Vec<String> = knet.links.values().map(|link| link.local.to_string()).collect();
        assert_eq!(ends, ["10.0.0.1:5405", "10.1.0.1:5406"]);
        assert_eq!(settings.net_mtu, 65_536);
        let core = knet.core_config(NodeId(1), &settings.nodes, true);
        assert_eq!(core.hosts.len(), 1);
        assert_eq!(core.hosts[&2][&1].to_string(), "10.1.0.2:5406");
    }

    #[test]
    fn unsupported_knet_settings_are_refused_with_a_remedy() {
        let refused = |extra: &[(&str, &str)]| knet(extra).expect_err("refused").0;
        assert!(refused(&[("totem.interface.0.knet_transport", "sctp")]).contains("knet_transport: udp"));
        assert!(refused(&[("totem.knet_compression_model", "lzma")]).contains("zstd"));
        assert!(refused(&[("totem.crypto_cipher", "aes256")]).contains("requires crypto_hash"));
        let missing = [("totem.secauth", "on"), ("totem.keyfile", "/nonexistent/key")];
        assert!(refused(&missing).contains("corosync-keygen"));
    }

    #[test]
    fn knet_needs_node_ids_of_sixteen_bits() {
        let mut map = map(&[("totem.transport", "knet")]);
        map.set("nodelist.node.1.nodeid", 65_535u32);
        assert!(Settings::from_map(&map, &local(1), "").is_err());
    }

    #[test]
    fn the_multicast_address_comes_from_the_cluster_name() {
        let settings = Settings::from_map(
            &map(&[("totem.transport", "udp"), ("totem.cluster_name", "a")]),
            &local(1),
            "",
        )
        .expect("valid");
        let group = IpAddr::V4(Ipv4Addr::new(239, 192, 0, 97));
        assert_eq!(settings.transport, Transport::Udp { group, broadcast: false, ttl: 1 });
    }

    #[test]
    fn duplicate_node_ids_are_refused() {
        let mut map = map(&[]);
        map.set("nodelist.node.1.nodeid", 1u32);
        assert!(Settings::from_map(&map, &local(1), "").is_err());
    }

    #[test]
    fn zero_selects_the_default_timeout() {
        let mut zeros = map(&[]);
        for name in ["token", "token_retransmit", "hold", "join", "consensus", "merge"] {
            zeros.set(&format!("totem.{name}"), 0u32);
        }
        assert_eq!(read_timing(&zeros, 2).expect("valid").token, core::time::Duration::from_secs(3));
    }
}
