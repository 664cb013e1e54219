//! Messages as upstream's controller sends and expects them.

use base::NodeId;
use pacemaker_core::{Input, Request, Service};
use xml::Document;

use super::cluster::Cluster;
use super::{MONITOR, on_n2, primitive, promotable, request};

fn with_resource() -> Cluster {
    let mut cluster = Cluster::running(&on_n2("", &primitive("A", MONITOR)));
    cluster.sent.clear();
    cluster
}

fn was_sent(cluster: &Cluster, to: &str, parts: &[&str]) -> bool {
    let has_parts = |text: &str| parts.iter().all(|part| text.contains(part));
    cluster.sent.iter().any(|(host, text)| host.as_deref() == Some(to) && has_parts(text))
}

#[test]
fn a_cancel_is_confirmed_by_the_removal_of_its_history_or_by_both_reports() {
    let without_ack: fn(NodeId, &str) -> bool =
        |_, text| text.contains("send_direct_ack") && text.contains("P_monitor_");
    for loses in [without_ack, |_, _| false] {
        let mut cluster = Cluster::running(&promotable("", ""));
        cluster.loses = loses;
        cluster.modify("nodes", "<nvpair id='score' name='master-P' value='-1'/>");
        assert_eq!(cluster.labels(NodeId(2)), ["pre-demote", "demote", "post-demote"]);
        assert_eq!(cluster.state(NodeId(1)), "S_IDLE");
    }
}

#[test]
fn a_delete_is_acknowledged() {
    let mut cluster = with_resource();
    cluster.modify("resources", "<primitive id='A' type='Other'/>");
    assert!(was_sent(&cluster, "n1", &["crm_sys_to=\"tengine\"", "operation=\"delete\"", "rc-code=\"0\""]));
}

#[test]
fn a_simulated_failure_belongs_to_no_transition_and_is_cleared_on_request() {
    let mut cluster = with_resource();
    cluster.hear(NodeId(2), NodeId(1), &request("lrm_fail"));
    let cib = cluster.cib(NodeId(1));
    assert!(
        cib.contains(":-1:0:") && cib.contains("fail-count-A") && cib.contains("A_last_failure_0"),
        "{cib}"
    );
    cluster.hear(NodeId(2), NodeId(1), &request("clear_failcount"));
    let cib = cluster.cib(NodeId(1));
    assert!(
        !cib.contains("name=\"fail-count-A#asyncmon_0\" value") && !cib.contains("A_last_failure_0"),
        "{cib}"
    );
}

#[test]
fn a_request_without_src_is_answered_to_its_sender() {
    let mut cluster = with_resource();
    cluster.hear(NodeId(2), NodeId(3), &request("lrm_delete"));
    assert!(was_sent(&cluster, "n3", &["crm_sys_to=\"client\"", "crm_host_to=\"n3\""]));
}

#[test]
fn only_the_dc_answers_a_broadcast_for_the_dc() {
    let ping = request("ping").replace("crm_sys_to='crmd'", "crm_sys_to='dc'");
    for (node, answers) in [(2, false), (1, true)] {
        let mut cluster = with_resource();
        cluster.hear(NodeId(node), NodeId(3), &ping);
        assert_eq!(was_sent(&cluster, "n3", &["ping_response"]), answers);
    }
}

#[test]
fn an_answer_in_the_form_of_a_request_reaches_the_client() {
    let mut cluster = with_resource();
    let (service, conn) = (Service::Controller, 1);
    cluster.tell(
        NodeId(1),
        Input::Connected { service, conn, name: "tool".into(), uid: 0, user: "root".into() },
    );
    cluster.hung.insert(NodeId(2));
    let text = request("lrm_delete").replace("reference=", "crm_host_to='n2' reference=");
    let message = Some(Document::parse(&text).unwrap());
    cluster.tell(
        NodeId(1),
        Input::Request(Request { service, conn, id: 1, wants_response: true, message, groups: None }),
    );
    let relayed = Document::parse(&cluster.sent[0].1).unwrap();
    let client = relayed.root_element().attr("crm_sys_from").unwrap();
    cluster.hear(
        NodeId(1),
        NodeId(2),
        &format!("<m subt='request' reference='the-answer' crm_task='lrm_invoke' crm_sys_to='{client}'/>"),
    );
    assert!(cluster.has_noted(NodeId(1), "the-answer"));
}

#[test]
fn a_node_that_is_shutting_down_starts_nothing() {
    let mut cluster = with_resource();
    cluster.hung.insert(NodeId(1));
    cluster.tell(NodeId(3), Input::ShutdownRequest);
    cluster.hear(
        NodeId(3),
        NodeId(1),
        &request("lrm_invoke").replace("<rsc_op", "<rsc_op operation='start'"),
    );
    assert!(cluster.labels(NodeId(3)).is_empty() && was_sent(&cluster, "n1", &["op-status=\"9\""]));
}

#[test]
fn only_the_dc_can_tell_a_node_to_exit() {
    let mut cluster = with_resource();
    cluster.hear(NodeId(2), NodeId(3), &request("do_shutdown"));
    assert!(!cluster.has_noted(NodeId(2), "Leave"));
}

#[test]
fn the_dc_announces_its_own_shutdown() {
    let mut cluster = with_resource();
    cluster.tell(NodeId(1), Input::ShutdownRequest);
    assert!(cluster.sent.iter().any(|(host, text)| host.is_none() && text.contains("req_shutdown")));
}
