//! Sends messages through `relevo notify`. A thread waits for each such process, so a slow recipient delays neither the
//! cluster nor its shutdown.

use std::io::{self, Write};
use std::os::unix::process::CommandExt;
use std::process::{Command, Stdio};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use event_log::notification::{Attempt, Due, TEST_ATTRIBUTE, Test, TestStage};
use pacemaker_core::Pacemaker;

use crate::log::Log;

const LOG_NAME: &str = "pacemakerd";

/// Answers requests for test messages.
pub struct Notifier {
    /// The last value of [`TEST_ATTRIBUTE`].
    test: String,
    tests: SyncSender<String>,
}

impl Notifier {
    pub fn start(log: Log) -> Notifier {
        let (tests, requested) = sync_channel(1);
        std::thread::spawn(move || send_tests(&requested, &log));
        Notifier { test: String::new(), tests }
    }

    /// Call once per iteration of the event loop. Returns the id of a target that has just accepted a test from this node.
    pub fn follow(&mut self, pacemaker: &Pacemaker) -> Option<String> {
        let value = pacemaker.own_attribute(TEST_ATTRIBUTE).filter(|value| *value != self.test)?;
        self.test = value.into();

        let test: Test = serde_json::from_str(value).ok()?;
        if test.stage == TestStage::Requested {
            // The command reports a node that is too busy to answer.
            let _ = self.tests.try_send(value.into());
        }
        (test.stage == TestStage::Sent).then_some(test.target)
    }
}

/// Tests and real messages come from processes with the same environment.
fn relevo(words: &[&str]) -> Command {
    let mut command = Command::new(runner::process::OWN_PROGRAM);
    command.arg0("relevo").args(words);
    sys::child::reset_signals(&mut command);
    command
}

/// Lets the alerts with this key through again. If that fails, the keeper asks again.
pub fn unsilence(key: String, log: Log) {
    let _ =
        std::thread::Builder::new().spawn(move || match relevo(&["warnings", "unsilence", &key]).output() {
            Ok(output) if output.status.success() => {
                log.notice(LOG_NAME, &format!("Ended the silence of {key}"))
            }
            Ok(output) => log.warning(LOG_NAME, String::from_utf8_lossy(&output.stderr).trim()),
            Err(error) => log.warning(LOG_NAME, &format!("Cannot end the silence of {key}: {error}")),
        });
}

fn send_tests(requests: &Receiver<String>, log: &Log) {
    for request in requests {
        let error = match relevo(&["notify", "deliver-test"]).arg(request).output() {
            Ok(output) if output.status.success() => continue,
            Ok(output) => String::from_utf8_lossy(&output.stderr).into_owned(),
            Err(error) => error.to_string(),
        };
        log.warning(LOG_NAME, &format!("Cannot send a test message: {}", error.trim()));
    }
}

/// Makes one attempt, and waits for its result.
pub fn deliver(due: &Due, log: &Log) -> Attempt {
    let attempt =
        run(due).unwrap_or_else(|error| Attempt { failure: Some(error.to_string()), ..due.attempt() });
    let Attempt { incident, target, .. } = &attempt;
    match &attempt.failure {
        None => log.notice(LOG_NAME, &format!("Notified {target} of incident {incident}")),
        Some(reason) => {
            log.warning(LOG_NAME, &format!("Could not notify {target} of incident {incident}: {reason}"))
        }
    }
    attempt
}

fn run(due: &Due) -> io::Result<Attempt> {
    let request = serde_json::to_vec(due)?;
    let mut child = relevo(&["notify", "deliver"])
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()?;
    if let Some(mut input) = child.stdin.take() {
        // If the process has ended already, its exit status says why.
        let _ = input.write_all(&request);
    }

    let output = child.wait_with_output()?;
    if !output.status.success() {
        let errors = String::from_utf8_lossy(&output.stderr);
        return Err(io::Error::other(format!("{} ({})", errors.trim(), output.status)));
    }
    Ok(serde_json::from_slice(&output.stdout)?)
}
