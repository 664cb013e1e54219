//! Finds a loop of mandatory orderings in a configuration. Resources that run already show no sign of it until they have to
//! stop or start.

use std::collections::{BTreeMap, BTreeSet};

use base::Task;
use scheduler::constraints::Constraints;
use scheduler::{ClusterState, ResourceIdx};

/// The beginning or the end of a start or a promotion.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Point {
    resource: ResourceIdx,
    is_promotion: bool,
    is_end: bool,
}

/// Each pair is a point and one that must follow it.
fn edges(state: &ClusterState, constraints: &Constraints) -> Vec<(Point, Point)> {
    let begin = |resource, is_promotion| Point { resource, is_promotion, is_end: false };
    let end = |resource, is_promotion| Point { resource, is_promotion, is_end: true };
    let is_promotion =
        |task: &Task| matches!(task, Task::Start | Task::Promote).then(|| *task == Task::Promote);

    let mut edges = Vec::new();
    for [(first, first_task), (then, then_task)] in constraints.prerequisites() {
        if let Some((first_phase, then_phase)) = is_promotion(&first_task).zip(is_promotion(&then_task)) {
            edges.push((end(first, first_phase), begin(then, then_phase)));
        }
    }
    // Groups and clones alone form no loop.
    if edges.is_empty() {
        return edges;
    }

    for (index, resource) in state.config.resources.enumerate() {
        edges.push((end(index, false), begin(index, true)));
        for phase in [false, true] {
            edges.push((begin(index, phase), end(index, phase)));
            if let Some(parent) = resource.parent {
                edges.push((begin(parent, phase), begin(index, phase)));
                edges.push((end(index, phase), end(parent, phase)));
            }
            if resource.as_group().is_some_and(|group| group.ordered) {
                let pairs = resource.children.iter().zip(resource.children.iter().skip(1));
                edges.extend(pairs.map(|(first, then)| (end(*first, phase), begin(*then, phase))));
            }
        }
    }
    edges
}

/// The ids of the resources in each loop, in their order.
fn all(state: &ClusterState, constraints: &Constraints) -> Vec<Vec<String>> {
    let mut successors: BTreeMap<Point, Vec<Point>> = BTreeMap::new();
    for (first, then) in edges(state, constraints) {
        successors.entry(first).or_default().push(then);
    }

    // A depth-first search without recursion, because a chain can be thousands of resources long.
    let mut loops = Vec::new();
    let mut visited = BTreeSet::new();
    for &root in successors.keys() {
        if !visited.insert(root) {
            continue;
        }
        let mut path = vec![(root, 0)];
        let mut on_path = BTreeSet::from([root]);
        while let Some((point, tried)) = path.last_mut() {
            let Some(&next) = successors.get(point).and_then(|all| all.get(*tried)) else {
                on_path.remove(point);
                path.pop();
                continue;
            };
            *tried += 1;

            if visited.insert(next) {
                on_path.insert(next);
                path.push((next, 0));
            } else if on_path.contains(&next) && loops.len() < LOOPS_MAX {
                loops.push(names(state, path.iter().map(|(point, _)| *point).skip_while(|it| *it != next)));
            }
        }
    }
    loops
}

/// The most loops that are collected in one configuration.
const LOOPS_MAX: usize = 64;

fn names(state: &ClusterState, points: impl Iterator<Item = Point>) -> Vec<String> {
    let mut seen = BTreeSet::new();
    let ids = points.map(|point| state.resource(point.resource).configured_id());
    ids.filter(|id| seen.insert(*id)).map(ToString::to_string).collect()
}

/// The resources of a loop that only the second configuration has; empty if there is none.
pub(super) fn introduced(
    former: (&ClusterState, &Constraints),
    present: (&ClusterState, &Constraints),
) -> Vec<String> {
    let loops = all(present.0, present.1);
    if loops.is_empty() {
        return Vec::new();
    }

    let known: BTreeSet<String> = all(former.0, former.1).into_iter().flatten().collect();
    loops.into_iter().find(|ids| ids.iter().any(|id| !known.contains(id))).unwrap_or_default()
}
