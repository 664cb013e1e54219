//! What health depends on, but the CIB lacks. The keeper of the incidents gives its facts to all nodes.

use std::collections::{BTreeMap, BTreeSet};

use base::FenceAction;
use event_log::decision::Occasion;
use event_log::history::primitive_id;
use event_log::{Entry, Event};
use serde::{Deserialize, Serialize};

use crate::fencings::{Fencings, NodeFencing};
use crate::{Circumstance, Health, Level, Problem, Reason};

/// A resource is flapping after this many failures, until it has had none for [`STABLE_MS`].
const FLAPPING_FAILURES: usize = 3;
const STABLE_MS: i64 = 300_000;
/// After this many failed promotions in a row, a further attempt no longer counts as progress.
const FUTILE_PROMOTIONS: usize = 2;
/// Failures within this time, and without a recovery between them, count once: several instances or monitors have noticed one fault.
const SIMULTANEOUS_MS: i64 = 1_000;
/// How long the cluster may take to begin the monitor after a start, and to report its result.
const MONITOR_DELAY_MS: u64 = 3_000;
/// How long a holder may still report the copy of its address on a node that has rejoined. It probes every ten seconds.
const REUNION_MS: i64 = 12_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
enum Departure {
    Lost,
    Left,
}

/// The failed monitors of a resource, without a stable period between them.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Series {
    count: usize,
    last_ms: i64,
    #[serde(default)]
    crashes: Crashes,
    /// The node and the reason of the last failure. The keeper of an earlier release records neither.
    #[serde(default)]
    last_failure: Option<(String, String)>,
    /// The nodes on which nothing has shown or changed its state since its monitor failed.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    unrecovered: BTreeSet<String>,
}

/// The same for the check of an address on one node. Each of these failures has interrupted the address.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct CheckSeries {
    count: usize,
    last_ms: i64,
    /// When the last failure began, by the clock of that node. It tells a new failure from one that lasts.
    since_ms: Option<i64>,
    reason: Option<String>,
}

/// A fault that keeps coming back.
pub(crate) struct Repeats {
    pub count: usize,
    /// Describes the last failure.
    pub circumstance: Option<Circumstance>,
}

/// The failed monitors since a resource last stayed up for a whole interval.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
struct Crashes {
    count: usize,
    nodes: BTreeSet<String>,
    /// For how long it must stay up after a start, and when it will have.
    probation_ms: u64,
    until_ms: Option<i64>,
}

/// Corosync's votes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Votes {
    pub quorum: u32,
    /// Of each configured node, by name.
    pub nodes: BTreeMap<String, u32>,
    /// The votes that the quorum device casts, if one is configured.
    pub device: Option<u32>,
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Facts {
    /// `None` if they are unknown, or if the quorum shrinks as nodes leave.
    pub votes: Option<Votes>,
    /// The names in corosync.conf, by node id. The CIB lacks a node that has never joined.
    pub configured_nodes: BTreeMap<String, String>,
    /// Why a node could not be fenced with the present devices.
    pub fencing_gap: Option<String>,
    /// How the devices have failed to fence a node that is online, unless they are known to have been repaired.
    pub unrepaired_fencing: Option<String>,
    /// Why the facts are missing.
    #[serde(skip)]
    pub error: Option<String>,
    departures: BTreeMap<String, Departure>,
    fencings: Fencings,
    /// When a lost node has rejoined, for [`REUNION_MS`].
    reunion_ms: Option<i64>,
    /// The services that have not been seen to work since their node was lost, with that node.
    stranded: BTreeMap<String, String>,
    /// Why the last attempt to fence a node has failed.
    failed_fencing: BTreeMap<String, String>,
    /// What each node has reported about its disks and links.
    hosts: BTreeMap<String, Vec<Problem>>,
    failures: BTreeMap<String, Series>,
    /// By address and node.
    check_failures: BTreeMap<String, BTreeMap<String, CheckSeries>>,
    /// The addresses whose check has failed on all nodes, and which have not served since.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    unverified: BTreeSet<String>,
    /// Why the last start of a promotable resource has failed, by resource and node.
    failed_starts: BTreeMap<String, BTreeMap<String, String>>,
    /// The last failed stop on each node since it joined. Fencing erases it from the CIB.
    failed_stops: BTreeMap<String, FailedStop>,
    /// The number of failed promotions since a resource last had a promoted instance, by resource and node.
    promotion_failures: BTreeMap<String, BTreeMap<String, usize>>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedStop {
    pub resource: String,
    pub reason: String,
}

impl Facts {
    pub fn note(&mut self, entry: &Entry) {
        self.fencings.note(entry);
        self.note_stop(&entry.event);
        self.note_recovery(&entry.event);
        match &entry.event {
            Event::Lost { node, resources, .. } => {
                self.departures.insert(node.clone(), Departure::Lost);
                self.stranded.extend(resources.keys().map(|id| (primitive_id(id).into(), node.clone())));
            }
            Event::Crashed { node } => {
                self.departures.insert(node.clone(), Departure::Lost);
            }
            Event::Fenced { action, .. } if FenceAction::parse(action) == Some(FenceAction::On) => {}
            Event::Fenced { node, failure: Some(failure), .. } => {
                self.failed_fencing.insert(node.clone(), failure.clone());
            }
            Event::Fenced { node, .. } => {
                self.failed_fencing.remove(node);
                self.departures.insert(node.clone(), Departure::Lost);
            }
            Event::Left { node } => {
                self.departures.insert(node.clone(), Departure::Left);
            }
            Event::Joined { node } => {
                if self.departures.remove(node) == Some(Departure::Lost) {
                    self.reunion_ms = Some(entry.at_ms);
                }
                self.failed_fencing.remove(node);
            }
            Event::Host { node, faults } => {
                self.hosts.insert(node.clone(), faults.clone());
            }
            Event::Operation { resource, operation, node, took_ms, failure: Some(reason), .. }
                if operation == "monitor" =>
            {
                let Series { crashes, last_failure, unrecovered, .. } =
                    self.count_failure(primitive_id(resource), node, entry.at_ms);
                unrecovered.insert(node.clone());
                *last_failure = Some((node.clone(), reason.clone()));
                if let Some(interval_ms) = entry.event.since_last_monitor_ms() {
                    // Several monitors may report one crash, so only the first after a start counts.
                    crashes.count += usize::from(crashes.until_ms.take().is_some() || crashes.count == 0);
                    crashes.nodes.insert(node.clone());
                    crashes.probation_ms =
                        interval_ms.saturating_add(*took_ms).saturating_add(MONITOR_DELAY_MS);
                }
            }
            Event::Operation { resource, operation, node, failure: Some(reason), .. }
                if operation == "start" =>
            {
                let nodes = self.failed_starts.entry(primitive_id(resource).into()).or_default();
                nodes.insert(node.clone(), reason.clone());
            }
            Event::Operation { resource, operation, node, failure, .. }
                if operation == "start" || operation == "promote" =>
            {
                if failure.is_some() {
                    let nodes = self.promotion_failures.entry(primitive_id(resource).into()).or_default();
                    let count = nodes.entry(node.clone()).or_default();
                    *count = count.saturating_add(1);
                } else if operation == "promote" {
                    self.promotion_failures.remove(primitive_id(resource));
                }
                if let Some(nodes) = self.failed_starts.get_mut(primitive_id(resource)) {
                    nodes.remove(node);
                }
                if let Some(Series { crashes, .. }) = self.failures.get_mut(primitive_id(resource)) {
                    crashes.until_ms = Some(entry.at_ms.saturating_add_unsigned(crashes.probation_ms));
                }
            }
            Event::Decided(decision) if matches!(decision.occasion, Occasion::Attribute { .. }) => {
                for problem in decision.problems.iter().filter(|it| it.level == Level::Down) {
                    self.count_check_failure(problem, entry.at_ms);
                }
            }
            _ => {}
        }
    }

    fn note_stop(&mut self, event: &Event) {
        match event {
            Event::Operation { resource, operation, node, failure: Some(reason), .. }
                if operation == "stop" =>
            {
                let stop = FailedStop { resource: primitive_id(resource).into(), reason: reason.clone() };
                self.failed_stops.insert(node.clone(), stop);
            }
            Event::Operation { resource, node, failure: None, .. }
            | Event::Found { resource, node, .. }
            | Event::Cleared { resource, node } => {
                self.failed_stops
                    .retain(|name, stop| name != node || stop.resource != primitive_id(resource));
            }
            Event::Joined { node } | Event::Left { node } => {
                self.failed_stops.remove(node);
            }
            _ => {}
        }
    }

    fn note_recovery(&mut self, event: &Event) {
        match event {
            Event::Operation { operation, .. } if operation == "monitor" || operation == "notify" => {}
            Event::Operation { resource, node, .. }
            | Event::Found { resource, node, .. }
            | Event::Cleared { resource, node } => {
                if let Some(series) = self.failures.get_mut(primitive_id(resource)) {
                    series.unrecovered.remove(node);
                }
            }
            Event::Joined { node } => {
                for series in self.failures.values_mut() {
                    series.unrecovered.remove(node);
                }
            }
            _ => {}
        }
    }

    /// The nodes on which the last that is known of a resource is a failed monitor, and the time of the last failure.
    pub(crate) fn unrecovered(&self, resource: &str) -> Option<(&BTreeSet<String>, i64)> {
        self.failures.get(resource).map(|series| (&series.unrecovered, series.last_ms))
    }

    #[must_use]
    pub fn failed_stop(&self, node: &str) -> Option<&FailedStop> {
        self.failed_stops.get(node)
    }

    fn count_failure(&mut self, resource: &str, node: &str, at_ms: i64) -> &mut Series {
        let first = Series { count: 1, last_ms: at_ms, ..Series::default() };
        let series = self.failures.entry(resource.into()).or_insert(first);
        let was_restarted = series.last_failure.as_ref().is_some_and(|(last, _)| last == node)
            && !series.unrecovered.contains(node);
        if was_restarted || at_ms.saturating_sub(series.last_ms) >= SIMULTANEOUS_MS {
            series.count = series.count.saturating_add(1);
            series.last_ms = at_ms;
        }
        series
    }

    fn count_check_failure(&mut self, problem: &Problem, at_ms: i64) {
        let Problem {
            reason: Reason::CheckFailed { since_ms }, resource: Some(id), node: Some(node), ..
        } = problem
        else {
            return;
        };

        let series = self.check_failures.entry(id.clone()).or_default().entry(node.clone()).or_default();
        let is_new = since_ms.is_none() || *since_ms != series.since_ms;
        if series.count == 0 || (is_new && at_ms.saturating_sub(series.last_ms) >= SIMULTANEOUS_MS) {
            series.count = series.count.saturating_add(1);
            series.last_ms = at_ms;
        }
        series.since_ms = *since_ms;
        series.reason.clone_from(&problem.detail);
    }

    pub(crate) fn expire(&mut self, now_ms: i64) {
        self.reunion_ms.take_if(|ms| now_ms.saturating_sub(*ms) >= REUNION_MS);
        for series in self.failures.values_mut() {
            if series.crashes.until_ms.is_some_and(|until_ms| now_ms > until_ms) {
                series.crashes = Crashes::default();
            }
        }
        self.failures
            .retain(|_, it| now_ms.saturating_sub(it.last_ms) < STABLE_MS || it.crashes.until_ms.is_some());

        for nodes in self.check_failures.values_mut() {
            nodes.retain(|_, it| now_ms.saturating_sub(it.last_ms) < STABLE_MS);
        }
        self.check_failures.retain(|_, nodes| !nodes.is_empty());
    }

    pub(crate) fn forget_recovered(&mut self, health: &Health) {
        self.stranded.retain(|id, _| {
            health.is_unsettled(id) && health.primitives.get(id).is_some_and(|it| it.place.nodes.is_empty())
        });

        self.failed_starts.retain(|id, nodes| {
            !nodes.is_empty() && health.primitives.get(id).is_some_and(|it| it.is_promotable)
        });

        self.promotion_failures.retain(|id, _| health.is_unsettled(id));

        let kept = health.primitives.iter().filter(|(_, it)| it.place.is_kept);
        self.unverified.extend(kept.map(|(id, _)| id.clone()));
        self.unverified.retain(|id| health.is_unsettled(id));

        // With `on-fail=ignore`, no recovery is due.
        for problem in health.problems.iter().chain(&health.accepted) {
            if problem.reason == Reason::FailureIgnored
                && let Some(series) = problem.resource.as_ref().and_then(|id| self.failures.get_mut(id))
            {
                series.unrecovered.clear();
            }
        }

        // A cleanup says that the cause has been repaired, so the count starts anew. It also does when the flapping has ended.
        self.failures.retain(|id, series| {
            let is_cleaned_up =
                health.primitives.get(id).is_none_or(|it| !it.has_failure && !it.has_failure_timeout);
            let mut problems = health.problems.iter().chain(&health.accepted);
            let is_flapping = problems
                .any(|it| matches!(it.reason, Reason::Flapping { .. }) && it.resource.as_ref() == Some(id));
            is_flapping || (series.count < FLAPPING_FAILURES && !is_cleaned_up)
        });
    }

    pub(crate) fn has_failed_everywhere(&self, address: &str) -> bool {
        self.unverified.contains(address)
    }

    pub(crate) fn lost_node_of(&self, service: &str) -> Option<&str> {
        self.stranded.get(service).map(String::as_str)
    }

    /// Moves its times to a clock that is `by_ms` ahead.
    pub(crate) fn shift(&mut self, by_ms: i64) {
        self.reunion_ms = self.reunion_ms.map(|ms| ms.saturating_add(by_ms));
        for series in self.failures.values_mut() {
            series.last_ms = series.last_ms.saturating_add(by_ms);
            series.crashes.until_ms = series.crashes.until_ms.map(|ms| ms.saturating_add(by_ms));
        }
        for series in self.check_failures.values_mut().flat_map(BTreeMap::values_mut) {
            series.last_ms = series.last_ms.saturating_add(by_ms);
        }
    }

    #[must_use]
    pub fn fencing_of(&self, node: &str) -> Option<&NodeFencing> {
        self.fencings.of(node)
    }

    #[must_use]
    pub fn is_lost(&self, node: &str) -> bool {
        self.departures.get(node) == Some(&Departure::Lost)
    }

    pub(crate) fn has_just_reunited(&self) -> bool {
        self.reunion_ms.is_some()
    }

    pub(crate) fn has_left(&self, node: &str) -> bool {
        self.departures.get(node) == Some(&Departure::Left)
    }

    pub(crate) fn failed_fencing(&self, node: &str) -> Option<String> {
        self.failed_fencing.get(node).cloned()
    }

    #[must_use]
    pub fn failed_start(&self, resource: &str, node: &str) -> Option<&String> {
        self.failed_starts.get(resource)?.get(node)
    }

    pub(crate) fn keeps_failing_promotion(&self, resource: &str) -> bool {
        let counts = self.promotion_failures.get(resource).into_iter().flat_map(BTreeMap::values);
        counts.copied().fold(0, usize::saturating_add) >= FUTILE_PROMOTIONS
    }

    #[must_use]
    pub fn has_failed_promotion(&self, resource: &str, node: &str) -> bool {
        self.promotion_failures.get(resource).is_some_and(|nodes| nodes.contains_key(node))
    }

    pub(crate) fn of_host(&self, node: &str) -> &[Problem] {
        self.hosts.get(node).map_or(&[], Vec::as_slice)
    }

    /// The nodes on which a resource fails within one monitor interval of each start.
    pub(crate) fn crash_loop(&self, resource: &str) -> Option<&BTreeSet<String>> {
        let crashes = &self.failures.get(resource)?.crashes;
        (crashes.count >= FLAPPING_FAILURES).then_some(&crashes.nodes)
    }

    pub(crate) fn flapping_monitor(&self, resource: &str) -> Option<Repeats> {
        let series = self.failures.get(resource).filter(|it| it.count >= FLAPPING_FAILURES)?;
        let last = series.last_failure.clone();
        let circumstance = last.map(|(node, words)| Circumstance::MonitorKeepsFailing { node, words });
        Some(Repeats { count: series.count, circumstance })
    }

    pub(crate) fn flapping_check(&self, address: &str) -> Option<Repeats> {
        let flapping =
            self.check_failures.get(address)?.iter().filter(|(_, it)| it.count >= FLAPPING_FAILURES);
        let (node, series) = flapping.max_by_key(|(_, it)| it.last_ms)?;

        let circumstance =
            Circumstance::CheckKeepsFailing { node: node.clone(), words: series.reason.clone() };
        Some(Repeats { count: series.count, circumstance: Some(circumstance) })
    }
}
