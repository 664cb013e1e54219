//! The comparison of the nodes' clocks. All clocks are equal here.

use base::NodeId;

use super::cluster::Cluster;
use super::{on_n2, primitive};

#[test]
fn a_delayed_reply_is_not_taken_for_a_slow_clock() {
    let mut cluster = Cluster::running(&on_n2("", &primitive("A", "")));
    cluster.stalls_at = Some((NodeId(1), "ping_response"));
    cluster.set_option("batch-limit", "20");
    cluster.wait(15_000);
    assert!(cluster.hung.contains(&NodeId(1)), "the DC has asked, and a reply is waiting");

    cluster.resume();
    cluster.wait(1_000);

    assert!(!cluster.has_noted(NodeId(1), "The clock on"));
}
