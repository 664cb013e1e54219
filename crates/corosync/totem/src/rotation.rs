//! Keeps the token moving: carries out each [`Visit`], and watches for the token's return.

use core::time::Duration;

use bytes::Bytes;

use crate::RingId;
use crate::event::Level;
use crate::phase::{Phase, State};
use crate::proposal::Proposal;
use crate::state::Totem;
use crate::timer::Timer;
use crate::visit::{Context, Visit};
use crate::wire::{ENCAPSULATED, Header, MCAST_HEADER_LEN, Mcast, OrfToken, Packet};

/// A token that is probably lost is repeated this many times per retransmit time, but not faster than the minimum.
const RETRIES: u32 = 4;
const RETRY_MIN: Duration = Duration::from_millis(5);

impl Totem {
    pub(crate) fn receive_message(&mut self, header: Header, mcast: Mcast, packet: &Bytes) {
        if mcast.ring != self.ring {
            return self.notice_ring(mcast.system_from, mcast.ring, "foreign message");
        }

        let ring = match &mut self.phase {
            Phase::Recovery { next, .. } => next,
            // The exchange is over, so this is a late duplicate.
            _ if header.encapsulated == ENCAPSULATED => return,
            _ => &mut self.installed,
        };
        if mcast.ring == ring.id && packet.len() > MCAST_HEADER_LEN {
            ring.log.insert(mcast.seq, packet.clone());
        }
        self.deliver();
    }

    fn deliver(&mut self) {
        if self.state() == State::Operational {
            self.inbox.collect(&mut self.installed.log);
        }
    }

    pub(crate) fn receive_token(&mut self, token: OrfToken) {
        let (Phase::Recovery { station, .. } | Phase::Operational { station, .. }) = &self.phase else {
            return;
        };
        if token.ring != self.ring || !station.is_new(&token) {
            return;
        }

        let interval = self.now.since(self.last_token_at);
        if self.state() == State::Operational {
            // An upstream representative holds an idle token for almost a quarter of the token timeout.
            let hold = if self.is_relevo_ring() { self.hold_time() } else { self.config.timing.token / 4 };
            self.note_stall(interval.saturating_sub(hold));
            self.announce_stall();
        }
        self.observe_traffic(&token);

        let Some(mut visit) = self.visit(token) else { return };
        self.originated = self.originated.wrapping_add(visit.added);
        self.stats.count_visit(&visit, interval);
        for packet in visit.packets.drain(..) {
            self.output.multicast(self.now, self.config.timing.merge * 2, packet);
        }

        if visit.is_deaf {
            self.output.note(Level::Error, "FAILED TO RECEIVE");
            return self.propose(&Proposal::excluding([self.me]), "failed to receive");
        }
        if self.state() == State::Recovery {
            self.install_if_recovered();
        }
        self.deliver();
        self.schedule_departure(visit);
        self.timers.start(Timer::Retransmit, self.now, self.retransmit_time(false));
        self.await_token();
        self.start_heartbeat_timer();
    }

    fn visit(&mut self, token: OrfToken) -> Option<Visit> {
        let mut context = Context {
            config: &self.config,
            window: self.window(),
            originated: self.originated,
            is_relevo_ring: self.is_relevo_ring(),
        };
        self.outbox.prepare_visit();
        match &mut self.phase {
            Phase::Operational { station, .. } => {
                Some(station.visit(token, &mut self.installed.log, &mut self.outbox, &context))
            }
            Phase::Recovery { next, station, exchange, .. } => {
                // No client waits behind these packets.
                context.window.visit_bytes = usize::MAX;
                let mut visit = station.visit(token, &mut next.log, exchange, &context);
                exchange.advance(&mut visit.token);
                Some(visit)
            }
            Phase::Gather(_) | Phase::Commit { .. } => None,
        }
    }

    fn observe_traffic(&mut self, token: &OrfToken) {
        let idle_visits = self.traffic.observe(token.seq);
        if idle_visits == 0 {
            self.timers.stop_each(&[Timer::Merge, Timer::Hold]);
        } else if !self.timers.is_running(Timer::Merge) {
            self.timers.start(Timer::Merge, self.now, self.config.timing.merge);
        }

        // The others expect the rest one visit early, so that none of them omits to ask for the token.
        let threshold = self.config.seqno_unchanged_const.saturating_add(u32::from(self.ring.rep == self.me));
        self.traffic.is_resting = idle_visits >= threshold;

        if !token.rtr.is_empty() {
            let numbers: Vec<String> = token.rtr.iter().map(|(_, seq)| format!("{seq:x} ")).collect();
            self.output.note(Level::Notice, format!("Retransmit List: {}", numbers.concat()));
        }
    }

    /// Forwards the token at once, unless this node is the representative of an idle or a busy ring.
    fn schedule_departure(&mut self, visit: Visit) {
        let is_repairing = !visit.token.rtr.is_empty() || visit.repeated > 0;
        if visit.added > 0 || (is_repairing && self.config.cancel_token_hold_on_retransmit) {
            self.traffic.is_resting = false;
        }
        let is_representative = self.ring.rep == self.me;
        let sets_pace = is_representative
            && self.state() == State::Operational
            && self.is_relevo_ring()
            && self.installed.members.len() > 1;
        let paced_until = self.traffic.pace().filter(|at| sets_pace && *at > self.now);
        if let Some(relay) = self.phase.relay() {
            relay.load(&Packet::OrfToken(visit.token));
        }

        if is_representative && self.traffic.is_resting {
            self.timers.start(Timer::Hold, self.now, self.hold_time());
        } else if is_representative && let Some(at) = paced_until {
            self.timers.start(Timer::Pace, at, Duration::ZERO);
        } else {
            self.forward_token();
        }
    }

    /// Sends a token that forms a ring.
    pub(crate) fn pass_token(&mut self, token: &Packet) {
        if let Some(relay) = self.phase.relay() {
            relay.load(token);
            relay.send(&mut self.output, false);
        }
        self.timers.start(Timer::Retransmit, self.now, self.retransmit_time(false));
        self.await_token();
    }

    pub(crate) fn forward_token(&mut self) {
        self.traffic.forwarded_at = self.now;
        self.release_token();
    }

    /// Sends the token without counting that for the pace: the first rotation after a rest is never delayed.
    pub(crate) fn release_token(&mut self) {
        self.send_token(self.state() == State::Operational);
    }

    pub(crate) fn repeat_token(&mut self) {
        self.send_token(false);
        self.timers.start(Timer::Retransmit, self.now, self.retransmit_time(true));
    }

    fn send_token(&mut self, is_reached: bool) {
        if let Some(relay) = self.phase.relay() {
            self.stats.orf_token_tx += 1;
            relay.send(&mut self.output, is_reached);
        }
    }

    fn hold_time(&self) -> Duration {
        if self.is_relevo_ring() { self.config.timing.short_hold } else { self.config.timing.hold }
    }

    fn retransmit_time(&self, is_retry: bool) -> Duration {
        let timing = &self.config.timing;
        // No member holds the token of a ring that is being formed.
        let is_forming = self.state() != State::Operational && self.has_only_relevo_peers();
        let usual = if is_forming || self.is_relevo_ring() {
            timing.short_retransmit
        } else {
            timing.token_retransmit
        };
        let is_urgent = is_forming || (is_retry && self.config.announce);
        if is_urgent { (usual / RETRIES).max(RETRY_MIN) } else { usual }
    }

    /// Asks the representative for the token that it holds.
    pub(crate) fn request_token(&mut self) {
        self.stats.token_hold_cancel_tx += 1;
        self.output.broadcast(Header::native(self.me, 0), &Packet::HoldCancel(self.ring));
    }

    pub(crate) fn end_rest(&mut self, ring: RingId) {
        if ring != self.ring {
            return;
        }
        self.traffic.expect_more();
        if ring.rep == self.me && core::mem::take(&mut self.traffic.is_resting) {
            self.timers.stop(Timer::Hold);
            self.release_token();
        }
    }

    pub(crate) fn await_token(&mut self) {
        self.last_token_at = self.now;
        let timeout =
            if self.state() == State::Commit { self.commit_timeout() } else { self.token_timeout() };
        self.timers.start(Timer::Token, self.now, timeout);
        self.schedule_warning();
    }

    fn schedule_warning(&mut self) {
        if let Some(delay) = self.token_warning() {
            self.timers.start(Timer::Warning, self.now, delay);
        }
    }

    pub(crate) fn warn_of_late_token(&mut self) {
        let late_ms = self.since_token(self.now).as_millis();
        self.output.note(Level::Notice, format!("Token has not been received in {late_ms} ms"));
        self.schedule_warning();
    }

    pub(crate) fn give_up_token(&mut self) {
        let (losses, reason) = match self.state() {
            State::Gather => {
                self.round_expired();
                self.stats.continuous_gather += 1;
                (&mut self.stats.gather_token_lost, "no consensus in time")
            }
            State::Commit => (&mut self.stats.commit_token_lost, "token timeout while committing"),
            State::Recovery => (&mut self.stats.recovery_token_lost, "token timeout while recovering"),
            State::Operational => {
                let timeouts = self.timeouts();
                let text = format!(
                    "A processor failed, forming new configuration: token timed out ({}ms), waiting {}ms for consensus.",
                    timeouts.token.as_millis(),
                    timeouts.consensus.as_millis()
                );
                self.output.note(Level::Notice, text);
                (&mut self.stats.operational_token_lost, "token timeout")
            }
        };
        *losses += 1;
        self.propose_again(reason);
    }
}
