//! From an agreed proposal to the ring that succeeds the installed one.

use base::NodeId;

use crate::RingId;
use crate::departures::Departures;
use crate::event::{Configuration, Level};
use crate::exchange::{self, Exchange};
use crate::phase::{Phase, Ring};
use crate::proposal::{Nodes, Proposal};
use crate::relay::Relay;
use crate::state::Totem;
use crate::timer::Timer;
use crate::visit::{Source as _, Station};
use crate::wire::{CommitToken, Packet};

impl Totem {
    /// The commit token circles twice: the members first write their entries, and then read those of the others.
    pub(crate) fn receive_commit(&mut self, token: CommitToken) {
        self.output.note(Level::Debug, "The commit token arrived.");
        if !token.is_well_formed() {
            self.stats.rx_msg_dropped += 1;
            return;
        }

        let is_proposed = token.ids().eq(self.proposal.members());
        let is_filled = is_proposed && token.ring == self.ring && token.turn().is_none();
        match &mut self.phase {
            Phase::Gather(_)
                if token.ring.seq > self.ring.seq && token.turn() == Some(self.me) && is_proposed =>
            {
                self.commit_to(token);
            }
            Phase::Commit { next, .. } if is_filled => {
                let next = core::mem::take(next);
                self.begin_exchange(next, token);
            }
            Phase::Recovery { next, relay, exchange, .. }
                if is_filled && next.id.rep == self.me && !relay.has_regular_token() =>
            {
                let first = exchange.first_token(next.id);
                self.output.note(Level::Debug, "Starting the token of the new ring.");
                self.stats.orf_token_tx += 1;
                self.pass_token(&Packet::OrfToken(first));
            }
            _ => {}
        }
    }

    pub(crate) fn commit_to(&mut self, mut token: CommitToken) {
        self.output.note(Level::Debug, "Committing to the new ring.");
        self.stats.commit_entered += 1;
        self.stats.continuous_gather = 0;

        self.ring = token.ring;
        self.highest_ring_seq = self.highest_ring_seq.max(token.ring.seq);
        self.output.persist = Some(token.ring.seq);

        let next = Ring { id: token.ring, members: token.ids().collect(), ..Ring::default() };
        self.phase = Phase::Commit { relay: Relay::new(self.me, &next.members), next };
        self.timers.stop_each(Timer::OF_ROUND);

        token.report(self.me, &self.installed);
        self.pass_commit(token);
    }

    fn begin_exchange(&mut self, next: Ring, token: CommitToken) {
        let exchange = Exchange::new(self.me, &self.installed, &token);
        self.output.note(Level::Debug, "Recovering the messages of the old ring.");
        if token.common_prefix(self.installed.id).is_some() {
            self.output
                .note(Level::Debug, format!("Queued {} messages of the old ring.", exchange.waiting()));
        }
        self.stats.recovery_entered += 1;

        // A new process starts with a ring of its own, whose number follows the one that it had stored.
        let is_restart =
            |id: NodeId, ring: RingId| ring.rep == id && ring.seq == self.installed.id.seq.saturating_add(1);
        let restarted = token.members.iter().filter(|(id, entry)| is_restart(*id, entry.ring));
        self.departures.restarted = restarted.map(|(id, _)| *id).collect();
        self.forget_outdated_marks(&token);
        self.traffic.restart();

        let relay = Relay::new(self.me, &next.members);
        self.phase = Phase::Recovery { next, relay, station: Station::default(), exchange };
        self.pass_commit(token);
    }

    fn pass_commit(&mut self, mut token: CommitToken) {
        token.token_seq = token.token_seq.wrapping_add(1);
        self.stats.memb_commit_token_tx += 1;
        self.pass_token(&Packet::CommitToken(token));
    }

    /// Installs the next ring if its exchange has finished.
    pub(crate) fn install_if_recovered(&mut self) {
        match core::mem::replace(&mut self.phase, Phase::gather(Nodes::new(), self.now)) {
            Phase::Recovery { next, relay, station, exchange } if exchange.is_finished() => {
                self.phase = Phase::Operational { relay, station };
                self.install(next, &exchange.companions);
            }
            unfinished => self.phase = unfinished,
        }
    }

    fn install(&mut self, next: Ring, companions: &Nodes) {
        let [transitional, regular] = self.configurations(&next, companions);
        self.log_membership(&regular.joined, &transitional.left);
        let is_unchanged = transitional.left.is_empty() && regular.joined.is_empty();
        self.proposal = Proposal::including(next.members.iter().copied());
        self.departures = Departures::default();

        let mut previous = core::mem::replace(&mut self.installed, next);
        exchange::unpack(&mut self.installed.log, &mut previous);
        self.inbox.change_ring(previous.log, transitional, regular);

        self.outbox.begin_synchronisation();
        self.announce_capability(companions);

        self.stats.operational_entered += 1;
        self.backoff.note_ring(self.now);
        if self.installed.members.len() > 1 {
            // The stall is no explanation for the next loss of these members.
            self.woke_at = None;
        }
        self.interruption = self.now.since(self.silent_since);
        if is_unchanged {
            self.note_stall(self.interruption);
        }
    }

    /// The transitional and the regular configuration that lead from the installed ring to `next`.
    fn configurations(&self, next: &Ring, companions: &Nodes) -> [Configuration; 2] {
        let left: Vec<NodeId> = self.installed.members.difference(companions).copied().collect();
        let is_fast = self.config.timing.is_fast && self.takes_shortcuts();
        let is_host_up = |node: &NodeId| {
            // A node whose port stayed closed for any longer timeout has had its time to return.
            let is_in_time = is_fast || next.members.contains(node);
            self.departures.announced.contains(node) || (is_in_time && self.departures.has_exited(*node))
        };
        let hosts_up = left.iter().copied().filter(is_host_up).collect();

        // A node that is back at once has had a ring of its own. With half of the members, that ring may have had quorum.
        let went_on = |node: &NodeId| next.members.contains(node) && !self.departures.has_exited(*node);
        let was_excluded = left.len() >= companions.len() && left.iter().any(went_on);
        let has_lost_all = companions.len() == 1 && !left.is_empty();
        let after_pause = was_excluded || (has_lost_all && self.has_just_stalled());

        let common = Configuration {
            ring: next.id,
            only_relevo_peers: self.are_relevo_peers(&next.members),
            ..Configuration::default()
        };
        let transitional = Configuration {
            transitional: true,
            members: companions.iter().copied().collect(),
            hosts_up,
            after_pause,
            had_automatic_timeout: self.takes_shortcuts() && !is_fast,
            left,
            ..common.clone()
        };
        let regular = Configuration {
            members: next.members.iter().copied().collect(),
            joined: next.members.difference(companions).copied().collect(),
            ..common
        };
        [transitional, regular]
    }

    /// Administrators and log analysers search for these lines.
    fn log_membership(&mut self, joined: &[NodeId], left: &[NodeId]) {
        self.output.note(Level::Debug, "The ring is operational.");
        let changes = labelled("joined", joined) + &labelled("left", left);
        self.output
            .note(Level::Notice, format!("A new membership ({}) was formed. Members{changes}", self.ring));

        let failed: Vec<NodeId> =
            left.iter().copied().filter(|id| !self.departures.announced.contains(id)).collect();
        if !failed.is_empty() {
            let text = format!("Failed to receive the leave message.{}", labelled("failed", &failed));
            self.output.note(Level::Notice, text);
        }
    }
}

/// ` label: 1 2`, or nothing for an empty list.
fn labelled(label: &str, nodes: &[NodeId]) -> String {
    let ids: Vec<String> = nodes.iter().map(NodeId::to_string).collect();
    if ids.is_empty() { String::new() } else { format!(" {label}: {}", ids.join(" ")) }
}
