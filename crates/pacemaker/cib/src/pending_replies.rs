//! Local clients that are waiting for their change to become durable, or for the replicas to be in sync.

use pacemaker_wire::own::cib::{AGAIN, HOLD, URGENT, WITH_QUORUM};
use xml::Document;

use crate::replica::Replica;
use crate::version::Epochs;

/// How long a reply waits for the local and remote disk writes. The change is applied regardless. A full disk fails sooner,
/// so this covers hung disks.
const ANSWER_WAIT_MS: u64 = 15_000;
/// How long a change waits for the replicas to be in sync: longer than an incomplete cluster needs to elect its DC.
const HOLD_WAIT_MS: u64 = 30_000;
/// The same for a node attribute. It covers a normal join, so that `pcs node unstandby` right after a start is not applied
/// only to the outdated copy.
const URGENT_HOLD_WAIT_MS: u64 = 1_000;
/// Delay between the last change and the comparison of all copies, as upstream.
const COMPARE_AFTER_MS: u64 = 5_000;
/// Grace period after quorum loss before a node assumes that it is alone, in ms. A link flap ends within it, and the peers
/// would not have adopted changes made here.
const QUORUM_GRACE_MS: u64 = 1_000;
/// Maximum number of pending replies and changes; further ones are not delayed.
const MAX_WAITING: usize = 10_000;

/// The state that determines whether a client must keep waiting.
#[derive(Debug, Clone, Copy)]
pub struct Situation<'a> {
    pub now_ms: u64,
    pub replica: &'a Replica,
    pub is_quorate: bool,
    /// Sequence number of the latest completed write to the local disk.
    pub saved: u64,
}

/// The next action for a waiting client.
#[derive(Debug)]
pub enum Turn {
    /// Send the client's change to the group.
    Send(Document),
    /// Reply that the change was applied. `is_late`: it is not known to be on enough disks.
    Answer { change: Document, is_late: bool },
    /// Reply with an error: the change was applied here, but another partition's configuration may replace it.
    Fail(Document),
}

/// An applied change whose reply is still pending.
#[derive(Debug)]
struct Waiting {
    change: Document,
    /// The configuration version that includes the change.
    epochs: Epochs,
    /// The local disk write that includes the change.
    save: u64,
    /// The change was requested or applied with quorum. The client relies on that even if quorum is lost before the reply.
    had_quorum: bool,
    until_ms: u64,
}

/// A change that has not been applied yet.
#[derive(Debug)]
struct Held {
    change: Document,
    until_ms: u64,
}

/// The waiting clients. Call [`PendingReplies::poll`] after every event.
#[derive(Debug, Default)]
pub struct PendingReplies {
    waiting: Vec<Waiting>,
    held: Vec<Held>,
    compare_at_ms: Option<u64>,
    quorum: Quorum,
}

/// The last observed quorum state.
#[derive(Debug, Default)]
enum Quorum {
    /// Quorum has been absent for a while, or was never attained.
    #[default]
    Absent,
    Present,
    LostAt(u64),
}

impl PendingReplies {
    /// The next deadline, in ms.
    pub fn poll_timeout(&self) -> Option<u64> {
        let waiting = self.waiting.iter().map(|waiting| waiting.until_ms);
        let held = self.held.iter().map(|held| held.until_ms);
        let settled = match self.quorum {
            Quorum::LostAt(at) if !self.waiting.is_empty() => Some(at + QUORUM_GRACE_MS),
            _ => None,
        };
        waiting.chain(held).chain(self.compare_at_ms).chain(settled).min()
    }

    /// Records the quorum state; returns whether quorum was lost within the grace period.
    fn notice_quorum(&mut self, now_ms: u64, is_quorate: bool) -> bool {
        self.quorum = match self.quorum {
            _ if is_quorate => Quorum::Present,
            Quorum::Present => Quorum::LostAt(now_ms),
            Quorum::LostAt(at) if at + QUORUM_GRACE_MS > now_ms => Quorum::LostAt(at),
            Quorum::LostAt(_) | Quorum::Absent => Quorum::Absent,
        };
        matches!(self.quorum, Quorum::LostAt(_))
    }

    /// Records an applied client change; `save` is the number of the write that includes it.
    pub fn made(&mut self, now_ms: u64, change: Document, epochs: Epochs, save: u64) {
        let until_ms = if self.waiting.len() < MAX_WAITING { now_ms + ANSWER_WAIT_MS } else { now_ms };
        let had_quorum = WITH_QUORUM.is_in(change.root_element());
        self.waiting.push(Waiting { change, epochs, save, had_quorum, until_ms });
    }

    /// Records a client change that no node applied because the replicas differ.
    pub fn held(&mut self, now_ms: u64, change: Document) {
        let wait_ms = if URGENT.is_in(change.root_element()) { URGENT_HOLD_WAIT_MS } else { HOLD_WAIT_MS };
        let until_ms = if self.held.len() < MAX_WAITING { now_ms + wait_ms } else { now_ms };
        self.held.push(Held { change, until_ms });
    }

    /// Another configuration replaced the one that held the pending changes, so they are reapplied.
    pub fn overtaken(&mut self, now_ms: u64) {
        for Waiting { mut change, .. } in std::mem::take(&mut self.waiting) {
            AGAIN.set(&mut change);
            self.held(now_ms, change);
        }
    }

    /// The next action for a waiting client, oldest first.
    ///
    /// A client gets a success reply once its change is on the local disk and, with quorum, on enough disks that every later
    /// quorum includes it.
    pub fn poll(&mut self, situation: &Situation<'_>) -> Option<Turn> {
        let Situation { now_ms, replica, is_quorate, saved } = *situation;
        let is_unsure = self.notice_quorum(now_ms, is_quorate);
        let is_in_step = replica.is_in_step();
        let is_released = |held: &Held| is_in_step || !is_quorate || held.until_ms <= now_ms;
        if let Some(at) = self.held.iter().position(is_released) {
            let mut change = self.held.remove(at).change;
            hold(&mut change, is_in_step);
            return Some(Turn::Send(change));
        }

        // A change may be delivered just before a membership change, after Corosync has already reported the loss of quorum.
        let has_quorum = is_quorate || replica.is_quorate();
        for waiting in &mut self.waiting {
            waiting.had_quorum |= has_quorum;
        }

        let is_safe = |waiting: &Waiting| {
            waiting.save <= saved
                && if waiting.had_quorum { replica.is_kept(waiting.epochs) } else { !is_unsure }
        };
        let at = self.waiting.iter().position(|waiting| is_safe(waiting) || waiting.until_ms <= now_ms)?;
        let waiting = self.waiting.remove(at);
        let is_late = !is_safe(&waiting);

        // A slow disk loses nothing while a quorum has the change in memory. Without that, the change may be
        // discarded when the copies are compared, and the client must not rely on it.
        if is_late && waiting.had_quorum && !(is_quorate && is_in_step) {
            return Some(Turn::Fail(waiting.change));
        }
        Some(Turn::Answer { change: waiting.change, is_late })
    }

    /// Schedules a comparison of the replicas for when the CIB has been idle for a while.
    pub fn compare_later(&mut self, now_ms: u64) {
        self.compare_at_ms = Some(now_ms + COMPARE_AFTER_MS);
    }

    /// Whether the comparison of the replicas is due.
    pub fn is_time_to_compare(&mut self, now_ms: u64) -> bool {
        self.compare_at_ms.take_if(|at| *at <= now_ms).is_some()
    }
}

/// Records that a client requests a change while this node reports quorum. A node that has just been cut off learns so only
/// after the token timeout, and applies the change later still.
pub fn require_quorum(change: &mut Document) {
    WITH_QUORUM.set(change);
}

/// Sets whether a change is applied only when all members are in sync. Upstream Pacemaker applies it immediately.
pub fn hold(change: &mut Document, is_held: bool) {
    if is_held {
        HOLD.set(change);
    } else {
        change.remove_attr(change.root(), HOLD.name);
    }
}

#[cfg(test)]
mod tests {
    use base::NodeId;

    use super::*;
    use crate::{Event, Lineage, Moment, State};

    fn change() -> Document {
        Document::new("cib_command")
    }

    fn replica() -> Replica {
        let state = State { cib: crate::empty_cib(), lineage: Lineage::default(), base: None };
        Replica::new(NodeId(1), "n1", &[(NodeId(1), "n1".into()), (NodeId(2), "n2".into())], "life", state)
    }

    /// A node without quorum: only its own disk counts.
    fn at(now_ms: u64, saved: u64, replica: &Replica) -> Situation<'_> {
        Situation { now_ms, replica, is_quorate: false, saved }
    }

    #[test]
    fn a_reply_waits_for_the_disk_until_a_timeout() {
        let (mut answers, replica) = (PendingReplies::default(), replica());
        answers.made(0, change(), (0, 1), 1);
        answers.made(10, change(), (0, 2), 2);
        assert!(answers.poll(&at(20, 0, &replica)).is_none());
        assert!(matches!(answers.poll(&at(20, 1, &replica)), Some(Turn::Answer { is_late: false, .. })));
        assert!(answers.poll(&at(20, 1, &replica)).is_none());
        let due = answers.poll_timeout().unwrap();
        assert_eq!(due, 10 + ANSWER_WAIT_MS);
        assert!(matches!(answers.poll(&at(due, 1, &replica)), Some(Turn::Answer { is_late: true, .. })));
        assert_eq!(answers.poll_timeout(), None);
    }

    #[test]
    fn with_quorum_the_local_disk_is_not_enough() {
        let (mut answers, replica) = (PendingReplies::default(), replica());
        answers.made(0, change(), (0, 1), 1);
        assert!(answers.poll(&Situation { is_quorate: true, ..at(20, 1, &replica) }).is_none());
        // Quorum is lost before the reply: the other nodes may continue without the change.
        assert!(answers.poll(&at(20, 1, &replica)).is_none());
        let late = answers.poll(&at(ANSWER_WAIT_MS, 1, &replica));
        assert!(matches!(late, Some(Turn::Fail(_))));
    }

    #[test]
    fn a_change_during_a_brief_partition_needs_more_than_the_local_disk() {
        let (mut answers, replica) = (PendingReplies::default(), replica());
        let quorate = |now_ms| Situation { is_quorate: true, ..at(now_ms, 1, &replica) };
        assert!(answers.poll(&quorate(0)).is_none());
        assert!(answers.poll(&at(10, 1, &replica)).is_none(), "quorum is lost");
        answers.made(20, change(), (0, 1), 1);
        assert!(answers.poll(&at(30, 1, &replica)).is_none());
        assert_eq!(answers.poll_timeout(), Some(10 + QUORUM_GRACE_MS));
        // Quorum is regained, so the other nodes' disks count again.
        assert!(answers.poll(&quorate(40)).is_none());
        assert!(answers.poll(&at(50, 1, &replica)).is_none());
        assert!(answers.poll(&at(50 + QUORUM_GRACE_MS, 1, &replica)).is_none());
        // Quorum does not return: this node is alone.
        answers.made(2_000, change(), (0, 2), 1);
        assert!(matches!(answers.poll(&at(2_000, 1, &replica)), Some(Turn::Answer { is_late: false, .. })));
    }

    #[test]
    fn the_last_change_with_quorum_is_not_confirmed_by_the_own_disk() {
        let (mut answers, mut replica) = (PendingReplies::default(), replica());
        let moment = Moment { written: "", expects_copy: false, dc: None };
        replica.handle_members(&[NodeId(1), NodeId(2)]);
        replica.handle_members(&[NodeId(1)]);
        replica.handle_members(&[NodeId(1), NodeId(2)]);
        let question = replica.ask_for_copy("n1", Some(&[1, 2].map(NodeId).into()));
        let mut messages = vec![(1, question)];
        while let Some((from, message)) = messages.pop() {
            for event in replica.deliver(NodeId(from), "n1", &message, &moment) {
                match event {
                    Event::Send { message, .. } => messages.push((1, message)),
                    Event::Save => {
                        let kept = replica.tell_kept(replica.state().kept()).unwrap();
                        messages.extend([(1, kept.clone()), (2, kept)]);
                    }
                    _ => {}
                }
            }
            messages.extend(replica.ask_for_reports(false).map(|effect| (1, effect)));
        }
        assert!(replica.is_quorate());
        answers.made(0, change(), (0, 9), 1);
        assert!(answers.poll(&at(1, 1, &replica)).is_none(), "the others may not have it");
        replica.handle_members(&[NodeId(1)]);
        assert!(answers.poll(&at(2, 1, &replica)).is_none());
    }

    #[test]
    fn a_stalled_join_holds_a_node_attribute_only_briefly() {
        let mut replica = replica();
        replica.handle_members(&[NodeId(1), NodeId(2)]);
        let mut attribute = change();
        URGENT.set(&mut attribute);
        let mut answers = PendingReplies::default();
        answers.held(0, change());
        answers.held(0, attribute);

        let later = Situation { is_quorate: true, ..at(1_000, 0, &replica) };
        let Some(Turn::Send(sent)) = answers.poll(&later) else { panic!("it waits") };
        assert!(URGENT.is_in(sent.root_element()) && !HOLD.is_in(sent.root_element()));
        assert!(answers.poll(&later).is_none());
    }

    #[test]
    fn overtaken_changes_are_made_again() {
        let (mut answers, mut replica) = (PendingReplies::default(), replica());
        replica.handle_members(&[NodeId(1), NodeId(2)]);
        answers.made(0, change(), (0, 1), 1);
        answers.overtaken(5);
        assert!(
            answers.poll(&Situation { is_quorate: true, ..at(6, 1, &replica) }).is_none(),
            "the copies differ"
        );
        replica.handle_members(&[NodeId(1)]);
        let turn = answers.poll(&Situation { is_quorate: true, ..at(7, 1, &replica) });
        let Some(Turn::Send(change)) = turn else { panic!("it waits") };
        assert!(AGAIN.is_in(change.root_element()) && HOLD.is_in(change.root_element()));
    }

    #[test]
    fn a_change_that_was_requested_with_quorum_succeeds_only_with_quorum() {
        let replica = replica();
        for is_quorate in [false, true] {
            let mut answers = PendingReplies::default();
            let mut change = change();
            require_quorum(&mut change);
            answers.made(0, change, (0, 1), 1);
            assert!(answers.poll(&at(5_000, 1, &replica)).is_none());

            let late = answers.poll(&Situation { is_quorate, ..at(ANSWER_WAIT_MS, 1, &replica) }).unwrap();
            assert_eq!(matches!(late, Turn::Fail(_)), !is_quorate);
        }
    }
}
