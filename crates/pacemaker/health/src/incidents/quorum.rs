//! The periods without quorum, in which a partition cannot tell what is running.
//!
//! They are stored in the rows, because quorum often returns together with another keeper.

use event_log::history::{Interval, OPEN};
use event_log::incident::table::{Row, Subject};
use event_log::incident::{Severity, Trigger};
use event_log::{Entry, Event};

use super::outages::Outages;
use crate::Health;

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

/// When quorum returns, a service that needs a start may have been down for the whole period.
pub(super) fn presume_outages(rows: &[Row], health: &Health, outages: &mut Outages) {
    let mut services = Vec::new();
    // Without a trigger, the node has started without quorum, and the outage began at an unknown time before that.
    for row in rows.iter().filter(|row| row.incident.trigger != Trigger::Unknown) {
        let Some(period) = row.incident.unobserved.last().filter(|it| it.to_ms == OPEN) else { continue };
        if rows.iter().any(|other| kept_quorum_without(other, row.incident.observer.as_ref())) {
            continue;
        }

        for claim in row.claims.iter().filter(|it| it.severity == Severity::Critical) {
            if let Subject::Resource(id) = &claim.subject {
                services.push((period.from_ms, id));
            }
        }
    }

    // Of several partitions, the earliest counts.
    services.sort_unstable();
    for (since_ms, id) in services {
        outages.presume(health, id, since_ms);
    }
}

/// Whether a row is that of a majority which has lost this node, and therefore has the true downtime.
fn kept_quorum_without(row: &Row, node: Option<&String>) -> bool {
    let Trigger::NodeLost { nodes, quorum_lost: false } = &row.incident.trigger else { return false };
    row.incident.unobserved.is_empty() && node.is_some_and(|node| nodes.contains(node))
}
