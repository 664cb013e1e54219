//! What a host offers for fencing. No watchdog is opened, because that may arm it, and no disk is read unless it is named.

use std::io::Read;
use std::os::unix::fs::FileTypeExt;
use std::path::Path;

use admin::agent::Library;
use admin::platform::Platform;
use admin::qdevice::certificates;
use admin::remote::{self, Body, Host};
use admin::sbd::timeouts::header_field;
use admin::sbd::{config, local};
use admin::service::{self, State};
use admin::{Env, Error, Paths, procedure, program};
use fencer::sbd::{NO_DEVICE, SbdState};
use serde::{Deserialize, Serialize};
use snapshot::hazards::DISK_AGENT;

/// The pcsd call that returns a [`Survey`]. Its parameter `disk` names a disk to examine.
pub const CALL: &str = "relevo_survey";
/// File systems, LVM, RAID and partition tables all leave a signature within this many bytes.
const SIGNATURE_BYTES: u64 = 1 << 20;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Survey {
    pub platform: Platform,
    /// The path of the watchdog that sbd would use, if it exists.
    pub watchdog: Option<String>,
    /// The watchdog is the kernel's `softdog`, which does not help if the kernel hangs.
    pub is_softdog: bool,
    pub has_bmc: bool,
    /// The unused disks that have an identifier, by which other nodes can recognize them.
    pub disks: Vec<Disk>,
    /// The disk that the request names.
    pub named_disk: Option<DiskContent>,
    pub has_sbd: bool,
    pub has_disk_agent: bool,
    pub has_qdevice: bool,
    pub has_qnetd: bool,
    pub is_qnetd_ready: bool,
    pub qnetd_version: Option<[u32; 3]>,
    /// The SBD settings if SBD is not enabled, in the same form as `sbd`.
    pub prepared_sbd: Option<String>,
    /// The SBD settings if SBD is enabled, as [`SbdState`] writes them.
    pub sbd: Option<String>,
    pub is_sbd_running: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Disk {
    /// Its WWID or serial number.
    pub id: String,
    /// A stable path if it has one.
    pub path: String,
    pub size_mib: u64,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DiskContent {
    /// There is no readable block device at the path.
    Missing,
    InUse,
    Data,
    Blank,
    /// The output of `sbd dump`.
    Sbd(String),
}

impl DiskContent {
    fn of(path: &str) -> DiskContent {
        if !std::fs::metadata(path).is_ok_and(|found| found.file_type().is_block_device()) {
            return DiskContent::Missing;
        }
        if local::is_in_use(path) {
            return DiskContent::InUse;
        }
        if let Some(header) = local::header(path) {
            return DiskContent::Sbd(header);
        }
        let mut start = Vec::new();
        match std::fs::File::open(path).and_then(|disk| disk.take(SIGNATURE_BYTES).read_to_end(&mut start)) {
            Err(_) => DiskContent::Missing,
            Ok(_) if start.iter().all(|byte| *byte == 0) => DiskContent::Blank,
            Ok(_) => DiskContent::Data,
        }
    }

    /// The identity that `sbd create` has given the disk.
    pub(super) fn uuid(&self) -> Option<&str> {
        match self {
            DiskContent::Sbd(header) => header_field(header, "UUID"),
            _ => None,
        }
    }
}

impl Survey {
    /// Inspects this host, and the disk at this path.
    ///
    /// # Errors
    /// When SBD's settings cannot be read.
    pub fn of_this_host(paths: &Paths, disk: Option<&str>) -> Result<Survey, admin::Error> {
        let settings = local::settings(paths)?;
        let configured = settings.watchdog.as_deref();
        let is_usable = |path: &&str| *path != NO_DEVICE && Path::new(path).exists();
        let watchdog = configured.into_iter().chain([config::WATCHDOG]).find(is_usable);
        let exists = |path: &&str| Path::new(path).exists();
        let (is_enabled, state) = (local::is_enabled(), local::configured_state(&settings).to_string());
        Ok(Survey {
            platform: Platform::detect(),
            is_softdog: watchdog.is_some_and(is_softdog),
            watchdog: watchdog.map(str::to_string),
            // SMBIOS describes an IPMI interface in a record of type 38.
            has_bmc: ["/dev/ipmi0", "/sys/firmware/dmi/entries/38-0"].iter().any(exists),
            disks: disks(),
            named_disk: disk.map(DiskContent::of),
            has_sbd: sys::service::has_unit("sbd"),
            has_disk_agent: Library::new(&paths.agents).fence_agents().iter().any(|name| name == DISK_AGENT),
            has_qdevice: program::is_installed("corosync-qdevice-net-certutil"),
            has_qnetd: program::is_installed("corosync-qnetd-certutil"),
            is_qnetd_ready: certificates::exist(&paths.qnetd_certificates)
                && [State::Enabled, State::Active]
                    .into_iter()
                    .all(|state| service::any(state, &["corosync-qnetd"])),
            qnetd_version: admin::qdevice::version(),
            prepared_sbd: (!is_enabled).then(|| state.clone()),
            sbd: is_enabled.then_some(state),
            is_sbd_running: service::any(State::Active, &["sbd"]),
        })
    }

    pub(super) fn sbd(&self) -> Option<SbdState> {
        SbdState::parse(self.sbd.as_ref()?)
    }

    pub(super) fn prepared_sbd(&self) -> Option<SbdState> {
        SbdState::parse(self.prepared_sbd.as_ref()?)
    }

    /// Whether qnetd on this host gives up on a silent node according to the device's `timeout`. Before 3.0.1 it looks for
    /// such nodes on a fixed timer.
    pub(super) fn follows_device_timeout(&self) -> bool {
        self.qnetd_version >= Some([3, 0, 1])
    }
}

fn line(path: impl AsRef<Path>) -> Option<String> {
    Some(std::fs::read_to_string(path).ok()?.trim().to_string()).filter(|text| !text.is_empty())
}

fn is_softdog(path: &str) -> bool {
    // `/dev/watchdog` is another name for the first watchdog.
    let name = path.strip_prefix("/dev/").filter(|name| *name != "watchdog").unwrap_or("watchdog0");
    line(format!("/sys/class/watchdog/{name}/identity")).is_some_and(|text| text == "Software Watchdog")
}

fn disks() -> Vec<Disk> {
    const SECTORS_PER_MIB: u64 = 2_048;
    let entries = |directory| std::fs::read_dir(directory).into_iter().flatten().flatten();
    let mut links: Vec<_> = entries("/dev/disk/by-id").map(|entry| entry.path()).collect();
    links.sort();
    let mut found: Vec<Disk> = entries("/sys/block")
        .filter_map(|entry| {
            let (directory, device) = (entry.path(), Path::new("/dev").join(entry.file_name()));
            let id = ["wwid", "device/wwid", "serial"].iter().find_map(|name| line(directory.join(name)))?;
            if local::is_in_use(&device.to_string_lossy()) {
                return None;
            }
            let link = links.iter().rfind(|link| link.canonicalize().is_ok_and(|target| target == device));
            let size_mib = line(directory.join("size"))?.parse::<u64>().ok()? / SECTORS_PER_MIB;
            Some(Disk { id, path: link.unwrap_or(&device).to_string_lossy().into_owned(), size_mib })
        })
        .collect();
    found.sort_by(|one, other| one.id.cmp(&other.id));
    // A disk appears once for each path to it.
    found.dedup_by(|one, other| one.id == other.id);
    found
}

/// The surveys of these hosts, in their order.
pub(super) fn of_hosts(
    env: &mut Env<'_>,
    hosts: &[Host],
    disk: Option<&str>,
) -> Result<Vec<(String, Survey)>, Error> {
    let body = Body::form([("disk", disk.unwrap_or_default())]);
    procedure::inspect(env, hosts, CALL, &body)
}

/// The survey of a host that need not run Relevo; `None` if it gives none.
pub(super) fn of_optional_host(env: &mut Env<'_>, host: &Host) -> Option<Survey> {
    let reply = remote::query_one(env, host, &format!("remote/{CALL}"), &Body::form([("disk", "")]));
    serde_json::from_str(&reply.ok()?.ok()?).ok()
}
