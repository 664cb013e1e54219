//! Corosync dies while its node's resources keep running: no resource is ever active twice.

use crate::common::{Cluster, cluster};

/// Records the time every few ms while the virtual IP is up.
const NOTE_TIMES: &str = "(while :; do ip -4 -o addr | grep -q 172.31.0.100/ && date +%s%N; sleep 0.005; done) \
     > /run/times 2> /run/errors < /dev/null & echo $! > /run/noter";

/// First and last time at which a node had the address, in ns.
fn times(c: &Cluster, node: &str) -> (u64, u64) {
    let text = c.ok(node, "kill $(cat /run/noter); cat /run/times");
    let times: Vec<u64> = text.lines().filter_map(|line| line.parse().ok()).collect();
    (times.first().copied().unwrap_or(u64::MAX), times.last().copied().unwrap_or(0))
}

#[test]
fn killing_corosync_moves_nothing() {
    let Some(c) = cluster("engine-killed", 3) else { return };
    let active = c.holders().remove(0);
    let others: Vec<String> = (1..=3).map(|n| format!("nodo{n}")).filter(|node| *node != active).collect();
    for node in &others {
        c.ok(node, NOTE_TIMES);
    }
    let old = c.ok(&active, "pidof corosync");
    c.ok(&active, "kill -9 $(pidof corosync)");
    c.until("the engine is back", |c| {
        let (status, new) = c.run(&active, "pidof corosync");
        status == 0 && new != old
    });
    c.all_online();
    assert_eq!(c.holders(), std::slice::from_ref(&active), "{}", c.state());
    for node in &others {
        assert_eq!(times(&c, node).1, 0, "{node} had the address\n{}", c.state());
    }
}

/// A node without Corosync has left the cluster, so it must stop its resources before the others start them.
#[test]
fn without_corosync_a_node_stops_before_others_start() {
    let Some(c) = cluster("engine-gone", 3) else { return };
    let active = c.holders().remove(0);
    for number in 1..=3 {
        c.ok(&format!("nodo{number}"), NOTE_TIMES);
    }
    c.ok(&active, "echo 'totem {' > /etc/corosync/corosync.conf; kill -9 $(pidof corosync)");
    c.until("another node has the address", |c| c.holders().first().is_some_and(|node| *node != active));
    assert_eq!(c.holders().len(), 1, "{}", c.state());
    let (_, stopped) = times(&c, &active);
    for node in (1..=3).map(|n| format!("nodo{n}")).filter(|node| *node != active) {
        let (started, _) = times(&c, &node);
        assert!(stopped < started, "{node} started before {active} had stopped\n{}", c.state());
    }
}
