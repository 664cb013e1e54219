//! Watchdog fencing of a remote node.
//!
//! sbd resets a host that has lost the CIB, but it reads the CIB only after it has reached `pacemakerd`. Upstream's daemon refuses
//! that connection, so a remote node that is cut off keeps running. This daemon answers sbd's pings for as long as the cluster
//! relies on the watchdog, and then reports a completed shutdown, which ends sbd's watch.

use executor::{Finish, FinishStatus, Operation};
use pacemaker_wire::own::remote::{IS_WATCHED, WATCH};

use super::{Note, Output, Server};
use crate::message::{Message, RemoteSbd};

/// sbd's watch begins when it has seen this node online in the CIB. That is so before the cluster requests an operation, and sbd
/// reads the CIB between two pings.
const ARMING_PINGS: u8 = 2;
/// sbd's default for `SBD_WATCHDOG_TIMEOUT`, in ms.
const DEFAULT_TIMEOUT_MS: u64 = 5_000;
/// More than the time for which sbd keeps feeding the watchdog after it has lost the CIB, in ms.
const NOTICE_MS: u64 = 10_000;

#[derive(Debug, Default)]
pub(super) struct Watchdog {
    pub sbd: RemoteSbd,
    /// The cluster assumes that this node self-fences when it is lost.
    is_relied_on: bool,
    /// sbd has pinged, and is still connected.
    is_pinged: bool,
    /// sbd has been told that Pacemaker is running. The cluster relies on the watchdog only after it has learned this.
    pub is_watching: bool,
    /// Pings since the first operation was held, up to [`ARMING_PINGS`].
    pings: u8,
    /// Agents that wait for sbd's watch to begin, by call id.
    held: Vec<(i32, Operation)>,
    /// Held agents that the executor has given up.
    killed: Vec<i32>,
    /// Set while the exit waits for sbd.
    exit_by_ms: Option<u64>,
}

impl Watchdog {
    pub fn poll_timeout(&self) -> Option<u64> {
        if self.killed.is_empty() { self.exit_by_ms } else { Some(0) }
    }
}

impl Server {
    /// The present state of SBD on this host.
    pub fn handle_sbd(&mut self, sbd: RemoteSbd) {
        self.watchdog.sbd = sbd;
    }

    /// Whether sbd must be told that Pacemaker is running. If not, it is refused, or told that Pacemaker has shut down.
    pub fn is_watched(&self) -> bool {
        self.watchdog.is_relied_on
    }

    /// sbd has pinged, and was answered according to [`Server::is_watched`].
    pub fn handle_sbd_ping(&mut self) {
        let has_cluster = self.has_cluster();
        if self.watchdog.is_relied_on
            && let Some(link) = self.proxy.provider
            && !std::mem::replace(&mut self.watchdog.is_watching, true)
        {
            self.notify(link, Message::notification(WATCH).with_own(&IS_WATCHED, true));
        }
        let watchdog = &mut self.watchdog;
        watchdog.is_pinged = true;
        if !watchdog.is_relied_on {
            watchdog.pings = 0;
        } else if !watchdog.held.is_empty() {
            watchdog.pings = if has_cluster { watchdog.pings + 1 } else { 0 };
            if watchdog.pings == ARMING_PINGS {
                self.run_held();
            }
        }
    }

    /// sbd has disconnected, so it no longer watches this daemon.
    pub fn handle_sbd_gone(&mut self) {
        (self.watchdog.is_pinged, self.watchdog.is_watching, self.watchdog.pings) = (false, false, 0);
        self.outputs.extend(self.watchdog.exit_by_ms.take().map(|_| Output::Exit));
    }

    pub(super) fn set_watched(&mut self, is_watched: bool) {
        if std::mem::replace(&mut self.watchdog.is_relied_on, is_watched) != is_watched {
            self.outputs.push_back(Output::Watched(is_watched));
        }
        if !is_watched {
            self.watchdog.is_watching = false;
            self.run_held();
        }
    }

    /// No agent runs before sbd watches this node: the cluster would recover its resource after a reset that never comes.
    pub(super) fn run_when_watched(&mut self, call_id: i32, operation: Operation) {
        let watchdog = &mut self.watchdog;
        if !watchdog.is_relied_on || watchdog.pings == ARMING_PINGS {
            return self.outputs.push_back(Output::Run { call_id, operation });
        }
        self.outputs.extend(watchdog.held.is_empty().then_some(Output::Log(Note::AwaitingSbd)));
        watchdog.held.push((call_id, operation));
    }

    fn run_held(&mut self) {
        let held = self.watchdog.held.drain(..);
        self.outputs.extend(held.map(|(call_id, operation)| Output::Run { call_id, operation }));
    }

    pub(super) fn kill(&mut self, call_id: i32) {
        match self.watchdog.held.iter().position(|(held, _)| *held == call_id) {
            Some(at) => self.watchdog.killed.push(self.watchdog.held.remove(at).0),
            None => self.outputs.push_back(Output::Kill(call_id)),
        }
    }

    /// Exits once sbd's watch has ended. If the cluster has not ended it, this waits for the reset instead, because systemd
    /// stops sbd after this daemon.
    pub(super) fn exit(&mut self, now_ms: u64) {
        let watchdog = &mut self.watchdog;
        if !watchdog.is_pinged {
            return self.outputs.push_back(Output::Exit);
        }
        if watchdog.exit_by_ms.is_none() {
            let timeout_ms = watchdog.sbd.daemon.timeout_ms.unwrap_or(DEFAULT_TIMEOUT_MS);
            watchdog.exit_by_ms = Some(now_ms.saturating_add(timeout_ms).saturating_add(NOTICE_MS));
            self.outputs.push_back(Output::StopListening);
            self.outputs.extend(watchdog.is_relied_on.then_some(Output::Log(Note::AwaitingReset)));
        }
    }

    pub(super) fn watchdog_timeout(&mut self, now_ms: u64, wall_s: i64) {
        for call_id in std::mem::take(&mut self.watchdog.killed) {
            let finish =
                Finish::new(FinishStatus::Error, base::OcfExit::UNKNOWN_ERROR.0, "sbd is not watching");
            self.executor.finished(now_ms, wall_s, call_id, finish);
        }
        if self.watchdog.exit_by_ms.take_if(|at_ms| *at_ms <= now_ms).is_some() {
            self.outputs.push_back(Output::Exit);
        }
    }
}
