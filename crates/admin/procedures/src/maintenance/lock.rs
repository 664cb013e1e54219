//! Lets only one process in the cluster drain nodes. Two could each rely on the node that the other is draining.
//!
//! The lock is the membership in a process group, so it ends with its process or node and never has to be broken.

use std::time::Duration;

use admin::{Error, reports};
use corosync_client::{Cpg, CpgEvent};
use sys::poll::{Interest, wait_one};

const GROUP: &[u8] = b"relevo-maintenance";
const JOIN_TIMEOUT: Duration = Duration::from_secs(30);

reports! {
    enum LockReport {
        Held { node_id: u32, pid: u32 } = Other(
            "'relevo rolling' or 'relevo drain' is already running, as process {pid} on the node with id {node_id}. Wait until \
             it ends, or interrupt it there, and then repeat this command"
        ),
        Failed { reason: String } = Other("cannot reach Corosync on this node ({reason}); use a node on which the cluster runs"),
    }
}

/// Whether a process in the cluster is draining a node or carrying out a run; `None` if Corosync cannot be asked.
pub fn is_active() -> Option<bool> {
    Some(!Cpg::open().ok()?.members(GROUP).ok()?.is_empty())
}

pub(super) struct Lock {
    _membership: Cpg,
}

impl Lock {
    pub fn take() -> Result<Lock, Error> {
        let failed =
            |error: corosync_client::Error| Error::failed(LockReport::Failed { reason: error.to_string() });
        let mut cpg = Cpg::open().map_err(failed)?;
        let own = (cpg.local_node().map_err(failed)?, std::process::id());
        cpg.join(GROUP, false).map_err(failed)?;

        // Joins are totally ordered, so at most one process finds itself alone.
        loop {
            match cpg.poll_event().map_err(failed)? {
                Some(CpgEvent::Membership { members, .. })
                    if members.iter().any(|it| (it.node, it.pid) == own) =>
                {
                    return match members.iter().find(|it| (it.node, it.pid) != own) {
                        Some(other) => {
                            Err(Error::failed(LockReport::Held { node_id: other.node.0, pid: other.pid }))
                        }
                        None => Ok(Lock { _membership: cpg }),
                    };
                }
                Some(_) => {}
                None if matches!(wait_one(cpg.fd(), Interest::READ, Some(JOIN_TIMEOUT)), Ok(Some(_))) => {}
                None => return Err(failed(corosync_client::Error::Timeout)),
            }
        }
    }
}
