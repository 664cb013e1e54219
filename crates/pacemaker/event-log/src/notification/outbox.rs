//! Which message a target gets next, when, and from which node. All times are monotonic.
//!
//! The nodes take turns: the number of failed attempts, which all of them know, selects the next sender.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::status::Difference;
use super::{Attempt, Status, Target};
use crate::incident::table::{Delivery, Row};
use crate::incident::{Incident, Severity, State};

/// How long an incident may develop before its first message.
const DELAY_MS: u64 = 2_500;
/// How long another severity or status must last before an open incident is sent again.
const UPDATE_MS: u64 = 5_000;
/// The pauses after all nodes have failed. The last one is repeated.
const RETRY_MS: [u64; 4] = [5_000, 15_000, 30_000, 120_000];
/// The end of an incident is given up after this many rounds, which take about a day.
const ROUNDS_MAX: usize = 720;
const HOUR_MS: u64 = 3_600_000;
const DEFAULT_MESSAGES_PER_HOUR: u32 = 60;
/// The messages that may follow each other without a pause.
const BURST: u64 = 10;
/// The most incidents in one message.
const MERGED_MAX: usize = 50;

/// A message that is to be sent.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Due {
    pub target: String,
    /// `Info` ends the alert. For a target that takes only critical messages, the incident may then still be open.
    pub severity: Severity,
    pub row: Row,
    /// Further incidents that ended before the target was told of them.
    pub merged: Vec<Row>,
    pub status: Status,
}

impl Due {
    pub fn incidents(&self) -> impl Iterator<Item = &Incident> {
        std::iter::once(&self.row).chain(&self.merged).map(|row| &row.incident)
    }

    /// The record of its successful delivery.
    #[must_use]
    pub fn attempt(&self) -> Attempt {
        Attempt {
            incident: self.row.incident.id.clone(),
            merged: self.merged.iter().map(|row| row.incident.id.clone()).collect(),
            target: self.target.clone(),
            is_open: self.severity > Severity::Info,
            severity: Some(self.severity),
            failure: None,
            retry_after_s: None,
        }
    }
}

/// This node's position among the nodes that can send.
#[derive(Debug, Clone, Copy)]
pub struct Turn {
    pub position: usize,
    pub nodes: usize,
}

/// What an incident's next message is about. Its pause begins anew when this changes.
#[derive(Debug, PartialEq, Eq)]
struct News {
    delivery: Delivery,
    /// Only for a repeated alert, because the first one and a retry must not wait for an incident to settle.
    severity: Option<Severity>,
    /// Only if the severity is the same as before, so that a changing status cannot hold back a new severity.
    difference: Option<Difference>,
}

impl News {
    fn of(delivery: &Delivery, severity: Severity, difference: Option<Difference>) -> News {
        let is_repeat = delivery.sent.is_some() && delivery.failures == 0;
        News {
            delivery: delivery.clone(),
            severity: is_repeat.then_some(severity),
            difference: difference.filter(|_| is_repeat),
        }
    }
}

/// The timers of one target on one node.
#[derive(Debug, Default)]
pub struct Outbox {
    /// For each incident that needs a message: its news, and since when that is unchanged.
    waiting: BTreeMap<String, (News, u64)>,
    is_rate_limited: bool,
    /// When the messages so far would have ended at the steady rate.
    drained_ms: u64,
    /// The same for the critical messages alone, which the others must not delay.
    critical_drained_ms: u64,
    /// The limit under which those were computed.
    messages_per_hour: Option<u64>,
    /// The end of the pause that the server has asked for.
    not_before_ms: u64,
}

fn messages_per_hour(target: &Target) -> u64 {
    u64::from(target.options.rate_limit.unwrap_or(DEFAULT_MESSAGES_PER_HOUR).max(1))
}

/// The severity of the message that the target lacks.
fn outstanding(row: &Row, delivery: &Delivery, target: &Target, is_outdated: bool) -> Option<Severity> {
    let incident = &row.incident;
    let severity = incident.severity();
    let is_unwanted = target.options.is_critical_only && severity < Severity::Critical;
    if is_unwanted || incident.state == State::Unobserved {
        return (delivery.sent > Some(Severity::Info)).then_some(Severity::Info);
    }

    // Without a problem, it is about to end.
    let is_ending = severity == Severity::Warning && incident.problems.is_empty();
    (!is_ending && (delivery.sent != Some(severity) || is_outdated)).then_some(severity)
}

impl Outbox {
    /// Takes the attempts of all nodes.
    pub fn record(&mut self, target: &Target, attempt: &Attempt, now_ms: u64) {
        if attempt.failure.is_none() {
            let interval_ms = HOUR_MS / messages_per_hour(target);
            self.drained_ms = self.drained_ms.max(now_ms) + interval_ms;
            if attempt.severity == Some(Severity::Critical) {
                self.critical_drained_ms = self.critical_drained_ms.max(now_ms) + interval_ms;
            }
        }
        if let Some(pause_s) = attempt.retry_after_s {
            self.not_before_ms = now_ms + (u64::from(pause_s) * 1_000).min(HOUR_MS);
        }
    }

    /// The most severe message that this node is to send now. Call regularly.
    pub fn next(&mut self, target: &Target, rows: &[&Row], turn: Turn, now_ms: u64) -> Option<Due> {
        // Under a higher limit, the backlog of a lower one would hold back far more than a burst.
        let limit = messages_per_hour(target);
        if self.messages_per_hour.replace(limit).is_some_and(|earlier| earlier != limit) {
            self.drained_ms = 0;
            self.critical_drained_ms = 0;
        }

        let mut before = std::mem::take(&mut self.waiting);
        let mut ready = Vec::new();
        let status = Status::of(rows.iter().copied(), target);
        self.is_rate_limited = false;
        for row in rows {
            let incident = &row.incident;
            let Some(delivery) = row.deliveries.get(&target.id) else { continue };
            let sent = delivery.marks.as_ref().filter(|_| status.lead.as_ref() == Some(&incident.id));
            let difference = sent.and_then(|marks| status.difference(marks));
            let Some(severity) = outstanding(row, delivery, target, difference.is_some()) else { continue };
            let news = News::of(delivery, severity, difference);
            let known = before.remove(&incident.id).filter(|(old, _)| *old == news);
            let since_ms = known.map_or(now_ms, |(_, since_ms)| since_ms);
            self.waiting.insert(incident.id.clone(), (news, since_ms));

            // Each alert has one end, so the limit bounds those too. Holding one back would leave a false alert open.
            let ends_alert = severity == Severity::Info && delivery.sent.is_some();
            if !ends_alert && self.exceeds_rate(target, severity, now_ms) {
                self.is_rate_limited = true;
            } else if pause_ms(incident, delivery, turn).is_some_and(|pause_ms| now_ms >= since_ms + pause_ms)
            {
                ready.push((severity, delivery.sent.is_none(), *row));
            }
        }

        ready.sort_by_key(|(severity, is_new, _)| (Reverse(*severity), *is_new));
        let (&(severity, is_new, row), rest) = ready.split_first()?;

        if now_ms < self.not_before_ms {
            return None;
        }

        let mut due =
            Due { target: target.id.clone(), severity, row: row.clone(), merged: Vec::new(), status };
        // No alert is open for these, so they need no keys of their own.
        if severity == Severity::Info && is_new {
            due.merged = rest.iter().take(MERGED_MAX).map(|(_, _, row)| (*row).clone()).collect();
        }
        Some(due)
    }

    /// Whether the rate limit was holding a message back at the last call of [`Outbox::next`].
    #[must_use]
    pub fn is_rate_limited(&self) -> bool {
        self.is_rate_limited
    }

    fn exceeds_rate(&self, target: &Target, severity: Severity, now_ms: u64) -> bool {
        let drained_ms =
            if severity == Severity::Critical { self.critical_drained_ms } else { self.drained_ms };
        let per_hour = messages_per_hour(target);
        let credit_ms = (BURST.min(per_hour) - 1) * (HOUR_MS / per_hour);
        now_ms + credit_ms < drained_ms
    }
}

/// How long this node waits before its attempt; `None` if it makes none.
fn pause_ms(incident: &Incident, delivery: &Delivery, turn: Turn) -> Option<u64> {
    let failures = delivery.failures as usize;
    let round = failures.checked_div(turn.nodes)?;
    if failures % turn.nodes != turn.position || (round >= ROUNDS_MAX && !incident.is_open()) {
        return None;
    }

    Some(match round {
        _ if turn.position > 0 => 0,
        0 if !incident.is_open() => 0,
        0 if delivery.sent.is_none() => DELAY_MS,
        0 => UPDATE_MS,
        _ => RETRY_MS[round.min(RETRY_MS.len()) - 1],
    })
}
