//! Standby with a prediction before it and a verification after it.

use std::collections::BTreeSet;

use admin::node::{self, Mode, Nodes, SetMode};
use admin::procedure::{self, Goal, Unmet, wait};
use admin::resource::forecast;
use admin::{Env, Error, Force, Report, Wait, reports};
use base::FenceAction;
use cib_model::resource::Resource;
use cib_model::vip::VirtualIp;
use pacemaker_client::Place;
use simulate::what_if::{self, Change, Outlook};
use snapshot::health::{Origin, Reason};
use status::fencing::{FenceEvent, FenceState};
use wording::{Describe, block};
use xml::Document;

use super::inquiry::{self, Topic};
use super::lock::Lock;
use super::view::View;
use super::watch::Watch;
use super::{Obstacle, strays};
use crate::prediction::{self, Prediction};
use crate::{handover, planned_stops};

/// The default timeout of a drain and of its undoing.
pub const DRAIN_TIMEOUT_S: u64 = 600;
/// The limits of the wait for the services after a failed drain, whose own timeout may be much shorter or longer.
const RECOVERY_MIN_S: u64 = 60;
const RECOVERY_MAX_S: u64 = 300;

reports! {
    enum DrainReport {
        Effect { text: String } = Other("{text}"),
        UnknownNode { reason: String } = NodeNotFound("{reason}"),
        UnknownResource { id: String } = Other("resource '{id}' does not exist"),
        AlreadyDown { problem: String } = Other("{problem}; this does not prevent the drain"),
        Drained { node: String } = Other("{node} is drained. To return it to service: relevo drain {node} --undo"),
        StaysInStandby { node: String } = Other("{node} stays in standby. To return it to service: relevo drain {node} --undo"),
        LastVote { node: String } = Other(
            "The cluster would have no quorum without {node}. A drained node keeps its vote, but do not stop or reboot it"
        ),
        Undoing { node: String } = Other("The drain has taken a service down, so {node} returns to service"),
        Undone { node: String, reason: String } = Other(
            "the drain of {node} was undone: {reason}. Repair the cause, and clear the failure with 'pcs resource cleanup'"
        ),
        Fenced { node: String } = Other(
            "{node} was fenced during its drain, so what still ran there was not stopped cleanly. 'relevo incidents last' has \
             the cause"
        ),
        DrainingAgain { node: String } = Other("The return of {node} has taken a service down, so it is drained again"),
        InMaintenance { node: String } = Other("{node} is still in maintenance mode; 'pcs node unmaintenance {node}' ends it"),
        OtherStandby { node: String } = Other(
            "{node} is still in standby. If that was set until its reboot, run 'crm_standby -N {node} -l reboot -D'; if an \
             operation with on-fail=standby has failed, run 'pcs resource cleanup'"
        ),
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
/// Before any change, if a service would stop or stay. If the services do not work afterwards, in which case the
/// standby is undone where that is safe.
pub fn drain(env: &mut Env<'_>, request: &Drain) -> Result<(), Error> {
    // A preview plays the steps on a copy, whereas `--dry-run` ends before them.
    let is_preview = admin::dry_run::is_on();
    let _lock = if request.is_dry_run || is_preview { None } else { Some(lock(env)?) };
    let view = View::load(env)?;
    let node = node_name(&view, &request.node)?;

    let mut excused = with_members(&view.cib, &request.may_stop)?;
    // If the node is in standby already, an outage may be the result of an earlier attempt.
    if !view.is_in_standby(&node) {
        let here = view.active_on(&node);
        for problem in view.outages().filter(|problem| problem.origin != Origin::Transition) {
            if let Some(id) = problem.resource.as_ref().filter(|id| !here.contains(id)) {
                env.warn(DrainReport::AlreadyDown { problem: problem.describe().english });
                excused.insert(id.clone());
            }
        }
    }

    let outlook = predict(&view, &node, &excused)?;
    for text in outlook.lines() {
        env.info(DrainReport::Effect { text });
    }
    excused.extend(view.flapping_except(&outlook.found.changes));

    if view.keeps_quorum_without(&node) == Some(false)
        && !snapshot::health::serves_without_quorum(&view.state)
    {
        env.warn(DrainReport::LastVote { node: node.clone() });
    }
    if !is_preview && view.require_online(&node).is_ok() && !strays::units(&view.cib).is_empty() {
        inquiry::ask_anyhow(env, &node, Topic::EnabledUnits).unwrap_or_default().report(env);
    }
    if request.is_dry_run {
        return Ok(());
    }

    planned_stops::record(env, &node, &with_members(&view.cib, &request.may_stop)?)?;
    if is_preview {
        return set_standby(env, &node, true);
    }

    let is_untouched = !view.is_in_standby(&node);
    let withdrawal = Withdrawal {
        node: &node,
        excused: &excused,
        timeout_s: request.timeout_s,
        settle_s: 0,
        monitored: &outlook.found.changes,
        is_untouched,
    };
    let outcome = withdrawal.run(env);
    if outcome.is_ok() {
        env.info(DrainReport::Drained { node });
    } else if View::load(env).is_ok_and(|view| view.is_in_standby(&node)) {
        env.info(DrainReport::StaysInStandby { node });
    }
    outcome
}

/// The standby of a node, which ends again if it takes a service down.
pub(super) struct Withdrawal<'a> {
    pub node: &'a str,
    pub excused: &'a BTreeSet<String>,
    pub timeout_s: u64,
    pub settle_s: u64,
    /// The changes after which the next monitor must pass.
    pub monitored: &'a [Change],
    /// No work has begun on the node. Otherwise it stays in standby, because it may be unfit for service.
    pub is_untouched: bool,
}

impl Withdrawal<'_> {
    pub fn run(&self, env: &mut Env<'_>) -> Result<(), Error> {
        let earlier = last_fencing(env, self.node)?;
        let outcome = self.withdraw(env);

        // The node may have rejoined already, so only the fencer's history tells.
        match (outcome, last_fencing(env, self.node)) {
            (Ok(()), Ok(last)) if last > earlier => {
                Err(Error::failed(DrainReport::Fenced { node: self.node.into() }))
            }
            (Err(error), Ok(last)) if last > earlier => {
                env.warn(DrainReport::Fenced { node: self.node.into() });
                Err(error)
            }
            (outcome, last) => outcome.and(last.map(drop)),
        }
    }

    fn withdraw(&self, env: &mut Env<'_>) -> Result<(), Error> {
        let node = self.node;
        let mut watch = Watch::begin(env, self.excused)?;
        let longest_ms = cib_model::vip::all(&env.load()?).iter().filter_map(VirtualIp::handover_ms).max();
        let handover_s = u64::from(longest_ms.unwrap_or(0).div_ceil(1_000));
        set_standby(env, node, true)?;

        let statement = format!("the services work without {node}");
        let timeout_s = self.timeout_s.saturating_add(handover_s);
        let goal = Goal { statement, timeout_s, settle_s: self.settle_s };

        let mut handover = handover::Progress::default();
        let drained = procedure::verify(env, &goal, |env| {
            // The cluster may be busy until the handover has ended, and may begin one while it is observed.
            handover.is_under_way(env, |it| it.node == node)?;
            let view = watch.observe(env)?;
            if handover.is_under_way(env, |it| it.node == node)? {
                return Err(Unmet::NotYet(Obstacle::HandingOver { node: node.into() }.into()));
            }

            view.require_drained(node, self.excused)?;
            Ok(view)
        });

        match drained.and_then(|view| watch.await_monitors(env, view, self.monitored, self.timeout_s)) {
            Err(error)
                if self.is_untouched
                    && !watch.affected().is_empty()
                    && procedure::attempt(env, |env| self.undo(env)) =>
            {
                Err(Error::failed(DrainReport::Undone { node: node.into(), reason: error.to_string() }))
            }
            outcome => outcome?.require_drained(node, self.excused),
        }
    }

    /// Failures and promotion scores stay, because they may be all that keeps outdated data from being promoted.
    fn undo(&self, env: &mut Env<'_>) -> Result<(), Error> {
        await_migrations(env, self.node, self.timeout_s)?;
        env.info(DrainReport::Undoing { node: self.node.into() });
        set_standby(env, self.node, false)?;

        procedure::attempt(env, |env| {
            let health = await_recovery(env, self.excused, self.timeout_s)?;
            env.info(DrainReport::Returned { node: self.node.into(), health });
            Ok(())
        });
        Ok(())
    }
}

/// When a node was last reset or powered off, unless fencing is disabled.
fn last_fencing(env: &mut Env<'_>, node: &str) -> Result<Option<(i64, u32)>, Error> {
    if !admin::property::in_effect(&env.load()?).is_on("fencing-enabled") {
        return Ok(None);
    }

    let history = admin::fencing::history(env, Some(node))?;
    let is_reset = |it: &&FenceEvent| {
        it.state == FenceState::Done && FenceAction::parse(&it.action) != Some(FenceAction::On)
    };
    Ok(history.events().iter().filter(is_reset).map(|it| it.completed).max())
}

/// Waits for the services after a change has been undone, and returns the health.
fn await_recovery(env: &mut Env<'_>, excused: &BTreeSet<String>, timeout_s: u64) -> Result<String, Error> {
    let timeout_s = timeout_s.clamp(RECOVERY_MIN_S, RECOVERY_MAX_S);
    let goal = Goal { statement: "the services work again".into(), timeout_s, settle_s: 0 };
    procedure::verify(env, &goal, |env| {
        let view = View::when_idle(env)?;
        // Only an administrator can release a resource that a failed operation has blocked.
        let is_blocked = view.outages().any(|it| {
            let counts = it.resource.as_ref().is_some_and(|id| !excused.contains(id));
            counts && it.reason == Reason::Unconfirmed && view.is_unmanaged(it)
        });
        view.require_no_outage(excused).map_err(if is_blocked { Unmet::Failed } else { Unmet::NotYet })?;
        Ok(block::health_summary(&view.health))
    })
}

/// The cluster restarts a resource whose live migration loses its purpose halfway. Other actions are not awaited, because a
/// cluster in which a service keeps failing is never idle.
fn await_migrations(env: &mut Env<'_>, node: &str, timeout_s: u64) -> Result<View, Error> {
    wait(env, timeout_s, 0, |env| {
        let view = View::load(env)?;
        match view.migrating_from(node) {
            Some(resource) => View::when_idle(env).map_err(|_| Obstacle::Migrating { resource }.into()),
            None => Ok(view),
        }
    })
}

/// Probes a node, ends its standby, and waits until the cluster has reacted.
///
/// # Errors
/// If a stray copy of a resource cannot be stopped safely, the node is not in service after the timeout, or a service that has
/// waited for it does not start. If its return takes a service down, in which case it is drained again where that is safe.
pub fn undo_drain(env: &mut Env<'_>, node: &str, timeout_s: u64) -> Result<(), Error> {
    let node = node_name(&View::load(env)?, node)?;
    // A preview cannot probe the node.
    if admin::dry_run::is_on() {
        return set_standby(env, &node, false);
    }

    let _lock = lock(env)?;
    let view = await_migrations(env, &node, timeout_s)?;

    // The cluster probes an offline node when it joins.
    if view.is_in_standby(&node) && view.require_online(&node).is_ok() {
        let answer = inquiry::ask_anyhow(env, &node, Topic::Strays);
        strays::require_none(env, &node, answer.map_err(|error| error.to_string()))?;
        strays::probe_clones(env, &view, &node)?;
    }

    // Without a prediction the node still returns, because it may be what the cluster lacks.
    let down_before = view.unavailable();
    let mut excused = down_before.clone();
    let mut changes = Vec::new();
    if let Ok((outlook, after)) = simulate(&view, |env| set_standby(env, &node, false)) {
        // A service that waits for a check may stay down.
        if !outlook.found.doubts.iter().any(|it| matches!(it.cause, what_if::Unknown::Check { .. })) {
            excused = &down_before & &after.unavailable();
        }
        for text in outlook.lines() {
            env.info(DrainReport::Effect { text });
        }
        changes = outlook.found.changes;
    }
    excused.extend(view.flapping_except(&changes));

    let mut watch = Watch::begin(env, &excused)?;
    set_standby(env, &node, false)?;

    let goal = Goal { statement: format!("the services work with {node}"), timeout_s, settle_s: 0 };
    let returned = procedure::verify(env, &goal, |env| require_returned(watch.observe(env)?, &node));
    let outcome = returned.and_then(|view| watch.await_monitors(env, view, &changes, timeout_s));
    if outcome.is_err() && view.is_in_standby(&node) && !watch.affected().is_subset(&down_before) {
        // The failure of a resource that the return has left alone may be a coincidence. It does not justify stopping the
        // services that have waited for the node.
        let is_consequence = changes.iter().any(|it| watch.affected().contains(&it.resource));
        let may_stop = if is_consequence { &down_before | &excused } else { excused.clone() };
        procedure::attempt(env, |env| drain_again(env, &node, &may_stop, timeout_s));
    }

    env.info(DrainReport::Returned { node, health: block::health_summary(&outcome?.health) });
    Ok(())
}

fn require_returned(view: View, node: &str) -> Result<View, Unmet> {
    view.require_online(node)?;
    if view.node(node)?.maintenance {
        return Err(Unmet::Failed(Error::failed(DrainReport::InMaintenance { node: node.into() })));
    }
    if view.is_in_standby(node) {
        return Err(Unmet::Failed(Error::failed(DrainReport::OtherStandby { node: node.into() })));
    }
    Ok(view)
}

/// Fails without a change unless the services are predicted to work without the node.
fn drain_again(
    env: &mut Env<'_>,
    node: &str,
    excused: &BTreeSet<String>,
    timeout_s: u64,
) -> Result<(), Error> {
    predict(&View::load(env)?, node, excused)?;
    env.info(DrainReport::DrainingAgain { node: node.into() });
    set_standby(env, node, true)?;

    await_recovery(env, excused, timeout_s)?;
    env.info(DrainReport::StaysInStandby { node: node.into() });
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
    if !enabled {
        planned_stops::record(env, node, &BTreeSet::new())?;
    }
    node::set_mode(
        env,
        &SetMode { mode: Mode::Standby, enabled, nodes: Nodes::Named(vec![node.into()]), wait: Wait::No },
    )
}

/// Makes a dry run of some steps. Returns what the cluster would do, and its state afterwards.
pub(super) fn simulate(
    view: &View,
    steps: impl FnOnce(&mut Env<'_>) -> Result<(), Error>,
) -> Result<(Outlook, View), Error> {
    let Prediction { outcome, outlook, after } =
        prediction::predict(view.cib.clone(), Place::File("(simulation)".into()), Force::default(), steps)?;
    outcome?;

    if !outlook.found.is_settled || !outlook.found.fenced.is_empty() {
        return Err(Obstacle::Unstable.into());
    }
    Ok((outlook, after))
}

/// What would happen to the resources if nodes no longer ran any.
#[derive(Debug)]
pub struct Evacuation {
    pub changes: Vec<Change>,
    /// The services that would be unavailable, except those that are down already.
    pub unavailable: BTreeSet<String>,
    /// The resources that the cluster would not stop on those nodes.
    pub staying: BTreeSet<String>,
}

/// Simulates the drain of several nodes, after the cluster's pending actions.
///
/// # Errors
/// If a node does not exist, or the cluster would not settle.
pub fn predict_evacuation(cib: &Document, nodes: &[String]) -> Result<Evacuation, Error> {
    let settled = forecast::trial(cib.clone()).map_err(|error| forecast::failed(&error))?;
    let before = View::new(settled.cib().clone(), Default::default())?;
    let (outlook, after) =
        simulate(&before, |env| nodes.iter().try_for_each(|node| set_standby(env, node, true)))?;

    let active = |view: &View| BTreeSet::from_iter(nodes.iter().flat_map(|node| view.active_on(node)));
    let down_already = &before.unavailable() - &active(&before);
    Ok(Evacuation {
        changes: outlook.shown_changes().into_iter().cloned().collect(),
        unavailable: &after.unavailable() - &down_already,
        staying: active(&after),
    })
}

/// What draining a node would do, unless it would leave something on the node or take a service down.
pub(super) fn predict(view: &View, node: &str, excused: &BTreeSet<String>) -> Result<Outlook, Error> {
    predict_with_state(view, node, excused).map(|(outlook, _)| outlook)
}

/// As [`predict`], with the state afterwards.
pub(super) fn predict_with_state(
    view: &View,
    node: &str,
    excused: &BTreeSet<String>,
) -> Result<(Outlook, View), Error> {
    let must_move = |id: &String| view.is_service(id) && !excused.contains(id);
    if view.require_online(node).is_ok() && view.active_on(node).iter().any(must_move) {
        forecast::require_no_pending_fencing(&view.cib)?;
    }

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
    Ok((outlook, after))
}
