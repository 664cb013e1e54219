//! The token rotation rate on a network without latency.

use std::time::Duration;

use base::NodeId;

use crate::net::{Net, START};

/// Token visits per second at the first of two nodes, while both send a message every `every_us` µs.
fn visits(every_us: u64) -> u64 {
    let mut net = Net::new();
    net.jitter_us = 1;
    net.start(NodeId(1), 2, true);
    net.start(NodeId(2), 2, true);
    net.run_until(START.after(Duration::from_secs(1)));
    assert!(net.is_whole(&[NodeId(1), NodeId(2)]));
    let before = net.nodes[&NodeId(1)].stats().orf_token_rx;
    let end = net.now.after(Duration::from_secs(1));
    while net.now < end {
        net.send(NodeId(1), 1000);
        net.send(NodeId(2), 1000);
        net.run_until(net.now.after(Duration::from_micros(every_us)));
    }
    net.nodes[&NodeId(1)].stats().orf_token_rx - before
}

#[test]
fn a_busy_token_leaves_time_for_senders() {
    let busy = visits(50);
    assert!((3_000..=4_100).contains(&busy), "{busy}");
    let paced = visits(1_000);
    assert!(paced > 8_000, "a message here and there must not wait: {paced}");
}
