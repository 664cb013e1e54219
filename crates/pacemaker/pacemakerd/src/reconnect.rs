//! Reconnects to Corosync. The core handles the loss itself (`pacemaker_core::Input::CorosyncGone`); the daemon polls for
//! Corosync, and starts over if it returns in time.

use pacemaker_core::{ENGINE_WAIT_MS, Input};
use sys::child::{Child, Spawn};

use crate::daemon::Daemon;

/// Return value of [`Daemon::run`] when the daemon must start over.
pub const COROSYNC_IS_BACK: i32 = -1;
/// Exit status when the resources were stopped because Corosync did not come back (CRM_EX_DISCONNECT).
const EXIT_DISCONNECTED: i32 = 102;
/// Interval between connection attempts, in ms.
const RECONNECT_INTERVAL_MS: u64 = 20;

/// State of a daemon without Corosync.
pub(crate) struct Reconnect {
    /// `None` once reconnecting has been given up.
    next_attempt_ms: Option<u64>,
    /// The exit status once all resources are stopped.
    exit: i32,
    /// The service manager's command that starts Corosync.
    starter: Option<Child>,
}

impl Reconnect {
    pub fn poll_timeout(&self) -> Option<u64> {
        self.next_attempt_ms
    }
}

impl Daemon {
    pub(crate) fn lost_corosync(&mut self, error: &corosync_client::Error) {
        if self.exit.is_some() || self.orphan.is_some() {
            return;
        }
        let text = format!(
            "Lost connection to corosync: {error}. Resources keep running, but will be stopped unless \
             it returns within {ENGINE_WAIT_MS} ms"
        );
        self.log.error("pacemakerd", &text);
        // A service manager starts Corosync along with this daemon, which does not exit here. Without one, Corosync must
        // return by itself.
        let starter = Spawn::new("systemctl").arg("start").arg("corosync").start().ok();
        let next_attempt_ms = Some(sys::clock::monotonic_ms());
        self.disconnect(Reconnect { next_attempt_ms, exit: EXIT_DISCONNECTED, starter });
        self.handle_input(Input::CorosyncGone);
    }

    /// Leaves the cluster permanently: stops all local resources, then exits with this status.
    pub(crate) fn disconnect_from_cluster(&mut self, exit: i32) {
        if self.exit.is_some() || self.orphan.is_some() {
            return;
        }
        self.disconnect(Reconnect { next_attempt_ms: None, exit, starter: None });
        self.handle_input(Input::CorosyncLost);
    }

    fn disconnect(&mut self, orphan: Reconnect) {
        // Closed connections would be reported forever.
        let _ = self.poller.remove(self.quorum.fd());
        let _ = self.poller.remove(self.cfg.fd());
        self.bus.clear();
        self.orphan = Some(orphan);
    }

    pub(crate) fn try_reconnect(&mut self, now_ms: u64) {
        let Some(orphan) = &mut self.orphan else { return };
        if orphan.starter.as_mut().is_some_and(|child| !matches!(child.try_wait(), Ok(None))) {
            orphan.starter = None;
        }
        // Once the daemon has begun to stop everything, it does not reconnect. The start command is still reaped.
        orphan.next_attempt_ms = Some(now_ms + RECONNECT_INTERVAL_MS)
            .filter(|_| orphan.starter.is_some() || !self.manager.gives_up());
        if !self.manager.gives_up() && corosync_client::Cpg::open().is_ok() {
            self.log.notice("pacemakerd", "Corosync is available again: reconnecting");
            self.exit = Some(COROSYNC_IS_BACK);
        }
    }

    /// The exit status once the controller has finished.
    pub(crate) fn exit_status(&self) -> i32 {
        self.orphan.as_ref().map_or(0, |orphan| orphan.exit)
    }
}
