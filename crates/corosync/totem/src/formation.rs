//! Initial ring formation: Relevo peers that start together form one ring instead of a series of growing ones. If an
//! upstream node is present, upstream's rules apply.

use core::time::Duration;

use crate::phase::State;
use crate::state::Totem;
use crate::timer::Timer;
use crate::wire::Join;

/// How long a newly started node waits for the other configured nodes before it forms a ring without them. The wait is also
/// limited to a fraction of the consensus timeout.
const ASSEMBLY: Duration = Duration::from_millis(30);
const CONSENSUS_SHARE: u32 = 4;
/// Each node that appears makes the rest likely to follow soon, so the wait restarts, up to this multiple of it in total.
const ASSEMBLY_MAX: u32 = 4;

/// A waiting node reports the nodes that it has heard of after this fraction of its wait.
const CALL_SHARE: u32 = 3;

impl Totem {
    /// Batches joins while other nodes are starting, each of which will announce itself. Returns true if the next join is
    /// deferred. Otherwise each of sixteen nodes would notify fifteen others of every arrival.
    pub(crate) fn awaits_callers(&mut self) -> bool {
        let is_waiting = self.installed.members.is_empty()
            && self.proposal.candidates.len() > 1
            && self.has_only_relevo_peers();
        if !is_waiting || self.config.known_nodes.is_subset(&self.proposal.candidates) {
            return false;
        }
        let pause = self.assembly_wait() / CALL_SHARE;
        if self.timers.deadline(Timer::SendJoin).is_none_or(|planned| planned > self.now.after(pause)) {
            self.timers.start(Timer::SendJoin, self.now, pause);
        }
        true
    }

    fn assembly_wait(&self) -> Duration {
        ASSEMBLY.min(self.confirmation_time() / CONSENSUS_SHARE)
    }

    /// Called when all present nodes agree and this node is to form the ring. Returns true if it waits briefly for nodes
    /// that are still starting.
    pub(crate) fn awaits_more(&mut self) -> bool {
        let known = &self.config.known_nodes;
        let is_first_ring = self.installed.members.is_empty();
        if !is_first_ring || !self.has_only_relevo_peers() || known.is_subset(&self.proposal.candidates) {
            return false;
        }
        let last_arrival = self.phase.round().map_or(self.now, |round| round.began_at);
        let assembly_wait = self.assembly_wait();
        let end = last_arrival.after(assembly_wait).min(self.started_at.after(assembly_wait * ASSEMBLY_MAX));
        if end <= self.now {
            return false;
        }
        self.timers.start(Timer::Assembly, self.now, end.since(self.now));
        true
    }

    /// True if a Relevo member learned of another node, or declared one failed, before our commit token reached it. It will
    /// reject the token, and all nodes would wait for the token timeout. Meanwhile the other members could form a ring
    /// without this node and start resources that still run here. Older joins carry no new information.
    pub(crate) fn is_overtaken(&self, join: &Join) -> bool {
        let from = join.system_from;
        let is_asked = self.state() == State::Commit
            && self.config.announce
            && self.ring_members().contains(&from)
            && self.is_marked(from);
        let names_more =
            join.failed.is_empty() && !join.proc.iter().all(|id| self.proposal.candidates.contains(id));
        let accuses_more = self.installed.members.contains(&from)
            && join.ring_seq >= self.installed.id.seq
            && !join.failed.iter().all(|id| self.proposal.failed.contains(id));
        is_asked && (names_more || accuses_more)
    }

    /// Announces this node immediately when another node becomes reachable.
    pub(crate) fn call_out(&mut self) {
        if self.state() == State::Gather && self.has_only_relevo_peers() {
            self.schedule_join();
        }
        self.advertise();
    }
}
