//! Agreeing on the members of the next ring. Every round of agreement begins in [`Totem::propose`].

use core::time::Duration;

use base::NodeId;

use crate::RingId;
use crate::capability::JOIN_MARK;
use crate::event::Level;
use crate::phase::{Phase, Round, State};
use crate::proposal::{Nodes, Proposal};
use crate::state::Totem;
use crate::timer::Timer;
use crate::wire::{CommitToken, Header, Join, MergeDetect, Packet};

/// The distance of a new ring's number from the highest one that any member has announced.
const RING_SEQ_STEP: u64 = 4;
/// How long the packets that were queued for a broken link take to arrive when it returns.
const BURST: Duration = Duration::from_millis(20);

impl Totem {
    /// Merges `news` into the proposal and begins a round of agreement on the result. A ring that is being formed is dropped.
    pub(crate) fn propose(&mut self, news: &Proposal, reason: &str) {
        self.output.note(Level::Debug, format!("Gathering members: {reason}."));
        self.stats.gather_entered += 1;
        self.proposal = self.proposal.merged(news);

        let gathering_since = self.phase.round().map_or(self.now, |round| round.gathering_since);
        let round = Round { supporters: Nodes::from([self.me]), began_at: self.now, gathering_since };
        let ended = core::mem::replace(&mut self.phase, Phase::Gather(round));
        let token_holders = match ended {
            Phase::Operational { .. } => {
                self.backoff.note_break(self.now);
                self.silent_since = self.last_token_at;
                self.installed.members.clone()
            }
            Phase::Recovery { next, .. } => next.members,
            Phase::Gather(_) | Phase::Commit { .. } => Nodes::new(),
        };

        self.timers.stop_each(Timer::OF_TOKEN);
        self.timers.stop(Timer::Assembly);
        self.traffic.is_resting = false;
        self.repeat_join();
        self.begin_consensus_round(&token_holders);
    }

    /// Begins a new round with the same proposal.
    pub(crate) fn propose_again(&mut self, reason: &str) {
        self.propose(&Proposal::default(), reason);
    }

    /// The proposed members whose agreement is outstanding.
    pub(crate) fn undecided(&self) -> impl Iterator<Item = NodeId> {
        let round = self.phase.round();
        self.proposal.members().filter(move |id| round.is_some_and(|round| !round.supporters.contains(id)))
    }

    pub(crate) fn receive_join(&mut self, header: Header, join: &Join) {
        let sender = join.system_from;
        self.highest_ring_seq = self.highest_ring_seq.max(join.ring_seq);
        if header.nodeid != NodeId::NONE {
            self.note_join(join, header.encapsulated);
        } else if let Some(leaver) = join.failed.last() {
            self.output.note(Level::Debug, format!("Node {leaver} announced that it leaves."));
            self.departures.announced.insert(*leaver);
        }

        if !self.heeds(join) {
            return;
        }

        let is_from_ring = self.installed.members.contains(&sender) && join.ring_seq >= self.installed.id.seq;
        if is_from_ring && join.failed.contains(&self.me) {
            self.departures.accusers.insert(sender);
        }

        self.consider(sender, &Proposal::from_join(join));
    }

    /// Adopts what is new in another node's proposal, and counts an equal one as its agreement.
    fn consider(&mut self, sender: NodeId, theirs: &Proposal) {
        if !self.proposal.failed.contains(&sender) && !self.proposal.covers(theirs) {
            let news = theirs.clone().adoptable(sender, self.me, &self.installed.members);
            if self.state() != State::Gather || !self.proposal.covers(&news) {
                self.propose(&news, "a join changed the candidates");
                // Only among peers does the same join also count as agreement, which saves one join interval.
                if !self.config.announce || !self.is_marked(sender) {
                    return;
                }
            }
        }

        match &mut self.phase {
            Phase::Gather(round) if *theirs == self.proposal => {
                round.supporters.insert(sender);
                self.update_consensus_timer();
                self.conclude_round();
            }
            Phase::Gather(_) => {}
            Phase::Commit { .. } | Phase::Recovery { .. } => self.propose_again("join while forming a ring"),
            Phase::Operational { .. } => self.propose_again("join in a running ring"),
        }
    }

    /// Whether a join is a reason to give up the current ring. Joins from before its formation are still in flight.
    fn heeds(&self, join: &Join) -> bool {
        let is_member = self.ring_members().contains(&join.system_from);
        let is_current = join.ring_seq >= self.ring.seq;
        match self.state() {
            State::Gather => !self.is_outdated_verdict(join),
            State::Commit | State::Recovery => (is_member && is_current) || self.is_overtaken(join),
            State::Operational => (is_current || !is_member) && !join.failed.contains(&self.me),
        }
    }

    /// When a link returns, the packets that were queued for it arrive in a burst. Their verdicts against this node would
    /// split the ring that the first of them has begun to merge.
    fn is_outdated_verdict(&self, join: &Join) -> bool {
        let members = &self.installed.members;
        let is_outsider = !members.is_empty() && !members.contains(&join.system_from);
        let is_early = self.phase.round().is_some_and(|round| self.now.since(round.gathering_since) < BURST);
        self.config.announce
            && self.is_marked(join.system_from)
            && is_outsider
            && is_early
            && join.failed.contains(&self.me)
    }

    /// Creates the commit token if all agree and this node is the representative.
    pub(crate) fn conclude_round(&mut self) {
        if self.state() != State::Gather || self.undecided().next().is_some() {
            return;
        }

        if self.proposal.failed.contains(&self.me) {
            // The others know now that this node cannot receive their messages.
            self.proposal = Proposal::including([self.me]);
        } else if self.proposal.members().next() != Some(self.me) || self.awaits_more() {
            return;
        }

        self.output.note(Level::Debug, "Proposing the new ring as its representative.");
        let ring = RingId { rep: self.me, seq: self.highest_ring_seq.saturating_add(RING_SEQ_STEP) };
        self.commit_to(CommitToken::blank(ring, &self.proposal));
    }

    /// Repeats the join, unless this node should stop waiting for the undecided ones.
    pub(crate) fn continue_round(&mut self) {
        if self.undecided().next().is_some()
            && self.timers.is_running(Timer::Consensus)
            && self.has_waited_enough()
        {
            self.end_round();
        } else {
            self.repeat_join();
        }
    }

    pub(crate) fn round_expired(&mut self) {
        // The timeouts may have grown since the timer was started.
        let verdict_at = self.verdict_at();
        if verdict_at > self.now {
            self.timers.start(Timer::Consensus, verdict_at, Duration::ZERO);
        } else {
            self.end_round();
        }
    }

    fn end_round(&mut self) {
        self.stats.consensus_timeouts += 1;
        let silent: Vec<NodeId> = self.undecided().collect();
        if !silent.is_empty() {
            let ids: Vec<u32> = silent.iter().map(|id| id.0).collect();
            self.output.note(Level::Debug, format!("No consensus from {ids:?}, marking them as failed."));
            self.propose(&Proposal::excluding(silent), "consensus timeout");
        } else if let Phase::Gather(round) = &mut self.phase {
            // The representative may have failed after it agreed. All must agree again while its token is awaited.
            round.supporters = Nodes::from([self.me]);
            self.await_token();
        }
    }

    /// Handles a message or an announcement of another ring, with which this one should merge.
    pub(crate) fn notice_ring(&mut self, sender: NodeId, ring: RingId, evidence: &str) {
        let is_candidate = self.proposal.candidates.contains(&sender);
        let situation = match self.state() {
            // A member's packet from an earlier ring is merely late.
            State::Operational if !is_candidate || ring.seq >= self.ring.seq => "in a running ring",
            State::Gather if !is_candidate => "while gathering",
            State::Commit | State::Recovery | State::Operational => {
                self.stats.rx_msg_dropped += 1;
                return;
            }
            State::Gather => return,
        };
        self.propose(&Proposal::including([sender]), &format!("{evidence} {situation}"));
    }

    pub(crate) fn receive_announcement(&mut self, merge: &MergeDetect) {
        if merge.ring == self.ring {
            return;
        }

        if self.state() == State::Gather && self.proposal.candidates.contains(&merge.system_from) {
            // The sender may have been unreachable when the last join was sent.
            self.schedule_join();
        } else {
            self.notice_ring(merge.system_from, merge.ring, "merge");
        }
    }

    pub(crate) fn announce_ring(&mut self) {
        self.stats.memb_merge_detect_tx += 1;
        let packet = Packet::MergeDetect(MergeDetect { system_from: self.me, ring: self.ring });
        self.output.broadcast(Header::native(self.me, 0), &packet);
    }

    /// The representative speaks for a ring that sends no messages by which others could notice it.
    pub(crate) fn advertise(&mut self) {
        if self.state() == State::Operational && self.ring.rep == self.me {
            self.announce_ring();
        }
    }

    fn repeat_join(&mut self) {
        self.schedule_join();
        self.timers.start(Timer::Join, self.now, self.join_interval());
    }

    /// With the extensions, even an undelayed join waits for the timer, so that one join answers a whole batch of packets.
    pub(crate) fn schedule_join(&mut self) {
        if self.awaits_callers() {
            return;
        }

        let spread = self.config.timing.send_join;
        if spread.is_zero() && !self.config.announce {
            return self.send_join();
        }
        let delay_ns = self.random_below(u64::try_from(spread.as_nanos()).unwrap_or(u64::MAX));
        self.timers.start(Timer::SendJoin, self.now, Duration::from_nanos(delay_ns));
    }

    pub(crate) fn send_join(&mut self) {
        let mark = if self.config.announce { JOIN_MARK } else { 0 };
        let join = self.proposal.to_join(self.me, self.ring.seq);
        self.stats.memb_join_tx += 1;
        self.output.broadcast(Header::native(self.me, mark), &Packet::Join(join));
    }

    /// A leave is a join without a sender in its header, whose last failed node is the one that leaves.
    pub(crate) fn send_leave(&mut self) {
        let mut join = self.proposal.to_join(self.me, self.ring.seq);
        join.proc.retain(|id| *id != self.me);
        join.failed.retain(|id| *id != self.me);
        join.failed.push(self.me);

        self.output.note(Level::Debug, "Announcing that this node leaves.");
        self.stats.memb_join_tx += 1;
        self.output.broadcast(Header::native(NodeId::NONE, 0), &Packet::Join(join));
        self.timers.stop_all();
    }
}
