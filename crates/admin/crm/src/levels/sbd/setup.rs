//! Setting up SBD: its disks, its settings on all nodes, and the cluster properties that depend on its timeouts.

use std::os::unix::fs::{FileTypeExt, MetadataExt};

use admin::cluster::conf;
use admin::platform::Platform;
use admin::sbd::timeouts::{MAX_START_DELAY_S, Timeouts, header_timeout};
use admin::sbd::{self, Enable, config, local};
use admin::service::{self, State};
use admin::{AgentDirs, Code, Paths};
use cib_model::Pairs;
use cib_model::resource::Resource;
use snapshot::{DeviceTimeouts, RingSettings};
use xml::Document;

use super::SbdError;
use crate::Error;
use crate::levels::cluster::profile::Profile;
use crate::levels::cluster::services;
use crate::output::{info, warn};
use crate::peers::Peers;
use crate::shell::Shell;

const AGENT: &str = snapshot::hazards::DISK_AGENT;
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

/// The path of the watchdog that is given by its path or its driver, or else of the default one.
pub(super) fn find_watchdog(wanted: Option<&str>) -> Result<String, Error> {
    let all = local::watchdogs().map_err(|error| SbdError::NoProgram(error.to_string()))?;
    let mut matching = all.iter().filter(|(path, watchdog)| {
        wanted.is_none_or(|wanted| *path == wanted || watchdog.driver.as_deref() == Some(wanted))
    });
    matching
        .next()
        .map(|(path, _)| path.clone())
        .ok_or_else(|| SbdError::NoWatchdog(wanted.map(str::to_string)).into())
}

fn ring() -> RingSettings {
    RingSettings::of(&conf::read_lossy(&Paths::default()).unwrap_or_default())
}

/// Whether each of two nodes keeps quorum when they lose contact, so that both would fence.
fn is_pair() -> bool {
    matches!(ring(), RingSettings { nodes: 2, device: None, .. })
}

pub(super) fn fence_devices(cib: &Document) -> impl Iterator<Item = Resource<'_>> {
    Resource::all(cib).filter(|resource| resource.is_fence_device())
}

pub(super) fn is_sbd_device(resource: Resource<'_>) -> bool {
    matches!(resource.agent().kind.as_str(), AGENT | "external/sbd")
}

impl Sbd {
    /// A new configuration with the default timeouts.
    pub fn new(devices: Vec<String>, watchdog: Option<&str>, gets_qdevice: bool) -> Result<Sbd, Error> {
        check_devices(&devices)?;
        let agents = admin::agent::Library::new(&AgentDirs::default()).fence_agents();
        if !devices.is_empty() && !agents.iter().any(|agent| agent == AGENT) {
            return Err(SbdError::NoAgent(AGENT).into());
        }
        let device = ring().device.or(gets_qdevice.then(DeviceTimeouts::default));
        let least = device.filter(|_| devices.is_empty()).map_or(0, DeviceTimeouts::min_watchdog_s);
        let watchdog_timeout_s = Profile::detect().watchdog_timeout_s.max(least);
        Ok(Sbd {
            new_devices: devices.clone(),
            devices,
            watchdog: find_watchdog(watchdog)?,
            watchdog_timeout_s,
            msgwait_s: 2 * watchdog_timeout_s,
            other_timeouts: Pairs::default(),
        })
    }

    /// This node's settings, if SBD is enabled. The timeouts on the disks are not read.
    pub fn current(paths: &Paths) -> Option<Sbd> {
        let settings = config::parse(
            &local::config_text(paths).ok().filter(|_| service::any(State::Enabled, &["sbd"]))?,
        );
        let value = |name: &str, default| settings.value(name).unwrap_or(default).trim_matches('"');
        let watchdog_timeout_s = value("SBD_WATCHDOG_TIMEOUT", config::WATCHDOG_TIMEOUT_S).parse().ok()?;
        Some(Sbd {
            devices: config::devices(&settings),
            new_devices: Vec::new(),
            watchdog: value("SBD_WATCHDOG_DEV", config::WATCHDOG).into(),
            watchdog_timeout_s,
            msgwait_s: 2 * watchdog_timeout_s,
            other_timeouts: Pairs::default(),
        })
    }

    /// Takes the timeouts from the header of the first disk, which override those in the settings.
    pub fn read_header(&mut self, peers: &Peers) -> Result<(), Error> {
        let Some(device) = self.devices.first() else { return Ok(()) };
        let header = peers.run(|env| Ok(local::device_header(env, device)))?.unwrap_or_default();
        let timeout = |name| header_timeout(&header, name).ok_or_else(|| SbdError::NoHeader(device.clone()));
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

    /// The settings other than the watchdog and the disks. Those that an administrator has added are kept.
    fn options(&self) -> Pairs {
        let mut options =
            local::config_text(&Paths::default()).map(|text| config::parse(&text)).unwrap_or_default();
        if options
            .value("SBD_OPTS")
            .is_some_and(|value| !value.trim_matches('"').is_empty() && !value.starts_with("\"-n "))
        {
            warn("SBD_OPTS is replaced by the name of the node");
        }
        options.0.retain(|(name, _)| !sbd::DERIVED_OPTIONS.contains(&name.as_str()));
        options.set("SBD_WATCHDOG_TIMEOUT", &self.watchdog_timeout_s.to_string());
        // A virtual machine can restart before the other nodes have noticed that it was fenced.
        if Platform::detect() != Platform::Physical {
            let delay_s = self.timeouts().start_delay_s(&ring())
                + if self.devices.is_empty() { 0 } else { FENCING_DELAY_S };
            let current_s =
                options.value("SBD_DELAY_START").and_then(|value| value.parse().ok()).unwrap_or(0);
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
    pub fn install(&self, peers: &Peers) -> Result<(), Error> {
        info(if self.devices.is_empty() { "Configuring diskless SBD" } else { "Configuring SBD" });
        let request = Enable {
            default_watchdog: Some(self.watchdog.clone()),
            default_devices: self.devices.clone(),
            options: self.options(),
            ..Enable::default()
        };
        let mut timeouts = self.other_timeouts.clone();
        timeouts.set("watchdog-timeout", &self.watchdog_timeout_s.to_string());
        timeouts.set("msgwait-timeout", &self.msgwait_s.to_string());
        Ok(peers.run(|env| {
            if !self.new_devices.is_empty() {
                local::initialize_devices(env, &self.new_devices, &timeouts)?;
            }
            env.force.codes.extend([Code::InvalidOptions, Code::InvalidOptionValue]);
            sbd::enable(env, &request)
        })?)
    }

    /// Makes the running cluster fence with SBD.
    pub fn activate(&self, shell: &mut Shell, peers: &Peers) -> Result<(), Error> {
        // If a node had no SBD, the others would start its resources while it still runs them.
        let states = peers.run(sbd::status)?;
        let missing: Vec<String> =
            states.into_iter().filter(|state| state.running != Some(true)).map(|state| state.node).collect();
        if !missing.is_empty() {
            return Err(SbdError::NotRunning(missing).into());
        }
        let cib = shell.load()?.1;
        let existing: Vec<&str> =
            fence_devices(&cib).filter(|device| is_sbd_device(*device)).map(Resource::id).collect();
        let devices = self.devices.join(",");
        let mut lines = String::new();
        match (existing.as_slice(), devices.is_empty()) {
            ([], true) => {}
            ([], false) => {
                lines = format!(
                    "primitive stonith-sbd stonith:{AGENT} params devices={}\n",
                    base::shell::quote(&devices)
                )
            }
            (ids, true) => shell.run("crm", &[&["--force", "configure", "delete"], ids].concat())?,
            (_, false) => {
                for device in fence_devices(&cib)
                    .filter(|device| device.parameter("devices").is_some() && is_sbd_device(*device))
                {
                    shell.run("crm", &["resource", "param", device.id(), "set", "devices", &devices])?;
                }
            }
        }
        lines.push_str("property stonith-enabled=true");
        for (name, seconds) in self.properties() {
            let is_enough = name == "stonith-timeout" && super::property_s(&cib, name) >= seconds;
            lines.extend((!is_enough).then(|| format!(" {name}={seconds}")));
        }
        shell.configure_lines(&(lines + "\n"))?;
        if self.devices.is_empty() && peers.members.len() < 3 && ring().device.is_none() {
            warn("diskless SBD needs three nodes or a quorum device to tolerate the failure of any node");
        }
        adjust_fencing_delay(shell)
    }
}

/// Gives a running cluster a new SBD configuration. This restarts the cluster.
pub(crate) fn apply(shell: &mut Shell, request: &Sbd) -> Result<(), Error> {
    request.check_timeouts()?;
    shell.cib()?;
    let peers = Peers::of_cluster(shell)?;
    services::confirm_restart(shell, "changing SBD")?;
    let before = Sbd::current(&Paths::default());
    let changed = services::while_stopped(&peers, || request.install(&peers));
    if changed.is_err() && before.is_some() {
        warn("the change of SBD is incomplete; check it with 'crm cluster health sbd'");
    }
    changed.and_then(|()| request.activate(shell, &peers))
}

/// The stage `sbd` of `crm cluster init`.
pub(crate) fn replace(shell: &mut Shell, request: &Sbd) -> Result<(), Error> {
    if !shell.force && Sbd::current(&Paths::default()).is_some() {
        return Err(SbdError::AlreadyConfigured.into());
    }
    apply(shell, request)
}

/// Refuses a quorum device if diskless SBD would reset the nodes while Corosync waits for it.
pub(crate) fn require_timeout_for_qdevice() -> Result<(), Error> {
    Ok(Sbd::current(&Paths::default()).map_or(Ok(()), |sbd| sbd.check_device(DeviceTimeouts::default()))?)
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
