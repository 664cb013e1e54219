//! Selects the events that an incident's timeline shows. They never decide its state, id or downtime.

use super::{Incident, Trigger};
use crate::history::{OPEN, primitive_id};
use crate::{Entry, Event};

/// Nodes log an event at slightly different times.
const MARGIN_MS: i64 = 500;
/// How long before an incident a change or shutdown may have led to it.
const CONTEXT_MS: i64 = 10_000;

/// Fills in [`Incident::entries`]: the events of each incident's resources and nodes during its time.
pub fn locate(incidents: &mut [Incident], entries: &[Entry]) {
    let mut by_time: Vec<usize> = (0..entries.len()).collect();
    by_time.sort_by_key(|index| entries[*index].at_ms);

    for incident in incidents.iter_mut().filter(|it| it.entries.is_empty()) {
        let position = |at_ms: i64| by_time.partition_point(|index| entries[*index].at_ms < at_ms);
        let end_ms = if incident.is_open() { OPEN } else { incident.updated_ms.saturating_add(MARGIN_MS) };
        let period = position(incident.began_ms.saturating_sub(CONTEXT_MS))..position(end_ms);

        let mut found = by_time.get(period).unwrap_or_default().to_vec();
        select(incident, entries, &mut found);
        found.sort_unstable();
        incident.entries = found;
    }
}

fn select(incident: &Incident, entries: &[Entry], indexes: &mut Vec<usize>) {
    let mut resources = incident.services();
    resources.extend(incident.decisions.iter().map(|action| action.subject.as_str()));
    let is_unexplained = incident.trigger == Trigger::Unknown;
    let has_no_quorum =
        matches!(incident.trigger, Trigger::QuorumLost | Trigger::NodeLost { quorum_lost: true, .. });

    indexes.retain(|index| {
        let entry = &entries[*index];
        let is_during = entry.at_ms >= incident.began_ms.saturating_sub(MARGIN_MS);
        match &entry.event {
            Event::Changed { changes, .. } => match incident.change.as_ref().unwrap_or(&incident.trigger) {
                Trigger::ConfigurationChanged { changes: own, .. } => {
                    changes.iter().any(|it| own.contains(it))
                }
                _ => is_unexplained && entry.at_ms <= incident.began_ms.saturating_add(MARGIN_MS),
            },
            Event::Left { .. } | Event::Attribute { .. } => is_during || is_unexplained,
            Event::Operation { operation, .. } if operation == "probe" => {
                is_during && incident.failures.iter().any(|it| it.operation == *operation)
            }
            Event::Operation { resource, .. } | Event::Found { resource, .. } => {
                is_during && (has_no_quorum || resources.contains(primitive_id(resource)))
            }
            Event::Check { resource, .. } => is_during || resources.contains(resource.as_str()),
            Event::AgentOutput { .. } | Event::Notified(_) => false,
            other => is_during && !other.is_internal(),
        }
    });
}
