//! How a failure is handled (F4.1).

use base::Task;

use super::report::Report;
use crate::config::Policy;
use crate::{ClusterState, Recheck};

pub(super) fn of(state: &ClusterState, report: &Report<'_>, recheck: &mut Recheck) -> Policy {
    let settings = state.operation_settings(
        report.resource,
        &report.task,
        report.interval_ms,
        Some(report.node),
        recheck,
    );

    let resource = state.resource(report.resource);
    let (has_launcher, can_fence) = (resource.launcher.is_some(), state.config.options.fencing_enabled);
    let loses_remote_node = resource.remote_node.is_some_and(|node| !state.node(node).is_cluster_node())
        && !has_launcher
        && report.task != Task::Start
        && !report.is_probe();
    let is_recoverable = state.resource_state(report.resource).managed && !report.is_dead_end(state);
    let configured = settings.meta.get("on-fail").and_then(Policy::parse);
    match configured.filter(|policy| *policy != Policy::RestartContainer) {
        _ if loses_remote_node && !is_recoverable => Policy::Stop,
        Some(Policy::Fence) if !can_fence => Policy::Stop,
        Some(policy) => policy,
        None if has_launcher => Policy::RestartContainer,
        None if loses_remote_node => Policy::ResetConnection,
        None if report.task != Task::Stop => Policy::Restart,
        None if can_fence => Policy::Fence,
        None => Policy::Block,
    }
}
