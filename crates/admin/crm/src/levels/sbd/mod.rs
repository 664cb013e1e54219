//! The `sbd` level.

pub(super) mod request;
pub(super) mod setup;

use admin::sbd::{self, fencing, local};
use admin::{ForceFlag, Paths};
use xml::Document;

use self::setup::{Changed, Sbd, check_devices, enabled_settings, fence_devices, find_watchdog};
use super::cluster::services;
use crate::Error;
use crate::command::Skill::Administrator;
use crate::command::{ANY, Command, Level};
use crate::completion::{choice, files};
use crate::output::{error, info, say, warn};
use crate::peers::Peers;
use crate::shell::{Shell, unpack};

const PROPERTIES: [&str; 4] =
    ["stonith-enabled", "stonith-timeout", "stonith-watchdog-timeout", "priority-fencing-delay"];
/// The timeouts in the header of a disk are single bytes.
const MAX_TIMEOUT_S: u64 = 255;

#[derive(Debug, thiserror::Error)]
pub enum SbdError {
    #[error("SBD is not configured; set it up with 'crm cluster init sbd'")]
    NotConfigured,
    #[error("SBD is already configured; change it at the 'sbd' level, or replace it with crm --force")]
    AlreadyConfigured,
    #[error("{0}; is the package sbd installed?")]
    NoProgram(String),
    #[error("the fence agent {0} is not installed; install the package that provides it")]
    NoAgent(&'static str),
    #[error("there is no watchdog{}; load the driver of the hardware watchdog, or else softdog", .0.as_ref().map(|name| format!(" '{name}'")).unwrap_or_default())]
    NoWatchdog(Option<String>),
    #[error("{0} is not the absolute path of a block device")]
    NotBlockDevice(String),
    #[error("{0} is mounted or otherwise in use")]
    DeviceInUse(String),
    #[error("the disk {0} is given more than once")]
    RepeatedDevice(String),
    #[error("SBD can use at most {0} disks")]
    TooManyDevices(usize),
    #[error("{0} is not an SBD disk of this cluster")]
    UnknownDevice(String),
    #[error(
        "SBD needs at least one disk; use 'crm sbd purge', or 'crm --force cluster init sbd -S' for diskless SBD"
    )]
    LastDevice,
    #[error("this cluster uses diskless SBD; 'crm --force cluster init sbd -s DEVICE' gives it a disk")]
    Diskless,
    #[error("could not read the timeouts from {0}")]
    NoHeader(String),
    #[error(
        "'{0}' is not a valid setting; 'crm sbd help configure' lists them, and a timeout is 1 to {MAX_TIMEOUT_S} seconds"
    )]
    BadSetting(String),
    #[error("msgwait-timeout must be at least twice the watchdog timeout, which is {0} seconds")]
    ShortMsgwait(u64),
    #[error(
        "with a quorum device, diskless SBD needs a longer timeout; run 'crm sbd configure watchdog-timeout={0}'"
    )]
    TimeoutBelowQdevice(u64),
    #[error("{0}")]
    BadSettings(String),
    #[error(
        "the headers of {0} have different timeouts; overwrite them, or initialize them alike with 'sbd create'"
    )]
    HeadersDiffer(String),
    #[error("the SBD configuration has problems")]
    Unhealthy,
}

pub(super) static LEVEL: Level = Level::new(
    "sbd",
    "SBD fencing, with a watchdog and optionally shared disks",
    &[
        Command::new("status", "", "Show the state of SBD on all nodes", status).arguments(0, 0),
        Command::new(
            "configure",
            "show [disk_metadata|sysconfig|property]\n<setting>=<value>...",
            "Show or change the SBD configuration",
            configure,
        )
        .arguments(1, ANY)
        .completes(&[
            |_| {
                choice(&[
                    "show",
                    "watchdog-timeout=",
                    "watchdog-device=",
                    "msgwait-timeout=",
                    "allocate-timeout=",
                    "loop-timeout=",
                ])
            },
            |_| choice(&["disk_metadata", "sysconfig", "property"]),
        ])
        .skill(Administrator)
        .details(
            "The settings are watchdog-timeout and watchdog-device, and with disks also msgwait-timeout,\n\
                 allocate-timeout and loop-timeout. A change restarts the whole cluster, and adjusts its\n\
                 fencing timeouts.\n\nExample:\n  configure watchdog-timeout=30",
        ),
        Command::new("device", "add|remove <device>...", "Add or remove shared disks", device)
            .arguments(2, ANY)
            .completes(&[|_| choice(&["add", "remove"]), files])
            .skill(Administrator)
            .details("The data on an added disk is destroyed. A change restarts the whole cluster."),
        Command::new("purge", "", "Stop using SBD", purge)
            .arguments(0, 1)
            .skill(Administrator)
            .details("Restarts the whole cluster. Fencing is disabled unless there is another fence device."),
    ],
);

/// The value of a cluster property that is a duration, in seconds.
fn property_s(cib: &Document, name: &str) -> u64 {
    base::parse_interval_ms(unpack(cib).config.options.text(name).unwrap_or_default()).unwrap_or(0) / 1000
}

/// This node's configuration, with the timeouts on its disks.
fn current(shell: &Shell) -> Result<(Sbd, Peers), Error> {
    shell.place.must_be_live("SBD belongs to the real cluster")?;
    let sbd = Sbd::current(&Paths::default())?.ok_or(SbdError::NotConfigured)?;
    Ok((sbd, Peers::of_cluster(shell)?))
}

/// Separates `-F` and `--force` from the other words.
fn without_force(words: &[String]) -> (Vec<&str>, bool) {
    let (force, rest): (Vec<&str>, Vec<&str>) =
        words.iter().map(String::as_str).partition(|word| matches!(*word, "-F" | "--force"));
    (rest, !force.is_empty())
}

fn status(shell: &mut Shell, _: &[String]) -> Result<(), Error> {
    let sbd = enabled_settings(&Paths::default())?.ok_or(SbdError::NotConfigured)?;
    let peers = Peers::of_cluster(shell)?;
    say(&format!(
        "# Type of SBD:\n{} SBD configured",
        if sbd.disks.is_empty() { "Diskless" } else { "Disk-based" }
    ));
    let mut states = peers.run(sbd::status)?;
    states.sort_by(|a, b| a.node.cmp(&b.node));
    let settings = peers.run(sbd::node_configs)?;
    let width = states.iter().map(|state| state.node.len()).max().unwrap_or(0).max(4);
    say(&format!("\n# Status of sbd.service:\n{:width$} |Active  |Enabled |Watchdog", "Node"));
    for state in states {
        let [active, enabled] = [state.running, state.enabled]
            .map(|flag| flag.map_or("unknown", |is_set| if is_set { "YES" } else { "NO" }));
        let text =
            settings.iter().find(|(node, _)| *node == state.node).and_then(|(_, text)| text.as_deref());
        let own = text.map(sbd::config::settings);
        let watchdog = own.as_ref().map_or("unknown", |own| own.watchdog());
        say(&format!("{:width$} |{active:8}|{enabled:8}|{watchdog}", state.node));
        if let Some(Err(problem)) = own.map(|own| own.timeout_s()) {
            warn(&format!("{}: {problem}", state.node));
        }
    }
    for device in &sbd.disks {
        let slots = peers.run(|env| Ok(local::device_messages(env, device)))?;
        say(&format!("\n# Slots on {device}:\n{}", slots.unwrap_or_default()));
    }
    Ok(())
}

fn show(shell: &Shell, part: Option<&str>) -> Result<(), Error> {
    let wants = |name: &str| part.is_none_or(|part| part == name);
    if !["disk_metadata", "sysconfig", "property"].into_iter().any(wants) {
        return Err(Error::BadArguments);
    }
    let sbd = enabled_settings(&Paths::default())?.ok_or(SbdError::NotConfigured)?;
    let peers = Peers::over_ssh(shell)?;
    for device in sbd.disks.iter().filter(|_| wants("disk_metadata")) {
        say(&peers.run(|env| Ok(local::device_header(env, device)))?.unwrap_or_default());
    }
    if wants("sysconfig") {
        let settings = sbd::config::parse(&peers.run(|env| local::config_text(env.paths))?);
        settings.iter().for_each(|(name, value)| say(&format!("{name}={value}")));
    }
    if wants("property") {
        let cluster = unpack(&shell.load()?.1);
        PROPERTIES.iter().for_each(|name| {
            say(&format!("{name}={}", cluster.config.options.text(name).unwrap_or_default()))
        });
    }
    Ok(())
}

fn configure(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let (words, is_forced) = without_force(words);
    match words.as_slice() {
        [] => return Err(Error::BadArguments),
        ["show"] => return show(shell, None),
        ["show", part] => return show(shell, Some(part)),
        _ => {}
    }
    let (mut sbd, _) = current(shell)?;
    let (mut msgwait_s, mut changed) = (None, Changed::default());
    for word in words {
        let bad = || SbdError::BadSetting(word.into());
        let (name, value) = word.split_once('=').ok_or_else(bad)?;
        let seconds = || {
            value.parse::<u64>().ok().filter(|seconds| (1..=MAX_TIMEOUT_S).contains(seconds)).ok_or_else(bad)
        };
        match name {
            "watchdog-device" => {
                (sbd.watchdog, changed.watchdog) = (find_watchdog(Some(value))?, true);
                continue;
            }
            "watchdog-timeout" => (sbd.watchdog_timeout_s, sbd.msgwait_s) = (seconds()?, 2 * seconds()?),
            _ if sbd.devices.is_empty() => return Err(bad().into()),
            "msgwait-timeout" => msgwait_s = Some(seconds()?),
            "allocate-timeout" | "loop-timeout" => sbd.other_timeouts.set(name, &seconds()?.to_string()),
            _ => return Err(bad().into()),
        }
        sbd.new_devices.clone_from(&sbd.devices);
        changed.timeouts = true;
    }
    sbd.msgwait_s = msgwait_s.unwrap_or(sbd.msgwait_s);
    shell.with_force(is_forced, |shell| setup::apply(shell, &sbd, changed))
}

fn device(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let (words, is_forced) = without_force(words);
    let [action @ ("add" | "remove"), named @ ..] = words.as_slice() else { return Err(Error::BadArguments) };
    let named: Vec<String> = named
        .iter()
        .flat_map(|word| word.split(';'))
        .filter(|path| !path.is_empty())
        .map(str::to_string)
        .collect();
    let (mut sbd, _) = current(shell)?;
    if named.is_empty() {
        return Err(Error::BadArguments);
    }
    if sbd.devices.is_empty() {
        return Err(SbdError::Diskless.into());
    }
    shell.with_force(is_forced, |shell| {
        if *action == "add" {
            sbd.devices.extend_from_slice(&named);
            check_devices(&sbd.devices)?;
            shell.require_confirmation(&format!(
                "All data on {} will be destroyed. Continue",
                named.join(", ")
            ))?;
            sbd.new_devices = named;
        } else {
            if let Some(unknown) = named.iter().find(|path| !sbd.devices.contains(path)) {
                return Err(SbdError::UnknownDevice(unknown.clone()).into());
            }
            sbd.devices.retain(|path| !named.contains(path));
            if sbd.devices.is_empty() {
                return Err(SbdError::LastDevice.into());
            }
        }
        setup::apply(shell, &sbd, Changed { devices: true, ..Changed::default() })
    })
}

fn purge(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let (rest, is_forced) = without_force(words);
    if !rest.is_empty() {
        return Err(Error::BadArguments);
    }
    shell.place.must_be_live("SBD belongs to the real cluster")?;
    enabled_settings(&Paths::default())?.ok_or(SbdError::NotConfigured)?;
    let (cib, mut peers) = (shell.load()?.1, Peers::of_cluster(shell)?);
    shell.with_force(is_forced, |shell| services::confirm_restart(shell, "removing SBD"))?;
    peers.force.flags.push(ForceFlag::Force);
    peers.run(sbd::disable)?;
    let own: Vec<_> = fencing::devices(&cib).collect();
    if fence_devices(&cib).count() == own.len() {
        shell.configure_lines("property stonith-enabled=false\n")?;
        warn("fencing is now disabled, because the cluster has no other fence device");
    }
    if !own.is_empty() {
        shell.run(
            "crm",
            &["--force", "configure", "delete"]
                .into_iter()
                .chain(own.iter().map(|device| device.id()))
                .collect::<Vec<_>>(),
        )?;
    }
    services::while_stopped(&peers, || Ok(()))
}

/// `crm cluster health sbd`
pub(super) fn check(shell: &Shell) -> Result<(), Error> {
    let (sbd, peers) = current(shell)?;
    let cib = shell.load()?.1;
    let mut problems: Vec<String> = sbd.check_timeouts().err().iter().map(ToString::to_string).collect();
    for (name, least) in sbd.properties().into_iter().filter(|(name, least)| property_s(&cib, name) < *least)
    {
        problems
            .push(format!("{name} should be at least {least}; run 'crm configure property {name}={least}'"));
    }
    let stopped = peers.run(sbd::status)?.into_iter().filter(|state| state.running != Some(true));
    problems.extend(stopped.map(|state| format!("sbd is not running on {}", state.node)));
    if !sbd.devices.is_empty() && fencing::devices(&cib).next().is_none() {
        problems.push("the cluster has no fence device that uses the SBD disks".into());
    }
    problems.iter().for_each(error);
    if !problems.is_empty() {
        return Err(SbdError::Unhealthy.into());
    }
    info("The SBD configuration is consistent");
    Ok(())
}
