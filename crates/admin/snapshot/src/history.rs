//! The whole event log of this node, with the timeline and availability that follow from it. `relevo events --summary` and
//! the web UI both get their figures here.

use std::collections::BTreeMap;
use std::io;

use base::{FenceAction, Role};
use event_log::history::{Current, History};
use event_log::incident::Incident;
use event_log::{Entry, Formatter};

use crate::{Change, Collection, Event, EventKind, Snapshot, State, events, log_files};

#[derive(Debug, Default)]
pub struct EventLog {
    /// One item for each entry, oldest first. The steps of a failover are indexes into this list.
    pub events: Vec<Option<Event>>,
    pub entries: Vec<Entry>,
    pub history: History,
    /// Oldest first.
    pub incidents: Vec<Incident>,
}

impl EventLog {
    /// Reads the log, which ignores ACLs. `snapshot` is `None` if the cluster is not running on this node.
    ///
    /// # Errors
    /// If the files are not readable.
    pub fn read(snapshot: Option<&Snapshot>) -> io::Result<EventLog> {
        let entries = event_log::in_order(log_files::entries()?);
        let incidents = crate::incidents::all(&entries, snapshot.is_some())?;
        Ok(EventLog::new(entries, incidents, snapshot))
    }

    pub fn new(entries: Vec<Entry>, incidents: Vec<Incident>, snapshot: Option<&Snapshot>) -> EventLog {
        let mut formatter = Formatter::for_log(&entries);
        EventLog {
            events: entries.iter().map(|entry| events::of_entry(entry, &mut formatter)).collect(),
            history: History::new(&entries, &incidents, snapshot.map(|it| current(it, false)).as_ref()),
            entries,
            incidents,
        }
    }

    /// The history that also has the checks and other helpers of virtual IPs.
    pub fn history_with_helpers(&self, snapshot: Option<&Snapshot>) -> History {
        History::new(&self.entries, &self.incidents, snapshot.map(|it| current(it, true)).as_ref())
    }
}

fn current(snapshot: &Snapshot, with_helpers: bool) -> BTreeMap<String, Current> {
    let mut all = BTreeMap::new();
    for top in snapshot.resources.iter().filter(|top| with_helpers || !snapshot.is_helper(top)) {
        let (mut primitives, mut parents) = (Vec::new(), Vec::new());
        crate::resources::primitives(std::slice::from_ref(top), &mut parents, &mut primitives);
        all.extend(primitives.into_iter().map(|(resource, parents)| {
            let current = Current {
                nodes: resource
                    .places
                    .iter()
                    .chain(&resource.unclean_places)
                    .map(|place| (place.node.clone(), place.is_promoted()))
                    .collect(),
                parents: parents.into_iter().map(str::to_string).collect(),
                is_cloned: !matches!(top.collection, Collection::None | Collection::Group),
                is_promotable: top.collection == Collection::Promotable
                    || resource.places.iter().any(|place| place.role != Role::Started),
                is_disabled: resource.is_disabled,
                // A resource on an unclean node counts as active until the node has been fenced.
                is_changing: !matches!(resource.state, State::Running | State::Stopped | State::Disabled)
                    || !resource.unclean_places.is_empty()
                    || resource
                        .places
                        .iter()
                        .any(|place| snapshot.node(&place.node).is_some_and(|node| !node.state.is_there())),
            };
            (resource.id.clone(), current)
        }));
    }
    all
}

impl crate::Place {
    pub fn is_promoted(&self) -> bool {
        self.role == Role::Promoted
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Severity {
    Info,
    Warning,
    Error,
}

impl Event {
    pub fn severity(&self) -> Severity {
        match &self.what {
            _ if self.failure.is_some() => Severity::Error,
            EventKind::Node { change: Change::Lost | Change::Crashed, .. }
            | EventKind::Quorum { has: false } => Severity::Error,
            EventKind::Fencing { action, .. } if FenceAction::parse(action) != Some(FenceAction::On) => {
                Severity::Warning
            }
            EventKind::AgentOutput { .. } => Severity::Error,
            EventKind::FencingRequest { .. } | EventKind::Node { change: Change::Stalled, .. } => {
                Severity::Warning
            }
            _ => Severity::Info,
        }
    }
}
