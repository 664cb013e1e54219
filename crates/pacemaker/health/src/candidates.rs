//! The nodes on which each resource is meant to be able to run, and whether it can now.

use std::collections::{BTreeMap, BTreeSet};

use base::Score;
use scheduler::constraints::Location;
use scheduler::observed::{HistoryReason, ScoreChange};
use scheduler::{ClusterState, NodeIdx, ResourceIdx, Schedule};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fitness {
    Ready,
    /// The node is offline, in standby or shutting down.
    Absent,
    /// The resource has failed there, or the node's health or connectivity rules it out.
    Unfit,
}

pub(crate) struct Candidates<'a> {
    state: &'a ClusterState,
    /// By top-level resource, like `bans`.
    locations: BTreeMap<ResourceIdx, Vec<&'a Location>>,
    /// The bans that result from failures; `false` if the agent is merely not installed.
    bans: BTreeMap<(ResourceIdx, NodeIdx), bool>,
    /// The node attributes that `ping` resources and the checks of virtual IPs maintain.
    connectivity: BTreeSet<String>,
}

impl<'a> Candidates<'a> {
    pub fn new(schedule: &'a Schedule) -> Candidates<'a> {
        let state = &schedule.state;
        let mut locations: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for location in schedule.constraints.locations.iter().filter(|it| it.role.is_none()) {
            locations.entry(state.config.top(location.resource)).or_default().push(location);
        }

        let mut bans = BTreeMap::new();
        for effect in &state.observed.score_effects {
            if let ScoreChange::Ban(node) = effect.change {
                let is_failure = !matches!(effect.reason, HistoryReason::MaskedProbe(_));
                bans.insert((state.config.top(effect.resource), node), is_failure);
            }
        }
        for reached in state.observed.reached_thresholds.iter().filter(|it| !it.is_cleared) {
            bans.insert((state.config.top(reached.resource), reached.node), true);
        }

        let mut connectivity = BTreeSet::new();
        for (index, resource) in state.config.resources.enumerate() {
            if resource.is_primitive() && resource.agent().kind.as_deref() == Some("ping") {
                connectivity.insert(
                    state.parameters_on(index, None).get("name").map_or("pingd", |it| it).to_string(),
                );
            }
        }
        for vip in cib_model::vip::all(&state.config.cib) {
            connectivity.extend(
                vip.checks
                    .iter()
                    .filter(|check| !check.tests_role())
                    .map(|check| check.resource.id().to_string()),
            );
        }
        Candidates { state, locations, bans, connectivity }
    }

    /// Omits the nodes that the configuration excludes.
    pub fn of(&self, resource: ResourceIdx) -> impl Iterator<Item = (NodeIdx, Fitness)> {
        self.state.config.nodes.indices().filter_map(move |node| Some((node, self.fitness(resource, node)?)))
    }

    fn fitness(&self, resource: ResourceIdx, node: NodeIdx) -> Option<Fitness> {
        let state = self.state;
        let top = state.config.top(resource);
        let ban = self.bans.get(&(top, node));
        let needs_cluster_node =
            state.resource(resource).is_connection && !state.node(node).is_cluster_node();
        if state.node(node).replica.is_some() || needs_cluster_node || ban == Some(&false) {
            return None;
        }

        let mut total = state.config.options.symmetric.then_some(Score::ZERO);
        let mut is_cut_off = false;
        for location in self.locations.get(&top).into_iter().flatten() {
            match location.scores.get(node) {
                Some(Score::MINUS_INFINITY) if self.tests_connectivity(location) => is_cut_off = true,
                // An absent node has no results, but the configuration does not exclude it.
                Some(score) if score < Score::ZERO && self.tests_connectivity(location) => {}
                Some(score) => total = Some(total.unwrap_or(Score::ZERO) + score),
                None => {}
            }
        }
        total.filter(|score| *score >= Score::ZERO)?;

        let own = state.node_state(node);
        let is_unhealthy =
            !state.resource(resource).allow_unhealthy_nodes && state.health(node) == Score::MINUS_INFINITY;
        Some(if !own.is_online_and_clean() || own.shutting_down || (own.standby && !own.standby_on_fail) {
            Fitness::Absent
        } else if ban.is_some() || is_cut_off || is_unhealthy || own.standby_on_fail {
            Fitness::Unfit
        } else {
            Fitness::Ready
        })
    }

    fn tests_connectivity(&self, location: &Location) -> bool {
        let parts =
            location.rule.into_iter().flat_map(|rule| self.state.config.cib.element(rule).descendants());
        parts.filter_map(|part| part.attr("attribute")).any(|name| self.connectivity.contains(name))
    }
}
