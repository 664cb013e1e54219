//! Which message a target gets next, and when.
//!
//! Incidents that are first due together become one thread. All its messages have the id of its first incident, and it is
//! open until each of them has ended, so a recipient that tracks ids sees one alert begin and end.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::{Attempt, Target};
use crate::incident::{Incident, Severity};
use crate::{Entry, Event};

/// How long an incident may develop before a message, and how long it must be over before its last one.
const DELAY_MS: i64 = 3_000;
/// How long the end of an incident waits for the report of the health that confirms it.
const CONFIRMATION_MS: i64 = 30_000;
/// How long the services must have worked again before an open incident is sent as less severe.
const RELIEF_MS: i64 = 60_000;
/// The pauses after failed attempts. The last one is repeated.
const RETRY_MS: [i64; 4] = [5_000, 30_000, 120_000, 300_000];
const HOUR_MS: i64 = 3_600_000;
/// For how long after its end an incident is still sent, and for how long if the target believes it to be open.
const AGE_MAX_MS: i64 = HOUR_MS;
const END_AGE_MAX_MS: i64 = 24 * HOUR_MS;
const DEFAULT_MESSAGES_PER_HOUR: u32 = 60;
/// The messages that may follow each other without a pause.
const BURST: i64 = 10;

/// A message that is to be sent.
#[derive(Debug)]
pub struct Due<'a> {
    pub at_ms: i64,
    /// The thread, oldest first. Never empty.
    pub incidents: Vec<&'a Incident>,
}

impl Due<'_> {
    /// The incident that determines the status and severity of the message.
    #[must_use]
    pub fn worst(&self) -> &Incident {
        self.incidents.iter().copied().min_by_key(|it| Reverse(it.severity())).unwrap_or(self.incidents[0])
    }

    /// The record of its successful delivery.
    #[must_use]
    pub fn attempt(&self, target: &Target) -> Attempt {
        Attempt {
            incident: self.incidents[0].id.clone(),
            merged: self.incidents[1..].iter().map(|it| it.id.clone()).collect(),
            target: target.id.clone(),
            is_open: self.worst().is_open(),
            severity: Some(self.worst().severity()),
            failure: None,
            retry_after_s: None,
        }
    }
}

/// What a target has been sent about one incident.
#[derive(Default)]
struct Sent<'a> {
    delivered: Option<&'a Attempt>,
    /// The times of the failed attempts since then.
    failed_ms: Vec<i64>,
}

pub struct Outbox<'a> {
    target: &'a Target,
    sent: BTreeMap<&'a str, Sent<'a>>,
    /// The rate limit and the server's `Retry-After` allow no message before this time.
    not_before_ms: i64,
    started_ms: i64,
    now_ms: i64,
}

impl<'a> Outbox<'a> {
    #[must_use]
    pub fn new(target: &'a Target, entries: &'a [Entry], now_ms: i64) -> Outbox<'a> {
        let per_hour = i64::from(target.options.rate_limit.unwrap_or(DEFAULT_MESSAGES_PER_HOUR).max(1));
        let interval_ms = HOUR_MS / per_hour;
        let mut outbox = Outbox { target, sent: BTreeMap::new(), not_before_ms: 0, started_ms: 0, now_ms };
        // When the messages so far would have ended at the steady rate.
        let mut drained_ms = 0;

        for entry in entries {
            // A clock that was set back must not hold up messages.
            let at_ms = if entry.at_ms > now_ms { 0 } else { entry.at_ms };
            match &entry.event {
                Event::Started { .. } => outbox.started_ms = at_ms,
                Event::Notified(attempt)
                    if attempt.target == target.id && entry.at_ms / 1_000 >= target.since_s =>
                {
                    if attempt.failure.is_none() {
                        drained_ms = at_ms.max(drained_ms).saturating_add(interval_ms);
                    }
                    outbox.record(attempt, at_ms);
                }
                _ => {}
            }
        }

        outbox.not_before_ms = outbox.not_before_ms.max(drained_ms - (BURST.min(per_hour) - 1) * interval_ms);
        outbox
    }

    fn record(&mut self, attempt: &'a Attempt, at_ms: i64) {
        if let Some(pause_s) = attempt.retry_after_s {
            self.not_before_ms = at_ms.saturating_add((i64::from(pause_s) * 1_000).min(HOUR_MS));
        }

        for id in std::iter::once(&attempt.incident).chain(&attempt.merged) {
            let sent = self.sent.entry(id).or_default();
            if attempt.failure.is_some() {
                sent.failed_ms.push(at_ms);
            } else {
                *sent = Sent { delivered: Some(attempt), failed_ms: Vec::new() };
            }
        }
    }

    /// The most severe message that is due, or else the one that will be due first.
    #[must_use]
    pub fn next<'b>(&self, incidents: &'b [Incident]) -> Option<Due<'b>> {
        if !self.target.is_enabled {
            return None;
        }

        let mut threads: BTreeMap<&str, Vec<&Incident>> = BTreeMap::new();
        let mut unsent = Vec::new();
        for incident in incidents {
            match self.delivered(incident) {
                Some(attempt) => threads.entry(&attempt.incident).or_default().push(incident),
                None if self.is_news(incident) => unsent.push(incident),
                None => {}
            }
        }

        let (open, ended): (Vec<_>, Vec<_>) = unsent.into_iter().partition(|it| it.is_open());
        let first_messages = [open, ended].into_iter().filter_map(|thread| self.first_message(thread));
        let all = first_messages.chain(threads.into_values().filter_map(|thread| self.update(thread)));
        let limited = all.map(|due| Due { at_ms: due.at_ms.max(self.not_before_ms), ..due });
        limited.min_by_key(|due| (due.at_ms.max(self.now_ms), Reverse(due.worst().severity())))
    }

    fn delivered(&self, incident: &Incident) -> Option<&'a Attempt> {
        self.sent.get(&*incident.id)?.delivered
    }

    fn is_news(&self, incident: &Incident) -> bool {
        // It ended before this node started, and another node may have reported it unseen.
        let is_inherited = incident.updated_ms < self.started_ms && !self.sent.contains_key(&*incident.id);
        let is_recent = self.now_ms.saturating_sub(incident.updated_ms) <= AGE_MAX_MS;
        incident.is_open() || (is_recent && !is_inherited && incident.began_ms / 1_000 >= self.target.since_s)
    }

    fn first_message<'b>(&self, mut incidents: Vec<&'b Incident>) -> Option<Due<'b>> {
        let at_ms = incidents.iter().map(|it| self.ready_ms(it)).min()?;
        incidents
            .retain(|it| it.is_open() || !it.awaits_report || self.ready_ms(it) <= at_ms.max(self.now_ms));
        Some(Due { at_ms, incidents })
    }

    /// A thread gets another message when it ends, reopens or changes its severity.
    fn update<'b>(&self, incidents: Vec<&'b Incident>) -> Option<Due<'b>> {
        let last = self.delivered(incidents.first()?)?;
        let due = Due { at_ms: incidents.iter().map(|it| self.ready_ms(it)).max()?, incidents };
        let worst = due.worst();

        if !worst.is_open() {
            let is_recent =
                due.incidents.iter().any(|it| self.now_ms.saturating_sub(it.updated_ms) <= END_AGE_MAX_MS);
            return (last.is_open && is_recent).then_some(due);
        }

        if last.severity.is_some_and(|severity| worst.severity() < severity) {
            let ended = due.incidents.iter().flat_map(|it| &it.outages).filter(|it| !it.is_ongoing());
            let changed_ms = ended.map(|it| it.time.to_ms).max().unwrap_or(worst.updated_ms);
            return Some(Due { at_ms: due.at_ms.max(changed_ms.saturating_add(RELIEF_MS)), ..due });
        }

        let is_worse = !last.is_open || worst.severity() > last.severity.unwrap_or(Severity::Critical);
        let down_ms = worst.outages.iter().filter(|it| it.is_ongoing()).map(|it| it.time.from_ms).min();
        let at_ms = self.ready_ms(worst).max(down_ms.unwrap_or(0).saturating_add(DELAY_MS));
        is_worse.then_some(Due { at_ms, ..due })
    }

    fn ready_ms(&self, incident: &Incident) -> i64 {
        let settled_ms = if incident.is_open() {
            incident.began_ms.saturating_add(DELAY_MS)
        } else {
            incident.updated_ms.saturating_add(if incident.awaits_report {
                CONFIRMATION_MS
            } else {
                DELAY_MS
            })
        };

        let failed_ms = self.sent.get(&*incident.id).map_or(&[][..], |sent| &sent.failed_ms);
        let retry_ms =
            failed_ms.last().map(|ms| ms.saturating_add(RETRY_MS[failed_ms.len().min(RETRY_MS.len()) - 1]));
        settled_ms.max(retry_ms.unwrap_or(0))
    }
}
