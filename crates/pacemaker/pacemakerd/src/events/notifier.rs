//! Runs `relevo notify deliver` on the DC whenever a notification may be due. A thread waits for that process, so a slow
//! recipient delays neither the cluster nor its shutdown.

use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, Write};
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, SyncSender, sync_channel};
use std::time::Duration;

use event_log::notification::{Attempt, Progress, TEST_ATTRIBUTE, Target, Test, TestStage};
use event_log::{Entry, Event};
use pacemaker_core::Pacemaker;

use crate::events::announcements::{Announcer, now_ms};
use crate::log::Log;

const LOG_NAME: &str = "pacemakerd";
/// The pause before each run, in which a burst of events ends and reaches the disk.
const PAUSE: Duration = Duration::from_secs(1);
/// The pause after a run that has failed as a whole.
const RETRY: Duration = Duration::from_secs(60);
/// The attempts that are kept in memory, so that a full disk does not cause the same message to be sent again and again.
const REMEMBERED_MAX: usize = 1_000;

pub struct Notifier {
    /// This node is the DC, and there are targets.
    is_active: Arc<AtomicBool>,
    /// Whether this node was the DC, and the version of the configuration, when that was determined.
    checked: Option<(bool, cib::Epochs)>,
    news: SyncSender<()>,
    /// The last value of [`TEST_ATTRIBUTE`].
    test: String,
    tests: SyncSender<String>,
}

impl Notifier {
    pub fn start(log: Log, announcer: Announcer) -> Notifier {
        let ((news, waiting), is_active) = (sync_channel(1), Arc::new(AtomicBool::new(false)));
        let (tests, requested) = sync_channel(1);
        let test_log = log.clone();
        std::thread::spawn(move || send_tests(&requested, &test_log));

        let worker = Worker { log, announcer, is_active: is_active.clone(), attempts: VecDeque::new() };
        std::thread::spawn(move || worker.serve(&waiting));
        Notifier { is_active, checked: None, news, test: String::new(), tests }
    }

    /// Call once per iteration of the event loop.
    pub fn follow(&mut self, pacemaker: &Pacemaker) {
        if let Some(value) = pacemaker.own_attribute(TEST_ATTRIBUTE).filter(|value| *value != self.test) {
            self.test = value.into();
            if serde_json::from_str(value).is_ok_and(|test: Test| test.stage == TestStage::Requested) {
                // The command reports a node that is too busy to answer.
                let _ = self.tests.try_send(value.into());
            }
        }

        let state = (pacemaker.controller().is_dc(), pacemaker.copy().epochs());
        if self.checked.replace(state) != Some(state) {
            self.is_active.store(state.0 && !Target::all(pacemaker.copy()).is_empty(), Ordering::Relaxed);
            self.note_event();
        }
    }

    pub fn note_event(&self) {
        if self.is_active.load(Ordering::Relaxed) {
            // If the channel is full, a run is pending already.
            let _ = self.news.try_send(());
        }
    }
}

impl Drop for Notifier {
    fn drop(&mut self) {
        self.is_active.store(false, Ordering::Relaxed);
    }
}

/// Tests and real messages come from processes with the same environment.
fn notify(action: &str) -> Command {
    let mut command = Command::new(runner::process::OWN_PROGRAM);
    command.arg0("relevo").args(["notify", action]);
    sys::child::reset_signals(&mut command);
    command
}

fn send_tests(requests: &Receiver<String>, log: &Log) {
    for request in requests {
        let error = match notify("deliver-test").arg(request).output() {
            Ok(output) if output.status.success() => continue,
            Ok(output) => String::from_utf8_lossy(&output.stderr).into_owned(),
            Err(error) => error.to_string(),
        };
        log.warning(LOG_NAME, &format!("Cannot send a test message: {}", error.trim()));
    }
}

struct Worker {
    log: Log,
    announcer: Announcer,
    is_active: Arc<AtomicBool>,
    attempts: VecDeque<Entry>,
}

impl Worker {
    fn serve(mut self, news: &Receiver<()>) {
        let mut wait = Duration::MAX;
        while news.recv_timeout(wait) != Err(RecvTimeoutError::Disconnected) {
            std::thread::sleep(PAUSE);
            wait = Duration::MAX;
            if self.is_active.load(Ordering::Relaxed) {
                wait = self.deliver().unwrap_or_else(|error| {
                    self.log.warning(LOG_NAME, &format!("Cannot send notifications: {error}"));
                    RETRY
                });
            }
        }
    }

    /// Returns the time until the next run.
    fn deliver(&mut self) -> io::Result<Duration> {
        let mut command = notify("deliver");
        let mut child =
            command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
        if let Some(mut input) = child.stdin.take() {
            let attempts: String = self.attempts.iter().map(|entry| entry.to_line() + "\n").collect();
            // If the process has ended already, its exit status says why.
            let _ = input.write_all(attempts.as_bytes());
        }
        let mut wait = Duration::MAX;
        let lines =
            child.stdout.take().into_iter().flat_map(|it| BufReader::new(it).lines().map_while(Result::ok));
        for progress in lines.filter_map(|line| serde_json::from_str(&line).ok()) {
            match progress {
                Progress::Attempted(attempt) => self.record(attempt),
                Progress::Pending(ms) => wait = wait.min(Duration::from_millis(ms).saturating_sub(PAUSE)),
            }
        }
        let output = child.wait_with_output()?;
        if !output.status.success() {
            let errors = String::from_utf8_lossy(&output.stderr);
            return Err(io::Error::other(format!("{} ({})", errors.trim(), output.status)));
        }
        Ok(wait)
    }

    fn record(&mut self, attempt: Attempt) {
        let Attempt { incident, target, .. } = &attempt;
        match &attempt.failure {
            None => self.log.notice(LOG_NAME, &format!("Notified {target} of incident {incident}")),
            Some(reason) => {
                self.log.warning(
                    LOG_NAME,
                    &format!("Could not notify {target} of incident {incident}: {reason}"),
                );
            }
        }
        let entry = Entry::new(now_ms(), Event::Notified(attempt));
        if self.attempts.len() >= REMEMBERED_MAX {
            self.attempts.pop_front();
        }
        self.attempts.push_back(entry.clone());
        self.announcer.announce(entry);
    }
}
