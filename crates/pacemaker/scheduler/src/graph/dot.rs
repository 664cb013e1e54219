//! The transition as a Graphviz diagram.

use std::fmt::Write;

use super::{Action, ActionIdx, Work, names};
use crate::Schedule;
use crate::plan::Phase;

pub(crate) fn write(schedule: &Schedule, all: bool, numbered: bool) -> String {
    let Schedule { state, placement, plan, graph, .. } = schedule;
    let label = |id: ActionIdx| {
        let number = if numbered { format!(" ({})", names::number(id)) } else { String::new() };
        format!("\"{}{number}\"", schedule.label(id))
    };

    let mut text = String::from(" digraph \"g\" {\n");
    for (id, action) in graph.actions.enumerate() {
        let font = if action.is_pseudo { "orange" } else { "black" };
        let _ = writeln!(text, "{} [ style=bold color=\"green\" fontcolor=\"{font}\"]", label(id));
    }

    // Steps without an action: red if they are obstructed, and blue if they are unnecessary.
    for step in
        placement.decision_order().iter().flat_map(|primitive| Phase::ALL.map(|phase| phase.of(*primitive)))
    {
        let is_wanted_start = step.phase == Phase::Start && placement.node(step.resource).is_some();
        let colour = match (plan.cause(step), plan.obstacle(step)) {
            (Some(_), Some(_)) => "red",
            (None, Some(_)) if is_wanted_start => "red",
            (None, None) if is_wanted_start && all => "blue",
            _ => continue,
        };
        let node = if step.phase.raises_role() {
            placement.node(step.resource)
        } else {
            state.current_node(step.resource)
        };
        let action =
            Action { work: Work::Role(step.phase), resource: Some(step.resource), node, is_pseudo: false };
        let _ = writeln!(
            text,
            "\"{}\" [ style=dashed color=\"{colour}\" fontcolor=\"black\"]",
            names::label(state, &action)
        );
    }

    for then in graph.actions.indices() {
        for &first in graph.inputs(then) {
            let _ = writeln!(text, "{} -> {} [ style = bold]", label(first), label(then));
        }
    }
    text + "}\n"
}
