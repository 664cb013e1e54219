//! Carries out a rolling run, one recorded step at a time.

use std::collections::BTreeSet;

use admin::procedure::{Goal, wait};
use admin::{Env, Error, procedure, reports};
use event_log::history::{Availability, Interval};
use simulate::what_if::Kind;
use snapshot::health::Level;
use snapshot::history::EventLog;
use snapshot::incidents::now_ms;
use snapshot::{Outside, Snapshot};
use wording::Describe;

use super::drain::{self, Withdrawal};
use super::hosts::Hosts;
use super::inquiry::Topic;
use super::lock::Lock;
use super::preview::{self, set_maintenance};
use super::replicas::{self, Replicas};
use super::view::View;
use super::watch::Watch;
use super::{Obstacle, Record, Request, Restart, Step, steering, strays, tolerance};

const RESTART_SERVICES: &str = "relevo pcs cluster stop && relevo pcs cluster start";
/// How long a restarted node may take to restore its attributes. Meanwhile, maintenance mode prevents any recovery.
const UNPROTECTED_WAIT_MAX_S: u64 = 120;
/// How long a recovery waits for the first results of a restarted node's checks.
const FIRST_RESULTS_S: u64 = 5;
/// How long predicted changes may last before they count as the scheduler's decision, and not as a late attribute.
const PREVIEW_WAIT_S: u64 = 15;
const PROBE_RETRY_S: u64 = 10;
/// The most characters of an error that the record keeps.
const FAILURE_CHARS_MAX: usize = 500;

reports! {
    enum RunReport {
        Progress { number: usize, count: usize, node: String, step: String } = Other("[{number}/{count}] {node}: {step}"),
        Effect { text: String } = Other("  {text}"),
        Stopped { node: String, options: String } = Other(
            "The run has stopped at {node}.\nTo continue, on any node: relevo rolling resume{options}\n\
             To give up: relevo rolling abandon"
        ),
        StaysDrained { node: String } = Other("{node} stays drained; 'relevo drain {node} --undo' returns it to service"),
        StaysInMaintenance = Other(
            "The cluster stays in maintenance mode and recovers nothing; 'pcs property set maintenance-mode=false' ends it"
        ),
        FoundStopped { node: String, resources: Vec<String> } = Other(
            "after the work on {node}, these resources were not running: {}. Maintenance mode was ended to recover them",
            resources.join(", ")
        ),
        NotRestarted { node: String } = Other("The restart of {node} is postponed"),
        Down { problem: String } = Other("A service is down: {problem}"),
        Remains { problem: String } = Other("A problem remains: {problem}"),
        MayAccept = Other("To accept these changes, add --accept-changes to 'relevo rolling resume'"),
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
pub(super) type Conclude<'a> = &'a dyn Fn(&Summary);

pub(super) fn report_leftovers(env: &mut Env<'_>) {
    let Ok(view) = View::load(env) else { return };
    for problem in view.outages().filter(|problem| problem.level == Level::Down) {
        env.warn(RunReport::Down { problem: problem.describe().english });
    }
    for problem in tolerance::problems(&view) {
        env.warn(RunReport::Remains { problem: problem.describe().english });
    }
    if view.state.config.options.maintenance_mode {
        env.warn(RunReport::StaysInMaintenance);
    }
    for node in view.members() {
        if view.is_in_standby(&node) {
            env.warn(RunReport::StaysDrained { node });
        }
    }
}

/// A restart erases a node's transient attributes, so services would move if the mode ended before the probes have restored them.
/// Moves are accepted only if something has to be recovered. Returns the resources that would start.
fn may_end_maintenance(view: &View, accepted: &[String]) -> Result<Vec<String>, Error> {
    let (outlook, after) = drain::simulate(view, |env| set_maintenance(env, false))?;
    let of_services = outlook
        .found
        .changes
        .iter()
        .filter(|it| preview::matters(view, it) && !accepted.contains(&it.to_string()));
    let (starts, disturbing): (Vec<_>, Vec<_>) = of_services.partition(|change| change.kind == Kind::Start);

    let recovers = !starts.is_empty() && after.outages().next().is_none();
    if !disturbing.is_empty() && !recovers {
        return Err(
            Obstacle::WouldChange { changes: disturbing.iter().map(ToString::to_string).collect() }.into()
        );
    }
    Ok(starts.iter().map(|change| change.resource.clone()).collect())
}

/// Stops the stray copies on a node, and fails if one remains.
fn probe(env: &mut Env<'_>, hosts: &Hosts, node: &str, topic: Topic) -> Result<(), Error> {
    let answer = hosts.inquire(node, topic)?;
    strays::require_none(env, node, answer.ok_or_else(|| "it has an older release of Relevo".into()))
}

/// Starts the cluster on a node that has rebooted. Both the run and the node's unit do this, because either may be missing.
pub(super) fn rejoin(env: &mut Env<'_>, hosts: &Hosts, node: &str, timeout_s: u64) -> Result<(), Error> {
    wait(env, timeout_s, 0, |_| hosts.finish_boot(node))?;
    // A probe may fail while the other process is stopping the same copy or starting the cluster.
    wait(env, PROBE_RETRY_S, 0, |env| probe(env, hosts, node, Topic::Strays))?;
    wait(env, timeout_s, 0, |_| hosts.start_cluster(node))?;
    wait(env, timeout_s, 0, |env| View::when_idle(env)?.require_online(node))
}

#[derive(PartialEq, Eq)]
enum Flow {
    Continue,
    /// The local node is shutting down.
    End,
}

pub(super) struct Run<'a> {
    request: &'a Request,
    pub record: Record,
    pub hosts: Hosts,
    /// `None` only while it is being renewed.
    lock: Option<Lock>,
    conclude: Conclude<'a>,
}

impl<'a> Run<'a> {
    pub fn new(
        env: &Env<'_>,
        request: &'a Request,
        record: Record,
        lock: Lock,
        conclude: Conclude<'a>,
    ) -> Result<Run<'a>, Error> {
        let hosts = Hosts::new(env, request.ssh_user.as_deref(), record.started_ms)?;
        Ok(Run { request, record, hosts, lock: Some(lock), conclude })
    }

    pub fn finish(mut self, env: &mut Env<'_>) -> Result<(), Error> {
        while let Some(node) = self.record.pending.first().cloned() {
            match self.advance(env, &node) {
                Ok(Flow::Continue) => {}
                Ok(Flow::End) => return Ok(()),
                Err(error) => return Err(self.stop(env, &node, error)),
            }
        }
        self.summarize(env);
        report_leftovers(env);
        Ok(())
    }

    /// Takes the remaining steps of the current node only.
    pub fn finish_node(mut self, env: &mut Env<'_>, node: &str) -> Result<(), Error> {
        while self.record.step != Step::Check {
            if let Err(error) = self.advance(env, node) {
                self.record_failure(env, &error);
                report_leftovers(env);
                return Err(error);
            }
        }
        self.summarize(env);
        Ok(())
    }

    /// Only the first line is stored, because the others have the command's output, which may contain secrets.
    fn record_failure(&mut self, env: &mut Env<'_>, error: &Error) {
        let reason =
            error.to_string().chars().take_while(|it| !it.is_control()).take(FAILURE_CHARS_MAX).collect();
        procedure::attempt(env, |env| self.update(env, |record| record.failure = Some(reason)));
    }

    /// Reports a failure, the state in which it leaves the cluster, and how to go on.
    pub fn stop(&mut self, env: &mut Env<'_>, node: &str, error: Error) -> Error {
        self.record_failure(env, &error);
        self.summarize(env);
        let error = env.fail(error.into_reports());
        report_leftovers(env);
        env.info(RunReport::Stopped { node: node.into(), options: self.request.options() });
        if !self.record.unaccepted.is_empty() {
            env.info(RunReport::MayAccept);
        }
        error
    }

    pub fn update(&mut self, env: &mut Env<'_>, change: impl FnOnce(&mut Record)) -> Result<(), Error> {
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
        env.info(RunReport::Progress {
            number: done + 1,
            count: done + self.record.pending.len(),
            node: node.into(),
            step: match step {
                Step::Withdraw if !self.request.drains() => "turning maintenance mode on".into(),
                Step::Return if !self.request.drains() => "turning maintenance mode off".into(),
                Step::Return if self.record.stays_drained(node) => {
                    "leaving it in standby, as before the run".into()
                }
                _ => step.to_string(),
            },
        });

        match (step, self.request.restart) {
            (Step::Check, _) => self.check(env, node)?,
            (Step::Withdraw, _) => self.withdraw(env, node)?,
            (Step::Run, _) => self.run_command(env, node)?,
            (Step::Restart, Restart::Nothing) => {}
            (Step::Restart, Restart::Services) => self.restart_services(env, node)?,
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
            record.failure = None;
            if next == Step::Check {
                record.done.push(record.pending.remove(0));
                if record.returning.take_if(|it| it == node).is_some() {
                    record.drained.retain(|it| it != node);
                }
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

    /// The cluster is healthy, and has as many replicas as before.
    fn require_working(&self, view: &View) -> Result<(), Error> {
        view.require_healthy(&self.record.drained, |it| tolerance::is_tolerated(view, &self.record, it))?;
        Ok(Replicas::of(view).require_as_many_as(&self.record.replicas)?)
    }

    /// The replicas have caught up too.
    fn require_recovered(&self, view: &View) -> Result<(), Error> {
        self.require_working(view)?;
        Ok(Replicas::of(view).require_as_good_as(&self.record.replicas, &view.cib)?)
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
        let (changes, preferences) = self.until(env, |view| {
            if !snapshot::health::is_in_standby(view.node(node)?)
                && !view.state.config.options.maintenance_mode
            {
                self.require_recovered(view)?;
            }
            if !self.request.drains() {
                return Ok((Vec::new(), Vec::new()));
            }
            let departure = steering::departure(view, node, &self.excused(), &self.record.done)?;
            Ok((departure.outlook.found.changes, departure.preferences))
        })?;
        for change in &changes {
            env.info(RunReport::Effect { text: change.to_string() });
        }

        if self.request.drains() {
            crate::planned_stops::record(env, node, &self.excused())?;
            let withdrawal = Withdrawal {
                node,
                excused: &self.excused(),
                timeout_s: self.request.timeout_s,
                // This node may be the last intact one, and a service may fail only some seconds after its start.
                settle_s: if changes.iter().any(|it| !it.to.is_empty()) { self.request.settle_s } else { 0 },
                monitored: &[],
                is_untouched: self.record.step == Step::Withdraw
                    && !self.record.drained.iter().any(|it| it == node),
            };

            steering::during(env, &preferences, |env| withdrawal.run(env))?;
        } else {
            set_maintenance(env, true)?;
        }
        self.until(env, |view| self.require_dispensable(view, node))
    }

    /// An operator may have returned the current node to service while the run was stopped.
    pub fn withdraw_again(&self, env: &mut Env<'_>, view: &View, node: &str) -> Result<(), Error> {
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

    fn probe(&self, env: &mut Env<'_>, node: &str) -> Result<(), Error> {
        probe(
            env,
            &self.hosts,
            node,
            if self.request.drains() { Topic::Strays } else { Topic::StraysInMaintenance },
        )
    }

    fn run_command(&mut self, env: &mut Env<'_>, node: &str) -> Result<(), Error> {
        let outcome = self.run(env, node, "run", self.request.command.as_deref().unwrap_or_default());

        // A command may start a service before it fails. The check fails while the command is still running.
        if outcome.is_err() && self.hosts.check(node).is_ok() {
            procedure::attempt(env, |env| self.update(env, |record| record.has_command_ended = true));
            procedure::attempt(env, |env| self.probe(env, node));
        }
        outcome
    }

    fn restart_services(&mut self, env: &mut Env<'_>, node: &str) -> Result<(), Error> {
        // The new program is installed and the node still has its attributes, so any change is the scheduler's decision.
        if View::load(env)?.require_online(node).is_ok() {
            self.probe(env, node)?;
            if let Err(error) = self.require_no_surprise(env, node) {
                env.warn(RunReport::NotRestarted { node: node.into() });
                return Err(error);
            }
        }
        self.run(env, node, "restart", RESTART_SERVICES)
    }

    /// Asks the program that is installed on the node, because this process and the DC may still be of the former version.
    fn require_no_surprise(&mut self, env: &mut Env<'_>, node: &str) -> Result<(), Error> {
        let mut changes = Vec::new();
        let outcome = wait(env, self.request.timeout_s.min(PREVIEW_WAIT_S), 0, |_| {
            changes = self.hosts.inquire(node, Topic::Preview)?.unwrap_or_default().obstacles;
            changes.retain(|it| !self.record.accepted.contains(it));
            if changes.is_empty() {
                Ok(())
            } else {
                Err(Obstacle::WouldChange { changes: changes.clone() }.into())
            }
        });
        outcome.map_err(|error| self.offer(env, changes, error))
    }

    /// Records the changes that `--accept-changes` would accept, and returns the error that shows them.
    fn offer(&mut self, env: &mut Env<'_>, changes: Vec<String>, otherwise: Error) -> Error {
        if changes.is_empty() {
            return otherwise;
        }
        procedure::attempt(env, |env| self.update(env, |record| record.unaccepted.clone_from(&changes)));
        Obstacle::WouldChange { changes }.into()
    }

    fn run(&mut self, env: &mut Env<'_>, node: &str, name: &str, command: &str) -> Result<(), Error> {
        self.until(env, |view| self.require_dispensable(view, node))?;
        let name = match self.record.corrections {
            0 => name.to_string(),
            number => format!("{name}.{number}"),
        };
        self.hosts.run_once(node, &name, command, self.request.timeout_s)?;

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
            self.hosts.reboot(node, timeout_s, self.request.settle_s)?;
            wait(env, timeout_s, 0, |_| self.hosts.require_rebooted(node))?;
        }

        rejoin(env, &self.hosts, node, timeout_s)?;
        Ok(Flow::Continue)
    }

    fn reboot_locally(&self, env: &mut Env<'_>) -> Result<(), Error> {
        self.summarize(env);
        env.info(RunReport::OwnReboot);
        if let [_, others @ ..] = &self.record.pending[..]
            && !others.is_empty()
        {
            env.warn(RunReport::OthersRemain { nodes: others.to_vec() });
        }
        self.hosts.reboot(self.hosts.local(), self.request.timeout_s, self.request.settle_s)
    }

    fn bring_back(&mut self, env: &mut Env<'_>, node: &str) -> Result<(), Error> {
        self.until(env, |view| view.require_online(node))?;
        if !self.request.drains() {
            return self.end_maintenance(env, node);
        }

        self.probe(env, node)?;
        let view = View::load(env)?;
        strays::probe_clones(env, &view, node)?;
        if self.record.stays_drained(node) { Ok(()) } else { drain::set_standby(env, node, false) }
    }

    /// Waits until [`may_end_maintenance`] has held for `settle_s`.
    fn await_attributes(&mut self, env: &mut Env<'_>, settle_s: u64) -> Result<Vec<String>, Error> {
        let timeout_s = self.request.timeout_s.min(UNPROTECTED_WAIT_MAX_S);
        let outcome = wait(env, timeout_s, settle_s, |env| {
            may_end_maintenance(&View::when_idle(env)?, &self.record.accepted)
        });
        outcome.map_err(|error| {
            let changes = View::when_idle(env).and_then(|view| preview::pending_changes(&view.cib));
            self.offer(env, changes.unwrap_or_default(), error)
        })
    }

    fn end_maintenance(&mut self, env: &mut Env<'_>, node: &str) -> Result<(), Error> {
        let mut resources = self.await_attributes(env, 0)?;
        if resources.is_empty() {
            self.require_no_surprise(env, node)?;
        } else {
            // Moves are accepted now, so attributes that are merely late must not cause any. A failed login must not keep a
            // service down.
            procedure::attempt(env, |_| self.hosts.publish_attributes(node));
            resources = self.await_attributes(env, FIRST_RESULTS_S)?;
        }
        set_maintenance(env, false)?;

        // The same work would stop them on the next node too.
        if resources.is_empty() {
            Ok(())
        } else {
            Err(Error::failed(RunReport::FoundStopped { node: node.into(), resources }))
        }
    }

    fn verify(&mut self, env: &mut Env<'_>, node: &str) -> Result<(), Error> {
        let timeout_s = self.request.timeout_s;
        let staleness_s = wait(env, timeout_s, 0, |env| Ok(replicas::staleness_s(&env.load()?)))?;
        let settle_s = self.request.settle_s.saturating_add(staleness_s);
        let goal =
            Goal { statement: format!("the cluster stays healthy for {settle_s} s"), timeout_s, settle_s };
        let excused = self.excused();
        let mut watch = Watch::begin(env, &excused)?;
        let outcome = procedure::verify(env, &goal, |env| Ok(self.require_recovered(&watch.observe(env)?)?));

        // A node that may be broken is drained again, unless a service depends on it by now. A low score is no sign of that,
        // and a drain would only keep its replica from catching up.
        let is_only_behind =
            |view: View| self.require_working(&view).is_ok() && self.require_recovered(&view).is_err();
        if outcome.is_err()
            && self.request.drains()
            && !(watch.affected().is_empty() && View::load(env).is_ok_and(is_only_behind))
        {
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
