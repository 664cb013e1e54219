//! Fail counts, and the bans that follow from `migration-threshold`.

use base::Score;
use cib_model::fast_hash::FastMap;
use cib_model::status::{FailureAttribute, FailureValue, Record};
use cib_model::text::{Str, clone_strip, ms_to_s, parse_int};

use super::{Ban, BanReason};
use crate::config::{Attributes, Policy};
use crate::ids::IndexVec;
use crate::{ClusterState, NodeIdx, ResourceIdx};

#[derive(Debug, Clone, Copy, Default)]
pub struct FailCount {
    pub total: Score,
    /// 0 once the `failure-timeout` has passed.
    pub effective: Score,
    /// 0 if it is not known.
    pub last_failure_s: i64,
}

/// The failure attributes of one node, by the resource's name without an instance number.
#[derive(Debug, Clone, Default)]
pub(super) struct Counters(FastMap<Str, Vec<Counter>>);

#[derive(Debug, Clone)]
struct Counter {
    resource: Str,
    holds: FailureValue,
    value: Str,
}

impl Counters {
    pub fn of(attributes: &Attributes) -> Counters {
        let mut counters = Counters::default();
        for (name, value) in attributes {
            if let Some(FailureAttribute { holds, resource, operation: Some(_) }) =
                FailureAttribute::parse(name)
            {
                let counter = Counter { resource: resource.into(), holds, value: value.clone() };
                counters.0.entry(clone_strip(resource).into()).or_default().push(counter);
            }
        }
        counters
    }
}

impl FailCount {
    pub(crate) fn of(state: &ClusterState, primitive: ResourceIdx, node: NodeIdx) -> FailCount {
        let resource = state.resource(primitive);
        let mut count = FailCount::default();
        let Some(counters) = state.node_state(node).counters.0.get(clone_strip(&resource.id)) else {
            return count;
        };
        for counter in
            counters.iter().filter(|counter| !resource.is_unique || counter.resource == resource.id)
        {
            match counter.holds {
                FailureValue::Count => count.total += counter.value.parse().unwrap_or_default(),
                FailureValue::Time => {
                    count.last_failure_s = count.last_failure_s.max(parse_int(&counter.value).unwrap_or(0))
                }
            }
        }

        let timeout_s = i64::from(ms_to_s(state.resource_state(primitive).failure_timeout_ms));
        let can_expire = timeout_s > 0 && count.last_failure_s > 0 && count.total > Score::ZERO;
        if !can_expire || state.config.settings.now_s <= count.last_failure_s.saturating_add(timeout_s) {
            count.effective = count.total;
        }
        count
    }
}

/// Whether the record is the failure of an operation with `on-fail=block`.
pub(super) fn blocks(state: &ClusterState, primitive: ResourceIdx, record: Record<'_>) -> bool {
    let definition = &state.resource(primitive).definition;
    let operation = record.task().and_then(|task| definition.operation(&task, record.interval_ms()));
    let policy = operation.and_then(|operation| operation.attributes.get("on-fail")).and_then(Policy::parse);
    policy == Some(Policy::Block) && record.exit() != record.expected_exit()
}

/// Bans each primitive from the nodes where it has failed too often, so that it does not restart there for ever.
pub(super) fn apply_thresholds(state: &mut ClusterState) {
    state.observed.obsolete_failures.sort_unstable();
    state.observed.obsolete_failures.dedup();
    let representative = |primitive| state.resource_state(primitive).representative;
    let mut cleared: Vec<_> = state
        .observed
        .obsolete_failures
        .iter()
        .map(|(primitive, node)| (representative(*primitive), *node))
        .collect();
    cleared.sort_unstable();
    // Anonymous instances share their fail count, so it is ignored only if all of them ignore a failure.
    let mut is_counted = IndexVec::filled(false, state.observed.resources.len());
    for own in state.observed.resources.iter().filter(|own| !own.failure_ignored) {
        is_counted[own.representative] = true;
    }

    let nodes: Vec<_> =
        state.config.nodes.indices().filter(|node| !state.node_state(*node).counters.0.is_empty()).collect();
    let mut bans = Vec::new();
    for (primitive, resource) in state.config.resources.enumerate() {
        if !resource.is_primitive()
            || (representative(primitive) != primitive && !resource.is_unique)
            || resource.migration_threshold == Score::ZERO
        {
            continue;
        }
        // A launcher restarts for the failures of what it launches. A bundle's connection can fail on another node than its container's.
        let launched = if state.config.is_in_bundle(primitive) { &[][..] } else { &resource.launched };
        for &node in &nodes {
            let count = launched
                .iter()
                .chain([&primitive])
                .fold(Score::ZERO, |sum, part| sum + state.fail_count(*part, node).effective);
            if count >= resource.migration_threshold
                && cleared.binary_search(&(representative(primitive), node)).is_err()
                && is_counted[representative(primitive)]
            {
                bans.push(Ban {
                    resource: state.config.ban_target(primitive),
                    node: Some(node),
                    reason: BanReason::Threshold(primitive),
                });
            }
        }
    }

    // Of the members of a cloned group, the one that has failed on the most nodes becomes the reason.
    let mut by_primitive: Vec<_> = bans.chunk_by(|one, other| one.reason == other.reason).collect();
    by_primitive.sort_by_key(|bans| std::cmp::Reverse(bans.len()));
    state.observed.bans.extend(by_primitive.concat());
}
