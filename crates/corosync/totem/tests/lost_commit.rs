//! A node that fails while the others form a ring with it.

use std::time::Duration;

use base::NodeId;
use totem::{Instant, State};

use crate::net::{Net, START};

const NODES: u32 = 5;

/// One node fails; a second one fails `after` the first survivor has entered COMMIT. Returns the time from then until the
/// rest are in one ring.
fn goes_while_others_commit(second: u32, after: Duration) -> Duration {
    let all: Vec<NodeId> = (1..=NODES).map(NodeId).collect();
    let mut net = Net::new();
    for id in &all {
        net.start(*id, NODES, true);
    }
    net.run_until(START.after(Duration::from_secs(15)));
    assert!(net.is_whole(&all));
    let first = 1 + second % NODES;
    net.cut.insert(NodeId(first));
    let rest: Vec<NodeId> =
        all.into_iter().filter(|id| *id != NodeId(first) && *id != NodeId(second)).collect();
    let is_forming = |net: &Net| rest.iter().any(|id| matches!(net.nodes[id].state(), State::Commit));
    let limit: Instant = net.now.after(Duration::from_secs(10));
    while !is_forming(&net) {
        assert!(net.now < limit, "no ring is formed");
        net.run_until(net.now.after(Duration::from_micros(20)));
    }
    net.run_until(net.now.after(after));
    net.cut.insert(NodeId(second));
    let gone_at = net.now;
    while !net.is_whole(&rest) {
        assert!(net.now < limit, "no ring of the rest: {:?}", net.rings);
        net.run_until(net.now.after(Duration::from_micros(500)));
    }
    net.now.since(gone_at)
}

#[test]
fn a_node_that_goes_during_a_commit_gets_the_token_timeout_once() {
    for second in 1..=NODES {
        for after_us in (0..=400).step_by(100) {
            let took = goes_while_others_commit(second, Duration::from_micros(after_us));
            assert!((2_500..2_900).contains(&took.as_millis()), "{second}, {after_us} µs: {took:?}");
        }
    }
}
