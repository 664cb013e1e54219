//! Runs a plan. An address starts only after its checks have results on all nodes.

use std::time::{Duration, Instant};

use admin::cluster::{self, ConfigUpdate, Setup, Startup, Target, conf};
use admin::dry_run::{self, Forecast};
use admin::procedure::{self, ProcedureReport, attempt, without};
use admin::resource::{self, Delete, State};
use admin::{Env, Error, Force, ForceFlag, Report, Severity, host, property, reports};
use cib_model::nvset::{self, SetKind};
use cib_model::resource::Resource;
use cib_model::vip::{self, CheckResult, Level, Part};
use cib_model::{Pairs, find, id, nodes, status};
use sys::signal::{SIGHUP, SIGINT, SIGTERM, SignalFd};
use xml::Document;

use super::edit::{Edit, EditReport};
use super::keepalived::{self, Control};
use super::survey::{self, Question, failure_on_all};
use super::{Plan, Request, SETTLE, Step, fast, new_cluster};

/// How long a service that has just started may take to pass its check.
const HEALTH_TIMEOUT: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

reports! {
    enum ApplyReport {
        Progress { activity: &'static str } = Other("{activity}..."),
        Unhealthy { node: String, problem: String } = Other("{node}: {problem}"),
        NotStarted { id: String, reason: String } = Other("{id} has not started: {reason}"),
        NeedsKeepalived { problem: String } = Other("Without keepalived, this happens on all nodes: {problem}. Change or remove that script"),
        WasStopped = Other("The cluster was stopped, and already has a configuration. It is running now; repeat the command"),
        Undone = Other("The virtual IP was not set up, and the changes were undone"),
        LeftRunning = Other("The virtual IP was not set up. If the cluster was enabled or started on a node, that was not undone; all other changes were"),
        NotUndone = Other("The virtual IP was not set up, and not all changes could be undone. 'pcs config' shows what is left"),
        ClusterLeft = Other(
            "The virtual IP was not set up, and not all changes could be undone. Run 'pcs cluster destroy' on each node that \
             still has a corosync.conf, such as one that was unreachable"
        ),
        NodesUnchanged = Other("Not all changes of the nodes were made. Remove the cause, and repeat the command"),
        NodesKept = Other("The nodes were changed as planned, and stay so"),
        Unfinished = Other("The virtual IP is configured, but a later step has failed. Repeat the command to finish"),
    }
}

/// How the steps are announced.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Detail {
    /// Only those that take time, in plain words.
    Brief,
    /// Each by its command.
    Commands,
}

/// Consecutive edits, or one other step.
fn batches(steps: &[Step]) -> impl Iterator<Item = &[Step]> {
    steps.chunk_by(|one, next| one.edit().and(next.edit()).is_some())
}

/// # Errors
/// If a step fails. The earlier ones are then undone, unless the addresses work already.
pub fn apply(env: &mut Env<'_>, plan: &Plan, detail: Detail) -> Result<(), Error> {
    // Undoing must never destroy a cluster that someone else has created.
    if matches!(plan.steps.first(), Some(Step::SetUpCluster { .. })) && env.paths.has_cluster() {
        return Err(Error::failed(EditReport::Outdated));
    }
    plan.require_confirmed()?;
    env.force = Force::default();

    let count = plan.steps.iter().take_while(|step| matches!(step, Step::ChangeNodes(_))).count();
    let (of_nodes, others) = plan.steps.split_at(count);
    change_nodes(env, of_nodes, detail)?;
    if let Err(error) = configure(env, others, detail) {
        if !of_nodes.is_empty() {
            env.warn(ApplyReport::NodesKept);
        }
        return Err(error);
    }

    if plan.keeps_this_host() { without(env, is_detail, |env| env.wait(SETTLE)) } else { Ok(()) }
}

/// What the steps that change the CIB would do to the resources. `None` if there are none, or if other steps change the nodes
/// or what runs on them first.
pub fn predict(env: &mut Env<'_>, plan: &Plan) -> Option<Forecast> {
    let mut steps = Vec::new();
    for step in &plan.steps {
        match step {
            Step::Edit(_) | Step::AwaitChecks(_) | Step::AwaitStart(_) | Step::Delete(_) => {
                steps.push(step.clone())
            }
            Step::SetTotem { .. } => {}
            _ => return None,
        }
    }
    if steps.is_empty() {
        return None;
    }

    // The warnings are given when the steps run.
    let mut reports = Vec::new();
    let env = &mut Env { force: Force::default(), ..env.reporting_to(&mut reports) };
    let with_checks =
        steps.iter().position(|step| matches!(step, Step::AwaitChecks(_))).map_or(0, |last| last + 1);
    let (preparation, rest) = steps.split_at(with_checks);
    Some(dry_run::predict(env, |env| {
        run_all(env, preparation, Detail::Brief, &mut Vec::new())?;
        simulate_failures(env, &plan.failing_checks)?;
        run_all(env, rest, Detail::Brief, &mut Vec::new())
    }))
}

/// A simulation takes each check that starts to pass, but the nodes have tried these. Use it only in a dry run.
fn simulate_failures(env: &mut Env<'_>, failing: &[(String, String)]) -> Result<(), Error> {
    if failing.is_empty() {
        return Ok(());
    }

    let before = env.load()?;
    let mut after = before.clone();
    let failed = Level::Failed.score().to_string();
    for (check, node) in failing {
        let state = status::node_named(&before, node);
        if let Some(attributes) = state.and_then(|it| it.element().child("transient_attributes")) {
            nvset::update(&mut after, attributes.id(), SetKind::Instance, &[(check, &failed)]);
        }
    }
    Ok(env.store.save(&before, &after)?)
}

fn change_nodes(env: &mut Env<'_>, steps: &[Step], detail: Detail) -> Result<(), Error> {
    let mut renewed = Vec::new();
    for step in steps {
        let Step::ChangeNodes(change) = step else { continue };
        if change.removes_this_host() {
            exchange_tokens(env, &mut renewed);
        }
        if let Err(error) = run_all(env, std::slice::from_ref(step), detail, &mut Vec::new()) {
            exchange_tokens(env, &mut renewed);
            env.fail(error.into_reports());
            return Err(Error::failed(ApplyReport::NodesUnchanged));
        }
        renewed.extend(change.renewed());
    }
    exchange_tokens(env, &mut renewed);
    Ok(())
}

fn exchange_tokens(env: &mut Env<'_>, renewed: &mut Vec<String>) {
    if !renewed.is_empty() && env.paths.has_cluster() {
        new_cluster::authenticate(env, &std::mem::take(renewed));
    }
}

/// Runs the steps for the virtual IPs, and for a new cluster.
fn configure(env: &mut Env<'_>, steps: &[Step], detail: Detail) -> Result<(), Error> {
    let verified = steps.iter().rposition(|step| {
        matches!(step, Step::AwaitStart(_) | Step::Recheck { .. } | Step::VerifyHolders { .. })
    });
    let (reversible, rest) = steps.split_at(verified.map_or(0, |index| index + 1));
    let mut begun = Vec::new();
    if let Err(error) = run_all(env, reversible, detail, &mut begun) {
        env.fail(error.into_reports());
        env.info(ProcedureReport::Undoing);
        let mut is_undone = true;
        for one in begun.iter().rev() {
            is_undone &= attempt(env, |env| without(env, is_detail, |env| undo(env, one)));
        }

        let has_started = begun.iter().any(|one| matches!(one, Begun::Step(Step::StartCluster)));
        let is_new = matches!(steps.first(), Some(Step::SetUpCluster { .. }));
        return Err(Error::failed(match (is_undone, has_started) {
            (false, _) if is_new => ApplyReport::ClusterLeft,
            (false, _) => ApplyReport::NotUndone,
            (true, true) => ApplyReport::LeftRunning,
            (true, false) => ApplyReport::Undone,
        }));
    }

    if steps.iter().any(|step| matches!(step, Step::SetUpCluster { .. } | Step::StartCluster)) {
        new_cluster::authenticate(env, &conf::members(env.paths)?);
    }
    if let Err(error) = run_all(env, rest, detail, &mut begun) {
        env.fail(error.into_reports());
        return Err(Error::failed(ApplyReport::Unfinished));
    }
    Ok(())
}

pub(super) fn is_detail(report: &Report) -> bool {
    !matches!(report.severity, Severity::Error | Severity::Warning)
}

/// What may have to be undone.
pub(super) enum Begun<'a> {
    Step(&'a Step),
    /// Edits that were saved, and the CIB before them.
    Edits(Vec<&'a Edit>, Box<Document>),
}

pub(super) fn run_all<'a>(
    env: &mut Env<'_>,
    steps: &'a [Step],
    detail: Detail,
    begun: &mut Vec<Begun<'a>>,
) -> Result<(), Error> {
    for batch in batches(steps) {
        for step in batch {
            if detail == Detail::Commands {
                env.info(ProcedureReport::Running { command: step.to_string() });
            } else if let Some(activity) = step.progress() {
                env.info(ApplyReport::Progress { activity });
            }
        }

        if let [step] = batch
            && step.edit().is_none()
        {
            begun.push(Begun::Step(step));
            without(env, is_detail, |env| run(env, step))?;
        } else {
            let edits: Vec<_> = batch.iter().filter_map(Step::edit).collect();
            let before = save(env, &edits)?;
            begun.push(Begun::Edits(edits, Box::new(before)));
        }
    }
    Ok(())
}

/// Returns the CIB as it was before.
fn save(env: &mut Env<'_>, edits: &[&Edit]) -> Result<Document, Error> {
    env.change(|_, cib| {
        let before = cib.clone();
        edits.iter().try_for_each(|edit| edit.apply(cib))?;
        Ok(before)
    })
}

fn run(env: &mut Env<'_>, step: &Step) -> Result<(), Error> {
    match step {
        Step::SetUpCluster { plan, starts_at_boot } => {
            let startup = Startup { enable: *starts_at_boot, start: true, wait: SETTLE };
            let nodes = Vec::from_iter(plan.nodes.iter().map(|node| node.name.clone()));
            admin::host::end_earlier_access(env, &nodes, &[])?;
            cluster::setup(env, &Setup { plan: (**plan).clone(), startup, ..Setup::default() })?;
            new_cluster::verify(env)
        }
        Step::EnableCluster => cluster::enable(env, &Target::All),
        Step::StartCluster => {
            cluster::enable(env, &Target::All)?;
            cluster::start(env, &Target::All, SETTLE)?;
            new_cluster::verify(env)
        }
        Step::DisableFencing => {
            if !new_cluster::is_untouched(&env.load()?) {
                return Err(Error::failed(ApplyReport::WasStopped));
            }
            // The plan has explained what this means.
            without(env, |report| !report.is_error(), |env| property::set(env, &fast::new_properties()))
        }
        Step::ChangeNodes(change) => change.run(env),
        Step::SetTotem { options, .. } => set_totem(env, options),
        Step::Edit(edit) => save(env, &[edit]).map(drop),
        // The outlook says which results it assumes, and what does not start.
        Step::AwaitChecks(_) | Step::AwaitStart(_) if dry_run::is_on() => env.wait(SETTLE),
        Step::AwaitChecks(checks) => {
            env.wait(SETTLE)?;
            await_checks(env, checks)
        }
        Step::AwaitStart(ids) => await_start(env, ids),
        Step::Recheck { request, indexes, nodes } => recheck(env, request, indexes, nodes),
        Step::Delete(ids) => resource::delete(env, &Delete { ids: ids.clone(), ..Delete::default() }),
        Step::StopKeepalived { nodes, addresses, .. } => {
            // An abrupt end would now leave nobody serving, and the session may itself use one of the addresses. The signals
            // stay blocked until the command exits, and each remaining step has a time limit.
            let _ = SignalFd::new(&[SIGINT, SIGHUP, SIGTERM]);
            keepalived::control(env, nodes, Control::Stop(addresses.clone()))
        }
        Step::AwaitKeepalivedExit(nodes) => keepalived::control(env, nodes, Control::AwaitExit),
        Step::VerifyHolders { nodes, holders } => keepalived::verify_holders(env, nodes, holders),
        Step::DisableKeepalived(nodes) => keepalived::control(env, nodes, Control::Disable),
    }
}

fn set_totem(env: &mut Env<'_>, options: &Pairs) -> Result<(), Error> {
    let force = std::mem::replace(&mut env.force, Force::flags([ForceFlag::SkipOffline]));
    let result =
        cluster::update_config(env, &ConfigUpdate { totem: options.clone(), ..ConfigUpdate::default() });
    env.force = force;
    result
}

fn not_started(cib: &Document, id: &str) -> ApplyReport {
    let reason = status::failure_reason(cib, id).unwrap_or("no node may run it");
    ApplyReport::NotStarted { id: id.into(), reason: reason.into() }
}

fn await_checks(env: &mut Env<'_>, checks: &[(String, bool)]) -> Result<(), Error> {
    let began = Instant::now();
    loop {
        let cib = env.load()?;
        let state = State::of(&cib);
        let mut are_final = true;
        for (id, must_pass) in checks {
            are_final &= has_final_results(&cib, &state, id, *must_pass, began)?;
        }

        if are_final {
            return Ok(());
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

fn has_final_results(
    cib: &Document,
    state: &State,
    id: &str,
    must_pass: bool,
    began: Instant,
) -> Result<bool, Error> {
    let nodes = state.active(id).started;
    if nodes.is_empty() {
        return Err(Error::failed(not_started(cib, id)));
    }

    let mut results = nodes.iter().map(|node| (node, CheckResult::read(cib, node, id)));
    let is_final = |level| level == Level::Healthy || level == Level::Failed && !must_pass;
    let Some((node, result)) = results.find(|(_, result)| !result.level.is_some_and(is_final)) else {
        return Ok(true);
    };

    let number = |name| {
        Resource::find(cib, id).and_then(|check| check.parameter(name)?.parse::<u64>().ok()).unwrap_or(0)
    };
    let counting = Duration::from_millis(number("rise") * number("interval_ms") + number("timeout_ms"));
    if began.elapsed() > HEALTH_TIMEOUT + counting {
        let problem = result.problem().unwrap_or_default();
        return Err(Error::failed(ApplyReport::Unhealthy { node: node.clone(), problem }));
    }
    Ok(false)
}

fn await_start(env: &mut Env<'_>, ids: &[String]) -> Result<(), Error> {
    env.wait(SETTLE)?;
    let cib = env.load()?;
    let state = State::of(&cib);

    for vip in vip::all(&cib) {
        let may_hold = |node: &String| {
            let mut required = vip.checks.iter().filter(|check| check.is_required);
            required
                .all(|check| CheckResult::read(&cib, node, check.resource.id()).level == Some(Level::Healthy))
        };
        if vip.leader.is_disabled() || !nodes::names(&cib).iter().any(may_hold) {
            continue;
        }

        for (part, member) in &vip.members {
            let id = member.id();
            if !ids.iter().any(|new| new == id) || !state.working(id).is_empty() {
                continue;
            }
            match part {
                Part::Hook => env.warn(not_started(&cib, id)),
                _ => return Err(Error::failed(not_started(&cib, id))),
            }
        }
    }
    Ok(())
}

fn recheck(env: &mut Env<'_>, request: &Request, indexes: &[usize], nodes: &[String]) -> Result<(), Error> {
    let hosts = host::find_all(env.paths, nodes)?;

    let passes = |env: &mut Env<'_>| {
        let surveys = survey::ask(env, &hosts, &Question::Survey(Box::new(request.clone())))?;
        match indexes.iter().find_map(|index| failure_on_all(&surveys, *index)) {
            Some(problem) => {
                Err(Error::failed(ApplyReport::NeedsKeepalived { problem: problem.to_string() }))
            }
            None => Ok(()),
        }
    };

    // A notify script may still be starting the service.
    if request.notify.is_empty() {
        passes(env)
    } else {
        procedure::wait(env, HEALTH_TIMEOUT.as_secs(), 0, passes)
    }
}

fn undo(env: &mut Env<'_>, begun: &Begun<'_>) -> Result<(), Error> {
    match begun {
        Begun::Step(Step::SetUpCluster { .. }) if env.paths.has_cluster() => cluster::destroy_all(env),
        Begun::Step(Step::SetTotem { previous, .. }) => set_totem(env, previous),
        Begun::Step(Step::StopKeepalived { nodes, addresses, are_masters }) => {
            keepalived::control(env, nodes, Control::Start)?;
            // A backup that started now could win the election.
            if *are_masters { keepalived::await_master(env, nodes, addresses) } else { Ok(()) }
        }
        Begun::Step(_) => Ok(()),
        Begun::Edits(edits, before) => undo_edits(env, edits, before),
    }
}

fn undo_edits(env: &mut Env<'_>, edits: &[&Edit], before: &Document) -> Result<(), Error> {
    let mut created = Delete::default();
    for edit in edits {
        let Edit::Create(new) = edit else { continue };
        created.ids.push(new.id.clone());
    }

    if !created.ids.is_empty() {
        resource::delete(env, &created)?;
    }
    env.change(|_, cib| edits.iter().rev().try_for_each(|edit| revert(cib, edit, before)))
}

fn revert(cib: &mut Document, edit: &Edit, before: &Document) -> Result<(), Error> {
    match edit {
        Edit::Create(_) => {}
        Edit::Replace { from, to } => super::references::restore(cib, from, to, before),
        Edit::Constrain { id, .. } => Edit::Unconstrain(id.clone()).apply(cib)?,
        Edit::Update(changes) => {
            if let Some(resource) = Resource::find(before, &changes.id) {
                Edit::Update(changes.current(resource)).apply(cib)?;
            }
        }
        Edit::Unconstrain(id) => {
            if let Some(constraint) = id::find(before, id) {
                let section = find::constraints(cib);
                cib.import(section, before, constraint.id());
            }
        }
    }
    Ok(())
}
