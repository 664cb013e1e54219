//! The process that runs the checks of one resource and publishes their score.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use sys::child::Spawn;
use sys::poll::{EventFd, Interest, Poller};
use sys::rtnl::{self, Rtnl};
use sys::signal::{SIGTERM, SignalFd};

use super::level::{Counter, Level};
use super::{Config, check, reason_attribute};
use crate::systemd::UnitWatch;

/// An unchanged score is published again this often, in case the cluster has lost the node's attributes.
const REFRESH: Duration = Duration::from_secs(10);
const PUBLISH_TIMEOUT: Duration = Duration::from_secs(3);

/// Sets or deletes a transient attribute of this node.
pub(super) fn publish(name: &str, value: Option<&str>) -> io::Result<()> {
    let change = value.map_or("--delete".into(), |value| format!("--update={value}"));
    let spawn = Spawn::new(sys::child::own_program()).arg("attrd_updater").arg(format!("--name={name}"));
    check::execute(spawn.arg(change), PUBLISH_TIMEOUT)
}

/// A node attribute, and the value that it was last given.
struct Attribute {
    name: String,
    value: Option<String>,
    refresh_at: Instant,
}

impl Attribute {
    fn new(name: String) -> Attribute {
        Attribute { name, value: None, refresh_at: Instant::now() }
    }

    /// After a failure, the next call tries again.
    fn set(&mut self, value: Option<String>) {
        let now = Instant::now();
        if value != self.value || now >= self.refresh_at {
            self.refresh_at = if publish(&self.name, value.as_deref()).is_ok() { now + REFRESH } else { now };
            self.value = value;
        }
    }
}

/// The first reason why this node is not healthy.
fn failure(config: &Config, unit: Option<&UnitWatch>) -> Option<String> {
    if let Some(name) = &config.interface {
        match Rtnl::open().and_then(|mut kernel| kernel.link(name)) {
            Ok(link) if link.is_running() => {}
            Ok(_) => return Some(format!("{name} is down")),
            Err(error) => return Some(format!("{name}: {error}")),
        }
    }
    if let Some(unit) = unit.filter(|unit| !unit.is_active()) {
        return Some(format!("{} is not active", unit.name()));
    }
    config.check.as_ref()?.run(config.timeout).err().map(|error| format!("the check fails: {error}"))
}

/// Runs until SIGTERM. It prints one line once it has the first result.
pub(super) fn run(config: &Config) -> io::Result<()> {
    let (poller, signals, unit_changed) =
        (Poller::new()?, SignalFd::new(&[SIGTERM])?, Arc::new(EventFd::new()?));
    let mut kernel = config.interface.as_ref().map(|_| rtnl::Watcher::open()).transpose()?;
    poller.add(&signals, 0, Interest::READ)?;
    poller.add(&unit_changed, 0, Interest::READ)?;
    if let Some(kernel) = &kernel {
        poller.add(kernel, 0, Interest::READ)?;
    }
    let unit = config.unit.as_ref().map(|name| UnitWatch::start(name, unit_changed.clone()));
    let [mut score, mut reason] =
        [config.attribute.clone(), reason_attribute(&config.attribute)].map(Attribute::new);
    let mut counter = Counter::new(config.fall, config.rise);
    let (mut due, mut previous) = (Instant::now(), None);
    while signals.next_signal().is_none() {
        let began = Instant::now();
        let failure = failure(config, unit.as_deref());
        let has_passed = failure.is_none();
        // An event counts only if it changes the result, or else a burst of events would shorten the hold time.
        if began >= due || previous != Some(has_passed) {
            due = began + config.interval;
            let level = counter.count(has_passed);
            score.set(Some(level.score().to_string()));
            if level != Level::Uncertain {
                reason.set(failure);
            }
        }
        if previous.replace(has_passed).is_none() {
            io::Write::write_all(&mut io::stdout(), b"\n")?;
        }
        poller.wait(&mut Vec::new(), Some(due.saturating_duration_since(Instant::now())))?;
        unit_changed.clear();
        if let Some(kernel) = &mut kernel {
            kernel.changes()?;
        }
    }
    Ok(())
}
