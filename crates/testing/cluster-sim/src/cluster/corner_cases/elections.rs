//! DC election among many nodes that start together.

use super::*;

/// A cluster whose Pacemaker daemons share one processor, so that work on one delays all others.
fn crowd(seed: u64, nodes: u32, reading: Duration) -> Cluster {
    let mut cluster = forming(seed, nodes);
    cluster.reading = reading;
    cluster
}

/// Every node answers each vote, so the work is quadratic in the number of nodes; more than a few votes per node would make
/// it cubic, and 24 nodes would never finish.
#[test]
fn many_nodes_that_start_together_elect_a_dc() {
    for (seed, nodes, reading_us) in [(0, 8, 200), (1, 8, 200), (2, 24, 200), (3, 32, 1_000)] {
        let mut cluster = crowd(seed, nodes, Duration::from_micros(reading_us));
        let outcome = cluster.until_well(FORMING);
        let votes = cluster.votes(None);
        assert!(outcome.is_ok(), "{nodes} nodes, {votes} votes: {outcome:?}\n{}", cluster.told());
        assert!(votes <= 3 * nodes as usize, "{votes} votes of {nodes} nodes");
    }
}

/// A machine so slow that no candidate can have won when the normal wait for one expires.
#[test]
fn a_machine_that_is_too_slow_is_given_more_time() {
    let mut cluster = crowd(1, 16, Duration::from_millis(60));
    let outcome = cluster.until_well(Duration::from_secs(1_200));
    assert!(outcome.is_ok(), "{} votes: {outcome:?}\n{}", cluster.votes(None), cluster.told());
}

/// There is no DC when the stalled node resumes, so it votes; a node that returns later must receive that vote too.
/// Otherwise the two would wait for each other until the election times out.
#[test]
fn a_stalled_node_repeats_its_vote_for_a_newcomer() {
    let mut cluster = formed(1, 3);
    assert!(cluster.kill_pacemaker(NodeId(3)));
    cluster.stand_still(NodeId(1));
    cluster.pass(Duration::from_secs(8));
    cluster.hold(NodeId(2));
    cluster.wake_up_after(NodeId(1), Duration::ZERO);
    let before = cluster.votes(Some(NodeId(1)));
    cluster.until("they are together", |cluster| cluster.ring.is_together());
    cluster.pass(Duration::from_secs(5));
    let votes = cluster.votes(Some(NodeId(1)));
    assert!(votes > before, "nobody offers to lead it: {}", cluster.told());
    cluster.start_pacemaker(NodeId(3));
    cluster.pass(Duration::from_millis(500));
    assert!(cluster.votes(Some(NodeId(1))) > votes, "{}", cluster.told());
    cluster.release(NodeId(2));
    cluster.rest();
}
