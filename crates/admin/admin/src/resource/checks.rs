//! What in the configuration keeps a resource from running, even after a cleanup.

use scheduler::config::HealthStrategy;
use scheduler::{ClusterState, NodeIdx, ResourceIdx, Role};

/// The conditions that keep a resource from running or from moving.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Checks {
    pub remains_stopped: bool,
    pub is_not_promoted: bool,
    pub is_unmanaged: bool,
    pub locked_to: Option<String>,
    pub is_unhealthy: bool,
}

impl Checks {
    /// Checks one node, or all nodes on which the resource may run.
    pub fn of(cluster: &ClusterState, rsc: ResourceIdx, on: Option<NodeIdx>) -> Checks {
        let (limit, state) = (cluster.resource(rsc).role_limit, cluster.resource_state(rsc));
        let mut nodes =
            on.map_or_else(|| cluster.config.nodes.indices().collect(), |node| vec![node]).into_iter();
        Checks {
            remains_stopped: limit == Some(Role::Stopped),
            is_not_promoted: limit == Some(Role::Unpromoted),
            is_unmanaged: !state.managed,
            locked_to: state.lock.map(|lock| cluster.node_name(lock.node).to_string()),
            is_unhealthy: matches!(
                cluster.config.options.health_strategy,
                HealthStrategy::MigrateOnRed | HealthStrategy::OnlyGreen
            ) && !cluster.config.nodes.is_empty()
                && nodes.all(|node| cluster.health(node) < base::Score::ZERO),
        }
    }

    pub fn text(&self, id: &str) -> Vec<String> {
        let says = "Configuration specifies";
        let all = [
            (self.remains_stopped, format!("{says} '{id}' should remain stopped")),
            (self.is_not_promoted, format!("{says} '{id}' should not be promoted")),
            (
                self.is_unmanaged,
                format!("Configuration prevents cluster from stopping or starting unmanaged '{id}'"),
            ),
            (
                self.locked_to.is_some(),
                format!(
                    "'{id}' is locked to node {} due to shutdown",
                    self.locked_to.as_deref().unwrap_or_default()
                ),
            ),
            (self.is_unhealthy, format!("'{id}' cannot run on unhealthy nodes (see node-health-strategy)")),
        ];
        all.into_iter().filter(|(holds, _)| *holds).map(|(_, text)| text).collect()
    }
}
