//! The first ring of nodes of our kind that are started together: one ring at once in the place of many that follow
//! each other. With a node of another kind in sight the reference's rules hold.

use core::time::Duration;

use crate::capability::JOIN_MARK;
use crate::state::{State, Totem};
use crate::timer::Timer;
use crate::wire::Join;

/// How long a node that was just started waits for the others of its list before it forms a ring without them, and
/// at most this share of the consensus timeout.
const ASSEMBLY: Duration = Duration::from_millis(30);
const CONSENSUS_SHARE: u32 = 4;
/// Whoever is heard makes the rest likely to come soon: it is waited for so long again, but no longer than so many
/// times in all.
const ASSEMBLY_MAX: u32 = 4;

/// What a node that waits has heard meanwhile it tells after this share of its patience.
const CALL_SHARE: u32 = 3;

impl Totem {
    /// Others are being started, and each of them will call out: what we have heard so far is told together. True: the
    /// next join has its time. With sixteen nodes every one of them would else tell fifteen others of each that comes.
    pub(crate) fn awaits_callers(&mut self) -> bool {
        let is_waiting =
            self.nodes.memb.is_empty() && self.nodes.proc.len() > 1 && self.has_only_relevo_peers();
        if !is_waiting || self.config.known_nodes.is_subset(&self.nodes.proc) {
            return false;
        }
        let pause = self.patience() / CALL_SHARE;
        if self.timers.deadline(Timer::SendJoin).is_none_or(|planned| planned > self.now.after(pause)) {
            self.timers.start(Timer::SendJoin, self.now, pause);
        }
        true
    }

    fn patience(&self) -> Duration {
        ASSEMBLY.min(self.confirmation_time() / CONSENSUS_SHARE)
    }

    /// All who are here agree, and we are to form the ring. True: it waits a little for those who are being started.
    pub(crate) fn awaits_more(&mut self) -> bool {
        let known = &self.config.known_nodes;
        let is_first_ring = self.nodes.memb.is_empty();
        if !is_first_ring || !self.has_only_relevo_peers() || known.is_subset(&self.nodes.proc) {
            return false;
        }
        let patience = self.patience();
        let end = self.last_arrival.after(patience).min(self.started_at.after(patience * ASSEMBLY_MAX));
        if end <= self.now {
            return false;
        }
        self.timers.start(Timer::Assembly, self.now, end.since(self.now));
        true
    }

    /// A node of our kind that joins while a ring is formed is not in it, and may not ask again for long.
    pub(crate) fn note_caller(&mut self, mark: u8, join: &Join) {
        let is_forming = matches!(self.state, State::Commit | State::Recovery);
        let is_new = !self.nodes.new_memb.contains(&join.system_from);
        if self.config.announce && is_forming && is_new && mark == JOIN_MARK && join.failed.is_empty() {
            self.nodes.callers.insert(join.system_from);
        }
    }

    /// A member of our kind has heard of somebody else, or takes somebody for lost, before our commit token came to it: it
    /// will not take that, and everybody would wait for the token timeout. The other members may form a ring without us
    /// meanwhile, and start what still runs here. What is older says nothing new.
    pub(crate) fn is_overtaken(&self, join: &Join) -> bool {
        let from = join.system_from;
        let is_asked = self.state == State::Commit
            && self.config.announce
            && self.nodes.new_memb.contains(&from)
            && self.is_marked(from);
        let names_more = join.failed.is_empty() && !join.proc.iter().all(|id| self.nodes.proc.contains(id));
        let accuses_more = self.nodes.memb.contains(&from)
            && join.ring_seq >= self.old_ring.seq
            && !join.failed.iter().all(|id| self.nodes.failed.contains(id));
        is_asked && (names_more || accuses_more)
    }

    /// The ring is there on all members, as the token came round: now those who called meanwhile are taken in.
    /// True: a new ring is being formed.
    pub(crate) fn admit_callers(&mut self) -> bool {
        let callers = core::mem::take(&mut self.nodes.callers);
        if self.state != State::Operational || callers.is_subset(&self.nodes.memb) {
            return false;
        }
        self.nodes.proc.extend(callers);
        self.enter_gather("join while the ring was formed");
        true
    }

    /// A way to another node has opened: tells it at once that we exist.
    pub(crate) fn call_out(&mut self) {
        if self.state == State::Gather && self.has_only_relevo_peers() {
            self.send_join();
        }
        self.merge_due();
    }
}
