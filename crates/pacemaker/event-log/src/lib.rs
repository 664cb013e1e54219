//! What happened in a cluster, for people who ask afterwards.
//!
//! Every node sees the same messages in the same order, so each keeps the same story without telling the others:
//! [`Observer`] finds the [`Event`]s in those messages, an [`Entry`] is one of them with its time, as it stands in a file,
//! and [`Formatter`] says it in plain words, with how long something was away.

mod active;
mod attributes;
mod changes;
mod format;
mod observer;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

pub use active::{Active, active_on};
pub use changes::changes;
pub use format::{Effect, Formatter, seconds};
pub use observer::Observer;

/// Something that happened.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase", tag = "event")]
pub enum Event {
    /// The cluster was started on the node that keeps this story. What happened while it was away is not in it.
    Started {
        node: String,
    },
    /// The cluster was stopped on the node that keeps this story.
    Stopped {
        node: String,
    },
    Joined {
        node: String,
    },
    /// It has left as it was asked to.
    Left {
        node: String,
    },
    /// It is gone without a word. The engine tells how long it took to notice that.
    Lost {
        node: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        noticed_after_ms: Option<u64>,
        /// The resources that were active on it.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        resources: BTreeMap<String, Active>,
    },
    /// Pacemaker exited unexpectedly on a node that is still a Corosync member. Its resources keep running.
    Crashed {
        node: String,
    },
    /// A probe found a resource running.
    Found {
        resource: String,
        node: String,
        promoted: bool,
    },
    /// A transient node attribute that the scheduler reads has changed, and resource operations followed.
    Attribute {
        node: String,
        name: String,
        from: Option<String>,
        to: Option<String>,
    },
    /// The other nodes formed a ring without this one. It stalled, or they restarted within the token timeout.
    Stalled {
        node: String,
    },
    /// This part of the cluster may decide, or may not any more.
    Quorum {
        has: bool,
    },
    /// Somebody has tried to isolate a node, or to let it in again.
    Fenced {
        node: String,
        action: String,
        by: String,
        failure: Option<String>,
    },
    /// An operation of a resource that changed something, or failed.
    Operation {
        resource: String,
        operation: String,
        node: String,
        took_ms: u64,
        failure: Option<String>,
        /// The resource is a floating address: its node answers for it from the end of its start.
        #[serde(default, rename = "address", skip_serializing_if = "std::ops::Not::not")]
        is_address: bool,
    },
    /// Somebody has changed the configuration.
    Changed {
        user: String,
        client: String,
        node: String,
        changes: Vec<String>,
    },
    /// A kind that later versions know.
    #[serde(other)]
    Unknown,
}

/// An event with its time, in ms since 1970 by the clock of the node that keeps the story.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    pub at_ms: i64,
    #[serde(flatten)]
    pub event: Event,
    /// It was written afterwards, so it may follow later events in the file: another node reported it, or it turned out to
    /// be the cause of an operation.
    #[serde(default, rename = "late", skip_serializing_if = "std::ops::Not::not")]
    pub is_late: bool,
}

/// Puts entries of a file in order. Others than the late ones are in order, also where the clock was set back meanwhile.
#[must_use]
pub fn in_order(entries: Vec<Entry>) -> Vec<Entry> {
    let (mut late, usual): (Vec<Entry>, Vec<Entry>) = entries.into_iter().partition(|entry| entry.is_late);
    late.sort_by_key(|entry| entry.at_ms);
    let mut late = late.into_iter().peekable();
    let mut all = Vec::new();
    for entry in usual {
        while let Some(before) = late.next_if(|late| late.at_ms <= entry.at_ms) {
            all.push(before);
        }
        all.push(entry);
    }
    all.extend(late);
    all
}

impl Entry {
    /// The line of a file.
    #[must_use]
    pub fn to_line(&self) -> String {
        // Only a map whose keys are no texts cannot be written, and there is none.
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Reads a line; `None` for one that was not written to its end, or that only later versions understand.
    #[must_use]
    pub fn read(line: &str) -> Option<Entry> {
        serde_json::from_str(line).ok().filter(|entry: &Entry| entry.event != Event::Unknown)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_told_afterwards_stands_where_it_belongs() {
        let entry = |at_ms, is_late| Entry { at_ms, event: Event::Quorum { has: true }, is_late };
        // The clock was set back between the second and the third.
        let file = vec![
            entry(10, false),
            entry(90, false),
            entry(60, false),
            entry(20, true),
            entry(99, true),
            entry(15, true),
        ];
        let times: Vec<i64> = in_order(file).iter().map(|entry| entry.at_ms).collect();
        assert_eq!(times, [10, 15, 20, 90, 60, 99]);
    }

    #[test]
    fn lines_are_read_again_and_others_passed_over() {
        let changes = vec!["stonith-enabled=false".to_string()];
        let (user, client, node) = ("root".into(), "cibadmin".into(), "n1".into());
        let event = Event::Changed { user, client, node, changes };
        let entry = Entry { at_ms: 17, event, is_late: false };
        let line = entry.to_line();
        assert!(line.starts_with("{\"at_ms\":17,\"event\":\"changed\""), "{line}");
        assert_eq!(Entry::read(&line), Some(entry));
        for other in ["", "{", &line[..line.len() - 1], "{\"at_ms\":1,\"event\":\"of-later\",\"x\":[1]}"] {
            assert_eq!(Entry::read(other), None, "{other}");
        }
    }

    /// The file has every kind of entry of version 0.1.0 and is never regenerated.
    #[test]
    fn a_log_of_a_former_release_is_read_whole() {
        let stored = include_str!("../tests/stored/story.jsonl");
        let entries: Vec<Entry> = stored.lines().filter_map(Entry::read).collect();
        assert_eq!(entries.iter().map(|entry| entry.to_line() + "\n").collect::<String>(), stored);
        let mut formatter = Formatter::default();
        let told: Vec<String> = in_order(entries).iter().map(|entry| formatter.format(entry)).collect();
        assert!(told.contains(&"n2 was lost, noticed after 0.75 s; it ran vip".to_string()), "{told:?}");
    }
}
