//! What nodes of our own kind tell each other on every new ring, and what they do among themselves.
//!
//! Each node's first message on a ring goes to a group that the reference does not know and therefore
//! ignores. When all members have spoken, everybody knows, at the same place in the order, that nobody
//! else is there: then more messages may be under way at once, and silence is believed sooner. With one
//! member of another kind the reference's rules apply.
//!
//! Before there is a ring, joins tell the same: a field of their header has no meaning for the reference.

use core::time::Duration;
use std::collections::BTreeSet;

use base::NodeId;

use crate::detection::JOINS_MISSED_MIN;
use crate::pack::write_group_header;
use crate::state::Totem;

/// Group of the announcements. The first releases used `relevo` and the mark 0x52, and always applied the short timeouts
/// among themselves. The new values make both sides treat each other as upstream nodes during a rolling upgrade.
pub(crate) const GROUP: &[u8] = b"relevo2";
const VERSION: u8 = 2;
/// `encapsulated` in the header of our joins. The reference sends 0 and looks at it in mcasts only.
pub(crate) const JOIN_MARK: u8 = 0x53;
/// Bytes that may be under way in a ring of our own nodes.
const WINDOW_BYTES: usize = 256 * 1024;
/// Share of the window that one node may fill at one visit of the token, as in the reference.
const VISIT_SHARE: u32 = 3;
/// Joins that a silent node misses before it is believed to be gone: so many, but not more often than that, and
/// never less than so many.
const JOINS_MISSED: u32 = 16;
const JOIN_INTERVAL_MIN: Duration = Duration::from_millis(5);
/// Pause between two joins for each node that gets a copy: with many nodes the joins alone would else fill a processor.
const JOIN_INTERVAL_PER_NODE: Duration = Duration::from_millis(3);

/// A commit token is awaited for half as long as the answer to a join.
const COMMIT_SHARE: u32 = 2;

/// What is known about the members.
#[derive(Debug, Default)]
pub(crate) struct PeerCapabilities {
    /// Members of this ring that have announced themselves.
    announced: BTreeSet<NodeId>,
    /// All members have.
    complete: bool,
    /// Members of the last ring that was complete, as far as they have stayed with us since.
    known: BTreeSet<NodeId>,
    /// Nodes whose last join was marked.
    marked: BTreeSet<NodeId>,
}

/// The version, then the sender's longest stall in ms (little-endian).
pub(crate) fn announcement(longest_stall: Duration) -> [u8; 5] {
    let [a, b, c, d] = u32::try_from(longest_stall.as_millis()).unwrap_or(u32::MAX).to_le_bytes();
    [VERSION, a, b, c, d]
}

impl Totem {
    /// A new ring: everybody announces itself again.
    pub(crate) fn announce_capability(&mut self) {
        let all_stayed =
            self.nodes.trans == self.nodes.new_memb && self.nodes.new_memb.is_subset(&self.peers.known);
        let known = if all_stayed { self.nodes.new_memb.clone() } else { BTreeSet::new() };
        let marked = core::mem::take(&mut self.peers.marked);
        self.peers = PeerCapabilities { known, marked, ..PeerCapabilities::default() };
        if self.config.announce {
            let queue = &mut self.queue_trans;
            let mut head = Vec::new();
            write_group_header(&mut head, GROUP);
            self.packer.add(&head, &[&announcement(self.stalls.own)], |body| queue.push_back(body));
            self.stalls.announced = self.stalls.own;
        }
    }

    /// The configuration was handed out: what is heard from now on belongs to the new ring.
    pub(crate) fn forget_announcements(&mut self) {
        self.peers.announced.clear();
        self.stalls.of_members.clear();
        self.peers.complete = false;
    }

    /// What a join tells about its sender.
    pub(crate) fn note_join(&mut self, sender: NodeId, mark: u8) {
        if mark == JOIN_MARK {
            self.peers.marked.insert(sender);
        } else {
            self.peers.marked.remove(&sender);
            self.peers.known.remove(&sender);
        }
    }

    /// True if the last join of this node was one of our kind.
    pub(crate) fn is_marked(&self, node: NodeId) -> bool {
        self.peers.marked.contains(&node)
    }

    pub(crate) fn take_announcement(&mut self, node: NodeId, payload: &[u8]) {
        if let Some(stall_ms) = payload.get(1..).and_then(<[u8]>::first_chunk) {
            let stall = Duration::from_millis(u64::from(u32::from_le_bytes(*stall_ms)));
            self.stalls.of_members.insert(node, stall);
        }
        self.peers.announced.insert(node);
        let complete = self.config.announce && self.nodes.memb.is_subset(&self.peers.announced);
        if complete && !self.peers.complete {
            self.peers.complete = true;
            self.peers.known = self.nodes.memb.clone();
        }
    }

    /// True if all members of the ring are of our kind and have said so.
    #[must_use]
    pub fn is_relevo_ring(&self) -> bool {
        self.peers.complete
    }

    /// Messages under way at once, and at one visit of the token.
    pub(crate) fn window(&self) -> (u32, u32) {
        let config = &self.config;
        if !self.peers.complete || !config.widen_window {
            return (config.window_size, config.max_messages);
        }
        let wide = u32::try_from(WINDOW_BYTES / config.net_mtu.max(1)).unwrap_or(u32::MAX);
        (config.window_size.max(wide), config.max_messages.max(wide / VISIT_SHARE))
    }

    /// Bytes after which one visit of the token sends no more: with packets of 64 KB the number of packets alone would
    /// let a busy node make all others wait for a megabyte.
    pub(crate) fn visit_bytes(&self) -> usize {
        if self.peers.complete && self.config.widen_window {
            self.config.relevo_visit_bytes
        } else {
            usize::MAX
        }
    }

    /// How long a commit token may stay away. Who is asked to take it has just answered a join: one that does not pass it
    /// on is gone, or has heard of somebody else and says so.
    pub(crate) fn commit_timeout(&self) -> Duration {
        if self.has_only_relevo_peers() {
            (self.confirmation_time() / COMMIT_SHARE).min(self.token_timeout())
        } else {
            self.config.timing.token
        }
    }

    /// How late the token may be before the log has a line about it; None: never.
    pub(crate) fn token_warning(&self) -> Option<Duration> {
        let percent = self.config.timing.token_warning_percent;
        (percent > 0).then(|| self.token_timeout() * percent / 100)
    }

    /// Shortest pause between two joins.
    pub(crate) fn join_pause(&self) -> Duration {
        JOIN_INTERVAL_PER_NODE * u32::try_from(self.nodes.proc.len()).unwrap_or(u32::MAX)
    }

    /// Pause between two joins.
    pub(crate) fn join_interval(&self) -> Duration {
        let timing = &self.config.timing;
        if self.has_only_relevo_peers() {
            let consensus = self.confirmation_time();
            let often = (consensus / JOINS_MISSED).max(JOIN_INTERVAL_MIN).max(self.join_pause());
            often.min(consensus / JOINS_MISSED_MIN).min(timing.join.max(self.join_pause()))
        } else {
            timing.join
        }
    }

    /// True if no member or candidate is an upstream Corosync node.
    #[must_use]
    pub fn has_only_relevo_peers(&self) -> bool {
        self.are_relevo_peers(&self.nodes.proc)
    }

    pub(crate) fn are_relevo_peers(&self, nodes: &BTreeSet<NodeId>) -> bool {
        let is_relevo_peer =
            |id: &NodeId| *id == self.me || self.peers.known.contains(id) || self.peers.marked.contains(id);
        self.config.announce && nodes.iter().all(is_relevo_peer)
    }
}
