//! What the records of a live migration show (H5).

use base::{OcfExit, OpStatus, Task};
use cib_model::status::{self, Record, ResourceHistory};

use super::evidence::Finding;
use super::records::compare_age;
use super::report::Report;
use super::{Migration, resources};
use crate::{ClusterState, NodeIdx, Role};

/// The other node of a migration, in the terms of H5.1.
struct Peer<'a> {
    /// The node, if it is online.
    online: Option<NodeIdx>,
    counterpart: Option<Record<'a>>,
    is_unknown: bool,
    has_newer_state: bool,
}

impl<'a> Peer<'a> {
    /// Returns `None` if the record does not name its own node and another one. Only a counterpart that `counts` is considered.
    fn of(state: &mut ClusterState, report: &Report<'a>, counts: fn(Record<'_>) -> bool) -> Option<Peer<'a>> {
        let is_source = report.task == Task::MigrateTo;
        let sides = |record: Record<'a>| {
            let (source, target) = (record.migration_source(), record.migration_target());
            if is_source { (source, target) } else { (target, source) }
        };
        let id = report.record.id()?;
        let (Some(own_name), Some(name)) = sides(report.record) else {
            state.observed.messages.error(format!(
                "Ignoring resource history entry {id} without migrate_source and migrate_target"
            ));
            return None;
        };
        if !own_name.eq_ignore_ascii_case(state.node_name(report.node)) {
            state
                .observed
                .messages
                .error(format!("Ignoring resource history entry {id} that does not match its node"));
            return None;
        }
        let node = status::node_named(report.record.element().document(), name);
        let history = node.and_then(|node| node.history(&state.resource(report.resource).id));
        let records = || history.into_iter().flat_map(ResourceHistory::records);
        let other_half = Some(if is_source { Task::MigrateFrom } else { Task::MigrateTo });
        let counterpart = only(
            records().filter(|record| record.task() == other_half && sides(*record).0 == Some(own_name)),
        );
        let counterpart = counterpart.filter(|record| counts(*record));
        let reference = counterpart.unwrap_or(report.record);
        let monitor = only(records().filter(|record| record.task() == Some(Task::Monitor)));
        let was_found_stopped = monitor.is_some_and(|monitor| {
            returned(monitor, OcfExit::NOT_RUNNING) && compare_age(monitor, reference).is_gt()
        });
        Some(Peer {
            online: state.config.node_named(name).filter(|node| state.node_state(*node).online),
            counterpart,
            is_unknown: records().all(|record| matches!(record.exit(), None | Some(OcfExit::UNKNOWN))),
            has_newer_state: was_found_stopped
                || history.is_some_and(|history| has_moved_on(history, reference)),
        })
    }
}

fn only<T>(mut items: impl Iterator<Item = T>) -> Option<T> {
    items.next().filter(|_| items.next().is_none())
}

fn returned(record: Record<'_>, exit: OcfExit) -> bool {
    record.status() == Some(OpStatus::Done) && record.exit() == Some(exit)
}

fn has_moved_on(history: ResourceHistory<'_>, reference: Record<'_>) -> bool {
    history.records().any(|record| {
        matches!(record.task(), Some(Task::Start | Task::Stop | Task::MigrateTo | Task::MigrateFrom))
            && compare_age(record, reference).is_gt()
    })
}

/// The entry is found by the resource's ID, so it need not be the one that holds the record (H5.1).
fn own_node_has_moved_on(state: &ClusterState, report: &Report<'_>) -> bool {
    status::node_named(report.record.element().document(), state.node_name(report.node))
        .and_then(|node| node.history(&state.resource(report.resource).id))
        .is_some_and(|history| has_moved_on(history, report.record))
}

/// Compares one half of a migration with the other node's history. Returns the role on the record's node, if that shows one.
pub(super) fn reconcile(state: &mut ClusterState, report: &Report<'_>, finding: Finding) -> Option<Role> {
    match (&report.task, finding) {
        (_, Finding::Excused(_)) if report.expected == Some(OcfExit::NOT_RUNNING) => None,
        (Task::MigrateTo, Finding::Succeeded | Finding::Excused(_)) => after_success(state, report),
        (Task::MigrateTo | Task::MigrateFrom, Finding::Failed(_)) => after_failure(state, report),
        _ => None,
    }
}

/// Applies a successful `migrate_to` (H5.2). Returns the role on the source, unless that is unchanged.
fn after_success(state: &mut ClusterState, report: &Report<'_>) -> Option<Role> {
    let Report { resource, node: source, .. } = *report;
    let peer = Peer::of(state, report, |_| true)?;
    let source_moved_on = own_node_has_moved_on(state, report);
    if source_moved_on && (peer.counterpart.is_some() || peer.has_newer_state) {
        return None;
    }
    let result = peer.counterpart.filter(|record| !record.is_pending());
    match (result, peer.online.filter(|_| !peer.has_newer_state)) {
        (Some(result), _) if returned(result, OcfExit::OK) => {
            state.observed.resources[resource].dangling_sources.push(source);
            return Some(Role::Stopped);
        }
        (Some(_), Some(target)) => resources::activate(state, resource, target, None),
        // A probe of the target will tell.
        (None, _) if peer.online.is_some() && peer.is_unknown => {}
        (None, Some(target)) => {
            resources::activate(state, resource, target, Some(Role::Started));
            if state.node_state(source).online {
                state.observed.resources[resource].partial_migration = Some(Migration { source, target });
            }
        }
        (None, None) if source_moved_on => {}
        (_, None) => {
            resources::fail(state, resource);
            state.observed.resources[resource].allow_migrate = false;
        }
    }
    Some(Role::Started)
}

/// Applies a failed `migrate_to` or `migrate_from` (H5.3, H5.4). Returns the role on its node, unless that is unchanged.
fn after_failure(state: &mut ClusterState, report: &Report<'_>) -> Option<Role> {
    let peer = Peer::of(state, report, |record| returned(record, OcfExit::OK))?;
    let is_source = report.task == Task::MigrateTo;
    if !peer.is_unknown && !peer.has_newer_state {
        if let Some(other) = peer.online {
            resources::activate(state, report.resource, other, is_source.then_some(Role::Started));
        }
    } else if is_source && !own_node_has_moved_on(state, report) {
        state.observed.resources[report.resource].dangling_sources.push(report.node);
    }
    Some(Role::Started)
}
