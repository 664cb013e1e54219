//! Finds the actions of a graph that wait for ever (GR2.4, GR3). Only explanations need them.

use cib_model::fast_hash::FastMap;

use super::Graph;
use crate::actions::{ActionIdx, ActionTable};

/// What an action of the graph waits for in vain, directly or not.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stall {
    /// A start or promotion that cannot run. A later transition does not help either.
    Prerequisite(ActionIdx),
    /// Another action that is not in the graph.
    Missing(ActionIdx),
    /// An action that waits for itself.
    Loop(ActionIdx),
}

type Links = FastMap<ActionIdx, Vec<ActionIdx>>;

pub(super) fn find(graph: &Graph, table: &ActionTable) -> FastMap<ActionIdx, Stall> {
    let mut successors = Links::default();
    for synapse in graph.synapses() {
        for &input in synapse.inputs {
            successors.entry(input).or_default().push(synapse.action);
        }
    }
    remove_completing(graph, &mut successors);

    let is_prerequisite = |input: &ActionIdx| {
        let action = &table[*input];
        !action.is_runnable() && action.operation.unframed().phase().is_some_and(|phase| !phase.lowers_role())
    };
    let absent = || graph.inputs.iter().rev().copied().filter(|input| !graph.contains(*input));
    let mut stalls = FastMap::default();
    for input in absent().filter(is_prerequisite) {
        spread(Stall::Prerequisite(input), &mut successors, &mut stalls);
    }
    for input in absent() {
        spread(Stall::Missing(input), &mut successors, &mut stalls);
    }

    // Each remaining action waits for another remaining one, so a walk along those inputs ends in a loop.
    let mut awaited = FastMap::default();
    for synapse in graph.synapses() {
        if let Some(input) = synapse.inputs.iter().find(|input| successors.contains_key(input)) {
            awaited.insert(synapse.action, *input);
        }
    }
    for synapse in graph.synapses() {
        let mut action = synapse.action;
        while !stalls.contains_key(&action)
            && let Some(input) = awaited.remove(&action)
        {
            action = input;
        }
        spread(Stall::Loop(action), &mut successors, &mut stalls);
    }
    stalls
}

/// Leaves only the successors of the actions that never complete.
fn remove_completing(graph: &Graph, successors: &mut Links) {
    let mut missing: FastMap<ActionIdx, usize> =
        graph.synapses().map(|synapse| (synapse.action, synapse.inputs.len())).collect();
    let mut ready: Vec<ActionIdx> =
        graph.synapses().filter(|synapse| synapse.inputs.is_empty()).map(|synapse| synapse.action).collect();
    while let Some(first) = ready.pop() {
        for then in successors.remove(&first).unwrap_or_default() {
            let count = missing.entry(then).or_insert(1);
            *count -= 1;
            if *count == 0 {
                ready.push(then);
            }
        }
    }
}

/// Records a stall for everything behind its action that has none yet.
fn spread(stall: Stall, successors: &mut Links, stalls: &mut FastMap<ActionIdx, Stall>) {
    let (Stall::Prerequisite(origin) | Stall::Missing(origin) | Stall::Loop(origin)) = stall;
    let mut work = vec![origin];
    while let Some(first) = work.pop() {
        for then in successors.remove(&first).unwrap_or_default() {
            stalls.entry(then).or_insert(stall);
            work.push(then);
        }
    }
}
