//! The health of each primitive, with the instances of a clone taken together.

use std::collections::{BTreeMap, BTreeSet};

use base::Task;
use cib_model::status::{Record, ResourceHistory};
use event_log::history::primitive_id;
use event_log::incident::Place;
use scheduler::observed::Failure;
use scheduler::{ClusterState, NodeIdx, ResourceIdx, Role, Schedule};

use crate::accepted::{self, PlannedStop};
use crate::checks::Checks;
use crate::facts::Repeats;
use crate::intent::Intent;
use crate::keys::Code;
use crate::trials::{self, Repair, Trials};
use crate::{Circumstance, Facts, Failover, Health, Level, Origin, Primitive, Problem, Reason, lacks_quorum};

struct Service<'a> {
    state: &'a ClusterState,
    id: &'a str,
    /// Never empty.
    instances: Vec<ResourceIdx>,
    /// The nodes on which it counts as active only because the failure of its monitor has expired.
    unverified: Vec<NodeIdx>,
}

/// The containers of a bundle are one service with the bundle's id.
fn all(state: &ClusterState) -> impl Iterator<Item = Service<'_>> {
    let mut instances: BTreeMap<&str, Vec<ResourceIdx>> = BTreeMap::new();
    for (index, resource) in state.config.resources.enumerate() {
        let own = match resource.as_bundle() {
            Some(bundle) => &bundle.containers[..],
            None if resource.is_primitive() && resource.definition.element.is_some() => &[index],
            None => continue,
        };
        for instance in own {
            instances.entry(resource.configured_id()).or_default().push(*instance);
        }
    }
    instances.into_iter().map(move |(id, instances)| Service { state, id, instances, unverified: Vec::new() })
}

pub(crate) fn duplicates(state: &ClusterState) -> Vec<Problem> {
    all(state).filter_map(|service| service.duplicate()).collect()
}

impl Service<'_> {
    fn first(&self) -> ResourceIdx {
        self.instances[0]
    }

    fn problem(&self, level: Level, origin: Origin, reason: Reason) -> Problem {
        Problem { origin, resource: Some(self.id.into()), ..Problem::new(level, reason) }
    }

    /// The nodes on which an instance is confirmed to run.
    fn nodes_of(&self, instance: ResourceIdx) -> impl Iterator<Item = NodeIdx> {
        let own = self.state.resource_state(instance);
        let is_changing = |node| {
            own.pending
                .as_ref()
                .is_some_and(|it| it.node == node && matches!(it.task, Task::Start | Task::Stop))
        };
        let is_up =
            move |node: &NodeIdx| self.state.node_state(*node).is_online_and_clean() && !is_changing(*node);
        let is_working = |node: &NodeIdx| !own.failed && !self.unverified.contains(node);
        own.active_on.iter().copied().filter(is_up).filter(is_working)
    }

    fn working(&self) -> Vec<NodeIdx> {
        self.instances.iter().flat_map(|instance| self.nodes_of(*instance)).collect()
    }

    fn promoted(&self) -> Vec<NodeIdx> {
        let is_promoted = |instance: &&ResourceIdx| {
            let own = self.state.resource_state(**instance);
            own.role == Role::Promoted
                && !own.pending.as_ref().is_some_and(|it| matches!(it.task, Task::Promote | Task::Demote))
        };
        self.instances.iter().filter(is_promoted).flat_map(|instance| self.nodes_of(*instance)).collect()
    }

    /// The nodes on which it serves its clients.
    fn serving(&self) -> Vec<NodeIdx> {
        if self.promoted_max() > 0 { self.promoted() } else { self.working() }
    }

    fn serving_role(&self) -> Role {
        if self.promoted_max() > 0 { Role::Promoted } else { Role::Started }
    }

    /// The only node on which it serves. A guest node does not count, because it fails over with its container.
    fn holder(&self) -> Option<NodeIdx> {
        let [holder] = self.serving()[..] else { return None };
        let hosts = self.state.nodes().filter(|(node, _)| !node.is_guest());
        (!self.state.node(holder).is_guest() && hosts.count() > 1).then_some(holder)
    }

    fn promoted_max(&self) -> usize {
        let clone = self.state.resource(self.state.config.outermost(self.first()));
        clone.as_clone().filter(|_| clone.is_promotable).map_or(0, |it| it.promoted_max as usize)
    }

    /// The most instances, if it is cloned.
    fn instances_max(&self) -> Option<usize> {
        let top = self.state.resource(self.state.config.top(self.first()));
        top.as_bundle().map(|it| it.replicas.len()).or(top.as_clone().map(|it| it.max as usize))
    }

    fn duplicate(&self) -> Option<Problem> {
        if self.state.resource(self.first()).is_fence_device {
            return None;
        }

        let mut nodes = self.promoted();
        let is_promoted = nodes.len() > self.promoted_max().max(1);
        if !is_promoted {
            // A live migration is active on both nodes.
            let settled = self
                .instances
                .iter()
                .filter(|it| self.state.resource_state(**it).partial_migration.is_none());
            nodes = settled.map(|it| self.nodes_of(*it).collect::<Vec<_>>()).find(|nodes| nodes.len() > 1)?;
        }

        nodes.sort();
        let nodes = nodes.into_iter().map(|node| self.state.node_name(node).to_string()).collect();
        Some(self.problem(Level::Down, Origin::Fault, Reason::RunsTwice { nodes, is_promoted }))
    }

    /// A node on which it may have this role, without the cluster being able to tell or to stop it.
    fn doubtful_node(&self, role: Role) -> Option<NodeIdx> {
        let states = self.instances.iter().map(|instance| self.state.resource_state(*instance));
        states.filter(|own| own.role >= role).find_map(|own| {
            let is_doubtful = |node: &NodeIdx| {
                let is_in_reach = self.state.node_state(*node).is_online_and_clean();
                own.blocked.is_some() || !is_in_reach || self.unverified.contains(node)
            };
            own.active_on.iter().copied().find(is_doubtful)
        })
    }

    /// Its id, and those of the resources that contain it.
    fn lineage(&self) -> Vec<&str> {
        self.state
            .config
            .lineage(self.first())
            .map(|it| self.state.resource(it).configured_id().as_str())
            .collect()
    }

    fn is_unmonitored(&self) -> bool {
        let mut states = self.instances.iter().map(|it| self.state.resource_state(*it));
        states.clone().any(|own| own.maintenance)
            && states.all(|own| own.maintenance || own.active_on.is_empty())
    }

    fn is_managed(&self) -> bool {
        self.instances.iter().any(|it| self.state.resource_state(*it).managed)
    }

    /// Why the cluster does not move it.
    fn lack_of_control(&self) -> Option<Circumstance> {
        if self.is_unmonitored() {
            return Some(Circumstance::InMaintenance);
        }
        (!self.is_managed()).then_some(Circumstance::Unmanaged)
    }

    /// Whether a key hides the problem. The health keeps a record of those keys that may end with it.
    fn accept(&self, problem: &Problem, facts: &Facts, health: &mut Health) -> bool {
        let silenced = &health.silenced;
        let mut names = self.lineage();
        names.extend(Some(health.service_id(self.id)).filter(|id| *id != self.id));
        let mut is_implied = false;
        if problem.reason == Reason::NoFailover {
            // The members of a group fail over together, and their warning has the key of the first.
            let members = &self.state.resource(self.state.config.top(self.first())).children;
            names.extend(members.iter().map(|it| self.state.resource(*it).configured_id().as_str()));
            is_implied = (!self.is_managed() && silenced.covers_any(Code::Unmanaged, &names))
                || (silenced.covers_any(Code::LeftOver, &names)
                    && !trials::left_overs(&self.state.config.cib, &names).is_empty());
        }

        let mut acceptances = accepted::acceptances(silenced, problem, &names, facts);
        // A replica that lags has a fault, although the problem names no node.
        for acceptance in &mut acceptances {
            acceptance.is_risk &= self.barred_replicas().is_none();
        }

        let is_accepted = is_implied || !acceptances.is_empty();
        health.acceptances.extend(acceptances);
        is_accepted
    }

    /// The replicas that their agent has not made eligible for promotion, if there are any.
    fn barred_replicas(&self) -> Option<Circumstance> {
        let attribute = format!("{}{}", trials::PROMOTION_SCORE, self.id);
        let is_eligible = |node: &NodeIdx| {
            self.state.node_state(*node).attribute(&attribute).is_some_and(|score| !score.starts_with('-'))
        };
        // If the primary has no such score either, the promotion depends on something else.
        if !self.promoted().iter().any(is_eligible) {
            return None;
        }

        let barred = self.working().into_iter().filter(|node| !is_eligible(node));
        let mut nodes = Vec::from_iter(barred.map(|node| self.state.node_name(node).to_string()));
        nodes.sort_unstable();
        (!nodes.is_empty()).then_some(Circumstance::BarredReplicas { nodes })
    }

    fn has_failed(&self) -> bool {
        self.instances.iter().any(|instance| self.state.resource_state(*instance).failed)
    }
}

struct Assessment<'a, 't> {
    state: &'a ClusterState,
    facts: &'a Facts,
    intent: Intent,
    trials: &'a Trials<'t>,
    checks: Checks,
    /// The primitives that the transition starts or promotes, with that role.
    planned: BTreeSet<(&'a str, Role)>,
    /// The latest failure of each primitive.
    failures: BTreeMap<&'a str, Failure>,
}

pub(crate) fn assess(schedule: &Schedule, facts: &Facts, trials: &Trials<'_>, health: &mut Health) {
    let state = &schedule.state;
    let assessment = Assessment::new(schedule, facts, trials);
    let is_absence_silenced = crate::nodes::is_absence_silenced(state, facts, &health.silenced);

    for mut service in all(state) {
        service.unverified = assessment.unverified_nodes(&service);
        let mut problems = assessment.problems(&service);
        health.primitives.insert(service.id.into(), assessment.describe(&service, &problems));
        let is_implied = |it: &Problem| is_absence_silenced && crate::nodes::follows_from_absence(it);
        // While an address is down, the failed check of any node may be what keeps it so.
        let is_down = problems.iter().any(|it| it.level > Level::Degraded && it.origin == Origin::Fault);
        let is_accepted = |it: &mut Problem| {
            (service.accept(it, facts, health) || is_implied(it)) && !(is_down && it.is_failed_check())
        };
        let accepted: Vec<_> = problems.extract_if(.., is_accepted).collect();
        health.accepted.extend(accepted);

        if assessment.checks.helpers.contains(service.id) {
            // It stops and moves with the address, so only a failed operation of its own counts.
            let failures = problems.into_iter().filter(Problem::has_cause);
            health.problems.extend(failures.map(|problem| Problem { level: Level::Degraded, ..problem }));
            health.helpers.insert(service.id.into());
            continue;
        }

        // A fence device can be used while it is stopped, unless it is disabled or banned.
        let is_usable_device = state.resource(service.first()).is_fence_device
            && facts.fencing_gap.is_none()
            && !assessment.intent.excludes(service.first(), Role::Started);
        let otherwise =
            if service.working().is_empty() && !is_usable_device { Level::Stopped } else { Level::Ok };
        let level = problems.iter().map(|problem| problem.level).max().unwrap_or(otherwise);
        health.problems.extend(problems);

        let lineage = state.config.lineage(service.first()).map(|index| state.resource(index));
        for resource in lineage.filter(|it| it.definition.element.is_some()) {
            let worst = health.services.entry(resource.configured_id().to_string()).or_insert(level);
            *worst = level.max(*worst);
        }
    }
}

/// Whether the operation that failed has succeeded in a later call, so that the failure does not explain a present outage.
fn was_recovered(failure: Record<'_>) -> bool {
    let history = failure.element().parent().into_iter().flat_map(|it| it.children());
    history.map(Record::new).any(|it| {
        let is_later = it.call_id() > failure.call_id() && it.changed_s() >= failure.changed_s();
        is_later && it.task() == failure.task() && it.exit() == Some(base::OcfExit::OK)
    })
}

fn failed_operation(operation: &str, node: &str, words: &str) -> Circumstance {
    Circumstance::OperationFailed { operation: operation.into(), node: node.into(), words: words.into() }
}

impl<'a, 't> Assessment<'a, 't> {
    fn new(schedule: &'a Schedule, facts: &'a Facts, trials: &'a Trials<'t>) -> Self {
        let state = &schedule.state;
        let calls = schedule.agent_calls().map(|call| (primitive_id(call.resource), call.task));
        let running = state
            .resources()
            .filter_map(|(it, own)| Some((it.configured_id().as_str(), own.pending.as_ref()?.task.clone())));
        let planned = calls.chain(running).filter_map(|(id, task)| match task {
            Task::Start | Task::MigrateFrom => Some((id, Role::Started)),
            Task::Promote => Some((id, Role::Promoted)),
            _ => None,
        });

        let mut failures = state.observed.failures.clone();
        failures
            .sort_by_key(|failure| (state.record(*failure).changed_s(), state.record(*failure).call_id()));

        let mut checks = Checks::of(state);
        if facts.has_just_reunited() {
            checks.forget_conflicts();
        }

        Assessment {
            state,
            facts,
            intent: Intent::of(schedule),
            trials,
            checks,
            planned: planned.collect(),
            failures: failures
                .into_iter()
                .map(|it| (state.resource(it.resource).configured_id().as_str(), it))
                .collect(),
        }
    }

    /// A `failure-timeout` can erase a failure before the recovery has begun, which says nothing about the service.
    fn unverified_nodes(&self, service: &Service<'_>) -> Vec<NodeIdx> {
        let can_expire = self.state.resource_state(service.first()).failure_timeout_ms > 0;
        if !can_expire || self.failures.contains_key(service.id) {
            return Vec::new();
        }
        let Some((nodes, failed_ms)) = self.facts.unrecovered(service.id) else { return Vec::new() };

        // A keeper that has taken over may have missed the event of the recovery.
        let is_recovery = |record: Record<'_>| {
            let is_later = record.changed_s() >= Some(failed_ms / 1000);
            is_later && !record.is_pending() && record.exit() == record.expected_exit()
        };
        let has_recovered = |name: &str| {
            let node = cib_model::status::node_named(&self.state.config.cib, name);
            node.and_then(|it| it.history(service.id)).is_some_and(|it| it.records().any(is_recovery))
        };
        let unrecovered = nodes.iter().filter(|name| !has_recovered(name));
        unrecovered.filter_map(|name| self.state.config.node_named(name)).collect()
    }

    fn problems(&self, service: &Service<'_>) -> Vec<Problem> {
        if self.state.resource(service.first()).is_fence_device {
            return Vec::from_iter(self.failed_device(service));
        }

        if let Some(problem) = self.checks.served_elsewhere.get(service.id)
            && service.working().is_empty()
            && !self.intent.excludes(service.first(), Role::Started)
        {
            return vec![problem.clone()];
        }

        let mut found = Vec::from_iter(service.duplicate().or_else(|| self.unavailability(service)));
        // A missing remote node only costs redundancy. The services that it ran have problems of their own.
        if self.state.resource(service.first()).is_connection {
            for problem in
                found.iter_mut().filter(|it| matches!(it.reason, Reason::NotRunning | Reason::Unconfirmed))
            {
                problem.level = Level::Degraded;
            }
        }
        if self.intent.excludes(service.first(), Role::Started) {
            return found;
        }

        found.extend(self.checks.splits.get(service.id).cloned());
        if found.is_empty() {
            found.extend(self.checks.missing.get(service.id).cloned());
        }
        found.extend(
            self.checks.failed.iter().filter(|it| it.resource.as_deref() == Some(service.id)).cloned(),
        );
        if found.iter().any(|it| it.is_failed_check() && it.level == Level::Down && !it.is_repeated_gain())
            && !self.is_planned(service, Role::Started)
            && let Some(node) = self.checks.refuges.get(service.id)
        {
            let pinned = service.problem(Level::Degraded, Origin::Fault, Reason::Pinned).on(node);
            found.push(Problem { circumstance: service.lack_of_control(), ..pinned });
        }
        if found.is_empty() && !service.working().is_empty() {
            found.extend(self.lack_of_redundancy(service));
        }
        found.extend(self.ignored_failure(service).or_else(|| self.flapping(service)));
        found
    }

    fn is_planned(&self, service: &Service<'_>, role: Role) -> bool {
        service
            .instances
            .iter()
            .any(|it| self.planned.contains(&(self.state.resource(*it).configured_id().as_str(), role)))
    }

    /// A fault, with the latest failed operation as its explanation.
    fn fault(&self, service: &Service<'_>, level: Level, reason: Reason) -> Problem {
        let problem = service.problem(level, Origin::Fault, reason);
        let Some(failure) = self.failures.get(service.id) else { return problem };

        let record = self.state.record(*failure);
        if matches!(problem.reason, Reason::NotRunning | Reason::NoPrimary) && was_recovered(record) {
            return problem;
        }

        let node = self.state.node_name(failure.node);

        // A former primary that cannot start is demoted again. That fails too, and replaces the cause in the CIB.
        if record.task() == Some(Task::Demote)
            && let Some(text) = self.facts.failed_start(service.id, node)
        {
            return problem.on(node).because(failed_operation("start", node, text));
        }

        let task = record.task().map(String::from).unwrap_or_default();
        let text = record.failure_reason().or(record.exit().map(|exit| exit.text())).unwrap_or("error");
        problem.on(node).because(failed_operation(&task, node, text))
    }

    /// A fence device works while it is stopped, unless it has failed.
    fn failed_device(&self, device: &Service<'_>) -> Option<Problem> {
        let is_needed =
            self.state.config.options.fencing_enabled && !self.intent.excludes(device.first(), Role::Started);
        if !is_needed || !self.failures.contains_key(device.id) || !device.working().is_empty() {
            return None;
        }
        Some(self.fault(device, Level::Degraded, Reason::FenceDeviceFailed))
    }

    /// Maintenance accepts that a service is not monitored, but not that it is lost with its node.
    fn loss_in_maintenance(&self, service: &Service<'_>) -> Option<Problem> {
        let node = self.facts.lost_node_of(service.id)?;
        if !service.serving().is_empty() || self.checks.helpers.contains(service.id) {
            return None;
        }

        let problem = service.problem(Level::Unknown, Origin::Fault, Reason::Unconfirmed).on(node);
        Some(problem.because(Circumstance::LostInMaintenance { node: node.into() }))
    }

    fn unavailability(&self, service: &Service<'_>) -> Option<Problem> {
        if service.is_unmonitored()
            && !service.has_failed()
            && self.state.resource(service.first()).role_limit.is_none()
        {
            let unmonitored = service.problem(Level::Unknown, Origin::Expected, Reason::Unmonitored);
            return Some(self.loss_in_maintenance(service).unwrap_or(unmonitored));
        }

        let (role, reason) = if service.working().is_empty() {
            (Role::Started, Reason::NotRunning)
        } else if service.promoted_max() > 0 && service.promoted().is_empty() {
            (Role::Promoted, Reason::NoPrimary)
        } else {
            return None;
        };

        let unconfirmed = service.problem(Level::Unknown, Origin::Fault, Reason::Unconfirmed);
        if let Some(node) = service.doubtful_node(role) {
            let problem = if service.has_failed() {
                self.fault(service, Level::Unknown, Reason::Unconfirmed)
            } else if service.unverified.contains(&node) {
                unconfirmed.because(Circumstance::FailureExpired)
            } else {
                unconfirmed
            };
            return Some(problem.on(self.state.node_name(node)));
        }
        if self.intent.excludes(service.first(), role) {
            return None;
        }
        // It may run in another partition.
        if lacks_quorum(self.state) || self.state.config.dc.is_none() {
            return Some(unconfirmed);
        }

        if !self.is_planned(service, role) && self.count(service, None, Repair::Calendar, role) > Some(0) {
            return None;
        }

        // An agent sets its promotion score only once it has started.
        let is_under_way = self.is_planned(service, role) || self.is_planned(service, Role::Started);
        let is_held_up = self
            .state
            .nodes()
            .any(|(node, own)| own.unclean && self.facts.failed_fencing(&node.name).is_some());
        // The cluster retries a failed promotion without end. A cleanup removes the failure, and so ends this fault.
        let is_futile =
            self.facts.keeps_failing_promotion(service.id) && self.failures.contains_key(service.id);
        Some(if is_under_way && !is_held_up && !is_futile && !service.has_failed() {
            service.problem(Level::Down, Origin::Transition, reason)
        } else {
            self.fault(service, Level::Down, reason)
        })
    }

    fn describe(&self, service: &Service<'_>, problems: &[Problem]) -> Primitive {
        let state = self.state;
        let resource = state.resource(service.first());
        let is_promotable = service.promoted_max() > 0;

        let mut nodes: Vec<String> =
            service.serving().into_iter().map(|node| state.node_name(node).to_string()).collect();
        nodes.retain(|node| !problems.iter().any(|it| it.is_failed_holder(node)));
        nodes.sort();

        let is_address = matches!(resource.agent().kind.as_deref(), Some("IPaddr" | "IPaddr2"));
        let address =
            is_address.then(|| state.parameters_on(service.first(), None).get("ip").map(|it| it.to_string()));

        let is_in_standby =
            |name| state.config.node_named(name).is_some_and(|it| crate::is_in_standby(state.node_state(it)));
        let mut stops = PlannedStop::all(&state.config.cib, state.config.settings.now_s);
        let top = state.resource(state.config.top(service.first())).configured_id();
        let group = state
            .config
            .lineage(service.first())
            .map(|it| state.resource(it))
            .find(|it| it.as_group().is_some());
        let group = group.map(|it| it.configured_id().to_string());

        let is_service =
            !resource.is_fence_device && !resource.is_connection && !self.checks.helpers.contains(service.id);
        let is_single = if is_promotable {
            service.promoted_max() == 1
        } else {
            service.instances_max().is_none_or(|max| max == 1)
        };

        let failover = self.failover(service, problems);
        let doubtful_node = service.doubtful_node(service.serving_role()).filter(|_| nodes.is_empty());
        let is_out_of_sight = problems.iter().any(|it| match it.reason {
            Reason::ServedElsewhere => true,
            Reason::MayRunTwice => nodes.is_empty(),
            Reason::Unconfirmed => it.node.is_none(),
            _ => false,
        });
        // The last node's check is believed, unless it was failing on the others too.
        let failing = self.checks.failing_everywhere.get(service.id);
        let is_unverified =
            failing.is_some_and(|is_shared| *is_shared || self.facts.has_failed_everywhere(service.id));

        let place = Place {
            nodes,
            may_run_on: doubtful_node.map(|node| state.node_name(node).to_string()),
            separate_outage: None,
            address: address.flatten(),
            may_run_elsewhere: is_out_of_sight,
            has_spare: matches!(failover, Failover::To(_)),
            is_contested: self.checks.contested.contains(service.id),
            is_kept: is_unverified
                && problems.iter().any(|it| it.is_failed_check() && it.level == Level::Down),
            group,
        };
        Primitive {
            place,
            owner: self.checks.owners.get(service.id).cloned().unwrap_or_else(|| top.to_string()),
            is_service,
            is_exclusive: is_service && is_single && !is_address && service.is_managed(),
            is_fence_device: resource.is_fence_device,
            is_promotable,
            failover,
            lost_node: self.facts.lost_node_of(service.id).map(String::from),
            has_failure: self.failures.contains_key(service.id),
            has_failure_timeout: state.resource_state(service.first()).failure_timeout_ms > 0,
            is_changing: self.is_planned(service, service.serving_role()),
            is_excused: (service.is_unmonitored() && self.loss_in_maintenance(service).is_none())
                || stops.any(|it| it.resource == service.id && is_in_standby(it.node)),
        }
    }

    /// The node of each instance that the service has in a trial.
    fn nodes(
        &self,
        service: &Service<'_>,
        lost: Option<&str>,
        repair: Repair,
        role: Role,
    ) -> Option<Vec<String>> {
        let trial = self.trials.ask(lost, repair)?;
        let ids: BTreeSet<&str> =
            service.instances.iter().map(|it| self.state.resource(*it).configured_id().as_str()).collect();
        Some(ids.into_iter().flat_map(|id| trial.nodes(id, role)).cloned().collect())
    }

    fn count(&self, service: &Service<'_>, lost: Option<&str>, repair: Repair, role: Role) -> Option<usize> {
        self.nodes(service, lost, repair, role).map(|nodes| nodes.len())
    }

    fn survives(&self, service: &Service<'_>, lost: &str, repair: Repair) -> bool {
        self.count(service, Some(lost), repair, service.serving_role()) > Some(0)
    }

    /// Whether nothing but location constraints makes a service depend on a node.
    fn is_tied(&self, service: &Service<'_>, node: &str) -> bool {
        let survives = |repair| self.survives(service, node, repair);
        !survives(Repair::Absences) && !survives(Repair::Limits) && survives(Repair::Ties)
    }

    fn failover(&self, service: &Service<'_>, problems: &[Problem]) -> Failover {
        let is_service = !self.checks.helpers.contains(service.id)
            && !self.state.resource(service.first()).is_fence_device;
        let Some(holder) = service.holder().filter(|_| is_service) else { return Failover::NotApplicable };
        let holder = self.state.node_name(holder);
        let Some(mut nodes) = self.nodes(service, Some(holder), Repair::Nothing, service.serving_role())
        else {
            return Failover::Unknown;
        };
        if nodes.is_empty() && self.survives(service, holder, Repair::Roles) {
            return Failover::WithRole;
        }
        if nodes.is_empty() && self.is_tied(service, holder) {
            return Failover::Tied;
        }

        // An address would move to a node that fails its check, but would serve nobody there.
        let failing = problems
            .iter()
            .filter(|it| it.is_on_gain || matches!(it.reason, Reason::CheckFailed { since_ms: Some(_) }));
        nodes.retain(|node| failing.clone().all(|it| it.node.as_ref() != Some(node)));
        // An instance that is starting counts as active, and its start is scheduled again.
        nodes.sort();
        nodes.dedup();

        let keeps_quorum = crate::nodes::quorum(self.state, self.facts).is_none();
        let is_blocked = crate::nodes::unfenceable(self.state, self.facts).is_some();
        if nodes.is_empty() || !keeps_quorum || is_blocked { Failover::Nowhere } else { Failover::To(nodes) }
    }

    fn lack_of_redundancy(&self, service: &Service<'_>) -> Option<Problem> {
        if self.checks.helpers.contains(service.id) {
            return self.failures.get(service.id).and_then(|_| self.missing_instances(service));
        }
        self.missing_instances(service).or_else(|| self.no_failover(service))
    }

    fn missing_instances(&self, service: &Service<'_>) -> Option<Problem> {
        let active = service.working().len();
        let max = service.instances_max().filter(|max| active < *max)?;
        let possible =
            |repair| self.count(service, None, repair, Role::Started).filter(|count| *count > active);
        let reason = Reason::MissingInstances { active, wanted: possible(Repair::Absences)?.min(max) };

        Some(if !service.has_failed() && self.is_planned(service, Role::Started) {
            service.problem(Level::Degraded, Origin::Transition, reason)
        } else if possible(Repair::Faults).is_some() {
            self.obstacle(service, reason)
        } else {
            service.problem(Level::Degraded, Origin::Expected, reason)
        })
    }

    fn no_failover(&self, service: &Service<'_>) -> Option<Problem> {
        let holder = service.holder()?;
        let expected = service.problem(Level::Degraded, Origin::Expected, Reason::NoFailover);
        if !service.is_managed() {
            return Some(Problem { circumstance: service.lack_of_control(), ..expected });
        }
        if !self.trials.is_small() {
            let usable = self.state.nodes().filter(|(_, own)| own.is_online_and_clean() && !own.standby);
            return (usable.count() < 2).then_some(expected);
        }

        // The services of another node may take its place, or it may need them.
        let own = self.state.node_name(holder);
        let hosts = self
            .state
            .nodes()
            .filter(|(node, it)| !node.is_guest() && it.is_online_and_clean() && !it.active.is_empty());
        let stays =
            self.state.node(holder).is_cluster_node() && !self.is_planned(service, service.serving_role());
        let others = hosts.filter(|_| stays).map(|(node, _)| &*node.name);
        let strands = |node: &&str| {
            let survives = |repair| self.survives(service, node, repair);
            !survives(Repair::Nothing) && !survives(Repair::Roles) && !self.is_tied(service, node)
        };
        let lost = std::iter::once(own).chain(others).find(strands)?;

        // The present transition stops or demotes it anyway.
        if self.count(service, None, Repair::Nothing, service.serving_role()) == Some(0)
            && !self.survives(service, own, Repair::Absences)
        {
            return None;
        }

        // Nothing starts until a joining node has been probed.
        let is_joining = self.state.nodes().any(|(_, it)| it.pending);
        let mut problem = if self.survives(service, lost, Repair::Faults) {
            self.obstacle(service, Reason::NoFailover)
        } else if is_joining || self.survives(service, lost, Repair::Absences) {
            expected
        } else {
            Problem { origin: Origin::Fault, ..expected }
        };
        if lost != own {
            problem.circumstance = Some(Circumstance::NeedsNode { node: lost.into() });
        }
        Some(problem)
    }

    /// A lack of redundancy that needs a repair, with what is known to be wrong with the service on the other nodes.
    fn obstacle(&self, service: &Service<'_>, reason: Reason) -> Problem {
        let cib = &self.state.config.cib;
        let problem = service.problem(Level::Degraded, Origin::Fault, reason);
        let left_overs = trials::left_overs(cib, &service.lineage());
        if !left_overs.is_empty() && !service.has_failed() {
            let constraints = left_overs.iter().map(ToString::to_string).collect();
            return problem.because(Circumstance::LeftOvers { constraints });
        }

        if self.failures.get(service.id).is_some_and(|it| !service.working().contains(&it.node)) {
            return self.fault(service, Level::Degraded, problem.reason);
        }

        // A probe that finds the program missing is not counted as a failure.
        let failed_probe = cib_model::status::nodes(cib).find_map(|node| {
            let probe =
                node.history(service.id)?.records().find(|it| it.is_probe() && trials::is_bad_result(*it))?;
            Some(failed_operation("probe", node.name()?, probe.exit_reason().unwrap_or(probe.exit()?.text())))
        });
        let is_failover = problem.reason == Reason::NoFailover;
        Problem {
            circumstance: failed_probe.or_else(|| service.barred_replicas().filter(|_| is_failover)),
            ..problem
        }
    }

    fn ignored_failure(&self, service: &Service<'_>) -> Option<Problem> {
        let failure = self
            .failures
            .get(service.id)
            .filter(|it| self.state.resource_state(it.resource).failure_ignored)?;
        let failed = self.state.record(*failure);
        let is_recovery = |record: Record<'_>| {
            record.exit() == record.expected_exit() && record.changed_s() > failed.changed_s()
        };
        let has_recovered = ResourceHistory::new(failed.element().parent()?).records().any(is_recovery);
        (!has_recovered).then(|| self.fault(service, Level::Degraded, Reason::FailureIgnored))
    }

    fn flapping(&self, service: &Service<'_>) -> Option<Problem> {
        let monitor = self.facts.flapping_monitor(service.id);
        let Repeats { count, circumstance } = match monitor {
            // The CIB has the failure, with the agent's own words.
            Some(repeats) if self.failures.contains_key(service.id) => {
                Repeats { circumstance: None, ..repeats }
            }
            // The failures of a virtual IP expire within seconds, which is no repair.
            _ if self.checks.checked.contains(service.id) => {
                monitor.or(self.facts.flapping_check(service.id))?
            }
            _ => return None,
        };

        let is_down = self.facts.crash_loop(service.id).is_some_and(|nodes| {
            service.serving().iter().all(|node| nodes.contains(self.state.node_name(*node)))
        });
        let is_connection = self.state.resource(service.first()).is_connection;
        let level = if is_down && !is_connection { Level::Down } else { Level::Degraded };
        Some(Problem {
            circumstance,
            ..service.problem(level, Origin::Fault, Reason::Flapping { failures: count })
        })
    }
}
