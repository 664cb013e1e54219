//! The present health of each service and of the cluster.
//!
//! [`Health::of`] is a pure function of a schedule and of the [`Facts`] that the CIB lacks. Every screen and metric shows its
//! result. On the DC, it opens and ends the [`incidents`].

pub mod accepted;
mod checks;
mod contact;
mod facts;
mod fencings;
pub mod incidents;
mod intent;
pub mod keys;
mod nodes;
mod relations;
mod services;
mod split_risk;
#[cfg(test)]
mod tests;
mod trials;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use base::Task;
use cib_model::vip::{self, Part};
use event_log::diagnosis::Block;
pub use event_log::health::{Circumstance, Level, Origin, Problem, Reason};
use event_log::incident::Place;
pub use event_log::incident::Verdict;
pub use facts::{Facts, FailedStop, Votes};
pub use fencings::{FencingSuccess, NodeFencing};
pub use nodes::is_in_standby;
pub use relations::Relations;
use scheduler::config::{QuorumPolicy, Requires};
use scheduler::{ClusterState, Role, Schedule};
use serde::Serialize;
pub use trials::{Trial, Trials};

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Health {
    /// That of the worst problem.
    pub level: Level,
    /// By configured id. A group, clone or bundle has the level of its worst member.
    pub services: BTreeMap<String, Level>,
    /// What blocks a recovery comes first, and then the worst.
    pub problems: Vec<Problem>,
    /// The primitives that only support a virtual IP, and are no services of their own.
    pub helpers: BTreeSet<String>,
    /// The resources of each virtual IP's addresses, by its id. The first one stands for the whole.
    pub virtual_ips: BTreeMap<String, Vec<String>>,
    /// The problems that an administrator has silenced. They do not count.
    pub accepted: Vec<Problem>,
    /// The cluster is small enough for the scheduler to be asked about the loss of each node.
    pub is_failover_checked: bool,
    /// The blocks in which the status shows the problems. Only the health of a snapshot has them.
    #[serde(skip)]
    pub diagnosis: Option<Vec<Diagnosed>>,
    /// By the id of the primitive or bundle.
    #[serde(skip)]
    pub primitives: BTreeMap<String, Primitive>,
    /// The nodes that an administrator has put in standby or maintenance.
    #[serde(skip)]
    pub withdrawn_nodes: BTreeSet<String>,
    /// The nodes that are online and shutting down.
    #[serde(skip)]
    pub(crate) leaving_nodes: BTreeSet<String>,
    #[serde(skip)]
    pub relations: Relations,
    #[serde(skip)]
    pub(crate) silenced: keys::Silenced,
    #[serde(skip)]
    pub(crate) acceptances: Vec<accepted::Acceptance>,
    /// Every enabled service is an address that a host without contact to this partition serves. The fault is then this
    /// partition's own, and no outage.
    #[serde(skip)]
    pub is_isolated: bool,
    /// An operation that changes a resource is in progress.
    #[serde(skip)]
    pub(crate) is_busy: bool,
}

/// A block of the status, with the problems that it shows.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Diagnosed {
    pub problems: Vec<Problem>,
    pub block: Block,
}

/// What incidents need to know of a primitive.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Primitive {
    pub place: Place,
    /// The top-level resource or virtual IP to which it belongs.
    pub owner: String,
    /// It is not a helper, a fence device or the connection to a remote node.
    pub is_service: bool,
    pub is_fence_device: bool,
    pub is_promotable: bool,
    /// It is a managed service that serves on one node only, and may hold data. An address holds none.
    pub is_exclusive: bool,
    /// The transition starts or promotes it.
    pub is_changing: bool,
    /// It is in maintenance, or its stop is part of a drain.
    pub is_excused: bool,
    /// The CIB has a failed operation of it, which a cleanup would remove.
    pub has_failure: bool,
    /// Its failures leave the CIB without a cleanup.
    pub has_failure_timeout: bool,
    pub failover: Failover,
    /// The node with which it was lost, until it works again.
    pub lost_node: Option<String>,
}

/// What would become of a service if its node failed.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Failover {
    To(Vec<String>),
    /// It follows a role that a check tests, such as that of a database's primary, which the cluster does not assign.
    WithRole,
    Nowhere,
    /// Location constraints tie it to its node.
    Tied,
    /// The cluster is too large for the trial.
    Unknown,
    /// It is no service, or does not serve on exactly one of several hosts.
    #[default]
    NotApplicable,
}

impl Health {
    #[must_use]
    pub fn of(schedule: &Schedule, facts: &Facts) -> Health {
        Health::with_trials(schedule, facts, &Trials::new(&schedule.state))
    }

    /// For a caller that needs the trials too.
    #[must_use]
    pub fn with_trials(schedule: &Schedule, facts: &Facts, trials: &Trials<'_>) -> Health {
        let mut health = Health { is_failover_checked: trials.is_small(), ..Health::default() };
        health.silenced = keys::Silenced::of(&schedule.state.config.cib);
        health.virtual_ips = virtual_ips(&schedule.state);

        services::assess(schedule, facts, trials, &mut health);
        nodes::assess(&schedule.state, facts, &mut health);
        split_risk::assess(&schedule.state, facts, &mut health);
        contact::assess(&schedule.state, &mut health);
        health.relations = Relations::of(schedule, &health.primitives);
        health.add_unserved_addresses();
        health.add_blocked_failovers();
        health.add_virtual_ips();
        merge_addresses(&mut health.problems, &health.virtual_ips);
        health.name_pending_operations(&schedule.state);

        health.sort_problems();
        // An absence explains the problems that follow it in the list.
        health.accepted.sort_by_key(|it| !it.is_missing_node());

        // A service that a failure has left in doubt is an outage, and must not look like maintenance.
        let has_dc = schedule.state.config.dc.is_some();
        let level = |it: &Problem| match (it.level, it.origin) {
            (Level::Unknown, Origin::Fault) if has_dc => Level::Down,
            (level, _) => level,
        };
        health.level = health.problems.iter().map(level).max().unwrap_or(Level::Ok);
        health
    }

    /// Problems of equal urgency keep their order.
    pub fn sort_problems(&mut self) {
        self.problems.sort_by_key(|it| {
            let blocks_recovery = if self.is_isolated {
                it.reason == Reason::ServedElsewhere
            } else {
                matches!(it.reason, Reason::NoQuorum | Reason::NodeUnclean)
            };
            (
                !blocks_recovery,
                Reverse(it.level),
                it.origin != Origin::Fault,
                it.resource.is_some(),
                !it.has_cause(),
            )
        });
    }

    /// Whether a primitive only supports a virtual IP and needs no attention, so that lists omit it.
    #[must_use]
    pub fn hides(&self, id: &str) -> bool {
        self.helpers.contains(id) && self.problems_of(id).next().is_none()
    }

    /// The id of the virtual IP that has this resource as an address, and the resources of all its addresses.
    #[must_use]
    pub fn virtual_ip_of(&self, resource: &str) -> Option<(&str, &[String])> {
        let found =
            self.virtual_ips.iter().find(|(_, addresses)| addresses.iter().any(|own| own == resource));
        found.map(|(id, addresses)| (id.as_str(), addresses.as_slice()))
    }

    /// The id under which displays list a resource: that of its virtual IP if it is an address, and otherwise its own.
    #[must_use]
    pub fn service_id<'a>(&'a self, resource: &'a str) -> &'a str {
        self.virtual_ip_of(resource).map_or(resource, |(id, _)| id)
    }

    /// The clones that have lost their primary through a fault, and that the transition promotes again, by their primitive.
    pub fn pending_promotions(&self) -> impl Iterator<Item = (&String, &Primitive)> {
        let problems =
            self.problems.iter().filter(|it| it.is_unplanned_outage() && it.reason == Reason::NoPrimary);
        let primitives = problems.filter_map(|it| self.primitives.get_key_value(it.resource.as_ref()?));
        primitives.filter(|(_, it)| it.is_changing)
    }

    /// The problems of the whole cluster that keep one of these working services from failing over.
    pub fn failover_obstacles<'a>(&self, ids: impl IntoIterator<Item = &'a str>) -> Vec<&Problem> {
        let mut services = ids.into_iter().filter_map(|id| self.primitives.get(id));
        if !services.any(|it| it.failover == Failover::Nowhere) {
            return Vec::new();
        }

        let is_obstacle =
            |it: &&Problem| matches!(it.reason, Reason::LastVote | Reason::NoQuorum | Reason::Unfenceable);
        self.problems.iter().filter(is_obstacle).collect()
    }

    /// Such an obstacle is one problem, but it degrades each of the services.
    fn add_blocked_failovers(&mut self) {
        let mut blocked = Vec::new();
        for (id, primitive) in &self.primitives {
            if !self.failover_obstacles([id.as_str()]).is_empty() {
                blocked.extend([id, &primitive.owner].into_iter().chain(&primitive.place.group));
            }
        }

        for id in blocked {
            if let Some(level) = self.services.get_mut(id) {
                *level = Level::Degraded.max(*level);
            }
        }
    }

    /// A virtual IP keeps its entry when the resource with the same id has been removed.
    fn add_virtual_ips(&mut self) {
        for (id, addresses) in &self.virtual_ips {
            let levels = addresses.iter().filter_map(|address| self.services.get(address));
            if let Some(&worst) = levels.max() {
                self.services.entry(id.clone()).or_insert(worst);
            }
        }
    }

    /// An address serves nobody while the failed clone instance on its node is being restarted.
    fn add_unserved_addresses(&mut self) {
        let runs_on =
            |id: &str, node| self.primitives.get(id).is_some_and(|it| it.place.nodes.contains(node));
        let mut found = BTreeMap::new();
        for problem in self.problems.iter().filter(|it| matches!(it.reason, Reason::MissingInstances { .. }))
        {
            let (Some(clone), Some(node)) = (&problem.resource, &problem.node) else { continue };
            if runs_on(clone, node) || !self.is_unsettled(clone) {
                continue;
            }

            for address in self.relations.addresses_of(clone).filter(|it| runs_on(it, node)) {
                let unserved = Problem {
                    resource: Some(address.clone()),
                    circumstance: Some(Circumstance::InstanceFailed {
                        clone: clone.clone(),
                        node: node.clone(),
                    }),
                    ..Problem::new(Level::Down, Reason::NotRunning).on(node)
                };
                found.insert(address.clone(), unserved);
            }
        }

        for (address, problem) in found {
            if let Some(primitive) = self.primitives.get(&address) {
                self.services.insert(primitive.owner.clone(), Level::Down);
            }
            self.services.insert(address, Level::Down);
            self.problems.push(problem);
        }
    }

    /// A slow operation of one resource keeps all that depend on it down, and is what an administrator must examine.
    fn name_pending_operations(&mut self, state: &ClusterState) {
        let pending: Vec<_> = state
            .resources()
            .filter_map(|(it, own)| {
                Some((self.relations.service_of(it.configured_id().as_str()), own.pending.as_ref()?))
            })
            .filter(|(_, it)| matches!(it.task, Task::Start | Task::Stop | Task::Promote | Task::Demote))
            .collect();
        self.is_busy = !pending.is_empty();

        for problem in
            self.problems.iter_mut().filter(|it| it.origin == Origin::Transition && it.level == Level::Down)
        {
            let Some(id) = problem.resource.as_deref() else { continue };
            let related = pending.iter().filter(|(other, _)| self.relations.connects(id, other));
            let Some((resource, operation)) = related.min_by_key(|(other, _)| *other != id) else { continue };

            // The problem itself says that its resource is being started.
            if *resource == id && operation.task == Task::Start {
                continue;
            }

            problem.circumstance = Some(Circumstance::InProgress {
                operation: operation.task.clone().into(),
                resource: resource.to_string(),
                node: state.node_name(operation.node).into(),
            });
        }
    }

    /// Whether a service is down, unmonitored or still being recovered.
    fn is_unsettled(&self, id: &str) -> bool {
        self.services.get(id) > Some(&Level::Degraded)
            || self.primitives.get(id).is_some_and(|it| it.is_changing)
    }

    fn has_quorum(&self) -> bool {
        self.problems.iter().all(|it| it.reason != Reason::NoQuorum)
    }

    pub fn problems_of<'a>(&'a self, resource: &'a str) -> impl Iterator<Item = &'a Problem> {
        self.problems.iter().filter(move |problem| problem.resource.as_deref() == Some(resource))
    }

    /// The first address of a resource's virtual IP. The further ones do not repeat its problems.
    fn first_address(&self, resource: &str) -> Option<&str> {
        Some(self.virtual_ip_of(resource)?.1.first()?)
    }

    /// The problems of a resource, and for an address also those that it shares with the first one.
    fn shared_problems_of<'a>(&'a self, resource: &'a str) -> impl Iterator<Item = &'a Problem> {
        let of_first = self.first_address(resource).into_iter().flat_map(|id| self.problems_of(id));
        self.problems_of(resource).chain(of_first)
    }

    /// The failure of an address's check on a node.
    #[must_use]
    pub fn failed_check<'a>(&'a self, resource: &'a str, node: &str) -> Option<&'a Problem> {
        let mut problems = self.shared_problems_of(resource);
        problems.find(|it| it.is_failed_check() && it.node.as_deref() == Some(node))
    }

    #[must_use]
    pub fn has_unknown_failover(&self) -> bool {
        self.primitives.values().any(|it| it.failover == Failover::Unknown)
    }
}

/// The problems that one transition can end before the health is next determined: resources that run twice, and failed checks.
#[must_use]
pub fn fleeting_problems(state: &ClusterState) -> Vec<Problem> {
    let mut found = services::duplicates(state);
    found.extend(checks::Checks::of(state).failed.into_iter().filter(|it| !it.is_repeated_gain()));
    if found.len() > 1 {
        merge_addresses(&mut found, &virtual_ips(state));
    }
    found
}

/// See [`Health::virtual_ips`].
fn virtual_ips(state: &ClusterState) -> BTreeMap<String, Vec<String>> {
    let addresses =
        |vip: &vip::VirtualIp<'_>| vip.parts(Part::Address).map(|it| it.id().to_string()).collect();
    vip::all(&state.config.cib).iter().map(|vip| (vip.id.into(), addresses(vip))).collect()
}

/// A virtual IP is one service, so a further address does not repeat a problem that the first one has.
fn merge_addresses(problems: &mut Vec<Problem>, virtual_ips: &BTreeMap<String, Vec<String>>) {
    for (first, others) in virtual_ips.values().filter_map(|addresses| addresses.split_first()) {
        if others.is_empty() {
            continue;
        }

        let of_first =
            Vec::from_iter(problems.iter().filter(|it| it.resource.as_ref() == Some(first)).cloned());
        problems.retain(|problem| {
            let is_further = problem.resource.as_ref().is_some_and(|id| others.contains(id));
            !is_further || !of_first.contains(&Problem { resource: Some(first.clone()), ..problem.clone() })
        });
    }
}

/// Whether the DC has brought the CIB up to date with `members`, the nodes on which Pacemaker runs. Until then, the health must
/// not be reported: with a lost node still online, it would resolve the incident of that loss.
#[must_use]
pub fn is_reportable(state: &ClusterState, members: &[String]) -> bool {
    // Every service now counts as stopped on purpose, which would resolve the outages that a restart does not cure.
    if intent::is_shutting_down(state) {
        return false;
    }

    let has_dc = state.config.dc.map(|dc| state.node_state(dc)).is_some_and(|dc| dc.online && !dc.pending);
    let mut online = state
        .nodes()
        .filter(|(node, own)| node.is_cluster_node() && own.is_online_and_clean() && !own.pending);
    has_dc && online.all(|(node, _)| members.iter().any(|name| name.eq_ignore_ascii_case(&node.name)))
}

/// Whether this is an unfenced cluster of virtual IPs in which nothing that is enabled needs quorum, so that its loss is no outage.
#[must_use]
pub fn serves_without_quorum(state: &ClusterState) -> bool {
    let enabled = state.config.resources.iter().filter(|it| it.role_limit != Some(Role::Stopped));
    let mut primitives = enabled.filter(|it| it.is_primitive());
    !state.config.options.fencing_enabled
        && primitives.all(|it| it.requires == Requires::Nothing)
        && vip::parts_without_quorum(&state.config.cib).next().is_some()
}

fn needs_quorum(state: &ClusterState) -> bool {
    state.config.options.no_quorum_policy != QuorumPolicy::Ignore && !serves_without_quorum(state)
}

fn lacks_quorum(state: &ClusterState) -> bool {
    !state.config.options.has_quorum && needs_quorum(state)
}
