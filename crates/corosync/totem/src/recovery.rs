//! RECOVERY: members of the same old ring exchange missing messages, then install the new ring.

use std::collections::BTreeSet;

use base::NodeId;

use crate::event::Level;
use crate::queue::{SortQueue, WINDOW, before};
use crate::state::{State, Totem};
use crate::wire::{self, CommitEntry, CommitToken, OrfToken, Packet};

/// Token visits without retransmissions before the last recovered sequence number is fixed.
const QUIET_FOR_INSTALL: u32 = 2;
/// Token visits without retransmissions before rotations are counted.
const QUIET_FOR_ROTATIONS: u32 = 3;
/// Rotations in which every member had every message.
const ROTATIONS_TO_INSTALL: u32 = 2;

impl Totem {
    pub(crate) fn enter_recovery(&mut self, token: CommitToken) {
        self.note(Level::Debug, "Recovering the messages of the old ring.".to_owned());
        self.recovery = SortQueue::new();
        self.install.recovery_high = 0;
        self.install.retrans_queue.clear();
        self.last_token_seq = u32::MAX;
        self.seqs.last_seq = 0;
        let from_old_ring: Vec<(NodeId, CommitEntry)> = token
            .members
            .iter()
            .filter(|(id, entry)| self.nodes.memb.contains(id) && entry.ring == self.old_ring)
            .copied()
            .collect();
        // A node starts with the number after that of its last ring. Any ring that it forms has a higher one.
        let first_seq = self.old_ring.seq.saturating_add(1);
        let restarted = token.members.iter().filter(|(id, entry)| {
            self.nodes.memb.contains(id) && entry.ring.rep == *id && entry.ring.seq == first_seq
        });
        self.nodes.restarted = restarted.map(|(id, _)| *id).collect();
        self.forget_outdated_marks(&token);
        self.send_commit(token);
        self.nodes.trans = from_old_ring.iter().map(|(id, _)| *id).collect();
        if from_old_ring.iter().any(|(_, entry)| entry.received_flg == 0) {
            self.nodes.deliver_from = self.nodes.trans.clone();
            self.queue_old_messages(&from_old_ring);
        }
        self.seqs.aru = 0;
        self.seqs.high_seq = 0;
        self.install.install_seq = 0;
        self.seqs.last_released = 0;
        self.seqs.last_aru = 0;
        self.seqs.aru_count = 0;
        self.flow.seq_unchanged = 0;
        self.install.retrans_flg_count = 0;
        self.install.rotations = 0;
        self.flow.held = false;
        self.restart_token_timer();
        self.restart_retransmit_timer();
        self.state = State::Recovery;
        self.stats.recovery_entered += 1;
    }

    /// Every member queues all messages that any member may lack; receivers drop duplicates.
    fn queue_old_messages(&mut self, entries: &[(NodeId, CommitEntry)]) {
        let Some(old) = self.old else { return };
        let mut low = old.high_seq;
        for (_, entry) in entries {
            if before(entry.aru, low) {
                low = entry.aru;
            }
        }
        let range = old.high_seq.wrapping_sub(low);
        if range > WINDOW {
            return;
        }
        for offset in 1..=range {
            if let Some(packet) = self.regular.get(low.wrapping_add(offset)) {
                self.install.retrans_queue.push_back(packet.clone());
            }
        }
        let text = format!("Queued {} messages of the old ring.", self.install.retrans_queue.len());
        self.note(Level::Debug, text);
    }

    /// The representative starts the new ring's token.
    pub(crate) fn send_first_token(&mut self) {
        self.note(Level::Debug, "Starting the token of the new ring.".to_owned());
        self.install.set_retrans_flg = !self.install.retrans_queue.is_empty();
        let token = OrfToken {
            seq: 0,
            token_seq: 0,
            aru: u32::MAX,
            aru_addr: self.me,
            ring: self.ring,
            backlog: 0,
            fcc: 0,
            retrans_flg: u32::from(self.install.set_retrans_flg),
            rtr: Vec::new(),
        };
        let bytes = wire::encode(self.native_header(), &Packet::OrfToken(token), &[]);
        self.stats.orf_token_tx += 1;
        self.send_token_bytes(bytes.into(), true);
        self.restart_token_timer();
        self.restart_retransmit_timer();
    }

    /// The part of a token visit that belongs to RECOVERY.
    pub(crate) fn advance_recovery(&mut self, token: &mut OrfToken) {
        if !self.install.retrans_queue.is_empty() {
            if token.retrans_flg == 0 {
                token.retrans_flg = 1;
                self.install.set_retrans_flg = true;
            }
        } else if token.retrans_flg != 0 && self.install.set_retrans_flg {
            token.retrans_flg = 0;
            self.install.set_retrans_flg = false;
        }
        if token.retrans_flg == 0 {
            self.install.retrans_flg_count += 1;
        } else {
            self.install.retrans_flg_count = 0;
        }
        if self.install.retrans_flg_count == QUIET_FOR_INSTALL {
            self.install.install_seq = token.seq;
        }
        let all_have_all = !before(token.aru, self.install.install_seq);
        if self.install.retrans_flg_count >= QUIET_FOR_ROTATIONS && all_have_all {
            self.install.rotations += 1;
        } else {
            self.install.rotations = 0;
        }
        if self.install.rotations == ROTATIONS_TO_INSTALL {
            self.install.rotations = 0;
            self.install.retrans_flg_count = 0;
            self.enter_operational();
        }
    }

    /// Moves the encapsulated messages of the old ring into the old ring's queue.
    pub(crate) fn unpack_recovered(&mut self) {
        for seq in 1..=self.seqs.aru {
            let Some(packet) = self.recovery.get(seq) else { continue };
            let Some(inner) = packet.get(wire::MCAST_HEADER_LEN..) else { continue };
            let Ok((header, Packet::Mcast(_))) = wire::decode(packet) else { continue };
            if header.encapsulated != wire::ENCAPSULATED {
                continue;
            }
            let Ok((_, Packet::Mcast(old))) = wire::decode(inner) else { continue };
            if old.ring != self.old_ring {
                continue;
            }
            let added = self.regular.add(old.seq, packet.slice_ref(inner));
            if let Some(saved) = self.old.as_mut().filter(|saved| added && before(saved.high_seq, old.seq)) {
                saved.high_seq = old.seq;
            }
        }
    }

    /// The set difference `a - b`, in ascending order.
    pub(crate) fn difference(a: &BTreeSet<NodeId>, b: &BTreeSet<NodeId>) -> Vec<NodeId> {
        a.difference(b).copied().collect()
    }
}
