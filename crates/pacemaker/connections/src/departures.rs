//! The addresses that have left this node while their connections are still here.

use std::collections::{BTreeMap, BTreeSet, HashSet};
use std::net::IpAddr;
use std::time::{Duration, Instant};

use base::NodeId;
use sys::nft::Diversion;

use crate::message::Offer;
use crate::{Connection, Message};

/// How long the reset waits for another node to take the address. A client that reconnected earlier would lose its first
/// segment, and repeat it only after a second.
const SUCCESSOR_WAIT: Duration = Duration::from_millis(250);
/// How long connections wait for an address that is to start here again.
pub(crate) const RESTART_WAIT: Duration = Duration::from_secs(60);
/// The same while its interface is down. No reset could be sent, and the connections survive if only a switch has restarted.
pub(crate) const NETWORK_WAIT: Duration = Duration::from_secs(300);
/// How long a preferred node waits for the address to come back from a node that has had it meanwhile. Its checks must pass
/// for a few seconds first.
pub(crate) const RETURN_WAIT: Duration = Duration::from_secs(10);
/// How long a handover lasts after the loss of the new holder, unless another node takes the address.
const TAKEOVER_WAIT: Duration = Duration::from_secs(10);
/// The same after the new holder has given the address up again, or has failed to start it. The cluster chooses the next one at once.
const NEXT_TAKEOVER_WAIT: Duration = Duration::from_secs(2);
/// A handover without connections ends after this time. Until the clients have heard of the move, they may open new ones.
const QUIET_TIME: Duration = Duration::from_millis(200);
/// The connections that a handover remembers in order to count them.
const MAX_COUNTED: usize = 1_000_000;

/// What is to happen to the connections of an address that has stopped.
#[derive(Debug)]
pub(crate) enum Fate {
    /// It may start here again. The wait ends when another node holds it, or [`RETURN_WAIT`] later if it `returns` from there.
    Wait {
        limit: Duration,
        returns: bool,
    },
    Reset,
    HandOver(Handover),
}

#[derive(Debug)]
pub(crate) struct Handover {
    via: IpAddr,
    until: Instant,
    /// The node that forwards the old connections.
    taker: Option<NodeId>,
    /// The addresses of this node and of the taker. A client on either of them cannot reach the other's copy.
    excluded_clients: BTreeSet<IpAddr>,
    seen: HashSet<Connection>,
    reset: usize,
    open: Option<usize>,
    empty_since: Option<Instant>,
    _gate: Option<Diversion>,
}

impl Handover {
    pub fn new(via: IpAddr, time: Duration, own: BTreeSet<IpAddr>, gate: Option<Diversion>) -> Handover {
        Handover {
            via,
            until: Instant::now() + time,
            taker: None,
            excluded_clients: own,
            seen: HashSet::new(),
            reset: 0,
            open: None,
            empty_since: None,
            _gate: gate,
        }
    }

    pub fn offer(&self, now: Instant, address: IpAddr) -> Message {
        let remaining_ms = self.until.saturating_duration_since(now).as_millis() as u32;
        Message::Offer(Offer { address, via: self.via, remaining_ms, open: self.open })
    }
}

#[derive(Debug)]
pub(crate) struct Departure {
    /// When the remaining connections are reset.
    due: Instant,
    /// See [`Fate::Wait`].
    returns: bool,
    pub handover: Option<Handover>,
}

impl Departure {
    pub fn lacks_taker(&self) -> bool {
        self.handover.as_ref().is_some_and(|handover| handover.taker.is_none())
    }

    /// How many connections have finished and how many were reset, if these were the last ones.
    pub fn totals(&self, last: &HashSet<Connection>) -> (usize, usize) {
        let Some(handover) = &self.handover else { return (0, last.len()) };
        (handover.seen.difference(last).count(), handover.reset + last.len())
    }
}

#[derive(Debug, Default)]
pub(crate) struct Departures(BTreeMap<IpAddr, Departure>);

impl Departures {
    pub fn begin(&mut self, now: Instant, address: IpAddr, fate: Fate) {
        let returns = matches!(fate, Fate::Wait { returns: true, .. });
        let (due, handover) = match fate {
            Fate::Wait { limit, .. } => (now + limit, None),
            Fate::Reset => (now + SUCCESSOR_WAIT, None),
            Fate::HandOver(handover) => (handover.until, Some(handover)),
        };
        self.0.insert(address, Departure { due, returns, handover });
    }

    /// The address is here again, so its connections continue.
    pub fn cancel(&mut self, address: IpAddr) {
        self.0.remove(&address);
    }

    pub fn addresses(&self) -> impl Iterator<Item = IpAddr> {
        self.0.keys().copied()
    }

    pub fn handed_over(&self) -> impl Iterator<Item = IpAddr> {
        self.0.iter().filter(|(_, departure)| departure.handover.is_some()).map(|(address, _)| *address)
    }

    pub fn next_due(&self) -> Option<Instant> {
        self.0.values().map(|departure| departure.due).min()
    }

    pub fn take_due(&mut self, now: Instant) -> BTreeMap<IpAddr, Departure> {
        self.0.extract_if(.., |_, departure| departure.due <= now).collect()
    }

    pub fn end_where(&mut self, now: Instant, is_over: impl Fn(IpAddr) -> bool) {
        for (_, departure) in self.0.iter_mut().filter(|(address, _)| is_over(**address)) {
            departure.due = now;
        }
    }

    /// Shortens all waits and handovers that would last beyond this time.
    pub fn end_by(&mut self, deadline: Instant) {
        for departure in self.0.values_mut() {
            departure.due = departure.due.min(deadline);
        }
    }

    /// Call with the messages of the other nodes. `own` is the id of this one.
    pub fn handle_message(&mut self, now: Instant, own: NodeId, from: NodeId, message: &Message) {
        for (ip, Departure { due, returns, handover }) in &mut self.0 {
            let after_takeover = if *returns { (*due).min(now + RETURN_WAIT) } else { now };
            let is_from_taker = handover.as_ref().is_some_and(|handover| handover.taker == Some(from));
            match (message, handover) {
                (Message::Taken { address, forwards_to, own: clients }, Some(handover))
                    if address == ip && *forwards_to == Some(own) =>
                {
                    handover.taker = Some(from);
                    handover.excluded_clients.extend(clients);
                    handover.empty_since = None;
                    *due = handover.until;
                }
                (Message::Taken { address, .. }, _) if address == ip => *due = after_takeover,
                (Message::Begin { held, .. }, None) if held.contains(ip) => *due = after_takeover,
                (Message::Begin { is_first: true, held, .. }, _) if is_from_taker || held.contains(ip) => {
                    *due = now
                }
                (Message::Released(address) | Message::Offer(Offer { address, .. }), Some(handover))
                    if address == ip && (is_from_taker || handover.taker.is_none()) =>
                {
                    *due = await_other_taker(now + NEXT_TAKEOVER_WAIT, handover);
                }
                _ => {}
            }
        }
    }

    pub fn handle_loss(&mut self, now: Instant, node: NodeId) {
        for Departure { due, handover, .. } in self.0.values_mut() {
            if let Some(handover) = handover.as_mut().filter(|handover| handover.taker == Some(node)) {
                *due = await_other_taker(now + TAKEOVER_WAIT, handover);
            }
        }
    }

    /// Counts the connections of each handover. Returns the news for the other nodes, and the connections to reset.
    pub fn count(
        &mut self,
        now: Instant,
        served: &HashSet<Connection>,
    ) -> (Vec<Message>, HashSet<Connection>) {
        let mut messages = Vec::new();
        let mut excluded = HashSet::new();

        for (address, Departure { due, handover, .. }) in &mut self.0 {
            let Some(handover) = handover else { continue };
            let mut open = 0;
            for connection in served.iter().filter(|connection| connection.service.ip() == *address) {
                if handover.excluded_clients.contains(&connection.client.ip()) {
                    handover.seen.remove(connection);
                    handover.reset += 1;
                    excluded.insert(*connection);
                    continue;
                }

                open += 1;
                if handover.seen.len() < MAX_COUNTED {
                    handover.seen.insert(*connection);
                }
            }

            if handover.open.replace(open) != Some(open) {
                messages.push(handover.offer(now, *address));
            }
            if open > 0 {
                handover.empty_since = None;
            } else if handover.taker.is_some() && now >= *handover.empty_since.get_or_insert(now) + QUIET_TIME
            {
                *due = now;
            }
        }
        (messages, excluded)
    }
}

/// The address may come back here, or go to a third node that continues the handover. Returns how long to wait for that.
fn await_other_taker(limit: Instant, handover: &mut Handover) -> Instant {
    handover.taker = None;
    handover.until.min(limit)
}

#[cfg(test)]
mod tests {
    use super::*;

    const VIP: IpAddr = IpAddr::V4(std::net::Ipv4Addr::new(192, 0, 2, 10));
    const OWN: NodeId = NodeId(1);
    const TAKER: NodeId = NodeId(2);
    const TAKER_IP: [u8; 4] = [192, 0, 2, 12];

    fn taken(forwards_to: Option<NodeId>) -> Message {
        Message::Taken { address: VIP, forwards_to, own: vec![TAKER_IP.into()] }
    }

    fn from(client: [u8; 4]) -> Connection {
        Connection { service: (VIP, 80).into(), client: (client, 4000).into() }
    }

    fn handover(now: Instant) -> Departures {
        let handover = Handover::new([192, 0, 2, 11].into(), Duration::from_secs(30), BTreeSet::new(), None);
        let mut departures = Departures::default();
        departures.begin(now, VIP, Fate::HandOver(handover));
        departures.handle_message(now, OWN, TAKER, &taken(Some(OWN)));
        departures
    }

    #[test]
    fn a_restart_resets_nothing_unless_another_node_takes_the_address() {
        let now = Instant::now();
        let mut departures = Departures::default();
        departures.begin(now, VIP, Fate::Wait { limit: RESTART_WAIT, returns: false });
        assert!(departures.take_due(now + Duration::from_secs(30)).is_empty());

        departures.handle_message(now, OWN, TAKER, &taken(None));
        assert_eq!(departures.take_due(now).len(), 1);
    }

    #[test]
    fn a_handover_ends_with_its_last_connection_and_excludes_the_takers_clients() {
        let now = Instant::now();
        let mut departures = handover(now);

        let (_, excluded) = departures.count(now, &[from([198, 51, 100, 7]), from(TAKER_IP)].into());
        assert_eq!(excluded, [from(TAKER_IP)].into());
        assert!(departures.take_due(now + Duration::from_secs(20)).is_empty());

        departures.count(now, &HashSet::new());
        assert!(departures.take_due(now).is_empty());
        departures.count(now + QUIET_TIME, &HashSet::new());
        assert_eq!(departures.take_due(now + QUIET_TIME)[&VIP].totals(&HashSet::new()), (1, 1));
    }

    #[test]
    fn a_handover_waits_for_a_slow_start_but_not_after_a_failed_one() {
        let now = Instant::now();
        let handover = Handover::new([192, 0, 2, 11].into(), Duration::from_secs(60), BTreeSet::new(), None);
        let mut departures = Departures::default();
        departures.begin(now, VIP, Fate::HandOver(handover));
        assert!(departures.take_due(now + Duration::from_secs(50)).is_empty());

        departures.handle_message(now, OWN, TAKER, &Message::Released(VIP));
        assert_eq!(departures.next_due(), Some(now + NEXT_TAKEOVER_WAIT));
    }

    #[test]
    fn a_handover_ends_when_nobody_forwards_its_connections() {
        let restarted = Message::Begin { host: Vec::new(), held: vec![VIP], is_first: true };
        for (from, message, wait) in [
            (NodeId(3), taken(Some(TAKER)), Duration::ZERO),
            (TAKER, restarted.clone(), Duration::ZERO),
            (NodeId(3), restarted, Duration::ZERO),
            (TAKER, Message::Released(VIP), NEXT_TAKEOVER_WAIT),
        ] {
            let now = Instant::now();
            let mut departures = handover(now);
            departures.handle_message(now, OWN, from, &message);
            assert_eq!(departures.next_due(), Some(now + wait), "{message:?}");
        }
    }
}
