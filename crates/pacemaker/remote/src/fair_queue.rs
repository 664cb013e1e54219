//! The messages of IPC sessions that wait for room on a link.
//!
//! A link also carries monitors and results, and a remote node whose link fails is fenced. Tools must therefore neither fill
//! it nor make it wait: their messages stay here, and a session that exceeds the limit is closed.

use std::collections::BTreeMap;

/// The most that all sessions of one link may have waiting, in bytes.
const MAX_BYTES: usize = 64 << 20;

#[derive(Debug, Default, Clone, Copy)]
struct Share {
    /// The position of the session's last message.
    end: u64,
    bytes: usize,
    messages: usize,
}

/// Fair queueing by size: a small message overtakes the large ones of other sessions, and each session keeps its order.
#[derive(Debug)]
pub(crate) struct FairQueue<T> {
    /// By position and arrival: session, size and message.
    waiting: BTreeMap<(u64, u64), (String, usize, T)>,
    shares: BTreeMap<String, Share>,
    /// The position of the message that left last.
    position: u64,
    arrivals: u64,
    bytes: usize,
}

impl<T> Default for FairQueue<T> {
    fn default() -> Self {
        FairQueue { waiting: BTreeMap::new(), shares: BTreeMap::new(), position: 0, arrivals: 0, bytes: 0 }
    }
}

impl<T> FairQueue<T> {
    pub fn is_empty(&self) -> bool {
        self.waiting.is_empty()
    }

    /// An urgent message overtakes those of all other sessions.
    pub fn push(&mut self, session: &str, bytes: usize, is_urgent: bool, message: T) {
        let share = self.shares.entry(session.to_string()).or_default();
        share.end = share.end.max(self.position) + if is_urgent { 0 } else { bytes as u64 };
        share.bytes += bytes;
        share.messages += 1;
        self.bytes += bytes;
        self.arrivals += 1;
        self.waiting.insert((share.end, self.arrivals), (session.to_string(), bytes, message));
    }

    /// Takes the first message that `can_leave` accepts, with its size.
    pub fn pop(&mut self, can_leave: impl Fn(&T) -> bool) -> Option<(T, usize)> {
        let key = *self.waiting.iter().find(|(_, (_, _, message))| can_leave(message))?.0;
        let (session, bytes, message) = self.waiting.remove(&key)?;
        self.position = self.position.max(key.0);
        self.bytes -= bytes;
        let share = self.shares.get_mut(&session)?;
        share.bytes -= bytes;
        share.messages -= 1;
        if share.messages == 0 {
            self.shares.remove(&session);
        }
        Some((message, bytes))
    }

    pub fn discard(&mut self, session: &str) {
        if let Some(share) = self.shares.remove(session) {
            self.bytes -= share.bytes;
            self.waiting.retain(|_, (owner, _, _)| owner != session);
        }
    }

    /// If too much is waiting, discards the messages of the session that has most. The caller must close that session.
    pub fn evict(&mut self) -> Option<String> {
        if self.bytes <= MAX_BYTES {
            return None;
        }
        let session = self.shares.iter().max_by_key(|(_, share)| share.bytes)?.0.clone();
        self.discard(&session);
        Some(session)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_and_urgent_messages_overtake_only_other_sessions() {
        let mut queue = FairQueue::default();
        queue.push("big", 1_000, false, "big 1");
        queue.push("big", 1, false, "big 2");
        queue.push("small", 10, false, "small");
        queue.push("sbd", 5_000, true, "sbd");
        let order: Vec<&str> = std::iter::from_fn(|| Some(queue.pop(|_| true)?.0)).collect();
        assert_eq!(order, ["sbd", "small", "big 1", "big 2"]);
        assert!(queue.bytes == 0 && queue.shares.is_empty());
    }

    #[test]
    fn the_session_with_most_bytes_is_evicted() {
        let mut queue = FairQueue::default();
        queue.push("big", MAX_BYTES, false, ());
        assert_eq!(queue.evict(), None);
        queue.push("small", 1, false, ());
        assert_eq!((queue.evict().as_deref(), queue.evict()), (Some("big"), None));
        assert!(!queue.is_empty());
    }
}
