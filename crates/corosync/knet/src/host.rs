//! A remote host: its links and receive state.

use std::collections::BTreeMap;

use totem::Instant;

use crate::config::Policy;
use crate::fragment::Reassembly;
use crate::link::Link;
use crate::window::{WINDOW, Window};
use crate::wire::Beat;

/// The maximum number of messages that a sender may have sent since its last ping: two periods of its sequence pings.
const AHEAD_MAX: u16 = u16::MAX / 4;

/// When a ping was sent, and when it arrived.
#[derive(Debug, Clone, Copy)]
struct Ping {
    /// Seconds and nanoseconds of the sender's monotonic clock, which restarts at boot.
    sent: (u64, u32),
    /// Identifies the sender's run. Upstream sends zero.
    nonce: u32,
    arrived: Instant,
}

impl Ping {
    /// All implementations store the time in the sender's byte order.
    fn parse(time: [u8; 16], arrived: Instant) -> Ping {
        let [a, b, c, d, e, f, g, h, i, j, k, l, nonce @ ..] = time;
        let sent = (u64::from_ne_bytes([a, b, c, d, e, f, g, h]), u32::from_ne_bytes([i, j, k, l]));
        Ping { sent, nonce: u32::from_ne_bytes(nonce), arrived }
    }
}

/// State of one host.
#[derive(Debug, Default)]
pub(crate) struct Host {
    pub(crate) links: BTreeMap<u8, Link>,
    pub(crate) window: Window,
    pub(crate) reassembly: Reassembly,
    pub(crate) is_reachable: bool,
    /// The host's pings carry the Relevo mark.
    pub(crate) is_relevo: bool,
    /// When its last regular ping arrived, if that lacked the mark.
    pub(crate) upstream_beat: Option<Instant>,
    /// Best link of the passive policy, to notice a change.
    pub(crate) best: Option<u8>,
    last_untimed_seq: Option<u16>,
    /// A ping of the same run that is not newer than this one may be a replay.
    newest_ping: Option<Ping>,
    /// The nonce of the sender's previous run.
    former_nonce: Option<u32>,
    /// Sequence in the newest ping.
    ping_seq: Option<u16>,
    got_data: bool,
    /// The next position in round-robin mode.
    turn: usize,
}

impl Host {
    pub(crate) fn has_link_up(&self) -> bool {
        self.links.values().any(|link| link.is_up)
    }

    /// The link of the highest priority that is up; the lowest number among equals.
    pub(crate) fn best_link(&self) -> Option<u8> {
        let up = self.links.iter().filter(|(_, link)| link.is_up);
        up.max_by_key(|(number, link)| (link.config.priority, core::cmp::Reverse(**number)))
            .map(|(number, _)| *number)
    }

    /// Links that carry the next message.
    pub(crate) fn choose(&mut self, now: Instant, policy: Policy) -> Vec<u8> {
        let up: Vec<u8> =
            self.links.iter().filter(|(_, link)| link.is_up).map(|(number, _)| *number).collect();
        let first = match policy {
            Policy::Active => return up,
            Policy::Passive => self.best_link(),
            Policy::RoundRobin => {
                self.turn = self.turn.wrapping_add(1);
                up.get(self.turn.checked_rem(up.len()).unwrap_or(0)).copied()
            }
        };
        let Some(first) = first else { return Vec::new() };
        if !self.is_suspect(first, now) {
            return vec![first];
        }
        // The link's last ping is unanswered, so the message also goes over the next healthy link. The receiver drops the
        // duplicate.
        let sound = up.iter().filter(|number| **number != first && !self.is_suspect(**number, now));
        let second = sound.max_by_key(|number| self.links.get(number).map(|link| link.config.priority));
        let second = second.or_else(|| up.iter().find(|number| **number != first));
        core::iter::once(first).chain(second.copied()).collect()
    }

    fn is_suspect(&self, number: u8, now: Instant) -> bool {
        self.links.get(&number).is_some_and(|link| link.is_suspect(now))
    }

    /// Resets the receive state after the last link has gone down.
    pub(crate) fn forget_received(&mut self) {
        self.window.clear();
        self.reassembly.clear();
        self.newest_ping = None;
        self.ping_seq = None;
    }

    /// False for a number so far from those received that it must be a replay: a sender that had advanced that far would
    /// have reported it in its pings.
    pub(crate) fn is_plausible(&self, seq: u16) -> bool {
        let is_near = |named: u16| seq.wrapping_sub(named) < AHEAD_MAX || named.wrapping_sub(seq) < WINDOW;
        !self.window.is_far(seq) || self.ping_seq.is_none_or(is_near)
    }

    pub(crate) fn note_data(&mut self) {
        self.got_data = true;
    }

    /// Whether a ping with an earlier time than the newest one comes from a host that has rebooted, and is no replay.
    fn has_rebooted(&self, newest: Ping, ping: Ping) -> bool {
        let is_new_run = ping.nonce != newest.nonce && Some(ping.nonce) != self.former_nonce;

        // Without a nonce, the only sign is that newer pings have ceased. The host's pongs keep its links up meanwhile.
        let silence = ping.arrived.since(newest.arrived);
        is_new_run || self.links.values().all(|link| silence > link.config.ping_timeout)
    }

    /// The sequence number in a ping reveals restarts, and messages sent to other hosts.
    pub(crate) fn handle_ping_seq(&mut self, now: Instant, beat: &Beat) {
        let ping = Ping::parse(beat.time, now);
        if let Some(newest) = self.newest_ping {
            if ping.sent <= newest.sent {
                if !self.has_rebooted(newest, ping) {
                    return;
                }
                self.restart(beat.seq);
            }
            if ping.nonce != newest.nonce {
                self.former_nonce = Some(newest.nonce);
            }
        }

        self.newest_ping = Some(ping);
        self.ping_seq = Some(beat.seq);
        if beat.timed != 0 {
            // The previous ping may have had a zero too, if its sender lived for less than one interval. If this one was only
            // overtaken by data, a duplicate may pass, which the ring drops.
            if beat.seq == 0 {
                self.restart(0);
            }
            return;
        }
        if self.last_untimed_seq.replace(beat.seq) == Some(beat.seq) {
            return;
        }
        if core::mem::take(&mut self.got_data) {
            self.window.reach(beat.seq);
        } else {
            self.restart(beat.seq);
        }
    }

    fn restart(&mut self, seq: u16) {
        self.window.restart(seq);
        self.reassembly.clear();
    }
}

#[cfg(test)]
mod tests {
    use core::time::Duration;
    use std::net::SocketAddr;

    use super::*;
    use crate::config::LinkConfig;

    fn host(priorities: &[u8]) -> Host {
        let mut host = Host::default();
        for (number, priority) in (0u8..).zip(priorities) {
            let config = LinkConfig {
                priority: *priority,
                ping_interval: Duration::from_millis(100),
                upstream_ping_interval: Duration::from_millis(100),
                ping_timeout: Duration::from_millis(200),
                ping_precision: 10,
                pong_count: 1,
            };
            let mut link = Link::new(Instant(1), SocketAddr::from(([10, 0, number, 1], 5405)), config);
            link.is_up = true;
            host.links.insert(number, link);
        }
        host
    }

    #[test]
    fn passive_takes_the_highest_priority_then_the_lowest_number() {
        assert_eq!(host(&[1, 1, 1]).choose(Instant(1), Policy::Passive), [0]);
        let mut host = host(&[1, 5, 5]);
        assert_eq!(host.choose(Instant(1), Policy::Passive), [1]);
        host.links.get_mut(&1).expect("there").is_up = false;
        assert_eq!(host.choose(Instant(1), Policy::Passive), [2]);
    }

    #[test]
    fn a_suspect_link_is_backed_by_another() {
        let mut host = host(&[3, 1, 2]);
        host.links.get_mut(&0).expect("there").note_ping_sent(Instant(1));
        let later = Instant(1).after(Duration::from_millis(100));
        assert_eq!(host.choose(later, Policy::Passive), [0, 2]);
    }

    #[test]
    fn round_robin_and_active() {
        let mut host = host(&[1, 1, 1]);
        let mut turns: Vec<u8> = (0..6).flat_map(|_| host.choose(Instant(1), Policy::RoundRobin)).collect();
        turns.sort_unstable();
        assert_eq!(turns, [0, 0, 1, 1, 2, 2]);
        assert_eq!(host.choose(Instant(1), Policy::Active), [0, 1, 2]);
    }

    #[test]
    fn a_restarted_sender_is_heard_again() {
        let mut host = host(&[1]);
        host.window.reach(100);
        host.window.set_delivered(1);
        let beat = |seconds: u64, seq| {
            let mut time = [0; 16];
            time[..8].copy_from_slice(&seconds.to_ne_bytes());
            Beat { link: 0, time, seq, timed: 1 }
        };
        host.handle_ping_seq(Instant(1), &beat(5, 100));
        host.handle_ping_seq(Instant(1), &beat(5, 0));
        host.handle_ping_seq(Instant(1), &beat(4, 0));
        assert!(host.window.is_delivered(1), "an old ping means nothing");
        host.handle_ping_seq(Instant(1), &beat(6, 0));
        assert!(!host.window.is_delivered(1));

        host.window.reach(1);
        host.window.set_delivered(1);
        host.handle_ping_seq(Instant(1), &beat(100, 0));
        assert!(!host.window.is_delivered(1), "a second restart before the next ping");
    }

    #[test]
    fn a_sender_whose_clock_has_restarted_is_heard_again() {
        // Relevo's nonce shows the reboot at once. Upstream has none.
        for (nonce, after_ms) in [(7, 1), (0, 201)] {
            let mut host = host(&[1]);
            let mut time = [0; 16];
            time[0] = 200;
            host.window.reach(30_000);
            host.handle_ping_seq(Instant(1), &Beat { link: 0, time, seq: 30_000, timed: 1 });
            assert!(!host.is_plausible(4));

            time[0] = 5;
            time[12] = nonce;
            let now = Instant(1).after(Duration::from_millis(after_ms));
            host.handle_ping_seq(now, &Beat { link: 0, time, seq: 3, timed: 1 });
            assert!(host.is_plausible(4));
        }
    }

    #[test]
    fn a_jump_in_sequence_numbers_needs_a_ping() {
        let mut host = host(&[1]);
        host.window.reach(10_000);
        assert!(host.is_plausible(100), "nothing is known yet");
        let mut time = [0; 16];
        time[0] = 1;
        host.handle_ping_seq(Instant(1), &Beat { link: 0, time, seq: 10_000, timed: 1 });
        assert!(!host.is_plausible(100));
        assert!(host.is_plausible(20_000) && host.is_plausible(7000));
    }
}
