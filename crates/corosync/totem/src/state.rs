//! The state of one ring member and its public API.

use core::time::Duration;
use std::collections::BTreeSet;

use base::NodeId;
use bytes::Bytes;

use crate::RingId;
use crate::backoff::Backoff;
use crate::capability::{self, PeerCapabilities};
use crate::config::{Config, Timing};
use crate::departures::Departures;
use crate::detection::Detector;
use crate::event::{Event, Level, Note, SendError, Stats, Transmit};
use crate::inbox::Inbox;
use crate::outbox::Outbox;
use crate::output::Output;
use crate::phase::{Phase, Ring, State};
use crate::proposal::{Nodes, Proposal};
use crate::relay::Traffic;
use crate::stalls::Stalls;
use crate::time::Instant;
use crate::timer::{Timer, Timers};
use crate::wire::{self, Header, Packet};

/// Maximum number of loopback packets handled per call.
const LOOPBACK_BATCH: usize = 64;
/// Maximum number of timers fired per call.
const TIMER_BATCH: usize = 32;

/// One member of a Totem ring. See the crate's documentation for the order of calls.
#[derive(Debug)]
pub struct Totem {
    pub(crate) config: Config,
    pub(crate) me: NodeId,
    /// The time of the input that is being handled.
    pub(crate) now: Instant,
    pub(crate) timers: Timers,

    // Membership.
    pub(crate) phase: Phase,
    /// The ring that the application knows. It has no members until the first one is installed.
    pub(crate) installed: Ring,
    /// The last ring to which this node has committed, even if it was abandoned since.
    pub(crate) ring: RingId,
    /// The next ring gets a number above this one.
    pub(crate) highest_ring_seq: u64,
    /// It outlasts abandoned rings, so that their failure verdicts need not be reached again.
    pub(crate) proposal: Proposal,
    pub(crate) departures: Departures,
    pub(crate) peers: PeerCapabilities,
    pub(crate) started_at: Instant,

    // Messages.
    pub(crate) inbox: Inbox,
    pub(crate) outbox: Outbox,
    /// The number of packets that this node has added to all rings so far.
    pub(crate) originated: u32,
    pub(crate) traffic: Traffic,

    // Failure detection.
    pub(crate) last_token_at: Instant,
    pub(crate) detector: Detector,
    pub(crate) backoff: Backoff,
    pub(crate) stalls: Stalls,
    /// When this node last received the previous ring's token.
    pub(crate) silent_since: Instant,
    /// How long the last membership change interrupted the ring.
    pub(crate) interruption: Duration,
    last_wakeup: Instant,
    /// Membership packets handled at this instant were queued during a stall, and are ignored.
    stale_at: Option<Instant>,
    /// When this process resumed after a stall that was longer than the token timeout, until it has met other nodes again.
    pub(crate) woke_at: Option<Instant>,

    pub(crate) output: Output,
    pub(crate) stats: Stats,
    /// The state of the pseudo-random generator.
    random: u64,
}

impl Totem {
    /// Creates a member, which starts in GATHER. `stored_ring_seq` is the last number returned by [`Totem::poll_persist`],
    /// or 0 if there is none.
    #[must_use]
    pub fn new(config: Config, stored_ring_seq: u64, now: Instant) -> Self {
        let me = config.nodeid;
        let ring = RingId { rep: me, seq: stored_ring_seq.saturating_add(1) };
        let random = config.seed | 1;
        let mut totem = Self {
            me,
            now,
            timers: Timers::default(),
            phase: Phase::gather(Nodes::new(), now),
            installed: Ring { id: ring, ..Ring::default() },
            ring,
            highest_ring_seq: ring.seq,
            proposal: Proposal::default(),
            departures: Departures::default(),
            originated: 0,
            peers: PeerCapabilities::default(),
            started_at: now,
            inbox: Inbox::default(),
            outbox: Outbox::new(&config),
            traffic: Traffic::default(),
            last_token_at: now,
            silent_since: now,
            interruption: Duration::ZERO,
            output: Output::new(me),
            stats: Stats::default(),
            last_wakeup: now,
            stale_at: None,
            woke_at: None,
            backoff: Backoff::new(now),
            detector: Detector::new(now),
            stalls: Stalls::default(),
            random,
            config,
        };
        totem.restart_pause_timer();
        totem.propose(&Proposal::including([me]), "interface change");
        totem
    }

    /// Must be called first after every wait, before packets are passed in. After a stall of this process, membership
    /// packets with the same `now` as this call are dropped as stale. Returns the length of the stall, if any.
    pub fn handle_wakeup(&mut self, now: Instant) -> Option<Duration> {
        self.now = now;
        let gap = now.since(self.last_wakeup);
        self.last_wakeup = now;
        if gap <= self.token_timeout() / 2 {
            return None;
        }
        self.stale_at = Some(now);
        self.stats.pauses += 1;
        self.stats.longest_pause = self.stats.longest_pause.max(gap);
        let text =
            format!("Process pause detected for {} ms, flushing membership messages.", gap.as_millis());
        self.output.note(Level::Notice, text);
        self.review_timeouts_after_pause();
        self.note_stall(gap);
        self.restart_pause_timer();
        if gap > self.token_timeout() {
            self.woke_at = Some(now);
            if self.state() == State::Operational {
                // Nodes that have formed a ring without this one answer immediately. Members of the current ring ignore
                // this.
                self.announce_ring();
            }
        }
        Some(gap)
    }

    /// True if the ring is likely to have broken because this process stalled.
    pub(crate) fn has_just_stalled(&self) -> bool {
        let recent = (self.token_timeout() + self.timeouts().consensus) * 2;
        self.woke_at.is_some_and(|at| self.now.since(at) <= recent)
    }

    /// Handles one received packet, which it keeps as long as needed. Invalid packets are logged and dropped.
    pub fn handle_packet(&mut self, now: Instant, bytes: &Bytes) {
        self.now = now;
        let (header, packet) = match wire::decode(bytes) {
            Ok(decoded) => decoded,
            Err(error) => {
                self.stats.rx_msg_dropped += 1;
                self.output.note(Level::Debug, format!("Received packet ignored: {error}."));
                return;
            }
        };
        if !self.has_known_sender(&packet) {
            self.stats.rx_msg_dropped += 1;
            self.output.note(Level::Debug, "Received packet refers to unknown nodes, ignored.");
            return;
        }
        // The token vouches for all members, so the ordinary traffic of a running ring need not be recorded.
        if self.state() != State::Operational || !matches!(packet, Packet::Mcast(_) | Packet::OrfToken(_)) {
            self.note_heard(header.nodeid);
        }
        // The sender still runs on this ring, so it was a firewall that closed its port.
        if matches!(&packet, Packet::MergeDetect(heartbeat) if heartbeat.ring == self.ring) {
            self.departures.refusing.remove(&header.nodeid);
        }
        let stale = self.stale_at == Some(now);
        self.dispatch(header, packet, bytes, stale);
        self.assert_invariants();
    }

    /// Whether a configured node or a member sent the packet.
    ///
    /// The nodes that it lists need not be configured here: while corosync.conf is being changed, the members' lists
    /// differ, and ignoring their joins would split the ring.
    fn has_known_sender(&self, packet: &Packet) -> bool {
        let known = &self.config.known_nodes;
        let is_known =
            |id: &NodeId| known.is_empty() || known.contains(id) || self.installed.members.contains(id);
        match packet {
            Packet::Mcast(mcast) => is_known(&mcast.system_from),
            Packet::MergeDetect(merge) => is_known(&merge.system_from),
            Packet::Join(join) => is_known(&join.system_from) && self.has_room_for(join),
            Packet::CommitToken(commit) => {
                commit.members.iter().all(|(id, _)| is_known(id) || self.proposal.candidates.contains(id))
            }
            Packet::OrfToken(_) | Packet::HoldCancel(_) => true,
        }
    }

    /// Whether this node's own join would still fit into a packet after merging `join`.
    fn has_room_for(&self, join: &wire::Join) -> bool {
        let own = self.proposal.candidates.iter().chain(&self.proposal.failed);
        let all: BTreeSet<&NodeId> = own.chain(&join.proc).chain(&join.failed).collect();
        all.len() <= wire::NODES_MAX
    }

    fn dispatch(&mut self, header: Header, packet: Packet, bytes: &Bytes, stale: bool) {
        match packet {
            Packet::OrfToken(token) => {
                self.stats.orf_token_rx += 1;
                self.receive_token(token);
            }
            Packet::Mcast(mcast) => {
                self.stats.mcast_rx += 1;
                self.receive_message(header, mcast, bytes);
            }
            Packet::MergeDetect(merge) => {
                self.stats.memb_merge_detect_rx += 1;
                if !stale {
                    self.receive_announcement(&merge);
                }
            }
            Packet::Join(join) => {
                self.stats.memb_join_rx += 1;
                if !stale {
                    self.receive_join(header, &join);
                }
            }
            Packet::CommitToken(commit) => {
                self.stats.memb_commit_token_rx += 1;
                self.receive_commit(commit);
            }
            Packet::HoldCancel(ring) => {
                self.stats.token_hold_cancel_rx += 1;
                self.end_rest(ring);
            }
        }
    }

    /// Fires the expired timers. Call it when [`Totem::poll_timeout`] has passed.
    pub fn handle_timeout(&mut self, now: Instant) {
        self.now = now;
        for _ in 0..LOOPBACK_BATCH {
            let Some(bytes) = self.output.loopback.pop_front() else { break };
            if let Ok((header, packet)) = wire::decode(&bytes) {
                self.dispatch(header, packet, &bytes, false);
            }
        }
        for _ in 0..TIMER_BATCH {
            let Some(timer) = self.timers.take_expired(now) else { break };
            self.fire(timer);
        }
        self.assert_invariants();
    }

    fn fire(&mut self, timer: Timer) {
        match timer {
            Timer::Token => self.give_up_token(),
            Timer::Warning => self.warn_of_late_token(),
            Timer::Retransmit => self.repeat_token(),
            Timer::Hold => self.release_token(),
            Timer::Pace => self.forward_token(),
            Timer::Merge => self.advertise(),
            Timer::Join => self.continue_round(),
            Timer::SendJoin => self.send_join(),
            Timer::Consensus => self.round_expired(),
            Timer::Pause => self.restart_pause_timer(),
            Timer::Heartbeat => self.heartbeat_due(),
            Timer::Assembly => self.conclude_round(),
        }
    }

    fn restart_pause_timer(&mut self) {
        self.timers.start(Timer::Pause, self.now, self.config.timing.pace / 5);
    }

    /// Reports that a host's port is closed (ICMP port unreachable): its Corosync has exited, but the host is up. That
    /// shortens no timeout, because a firewall can cause the same report.
    pub fn host_answers(&mut self, node: NodeId) {
        if self.installed.members.contains(&node) {
            self.departures.refusing.insert(node);
        }
    }

    /// Announces this node immediately when another node becomes reachable.
    pub fn peer_reachable(&mut self, now: Instant) {
        self.now = now;
        self.call_out();
    }

    /// Queues a message for all members, in total order.
    ///
    /// # Errors
    /// [`SendError::Full`] when the queue has no room: nothing was queued.
    pub fn send(&mut self, now: Instant, group: &[u8], parts: &[&[u8]]) -> Result<(), SendError> {
        self.now = now;
        self.outbox.push(group, parts)?;
        if self.traffic.is_resting {
            self.request_token();
            self.end_rest(self.ring);
            self.traffic.is_resting = false;
        }
        Ok(())
    }

    /// The free space in the send queue, in packets.
    #[must_use]
    pub fn room(&self) -> usize {
        self.outbox.room()
    }

    /// Share of the send queue in use, in percent.
    #[must_use]
    pub fn queue_used_percent(&self) -> usize {
        self.outbox.used_percent()
    }

    /// True if the next token visit could send more than is queued.
    #[must_use]
    pub fn wants_more(&self) -> bool {
        self.outbox.is_below(self.window())
    }

    /// True while the token rotates without being held.
    #[must_use]
    pub fn is_rotating(&self) -> bool {
        self.state() == State::Operational && !self.traffic.is_resting && self.installed.members.len() > 1
    }

    /// True if no local messages are waiting to be sent.
    #[must_use]
    pub fn is_drained(&self) -> bool {
        self.outbox.is_empty()
    }

    /// The services have synchronised on this ring: ordinary messages may flow again.
    pub fn synchronised(&mut self, ring: RingId) {
        self.inbox.end_synchronisation(ring);
        if ring == self.ring && self.state() == State::Operational {
            self.outbox.end_synchronisation();
        }
    }

    /// Announces a clean leave. The caller then drains the transmits and stops.
    pub fn leave(&mut self, now: Instant) {
        self.now = now;
        self.send_leave();
    }

    /// Applies new timeouts after a configuration reload.
    pub fn set_timing(&mut self, timing: Timing) {
        self.config.timing = timing;
        self.extend_token_timer();
    }

    /// Sets the nodes that may take part; an empty set allows any node.
    pub fn set_known_nodes(&mut self, nodes: BTreeSet<NodeId>) {
        self.config.known_nodes = nodes;
    }

    /// Number to store durably before anything that [`Totem::poll_transmit`] yields is sent.
    pub fn poll_persist(&mut self) -> Option<u64> {
        self.output.persist.take()
    }

    /// Next delivery or configuration.
    pub fn poll_event(&mut self) -> Option<Event> {
        loop {
            let event = self.inbox.poll(&mut self.output)?;
            match &event {
                Event::Delivery(delivery) if *delivery.group == *capability::GROUP => {
                    self.take_announcement(delivery.nodeid, &delivery.payload);
                    continue;
                }
                Event::Configuration(configuration) if !configuration.transitional => {
                    self.forget_announcements()
                }
                _ => {}
            }
            return Some(event);
        }
    }

    /// Next packet to send.
    pub fn poll_transmit(&mut self) -> Option<Transmit> {
        self.output.transmits.pop_front()
    }

    /// Next line for the log.
    pub fn poll_note(&mut self) -> Option<Note> {
        self.output.notes.pop_front()
    }

    /// When [`Totem::handle_timeout`] must be called; a time in the past means immediately.
    #[must_use]
    pub fn poll_timeout(&self) -> Option<Instant> {
        if self.output.loopback.is_empty() { self.timers.next() } else { Some(self.now) }
    }

    /// Phase of the membership protocol.
    #[must_use]
    pub fn state(&self) -> State {
        self.phase.state()
    }

    /// The current ring.
    #[must_use]
    pub fn ring(&self) -> RingId {
        self.ring
    }

    /// The recipients of packets sent to [`crate::Destination::Members`], including the local node.
    #[must_use]
    pub fn ring_members(&self) -> &BTreeSet<NodeId> {
        &self.phase.next_ring().unwrap_or(&self.installed).members
    }

    /// Counters.
    #[must_use]
    pub fn stats(&self) -> &Stats {
        &self.stats
    }

    /// Resets all counters.
    pub fn clear_stats(&mut self) {
        self.stats = Stats::default();
        self.stalls.own = Duration::ZERO;
    }

    /// The time since the token was last received.
    #[must_use]
    pub fn since_token(&self, now: Instant) -> Duration {
        now.since(self.last_token_at)
    }

    /// How long there was no ring before the current one, which is the time taken to detect a node failure.
    #[must_use]
    pub fn interruption(&self) -> Duration {
        self.interruption
    }

    /// The local node id.
    #[must_use]
    pub fn nodeid(&self) -> NodeId {
        self.me
    }

    /// Checks what must hold between any two inputs. Only debug builds check: the simulator, the property tests and the fuzzer.
    fn assert_invariants(&self) {
        debug_assert!(self.proposal.candidates.contains(&self.me), "a node always considers itself");
        debug_assert!(self.installed.id.seq <= self.ring.seq, "ring numbers never decrease");
        if self.state() != State::Gather {
            let ring = self.phase.next_ring().unwrap_or(&self.installed);
            debug_assert!(
                ring.id == self.ring && ring.members.contains(&self.me),
                "this node is in its ring"
            );
        }
    }

    /// The next pseudo-random number (xorshift), which is good enough to stagger joins.
    pub(crate) fn random_below(&mut self, limit: u64) -> u64 {
        self.random ^= self.random << 13;
        self.random ^= self.random >> 7;
        self.random ^= self.random << 17;
        if limit == 0 { 0 } else { self.random % limit }
    }
}
