//! OPERATIONAL: installing a ring and delivering in order.

use base::NodeId;

use crate::event::{Configuration, Level};
use crate::queue::{SortQueue, WINDOW};
use crate::state::{Raw, State, Totem};
use crate::wire::{self, Packet};

impl Totem {
    pub(crate) fn enter_operational(&mut self) {
        if !self.nodes.new_memb.contains(&self.me)
            || self.ring.seq <= self.old_ring.seq && !self.nodes.memb.is_empty()
        {
            let text = format!(
                "BROKEN INVARIANT: ring {} after {} is inconsistent with the local state.",
                self.ring, self.old_ring
            );
            self.note(Level::Error, text);
            self.restore_old_ring();
            return self.enter_gather("an inconsistent ring");
        }
        self.originated_token = false;
        self.flush_before_switch();
        self.unpack_recovered();
        let old_high = self.old.map_or(self.seqs.high_delivered, |old| old.high_seq);
        self.deliver(false, old_high);

        let left = Self::difference(&self.nodes.memb, &self.nodes.trans);
        let joined = Self::difference(&self.nodes.new_memb, &self.nodes.trans);
        let after_pause = self.was_passed_over(&left);
        self.nodes.memb = self.nodes.new_memb.clone();
        let only_relevo_peers = self.are_relevo_peers(&self.nodes.memb);
        let hosts_up = left.iter().copied().filter(|id| self.is_host_up(*id)).collect();
        self.nodes.refusing.retain(|id| !self.nodes.new_memb.contains(id));
        self.nodes.restarted.clear();
        self.install.set_retrans_flg = false;
        self.inbox.raw.push_back(Raw::Configuration(Configuration {
            transitional: true,
            members: self.nodes.trans.iter().copied().collect(),
            left: left.clone(),
            joined: Vec::new(),
            ring: self.ring,
            only_relevo_peers,
            hosts_up,
            after_pause,
        }));
        self.deliver(true, old_high);
        self.waiting_trans_ack = true;
        self.inbox.raw.push_back(Raw::Switch);
        self.inbox.raw.push_back(Raw::Configuration(Configuration {
            transitional: false,
            members: self.nodes.memb.iter().copied().collect(),
            left: Vec::new(),
            joined: joined.clone(),
            ring: self.ring,
            only_relevo_peers,
            ..Configuration::default()
        }));
        self.install_new_queue();
        self.nodes.proc = self.nodes.new_memb.clone();
        self.nodes.failed.clear();
        self.nodes.consensus.clear();
        self.announce_capability();
        self.note_membership(&joined, &left);
        self.nodes.leaving.clear();
        self.nodes.accusers.clear();
        self.state = State::Operational;
        self.backoff.note_ring(self.now);
        self.interruption = self.now.since(self.silent_since);
        if left.is_empty() && joined.is_empty() {
            self.note_stall(self.interruption);
        }
        self.stats.operational_entered += 1;
        self.old = None;
        self.old_ring = self.ring;
    }

    /// True if the other nodes have had a ring without this one, and may have taken over its resources: this node stalled,
    /// or received nothing from them for a while. They now come from that ring, so this node leaves the old ring alone.
    fn was_passed_over(&self, left: &[NodeId]) -> bool {
        let is_smaller_side = 2 * self.nodes.trans.len() <= self.nodes.memb.len();
        let had_own_ring = |id: &NodeId| self.nodes.new_memb.contains(id) && !self.has_exited(*id);
        let are_back = left.iter().any(had_own_ring);
        let has_paused = self.nodes.trans.len() <= 1 && self.has_just_stalled();
        !left.is_empty() && (has_paused || is_smaller_side && are_back)
    }

    /// Flushes the partly filled packet, which belongs to the traffic before the switch.
    fn flush_before_switch(&mut self) {
        if self.waiting_trans_ack {
            return;
        }
        if let Some(body) = self.packer.flush() {
            self.queue.push_back(body);
        }
    }

    /// Makes the recovery queue the regular queue; encapsulated messages count as delivered.
    fn install_new_queue(&mut self) {
        self.regular = core::mem::replace(&mut self.recovery, SortQueue::new());
        self.seqs.last_aru = 0;
        self.seqs.high_delivered = self.install.recovery_high;
        if self.install.recovery_high > 0 {
            self.regular.release(self.install.recovery_high);
        }
        self.seqs.last_released = self.install.recovery_high;
    }

    fn note_membership(&mut self, joined: &[NodeId], left: &[NodeId]) {
        let list = |label: &str, ids: &[NodeId]| {
            if ids.is_empty() {
                return String::new();
            }
            let ids: Vec<String> = ids.iter().map(NodeId::to_string).collect();
            format!(" {label}: {}", ids.join(" "))
        };
        self.note(Level::Debug, "The ring is operational.".to_owned());
        let text = format!(
            "A new membership ({}) was formed. Members{}{}",
            self.ring,
            list("joined", joined),
            list("left", left)
        );
        self.note(Level::Notice, text);
        let lost: Vec<NodeId> = left.iter().copied().filter(|id| !self.nodes.leaving.contains(id)).collect();
        if !lost.is_empty() {
            let text = format!("Failed to receive the leave message.{}", list("failed", &lost));
            self.note(Level::Notice, text);
        }
    }

    /// Delivers messages in order up to `end`. Stops at the first gap unless `beyond_holes` is set (at the end of a ring),
    /// which delivers everything from members whose messages are known to be complete.
    pub(crate) fn deliver(&mut self, beyond_holes: bool, end: u32) {
        let start = self.seqs.high_delivered;
        let range = end.wrapping_sub(start);
        if range > WINDOW {
            return;
        }
        for offset in 1..=range {
            let seq = start.wrapping_add(offset);
            let packet = self.regular.get(seq).cloned();
            match packet {
                None if !beyond_holes => return,
                Some(packet) if !beyond_holes || self.is_from_deliver_set(&packet) => {
                    self.inbox.raw.push_back(Raw::Packet(packet));
                }
                _ => {}
            }
            self.seqs.high_delivered = seq;
        }
    }

    fn is_from_deliver_set(&self, packet: &[u8]) -> bool {
        match wire::decode(packet) {
            Ok((_, Packet::Mcast(mcast))) => self.nodes.deliver_from.contains(&mcast.system_from),
            _ => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::Instant;
    use crate::{Config, Event, Timing, TimingSettings};

    /// The configuration delivered to a member of a three-node ring that moves to `new` together with `trans`.
    fn departure(trans: &[NodeId], new: &[NodeId]) -> Configuration {
        let timing = Timing::derive(&TimingSettings::default(), 3).expect("the defaults are valid");
        let mut ring = Totem::new(Config::new(NodeId(1), timing), 0, Instant(1_000_000_000));
        ring.nodes.memb = [1, 2, 3].map(NodeId).into();
        ring.nodes.trans = trans.iter().copied().collect();
        ring.nodes.new_memb = new.iter().copied().collect();
        ring.ring.seq += 4;
        ring.enter_operational();
        match ring.poll_event() {
            Some(Event::Configuration(configuration)) => configuration,
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_returning_node_learns_that_the_others_continued_without_it() {
        assert!(
            departure(&[NodeId(1)], &[NodeId(1), NodeId(2), NodeId(3)]).after_pause,
            "the others had a ring of their own"
        );
        assert!(departure(&[NodeId(1)], &[NodeId(1), NodeId(2)]).after_pause);
        assert!(!departure(&[NodeId(1)], &[NodeId(1)]).after_pause, "nobody is there: it is cut off");
        assert!(
            !departure(&[NodeId(1), NodeId(2)], &[NodeId(1), NodeId(2), NodeId(3)]).after_pause,
            "the third one is the one that was away"
        );
        assert!(
            !departure(&[NodeId(1), NodeId(2), NodeId(3)], &[NodeId(1), NodeId(2), NodeId(3)]).after_pause
        );
    }
}
