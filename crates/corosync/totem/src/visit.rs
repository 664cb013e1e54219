//! What one visit of the token does to a ring's messages: retransmission, flow control, numbering and acknowledgement.

use base::NodeId;
use bytes::Bytes;

use crate::config::Config;
use crate::log::{MessageLog, before, earlier};
use crate::wire::{Mcast, OrfToken, RETRANSMITS_MAX};

/// The packets that wait for the token.
pub(crate) trait Source {
    fn waiting(&self) -> usize;

    /// Takes the next packet and gives it its place in the total order.
    fn take(&mut self, place: Mcast) -> Option<Bytes>;
}

/// The limits of flow control.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Window {
    pub(crate) rotation_packets: u32,
    pub(crate) visit_packets: u32,
    pub(crate) visit_bytes: usize,
}

/// What a visit needs to know about the member, beyond its state on this ring.
pub(crate) struct Context<'a> {
    pub(crate) config: &'a Config,
    pub(crate) window: Window,
    /// The number of packets that the member has added to all rings so far.
    pub(crate) originated: u32,
    pub(crate) is_relevo_ring: bool,
}

/// The result of receiving a token.
#[derive(Debug)]
pub(crate) struct Visit {
    /// The token for the next member.
    pub(crate) token: OrfToken,
    /// The packets to send before the token: first the retransmissions, then the new ones.
    pub(crate) packets: Vec<Bytes>,
    pub(crate) repeated: u32,
    pub(crate) added: u32,
    /// The packets that were waiting at the previous visit.
    pub(crate) backlog: u32,
    /// This member has blocked the acknowledgements for so long that it must leave.
    pub(crate) is_deaf: bool,
}

/// What a member remembers of the token's previous visit.
#[derive(Debug, Default)]
pub(crate) struct Station {
    /// The lowest hop count of a token that is not a duplicate.
    next_hop: u32,
    acknowledged: u32,
    /// Consecutive visits at which some member blocked the acknowledgements at the same message.
    blocked_visits: u32,
    /// This member's terms in the token's sums `fcc` and `backlog`.
    sent: u32,
    backlog: u32,
    repeated: Vec<u32>,
}

impl Station {
    pub(crate) fn is_new(&self, token: &OrfToken) -> bool {
        !before(token.token_seq, self.next_hop)
    }

    pub(crate) fn visit(
        &mut self,
        mut token: OrfToken,
        log: &mut MessageLog,
        source: &mut impl Source,
        context: &Context<'_>,
    ) -> Visit {
        let Context { config, window, .. } = context;

        // Only an acknowledgement that has survived a whole rotation speaks for all members.
        let acknowledged = token.aru;
        log.discard_to(earlier(acknowledged, self.acknowledged));

        let backlog = count(source.waiting());
        token.backlog = token.backlog.wrapping_sub(self.backlog).wrapping_add(backlog);
        let quota = window.quota(&token, self.backlog);

        // Only peers pass a repeated request on after answering it.
        if !context.is_relevo_ring {
            self.repeated.clear();
        }
        let mut packets = self.answer_requests(&mut token, log, quota);
        let repeated = count(packets.len());
        request_missing(&mut token, log, config.miss_count_const);
        let added = context.admit(&mut token, log, source, quota - repeated, &mut packets);
        let sent = repeated + added;

        token.fcc = token.fcc.wrapping_sub(self.sent).wrapping_add(sent);
        token.token_seq = token.token_seq.wrapping_add(1);
        acknowledge(&mut token, config.nodeid, log.complete());

        let is_blocked = token.aru_addr != NodeId::NONE && token.aru == self.acknowledged;
        self.blocked_visits = if is_blocked { self.blocked_visits.saturating_add(1) } else { 0 };
        let is_deaf = token.aru_addr == config.nodeid && self.blocked_visits > config.fail_recv_const;

        self.next_hop = token.token_seq;
        self.acknowledged = acknowledged;
        self.sent = sent;
        let backlog = core::mem::replace(&mut self.backlog, backlog);
        Visit { token, packets, repeated, added, backlog, is_deaf }
    }

    /// The requested messages that this member sends again.
    fn answer_requests(&mut self, token: &mut OrfToken, log: &MessageLog, quota: u32) -> Vec<Bytes> {
        let answered_before = core::mem::take(&mut self.repeated);
        let mut packets = Vec::new();
        token.rtr.retain(|(ring, seq)| {
            let may_answer = count(packets.len()) < quota && *ring == token.ring;
            let Some(packet) = log.get(*seq).filter(|_| may_answer) else { return true };
            packets.push(packet.clone());
            self.repeated.push(*seq);
            // If the last answer did not arrive, the link may be broken, so the next member answers as well.
            answered_before.contains(seq)
        });
        packets
    }
}

impl Window {
    /// How many packets a member with this backlog may send. The rotation is shared in proportion to the backlogs.
    fn quota(self, token: &OrfToken, backlog: u32) -> u32 {
        // A rotation above the window was filled by members with a wider one, which must not starve this member.
        let free = self
            .rotation_packets
            .checked_sub(token.fcc)
            .unwrap_or(self.rotation_packets)
            .min(self.visit_packets);
        let share = self.rotation_packets.saturating_mul(backlog).checked_div(token.backlog);
        share.filter(|share| *share > 0).map_or(free, |share| share.min(free))
    }
}

impl Context<'_> {
    /// Moves up to `quota` waiting packets into the log and `packets`, and returns their number.
    fn admit(
        &self,
        token: &mut OrfToken,
        log: &mut MessageLog,
        source: &mut impl Source,
        quota: u32,
        packets: &mut Vec<Bytes>,
    ) -> u32 {
        // The other members discard up to a rotation later, and their logs must hold these packets too.
        if !log.reaches(token.seq.wrapping_add(quota).wrapping_add(self.window.rotation_packets)) {
            return 0;
        }

        packets.reserve(source.waiting().min(quota as usize));
        let mut added = 0;
        let mut bytes = 0;
        while added < quota && bytes < self.window.visit_bytes {
            let place = Mcast {
                system_from: self.config.nodeid,
                seq: token.seq.wrapping_add(1),
                this_seqno: self.originated.wrapping_add(added),
                ring: token.ring,
                node_id: NodeId::NONE,
                guarantee: 0,
            };
            let Some(packet) = source.take(place) else { break };
            token.seq = place.seq;
            added += 1;
            bytes += packet.len();
            log.insert(token.seq, packet.clone());
            packets.push(packet);
        }
        added
    }
}

fn request_missing(token: &mut OrfToken, log: &mut MessageLog, patience: u32) {
    let mut overdue = log.overdue(token.seq, patience);
    while token.rtr.len() < RETRANSMITS_MAX
        && let Some(seq) = overdue.next()
    {
        if token.rtr.iter().all(|(_, requested)| *requested != seq) {
            token.rtr.push((token.ring, seq));
        }
    }
}

/// Any member may lower the token's `aru`, but only the member that lowered it may raise it again.
fn acknowledge(token: &mut OrfToken, me: NodeId, complete: u32) {
    let is_lowered_by_other = ![NodeId::NONE, me].contains(&token.aru_addr);
    if is_lowered_by_other && !before(complete, token.aru) {
        return;
    }
    token.aru = complete;
    token.aru_addr = if complete == token.seq { NodeId::NONE } else { me };
}

fn count(len: usize) -> u32 {
    u32::try_from(len).unwrap_or(u32::MAX)
}
