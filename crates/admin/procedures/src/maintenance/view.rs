//! The conditions of maintenance, on the present or a predicted state of the cluster.

use std::collections::BTreeSet;

use admin::report::common;
use admin::resource::forecast;
use admin::store::StoreError;
use admin::{Env, Error, verify};
use cib_model::resource::Resource;
use cib_model::vip::Part;
use scheduler::ClusterState;
use scheduler::observed::NodeState;
use simulate::what_if::Change;
use snapshot::health::{Facts, Health, Level, Origin, Problem, Reason, is_in_standby};
use wording::{Describe, block};
use xml::Document;

use super::Obstacle;

/// The most blocks of the status that a refusal quotes.
const NAMED_MAX: usize = 3;

pub(crate) struct View {
    pub cib: Document,
    pub state: ClusterState,
    pub health: Health,
}

impl View {
    pub fn load(env: &mut Env<'_>) -> Result<View, Error> {
        let facts = if env.store.is_live() { snapshot::incidents::facts() } else { Facts::default() };
        View::new(env.load()?, facts)
    }

    /// Fails during a transition, in which the status section lags behind the agents.
    pub fn when_idle(env: &mut Env<'_>) -> Result<View, Error> {
        match env.store.wait_idle(Some(1)) {
            Ok(()) => View::load(env),
            Err(StoreError::Timeout) => {
                Err(Obstacle::Busy { actions: crate::idle::activity(env.load()?) }.into())
            }
            Err(error) => Err(error.into()),
        }
    }

    pub fn new(cib: Document, facts: Facts) -> Result<View, Error> {
        let health = snapshot::live::health(cib.clone(), facts).map_err(|error| forecast::failed(&error))?;
        let state = ClusterState::read(cib.clone(), &verify::scheduler_options());
        Ok(View { cib, state, health })
    }

    pub fn node(&self, name: &str) -> Result<&NodeState, Error> {
        let index = self.state.config.node_named(name).ok_or_else(|| common::node_not_found(name))?;
        Ok(self.state.node_state(index))
    }

    /// The cluster nodes, without remote and guest nodes.
    pub fn members(&self) -> Vec<String> {
        self.state
            .config
            .nodes
            .iter()
            .filter(|node| node.is_cluster_node())
            .map(|node| node.name.to_string())
            .collect()
    }

    /// The ids of the primitives that are active on a node.
    pub fn active_on(&self, name: &str) -> Vec<String> {
        let Some(node) = self.state.config.node_named(name) else { return Vec::new() };
        let active =
            self.state.resources().filter(|(it, own)| it.is_primitive() && own.active_on.contains(&node));
        active.map(|(it, _)| it.configured_id().to_string()).collect()
    }

    /// Fence devices and Relevo's checks serve no clients, and end with the cluster's daemons.
    pub fn is_service(&self, id: &str) -> bool {
        let is_auxiliary = |it: Resource<'_>| it.is_fence_device() || Part::by_agent(it) == Some(Part::Check);
        !Resource::find(&self.cib, id).is_some_and(is_auxiliary)
    }

    /// Whether the resource of a problem is unmanaged, apart from the cluster's maintenance mode.
    pub fn is_unmanaged(&self, problem: &Problem) -> bool {
        let Some(id) = &problem.resource else { return false };
        let mut instances = self.state.resources().filter(|(it, _)| it.configured_id().as_str() == id);
        !self.state.config.options.maintenance_mode && instances.all(|(_, own)| !own.managed)
    }

    /// The problems that are worse than a lack of redundancy. An unmanaged resource that is down without a failure does not
    /// count, because the cluster has not stopped it and will not start it.
    pub fn outages(&self) -> impl Iterator<Item = &Problem> {
        self.health.problems.iter().filter(|problem| match problem.reason {
            _ if problem.level <= Level::Degraded => false,
            // The services work on this side.
            Reason::PossibleSplit { .. } => false,
            Reason::NotRunning | Reason::NoPrimary => problem.detail.is_some() || !self.is_unmanaged(problem),
            _ => true,
        })
    }

    /// The resources that have an outage.
    pub fn unavailable(&self) -> BTreeSet<String> {
        self.outages().filter_map(|problem| problem.resource.clone()).collect()
    }

    /// The resources that keep failing already, and that these changes do not affect.
    pub fn flapping_except(&self, changes: &[Change]) -> Vec<String> {
        let problems = self.health.problems.iter().chain(&self.health.accepted);
        let flapping = problems.filter(|it| matches!(it.reason, Reason::Flapping { .. }));
        let ids = flapping.filter_map(|it| it.resource.clone());
        ids.filter(|id| changes.iter().all(|it| it.resource != *id)).collect()
    }

    pub fn outages_except(&self, excused: &BTreeSet<String>) -> Vec<String> {
        let counts = |problem: &&Problem| problem.resource.as_ref().is_none_or(|id| !excused.contains(id));
        self.outages().filter(counts).map(|it| it.describe().english).collect()
    }

    pub fn require_online(&self, node: &str) -> Result<(), Error> {
        let own = self.node(node)?;
        if !own.is_online_and_clean() || own.pending || own.shutting_down {
            return Err(Obstacle::Offline { node: node.into() }.into());
        }
        Ok(())
    }

    pub fn require_in_service(&self, node: &str) -> Result<(), Error> {
        self.require_online(node)?;
        let own = self.node(node)?;
        if own.standby || own.maintenance {
            return Err(Obstacle::OutOfService { node: node.into() }.into());
        }
        Ok(())
    }

    pub fn is_in_standby(&self, node: &str) -> bool {
        self.node(node).is_ok_and(is_in_standby)
    }

    /// The verdict of `relevo status` on this CIB of the running cluster, in its words.
    fn diagnosis(&self) -> Result<Health, Error> {
        let cib = snapshot::secrets::masked(self.cib.clone().into());
        let schedule = scheduler::schedule(cib, &verify::scheduler_options());
        Ok(snapshot::live::diagnosed_health(&schedule.map_err(|error| forecast::failed(&error))?))
    }

    /// The status finds no problem, and all nodes can take resources. The `drained` nodes may be in standby, with the loss of
    /// redundancy that follows from it.
    pub fn require_healthy(
        &self,
        drained: &[String],
        is_tolerated: impl Fn(&Problem) -> bool,
    ) -> Result<(), Error> {
        if self.state.config.options.maintenance_mode {
            return Err(Obstacle::InMaintenance.into());
        }

        let has_standby = drained.iter().any(|node| self.is_in_standby(node));
        let is_excused =
            |it: &Problem| has_standby && it.level == Level::Degraded && it.origin == Origin::Expected;
        let is_obstacle = |it: &Problem| it.level > Level::Ok && !is_excused(it) && !is_tolerated(it);
        let health = self.diagnosis()?;
        if let Some(level) = health.problems.iter().filter(|it| is_obstacle(it)).map(|it| it.level).max() {
            let blocks = block::of_health(&health, is_obstacle);
            let named: Vec<String> = blocks.iter().take(NAMED_MAX).map(block::summary).collect();
            let summary = format!("{}: {}", level.name(), named.join("; "));
            let is_past =
                |it: &Problem| matches!(it.reason, Reason::Flapping { .. }) && it.level == Level::Degraded;
            if health.problems.iter().filter(|it| is_obstacle(it)).all(is_past) {
                return Err(Obstacle::RecentFailures { summary }.into());
            }
            return Err(Obstacle::Unhealthy { summary }.into());
        }

        // A node that an administrator has taken out of service is no fault, but the plan counts on it.
        for node in self.members() {
            self.require_online(&node)?;
            if !drained.contains(&node) || self.node(&node)?.maintenance {
                self.require_in_service(&node)?;
            }
        }
        Ok(())
    }

    /// The node runs nothing, and all services but the `excused` ones work elsewhere.
    pub fn require_drained(&self, node: &str, excused: &BTreeSet<String>) -> Result<(), Error> {
        if !is_in_standby(self.node(node)?) {
            return Err(Obstacle::NotDrained { node: node.into() }.into());
        }

        let resources = self.active_on(node);
        if !resources.is_empty() {
            return Err(Obstacle::StillActive { node: node.into(), resources }.into());
        }

        self.require_no_outage(excused)
    }

    pub fn require_no_outage(&self, excused: &BTreeSet<String>) -> Result<(), Error> {
        let problems = self.outages_except(excused);
        if problems.is_empty() { Ok(()) } else { Err(Obstacle::Outage { problems }.into()) }
    }

    /// A resource whose live migration away from a node may be under way or about to begin.
    pub fn migrating_from(&self, name: &str) -> Option<String> {
        let node = self.state.config.node_named(name)?;
        let mut able = self.state.resources().filter(|(it, own)| it.is_primitive() && own.allow_migrate);
        let (resource, _) = able.find(|(_, own)| {
            own.active_on.contains(&node)
                || own.partial_migration.is_some()
                || own.pending.as_ref().is_some_and(|it| it.node == node)
        })?;
        Some(resource.configured_id().to_string())
    }

    /// `None` for a remote node, or if Corosync cannot be asked.
    pub fn keeps_quorum_without(&self, node: &str) -> Option<bool> {
        let id = self.state.node(self.state.config.node_named(node)?).id.parse().ok()?;
        simulate::what_if::live_quorum(&[id])
    }

    pub fn require_quorum_without(&self, node: &str) -> Result<(), Error> {
        if self.keeps_quorum_without(node) != Some(true) {
            return Err(Obstacle::QuorumLoss { node: node.into() }.into());
        }
        Ok(())
    }
}
