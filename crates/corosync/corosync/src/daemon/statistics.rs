//! Refreshing and clearing the statistics map.

use std::time::Duration;

use corosync_core::{Client, Counters as Kind};
use totem::Instant;

use super::Daemon;
use crate::stats;

/// How often tracked statistics are checked for changes. The loop runs at least once a second.
const TRACK_EVERY: Duration = Duration::from_millis(500);

impl Daemon {
    /// Fills the statistics map before a client reads it.
    pub(super) fn refresh_stats(&mut self, now: Instant) {
        self.stats_at = now;
        self.counters.connections = u64::try_from(self.servers.connections()).unwrap_or(u64::MAX);
        self.counters.send_failures = self.transport.send_failures();
        let mut values = stats::collect(&self.node, self.counters, now);
        self.transport.add_stats(&mut values, now);
        self.misses.add(&mut values);
        for (client, pid, counters) in self.servers.stats() {
            let name = self.clients.get(&client).map_or("", String::as_str);
            stats::add_connection(&mut values, client, pid, name, &counters);
        }
        self.node.engine.set_stats(values);
    }

    /// Checks for changes in tracked statistics.
    pub(super) fn watch_stats(&mut self, now: Instant) {
        if self.node.engine.tracks_stats() && now >= self.stats_at.after(TRACK_EVERY) {
            self.refresh_stats(now);
        }
    }

    /// Records the client's process name while the process is sure to exist.
    pub(super) fn remember_client(&mut self, client: Client) {
        let Some(pid) = self.servers.pid(client) else { return };
        let name = std::fs::read_to_string(format!("/proc/{pid}/comm")).unwrap_or_default();
        self.clients.insert(client, name.trim_end().to_owned());
    }

    pub(super) fn clear_stats(&mut self, what: Kind) {
        if what.has(Kind::Links) {
            self.transport.clear_stats();
        }
        if what.has(Kind::Clients) {
            self.counters.closed = 0;
            self.servers.clear_stats();
        }
        if what.has(Kind::Ring) {
            self.node.ring.clear_stats();
        }
        if what.has(Kind::Pauses) {
            self.misses.clear();
        }
    }
}
