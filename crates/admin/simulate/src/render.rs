//! Scores and utilization in upstream's layout. The labels that begin the lines are part of that format.

use std::collections::HashSet;

use scheduler::config::Kind;
use scheduler::placement::Amounts;
use scheduler::{ResourceIdx, Schedule};

use crate::record::Record;
use crate::sim::Request;

const UTILIZATION_LABEL: &str = "pcmk__assign_resource";

/// The scores and utilization that the request asks for, in the order of the decisions.
pub fn details(schedule: &Schedule, request: &Request) -> Vec<Record> {
    let Schedule { state, placement, .. } = schedule;
    let nodes = || {
        state.config.node_order.iter().copied().filter(|node| {
            request.utilization
                && (state.node(*node).replica.is_none()
                    || !state.node_state(*node).capacity.is_empty()
                    || state.node(*node).is_cluster_node())
        })
    };
    let mut records = Vec::new();
    records.extend(nodes().map(|node| {
        capacity("Original", state.node_name(node), &Amounts::of(&state.node_state(node).capacity))
    }));
    let mut shown = HashSet::new();
    for &index in placement.decision_order() {
        if request.scores {
            let unshown: Vec<_> =
                state.config.lineage(index).filter(|resource| shown.insert(*resource)).collect();
            for &resource in unshown.iter().rev() {
                add_scores(schedule, resource, &mut records);
            }
        }
        if let Some(node) = placement.node(index).filter(|_| request.utilization) {
            let (resource, node) = (state.resource(index), state.node_name(node));
            let text = format!("{UTILIZATION_LABEL}: {} utilization on {node}:", resource.id);
            let attrs = [("resource", &*resource.id), ("node", node), ("function", UTILIZATION_LABEL)];
            records.push(with_amounts(
                Record::new("utilization", text, &attrs),
                &Amounts::of(&resource.utilization),
            ));
        }
    }
    records.extend(
        nodes().map(|node| capacity("Remaining", state.node_name(node), placement.remaining_capacity(node))),
    );
    records
}

fn add_scores(
    Schedule { state, placement, .. }: &Schedule,
    resource: ResourceIdx,
    records: &mut Vec<Record>,
) {
    let id = state.resource(resource).id.as_str();
    let scores = placement.scores(resource).scores();
    let label = match state.resource(resource).kind() {
        Kind::Primitive => "pcmk__primitive_assign",
        Kind::Group => "pcmk__group_assign",
        Kind::Clone => "pcmk__clone_assign",
        Kind::Bundle => "pcmk__bundle_assign",
    };
    for &node in &state.config.node_order {
        let Some(score) = scores.get(node) else { continue };
        let (node, score) = (state.node_name(node), score.to_string());
        let text = format!("{label}: {id} allocation score on {node}: {score}");
        records.push(Record::new(
            "node_weight",
            text,
            &[("function", label), ("node", node), ("score", &score), ("id", id)],
        ));
    }
    if state.resource(resource).parent.is_some_and(|parent| state.resource(parent).is_promotable) {
        let candidate = placement.candidate(resource);
        // A blocked instance is active without being a candidate.
        let blocked = state
            .current_node(resource)
            .filter(|_| !state.config.primitives(resource).all(|part| state.is_controlled(part)));
        let standing = candidate
            .map(|candidate| (candidate.node, candidate.score))
            .or(blocked.map(|node| (node, base::Score::MINUS_INFINITY)));
        let score = standing.map(|(_, score)| score).unwrap_or_default().to_string();
        let record = |text| Record::new("promotion_score", text, &[("id", id), ("score", &score)]);
        records.push(match standing.map(|(node, _)| state.node_name(node)) {
            Some(node) => record(format!("{id} promotion score on {node}: {score}")).with("node", node),
            None => record(format!("{id} promotion score (inactive): {score}")),
        });
    }
}

fn capacity(label: &str, node: &str, amounts: &Amounts) -> Record {
    with_amounts(
        Record::new("capacity", format!("{label}: {node} capacity:"), &[("node", node), ("comment", label)]),
        amounts,
    )
}

fn with_amounts(mut record: Record, amounts: &Amounts) -> Record {
    for (name, value) in amounts.iter() {
        record.text += &format!(" {name}={value}");
        let is_element_name = name.starts_with(|c: char| c.is_alphabetic() || c == '_')
            && name.chars().all(|c| c.is_alphanumeric() || matches!(c, '_' | '-' | '.'));
        if is_element_name {
            record.inside.push((name.to_string(), value.to_string()));
        }
    }
    record
}
