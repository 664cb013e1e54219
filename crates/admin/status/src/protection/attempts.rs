//! What the fencing history says about devices whose configuration looks right.

use base::{OcfExit, Task};
use cib_model::status;
use scheduler::ClusterState;

use super::{Device, Protection, Verdict, devices, protection, targets, unprotected};
use crate::Remedy;
use crate::fencing::{FenceEvent, FenceState, Known};

/// As [`protection`], but devices count as failing if their last attempt to fence a node has failed. Once that node is no
/// longer unclean, a successful start of a device, which tests it, clears the verdict.
pub fn observed(cluster: &ClusterState, fencing: &Known) -> Option<Protection> {
    let configured = protection(cluster)?;
    let (None, Some(Ok(history))) = (&configured.remedy, fencing) else { return Some(configured) };
    let all = devices(cluster);
    for (index, node) in targets(cluster) {
        let is_attempt =
            |event: &&FenceEvent| event.has_tried_devices && event.target.eq_ignore_ascii_case(&node);
        let last = history.events().iter().find(is_attempt);
        let Some(failed) = last.filter(|event| event.state == FenceState::Failed) else { continue };
        let own: Vec<&Device> =
            all.iter().filter(|device| !device.is_disabled && device.is_for(&node)).collect();
        let is_repaired = !cluster.node_state(index).unclean
            && own.iter().any(|device| has_started_since(cluster, &device.id, failed.completed.0));
        if let Some(first) = own.first().filter(|_| !is_repaired) {
            let devices = own.iter().map(|device| device.id.clone()).collect();
            let verdict =
                Verdict::Failing { devices, node: node.clone(), exit_reason: failed.exit_reason.clone() };
            let remedy = match cluster.node_state(index).unclean {
                true => Remedy::FenceNode(node),
                false => Remedy::RepairFenceDevice { device: first.id.clone(), node },
            };
            return Some(unprotected(verdict, remedy));
        }
    }
    Some(configured)
}

/// Describes devices that are [failing](observed) for a node which is online, so that its loss would block the recovery.
pub fn unrepaired(cluster: &ClusterState, fencing: &Known) -> Option<String> {
    let Verdict::Failing { devices, node, exit_reason } = observed(cluster, fencing)?.verdict else {
        return None;
    };
    if !cluster.node_state(cluster.config.node_named(&node)?).is_online_and_clean() {
        return None;
    }

    let devices = devices.join(", ");
    let reason = exit_reason.as_deref().unwrap_or("no reason given");
    Some(format!(
        "{devices} could not fence {node}: {reason}; after fixing it: pcs stonith history cleanup {node}"
    ))
}

fn has_started_since(cluster: &ClusterState, device: &str, since_s: i64) -> bool {
    let histories = status::nodes(&cluster.config.cib).filter_map(|node| node.history(device));
    histories.flat_map(|history| history.records()).any(|record| {
        record.task() == Some(Task::Start)
            && record.exit() == Some(OcfExit::OK)
            && record.changed_s() > Some(since_s)
    })
}
