//! Opens a loop of orderings with alternatives that keeps a failed resource from stopping.
//!
//! Without a failure the loop stays closed, because its members are healthy and could not start again.

use super::{ActionIdx, Draft, Strength, edges};
use crate::ids::IndexVec;
use crate::plan::Phase;

pub(super) fn release_failures(draft: &mut Draft<'_>) {
    if draft.yielding.is_empty() {
        return;
    }

    let count = draft.actions.len();
    let mut relaxed = draft.edges.clone();
    for &position in &draft.yielding {
        relaxed[position].strength = Strength::Preferred;
    }
    let stalls_now = edges::hopeless(count, &draft.edges);
    let stalls_anyway = edges::hopeless(count, &relaxed);

    let failed = draft
        .placement
        .decision_order()
        .iter()
        .filter(|primitive| draft.state.resource_state(**primitive).failed);
    let stops = failed
        .flat_map(|primitive| draft.entries(Phase::Stop.of(*primitive)))
        .filter(|stop| stalls_now[*stop] && !stalls_anyway[*stop]);
    let is_awaited = awaited_by(draft, stops.collect());

    for &position in &draft.yielding {
        if is_awaited[relaxed[position].then] {
            draft.edges[position] = relaxed[position];
        }
    }
}

/// These actions, and those that they require directly or indirectly.
fn awaited_by(draft: &Draft<'_>, mut unvisited: Vec<ActionIdx>) -> IndexVec<ActionIdx, bool> {
    let mut inputs = IndexVec::filled(Vec::new(), draft.actions.len());
    for edge in draft.edges.iter().filter(|edge| edge.strength == Strength::Required) {
        inputs[edge.then].push(edge.first);
    }

    let mut is_awaited = IndexVec::filled(false, draft.actions.len());
    while let Some(action) = unvisited.pop() {
        is_awaited[action] = true;
        unvisited.append(&mut inputs[action]);
    }
    is_awaited
}
