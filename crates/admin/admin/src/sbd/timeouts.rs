//! The timeouts of SBD, and those of the cluster that must fit them.

use snapshot::RingSettings;

/// Pacemaker's default `stonith-timeout`.
const FENCING_TIMEOUT_S: u64 = 60;
/// systemd gives up on a service that takes 90 seconds to start.
pub const MAX_START_DELAY_S: u64 = 75;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Timeouts {
    pub watchdog_s: u64,
    /// How long a node waits after it has written a message to the disks; `None` without disks.
    pub msgwait_s: Option<u64>,
}

impl Timeouts {
    /// The timeouts in the output of `sbd dump`.
    pub fn of_header(header: &str) -> Option<Timeouts> {
        let msgwait_s = Some(header_timeout(header, "msgwait")?);
        Some(Timeouts { watchdog_s: header_timeout(header, "watchdog")?, msgwait_s })
    }

    /// The time after which a node that is being fenced is certainly down.
    pub fn fencing_s(self) -> u64 {
        self.msgwait_s.unwrap_or(2 * self.watchdog_s)
    }

    /// The cluster properties that these timeouts require, with their minimum values in seconds.
    pub fn properties(self, ring: &RingSettings) -> Vec<(&'static str, u64)> {
        let fencing_timeout = (self.fencing_s() * 6 / 5).max(FENCING_TIMEOUT_S) + ring.membership_s();
        let wait = self.msgwait_s.is_none().then(|| ("stonith-watchdog-timeout", self.fencing_s()));
        [("stonith-timeout", fencing_timeout)].into_iter().chain(wait).collect()
    }

    /// How long a node that restarts quickly must stay away, so that it does not rejoin while it is still being fenced.
    pub fn start_delay_s(self, ring: &RingSettings) -> u64 {
        ring.membership_s() + self.fencing_s()
    }
}

/// A field in the output of `sbd dump`, such as `UUID : 3b1c…`.
pub fn header_field<'a>(header: &'a str, name: &str) -> Option<&'a str> {
    header.lines().find_map(|line| Some(line.strip_prefix(name)?.split_once(':')?.1.trim()))
}

/// A timeout in the output of `sbd dump`, such as `Timeout (msgwait)  : 30`.
pub fn header_timeout(header: &str, name: &str) -> Option<u64> {
    header_field(header, &format!("Timeout ({name})"))?.parse::<u32>().ok().map(u64::from)
}
