//! Imitates a slow `dlm_controld` with one lockspace on two nodes.
//!
//! Like that daemon, it reads the quorum events before those of the lockspace's process group. It prints `ready` when both
//! nodes have joined, then `stop lockspace` and `close connection` for the two events about the loss of the other node, and exits.

use std::error::Error;
use std::time::{Duration, Instant};

use corosync_client::{Cpg, CpgEvent, Quorum, QuorumEvent};

const LIMIT: Duration = Duration::from_secs(45);
/// Much longer than a synchronisation, so that the events of one membership change are found together.
const PAUSE: Duration = Duration::from_millis(500);

fn main() -> Result<(), Box<dyn Error>> {
    let mut quorum = Quorum::open_v1()?;
    quorum.track(false, true)?;
    let mut lockspace = Cpg::open()?;
    lockspace.join(b"dlm:ls:shared\0", true)?;
    let (mut is_stopped, mut is_closed) = (false, false);
    let end = Instant::now() + LIMIT;
    while !(is_stopped && is_closed) {
        while let Some(event) = quorum.poll_event()? {
            if matches!(event, QuorumEvent::Nodes { left, .. } if !left.is_empty()) {
                is_closed = true;
                sys::outln!("close connection");
            }
        }
        while let Some(event) = lockspace.poll_event()? {
            match event {
                CpgEvent::Membership { left, .. } if !left.is_empty() => {
                    is_stopped = true;
                    sys::outln!("stop lockspace");
                }
                CpgEvent::Membership { members, .. } if members.len() == 2 => sys::outln!("ready"),
                _ => {}
            }
        }
        if Instant::now() > end {
            return Err("no node was lost".into());
        }
        std::thread::sleep(PAUSE);
    }
    Ok(())
}
