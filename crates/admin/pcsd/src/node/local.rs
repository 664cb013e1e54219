//! Facts about this node: its cluster, its services and their versions.

use std::path::Path;

use corosync_conf::{File, Node, ReadError, Section};
use serde_json::{Map, Value, json};
use sys::rtnl::Rtnl;

use crate::node::services;

pub const COROSYNC_CONF: &str = corosync_conf::PATH;
pub const CIB: &str = "/var/lib/pacemaker/cib/cib.xml";

/// This node's cluster, as far as corosync.conf can be parsed.
pub struct Cluster(Section);

impl Cluster {
    /// `None` if this node is in no cluster.
    ///
    /// # Errors
    /// When corosync.conf exists but cannot be read.
    pub fn find() -> Result<Option<Cluster>, ReadError> {
        Ok(File::find(COROSYNC_CONF)?.map(|file| Cluster(file.parse_lossy())))
    }

    /// As [`Cluster::find`], for a change that must reach all members.
    ///
    /// # Errors
    /// Also when corosync.conf is invalid.
    pub fn find_valid() -> Result<Option<Cluster>, ReadError> {
        File::find(COROSYNC_CONF)?.map(|file| file.parse_cluster().map(Cluster)).transpose()
    }

    pub fn name(&self) -> &str {
        self.0.cluster_name().unwrap_or_default()
    }

    pub fn uuid(&self) -> Option<&str> {
        self.0.value_in("totem", "cluster_uuid")
    }

    pub fn members(&self) -> Vec<String> {
        self.0.node_labels()
    }

    /// The members other than this node. If this node has neither its name nor a numeric address, it is included.
    pub fn peers(&self) -> Vec<String> {
        let host_name = snapshot::live::host_name();
        let own = Rtnl::open().and_then(|mut kernel| kernel.addresses()).unwrap_or_default();
        let is_own = |address: &str| own.iter().any(|it| address.parse() == Ok(it.ip));
        let is_here = |node: &Node<'_>| {
            node.name().is_some_and(|name| snapshot::live::is_same_host(name, &host_name))
                || node.address(0).is_some_and(is_own)
        };
        self.0.nodes().filter(|node| !is_here(node)).filter_map(Node::label).map(str::to_string).collect()
    }
}

/// The name of this node's cluster, if it is in one.
///
/// # Errors
/// As [`Cluster::find`].
pub fn cluster_name() -> Result<Option<String>, ReadError> {
    Ok(Cluster::find()?.map(|cluster| cluster.name().to_string()))
}

/// Software versions, each as a list of numbers.
pub fn software() -> Value {
    let numbers = |text: &str| text.split('.').filter_map(|part| part.parse().ok()).collect::<Vec<u32>>();
    let name = |service: &str| if service == "pcsd" { "pcs" } else { service }.to_string();
    let all = VERSIONS.iter().map(|(service, version)| (name(service), numbers(version).into()));
    all.chain([("rhel".to_string(), json!([]))]).collect::<Map<_, _>>().into()
}

/// The cluster services that host checks report.
const SERVICES: [&str; 7] = ["pacemaker", "pacemaker_remote", "corosync", "pcsd", "sbd", "qdevice", "booth"];

const VERSIONS: [(&str, &str); 3] =
    [("pacemaker", "2.1.5"), ("corosync", "3.1.7"), ("pcsd", pacemaker_client::versions::PCS)];

/// The same facts as [`check_host`], in the form of the newer API.
pub async fn daemons() -> Value {
    let host = check_host().await;
    let services = SERVICES.iter().map(|name| {
        let found = &host["services"][*name];
        let name = if *name == "qdevice" { "corosync-qdevice" } else { name };
        json!({"service": name, "installed": found["installed"], "enabled": found["enabled"], "running": found["running"]})
    });
    let versions = VERSIONS.iter().map(|(name, version)| {
        let mut numbers = version.split('.').map(|number| number.parse::<u32>().ok());
        let mut next = || numbers.next().flatten();
        ((*name).to_string(), json!({"major": next(), "minor": next(), "revision": next()}))
    });
    json!({
        "cluster_configuration_exists": host["cluster_configuration_exists"],
        "services": services.collect::<Vec<_>>(),
        "versions": versions.collect::<Map<_, _>>(),
    })
}

pub async fn check_host() -> Value {
    let units = SERVICES.map(|name| if name == "qdevice" { "corosync-qdevice" } else { name });
    let mut all = Map::new();
    for (name, mut state) in SERVICES.into_iter().zip(services::states(&units).await) {
        state["version"] =
            VERSIONS.iter().find(|(known, _)| *known == name).map(|(_, version)| *version).into();
        all.insert(name.to_string(), state);
    }
    let exists = !corosync_conf::is_absent(COROSYNC_CONF) || Path::new(CIB).exists();
    json!({"services": all, "cluster_configuration_exists": exists})
}

/// Converts the CIB's `cib-last-written`, which is a local time, to Unix time.
pub fn last_written_s(text: &str) -> Option<i64> {
    let time = jiff::fmt::strtime::parse("%a %b %e %H:%M:%S %Y", text).ok()?.to_datetime().ok()?;
    Some(time.to_zoned_datetime(jiff::tz::TimeZone::system()).ok()?.timestamp().as_second())
}
