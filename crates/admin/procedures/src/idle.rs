//! Waits for the cluster to become idle, and names what it is doing meanwhile.

use admin::procedure::ProcedureReport;
use admin::store::StoreError;
use admin::{Env, Error, verify};
use base::Task;
use xml::Document;

/// How often a wait names the actions.
const PROGRESS_S: u64 = 10;
const NAMED_MAX: usize = 2;

/// Returns whether the cluster became idle in time. `may_continue` is called every second.
pub(crate) fn wait(
    env: &mut Env<'_>,
    timeout_s: u64,
    may_continue: impl Fn() -> Result<(), Error>,
) -> Result<bool, Error> {
    for elapsed_s in 1..=timeout_s.max(1) {
        let result = env.store.wait_idle(Some(1));
        may_continue()?;
        match result {
            Ok(()) => return Ok(true),
            Err(StoreError::Timeout) => {}
            Err(error) => return Err(error.into()),
        }

        if elapsed_s.is_multiple_of(PROGRESS_S)
            && let Ok(cib) = env.load()
        {
            env.info(ProcedureReport::Waiting { reason: activity(cib) });
        }
    }
    Ok(false)
}

/// What keeps the cluster busy, such as "the start of db on web2 has not finished".
pub(crate) fn activity(cib: Document) -> String {
    let mut actions = unfinished_actions(cib);
    if actions.len() > NAMED_MAX {
        let rest = actions.split_off(NAMED_MAX);
        actions.push(format!("{} more", rest.len()));
    }

    match actions.as_slice() {
        [] => "the DC has not finished its election or its transition".into(),
        [action] => format!("{action} has not finished"),
        [most @ .., last] => format!("{} and {last} have not finished", most.join(", ")),
    }
}

fn unfinished_actions(cib: Document) -> Vec<String> {
    let Ok(schedule) = scheduler::schedule(cib, &verify::scheduler_options()) else { return Vec::new() };
    let state = &schedule.state;
    let describe = |task: Task, id: &str, node: &str| format!("the {} of {id} on {node}", String::from(task));

    let mut actions = Vec::new();
    for (node, _) in state.nodes().filter(|(_, own)| own.unclean && state.config.options.fencing_enabled) {
        actions.push(format!("the fencing of {}", node.name));
    }
    for (resource, own) in state.resources() {
        if let Some(pending) = &own.pending {
            actions.push(describe(
                pending.task.clone(),
                resource.configured_id(),
                state.node_name(pending.node),
            ));
        }
    }

    // With `record-pending=false`, the CIB does not show which of the scheduled actions are running.
    if actions.is_empty() {
        actions.extend(schedule.agent_calls().map(|call| describe(call.task, call.resource, call.node)));
    }
    actions
}
