//! Notices the exit of a process that a built-in agent has left running, so that a monitor can replace it at once.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use base::Task;
use executor::Operation;
use sys::poll::{Interest, Poller};

use crate::command::own_agent;
use crate::process::{Handle, Process};

/// A process may work for several resources.
struct Watcher {
    handle: Handle,
    resources: BTreeSet<String>,
}

pub(crate) struct Watchers {
    exits: Poller,
    by_pid: BTreeMap<i32, Watcher>,
    /// The resources whose process has exited.
    pub unwatched: BTreeSet<String>,
}

impl Watchers {
    /// `poller` reports `token` when [`Watchers::collect_exits`] is due.
    pub fn new(poller: &Poller, token: u64) -> sys::Result<Watchers> {
        let exits = Poller::new()?;
        poller.add(&exits, token, Interest::READ)?;
        Ok(Watchers { exits, by_pid: BTreeMap::new(), unwatched: BTreeSet::new() })
    }

    /// Call when an operation has ended. If its process cannot be followed, the next regular monitor notices the exit.
    pub fn follow(&mut self, operation: &Operation) {
        if operation.task != Task::Monitor || operation.interval_ms == 0 {
            return;
        }
        let Some(agent) = own_agent(&operation.agent) else { return };
        let Some(pid) = agents::watcher_pid(agent, &operation.resource) else { return };

        if !self.by_pid.contains_key(&pid)
            && let Some(handle) = Process::of(pid).and_then(Process::open)
            && self.exits.add(&handle, 0, Interest::READ).is_ok()
        {
            self.by_pid.insert(pid, Watcher { handle, resources: BTreeSet::new() });
        }
        if let Some(watcher) = self.by_pid.get_mut(&pid) {
            watcher.resources.insert(operation.resource.clone());
        }
    }

    pub fn collect_exits(&mut self) {
        let mut ready = Vec::new();
        if self.exits.wait(&mut ready, Some(Duration::ZERO)).is_err() || ready.is_empty() {
            return;
        }

        for (_, watcher) in self.by_pid.extract_if(.., |_, watcher| watcher.handle.has_exited()) {
            // A child that is being started may still have a copy of the descriptor, so closing it is not enough.
            let _ = self.exits.remove(&watcher.handle);
            self.unwatched.extend(watcher.resources);
        }
    }
}
