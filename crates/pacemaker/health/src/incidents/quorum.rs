//! The periods without quorum, in which a partition cannot tell what is running.
//!
//! They are stored in the rows, because quorum often returns together with another keeper.

use event_log::history::{Interval, OPEN};
use event_log::incident::Severity;
use event_log::incident::table::Row;
use event_log::{Entry, Event};

/// When a partition that has just lost quorum was last in contact with the other nodes.
pub(super) fn last_contact_ms(events: &[Entry], now_ms: i64) -> i64 {
    let times = events.iter().filter_map(|entry| match entry.event {
        Event::Lost { noticed_after_ms, .. } => {
            Some(entry.at_ms.saturating_sub_unsigned(noticed_after_ms.unwrap_or(0)))
        }
        Event::Quorum { has: false } => Some(entry.at_ms),
        _ => None,
    });
    times.min().unwrap_or(now_ms)
}

/// Begins or ends a row's period. `lost_ms` is `None` while the partition has quorum.
pub(super) fn record_period(row: &mut Row, lost_ms: Option<i64>, now_ms: i64) {
    let period = row.incident.unobserved.last_mut().filter(|it| it.to_ms == OPEN);
    match (period, lost_ms) {
        (Some(period), None) => period.to_ms = now_ms,
        (None, Some(from_ms)) if row.claims.iter().any(|it| it.severity == Severity::Critical) => {
            row.incident.unobserved.push(Interval { from_ms, to_ms: OPEN });
        }
        _ => {}
    }
}
