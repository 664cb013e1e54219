//! The recheck times that the rules of operations and parameters propose (GR6).

use super::{Graph, attributes};
use crate::actions::{Actions, Inputs, Operation};

pub(super) fn propose(inputs: Inputs<'_>, plan: &Actions, graph: &mut Graph) {
    let state = inputs.state;
    // A rule can refer to one in any other section, so the whole configuration counts.
    let cib = &state.config.cib;
    let (configuration, date) = (cib.root_element().child("configuration"), cib.key("date_expression"));
    if !configuration.is_some_and(|all| all.descendants().any(|element| cib.is_named(element.id(), date))) {
        return;
    }
    for id in plan.table.ids() {
        let action = &plan.table[id];
        let Some(resource) = action.resource else { continue };
        let is_notification = matches!(action.operation, Operation::Notify(..));
        let recheck = if is_notification { &mut graph.recheck } else { &mut graph.published_recheck };
        let task = attributes::defining_task(plan, id);
        state.operation_settings(resource, &task, action.interval_ms, action.node, recheck);
        if let Some(node) = action.node {
            state.operation_parameters(resource, &task, action.interval_ms, node, recheck);
        }
        if graph.contains(id) {
            state.parameters(resource, action.node, &mut graph.recheck);
        }
    }
    if let Some(time_s) = graph.published_recheck.time_s() {
        graph.recheck.propose(time_s);
    }
}
