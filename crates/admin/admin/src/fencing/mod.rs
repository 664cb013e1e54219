//! Fencing on request, the fencing history, and fencing levels.

pub mod level;

use base::FenceAction;
use pacemaker_client::{FenceError, FenceFailure, HistoryOf};
use status::fencing::FenceHistory;

use crate::{Env, Error, daemon_calls, dry_run, reports};

reports! {
    pub enum FencingReport {
        Fenced { node: String } = Other("Node: {node} fenced"),
        NoDevice { node: String } = Other("unable to fence '{node}'\nNo fence device targets it"),
        FenceFailed { node: String, reason: String } = Other("unable to fence '{node}'\n{reason}"),
        DeviceAnswers { id: String } = Other("Fence device '{id}' answers. No node was fenced."),
        DeviceNotUsableHere { id: String } = Other(
            "Fence device '{id}' was not tested, because this node may not use it. If it is disabled, enable it; if a \
             constraint bans it from this node, test it from another node"
        ),
        DeviceTestFailed { id: String, reason: String } =
            Other("The test of fence device '{id}' from this node failed: {reason}"),
        ConfirmRisk { node: String } = Other(
            "Make sure that node '{node}' is powered off and cut off from shared resources. Otherwise this \
             can corrupt data or bring down the cluster"
        ),
        ConfirmFailed { node: String, reason: String } = Other("unable to confirm fencing of node '{node}'\n{reason}"),
        HistoryFailed { command: &'static str, reason: String } =
            FenceHistoryCommandError("Unable to {command} fence history: {reason}"),
    }
}

fn reason(error: &pacemaker_client::Error) -> String {
    match error {
        pacemaker_client::Error::NotConnected => {
            format!("Could not connect to fencer: {error}; is the cluster running on this node? (pcs status)")
        }
        other => other.explained(),
    }
}

pub fn fence(env: &mut Env<'_>, node: &str, action: FenceAction) -> Result<(), Error> {
    env.need_live()?;
    if dry_run::is_on()
        && !status::can_be_fenced(&scheduler::ClusterState::read(env.load()?, &Default::default()), node)
    {
        return Err(Error::failed(FencingReport::NoDevice { node: node.into() }));
    }
    daemon_calls::fence(node, action).map_err(|error| {
        Error::failed(FencingReport::FenceFailed { node: node.into(), reason: reason(&error) })
    })?;
    env.info(FencingReport::Fenced { node: node.into() });
    Ok(())
}

/// Checks that this node can use a fence device, without fencing any node.
pub fn test_device(env: &mut Env<'_>, id: &str) -> Result<(), Error> {
    env.need_live()?;
    // The fencer does not apply ACLs, so the device must be in the part of the CIB that the user may read.
    let cib = env.load()?;
    if !level::device_ids(&cib).contains(&id) {
        return Err(Error::Failed(crate::resource::missing(&cib, id, "stonith resource")));
    }
    daemon_calls::monitor_fence_device(id).map_err(|error| {
        let id = id.to_string();
        Error::failed(match error {
            pacemaker_client::Error::Fencing(FenceError { failure: FenceFailure::NoDevice, .. }) => {
                FencingReport::DeviceNotUsableHere { id }
            }
            pacemaker_client::Error::Fencing(FenceError { reason: Some(reason), .. }) => {
                FencingReport::DeviceTestFailed { id, reason }
            }
            other => FencingReport::DeviceTestFailed { id, reason: reason(&other) },
        })
    })?;
    env.info(FencingReport::DeviceAnswers { id: id.into() });
    Ok(())
}

/// Tells the cluster that a node is powered off, once the caller accepts the risk. Returns false if the user declines.
pub fn confirm(env: &mut Env<'_>, node: &str) -> Result<bool, Error> {
    env.need_live()?;
    if !env.confirm(FencingReport::ConfirmRisk { node: node.into() })? {
        return Ok(false);
    }
    confirm_off(node).map(|()| true)
}

/// As [`confirm`], for operations that have already obtained the confirmation.
pub fn confirm_off(node: &str) -> Result<(), Error> {
    daemon_calls::confirm_fenced(node).map_err(|error| {
        Error::failed(FencingReport::ConfirmFailed { node: node.into(), reason: reason(&error) })
    })
}

fn history_failed(command: &'static str) -> impl Fn(pacemaker_client::Error) -> Error {
    move |error| Error::failed(FencingReport::HistoryFailed { command, reason: reason(&error) })
}

/// The fencing history of one node, or of all.
pub fn history(env: &mut Env<'_>, target: Option<&str>) -> Result<FenceHistory, Error> {
    env.need_live()?;
    let answer = daemon_calls::fencing_history(HistoryOf { target, ..HistoryOf::default() });
    Ok(FenceHistory::read(&answer.map_err(history_failed("show"))?))
}

/// Makes all nodes exchange their fencing history, and returns it.
pub fn update_history(env: &mut Env<'_>) -> Result<FenceHistory, Error> {
    env.need_live()?;
    let answer = daemon_calls::fencing_history(HistoryOf { broadcast: true, ..HistoryOf::default() });
    Ok(FenceHistory::read(&answer.map_err(history_failed("update"))?))
}

/// Clears the fencing history of one node, or of all.
pub fn clean_up_history(env: &mut Env<'_>, target: Option<&str>) -> Result<(), Error> {
    env.need_live()?;
    daemon_calls::forget_fencing(HistoryOf { target, ..HistoryOf::default() })
        .map_err(history_failed("cleanup"))
}
