//! Runs a plan. The address starts only after its checks have passed on all nodes.

use std::time::{Duration, Instant};

use cib_model::{Pairs, id};

use super::layout::pairs;
use super::step::{NewResource, Purpose};
use super::{Plan, SETTLE, Step, manage};
use crate::cluster::{self, ConfigUpdate, Setup, Startup};
use crate::constraint::location::{self, NewRuleLocation, Target};
use crate::procedure::{self, attempt, without};
use crate::resource::{self, Create, Delete, NewPrimitive, Place, State};
use crate::{Env, Error, Force, Report, Severity, constraint, property, reports};

/// How long a service that has just started may take to pass its check.
const HEALTH_TIMEOUT: Duration = Duration::from_secs(15);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

reports! {
    enum ApplyReport {
        Outdated = Other("The configuration has changed since the plan was made. Nothing was changed; try again"),
        Unhealthy { node: String, problem: String } = Other("{node}: {problem}"),
        ServiceStopped { agent: String } = Other("{agent} is now stopped on all nodes; start it with systemctl where it ran before"),
        Undone = Other("The virtual IP was not set up, and the changes were undone"),
        NotUndone = Other("The virtual IP was not set up, and not all changes could be undone. 'pcs config' shows what is left"),
    }
}

/// # Errors
/// If a step fails. The earlier ones are then undone.
pub fn apply(env: &mut Env<'_>, plan: &Plan) -> Result<(), Error> {
    // Undoing must never remove what someone else has created.
    if plan.steps.iter().any(|step| exists(env, step)) {
        return Err(Error::failed(ApplyReport::Outdated));
    }
    env.force = Force::default();
    let outcome = procedure::run(
        env,
        &plan.steps,
        |env, step| without(env, is_detail, |env| run(env, step)),
        |env| without(env, is_detail, |env| env.wait(SETTLE)),
    );
    let Err(begun) = outcome else { return Ok(()) };
    let mut is_undone = true;
    for step in begun.iter().rev() {
        is_undone &= attempt(env, |env| without(env, is_detail, |env| undo(env, step)));
    }
    Err(Error::failed(if is_undone { ApplyReport::Undone } else { ApplyReport::NotUndone }))
}

pub(super) fn is_detail(report: &Report) -> bool {
    !matches!(report.severity, Severity::Error | Severity::Warning)
}

/// Whether the cluster, resource or constraint that a step creates exists.
fn exists(env: &mut Env<'_>, step: &Step) -> bool {
    let id = match step {
        Step::SetUpCluster(_) => return env.paths.corosync_conf.exists(),
        Step::DisableFencing | Step::SetTotem { .. } => return false,
        Step::Create(new) => &new.id,
        Step::Locate(rule) => &rule.id,
    };
    env.paths.corosync_conf.exists() && env.load().is_ok_and(|cib| id::exists(&cib, id))
}

fn run(env: &mut Env<'_>, step: &Step) -> Result<(), Error> {
    match step {
        Step::SetUpCluster(plan) => {
            let startup = Startup { enable: true, start: true, wait: SETTLE };
            cluster::setup(env, &Setup { plan: (**plan).clone(), startup, ..Setup::default() })
        }
        // The plan has explained what this means.
        Step::DisableFencing => without(
            env,
            |report| !report.is_error(),
            |env| property::set(env, &pairs(&[("stonith-enabled", "false")])),
        ),
        Step::SetTotem { options, .. } => set_totem(env, options),
        Step::Create(new) => create(env, new),
        Step::Locate(rule) => {
            let new = NewRuleLocation {
                target: Target::Resource(rule.resource.clone()),
                rule: rule.expression.clone(),
                rule_options: rule.score.clone(),
                options: pairs(&[("id", &rule.id)]),
            };
            location::add_with_rule(env, &new)
        }
    }
}

fn set_totem(env: &mut Env<'_>, options: &Pairs) -> Result<(), Error> {
    cluster::update_config(env, &ConfigUpdate { totem: options.clone(), ..ConfigUpdate::default() })
}

fn create(env: &mut Env<'_>, new: &NewResource) -> Result<(), Error> {
    let mut monitor = new.monitor.clone();
    monitor.set("name", "monitor");
    let primitive = NewPrimitive {
        id: new.id.clone(),
        agent: new.agent.clone(),
        parameters: new.parameters.clone(),
        meta: new.meta.clone(),
        operations: vec![monitor],
        ..NewPrimitive::default()
    };
    let place = match new.purpose {
        Purpose::Address => Place::Top,
        Purpose::Health | Purpose::Service => Place::Clone { id: None, meta: Pairs::default() },
    };
    resource::create(env, &Create { primitive, place, wait: SETTLE })?;
    if new.purpose == Purpose::Health { await_health(env, new) } else { Ok(()) }
}

fn await_health(env: &mut Env<'_>, new: &NewResource) -> Result<(), Error> {
    let number = |name| new.parameters.value(name).and_then(|text| text.parse::<u64>().ok()).unwrap_or(0);
    let deadline =
        Instant::now() + HEALTH_TIMEOUT + Duration::from_millis(number("rise") * number("interval_ms"));
    loop {
        let cib = env.load()?;
        let mut nodes = State::of(&cib).active(&new.id).started.into_iter();
        let Some((problem, node)) =
            nodes.find_map(|node| Some((manage::problem(&cib, &node, &new.id)?, node)))
        else {
            return Ok(());
        };
        if Instant::now() > deadline {
            return Err(Error::failed(ApplyReport::Unhealthy { node, problem }));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

fn undo(env: &mut Env<'_>, step: &Step) -> Result<(), Error> {
    match step {
        Step::SetUpCluster(_) if env.paths.corosync_conf.exists() => cluster::destroy_all(env),
        Step::SetTotem { previous, .. } => set_totem(env, previous),
        Step::Create(new) if id::exists(&env.load()?, &new.id) => {
            resource::delete(env, &Delete { ids: vec![new.id.clone()], ..Delete::default() })?;
            if new.purpose == Purpose::Service {
                env.warn(ApplyReport::ServiceStopped { agent: new.agent.clone() });
            }
            Ok(())
        }
        Step::Locate(rule) if id::exists(&env.load()?, &rule.id) => {
            constraint::delete(env, std::slice::from_ref(&rule.id))
        }
        _ => Ok(()),
    }
}
