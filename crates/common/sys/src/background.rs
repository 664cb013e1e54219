//! Calls that may never return, such as reads from a hung mount or from a name service, on behalf of an event loop.
//!
//! Each call has a thread of its own, so one that hangs does not delay the others. [`Jobs`] delivers results through the
//! poller. [`Lookup`] is for callers that need an answer on the spot.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use crate::poll::{EventFd, Interest, Poller};

/// The most threads of one [`Jobs`], and the most keys of one [`Lookup`].
const CALLS_MAX: usize = 4_096;
/// How long a lookup is waited for.
const WAIT: Duration = Duration::from_secs(2);
/// The same if there is an earlier answer, or if another lookup hangs already.
const SHORT_WAIT: Duration = Duration::from_millis(100);

/// How a job has ended.
#[derive(Debug, PartialEq, Eq)]
pub enum JobEnd<T> {
    Done(T),
    Cancelled,
}

/// Running jobs, each under a key that the caller does not reuse.
#[derive(Debug)]
pub struct Jobs<K, T> {
    awaited: BTreeSet<K>,
    cancelled: Vec<K>,
    sender: Sender<(K, T)>,
    results: Receiver<(K, T)>,
    /// Each thread has a reference.
    wake: Arc<EventFd>,
}

impl<K: Ord + Copy + Send + 'static, T: Send + 'static> Jobs<K, T> {
    /// The poller reports `token` when [`Jobs::take`] has something.
    pub fn new(poller: &Poller, token: u64) -> crate::Result<Self> {
        let wake = Arc::new(EventFd::new()?);
        poller.add(&*wake, token, Interest::READ)?;
        let (sender, results) = channel();
        Ok(Jobs { awaited: BTreeSet::new(), cancelled: Vec::new(), sender, results, wake })
    }

    pub fn start(&mut self, key: K, job: impl FnOnce() -> T + Send + 'static) -> io::Result<()> {
        if Arc::strong_count(&self.wake) > CALLS_MAX {
            return Err(io::Error::other("too many earlier calls are still waiting for a file system"));
        }
        let sender = self.sender.clone();
        let wake = self.wake.clone();
        std::thread::Builder::new().spawn(move || {
            if sender.send((key, job())).is_ok() {
                wake.notify();
            }
        })?;
        self.awaited.insert(key);
        Ok(())
    }

    /// Ends the wait for a job, if there is one. Its thread runs on, and its result is discarded.
    pub fn cancel(&mut self, key: K) {
        if self.awaited.remove(&key) {
            self.cancelled.push(key);
            self.wake.notify();
        }
    }

    /// The jobs that have ended. Each is reported once.
    pub fn take(&mut self) -> Vec<(K, JobEnd<T>)> {
        self.wake.clear();
        let mut ended: Vec<_> = self.cancelled.drain(..).map(|key| (key, JobEnd::Cancelled)).collect();
        for (key, result) in self.results.try_iter() {
            if self.awaited.remove(&key) {
                ended.push((key, JobEnd::Done(result)));
            }
        }
        ended
    }
}

#[derive(Debug)]
struct Entry<V> {
    answer: Option<V>,
    /// Set while a thread is asking: when callers stop waiting for it.
    deadline: Option<Instant>,
}

/// Questions of one kind. A question that hangs costs one bounded wait, and is not asked again until it has returned.
#[derive(Debug, Default)]
pub struct Lookup<K, V> {
    entries: Mutex<BTreeMap<K, Entry<V>>>,
    answered: Condvar,
}

impl<K: Ord + Clone + Send, V: Clone + Send> Lookup<K, V> {
    pub const fn new() -> Self {
        Lookup { entries: Mutex::new(BTreeMap::new()), answered: Condvar::new() }
    }

    /// The answer of `ask`, or if that takes too long, its previous answer for this key.
    pub fn latest(&'static self, key: K, ask: impl FnOnce(&K) -> V + Send + 'static) -> Option<V> {
        self.get(key, ask, true)
    }

    /// The answer of `ask`, unless that takes too long.
    pub fn current(&'static self, key: K, ask: impl FnOnce(&K) -> V + Send + 'static) -> Option<V> {
        self.get(key, ask, false)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<K, Entry<V>>> {
        self.entries.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn get(
        &'static self,
        key: K,
        ask: impl FnOnce(&K) -> V + Send + 'static,
        accepts_old: bool,
    ) -> Option<V> {
        let mut entries = self.lock();
        if entries.len() >= CALLS_MAX {
            entries.retain(|_, entry| entry.deadline.is_some());
        }
        if entries.len() >= CALLS_MAX {
            return None;
        }

        let now = Instant::now();
        let has_hung = entries.values().any(|entry| entry.deadline.is_some_and(|deadline| deadline <= now));
        let entry = entries.entry(key.clone()).or_insert(Entry { answer: None, deadline: None });
        if entry.deadline.is_none() && self.begin(key.clone(), ask).is_ok() {
            let has_fallback = accepts_old && entry.answer.is_some();
            entry.deadline = Some(now + if has_fallback || has_hung { SHORT_WAIT } else { WAIT });
        }

        let wait = entry.deadline.map_or(Duration::ZERO, |deadline| deadline.saturating_duration_since(now));
        let deadline = entry.deadline;
        let (entries, waited) = self
            .answered
            .wait_timeout_while(entries, wait, |all| {
                all.get(&key).is_some_and(|entry| entry.deadline == deadline)
            })
            .unwrap_or_else(PoisonError::into_inner);
        if waited.timed_out() && !accepts_old {
            return None;
        }
        entries.get(&key)?.answer.clone()
    }

    fn begin(&'static self, key: K, ask: impl FnOnce(&K) -> V + Send + 'static) -> io::Result<()> {
        std::thread::Builder::new().spawn(move || {
            let answer = Some(ask(&key));
            self.lock().insert(key, Entry { answer, deadline: None });
            self.answered.notify_all();
        })?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_hung_job_delays_no_other_and_can_be_cancelled() {
        let poller = Poller::new().unwrap();
        let mut jobs = Jobs::new(&poller, 0).unwrap();
        let next = |jobs: &mut Jobs<u8, bool>| {
            poller.wait(&mut Vec::new(), None).unwrap();
            jobs.take()
        };
        let (release, hang) = channel::<()>();
        jobs.start(1, move || hang.recv().is_ok()).unwrap();
        jobs.start(2, || true).unwrap();
        assert_eq!(next(&mut jobs), [(2, JobEnd::Done(true))]);

        jobs.cancel(1);
        assert_eq!(next(&mut jobs), [(1, JobEnd::Cancelled)]);
        drop(release);
        assert_eq!(next(&mut jobs), []);
    }

    #[test]
    fn a_hung_lookup_gives_the_previous_answer_and_is_not_repeated() {
        static LOOKUP: Lookup<(), u8> = Lookup::new();
        assert_eq!(LOOKUP.latest((), |()| 1), Some(1));

        let (_release, hang) = channel();
        assert_eq!(LOOKUP.latest((), move |()| hang.recv().unwrap_or(2)), Some(1));
        assert_eq!(LOOKUP.latest((), |()| 3), Some(1));
        assert_eq!(LOOKUP.current((), |()| 4), None);
    }
}
