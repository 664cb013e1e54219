//! The process that runs the checks of one resource and publishes their verdict.

use std::io::{self, Write};
use std::sync::Arc;
use std::time::{Duration, Instant, SystemTime};

use cib_model::vip::Level;
use sys::poll::{EventFd, Interest, Poller};
use sys::rtnl;
use sys::signal::{SIGTERM, SignalFd};

use super::Config;
use super::level::Counter;
use super::network::Announcer;
use super::process::Process;
use super::verdict::Verdict;
use crate::systemd::UnitWatch;

/// An unchanged verdict is published again this often, in case the cluster has lost the node's attributes.
const REFRESH: Duration = Duration::from_secs(10);
/// The longest pause while only the kernel's events can change the verdict, and after a failure to publish it.
const IDLE_PAUSE: Duration = Duration::from_secs(2);
/// How late a heartbeat may be, beyond the interval and the timeout of the check.
const HEARTBEAT_MARGIN: Duration = Duration::from_secs(8);

struct Watcher<'a> {
    config: &'a Config,
    unit: Option<Arc<UnitWatch>>,
    counter: Counter,
    verdict: Verdict,
    has_passed: Option<bool>,
    healthy_since: Option<Instant>,
    check_at: Instant,
    published: Option<Verdict>,
    refresh_at: Instant,
}

impl Watcher<'_> {
    fn attempt(&self) -> Result<(), String> {
        let config = self.config;
        if let Some(network) = &config.network {
            network.verify()?;
        }
        if let Some(unit) = self.unit.as_ref().filter(|unit| !unit.is_active()) {
            return Err(format!("{} is not active", unit.name()));
        }
        let Some(check) = &config.check else { return Ok(()) };
        check.run(config.user.as_deref(), config.timeout).map_err(|error| format!("the check fails: {error}"))
    }

    fn check(&mut self) {
        let began = Instant::now();
        let wall_time = SystemTime::now();
        let failure = self.attempt().err();
        let has_passed = failure.is_none();

        // An event counts only if it changes the result, or else a burst of events would shorten the hold time.
        let previous = self.has_passed.replace(has_passed);
        if began < self.check_at && previous == Some(has_passed) {
            return;
        }
        // An address does not start without a healthy result, so counting to `rise` would delay every cold start.
        if previous.is_none() && has_passed && self.config.trusts_first {
            self.counter.assume_healthy();
        }
        let level = self.counter.count(has_passed);
        self.verdict.record(level, failure, wall_time);

        match level {
            Level::Healthy => self.healthy_since = self.healthy_since.or(Some(began)),
            Level::Failed => self.healthy_since = None,
            Level::Uncertain => {}
        }
        let stability = self.healthy_since.zip(self.config.stable_after);
        self.verdict.is_stable = stability.is_some_and(|(since, needed)| since.elapsed() >= needed);

        let needs_polling = level == Level::Uncertain || self.unit.is_some() || self.config.check.is_some();
        self.check_at = began + if needs_polling { self.config.interval } else { IDLE_PAUSE };
    }

    fn publish(&mut self) {
        let now = Instant::now();
        if now >= self.refresh_at {
            self.published = None;
            self.refresh_at = now + REFRESH;
        }

        let result = self.verdict.publish(&self.config.id, self.published.as_ref());
        self.published = result.is_ok().then(|| self.verdict.clone());
        if result.is_err() {
            self.refresh_at = now + IDLE_PAUSE;
        }
    }
}

/// Runs until SIGTERM. It prints one line once it has published the first result.
pub(super) fn run(config: &Config) -> io::Result<()> {
    let announced = config.network.as_ref().map_or(&[][..], |network| &network.announced);
    let heartbeat = Process::of(&config.id).register(announced)?;
    let patience = config.interval.min(REFRESH) + config.timeout + HEARTBEAT_MARGIN;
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
        config,
        unit: config.unit.as_ref().map(|name| UnitWatch::start(name, unit_changed.clone())),
        counter: Counter::new(config.fall, config.rise),
        verdict: Verdict::default(),
        has_passed: None,
        healthy_since: None,
        check_at: Instant::now(),
        published: None,
        refresh_at: Instant::now(),
    };
    watcher.check();
    watcher.publish();
    // After a slow first check, the start no longer waits for this.
    sys::signal::ignore_sigpipe();
    let _ = io::stdout().write_all(b"\n");

    let mut announcer = Announcer::default();
    loop {
        let mut wake_at = watcher.check_at.min(watcher.refresh_at);
        if !announced.is_empty() {
            wake_at = announcer.announce(announced).map_or(wake_at, |due| due.min(wake_at));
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
        if !events.is_empty() || Instant::now() >= watcher.check_at {
            watcher.check();
        }
        watcher.publish();
    }
}
