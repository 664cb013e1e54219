//! Incidents as English text and as JSON.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;

use serde::{Serialize, Serializer};
use serde_json::json;

use super::{Bound, Failure, FenceCause, Fencing, Incident, Severity, State, Trigger, Wait};
use crate::format::{attribute_change, one_line};
use crate::health::{Problem, Reason};
use crate::history::{Interval, OPEN, Outage, duration};
use crate::{Change, Entry, Formatter};

/// The most resources that one sentence names.
const NAMED_MAX: usize = 5;
/// The most lines in a section of a report.
const LINES_MAX: usize = 100;
/// Services whose downtimes differ by less than this share a sentence, which has the longer time.
const ALIKE_MS: u64 = 500;

const DOWN_AGAIN: &str = "out of service again when this incident ended";

/// The names with the verb that agrees with them.
fn subject(names: &[&str], singular: &str, plural: &str) -> String {
    match names {
        [one] => format!("{one} {singular}"),
        _ if names.len() <= NAMED_MAX => format!("{} {plural}", names.join(", ")),
        _ => format!("{} and {} more {plural}", names[..NAMED_MAX].join(", "), names.len() - NAMED_MAX),
    }
}

impl fmt::Display for Trigger {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Trigger::NodeLost { nodes, quorum_lost: true } => {
                write!(f, "this partition lost contact with {} and lost quorum", nodes.join(", "))
            }
            Trigger::NodeLost { nodes, .. } => match nodes.as_slice() {
                [node] => write!(f, "node {node} was lost"),
                _ => write!(f, "nodes {} were lost", nodes.join(", ")),
            },
            Trigger::QuorumLost => f.write_str("this partition lost quorum"),
            Trigger::NodeStalled { node } => write!(f, "the other nodes formed a membership without {node}"),
            Trigger::PacemakerCrashed { node } => write!(f, "Pacemaker exited unexpectedly on {node}"),
            Trigger::ClusterInterrupted { node } => {
                write!(f, "{node} lost power or was reset, and found no running cluster afterwards")
            }
            Trigger::OperationFailed { resource, operation, node, reason } => {
                write!(f, "{operation} of {resource} failed on {node}: {reason}")
            }
            Trigger::Fencing { node, cause } => write!(f, "fencing of {node} was requested ({cause})"),
            Trigger::AttributeChanged { node, name, from, to } => {
                f.write_str(&attribute_change(node, name, from.as_deref(), to.as_deref()))
            }
            Trigger::ConfigurationChanged { user, node, changes } => {
                let changes: Vec<String> =
                    changes.iter().map(|it| Change::from_stored(it).to_string()).collect();
                write!(f, "{user} on {node} changed the configuration: {}", changes.join(", "))
            }
            Trigger::Unknown => {
                f.write_str("resources were stopped for a reason that the event log does not record")
            }
        }
    }
}

impl fmt::Display for FenceCause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FenceCause::Scheduler { reason } => write!(f, "reason: {reason}"),
            FenceCause::Request { client, origin, user: Some(user) } => {
                write!(f, "on behalf of user {user} on {origin}, client {client}")
            }
            FenceCause::Request { client, origin, user: None } => {
                write!(f, "on behalf of {client} on {origin}")
            }
            FenceCause::Unknown => f.write_str("reason not recorded"),
        }
    }
}

impl fmt::Display for Wait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Wait::Fencing { node } => write!(f, "waiting for the fencing of {node}"),
            Wait::Quorum => f.write_str("waiting for quorum"),
            Wait::Restart { node } => write!(f, "waiting for Pacemaker on {node}"),
            Wait::Stop { resource, node } => write!(f, "{resource} is not confirmed stopped on {node}"),
        }
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            State::Open => "open",
            State::Resolved => "resolved",
            State::Unobserved => "unobserved",
        })
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} of {} failed on {}: {}", self.operation, self.resource, self.node, self.reason)
    }
}

impl fmt::Display for Fencing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.fenced_by {
            Some(by) => write!(f, "{} was fenced by {by} ({})", self.node, self.cause)?,
            None => write!(f, "{} was to be fenced ({})", self.node, self.cause)?,
        }
        match &self.last_failure {
            Some(last) => write!(f, "; failed attempts: {}, the last one: {last}", self.failed_attempts),
            None => Ok(()),
        }
    }
}

impl Incident {
    /// What began it.
    #[must_use]
    pub fn title(&self) -> String {
        let Some(cause) = &self.cause else { return self.trigger.to_string() };

        // Beside the check that fails now, that of a repaired node would read as a second present fault.
        let failing: Vec<_> =
            self.problems.iter().filter(|it| it.is_failed_check()).map(|it| &it.node).collect();
        if cause.is_failed_check() && !failing.is_empty() && !failing.contains(&&cause.node) {
            return format!("at first, {cause}");
        }
        cause.to_string()
    }

    /// The trigger and the outcome in one line.
    #[must_use]
    pub fn headline(&self, now_ms: i64) -> String {
        one_line(&format!("{}; {}", self.title().trim_end_matches('.'), self.outcome(now_ms)))
    }

    /// What has happened to the services and where they run now, and then why. A cause that blocks the recovery comes first.
    #[must_use]
    pub fn news(&self, now_ms: i64) -> String {
        let is_blocked = self.waits.iter().any(|wait| matches!(wait, Wait::Quorum | Wait::Fencing { .. }));
        let names: Vec<&str> = self.places.keys().map(String::as_str).collect();
        let is_stopped_here = !names.is_empty() && self.places.values().all(|it| it.nodes.is_empty());
        if is_stopped_here && self.waits.contains(&Wait::Quorum) {
            return format!(
                "{}; {} not in service in this partition",
                self.headline(now_ms),
                subject(&names, "is", "are")
            );
        }
        if is_blocked || self.places.is_empty() {
            return self.headline(now_ms);
        }

        let mut parts = self.services_now(now_ms);
        parts.extend(self.further_outage());
        let title = self.title();
        parts.push(if self.is_open() { title } else { format!("cause: {title}") });
        parts.extend(
            self.fencing
                .iter()
                .filter(|it| it.fenced_by.is_some())
                .map(|it| format!("{} was fenced", it.node)),
        );
        if let (Trigger::NodeLost { nodes, .. }, State::Resolved, []) =
            (&self.trigger, self.state, &self.absent_nodes[..])
        {
            parts.push(format!("no longer missing: {}", nodes.join(", ")));
        }
        parts.extend(self.absence());
        let further = self.further_problems().filter(|it| !it.is_missing_node());
        parts.extend(further.take(NAMED_MAX).map(|it| match (&it.reason, &it.resource, &it.detail) {
            // The first sentence has said that the service is down.
            (Reason::NotRunning | Reason::NoPrimary, Some(id), Some(detail)) => format!("{id}: {detail}"),
            _ => it.to_string(),
        }));
        let is_named = |failure: &Failure| {
            self.further_problems()
                .any(|it| it.resource.as_ref() == Some(&failure.resource) && it.detail.is_some())
        };
        parts.extend(self.failed_recovery().filter(|it| !is_named(it)).map(Failure::to_string));
        parts.extend(self.remarks());
        if self.outages.iter().all(|it| self.bound(&it.resource) == Bound::AtLeast) {
            parts.extend(self.unknown_time(now_ms));
        }
        parts.dedup();
        one_line(&parts.join("; "))
    }

    fn remarks(&self) -> Vec<String> {
        let mut remarks = Vec::new();
        let unmanaged: Vec<&str> = self.unmanaged.iter().map(String::as_str).collect();
        if !unmanaged.is_empty() {
            remarks.push(subject(&unmanaged, "is", "are") + " not managed and will not be recovered");
        }

        let withdrawn: Vec<&str> = self.withdrawn_nodes.iter().map(String::as_str).collect();
        if !withdrawn.is_empty() {
            remarks.push(subject(&withdrawn, "is", "are") + " in standby or maintenance");
        }

        let unfenced = self.unfenced_nodes();
        if !unfenced.is_empty() {
            remarks.push(subject(&unfenced, "was", "were") + " not fenced and may still run services");
        }
        remarks
    }

    fn unknown_time(&self, now_ms: i64) -> Option<String> {
        let time = duration(self.unobserved_ms(now_ms));
        (!self.unobserved.is_empty()).then(|| format!("the state of the services is unknown for {time}"))
    }

    /// One sentence for each set of services that have fared alike, the worst first.
    fn services_now(&self, now_ms: i64) -> Vec<String> {
        let totals_ms = self.downtimes_ms(now_ms);
        let downtime = |id: &str| {
            let limit_ms = totals_ms.get(id).unwrap_or(&0).saturating_add(ALIKE_MS);
            bounded(
                totals_ms.values().copied().filter(|ms| *ms < limit_ms).max().unwrap_or(0),
                self.bound(id),
            )
        };

        let scope = if self.further_outage().is_some() { " in this incident" } else { "" };

        let mut sets: BTreeMap<_, (u64, Vec<String>)> = BTreeMap::new();
        for (id, place) in &self.places {
            let nodes = place.nodes.join(", ");
            let fate = match self.outages.iter().rfind(|it| it.resource == *id) {
                Some(it) if it.is_ongoing() && it.is_promotion => {
                    (0, "has", "have", "no promoted instance".into())
                }
                Some(it) if it.is_ongoing() => (0, "is", "are", "unavailable".into()),
                Some(it) if nodes.is_empty() && it.to_node.is_none() && !it.is_unobserved => {
                    (1, "was", "were", format!("stopped on purpose after {} of downtime", downtime(id)))
                }
                Some(it) if self.is_down_again(it) => (4, "was", "were", DOWN_AGAIN.into()),
                _ if nodes.is_empty() => (1, "is", "are", "not in service".into()),
                Some(it) if it.is_unobserved && it.to_node.is_none() => {
                    (2, "runs", "run", format!("on {nodes} after an unknown downtime"))
                }
                Some(it) if !it.is_unobserved => {
                    (2, "runs", "run", format!("on {nodes} after {} of downtime{scope}", downtime(id)))
                }
                _ => (3, "runs", "run", format!("on {nodes}")),
            };
            let name =
                place.address.as_ref().map_or_else(|| id.clone(), |address| format!("{id} ({address})"));
            let (longest_ms, names) = sets.entry(fate).or_default();
            *longest_ms = totals_ms.get(id.as_str()).copied().unwrap_or(0).max(*longest_ms);
            names.push(name);
        }

        let mut sets = Vec::from_iter(sets);
        sets.sort_by_key(|((rank, ..), (longest_ms, _))| (*rank, Reverse(*longest_ms)));

        let mut sentences = Vec::new();
        for ((_, singular, plural, rest), (_, names)) in sets.into_iter().take(NAMED_MAX) {
            let names: Vec<&str> = names.iter().map(String::as_str).collect();
            sentences.push(format!("{} {rest}", subject(&names, singular, plural)));
        }
        sentences
    }

    /// What has come of it so far.
    #[must_use]
    pub fn outcome(&self, now_ms: i64) -> String {
        let mut parts = Vec::new();
        for fencing in &self.fencing {
            match (&fencing.fenced_by, &fencing.last_failure) {
                (Some(_), _) => parts.push(format!("{} was fenced", fencing.node)),
                (None, Some(failure)) => parts.push(format!("fencing of {} failed: {failure}", fencing.node)),
                (None, None) => {}
            }
        }
        parts.extend(self.waits.iter().take(NAMED_MAX).map(Wait::to_string));
        let problems: Vec<&Problem> = self.further_problems().take(NAMED_MAX).collect();
        parts.extend(problems.iter().map(ToString::to_string));
        let is_unnamed = |outage: &Outage| {
            let names = |it: &Problem| {
                it.resource.as_ref() == Some(&outage.resource)
                    && matches!(it.reason, Reason::NotRunning | Reason::NoPrimary)
            };
            outage.is_ongoing() && !problems.iter().copied().chain(&self.cause).any(names)
        };
        if self.state == State::Resolved && self.had_no_quorum() {
            parts.push("quorum has returned".into());
        }
        match self.state {
            State::Open => {
                parts.extend(self.sentence(
                    |it| is_unnamed(it) && !it.is_promotion,
                    "is",
                    "are",
                    "unavailable",
                ));
                parts.extend(self.sentence(
                    |it| is_unnamed(it) && it.is_promotion,
                    "has",
                    "have",
                    "no promoted instance",
                ));
                if self.severity() == Severity::Warning {
                    parts.extend(self.services_now(now_ms));
                }
                parts.extend(self.remarks());
            }
            State::Unobserved => {
                let observer = self.observer.as_deref().unwrap_or("this node");
                parts.push(format!("{observer} was down or cut off, and did not observe the outcome"));
            }
            State::Resolved
                if self.outages.is_empty() && (self.had_no_quorum() || !self.unobserved.is_empty()) => {}
            State::Resolved if self.outages.is_empty() => parts.push(match &self.concurrent_outage {
                Some(id) => format!("an outage during this time is recorded in incident {id}"),
                None => "no downtime was observed".into(),
            }),
            State::Resolved => {
                let within = format!("recovered within {}", duration(self.recovery_ms(now_ms)));
                parts.extend(self.sentence(
                    |it| self.recovery(it).is_some_and(|bound| bound != Bound::AtLeast),
                    "was",
                    "were",
                    &within,
                ));
                parts.extend(self.sentence(
                    |it| self.recovery(it) == Some(Bound::AtLeast),
                    "was",
                    "were",
                    "recovered",
                ));
                parts.extend(self.sentence(
                    |it| it.is_unobserved && it.to_node.is_some(),
                    "was",
                    "were",
                    "found still running",
                ));
                parts.extend(self.sentence(
                    |it| it.is_unobserved && it.to_node.is_none(),
                    "has",
                    "have",
                    "an unknown downtime",
                ));
                parts.extend(self.sentence(
                    |it| it.to_node.is_none() && !it.is_unobserved,
                    "was",
                    "were",
                    "stopped on purpose",
                ));
                parts.extend(self.sentence(|it| self.is_down_again(it), "was", "were", DOWN_AGAIN));
            }
        }
        parts.extend(self.further_outage());
        parts.extend(self.absence());
        if self.state == State::Resolved {
            parts.extend(self.unknown_time(now_ms));
        }
        if parts.is_empty() {
            parts.push("not yet healthy again".into());
        }
        parts.join("; ")
    }

    fn further_outage(&self) -> Option<String> {
        let id = self.concurrent_outage.as_ref().filter(|_| !self.outages.is_empty())?;
        Some(format!("another outage is recorded in incident {id}"))
    }

    fn absence(&self) -> Option<String> {
        let nodes: Vec<&str> = self.absent_nodes.iter().map(String::as_str).collect();
        (self.state == State::Resolved && !nodes.is_empty())
            .then(|| subject(&nodes, "has", "have") + " not rejoined")
    }

    /// Whether it began with a loss of quorum, or with a start without quorum.
    #[must_use]
    pub fn had_no_quorum(&self) -> bool {
        matches!(self.trigger, Trigger::QuorumLost | Trigger::NodeLost { quorum_lost: true, .. })
            || self.cause.as_ref().is_some_and(|it| it.reason == Reason::NoQuorum)
    }

    /// A sentence about the resources whose outages are selected.
    fn sentence(
        &self,
        select: impl Fn(&Outage) -> bool,
        singular: &str,
        plural: &str,
        rest: &str,
    ) -> Option<String> {
        let mut names: Vec<&str> =
            self.outages.iter().filter(|it| select(it)).map(|it| &*it.resource).collect();
        names.sort_unstable();
        names.dedup();
        (!names.is_empty()).then(|| format!("{} {rest}", subject(&names, singular, plural)))
    }

    /// The failure that best explains why a resource is still not working: its latest one.
    #[must_use]
    pub fn unresolved_failure(&self) -> Option<&Failure> {
        self.failures.iter().rfind(|failure| {
            let is_stuck =
                |wait: &Wait| matches!(wait, Wait::Stop { resource, .. } if *resource == failure.resource);
            let is_impaired = |it: &Problem| it.resource.as_ref() == Some(&failure.resource);
            self.waits.iter().any(is_stuck)
                || self.problems.iter().any(is_impaired)
                || self.unavailable().any(|id| id == failure.resource)
        })
    }

    /// What an administrator can safely do about an open incident, the most urgent first.
    #[must_use]
    pub fn next_steps(&self) -> Vec<String> {
        if self.waits.contains(&Wait::Quorum) {
            return vec![
                "check the network and the missing nodes, which may still be running: corosync-quorumtool"
                    .into(),
            ];
        }
        let mut steps = Vec::new();
        for Fencing { node, last_failure, .. } in &self.fencing {
            if last_failure.is_some() && self.waits.contains(&Wait::Fencing { node: node.clone() }) {
                steps.push(format!("fix the fence device, then: pcs stonith fence {node}"));
            }
        }
        if let Some(resource) = self.unmanaged.first() {
            steps.push(format!("unless someone is working on it: pcs resource manage {resource}"));
        }
        // A cleanup would erase the failure for which the node is being fenced.
        if let Some(Failure { resource, node, .. }) = self.unresolved_failure()
            && !self.waits.contains(&Wait::Fencing { node: node.clone() })
        {
            steps.push(format!(
                "see the log on {node}; after fixing the cause: pcs resource cleanup {resource}"
            ));
        }
        steps.extend(self.unavailable().next().map(|resource| format!("relevo why {resource}")));
        if let Some(step) = self.problems.first().map(Problem::next_step).filter(|it| !steps.contains(it)) {
            steps.push(step);
        }
        steps
    }

    /// The whole record as plain text that is also valid Markdown. `entries` are those given to [`locate`](super::locate), and `time`
    /// formats a Unix time in ms.
    #[must_use]
    pub fn report(&self, entries: &[Entry], now_ms: i64, time: &dyn Fn(i64) -> String) -> String {
        let mut facts =
            vec![format!("Trigger: {}", self.title()), format!("Detected: {}", time(self.began_ms))];
        if self.state == State::Resolved {
            facts.push(format!("Ended: {}", time(self.updated_ms)));
        }
        facts.extend(self.change.as_ref().map(|change| format!("Preceded by: {change}")));
        if self.is_open() {
            facts.push(format!("Severity: {}", self.severity().name()));
        }
        for period in &self.unobserved {
            facts.push(format!(
                "Unknown: from {} to {}",
                time(period.from_ms),
                time(period.to_ms.min(now_ms))
            ));
        }
        facts.extend(self.observer.as_ref().map(|node| format!("Observed by: {node}")));
        facts.push(format!("Outcome: {}", self.outcome(now_ms)));
        let mut text = section(&format!("Incident {} ({})", self.id, self.state), facts);
        text += &section("Next steps", self.next_steps());
        text += &section(
            "Affected resources",
            self.outages.iter().map(|it| impact(it, self.bound(&it.resource), now_ms)),
        );
        if !self.failures.is_empty() {
            text += "Failed operations\n";
            for failure in &self.failures {
                text += &format!("- {}\n", one_line(&failure.to_string()));
                text.extend(failure.stderr.iter().map(|line| format!("  > {}\n", one_line(line))));
            }
            text += "\n";
        }
        text += &section("Fencing", self.fencing.iter().map(ToString::to_string));
        text += &section("Decisions", self.decisions.iter().map(ToString::to_string));
        let timeline =
            self.timeline(entries).into_iter().map(|(at_ms, text)| format!("{} {text}", time(at_ms)));
        text += &section("Timeline", timeline);
        text.trim_end().to_string() + "\n"
    }

    /// The times and texts of its events.
    #[must_use]
    pub fn timeline(&self, entries: &[Entry]) -> Vec<(i64, String)> {
        let (mut formatter, mut lines) = (Formatter::default(), Vec::new());
        for (index, entry) in entries.iter().enumerate().take(self.entries.last().map_or(0, |last| last + 1))
        {
            if self.entries.binary_search(&index).is_ok() && !entry.event.is_internal() {
                lines.push((entry.at_ms, formatter.format(entry)));
            } else {
                formatter.track(entry);
            }
        }
        lines
    }
}

/// A title and a list; nothing if the list is empty.
fn section(title: &str, lines: impl IntoIterator<Item = String>) -> String {
    let mut lines = lines.into_iter();
    let listed: String =
        lines.by_ref().take(LINES_MAX).map(|line| format!("- {}\n", one_line(&line))).collect();
    match lines.count() {
        _ if listed.is_empty() => listed,
        0 => format!("{title}\n{listed}\n"),
        more => format!("{title}\n{listed}- and {more} more\n\n"),
    }
}

fn bounded(time_ms: u64, bound: Bound) -> String {
    let time = duration(time_ms);
    match bound {
        Bound::Exact => time,
        Bound::AtMost => format!("up to {time}"),
        Bound::AtLeast => format!("at least {time}"),
    }
}

fn impact(outage: &Outage, bound: Bound, now_ms: i64) -> String {
    let Outage { resource, from_node, .. } = outage;
    let time = bounded(outage.downtime_ms(now_ms), bound);
    let (missing, back) =
        if outage.is_promotion { ("no promoted instance", "promoted") } else { ("unavailable", "running") };
    let course = match &outage.to_node {
        _ if outage.is_unobserved => "downtime unknown".to_string(),
        _ if outage.is_ongoing() => format!("{missing} for {time} so far"),
        Some(node) => format!("{missing} for {time}, then {back} on {node}"),
        None => format!("{missing} for {time}, then stopped on purpose"),
    };
    if from_node.is_empty() {
        format!("{resource}: {course}")
    } else {
        format!("{resource} on {from_node}: {course}")
    }
}

impl Serialize for Incident {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let outage = |outage: &Outage| {
            let end_ms = Some(outage.time.to_ms).filter(|_| !outage.is_ongoing() && !outage.is_unobserved);
            json!({
                "resource": outage.resource, "from_node": outage.from_node, "to_node": outage.to_node,
                "began_ms": outage.time.from_ms, "ended_ms": end_ms, "is_ongoing": outage.is_ongoing(),
                "is_promotion": outage.is_promotion,
            })
        };
        let period = |time: &Interval| json!({"began_ms": time.from_ms, "ended_ms": (time.to_ms != OPEN).then_some(time.to_ms)});
        json!({
            "observer": self.observer, "places": self.places,
            "id": self.id, "state": self.state, "summary": self.headline(self.updated_ms), "trigger": self.trigger,
            "began_ms": self.began_ms, "ended_ms": (self.state == State::Resolved).then_some(self.updated_ms),
            "outages": self.outages.iter().map(outage).collect::<Vec<_>>(), "failures": self.failures,
            "fencing": self.fencing, "decisions": self.decisions, "waits": self.waits,
            "absent_nodes": self.absent_nodes, "next_steps": self.next_steps(),
            "severity": self.severity(), "cause": self.cause, "change": self.change, "problems": self.problems,
            "duplicates": self.duplicates, "unobserved": self.unobserved.iter().map(period).collect::<Vec<_>>(),
        })
        .serialize(serializer)
    }
}
