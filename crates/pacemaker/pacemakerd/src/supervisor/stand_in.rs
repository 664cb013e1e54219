//! Keeps this node in Pacemaker's process groups while its controller restarts, if the DC runs upstream Pacemaker.
//!
//! A Relevo DC waits for a crashed controller. An upstream DC at once fences the node or, without fencing, starts its
//! resources elsewhere. But it counts a node as present as long as any of its processes is in the group. So the supervisor
//! joins too, and discards what it receives.

use std::io::Read;
use std::os::unix::net::UnixStream;

use corosync_client::Cpg;
use pacemaker_core::Group;
use sys::poll::{Interest, Poller};

/// Upstream drops a node's attributes when it leaves the second group.
const GROUPS: [Group; 2] = [Group::Controller, Group::Attributes];

/// The supervisor's membership, which ends when this is dropped. It has its own thread, because a call to a hung Corosync
/// blocks.
#[derive(Debug)]
pub(crate) struct StandIn(UnixStream);

impl StandIn {
    pub fn join() -> std::io::Result<StandIn> {
        let (ours, theirs) = UnixStream::pair()?;
        ours.set_nonblocking(true)?;
        // After an error, the closed socket makes the supervisor try again.
        std::thread::Builder::new().spawn(move || drop(stay(&theirs)))?;
        Ok(StandIn(ours))
    }

    /// Whether the connection to Corosync has been lost.
    pub fn has_ended(&mut self) -> bool {
        matches!(self.0.read(&mut [0]), Ok(0))
    }
}

fn stay(until_closed: &UnixStream) -> Result<(), crate::daemon::StartError> {
    const TOKEN_END: u64 = 0;
    let poller = Poller::new()?;
    poller.add(until_closed, TOKEN_END, Interest::READ)?;
    let mut connections = Vec::new();
    for group in GROUPS {
        let mut cpg = Cpg::open()?;
        cpg.join(crate::cpg::facts(group).0, false)?;
        poller.add(cpg.fd(), TOKEN_END + 1, Interest::READ)?;
        connections.push(cpg);
    }
    let mut ready: Vec<sys::poll::Ready> = Vec::new();
    while ready.iter().all(|event| event.token != TOKEN_END) {
        for cpg in &mut connections {
            while cpg.poll_event()?.is_some() {}
        }
        poller.wait(&mut ready, None)?;
    }
    Ok(())
}
