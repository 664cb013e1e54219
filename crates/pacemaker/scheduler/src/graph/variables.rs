//! The variables that tell the instances of a clone what the transition does to it.

use cib_model::text::Table;

use super::Work;
use crate::placement::ScoreReason;
use crate::plan::Phase;
use crate::{NodeIdx, ResourceIdx, Role, Schedule};

/// Agents expect a space for an empty list.
fn list<'a>(words: impl Iterator<Item = &'a str>) -> String {
    let text = words.collect::<Vec<_>>().join(" ");
    if text.is_empty() { " ".to_string() } else { text }
}

pub(super) fn of(schedule: &Schedule, clone: ResourceIdx) -> Table {
    let Schedule { state, placement, graph, .. } = schedule;
    let mut primitives: Vec<_> = state.config.primitives(clone).collect();
    primitives.sort_by_key(|primitive| &state.resource(*primitive).id);
    let id = |primitive| state.resource(primitive).id.as_str();

    let mut variables = Table::default();
    let mut add = |name: &str, entries: Vec<(ResourceIdx, NodeIdx)>| {
        variables.set(
            format!("notify_{name}_resource"),
            list(entries.iter().map(|(primitive, _)| id(*primitive))),
        );
        variables.set(
            format!("notify_{name}_uname"),
            list(entries.iter().map(|(_, node)| state.node_name(*node))),
        );
    };
    let active =
        || primitives.iter().filter_map(|primitive| Some((*primitive, state.current_node(*primitive)?)));
    add("active", active().collect());
    for (names, role) in
        [(["promoted", "master"], Role::Promoted), (["unpromoted", "slave"], Role::Unpromoted)]
    {
        for name in names {
            add(name, active().filter(|(primitive, _)| state.effective_role(*primitive) == role).collect());
        }
    }
    for phase in Phase::ALL {
        let actions = primitives
            .iter()
            .filter(|primitive| !schedule.plan.is_resumed(phase.of(**primitive)))
            .flat_map(|primitive| graph.actions_of(*primitive))
            .filter(|(_, action)| action.work == Work::Role(phase));
        add(
            phase.task().as_str(),
            actions.filter_map(|(_, action)| action.resource.zip(action.node)).collect(),
        );
    }

    let inactive = primitives.iter().copied().filter(|primitive| state.role(*primitive) == Role::Stopped);
    variables.set("notify_inactive_resource", list(inactive.map(id)));

    let all = || state.config.node_order.iter().copied();
    let table = placement.scores(clone);
    let bundle = state.resource(clone).parent;
    let is_orphan = |connection| state.resource(connection).is_orphan;
    let is_allowed = |node: &NodeIdx| match state.node(*node).replica {
        Some((owner, _)) => Some(owner) == bundle,
        None if state.node(*node).connection.is_some_and(is_orphan) => false,
        None if bundle.is_some() => state.config.options.symmetric,
        None => table.score(*node).is_some() && !table.has_reason(*node, ScoreReason::ExclusiveDiscovery),
    };
    variables.set("notify_available_uname", list(all().filter(is_allowed).map(|node| state.node_name(node))));
    variables.set("notify_all_uname", list(all().map(|node| state.node_name(node))));
    if state.resource(clone).uses_host_attributes {
        let host = |node| {
            state.config.node_launcher(node).and_then(|launcher| state.current_node(launcher)).unwrap_or(node)
        };
        variables.set("notify_all_hosts", list(all().map(|node| state.node_name(host(node)))));
    }
    variables
}
