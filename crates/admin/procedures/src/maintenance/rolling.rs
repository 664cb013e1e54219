//! Begins, resumes and abandons a rolling run.

use admin::procedure::wait;
use admin::{Env, Error, ForceFlag, reports};
use snapshot::incidents::now_ms;

use super::hosts::Hosts;
use super::lock::Lock;
use super::replicas::Replicas;
use super::run::{self, Conclude, Run, report_leftovers};
use super::view::View;
use super::{Plan, Record, Request, Restart, Step, drain, tolerance};

reports! {
    enum RollingReport {
        Confirm = Other("This runs these steps on each node in turn"),
        NoRun = Other("no rolling run is in progress"),
        OtherRestart = Other("the run was started with other options; repeat its --reboot or --restart, or abandon it"),
        NoCommand = Other(
            "the run was started with other options; repeat or correct its --run, or give '--run true' to go on without a command"
        ),
        OtherCommand { nodes: Vec<String> } =
            Other("This replaces the command of the run. The new one runs only on: {}", nodes.join(", ")),
        TooLate = Other("the former command has run on all nodes; resume with it, or abandon the run and begin another"),
        NothingToAccept = Other("the run has not stopped for any changes; resume it without --accept-changes"),
        NoLowerScore = Other("no replica has a lower promotion score than the run expects; resume it without --accept-scores"),
        Accepted { changes: Vec<String> } = Other("Accepted: {}", changes.join("; ")),
        MayStillRun { node: String } = Other(
            "The command may still be running on {node}. Verify that it has ended before the node returns to service"
        ),
        Abandoned = Other("The rolling run is abandoned."),
    }
}

/// Asks for confirmation, and begins a run.
///
/// # Errors
/// At the first step that fails. The run can then be resumed.
pub fn start(env: &mut Env<'_>, request: &Request, plan: &Plan, conclude: Conclude<'_>) -> Result<(), Error> {
    if !env.force.has(ForceFlag::Confirm) && !env.confirm(RollingReport::Confirm)? {
        return Err(Error::Reported);
    }

    let lock = drain::lock(env)?;
    let view = View::load(env)?;
    view.require_healthy(&plan.drained, |it| tolerance::is_tolerable(&view, it))?;
    let record = Record {
        started_ms: now_ms(),
        done: Vec::new(),
        pending: plan.itinerary.turns.iter().map(|turn| turn.node.clone()).collect(),
        step: Step::Check,
        work_digest: request.work_digest(),
        may_stop: drain::with_members(&view.cib, &request.may_stop)?.into_iter().collect(),
        replicas: Replicas::of(&view),
        failure: None,
        has_command_ended: false,
        restart: Some(request.restart),
        corrections: 0,
        drained: plan.drained.clone(),
        returning: plan.returning.clone(),
        unaccepted: Vec::new(),
        accepted: Vec::new(),
        known_problems: Some(tolerance::keys(&view)),
    };
    record.write(env, None)?;
    Run::new(env, request, record, lock, conclude)?.finish(env)
}

/// Continues the recorded run with the step that it had reached.
///
/// # Errors
/// As [`start`], and if the run is still active or was started for another kind of restart.
pub fn resume(env: &mut Env<'_>, request: &Request, conclude: Conclude<'_>) -> Result<(), Error> {
    let lock = drain::lock(env)?;
    let view = View::load(env)?;
    let record = Record::read(&view.cib)?.ok_or_else(|| Error::failed(RollingReport::NoRun))?;

    let mut next =
        Record { failure: None, has_command_ended: false, unaccepted: Vec::new(), ..record.clone() };
    if record.work_digest != request.work_digest() {
        correct(env, &view, request, &mut next)?;
    }
    if request.accepts_changes {
        if record.unaccepted.is_empty() && record.accepted.is_empty() {
            return Err(Error::failed(RollingReport::NothingToAccept));
        }
        next.accepted.extend_from_slice(&record.unaccepted);
        env.info(RollingReport::Accepted { changes: next.accepted.clone() });
    }
    if request.accepts_scores {
        let present = Replicas::of(&view);
        if present.require_as_good_as(&next.replicas, &view.cib).is_ok() {
            return Err(Error::failed(RollingReport::NoLowerScore));
        }
        next.replicas.lower_to(&present);
    }

    let mut may_stop = drain::with_members(&view.cib, &request.may_stop)?;
    may_stop.extend(next.may_stop);
    next.may_stop = may_stop.into_iter().collect();

    let mut run = Run::new(env, request, record, lock, conclude)?;
    let fixed = usize::from(next.step != Step::Check || next.returning.is_some());
    if request.restart == Restart::Host
        && let Some(waiting) = next.pending.get_mut(fixed..)
    {
        waiting.sort_by_key(|node| node == run.hosts.local());
    }
    run.update(env, |record| *record = next)?;

    if let Some(node) = run.record.pending.first().cloned() {
        run.withdraw_again(env, &view, &node).map_err(|error| run.stop(env, &node, error))?;
    }
    run.finish(env)
}

/// Replaces the command of a run, after a confirmation. It also runs on the current node, unless that has returned to service.
fn correct(env: &mut Env<'_>, view: &View, request: &Request, record: &mut Record) -> Result<(), Error> {
    let is_in_maintenance = view.state.config.options.maintenance_mode;
    // A record of release 0.2.0 does not have the kind of restart.
    if record.restart.map_or(request.drains() == is_in_maintenance, |restart| restart != request.restart) {
        return Err(Error::failed(RollingReport::OtherRestart));
    }
    if request.command.is_none() {
        return Err(Error::failed(RollingReport::NoCommand));
    }

    let mut nodes = record.pending.clone();
    if let Some(current) = record.pending.first()
        && matches!(record.step, Step::Restart | Step::Return | Step::Verify)
    {
        if is_in_maintenance || view.is_in_standby(current) {
            record.step = Step::Run;
        } else {
            nodes.remove(0);
        }
    }
    if nodes.is_empty() {
        return Err(Error::failed(RollingReport::TooLate));
    }
    if !env.confirm(RollingReport::OtherCommand { nodes })? {
        return Err(Error::Reported);
    }

    record.work_digest = request.work_digest();
    record.corrections = record.corrections.wrapping_add(1);
    Ok(())
}

/// Returns the local node to service after the run with this id has rebooted it, unless the process of that run does so.
/// It never goes on to another node.
///
/// # Errors
/// As [`start`].
pub fn after_boot(
    env: &mut Env<'_>,
    request: &Request,
    run_id: i64,
    conclude: Conclude<'_>,
) -> Result<(), Error> {
    env.need_live()?;
    let hosts = Hosts::new(env, None, run_id)?;
    let node = hosts.local();
    hosts.require_rebooted(node)?;
    run::rejoin(env, &hosts, node, request.timeout_s)?;

    let is_own = |record: &Record| {
        // A failure before this step means only that the run has given up waiting for the boot.
        let is_returning = matches!(record.step, Step::Return | Step::Verify) && record.failure.is_none();
        let is_current = record.pending.first().is_some_and(|first| first == node);
        record.started_ms == run_id && is_current && (record.step == Step::Restart || is_returning)
    };
    let turn = wait(env, request.timeout_s, 0, |env| {
        if Record::read(&env.load()?)?.filter(is_own).is_none() {
            return Ok(None);
        }
        let lock = Lock::take()?;
        Ok(Record::read(&env.load()?)?.filter(is_own).map(|record| (record, lock)))
    })?;

    let Some((record, lock)) = turn else { return Ok(()) };
    Run::new(env, request, record, lock, conclude)?.finish_node(env, node)
}

/// Forgets the recorded run. Its current node stays as it is, because its update may be incomplete.
///
/// # Errors
/// If there is no run, or it is still active.
pub fn abandon(env: &mut Env<'_>) -> Result<(), Error> {
    let _lock = drain::lock(env)?;
    // A damaged record can be abandoned too.
    let record = Record::read(&env.load()?).ok().flatten();
    if !env.change(|_, cib| Ok(Record::remove(cib)))? {
        return Err(Error::failed(RollingReport::NoRun));
    }
    env.info(RollingReport::Abandoned);
    if let Some(node) = record
        .filter(|it| it.step == Step::Run && !it.has_command_ended)
        .and_then(|it| it.pending.into_iter().next())
    {
        env.warn(RollingReport::MayStillRun { node });
    }
    report_leftovers(env);
    Ok(())
}
