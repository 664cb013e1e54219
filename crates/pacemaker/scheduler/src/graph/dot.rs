//! The transition as a Graphviz diagram (GR7).

use std::collections::BTreeMap;
use std::fmt::Write;

use super::{Graph, names};
use crate::ClusterState;
use crate::actions::{ActionIdx, Actions, Marks};

/// What becomes of an action, which decides how it is drawn.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Fate {
    Executed,
    Blocked,
    Unmanaged,
    Unnecessary,
}

impl Fate {
    fn of(plan: &Actions, graph: &Graph, id: ActionIdx) -> Fate {
        match plan.table[id] {
            _ if graph.contains(id) => Fate::Executed,
            action if action.resource.is_some_and(|resource| !plan.goals[resource].managed) => {
                Fate::Unmanaged
            }
            action if action.is_required() => Fate::Blocked,
            _ => Fate::Unnecessary,
        }
    }
}

pub(crate) fn write(
    state: &ClusterState,
    plan: &Actions,
    graph: &Graph,
    all: bool,
    numbered: bool,
) -> String {
    let label = |id: ActionIdx| {
        let number = if numbered { format!(" ({})", id.number()) } else { String::new() };
        format!("\"{}{number}\"", names::label(state, &plan.table, id))
    };
    let is_drawn = |id| all || matches!(Fate::of(plan, graph, id), Fate::Executed | Fate::Blocked);
    let mut text = String::from(" digraph \"g\" {\n");
    // The style of each arrow, by its head and tail.
    let mut arrows = BTreeMap::new();
    for id in plan.table.ids().rev().filter(|id| is_drawn(*id)) {
        let font = if plan.table[id].is_pseudo() { "orange" } else { "black" };
        let (style, color, font) = match Fate::of(plan, graph, id) {
            Fate::Executed => ("bold", "green", font),
            Fate::Blocked => ("dashed", "red", font),
            Fate::Unmanaged => ("dashed", "red", "purple"),
            Fate::Unnecessary => ("dashed", "blue", font),
        };
        let _ = writeln!(text, "{} [ style={style} color=\"{color}\" fontcolor=\"{font}\"]", label(id));
        for (_, edge) in plan.edges.incoming(id) {
            // In the graph, a `vacate` edge is either an input or void (GR2.2).
            let is_void = edge.marks == Marks::VACATE && graph.contains(id);
            if is_drawn(edge.first) && !is_void && (all || edge.marks != Marks::CAPACITY) {
                arrows.insert((id, edge.first), "dashed");
            }
        }
    }
    for synapse in graph.synapses() {
        arrows.extend(synapse.inputs.iter().map(|input| ((synapse.action, *input), "bold")));
    }
    for ((then, first), style) in arrows.into_iter().rev() {
        let _ = writeln!(text, "{} -> {} [ style = {style}]", label(first), label(then));
    }
    text + "}\n"
}
