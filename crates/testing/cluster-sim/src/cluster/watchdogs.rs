//! Diskless SBD: a hardware watchdog that resets its host unless sbd sees a healthy Corosync and Pacemaker.
//!
//! The model follows sbd(8). The watchdog is armed once the node has been quorate and clean under a DC, and disarmed by a clean
//! shutdown of Pacemaker. sbd feeds it for as long as its last sign of life is fresh.

use std::collections::BTreeMap;
use std::time::Duration;

use base::NodeId;
use pacemaker_core::Input;

use super::configuration::name;
use super::{Broken, Cluster, Future};
use crate::node_ids;

/// `SBD_WATCHDOG_TIMEOUT`, in ms. `stonith-watchdog-timeout` is twice that.
pub(super) const TIMEOUT_MS: u64 = 10_000;
/// The interval of sbd's checks.
const LOOP: Duration = Duration::from_secs(1);
/// How long a sign of life counts, in ms: sbd's I/O timeout and one loop.
const FRESH_MS: u64 = 4_000;

#[derive(Debug, Clone, Copy)]
pub(super) struct Watchdog {
    /// When the node was last seen healthy, in ms.
    healthy_ms: u64,
    /// When the watchdog was last fed, in ms; `None` while it is disarmed.
    fed_ms: Option<u64>,
}

/// `None` if the cluster does not use SBD.
pub(super) type Watchdogs = Option<BTreeMap<NodeId, Watchdog>>;

impl Cluster {
    pub(super) fn start_watchdogs(&mut self) {
        let disarmed = Watchdog { healthy_ms: 0, fed_ms: None };
        self.watchdogs = Some(node_ids(self.nodes).map(|id| (id, disarmed)).collect());
        self.has_fencing = true;
        self.plan(LOOP, Future::Sbd);
    }

    /// What Pacemaker finds when it looks for sbd.
    pub(super) fn sbd_state(&self) -> Input {
        let runs = self.watchdogs.is_some();
        let timeout_ms = if self.broken == Some(Broken::TrustsWatchdogsEarly) { 1 } else { TIMEOUT_MS };
        Input::Watchdog { runs, timeout_ms: runs.then_some(timeout_ms) }
    }

    pub(super) fn disarm(&mut self, id: NodeId) {
        if let Some(watchdog) = self.watchdogs.as_mut().and_then(|all| all.get_mut(&id)) {
            watchdog.fed_ms = None;
        }
    }

    fn is_healthy(&self, id: NodeId) -> bool {
        let pacemaker =
            self.hosts.get(&id).filter(|host| !host.is_hung).and_then(|host| host.pacemaker.as_ref());
        pacemaker.filter(|pacemaker| pacemaker.has_corosync()).is_some_and(|pacemaker| {
            // sbd unpacks the CIB itself, and so resets a node that is to be fenced after a failed stop.
            let is_clean = || {
                let now_s = self.wall_s(id);
                let cluster = scheduler::ClusterState::read(
                    xml::Document::clone(pacemaker.copy()),
                    &scheduler::Settings { now_s, ..Default::default() },
                );
                cluster.config.node_named(&name(id)).is_some_and(|node| !cluster.node_state(node).unclean)
            };
            pacemaker.controller().is_quorate() && pacemaker.controller().dc_name().is_some() && is_clean()
        })
    }

    /// One loop of sbd on every node.
    pub(super) fn run_sbd(&mut self) {
        let now_ms = self.now_ms();
        for id in node_ids(self.nodes) {
            let (is_healthy, is_stalled) = (self.is_healthy(id), self.ring.paused.contains_key(&id));
            // Simulated agents are so fast that a node can start resources and fail between two checks.
            let has_started =
                self.hosts.get(&id).is_some_and(|host| host.pacemaker.is_some() && !host.active.is_empty());
            let Some(watchdog) = self.watchdogs.as_mut().and_then(|all| all.get_mut(&id)) else { continue };
            if (is_healthy && !is_stalled) || (has_started && watchdog.fed_ms.is_none()) {
                *watchdog = Watchdog { healthy_ms: now_ms, fed_ms: Some(now_ms) };
            }
            match &mut watchdog.fed_ms {
                Some(fed_ms) if now_ms - *fed_ms >= TIMEOUT_MS => self.reset(id, "its watchdog expires"),
                Some(fed_ms) if !is_stalled && now_ms - watchdog.healthy_ms < FRESH_MS => *fed_ms = now_ms,
                _ => {}
            }
        }
        self.plan(LOOP, Future::Sbd);
    }

    /// Resets a host. Without a recent fault, that is a needless fencing.
    pub(super) fn reset(&mut self, id: NodeId, cause: &str) {
        self.tell(format!("{} is reset: {cause}", name(id)));
        if self.is_undisturbed() {
            self.fail(format!("{} is reset without a reason", name(id)));
        }
        self.lose_power(id);
        self.checks.shots += 1;
        // `SBD_DELAY_START` keeps the node away until the others have stopped waiting for its watchdog.
        let after = Duration::from_millis(2 * TIMEOUT_MS) + self.random.micros(7_000_000, 12_000_000);
        self.plan(after, Future::PowerOn(id));
    }

    /// Whether the watchdog timeout has passed since a node was last healthy.
    pub(super) fn has_watchdog_expired(&self, id: NodeId) -> bool {
        let watchdog = self.watchdogs.as_ref().and_then(|all| all.get(&id));
        watchdog.is_some_and(|watchdog| self.now_ms() - watchdog.healthy_ms >= TIMEOUT_MS)
    }
}
