//! Finds the resources that are stopped or unpromoted on purpose, and those that therefore cannot run.

use std::collections::{BTreeMap, BTreeSet};

use base::{Score, Task};
use scheduler::{ClusterState, ResourceIdx, Role, Schedule};

/// A resource and a role, which is `Started` or `Promoted`.
type Goal = (ResourceIdx, Role);

/// The goals that the administrator has ruled out.
pub(crate) struct Intent(BTreeSet<Goal>);

/// Whether the whole cluster is about to stop. A member that must be fenced first, or a resource that cannot be stopped, can
/// prevent that for any length of time.
pub(crate) fn is_shutting_down(state: &ClusterState) -> bool {
    let mut online = state.nodes().filter(|(node, own)| node.is_cluster_node() && own.online).peekable();
    online.peek().is_some()
        && online.all(|(_, own)| own.shutting_down && !own.unclean)
        && !state.resources().any(|(_, own)| own.failed && own.blocked.is_some())
}

fn goal(resource: ResourceIdx, is_promoted: bool) -> Goal {
    (resource, if is_promoted { Role::Promoted } else { Role::Started })
}

impl Intent {
    pub fn of(schedule: &Schedule) -> Intent {
        let state = &schedule.state;
        let mut waiting = requested(schedule);
        let mut dependents = dependents(schedule);
        let mut excluded = BTreeSet::new();

        while let Some((resource, role)) = waiting.pop() {
            if !excluded.insert((resource, role)) {
                continue;
            }
            waiting.push((resource, Role::Promoted));
            waiting.extend(state.resource(resource).children.iter().map(|child| (*child, role)));

            // Whatever needs a group or clone needs each of its members.
            for needed in state.config.lineage(resource) {
                waiting.extend(dependents.remove(&(needed, role)).unwrap_or_default());
            }
        }
        Intent(excluded)
    }

    pub fn excludes(&self, resource: ResourceIdx, role: Role) -> bool {
        self.0.contains(&(resource, role))
    }
}

fn requested(schedule: &Schedule) -> Vec<Goal> {
    let state = &schedule.state;
    let stops_all = state.config.options.stop_all_resources || is_shutting_down(state);
    let mut goals = Vec::new();

    for (index, resource) in state.config.resources.enumerate() {
        if resource.as_clone().is_some_and(|clone| clone.max == 0) {
            goals.push((index, Role::Started));
        }
        if !resource.is_primitive() || resource.is_orphan {
            continue;
        }

        let own = state.resource_state(index);

        if stops_all || resource.role_limit == Some(Role::Stopped) || own.lock.is_some() {
            goals.push((index, Role::Started));
        } else if resource.role_limit.is_some() {
            goals.push((index, Role::Promoted));
        }
    }

    let withheld = schedule.constraints.tickets.iter().filter(|ticket| !ticket.permits());
    goals.extend(withheld.map(|ticket| goal(ticket.resource, ticket.role == Some(Role::Promoted))));
    goals
}

/// The goals that need each goal.
fn dependents(schedule: &Schedule) -> BTreeMap<Goal, Vec<Goal>> {
    let mut all: BTreeMap<Goal, Vec<Goal>> = BTreeMap::new();
    let mut add = |needed, dependent| all.entry(needed).or_default().push(dependent);

    for colocation in schedule.constraints.colocations.iter().filter(|it| it.score == Score::INFINITY) {
        add(
            goal(colocation.primary, colocation.primary_role == Some(Role::Promoted)),
            goal(colocation.dependent, colocation.dependent_role == Some(Role::Promoted)),
        );
    }

    for pair in schedule.constraints.prerequisites() {
        if pair.iter().all(|(_, task)| matches!(task, Task::Start | Task::Promote)) {
            let [first, then] = pair.map(|(resource, task)| goal(resource, task == Task::Promote));
            add(first, then);
        }
    }

    for (index, resource) in schedule.state.config.resources.enumerate() {
        if resource.as_group().is_some_and(|group| group.ordered || group.colocated) {
            for pair in resource.children.windows(2) {
                add((pair[0], Role::Started), (pair[1], Role::Started));
            }
        }
        if let Some(launcher) = resource.launcher {
            add((launcher, Role::Started), (index, Role::Started));
        }
    }
    all
}
