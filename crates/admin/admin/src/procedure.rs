//! What the guided operations share: inspecting the nodes, running the steps of a plan, and undoing them.

use cib_model::Pairs;

use crate::remote::{self, Body, Host, ReplyError};
use crate::{Env, Error, Report, Reports, Severity, reports};

reports! {
    pub(crate) enum ProcedureReport {
        Running { command: String } = Other("+ {command}"),
        Undoing = Other("Undoing the changes, because a step has failed"),
        Unsupported { node: String } = Other("{node} cannot be inspected, because it runs another pcsd or an older Relevo"),
    }
}

/// The answers of these hosts to one of Relevo's own pcsd calls, in their order.
pub(crate) fn inspect<T: serde::de::DeserializeOwned>(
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
pub(crate) fn run<'a, S: std::fmt::Display>(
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
pub(crate) fn without(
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
pub(crate) fn attempt(env: &mut Env<'_>, action: impl FnOnce(&mut Env<'_>) -> Result<(), Error>) -> bool {
    let Err(error) = action(env) else { return true };
    for report in error.into_reports() {
        env.report(Report { severity: Severity::Warning, ..report });
    }
    false
}

/// Options as the words of a command, each after a space.
pub(crate) fn words(pairs: &Pairs) -> String {
    pairs.iter().map(|(name, value)| format!(" {name}={}", base::shell::word(value))).collect()
}
