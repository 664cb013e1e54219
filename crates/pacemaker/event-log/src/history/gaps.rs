//! Finds the intervals that this node's event log does not cover.

use std::fmt;

use serde::Serialize;

use super::{Interval, OPEN, Timed};
use crate::Event;

/// If a peer reports the loss of this node within this time after this node reported the loss of a peer, the network was
/// partitioned.
const PARTITION_MS: i64 = 300_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct Gap {
    #[serde(flatten)]
    pub time: Interval,
    pub reason: GapReason,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum GapReason {
    BeforeLog,
    NotRunning,
    NoQuorum,
    Partitioned,
}

impl GapReason {
    pub(crate) fn is_downtime_of_node(self) -> bool {
        self == GapReason::NotRunning
    }
}

impl fmt::Display for GapReason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            GapReason::BeforeLog => "before the first entry of the event log",
            GapReason::NotRunning => {
                "the cluster was not running on this node, and no other node supplied the events"
            }
            GapReason::NoQuorum => "this node had no quorum, so resources may have run in another partition",
            GapReason::Partitioned => "this node was separated from the other nodes",
        })
    }
}

/// The gaps in chronological order. Overlapping gaps are shortened.
pub(super) fn find(entries: &[Timed<'_>], is_running: bool) -> Vec<Gap> {
    let mut found = Vec::new();
    let mut add = |reason, from_ms, to_ms| found.push(Gap { time: Interval { from_ms, to_ms }, reason });
    add(GapReason::BeforeLog, i64::MIN, entries.first().map_or(OPEN, |first| first.at_ms));
    let mut no_quorum_since_ms = None;
    // The index of the last entry that this node wrote itself.
    let mut own: Option<usize> = None;
    // When this node reported the loss of a peer that has been neither fenced nor seen since.
    let mut loss_ms = None;
    for (index, timed) in entries.iter().enumerate() {
        let previous_ms = own.map_or(entries[0].at_ms, |own| entries[own].at_ms);
        match &timed.entry.event {
            Event::Started { node } => {
                let supplied = &entries[own.map_or(0, |own| own + 1)..index];
                let departure_ms = departure(supplied, node);
                if departure_ms.is_none() {
                    add(GapReason::NotRunning, previous_ms, timed.at_ms);
                }
                if let Some((loss_ms, departure_ms)) = loss_ms.take().zip(departure_ms)
                    && departure_ms.saturating_sub(loss_ms) < PARTITION_MS
                {
                    add(GapReason::Partitioned, loss_ms, departure_ms);
                }
                if let Some(since_ms) = no_quorum_since_ms.take() {
                    add(GapReason::NoQuorum, since_ms, timed.at_ms);
                }
            }
            Event::Stalled { .. } => add(GapReason::Partitioned, previous_ms, timed.at_ms),
            Event::Quorum { has: false } => no_quorum_since_ms = no_quorum_since_ms.or(Some(timed.at_ms)),
            Event::Quorum { has: true } => {
                if let Some(since_ms) = no_quorum_since_ms.take() {
                    add(GapReason::NoQuorum, since_ms, timed.at_ms);
                }
            }
            _ if timed.entry.is_late => {}
            Event::Lost { .. } => loss_ms = Some(timed.began_ms()),
            Event::Joined { .. } | Event::Fenced { failure: None, .. } => loss_ms = None,
            _ => {}
        }
        if !timed.entry.is_late {
            own = Some(index);
        }
    }
    if let Some(since_ms) = no_quorum_since_ms {
        add(GapReason::NoQuorum, since_ms, OPEN);
    }
    if let Some(last) = entries.last().filter(|_| !is_running) {
        add(GapReason::NotRunning, last.at_ms, OPEN);
    }
    found.sort_by_key(|gap| gap.time.from_ms);
    let mut end_ms = i64::MIN;
    found.retain_mut(|gap| {
        gap.time.from_ms = gap.time.from_ms.max(end_ms);
        end_ms = end_ms.max(gap.time.to_ms);
        gap.time.from_ms < gap.time.to_ms
    });
    found
}

/// When a peer saw this node go, if the entries that it supplied cover the node's whole absence. They do not if the peer
/// stopped or restarted meanwhile. A restart shows as quorum that is gained without having been lost.
fn departure(supplied: &[Timed<'_>], local: &str) -> Option<i64> {
    let (mut departure_ms, mut has_quorum) = (None, true);
    for timed in supplied {
        match &timed.entry.event {
            Event::Lost { node, .. }
            | Event::Left { node }
            | Event::Crashed { node }
            | Event::Fenced { node, .. }
                if node == local =>
            {
                departure_ms = departure_ms.or(Some(timed.at_ms));
            }
            Event::Stopped { .. } | Event::Stalled { .. } => return None,
            Event::Quorum { has: true } if has_quorum => return None,
            Event::Quorum { has } => has_quorum = *has,
            _ => {}
        }
    }
    departure_ms
}
