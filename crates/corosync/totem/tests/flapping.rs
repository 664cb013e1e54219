//! A flapping link must not endanger other nodes: a node that the majority declares failed must learn of it in time.

use std::time::Duration;

use base::NodeId;
use totem::Instant;

use crate::net::{Net, START};

const NODES: u32 = 5;

/// How the link flaps: the minimum duration in ms, and the maximum extra time.
struct Blinks {
    cut_ms: (u64, u64),
    up_ms: (u64, u64),
    /// Packet loss of another node, in percent.
    lost_percent: u64,
}

/// How long a connected node considered its ring quorate after the majority had continued without it.
fn worst(seed: u64, blinks: &Blinks) -> (Duration, String) {
    let all: Vec<NodeId> = (1..=NODES).map(NodeId).collect();
    let mut net = Net::new();
    for id in &all {
        net.start(*id, NODES, true);
    }
    let mut random = seed;
    let mut below = |limit: u64| {
        random = random.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (random >> 33) % limit
    };
    let mut end = START.after(Duration::from_secs(15));
    net.run_until(end);
    assert!(net.is_whole(&all));
    let victim = 1 + u32::try_from(below(u64::from(NODES))).unwrap();
    let mut longest = Duration::ZERO;
    let mut story = String::new();
    let mut since: Option<Instant> = None;
    for step in 0..12 {
        let is_cut = step % 2 == 0 && step < 10;
        if is_cut {
            net.cut.insert(NodeId(victim));
            net.lossy.insert(NodeId(1 + victim % NODES), blinks.lost_percent);
        } else {
            net.cut.remove(&NodeId(victim));
        }
        let (least, more) = if is_cut { blinks.cut_ms } else { blinks.up_ms };
        end = end.after(Duration::from_millis(least + below(more)));
        while net.now < end {
            net.run_until(net.now.after(Duration::from_millis(5)).min(end));
            let most = usize::try_from(NODES / 2 + 1).unwrap();
            let is_double = net.rings.iter().any(|(id, (own, _))| {
                let without = net.rings.values().filter(|(ring, _)| ring.len() >= most && !ring.contains(id));
                *id != NodeId(victim) && own.len() >= most && without.count() >= most
            });
            since = if is_double { since.or(Some(net.now)) } else { None };
            if let Some(at) = since.filter(|at| net.now.since(*at) > longest) {
                longest = net.now.since(at);
                story = format!("{:?} {:?}", net.now.since(START), net.rings);
            }
        }
    }
    (longest, story)
}

#[test]
fn a_flapping_node_ejects_no_other_member() {
    for blinks in [
        Blinks { cut_ms: (2600, 300), up_ms: (300, 400), lost_percent: 0 },
        Blinks { cut_ms: (2100, 1200), up_ms: (50, 900), lost_percent: 5 },
    ] {
        for seed in 0..300 {
            let (longest, story) = worst(seed, &blinks);
            assert!(longest < Duration::from_millis(60), "seed {seed}: {longest:?}, {story}");
        }
    }
}
