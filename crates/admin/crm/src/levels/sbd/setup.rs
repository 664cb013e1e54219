//! Setting up SBD: its disks, its settings on all nodes, and the cluster properties that depend on its timeouts.

use std::os::unix::fs::{FileTypeExt, MetadataExt};

use admin::cluster::conf;
use admin::platform::Platform;
use admin::sbd::timeouts::{MAX_START_DELAY_S, Timeouts, header_timeout};
use admin::sbd::{self, Enable, config, fencing, local};
use admin::{AgentDirs, Paths, Wait};
use cib_model::Pairs;
use cib_model::resource::Resource;
use fencer::sbd::Settings;
use snapshot::{DeviceTimeouts, RingSettings};
use xml::Document;

use super::SbdError;
use crate::Error;
use crate::levels::cluster::profile::Profile;
use crate::levels::cluster::services;
use crate::output::{info, warn};
use crate::peers::Peers;
use crate::shell::{Shell, unpack};

const AGENT: &str = snapshot::hazards::DISK_AGENT;
const WAIT: &str = "stonith-watchdog-timeout";
const DEVICE_ID: &str = "stonith-sbd";
const MAX_DEVICES: usize = 3;
/// The random delay that keeps two nodes from fencing each other at the same time.
const FENCING_DELAY_S: u64 = 30;

/// The configuration of SBD.
#[derive(Debug, Clone)]
pub(crate) struct Sbd {
    /// Empty for diskless SBD.
    pub devices: Vec<String>,
    /// The disks that are to be initialized.
    pub new_devices: Vec<String>,
    pub watchdog: String,
    pub watchdog_timeout_s: u64,
    /// How long a node waits after it has written a message to the disks.
    pub msgwait_s: u64,
    /// The other timeouts in the header of the disks.
    pub other_timeouts: Pairs,
}

/// The parts of the configuration that a command sets. The nodes keep the others as they have them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(crate) struct Changed {
    pub devices: bool,
    pub watchdog: bool,
    pub timeouts: bool,
}

impl Changed {
    /// A new setup.
    pub const ALL: Changed = Changed { devices: true, watchdog: true, timeouts: true };
}

/// Whether a disk has been initialized for SBD.
pub(crate) fn has_header(device: &str) -> bool {
    local::header(device).is_some_and(|header| Timeouts::of_header(&header).is_some())
}

/// Checks that the paths are block devices that hold no mounted file system.
pub(crate) fn check_devices(devices: &[String]) -> Result<(), Error> {
    if devices.len() > MAX_DEVICES {
        return Err(SbdError::TooManyDevices(MAX_DEVICES).into());
    }
    let mut numbers = Vec::new();
    for device in devices {
        let found = std::fs::metadata(device)
            .ok()
            .filter(|found| device.starts_with('/') && found.file_type().is_block_device());
        let number = found.ok_or_else(|| SbdError::NotBlockDevice(device.clone()))?.rdev();
        if numbers.contains(&number) {
            return Err(SbdError::RepeatedDevice(device.clone()).into());
        }
        numbers.push(number);
        if local::is_in_use(device) {
            return Err(SbdError::DeviceInUse(device.clone()).into());
        }
    }
    Ok(())
}

/// The path of the watchdog that is given by its path or its driver, or else of the one in this node's settings, or the first.
pub(super) fn find_watchdog(wanted: Option<&str>) -> Result<String, Error> {
    let all = local::watchdogs().map_err(|error| SbdError::NoProgram(error.to_string()))?;
    let configured = settings(&Paths::default())?.watchdog.filter(|path| all.contains_key(path));
    let wanted = wanted.or(configured.as_deref());
    let mut matching = all.iter().filter(|(path, watchdog)| {
        wanted.is_none_or(|wanted| *path == wanted || watchdog.driver.as_deref() == Some(wanted))
    });
    matching
        .next()
        .map(|(path, _)| path.clone())
        .ok_or_else(|| SbdError::NoWatchdog(wanted.map(str::to_string)).into())
}

/// An unreadable file stops a command before it changes anything, because [`Peers`] needs the file too.
fn ring() -> RingSettings {
    RingSettings::of(&conf::find(&Paths::default()).ok().flatten().unwrap_or_default())
}

/// Whether each of two nodes keeps quorum when they lose contact, so that both would fence.
fn is_pair() -> bool {
    matches!(ring(), RingSettings { nodes: 2, device: None, .. })
}

pub(super) fn fence_devices(cib: &Document) -> impl Iterator<Item = Resource<'_>> {
    Resource::all(cib).filter(|resource| resource.is_fence_device())
}

/// The watchdog timeout in this node's settings.
fn configured_timeout_s(paths: &Paths) -> Result<u64, SbdError> {
    local::timeout_s(paths).map_err(|report| SbdError::BadSettings(report.to_string()))
}

/// This node's settings, if it has any and SBD is enabled.
pub(crate) fn enabled_settings(paths: &Paths) -> Result<Option<Settings>, SbdError> {
    if !local::is_enabled() {
        return Ok(None);
    }
    let text = local::find_config(paths).map_err(|report| SbdError::BadSettings(report.to_string()))?;
    Ok(text.map(|text| config::settings(&text)))
}

pub(super) fn settings(paths: &Paths) -> Result<Settings, SbdError> {
    local::settings(paths).map_err(|report| SbdError::BadSettings(report.to_string()))
}

impl Sbd {
    /// A new configuration. The disks in `kept` keep their header, and the others get the same timeouts. Without such a disk,
    /// the timeouts are the default ones, unless this node's settings have longer ones.
    pub fn new(
        devices: Vec<String>,
        kept: &[String],
        watchdog: Option<&str>,
        gets_qdevice: bool,
    ) -> Result<Sbd, Error> {
        check_devices(&devices)?;
        let agents = admin::agent::Library::new(&AgentDirs::default()).fence_agents();
        if !devices.is_empty() && !agents.iter().any(|agent| agent == AGENT) {
            return Err(SbdError::NoAgent(AGENT).into());
        }
        let device = ring().device.or(gets_qdevice.then(DeviceTimeouts::default));
        let least = device.filter(|_| devices.is_empty()).map_or(0, DeviceTimeouts::min_watchdog_s);
        let configured_s = if kept.is_empty() { configured_timeout_s(&Paths::default())? } else { 0 };
        let watchdog_timeout_s = Profile::detect().watchdog_timeout_s.max(least).max(configured_s);
        let mut sbd = Sbd {
            new_devices: devices.iter().filter(|device| !kept.contains(device)).cloned().collect(),
            devices,
            watchdog: find_watchdog(watchdog)?,
            watchdog_timeout_s,
            msgwait_s: 2 * watchdog_timeout_s,
            other_timeouts: Pairs::default(),
        };
        let mut first = None;
        for device in kept {
            sbd.read_header(device)?;
            if *first.get_or_insert(sbd.timeouts()) != sbd.timeouts() {
                return Err(SbdError::HeadersDiffer(kept.join(", ")).into());
            }
            let Timeouts { watchdog_s, .. } = sbd.timeouts();
            info(&format!(
                "Keeping the SBD header of {device}: watchdog timeout {watchdog_s} s, msgwait {} s",
                sbd.msgwait_s
            ));
        }
        sbd.check_timeouts()?;
        Ok(sbd)
    }

    /// This node's configuration, if SBD is enabled. With disks, the timeouts are those on the first one.
    pub fn current(paths: &Paths) -> Result<Option<Sbd>, SbdError> {
        let Some(settings) = enabled_settings(paths)? else { return Ok(None) };
        let mut sbd = Sbd {
            watchdog: settings.watchdog().into(),
            devices: settings.disks,
            new_devices: Vec::new(),
            watchdog_timeout_s: 0,
            msgwait_s: 0,
            other_timeouts: Pairs::default(),
        };
        match sbd.devices.first().cloned() {
            Some(device) => sbd.read_header(&device)?,
            None => sbd.watchdog_timeout_s = configured_timeout_s(paths)?,
        }
        Ok(Some(sbd))
    }

    /// Takes the timeouts from the header of a disk, which override those in the settings.
    fn read_header(&mut self, device: &str) -> Result<(), SbdError> {
        let header = local::header(device).unwrap_or_default();
        let timeout = |name| header_timeout(&header, name).ok_or_else(|| SbdError::NoHeader(device.into()));
        (self.watchdog_timeout_s, self.msgwait_s) = (timeout("watchdog")?, timeout("msgwait")?);
        for name in ["allocate", "loop"] {
            self.other_timeouts.set(&format!("{name}-timeout"), &timeout(name)?.to_string());
        }
        Ok(())
    }

    fn timeouts(&self) -> Timeouts {
        let msgwait_s = (!self.devices.is_empty()).then_some(self.msgwait_s);
        Timeouts { watchdog_s: self.watchdog_timeout_s, msgwait_s }
    }

    /// The cluster properties that these timeouts require, with their minimum values in seconds.
    pub fn properties(&self) -> Vec<(&'static str, u64)> {
        self.timeouts().properties(&ring())
    }

    /// Refuses diskless SBD that would reset the nodes while Corosync waits for this quorum device.
    fn check_device(&self, device: DeviceTimeouts) -> Result<(), SbdError> {
        let least = device.min_watchdog_s();
        match self.devices.is_empty() && self.watchdog_timeout_s < least {
            true => Err(SbdError::TimeoutBelowQdevice(least)),
            false => Ok(()),
        }
    }

    /// Refuses timeouts with which a node could be taken for fenced while it still runs, or be reset needlessly.
    pub fn check_timeouts(&self) -> Result<(), SbdError> {
        ring().device.map_or(Ok(()), |device| self.check_device(device))?;
        if !self.devices.is_empty() && self.msgwait_s < 2 * self.watchdog_timeout_s {
            return Err(SbdError::ShortMsgwait(2 * self.watchdog_timeout_s));
        }
        Ok(())
    }

    /// The settings that follow from the timeouts.
    fn timeout_options(&self) -> Pairs {
        let mut options = Pairs::default();
        options.set(config::TIMEOUT, &self.watchdog_timeout_s.to_string());
        // A virtual machine can restart before the other nodes have noticed that it was fenced.
        if Platform::detect() != Platform::Physical {
            let delay_s = self.timeouts().start_delay_s(&ring())
                + if self.devices.is_empty() { 0 } else { FENCING_DELAY_S };
            let text = local::config_text(&Paths::default()).unwrap_or_default();
            let current = sys::env_file::value(&text, "SBD_DELAY_START");
            let current_s =
                current.and_then(|value| base::configured_interval_ms(&value)).unwrap_or(0) / 1_000;
            if delay_s > MAX_START_DELAY_S.max(current_s) {
                warn(&format!(
                    "SBD_DELAY_START should be {delay_s}, but is limited by systemd's start timeout; raise both for sbd.service"
                ));
            }
            options.set("SBD_DELAY_START", &delay_s.min(MAX_START_DELAY_S).max(current_s).to_string());
        }
        options
    }

    /// Initializes the new disks, and configures and enables SBD on all nodes. The cluster must be stopped.
    pub fn install(&self, peers: &Peers, changed: Changed) -> Result<(), Error> {
        info(if self.devices.is_empty() { "Configuring diskless SBD" } else { "Configuring SBD" });
        let request = Enable {
            default_watchdog: changed.watchdog.then(|| self.watchdog.clone()),
            default_devices: if changed.devices { self.devices.clone() } else { Vec::new() },
            options: if changed.timeouts { self.timeout_options() } else { Pairs::default() },
            is_change: changed != Changed::ALL,
            ..Enable::default()
        };
        let mut timeouts = self.other_timeouts.clone();
        timeouts.set("watchdog-timeout", &self.watchdog_timeout_s.to_string());
        timeouts.set("msgwait-timeout", &self.msgwait_s.to_string());
        Ok(peers.run(|env| {
            if !self.new_devices.is_empty() {
                local::initialize_devices(env, &self.new_devices, &timeouts)?;
            }
            sbd::enable(env, &request)
        })?)
    }

    /// Makes the running cluster fence with SBD. `old_wait_s` is the `stonith-watchdog-timeout` to keep if it is longer than
    /// necessary.
    pub fn activate(
        &self,
        shell: &mut Shell,
        peers: &Peers,
        changed: Changed,
        old_wait_s: u64,
    ) -> Result<(), Error> {
        peers.run(fencing::require_working)?;
        let cib = shell.load()?.1;
        let existing: Vec<&str> = fencing::devices(&cib).map(Resource::id).collect();
        match (existing.as_slice(), self.devices.is_empty()) {
            ([], true) => {}
            ([], false) => {
                let id = fencing::free_device_id(&cib, DEVICE_ID);
                peers.run(|env| fencing::create_device(env, &id, &self.devices, self.msgwait_s, Wait::No))?;
            }
            (ids, true) => shell.run("crm", &[&["--force", "configure", "delete"], ids].concat())?,
            (_, false) => {
                let disks = changed.devices.then_some(self.devices.as_slice());
                peers.run(|env| fencing::update_devices(env, disks, self.msgwait_s))?;
            }
        }
        let mut properties =
            Vec::from_iter((changed == Changed::ALL).then(|| "stonith-enabled=true".to_string()));
        for (name, seconds) in self.properties() {
            if name != "stonith-timeout" {
                properties.push(format!("{name}={}", seconds.max(old_wait_s)));
            } else if super::property_s(&cib, name) < seconds {
                properties.push(format!("{name}={seconds}"));
            }
        }
        if !properties.is_empty() {
            shell.configure_lines(&format!("property {}\n", properties.join(" ")))?;
        }
        if !unpack(&shell.load()?.1).config.options.fencing_enabled {
            warn("fencing is disabled; enable it with 'crm configure property stonith-enabled=true'");
        }
        if self.devices.is_empty() && peers.members.len() < 3 && ring().device.is_none() {
            warn("diskless SBD needs three nodes or a quorum device to tolerate the failure of any node");
        }
        adjust_fencing_delay(shell)
    }
}

/// Gives a running cluster a new SBD configuration. This restarts the cluster.
pub(crate) fn apply(shell: &mut Shell, request: &Sbd, changed: Changed) -> Result<(), Error> {
    request.check_timeouts()?;
    shell.cib()?;
    let peers = Peers::of_cluster(shell)?;
    services::confirm_restart(shell, "changing SBD")?;
    let was_enabled = enabled_settings(&Paths::default())?.is_some();
    let old_wait_s = if changed.timeouts { 0 } else { super::property_s(&shell.load()?.1, WAIT) };
    let result = services::while_stopped(&peers, || request.install(&peers, changed));
    if result.is_err() && was_enabled {
        warn("the change of SBD is incomplete; check it with 'crm cluster health sbd'");
    }
    result.and_then(|()| request.activate(shell, &peers, changed, old_wait_s))
}

/// Refuses to replace an SBD that the cluster fences with. Debian enables the service on installation, so that alone says nothing.
pub(crate) fn require_unused(shell: &Shell) -> Result<(), Error> {
    if shell.force || enabled_settings(&Paths::default())?.is_none() {
        return Ok(());
    }
    let cib = shell.load()?.1;
    let has_wait =
        !matches!(unpack(&cib).config.options.text(WAIT).unwrap_or_default().trim(), "" | "0" | "0s");
    if has_wait || fencing::devices(&cib).next().is_some() {
        return Err(SbdError::AlreadyConfigured.into());
    }
    Ok(())
}

/// Refuses a quorum device if diskless SBD would reset the nodes while Corosync waits for it.
pub(crate) fn require_timeout_for_qdevice() -> Result<(), Error> {
    Ok(Sbd::current(&Paths::default())?.map_or(Ok(()), |sbd| sbd.check_device(DeviceTimeouts::default()))?)
}

/// In a pair of nodes, gives each fence device without a delay a random one. In other clusters, removes that delay again.
pub(crate) fn adjust_fencing_delay(shell: &Shell) -> Result<(), Error> {
    const NAME: &str = "pcmk_delay_max";
    let Ok((_, cib)) = shell.load() else { return Ok(()) };
    let (delay, is_pair) = (format!("{FENCING_DELAY_S}s"), is_pair());
    // If one device has a delay, the administrator has chosen the node that wins.
    let has_base = fence_devices(&cib).any(|device| device.parameter("pcmk_delay_base").is_some());
    for device in fence_devices(&cib) {
        let id = device.id();
        match device.parameter(NAME) {
            None if is_pair && !has_base => {
                shell.capture(
                    "crm_resource",
                    &["--resource", id, "--set-parameter", NAME, "--parameter-value", &delay],
                )?;
                info(&format!(
                    "Added {NAME}={delay} to {id}, so that the two nodes do not fence each other at the same time"
                ));
            }
            Some(value) if !is_pair && value == delay => {
                shell.capture("crm_resource", &["--resource", id, "--delete-parameter", NAME])?;
                info(&format!("Deleted {NAME} from {id}"));
            }
            _ => {}
        }
    }
    Ok(())
}
