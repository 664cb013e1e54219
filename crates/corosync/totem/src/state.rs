//! The state of one ring member and its public API.

use core::time::Duration;
use std::collections::{BTreeSet, VecDeque};

use base::NodeId;
use bytes::{Buf as _, Bytes};

use crate::RingId;
use crate::backoff::Backoff;
use crate::capability::{self, PeerCapabilities};
use crate::config::{Config, Timing};
use crate::detection::Detector;
use crate::event::{Configuration, Delivery, Destination, Event, Level, Note, SendError, Stats, Transmit};
use crate::pack::{Body, MESSAGE_MAX, Packer, group_and_body, total, write_group_header};
use crate::parts::{Assembly, Flow, Membership, Recovery, Sequence};
use crate::queue::{SortQueue, Stored};
use crate::stalls::Stalls;
use crate::time::Instant;
use crate::timer::{Timer, Timers};
use crate::wire::{self, Header, MCAST_HEADER_LEN, Packet};

/// Bytes of messages that may wait for the token.
const SEND_QUEUE_BYTES: usize = 4 * MESSAGE_MAX;
/// Maximum number of loopback packets handled per call.
const LOOPBACK_BATCH: usize = 64;
/// Maximum number of timers fired per call.
const TIMER_BATCH: usize = 32;
/// The timeout of a probe.
const PROBE_WINDOW: Duration = Duration::from_millis(100);

/// Phase of the membership protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum State {
    Gather,
    Commit,
    Recovery,
    Operational,
}

/// The old ring's position, kept until a new ring is installed.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OldRing {
    pub(crate) aru: u32,
    pub(crate) high_seq: u32,
}

/// Input that has yet to be turned into events. Fragments are reassembled as late as possible, because the response to one
/// event determines how the next packet is read.
#[derive(Debug)]
pub(crate) enum Raw {
    Configuration(Configuration),
    /// Marks the start of synchronisation traffic, which uses fresh assembly buffers.
    Switch,
    Packet(Stored),
}

/// One member of a Totem ring. See the crate's documentation for the order of calls.
#[derive(Debug)]
pub struct Totem {
    pub(crate) config: Config,
    pub(crate) me: NodeId,
    /// The time of the input that is being handled.
    pub(crate) now: Instant,
    pub(crate) state: State,
    pub(crate) timers: Timers,

    // Rings and their members.
    /// The ring that is installed or being installed.
    pub(crate) ring: RingId,
    /// The ring that was installed last.
    pub(crate) old_ring: RingId,
    /// The highest ring number seen; the next ring gets a higher one.
    pub(crate) ring_seq_max: u64,
    pub(crate) old: Option<OldRing>,
    pub(crate) nodes: Membership,
    pub(crate) peers: PeerCapabilities,
    pub(crate) started_at: Instant,
    /// When this node last entered GATHER from another state.
    pub(crate) gather_since: Instant,
    /// When GATHER was last entered or restarted, for example because a new candidate appeared.
    pub(crate) last_arrival: Instant,

    // The token.
    /// The member to which this node passes the token.
    pub(crate) next_hop: NodeId,
    /// This node has created the first token of the ring that is being installed.
    pub(crate) originated_token: bool,
    /// The token as last sent, for retransmission.
    pub(crate) token_copy: Option<Bytes>,
    /// The number of the last token accepted; a token that is not newer is a duplicate.
    pub(crate) last_token_seq: u32,
    pub(crate) last_token_at: Instant,
    /// When this node last passed the token on.
    pub(crate) let_go_at: Instant,
    pub(crate) flow: Flow,

    // Received messages.
    /// The messages of the installed ring.
    pub(crate) regular: SortQueue,
    /// The messages of the ring that is being installed.
    pub(crate) recovery: SortQueue,
    pub(crate) seqs: Sequence,
    pub(crate) install: Recovery,
    pub(crate) inbox: Assembly,

    // Messages to send.
    pub(crate) packer: Packer,
    /// The header of the message that is being sent; kept to reuse its buffer.
    group_header: Vec<u8>,
    pub(crate) queue: VecDeque<Body>,
    /// Synchronisation messages, which are sent while `queue` waits.
    pub(crate) queue_trans: VecDeque<Body>,
    /// The services have not yet finished synchronising on this ring.
    pub(crate) waiting_trans_ack: bool,
    /// When a packet for the members was last sent to all configured nodes instead.
    pub(crate) last_to_everybody: Option<Instant>,

    // Failure detection.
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
    /// When this process resumed after a stall that was longer than the token timeout.
    woke_at: Option<Instant>,
    /// The node that has been probed after it was reported unreachable, and when.
    probe: Option<(NodeId, Instant)>,

    // Outputs.
    transmits: VecDeque<Transmit>,
    /// Packets that this node has sent to itself.
    loopback: VecDeque<Bytes>,
    /// A ring number that the caller must store before anything is sent.
    pub(crate) persist: Option<u64>,
    notes: VecDeque<Note>,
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
        let packer = Packer::new(config.net_mtu.saturating_sub(2 * MCAST_HEADER_LEN));
        let random = config.seed | 1;
        let mut totem = Self {
            me,
            nodes: Membership::default(),
            seqs: Sequence::default(),
            install: Recovery::default(),
            flow: Flow::default(),
            inbox: Assembly { assembling_trans: true, ..Assembly::default() },
            now,
            state: State::Gather,
            timers: Timers::default(),
            ring,
            old_ring: RingId::default(),
            ring_seq_max: ring.seq,
            old: None,
            gather_since: now,
            started_at: now,
            last_arrival: now,
            next_hop: me,
            originated_token: false,
            token_copy: None,
            regular: SortQueue::new(),
            recovery: SortQueue::new(),
            last_token_seq: u32::MAX,
            last_token_at: now,
            silent_since: now,
            interruption: Duration::ZERO,
            last_to_everybody: None,
            let_go_at: now,
            packer,
            group_header: Vec::new(),
            queue: VecDeque::new(),
            queue_trans: VecDeque::new(),
            waiting_trans_ack: true,
            peers: PeerCapabilities::default(),
            transmits: VecDeque::new(),
            loopback: VecDeque::new(),
            persist: None,
            notes: VecDeque::new(),
            stats: Stats::default(),
            last_wakeup: now,
            stale_at: None,
            woke_at: None,
            backoff: Backoff::new(now),
            detector: Detector::new(now),
            stalls: Stalls::default(),
            probe: None,
            random,
            config,
        };
        totem.restart_pause_timer();
        totem.enter_gather("interface change");
        totem
    }

    /// Must be called first after every wait, before packets are passed in. After a stall of this process, all expired
    /// failure timers restart, and membership packets with the same `now` as this call are dropped as stale. Returns the
    /// length of the stall, if any.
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
        self.note(Level::Notice, text);
        let token = self.token_timeout();
        let again = [(Timer::Token, token), (Timer::Warning, self.token_warning().unwrap_or(token))];
        for (timer, after) in again {
            if self.timers.is_running(timer) {
                self.timers.start(timer, now, after);
            }
        }
        self.excuse_silence();
        self.note_stall(gap);
        self.last_token_at = now;
        self.restart_pause_timer();
        if gap > self.token_timeout() {
            self.woke_at = Some(now);
            if self.state == State::Operational {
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
                self.note(Level::Debug, format!("Received packet ignored: {error}."));
                return;
            }
        };
        if self.probe.is_some_and(|(node, _)| node == header.nodeid) {
            self.probe = None;
        }
        if !self.has_known_sender(&packet) {
            self.stats.rx_msg_dropped += 1;
            self.note(Level::Debug, "Received packet refers to unknown nodes, ignored.".to_owned());
            return;
        }
        // The token vouches for all members, so the ordinary traffic of a running ring need not be recorded.
        if self.state != State::Operational || !matches!(packet, Packet::Mcast(_) | Packet::OrfToken(_)) {
            self.note_heard(header.nodeid);
        }
        // The sender still runs on this ring, so it was a firewall that closed its port.
        if matches!(&packet, Packet::MergeDetect(heartbeat) if heartbeat.ring == self.ring) {
            self.nodes.refusing.remove(&header.nodeid);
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
        let is_known = |id: &NodeId| known.is_empty() || known.contains(id) || self.nodes.memb.contains(id);
        match packet {
            Packet::Mcast(mcast) => is_known(&mcast.system_from),
            Packet::MergeDetect(merge) => is_known(&merge.system_from),
            Packet::Join(join) => is_known(&join.system_from) && self.has_room_for(join),
            Packet::CommitToken(commit) => {
                commit.members.iter().all(|(id, _)| is_known(id) || self.nodes.proc.contains(id))
            }
            Packet::OrfToken(_) | Packet::HoldCancel(_) => true,
        }
    }

    /// Whether this node's own join would still fit into a packet after merging `join`.
    fn has_room_for(&self, join: &wire::Join) -> bool {
        let own = self.nodes.proc.iter().chain(&self.nodes.failed);
        let all: BTreeSet<&NodeId> = own.chain(&join.proc).chain(&join.failed).collect();
        all.len() <= wire::NODES_MAX
    }

    fn dispatch(&mut self, header: Header, packet: Packet, bytes: &Bytes, stale: bool) {
        match packet {
            Packet::OrfToken(token) => {
                self.stats.orf_token_rx += 1;
                self.handle_token(token);
            }
            Packet::Mcast(mcast) => {
                self.stats.mcast_rx += 1;
                self.handle_mcast(header, mcast, bytes);
            }
            Packet::MergeDetect(merge) => {
                self.stats.memb_merge_detect_rx += 1;
                if !stale {
                    self.answer_call(&merge);
                }
            }
            Packet::Join(join) => {
                self.stats.memb_join_rx += 1;
                if !stale {
                    if header.nodeid != NodeId::NONE {
                        self.note_join(&join, header.encapsulated);
                        self.note_caller(header.encapsulated, &join);
                    }
                    self.handle_join(header.nodeid, &join);
                }
            }
            Packet::CommitToken(commit) => {
                self.stats.memb_commit_token_rx += 1;
                self.handle_commit(commit);
            }
            Packet::HoldCancel(ring) => {
                self.stats.token_hold_cancel_rx += 1;
                self.handle_hold_cancel(ring);
            }
        }
    }

    /// Fires the expired timers. Call it when [`Totem::poll_timeout`] has passed.
    pub fn handle_timeout(&mut self, now: Instant) {
        self.now = now;
        for _ in 0..LOOPBACK_BATCH {
            let Some(bytes) = self.loopback.pop_front() else { break };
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
            Timer::Token => self.token_lost(),
            Timer::Warning => self.token_late(),
            Timer::Retransmit => self.retransmit_due(),
            Timer::Hold => self.release_held_token(),
            Timer::Pace => self.let_token_go(),
            Timer::Merge => self.merge_due(),
            Timer::Join => self.join_due(),
            Timer::SendJoin => self.send_join_now(),
            Timer::Consensus => self.consensus_expired(),
            Timer::Pause => self.restart_pause_timer(),
            Timer::Nudge => self.nudge_due(),
            Timer::Probe => self.probe = None,
            Timer::Heartbeat => self.heartbeat_due(),
            Timer::Assembly => self.form_first_ring(),
        }
    }

    fn restart_pause_timer(&mut self) {
        self.timers.start(Timer::Pause, self.now, self.config.timing.shortest_token() / 5);
    }

    /// Reports that the port of `node` is closed (ICMP port unreachable). The first report triggers a probe; the second
    /// changes the membership immediately. A firewall can cause the same reports, so they count only as a shortcut.
    pub fn peer_unreachable(&mut self, now: Instant, node: NodeId) {
        self.now = now;
        let relevant = match self.state {
            State::Gather => {
                self.nodes.proc.contains(&node)
                    && !self.nodes.failed.contains(&node)
                    && !self.nodes.consensus.contains(&node)
            }
            State::Commit | State::Recovery => self.nodes.new_memb.contains(&node),
            State::Operational => self.nodes.memb.contains(&node),
        };
        if !relevant || node == self.me || !self.takes_shortcuts() {
            return;
        }
        match self.probe {
            Some((suspect, _)) if suspect == node => {
                self.probe = None;
                self.timers.stop(Timer::Probe);
                self.accuse(node);
            }
            _ => {
                self.probe = Some((node, now));
                self.timers.start(Timer::Probe, now, PROBE_WINDOW);
                let packet = Packet::MergeDetect(wire::MergeDetect { system_from: self.me, ring: self.ring });
                self.unicast(node, &packet);
            }
        }
    }

    /// Reports that a host's port is closed (ICMP port unreachable): its Corosync has exited, but the host is up. Call this
    /// before [`Totem::peer_unreachable`], which also covers unreachable hosts.
    pub fn host_answers(&mut self, node: NodeId) {
        if self.nodes.memb.contains(&node) {
            self.nodes.refusing.insert(node);
        }
    }

    /// Whether a node that has left the ring may be about to return, so that Pacemaker should wait for it.
    pub(crate) fn is_host_up(&self, node: NodeId) -> bool {
        // A node whose port stayed closed for the full timeouts has had its time to return.
        let is_in_time = self.takes_shortcuts() || self.nodes.new_memb.contains(&node);
        self.nodes.leaving.contains(&node) || (is_in_time && self.has_exited(node))
    }

    /// Whether the Corosync of a member of the last ring has exited since.
    pub(crate) fn has_exited(&self, node: NodeId) -> bool {
        self.nodes.refusing.contains(&node) || self.nodes.restarted.contains(&node)
    }

    /// Announces this node immediately when another node becomes reachable.
    pub fn peer_reachable(&mut self, now: Instant) {
        self.now = now;
        self.call_out();
    }

    fn accuse(&mut self, node: NodeId) {
        let text =
            format!("Node {node} is down: its Corosync port is unreachable; forming new configuration.");
        self.note(Level::Notice, text);
        self.nodes.failed.insert(node);
        self.restore_old_ring();
        self.enter_gather("peer unreachable");
    }

    /// Queues a message for all members, in total order.
    ///
    /// # Errors
    /// [`SendError::Full`] when the queue has no room: nothing was queued.
    pub fn send(&mut self, now: Instant, group: &[u8], parts: &[&[u8]]) -> Result<(), SendError> {
        self.now = now;
        write_group_header(&mut self.group_header, group);
        let len = self.group_header.len() + total(parts);
        if len > MESSAGE_MAX + 4096 {
            return Err(SendError::TooBig);
        }
        if self.packer.packets_for(len) > self.room() {
            return Err(SendError::Full);
        }
        self.cancel_hold();
        let queue = if self.waiting_trans_ack { &mut self.queue_trans } else { &mut self.queue };
        let emit = |body| queue.push_back(body);
        if self.config.share_packets {
            self.packer.add(&self.group_header, parts, emit);
        } else {
            self.packer.add_unshared(&self.group_header, parts, emit);
        }
        Ok(())
    }

    /// The free space in the send queue, in packets.
    #[must_use]
    pub fn room(&self) -> usize {
        let used = if self.waiting_trans_ack { self.queue_trans.len() } else { self.queue.len() };
        self.queue_limit().saturating_sub(used)
    }

    /// Share of the send queue in use, in percent.
    #[must_use]
    pub fn queue_used_percent(&self) -> usize {
        100 - self.room() * 100 / self.queue_limit()
    }

    fn queue_limit(&self) -> usize {
        (SEND_QUEUE_BYTES / self.config.net_mtu.max(1)).max(1)
    }

    /// True if the next token visit could send more than is queued.
    #[must_use]
    pub fn wants_more(&self) -> bool {
        let queue = if self.waiting_trans_ack { &self.queue_trans } else { &self.queue };
        u32::try_from(queue.len()).is_ok_and(|waiting| waiting < self.window().1)
            && queue.iter().map(Body::len).sum::<usize>() + self.packer.len() < self.visit_bytes()
    }

    /// True while the token rotates without being held.
    #[must_use]
    pub fn is_rotating(&self) -> bool {
        self.state == State::Operational && !self.flow.held && self.nodes.memb.len() > 1
    }

    /// True if no local messages are waiting to be sent.
    #[must_use]
    pub fn is_drained(&self) -> bool {
        self.queue.is_empty() && self.queue_trans.is_empty() && self.packer.is_empty()
    }

    /// The services have synchronised on this ring: ordinary messages may flow again.
    pub fn synchronised(&mut self, ring: RingId) {
        // The last packets of a ring may complete its synchronisation after the next ring is installed. The rest of those
        // packets is ordinary traffic, whose end arrives in the next ring.
        if self.inbox.assembling_ring == Some(ring) {
            self.inbox.assembling_trans = false;
        }
        if ring != self.ring || self.state != State::Operational {
            return;
        }
        if let Some(body) = self.packer.flush() {
            self.queue_trans.push_back(body);
        }
        // The remaining synchronisation traffic is sent first.
        self.queue_trans.append(&mut self.queue);
        core::mem::swap(&mut self.queue, &mut self.queue_trans);
        self.waiting_trans_ack = false;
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
        self.persist.take()
    }

    /// Next delivery or configuration.
    pub fn poll_event(&mut self) -> Option<Event> {
        loop {
            if let Some(delivery) = self.inbox.ready.pop_front() {
                return Some(Event::Delivery(delivery));
            }
            match self.inbox.raw.pop_front()? {
                Raw::Configuration(configuration) => {
                    for node in &configuration.left {
                        self.inbox.assembler.forget(*node);
                        self.inbox.assembler_trans.forget(*node);
                    }
                    if !configuration.transitional {
                        self.inbox.assembling_ring = Some(configuration.ring);
                        self.forget_announcements();
                    }
                    return Some(Event::Configuration(configuration));
                }
                Raw::Switch => {
                    self.inbox.assembling_trans = true;
                    self.inbox.assembling_ring = None;
                }
                Raw::Packet(packet) => self.assemble(&packet),
            }
        }
    }

    fn assemble(&mut self, packet: &Bytes) {
        let Ok((header, Packet::Mcast(_))) = wire::decode(packet) else { return };
        let body = packet.slice(MCAST_HEADER_LEN.min(packet.len())..);
        let assembler = if self.inbox.assembling_trans {
            &mut self.inbox.assembler_trans
        } else {
            &mut self.inbox.assembler
        };
        let messages = match assembler.add(header.nodeid, &body, header.order) {
            Ok(messages) => messages,
            Err(error) => {
                let text = format!(
                    "Message (totempg_mcast) received from node {}: {error}...  Ignoring.",
                    header.nodeid
                );
                self.note(Level::Warning, text);
                return;
            }
        };
        for mut message in messages {
            let Ok((group, body_start)) = group_and_body(&message, header.order) else {
                let text =
                    format!("Message from node {} has a bad group header...  Ignoring.", header.nodeid);
                self.note(Level::Warning, text);
                continue;
            };
            let payload = message.split_off(body_start);
            message.truncate(group.end);
            message.advance(group.start);
            if *message == *capability::GROUP {
                self.take_announcement(header.nodeid, &payload);
                continue;
            }
            let (nodeid, order) = (header.nodeid, header.order);
            self.inbox.ready.push_back(Delivery { nodeid, order, group: message, payload });
        }
    }

    /// Next packet to send.
    pub fn poll_transmit(&mut self) -> Option<Transmit> {
        self.transmits.pop_front()
    }

    /// Next line for the log.
    pub fn poll_note(&mut self) -> Option<Note> {
        self.notes.pop_front()
    }

    /// When [`Totem::handle_timeout`] must be called; a time in the past means immediately.
    #[must_use]
    pub fn poll_timeout(&self) -> Option<Instant> {
        if self.loopback.is_empty() { self.timers.next() } else { Some(self.now) }
    }

    /// Phase of the membership protocol.
    #[must_use]
    pub fn state(&self) -> State {
        self.state
    }

    /// The current ring.
    #[must_use]
    pub fn ring(&self) -> RingId {
        self.ring
    }

    /// The recipients of packets sent to [`Destination::Members`], including the local node.
    #[must_use]
    pub fn ring_members(&self) -> &BTreeSet<NodeId> {
        match self.state {
            State::Gather | State::Operational => &self.nodes.memb,
            State::Commit | State::Recovery => &self.nodes.new_memb,
        }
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

    pub(crate) fn note(&mut self, level: Level, text: String) {
        /// Maximum number of queued log lines; the oldest are dropped.
        const NOTES_MAX: usize = 4096;
        if self.notes.len() >= NOTES_MAX {
            self.notes.pop_front();
        }
        self.notes.push_back(Note { level, text });
    }

    pub(crate) fn native_header(&self) -> Header {
        Header::native(self.me, 0)
    }

    /// Sends to all other nodes, and to the loopback queue if this node needs its own copy.
    pub(crate) fn broadcast(&mut self, header: Header, packet: &Packet) {
        let bytes = Bytes::from(wire::encode(header, packet, &[]));
        if matches!(packet, Packet::Join(_)) && header.nodeid != NodeId::NONE {
            self.loopback.push_back(bytes.clone());
        }
        self.transmits.push_back(Transmit { to: Destination::Everybody, bytes, is_reached: false });
    }

    pub(crate) fn unicast(&mut self, node: NodeId, packet: &Packet) {
        let bytes = wire::encode(self.native_header(), packet, &[]).into();
        self.unicast_bytes(node, bytes);
    }

    pub(crate) fn unicast_bytes(&mut self, node: NodeId, bytes: Bytes) {
        self.pass_on(node, bytes, false);
    }

    /// See [`Transmit::is_reached`].
    pub(crate) fn pass_on(&mut self, node: NodeId, bytes: Bytes, is_reached: bool) {
        if node == self.me {
            self.loopback.push_back(bytes);
        } else {
            self.transmits.push_back(Transmit { to: Destination::Node(node), bytes, is_reached });
        }
    }

    pub(crate) fn mcast_bytes(&mut self, bytes: Stored) {
        let interval = self.config.timing.merge * 2;
        let due = self.last_to_everybody.is_none_or(|at| self.now.since(at) >= interval);
        let to = if due {
            self.last_to_everybody = Some(self.now);
            Destination::Everybody
        } else {
            Destination::Members
        };
        self.transmits.push_back(Transmit { to, bytes, is_reached: false });
    }

    /// The next pseudo-random number (xorshift), which is good enough to stagger joins.
    pub(crate) fn random_below(&mut self, limit: u64) -> u64 {
        self.random ^= self.random << 13;
        self.random ^= self.random >> 7;
        self.random ^= self.random << 17;
        if limit == 0 { 0 } else { self.random % limit }
    }
}
