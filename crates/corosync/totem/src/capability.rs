//! The announcement that Relevo peers exchange on every new ring, and the behaviour that it enables.
//!
//! Each node's first message on a ring goes to a group that upstream Corosync does not know and therefore ignores. Once all
//! members have announced themselves, each knows, at the same point in the total order, that the ring has only Relevo peers:
//! more messages may then be in flight, and a silent node may be declared failed sooner. With even one upstream member,
//! upstream's rules apply.
//!
//! Before a ring exists, join messages carry the same information in a header field that upstream ignores.

use core::time::Duration;
use std::collections::{BTreeMap, BTreeSet};

use base::NodeId;

use crate::detection::JOINS_MISSED_MIN;
use crate::state::Totem;
use crate::visit::Window;
use crate::wire::{CommitToken, Join};

/// Group of the announcements. Earlier releases used `relevo` and `relevo2` with the marks 0x52 and 0x53, and declare their
/// peers failed sooner. Both sides of a partition must decide at the same time, so those releases and this one treat each
/// other as upstream nodes during a rolling upgrade.
pub(crate) const GROUP: &[u8] = b"relevo3";
const VERSION: u8 = 2;
/// `encapsulated` in the header of Relevo's joins. Upstream sends 0 and reads the field only in mcasts.
pub(crate) const JOIN_MARK: u8 = 0x54;
/// Bytes that may be in flight in a ring of Relevo peers.
const WINDOW_BYTES: usize = 256 * 1024;
/// Share of the window that one node may fill at one visit of the token, as upstream.
const VISIT_SHARE: u32 = 3;
/// Joins that a silent node should miss before it is declared failed. [`JOIN_INTERVAL_MIN`] limits their rate, unless that
/// would leave fewer than [`JOINS_MISSED_MIN`].
const JOINS_MISSED: u32 = 16;
const JOIN_INTERVAL_MIN: Duration = Duration::from_millis(5);
/// Interval between two joins per recipient; with many nodes, the joins alone would otherwise saturate a processor.
const JOIN_INTERVAL_PER_NODE: Duration = Duration::from_millis(3);

/// The commit token timeout is half the time allowed for the answer to a join.
const COMMIT_SHARE: u32 = 2;

/// What is known about the members.
#[derive(Debug, Default)]
pub(crate) struct PeerCapabilities {
    /// Members of this ring that have announced themselves.
    announced: BTreeSet<NodeId>,
    /// All members have announced themselves.
    complete: bool,
    /// Members of the last fully announced ring that have stayed in this node's ring since.
    known: BTreeSet<NodeId>,
    /// Nodes whose last join was marked.
    marked: BTreeSet<NodeId>,
    /// The ring number in each node's last marked join since this ring was installed.
    marked_at: BTreeMap<NodeId, u64>,
}

/// The version, then the sender's longest stall in ms (little-endian).
pub(crate) fn announcement(longest_stall: Duration) -> [u8; 5] {
    let [a, b, c, d] = u32::try_from(longest_stall.as_millis()).unwrap_or(u32::MAX).to_le_bytes();
    [VERSION, a, b, c, d]
}

impl Totem {
    /// Announces this node; every member does so again on each new ring.
    pub(crate) fn announce_capability(&mut self, companions: &BTreeSet<NodeId>) {
        let all_stayed = *companions == self.installed.members && companions.is_subset(&self.peers.known);
        let known = if all_stayed { companions.clone() } else { BTreeSet::new() };
        let marked = core::mem::take(&mut self.peers.marked);
        self.peers = PeerCapabilities { known, marked, ..PeerCapabilities::default() };
        if self.config.announce {
            self.outbox.push_unchecked(GROUP, &announcement(self.stalls.own));
            self.stalls.announced = self.stalls.own;
        }
    }

    /// Called when the configuration has been delivered: later announcements belong to the new ring.
    pub(crate) fn forget_announcements(&mut self) {
        self.peers.announced.clear();
        self.stalls.of_members.clear();
        self.peers.complete = false;
    }

    /// Records whether a join marks its sender as a Relevo peer.
    pub(crate) fn note_join(&mut self, join: &Join, mark: u8) {
        let sender = join.system_from;
        if mark == JOIN_MARK {
            self.peers.marked.insert(sender);
            self.peers.marked_at.insert(sender, join.ring_seq);
        } else {
            self.peers.marked.remove(&sender);
            self.peers.known.remove(&sender);
        }
    }

    /// A member that comes from another ring may have been restarted with upstream's Corosync, and only the representative is
    /// sure to have seen its join. Taking it for a peer would stall the synchronisation of services for good.
    pub(crate) fn forget_outdated_marks(&mut self, token: &CommitToken) {
        for (id, entry) in token.members.iter().filter(|(_, entry)| entry.ring != self.installed.id) {
            if self.peers.marked_at.get(id).is_none_or(|seq| *seq < entry.ring.seq) {
                self.peers.marked.remove(id);
                self.peers.known.remove(id);
            }
        }
    }

    /// True if this node's last join had the Relevo mark.
    pub(crate) fn is_marked(&self, node: NodeId) -> bool {
        self.peers.marked.contains(&node)
    }

    pub(crate) fn take_announcement(&mut self, node: NodeId, payload: &[u8]) {
        if let Some(stall_ms) = payload.get(1..).and_then(<[u8]>::first_chunk) {
            let stall = Duration::from_millis(u64::from(u32::from_le_bytes(*stall_ms)));
            self.stalls.of_members.insert(node, stall);
        }
        self.peers.announced.insert(node);
        let complete = self.config.announce && self.installed.members.is_subset(&self.peers.announced);
        if complete && !self.peers.complete {
            self.peers.complete = true;
            self.peers.known = self.installed.members.clone();
        }
    }

    /// True if all members of the ring have announced themselves as Relevo peers.
    #[must_use]
    pub fn is_relevo_ring(&self) -> bool {
        self.peers.complete
    }

    /// The limits of flow control that are in force.
    pub(crate) fn window(&self) -> Window {
        let config = &self.config;
        if !self.peers.complete || !config.widen_window {
            return Window {
                rotation_packets: config.window_size,
                visit_packets: config.max_messages,
                visit_bytes: usize::MAX,
            };
        }

        let wide = u32::try_from(WINDOW_BYTES / config.net_mtu.max(1)).unwrap_or(u32::MAX);
        Window {
            rotation_packets: config.window_size.max(wide),
            visit_packets: config.max_messages.max(wide / VISIT_SHARE),
            // With 64 KB packets, a packet limit alone would let a busy node make all others wait for a megabyte.
            visit_bytes: config.relevo_visit_bytes.saturating_mul(2),
        }
    }

    /// The commit token timeout. Each recipient has just answered a join, so one that does not forward the token has either
    /// failed or learned of another node, which it will report.
    pub(crate) fn commit_timeout(&self) -> Duration {
        if self.has_only_relevo_peers() {
            (self.confirmation_time() / COMMIT_SHARE).min(self.token_timeout())
        } else {
            self.config.timing.token
        }
    }

    /// How late the token may be before a warning is logged; `None` disables the warning.
    pub(crate) fn token_warning(&self) -> Option<Duration> {
        let percent = self.config.timing.token_warning_percent;
        (percent > 0).then(|| self.token_timeout() * percent / 100)
    }

    /// Shortest pause between two joins.
    pub(crate) fn join_pause(&self) -> Duration {
        JOIN_INTERVAL_PER_NODE * u32::try_from(self.proposal.candidates.len()).unwrap_or(u32::MAX)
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
        self.are_relevo_peers(&self.proposal.candidates)
    }

    pub(crate) fn are_relevo_peers(&self, nodes: &BTreeSet<NodeId>) -> bool {
        let is_relevo_peer =
            |id: &NodeId| *id == self.me || self.peers.known.contains(id) || self.peers.marked.contains(id);
        self.config.announce && nodes.iter().all(is_relevo_peer)
    }
}
