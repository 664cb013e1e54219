//! Losing and gaining quorum.

use base::NodeId;
use pacemaker_core::{Group, Input, Members};

use super::cluster::Cluster;
use super::{on_n2, primitive, promotable};

pub const DEVICE: &str = "<primitive id='power' class='stonith' type='fence_test'><meta_attributes id='off'>\
                      <nvpair id='role' name='target-role' value='Stopped'/></meta_attributes></primitive>";

fn set_attribute(cluster: &mut Cluster, name: &str, value: &str) {
    let pair = format!("<nvpair id='status-2-{name}' name='{name}' value='{value}'/>");
    let set = format!("<instance_attributes id='status-2'>{pair}</instance_attributes>");
    cluster.modify(
        "status",
        &format!("<node_state id='2'><transient_attributes id='2'>{set}</transient_attributes></node_state>"),
    );
}

#[test]
fn a_clone_is_notified_when_its_node_loses_quorum() {
    let mut cluster = Cluster::running(&promotable("", ""));
    cluster.form(&[NodeId(2)]);
    cluster.wait(1_000);
    assert_eq!(cluster.labels(NodeId(2)), ["pre-demote", "demote", "post-demote", "pre-stop", "stop"]);
}

#[test]
fn transient_attributes_still_count_without_quorum() {
    let needs_ping = "<rsc_location id='ping' rsc='P-clone'><rule id='rule' score='-INFINITY'>\
                      <expression id='e' attribute='pingd' operation='not_defined'/></rule></rsc_location>";
    let mut cluster = Cluster::running(&promotable("no-quorum-policy=demote", needs_ping));
    set_attribute(&mut cluster, "pingd", "1");
    cluster.calls.clear();
    cluster.form(&[NodeId(2)]);
    cluster.wait(1_000);
    assert_eq!(cluster.labels(NodeId(2)), ["pre-demote", "demote", "post-demote"]);
}

#[test]
fn the_suicide_policy_fences_only_a_partition_that_had_quorum() {
    let configuration =
        on_n2("stonith-enabled=true no-quorum-policy=suicide", &(primitive("A", "") + DEVICE));
    let mut cluster = Cluster::running(&configuration);
    cluster.form(&[NodeId(2)]);
    cluster.wait(1_000);
    assert!(cluster.has_noted(NodeId(2), "Requesting fencing (reboot) targeting node n2"));
    assert!(cluster.labels(NodeId(2)).is_empty() && !cluster.has_noted(NodeId(2), "EndHost"));

    let mut cluster = Cluster::new(&configuration);
    cluster.form(&[NodeId(2)]);
    cluster.wait(60_000);
    assert_eq!(cluster.state(NodeId(2)), "S_IDLE");
    assert!(!cluster.has_noted(NodeId(2), "Requesting fencing"));
}

#[test]
fn with_sbd_the_suicide_policy_resets_the_host() {
    let mut cluster = Cluster::running(&on_n2("no-quorum-policy=suicide", ""));
    cluster.tell(NodeId(2), Input::Watchdog { runs: true, timeout_ms: None });
    cluster.form(&[NodeId(2)]);
    assert!(cluster.has_noted(NodeId(2), "EndHost"));
}

#[test]
fn the_node_that_brings_quorum_does_not_get_a_slower_one_fenced() {
    for (late_ms, is_fenced) in [(4_000, false), (6_000, true)] {
        let mut cluster = Cluster::new(&on_n2("stonith-enabled=true", &(primitive("A", "") + DEVICE)));
        cluster.form(&[NodeId(1)]);
        cluster.wait(30_000);
        cluster.hung.remove(&NodeId(2));
        cluster.form(&[NodeId(1), NodeId(2)]);
        cluster.wait(late_ms);
        assert_eq!(cluster.has_noted(NodeId(1), "targeting node n3"), is_fenced);
        if !is_fenced {
            cluster.hung.clear();
            cluster.form(&[NodeId(1), NodeId(2), NodeId(3)]);
            cluster.wait(100);
            assert_eq!(cluster.labels(NodeId(2)), ["probe", "start"]);
        }
    }
}

#[test]
fn startup_fencing_spares_a_node_that_runs_only_corosync() {
    let mut cluster = Cluster::new(&on_n2("stonith-enabled=true", &(primitive("A", "") + DEVICE)));
    cluster.form(&[NodeId(1), NodeId(2)]);
    for node in [1, 2] {
        cluster.tell(
            NodeId(node),
            Input::Membership { members: vec![NodeId(1), NodeId(2), NodeId(3)], quorate: true },
        );
    }
    cluster.wait(30_000);
    assert!(!cluster.has_noted(NodeId(1), "Requesting fencing"));
    assert_eq!(cluster.labels(NodeId(2)), ["probe"], "the start waits for a probe on the pending node");
}

/// A member of the ring whose Pacemaker has not started yet is pending, and only an absent node is fenced at startup.
#[test]
fn a_pending_node_is_not_fenced_if_the_scheduler_outlasts_the_wait_after_gaining_quorum() {
    let mut cluster = Cluster::new(&on_n2("stonith-enabled=true", &(primitive("A", "") + DEVICE)));
    cluster.form(&[NodeId(1)]);
    cluster.wait(30_000);

    cluster.has_slow_scheduler = true;
    cluster.tell(NodeId(1), Input::Membership { members: vec![NodeId(1), NodeId(2)], quorate: true });
    cluster.wait(6_000);
    cluster.resume();
    cluster.wait(1_000);

    assert!(!cluster.has_noted(NodeId(1), "Requesting fencing (reboot) targeting node n2"));
    assert!(cluster.has_noted(NodeId(1), "Requesting fencing (reboot) targeting node n3"));
}

/// A fenced cluster in which only n1 has started.
fn lone_node(properties: &str) -> Cluster {
    let properties = format!("stonith-enabled=true {properties}");
    let mut cluster = Cluster::new(&on_n2(&properties, &(primitive("A", "") + DEVICE)));
    cluster.form(&[NodeId(1)]);
    cluster
}

/// Changes the ring of n1, whose other members run only Corosync.
fn set_ring(cluster: &mut Cluster, members: &[u32], quorate: bool) {
    let members = members.iter().copied().map(NodeId).collect();
    cluster.tell(NodeId(1), Input::Membership { members, quorate });
}

/// Pacemaker 2.1.5 fences only the absent node.
#[test]
fn a_partition_that_ignores_quorum_spares_a_pending_node() {
    let mut cluster = lone_node("no-quorum-policy=ignore");
    set_ring(&mut cluster, &[1, 2], false);
    cluster.wait(30_000);

    assert!(!cluster.has_noted(NodeId(1), "Requesting fencing (reboot) targeting node n2"));
    assert!(cluster.has_noted(NodeId(1), "Requesting fencing (reboot) targeting node n3"));
}

/// Pacemaker 2.1.5 shows the node as offline in both cases.
#[test]
fn a_pending_node_may_leave_before_quorum_is_gained_or_just_after() {
    for brings_quorum in [false, true] {
        let mut cluster = lone_node("");
        cluster.wait(30_000);

        set_ring(&mut cluster, &[1, 2], brings_quorum);
        cluster.wait(2_000);
        set_ring(&mut cluster, &[1, 3], true);
        cluster.wait(30_000);

        assert_eq!(cluster.state(NodeId(1)), "S_IDLE", "{brings_quorum}");
        assert!(!cluster.has_noted(NodeId(1), "Requesting fencing"), "{brings_quorum}");
    }
}

/// If the network fails just before Pacemaker starts, the ring still lists a node whose controller can no longer be seen.
/// Pacemaker 2.1.5 takes that node for cleanly offline, and starts its resources a second time.
#[test]
fn a_member_that_is_lost_before_the_first_election_is_fenced() {
    let mut cluster = lone_node("");
    set_ring(&mut cluster, &[1, 2, 3], true);
    set_ring(&mut cluster, &[1, 3], true);
    cluster.wait(30_000);

    assert!(cluster.has_noted(NodeId(1), "Requesting fencing (reboot) targeting node n2"));
}

/// A cluster without fencing in which n1 is the DC, and waits for quorum.
fn unfenced_lone_dc() -> Cluster {
    let mut cluster = Cluster::new(&on_n2("stonith-enabled=false", &primitive("A", "")));
    cluster.form(&[NodeId(1)]);
    cluster.wait(30_000);
    cluster
}

/// Pacemaker 2.1.5 schedules 5 s after it has gained quorum, unless a controller joins earlier.
#[test]
fn starts_wait_after_gaining_quorum_if_no_controller_joins() {
    for members in [&[1][..], &[1, 2], &[1, 2, 3]] {
        let mut cluster = unfenced_lone_dc();
        set_ring(&mut cluster, members, true);
        cluster.wait(4_500);
        assert_eq!(cluster.labels(NodeId(1)), ["probe"], "{members:?}");

        cluster.wait(1_000);
        assert_eq!(cluster.labels(NodeId(1)), ["probe", "start"], "{members:?}");
    }
}

/// The third node may still be stopping its resources behind a switch port that returns a moment later.
#[test]
fn starts_wait_for_an_absent_node_after_the_one_that_brought_quorum_has_joined() {
    let mut cluster = unfenced_lone_dc();
    set_ring(&mut cluster, &[1, 2], true);
    cluster.wait(2_000);

    cluster.hung.remove(&NodeId(2));
    cluster.form(&[NodeId(1), NodeId(2)]);
    cluster.wait(2_500);
    assert!(!cluster.labels(NodeId(2)).contains(&"start".to_string()));

    cluster.wait(1_000);
    assert_eq!(cluster.labels(NodeId(1)), ["probe"]);
    assert_eq!(cluster.labels(NodeId(2)), ["probe", "start"]);
}

#[test]
fn neither_a_shutdown_nor_a_pause_shortens_dc_deadtime() {
    let alone = Members { nodes: vec![NodeId(1)], ..Members::default() };
    let after_pause = Members { dead: vec![NodeId(2)], after_pause: true, ..alone.clone() };
    for (members, shuts_down) in [(alone, true), (after_pause, false)] {
        let mut cluster = lone_node("dc-deadtime=60s");
        set_ring(&mut cluster, &[1], true);
        let earlier = Members { nodes: [&members.nodes[..], &members.dead].concat(), ..Members::default() };
        cluster.tell(NodeId(1), Input::Members { group: Group::Controller, members: earlier });
        cluster.tell(NodeId(1), Input::Members { group: Group::Controller, members });
        set_ring(&mut cluster, &[1], true);
        if shuts_down {
            cluster.tell(NodeId(1), Input::ShutdownRequest);
        }

        cluster.wait(59_000);
        assert!(!cluster.has_noted(NodeId(1), "Taking over DC"), "{shuts_down}");
        cluster.wait(2_000);
        assert!(cluster.has_noted(NodeId(1), "Taking over DC"), "{shuts_down}");
    }
}

#[test]
fn the_wait_after_gaining_quorum_does_not_resume_once_all_nodes_were_present() {
    let mut cluster = lone_node("");
    cluster.wait(30_000);
    cluster.hung.clear();
    cluster.form(&[1, 2, 3].map(NodeId));
    cluster.wait(500);

    cluster.form(&[1, 2].map(NodeId));
    cluster.wait(100);
    assert!(cluster.has_noted(NodeId(1), "Requesting fencing (reboot) targeting node n3"));
}

#[test]
fn a_pending_node_that_falls_silent_is_fenced_unless_it_returns_first() {
    for (next_ring, is_fenced) in [(&[1, 3][..], true), (&[1, 2, 3], false)] {
        let mut cluster = lone_node("");
        set_ring(&mut cluster, &[1, 2, 3], true);
        cluster.wait(30_000);

        cluster.tell(NodeId(1), Input::FellSilent(NodeId(2)));
        set_ring(&mut cluster, &[1], false);
        cluster.wait(10_000);
        set_ring(&mut cluster, next_ring, true);
        cluster.wait(10_000);

        assert_eq!(cluster.has_noted(NodeId(1), "Requesting fencing (reboot) targeting node n2"), is_fenced);
        assert_eq!(cluster.labels(NodeId(1)), ["probe"]);
    }
}
