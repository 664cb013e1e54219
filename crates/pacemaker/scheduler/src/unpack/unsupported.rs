//! Remote nodes, guest nodes and bundles in a cluster whose DC is Relevo, which cannot connect to them yet.
//!
//! Pacemaker treats a failed connection as a failed node and fences it. Relevo's refusal to connect says nothing about the
//! node, so it must not have that effect.

use xml::{Element, NodeId};

use crate::cluster::Cluster;
use crate::model::*;

impl Cluster {
    /// A remote node that has never run anything is not fenced, and the failed start of its connection tells the user why it
    /// is offline. All other connections are kept away from Relevo's nodes, where a failure would restart the guest, or fence
    /// a node that a Pacemaker member is using.
    pub(super) fn restrict_remote_nodes(&mut self, status: Option<NodeId>) {
        if !self.config.have_remote_nodes || !self.option("dc-version").contains("-relevo") {
            return;
        }
        let doc = self.doc.clone();
        let states =
            || status.into_iter().flat_map(|status| doc.element(status).children_named("node_state"));
        let runs_pacemaker = |state: &Element<'_>| {
            state.attr(base::FOREIGN_MARK).is_some_and(|set| !set.is_empty())
                && state.attr("crmd") == Some("online")
        };
        let foreign: Vec<&str> =
            states().filter(runs_pacemaker).filter_map(|state| state.attr("id")).collect();
        let (remotes, mut ours): (Vec<NodeIx>, Vec<NodeIx>) =
            self.node_order.iter().partition(|node| self.nodes[**node].is_remote);
        ours.retain(|node| !foreign.contains(&&*self.nodes[*node].id));
        for node in remotes {
            let Some(connection) = self.nodes[node].remote else { continue };
            let state = states().find(|state| state.attr("id") == Some(&self.nodes[node].id));
            let has_history =
                state.is_some_and(|state| state.descendants().any(|e| e.name() == "lrm_rsc_op"));
            if foreign.is_empty() {
                // `startup-fencing` does not apply.
                self.nodes[node].unclean = false;
            }
            if foreign.is_empty() && !has_history && self.rscs[connection].launcher.is_none() {
                self.set_node_flag(node, NodeFlags::NEVER_CONNECTED, true);
                continue;
            }
            for member in &ours {
                self.location(
                    connection,
                    Some(*member),
                    -base::INFINITY,
                    "remote nodes are not supported yet",
                );
            }
        }
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "tests report failure by panicking")]
mod tests {
    use xml::Document;

    const REMOTE: &str = "<primitive id='far' class='ocf' provider='pacemaker' type='remote'/>";
    const GUEST: &str = "<primitive id='vm' class='ocf' provider='heartbeat' type='VirtualDomain'>\
        <meta_attributes id='m'><nvpair id='r' name='remote-node' value='far'/></meta_attributes></primitive>";
    const BUNDLE: &str = "<bundle id='b'><podman image='x'/><network control-port='3121'/>\
        <primitive id='web' class='ocf' provider='heartbeat' type='Dummy'/></bundle>";
    const REFUSED: &str = "<lrm id='1'><lrm_resources><lrm_resource id='far' class='ocf' provider='pacemaker' \
        type='remote'><lrm_rsc_op id='far_last_failure_0' operation_key='far_start_0' operation='start' call-id='4' \
        rc-code='5' op-status='0' interval='0' transition-key='1:1:0:u' transition-magic='0:5;1:1:0:u'/>\
        </lrm_resource></lrm_resources></lrm>";

    /// The starts, stops and fencings of the next transition; `second` is added to the state of the second node.
    fn actions(dc_version: &str, resource: &str, history: &str, second: &str) -> Vec<String> {
        let online = "in_ccm='true' crmd='online' join='member' expected='member'";
        let cib = format!(
            "<cib crm_feature_set='3.16.1' validate-with='pacemaker-3.9' have-quorum='1' dc-uuid='1' admin_epoch='0' \
             epoch='1' num_updates='0'><configuration><crm_config><cluster_property_set id='o'>\
             <nvpair id='v' name='dc-version' value='{dc_version}'/></cluster_property_set></crm_config>\
             <nodes><node id='1' uname='n1'/><node id='2' uname='n2'/></nodes><resources>\
             <primitive id='power' class='stonith' type='fence_x'/>{resource}</resources><constraints/></configuration>\
             <status><node_state id='1' uname='n1' {online}>{history}</node_state>\
             <node_state id='2' uname='n2' {online} {second}/></status></cib>"
        );
        let options = crate::Options { now_s: 1_800_000_000, ..Default::default() };
        let graph = crate::schedule(&Document::parse(&cib).unwrap(), &options).unwrap().to_xml();
        let all = graph
            .root_element()
            .descendants()
            .filter(|e| e.name() == "action_set")
            .flat_map(|e| e.children());
        all.filter_map(|action| {
            let operation =
                action.attr("operation").filter(|name| ["start", "stop", "stonith"].contains(name))?;
            let resource =
                action.child("primitive").and_then(|primitive| primitive.attr("id")).unwrap_or("-");
            (resource != "power").then_some(format!("{operation} {resource} {}", action.attr("on_node")?))
        })
        .collect()
    }

    #[test]
    fn a_refused_connection_does_not_get_its_node_fenced() {
        let is_fenced = |dc_version, resource: &str, history| {
            actions(dc_version, resource, history, "").contains(&"stonith - far".to_string())
        };
        let stopped = REMOTE.replace(
            "/>",
            "><meta_attributes id='m'><nvpair id='t' name='target-role' value='Stopped'/></meta_attributes></primitive>",
        );
        for (resource, history) in [(REMOTE, REFUSED), (&stopped, "")] {
            assert!(is_fenced("2.1.5-a3f44794f94", resource, history), "Pacemaker fences it");
            assert!(!is_fenced(base::PACEMAKER_VERSION, resource, history));
        }
    }

    #[test]
    fn guests_and_containers_run_without_a_connection() {
        for (resource, started) in [(GUEST, "start vm "), (BUNDLE, "start b-podman-0 ")] {
            let found = actions(base::PACEMAKER_VERSION, resource, "", "");
            assert!(matches!(found.as_slice(), [only] if only.starts_with(started)), "{found:?}");
        }
    }

    #[test]
    fn in_a_mixed_cluster_connections_go_to_pacemaker() {
        let found = actions(base::PACEMAKER_VERSION, REMOTE, "", "relevo_foreign='3.16.2'");
        assert_eq!(found, ["start far n2"]);
    }
}
