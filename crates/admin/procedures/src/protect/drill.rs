//! Fences a node on purpose, measures each phase of the recovery, and verifies the effect.

use std::time::{Duration, Instant};

use admin::fencing::FencingReport;
use admin::procedure::ProcedureReport;
use admin::report::common::node_not_found;
use admin::{Env, Error, Report, daemon_calls, reports};
use base::FenceAction;
use cib_model::status::is_member;
use scheduler::{ClusterState, Role, Settings};
use simulate::what_if::{keeps_quorum, live_quorum, node_named};
use status::protection::protection;
use xml::Document;

use super::proof::{Baseline, Verdict};
use crate::idle;

/// How long the resources may take to start elsewhere, in seconds.
const RECOVERY_S: u64 = 600;

reports! {
    enum DrillReport {
        IsLocal { node: String } = Other("{node} cannot report on its own fencing; run this command on another node"),
        Offline { node: String } = Other("{node} is not online"),
        Unprotected { reason: String } = Other("{reason}"),
        QuorumLoss { node: String } = Other("Without {node} the cluster would lose quorum and stop its resources"),
        Risk { node: String } = Other("{node} will be rebooted without a clean shutdown, and its resources will move."),
    }
}

/// The times are counted from the request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Drill {
    pub node: String,
    /// Until the other nodes no longer saw the node as a member.
    pub left: Duration,
    /// Until the fencer confirmed that the node is down.
    pub fenced: Duration,
    /// Until the cluster had nothing left to do.
    pub settled: Duration,
    /// The resources that ran only on the node, and that run again or do not.
    pub recovered: Vec<String>,
    pub lost: Vec<String>,
    pub verdict: Verdict,
}

impl Drill {
    pub fn has_passed(&self) -> bool {
        self.verdict.is_proof() && self.lost.is_empty()
    }

    pub fn lines(&self) -> Vec<String> {
        let node = &self.node;
        let end = match self.recovered.as_slice() {
            [] => "the cluster was idle again".into(),
            all => format!("recovered: {}", all.join(", ")),
        };
        let mut phases = [
            (self.left, format!("{node} left the cluster")),
            (self.fenced, "fencing was confirmed".into()),
            (self.settled, end),
        ];
        phases.sort_by_key(|(at, _)| *at);
        let mut before = Duration::ZERO;
        let mut lines = vec![format!("{:>9} {:>9}", "Phase", "Total")];
        for (at, text) in phases {
            let took = at - std::mem::replace(&mut before, at);
            lines.push(format!("{:>7.2} s {:>7.2} s  {text}", took.as_secs_f64(), at.as_secs_f64()));
        }
        lines.extend(self.lost.iter().map(|id| format!("{id} was not recovered. Next: relevo why {id}")));
        lines.push(self.verdict.describe(node));
        lines.push(format!(
            "If {node} does not rejoin by itself, bring it back with: pcs cluster start {node}"
        ));
        lines
    }
}

/// The primitives that are active, each with a node on which it is.
fn active(cib: &Document) -> Vec<(String, String)> {
    let cluster = ClusterState::read(cib.clone(), &Settings::default());
    let services = cluster
        .resources()
        .filter(|(rsc, state)| rsc.is_primitive() && state.role > Role::Stopped && !rsc.is_fence_device);
    let places = services.flat_map(|(rsc, state)| {
        state
            .active_on
            .iter()
            .map(|node| (rsc.configured_id().to_string(), cluster.node_name(*node).to_string()))
    });
    places.collect()
}

fn check(env: &mut Env<'_>, cib: &Document, name: &str) -> Result<(), Error> {
    let (node, members) = (name.to_string(), cib_model::nodes::members(cib));
    if !members.contains(&node) {
        return Err(node_not_found(name).meant(name, members.iter().map(String::as_str)).into());
    }
    let cluster = ClusterState::read(cib.clone(), &Settings::default());
    let refusal = match protection(&cluster).filter(|found| found.remedy.is_some()) {
        Some(found) => Report::new(DrillReport::Unprotected { reason: found.verdict.to_string() })
            .try_next("relevo protect"),
        None if env.local_node()? == node => Report::new(DrillReport::IsLocal { node }),
        None if !is_member(cib, name) => Report::new(DrillReport::Offline { node }),
        None if !keeps_quorum(&cluster, std::slice::from_ref(&node), Some(&live_quorum)) => {
            Report::new(DrillReport::QuorumLoss { node })
        }
        None => return Ok(()),
    };
    Err(Error::Failed(refusal))
}

/// Fences a node after confirmation, and waits until the cluster has recovered. Returns `None` if the user declines.
///
/// # Errors
/// If the test would not be safe or could not be verified, there is no confirmation, or fencing fails.
pub fn drill(env: &mut Env<'_>, name: &str) -> Result<Option<Drill>, Error> {
    env.need_live()?;
    let cib = env.load()?;
    let cluster = ClusterState::read(cib.clone(), &Settings::default());
    let name = node_named(&cluster, name).unwrap_or(name);
    let node = name.to_string();
    check(env, &cib, name)?;
    let baseline = Baseline::take(env, &cib, name)?;
    if !env.confirm(DrillReport::Risk { node: node.clone() })? {
        return Ok(None);
    }
    let before = active(&env.load()?);
    let start = Instant::now();
    let mut left = None;
    let mut watch = |env: &mut Env<'_>| {
        if left.is_none() && env.load().is_ok_and(|cib| !is_member(&cib, name)) {
            left = Some(start.elapsed());
        }
    };
    #[allow(clippy::disallowed_methods, reason = "this operation has no dry run")]
    let fencing = std::thread::scope(|scope| {
        let request =
            scope.spawn(|| daemon_calls::fence(name, FenceAction::Reboot).map(|()| start.elapsed()));
        while !request.is_finished() {
            watch(env);
            std::thread::sleep(admin::live::pause(start));
        }
        request.join().unwrap_or(Err(pacemaker_client::Error::NotConnected))
    });
    let fenced = fencing.map_err(|error| Error::failed(fencing_failed(name, &error)))?;
    watch(env);
    if !idle::wait(env, RECOVERY_S, || Ok(()))? {
        let reason = idle::activity(env.load()?);
        return Err(Error::failed(ProcedureReport::TimedOut { timeout_s: RECOVERY_S, reason }));
    }
    let settled = start.elapsed();
    watch(env);
    // A node that reboots quickly can rejoin between two checks. The cluster removed it when fencing was confirmed.
    let left = left.unwrap_or(fenced);
    let after = active(&env.load()?);
    let is_only_there = |id: &String| before.iter().all(|(other, on)| other != id || *on == node);
    let moved = before.iter().map(|(id, _)| id.clone()).filter(is_only_there);
    let (recovered, lost) = moved.partition(|id| after.iter().any(|(other, _)| other == id));

    let verdict = baseline.verify(env)?;
    Ok(Some(Drill { node, left, fenced, settled, recovered, lost, verdict }))
}

pub(super) fn fencing_failed(node: &str, error: &pacemaker_client::Error) -> FencingReport {
    FencingReport::FenceFailed { node: node.into(), reason: error.explained() }
}
