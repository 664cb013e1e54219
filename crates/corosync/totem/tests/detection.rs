//! A node that is silent for less than the token and consensus timeouts stays a member, whatever else happens to the ring.

use std::time::Duration;

use base::NodeId;
use totem::{Shortcuts, TimeoutSource, TimingSettings};

use crate::net::Net;

/// Corosync's default token plus consensus timeouts for two and three nodes (corosync.conf(5)), in ms. They count from the
/// last token, which is up to 100 ms older than the fault.
const PAIR_MS: u64 = 3_000 + 3_600 - 100;
const TRIO_MS: u64 = 3_650 + 4_380 - 100;

/// A stable ring of the first `running` of `listed` nodes, without permission for the short timeouts.
fn ring(running: u32, listed: u32, timing: TimingSettings) -> Net {
    let mut net = Net::new();
    (net.allows_short, net.timing) = (false, timing);
    let all: Vec<NodeId> = (1..=running).map(NodeId).collect();
    all.iter().for_each(|id| net.start(*id, listed, true));
    wait(&mut net, 15_000);
    assert!(net.is_whole(&all));
    net
}

fn wait(net: &mut Net, ms: u64) {
    net.run_until(net.now.after(Duration::from_millis(ms)));
}

/// Runs for `ms` and returns after how long `observer` first had a ring without `node`.
fn removed_after(net: &mut Net, observer: NodeId, node: NodeId, ms: u64) -> Option<u64> {
    (10..=ms).step_by(10).find(|_| {
        wait(net, 10);
        !net.rings[&observer].0.contains(&node)
    })
}

/// Cuts `node` off for `ms`; `observer` must keep it as a member during that time and afterwards.
fn survives(net: &mut Net, observer: NodeId, node: NodeId, ms: u64) {
    net.cut.insert(node);
    assert_eq!(removed_after(net, observer, node, ms), None, "node {node} was removed");
    net.cut.remove(&node);
    assert_eq!(removed_after(net, observer, node, 10_000), None, "node {node} was removed after its return");
}

#[test]
fn the_default_is_upstreams_token_timeout_plus_the_consensus_timeout() {
    for (silent, observer) in [(1, 2), (2, 1)] {
        let mut net = ring(2, 2, TimingSettings::default());
        survives(&mut net, NodeId(observer), NodeId(silent), PAIR_MS);
        net.cut.insert(NodeId(silent));
        let after_ms = removed_after(&mut net, NodeId(observer), NodeId(silent), 10_000).unwrap();
        assert!((PAIR_MS..=PAIR_MS + 300).contains(&after_ms), "{after_ms} ms");
    }
}

/// Otherwise the deaf node would have a head start in the fence race, or be the only one to fence.
#[test]
fn both_nodes_of_a_pair_notice_a_one_way_outage_at_the_same_time() {
    // knet stops sending when its pings have been unanswered for half of the token timeout.
    const LINK_TIMEOUT_MS: u64 = 1_500;

    for (deaf, other) in [(1, 2), (2, 1)].map(|(deaf, other)| (NodeId(deaf), NodeId(other))) {
        for (observer, lost) in [(deaf, other), (other, deaf)] {
            let mut net = ring(2, 2, TimingSettings::default());
            net.deaf.insert(deaf);
            wait(&mut net, LINK_TIMEOUT_MS);
            net.cut.insert(deaf);

            let after_ms = LINK_TIMEOUT_MS + removed_after(&mut net, observer, lost, 10_000).unwrap();
            assert!((PAIR_MS..=PAIR_MS + 300).contains(&after_ms), "node {observer}: {after_ms} ms");
        }
    }
}

#[test]
fn a_node_that_joins_does_not_eject_a_stalled_member() {
    let long = TimingSettings { token_ms: Some(30_000), ..TimingSettings::default() };
    for (timing, token_ms) in [(TimingSettings::default(), TRIO_MS - 100), (long, 66_000)] {
        let mut net = ring(2, 3, timing);
        net.cut.insert(NodeId(2));
        net.start(NodeId(3), 3, true);
        survives(&mut net, NodeId(1), NodeId(2), token_ms);
        assert!(net.is_whole(&[NodeId(1), NodeId(2), NodeId(3)]));
    }
}

#[test]
fn a_stall_while_another_node_is_being_removed_is_tolerated() {
    for delay_ms in (1_000..8_600).step_by(310) {
        for (observer, stalled) in [(1, 2), (2, 1)] {
            let mut net = ring(3, 3, TimingSettings::default());
            net.cut.insert(NodeId(3));
            wait(&mut net, delay_ms);
            // Without a token, the silence counts from the last heartbeat, and a minority decides slightly earlier.
            survives(&mut net, NodeId(observer), NodeId(stalled), TRIO_MS - 200);
            assert!(net.is_whole(&[NodeId(1), NodeId(2)]), "{delay_ms} ms: {:?}", net.rings);
        }
    }
}

#[test]
fn a_configured_consensus_timeout_is_waited_for_in_full() {
    let timing =
        TimingSettings { token_ms: Some(1_000), consensus_ms: Some(5_000), ..TimingSettings::default() };
    let mut net = ring(2, 2, timing);
    net.cut.insert(NodeId(2));
    let after_ms = removed_after(&mut net, NodeId(1), NodeId(2), 10_000).unwrap();
    assert!((5_900..=6_100).contains(&after_ms), "{after_ms} ms");
}

#[test]
fn the_short_timeouts_apply_only_while_they_are_permitted() {
    let allow = |net: &mut Net, shortcuts| net.nodes.values_mut().for_each(|node| node.permit(shortcuts));
    let mut net = ring(2, 2, TimingSettings::default());
    allow(&mut net, Shortcuts::Allowed);
    wait(&mut net, 100);
    assert_eq!(net.nodes[&NodeId(1)].timeouts().source, TimeoutSource::Automatic);
    // The permission is withdrawn while the token is already late.
    net.cut.insert(NodeId(2));
    wait(&mut net, 300);
    allow(&mut net, Shortcuts::Forbidden);
    survives(&mut net, NodeId(1), NodeId(2), PAIR_MS - 300);
    allow(&mut net, Shortcuts::Allowed);
    wait(&mut net, 100);
    net.cut.insert(NodeId(2));
    assert!(removed_after(&mut net, NodeId(1), NodeId(2), 2_900).is_some());
}

#[test]
fn a_configured_token_overrides_the_short_timeouts() {
    let mut net = ring(2, 2, TimingSettings { token_ms: Some(2_000), ..TimingSettings::default() });
    net.nodes.values_mut().for_each(|node| node.permit(Shortcuts::Allowed));
    assert_eq!(net.nodes[&NodeId(1)].timeouts().source, TimeoutSource::Configured);
    survives(&mut net, NodeId(1), NodeId(2), 4_300);
}

#[test]
fn every_member_knows_the_longest_stall_of_each() {
    let mut net = ring(3, 3, TimingSettings::default());
    let stalls = |net: &Net| {
        net.nodes[&NodeId(1)].longest_stalls().map(|(_, stall)| stall.as_millis()).collect::<Vec<_>>()
    };
    assert_eq!(stalls(&net), [0, 0, 0]);
    survives(&mut net, NodeId(1), NodeId(3), 1_200);
    assert!(stalls(&net).iter().all(|ms| (1_100..1_300).contains(ms)), "{:?}", stalls(&net));
    net.nodes.values_mut().for_each(totem::Totem::clear_stats);
    wait(&mut net, 200);
    assert_eq!(stalls(&net), [0, 0, 0]);
}

#[test]
fn the_automatic_timeout_survives_two_seconds_and_removes_a_node_after_2_8_s() {
    for nodes in [2, 3, 8] {
        for (silent, observer) in [(NodeId(1), NodeId(2)), (NodeId(2), NodeId(1))] {
            let mut net = ring(nodes, nodes, TimingSettings::default());
            for node in net.nodes.values_mut() {
                node.permit(Shortcuts::Allowed);
            }
            wait(&mut net, 100);

            let before = net.rings.clone();
            survives(&mut net, observer, silent, 2_300);
            assert_eq!(net.rings, before);

            net.cut.insert(silent);
            let after_ms = removed_after(&mut net, observer, silent, 10_000).unwrap();
            assert!((2_700..=2_900).contains(&after_ms), "{nodes} nodes: {after_ms} ms");
        }
    }
}

#[test]
fn the_token_timeout_of_a_fast_virtual_ip_skips_the_consensus_timeout_only_with_permission() {
    for (token_ms, shortcuts, expected_ms) in [
        (Some(150), Shortcuts::IfFast, 150..=270),
        (Some(150), Shortcuts::Forbidden, 300..=400),
        (None, Shortcuts::IfFast, PAIR_MS..=PAIR_MS + 300),
    ] {
        let mut net = ring(2, 2, TimingSettings { token_ms, ..TimingSettings::default() });
        net.nodes.values_mut().for_each(|node| node.permit(shortcuts));
        net.cut.insert(NodeId(2));
        let after_ms = removed_after(&mut net, NodeId(1), NodeId(2), 10_000).unwrap();
        assert!(expected_ms.contains(&after_ms), "{shortcuts:?}: {after_ms} ms");
    }
}
