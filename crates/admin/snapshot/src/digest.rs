//! Groups the findings under their incidents, so that a screen states each problem once.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use base::iso8601::Zone;
use base::{Text, text};
use event_log::history::Outage;
use event_log::incident::{self, Bound, Incident, Trigger};
use health::Problem;
use status::Remedy;

use crate::{Cause, Code, Finding, Severity, Snapshot};

/// An incident with its findings, or a finding that belongs to none.
#[derive(Debug)]
pub struct Topic<'a> {
    pub severity: Severity,
    /// The impact.
    pub title: Text,
    pub cause: Option<Cause>,
    /// The findings of an incident that its cause does not state.
    pub details: Vec<Finding>,
    /// The most urgent finding that has a remedy.
    pub lead: Option<&'a Finding>,
    pub remedy: Option<Remedy>,
    pub incident: Option<&'a Incident>,
}

impl Topic<'_> {
    /// Whether it is only a risk, which does not lower the health.
    pub fn is_warning(&self) -> bool {
        self.severity == Severity::Notice && self.incident.is_none()
    }
}

impl Snapshot {
    /// The current incidents and all distinct findings, the most severe first.
    pub fn digest(&self, now_ms: i64, zone: Zone) -> Vec<Topic<'_>> {
        let mut rest: Vec<&Finding> = self.distinct_findings().collect();
        let shortened = |it: &Finding| Finding { summary: impact(it), ..it.clone() };
        let mut topics = Vec::new();

        for incident in &self.incidents {
            let own: Vec<&Finding> =
                rest.extract_if(.., |it| incident.is_open() && it.is_part_of(incident)).collect();
            let brief = incident.brief(now_ms);
            let severity = match incident.severity() {
                _ if !incident.is_open() => Severity::Notice,
                incident::Severity::Critical => Severity::Down,
                _ => Severity::Degraded,
            };
            let lead = own.iter().copied().find(|it| it.remedy.is_some());
            let title = failover(incident, now_ms, zone)
                .filter(|_| severity != Severity::Down)
                .unwrap_or(brief.impact);
            let mut details: Vec<Finding> =
                own.iter().copied().filter(|it| !is_cause(it, incident)).map(shortened).collect();
            details.retain(|it| it.summary != title || it.cause.is_some());
            // Without quorum, every missing node waits for fencing.
            details.retain(|it| it.code != Code::Fencing || self.has_quorum);

            topics.push(Topic {
                severity: own.iter().map(|it| it.severity).fold(severity, Severity::max),
                title,
                cause: Some(Cause::Reported(brief.cause)),
                details,
                lead,
                remedy: lead
                    .and_then(|it| it.remedy.clone())
                    .or(brief.next.map(|it| Remedy::Manual(it.into()))),
                incident: Some(incident),
            });
        }

        topics.extend(rest.into_iter().map(|finding| Topic {
            severity: finding.severity,
            title: impact(finding),
            cause: finding.cause.clone(),
            details: Vec::new(),
            lead: Some(finding),
            remedy: finding.remedy.clone(),
            incident: None,
        }));
        topics.sort_by_key(|it| Reverse(it.severity));
        topics
    }
}

/// The summary of a finding, with only the first few names of the stopped resources.
fn impact(finding: &Finding) -> Text {
    let dependents = &finding.dependents;
    let mut summary = finding.summary.clone();
    if finding.code == Code::Stopped {
        let names =
            Text::list(&Vec::from_iter(finding.resources.iter().filter(|it| !dependents.contains(it))));
        summary = text!("{names} cannot run", "no es posible ejecutar {names:#}");
    }

    if dependents.is_empty() {
        return summary;
    }
    let names = Text::list(dependents);
    text!("{summary}; stopped as a result: {names}", "{summary:#}; detenidos como consecuencia: {names:#}")
}

fn is_cause(finding: &Finding, incident: &Incident) -> bool {
    finding.problems.first().is_some_and(|problem| match (&incident.cause, &incident.trigger) {
        (Some(cause), _) => cause.is_like(&Problem { level: cause.level, ..problem.clone() }),
        (None, Trigger::QuorumLost | Trigger::NodeLost { quorum_lost: true, .. }) => {
            finding.code == Code::NoQuorum
        }
        (None, Trigger::NodeLost { nodes, .. }) => {
            problem.reason == health::Reason::NodeOffline && nodes.contains(&finding.subject)
        }
        _ => false,
    })
}

/// The impact of an incident whose services have all moved once, between the same two nodes.
fn failover(incident: &Incident, now_ms: i64, zone: Zone) -> Option<Text> {
    let last = incident.outages.iter().max_by_key(|it| it.downtime_ms(now_ms))?;
    let from = &last.from_node;
    let to = last.to_node.as_ref().filter(|to| *to != from && !from.is_empty())?;
    let ids: BTreeSet<&str> = incident.outages.iter().map(|it| it.resource.as_str()).collect();
    let differs = |it: &Outage| {
        it.from_node != *from || it.to_node != last.to_node || it.is_unobserved || it.is_ongoing()
    };
    if ids.len() < incident.outages.len() || incident.outages.iter().any(differs) {
        return None;
    }

    // The service has moved or failed again since.
    let has_left = incident.places.get(&last.resource).is_some_and(|it| !it.nodes.contains(to));
    if has_left || incident.concurrent_outage.is_some() {
        return None;
    }

    let (verb, bound) = match incident.bound(&last.resource) {
        bound if ids.len() == 1 => ("was", bound),
        Bound::Exact => ("were", Bound::AtMost),
        bound => ("were", bound),
    };
    let downtime = bound.qualify(last.downtime_ms(now_ms));
    let names = Text::list(&Vec::from_iter(ids));
    let (hour, minute, second) = zone.time(last.time.to_ms / 1_000).clock();
    let time = format!("{hour:02}:{minute:02}:{second:02}");
    Some(text!(
        "{names} moved from {from} to {to} at {time}, and {verb} down for {downtime}",
        "{names:#}: traslado de {from} a {to} a las {time}, sin servicio durante {downtime:#}"
    ))
}
