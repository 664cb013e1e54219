//! Cluster options that tune the controller.

use base::NodeId;
use pacemaker_core::{Group, Input};

use super::cluster::{Cluster, NODES, Script, configuration};
use super::{on_n2, primitive};

const SLOW_STOPS: Script = |call| (None, if call.label() == "stop" { 10_000 } else { 0 });

fn six_resources(options: &str) -> Cluster {
    let resources: String = ["A", "B", "C", "D", "E", "F"].map(|id| primitive(id, "")).concat();
    let mut cluster = Cluster::running(&on_n2(options, &resources));
    cluster.script = SLOW_STOPS;
    cluster
}

#[test]
fn a_loaded_node_gets_fewer_actions() {
    // Two processors: the levels begin at 1.92, 2.56 and 3.2.
    for (options, load, jobs) in [
        ("", 100, 4),
        ("", 200, 2),
        ("", 9_900, 1),
        ("load-threshold=400%", 900, 4),
        ("load-threshold=0", 9_900, 4),
    ] {
        let mut cluster = six_resources(options);
        cluster.tell(NodeId(2), Input::Load(load));
        cluster.set_option("stop-all-resources", "true");
        assert_eq!(cluster.labels(NodeId(2)).len(), jobs, "{options} at {load}");
        cluster.wait(60_000);
        assert_eq!(cluster.labels(NodeId(2)).len(), 6);
    }
}

#[test]
fn an_aborted_transition_drops_the_actions_that_wait_for_their_node() {
    let mut cluster = six_resources("node-action-limit=2");
    cluster.set_option("stop-all-resources", "true");
    cluster.set_option("maintenance-mode", "true");
    cluster.wait(60_000);
    assert_eq!(cluster.labels(NodeId(2)), ["stop", "stop"]);
}

#[test]
fn an_action_does_not_time_out_while_it_waits_for_its_node() {
    let slow = primitive("A", "<op id='stop' name='stop' interval='0' timeout='10min'/>");
    let mut cluster = Cluster::running(&on_n2("node-action-limit=1", &(slow + &primitive("B", ""))));
    cluster.script = |call| (None, if call.operation.resource == "A" { 300_000 } else { 0 });
    cluster.set_option("stop-all-resources", "true");
    cluster.wait(400_000);
    assert_eq!(cluster.labels(NodeId(2)), ["stop", "stop"]);
    assert!(!cluster.cib(NodeId(1)).contains("fail-count"));
}

#[test]
fn every_change_restarts_the_transition_delay() {
    let mut cluster = Cluster::running(&on_n2("", &primitive("A", "")));
    cluster.set_option("transition-delay", "5s");
    cluster.wait(4_000);
    cluster.set_option("stop-all-resources", "true");
    let changed_ms = cluster.now_ms;
    cluster.wait(10_000);
    assert_eq!(cluster.calls.iter().map(|call| call.at_ms - changed_ms).collect::<Vec<_>>(), [5_000]);
}

#[test]
fn a_shutdown_that_is_blocked_is_escalated() {
    let mut cluster = Cluster::running(&on_n2("shutdown-escalation=30s", &primitive("A", "")));
    cluster.script = |call| ((call.label() == "stop").then_some(1), 0);
    cluster.tell(NodeId(2), Input::ShutdownRequest);
    cluster.wait(29_000);
    assert!(!cluster.has_noted(NodeId(2), "Leave"));
    cluster.wait(2_000);
    assert!(cluster.has_noted(NodeId(2), "Leave"));
}

#[test]
fn an_escalated_shutdown_waits_for_a_running_stop() {
    let mut cluster = Cluster::running(&on_n2("shutdown-escalation=3s", &primitive("A", "")));
    cluster.script = SLOW_STOPS;
    cluster.tell(NodeId(2), Input::ShutdownRequest);
    cluster.wait(9_000);
    assert!(!cluster.has_noted(NodeId(2), "Leave"));
    cluster.wait(2_000);
    assert!(cluster.has_noted(NodeId(2), "Leave"));
}

#[test]
fn a_hung_controller_holds_up_an_election_and_a_join_only_until_their_timeouts() {
    let mut cluster = Cluster::running(&on_n2("election-timeout=10s join-integration-timeout=20s", ""));
    cluster.hung.insert(NodeId(3));
    cluster.form(&[NodeId(2), NodeId(3)]);
    for (ms, state) in [(9_000, "S_ELECTION"), (2_000, "S_INTEGRATION"), (20_000, "S_IDLE")] {
        cluster.wait(ms);
        assert_eq!(cluster.state(NodeId(2)), state);
    }
}

#[test]
fn a_join_that_is_not_confirmed_starts_over() {
    let mut cluster = Cluster::new(&on_n2("join-finalization-timeout=10s", ""));
    cluster.loses = |node, text| node == NodeId(3) && text.contains("join_confirm");
    cluster.form(&[NodeId(1), NodeId(2), NodeId(3)]);
    cluster.wait(9_000);
    assert_eq!(cluster.state(NodeId(1)), "S_INTEGRATION");
    cluster.loses = |_, _| false;
    cluster.wait(2_000);
    assert_eq!(cluster.state(NodeId(1)), "S_IDLE");
}

#[test]
fn a_newer_cib_survives_the_silence_of_its_node() {
    for silence_ms in [7_000, 40_000] {
        let mut cluster = Cluster::new(&on_n2("join-integration-timeout=20s", ""));
        let restored = "<cib epoch='50'><configuration><nodes><node id='3' description='restored'/></nodes>\
                        </configuration></cib>";
        let data = xml::Document::parse(restored).unwrap();
        let content = cib::message::change("n3", 0, cib::Operation::Modify, Some("cib"), 0, Some(&data));
        cluster.tell(
            NodeId(3),
            Input::Message { group: Group::Cib, node: NodeId(3), from: "n3".into(), content },
        );
        assert!(cluster.cib(NodeId(3)).contains("restored"));
        cluster.stalls_at = Some((NodeId(3), "cib_sync"));
        cluster.form(&[NodeId(1), NodeId(2), NodeId(3)]);
        cluster.wait(silence_ms);
        assert!(!cluster.cib(NodeId(1)).contains("restored"));
        cluster.resume();
        cluster.wait(30_000);
        assert_eq!(cluster.state(NodeId(1)), "S_IDLE");
        for node in (1..=3).map(NodeId) {
            let cib = cluster.cib(node);
            assert!(cib.contains("restored") && cib.matches("join=\"member\"").count() == 3, "{node}: {cib}");
        }
    }
}

/// Upstream starts nothing from a CIB that violates the schema.
#[test]
fn a_resource_does_not_start_without_its_invalid_mandatory_constraint() {
    let resources = ["A", "B", "C"].map(|id| primitive(id, "")).concat();
    for (constraint, expected) in [
        ("<rsc_location id='x' rsc='A' node='n1' scor='-INFINITY'/>", "BC"),
        ("<rsc_order id='x' frist='B' then='A'/>", "C"),
        ("<rsc_location id='x' rsc='A' node='n1' scor='5'/>", "ABC"),
    ] {
        let mut cluster = Cluster::new(&configuration("", NODES, &resources, constraint));
        cluster.form(&[NodeId(1), NodeId(2), NodeId(3)]);
        cluster.wait(1_000);
        let starts = cluster.calls.iter().filter(|call| call.label() == "start");
        let mut started: Vec<&str> = starts.map(|call| call.operation.resource.as_str()).collect();
        started.sort_unstable();
        assert_eq!(started.concat(), expected, "{constraint}");
    }
}
