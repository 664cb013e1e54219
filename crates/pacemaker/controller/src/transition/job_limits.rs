//! Per-node limits within a transition: concurrent jobs (`node-action-limit`, reduced under load) and concurrent live
//! migrations (`migration-limit`).
//!
//! The DC holds an action back instead of letting its node queue it. That way the action's timer does not run while it
//! waits, and aborting the transition drops it.

use std::collections::{BTreeMap, BTreeSet};

use crate::transition::Action;

/// An action's position in the graph, and its id.
type Entry = (usize, i32);

/// One limit on one node.
#[derive(Debug, Default)]
struct Pool {
    /// `None` for no limit.
    limit: Option<usize>,
    taken: usize,
    waiting: BTreeSet<Entry>,
}

impl Pool {
    fn is_full(&self) -> bool {
        self.limit.is_some_and(|limit| self.taken >= limit)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Limit {
    Jobs,
    Migrations,
}

/// The running and waiting actions of every node.
#[derive(Debug)]
pub(crate) struct Slots {
    migration_limit: Option<usize>,
    pools: BTreeMap<(Limit, String), Pool>,
}

/// The limits that an action counts towards. A live migration loads both its source and its target.
fn limits_of(action: &Action) -> Vec<(Limit, String)> {
    match action.migration.as_deref() {
        Some(ends) => [Limit::Jobs, Limit::Migrations]
            .into_iter()
            .flat_map(|limit| ends.iter().map(move |node| (limit, node.clone())))
            .collect(),
        None if action.is_job => vec![(Limit::Jobs, action.job_node().to_string())],
        None => Vec::new(),
    }
}

impl Slots {
    /// A `migration_limit` of 0 means no limit.
    pub fn new(migration_limit: usize) -> Slots {
        Slots { migration_limit: Some(migration_limit).filter(|limit| *limit > 0), pools: BTreeMap::new() }
    }

    pub fn set_job_limit(&mut self, node: &str, limit: usize) {
        self.pool((Limit::Jobs, node.to_string())).limit = Some(limit);
    }

    fn pool(&mut self, key: (Limit, String)) -> &mut Pool {
        let limit = self.migration_limit.filter(|_| key.0 == Limit::Migrations);
        self.pools.entry(key).or_insert_with(|| Pool { limit, ..Pool::default() })
    }

    /// Takes the earliest action that is in `ready` or waits for a slot that is free now.
    pub fn next(&mut self, ready: &mut BTreeSet<Entry>) -> Option<i32> {
        let free = self.pools.values_mut().filter(|pool| !pool.is_full()).map(|pool| &mut pool.waiting);
        let queues = free.chain([ready]).filter(|queue| !queue.is_empty());
        queues.min_by_key(|queue| queue.first().copied())?.pop_first().map(|(_, id)| id)
    }

    /// Counts an action as running, or makes it wait and returns false.
    pub fn admit(&mut self, action: &Action) -> bool {
        let limits = limits_of(action);
        if let Some(full) = limits.iter().find(|key| self.pools.get(key).is_some_and(Pool::is_full)) {
            self.pool(full.clone()).waiting.insert((action.place, action.id));
            return false;
        }
        for key in limits {
            self.pool(key).taken += 1;
        }
        true
    }

    /// An admitted action has ended.
    pub fn release(&mut self, action: &Action) {
        for key in limits_of(action) {
            let pool = self.pool(key);
            pool.taken = pool.taken.saturating_sub(1);
        }
    }

    /// Drops the waiting actions that `keep` rejects.
    pub fn retain(&mut self, keep: impl Fn(i32) -> bool) {
        for pool in self.pools.values_mut() {
            pool.waiting.retain(|(_, id)| keep(*id));
        }
    }

    pub fn has_waiting(&self) -> bool {
        self.pools.values().any(|pool| !pool.waiting.is_empty())
    }
}
