//! One link to one host: heartbeats, latency, up and down.

use core::time::Duration;
use std::net::SocketAddr;

use totem::Instant;

use crate::config::LinkConfig;
use crate::event::{Fault, LinkStats, LinkStatus, earlier};
use crate::mtu::{Discovery, Verification, VerificationStep};

/// Ping interval on a link that is about to come up. Upstream keeps its normal interval (750 ms and three pongs); every
/// implementation answers each ping, so the sender may choose the rate.
const FAST_PING: Duration = Duration::from_millis(10);
/// Recorded traffic shows that upstream's pings are a multiple of this time apart, in ns.
const UPSTREAM_TICK_NS: u64 = 200_000_000;
/// A node with more links than this reduces the ping rate quadratically, so that nodes sharing one machine send no more
/// pings in total than at this size. With 32 nodes, the pings would otherwise use all processor time and links would go down
/// again.
const LINKS_AT_FULL_PACE: u32 = 8;
/// A regular ping may be sent early by this fraction of the interval, together with those to other hosts. The answers then
/// arrive together too, so a node with many links sleeps most of the time.
const EARLIER_SHARE: u32 = 8;
/// How long the fast ping rate applies after a link is created, goes down, or receives a packet.
const FAST_FOR: Duration = Duration::from_secs(1);
/// Timeout multiplier for a new or failed link; decreases by one each second (upstream's KNET_LINK_PONG_TIMEOUT_BACKOFF).
const BACKOFF: u32 = 10;
/// A ping unanswered for longer than this many round trips makes a link suspect.
const SUSPECT_ROUND_TRIPS: u32 = 4;
/// Maximum number of copies of a datagram on a lossy link.
const COPIES_MAX: u8 = 4;
/// Bounds of the time after which a link is suspect.
const SUSPECT_MIN: Duration = Duration::from_millis(20);

/// State of one link.
#[derive(Clone, Debug)]
pub(crate) struct Link {
    pub(crate) peer: SocketAddr,
    pub(crate) config: LinkConfig,
    pub(crate) is_up: bool,
    pub(crate) discovery: Discovery,
    pub(crate) verification: Verification,
    /// Bytes of user data in a datagram, once known.
    pub(crate) mtu: Option<usize>,
    pub(crate) stats: LinkStats,
    pongs: u32,
    latency: Duration,
    samples: u32,
    last_pong: Instant,
    next_ping: Instant,
    fast_until: Instant,
    unanswered_since: Option<Instant>,
    last_ping_heard: Option<Instant>,
    refused_at: Option<Instant>,
    last_ping: Instant,
    loss: Loss,
    backoff: u32,
    /// Shortest time between two pings.
    fast_ping: Duration,
    /// Set if the link must come up at the pace of an upstream host: when that host last pinged.
    pub(crate) upstream_beat: Option<Instant>,
}

/// Ping loss statistics.
#[derive(Clone, Copy, Debug, Default)]
struct Loss {
    sent: u32,
    answered: u32,
}

impl Loss {
    /// The weight of older pings is halved after this many new ones.
    const WINDOW: u32 = 64;
    /// Minimum number of pings for a loss estimate.
    const LEAST: u32 = 12;
    /// The fraction of round trips that may fail before the link counts as lossy.
    const TOLERATED: f64 = 0.05;
    /// The target probability of losing a message.
    const WANTED: f64 = 0.1;

    fn add_sent(&mut self) {
        self.sent += 1;
        if self.sent >= Self::WINDOW {
            self.sent /= 2;
            self.answered /= 2;
        }
    }

    fn add_answered(&mut self) {
        self.answered = (self.answered + 1).min(self.sent);
    }

    /// The one-way loss rate, if significant. The last ping may still be in flight.
    fn one_way(self) -> Option<f64> {
        if self.sent < Self::LEAST {
            return None;
        }
        let failed = self.sent.saturating_sub(self.answered).saturating_sub(1);
        let round_trip = f64::from(failed) / f64::from(self.sent);
        (round_trip > Self::TOLERATED).then(|| 1.0 - (1.0 - round_trip).sqrt())
    }

    /// How many copies of each fragment to send so that the message usually arrives.
    fn copies(self, fragments: u8) -> u8 {
        let Some(lost) = self.one_way() else { return 1 };
        let wanted = Self::WANTED / f64::from(fragments.max(1));
        let lost = lost.clamp(0.01, 0.9);
        // The fewest copies that meet the loss target.
        (2..=COPIES_MAX).rev().find(|n| lost.powi(i32::from(*n) - 1) > wanted).unwrap_or(1)
    }
}

/// A change of a link's state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    Up,
    Down,
    None,
}

fn fresh_stats() -> LinkStats {
    LinkStats { latency_min_us: u32::MAX, ..LinkStats::default() }
}

impl Link {
    pub(crate) fn clear_stats(&mut self) {
        self.stats = fresh_stats();
    }

    pub(crate) fn new(now: Instant, peer: SocketAddr, config: LinkConfig) -> Self {
        Self {
            peer,
            config,
            is_up: false,
            discovery: Discovery::new(peer.is_ipv6()),
            verification: Verification::default(),
            mtu: None,
            stats: fresh_stats(),
            pongs: 0,
            latency: Duration::ZERO,
            samples: 0,
            last_pong: now,
            next_ping: now,
            fast_until: now.after(FAST_FOR),
            unanswered_since: None,
            last_ping_heard: None,
            refused_at: None,
            last_ping: now,
            loss: Loss::default(),
            backoff: BACKOFF,
            fast_ping: FAST_PING,
            upstream_beat: None,
        }
    }

    /// Adjusts the ping rate to the node's total number of links.
    pub(crate) fn share_pace(&mut self, links: usize) {
        let links = u32::try_from(links).unwrap_or(u32::MAX).max(LINKS_AT_FULL_PACE);
        let full = LINKS_AT_FULL_PACE.pow(2);
        self.fast_ping = FAST_PING.saturating_mul(links.saturating_mul(links)) / full;
    }

    /// How many copies of each datagram to send. Receivers drop duplicates.
    pub(crate) fn copies(&self, fragments: u8) -> u8 {
        // Copies of a pong would bring the peer's end up early.
        if self.is_paced() { 1 } else { self.loss.copies(fragments) }
    }

    fn is_paced(&self) -> bool {
        self.upstream_beat.is_some() && !self.is_up
    }

    /// When the next ping is due. At upstream's pace it coincides with the upstream host's, so all links come up together.
    fn ping_due(&self) -> Instant {
        let Some(beat) = self.upstream_beat.filter(|_| !self.is_up) else { return self.next_ping };

        let interval_ns = u64::try_from(self.config.upstream_ping_interval.as_nanos()).unwrap_or(u64::MAX);
        let period_ns = interval_ns.div_ceil(UPSTREAM_TICK_NS).max(1).saturating_mul(UPSTREAM_TICK_NS);

        // The beat drifts, which must not cause a second ping in the same period.
        let earliest_ns = self.last_ping.0.saturating_add(period_ns / 2);
        let periods = earliest_ns.saturating_sub(beat.0).div_ceil(period_ns);
        beat.after(Duration::from_nanos(periods.saturating_mul(period_ns)))
    }

    /// Brings the next ping forward if the link is down.
    pub(crate) fn retry(&mut self, now: Instant) {
        if !self.is_up {
            self.next_ping = self.next_ping.min(self.last_ping.after(self.fast_ping).max(now));
        }
    }

    pub(crate) fn latency(&self) -> Duration {
        self.latency
    }

    fn timeout(&self) -> Duration {
        self.config.ping_timeout * self.backoff + self.latency * 2
    }

    fn suspect_after(&self) -> Duration {
        (self.latency * SUSPECT_ROUND_TRIPS).clamp(SUSPECT_MIN, self.config.ping_timeout.max(SUSPECT_MIN))
    }

    /// True if a pong is overdue, so that traffic should also use another link.
    pub(crate) fn is_suspect(&self, now: Instant) -> bool {
        self.unanswered_since.is_some_and(|since| now.since(since) >= self.suspect_after())
    }

    pub(crate) fn deadline(&self) -> Option<Instant> {
        let mut next = Some(self.ping_due());
        if self.is_up {
            next = earlier(next, Some(self.last_pong.after(self.timeout())));
            next = earlier(next, self.refused_at.map(|at| at.after(self.suspect_after())));
            next = earlier(next, self.discovery.deadline());
            next = earlier(next, self.verification.deadline());
        }
        next
    }

    /// Decreases the timeout backoff; called once per second.
    pub(crate) fn relax(&mut self) {
        self.backoff = self.backoff.saturating_sub(1).max(1);
    }

    /// Discounts a stall of this process, since the peer did not cause that silence.
    pub(crate) fn excuse(&mut self, pause: Duration) {
        self.last_pong = self.last_pong.after(pause);
        self.unanswered_since = self.unanswered_since.map(|at| at.after(pause));
        self.refused_at = self.refused_at.map(|at| at.after(pause));
    }

    /// Takes the next regular ping, if it is due.
    pub(crate) fn take_ping(&mut self, now: Instant) -> bool {
        let interval = self.config.ping_interval;
        let earlier = if self.is_answered() { interval / EARLIER_SHARE } else { Duration::ZERO };
        if self.ping_due() > now.after(earlier) {
            return false;
        }
        // A link that is up is pinged again as soon as a pong is overdue, to distinguish partial from total loss within the
        // timeout; a pong defers the next ping to its regular time.
        let pause = match self.is_up {
            true if self.is_suspect(now) => self.fast_ping.min(interval),
            true => self.suspect_after().max(self.fast_ping).min(interval),
            false if now < self.fast_until => self.fast_ping.min(interval),
            false => interval,
        };
        self.last_ping = now;
        self.next_ping = now.after(pause);
        true
    }

    /// True if the link is up and no ping is outstanding.
    pub(crate) fn is_answered(&self) -> bool {
        self.is_up && self.unanswered_since.is_none()
    }

    pub(crate) fn note_ping_sent(&mut self, now: Instant) {
        self.unanswered_since.get_or_insert(now);
        if self.is_up {
            self.loss.add_sent();
        }
    }

    /// Checks whether the link is still up.
    pub(crate) fn check(&mut self, now: Instant) -> Change {
        if !self.is_up {
            return Change::None;
        }
        let is_silent = now >= self.last_pong.after(self.timeout());
        let is_refused = self.refused_at.is_some_and(|at| now >= at.after(self.suspect_after()));
        if is_silent || is_refused { self.go_down(now) } else { Change::None }
    }

    pub(crate) fn go_down(&mut self, now: Instant) -> Change {
        let was_up = core::mem::take(&mut self.is_up);
        self.pongs = 0;
        self.forget_mtu();
        self.refused_at = None;
        self.backoff = BACKOFF;
        self.wake(now);
        if !was_up {
            return Change::None;
        }
        self.stats.down_count = self.stats.down_count.saturating_add(1);
        Change::Down
    }

    pub(crate) fn forget_mtu(&mut self) {
        self.mtu = None;
        self.discovery.stop();
        self.verification = Verification::default();
    }

    /// Takes the next step of the MTU's verification, if it is due.
    pub(crate) fn take_verification_step(&mut self, now: Instant) -> Option<VerificationStep> {
        self.verification.handle_timeout(now, self.latency, self.last_pong)
    }

    /// Pings fast for a while.
    fn wake(&mut self, now: Instant) {
        self.fast_until = now.after(FAST_FOR);
        self.next_ping = self.next_ping.min(now.after(self.fast_ping));
    }

    /// Pings a responsive peer again immediately, so that the link is up after a few round trips. This takes no more pings
    /// than a link needs anyway.
    fn ask_again(&mut self, now: Instant) {
        self.fast_until = now.after(FAST_FOR);
        self.next_ping = now;
    }

    /// The peer's operating system reports a closed port. The report could be forged, so a ping is sent immediately; if it
    /// stays unanswered, the report is confirmed.
    pub(crate) fn handle_refused(&mut self, now: Instant) {
        if self.is_up && self.refused_at.is_none() {
            self.refused_at = Some(now);
            self.next_ping = now;
        }
    }

    /// Handles a ping from the peer. If the link is not up, pings back: immediately if the peer has just appeared, otherwise
    /// once per ping, since the other direction may stay broken for a long time.
    pub(crate) fn handle_ping(&mut self, now: Instant) {
        let last = self.last_ping_heard.replace(now);
        // The port is open again: a restarted Corosync has missed the ping that followed the refusal.
        self.refused_at = None;
        if self.is_up {
            // Both hosts are awake now, so a ping that is due soon is sent immediately. Hosts that would keep waking each
            // other thus align their pings and sleep in between.
            if self.is_answered() && self.next_ping <= now.after(self.config.ping_interval / EARLIER_SHARE) {
                self.next_ping = now;
            }
            return;
        }
        if last.is_none_or(|at| now.since(at) > self.config.ping_interval * 2) {
            self.ask_again(now);
        } else {
            self.next_ping = self.next_ping.min(now.after(self.fast_ping));
        }
    }

    /// Handles the answer to a local ping, received after `round_trip`.
    pub(crate) fn handle_pong(&mut self, now: Instant, round_trip: Duration) -> Change {
        self.unanswered_since = None;
        self.refused_at = None;
        self.last_pong = now;
        if self.is_up {
            self.loss.add_answered();
            self.next_ping = self.last_ping.after(self.config.ping_interval);
        }
        if round_trip > self.config.ping_timeout {
            return Change::None;
        }
        self.add_sample(round_trip);
        if self.is_up || self.latency >= self.timeout() {
            return Change::None;
        }
        if self.pongs < self.config.pong_count {
            self.pongs += 1;
            self.ask_again(now);
            return Change::None;
        }
        self.is_up = true;
        self.loss = Loss::default();
        self.next_ping = now.after(self.config.ping_interval);
        self.stats.up_count = self.stats.up_count.saturating_add(1);
        self.discovery.search_at(now);
        Change::Up
    }

    fn add_sample(&mut self, round_trip: Duration) {
        self.samples = self.samples.saturating_add(1).min(self.config.ping_precision.max(1));
        self.latency = (self.latency * (self.samples - 1) + round_trip) / self.samples;
        let micros = u32::try_from(self.latency.as_micros()).unwrap_or(u32::MAX);
        self.stats.latency_max_us = self.stats.latency_max_us.max(micros);
        self.stats.latency_min_us = self.stats.latency_min_us.min(micros);
    }

    /// The reason why the link is down, if it is.
    fn fault(&self, now: Instant, host_is_reachable: bool) -> Option<Fault> {
        if self.is_up {
            return None;
        }
        let wait_timeout = self.config.ping_interval * 2 + FAST_FOR;
        let is_heard = self.last_ping_heard.is_some_and(|at| now.since(at) < wait_timeout);
        Some(match (is_heard, host_is_reachable) {
            (true, _) => Fault::Outgoing,
            (false, true) => Fault::Incoming,
            (false, false) => Fault::Silent,
        })
    }

    pub(crate) fn status(&self, now: Instant, host: u16, link: u8, host_is_reachable: bool) -> LinkStatus {
        let micros = |value: Duration| u32::try_from(value.as_micros()).unwrap_or(u32::MAX);
        LinkStatus {
            host,
            link,
            peer: self.peer,
            connected: self.is_up,
            mtu: u32::try_from(self.mtu.unwrap_or(0)).unwrap_or(u32::MAX),
            latency_us: micros(self.latency),
            latency_samples: self.samples,
            fault: self.fault(now, host_is_reachable),
            stats: self.stats.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn link() -> Link {
        let config = LinkConfig {
            priority: 1,
            ping_interval: Duration::from_millis(750),
            upstream_ping_interval: Duration::from_millis(750),
            ping_timeout: Duration::from_millis(1500),
            ping_precision: 2048,
            pong_count: 2,
        };
        Link::new(Instant(1), SocketAddr::from(([10, 0, 0, 1], 5405)), config)
    }

    fn at(ms: u64) -> Instant {
        Instant(1).after(Duration::from_millis(ms))
    }

    fn up() -> Link {
        let mut link = link();
        for ms in [1, 11, 21] {
            assert!(!link.is_up);
            link.handle_pong(at(ms), Duration::from_millis(1));
        }
        assert!(link.is_up);
        link
    }

    /// A stalled host resumes: its first ping triggers a ping back, and each pong triggers the next ping.
    #[test]
    fn a_peer_that_answers_is_not_kept_waiting() {
        let mut link = link();
        let quiet_ms = (0..5_000).filter(|ms| link.take_ping(at(*ms))).last().expect("it pings");
        let mut now = at(5_000);
        assert!(at(quiet_ms + 750) > now, "no ping is due");
        link.handle_ping(now);
        for _ in 0..3 {
            assert!(!link.is_up && link.take_ping(now) && !link.take_ping(now));
            now = now.after(Duration::from_micros(300));
            link.handle_pong(now, Duration::from_micros(300));
        }
        assert!(link.is_up);
    }

    #[test]
    fn three_pongs_bring_a_link_up() {
        let mut link = link();
        let sent: Vec<u64> = (0..100).filter(|ms| link.take_ping(at(*ms))).collect();
        assert_eq!(sent.get(..4), Some(&[0, 10, 20, 30][..]));
        assert!(up().is_up);
    }

    /// When 32 nodes start together, each sends no more pings than with three.
    #[test]
    fn links_share_the_ping_rate() {
        let sent = |links: usize| {
            let mut link = link();
            link.share_pace(links);
            let one = (0..1_000).filter(|ms| link.take_ping(at(*ms))).count();
            one * links
        };
        assert_eq!(sent(2), 200);
        assert!((180..=220).contains(&sent(31)), "{}", sent(31));
    }

    #[test]
    fn an_absent_peer_is_eventually_pinged_slowly() {
        let mut link = link();
        let sent = (0..10_000).filter(|ms| link.take_ping(at(*ms))).count();
        assert!((100..120).contains(&sent), "{sent}");
    }

    #[test]
    fn backoff_decays_to_the_timeout() {
        let mut link = up();
        assert_eq!(link.check(at(2000)), Change::None);
        for _ in 0..20 {
            link.relax();
        }
        assert_eq!(link.check(at(1500)), Change::None);
        assert_eq!(link.check(at(1530)), Change::Down);
        assert_eq!(link.check(at(1530)), Change::None);
        assert_eq!((link.stats.up_count, link.stats.down_count), (1, 1));
    }

    #[test]
    fn a_closed_port_needs_confirmation() {
        let mut link = up();
        link.handle_refused(at(100));
        assert!(link.take_ping(at(100)));
        link.handle_pong(at(101), Duration::from_millis(1));
        assert_eq!(link.check(at(500)), Change::None);
        link.handle_refused(at(600));
        assert_eq!(link.check(at(601)), Change::None);
        assert_eq!(link.check(at(621)), Change::Down);
    }

    #[test]
    fn a_peer_that_pings_after_a_refusal_is_not_silent() {
        let mut link = up();
        link.handle_refused(at(100));
        link.handle_ping(at(110));
        assert_eq!(link.check(at(200)), Change::None);
    }

    #[test]
    fn an_unanswered_ping_makes_it_suspect() {
        let mut link = up();
        link.note_ping_sent(at(100));
        assert!(!link.is_suspect(at(119)));
        assert!(link.is_suspect(at(125)));
        link.handle_pong(at(126), Duration::from_millis(26));
        assert!(!link.is_suspect(at(127)));
    }

    #[test]
    fn an_overdue_answer_is_asked_for_again() {
        let mut link = up();
        assert!(!link.take_ping(at(670)));
        assert!(link.take_ping(at(800)));
        link.note_ping_sent(at(800));
        assert!(!link.take_ping(at(815)));
        assert!(link.take_ping(at(820)));
        assert!(link.take_ping(at(840)));
        assert!(link.take_ping(at(850)));
        link.handle_pong(at(851), Duration::from_millis(1));
        assert!(!link.take_ping(at(1500)));
        assert!(link.take_ping(at(1600)));
    }

    #[test]
    fn copies_grow_with_loss_and_length() {
        let loss = |sent, answered| Loss { sent, answered };
        assert_eq!(loss(5, 0).copies(46), 1);
        assert_eq!(loss(60, 59).copies(46), 1);
        assert_eq!(loss(60, 58).copies(255), 1);
        // With 20% loss each way, 36 of 100 round trips fail.
        assert_eq!(loss(60, 38).copies(1), 2);
        assert_eq!(loss(60, 38).copies(46), 4);
        assert_eq!(loss(60, 52).copies(46), 3);
    }

    #[test]
    fn the_direction_of_a_fault_is_named() {
        let mut link = link();
        assert_eq!(link.fault(at(10), false), Some(Fault::Silent));
        assert_eq!(link.fault(at(10), true), Some(Fault::Incoming));
        link.handle_ping(at(20));
        assert_eq!(link.fault(at(30), false), Some(Fault::Outgoing));
        assert_eq!(up().fault(at(30), true), None);
    }
}
