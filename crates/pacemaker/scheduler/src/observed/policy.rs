//! How a failure is handled (F4.1).

use base::Task;

use super::entry::Report;
use crate::ClusterState;
use crate::config::Policy;

pub(super) fn of(state: &mut ClusterState, report: &Report<'_>) -> Policy {
    let mut recheck = state.observed.recheck;
    let settings = state.operation_settings(
        report.resource,
        &report.task,
        report.interval_ms,
        Some(report.node),
        &mut recheck,
    );
    state.observed.recheck = recheck;

    let resource = state.resource(report.resource);
    let (has_launcher, can_fence) = (resource.launcher.is_some(), state.config.options.fencing_enabled);
    let loses_remote_node = resource.remote_node.is_some_and(|node| !state.node(node).is_cluster_node())
        && !has_launcher
        && report.task != Task::Start
        && !report.is_probe();
    let configured = settings.meta.get("on-fail").and_then(Policy::parse);
    match configured.filter(|policy| *policy != Policy::RestartContainer) {
        _ if loses_remote_node && !state.resource_state(report.resource).managed => Policy::Stop,
        Some(Policy::Fence) if !can_fence => Policy::Stop,
        Some(policy) => policy,
        None if has_launcher => Policy::RestartContainer,
        None if loses_remote_node => Policy::ResetConnection,
        None if report.task != Task::Stop => Policy::Restart,
        None if can_fence => Policy::Fence,
        None => Policy::Block,
    }
}
