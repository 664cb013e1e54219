//! A restored attribute that may have missed an update permits no promotion, and does no other harm.

use base::NodeId;

use super::cluster::{Cluster, NODES, configuration};
use super::primitive;

const PRIMARY: NodeId = NodeId(1);
const STANDBY: NodeId = NodeId(2);
const THIRD: NodeId = NodeId(3);
const ALL: [NodeId; 3] = [PRIMARY, STANDBY, THIRD];
const RULE: &str = "<rsc_location id='l' rsc='c'><rule id='r' role='Promoted' score='-INFINITY'>\
    <expression id='e' attribute='replica' operation='eq' value='behind'/></rule></rsc_location>";

fn database() -> Cluster {
    let clone = format!(
        "<clone id='c'><meta_attributes id='m'><nvpair id='p' name='promotable' value='true'/></meta_attributes>{}</clone>",
        primitive("db", "")
    );
    let mut cluster = Cluster::new(&configuration("", NODES, &clone, RULE));
    restart(&mut cluster, &[], &ALL);
    cluster.set_attribute(PRIMARY, PRIMARY, "master-db", "10");
    cluster.set_attribute(STANDBY, STANDBY, "master-db", "5");
    assert!(was_promoted(&cluster, PRIMARY));
    cluster.calls.clear();
    cluster
}

/// Restarts the daemons of `members`. Only those of `with_state` restore their attributes.
fn restart(cluster: &mut Cluster, with_state: &[NodeId], members: &[NodeId]) {
    for id in members {
        cluster.restart(*id, with_state.contains(id));
    }
    cluster.form(members);
    cluster.wait(45_000);
}

fn was_promoted(cluster: &Cluster, node: NodeId) -> bool {
    cluster.calls.iter().any(|call| call.node == node && call.operation.task == base::Task::Promote)
}

#[test]
fn a_score_that_nobody_confirms_counts_only_when_it_is_set_again() {
    for wait_ms in [0, 60_000] {
        let mut cluster = database();
        restart(&mut cluster, &[STANDBY], &[STANDBY, THIRD]);
        cluster.wait(wait_ms);
        assert!(!was_promoted(&cluster, STANDBY));
        assert_eq!(cluster.cib(STANDBY).contains("value=\"-INFINITY\""), wait_ms > 0);

        cluster.set_attribute(STANDBY, STANDBY, "master-db", "5");
        assert!(was_promoted(&cluster, STANDBY));
    }
}

#[test]
fn so_does_an_attribute_in_a_rule_for_the_promoted_role() {
    let mut cluster = database();
    cluster.set_attribute(PRIMARY, STANDBY, "replica", "current");
    restart(&mut cluster, &[STANDBY], &[STANDBY, THIRD]);
    cluster.set_attribute(STANDBY, STANDBY, "master-db", "5");
    assert!(!was_promoted(&cluster, STANDBY));

    cluster.set_attribute(STANDBY, STANDBY, "replica", "current");
    assert!(was_promoted(&cluster, STANDBY));
}

#[test]
fn a_primary_keeps_its_role() {
    let mut cluster = database();
    restart(&mut cluster, &[PRIMARY], &[PRIMARY, THIRD]);
    cluster.wait(120_000);
    assert!(cluster.cib(PRIMARY).contains("#unconfirmed-master-db"));
    assert!(cluster.calls.iter().all(|call| call.operation.task == base::Task::Monitor));
}

#[test]
fn a_node_that_stayed_confirms_or_corrects_the_score() {
    for (score, is_eligible) in [("5", true), ("-1000", false)] {
        let mut cluster = database();
        cluster.hung.insert(STANDBY);
        cluster.set_attribute(PRIMARY, STANDBY, "master-db", score);
        cluster.restart(STANDBY, true);
        cluster.form(&ALL);
        cluster.wait(45_000);

        cluster.form(&[STANDBY, THIRD]);
        cluster.wait(45_000);
        assert_eq!(was_promoted(&cluster, STANDBY), is_eligible);
    }
}

#[test]
fn after_a_crash_of_all_nodes_only_what_another_node_has_set_is_in_doubt() {
    for is_barred in [false, true] {
        let mut cluster = database();
        cluster.hung.insert(STANDBY);
        if is_barred {
            cluster.set_attribute(PRIMARY, STANDBY, "master-db", "-1000");
        }
        restart(&mut cluster, &ALL, &ALL);

        cluster.form(&[STANDBY, THIRD]);
        cluster.wait(45_000);
        assert_eq!(was_promoted(&cluster, STANDBY), !is_barred);
    }
}

/// Pacemaker 2.1.5 rejects any other entry: "peer did not specify value for delay".
#[test]
fn each_entry_that_removes_a_mark_has_a_delay() {
    let mut cluster = database();
    cluster.loses = |_, text| {
        let mut entries = text.split("<attrd_add_value_xml").skip(1);
        entries.any(|entry| !entry.contains("attr_dampening"))
    };
    restart(&mut cluster, &ALL, &ALL);
    assert!(!cluster.cib(PRIMARY).contains("#unconfirmed"));
}
