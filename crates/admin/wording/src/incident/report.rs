//! Incidents as reports and as JSON.

use event_log::history::{Interval, OPEN, Outage, duration};
use event_log::incident::{Bound, State};
use event_log::{Entry, Formatter, one_line};
use serde::{Serialize, Serializer};
use serde_json::json;

use super::{Account, terms};
use crate::Describe;

/// The most lines in a section of a report.
const LINES_MAX: usize = 100;

impl Account<'_> {
    /// The whole record as plain text that is also valid Markdown. `entries` are those given to [`locate`](event_log::incident::locate), and `time`
    /// formats a Unix time in ms.
    #[must_use]
    pub fn report(&self, entries: &[Entry], now_ms: i64, time: &dyn Fn(i64) -> String) -> String {
        let brief = self.brief(now_ms);
        let mut facts = vec![
            format!("Impact: {}", brief.impact),
            format!("Trigger: {}", self.first_fault()),
            format!("Outcome: {}", brief.place),
        ];
        if self.is_open() {
            facts.extend(self.present_causes().iter().map(|cause| format!("Present cause: {cause}")));
        }
        facts.extend(self.next_steps().iter().map(|step| format!("Next: {step}")));
        facts.push(format!("Detected: {}", time(self.began_ms)));
        if self.state == State::Resolved {
            facts.push(format!("Ended: {}", time(self.updated_ms)));
        }
        facts.extend(self.change.as_ref().map(|change| format!("Preceded by: {}", change.describe())));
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
        facts.extend(self.concurrent_outage.as_ref().map(|id| format!("Another outage: incident {id}")));

        let mut problems: Vec<String> = self.waits.iter().map(|it| it.describe().english).collect();
        problems.extend(self.problems.iter().chain(&self.duplicates).map(|it| it.describe().english));
        for node in self.unfenced_nodes() {
            problems.push(format!("{node} was not fenced and may still run services"));
        }

        let mut text = section(&format!("Incident {} ({})", self.id, self.state), facts);
        text += &section("Problems", problems);
        text += &section(
            "Affected resources",
            self.outages.iter().map(|it| impact(it, self.bound(&it.resource), now_ms)),
        );
        if !self.failures.is_empty() {
            text += "Failed operations\n";
            for failure in &self.failures {
                text += &format!("- {}\n", one_line(&failure.describe().english));
                text.extend(failure.stderr.iter().map(|line| format!("  > {}\n", one_line(line))));
            }
            text += "\n";
        }
        text += &section("Fencing", self.fencing.iter().map(|it| it.describe().english));
        text += &section("Decisions", self.decisions.iter().map(ToString::to_string));
        let timeline =
            self.timeline(entries).into_iter().map(|(at_ms, text)| format!("{} {text}", time(at_ms)));
        text += &section("Timeline", timeline);
        text.trim_end().to_string() + "\n"
    }

    /// The times and texts of its events.
    #[must_use]
    pub fn timeline(&self, entries: &[Entry]) -> Vec<(i64, String)> {
        let mut formatter = Formatter::for_log(entries);
        let mut lines = Vec::new();
        for (index, entry) in entries.iter().enumerate().take(self.entries.last().map_or(0, |last| last + 1))
        {
            if self.entries.binary_search(&index).is_ok()
                && !entry.event.is_internal()
                && formatter.helper_of(entry).is_none()
            {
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

fn impact(outage: &Outage, bound: Bound, now_ms: i64) -> String {
    let Outage { resource, from_node, .. } = outage;
    let time = terms::downtime(bound, outage.downtime_ms(now_ms));
    let (missing, back) =
        if outage.is_promotion { ("no promoted instance", "promoted") } else { ("unavailable", "running") };
    let course = match &outage.to_node {
        _ if outage.is_unobserved => "downtime unknown".to_string(),
        _ if outage.is_address_kept => {
            format!("its check has failed on all nodes for {}", duration(outage.downtime_ms(now_ms)))
        }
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

impl Serialize for Account<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let outage = |outage: &Outage| {
            let end_ms = (!outage.is_ongoing() && !outage.is_unobserved).then_some(outage.time.to_ms);
            json!({
                "resource": outage.resource, "from_node": outage.from_node, "to_node": outage.to_node,
                "began_ms": outage.time.from_ms, "ended_ms": end_ms, "is_ongoing": outage.is_ongoing(),
                "is_promotion": outage.is_promotion, "undetected_ms": outage.undetected_ms,
                "is_address_kept": outage.is_address_kept,
            })
        };
        let period = |time: &Interval| json!({"began_ms": time.from_ms, "ended_ms": (time.to_ms != OPEN).then_some(time.to_ms)});
        json!({
            "observer": self.observer, "other_observers": self.other_observers, "places": self.places,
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
