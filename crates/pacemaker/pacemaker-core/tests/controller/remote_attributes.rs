//! The transient attributes of a remote node end with its connection.

use base::NodeId;
use pacemaker_core::Group;

use super::cluster::{Cluster, NODES, configuration};

const HOST: NodeId = NodeId(2);

#[test]
fn a_shutdown_request_is_deleted_in_either_order_of_the_two_groups() {
    let path = "//node_state[@uname='far']/transient_attributes";
    let deletion =
        cib::message::change("n2", 0, cib::Operation::Delete, Some(path), cib::options::XPATH, None);
    let deletion = (Group::Cib, deletion.to_text());
    let purge =
        (Group::Attributes, "<op task='peer-remove' attr_host='far' attr_is_remote='1'/>".to_string());

    for messages in [[&purge, &deletion], [&deletion, &purge]] {
        let mut cluster = Cluster::running(&configuration("", NODES, "", ""));
        cluster.modify("status", "<node_state id='far' uname='far' remote_node='true' in_ccm='false'/>");
        let request = "<op task='update' attr_name='shutdown' attr_value='1800000000' attr_host='far'/>";
        cluster.send(HOST, Group::Attributes, None, request);
        cluster.wait(1_000);
        assert!(cluster.cib(HOST).contains("status-far-shutdown"));

        for (group, text) in messages {
            cluster.send(HOST, *group, None, text);
            cluster.wait(100);
        }

        let cib = cluster.cib(HOST);
        assert!(!cib.contains("status-far-shutdown"), "{cib}");
    }
}
