//! The process that checks a unit or a service for one resource, and publishes the verdict.

use std::io;
use std::sync::Arc;
use std::time::{Duration, Instant};

use cib_model::vip::{UNIT_FAILED, UNIT_INACTIVE};
use sys::poll::{EventFd, Interest, Poller};
use sys::rtnl;
use sys::signal::{SIGTERM, SignalFd};

use super::network::{Announcer, Interfaces};
use super::process::{self, Process};
use super::tracker::{IDLE_PAUSE, Publisher, Tracker};
use super::{Check, Config};
use crate::network_watcher;
use crate::script::Script;
use crate::systemd::{State, UnitWatch};

/// How late a heartbeat may be, beyond the interval and the timeout of the check.
const HEARTBEAT_MARGIN: Duration = Duration::from_secs(8);
/// How long the words of a failing program are kept. Each change of a node attribute makes the scheduler run, and a line with
/// the time or a measurement differs at every attempt.
const WORDS_KEPT: Duration = Duration::from_secs(10);

struct Watcher {
    tracker: Tracker,
    unit: Option<Arc<UnitWatch>>,
    inactive_since: Option<Instant>,
    publisher: Publisher,
    /// The last line of the failing program, and when it was taken.
    words: Option<(String, Instant)>,
}

impl Watcher {
    fn attempt(&mut self, state: State) -> Result<(), String> {
        let config = &self.tracker.config;
        if let Some(network) = &config.network {
            let interfaces =
                Interfaces::read().map_err(|error| format!("the network cannot be inspected: {error}"))?;
            network.verify(&interfaces).map_err(|fault| fault.cause)?;
        }
        if let Some(unit) = self.unit.as_ref().filter(|_| state != State::Running) {
            return Err(format!("{} is not active", unit.name()));
        }

        self.run_check().map_err(|error| match error.raw_os_error() {
            Some(number) => error.to_string().replace(&format!(" (os error {number})"), ""),
            None => error.to_string(),
        })
    }

    /// Of consecutive failures of a program, only the first is logged.
    fn run_check(&mut self) -> io::Result<()> {
        let config = &self.tracker.config;
        let Some(check) = &config.check else { return Ok(()) };
        let Check::Program(command) = check else { return check.run(None, config.timeout) };

        let mut script = Script::start(command, config.user.as_deref(), config.timeout)?;
        let earlier = self.words.take().filter(|(_, taken_at)| taken_at.elapsed() < WORDS_KEPT);
        let Err(error) = script.finish() else { return Ok(()) };
        if self.tracker.has_passed != Some(false) {
            script.log_messages(&config.id, true);
        }

        let Some(words) = script.last_words() else { return Err(error) };
        let (words, _) = self.words.insert(earlier.unwrap_or((words, Instant::now())));
        Err(io::Error::other(words.clone()))
    }

    fn check(&mut self) {
        let began = Instant::now();
        let state = self.unit.as_ref().map_or(State::Running, |unit| unit.state());
        let failure = self.attempt(state).err();
        self.tracker.count(failure, began);
        self.judge_unit(state, began);
    }

    /// A unit is briefly inactive during each restart.
    fn judge_unit(&mut self, state: State, now: Instant) {
        let Tracker { config, verdict, .. } = &mut self.tracker;
        if state == State::Running {
            self.inactive_since = None;
            verdict.dead_unit = None;
        } else if state == State::Failed {
            verdict.dead_unit = Some(UNIT_FAILED);
        } else if now - *self.inactive_since.get_or_insert(now) >= config.interval * (config.fall - 1) {
            verdict.dead_unit = Some(UNIT_INACTIVE);
        }
    }

    fn publish(&mut self) {
        if self.publisher.publish(vec![&mut self.tracker]) {
            // The node's role may depend on this check.
            network_watcher::wake();
        }
    }
}

/// Runs until SIGTERM.
pub(super) fn run(config: Config) -> io::Result<()> {
    let announced = config.announced().to_vec();
    let process = Process::of(&config.id);
    let heartbeat = process.register()?;
    process.set_announced(&announced)?;
    let patience = IDLE_PAUSE + config.timeout + HEARTBEAT_MARGIN;
    heartbeat.promise_next_within(patience)?;

    let poller = Poller::new()?;
    let signals = SignalFd::new(&[SIGTERM])?;
    let unit_changed = Arc::new(EventFd::new()?);
    let mut kernel = config.network.as_ref().map(|_| rtnl::Watcher::open()).transpose()?;
    poller.add(&signals, 0, Interest::READ)?;
    poller.add(&unit_changed, 0, Interest::READ)?;
    if let Some(kernel) = &kernel {
        poller.add(kernel, 0, Interest::READ)?;
    }

    let mut watcher = Watcher {
        unit: config.unit.as_ref().map(|name| UnitWatch::start(name, unit_changed.clone())),
        inactive_since: None,
        tracker: Tracker::new(config),
        publisher: Publisher::new(),
        words: None,
    };
    watcher.check();
    watcher.publish();
    process::report_ready();

    let mut announcer = Announcer::default();
    loop {
        let mut wake_at = watcher.tracker.due.min(Instant::now() + IDLE_PAUSE);
        if !announced.is_empty()
            && let Ok(interfaces) = Interfaces::read()
        {
            wake_at =
                announcer.announce(&interfaces, &announced, &[]).map_or(wake_at, |due| due.min(wake_at));
        }

        let mut events = Vec::new();
        heartbeat.promise_next_within(patience)?;
        poller.wait(&mut events, Some(wake_at.saturating_duration_since(Instant::now())))?;
        heartbeat.promise_next_within(patience)?;
        if signals.next_signal().is_some() {
            return Ok(());
        }

        unit_changed.clear();
        if let Some(kernel) = &mut kernel {
            for change in kernel.changes()? {
                announcer.note(&change);
            }
        }
        if !events.is_empty() || Instant::now() >= watcher.tracker.due {
            watcher.check();
        }
        watcher.publish();
    }
}
