//! The kinds of fencing, and what keeps each of them from working in a cluster.

use admin::platform::Platform;
use cib_model::resource::Resource;
use scheduler::{ClusterState, Settings};
use snapshot::hazards::DISK_AGENT;
use status::protection::{Ports, Verdict, with_ports};

use super::survey::{Disk, DiskContent, Survey};
use super::{Facts, Request};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Method {
    /// The fence devices that the cluster has already.
    Devices,
    Bmc,
    /// The hypervisor or cloud of the virtual machines.
    Platform,
    Disk,
    Watchdog,
}

impl Method {
    pub fn name(self) -> &'static str {
        match self {
            Method::Devices => "the configured fence devices",
            Method::Bmc => "power fencing through the BMC (IPMI)",
            Method::Platform => "power fencing through the hypervisor or cloud",
            Method::Disk => "SBD with a shared disk",
            Method::Watchdog => "watchdog fencing (diskless SBD)",
        }
    }
}

/// Why a method cannot be set up as things are.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum Obstacle {
    #[error("there are none")]
    NoDevices,
    #[error("{0}")]
    Incomplete(Verdict),
    #[error("no BMC was found on {}", .0.join(", "))]
    NoBmc(Vec<String>),
    #[error("the nodes are not virtual machines of one known platform")]
    NoPlatform,
    #[error("it needs addresses and credentials that only you have")]
    NeedsCredentials,
    #[error("there is no watchdog on {}; load its driver, or else softdog", .0.join(", "))]
    NoWatchdog(Vec<String>),
    #[error("{package} is not installed on {}", .nodes.join(", "))]
    NotInstalled { package: &'static str, nodes: Vec<String> },
    #[error("remote nodes need SBD of their own, which must be set up by hand")]
    RemoteNodes,
    #[error("two nodes need a third vote: name any other host with --witness HOST")]
    NeedsWitness,
    #[error("{0} is a node of this cluster, and a witness must be another host")]
    WitnessIsNode(String),
    #[error(
        "a witness would make {0} nodes less available, because they would need its vote whenever one of them is down; \
         use --watchdog or --disk without it"
    )]
    OddNodes(usize),
    #[error("the SBD settings already name {}", prepared(.0))]
    PreparedDisks(Vec<String>),
    #[error("the cluster already has a quorum device, on {0}")]
    OtherWitness(String),
    #[error("name a disk that all nodes see with --disk PATH{}", candidates(.0))]
    NeedsDisk(Vec<Disk>),
    #[error("{path} is not a readable block device on {}", .nodes.join(", "))]
    DiskMissing { path: String, nodes: Vec<String> },
    #[error("{path} is mounted or otherwise in use on {}", .nodes.join(", "))]
    DiskInUse { path: String, nodes: Vec<String> },
    #[error("{0} holds data; if it is not needed, erase the first MiB of the disk")]
    DiskHasData(String),
    #[error("{0} is not the same disk on all nodes")]
    DiskDiffers(String),
    #[error("SBD is already enabled in another way; first run: pcs stonith sbd disable")]
    OtherSbd,
}

fn prepared(disks: &[String]) -> String {
    match disks {
        [disk] => format!("{disk}; use it with --disk, or remove it from SBD_DEVICE"),
        _ => format!("{}; first enable SBD with these disks, using pcs or crm", disks.join(" and ")),
    }
}

fn candidates(disks: &[Disk]) -> String {
    let all: Vec<String> =
        disks.iter().map(|disk| format!("{} ({} MiB)", disk.path, disk.size_mib)).collect();
    if all.is_empty() { "; none was found".into() } else { format!("; found {}", all.join(", ")) }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Choice {
    pub method: Method,
    /// `None` if it can be set up now.
    pub obstacle: Option<Obstacle>,
}

impl Choice {
    /// Whether the nodes have what it takes, although the user may have to supply more.
    pub fn is_possible(&self) -> bool {
        match &self.obstacle {
            None
            | Some(Obstacle::NeedsCredentials | Obstacle::NeedsWitness | Obstacle::NotInstalled { .. }) => {
                true
            }
            Some(Obstacle::PreparedDisks(_)) => self.method == Method::Disk,
            Some(Obstacle::NeedsDisk(found)) => !found.is_empty(),
            Some(_) => false,
        }
    }
}

impl Facts {
    /// The nodes for which this is true; `None` if there are none.
    fn nodes_where(&self, test: impl Fn(&Survey) -> bool) -> Option<Vec<String>> {
        let found = self.nodes.iter().filter(|(_, survey)| test(survey)).map(|(name, _)| name.clone());
        Some(found.collect::<Vec<_>>()).filter(|nodes| !nodes.is_empty())
    }

    fn surveys(&self) -> impl Iterator<Item = &Survey> {
        self.nodes.iter().map(|(_, survey)| survey)
    }

    /// The platform that all nodes share.
    pub(super) fn platform(&self) -> Option<Platform> {
        let first = self.surveys().next()?.platform;
        self.surveys().all(|survey| survey.platform == first).then_some(first)
    }

    pub(super) fn choices(&self, request: &Request) -> Vec<Choice> {
        let no_bmc = self.nodes_where(|survey| !survey.has_bmc).map(Obstacle::NoBmc);
        let no_agent =
            self.platform().and_then(Platform::fence_agent).is_none().then_some(Obstacle::NoPlatform);
        let sbd = |has_disk| {
            (self.sbd_obstacle(has_disk))
                .or_else(|| self.prepared_obstacle(request.disk.as_ref().filter(|_| has_disk)))
                .or_else(|| self.witness_obstacle(request))
        };
        [
            (Method::Devices, self.devices_obstacle()),
            (Method::Bmc, no_bmc.or(Some(Obstacle::NeedsCredentials))),
            (Method::Platform, no_agent.or(Some(Obstacle::NeedsCredentials))),
            (
                Method::Watchdog,
                sbd(false).or_else(|| self.lacks_vote(request).then_some(Obstacle::NeedsWitness)),
            ),
            (Method::Disk, sbd(true).or_else(|| self.disk_obstacle(request))),
        ]
        .map(|(method, obstacle)| Choice { method, obstacle })
        .into()
    }

    fn devices_obstacle(&self) -> Option<Obstacle> {
        if !Resource::all(&self.cib).any(Resource::is_fence_device) {
            return Some(Obstacle::NoDevices);
        }
        gap_once_enabled(&self.cib, &self.ports).map(Obstacle::Incomplete)
    }

    fn lacks_vote(&self, request: &Request) -> bool {
        self.nodes.len() < 3 && request.witness.is_none() && self.conf.quorum_device().is_none()
    }

    fn sbd_obstacle(&self, has_disk: bool) -> Option<Obstacle> {
        let missing = |package, test: fn(&Survey) -> bool| {
            self.nodes_where(test).map(|nodes| Obstacle::NotInstalled { package, nodes })
        };
        let enabled = || self.surveys().filter_map(Survey::sbd);
        let is_other = enabled().any(|state| state.disks.is_empty() == has_disk)
            || (enabled().next().is_some() && enabled().count() < self.nodes.len());
        let has_remotes = Resource::all(&self.cib).any(|resource| resource.agent().is_remote_connection());
        (self.nodes_where(|survey| survey.watchdog.is_none()).map(Obstacle::NoWatchdog))
            .or(has_remotes.then_some(Obstacle::RemoteNodes))
            .or(is_other.then_some(Obstacle::OtherSbd))
            .or_else(|| missing("sbd", |survey| !survey.has_sbd))
            .or_else(|| missing(DISK_AGENT, |survey| !survey.has_disk_agent).filter(|_| has_disk))
    }

    /// Disks in the settings of an SBD that is not enabled yet, which a setup with this disk or none would drop.
    fn prepared_obstacle(&self, disk: Option<&String>) -> Option<Obstacle> {
        let mut lists = self.surveys().filter_map(Survey::prepared_sbd).map(|state| state.disks);
        let dropped = lists.find(|disks| disks.iter().any(|prepared| Some(prepared) != disk))?;
        Some(Obstacle::PreparedDisks(dropped))
    }

    fn witness_obstacle(&self, request: &Request) -> Option<Obstacle> {
        let name = request.witness.as_ref()?;
        let is_named = |known: &str| known.eq_ignore_ascii_case(name);
        let has_address =
            self.conf.nodes().any(|node| node.addresses().any(|(_, address)| is_named(address)));
        if has_address || self.conf.node_names().any(is_named) {
            return Some(Obstacle::WitnessIsNode(name.clone()));
        }
        if let Some(device) = self.conf.quorum_device() {
            let host = device.value_in("net", "host").unwrap_or_default();
            return (!is_named(host)).then(|| Obstacle::OtherWitness(host.into()));
        }
        if admin::quorum::device::is_harmed_by_ffsplit(self.nodes.len()) {
            return Some(Obstacle::OddNodes(self.nodes.len()));
        }
        if !self.witness.as_ref()?.has_qnetd {
            return Some(Obstacle::NotInstalled { package: "corosync-qnetd", nodes: vec![name.clone()] });
        }
        let nodes = self.nodes_where(|survey| !survey.has_qdevice)?;
        Some(Obstacle::NotInstalled { package: "corosync-qdevice", nodes })
    }

    fn disk_obstacle(&self, request: &Request) -> Option<Obstacle> {
        let in_use: Vec<String> =
            self.surveys().next().and_then(Survey::sbd).map(|state| state.disks).unwrap_or_default();
        let Some(path) = request.disk.clone() else {
            let is_shared =
                |disk: &&Disk| self.surveys().all(|one| one.disks.iter().any(|own| own.id == disk.id));
            let shared = self.surveys().take(1).flat_map(|first| &first.disks).filter(is_shared);
            return in_use.is_empty().then(|| Obstacle::NeedsDisk(shared.cloned().collect()));
        };
        if !in_use.is_empty() && !in_use.contains(&path) {
            return Some(Obstacle::OtherSbd);
        }
        let with =
            |content: DiskContent| self.nodes_where(|survey| survey.named_disk.as_ref() == Some(&content));
        // The path becomes an item of SBD_DEVICE and of the agent's list of devices.
        let is_valid = path.starts_with('/') && base::shell::is_plain(&path) && !path.contains(',');
        if let Some(nodes) = with(DiskContent::Missing).or_else(|| self.nodes_where(|_| !is_valid)) {
            return Some(Obstacle::DiskMissing { path, nodes });
        }
        if let Some(nodes) = with(DiskContent::InUse) {
            return Some(Obstacle::DiskInUse { path, nodes });
        }
        if with(DiskContent::Data).is_some() {
            return Some(Obstacle::DiskHasData(path));
        }
        let first = &self.surveys().next()?.named_disk;
        self.surveys().any(|survey| survey.named_disk != *first).then_some(Obstacle::DiskDiffers(path))
    }

    /// The commands for a method that needs credentials, with placeholders in capitals.
    pub(super) fn templates(&self, method: Method) -> Vec<String> {
        let names = || self.nodes.iter().map(|(name, _)| name.as_str());
        let mut commands: Vec<String> = match (method, self.platform().and_then(Platform::fence_agent)) {
            (Method::Bmc, _) => (names().zip(1..))
                .map(|(node, number)| {
                    format!(
                        "pcs stonith create power-{number} fence_ipmilan ip=BMC_ADDRESS username=USER \
                         password=PASSWORD lanplus=1 {}",
                        base::shell::word(&format!("pcmk_host_list={node}"))
                    )
                })
                .collect(),
            (Method::Platform, Some((agent, options))) => {
                let map: Vec<String> = names().map(|node| format!("{node}:VM_NAME")).collect();
                vec![format!(
                    "pcs stonith create power {agent} {options} pcmk_host_map={}",
                    base::shell::word(&map.join(";"))
                )]
            }
            _ => return Vec::new(),
        };
        commands.push("relevo protect".into());
        commands
    }
}

/// The name under which the cluster has a property: `fencing-…` takes precedence over `stonith-…`.
pub(super) fn property_name(cib: &xml::Document, old: &str) -> String {
    let new = old.replacen("stonith-", "fencing-", 1);
    if cib_model::properties::configured(cib, &new).is_some() { new } else { old.into() }
}

/// Why some node could not be fenced if fencing were enabled.
pub(super) fn gap_once_enabled(cib: &xml::Document, ports: &Ports) -> Option<Verdict> {
    let mut cluster = ClusterState::read(cib.clone(), &Settings::default());
    cluster.config.options.fencing_enabled = true;
    with_ports(&cluster, ports).filter(|found| found.remedy.is_some()).map(|found| found.verdict)
}
