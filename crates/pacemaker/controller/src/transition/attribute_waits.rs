//! Attributes that must be in the CIB before the next scheduler run: fail counts and shutdown requests. An entry named after
//! a resource waits for the removal of its history.

use std::collections::{BTreeMap, BTreeSet};

/// Node and attribute. Attribute ids have spaces and punctuation replaced, so names are compared without them.
type Key = (String, String);

fn key(node: &str, attribute: &str) -> Key {
    (node.to_string(), attribute.replace([':', '#', ' '], "."))
}

/// The awaited attributes, each with its own deadline. Many resources may fail at once, so no method scans all entries.
#[derive(Debug, Default)]
pub(crate) struct Waits {
    until: BTreeMap<Key, u64>,
    order: BTreeSet<(u64, Key)>,
}

impl Waits {
    pub fn add(&mut self, node: &str, attribute: &str, until_ms: u64) {
        let key = key(node, attribute);
        if let Some(old_ms) = self.until.insert(key.clone(), until_ms) {
            self.order.remove(&(old_ms, key.clone()));
        }
        self.order.insert((until_ms, key));
    }

    /// Ends the wait: the attribute is in the CIB.
    pub fn end(&mut self, node: &str, attribute: &str) {
        let key = key(node, attribute);
        if let Some(until_ms) = self.until.remove(&key) {
            self.order.remove(&(until_ms, key));
        }
    }

    /// Drops the waits that have timed out.
    pub fn expire(&mut self, now_ms: u64) {
        while let Some((until_ms, key)) = self.order.pop_first() {
            if until_ms > now_ms {
                self.order.insert((until_ms, key));
                return;
            }
            self.until.remove(&key);
        }
    }

    pub fn clear(&mut self) {
        *self = Waits::default();
    }

    pub fn is_empty(&self) -> bool {
        self.until.is_empty()
    }

    pub fn next_ms(&self) -> Option<u64> {
        self.order.first().map(|(until_ms, _)| *until_ms)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wait_ends_with_the_attribute_or_with_its_time() {
        let mut waits = Waits::default();
        waits.add("1", "fail-count-a#start_0", 500);
        waits.add("1", "fail-count-b#start_0", 600);
        waits.add("2", "shutdown", 700);
        waits.add("1", "fail-count-a#start_0", 800);
        waits.end("1", "fail-count-b.start_0");
        waits.end("1", "shutdown");
        assert_eq!(waits.next_ms(), Some(700));
        waits.expire(700);
        assert_eq!((waits.next_ms(), waits.is_empty()), (Some(800), false));
        waits.end("1", "fail-count-a#start_0");
        assert!(waits.is_empty() && waits.next_ms().is_none());
    }
}
