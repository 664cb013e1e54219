//! Whether the remaining nodes keep quorum when others are lost.

use std::time::Duration;

use base::NodeId;
use scheduler::ClusterState;

/// Whether quorum is kept when the nodes with these ids are lost; `None` if Corosync does not answer.
pub type LiveQuorum<'a> = &'a dyn Fn(&[u32]) -> Option<bool>;

/// The [`LiveQuorum`] of the local Corosync.
pub fn live_quorum(lost: &[u32]) -> Option<bool> {
    let mut votes = corosync_client::VoteQuorum::open().ok()?;
    votes.set_retry(Duration::ZERO);
    let here = votes.info(NodeId::NONE).ok()?;
    let mut left = here.total_votes;
    for node in lost {
        let node = votes.info(base::NodeId(*node)).ok()?;
        let is_member = node.state == corosync_client::NodeState::Member;
        left = left.saturating_sub(if is_member { node.votes } else { 0 });
    }
    Some(left >= here.quorum)
}

/// Asks Corosync if possible. Otherwise, as for a CIB file, each node counts as one vote.
pub fn keeps_quorum(cluster: &ClusterState, lost: &[String], live: Option<LiveQuorum<'_>>) -> bool {
    let members = || cluster.config.nodes.enumerate().filter(|(_, node)| node.is_cluster_node());
    let is_lost = |name: &str| lost.iter().any(|lost| lost.eq_ignore_ascii_case(name));
    let ids: Vec<u32> = members()
        .filter(|(_, node)| is_lost(&node.name))
        .filter_map(|(_, node)| node.id.parse().ok())
        .collect();
    live.and_then(|live| live(&ids)).unwrap_or_else(|| {
        let (all, left) = (
            members().count(),
            members()
                .filter(|(index, node)| cluster.node_state(*index).online && !is_lost(&node.name))
                .count(),
        );
        left * 2 > all || (all == 2 && left == 1)
    })
}
