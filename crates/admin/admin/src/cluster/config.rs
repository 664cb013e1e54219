//! Corosync's settings: a typed view, and changes to the options, the UUID and the key.

use std::collections::BTreeMap;

use cib_model::Pairs;
use corosync_conf::Section;
use serde::{Serialize, Serializer};

use super::conf::{self, Apply, Nameless};
use super::options::{self, Purpose, Transport};
use super::plan::{self, IpVersion};
use super::{KEY_BYTES, OptionReport};
use crate::export::Object;
use crate::files::random_bytes;
use crate::remote::{self, File, Remedy, Skip};
use crate::report::plural;
use crate::{Env, Error, Report, Reports, host, quorum, reports};

pub type Options = BTreeMap<String, String>;

/// Names in corosync.conf, and the names of the same options in requests.
const TRANSPORT: &[(&str, &str)] = &[
    ("ip_version", "ip_version"),
    ("knet_pmtud_interval", "knet_pmtud_interval"),
    ("link_mode", "link_mode"),
    ("netmtu", "netmtu"),
];
const COMPRESSION: &[(&str, &str)] = &[
    ("knet_compression_level", "level"),
    ("knet_compression_model", "model"),
    ("knet_compression_threshold", "threshold"),
];
const CRYPTO: &[(&str, &str)] =
    &[("crypto_cipher", "cipher"), ("crypto_hash", "hash"), ("crypto_model", "model")];
const LINK: &[(&str, &str)] = &[
    ("bindnetaddr", "bindnetaddr"),
    ("broadcast", "broadcast"),
    ("knet_link_priority", "link_priority"),
    ("knet_ping_interval", "ping_interval"),
    ("knet_ping_precision", "ping_precision"),
    ("knet_ping_timeout", "ping_timeout"),
    ("knet_pong_count", "pong_count"),
    ("knet_transport", "transport"),
    ("linknumber", "linknumber"),
    ("mcastaddr", "mcastaddr"),
    ("mcastport", "mcastport"),
    ("ttl", "ttl"),
];
/// Attributes of `totem` that have fields of their own or are derived from others.
const NOT_TOTEM_OPTIONS: &[&str] = &["cluster_name", "cluster_uuid", "transport", "version", "secauth"];
/// Transport options that a running Corosync cannot change.
const NOT_RELOADABLE: &[&str] = &["ip_version", "netmtu"];

reports! {
    enum ConfigReport {
        UuidAlreadySet = ClusterUuidAlreadySet("Cluster UUID has already been set"),
        WrongKeyLength { length: usize } = CorosyncAuthkeyWrongLength(
            "The corosync authkey has {length} byte{}, but must have {KEY_BYTES}", plural(*length)
        ),
    }
}

/// corosync.conf in the terms of [`Plan`](super::Plan). It serialises as upstream's `CorosyncConfDto`.
#[derive(Debug, Serialize)]
pub struct Config {
    pub cluster_name: String,
    pub cluster_uuid: Option<String>,
    #[serde(serialize_with = "upper_case")]
    pub transport: String,
    pub totem_options: Options,
    pub transport_options: Options,
    pub compression_options: Options,
    pub crypto_options: Options,
    pub nodes: Vec<NodeConfig>,
    /// By link number.
    #[serde(serialize_with = "in_file_order")]
    pub links_options: BTreeMap<String, Options>,
    pub quorum_options: Options,
    pub quorum_device: Option<DeviceConfig>,
}

#[derive(Debug, Serialize)]
pub struct NodeConfig {
    pub name: String,
    pub nodeid: String,
    pub addrs: Vec<Address>,
}

#[derive(Debug, Serialize)]
pub struct Address {
    pub addr: String,
    pub link: String,
    /// `IPv4`, `IPv6` or `FQDN`.
    #[serde(rename = "type")]
    pub kind: String,
}

/// The options are in file order.
#[derive(Debug, Serialize)]
pub struct DeviceConfig {
    pub model: String,
    pub model_options: Object<String, String>,
    pub generic_options: Object<String, String>,
    pub heuristics_options: Object<String, String>,
}

fn upper_case<S: Serializer>(text: &str, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&text.to_uppercase())
}

/// The Ansible role ha_cluster compares the options of a link as lists, in the order of their names in the file.
fn in_file_order<S: Serializer>(links: &BTreeMap<String, Options>, serializer: S) -> Result<S::Ok, S::Error> {
    serializer.collect_map(links.iter().map(|(number, link)| {
        let ordered = LINK.iter().filter_map(|(_, name)| Some((*name, link.get(*name)?)));
        (number, Object(ordered.collect()))
    }))
}

fn renamed(section: Option<&Section>, names: &[(&str, &str)]) -> Options {
    names
        .iter()
        .filter_map(|(stored, name)| Some((name.to_string(), section?.value(stored)?.to_string())))
        .collect()
}

fn attributes<T: FromIterator<(String, String)>>(
    section: Option<&Section>,
    is_wanted: impl Fn(&str) -> bool,
) -> T {
    let all = section.into_iter().flat_map(Section::attributes);
    all.filter(|(name, _)| is_wanted(name)).map(|(name, value)| (name.into(), value.into())).collect()
}

/// The options of an `interface` section, as requests name them.
pub(super) fn link_options(section: &Section) -> Options {
    let mut options = renamed(Some(section), LINK);
    if options.remove("broadcast").is_some_and(|value| value == "yes") {
        options.insert("broadcast".into(), "1".into());
    }
    options
}

impl Config {
    /// `conf` is from [`conf::read`], which has merged repeated sections.
    pub fn new(conf: &Section) -> Config {
        let (totem, quorum) = (conf.all("totem").next(), conf.all("quorum").next());
        let address = |(link, addr): (usize, &str)| {
            let kind = IpVersion::of(addr).map_or("FQDN".into(), |version| version.to_string());
            Address { addr: addr.into(), link: link.to_string(), kind }
        };
        let nodes = conf.nodes().map(|node| NodeConfig {
            name: node.label().unwrap_or_default().into(),
            nodeid: node.id().unwrap_or_default().into(),
            addrs: node.addresses().map(address).collect(),
        });
        let links = totem.into_iter().flat_map(|totem| totem.all("interface")).map(|link| {
            let mut options = link_options(link);
            options.remove("linknumber");
            // The other transports have one link, whose number cannot be given.
            if conf.transport() == "knet" {
                options.insert("linknumber".into(), link.link_number().into());
            }
            (link.link_number().to_string(), options)
        });
        let is_totem_option = |name: &str| {
            ![TRANSPORT, COMPRESSION, CRYPTO].concat().iter().any(|(stored, _)| *stored == name)
                && !NOT_TOTEM_OPTIONS.contains(&name)
        };
        let device = quorum.and_then(|quorum| quorum.all("device").next()).map(|device| {
            let model = device.value("model").unwrap_or_default();
            DeviceConfig {
                model: model.into(),
                model_options: Object(attributes(device.all(model).next(), |_| true)),
                generic_options: Object(attributes(Some(device), |name| name != "model")),
                heuristics_options: Object(attributes(device.all("heuristics").next(), |_| true)),
            }
        });
        Config {
            cluster_name: conf.cluster_name().unwrap_or_default().into(),
            cluster_uuid: conf.value_in("totem", "cluster_uuid").map(str::to_string),
            transport: conf.transport().into(),
            totem_options: attributes(totem, is_totem_option),
            transport_options: renamed(totem, TRANSPORT),
            compression_options: renamed(totem, COMPRESSION),
            crypto_options: renamed(totem, CRYPTO),
            nodes: nodes.collect(),
            links_options: links.collect(),
            quorum_options: attributes(quorum, |name| quorum::OPTIONS.contains(&name)),
            quorum_device: device,
        }
    }
}

/// An empty value removes an option.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ConfigUpdate {
    pub transport: Pairs,
    pub compression: Pairs,
    pub crypto: Pairs,
    pub totem: Pairs,
}

/// # Errors
/// When an option is invalid or the change cannot be distributed.
pub fn update_config(env: &mut Env<'_>, update: &ConfigUpdate) -> Result<(), Error> {
    conf::change(env, |env, conf| {
        let totem = conf.ensure("totem");
        let mut issues = Reports::default();
        options::totem(&update.totem, Purpose::Change, &mut issues);
        let transport =
            Transport { own: &update.transport, compression: &update.compression, crypto: &update.crypto };
        let current = |name: &str| totem.value(&format!("crypto_{name}"));
        match totem.value("transport").unwrap_or("knet") {
            "knet" => options::knet(transport, current, Purpose::Change, &mut issues),
            "udp" | "udpu" => options::udp(transport, Purpose::Change, &mut issues),
            other => issues
                .push(Report::new(OptionReport::UnsupportedTransport { actual_transport: other.into() })),
        }
        env.settle(issues)?;
        let changes = |name: &&str| {
            update.transport.value(name).is_some_and(|value| value != totem.value(name).unwrap_or_default())
        };
        let apply = if NOT_RELOADABLE.iter().any(changes) { Apply::WhileStopped } else { Apply::Live };
        plan::set_totem_options(totem, &update.totem, transport);
        Ok(apply)
    })
}

pub(super) fn new_uuid() -> Result<String, Error> {
    Ok(random_bytes(16)?.iter().map(|byte| format!("{byte:02x}")).collect())
}

/// # Errors
/// When the cluster has a UUID (forceable) or the change cannot be distributed.
pub fn generate_uuid(env: &mut Env<'_>) -> Result<(), Error> {
    conf::change(env, |env, conf| {
        if conf.value_in("totem", "cluster_uuid").is_some() {
            env.settle(Reports(vec![Report::forceable(ConfigReport::UuidAlreadySet)]))?;
        }
        conf.ensure("totem").set("cluster_uuid", &new_uuid()?);
        Ok(Apply::Live)
    })
}

/// Gives all nodes a new Corosync key: `key`, or a random one.
///
/// # Errors
/// When the key has the wrong length (forceable), or a node cannot be given it.
pub fn set_authkey(env: &mut Env<'_>, key: Option<Vec<u8>>) -> Result<(), Error> {
    let key = key.map_or_else(|| random_bytes(KEY_BYTES), Ok)?;
    if key.len() != KEY_BYTES {
        env.settle(Reports(vec![Report::forceable(ConfigReport::WrongKeyLength { length: key.len() })]))?;
    }
    let all = conf::hosts(env, &conf::read(env.paths)?, Nameless::Refused)?;
    // A node with the old key drops out of the cluster, and an unknown host cannot be shown to be offline.
    let unknown = all.iter().filter(|host| host.token.is_empty());
    env.settle(Reports(unknown.map(|host| host::not_authenticated(&host.name)).collect()))?;
    let online = remote::online(env, &all, Skip::Absent)?;
    remote::send_files(env, &online, &[(File::CorosyncAuthkey, key)], Remedy::Repeat)?;
    conf::reload_on(env, &online)
}
