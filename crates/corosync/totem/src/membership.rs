//! GATHER and COMMIT: agreeing on the members of the next ring.

use std::collections::BTreeSet;
use std::time::Duration;

use base::NodeId;

use crate::event::Level;
use crate::queue::before;
use crate::state::{OldRing, State, Totem};
use crate::timer::Timer;
use crate::wire::{CommitEntry, CommitToken, Header, Join, MergeDetect, Packet};
use crate::{RingId, capability};

/// The minority partition stops waiting earlier than the majority, by this fraction of the timeout.
const EARLIER_SHARE: u32 = 4;
/// The backoff would otherwise take seconds off a long consensus timeout.
const FULL_TIMEOUT_LEAD_MAX: Duration = Duration::from_millis(125);
/// For this long after GATHER begins, failure reports from non-members may be stale: a host sends its queued packets as soon
/// as its link is back. A report that is still valid is repeated.
const OLD_ACCUSATIONS: Duration = Duration::from_millis(20);
/// Step by which ring sequence numbers grow.
const RING_SEQ_STEP: u64 = 4;

impl Totem {
    pub(crate) fn enter_gather(&mut self, why: &str) {
        self.originated_token = false;
        self.nodes.proc.insert(self.me);
        self.nodes.consensus = BTreeSet::from([self.me]);
        if self.state == State::Operational {
            self.backoff.note_break(self.now);
            self.silent_since = self.last_token_at;
        }
        if self.state != State::Gather {
            self.gather_since = self.now;
        }
        let had_token = matches!(self.state, State::Operational | State::Recovery);
        self.state = State::Gather;
        self.flow.held = false;
        self.send_join();
        for timer in [
            Timer::Retransmit,
            Timer::Token,
            Timer::Warning,
            Timer::Merge,
            Timer::Hold,
            Timer::Pace,
            Timer::Nudge,
            Timer::Heartbeat,
        ] {
            self.timers.stop(timer);
        }
        self.last_arrival = self.now;
        self.timers.stop(Timer::Assembly);
        self.timers.start(Timer::Join, self.now, self.join_interval());
        self.begin_consensus_round(had_token);
        self.stats.gather_entered += 1;
        self.note(Level::Debug, format!("Gathering members: {why}."));
    }

    /// Members that the next ring would have.
    fn candidates(&self) -> BTreeSet<NodeId> {
        self.nodes.proc.difference(&self.nodes.failed).copied().collect()
    }

    fn is_agreed(&self) -> bool {
        self.candidates().is_subset(&self.nodes.consensus)
    }

    /// Among Relevo peers, further changes in the same iteration of the caller's loop are batched into one join.
    pub(crate) fn send_join(&mut self) {
        let spread = u64::try_from(self.config.timing.send_join.as_nanos()).unwrap_or(u64::MAX);
        if spread == 0 && !self.config.announce {
            self.send_join_now();
            return;
        }
        if self.awaits_callers() {
            return;
        }
        let delay = core::time::Duration::from_nanos(self.random_below(spread));
        self.timers.start(Timer::SendJoin, self.now, delay);
    }

    pub(crate) fn send_join_now(&mut self) {
        let join = Join {
            system_from: self.me,
            ring_seq: self.ring.seq,
            proc: self.nodes.proc.iter().copied().collect(),
            failed: self.nodes.failed.iter().copied().collect(),
        };
        self.stats.memb_join_tx += 1;
        let mark = if self.config.announce { capability::JOIN_MARK } else { 0 };
        self.broadcast(Header::native(self.me, mark), &Packet::Join(join));
    }

    pub(crate) fn send_leave(&mut self) {
        let mut failed: Vec<NodeId> = self.nodes.failed.iter().copied().filter(|id| *id != self.me).collect();
        failed.push(self.me);
        let join = Join {
            system_from: self.me,
            ring_seq: self.ring.seq,
            proc: self.nodes.proc.iter().copied().filter(|id| *id != self.me).collect(),
            failed,
        };
        self.stats.memb_join_tx += 1;
        self.note(Level::Debug, "Announcing that this node leaves.".to_owned());
        self.broadcast(Header::native(NodeId::NONE, 0), &Packet::Join(join));
        self.timers.stop_all();
    }

    /// Whether the nodes that have not agreed are to be declared failed now. If fewer than half have answered, this
    /// partition will have no quorum. It must know that before the other partition has its new ring, because that one starts
    /// the resources that run here.
    fn is_verdict_due(&self) -> bool {
        let candidates = self.candidates();
        let answered = candidates.intersection(&self.nodes.consensus).count();
        let is_minority = self.can_be_outvoted() && 2 * answered < candidates.len();
        let mut lead = if is_minority { self.confirmation_time() / EARLIER_SHARE } else { Duration::ZERO };
        if !self.takes_shortcuts() {
            lead = lead.min(FULL_TIMEOUT_LEAD_MAX);
        }

        self.verdict_at() <= self.now.after(lead)
    }

    fn can_be_outvoted(&self) -> bool {
        self.nodes.memb.len() > 2 && self.has_only_relevo_peers()
    }

    /// True if most members have declared this node failed: they are about to form a quorate ring, so waiting is pointless.
    fn is_deserted(&self) -> bool {
        self.can_be_outvoted()
            && 2 * self.nodes.accusers.intersection(&self.nodes.memb).count() > self.nodes.memb.len()
    }

    pub(crate) fn join_due(&mut self) {
        let is_due =
            || self.timers.is_running(Timer::Consensus) && !self.is_agreed() && self.is_verdict_due();
        if self.state == State::Gather && (self.is_deserted() || is_due()) {
            return self.consensus_expired();
        }
        if matches!(self.state, State::Gather | State::Commit) {
            self.send_join();
            self.timers.start(Timer::Join, self.now, self.join_interval());
        }
    }

    pub(crate) fn consensus_expired(&mut self) {
        if self.state != State::Gather {
            return;
        }
        if !self.is_deserted() && !self.is_verdict_due() {
            // A node that has not agreed was heard from since the timer was started.
            return self.timers.start(Timer::Consensus, self.verdict_at(), Duration::ZERO);
        }
        self.stats.consensus_timeouts += 1;
        if self.is_agreed() {
            self.nodes.consensus = BTreeSet::from([self.me]);
            self.restart_token_timer();
            return;
        }
        let silent: Vec<NodeId> = self.candidates().difference(&self.nodes.consensus).copied().collect();
        self.note(Level::Debug, format!("No consensus from {silent:?}, marking them as failed."));
        self.nodes.failed.extend(silent);
        self.enter_gather("consensus timeout");
    }

    /// The token timer fired.
    pub(crate) fn token_lost(&mut self) {
        match self.state {
            State::Operational => {
                self.stats.operational_token_lost += 1;
                let text = format!(
                    "A processor failed, forming new configuration: token timed out ({}ms), waiting {}ms for consensus.",
                    self.token_timeout().as_millis(),
                    self.timeouts().consensus.as_millis()
                );
                self.note(Level::Notice, text);
                self.enter_gather("token timeout");
            }
            State::Gather => {
                self.stats.gather_token_lost += 1;
                self.stats.continuous_gather += 1;
                self.consensus_expired();
                self.enter_gather("no consensus in time");
            }
            State::Commit => {
                self.stats.commit_token_lost += 1;
                self.enter_gather("token timeout while committing");
            }
            State::Recovery => {
                self.stats.recovery_token_lost += 1;
                self.restore_old_ring();
                self.enter_gather("token timeout while recovering");
            }
        }
    }

    /// Handles a message that `from` sent on another ring.
    pub(crate) fn handle_foreign(&mut self, ring: RingId, from: NodeId, what: &str) {
        if ring == self.ring {
            return;
        }
        match self.state {
            State::Operational => {
                // A late packet from a ring that the member has since left carries no new information.
                if self.nodes.memb.contains(&from) && ring.seq < self.ring.seq {
                    self.stats.rx_msg_dropped += 1;
                    return;
                }
                self.nodes.proc.insert(from);
                self.enter_gather(&format!("{what} in a running ring"));
            }
            State::Gather => {
                if self.nodes.proc.insert(from) {
                    self.enter_gather(&format!("{what} while gathering"));
                }
            }
            State::Commit | State::Recovery => self.stats.rx_msg_dropped += 1,
        }
    }

    /// Handles the announcement of another ring. An awaited node that sends one has missed our join, because this node could
    /// not reach it yet.
    pub(crate) fn answer_call(&mut self, merge: &MergeDetect) {
        let is_awaited = self.state == State::Gather && self.nodes.proc.contains(&merge.system_from);
        if is_awaited && merge.ring != self.ring {
            return self.send_join();
        }
        self.handle_foreign(merge.ring, merge.system_from, "merge");
    }

    pub(crate) fn handle_join(&mut self, sender: NodeId, join: &Join) {
        self.ring_seq_max = self.ring_seq_max.max(join.ring_seq);
        if let (NodeId::NONE, Some(leaver)) = (sender, join.failed.last()) {
            self.note(Level::Debug, format!("Node {leaver} announced that it leaves."));
            self.nodes.leaving.insert(*leaver);
        }
        match self.state {
            State::Operational => {
                let accuses_me = join.failed.contains(&self.me);
                let is_stale = self.nodes.memb.contains(&join.system_from) && join.ring_seq < self.ring.seq;
                if !accuses_me && !is_stale && !self.merge_join(sender, join) {
                    self.enter_gather("join in a running ring");
                }
            }
            State::Gather => {
                self.merge_join(sender, join);
            }
            State::Commit | State::Recovery => {
                let counts =
                    self.nodes.new_memb.contains(&join.system_from) && join.ring_seq >= self.ring.seq;
                if counts || self.is_overtaken(join) {
                    self.restore_old_ring();
                    if !self.merge_join(sender, join) {
                        self.enter_gather("join while forming a ring");
                    }
                }
            }
        }
    }

    /// Merges a join into the local sets; returns true if that made this node enter GATHER or COMMIT.
    fn merge_join(&mut self, sender: NodeId, join: &Join) -> bool {
        let proc: BTreeSet<NodeId> = join.proc.iter().copied().collect();
        let failed: BTreeSet<NodeId> = join.failed.iter().copied().collect();
        let from = join.system_from;
        if failed.contains(&self.me) && join.ring_seq >= self.old_ring.seq {
            self.nodes.accusers.insert(from);
        }
        if proc == self.nodes.proc && failed == self.nodes.failed {
            if sender != NodeId::NONE {
                self.nodes.consensus.insert(from);
                self.update_consensus_timer();
            }
            return self.state == State::Gather && self.commit_if_agreed();
        }
        let nothing_new = proc.is_subset(&self.nodes.proc) && failed.is_subset(&self.nodes.failed);
        if nothing_new || self.nodes.failed.contains(&from) || self.may_be_old(from, &failed) {
            return false;
        }
        let before = (self.nodes.proc.len(), self.nodes.failed.len());
        self.nodes.proc.extend(&proc);
        if failed.contains(&self.me) {
            self.nodes.failed.insert(from);
        } else if self.nodes.memb.contains(&from) {
            self.nodes.failed.extend(&failed);
        }
        // A non-member's list of failed nodes is not merged. Answering each of its joins would then loop forever; the
        // consensus timer must expire instead.
        if self.state == State::Gather && before == (self.nodes.proc.len(), self.nodes.failed.len()) {
            return false;
        }
        self.enter_gather("a join changed the candidates");
        // The sender's sets already equal our new ones, and a Relevo peer repeats its join only after a pause.
        if sender != NodeId::NONE
            && self.config.announce
            && self.is_marked(from)
            && proc == self.nodes.proc
            && failed == self.nodes.failed
        {
            self.nodes.consensus.insert(from);
            self.update_consensus_timer();
            self.commit_if_agreed();
        }
        true
    }

    /// Whether a non-member may have declared this node failed before connectivity returned. A Relevo peer repeats the
    /// report if it still applies; upstream expects it to be accepted immediately.
    fn may_be_old(&self, from: NodeId, failed: &BTreeSet<NodeId>) -> bool {
        self.state == State::Gather
            && failed.contains(&self.me)
            && !self.nodes.memb.is_empty()
            && !self.nodes.memb.contains(&from)
            && self.config.announce
            && self.is_marked(from)
            && self.now.since(self.gather_since) < OLD_ACCUSATIONS
    }

    fn commit_if_agreed(&mut self) -> bool {
        if !self.is_agreed() {
            return false;
        }
        if self.nodes.failed_to_receive {
            self.nodes.failed_to_receive = false;
            self.nodes.proc = BTreeSet::from([self.me]);
            self.nodes.failed.clear();
        } else if self.candidates().first() != Some(&self.me) || self.awaits_more() {
            return false;
        }
        self.create_commit_token();
        true
    }

    pub(crate) fn form_first_ring(&mut self) {
        if self.state == State::Gather {
            self.commit_if_agreed();
        }
    }

    fn create_commit_token(&mut self) {
        self.note(Level::Debug, "Proposing the new ring as its representative.".to_owned());
        let members = self.candidates().into_iter().map(|id| (id, CommitEntry::default()));
        let token = CommitToken {
            token_seq: 0,
            ring: RingId { rep: self.me, seq: self.ring_seq_max.saturating_add(RING_SEQ_STEP) },
            retrans_flg: 0,
            memb_index: 0,
            members: members.collect(),
        };
        self.enter_commit(token);
    }

    fn enter_commit(&mut self, mut token: CommitToken) {
        if self.old.is_none() {
            self.old = Some(OldRing { aru: self.seqs.aru, high_seq: self.seqs.high_seq });
            self.old_ring = self.ring;
        }
        self.nodes.new_memb = token.members.iter().map(|(id, _)| *id).collect();
        self.fill_entry(&mut token);
        self.ring = token.ring;
        self.ring_seq_max = self.ring_seq_max.max(token.ring.seq);
        self.persist = Some(self.ring.seq);
        self.nodes.callers.clear();
        for timer in [Timer::Join, Timer::SendJoin, Timer::Consensus, Timer::Assembly] {
            self.timers.stop(timer);
        }
        self.state = State::Commit;
        self.stats.commit_entered += 1;
        self.stats.continuous_gather = 0;
        self.flow.last_sent = 0;
        self.flow.last_backlog = 0;
        self.flow.backlog = 0;
        self.note(Level::Debug, "Committing to the new ring.".to_owned());
        self.restart_token_timer();
        self.timers.start(Timer::Token, self.now, self.commit_timeout());
        self.send_commit(token);
    }

    /// Writes our entry and marks the members that lack messages that another member of the ring has.
    fn fill_entry(&mut self, token: &mut CommitToken) {
        let index = usize::try_from(token.memb_index).unwrap_or(usize::MAX);
        let old_ring = self.old_ring;
        let aru = self.old.map_or(self.seqs.aru, |old| old.aru);
        let filled = token.members.get_mut(..=index).unwrap_or_default();
        if let Some((_, entry)) = filled.last_mut() {
            *entry = CommitEntry {
                ring: old_ring,
                aru,
                high_delivered: self.seqs.high_delivered,
                received_flg: u32::from(self.seqs.aru == self.seqs.high_seq),
            };
        }
        let mine = |entry: &CommitEntry| entry.ring == old_ring;
        let high_aru = filled
            .iter()
            .filter(|(_, entry)| mine(entry))
            .map(|(_, entry)| entry.aru)
            .fold(aru, |high, other| if before(high, other) { other } else { high });
        for (_, entry) in filled.iter_mut().filter(|(_, entry)| mine(entry)) {
            if before(entry.aru, high_aru) {
                entry.received_flg = 0;
            }
        }
        token.memb_index += 1;
        let next = usize::try_from(token.memb_index).unwrap_or(0) % token.members.len().max(1);
        self.next_hop = token.members.get(next).map_or(self.me, |(id, _)| *id);
    }

    pub(crate) fn send_commit(&mut self, mut token: CommitToken) {
        token.token_seq = token.token_seq.wrapping_add(1);
        self.stats.memb_commit_token_tx += 1;
        let bytes = crate::wire::encode(self.native_header(), &Packet::CommitToken(token), &[]);
        self.send_token_bytes(bytes.into(), true);
        self.restart_retransmit_timer();
    }

    pub(crate) fn handle_commit(&mut self, token: CommitToken) {
        self.note(Level::Debug, "The commit token arrived.".to_owned());
        let count = token.members.len();
        let index = usize::try_from(token.memb_index).unwrap_or(usize::MAX);
        let ids: Vec<NodeId> = token.members.iter().map(|(id, _)| *id).collect();
        if !ids.is_sorted_by(|a, b| a < b) || ids.first() != Some(&token.ring.rep) {
            self.stats.rx_msg_dropped += 1;
            return;
        }
        match self.state {
            State::Operational => {}
            State::Gather => {
                let is_mine = token.members.get(index).is_some_and(|(id, _)| *id == self.me);
                let agreed: BTreeSet<NodeId> = ids.into_iter().collect();
                if is_mine && agreed == self.candidates() && token.ring.seq > self.ring.seq {
                    self.enter_commit(token);
                }
            }
            State::Commit => {
                if token.ring == self.ring && index == count {
                    self.enter_recovery(token);
                }
            }
            State::Recovery => {
                let is_rep = self.me == self.ring.rep;
                if is_rep && token.ring == self.ring && index == count && !self.originated_token {
                    self.originated_token = true;
                    self.send_first_token();
                }
            }
        }
    }

    pub(crate) fn merge_due(&mut self) {
        if self.state == State::Operational && self.ring.rep == self.me {
            self.announce_ring();
        }
    }

    /// Announces the current ring to all nodes, so that nodes in other rings start a merge.
    pub(crate) fn announce_ring(&mut self) {
        self.stats.memb_merge_detect_tx += 1;
        let packet = Packet::MergeDetect(MergeDetect { system_from: self.me, ring: self.ring });
        self.broadcast(self.native_header(), &packet);
    }

    /// Restores the old ring's position after a failed recovery.
    pub(crate) fn restore_old_ring(&mut self) {
        if let (State::Recovery, Some(old)) = (self.state, self.old) {
            self.seqs.aru = old.aru;
            self.seqs.high_seq = old.high_seq;
        }
    }
}
