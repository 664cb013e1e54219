//! The controller and the event log read a history through [`Activity`]. They must not contradict the scheduler.

use base::Task;
use cib_model::status::{self, Activity};
use cib_model::text::clone_strip;
use scheduler::{ClusterState, Role, Settings};
use scheduler_tests::random::inputs;

#[test]
fn the_activity_of_a_history_agrees_with_the_scheduler() {
    let Some(dir) = test_support::upstream_data(test_support::SCHEDULER_SUITE) else { return };
    let (mut compared, mut different) = (0, Vec::new());
    for (case, cib) in inputs(&dir.join("xml")).expect("the suite is readable") {
        // At time 0 no failure has expired.
        let state = ClusterState::read(cib, &Settings::default());
        // `Activity` does not see the other half of a migration.
        let migrated: Vec<_> = status::nodes(&state.config.cib)
            .flat_map(|node| node.histories())
            .filter(|history| {
                history
                    .records()
                    .any(|record| matches!(record.task(), Some(Task::MigrateTo | Task::MigrateFrom)))
            })
            .filter_map(|history| history.id())
            .collect();
        for recorded in status::nodes(&state.config.cib) {
            let node = recorded.name().and_then(|name| state.config.node_named(name));
            let Some(node) = node.filter(|node| state.node_state(*node).online) else { continue };
            for history in recorded.histories() {
                let (Some(id), Some(activity)) = (history.id(), history.activity()) else { continue };
                let name = clone_strip(id);
                let is_ambiguous = || {
                    recorded.histories().filter(|other| other.id().map(clone_strip) == Some(name)).count() > 1
                };
                let active = state
                    .node_state(node)
                    .active
                    .iter()
                    .find(|one| clone_strip(&state.resource(**one).id) == name);
                let active = active.map(|one| state.resource_state(*one));
                let agrees = match activity {
                    Activity::Pending => continue,
                    Activity::Stopped => active.is_none(),
                    Activity::Started => {
                        active.is_some_and(|one| one.role != Role::Promoted || one.active_on.len() > 1)
                    }
                    Activity::Promoted => active.is_some_and(|one| one.role == Role::Promoted),
                    // Only the configuration can excuse a failure.
                    Activity::Failed | Activity::StopFailed => {
                        active.is_some()
                            || state.resources().any(|(resource, own)| {
                                clone_strip(&resource.id) == name && (own.failure_ignored || !own.managed)
                            })
                    }
                };
                compared += usize::from(agrees);
                if !agrees && !migrated.contains(&id) && !is_ambiguous() {
                    different.push(format!(
                        "{case}: {id} on {}: {activity:?}, but {:?}",
                        state.node_name(node),
                        active.map(|one| one.role)
                    ));
                }
            }
        }
    }
    assert!(different.is_empty(), "{}", different.join("\n"));
    assert!(compared > 10_000, "only {compared} histories compared");
}
