//! Which absent nodes are fenced. No fence device works here, so a node that must be fenced stays unclean.

use base::NodeId;
use pacemaker_core::{Group, Input, Members};

use super::cluster::Cluster;
use super::quorum::DEVICE;
use super::{on_n2, primitive};

fn running(hides_accounts: bool) -> Cluster {
    let mut cluster = Cluster::new(&on_n2("stonith-enabled=true", &(primitive("A", "") + DEVICE)));
    cluster.hides_accounts = hides_accounts;
    cluster.form(&[1, 2, 3].map(NodeId));
    cluster.wait(10_000);
    cluster.calls.clear();
    cluster
}

#[test]
fn an_edited_status_does_not_release_a_lost_node() {
    let attribute = |name: &str| {
        format!(
            "<node id='2'><instance_attributes id='s'><nvpair id='p' name='{name}' value='1'/></instance_attributes></node>"
        )
    };
    for (section, edit) in [
        ("status", "<node_state id='2' expected='down'/>".to_string()),
        ("nodes", attribute("shutdown")),
        ("nodes", attribute("terminate")),
    ] {
        let mut cluster = running(false);
        cluster.form(&[1, 3].map(NodeId));
        cluster.modify(
            "status",
            "<node_state id='2'><lrm id='2'><lrm_resources><lrm_resource id='A'>\
             <lrm_rsc_op id='A_last_0' operation='stop' operation_key='A_stop_0'/>\
             </lrm_resource></lrm_resources></lrm></node_state>",
        );
        cluster.notes.clear();
        cluster.modify(section, &edit);
        cluster.wait(200_000);

        assert!(cluster.calls.is_empty(), "{edit}");
        assert!(cluster.has_noted(NodeId(1), "Requesting fencing (reboot) targeting node n2"), "{edit}");
        assert!(!cluster.has_noted(NodeId(1), "BROKEN"), "{edit}");
    }
}

#[test]
fn the_next_dc_fences_its_predecessor_unless_that_stopped_cleanly() {
    for (hides_accounts, is_clean) in [(false, true), (false, false), (true, true), (true, false)] {
        let mut cluster = running(hides_accounts);
        if is_clean {
            cluster.tell(NodeId(1), Input::ShutdownRequest);
            cluster.wait(1_000);
        }
        cluster.form(&[2, 3].map(NodeId));
        cluster.wait(30_000);
        assert_eq!(cluster.has_noted(NodeId(2), "Requesting fencing"), !is_clean, "{hides_accounts}");
    }
}

#[test]
fn a_dc_that_has_just_started_learns_of_a_clean_stop() {
    for hides_accounts in [false, true] {
        let mut cluster = Cluster::new(&on_n2(
            "stonith-enabled=true startup-fencing=false",
            &(primitive("A", "") + DEVICE),
        ));
        cluster.hides_accounts = hides_accounts;
        cluster.form(&[2, 3].map(NodeId));
        cluster.wait(30_000);
        cluster.tell(NodeId(3), Input::ShutdownRequest);
        cluster.wait(1_000);
        cluster.form(&[NodeId(2)]);
        cluster.set_option("startup-fencing", "true");

        // n1 becomes the DC of its own partition, and wins the election when the partitions meet.
        cluster.hung.clear();
        cluster.form(&[NodeId(1)]);
        cluster.wait(30_000);
        cluster.hung.clear();
        cluster.form(&[1, 2].map(NodeId));
        cluster.wait(30_000);
        assert_eq!(cluster.state(NodeId(1)), "S_IDLE", "{hides_accounts}");
        assert!(cluster.cib(NodeId(1)).contains("name=\"startup-fencing\" value=\"true\""));
        assert!(!cluster.has_noted(NodeId(1), "Requesting fencing"), "{hides_accounts}");
    }
}

#[test]
fn an_upstream_dc_that_exits_before_its_stops_is_fenced() {
    // Only n2 runs the resource.
    for (dc, other, is_fenced) in [(2, 3, true), (3, 2, false)] {
        let mut cluster = running(false);
        cluster.hung.extend([2, 3].map(NodeId));
        for task in ["vote", "join_offer", "req_shutdown"] {
            cluster.hear(
                NodeId(1),
                NodeId(dc),
                &format!("<m subt='request' crm_task='{task}' version='3.1.0'/>"),
            );
        }

        cluster.hung.remove(&NodeId(other));
        let members = Members { nodes: vec![NodeId(1), NodeId(other)], ..Members::default() };
        for node in [other, 1] {
            for group in Group::ALL {
                cluster.tell(NodeId(node), Input::Members { group, members: members.clone() });
            }
        }
        cluster.wait(30_000);
        assert_eq!(cluster.has_noted(NodeId(1), "Requesting fencing"), is_fenced, "{dc}");
    }
}
