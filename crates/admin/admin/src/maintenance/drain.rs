//! Standby with a prediction before it and a verification after it.

use std::collections::BTreeSet;

use cib_model::resource::Resource;
use simulate::what_if::{self, Outlook, Scenario};
use snapshot::health::Origin;
use xml::Document;

use super::Obstacle;
use super::lock::Lock;
use super::view::View;
use crate::node::{self, Mode, Nodes, SetMode};
use crate::procedure::{self, Goal, Unmet, wait};
use crate::resource::forecast;
use crate::store::MemoryStore;
use crate::{Env, Error, Paths, Report, Wait, reports};

reports! {
    enum DrainReport {
        Effect { text: String } = Other("{text}"),
        UnknownNode { reason: String } = NodeNotFound("{reason}"),
        UnknownResource { id: String } = Other("resource '{id}' does not exist"),
        AlreadyDown { problem: String } = Other("{problem}; this does not prevent the drain"),
        Drained { node: String } = Other("{node} is drained. To return it to service: relevo drain {node} --undo"),
        StaysInStandby { node: String } = Other("{node} stays in standby. To return it to service: relevo drain {node} --undo"),
        Returned { node: String, health: String } = Other("{node} is in service. The cluster is {health}."),
    }
}

#[derive(Debug, Clone)]
pub struct Drain {
    pub node: String,
    /// The resources that may be left without a node.
    pub may_stop: Vec<String>,
    pub timeout_s: u64,
    pub is_dry_run: bool,
}

/// Puts a node into standby, and returns when its services work elsewhere.
///
/// # Errors
/// Before any change, if a service would stop or stay. After the timeout, with the node left in standby.
pub fn drain(env: &mut Env<'_>, request: &Drain) -> Result<(), Error> {
    let _lock = if request.is_dry_run { None } else { Some(lock(env)?) };
    let view = View::load(env)?;
    let node = node_name(&view, &request.node)?;

    let mut excused = with_members(&view.cib, &request.may_stop)?;
    // If the node is in standby already, an outage may be the result of an earlier attempt.
    if !view.node(&node)?.standby {
        let here = view.active_on(&node);
        for problem in view.outages().filter(|problem| problem.origin != Origin::Transition) {
            if let Some(id) = problem.resource.as_ref().filter(|id| !here.contains(id)) {
                env.warn(DrainReport::AlreadyDown { problem: problem.to_string() });
                excused.insert(id.clone());
            }
        }
    }

    for text in predict(&view, &node, &excused)?.lines() {
        env.info(DrainReport::Effect { text });
    }
    if request.is_dry_run {
        return Ok(());
    }

    set_standby(env, &node, true)?;
    let outcome = await_drained(env, &node, &excused, request.timeout_s);
    env.info(if outcome.is_ok() {
        DrainReport::Drained { node }
    } else {
        DrainReport::StaysInStandby { node }
    });
    outcome
}

/// Waits until the services of a node in standby work elsewhere, or one of them has failed to start.
pub(super) fn await_drained(
    env: &mut Env<'_>,
    node: &str,
    excused: &BTreeSet<String>,
    timeout_s: u64,
) -> Result<(), Error> {
    let goal = Goal { statement: format!("the services work without {node}"), timeout_s, settle_s: 0 };
    procedure::verify(env, &goal, |env| {
        let view = View::when_idle(env)?;
        view.require_no_failed_start(excused).map_err(Unmet::Failed)?;
        Ok(view.require_drained(node, excused)?)
    })
}

/// Ends the standby of a node, and waits until the cluster has reacted.
///
/// # Errors
/// If the node is not in service after the timeout.
pub fn undo_drain(env: &mut Env<'_>, node: &str, timeout_s: u64) -> Result<(), Error> {
    let _lock = lock(env)?;
    let node = node_name(&View::load(env)?, node)?;
    set_standby(env, &node, false)?;

    let health = wait(env, timeout_s, 0, |env| {
        let view = View::when_idle(env)?;
        view.require_in_service(&node)?;
        Ok(view.health.summary())
    })?;
    env.info(DrainReport::Returned { node, health });
    Ok(())
}

pub(super) fn lock(env: &Env<'_>) -> Result<Lock, Error> {
    env.need_live()?;
    Lock::take()
}

fn node_name(view: &View, given: &str) -> Result<String, Error> {
    let found = what_if::node_named(&view.state, given);
    found
        .map(str::to_string)
        .map_err(|error| Error::failed(DrainReport::UnknownNode { reason: error.to_string() }))
}

/// These resources and all their members.
pub(super) fn with_members(cib: &Document, ids: &[String]) -> Result<BTreeSet<String>, Error> {
    let mut all = BTreeSet::new();
    for id in ids {
        let resource = Resource::find(cib, id)
            .ok_or_else(|| Error::failed(DrainReport::UnknownResource { id: id.clone() }))?;
        for part in resource.subtree() {
            all.insert(part.id().to_string());
        }
    }
    Ok(all)
}

pub(super) fn set_standby(env: &mut Env<'_>, node: &str, enabled: bool) -> Result<(), Error> {
    node::set_mode(
        env,
        &SetMode { mode: Mode::Standby, enabled, nodes: Nodes::Named(vec![node.into()]), wait: Wait::No },
    )
}

/// Runs an operation on a copy of the CIB. Returns what the cluster would do, and its state afterwards.
pub(super) fn simulate(
    view: &View,
    operation: impl FnOnce(&mut Env<'_>) -> Result<(), Error>,
) -> Result<(Outlook, View), Error> {
    let failed = |error: what_if::Error| forecast::failed(&error);
    let mut trial = forecast::trial(view.cib.clone()).map_err(failed)?;

    let mut store = MemoryStore(trial.cib().clone());
    operation(&mut Env::new(&Paths::default(), &mut store, &mut Vec::new()))?;
    trial.replace(store.0);
    trial.settle(Default::default()).map_err(failed)?;

    let after = View::new(trial.cib().clone(), &[])?;
    let outlook = trial.finish(Scenario::default()).map_err(failed)?;
    if !outlook.found.is_settled || !outlook.found.fenced.is_empty() {
        return Err(Obstacle::Unstable.into());
    }
    Ok((outlook, after))
}

/// What draining a node would do, unless it would leave something on the node or take a service down.
pub(super) fn predict(view: &View, node: &str, excused: &BTreeSet<String>) -> Result<Outlook, Error> {
    let (outlook, after) = simulate(view, |env| set_standby(env, node, true))?;

    let resources = after.active_on(node);
    if !resources.is_empty() {
        return Err(Obstacle::WouldStay { node: node.into(), resources }.into());
    }

    let problems = after.outages_except(excused);
    if !problems.is_empty() {
        let next =
            format!("'relevo what-if --standby {node}' shows why; --allow-stop RESOURCE accepts the outage");
        return Err(Error::Failed(
            Report::new(Obstacle::WouldStop { node: node.into(), problems }).try_next(next),
        ));
    }
    Ok(outlook)
}
