//! Corrects the history that a simulated transition leaves.
//!
//! Like upstream's, the simulation keeps the former agent and restart digest of a resource that it restarts. A prediction would
//! therefore restart a changed resource in every transition.

use std::collections::HashMap;
use std::sync::Arc;

use scheduler::Schedule;
use scheduler::actions::Operation;
use xml::Document;

pub(super) fn renew(schedule: &Schedule, cib: &mut Arc<Document>) {
    let mut stopped = HashMap::new();
    for action in schedule.actions().ids().map(|index| &schedule.actions()[index]) {
        let is_stop = matches!(action.operation, Operation::Stop | Operation::Delete);
        if is_stop
            && action.is_required()
            && action.is_runnable()
            && let Some((resource, node)) = action.resource.zip(action.node)
        {
            let resource = schedule.state.resource(resource);
            if resource.is_primitive() {
                stopped.insert(
                    (resource.configured_id().as_str(), schedule.state.node_name(node)),
                    resource.agent(),
                );
            }
        }
    }

    let mut outdated = Vec::new();
    for state in cib.root_element().child("status").into_iter().flat_map(|status| status.children()) {
        let node = state.attr("uname").unwrap_or_default();
        for history in state.descendants().filter(|it| it.name() == "lrm_resource") {
            let id = history.attr("id").and_then(|id| id.split(':').next()).unwrap_or_default();
            outdated.extend(stopped.get(&(id, node)).map(|agent| (history.id(), *agent)));
        }
    }

    for (history, agent) in outdated {
        let cib = Arc::make_mut(cib);
        for (name, value) in [("class", &agent.class), ("provider", &agent.provider), ("type", &agent.kind)] {
            cib.remove_attr(history, name);
            if let Some(value) = value {
                cib.set_attr(history, name, value);
            }
        }
        for record in cib.child_elements(history) {
            cib.remove_attr(record, "op-restart-digest");
        }
    }
}
