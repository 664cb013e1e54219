//! Makes actions wait for probes whose results could show them to be harmful.

use std::collections::{BTreeMap, BTreeSet};

use base::Task;

use super::Action;
use crate::active::instance_of;

/// `inputs` has the actions that each action waits for.
pub(super) fn add_waits(actions: &BTreeMap<i32, Action>, inputs: &mut [(i32, BTreeSet<i32>)]) {
    shut_down_after_probes(actions, inputs);
    promote_after_probes(actions, inputs);
}

/// An instance whose state is unknown, as after a refresh, may be promoted. The scheduler orders only starts after probes. A
/// probe that has inputs is not waited for, because it may itself wait for the promotion.
fn promote_after_probes(actions: &BTreeMap<i32, Action>, inputs: &mut [(i32, BTreeSet<i32>)]) {
    let mut probes: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for (id, _) in inputs.iter().filter(|(_, inputs)| inputs.is_empty()) {
        if let Some(resource) = actions.get(id).filter(|action| action.is_probe()).and_then(Action::resource)
        {
            probes.entry(instance_of(resource)).or_default().push(*id);
        }
    }

    let mut waits: BTreeMap<i32, Vec<i32>> = BTreeMap::new();
    for promotion in actions.values().filter(|action| action.operation == Task::Promote) {
        let Some(probes) = promotion.resource().and_then(|resource| probes.get(instance_of(resource))) else {
            continue;
        };
        // If a probe finds the promoted instance, its dependents need no restart either.
        for id in restarts_after(promotion.id, actions, inputs).into_iter().chain([promotion.id]) {
            waits.entry(id).or_default().extend(probes);
        }
    }

    for (id, inputs) in inputs {
        inputs.extend(waits.get(id).into_iter().flatten());
    }
}

/// The stops of the resources that start again on the same node after an action.
fn restarts_after(first: i32, actions: &BTreeMap<i32, Action>, inputs: &[(i32, BTreeSet<i32>)]) -> Vec<i32> {
    let stops: BTreeMap<(&str, &str), i32> = actions
        .values()
        .filter(|action| action.operation == Task::Stop)
        .filter_map(|action| Some(((action.resource()?, action.node.as_str()), action.id)))
        .collect();
    if stops.is_empty() {
        return Vec::new();
    }

    let mut followers: BTreeMap<i32, Vec<i32>> = BTreeMap::new();
    for (id, inputs) in inputs {
        for input in inputs {
            followers.entry(*input).or_default().push(*id);
        }
    }

    let mut found = Vec::new();
    let mut open = vec![first];
    while let Some(id) = open.pop() {
        open.extend(followers.remove(&id).unwrap_or_default());
        if let Some(start) = actions.get(&id).filter(|action| action.operation == Task::Start)
            && let Some(resource) = start.resource()
        {
            found.extend(stops.get(&(resource, start.node.as_str())));
        }
    }
    found
}

/// A node may shut down only after its probes finish, because resources that they find must be stopped first. The scheduler
/// orders a shutdown only after the stops that it knows of, and a probe means that the state is unknown.
fn shut_down_after_probes(actions: &BTreeMap<i32, Action>, inputs: &mut [(i32, BTreeSet<i32>)]) {
    for (id, inputs) in inputs {
        let Some(shutdown) = actions.get(id).filter(|action| action.operation == Task::Shutdown) else {
            continue;
        };
        let probes = actions.values().filter(|action| action.is_probe() && action.host() == shutdown.node);
        inputs.extend(probes.map(|action| action.id));
    }
}
