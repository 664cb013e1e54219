//! SBD on this host: its settings, and its disks and watchdogs through the program `sbd`.

use std::collections::BTreeMap;
use std::path::Path;

use cib_model::Pairs;
use fencer::sbd::{SbdState, Settings};
use rustix::fs::{Mode, OFlags};

use super::config;
use super::timeouts::Timeouts;
use crate::check::{Check, Force};
use crate::report::common::{invalid_value, required_options};
use crate::report::{plural, quoted_list};
use crate::service::{self, State};
use crate::values::seconds;
use crate::{Env, Error, ForceFlag, Paths, Report, Reports, dry_run, files, program, reports};

const PROGRAM: &str = "sbd";
/// What can be written to a node's slot on a disk.
const MESSAGES: &[&str] = &["test", "reset", "off", "crashdump", "exit", "clear"];
/// The timeouts in the header of a disk, with the options of the program.
const TIMEOUTS: &[(&str, &str)] = &[
    ("allocate-timeout", "-2"),
    ("loop-timeout", "-3"),
    ("msgwait-timeout", "-4"),
    ("watchdog-timeout", "-1"),
];
const PROPERTY: &str = "fencing-watchdog-timeout / stonith-watchdog-timeout";

reports! {
    pub enum LocalSbdReport {
        TimeoutWithoutSbd = StonithWatchdogTimeoutCannotBeSet("{PROPERTY} can only be unset or set to 0 while SBD is disabled"),
        TimeoutWithDevices = StonithWatchdogTimeoutCannotBeSet("{PROPERTY} can only be unset or set to 0 while SBD is enabled with devices"),
        TimeoutRequired = StonithWatchdogTimeoutCannotBeUnset("{PROPERTY} cannot be unset or set to 0 while SBD is enabled without devices"),
        TimeoutTooSmall { cluster_sbd_watchdog_timeout: u64, entered_watchdog_timeout: String } = StonithWatchdogTimeoutTooSmall(
            "The {PROPERTY} must be greater than SBD watchdog timeout '{cluster_sbd_watchdog_timeout}', entered '{entered_watchdog_timeout}'"
        ),
        ConfigUnreadable { reason: String } = UnableToGetSbdConfig("Unable to get SBD configuration from node 'local node': {reason}"),
        TimeoutUnreadable { path: String, reason: String } = UnableToGetSbdConfig("{path}: {reason}"),
        ConfigUnwritable { reason: String } = FileIoError("Unable to save SBD configuration: {reason}"),
        ListFailed { device: String, reason: String } = SbdDeviceListError("Unable to get list of messages from device '{device}': {reason}"),
        DumpFailed { device: String, reason: String } = SbdDeviceDumpError("Unable to get SBD headers from device '{device}': {reason}"),
        OverwriteRisk { device_list: Vec<String> } = Other("All current content on device(s) {} will be overwritten", quoted_list(device_list)),
        Initializing { device_list: Vec<String> } =
            SbdDeviceInitializationStarted("Initializing device{} {}...", plural(device_list.len()), quoted_list(device_list)),
        Initialized { device_list: Vec<String> } = SbdDeviceInitializationSuccess("Device{} initialized successfully", plural(device_list.len())),
        InitializationFailed { device_list: Vec<String>, reason: String } = SbdDeviceInitializationError(
            "Initialization of device{} {} failed: {reason}", plural(device_list.len()), quoted_list(device_list)
        ),
        MessageFailed { device: String, node: String, sbd_message: String, reason: String } =
            SbdDeviceMessageError("Unable to set message '{sbd_message}' for node '{node}' on device '{device}': {reason}"),
        WatchdogsUnknown { reason: String } = SbdListWatchdogError("Unable to query available watchdogs from sbd: {reason}"),
        ResetRisk = Other("If the watchdog works, this test resets the machine without stopping services or unmounting file systems"),
        WillReset = SystemWillReset("System will reset shortly"),
        NotReset = SbdWatchdogTestFailed("System should have been reset already"),
        SeveralWatchdogs = SbdWatchdogTestMultipleDevices(
            "This machine has several watchdog devices; name the one to test."
        ),
        TestFailed { reason: String } = SbdWatchdogTestError("Unable to initialize test of the watchdog: {reason}"),
    }
}

/// This node's settings; none if there is no file.
///
/// # Errors
/// As [`find_config`].
pub fn settings(paths: &Paths) -> Result<Settings, Report> {
    Ok(config::settings(&find_config(paths)?.unwrap_or_default()))
}

/// The watchdog timeout in this node's settings.
///
/// # Errors
/// When sbd could not read it.
pub fn timeout_s(paths: &Paths) -> Result<u64, Report> {
    settings(paths)?.timeout_s().map_err(|error| {
        let path = paths.sbd_settings.display().to_string();
        Report::new(LocalSbdReport::TimeoutUnreadable { path, reason: error.to_string() })
    })
}

pub fn is_enabled() -> bool {
    service::any(State::Enabled, &[PROGRAM])
}

/// This node's settings and devices, with the timeouts on its first readable disk; `None` unless SBD is enabled.
///
/// # Errors
/// As [`find_config`].
pub fn state(paths: &Paths) -> Result<Option<SbdState>, Report> {
    if !is_enabled() {
        return Ok(None);
    }
    Ok(Some(configured_state(&settings(paths)?)))
}

/// The same for these settings, whether or not SBD is enabled.
pub fn configured_state(settings: &Settings) -> SbdState {
    let mut state = SbdState::new(settings, |path| Path::new(path).exists());
    let mut present = state.disks.iter().filter(|disk| !state.missing.contains(disk));
    if let Some(timeouts) = present.find_map(|disk| Timeouts::of_header(&header(disk)?)) {
        (state.timeout_s, state.msgwait_s) = (timeouts.watchdog_s, timeouts.msgwait_s);
    }
    state
}

/// The header of a disk, as `sbd dump` prints it; `None` if it has none.
pub fn header(device: &str) -> Option<String> {
    let finished = program::run(PROGRAM, &["-d", device, "dump"]).ok()?;
    (finished.code == 0).then_some(finished.stdout)
}

/// Whether a disk is mounted, or used by LVM or RAID, in which case the kernel refuses an exclusive open.
pub fn is_in_use(device: &str) -> bool {
    let flags = OFlags::RDONLY | OFlags::EXCL | OFlags::CLOEXEC;
    rustix::fs::open(device, flags, Mode::empty()).is_err_and(|error| error == rustix::io::Errno::BUSY)
}

/// Checks a value of the property `stonith-watchdog-timeout` against this node's SBD. The caller checks its syntax.
pub fn check_watchdog_timeout(env: &Env<'_>, value: &str) -> Option<Report> {
    let timeout = if value.is_empty() { 0 } else { seconds(value)? };
    if !is_enabled() {
        // A caller who is about to enable SBD may force the value.
        return (timeout > 0 && !env.force.has(ForceFlag::Force))
            .then(|| Report::new(LocalSbdReport::TimeoutWithoutSbd));
    }
    let disks = match settings(env.paths) {
        Ok(settings) => settings.disks,
        Err(report) => return Some(report.forceable_if(true)),
    };
    if !disks.is_empty() {
        return (timeout > 0).then(|| Report::forceable(LocalSbdReport::TimeoutWithDevices));
    }
    if timeout == 0 {
        return Some(Report::forceable(LocalSbdReport::TimeoutRequired));
    }
    let own = match timeout_s(env.paths) {
        Ok(seconds) => seconds,
        Err(report) => return Some(report.forceable_if(true)),
    };
    let too_small = LocalSbdReport::TimeoutTooSmall {
        cluster_sbd_watchdog_timeout: own,
        entered_watchdog_timeout: value.into(),
    };
    (timeout <= own).then(|| Report::forceable(too_small))
}

/// The file of settings as it is, if there is one; [`config::settings`] reads it.
///
/// # Errors
/// When it exists but cannot be read.
pub fn find_config(paths: &Paths) -> Result<Option<String>, Report> {
    sys::env_file::read(&paths.sbd_settings).map_err(|error| Report::new(unreadable(paths, &error)))
}

/// The same for a file that must exist.
///
/// # Errors
/// When it is absent or cannot be read.
pub fn config_text(paths: &Paths) -> Result<String, Error> {
    let text = find_config(paths).map_err(Error::Failed)?;
    text.ok_or_else(|| Error::failed(unreadable(paths, &rustix::io::Errno::NOENT.into())))
}

fn unreadable(paths: &Paths, error: &std::io::Error) -> LocalSbdReport {
    LocalSbdReport::ConfigUnreadable { reason: files::reason(error, &paths.sbd_settings) }
}

/// # Errors
/// When the file cannot be written.
pub fn set_config(paths: &Paths, text: &str) -> Result<(), Error> {
    let path = &paths.sbd_settings;
    files::replace(path, text.as_bytes(), files::PUBLIC).map_err(|error| {
        Error::failed(LocalSbdReport::ConfigUnwritable { reason: files::reason(&error, path) })
    })
}

/// This node's disks, if SBD is enabled.
///
/// # Errors
/// As [`find_config`].
pub fn devices(paths: &Paths) -> Result<Vec<String>, Error> {
    Ok(if is_enabled() { settings(paths)?.disks } else { Vec::new() })
}

fn read_device(
    env: &mut Env<'_>,
    device: &str,
    command: &str,
    failure: fn(String, String) -> LocalSbdReport,
) -> Option<String> {
    let reason = match program::run(PROGRAM, &["-d", device, command]) {
        Ok(finished) if finished.code == 0 => return Some(finished.stdout),
        Ok(finished) => finished.output(),
        Err(error) => error.to_string(),
    };
    env.warn(failure(device.into(), reason));
    None
}

/// The message slots of a disk, as `sbd list` prints them. A failure is a warning.
pub fn device_messages(env: &mut Env<'_>, device: &str) -> Option<String> {
    read_device(env, device, "list", |device, reason| LocalSbdReport::ListFailed { device, reason })
}

/// The header of a disk, as `sbd dump` prints it. A failure is a warning.
pub fn device_header(env: &mut Env<'_>, device: &str) -> Option<String> {
    read_device(env, device, "dump", |device, reason| LocalSbdReport::DumpFailed { device, reason })
}

/// Formats disks for SBD, after confirmation.
///
/// # Errors
/// When a timeout is invalid, the risk is not confirmed, or the program fails.
pub fn initialize_devices(env: &mut Env<'_>, devices: &[String], timeouts: &Pairs) -> Result<(), Error> {
    let mut issues = Reports::default();
    let names: Vec<&str> = TIMEOUTS.iter().map(|(name, _)| *name).collect();
    let mut check = Check::new(timeouts, "", &mut issues);
    check.names(&names, Force::No);
    names.iter().for_each(|name| check.not_negative(name));
    env.settle(issues)?;
    if !env.confirm(LocalSbdReport::OverwriteRisk { device_list: devices.to_vec() })? {
        return Ok(());
    }
    env.info(LocalSbdReport::Initializing { device_list: devices.to_vec() });
    let timeouts = TIMEOUTS.iter().filter_map(|(name, option)| Some([*option, timeouts.value(name)?]));
    let arguments: Vec<&str> =
        devices.iter().map(|device| ["-d", device]).chain(timeouts).flatten().chain(["create"]).collect();
    program::stdout(PROGRAM, &arguments, |reason| LocalSbdReport::InitializationFailed {
        device_list: devices.to_vec(),
        reason,
    })?;
    env.info(LocalSbdReport::Initialized { device_list: devices.to_vec() });
    Ok(())
}

/// Writes a message to a node's slot on a disk.
///
/// # Errors
/// When an argument is invalid or the program fails.
pub fn send_message(env: &mut Env<'_>, device: &str, node: &str, message: &str) -> Result<(), Error> {
    let missing: Vec<&str> = [device.is_empty().then_some("device"), node.is_empty().then_some("node")]
        .into_iter()
        .flatten()
        .collect();
    let mut issues = Reports(required_options(&missing, "").into_iter().collect());
    if !MESSAGES.contains(&message) {
        issues.push(
            invalid_value("message", message, &quoted_list(MESSAGES))
                .meant(message, MESSAGES.iter().copied()),
        );
    }
    env.settle(issues)?;
    let failure = |reason| LocalSbdReport::MessageFailed {
        device: device.into(),
        node: node.into(),
        sbd_message: message.into(),
        reason,
    };
    program::stdout(PROGRAM, &["-d", device, "message", node, message], failure).map(drop)
}

#[derive(Debug, Clone, Default, PartialEq, Eq, serde::Serialize)]
pub struct Watchdog {
    pub caution: Option<String>,
    pub driver: Option<String>,
    pub identity: Option<String>,
}

fn parse_watchdogs(text: &str) -> BTreeMap<String, Watchdog> {
    let mut found: Vec<(String, Watchdog)> = Vec::new();
    for line in text.lines() {
        if let Some((number, path)) = line.strip_prefix('[').and_then(|line| line.split_once("] "))
            && number.chars().all(|c| c.is_ascii_digit())
        {
            found.push((path.to_string(), Watchdog::default()));
        } else if let (Some((_, watchdog)), Some((name, value))) = (found.last_mut(), line.split_once(": ")) {
            match name {
                "CAUTION" => watchdog.caution = Some(value.into()),
                "Driver" => watchdog.driver = Some(value.into()),
                "Identity" => watchdog.identity = Some(value.into()),
                _ => {}
            }
        }
    }
    found.into_iter().collect()
}

/// This host's watchdogs by path. The query may reset a host whose watchdog cannot be closed.
///
/// # Errors
/// When the program fails.
pub fn watchdogs() -> Result<BTreeMap<String, Watchdog>, Error> {
    program::stdout(PROGRAM, &["query-watchdog"], |reason| LocalSbdReport::WatchdogsUnknown { reason })
        .map(|text| parse_watchdogs(&text))
}

/// Lets a watchdog reset this host, after confirmation.
///
/// # Errors
/// Whenever the host is still running afterwards.
pub fn test_watchdog(env: &mut Env<'_>, watchdog: Option<&str>) -> Result<(), Error> {
    if !env.confirm(LocalSbdReport::ResetRisk)? {
        return Ok(());
    }
    env.info(LocalSbdReport::WillReset);
    let arguments: Vec<&str> =
        ["test-watchdog"].into_iter().chain(watchdog.into_iter().flat_map(|path| ["-w", path])).collect();
    let finished = program::run(PROGRAM, &arguments)?;
    if dry_run::instead(|| "The watchdog resets this host immediately.".into()) {
        dry_run::expect(dry_run::Event::Lost(None));
        return Ok(());
    }
    Err(Error::Failed(match finished.code {
        0 => Report::new(LocalSbdReport::NotReset),
        _ if finished.stdout.contains("Multiple watchdog devices discovered") => {
            Report::new(LocalSbdReport::SeveralWatchdogs).try_next("pcs stonith sbd watchdog list")
        }
        _ => Report::new(LocalSbdReport::TestFailed { reason: finished.output() }),
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn watchdogs_are_parsed() {
        let text = "\nDiscovered 2 watchdog devices:\n\n[1] /dev/watchdog\nIdentity: Software Watchdog\nDriver: softdog\n\
                    CAUTION: Not recommended for use with sbd.\n\n[2] /dev/watchdog1\nIdentity: X: Y\nDriver: iTCO\n";
        let found = parse_watchdogs(text);
        assert_eq!(found.keys().collect::<Vec<_>>(), ["/dev/watchdog", "/dev/watchdog1"]);
        assert_eq!(found["/dev/watchdog"].driver.as_deref(), Some("softdog"));
        let expected = serde_json::json!({"identity": "X: Y", "driver": "iTCO", "caution": null});
        assert_eq!(serde_json::json!(found["/dev/watchdog1"]), expected);
    }
}
