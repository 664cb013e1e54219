//! What a partition may conclude while it has no contact with the nodes that may run its services.

use scheduler::ClusterState;

use crate::{Health, Level, Origin, Problem, Reason, checks};

/// Call when the problems of the services and of the nodes are known.
pub(crate) fn assess(state: &ClusterState, health: &mut Health) {
    doubt_addresses(state, health);

    let elsewhere = || health.problems.iter().filter(|it| it.reason == Reason::ServedElsewhere);
    let is_enabled = |id: &String| health.services.get(id) != Some(&Level::Stopped);
    let mut services = health.primitives.iter().filter(|(id, it)| it.is_service && is_enabled(id));
    health.is_isolated = elsewhere().next().is_some()
        && services.all(|(id, _)| elsewhere().any(|it| it.resource.as_ref() == Some(id)));

    // Otherwise a partition without quorum may be the only survivor.
    if health.is_isolated {
        for problem in health.problems.iter_mut().filter(|it| it.reason == Reason::NoQuorum) {
            problem.level = Level::Degraded;
        }
    }
}

/// To a node without a network, its running peer seems offline. Without fencing, it cannot tell whether an address is served.
fn doubt_addresses(state: &ClusterState, health: &mut Health) {
    let is_loss = |it: &Problem| it.is_missing_node() && it.origin == Origin::Fault;
    if state.config.options.fencing_enabled
        || !health.problems.iter().any(is_loss)
        || !checks::lacks_network(state)
    {
        return;
    }

    let checked = health.problems.iter().filter(|it| it.is_failed_check()).flat_map(|it| &it.resource);
    for id in Vec::from_iter(checked.cloned()) {
        let Some(address) = health.primitives.get_mut(&id).filter(|it| it.place.nodes.is_empty()) else {
            continue;
        };
        address.place.may_run_elsewhere = true;

        let is_stopped =
            |it: &&mut Problem| it.reason == Reason::NotRunning && it.resource.as_ref() == Some(&id);
        if let Some(problem) = health.problems.iter_mut().find(is_stopped) {
            *problem =
                Problem { resource: Some(id.clone()), ..Problem::new(Level::Unknown, Reason::Unconfirmed) };
            health.services.insert(id, Level::Unknown);
        }
    }
}
