//! `healthcheck`: publishes the health of an interface, a systemd unit or a service as a node attribute, for location rules.
//!
//! The resource is a [`watcher`] process, which holds a lock on its PID file. A failed check lowers the attribute; it is not a
//! failure of the resource.

mod check;
mod level;
mod watcher;

use std::fs::{File, TryLockError};
use std::io::{self, Read, Write};
use std::ops::RangeInclusive;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use base::{OcfExit, Task};
pub use check::{Check, InvalidCheck};
pub use level::{Level, STICKINESS};
use sys::signal::{SIGKILL, SIGTERM};

use crate::environment::{Described, metadata};
use crate::{Agent, Outcome, Parameters};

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
const DIRECTORY: &str = "/run/relevo-healthcheck";
/// The action with which `start` runs the watcher.
const WATCH: &str = "watch";
const MAX_TIMEOUT_MS: u32 = 10_000;
/// The watcher may finish its current check before it is killed.
const STOP_GRACE: Duration = Duration::from_millis(MAX_TIMEOUT_MS as u64 + 1_000);
const STOP_POLL: Duration = Duration::from_millis(5);

/// The node attribute that says why the check with this attribute fails.
pub fn reason_attribute(attribute: &str) -> String {
    format!("{attribute}-reason")
}

struct Config {
    attribute: String,
    interface: Option<String>,
    unit: Option<String>,
    check: Option<Check>,
    interval: Duration,
    timeout: Duration,
    fall: u32,
    rise: u32,
}

impl Config {
    fn read(parameters: &Parameters) -> Result<Config, String> {
        let number = |name: &str, default: u32, range: RangeInclusive<u32>| {
            let value = parameters.text(name).map_or(Some(default), |text| text.parse().ok());
            value
                .filter(|value| range.contains(value))
                .ok_or_else(|| format!("{name} must be a number from {} to {}", range.start(), range.end()))
        };
        let config = Config {
            attribute: resource_id(parameters).into(),
            interface: parameters.text("interface").map(str::to_string),
            unit: parameters.text("unit").map(str::to_string),
            check: parameters
                .text("check")
                .map(str::parse::<Check>)
                .transpose()
                .map_err(|error| error.to_string())?,
            interval: Duration::from_millis(number("interval_ms", 1_000, 10..=600_000)?.into()),
            timeout: Duration::from_millis(
                number("timeout_ms", DEFAULT_TIMEOUT_MS, 10..=MAX_TIMEOUT_MS)?.into(),
            ),
            fall: number("fall", 3, COUNTS)?,
            rise: number("rise", 3, COUNTS)?,
        };
        if config.interface.is_none() && config.unit.is_none() && config.check.is_none() {
            return Err("at least one of interface, unit and check is required".into());
        }
        if config.unit.as_ref().is_some_and(|name| !crate::systemd::is_unit_name(name)) {
            return Err("unit is not the name of a systemd unit".into());
        }
        Ok(config)
    }
}

/// The id without the number of a clone instance.
fn resource_id(parameters: &Parameters) -> &str {
    parameters.instance.split(':').next().unwrap_or_default()
}

fn pid_file(id: &str) -> PathBuf {
    Path::new(DIRECTORY).join(format!("{id}.pid"))
}

fn run(action: &Task, parameters: &Parameters) -> Outcome {
    let id = resource_id(parameters);
    let result = match (action, Config::read(parameters)) {
        (Task::Stop, _) => stop(id),
        (Task::Monitor | Task::Status, _) => match is_running(id) {
            Ok(false) => return Outcome::of(OcfExit::NOT_RUNNING),
            other => other.map(drop),
        },
        (_, Err(reason)) => return Outcome::because(OcfExit::NOT_CONFIGURED, reason),
        (Task::ValidateAll, _) => Ok(()),
        (Task::Start, _) => start(id),
        (_, Ok(config)) if action.as_str() == WATCH => watch(id, &config),
        _ => return Outcome::because(OcfExit::UNIMPLEMENTED, format!("unsupported action '{action}'")),
    };
    match result {
        Ok(()) => Outcome::of(OcfExit::OK),
        Err(error) => Outcome::because(OcfExit::UNKNOWN_ERROR, error.to_string()),
    }
}

fn is_running(id: &str) -> io::Result<bool> {
    let file = match File::open(pid_file(id)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
        other => other?,
    };
    match file.try_lock_shared() {
        Ok(()) => Ok(false),
        Err(TryLockError::WouldBlock) => Ok(true),
        Err(TryLockError::Error(error)) => Err(error),
    }
}

fn start(id: &str) -> io::Result<()> {
    if is_running(id)? {
        return Ok(());
    }
    std::fs::create_dir_all(DIRECTORY)?;
    File::create(pid_file(id))?;
    let (mut ready, output) = io::pipe()?;
    Command::new(sys::child::own_program())
        .args([AGENT.name, WATCH])
        .process_group(0)
        .current_dir("/")
        .stdin(Stdio::null())
        .stdout(output)
        .stderr(Stdio::null())
        .spawn()?;
    ready.read_exact(&mut [0]).map_err(|_| io::Error::other("the process that runs the checks has exited"))
}

fn watch(id: &str, config: &Config) -> io::Result<()> {
    let mut file = File::options().write(true).open(pid_file(id))?;
    file.lock()?;
    file.write_all(std::process::id().to_string().as_bytes())?;
    watcher::run(config)
}

fn stop(id: &str) -> io::Result<()> {
    let began = Instant::now();
    while is_running(id)? {
        if let Ok(pid @ 2..) = std::fs::read_to_string(pid_file(id))?.parse() {
            // The process may have exited meanwhile.
            let _ = sys::signal::kill(pid, if began.elapsed() < STOP_GRACE { SIGTERM } else { SIGKILL });
        }
        std::thread::sleep(STOP_POLL);
    }
    for name in [id, &reason_attribute(id)] {
        // A failed stop would get the node fenced, which is worse than a stale attribute.
        let _ = watcher::publish(name, None);
    }
    Ok(())
}

fn describe() -> String {
    let parameters = [
        ("interface", "string", "", "Network interface that must be up and have carrier"),
        ("unit", "string", "", "systemd unit that must be active"),
        (
            "check",
            "string",
            "",
            "http:// or https:// URL, tcp://HOST:PORT, or absolute path of a program with its arguments",
        ),
        ("interval_ms", "integer", "1000", "Time between checks, in milliseconds"),
        ("timeout_ms", "integer", "2000", "Time after which a check has failed, in milliseconds"),
        ("fall", "integer", "3", "Consecutive failures after which the node is unhealthy"),
        ("rise", "integer", "3", "Consecutive successes after which the node is healthy"),
    ]
    .map(|(name, kind, default, short)| Described {
        name,
        kind,
        required: false,
        marks: "",
        default,
        short,
        long: short,
    });
    let actions = [
        ("start", "20s", "", ""),
        ("stop", "20s", "", ""),
        ("monitor", "20s", "10s", ""),
        ("validate-all", "20s", "", ""),
        ("meta-data", "5s", "", ""),
    ];
    let long = "Run this agent as a clone. It sets a node attribute that is named after the resource: 1000 while the node is \
                healthy, 0 while it is not, and 700 while it counts results in between. Use it as the score-attribute of a \
                location rule, for a resource with a stickiness of 800.";
    metadata(
        (AGENT.name, "1.1"),
        "Records the result of health checks in a node attribute",
        long,
        &parameters,
        &actions,
    )
}
