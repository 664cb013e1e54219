//! The handovers that are under way in the cluster. Each node's daemon keeps them in a file, for the commands that wait.

use std::io;
use std::net::IpAddr;
use std::path::Path;
use std::time::Duration;

use base::NodeId;
use serde::{Deserialize, Serialize};

use crate::{Message, Node};

const FILE: &str = "/run/relevo-handovers.json";
/// A handover that its node has not ended this long after its time no longer counts.
const GRACE_MS: u64 = 3_000;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Handover {
    pub address: IpAddr,
    /// The former holder.
    pub node: String,
    /// `None` until the connections have been counted.
    pub open: Option<usize>,
    pub(crate) node_id: NodeId,
    pub(crate) via: IpAddr,
    /// By the monotonic clock.
    until_ms: u64,
}

impl Handover {
    /// The time until the remaining connections are reset.
    #[must_use]
    pub fn remaining(&self) -> Duration {
        Duration::from_millis(self.until_ms.saturating_sub(sys::clock::monotonic_ms()))
    }

    fn is_overdue(&self, now_ms: u64) -> bool {
        now_ms >= self.until_ms + GRACE_MS
    }
}

/// What the daemon of this host knows.
///
/// # Errors
/// If the file exists, but cannot be read.
pub fn under_way() -> io::Result<Vec<Handover>> {
    let bytes = match std::fs::read(FILE) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        other => other?,
    };

    let mut all: Vec<Handover> = serde_json::from_slice(&bytes)?;
    all.retain(|handover| !handover.is_overdue(sys::clock::monotonic_ms()));
    Ok(all)
}

/// In the order in which they have begun.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Handovers(pub Vec<Handover>);

impl Handovers {
    pub fn follow(&mut self, now_ms: u64, from: &Node, message: &Message) {
        match message {
            Message::Offer(offer) => {
                let new = Handover {
                    address: offer.address,
                    node: from.name.clone(),
                    open: offer.open,
                    node_id: from.id,
                    via: offer.via,
                    until_ms: now_ms + u64::from(offer.remaining_ms),
                };
                match self.0.iter_mut().find(|old| old.node_id == from.id && old.address == offer.address) {
                    Some(old) => *old = new,
                    None => self.0.push(new),
                }
            }
            Message::Released(address) | Message::Taken { address, .. } => {
                self.0.retain(|old| old.node_id != from.id || old.address != *address);
            }
            Message::Begin { is_first: true, .. } => self.0.retain(|old| old.node_id != from.id),
            _ => {}
        }
    }

    pub fn retain_current(&mut self, now_ms: u64, members: &[NodeId]) {
        self.0.retain(|handover| members.contains(&handover.node_id) && !handover.is_overdue(now_ms));
    }

    pub fn save(&self) -> io::Result<()> {
        if !self.0.is_empty() {
            return sys::file::replace(Path::new(FILE), &serde_json::to_vec(&self.0)?, 0o644);
        }

        match std::fs::remove_file(FILE) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            other => other,
        }
    }
}
