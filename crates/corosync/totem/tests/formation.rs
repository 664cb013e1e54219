//! Ring formation among nodes that start one after the other, in virtual time.

use std::time::Duration;

use base::NodeId;
use proptest::prelude::*;

use crate::net::{Net, START};

/// Starts nodes at these times after the first one. Time from the start of the last one until all are in one ring.
fn form(order: &[(NodeId, u64)], announce: bool) -> (Duration, Net) {
    let mut net = Net::new();
    let mut ids: Vec<NodeId> = order.iter().map(|(id, _)| *id).collect();
    let listed = order.len() as u32;
    let mut last = START;
    for (id, after_us) in order {
        last = last.max(START.after(Duration::from_micros(*after_us)));
        net.run_until(last);
        net.start(*id, listed, announce);
    }
    ids.sort_unstable();
    while !net.is_whole(&ids) {
        assert!(net.now.since(last) < Duration::from_secs(20), "no ring of all: {:?}", net.rings);
        net.run_until(net.now.after(Duration::from_micros(500)));
    }
    (net.now.since(last), net)
}

#[test]
fn nodes_started_within_milliseconds_form_one_ring_at_once() {
    let order: Vec<(NodeId, u64)> = (1..=8).map(|id| (NodeId(id), u64::from(id) * 4000)).collect();
    let (time, net) = form(&order, true);
    assert!(time < Duration::from_millis(30), "{time:?}");
    assert!(net.rings.values().all(|(_, count)| *count == 1), "{:?}", net.rings);
}

#[test]
fn a_waiting_node_does_not_report_each_arrival() {
    let order: Vec<(NodeId, u64)> = (1..=16).map(|id| (NodeId(id), u64::from(id) * 500)).collect();
    let (_, net) = form(&order, true);
    let joins: Vec<u64> = net.nodes.values().map(|node| node.stats().memb_join_tx).collect();
    assert!(joins.iter().all(|count| *count <= 3), "{joins:?}");
}

#[test]
fn two_nodes_need_no_join_twice() {
    for gap_us in (0..3_000).step_by(50) {
        for order in [[(NodeId(1), 0), (NodeId(2), gap_us)], [(NodeId(2), 0), (NodeId(1), gap_us)]] {
            let (time, _) = form(&order, true);
            assert!(time < Duration::from_millis(8), "{order:?}: {time:?}");
        }
    }
}

#[test]
fn a_lone_node_waits_only_briefly() {
    let mut net = Net::new();
    net.start(NodeId(2), 3, true);
    net.run_until(START.after(Duration::from_millis(40)));
    assert!(net.is_whole(&[NodeId(2)]));
    let mut net = Net::new();
    net.start(NodeId(2), 3, false);
    net.run_until(START.after(Duration::from_millis(1)));
    assert!(net.is_whole(&[NodeId(2)]), "a node that does not speak of itself does as the reference");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(500))]
    #[test]
    fn nodes_join_quickly_whenever_they_start(gaps_us in proptest::collection::vec(0u64..60_000, 1..9), seed in any::<u64>()) {
        let mut order: Vec<(NodeId, u64)> = Vec::new();
        let mut at_us = 0;
        let mut ids: Vec<NodeId> = (1..=gaps_us.len() as u32).map(NodeId).collect();
        let mut random = seed;
        for gap_us in gaps_us {
            at_us += gap_us;
            random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
            let pick = usize::try_from(random >> 33).unwrap() % ids.len();
            order.push((ids.remove(pick), at_us));
        }
        let (time, _) = form(&order, true);
        prop_assert!(time < Duration::from_millis(260), "{time:?}");
    }
}

/// A node accepts a commit token without having seen a join of each member.
#[test]
fn a_peer_that_returns_with_upstream_is_recognised_without_its_join() {
    let ids = [1, 2, 3].map(NodeId);
    for pause_s in [0, 10] {
        let (_, mut net) = form(&ids.map(|id| (id, 0)), true);
        net.run_until(net.now.after(Duration::from_secs(1)));
        net.nodes.remove(&NodeId(2));
        net.run_until(net.now.after(Duration::from_secs(pause_s)));

        net.without_joins.insert((NodeId(2), NodeId(3)));
        net.start(NodeId(2), 3, false);
        net.run_until(net.now.after(Duration::from_secs(20)));

        assert!(net.is_whole(&ids), "{:?}", net.rings);
        assert!(!net.nodes[&NodeId(3)].has_only_relevo_peers(), "after {pause_s} s");
    }
}
