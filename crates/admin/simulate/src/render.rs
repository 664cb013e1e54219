//! Scores and utilization in upstream's layout. The labels that begin the lines are part of that format.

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
                && (state.node(*node).replica.is_none() || state.node(*node).is_cluster_node())
        })
    };
    let notes = schedule.notes().iter().filter(|_| !request.quiet);
    let mut records: Vec<Record> = notes.map(Record::notice).collect();
    records.extend(nodes().map(|node| {
        capacity("Original", state.node_name(node), &Amounts::of(&state.node_state(node).capacity))
    }));
    for &index in placement.decision_order() {
        if request.scores {
            add_scores(schedule, index, &mut records);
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
    let (id, table) = (&*state.resource(resource).id, placement.scores(resource).scores());
    let (label, scores) = match state.resource(resource).kind() {
        Kind::Primitive => ("pcmk__primitive_assign", &placement.decision(resource).final_scores),
        Kind::Group => ("pcmk__group_assign", table),
        Kind::Clone => ("pcmk__clone_assign", table),
        Kind::Bundle => ("pcmk__bundle_assign", table),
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
    for &instance in placement.children(resource) {
        let Some(promotion) = &placement.decision(instance).promotion else { continue };
        let (id, score) = (&*state.resource(instance).id, promotion.score.to_string());
        let record = |text| Record::new("promotion_score", text, &[("id", id), ("score", &score)]);
        records.push(match promotion.node.map(|node| state.node_name(node)) {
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
    for (name, value) in amounts.listed() {
        record.text += &format!(" {name}={value}");
        let is_element_name = name.starts_with(|c: char| c.is_alphabetic() || c == '_')
            && name.chars().all(|c| c.is_alphanumeric() || matches!(c, '_' | '-' | '.'));
        if is_element_name {
            record.inside.push((name.to_string(), value));
        }
    }
    record
}
