//! Which recovery a failed operation calls for.

use base::Task;

use super::report::Report;
use crate::config::Policy;
use crate::{ClusterState, Recheck};

/// The configured `on-fail`, or else the mildest recovery that leaves no doubt about the resource's state.
pub(super) fn of(state: &ClusterState, report: &Report<'_>, recheck: &mut Recheck) -> Policy {
    let resource = state.resource(report.resource);
    let has_fencing = state.config.options.fencing_enabled;
    let settings = state.operation_settings(
        report.resource,
        &report.task,
        report.interval_ms,
        Some(report.node),
        recheck,
    );

    // A connection that was never established has left nothing running on its node.
    let has_lost_node = resource.remote_node.is_some() && report.task != Task::Start && !report.is_probe();
    match settings.meta.get("on-fail").and_then(Policy::parse) {
        Some(Policy::Fence) if !has_fencing => Policy::Stop,
        Some(policy) if policy != Policy::RestartContainer => policy,
        _ if resource.launcher.is_some() => Policy::RestartContainer,
        _ if has_lost_node && !state.resource_state(report.resource).managed => Policy::Stop,
        _ if has_lost_node => Policy::ResetConnection,
        _ if report.task != Task::Stop => Policy::Restart,
        _ if has_fencing => Policy::Fence,
        _ => Policy::Block,
    }
}
