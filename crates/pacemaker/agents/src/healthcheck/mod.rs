//! `healthcheck`: publishes the health of an interface, a systemd unit or a service as a node attribute, for location rules.
//!
//! The resource is a [`watcher`] process, or a duty of the [`network_watcher`] if it checks only interfaces. A failed
//! check lowers the attribute; it is not a failure of the resource.

mod check;
mod level;
pub(crate) mod network;
pub(crate) mod process;
pub mod response;
pub(crate) mod tracker;
pub(crate) mod verdict;
mod watcher;

use std::io;
use std::ops::RangeInclusive;
use std::time::{Duration, SystemTime};

use base::{OcfExit, Task};
pub(crate) use check::Answer;
pub use check::{Check, InvalidCheck};
use cib_model::vip::Level;
use network::Network;
pub use network::own_addresses;
use process::{Process, unpublished_path};
pub use verdict::stable_attribute;
use verdict::{Manager, Verdict};

use crate::environment::{Described, metadata};
use crate::network_watcher::{self, Duty};
use crate::systemd::ShutdownOrder;
use crate::{Agent, Outcome, Parameters, log};

pub const AGENT: Agent = Agent {
    name: "healthcheck",
    providers: &["relevo"],
    metadata: describe,
    run,
    foreign: |_| None,
    is_stopped: |_| false,
    is_instant: |_, _| false,
};

pub const DEFAULT_TIMEOUT_MS: u32 = 2_000;
/// The valid values of `fall` and `rise`.
pub const COUNTS: RangeInclusive<u32> = 1..=100;
/// The valid values of `interval_ms` and `timeout_ms`.
pub const TIMES_MS: RangeInclusive<u32> = 10..=3_600_000;
/// The action with which `start` runs the watcher.
const WATCH: &str = "watch";
const WITHDRAW_TIMEOUT: Duration = Duration::from_secs(5);
const HUNG: &str = "the process that runs the checks does not respond";
const UNPUBLISHED: &str =
    "the check fails, but its result cannot be published; check the free space in /dev/shm and /run";
/// A watcher tries again within this time to publish a result.
const PUBLICATION_WAIT: Duration = tracker::IDLE_PAUSE.saturating_add(Duration::from_secs(1));

pub(crate) struct Config {
    pub id: String,
    node: String,
    pub trusts_first: bool,
    pub network: Option<Network>,
    unit: Option<String>,
    pub check: Option<Check>,
    user: Option<String>,
    stable_after: Option<Duration>,
    pub interval: Duration,
    pub timeout: Duration,
    pub fall: u32,
    rise: u32,
}

impl Config {
    pub fn announced(&self) -> &[std::net::IpAddr] {
        self.network.as_ref().map_or(&[], |network| &network.announced)
    }

    fn is_link_check(&self) -> bool {
        self.unit.is_none() && self.check.is_none()
    }

    fn has_lost_result(&self) -> bool {
        matches!(Manager::default().level(&self.id, &self.node), Ok(None))
    }

    pub fn read(parameters: &Parameters) -> Result<Config, String> {
        let number = |name: &str, default: u32, range: RangeInclusive<u32>| {
            let value = parameters.text(name).map_or(Some(default), |text| text.parse().ok());
            value
                .filter(|value| range.contains(value))
                .ok_or_else(|| format!("{name} must be a number from {} to {}", range.start(), range.end()))
        };
        let time = |name, default| number(name, default, TIMES_MS).map(|ms| Duration::from_millis(ms.into()));
        if parameters.text("check").and(parameters.text("command")).is_some() {
            return Err("check and command exclude each other".into());
        }

        let config = Config {
            id: parameters.id().into(),
            node: parameters.node().into(),
            trusts_first: parameters.is_true("trust_first", false),
            network: Network::read(parameters)?,
            unit: parameters.text("unit").map(str::to_string),
            check: Check::of_parameters(parameters.text("check"), parameters.text("command"))
                .map_err(|error| error.to_string())?,
            user: parameters.text("user").map(str::to_string),
            stable_after: parameters.text("stable_ms").map(|_| time("stable_ms", 0)).transpose()?,
            interval: time("interval_ms", 1_000)?,
            timeout: time("timeout_ms", DEFAULT_TIMEOUT_MS)?,
            fall: number("fall", 3, COUNTS)?,
            rise: number("rise", 3, COUNTS)?,
        };
        if config.network.is_none() && config.unit.is_none() && config.check.is_none() {
            return Err("at least one of interface, unit and check is required".into());
        }
        if config.unit.as_ref().is_some_and(|name| !crate::systemd::is_unit_name(name)) {
            return Err("unit is not the name of a systemd unit".into());
        }
        Ok(config)
    }
}

/// Whether a watcher on this node looks after the address, as for those of `relevo vip`.
pub(crate) fn is_watched(ip: std::net::IpAddr) -> bool {
    process::announced_addresses().contains(&ip)
}

/// Whether the link check of this address reports a fault that leaves another of its addresses working.
pub(crate) fn is_partly_working(ip: std::net::IpAddr) -> bool {
    let Ok(state) = network::Interfaces::read() else { return false };
    let mut checks =
        Duty::Link.all().into_values().filter_map(|parameters| Network::read(&parameters).ok()?);
    checks.any(|check| check.works_without(ip, &state))
}

/// The link checks of this address, each with its id.
fn link_checks(ip: std::net::IpAddr) -> Vec<(String, Network)> {
    let all = Duty::Link.all().into_iter();
    let checks = all.filter_map(|(id, parameters)| Some((id, Network::read(&parameters).ok()??)));
    checks.filter(|(_, check)| check.announced.contains(&ip)).collect()
}

/// Whether the link check of this address finds a fault of its interfaces now.
pub(crate) fn has_link_fault(ip: std::net::IpAddr) -> bool {
    let Ok(state) = network::Interfaces::read() else { return false };
    link_checks(ip).iter().any(|(_, check)| check.verify(&state).is_err())
}

/// Whether a recent fault of its interfaces may have removed this address, and the cluster manages it.
pub(crate) fn may_restore(ip: std::net::IpAddr) -> bool {
    link_checks(ip).iter().any(|(id, _)| network_watcher::has_seen_fault(id))
}

pub(crate) fn is_known_to_run(id: &str) -> bool {
    let is_working = network_watcher::is_doing(Duty::Link, id) || Process::of(id).is_working();
    is_working && !unpublished_path(id).exists()
}

pub(crate) fn watcher_pid(id: &str) -> Option<i32> {
    if Duty::Link.is_assigned(id) { network_watcher::pid() } else { Process::of(id).running_pid() }
}

fn run(action: &Task, parameters: &Parameters) -> Outcome {
    let id = parameters.id();
    let process = Process::of(id);
    let result = match (action, Config::read(parameters)) {
        _ if action.as_str() == network_watcher::ACTION => network_watcher::run(parameters),
        (Task::Stop, _) => stop(&process, parameters),
        (Task::Monitor | Task::Status, config) => match (process.is_running(), config) {
            (Ok(false), Ok(config))
                if process.is_started() && !parameters.is_probe() && !config.is_link_check() =>
            {
                // A failure of the monitor would withdraw the result, and restart what depends on the check.
                log::notice(id, "replacing the process, which has exited");
                start(&process, &config, true)
            }
            (Ok(false), _) if !Duty::Link.is_assigned(id) => return Outcome::of(OcfExit::NOT_RUNNING),
            (Ok(_), Ok(config)) if config.is_link_check() => {
                monitor_link(&process, &config, parameters).and_then(|()| verify_publication(id))
            }
            (Ok(true), Ok(config)) => {
                monitor(&process, &config, parameters.is_probe()).and_then(|()| verify_publication(id))
            }
            (other, _) => other.map(drop),
        },
        (_, Err(reason)) => return Outcome::because(OcfExit::NOT_CONFIGURED, reason),
        (Task::ValidateAll, _) => Ok(()),
        (Task::Start, Ok(config)) if config.is_link_check() => {
            network_watcher::assign(Duty::Link, parameters)
        }
        (Task::Start, Ok(config)) => start(&process, &config, false),
        (_, Ok(config)) if action.as_str() == WATCH => watcher::run(config),
        _ => return Outcome::because(OcfExit::UNIMPLEMENTED, format!("unsupported action '{action}'")),
    };
    Outcome::of_result(result)
}

/// Fails while the cluster does not know that the check fails. A stale result of a check that passes fails nothing.
fn verify_publication(id: &str) -> io::Result<()> {
    let marker = unpublished_path(id);
    if marker.exists() {
        // The controller may have been restarting.
        std::thread::sleep(PUBLICATION_WAIT);
    }
    if marker.exists() { Err(io::Error::other(UNPUBLISHED)) } else { Ok(()) }
}

fn monitor_link(process: &Process, config: &Config, parameters: &Parameters) -> io::Result<()> {
    // Earlier releases ran a process for each link check.
    if process.is_running()? || parameters.is_probe() && config.has_lost_result() {
        network_watcher::assign(Duty::Link, &parameters.with("trust_first", "true"))?;
        return process.stop();
    }
    network_watcher::repair()
}

fn start(process: &Process, config: &Config, is_replacement: bool) -> io::Result<()> {
    if let Some(unit) = &config.unit {
        ShutdownOrder::new(unit, &config.id).install();
    }
    process.start(WATCH, is_replacement)
}

fn monitor(process: &Process, config: &Config, is_probe: bool) -> io::Result<()> {
    // A probe may follow a restart of the cluster, which loses the attributes. A new watcher publishes them at once.
    if is_probe && config.has_lost_result() || process.is_outdated() {
        process.stop()?;
        return start(process, config, true);
    }
    if !process.is_hung() {
        return Ok(());
    }

    let mut verdict = Verdict::default();
    verdict.record(Level::Failed, Some(HUNG.into()), SystemTime::now());
    if let Err(error) = Manager::default().send(&verdict.changes(&config.id, None)) {
        log::warning(&config.id, &format!("cannot publish the result: {error}"));
    }
    Err(io::Error::other(HUNG))
}

fn stop(process: &Process, parameters: &Parameters) -> io::Result<()> {
    let id = parameters.id();
    process.stop()?;
    network_watcher::release(Duty::Link, id)?;
    if let Some(unit) = parameters.text("unit") {
        ShutdownOrder::new(unit, id).remove();
    }

    // There is usually no such file.
    let _ = std::fs::remove_file(unpublished_path(id));

    // A failed stop would get the node fenced, which is worse than a stale attribute.
    if let Err(error) = withdraw(id) {
        log::warning(id, &format!("cannot withdraw the result: {error}"));
    }
    Ok(())
}

/// Removes the attributes of a check, and waits at most [`WITHDRAW_TIMEOUT`] for a slow attribute manager.
fn withdraw(id: &str) -> io::Result<()> {
    let (done, finished) = std::sync::mpsc::channel();
    let changes = Verdict::default().changes(id, None);
    std::thread::Builder::new().spawn(move || {
        // The stop may have given up waiting.
        let _ = done.send(Manager::default().send(&changes));
    })?;

    finished.recv_timeout(WITHDRAW_TIMEOUT).map_err(io::Error::other)?.map_err(io::Error::other)
}

fn describe() -> String {
    let parameters = [
        (
            "interface",
            "string",
            "",
            "Network interfaces that must be up and have carrier, separated by spaces",
        ),
        ("configured", "string", "", "Network interfaces that must also have an address of their own"),
        ("network", "string", "", "Addresses in whose networks the node must have a working interface"),
        ("announce", "string", "", "Virtual IPs to announce repeatedly while this node has them"),
        ("unit", "string", "", "systemd unit that must be active"),
        (
            "check",
            "string",
            "",
            "http:// or https:// URL, tcp://HOST:PORT, or a program with unquoted arguments",
        ),
        (
            "command",
            "string",
            "",
            "Instead of check: a program with arguments that are quoted as for a shell",
        ),
        ("user", "string", "", "USER or USER:GROUP to run the program as, instead of root"),
        (
            "trust_first",
            "boolean",
            "false",
            "The node is healthy at once if the first check after the start passes",
        ),
        (
            "stable_ms",
            "integer",
            "",
            "Set the attribute ID-stable after the node has been healthy for this long",
        ),
        ("interval_ms", "integer", "1000", "Time between checks, in milliseconds"),
        ("timeout_ms", "integer", "2000", "Time after which a check has failed, in milliseconds"),
        ("fall", "integer", "3", "Consecutive failures after which the node is unhealthy"),
        ("rise", "integer", "3", "Consecutive successes after which the node is healthy"),
    ]
    .map(Described::optional);
    let actions = [
        ("start", "20s", "", ""),
        ("stop", "20s", "", ""),
        ("monitor", "20s", "10s", ""),
        ("validate-all", "20s", "", ""),
        ("meta-data", "5s", "", ""),
    ];
    let long = "Run this agent as a clone. It sets a node attribute that is named after the resource: 1000 while the node is \
                healthy, 0 while it is not, and 700 while it counts results in between. While checks fail, \
                ID-reason and ID-since give the cause and the time of the first failure.";
    metadata(
        (AGENT.name, "1.1"),
        "Records the result of health checks in a node attribute",
        long,
        &parameters,
        &actions,
    )
}
