//! The checks of virtual IPs.

use std::collections::{BTreeMap, BTreeSet};

use cib_model::vip::{self, LinkCause, Part};
use scheduler::ClusterState;
use scheduler::observed::NodeState;

use crate::{Level, Origin, Problem, Reason};

#[derive(Default)]
pub(crate) struct Checks {
    /// At most one for each address and node.
    pub failed: Vec<Problem>,
    /// For each address whose holder lacks the result of a check.
    pub missing: BTreeMap<String, Problem>,
    /// For each address that a missing node seems to hold too.
    pub splits: BTreeMap<String, Problem>,
    /// For each address that a node has found on a host with which it has no contact.
    pub served_elsewhere: BTreeMap<String, Problem>,
    /// The addresses for which another host answers too.
    pub contested: BTreeSet<String>,
    /// The addresses whose check fails on all nodes in use, without banning them, and whether several nodes agree on that.
    pub failing_everywhere: BTreeMap<String, bool>,
    /// The addresses that have checks.
    pub checked: BTreeSet<String>,
    /// For each address, a usable node that passes all checks.
    pub refuges: BTreeMap<String, String>,
    /// All other parts of virtual IPs.
    pub helpers: BTreeSet<String>,
    /// The first address of the virtual IP to which each part belongs.
    pub owners: BTreeMap<String, String>,
}

impl Checks {
    pub fn of(state: &ClusterState) -> Checks {
        let mut checks = Checks { helpers: vip::helpers(&state.config.cib), ..Checks::default() };
        let lacks_node = state.nodes().any(|(node, own)| node.is_cluster_node() && !own.online);
        for vip in vip::all(&state.config.cib) {
            for part in vip.members.iter().map(|(_, it)| *it).chain(vip.checks.iter().map(|it| it.resource)) {
                checks.owners.insert(part.id().into(), vip.leader.id().into());
            }
            checks.checked.extend(vip.parts(Part::Address).map(|address| address.id().to_string()));

            if let Some(is_shared) = fails_everywhere(state, &vip) {
                checks
                    .failing_everywhere
                    .extend(vip.parts(Part::Address).map(|it| (it.id().to_string(), is_shared)));
            }

            for (node, own) in state.nodes().filter(|(_, own)| own.is_online_and_clean()) {
                let results = vip.results(&node.name);
                let is_in_use = is_in_use(own);
                if is_in_use && results.iter().all(|it| it.level == Some(vip::Level::Healthy)) {
                    checks.refuges.insert(vip.leader.id().into(), node.name.to_string());
                }

                let holds = |id: &str| own.active.iter().any(|active| state.resource(*active).id == id);
                if let Some(result) = results.iter().find(|it| it.level.is_none()) {
                    for address in vip.parts(Part::Address).filter(|address| holds(address.id())) {
                        let problem = Problem {
                            origin: Origin::Expected,
                            resource: Some(address.id().into()),
                            detail: result.problem(),
                            ..Problem::new(Level::Unknown, Reason::Unconfirmed).on(&node.name)
                        };
                        checks.missing.insert(address.id().into(), problem);
                    }
                }

                for result in results.iter().filter(|it| it.cause == Some(LinkCause::ServedElsewhere)) {
                    for address in vip.parts(Part::Address) {
                        let problem = Problem {
                            resource: Some(address.id().into()),
                            detail: result.reason.map(str::to_string),
                            ..Problem::new(Level::Degraded, Reason::ServedElsewhere).on(&node.name)
                        };
                        checks.served_elsewhere.insert(address.id().into(), problem);
                    }
                }

                let conflict = results.iter().find(|it| it.has_conflict && holds(vip.leader.id()));
                if conflict.is_some() {
                    checks.contested.insert(vip.leader.id().into());
                }
                let conflict = conflict.filter(|_| lacks_node);
                if let Some(result) = conflict {
                    let problem = Problem {
                        resource: Some(vip.leader.id().into()),
                        detail: result.warning.map(str::to_string),
                        ..Problem::new(Level::Down, Reason::MayRunTwice).on(&node.name)
                    };
                    checks.splits.insert(vip.leader.id().into(), problem);
                }

                let is_normal = |id: &str| {
                    !holds(vip.leader.id())
                        && vip.checks.iter().any(|check| check.resource.id() == id && check.tests_role())
                };
                let mut failed =
                    Vec::from_iter(results.iter().filter(|it| has_failed(it) && !is_normal(it.check)));
                failed.sort_by_key(|it| it.failing_since_ms.unwrap_or(u64::MAX));
                let Some(first) = failed.first() else {
                    let mut warnings = results.iter().filter(|it| it.warning.is_some());
                    // Until `--on-gain` has succeeded, a provider may still route the clients to the former holder.
                    if let Some(gain) =
                        warnings.clone().find(|it| has_failed_gain(it) && holds(vip.leader.id()))
                    {
                        for address in vip.parts(Part::Address) {
                            checks.failed.push(of_warning(gain, Level::Down, address.id()).on(&node.name));
                        }
                    } else if conflict.is_none()
                        && let Some(result) = warnings.next()
                    {
                        checks
                            .failed
                            .push(of_warning(result, Level::Degraded, vip.leader.id()).on(&node.name));
                    }
                    continue;
                };
                let since_ms = first.failing_since_ms.and_then(|ms| i64::try_from(ms).ok());

                for address in vip.parts(Part::Address) {
                    let is_holder = holds(address.id());
                    // A service may well be stopped on a node that has been taken out of use.
                    if !is_holder && !is_in_use {
                        continue;
                    }

                    let level = if is_holder { Level::Down } else { Level::Degraded };
                    let problem = Problem::new(level, Reason::CheckFailed { since_ms }).on(&node.name);
                    checks.failed.push(Problem {
                        resource: Some(address.id().into()),
                        detail: describe_failures(&vip, &failed),
                        checks: failed.iter().map(|it| it.check.into()).collect(),
                        is_on_gain: has_failed_gain(first),
                        ..problem
                    });
                }
            }
        }
        checks
    }

    /// Drops the warnings that another host answers for an address. The [`Checks::splits`] stay.
    pub fn forget_conflicts(&mut self) {
        let contested = std::mem::take(&mut self.contested);
        self.failed
            .retain(|it| !(is_warning(it) && it.resource.as_ref().is_some_and(|id| contested.contains(id))));
    }
}

fn has_failed(result: &vip::CheckResult<'_>) -> bool {
    result.level == Some(vip::Level::Failed)
}

fn has_failed_gain(result: &vip::CheckResult<'_>) -> bool {
    result.cause == Some(LinkCause::Gain)
}

/// Whether the link check fails on every node of this partition, because of its own interfaces.
pub(crate) fn lacks_network(state: &ClusterState) -> bool {
    let vips = vip::all(&state.config.cib);
    let is_unplugged = |node: &str| {
        let mut results = vips.iter().flat_map(|vip| vip.checks.iter().zip(vip.results(node)));
        results.any(|(check, it)| {
            check.tests_link() && it.level == Some(vip::Level::Failed) && it.cause.is_none()
        })
    };
    state.nodes().filter(|(_, own)| own.is_online_and_clean()).all(|(node, _)| is_unplugged(&node.name))
}

fn of_warning(result: &vip::CheckResult<'_>, level: Level, address: &str) -> Problem {
    Problem {
        resource: Some(address.into()),
        detail: result.warning.map(str::to_string),
        is_on_gain: has_failed_gain(result),
        ..Problem::new(level, Reason::CheckFailed { since_ms: None })
    }
}

/// Whether a check passes, but reports a fault of the network.
pub(crate) fn is_warning(problem: &Problem) -> bool {
    problem.level < Level::Down && problem.reason == Reason::CheckFailed { since_ms: None }
}

fn is_in_use(node: &NodeState) -> bool {
    !node.standby && !node.maintenance && !node.shutting_down
}

/// A check that fails on all nodes may be at fault itself, so it does not show that the clients are unserved. A further check
/// that fails on the holder is believed, and a required one stops the address. The value is false for the last of several nodes.
fn fails_everywhere(state: &ClusterState, vip: &vip::VirtualIp<'_>) -> Option<bool> {
    let members = || state.nodes().filter(|(node, _)| node.is_cluster_node());
    let mut of_nodes = Vec::new();
    let mut of_holder = BTreeSet::new();
    for (node, own) in members().filter(|(_, own)| own.is_online_and_clean() && is_in_use(own)) {
        let results = vip.checks.iter().zip(vip.results(&node.name));
        let failed: Vec<_> = results.filter(|(_, it)| has_failed(it)).collect();
        if failed.is_empty() || failed.iter().any(|(check, _)| check.is_required) {
            return None;
        }

        let ids = BTreeSet::from_iter(failed.iter().map(|(_, it)| it.check));
        if own.active.iter().any(|active| state.resource(*active).id == vip.leader.id()) {
            of_holder.extend(&ids);
        }
        of_nodes.push(ids);
    }

    let is_common = !of_nodes.is_empty() && of_nodes.iter().all(|ids| ids.is_superset(&of_holder));
    is_common.then(|| of_nodes.len() >= members().count().min(2))
}

/// An error such as "Connection refused" does not tell several checks of the service apart, so it gets the id of its check.
fn describe_failures(vip: &vip::VirtualIp<'_>, failed: &[&vip::CheckResult<'_>]) -> Option<String> {
    let of_service = vip
        .checks
        .iter()
        .filter(|it| it.resource.parameter("check").or(it.resource.parameter("command")).is_some());
    let of_service = Vec::from_iter(of_service.map(|it| it.resource.id()));

    let describe = |result: &&vip::CheckResult<'_>| {
        let failure = result.reason.map(str::to_string).or_else(|| result.problem())?;
        let is_ambiguous =
            result.reason.is_some() && of_service.len() > 1 && of_service.contains(&result.check);
        Some(if is_ambiguous { format!("{}: {failure}", result.check) } else { failure })
    };
    failed.iter().filter_map(describe).reduce(|list, next| format!("{list}; {next}"))
}
