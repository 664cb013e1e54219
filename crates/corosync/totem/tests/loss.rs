//! Rings on a network that loses every fifth packet.

use std::time::Duration;

use base::NodeId;
use totem::{Instant, TimingSettings};

use crate::net::{Net, START};

const LOST_PERCENT: u64 = 20;
/// A different start time gives different losses.
fn begin(seed: u64) -> Instant {
    START.after(Duration::from_nanos(seed * 7919))
}

#[test]
fn a_ring_forms_despite_packet_loss() {
    const SEEDS: u32 = 40;
    let all: Vec<NodeId> = (1..=8).map(NodeId).collect();
    let mut total = Duration::ZERO;
    for seed in 0..SEEDS {
        let mut net = Net::new();
        net.now = begin(seed.into());
        let start = net.now;
        for id in &all {
            net.lossy.insert(*id, LOST_PERCENT);
        }
        for id in &all {
            net.start(*id, 8, true);
        }
        while !net.is_whole(&all) {
            assert!(net.now.since(start) < Duration::from_secs(20), "{:?}", net.rings);
            net.run_until(net.now.after(Duration::from_millis(1)));
        }
        total += net.now.since(start);
    }
    let mean = total / SEEDS;
    assert!(mean < Duration::from_millis(700), "{mean:?}");
}

/// Counts the runs in which a busy ring of three breaks while the third node loses packets. `own_kind` selects Relevo or
/// upstream behaviour for each node.
fn broken(own_kind: [bool; 3], runs: u64) -> usize {
    let all = [1, 2, 3].map(NodeId);
    let breaks = |seed: &u64| {
        let mut net = Net::new();
        net.timing = TimingSettings { token_ms: Some(1000), ..TimingSettings::default() };
        net.now = begin(*seed);
        for (id, announce) in all.into_iter().zip(own_kind) {
            net.start(id, 3, announce);
        }
        net.run_until(net.now.after(Duration::from_secs(12)));
        assert!(net.is_whole(&all));
        let before = net.rings.clone();
        net.lossy.insert(NodeId(3), LOST_PERCENT);
        let end = net.now.after(Duration::from_secs(20));
        while net.now < end {
            all.iter().for_each(|id| net.send(*id, 700));
            net.run_until(net.now.after(Duration::from_millis(20)));
        }
        net.rings != before
    };
    (0..runs).filter(breaks).count()
}

/// The sender retransmits the token: upstream four times before the ring breaks, Relevo more often.
#[test]
fn a_busy_ring_breaks_only_where_upstream_must_retransmit_the_token() {
    assert_eq!(broken([true, true, true], 50), 0);
    assert_eq!(broken([false, true, true], 50), 0, "ours send to the third one and for it");
    assert!(broken([true, false, true], 50) <= broken([false, false, false], 50));
}
