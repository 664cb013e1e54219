//! Classifies a live migration from the histories of its two nodes.
//!
//! Its records outlive it, and a cleanup can erase either history. A record therefore counts only until a later result on the node
//! in question, and a node without a history is left to its probe.

use base::{OcfExit, OpStatus, Task};
use cib_model::status::{Activity, Record, ResourceHistory};

use super::chronology::{is_later, oldest_first};
use super::{Presence, Reports, fencing};
use crate::{ClusterState, NodeIdx, ResourceIdx, Role};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Migration {
    pub source: NodeIdx,
    pub target: NodeIdx,
}

enum Stage {
    /// Each history tells the truth about its node.
    Settled,
    /// `migrate_from` can still complete it.
    Halfway,
    /// Only the stop on the source is missing.
    Arrived,
    /// It cannot complete. The resource must be recovered, also on the target if it may have reached it.
    Broken { may_be_on_target: bool },
}

fn has_succeeded(record: Record<'_>) -> bool {
    record.status() == Some(OpStatus::Done) && record.exit() == Some(OcfExit::OK)
}

/// The records that establish whether the resource is on the node, oldest first.
fn landmarks(history: ResourceHistory<'_>) -> Vec<Record<'_>> {
    let mut records = oldest_first(history);
    records.retain(|record| match record.task() {
        Some(Task::MigrateTo | Task::MigrateFrom | Task::Start | Task::Promote | Task::Demote) => true,
        Some(Task::Stop) => !record.is_pending(),
        _ => record.is_probe() && !record.is_pending(),
    });
    records
}

/// `is_final` says that nothing follows the departure on the source.
fn stage(departure: Record<'_>, is_final: bool, on_target: &[Record<'_>]) -> Stage {
    let newest = on_target.last().copied();
    let is_untouched = newest.is_some_and(|record| {
        is_later(departure, record) || (departure.changed_s().is_none() && record.is_probe())
    });
    let arrival = on_target.iter().copied().rfind(|record| {
        record.task() == Some(Task::MigrateFrom) && record.migration_source() == departure.migration_source()
    });
    // An arrival that was undone before this departure belongs to an earlier migration.
    let arrival = arrival.filter(|arrival| {
        !newest.is_some_and(|record| is_later(departure, record))
            || newest.and_then(Record::id) == arrival.id()
    });
    let is_overtaken = !is_untouched && newest.is_some_and(|record| is_later(record, departure));

    // The target's own history denies the resource, but is too old to prove that.
    let is_unaccounted = is_untouched && newest.and_then(Record::activity) == Some(Activity::Stopped);

    match arrival {
        None if !is_final && is_unaccounted => Stage::Broken { may_be_on_target: true },
        _ if !is_final => Stage::Settled,
        _ if !has_succeeded(departure) => {
            Stage::Broken { may_be_on_target: newest.is_some() && !is_overtaken }
        }
        Some(arrival) if has_succeeded(arrival) => Stage::Arrived,
        Some(arrival) if arrival.is_pending() => Stage::Halfway,
        None if !is_overtaken => Stage::Halfway,
        _ => Stage::Broken {
            may_be_on_target: !is_overtaken && newest.and_then(Record::id) == arrival.and_then(Record::id),
        },
    }
}

/// Corrects a primitive's presences by what each source of a migration implies for both nodes.
pub(super) fn reconcile(state: &mut ClusterState, primitive: ResourceIdx, reports: &Reports<'_>) {
    let cib = state.config.cib.clone();
    for position in 0..state.resource_state(primitive).presences.len() {
        let presence = &mut state.observed.resources[primitive].presences[position];
        let source = presence.node;
        let Some(history) = presence.migrations.take().map(|id| ResourceHistory::new(cib.element(id))) else {
            continue;
        };
        let on_source = landmarks(history);
        let Some(index) = on_source.iter().rposition(|record| record.task() == Some(Task::MigrateTo)) else {
            continue;
        };
        let departure = on_source[index];
        let Some(target) = departure
            .migration_target()
            .and_then(|name| state.config.node_named(name))
            .filter(|target| *target != source)
        else {
            continue;
        };
        if departure.is_pending() {
            // The result will never arrive, so the target may hold a part of the resource. Until the source can be
            // fenced, the migration may still complete, and an earlier stop would then hide the arrival.
            let awaits_quorum = state.config.options.fencing_enabled && !fencing::has_authority(state);
            if state.node_state(source).suspicions.decisive().is_some() && !awaits_quorum {
                state.observed.resources[primitive].remnants.push(target);
            }
            continue;
        }

        let on_target = reports.get(&target).and_then(|report| report.history(history.id()?)).map(landmarks);
        let is_final = index + 1 == on_source.len();
        let is_target_up = reports.contains_key(&target) && state.node_state(target).online;
        let is_source_lost = !state.node_state(source).is_online_and_clean();
        // What an anonymous clone has on the target is another instance.
        let is_unique = state.resource(primitive).is_unique;
        let is_target_known = is_unique && state.is_known(primitive, target);
        let own = &mut state.observed.resources[primitive];
        match stage(departure, is_final, &on_target.unwrap_or_default()) {
            Stage::Settled => {}
            Stage::Arrived => {
                own.presences[position] = Presence::new(source, Role::Stopped);
                own.remnants.push(source);
                state.observed.nodes[source].active.retain(|other| *other != primitive);
            }
            Stage::Halfway if is_target_up && !is_target_known => {}
            Stage::Halfway if is_target_up => {
                own.partial_migration = Some(Migration { source, target });
                presume_active(state, primitive, target);
            }
            Stage::Broken { may_be_on_target: true }
                if is_target_up
                    && is_unique
                    && !has_succeeded(departure)
                    && !own.presences.iter().any(Presence::is_active) =>
            {
                own.suspected_on = Some(target);
                state.observed.nodes[target].active.push(primitive);
            }
            Stage::Broken { may_be_on_target: true } if is_target_up && is_unique => {
                own.needs_stop = true;
                presume_active(state, primitive, target);
            }
            Stage::Broken { .. } if is_source_lost && !has_succeeded(departure) => {}
            Stage::Halfway | Stage::Broken { .. } if is_final => {
                own.require_recovery();
                own.presences[position].stands_for_migration = true;
            }
            Stage::Halfway | Stage::Broken { .. } => {}
        }
    }
}

fn presume_active(state: &mut ClusterState, primitive: ResourceIdx, node: NodeIdx) {
    if state.activity(primitive).all(|presence| presence.node != node) {
        state.observed.resources[primitive].presences.push(Presence::new(node, Role::Started));
        state.observed.nodes[node].active.push(primitive);
    }
    for presence in &mut state.observed.resources[primitive].presences {
        presence.stands_for_migration |= presence.node == node;
    }
}
