//! The steps of a plan, and the pcs commands that do the same.

use std::fmt;

use admin::procedure::words;
use admin::quorum::device::DeviceOptions;
use admin::sbd::Enable;
use admin::sbd::fencing::{device_operations, device_parameters};
use admin::sbd::timeouts::Timeouts;
use cib_model::Pairs;
use snapshot::hazards::DISK_AGENT;
use status::fencing_delay::FencingDelay;

/// `Display` gives the command.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    /// Removes the `wait_for_all: 0` that `relevo vip add` set up to release 0.4.0. It matters only when a node starts, so no restart is needed.
    WaitForAll,
    /// Removes the options of `totem` to which `relevo vip add` has given these values.
    ResetTimeouts(Vec<(&'static str, &'static str)>),
    StartWitness(String),
    FormatDisk {
        path: String,
        timeouts: Timeouts,
    },
    AddQuorumDevice(DeviceOptions),
    UpdateQuorumDevice(DeviceOptions),
    EnableSbd(Enable),
    /// Restarts the cluster services of one node while the others keep the resources running.
    Restart(String),
    StopAll,
    StartAll,
    CreateDiskDevice {
        id: String,
        disks: Vec<String>,
        msgwait_s: u64,
    },
    DelayFencing(FencingDelay),
    /// Removes the `requires=nothing` of these parts of virtual IPs, with which they would not wait for fencing.
    RequireFencing(Vec<String>),
    /// Always the last step, since it enables fencing.
    SetProperties(Pairs),
}

/// The options of `pcs stonith sbd device setup`.
pub(super) fn header_options(timeouts: Timeouts) -> Pairs {
    let all = [("watchdog-timeout", timeouts.watchdog_s), ("msgwait-timeout", timeouts.fencing_s())];
    Pairs(all.map(|(name, seconds)| (name.to_string(), seconds.to_string())).into())
}

impl fmt::Display for Step {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Step::StartWitness(host) => {
                write!(f, "pcs qdevice setup model net --enable --start   # on {host}")
            }
            Step::FormatDisk { path, timeouts } => {
                write!(
                    f,
                    "pcs stonith sbd device setup device={path}{} --yes",
                    words(&header_options(*timeouts))
                )
            }
            Step::AddQuorumDevice(options) => {
                write!(
                    f,
                    "pcs quorum device add{} model net{}",
                    words(&options.generic),
                    words(&options.model)
                )
            }
            Step::UpdateQuorumDevice(options) => {
                write!(f, "pcs quorum device update{}", words(&options.generic))
            }
            Step::EnableSbd(request) => {
                let watchdogs = request
                    .watchdogs
                    .iter()
                    .map(|(node, path)| ("watchdog".into(), format!("{path}@{node}")));
                let disks = request.default_devices.iter().map(|path| ("device".into(), path.clone()));
                write!(
                    f,
                    "pcs stonith sbd enable{}{}",
                    words(&Pairs(watchdogs.chain(disks).collect())),
                    words(&request.options)
                )
            }
            Step::Restart(node) => {
                write!(
                    f,
                    "pcs cluster stop {0} && pcs cluster start {0} --wait && pcs status wait",
                    base::shell::word(node)
                )
            }
            Step::WaitForAll => {
                f.write_str("sed -i /wait_for_all:/d /etc/corosync/corosync.conf && pcs cluster sync")
            }
            Step::ResetTimeouts(options) => {
                f.write_str("pcs cluster config update totem")?;
                options.iter().try_for_each(|(name, _)| write!(f, " {name}="))
            }
            Step::DelayFencing(delay) => delay.fmt(f),
            Step::RequireFencing(ids) => {
                let commands =
                    Vec::from_iter(ids.iter().map(|id| format!("pcs resource meta {id} requires=")));
                f.write_str(&commands.join(" && "))
            }
            Step::StopAll => f.write_str("pcs cluster stop --all"),
            Step::StartAll => f.write_str("pcs cluster start --all --wait"),
            Step::CreateDiskDevice { id, disks, msgwait_s } => {
                write!(
                    f,
                    "pcs stonith create {id} {DISK_AGENT}{}",
                    words(&device_parameters(disks, *msgwait_s))
                )?;
                for mut operation in device_operations() {
                    let (_, name) = operation.0.remove(0);
                    write!(f, " op {name}{}", words(&operation))?;
                }
                f.write_str(" --wait")
            }
            Step::SetProperties(pairs) => write!(f, "pcs property set{}", words(pairs)),
        }
    }
}
