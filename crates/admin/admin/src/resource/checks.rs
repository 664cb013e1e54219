//! What in the configuration keeps a resource from running, even after a cleanup.

use scheduler::{Cluster, NodeIx, ResourceFlags, Role, RscIx};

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
    pub fn of(cluster: &Cluster, rsc: RscIx, on: Option<NodeIx>) -> Checks {
        let resource = &cluster.rscs[rsc];
        let target = Role::parse(resource.meta.get("target-role"));
        let top = cluster.top_of(rsc, false);
        let mut nodes = on.map_or_else(|| cluster.nodes.indices().collect(), |node| vec![node]).into_iter();
        Checks {
            remains_stopped: target == Role::Stopped,
            is_not_promoted: target == Role::Unpromoted && cluster.rscs[top].is(ResourceFlags::PROMOTABLE),
            is_unmanaged: !resource.is(ResourceFlags::MANAGED),
            locked_to: resource.lock_node.map(|node| cluster.node_name(node).to_string()),
            is_unhealthy: !cluster.nodes.is_empty() && nodes.all(|node| cluster.is_unhealthy(node)),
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
