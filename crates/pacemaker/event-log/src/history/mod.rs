//! What the event log says about the past: where each resource ran, when it was unavailable, and how failovers went.
//!
//! [`History::new`] reads all entries once. [`History::summary`] gives the figures for a period. Time about which the log
//! says nothing reliable is never counted as uptime or as downtime.

mod failovers;
mod gaps;
mod placement;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::incident::{Bound, Incident};
use crate::{Entry, Event};

pub use failovers::{Cause, Failover, Outage, Phase, Step, downtimes_ms};
pub use gaps::{Gap, GapReason};
pub(crate) use placement::StatusChange;

/// Operations with a longer pause between them are not part of one recovery.
pub(crate) const SETTLE_MS: i64 = 10_000;

/// The end of an interval that has not ended.
pub const OPEN: i64 = i64::MAX;

/// A half-open interval of Unix times in ms.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Interval {
    pub from_ms: i64,
    pub to_ms: i64,
}

impl Interval {
    /// The part that lies within `window`. An interval of no length counts if it lies within it.
    #[must_use]
    pub fn within(self, window: Interval) -> Option<Interval> {
        let (from_ms, to_ms) = (self.from_ms.max(window.from_ms), self.to_ms.min(window.to_ms));
        (from_ms < to_ms || (from_ms == to_ms && self.from_ms == self.to_ms))
            .then_some(Interval { from_ms, to_ms })
    }

    #[must_use]
    pub fn length_ms(self) -> u64 {
        self.to_ms.abs_diff(self.from_ms)
    }
}

/// The present state of a configured primitive. It accounts for resources that have run for longer than the log reaches back.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Current {
    /// The nodes on which it is active, and whether it is promoted there.
    pub nodes: Vec<(String, bool)>,
    /// The ids of the group, clone or bundle that contain it.
    pub parents: Vec<String>,
    pub is_cloned: bool,
    pub is_promotable: bool,
    pub is_disabled: bool,
    /// It has failed or an operation is pending, so `nodes` does not tell whether it is available.
    pub is_changing: bool,
}

/// The time during which a resource was active on a node in one role.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Run {
    pub node: String,
    pub is_promoted: bool,
    pub time: Interval,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Status {
    /// Active on at least one node or, for a promotable clone, promoted on one.
    Up,
    Down,
    /// Stopped because an administrator has disabled it.
    Disabled,
}

/// The past of one primitive. Clone instances are combined.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ResourceHistory {
    pub is_promotable: bool,
    pub runs: Vec<Run>,
    /// In chronological order. The status is unknown between these intervals.
    pub statuses: Vec<(Status, Interval)>,
    /// The times of its failed operations.
    pub failures_ms: Vec<i64>,
    /// The ends of its uptimes that lie between the last passed monitor and a failed one.
    pub undetected: Vec<Interval>,
    /// The outages for which an incident gives only an upper limit.
    pub doubtful: Vec<Interval>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct History {
    pub resources: BTreeMap<String, ResourceHistory>,
    /// In chronological order, without overlaps.
    pub gaps: Vec<Gap>,
    /// In chronological order.
    pub failovers: Vec<Failover>,
}

/// The figures of one resource for a period.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Availability {
    pub resource: String,
    pub up_ms: u64,
    pub down_ms: u64,
    pub disabled_ms: u64,
    pub unknown_ms: u64,
    /// The part of the unknown time that lies between a passed monitor and a failed one.
    pub undetected_ms: u64,
    pub outages: usize,
    pub longest_outage_ms: u64,
    pub failures: usize,
    /// The clients may have been served during a part of the downtime.
    #[serde(skip)]
    pub is_doubtful: bool,
}

impl Availability {
    /// Uptime as a percentage of uptime and downtime, such as `99.982`. It is rounded down, so that only a resource without
    /// downtime gets `100`. `None` if there is neither.
    #[must_use]
    pub fn percent(&self) -> Option<String> {
        let up = u128::from(self.up_ms);
        let down = u128::from(self.down_ms + self.undetected_ms);
        let thousandths = (up * 100_000).checked_div(up + down)?;
        Some(if down == 0 {
            "100".into()
        } else {
            format!("{}.{:03}", thousandths / 1_000, thousandths % 1_000)
        })
    }
}

/// The figures of all resources for a period.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Summary<'a> {
    pub period: Interval,
    /// Sorted by id.
    pub resources: Vec<Availability>,
    /// The parts of the period that the log does not cover.
    pub gaps: Vec<Gap>,
    pub failovers: Vec<&'a Failover>,
}

/// The entries, and what follows from them about each resource.
pub(crate) struct Replayed<'a> {
    pub entries: Vec<Timed<'a>>,
    pub gaps: Vec<Gap>,
    pub changes: Vec<StatusChange<'a>>,
    pub is_running: bool,
    resources: BTreeMap<String, ResourceHistory>,
}

impl<'a> Replayed<'a> {
    pub fn new(
        entries: &'a [Entry],
        current: Option<&'a BTreeMap<String, Current>>,
        is_running: bool,
    ) -> Self {
        let times = steady_times(entries);
        let entries: Vec<_> =
            entries.iter().zip(times).map(|(entry, at_ms)| Timed { at_ms, entry }).collect();
        let gaps = gaps::find(&entries, is_running);
        let (resources, changes) = placement::replay(&entries, &gaps, current);
        Replayed { entries, gaps, changes, is_running, resources }
    }
}

/// The times of the entries in ascending order. Where the clock was set back, the earlier entries move back with it, so that
/// the durations on both sides of the step are preserved.
fn steady_times(entries: &[Entry]) -> Vec<i64> {
    /// Threads and peers log slightly out of order, which is no step.
    const JITTER_MS: i64 = 2_000;

    let mut times = Vec::with_capacity(entries.len());
    let mut offset_ms: i64 = 0;
    let mut next_ms = OPEN;
    for entry in entries.iter().rev() {
        let at_ms = entry.at_ms.saturating_sub(offset_ms);
        let ahead_ms = at_ms.saturating_sub(next_ms);
        if ahead_ms > JITTER_MS {
            offset_ms = offset_ms.saturating_add(ahead_ms);
        }
        next_ms = next_ms.min(at_ms);
        times.push(next_ms);
    }
    times.reverse();
    times
}

impl History {
    /// `entries` are [in order](crate::in_order). `current` has the configured primitives by id, or is `None` if the cluster
    /// is not running on this node.
    #[must_use]
    pub fn new(
        entries: &[Entry],
        incidents: &[Incident],
        current: Option<&BTreeMap<String, Current>>,
    ) -> History {
        let log = Replayed::new(entries, current, current.is_some());

        let failovers = incidents.iter().cloned().filter_map(|it| Failover::of(it, &log.entries)).collect();
        let Replayed { mut resources, gaps, .. } = log;
        if let Some(current) = current {
            resources.retain(|id, _| current.contains_key(id));
        }

        let mut measured: BTreeMap<&str, Vec<(&Outage, Bound)>> = BTreeMap::new();
        for incident in incidents {
            for outage in &incident.outages {
                measured
                    .entry(&outage.resource)
                    .or_default()
                    .push((outage, incident.bound(&outage.resource)));
            }
        }
        for (id, history) in &mut resources {
            history.adopt(measured.get(id.as_str()).map_or(&[], Vec::as_slice));
        }
        History { resources, gaps, failovers }
    }

    #[must_use]
    pub fn summary(&self, period: Interval) -> Summary<'_> {
        let gap = |gap: &Gap| Some(Gap { time: gap.time.within(period)?, ..*gap });
        let is_in_period = |failover: &&Failover| (period.from_ms..=period.to_ms).contains(&failover.at_ms);
        Summary {
            period,
            resources: self.resources.iter().map(|(id, history)| history.availability(id, period)).collect(),
            gaps: self.gaps.iter().filter_map(gap).collect(),
            failovers: self.failovers.iter().filter(is_in_period).collect(),
        }
    }
}

impl Summary<'_> {
    /// Keeps the resources whose id matches, and the failovers that concern them.
    pub fn retain(&mut self, matches: impl Fn(&str) -> bool) {
        self.resources.retain(|figures| matches(&figures.resource));
        self.failovers.retain(|failover| {
            failover.outages.iter().any(|outage| matches(&outage.resource))
                || matches!(&failover.cause, Cause::OperationFailed { resource, .. } if matches(primitive_id(resource)))
        });
    }
}

impl ResourceHistory {
    /// Gives each downtime that belongs to an incident the times that the incident has measured, so that both state one figure.
    /// The log alone dates only the others, such as planned moves.
    fn adopt(&mut self, measured: &[(&Outage, Bound)]) {
        for index in 0..self.statuses.len() {
            let (Status::Down, logged) = self.statuses[index] else { continue };
            let mut own = measured
                .iter()
                .filter(|(it, _)| it.time.from_ms <= logged.to_ms && logged.from_ms <= it.time.to_ms);
            let Some((outage, bound)) = own.next() else { continue };

            if *bound == Bound::AtMost {
                self.doubtful.push(logged);
            }
            // One measurement that is known to be incomplete, or several, say less than the log.
            if own.next().is_some() || (*bound == Bound::AtLeast && !outage.is_unobserved) {
                continue;
            }

            if outage.is_unobserved {
                self.statuses[index].1.to_ms = logged.from_ms;
            } else {
                self.resize(index, outage.time);
            }
        }
        self.statuses.retain(|(_, time)| time.from_ms < time.to_ms);
    }

    /// Moves the ends of a status, together with those of the statuses that adjoin it. It never extends into a gap.
    fn resize(&mut self, index: usize, wanted: Interval) {
        let (earlier, rest) = self.statuses.split_at_mut(index);
        let Some(((_, own), later)) = rest.split_first_mut() else { return };

        if let Some((_, before)) = earlier.last_mut().filter(|(_, it)| it.to_ms == own.from_ms) {
            own.from_ms = wanted.from_ms.max(before.from_ms);
            before.to_ms = own.from_ms;
        }
        if let Some((_, after)) = later.first_mut().filter(|(_, it)| it.from_ms == own.to_ms) {
            own.to_ms = wanted.to_ms.min(after.to_ms);
            after.from_ms = own.to_ms;
        }
    }

    fn availability(&self, id: &str, period: Interval) -> Availability {
        let failures =
            self.failures_ms.iter().filter(|at_ms| (period.from_ms..=period.to_ms).contains(at_ms)).count();
        let mut figures = Availability { resource: id.into(), failures, ..Availability::default() };
        for (status, time) in &self.statuses {
            let Some(length_ms) = time.within(period).map(Interval::length_ms) else { continue };
            match status {
                Status::Up => figures.up_ms += length_ms,
                Status::Disabled => figures.disabled_ms += length_ms,
                Status::Down => {
                    figures.down_ms += length_ms;
                    figures.outages += 1;
                    figures.longest_outage_ms = figures.longest_outage_ms.max(length_ms);
                }
            }
        }
        figures.undetected_ms =
            self.undetected.iter().filter_map(|it| it.within(period)).map(Interval::length_ms).sum();
        figures.is_doubtful =
            figures.down_ms > 0 && self.doubtful.iter().any(|it| it.within(period).is_some());
        figures.up_ms = figures.up_ms.saturating_sub(figures.undetected_ms);

        let known_ms = figures.up_ms + figures.down_ms + figures.disabled_ms;
        Availability { unknown_ms: period.length_ms().saturating_sub(known_ms), ..figures }
    }
}

/// Formats a duration of up to months, with the two largest units.
#[must_use]
pub fn duration(ms: u64) -> String {
    let (s, min, h) = (ms / 1_000, ms / 60_000, ms / 3_600_000);
    let pair = |large: u64, unit: &str, small: u64, small_unit: &str| match small {
        0 => format!("{large} {unit}"),
        _ => format!("{large} {unit} {small} {small_unit}"),
    };
    match ms {
        0 => "0 s".into(),
        1..60_000 => crate::seconds(ms),
        60_000..3_600_000 => pair(min, "min", s % 60, "s"),
        3_600_000..86_400_000 => pair(h, "h", min % 60, "min"),
        _ => pair(h / 24, "d", h % 24, "h"),
    }
}

/// An entry with a time that never precedes that of the previous entry.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Timed<'a> {
    pub at_ms: i64,
    pub entry: &'a Entry,
}

impl Timed<'_> {
    /// When the operation began or the node failed.
    pub fn began_ms(self) -> i64 {
        self.at_ms.saturating_sub_unsigned(match self.entry.event {
            Event::Operation { took_ms, .. } => took_ms,
            Event::Lost { noticed_after_ms, .. } => noticed_after_ms.unwrap_or(0),
            _ => 0,
        })
    }
}

/// The id of a primitive, without the number of a clone instance.
#[must_use]
pub fn primitive_id(instance: &str) -> &str {
    instance.split_once(':').map_or(instance, |(id, _)| id)
}

/// The operations that the history distinguishes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Action {
    Start,
    Stop,
    Promote,
    Demote,
    Monitor,
    /// Any other operation on an active resource.
    WhileActive,
    Other,
}

impl Action {
    pub fn of(operation: &str) -> Action {
        match operation {
            "start" | "migrate_from" => Action::Start,
            "stop" => Action::Stop,
            "promote" => Action::Promote,
            "demote" => Action::Demote,
            "monitor" | "asyncmon" => Action::Monitor,
            "migrate_to" | "reload" | "reload-agent" => Action::WhileActive,
            _ => Action::Other,
        }
    }
}
