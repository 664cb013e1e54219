//! Ends the silence of a node that has recovered, so that its next loss opens an incident again.

use std::collections::BTreeMap;

use crate::Health;
use crate::keys::{Code, Key};

/// How long the node must be healthy. It reports its links and disks only some seconds after it has joined.
const HEALTHY_MS: u64 = 8_000;

#[derive(Debug, Default)]
pub(super) struct Silences {
    /// When the node of each key was last seen with a problem. A node that was silenced ahead of its absence has no entry.
    troubled_ms: BTreeMap<Key, u64>,
    is_watching: bool,
}

impl Silences {
    /// The keys that have served their purpose. One that stays in the CIB is returned again later.
    pub fn ended(&mut self, health: &Health, now_ms: u64) -> Vec<Key> {
        let before = std::mem::take(&mut self.troubled_ms);
        let mut ended = Vec::new();
        for key in health.silenced.keys().filter(|key| key.code == Code::Node && key.subject.is_some()) {
            let mut problems = health.problems.iter().chain(&health.accepted);
            // A new keeper may have missed the return, as when the whole cluster was restarted.
            let is_troubled = !self.is_watching
                || !health.has_quorum()
                || problems.any(|it| it.resource.is_none() && it.node == key.subject);

            let since_ms = match before.get(key) {
                _ if is_troubled => now_ms,
                Some(since_ms) if now_ms < since_ms + HEALTHY_MS => *since_ms,
                Some(_) => {
                    ended.push(key.clone());
                    now_ms
                }
                None => continue,
            };
            self.troubled_ms.insert(key.clone(), since_ms);
        }
        self.is_watching = true;
        ended
    }
}
