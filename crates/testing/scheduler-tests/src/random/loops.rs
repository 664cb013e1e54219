//! Finds the inputs on which Pacemaker can exceed `replicas-per-host`, and Relevo deliberately does not (I6.4).

use std::collections::BTreeSet;

use scheduler::{ClusterState, Settings, constraints};
use xml::Document;

/// Whether colocations lead from a bundle, or a part of it, back to that bundle.
pub fn has_bundle_in_loop(cib: &Document) -> bool {
    let state = ClusterState::read(cib.clone(), &Settings::default());
    let config = &state.config;
    let colocations = constraints::read(&state).colocations;

    let mut bundles = config.top_level.iter().filter(|top| state.resource(**top).as_bundle().is_some());
    bundles.any(|&bundle| {
        let mut reached = BTreeSet::new();
        let mut waiting = vec![bundle];
        while let Some(dependent) = waiting.pop() {
            let outgoing =
                colocations.iter().filter(|colocation| config.top(colocation.dependent) == dependent);
            waiting.extend(
                outgoing
                    .map(|colocation| config.top(colocation.primary))
                    .filter(|primary| reached.insert(*primary)),
            );
        }
        reached.contains(&bundle)
    })
}
