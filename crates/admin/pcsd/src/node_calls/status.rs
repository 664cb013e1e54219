//! The state of the cluster as this node sees it, for `/remote/status` and similar calls.

use serde_json::{Value, json};

use crate::auth::user::User;
use crate::worker::client;
use crate::worker::protocol::{NodeStatus, Request};

async fn query(user: &User, request: &Request) -> Option<Value> {
    client::query::<Value>(user, request).await.filter(|state| !state.is_null())
}

/// The state of the whole cluster, as far as the user may see it.
pub async fn cluster(user: &User) -> Value {
    let reason = "The cluster is not running on this node. Start it: pcs cluster start";
    query(user, &Request::ClusterState).await.unwrap_or_else(|| json!({"running": false, "reason": reason}))
}

/// The body of `/remote/pacemaker_node_status`.
pub async fn local_node(user: &User) -> Value {
    query(user, &Request::PacemakerNodeStatus)
        .await
        .unwrap_or_else(|| json!({"online": false, "offline": true}))
}

/// This node and its view of the cluster, for pcs-web-ui and other nodes.
pub async fn of_node(user: &User, name: &str, with_operations: bool) -> Value {
    let request = Request::NodeStatus { with_operations };
    let (status, services) = tokio::join!(client::query(user, &request), services());
    let NodeStatus { cluster, id, is_standby, has_quorum: quorum, sbd_config: sbd } =
        status.unwrap_or_default();
    let is_running = services["corosync"]["running"] == true && services["pacemaker"]["running"] == true;
    let mut all = Value::Object(cluster);
    all["cluster_name"] = name.into();
    all["username"] = user.name.as_str().into();
    all["pcsd_capabilities"] =
        json!(pacemaker_client::versions::capabilities(pacemaker_client::versions::Part::Pcsd));
    all["node"] = json!({
        "id": id, "name": null, "error_list": [], "warning_list": [], "uptime": uptime(), "sbd_config": sbd,
        "status": if !is_running { "offline" } else if is_standby { "standby" } else { "online" },
        "quorum": is_running.then_some(quorum), "services": services,
        "corosync": services["corosync"]["running"], "corosync_enabled": services["corosync"]["enabled"],
        "pacemaker": services["pacemaker"]["running"], "pacemaker_enabled": services["pacemaker"]["enabled"],
        "pcsd_enabled": services["pcsd"]["enabled"],
    });
    all
}

/// The state of the cluster services on this host.
async fn services() -> Value {
    let names = ["pacemaker", "corosync", "pcsd", "pacemaker_remote", "sbd"];
    Value::Object(
        names.map(String::from).into_iter().zip(crate::node::services::states(&names).await).collect(),
    )
}

/// The uptime in the form `2 days, 03:04:05`.
fn uptime() -> String {
    let text = std::fs::read_to_string("/proc/uptime").unwrap_or_default();
    let s = text.split(['.', ' ']).next().and_then(|text| text.parse::<u64>().ok()).unwrap_or(0);
    let (days, hours, minutes) = (s / 86_400, s / 3_600 % 24, s / 60 % 60);
    format!("{days} day{}, {hours:02}:{minutes:02}:{:02}", if days == 1 { "" } else { "s" }, s % 60)
}
