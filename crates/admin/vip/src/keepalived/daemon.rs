//! The keepalived that runs on this host, under systemd or without it.

use std::net::IpAddr;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{fs, io};

use admin::service::{self, State};
use admin::{files, program};
use serde::{Deserialize, Serialize};
use sys::rtnl::Rtnl;

use super::{Service, read, state};

const NAME: &str = "keepalived";
const DEFAULT_FILE: &str = "/etc/keepalived/keepalived.conf";
/// How a stopped keepalived had been started, if not by systemd.
const SAVED_PROCESS: &str = "/run/relevo-keepalived.json";
/// The [`Scripts`] of a keepalived that is stopping.
const SAVED_SCRIPTS: &str = "/run/relevo-keepalived-scripts.json";
/// The file in /tmp to which keepalived writes its state on SIGUSR1.
const STATE_FILE: &str = "keepalived.data";
/// Together with [`TIMEOUT`], it is shorter than the timeout of a request to a node.
const SCRIPT_TIMEOUT: Duration = Duration::from_secs(40);
const TIMEOUT: Duration = Duration::from_secs(15);
/// How long keepalived may take to write its state, where the import can do without it.
const STATE_TIMEOUT: Duration = Duration::from_secs(3);
const POLL: Duration = Duration::from_millis(10);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Control {
    /// Returns as soon as the host has released these addresses, since keepalived takes another second to exit.
    Stop(Vec<IpAddr>),
    /// A master exits about a second after it has released its addresses, and its stop scripts may run longer.
    AwaitExit,
    /// Fails if another host answers for one of these addresses that this one has.
    RequireSoleHolder(Vec<IpAddr>),
    Start,
    Disable,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Inspection {
    pub host_name: String,
    pub is_running: bool,
    pub is_enabled: bool,
    /// With the placeholder of each instance without an address of which keepalived is the master.
    pub addresses: Vec<IpAddr>,
    pub services: Vec<Service>,
    pub refusals: Vec<String>,
}

#[derive(Serialize, Deserialize)]
struct Process {
    pid: i32,
    arguments: Vec<String>,
    directory: PathBuf,
}

/// Whether a process is a keepalived of root's outside any container. Its command line is run again as root.
fn is_keepalived(process: &Path) -> bool {
    let is_shared = |link| {
        fs::read_link(process.join(link)).ok() == fs::read_link(Path::new("/proc/self").join(link)).ok()
    };
    fs::read_to_string(process.join("comm")).is_ok_and(|name| name.trim_end() == NAME)
        && status_field(process, "Uid:").as_deref() == Some("0")
        && ["ns/net", "ns/pid"].into_iter().all(is_shared)
}

fn status_field(process: &Path, name: &str) -> Option<String> {
    let status = fs::read_to_string(process.join("status")).ok()?;
    status.lines().find_map(|line| line.strip_prefix(name)?.split_whitespace().next()).map(str::to_string)
}

impl Process {
    fn read(path: &Path) -> Option<Process> {
        let pid = path.file_name()?.to_str()?.parse().ok()?;
        if !is_keepalived(path) || is_keepalived(&Path::new("/proc").join(status_field(path, "PPid:")?)) {
            return None;
        }
        let arguments = fs::read_to_string(path.join("cmdline"))
            .ok()?
            .split_terminator('\0')
            .map(str::to_string)
            .collect();
        Some(Process { pid, arguments, directory: fs::read_link(path.join("cwd")).ok()? })
    }

    /// The parent of keepalived's processes.
    fn find() -> io::Result<Option<Process>> {
        let mut all: Vec<_> =
            fs::read_dir("/proc")?.flatten().filter_map(|entry| Process::read(&entry.path())).collect();
        if all.len() > 1 {
            return Err(io::Error::other(
                "several keepalived daemons are running; stop the right one yourself",
            ));
        }
        Ok(all.pop())
    }

    fn file(&self) -> PathBuf {
        self.directory.join(self.option('f', "use-file").unwrap_or(DEFAULT_FILE))
    }

    fn option(&self, short: char, long: &str) -> Option<&str> {
        let mut words = self.arguments.iter().map(String::as_str);
        while let Some(word) = words.next() {
            let attached = match word.strip_prefix("--") {
                Some(name) => name.strip_prefix(long).map(|rest| rest.trim_start_matches('=')),
                None => word.strip_prefix('-').and_then(|letters| {
                    letters.trim_start_matches(['n', 'l', 'D', 'P', 'd', 'R', 'G']).strip_prefix(short)
                }),
            };
            match attached {
                Some("") => return words.next(),
                Some(value) => return Some(value),
                None => {}
            }
        }
        None
    }
}

/// Some fields of /proc/PID/stat.
struct Stat {
    pid: u64,
    parent: u64,
    group: u64,
    session: u64,
}

impl Stat {
    fn read(process: &Path) -> Option<Stat> {
        let text = fs::read_to_string(process.join("stat")).ok()?;
        let mut fields = text.rsplit_once(") ")?.1.split(' ');
        fields.next().filter(|state| *state != "Z")?;

        let mut number = || fields.next()?.parse().ok();
        let pid = process.file_name()?.to_str()?.parse().ok()?;
        Some(Stat { pid, parent: number()?, group: number()?, session: number()? })
    }
}

/// Identifies what keepalived's scripts leave running. Each script has a process group in keepalived's session. The script
/// itself ends with keepalived, but the command that it is running continues.
#[derive(Serialize, Deserialize)]
struct Scripts {
    session: u64,
    /// The groups that had no running script when keepalived was stopped, such as a service that an earlier one has started.
    unrelated: Vec<u64>,
}

impl Scripts {
    fn of(process: &Process) -> io::Result<Scripts> {
        let own = Stat::read(&Path::new("/proc").join(process.pid.to_string()));
        let session = own.ok_or_else(|| io::Error::other("keepalived has just exited"))?.session;

        let all = Scripts { session, unrelated: Vec::new() }.running()?;
        let mut unrelated: Vec<u64> = all.iter().map(|one| one.group).collect();
        for leader in all.iter().filter(|one| one.group == one.pid) {
            if is_keepalived(&Path::new("/proc").join(leader.parent.to_string())) {
                unrelated.retain(|group| *group != leader.group);
            }
        }
        Ok(Scripts { session, unrelated })
    }

    fn running(&self) -> io::Result<Vec<Stat>> {
        let all = fs::read_dir("/proc")?.flatten().filter_map(|entry| Stat::read(&entry.path()));
        Ok(all.filter(|one| one.session == self.session && !self.unrelated.contains(&one.group)).collect())
    }
}

fn await_scripts() -> io::Result<()> {
    let Ok(saved) = fs::read(SAVED_SCRIPTS) else { return Ok(()) };
    let scripts: Scripts = serde_json::from_slice(&saved)?;
    files::remove(Path::new(SAVED_SCRIPTS))?;

    let began = Instant::now();
    while let Some(Stat { pid, .. }) = scripts.running()?.pop() {
        if began.elapsed() > SCRIPT_TIMEOUT {
            return Err(io::Error::other(format!("a script of keepalived (process {pid}) does not end")));
        }
        std::thread::sleep(POLL);
    }
    Ok(())
}

/// Makes keepalived write its state, and waits until `find` succeeds on the text. Returns `None` after `patience`.
fn ask<T>(process: &Process, patience: Duration, find: impl Fn(&str) -> Option<T>) -> io::Result<Option<T>> {
    // systemd may have given it a /tmp of its own.
    let directory = PathBuf::from(format!("/proc/{}/root/tmp", process.pid));
    let path = directory.join(STATE_FILE);
    let answer = || {
        // Any user can create the file.
        path.symlink_metadata().ok().filter(|file| file.uid() == 0)?;
        find(&fs::read_to_string(&path).ok()?)
    };

    // Hosts in namespaces may share the directory, and are asked at the same time.
    let lock = fs::File::open(&directory)?;
    wait_until("another program has locked /tmp", || Ok(lock.try_lock().is_ok()))?;
    // The file exists only after an earlier request.
    let _ = files::remove(&path);

    sys::signal::kill(process.pid, rustix::process::Signal::USR1.as_raw())?;
    let began = Instant::now();
    while answer().is_none() && began.elapsed() < patience {
        std::thread::sleep(POLL);
    }
    Ok(answer())
}

fn is_master(process: &Process, instance: &str) -> io::Result<bool> {
    let failure = format!("keepalived does not write the state of {instance} to /tmp/{STATE_FILE}");
    ask(process, TIMEOUT, |text| state::is_master(text, instance))?.ok_or_else(|| io::Error::other(failure))
}

/// The addresses that keepalived serves on this host although its file no longer has them. A keepalived that does not write
/// its state is judged by its file alone.
fn unlisted_addresses(process: &Process, found: &Inspection) -> io::Result<Vec<IpAddr>> {
    let listed: Vec<IpAddr> =
        found.services.iter().flat_map(|service| super::takeover::ips(&service.request)).collect();

    let mut served = ask(process, STATE_TIMEOUT, state::virtual_addresses)?.unwrap_or_default();
    served.retain(|ip| found.addresses.contains(ip) && !listed.contains(ip));
    Ok(served)
}

fn require_sole_holder(addresses: &[IpAddr]) -> io::Result<()> {
    let Some((ip, mac)) = agents::ipaddr2::rivals(addresses)?.pop_first() else { return Ok(()) };
    Err(io::Error::other(format!(
        "another host ({mac}) also answers for {ip}. If it runs keepalived, stop that, or add the host to --nodes"
    )))
}

/// The name that keepalived compares with `@NAME` lines, if it was started with one.
pub(super) fn config_id() -> Option<String> {
    Process::find().ok()??.option('i', "config-id").map(str::to_string)
}

/// The virtual IPs of a running keepalived, which must not be mistaken for the host's own addresses.
pub(crate) fn managed_addresses() -> Vec<IpAddr> {
    let translation = Process::find().ok().flatten().and_then(|process| read(&process.file()).ok());
    translation
        .iter()
        .flat_map(|found| &found.services)
        .flat_map(|service| super::takeover::ips(&service.request))
        .collect()
}

fn addresses() -> io::Result<Vec<IpAddr>> {
    Ok(Rtnl::open()?.addresses()?.iter().map(|address| address.ip).collect())
}

/// Reads the file of the running keepalived, or else `fallback` if that exists.
pub(crate) fn inspect(fallback: &Path) -> io::Result<Inspection> {
    let process = Process::find()?;
    let mut found = Inspection {
        host_name: admin::remote::ssh::host_name(),
        is_running: process.is_some(),
        is_enabled: service::any(State::Enabled, &[NAME]),
        addresses: addresses()?,
        ..Inspection::default()
    };

    let file = match &process {
        Some(process) => process.file(),
        None if fallback.exists() => fallback.into(),
        None => return Ok(found),
    };
    match read(&file) {
        Ok(translation) => {
            found.refusals = translation.refusals().map(ToString::to_string).collect();
            found.services = translation.services;
        }
        Err(error) => found.refusals = error.into_reports().iter().map(ToString::to_string).collect(),
    }

    for service in &found.services {
        if let Some((process, instance)) = process.as_ref().zip(service.without_address.as_ref())
            && is_master(process, instance)?
        {
            found.addresses.extend(super::takeover::ips(&service.request));
        }
    }

    // The handover names no file. It polls a keepalived that may be starting, and that a signal would then end.
    let is_handover = fallback.as_os_str().is_empty();
    if let Some(process) = process.filter(|_| !is_handover && found.refusals.is_empty()) {
        for ip in unlisted_addresses(&process, &found)? {
            found.refusals.push(format!(
                "keepalived serves {ip}, which is no longer in {}. Put it back, or reload keepalived to drop it",
                file.display()
            ));
        }
    }
    Ok(found)
}

fn systemctl(arguments: &[&str]) -> io::Result<()> {
    let output = program::output(sys::service::systemctl(arguments).arg(NAME))?;
    if output.code == 0 { Ok(()) } else { Err(io::Error::other(output.stderr.trim())) }
}

fn wait_until(failure: &str, is_done: impl Fn() -> io::Result<bool>) -> io::Result<()> {
    let began = Instant::now();
    while !is_done()? {
        if began.elapsed() > TIMEOUT {
            return Err(io::Error::other(failure));
        }
        std::thread::sleep(POLL);
    }
    Ok(())
}

fn await_exit() -> io::Result<()> {
    wait_until("keepalived does not stop", || Ok(Process::find()?.is_none()))
}

fn stop(virtual_ips: &[IpAddr]) -> io::Result<()> {
    let Some(process) = Process::find()? else { return Ok(()) };
    let is_released = || Ok(addresses()?.iter().all(|ip| !virtual_ips.contains(ip)));
    let is_backup = is_released()?;
    files::replace(Path::new(SAVED_SCRIPTS), &serde_json::to_vec(&Scripts::of(&process)?)?, 0o600)?;

    if service::any(State::Active, &[NAME]) {
        // The file exists only after an earlier import.
        let _ = files::remove(Path::new(SAVED_PROCESS));
        systemctl(&["stop", "--no-block"])?;
    } else {
        files::replace(Path::new(SAVED_PROCESS), &serde_json::to_vec(&process)?, 0o600)?;
        sys::signal::kill(process.pid, sys::signal::SIGTERM)?;
    }

    // A backup that still runs would take the addresses when the master stops.
    if is_backup {
        await_exit()?;
    }
    wait_until("keepalived does not release its addresses", is_released)
}

fn start() -> io::Result<()> {
    let Ok(saved) = fs::read(SAVED_PROCESS) else { return systemctl(&["start"]) };
    let process: Process = serde_json::from_slice(&saved)?;
    await_exit()?;

    let name = process.arguments.first().map_or(NAME, String::as_str);
    let mut spawn = sys::Spawn::new(name).args(process.arguments.iter().skip(1));
    spawn.directory = Some(process.directory);
    spawn.output = sys::child::Output::Discard;
    program::start(&spawn)?;
    files::remove(Path::new(SAVED_PROCESS))
}

impl Control {
    pub(crate) fn run(&self) -> io::Result<()> {
        match self {
            Control::Stop(addresses) => stop(addresses),
            Control::AwaitExit => await_exit().and_then(|()| await_scripts()),
            Control::RequireSoleHolder(addresses) => require_sole_holder(addresses),
            Control::Start => {
                // A stop script must not overtake those of the start, but one that hangs must not prevent it.
                let _ = await_scripts();
                start()
            }
            Control::Disable => systemctl(&["disable"]),
        }
    }
}
