//! The state of a ring member, grouped by the part of the protocol that uses it.

use std::collections::{BTreeSet, VecDeque};

use base::NodeId;

use crate::pack::Assembler;
use crate::queue::Stored;
use crate::state::Raw;
use crate::{Delivery, RingId, State, Totem};

/// The node sets of the membership protocol.
#[derive(Debug, Default)]
pub(crate) struct Membership {
    /// Every node that is considered for the next ring.
    pub(crate) proc: BTreeSet<NodeId>,
    /// The nodes of `proc` that are excluded from it.
    pub(crate) failed: BTreeSet<NodeId>,
    /// The nodes whose join messages agree with `proc` and `failed`, and this node itself.
    pub(crate) consensus: BTreeSet<NodeId>,
    /// The members of the installed ring.
    pub(crate) memb: BTreeSet<NodeId>,
    /// The members of the ring that is being installed.
    pub(crate) new_memb: BTreeSet<NodeId>,
    /// The members of the new ring that come from this node's old ring.
    pub(crate) trans: BTreeSet<NodeId>,
    /// The senders whose old messages may be delivered past a gap.
    pub(crate) deliver_from: BTreeSet<NodeId>,
    /// The nodes that have announced a clean leave.
    pub(crate) leaving: BTreeSet<NodeId>,
    /// The nodes that have declared this node failed since its last ring.
    pub(crate) accusers: BTreeSet<NodeId>,
    /// The nodes that want to join the ring that is being formed without them.
    pub(crate) callers: BTreeSet<NodeId>,
    /// The members whose hosts have reported that their port is closed.
    pub(crate) refusing: BTreeSet<NodeId>,
    /// Members of the old ring whose Corosync has restarted and comes straight into the new ring.
    pub(crate) restarted: BTreeSet<NodeId>,
    /// This node has missed messages for too many rotations and must form a ring alone.
    pub(crate) failed_to_receive: bool,
}

/// Progress in the total order of the current ring.
#[derive(Debug, Default)]
pub(crate) struct Sequence {
    /// All messages up to this number have been received.
    pub(crate) aru: u32,
    /// The highest number that has been received.
    pub(crate) high_seq: u32,
    /// The highest number that has been delivered.
    pub(crate) high_delivered: u32,
    /// Messages up to this number are held by all members and have been freed.
    pub(crate) last_released: u32,
    /// The token's `aru` at its previous visit.
    pub(crate) last_aru: u32,
    /// The token's `seq` at its previous visit.
    pub(crate) last_seq: u32,
    /// Consecutive visits at which the token's `aru` lagged without advancing.
    pub(crate) aru_count: u32,
    /// The messages that were retransmitted at the previous visit.
    pub(crate) repeated: Vec<(RingId, u32)>,
    /// Counts the packets that this node has originated, across all rings.
    pub(crate) global_seqno: u32,
}

/// The exchange of old messages before a new ring is installed.
#[derive(Debug, Default)]
pub(crate) struct Recovery {
    /// The highest number of a recovered message on the new ring.
    pub(crate) recovery_high: u32,
    /// Old messages that this node has yet to send on the new ring.
    pub(crate) retrans_queue: VecDeque<Stored>,
    /// This node has set the token's retransmit flag.
    pub(crate) set_retrans_flg: bool,
    /// Consecutive visits with that flag clear.
    pub(crate) retrans_flg_count: u32,
    /// The number that all members must have received before the ring is installed.
    pub(crate) install_seq: u32,
    /// Consecutive rotations in which all members had received everything up to `install_seq`.
    pub(crate) rotations: u32,
}

/// Flow control and holding the token while the ring is idle.
#[derive(Debug, Default)]
pub(crate) struct Flow {
    /// Packets sent at the previous visit.
    pub(crate) last_sent: u32,
    /// This node's share of the token's backlog.
    pub(crate) last_backlog: u32,
    /// Packets waiting at this visit.
    pub(crate) backlog: u32,
    /// The moving average of packets per rotation, times [`crate::token::CARRIED_SHARE`].
    pub(crate) mean_carried: u32,
    /// Consecutive visits without a new message.
    pub(crate) seq_unchanged: u32,
    /// The ring is idle: the representative holds the token, and the other members assume that it does.
    pub(crate) held: bool,
}

/// Turns ordered packets into events.
#[derive(Debug, Default)]
pub(crate) struct Assembly {
    /// Packets and configuration changes in delivery order.
    pub(crate) raw: VecDeque<Raw>,
    /// Complete messages that the caller has not yet polled.
    pub(crate) ready: VecDeque<Delivery>,
    /// Joins the fragments of ordinary messages.
    pub(crate) assembler: Assembler,
    /// Joins the fragments of synchronisation messages.
    pub(crate) assembler_trans: Assembler,
    /// Packets currently go to `assembler_trans`.
    pub(crate) assembling_trans: bool,
    /// The ring whose packets are being assembled; it lags behind the current ring.
    pub(crate) assembling_ring: Option<RingId>,
}

impl Totem {
    /// Checks what must hold between any two inputs. Only debug builds check: the simulator, the property tests and the fuzzer.
    pub(crate) fn assert_invariants(&self) {
        let Membership { proc, memb, new_memb, trans, .. } = &self.nodes;
        debug_assert!(proc.contains(&self.me), "a node always considers itself for the next ring");
        debug_assert!(self.old_ring.seq <= self.ring.seq, "ring numbers never decrease");
        if matches!(self.state, State::Recovery | State::Operational) {
            debug_assert!(trans.is_subset(new_memb), "the transitional members are members of the new ring");
        }
        if self.state == State::Operational {
            debug_assert!(
                memb == new_memb && memb.contains(&self.me),
                "an installed ring contains this node"
            );
            debug_assert!(
                self.old.is_none() && self.old_ring == self.ring,
                "nothing of the old ring is left"
            );
        }
    }
}
