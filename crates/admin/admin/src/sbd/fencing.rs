//! Makes a running cluster fence with SBD. `relevo protect` and `crm` share these steps.

use cib_model::Pairs;
use cib_model::nvset::{self, SetKind};
use cib_model::resource::Resource;
use snapshot::hazards::{DISK_AGENT, time_for_msgwait_s};
use xml::Document;

use crate::cluster::conf;
use crate::{Env, Error, Report, Wait, quorum, reports, resource};

reports! {
    enum FencingReport {
        NotRunning { node_list: Vec<String> } = Other("sbd is not running on {}", node_list.join(", ")),
    }
}

/// The fence devices that write to SBD disks.
pub fn devices(cib: &Document) -> impl Iterator<Item = Resource<'_>> {
    Resource::all(cib).filter(|resource| {
        resource.is_fence_device() && matches!(resource.agent().kind.as_str(), DISK_AGENT | "external/sbd")
    })
}

/// An id for a new fence device: the preferred one, with a number if it is taken.
pub fn free_device_id(cib: &Document, preferred: &str) -> String {
    let (mut id, mut number) = (preferred.to_string(), 1);
    while cib_model::id::exists(cib, &id) {
        number += 1;
        id = format!("{preferred}-{number}");
    }
    id
}

/// The parameters of the fence device for SBD disks.
pub fn device_parameters(disks: &[String], msgwait_s: u64) -> Pairs {
    let timeout = time_for_msgwait_s(msgwait_s).to_string();
    Pairs(vec![("devices".into(), disks.join(",")), ("power_timeout".into(), timeout)])
}

/// Its operations. The agent reads every slot of the disks, which can take long while a path to them fails over.
pub fn device_operations() -> Vec<Pairs> {
    let operation = |name: &str, interval: &str| {
        let all = [("name", name), ("interval", interval), ("timeout", "60s")];
        Pairs(all.map(|(name, value)| (name.to_string(), value.to_string())).into())
    };
    vec![operation("start", "0s"), operation("monitor", "60s")]
}

/// Creates the fence device for SBD disks.
///
/// # Errors
/// When the id is taken, the agent is missing, or the device does not start in time.
pub fn create_device(
    env: &mut Env<'_>,
    id: &str,
    disks: &[String],
    msgwait_s: u64,
    wait: Wait,
) -> Result<(), Error> {
    let device = resource::NewPrimitive {
        id: id.into(),
        agent: DISK_AGENT.into(),
        parameters: device_parameters(disks, msgwait_s),
        operations: device_operations(),
        ..Default::default()
    };
    resource::create_fence_device(env, &device, wait)
}

/// Adapts the existing fence devices to a changed setup: their list of disks, and the timeouts that msgwait has outgrown.
///
/// # Errors
/// When the CIB cannot be changed.
pub fn update_devices(env: &mut Env<'_>, disks: Option<&[String]>, msgwait_s: u64) -> Result<(), Error> {
    let enough_s = time_for_msgwait_s(msgwait_s);
    env.change(|_, cib| {
        let mut changes = Vec::new();
        for device in devices(cib) {
            let mut change =
                |name, value| changes.push((device.node(), device.id().to_string(), name, value));
            for (name, separator) in [("devices", ","), ("sbd_device", ";")] {
                if let Some(disks) = disks.filter(|_| device.parameter(name).is_some()) {
                    change(name, disks.join(separator));
                }
            }
            for name in ["power_timeout", "pcmk_reboot_timeout", "pcmk_off_timeout"] {
                let own_ms = device.parameter(name).and_then(base::configured_interval_ms);
                if own_ms.is_some_and(|ms| (1..=msgwait_s * 1_000).contains(&ms)) {
                    change(name, enough_s.to_string());
                }
            }
        }
        for (node, id, name, value) in changes {
            nvset::assign(cib, node, SetKind::Instance, &format!("{id}-instance_attributes"), name, &value);
        }
        Ok(())
    })
}

/// Checks what fencing with SBD relies on. If a node had no sbd, the others would start its resources while it still runs
/// them. Without the vote of a quorum device, the first failure would cost quorum, and sbd would reset the other nodes too.
///
/// # Errors
/// When sbd is not running on a node, or the quorum device does not vote.
pub fn require_working(env: &mut Env<'_>) -> Result<(), Error> {
    let stopped = super::status(env)?.into_iter().filter(|state| state.running != Some(true));
    let node_list: Vec<String> = stopped.map(|state| state.node).collect();
    if let Some(first) = node_list.first() {
        let next = format!("systemctl status sbd   (on {first})");
        return Err(Error::Failed(Report::new(FencingReport::NotRunning { node_list }).try_next(next)));
    }
    if conf::read(env.paths)?.quorum_device().is_some() {
        quorum::device::await_vote(env)?;
    }
    Ok(())
}
