//! The rotating token: total order, retransmission, flow control, holding.

use core::time::Duration;

use base::NodeId;
use bytes::Bytes;

use crate::RingId;
use crate::event::Level;
use crate::pack::Body;
use crate::queue::{SortQueue, WINDOW, before};
use crate::state::{State, Totem};
use crate::timer::Timer;
use crate::wire::{
    self, ENCAPSULATED, Header, MCAST_HEADER_LEN, Mcast, NOT_ENCAPSULATED, OrfToken, Packet, RETRANSMITS_MAX,
};

/// Token retransmissions per upstream retransmission, whatever the recipient runs. They never declare a node failed, and a
/// ring that stalls for long builds up a backlog that a lossy link can no longer carry.
const OWN_REPEATS: u32 = 4;
/// Minimum interval between two token retransmissions.
const REPEAT_MIN: Duration = Duration::from_millis(5);
/// Minimum token rotation time, enforced by the representative while packets are being sent.
const ROTATION_MIN: Duration = Duration::from_micros(250);
/// Average packets per rotation from which pacing the token pays off.
const LOADED: u32 = 2;
/// Each rotation has a weight of one over this value in the moving average.
const CARRIED_SHARE: u32 = 8;

impl Totem {
    pub(crate) fn restart_token_timer(&mut self) {
        self.timers.start(Timer::Token, self.now, self.token_timeout());
        if let Some(after) = self.token_warning() {
            self.timers.start(Timer::Warning, self.now, after);
        }
        self.last_token_at = self.now;
    }

    pub(crate) fn restart_retransmit_timer(&mut self) {
        self.timers.start(Timer::Retransmit, self.now, self.retransmit_after());
    }

    fn retransmit_after(&self) -> Duration {
        let timing = &self.config.timing;
        if self.is_forming_with_relevo_peers() {
            repeat_pause(timing.short_retransmit)
        } else if self.is_relevo_ring() {
            timing.short_retransmit
        } else {
            timing.token_retransmit
        }
    }

    /// A forming ring never holds its token, so a late token is a lost one.
    fn is_forming_with_relevo_peers(&self) -> bool {
        matches!(self.state, State::Commit | State::Recovery) && self.has_only_relevo_peers()
    }

    pub(crate) fn token_late(&mut self) {
        let late = self.now.since(self.last_token_at);
        self.note(Level::Notice, format!("Token has not been received in {} ms", late.as_millis()));
        if let Some(after) = self.token_warning() {
            self.timers.start(Timer::Warning, self.now, after);
        }
    }

    pub(crate) fn retransmit_due(&mut self) {
        if self.state != State::Gather {
            self.send_copy(false);
            // The first retransmission must allow for a representative that holds the token. After that the token is
            // probably lost; with 20% packet loss and a stall in between, just a few more attempts would not suffice.
            let interval = self.retransmit_after();
            let is_slow = self.config.announce && !self.is_forming_with_relevo_peers();
            let again = if is_slow { repeat_pause(interval) } else { interval };
            self.timers.start(Timer::Retransmit, self.now, again);
        }
    }

    fn send_copy(&mut self, is_reached: bool) {
        if let Some(bytes) = self.token_copy.clone() {
            self.stats.orf_token_tx += 1;
            self.pass_on(self.next_hop, bytes, is_reached);
        }
    }

    /// Forwards the held token unchanged; it has already come round.
    pub(crate) fn release_held_token(&mut self) {
        if matches!(self.state, State::Operational | State::Recovery) {
            self.send_copy(self.state == State::Operational);
        }
    }

    pub(crate) fn send_token_bytes(&mut self, bytes: Bytes, forward: bool) {
        self.token_copy = Some(bytes.clone());
        if forward {
            // A ring is operational when the token has gone round in it, and this one has just come round.
            self.pass_on(self.next_hop, bytes, self.state == State::Operational);
        }
    }

    fn is_rep(&self) -> bool {
        self.ring.rep == self.me
    }

    /// Cancels the token hold, because there is something to send.
    pub(crate) fn cancel_hold(&mut self) {
        if !self.flow.held {
            return;
        }
        self.flow.held = false;
        self.flow.seq_unchanged = 0;
        self.stats.token_hold_cancel_tx += 1;
        self.broadcast(self.native_header(), &Packet::HoldCancel(self.ring));
        if self.is_rep() {
            self.timers.stop(Timer::Hold);
            self.release_held_token();
        }
    }

    pub(crate) fn handle_hold_cancel(&mut self, ring: RingId) {
        if ring != self.ring || self.state == State::Gather {
            return;
        }
        self.flow.seq_unchanged = 0;
        if self.is_rep() && self.flow.held {
            self.flow.held = false;
            self.timers.stop(Timer::Hold);
            self.release_held_token();
        }
    }

    /// The token is overdue: the representative may be holding it for longer than this node can safely wait.
    pub(crate) fn nudge_due(&mut self) {
        if self.state != State::Operational || self.is_rep() {
            return;
        }
        self.stats.token_hold_cancel_tx += 1;
        self.broadcast(self.native_header(), &Packet::HoldCancel(self.ring));
        self.start_nudge_timer();
    }

    fn start_nudge_timer(&mut self) {
        if let Some(after) = self.config.timing.nudge {
            self.timers.start(Timer::Nudge, self.now, after);
        }
    }

    pub(crate) fn handle_token(&mut self, mut token: OrfToken) {
        let is_current = matches!(self.state, State::Operational | State::Recovery)
            && token.ring == self.ring
            && self.last_token_seq != token.token_seq
            && !before(token.token_seq, self.last_token_seq);
        if !is_current || self.admit_callers() {
            return;
        }
        self.note_visit();
        self.announce_stall();
        self.watch_activity(&token);
        if self.state == State::Operational {
            self.release_messages(token.aru);
        }
        self.flush_packer();
        let previous_aru = core::mem::replace(&mut self.seqs.last_aru, token.aru);

        let mut allowed = self.allowed_messages(&token);
        let repeated = self.serve_retransmits(&mut token, allowed);
        allowed -= repeated;
        self.request_retransmits(&mut token);
        if self.window_is_full(allowed, token.seq) {
            allowed = 0;
        }
        let sent = self.send_queued(&mut token, allowed);
        self.update_flow_control(&mut token, repeated + sent);
        let repairing = !token.rtr.is_empty() || repeated > 0;
        if sent > 0 || (repairing && self.config.cancel_token_hold_on_retransmit) {
            self.flow.held = false;
        }
        self.update_token_aru(&mut token);
        if token.aru == previous_aru && token.aru_addr != NodeId::NONE {
            self.seqs.aru_count += 1;
        } else {
            self.seqs.aru_count = 0;
        }
        if self.seqs.aru_count > self.config.fail_recv_const && token.aru_addr == self.me {
            self.fail_to_receive();
            return;
        }
        self.forward_token(token);
    }

    /// Updates the moving averages for the statistics; each visit has a weight of 1/100.
    fn note_visit(&mut self) {
        const VISITS: u32 = 100;
        let interval = self.now.since(self.last_token_at);
        if self.state == State::Operational {
            // An upstream representative may hold the token for most of a retransmit time.
            let timing = &self.config.timing;
            let hold =
                if self.is_relevo_ring() { timing.short_hold } else { timing.hold.max(timing.token / 4) };
            self.note_stall(interval.saturating_sub(hold));
        }
        let stats = &mut self.stats;
        stats.mean_token_interval = if stats.mean_token_interval.is_zero() {
            interval
        } else {
            (stats.mean_token_interval * (VISITS - 1) + interval) / VISITS
        };
        let backlog = u64::from(stats.mean_backlog) * u64::from(VISITS - 1) + u64::from(self.flow.backlog);
        stats.mean_backlog = u32::try_from(backlog / u64::from(VISITS)).unwrap_or(u32::MAX);
    }

    /// Paces the token. When it rotates very fast and picks up only the occasional message, it wastes the processors that
    /// daemons and clients share. A slightly slower rotation picks up several messages at a time. Returns true if the token
    /// is kept.
    fn paces_token(&mut self) -> bool {
        let away = self.now.since(self.let_go_at);
        let is_loaded = self.flow.mean_carried >= LOADED * CARRIED_SHARE;
        let is_paced = is_loaded && away < ROTATION_MIN && self.is_relevo_ring() && self.nodes.memb.len() > 1;
        if is_paced {
            self.timers.start(Timer::Pace, self.now, ROTATION_MIN - away);
        }
        is_paced
    }

    /// Forwards the token after the pacing delay.
    pub(crate) fn let_token_go(&mut self) {
        if self.state == State::Operational {
            self.let_go_at = self.now;
            self.send_copy(true);
        }
    }

    fn watch_activity(&mut self, token: &OrfToken) {
        let carried = token.seq.wrapping_sub(self.seqs.last_seq).min(WINDOW);
        self.flow.mean_carried = self.flow.mean_carried - self.flow.mean_carried / CARRIED_SHARE + carried;
        if token.seq == self.seqs.last_seq {
            if !self.timers.is_running(Timer::Merge) {
                self.timers.start(Timer::Merge, self.now, self.config.timing.merge);
            }
            self.flow.seq_unchanged = self.flow.seq_unchanged.saturating_add(1);
        } else {
            self.timers.stop(Timer::Merge);
            self.timers.stop(Timer::Hold);
            self.flow.seq_unchanged = 0;
        }
        self.seqs.last_seq = token.seq;
        let limit = self.config.seqno_unchanged_const;
        self.flow.held =
            if self.is_rep() { self.flow.seq_unchanged > limit } else { self.flow.seq_unchanged >= limit };
    }

    fn fail_to_receive(&mut self) {
        self.note(Level::Error, "FAILED TO RECEIVE".to_owned());
        self.nodes.failed_to_receive = true;
        self.nodes.failed.insert(self.me);
        self.restore_old_ring();
        self.enter_gather("failed to receive");
    }

    fn forward_token(&mut self, mut token: OrfToken) {
        self.last_token_seq = token.token_seq;
        token.token_seq = token.token_seq.wrapping_add(1);
        if self.state == State::Recovery {
            self.advance_recovery(&mut token);
        }
        let forward = !(self.is_rep() && self.flow.held);
        let is_paced = forward && self.is_rep() && self.state == State::Operational && self.paces_token();
        let bytes = wire::encode(self.native_header(), &Packet::OrfToken(token), &[]);
        if forward && !is_paced {
            self.stats.orf_token_tx += 1;
            self.let_go_at = self.now;
        }
        self.send_token_bytes(bytes.into(), forward && !is_paced);
        if self.state == State::Operational {
            self.deliver(false, self.seqs.high_seq);
            self.start_nudge_timer();
        }
        self.restart_token_timer();
        self.restart_retransmit_timer();
        self.start_heartbeat_timer();
        if !forward {
            let timing = &self.config.timing;
            let hold = if self.is_relevo_ring() { timing.short_hold } else { timing.hold };
            self.timers.start(Timer::Hold, self.now, hold);
        }
    }

    fn current_queue(&mut self) -> &mut SortQueue {
        if self.state == State::Recovery { &mut self.recovery } else { &mut self.regular }
    }

    fn flush_packer(&mut self) {
        if self.room() == 0 {
            return;
        }
        if let Some(body) = self.packer.flush() {
            let queue = if self.waiting_trans_ack { &mut self.queue_trans } else { &mut self.queue };
            queue.push_back(body);
        }
    }

    /// Frees the messages that all members have received.
    fn release_messages(&mut self, token_aru: u32) {
        let earlier = |a: u32, b: u32| if before(b, a) { b } else { a };
        let to = earlier(earlier(token_aru, self.seqs.last_aru), self.seqs.high_delivered);
        if before(self.seqs.last_released, to) {
            self.regular.release(to);
            self.seqs.last_released = to;
        }
    }

    fn backlog_now(&self) -> u32 {
        let len = match self.state {
            State::Operational if self.waiting_trans_ack => self.queue_trans.len(),
            State::Operational => self.queue.len(),
            State::Recovery => self.install.retrans_queue.len(),
            _ => 0,
        };
        u32::try_from(len).unwrap_or(u32::MAX)
    }

    fn allowed_messages(&mut self, token: &OrfToken) -> u32 {
        let (window, most) = self.window();
        let free = window.checked_sub(token.fcc).unwrap_or(window);
        let allowed = most.min(free);
        self.flow.backlog = self.backlog_now();
        let total = token.backlog.wrapping_add(self.flow.backlog).wrapping_sub(self.flow.last_backlog);
        let share = window.wrapping_mul(self.flow.last_backlog).checked_div(total).unwrap_or(0);
        if share > 0 { allowed.min(share) } else { allowed }
    }

    /// Retransmits the requested messages that this node has, and removes them from the token's list. A node that
    /// immediately asks again may be unable to receive from this one, and the first member after it that has the message
    /// would consume the request forever. A repeated request is therefore left for the next member. In a ring with upstream
    /// nodes, this node behaves like upstream.
    fn serve_retransmits(&mut self, token: &mut OrfToken, allowed: u32) -> u32 {
        if !token.rtr.is_empty() {
            let list: Vec<String> = token.rtr.iter().map(|(_, seq)| format!("{seq:x}")).collect();
            self.note(Level::Notice, format!("Retransmit List: {} ", list.join(" ")));
        }
        let mut count = 0;
        let earlier = core::mem::take(&mut self.seqs.repeated);
        let is_relevo_ring = self.is_relevo_ring();
        let mut remaining = Vec::with_capacity(token.rtr.len());
        for (ring, seq) in core::mem::take(&mut token.rtr) {
            let packet = if ring == self.ring && count < allowed {
                self.current_queue().get(seq).cloned()
            } else {
                None
            };
            match packet {
                Some(packet) => {
                    self.mcast_bytes(packet);
                    self.stats.mcast_retx += 1;
                    count += 1;
                    self.seqs.repeated.push((ring, seq));
                    if is_relevo_ring && earlier.contains(&(ring, seq)) {
                        remaining.push((ring, seq));
                    }
                }
                None => remaining.push((ring, seq)),
            }
        }
        token.rtr = remaining;
        count
    }

    /// Requests messages that have been missing for several token visits.
    fn request_retransmits(&mut self, token: &mut OrfToken) {
        let ring = self.ring;
        let miss_limit = self.config.miss_count_const;
        let range = token.seq.wrapping_sub(self.seqs.aru);
        let aru = self.seqs.aru;
        if range > WINDOW {
            return;
        }
        let queue = self.current_queue();
        for offset in 1..=range {
            let seq = aru.wrapping_add(offset);
            if token.rtr.len() >= RETRANSMITS_MAX || !queue.in_range(seq) {
                break;
            }
            if queue.get(seq).is_some() || queue.raise_miss_count(seq) < miss_limit {
                continue;
            }
            if !token.rtr.contains(&(ring, seq)) {
                token.rtr.push((ring, seq));
            }
        }
    }

    fn window_is_full(&self, allowed: u32, token_seq: u32) -> bool {
        let limit =
            self.seqs.last_released.wrapping_add(WINDOW).wrapping_sub(allowed).wrapping_sub(self.window().0);
        before(limit, token_seq)
    }

    fn send_queued(&mut self, token: &mut OrfToken, allowed: u32) -> u32 {
        let mut sent = 0;
        // Twice the amount requested from clients, so that their last messages need not wait for another visit.
        let most = self.visit_bytes().saturating_mul(2);
        let mut bytes_left = if self.state == State::Operational { most } else { usize::MAX };
        while sent < allowed && bytes_left > 0 {
            let Some((encapsulated, mut body)) = self.next_body() else { break };
            bytes_left = bytes_left.saturating_sub(body.len());
            token.seq = token.seq.wrapping_add(1);
            let mcast = Mcast {
                system_from: self.me,
                seq: token.seq,
                this_seqno: self.seqs.global_seqno,
                ring: self.ring,
                node_id: NodeId::NONE,
                guarantee: 0,
            };
            self.seqs.global_seqno = self.seqs.global_seqno.wrapping_add(1);
            wire::encode_before(&mut body, Header::native(self.me, encapsulated), mcast);
            let bytes = Bytes::from(body);
            let seq = token.seq;
            self.current_queue().add(seq, bytes.clone());
            if encapsulated == ENCAPSULATED {
                self.install.recovery_high = seq;
            }
            self.seqs.high_seq = seq;
            self.mcast_bytes(bytes);
            self.stats.mcast_tx += 1;
            sent += 1;
        }
        self.update_aru();
        sent
    }

    fn next_body(&mut self) -> Option<(u8, Body)> {
        if self.state == State::Recovery {
            let old = self.install.retrans_queue.pop_front()?;
            return Some((ENCAPSULATED, [&[0; MCAST_HEADER_LEN], &*old].concat()));
        }
        let queue = if self.waiting_trans_ack { &mut self.queue_trans } else { &mut self.queue };
        queue.pop_front().map(|body| (NOT_ENCAPSULATED, body))
    }

    fn update_flow_control(&mut self, token: &mut OrfToken, sent: u32) {
        token.fcc = token.fcc.wrapping_add(sent).wrapping_sub(self.flow.last_sent);
        token.backlog = token.backlog.wrapping_add(self.flow.backlog).wrapping_sub(self.flow.last_backlog);
        self.flow.last_sent = sent;
        self.flow.last_backlog = self.flow.backlog;
    }

    fn update_token_aru(&mut self, token: &mut OrfToken) {
        let mine = token.aru_addr == self.me || token.aru_addr == NodeId::NONE;
        if before(self.seqs.aru, token.aru) || mine {
            token.aru = self.seqs.aru;
            token.aru_addr = if token.aru == token.seq { NodeId::NONE } else { self.me };
        }
    }

    /// Moves the aru over the contiguous prefix.
    pub(crate) fn update_aru(&mut self) {
        let mut aru = self.seqs.aru;
        let high = self.seqs.high_seq;
        let queue = self.current_queue();
        while aru != high && queue.get(aru.wrapping_add(1)).is_some() {
            aru = aru.wrapping_add(1);
        }
        self.seqs.aru = aru;
    }

    pub(crate) fn handle_mcast(&mut self, header: Header, mcast: Mcast, bytes: &Bytes) {
        if mcast.ring != self.ring {
            self.handle_foreign(mcast.ring, mcast.system_from, "foreign message");
            return;
        }
        let encapsulated = header.encapsulated == ENCAPSULATED;
        let acceptable = match self.state {
            // Late messages of the ring that this node is about to leave.
            State::Gather => self.old.is_none() && !encapsulated,
            State::Commit => false,
            State::Recovery => true,
            State::Operational => !encapsulated,
        };
        if !acceptable || bytes.len() <= MCAST_HEADER_LEN {
            return;
        }
        if self.current_queue().add(mcast.seq, bytes.clone()) {
            if before(self.seqs.high_seq, mcast.seq) {
                self.seqs.high_seq = mcast.seq;
            }
            if encapsulated && before(self.install.recovery_high, mcast.seq) {
                self.install.recovery_high = mcast.seq;
            }
        }
        self.update_aru();
        if self.state == State::Operational {
            self.deliver(false, self.seqs.high_seq);
        }
    }
}

/// The time between two retransmissions, given that the first one follows after `interval`.
fn repeat_pause(interval: Duration) -> Duration {
    (interval / OWN_REPEATS).max(REPEAT_MIN.min(interval))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::Instant;
    use crate::{Config, Event, Timing, TimingSettings};

    const GROUP: &[u8] = b"a";

    /// Drains a member without peers; returns the payloads that it delivered.
    fn drain(ring: &mut Totem) -> Vec<Vec<u8>> {
        let mut delivered = Vec::new();
        while let Some(event) = ring.poll_event() {
            match event {
                Event::Configuration(configuration) if !configuration.transitional => {
                    ring.synchronised(configuration.ring);
                }
                Event::Delivery(delivery) => delivered.push(delivery.payload.to_vec()),
                Event::Configuration(_) => {}
            }
        }
        while ring.poll_transmit().is_some() || ring.poll_note().is_some() {}
        delivered
    }

    /// An idle single-member ring that holds its token.
    fn resting() -> (Totem, Instant) {
        let timing = Timing::derive(&TimingSettings::default(), 1).expect("the defaults are valid");
        let mut now = Instant(1_000_000_000);
        let mut ring = Totem::new(Config::new(NodeId(1), timing), 0, now);
        while !ring.flow.held {
            drain(&mut ring);
            now = now.max(ring.poll_timeout().expect("a ring always waits for something"));
            ring.handle_timeout(now);
        }
        drain(&mut ring);
        (ring, now)
    }

    #[test]
    fn a_held_token_is_released_unchanged_for_a_new_message() {
        let (mut ring, now) = resting();
        let held = ring.token_copy.clone();
        let sent = ring.stats.orf_token_tx;
        ring.send(now, GROUP, &[b"one"]).expect("there is room");
        ring.send(now, GROUP, &[b"two"]).expect("there is room");
        assert!(!ring.flow.held);
        assert_eq!((ring.stats.orf_token_tx, &ring.token_copy), (sent + 1, &held));
        // The token returns immediately and picks up both messages.
        ring.handle_timeout(now);
        assert_eq!(drain(&mut ring), [b"one".to_vec(), b"two".to_vec()]);
    }

    #[test]
    fn a_long_life_of_the_old_ring_does_not_fill_the_window_of_the_next_recovery() {
        let (mut ring, _) = resting();
        ring.seqs.last_released = 3 << 30;
        let entry = wire::CommitEntry { ring: ring.ring, aru: 0, high_delivered: 0, received_flg: 1 };
        let members = vec![(ring.me, entry)];
        ring.enter_recovery(wire::CommitToken {
            token_seq: 1,
            ring: ring.ring,
            retrans_flg: 0,
            memb_index: 1,
            members,
        });
        assert!(!ring.window_is_full(0, 1));
    }
}
