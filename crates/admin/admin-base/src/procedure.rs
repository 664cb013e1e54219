//! What the guided operations share: inspecting the nodes, running the steps of a plan, and undoing them.
//!
//! A procedure states what will be true afterwards as a [`Goal`], and calls [`verify`]. If that fails, the procedure fails, and
//! undoes what can be undone safely.

use std::time::{Duration, Instant};

use cib_model::Pairs;

use crate::remote::{self, Body, Host, ReplyError};
use crate::{Env, Error, Report, Reports, Severity, reports};

const POLL: Duration = Duration::from_millis(250);
/// How often a wait says what it is waiting for.
const PROGRESS: Duration = Duration::from_secs(10);

reports! {
    pub enum ProcedureReport {
        Running { command: String } = Other("+ {command}"),
        Undoing = Other("Undoing the changes, because a step has failed"),
        Unsupported { node: String } = Other("{node} cannot be inspected, because it runs another pcsd or an older Relevo"),
        Verifying { statement: String } = Other("Verifying that {statement}"),
        Waiting { reason: String } = Other("  waiting: {reason}"),
        TimedOut { timeout_s: u64, reason: String } = Other("timed out after {timeout_s} s: {reason}"),
    }
}

/// What will be true when a procedure has succeeded.
pub struct Goal {
    /// It completes the sentence "Verifying that".
    pub statement: String,
    pub timeout_s: u64,
    /// How long the statement must hold without interruption.
    pub settle_s: u64,
}

/// Why a goal is not reached. The `?` operator turns an [`Error`] into `NotYet`.
pub enum Unmet {
    NotYet(Error),
    /// Waiting would not help, and might prolong an outage.
    Failed(Error),
}

impl From<Error> for Unmet {
    fn from(error: Error) -> Unmet {
        Unmet::NotYet(error)
    }
}

/// Announces a goal, and repeats `observe` until the goal is reached, has failed or has timed out.
pub fn verify<T>(
    env: &mut Env<'_>,
    goal: &Goal,
    observe: impl FnMut(&mut Env<'_>) -> Result<T, Unmet>,
) -> Result<T, Error> {
    env.info(ProcedureReport::Verifying { statement: goal.statement.clone() });
    poll(env, goal.timeout_s, goal.settle_s, observe)
}

/// Waits until `condition` has held for `settle_s` without interruption. Its error says what is still missing.
pub fn wait<T>(
    env: &mut Env<'_>,
    timeout_s: u64,
    settle_s: u64,
    mut condition: impl FnMut(&mut Env<'_>) -> Result<T, Error>,
) -> Result<T, Error> {
    poll(env, timeout_s, settle_s, |env| Ok(condition(env)?))
}

fn poll<T>(
    env: &mut Env<'_>,
    timeout_s: u64,
    settle_s: u64,
    mut observe: impl FnMut(&mut Env<'_>) -> Result<T, Unmet>,
) -> Result<T, Error> {
    let began = Instant::now();
    let mut reported = began;
    let mut holds_since = None;

    loop {
        match observe(env) {
            Ok(value) if holds_since.get_or_insert_with(Instant::now).elapsed().as_secs() >= settle_s => {
                return Ok(value);
            }
            Ok(_) => {}
            Err(Unmet::Failed(error)) => return Err(error),
            Err(Unmet::NotYet(missing)) => {
                holds_since = None;
                // The local daemons may have restarted.
                env.store.expect_restart();

                let reason = missing.to_string();
                if began.elapsed().as_secs() >= timeout_s {
                    return Err(Error::failed(ProcedureReport::TimedOut { timeout_s, reason }));
                }
                if reported.elapsed() >= PROGRESS {
                    reported = Instant::now();
                    env.info(ProcedureReport::Waiting { reason });
                }
            }
        }
        std::thread::sleep(POLL);
    }
}

/// The answers of these hosts to one of Relevo's own pcsd calls, in their order.
pub fn inspect<T: serde::de::DeserializeOwned>(
    env: &mut Env<'_>,
    hosts: &[Host],
    call: &str,
    body: &Body,
) -> Result<Vec<(String, T)>, Error> {
    let mut replies = remote::query(env, hosts, &format!("remote/{call}"), body)?;
    let (mut found, mut issues) = (Vec::new(), Reports::default());
    for (node, reply) in hosts.iter().filter_map(|host| replies.remove_entry(&host.name)) {
        match reply.map(|text| serde_json::from_str(&text)) {
            Ok(Ok(survey)) => found.push((node, survey)),
            Ok(Err(_)) | Err(ReplyError::Status { status: 404, .. }) => {
                let next = format!("install this release of Relevo's pcs on {node}");
                issues.push(Report::new(ProcedureReport::Unsupported { node }).try_next(next));
            }
            Err(error) => issues.push(error.report()),
        }
    }
    env.settle(issues).map(|()| found)
}

/// Announces and runs each step, then verifies the result. A failure is reported, and gives the steps to undo.
pub fn run<'a, S: std::fmt::Display>(
    env: &mut Env<'_>,
    steps: &'a [S],
    run_step: impl Fn(&mut Env<'_>, &S) -> Result<(), Error>,
    verify: impl FnOnce(&mut Env<'_>) -> Result<(), Error>,
) -> Result<(), &'a [S]> {
    let mut begun = 0;
    let outcome = steps.iter().try_for_each(|step| {
        env.info(ProcedureReport::Running { command: step.to_string() });
        begun += 1;
        run_step(env, step)
    });
    let Err(error) = outcome.and_then(|()| verify(env)) else { return Ok(()) };
    error.into_reports().into_iter().for_each(|report| env.report(report));
    env.info(ProcedureReport::Undoing);
    Err(&steps[..begun])
}

/// Runs an operation, and drops the reports that concern only someone who runs it by hand.
pub fn without(
    env: &mut Env<'_>,
    is_dropped: fn(&Report) -> bool,
    operation: impl FnOnce(&mut Env<'_>) -> Result<(), Error>,
) -> Result<(), Error> {
    let mut reports = Vec::new();
    let result = operation(&mut env.reporting_to(&mut reports));
    reports.into_iter().filter(|report| !is_dropped(report)).for_each(|report| env.report(report));
    result
}

/// Reports a failure as a warning, since undoing goes on. Returns whether there was none.
pub fn attempt(env: &mut Env<'_>, action: impl FnOnce(&mut Env<'_>) -> Result<(), Error>) -> bool {
    let Err(error) = action(env) else { return true };
    for report in error.into_reports() {
        env.report(Report { severity: Severity::Warning, ..report });
    }
    false
}

/// Options as the words of a command, each after a space, and without secrets.
pub fn words(pairs: &Pairs) -> String {
    pairs
        .iter()
        .map(|(name, value)| format!(" {name}={}", base::shell::word(&base::shown_value(name, value))))
        .collect()
}
