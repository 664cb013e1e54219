//! Tells Corosync whether this node wants the short failure-detection timeouts, by membership of a process group.

use std::time::Duration;

use corosync_client::{Cpg, Error};
use corosync_core::{FAST_TIMEOUTS_GROUP, SHORT_TIMEOUTS_GROUP};
use pacemaker_core::Pacemaker;

/// Retry interval for a join that Corosync did not accept, for example during a membership change.
const RETRY_MS: u64 = 50;

#[derive(Debug, Default)]
pub(crate) struct ShortTimeouts {
    group: Option<&'static [u8]>,
    /// Closing the connection leaves the group, which cannot fail.
    connection: Option<Cpg>,
    retry_at_ms: Option<u64>,
}

impl ShortTimeouts {
    pub fn follow(&mut self, pacemaker: &Pacemaker, has_corosync: bool) {
        let group = wanted_group(pacemaker).filter(|_| has_corosync);
        if group != self.group {
            *self = Self { group, ..Self::default() };
        }

        if let Some(group) = group
            && self.connection.is_none()
        {
            let now_ms = sys::clock::monotonic_ms();
            if self.retry_at_ms.is_none_or(|at| at <= now_ms) {
                self.connection = join(group).ok();
                self.retry_at_ms = self.connection.is_none().then_some(now_ms + RETRY_MS);
            }
        }
    }

    /// Discards the group's membership events, so that they do not pile up in Corosync.
    pub fn discard_events(&mut self) {
        if let Some(connection) = &mut self.connection {
            while let Ok(Some(_)) = connection.poll_event() {}
        }
    }

    pub fn poll_timeout(&self) -> Option<u64> {
        self.retry_at_ms
    }
}

fn wanted_group(pacemaker: &Pacemaker) -> Option<&'static [u8]> {
    if pacemaker.wants_short_timeouts() {
        return Some(SHORT_TIMEOUTS_GROUP);
    }
    pacemaker.permits_fast_timeouts().then_some(FAST_TIMEOUTS_GROUP)
}

fn join(group: &[u8]) -> Result<Cpg, Error> {
    let mut connection = Cpg::open()?;
    connection.set_retry(Duration::ZERO);
    connection.join(group, false)?;
    Ok(connection)
}
