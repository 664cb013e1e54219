//! Fail counts and the migration threshold (F1, F3).

use std::collections::BTreeSet;

use base::Score;
use cib_model::fast_hash::FastMap;
use cib_model::status::{self, FailureAttribute, FailureValue, Record};
use cib_model::text::{Str, clone_strip, ms_to_s, op_key, parse_int};

use super::{Demand, ReachedThreshold};
use crate::config::{Attributes, Options};
use crate::{ClusterState, NodeIdx, ResourceIdx};

/// The failure attributes of one node, by resource name without an instance number.
#[derive(Debug, Clone, Default)]
pub(crate) struct FailCounts(FastMap<Str, Vec<Term>>);

/// What one attribute contributes.
#[derive(Debug, Clone)]
struct Term {
    resource: Str,
    count: Score,
    time_s: i64,
}

impl FailCounts {
    pub(super) fn read(attributes: &Attributes, options: &Options) -> FailCounts {
        let mut all = FailCounts::default();
        for (name, value) in attributes {
            let Some(FailureAttribute { holds, resource, operation: Some(_) }) =
                FailureAttribute::parse(name)
            else {
                continue;
            };
            let (count, time_s) = match holds {
                FailureValue::Count => (options.score(value).unwrap_or_default(), 0),
                FailureValue::Time => (Score::ZERO, parse_int(value).unwrap_or(0)),
            };
            all.0.entry(clone_strip(resource).into()).or_default().push(Term {
                resource: resource.into(),
                count,
                time_s,
            });
        }
        all
    }
}

/// The failures of a primitive on a node.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct FailCount {
    pub total: Score,
    /// 0 once the failure timeout has passed (F1.3).
    pub effective: Score,
    /// 0 if there is none.
    pub last_failure_s: i64,
}

impl FailCount {
    pub(crate) fn of(state: &ClusterState, primitive: ResourceIdx, node: NodeIdx) -> FailCount {
        let (mut count, all) = (FailCount::default(), &state.node_state(node).fail_counts.0);
        if all.is_empty() {
            return count;
        }
        let name = state.history_name(primitive);
        for term in all.get(clone_strip(name)).into_iter().flatten() {
            if term.resource == *name || !state.resource(primitive).is_unique {
                count.total += term.count;
                count.last_failure_s = count.last_failure_s.max(term.time_s);
            }
        }
        if count.total <= Score::ZERO {
            count.last_failure_s = 0;
        }
        let timeout_s = i64::from(ms_to_s(state.resource_state(primitive).failure_timeout_ms));
        let has_expired = timeout_s > 0
            && count.last_failure_s > 0
            && state.config.settings.now_s > count.last_failure_s.saturating_add(timeout_s);
        if !has_expired {
            count.effective = count.total;
        }
        count
    }
}

/// Returns the fail count, after cancelling the failure timeout if one of the records is a failure that blocks (F1.4).
fn consult<'a>(
    state: &mut ClusterState,
    primitive: ResourceIdx,
    node: NodeIdx,
    mut records: impl Iterator<Item = Record<'a>>,
) -> FailCount {
    if state.resource_state(primitive).failure_timeout_ms > 0
        && state.fail_count(primitive, node).total > Score::ZERO
        && records.any(|record| blocks(state, primitive, record))
    {
        cancel_timeout(state, primitive);
    }
    state.fail_count(primitive, node)
}

pub(super) fn cancel_timeout(state: &mut ClusterState, primitive: ResourceIdx) {
    state.observed.resources[primitive].failure_timeout_ms = 0;
    let id = &state.config.resources[primitive].id;
    state
        .observed
        .messages
        .warning(format!("Ignoring failure timeout for {id} because it conflicts with on-fail=block"));
}

/// Whether the record is a failure that blocks and never expires. That of a numbered instance expires, as in Pacemaker (F1.4).
pub(super) fn blocks(state: &ClusterState, primitive: ResourceIdx, record: Record<'_>) -> bool {
    let resource = state.resource(primitive);
    let has_instance_number = record.id().is_some_and(|id| id.contains(':'));
    resource.operations().iter().any(|op| {
        op.attributes.get("on-fail") == Some("block")
            && record.task().as_ref() == Some(&op.task)
            && record.interval_ms() == op.interval_ms
            && ((record.is_last_failure() && !has_instance_number)
                || (record.id() == Some(&op_key(resource.configured_id(), &op.task, op.interval_ms))
                    && record.exit() != record.expected_exit()))
    })
}

/// Finds where resources have failed too often to be tried again (F3.1).
pub(super) fn reached_thresholds(state: &mut ClusterState, cib: &xml::Document) -> Vec<ReachedThreshold> {
    let mut cleared = BTreeSet::new();
    for demand in &state.observed.demands {
        if let Demand::ClearFailures { resource, node, .. } = demand {
            cleared.insert((*resource, *node));
        }
    }
    let mut reached = Vec::new();
    for (resource, node) in candidates(state) {
        let threshold = state.resource(resource).migration_threshold;
        if threshold == Score::ZERO || state.resource_state(resource).failure_ignored {
            continue;
        }
        let node_state =
            state.node_state(node).element.map(|element| status::NodeState::new(cib.element(element)));
        let mut counted = vec![resource];
        if !state.config.is_in_bundle(resource) {
            counted.extend(&state.resource(resource).launched);
        }
        let mut fail_count = Score::ZERO;
        for primitive in counted {
            let id = state.resource(primitive).configured_id().clone();
            let records = node_state
                .into_iter()
                .filter_map(|node| node.history(&id))
                .flat_map(|history| history.records());
            fail_count += consult(state, primitive, node, records).effective;
        }
        if fail_count >= threshold {
            reached.push(ReachedThreshold {
                resource,
                node,
                fail_count,
                is_cleared: cleared.contains(&(resource, node)),
            });
        }
    }
    reached
}

/// The primitives for which a node has failure attributes, and their launchers, in node order.
fn candidates(state: &ClusterState) -> Vec<(ResourceIdx, NodeIdx)> {
    let names = state.observed.nodes.iter().flat_map(|node| node.fail_counts.0.keys());
    let mut by_name: FastMap<&str, Vec<ResourceIdx>> =
        names.map(|name| (name.as_str(), Vec::new())).collect();
    if by_name.is_empty() {
        return Vec::new();
    }
    for (index, resource) in state.config.resources.enumerate() {
        if let Some(named) = by_name.get_mut(clone_strip(state.history_name(index))) {
            named.extend(
                std::iter::once(index).chain(resource.launcher).filter(|r| state.resource(*r).is_primitive()),
            );
        }
    }
    let mut candidates = Vec::new();
    for &node in &state.config.node_order {
        let names = state.node_state(node).fail_counts.0.keys();
        let here: BTreeSet<_> = names.flat_map(|name| &by_name[name.as_str()]).collect();
        candidates.extend(here.into_iter().map(|resource| (*resource, node)));
    }
    candidates
}
