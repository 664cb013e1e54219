//! Ends the silence of a fault once that fault has been repaired, so that the next one is reported again.

use std::collections::{BTreeMap, BTreeSet};

use crate::accepted::{Acceptance, Site};
use crate::keys::{Code, Key};
use crate::{Failover, Health, Level};

/// For how long a fault must be gone. This is also when its incident would have ended.
const REPAIRED_MS: u64 = 2_000;
/// The same after a time in which it could not be seen. A node reports its checks, links and disks some seconds after it has joined.
const VISIBLE_MS: u64 = 8_000;

#[derive(Debug)]
struct Watch {
    /// The faults that the key covered when it first covered any. It is empty if this keeper has not seen them.
    sites: BTreeSet<Site>,
    ends_ms: u64,
}

#[derive(Debug, Default)]
pub(super) struct Silences {
    /// A key that was set ahead of its fault has no entry.
    watches: BTreeMap<Key, Watch>,
    is_watching: bool,
}

impl Silences {
    /// The keys that have served their purpose. One that stays in the CIB is returned again later.
    pub fn ended(&mut self, health: &Health, now_ms: u64) -> Vec<Key> {
        let mut before = std::mem::take(&mut self.watches);
        let mut ended = Vec::new();
        for key in health.silenced.keys().filter(|key| !covers_risk(health, key)) {
            // A new keeper may have missed the repair, as when the whole cluster was restarted or upgraded.
            let is_inherited = !self.is_watching && matches!(key.code, Code::Node | Code::Degraded);
            let is_new = is_inherited || covered(health, key).next().is_some();
            let mut watch = match before.remove(key) {
                Some(watch) => watch,
                None if is_new => Watch { sites: BTreeSet::new(), ends_ms: now_ms + VISIBLE_MS },
                None => continue,
            };

            watch.update(health, key, now_ms);
            if now_ms >= watch.ends_ms {
                ended.push(key.clone());
                watch.ends_ms = now_ms + VISIBLE_MS;
            }
            self.watches.insert(key.clone(), watch);
        }
        self.is_watching = true;
        ended
    }
}

impl Watch {
    fn update(&mut self, health: &Health, key: &Key, now_ms: u64) {
        if self.sites.is_empty() {
            self.sites = covered(health, key).map(|it| it.site.clone()).collect();
        }

        let is_hidden = if self.sites.is_empty() {
            key.code == Code::Degraded && health.level > Level::Ok
        } else {
            self.sites.iter().any(|site| is_out_of_sight(health, site))
        };
        if is_hidden || !health.has_quorum() {
            self.ends_ms = now_ms + VISIBLE_MS;
        } else if self.sites.iter().any(|site| is_faulty(health, site)) {
            self.ends_ms = self.ends_ms.max(now_ms + REPAIRED_MS);
        }
    }
}

fn covered<'a>(health: &'a Health, key: &'a Key) -> impl Iterator<Item = &'a Acceptance> {
    health.acceptances.iter().filter(move |it| it.key == *key)
}

/// Whether the key also hides a risk of the configuration, which no repair ends.
fn covers_risk(health: &Health, key: &Key) -> bool {
    let has_tied_service = || health.primitives.values().any(|it| it.failover == Failover::Tied);
    match key.code {
        Code::Node | Code::Degraded => false,
        Code::NoSurvivor if key.subject.is_none() && has_tied_service() => true,
        Code::NoSurvivor | Code::LastVote | Code::Unfenceable => covered(health, key).any(|it| it.is_risk),
        _ => true,
    }
}

/// The health omits the lesser faults of a service that does not run, which is no repair.
fn is_faulty(health: &Health, (resource, node): &Site) -> bool {
    let is_idle = |id: &String| health.is_unsettled(id) || health.services.get(id) == Some(&Level::Stopped);
    let mut problems = health.problems.iter().chain(&health.accepted);
    problems.any(|it| it.resource == *resource && it.node == *node) || resource.as_ref().is_some_and(is_idle)
}

/// The health has no faults of a node that is away, or of the services on one that is out of use.
fn is_out_of_sight(health: &Health, (resource, node): &Site) -> bool {
    let Some(name) = node else { return false };
    let mut problems = health.problems.iter().chain(&health.accepted);
    problems.any(|it| it.is_missing_node() && it.node == *node)
        || health.leaving_nodes.contains(name)
        || (resource.is_some() && health.withdrawn_nodes.contains(name))
}
