//! The process groups of the daemon: one connection per group, sends in order, retried while Corosync is busy.

use std::collections::VecDeque;
use std::os::fd::BorrowedFd;
use std::time::Duration;

use base::NodeId;
use corosync_client::{Cpg, CpgEvent, Error, Guarantee, Losses};
use pacemaker_core::{Group, Members};
use pacemaker_wire::PeerMessage;

/// Maximum queued messages per group while Corosync is busy.
const MAX_QUEUED: usize = 10_000;

/// A group's NUL-terminated CPG name, and the daemon type of its messages.
pub(crate) fn facts(group: Group) -> (&'static [u8], i32) {
    match group {
        Group::Cib => (b"cib\0", 3),
        Group::Controller => (b"crmd\0", 4),
        Group::Attributes => (b"attrd\0", 5),
        Group::Fencer => (b"stonith-ng\0", 9),
        Group::Manager => (b"pacemakerd\0", 1),
    }
}

/// One group's connection.
#[derive(Debug)]
pub struct Member {
    pub group: Group,
    cpg: Cpg,
    queue: VecDeque<Vec<u8>>,
    /// How much of the first queued message Corosync has accepted.
    sent: usize,
    counter: u32,
    own_name: String,
    pub departure: Departure,
}

/// What all members know alike about the latest change of a group's membership.
#[derive(Debug, Clone, Default)]
pub struct Departure {
    /// Corosync reports a new ring after the departures that it caused, so while those are handled, this is the old one.
    ring: String,
    processes: String,
}

impl Departure {
    /// The id of the event if nodes were lost. It is the same on both sides of a partition.
    pub fn ring_id(&self) -> String {
        event_log::short_id(&self.ring)
    }

    /// The id of the event if only a process has ended.
    pub fn process_id(&self) -> String {
        event_log::short_id(&format!("{}{}", self.ring, self.processes))
    }

    fn follow(&mut self, event: Option<&CpgEvent>) {
        match event {
            Some(CpgEvent::Ring { ring, .. }) => self.ring = format!("{}.{}", ring.node, ring.sequence),
            Some(CpgEvent::Membership { left, .. }) => {
                self.processes = left.iter().map(|it| format!(" {}.{}", it.node, it.pid)).collect();
            }
            _ => {}
        }
    }
}

/// What a group reports.
#[derive(Debug)]
pub enum GroupEvent {
    Message {
        node: NodeId,
        message: PeerMessage,
    },
    Members(Members),
    /// A message that cannot be read.
    Garbled {
        node: NodeId,
        reason: String,
    },
}

impl Member {
    /// # Errors
    /// Any Corosync error.
    pub fn join(group: Group, own_name: &str) -> Result<Member, Error> {
        let mut cpg = Cpg::open()?;
        cpg.join(facts(group).0, group == Group::Controller)?;
        Ok(Member {
            group,
            cpg,
            queue: VecDeque::new(),
            sent: 0,
            counter: 0,
            own_name: own_name.to_string(),
            departure: Departure::default(),
        })
    }

    pub fn fd(&self) -> BorrowedFd<'_> {
        self.cpg.fd()
    }

    /// Queues a message for one node (by name) or all.
    ///
    /// # Errors
    /// [`Error::TryAgain`] if the queue is full, which means that Corosync is stuck.
    pub fn send(&mut self, to: Option<&str>, text: String) -> Result<(), Error> {
        if self.queue.len() >= MAX_QUEUED {
            return Err(Error::TryAgain);
        }
        self.counter = self.counter.wrapping_add(1);
        let message = PeerMessage {
            to_id: NodeId::NONE,
            to_name: to.unwrap_or("").to_string(),
            from_id: NodeId::NONE,
            from_pid: std::process::id(),
            from_name: self.own_name.clone(),
            kind: facts(self.group).1,
            message_id: self.counter,
            text,
        };
        self.queue.push_back(message.encode());
        self.flush()
    }

    /// Sends as many queued messages as Corosync accepts.
    ///
    /// # Errors
    /// Any Corosync error except "try again".
    pub fn flush(&mut self) -> Result<(), Error> {
        self.cpg.set_retry(Duration::ZERO);
        while let Some(frame) = self.queue.front() {
            match self.cpg.mcast_on(Guarantee::Agreed, frame, &mut self.sent) {
                Ok(()) => {
                    self.sent = 0;
                    self.queue.pop_front();
                }
                Err(Error::TryAgain) => return Ok(()),
                Err(error) => return Err(error),
            }
        }
        Ok(())
    }

    /// Whether a message that is not essential may be queued.
    pub fn has_room(&self) -> bool {
        self.queue.len() < MAX_QUEUED / 2
    }

    pub fn has_queue(&self) -> bool {
        !self.queue.is_empty()
    }

    /// The next event.
    ///
    /// # Errors
    /// Any Corosync error; the connection is then unusable.
    pub fn poll(&mut self) -> Result<Option<GroupEvent>, Error> {
        next(|| self.cpg.poll_event().inspect(|event| self.departure.follow(event.as_ref())))
    }
}

/// The next relevant event. Returns `None` only when the queue is empty, because until then Corosync assumes that we are
/// awake and sends no wakeup.
fn next(mut poll: impl FnMut() -> Result<Option<CpgEvent>, Error>) -> Result<Option<GroupEvent>, Error> {
    while let Some(event) = poll()? {
        if let Some(event) = report(event) {
            return Ok(Some(event));
        }
    }
    Ok(None)
}

/// Translates a group event, if it is relevant. Ring changes come from the quorum service instead.
fn report(event: CpgEvent) -> Option<GroupEvent> {
    match event {
        CpgEvent::Message { node, data, .. } => Some(match PeerMessage::decode(&data) {
            Ok(message) => GroupEvent::Message { node, message },
            Err(error) => GroupEvent::Garbled { node, reason: error.to_string() },
        }),
        CpgEvent::Membership { members, left, .. } => {
            let Losses { dead, hosts_up, after_pause, had_automatic_timeout } = Losses::of(&left);
            // A node may have two processes in a group: see `stand_in.rs`.
            let mut nodes: Vec<NodeId> = Vec::new();
            for member in &members {
                if !nodes.contains(&member.node) {
                    nodes.push(member.node);
                }
            }
            Some(GroupEvent::Members(Members { nodes, dead, hosts_up, after_pause, had_automatic_timeout }))
        }
        CpgEvent::Ring { .. } => None,
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used, reason = "tests report failure by panicking")]
mod tests {
    use corosync_client::RingId;

    use super::*;

    #[test]
    fn events_after_a_ring_change_are_drained() {
        let ring = || CpgEvent::Ring {
            ring: RingId { node: NodeId(1), sequence: 4 },
            members: vec![NodeId(1), NodeId(2)],
        };
        let message =
            CpgEvent::Message { group: b"cib\0".to_vec(), node: NodeId(2), pid: 5, data: vec![1, 2, 3] };
        let mut waiting = VecDeque::from([ring(), ring(), message, ring()]);
        let first = next(|| Ok(waiting.pop_front())).unwrap();
        assert!(matches!(first, Some(GroupEvent::Garbled { node: NodeId(2), .. })), "{first:?}");
        assert!(next(|| Ok(waiting.pop_front())).unwrap().is_none());
        assert!(waiting.is_empty(), "the ring's event was left");
    }
}
