//! The cluster's event log.
//!
//! Every node receives the same messages in the same order, so each writes the same log. What only one node knows, such as
//! the DC's decisions or an agent's errors, that node announces to the others.
//! [`Observer`] finds the [`Event`]s in those messages, an [`Entry`] is an event with its time as stored in the file, and
//! [`Formatter`] turns entries into sentences with downtimes.

mod active;
mod attributes;
mod change;
mod changes;
pub mod decision;
pub mod diagnosis;
mod format;
pub mod health;
pub mod history;
pub mod incident;
mod mask;
pub mod notification;
mod observer;
mod remotes;

use std::collections::BTreeMap;

use base::FenceAction;
use serde::{Deserialize, Serialize};

pub use active::{Active, active_on};
pub use attributes::Attributes;
pub use change::{Change, ChangeAction, ChangedElement};
pub use changes::{changes, changes_hiding, target_roles};
pub use format::{Effect, Formatter, attribute_change, one_line, seconds};
pub use mask::Mask;
pub use observer::Observer;

/// Holds the entries that follow those on the disk, while the disk cannot be written.
pub const OVERFLOW_DIRECTORY: &str = "/run/relevo-events";

/// The client name under which the DC requests fencing.
pub const DC_CLIENT: &str = "pacemaker-controld";

/// An event. Its serialised form is stored on disk and must not change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase", tag = "event")]
pub enum Event {
    /// The cluster was started on the local node. Events from while it was down are missing.
    Started {
        node: String,
    },
    /// The cluster was stopped on the local node.
    Stopped {
        node: String,
    },
    Joined {
        node: String,
    },
    /// A node has shut down cleanly.
    Left {
        node: String,
    },
    /// A node has disappeared. Corosync reports how long the detection took.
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
    /// A check has begun to fail on a node, or passes again. `resource` is its virtual IP, or the check itself if it has several.
    Check {
        resource: String,
        node: String,
        failure: Option<String>,
    },
    /// The other nodes formed a ring without this one. It stalled, or they restarted within the token timeout.
    Stalled {
        node: String,
    },
    /// This partition has gained or lost quorum.
    Quorum {
        has: bool,
    },
    /// The program `client` on the node `origin` has asked for a node to be fenced.
    #[serde(rename = "fencing-requested")]
    FencingRequested {
        node: String,
        action: String,
        client: String,
        origin: String,
        /// Unknown for the DC, and for the clients of an upstream fencer.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        user: Option<String>,
        /// The node was still a member.
        #[serde(rename = "member")]
        is_member: bool,
    },
    /// An attempt to fence or unfence a node.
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
        /// Whether the resource is a virtual IP, which answers as soon as its start has completed.
        #[serde(default, rename = "address", skip_serializing_if = "std::ops::Not::not")]
        is_address: bool,
        /// For a failure of a clone instance: where the clone was active.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        active: Option<Active>,
        /// For a failure of a recurring monitor: its interval.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        interval_ms: Option<u64>,
    },
    /// The last errors that the agent of a failed operation wrote. The entry has the id of that operation's.
    #[serde(rename = "agent-output")]
    AgentOutput {
        resource: String,
        operation: String,
        node: String,
        lines: Vec<String>,
    },
    /// A probe found a failed resource stopped.
    Cleared {
        resource: String,
        node: String,
    },
    /// The primitives that a configuration change has disabled or deleted, and those that it has enabled or created.
    #[serde(rename = "target-roles")]
    TargetRoles {
        disabled: Vec<String>,
        enabled: Vec<String>,
    },
    /// What has become of the connections to a virtual IP that has left a node.
    Connections {
        address: std::net::IpAddr,
        /// The node that has finished or reset them.
        node: String,
        finished: usize,
        reset: usize,
        /// The node that had them, if it could not reset them itself.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        former: Option<String>,
    },
    Decided(decision::Decision),
    /// A change of the faults. It tells the availability of failed checks, and earlier releases derive incidents from it.
    Health(health::Report),
    /// All that is wrong with a node's disks and links.
    Host {
        node: String,
        faults: Vec<health::Problem>,
    },
    Notified(notification::Attempt),
    /// The configuration was changed.
    Changed {
        user: String,
        client: String,
        node: String,
        /// In the stored form of [`Change`].
        changes: Vec<String>,
        /// The client's connection to the CIB. Release 0.4.0 did not record it.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        connection: Option<String>,
        /// The command, in the notation of its request. Upstream's programs and release 0.5.0 name none.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        command: Option<String>,
    },
    /// An event of a later version.
    #[serde(other)]
    Unknown,
}

impl Event {
    /// Whether it only serves incidents and availability, and is omitted from lists of events.
    #[must_use]
    pub fn is_internal(&self) -> bool {
        match self {
            Event::Cleared { .. }
            | Event::TargetRoles { .. }
            | Event::Decided(_)
            | Event::Health(_)
            | Event::Host { .. }
            | Event::Unknown => true,
            Event::Notified(attempt) => attempt.failure.is_none(),
            _ => false,
        }
    }

    /// For a failed monitor: how long ago the previous one has passed, at most.
    #[must_use]
    pub fn since_last_monitor_ms(&self) -> Option<u64> {
        let Event::Operation { interval_ms, took_ms, .. } = self else { return None };
        interval_ms.map(|ms| ms.saturating_add(*took_ms))
    }

    /// The problems that the DC has found, if it is an event that lists them.
    pub(crate) fn problems(&self) -> Option<&[health::Problem]> {
        match self {
            Event::Health(report) => Some(&report.faults),
            Event::Decided(decision) => Some(&decision.problems),
            _ => None,
        }
    }

    /// The texts that come from agents and checks, and may therefore contain secrets.
    pub fn agent_texts(&mut self) -> Vec<&mut String> {
        match self {
            Event::Operation { failure, .. }
            | Event::Check { failure, .. }
            | Event::Fenced { failure, .. } => failure.iter_mut().collect(),
            Event::Health(health::Report { faults: problems, .. })
            | Event::Decided(decision::Decision { problems, .. }) => {
                problems.iter_mut().filter_map(|problem| problem.detail.as_mut()).collect()
            }
            _ => Vec::new(),
        }
    }

    /// Whether it reports that something went wrong, or fencing.
    #[must_use]
    pub fn is_failure(&self) -> bool {
        match self {
            Event::Operation { failure, .. } | Event::Check { failure, .. } => failure.is_some(),
            Event::Notified(attempt) => attempt.failure.is_some(),
            Event::Fenced { action, failure, .. } => {
                FenceAction::parse(action) != Some(FenceAction::On) || failure.is_some()
            }
            Event::Lost { .. }
            | Event::Crashed { .. }
            | Event::Stalled { .. }
            | Event::Quorum { has: false }
            | Event::FencingRequested { .. }
            | Event::AgentOutput { .. } => true,
            _ => false,
        }
    }
}

/// An [`Entry::id`] from facts that all nodes know alike.
#[must_use]
pub fn short_id(facts: &str) -> String {
    const DIGITS: usize = 8;
    xml::md5_hex(facts.as_bytes()).chars().take(DIGITS).collect()
}

/// An event with its Unix time in ms, by the local clock.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    pub at_ms: i64,
    #[serde(flatten)]
    pub event: Event,
    /// It was written afterwards, so it may follow later events in the file: another node reported it, or it turned out to
    /// be the cause of an operation.
    #[serde(default, rename = "late", skip_serializing_if = "std::ops::Not::not")]
    pub is_late: bool,
    /// Identifies the failure, membership change, fencing or decision alike on all nodes. For a configuration change, it is
    /// the epoch.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub id: Option<String>,
}

/// Sorts late entries into place. The others keep their order, even if the clock was set back.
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
    #[must_use]
    pub fn new(at_ms: i64, event: Event) -> Entry {
        Entry { at_ms, event, is_late: false, id: None }
    }

    /// The entry as a line of the file.
    #[must_use]
    pub fn to_line(&self) -> String {
        // Serialisation fails only for maps with non-string keys, and there are none.
        serde_json::to_string(self).unwrap_or_default()
    }

    /// Parses a line. Returns `None` if it is truncated, or comes from a later version.
    #[must_use]
    pub fn read(line: &str) -> Option<Entry> {
        serde_json::from_str(line).ok().filter(|entry: &Entry| entry.event != Event::Unknown)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn late_events_are_sorted_by_time() {
        let entry = |at_ms, is_late| Entry { at_ms, event: Event::Quorum { has: true }, is_late, id: None };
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
    fn entries_round_trip_and_invalid_lines_are_skipped() {
        let changes = vec!["stonith-enabled=false".to_string()];
        let (user, client, node) = ("root".into(), "cibadmin".into(), "n1".into());
        let event = Event::Changed {
            user,
            client,
            node,
            changes,
            connection: Some("c1".into()),
            command: Some("2a".into()),
        };
        let entry = Entry { at_ms: 17, event, is_late: false, id: None };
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
        let texts: Vec<String> = in_order(entries).iter().map(|entry| formatter.format(entry)).collect();
        assert!(
            texts.contains(&"n2 was lost, detected after 0.75 s; it was running vip".to_string()),
            "{texts:?}"
        );
    }
}
