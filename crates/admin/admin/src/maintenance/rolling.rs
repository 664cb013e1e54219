//! Carries out a rolling run, one recorded step at a time.

use std::collections::BTreeSet;

use cib_model::Pairs;
use event_log::history::{Availability, Interval};
use simulate::what_if::Kind;
use snapshot::health::Level;
use snapshot::history::EventLog;
use snapshot::incidents::now_ms;
use snapshot::{Outside, Snapshot};

use super::hosts::Hosts;
use super::lock::Lock;
use super::replicas::{self, Replicas};
use super::view::View;
use super::{Obstacle, Plan, Record, Request, Restart, Step, drain};
use crate::procedure::wait;
use crate::{Env, Error, ForceFlag, Report, procedure, reports};

const RESTART_SERVICES: &str = "relevo pcs cluster stop && relevo pcs cluster start";
/// How long a restarted node may take to restore its attributes. Meanwhile, maintenance mode prevents any recovery.
const UNPROTECTED_WAIT_MAX_S: u64 = 120;
/// How long a recovery waits for the first results of a restarted node's checks.
const FIRST_RESULTS_S: u64 = 5;

reports! {
    enum RollingReport {
        Confirm = Other("This runs these steps on each node in turn"),
        Progress { number: usize, count: usize, node: String, step: String } = Other("[{number}/{count}] {node}: {step}"),
        Effect { text: String } = Other("  {text}"),
        NoRun = Other("no rolling run is in progress"),
        OtherWork = Other(
            "the run was started with other options; repeat its --run, --reboot and --restart, or abandon it"
        ),
        Stopped { node: String, options: String } = Other(
            "The run has stopped at {node}.\nTo continue, on any node: relevo rolling resume{options}\n\
             To give up: relevo rolling abandon"
        ),
        StaysDrained { node: String } = Other("{node} stays drained; 'relevo drain {node} --undo' returns it to service"),
        StaysInMaintenance = Other(
            "The cluster stays in maintenance mode and recovers nothing; 'pcs property set maintenance-mode=false' ends it"
        ),
        MayStillRun { node: String } = Other(
            "The command may still be running on {node}. Verify that it has ended before the node returns to service"
        ),
        FoundStopped { node: String, resources: Vec<String> } = Other(
            "after the work on {node}, these resources were not running: {}. Maintenance mode was ended to recover them",
            resources.join(", ")
        ),
        Down { problem: String } = Other("A service is down: {problem}"),
        Abandoned = Other("The rolling run is abandoned."),
        OwnReboot = Other(
            "This node now reboots and returns to service by itself. For the result: journalctl -u relevo-rolling"
        ),
        OthersRemain { nodes: Vec<String> } = Other("Resume the run after the reboot, for {}", nodes.join(", ")),
    }
}

#[derive(Debug)]
pub struct Summary {
    pub done: Vec<String>,
    /// The nodes that are not done, because the run has failed or the local node is about to reboot.
    pub pending: Vec<String>,
    pub duration_ms: u64,
    pub services: Vec<Availability>,
    /// A command ran in maintenance mode, where no monitor would have noticed an outage.
    pub was_unmonitored: bool,
}

/// Receives the summary. It cannot be a result, because the reboot of the local node ends the process.
type Conclude<'a> = &'a dyn Fn(&Summary);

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
    view.require_healthy()?;
    let record = Record {
        started_ms: now_ms(),
        done: Vec::new(),
        pending: plan.0.iter().map(|(node, _)| node.clone()).collect(),
        step: Step::Check,
        work_digest: request.work_digest(),
        may_stop: drain::with_members(&view.cib, &request.may_stop)?.into_iter().collect(),
        replicas: Replicas::of(&view),
    };
    record.write(env, None)?;
    Run::new(env, request, record, lock, conclude)?.finish(env)
}

/// Continues the recorded run with the step that it had reached.
///
/// # Errors
/// As [`start`], and if the run is still active or was started for other work.
pub fn resume(env: &mut Env<'_>, request: &Request, conclude: Conclude<'_>) -> Result<(), Error> {
    let lock = drain::lock(env)?;
    let view = View::load(env)?;
    let record = Record::read(&view.cib)?.ok_or_else(|| Error::failed(RollingReport::NoRun))?;
    if record.work_digest != request.work_digest() {
        return Err(Error::failed(RollingReport::OtherWork));
    }

    let may_stop = drain::with_members(&view.cib, &request.may_stop)?;
    let mut run = Run::new(env, request, record, lock, conclude)?;
    let local = run.hosts.local().to_string();
    run.update(env, |record| {
        record.may_stop = may_stop.union(&record.may_stop.iter().cloned().collect()).cloned().collect();
        let begun = usize::from(record.step != Step::Check);
        if request.restart == Restart::Host
            && let Some(waiting) = record.pending.get_mut(begun..)
        {
            waiting.sort_by_key(|node| *node == local);
        }
    })?;

    if let Some(node) = run.record.pending.first() {
        run.withdraw_again(env, &view, node).map_err(|error| run.stop(env, node, error))?;
    }
    run.finish(env)
}

/// Returns the local node to service after the run with this id has rebooted it. It never goes on to another node.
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
    hosts.remove_unit()?;
    wait(env, request.timeout_s, 0, |_| hosts.start_cluster(node))?;
    wait(env, request.timeout_s, 0, |env| View::when_idle(env)?.require_online(node))?;

    let lock = Lock::take()?;
    let is_own = |record: &Record| {
        let is_current = record.pending.first().is_some_and(|first| first == node);
        record.started_ms == run_id
            && is_current
            && matches!(record.step, Step::Restart | Step::Return | Step::Verify)
    };
    let Some(record) = Record::read(&env.load()?)?.filter(is_own) else { return Ok(()) };

    let mut run = Run::new(env, request, record, lock, conclude)?;
    while run.record.step != Step::Check {
        run.advance(env, node).inspect_err(|_| report_leftovers(env))?;
    }
    run.summarize(env);
    Ok(())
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
    if let Some(node) = record.filter(|it| it.step == Step::Run).and_then(|it| it.pending.into_iter().next())
    {
        env.warn(RollingReport::MayStillRun { node });
    }
    report_leftovers(env);
    Ok(())
}

fn report_leftovers(env: &mut Env<'_>) {
    let Ok(view) = View::load(env) else { return };
    for problem in view.outages().filter(|problem| problem.level == Level::Down) {
        env.warn(RollingReport::Down { problem: problem.to_string() });
    }
    if view.state.config.options.maintenance_mode {
        env.warn(RollingReport::StaysInMaintenance);
    }
    for node in view.members() {
        if view.node(&node).is_ok_and(|own| own.standby) {
            env.warn(RollingReport::StaysDrained { node });
        }
    }
}

fn set_maintenance(env: &mut Env<'_>, enabled: bool) -> Result<(), Error> {
    let pairs = Pairs(vec![("maintenance-mode".into(), enabled.to_string())]);
    procedure::without(env, |report| !Report::is_error(report), |env| crate::property::set(env, &pairs))
}

/// A restart erases a node's transient attributes, so services would move if the mode ended before the probes have restored them.
/// Moves are accepted only if something has to be recovered. Returns the resources that would start.
fn may_end_maintenance(view: &View) -> Result<Vec<String>, Error> {
    let (outlook, after) = drain::simulate(view, |env| set_maintenance(env, false))?;
    let of_services = outlook.found.changes.iter().filter(|change| view.is_service(&change.resource));
    let (starts, disturbing): (Vec<_>, Vec<_>) = of_services.partition(|change| change.kind == Kind::Start);

    let recovers = !starts.is_empty() && after.outages().next().is_none();
    if !disturbing.is_empty() && !recovers {
        return Err(
            Obstacle::WouldChange { changes: disturbing.iter().map(ToString::to_string).collect() }.into()
        );
    }
    Ok(starts.iter().map(|change| change.resource.clone()).collect())
}

#[derive(PartialEq, Eq)]
enum Flow {
    Continue,
    /// The local node is shutting down.
    End,
}

struct Run<'a> {
    request: &'a Request,
    record: Record,
    hosts: Hosts,
    /// `None` only while it is being renewed.
    lock: Option<Lock>,
    conclude: Conclude<'a>,
}

impl<'a> Run<'a> {
    fn new(
        env: &Env<'_>,
        request: &'a Request,
        record: Record,
        lock: Lock,
        conclude: Conclude<'a>,
    ) -> Result<Run<'a>, Error> {
        let hosts = Hosts::new(env, request.ssh_user.as_deref(), record.started_ms)?;
        Ok(Run { request, record, hosts, lock: Some(lock), conclude })
    }

    fn finish(mut self, env: &mut Env<'_>) -> Result<(), Error> {
        while let Some(node) = self.record.pending.first().cloned() {
            match self.advance(env, &node) {
                Ok(Flow::Continue) => {}
                Ok(Flow::End) => return Ok(()),
                Err(error) => return Err(self.stop(env, &node, error)),
            }
        }
        self.summarize(env);
        Ok(())
    }

    /// Reports a failure, the state in which it leaves the cluster, and how to go on.
    fn stop(&self, env: &mut Env<'_>, node: &str, error: Error) -> Error {
        self.summarize(env);
        let error = env.fail(error.into_reports());
        report_leftovers(env);
        env.info(RollingReport::Stopped { node: node.into(), options: self.request.options() });
        error
    }

    fn update(&mut self, env: &mut Env<'_>, change: impl FnOnce(&mut Record)) -> Result<(), Error> {
        let mut record = self.record.clone();
        change(&mut record);
        record.write(env, Some(&self.record))?;
        self.record = record;
        Ok(())
    }

    /// Runs the current step, and records the next one.
    fn advance(&mut self, env: &mut Env<'_>, node: &str) -> Result<Flow, Error> {
        let step = self.record.step;
        let done = self.record.done.len();
        env.info(RollingReport::Progress {
            number: done + 1,
            count: done + self.record.pending.len(),
            node: node.into(),
            step: match step {
                Step::Withdraw if !self.request.drains() => "turning maintenance mode on".into(),
                Step::Return if !self.request.drains() => "turning maintenance mode off".into(),
                _ => step.to_string(),
            },
        });

        match (step, self.request.restart) {
            (Step::Check, _) => self.check(env, node)?,
            (Step::Withdraw, _) => self.withdraw(env, node)?,
            (Step::Run, _) => {
                self.run(env, node, "run", self.request.command.as_deref().unwrap_or_default())?
            }
            (Step::Restart, Restart::Nothing) => {}
            (Step::Restart, Restart::Services) => self.run(env, node, "restart", RESTART_SERVICES)?,
            (Step::Restart, Restart::Host) => {
                if self.reboot(env, node)? == Flow::End {
                    return Ok(Flow::End);
                }
            }
            (Step::Return, _) => self.bring_back(env, node)?,
            (Step::Verify, _) => self.verify(env, node)?,
        }

        let next = self.step_after(step);
        if next == Step::Restart {
            self.hosts.mark_boot(node)?;
        }
        self.update(env, |record| {
            record.step = next;
            if next == Step::Check {
                record.done.push(record.pending.remove(0));
            }
        })?;
        Ok(Flow::Continue)
    }

    fn step_after(&self, step: Step) -> Step {
        match step {
            Step::Check => Step::Withdraw,
            Step::Withdraw if self.request.command.is_some() => Step::Run,
            Step::Withdraw | Step::Run if self.request.restart != Restart::Nothing => Step::Restart,
            Step::Withdraw | Step::Run | Step::Restart => Step::Return,
            Step::Return => Step::Verify,
            Step::Verify => Step::Check,
        }
    }

    fn excused(&self) -> BTreeSet<String> {
        self.record.may_stop.iter().cloned().collect()
    }

    /// Waits until the cluster is idle and meets a condition.
    fn until<T>(&self, env: &mut Env<'_>, condition: impl Fn(&View) -> Result<T, Error>) -> Result<T, Error> {
        wait(env, self.request.timeout_s, 0, |env| condition(&View::when_idle(env)?))
    }

    fn require_recovered(&self, view: &View) -> Result<(), Error> {
        view.require_healthy()?;
        Ok(Replicas::of(view).require_recovery_of(&self.record.replicas)?)
    }

    fn check(&self, env: &mut Env<'_>, node: &str) -> Result<(), Error> {
        self.until(env, |view| {
            self.require_recovered(view)?;
            view.require_quorum_without(node)
        })?;
        self.hosts.check(node)
    }

    fn withdraw(&self, env: &mut Env<'_>, node: &str) -> Result<(), Error> {
        // After an interruption, the check may be long past.
        let changes = self.until(env, |view| {
            if !view.node(node)?.standby && !view.state.config.options.maintenance_mode {
                self.require_recovered(view)?;
            }
            if !self.request.drains() {
                return Ok(Vec::new());
            }
            Ok(drain::predict(view, node, &self.excused())?.found.changes)
        })?;
        for change in changes {
            env.info(RollingReport::Effect { text: change.to_string() });
        }

        if self.request.drains() {
            drain::set_standby(env, node, true)?;
            drain::await_drained(env, node, &self.excused(), self.request.timeout_s)?;
        } else {
            set_maintenance(env, true)?;
        }
        self.until(env, |view| self.require_dispensable(view, node))
    }

    /// An operator may have returned the current node to service while the run was stopped.
    fn withdraw_again(&self, env: &mut Env<'_>, view: &View, node: &str) -> Result<(), Error> {
        if view.require_in_service(node).is_err() || view.state.config.options.maintenance_mode {
            return Ok(());
        }

        let has_work_left = match (self.record.step, self.request.restart) {
            (Step::Restart, Restart::Host) => !self.hosts.has_rebooted(node)?,
            (step, _) => matches!(step, Step::Run | Step::Restart),
        };
        if has_work_left { self.withdraw(env, node) } else { Ok(()) }
    }

    /// Precedes every action on a node, because another node may have failed, or an operator may have ended the standby.
    fn require_dispensable(&self, view: &View, node: &str) -> Result<(), Error> {
        for other in view.members().iter().filter(|other| *other != node) {
            view.require_online(other)?;
        }
        view.require_quorum_without(node)?;

        if self.request.drains() {
            return view.require_drained(node, &self.excused());
        }
        if view.state.config.options.maintenance_mode {
            Ok(())
        } else {
            Err(Obstacle::NotInMaintenance.into())
        }
    }

    fn run(&mut self, env: &mut Env<'_>, node: &str, name: &str, command: &str) -> Result<(), Error> {
        self.until(env, |view| self.require_dispensable(view, node))?;
        self.hosts.run_once(node, name, command, self.request.timeout_s)?;

        // The command may have restarted the daemons. The progress must not be written while the DC is being replaced.
        if node == self.hosts.local() {
            self.lock = None;
            self.lock = Some(wait(env, self.request.timeout_s, 0, |_| Lock::take())?);
        }
        self.until(env, |view| view.require_online(self.hosts.local()))
    }

    fn reboot(&self, env: &mut Env<'_>, node: &str) -> Result<Flow, Error> {
        let timeout_s = self.request.timeout_s;
        if !wait(env, timeout_s, 0, |_| self.hosts.has_rebooted(node))? {
            self.until(env, |view| self.require_dispensable(view, node))?;
            if node == self.hosts.local() {
                return self.reboot_locally(env).map(|()| Flow::End);
            }
            self.hosts.reboot(node)?;
            wait(env, timeout_s, 0, |_| self.hosts.require_rebooted(node))?;
        }

        wait(env, timeout_s, 0, |_| self.hosts.start_cluster(node))?;
        self.until(env, |view| view.require_online(node))?;
        Ok(Flow::Continue)
    }

    fn reboot_locally(&self, env: &mut Env<'_>) -> Result<(), Error> {
        let outcome = self.hosts.install_unit(self.request.timeout_s, self.request.settle_s).and_then(|()| {
            self.summarize(env);
            env.info(RollingReport::OwnReboot);
            if let [_, others @ ..] = &self.record.pending[..]
                && !others.is_empty()
            {
                env.warn(RollingReport::OthersRemain { nodes: others.to_vec() });
            }
            self.hosts.reboot(self.hosts.local())
        });

        // The unit would start the cluster at a later boot, such as one after fencing.
        if outcome.is_err() {
            procedure::attempt(env, |_| self.hosts.remove_unit());
        }
        outcome
    }

    fn bring_back(&self, env: &mut Env<'_>, node: &str) -> Result<(), Error> {
        self.until(env, |view| view.require_online(node))?;
        if self.request.drains() {
            return drain::set_standby(env, node, false);
        }

        let timeout_s = self.request.timeout_s.min(UNPROTECTED_WAIT_MAX_S);
        let is_ready = |env: &mut Env<'_>| may_end_maintenance(&View::when_idle(env)?);
        let mut resources = wait(env, timeout_s, 0, is_ready)?;
        if !resources.is_empty() {
            // Moves are accepted now, so attributes that are merely late must not cause any. A failed login must not keep a
            // service down.
            procedure::attempt(env, |_| self.hosts.publish_attributes(node));
            resources = wait(env, timeout_s, FIRST_RESULTS_S, is_ready)?;
        }
        set_maintenance(env, false)?;

        // The same work would stop them on the next node too.
        if resources.is_empty() {
            Ok(())
        } else {
            Err(Error::failed(RollingReport::FoundStopped { node: node.into(), resources }))
        }
    }

    fn verify(&mut self, env: &mut Env<'_>, node: &str) -> Result<(), Error> {
        let timeout_s = self.request.timeout_s;
        let staleness_s = wait(env, timeout_s, 0, |env| Ok(replicas::staleness_s(&env.load()?)))?;
        let settle_s = self.request.settle_s.saturating_add(staleness_s);
        let outcome = wait(env, timeout_s, settle_s, |env| self.require_recovered(&View::when_idle(env)?));

        // A node that may be broken is drained again, unless a service depends on it by now.
        if outcome.is_err() && self.request.drains() {
            procedure::attempt(env, |env| {
                drain::predict(&View::load(env)?, node, &self.excused())?;
                self.update(env, |record| record.step = Step::Return)?;
                drain::set_standby(env, node, true)
            });
        }
        outcome
    }

    fn summarize(&self, env: &mut Env<'_>) {
        let period = Interval { from_ms: self.record.started_ms, to_ms: now_ms() };
        let outside = Outside { now_s: sys::clock::now_s(), ..Outside::default() };
        let snapshot = env.load().ok().and_then(|cib| Snapshot::new(&cib.into(), &outside).ok());
        let log = EventLog::read(snapshot.as_ref());
        let mut services = log.map(|log| log.history.summary(period).resources).unwrap_or_default();
        if let Ok(view) = View::load(env) {
            services.retain(|it| view.is_service(&it.resource));
        }

        (self.conclude)(&Summary {
            done: self.record.done.clone(),
            pending: self.record.pending.clone(),
            duration_ms: period.length_ms(),
            was_unmonitored: !self.request.drains() && self.request.command.is_some(),
            services,
        });
    }
}
