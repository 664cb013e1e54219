//! Runs alert agents with a concurrency limit and timeouts, so that they never delay the cluster.

use std::collections::{BTreeMap, VecDeque};
use std::io;

use controller::alerts::{Alert, Event, Moment};
use pacemaker_core::Level;
use remote::server::AlertCall;
use sys::child::{Child, ChildExit, Spawn};
use sys::poll::{Interest, Poller};

use crate::log::Log;

/// The first poller token for alert agents.
pub(crate) const FIRST_TOKEN: u64 = 1 << 41;
const LOG_NAME: &str = "pacemaker-execd";
/// Maximum concurrent alert agents. When a thousand resources start, the starts matter more than their alerts.
const RUNNING_MAX: usize = 8;
/// Maximum queued alerts; further events are dropped.
const WAITING_MAX: usize = 10_000;
const SIGKILL: i32 = 9;

#[derive(Debug)]
struct Running {
    child: Child,
    id: String,
    path: String,
    until_ms: u64,
}

/// The alerts of this node.
pub(crate) struct Alerts {
    log: Log,
    waiting: VecDeque<AlertCall>,
    running: BTreeMap<u64, Running>,
    next_token: u64,
}

/// The call of an alert's agent for an event that happens now.
pub(crate) fn call(alert: &Alert, event: &Event, number: u64) -> AlertCall {
    let now = sys::clock::local_now();
    let print = |format: &str| jiff::fmt::strtime::format(format, &now).ok();
    let microseconds = now.timestamp().subsec_microsecond().unsigned_abs();
    let moment = Moment { epoch_s: now.timestamp().as_second(), microseconds, print: &print };
    AlertCall {
        id: alert.id.clone(),
        path: alert.path.clone(),
        timeout_ms: alert.timeout_ms,
        environment: alert.environment(event, number, base::PACEMAKER_VERSION, &moment),
    }
}

fn launch(call: &AlertCall) -> io::Result<Child> {
    let mut spawn = Spawn::new(&call.path).env("LC_ALL", "C");
    for (name, value) in &call.environment {
        spawn = spawn.env(name, value);
    }
    // As upstream does: an alert agent needs no root privileges.
    if rustix::process::geteuid().is_root() {
        let (user, group) = crate::accounts::daemon_ids()
            .ok_or_else(|| io::Error::other("the name service does not answer"))?;
        spawn.user = user.zip(group);
    }
    spawn.launch()
}

impl Alerts {
    pub fn new(log: Log) -> Alerts {
        Alerts { log, waiting: VecDeque::new(), running: BTreeMap::new(), next_token: 0 }
    }

    pub fn poll_timeout(&self) -> Option<u64> {
        self.running.values().map(|running| running.until_ms).min()
    }

    /// Runs an alert agent as soon as there is room.
    pub fn run(&mut self, poller: &Poller, call: AlertCall) {
        if self.waiting.len() >= WAITING_MAX {
            return self.log.warning(LOG_NAME, "The alert queue is full: dropping alerts");
        }
        self.waiting.push_back(call);
        self.start_waiting(poller);
    }

    fn start_waiting(&mut self, poller: &Poller) {
        while self.running.len() < RUNNING_MAX {
            let Some(call) = self.waiting.pop_front() else { return };
            let child = match launch(&call) {
                Ok(child) => child,
                Err(error) => {
                    self.log_failure(&call.id, &call.path, &error);
                    continue;
                }
            };
            let token = FIRST_TOKEN + self.next_token;
            self.next_token += 1;
            let fds = [Some(child.exit_fd()), child.stdout_fd(), child.stderr_fd()];
            for fd in fds.into_iter().flatten() {
                let _ = poller.add(fd, token, Interest::READ);
            }
            let until_ms = sys::clock::monotonic_ms().saturating_add(call.timeout_ms);
            self.running.insert(token, Running { child, id: call.id, path: call.path, until_ms });
        }
    }

    fn log_failure(&self, id: &str, path: &str, error: &io::Error) {
        self.log.notice(LOG_NAME, &format!("Could not send alert {id}: {path}: {error}"));
    }

    /// An alert agent has produced output or exited.
    pub fn ready(&mut self, poller: &Poller, token: u64) {
        let Some(running) = self.running.get_mut(&token) else { return };
        running.child.read_output();
        let Some(exit) = running.child.try_wait().ok().flatten() else { return };
        let Some(mut running) = self.running.remove(&token) else { return };
        for fd in [Some(running.child.exit_fd()), running.child.stdout_fd(), running.child.stderr_fd()] {
            let _ = fd.map(|fd| poller.remove(fd));
        }
        running.child.read_output();
        if let Some(error) = running.child.take_launch_error() {
            self.log_failure(&running.id, &running.path, &error);
            return self.start_waiting(poller);
        }

        let end = match exit {
            ChildExit::Code(0) => None,
            ChildExit::Code(code) => Some(format!("exited with status {code}")),
            ChildExit::Signal(signal) => Some(format!("was killed by signal {signal}")),
        };
        let level = if end.is_some() { Level::Notice } else { Level::Debug };
        if let Some(end) = end {
            self.log.notice(LOG_NAME, &format!("Alert {} {end}", running.id));
        }
        for line in String::from_utf8_lossy(running.child.stderr()).lines().take(MAX_LOGGED_LINES) {
            self.log.line(LOG_NAME, level, &format!("alert {} error output [ {line} ]", running.id));
        }
        self.start_waiting(poller);
    }

    /// Kills alert agents that have timed out.
    pub fn handle_timeout(&mut self, now_ms: u64) {
        for running in self.running.values_mut().filter(|running| running.until_ms <= now_ms) {
            self.log.notice(LOG_NAME, &format!("Alert {} timed out: killing its agent", running.id));
            let _ = running.child.signal_group(SIGKILL);
            running.until_ms = u64::MAX;
        }
    }
}

/// Maximum lines of an agent's stderr that are logged.
const MAX_LOGGED_LINES: usize = 20;
