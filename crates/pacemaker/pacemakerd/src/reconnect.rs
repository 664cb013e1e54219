//! Reconnects to Corosync if fencing is disabled. The core handles the loss itself (`pacemaker_core::Input::CorosyncGone`);
//! the daemon polls for Corosync, and starts over if it returns in time.

use pacemaker_core::{COROSYNC_WAIT_MS, Input};
use sys::child::{Output, Spawn};

use crate::daemon::Daemon;
use crate::peer_ports::PortCheck;
use crate::supervisor::recent_failures::WINDOW_MINUTES;

/// Return value of [`Daemon::run`] when the daemon must start over.
pub const COROSYNC_IS_BACK: i32 = -1;
/// Exit status when Corosync did not come back (CRM_EX_DISCONNECT).
const EXIT_DISCONNECTED: i32 = 102;
/// Exit status that makes the supervisor wait until somebody else starts Corosync.
pub const EXIT_AWAIT_COROSYNC: i32 = 75;
/// Interval between connection attempts, in ms.
const RECONNECT_INTERVAL_MS: u64 = 20;
/// How often Corosync is started again within [`WINDOW_MINUTES`]. Each reconnection interrupts the monitors, so a node that
/// kept reconnecting would never report a failed resource.
const RECONNECTS_MAX: usize = 10;

/// When the start of Corosync is requested a second time, in ms after the loss. The service manager ignores the first
/// request if it has not yet seen Corosync exit.
const SECOND_START_MS: u64 = 500;
/// How long before the end of the wait the other members are checked, in ms. It leaves time for their hosts to answer.
const CHECK_PEERS_BEFORE_MS: u64 = 400;

/// State of a daemon without Corosync.
pub(crate) struct Reconnect {
    /// `None` once reconnecting has been given up.
    next_attempt_ms: Option<u64>,
    /// The exit status once all resources are stopped.
    exit: i32,
    may_reconnect: bool,
    second_start_ms: Option<u64>,
    /// When to ask whether Corosync has exited on the other members too.
    check_peers_ms: Option<u64>,
    check: Option<PortCheck>,
}

impl Reconnect {
    fn never(exit: i32) -> Reconnect {
        Reconnect {
            next_attempt_ms: None,
            exit,
            may_reconnect: false,
            second_start_ms: None,
            check_peers_ms: None,
            check: None,
        }
    }

    pub fn poll_timeout(&self) -> Option<u64> {
        self.next_attempt_ms
    }
}

/// A service manager starts Corosync along with this daemon, which does not exit here.
pub(crate) fn start_corosync() {
    let spawn = Spawn { output: Output::Discard, ..sys::service::systemctl(&["start", "corosync"]) };
    // Without a service manager, Corosync must return by itself.
    let _ = spawn.launch();
}

impl Daemon {
    pub(crate) fn lost_corosync(&mut self, error: &corosync_client::Error) {
        if self.exit.is_some() || self.orphan.is_some() {
            return;
        }
        if self.pacemaker.has_fencing() {
            self.log.error("pacemakerd", &format!("Lost connection to corosync: {error}"));
            self.disconnect(Reconnect::never(EXIT_AWAIT_COROSYNC));
            return self.handle_input(Input::CorosyncGone);
        }

        let now_ms = sys::clock::monotonic_ms();
        let losses = self.corosync_losses.note(now_ms);
        let may_reconnect = losses <= RECONNECTS_MAX;
        let next = if may_reconnect {
            start_corosync();
            format!("Waiting {COROSYNC_WAIT_MS} ms for it to return")
        } else {
            format!(
                "Not reconnecting after {losses} losses within {WINDOW_MINUTES} minutes; see Corosync's log"
            )
        };
        self.log.error("pacemakerd", &format!("Lost connection to corosync: {error}. {next}"));

        self.disconnect(Reconnect {
            next_attempt_ms: Some(now_ms),
            exit: EXIT_DISCONNECTED,
            may_reconnect,
            second_start_ms: may_reconnect.then_some(now_ms + SECOND_START_MS),
            check_peers_ms: Some(now_ms + COROSYNC_WAIT_MS - CHECK_PEERS_BEFORE_MS),
            check: None,
        });
        self.handle_input(Input::CorosyncGone);
    }

    /// Leaves the cluster permanently: stops all local resources, then exits with this status.
    pub(crate) fn disconnect_from_cluster(&mut self, exit: i32) {
        if self.exit.is_some() || self.orphan.is_some() {
            return;
        }
        self.disconnect(Reconnect::never(exit));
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
        // Once the daemon has begun to stop everything, it does not reconnect.
        if self.pacemaker.gives_up() {
            orphan.next_attempt_ms = None;
            return;
        }
        orphan.next_attempt_ms = Some(now_ms + RECONNECT_INTERVAL_MS);
        let may_reconnect = orphan.may_reconnect;

        if orphan.second_start_ms.take_if(|at_ms| *at_ms <= now_ms).is_some() {
            start_corosync();
        }
        if orphan.check_peers_ms.take_if(|at_ms| *at_ms <= now_ms).is_some() {
            let others = self.pacemaker.controller().peers().filter(|peer| peer.id != self.identity.id);
            orphan.check = self.peer_ports.check(others.filter(|peer| peer.is_member()).map(|peer| peer.id));
        }
        if orphan.check.take_if(PortCheck::are_all_closed).is_some() {
            self.handle_input(Input::CorosyncGoneEverywhere);
        }
        if may_reconnect && corosync_client::Cpg::open().is_ok() {
            self.log.notice("pacemakerd", "Corosync is available again: reconnecting");
            self.exit = Some(COROSYNC_IS_BACK);
        }
    }

    /// The exit status once the controller has finished.
    pub(crate) fn exit_status(&self) -> i32 {
        self.orphan.as_ref().map_or(0, |orphan| orphan.exit)
    }
}
