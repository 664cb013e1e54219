//! Service synchronisation after each membership change: all nodes agree on the list of services, then each node sends its
//! state and a barrier for each service.

use std::collections::{BTreeMap, BTreeSet};

use base::NodeId;
use totem::RingId;

use crate::output::Service;
use crate::wire::{Msg, View, length};

const BARRIER: u32 = 0;
const SERVICE_BUILD: u32 = 1;
const SERVICE_BUILD_SIZE: usize = 552;
const BARRIER_SIZE: usize = 32;
/// Services that one message can list.
const SERVICES_MAX: u32 = 128;

/// What the caller must do next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Step {
    /// Send the state of this service, then call [`Sync::barrier_message`]. `None` for a service that Relevo does not
    /// implement.
    Send(Option<Service>),
    /// All nodes' states for this service have arrived.
    Activate(Option<Service>),
    /// All services are done.
    Complete,
}

/// Progress of one synchronisation.
#[derive(Debug, Default)]
pub(crate) struct Sync {
    /// Completed rounds: one for the service lists, then one for each service. `None` if no synchronisation is in progress.
    rounds: Option<usize>,
    ring: RingId,
    /// Each member of the new ring, with the number of rounds that it has finished sending.
    members: BTreeMap<NodeId, usize>,
    /// Members that were with this node in the last synchronised configuration.
    trans: BTreeSet<NodeId>,
    unfinished: bool,
    /// Services whose states are still incomplete.
    services: BTreeMap<u32, Option<Service>>,
    /// The number of services whose state this node has sent.
    sent: usize,
}

impl Sync {
    /// Records the transitional configuration. A node missing from any such configuration since the last completed
    /// synchronisation counts as having left, even if it has rejoined. The local node never does, although the very first
    /// transitional configuration is empty.
    pub(crate) fn save_transitional(&mut self, me: NodeId, members: &[NodeId]) {
        let members: BTreeSet<NodeId> = members.iter().copied().collect();
        self.trans = if self.unfinished {
            self.trans.intersection(&members).copied().chain([me]).collect()
        } else {
            members
        };
        self.unfinished = true;
        self.rounds = None;
    }

    /// Starts for a new configuration; returns the message to send.
    pub(crate) fn start(&mut self, members: &[NodeId], ring: RingId) -> Vec<u8> {
        self.ring = ring;
        self.members = members.iter().map(|id| (*id, 0)).collect();
        self.services = Service::ALL
            .into_iter()
            .filter(|service| *service != Service::Cfg)
            .map(|service| (service as u32, Some(service)))
            .collect();
        self.rounds = Some(0);
        self.sent = 0;
        let ids: Vec<u32> = self.services.keys().copied().collect();
        self.ring_header(SERVICE_BUILD, SERVICE_BUILD_SIZE).u32(32, length(ids.len())).words(40, ids).done()
    }

    /// Sends the states of all services right after the list, instead of each after the previous one is complete. Relevo
    /// peers count what each node has sent; upstream nodes ignore states that arrive early.
    pub(crate) fn hurry(&mut self) -> Vec<Step> {
        self.sent = self.services.len();
        self.services.values().copied().map(Step::Send).collect()
    }

    /// Members of the new configuration that were in the old one.
    pub(crate) fn trans(&self) -> Vec<NodeId> {
        self.members.keys().copied().filter(|id| self.trans.contains(id)).collect()
    }

    pub(crate) fn ring(&self) -> RingId {
        self.ring
    }

    pub(crate) fn is_running(&self) -> bool {
        self.unfinished
    }

    fn ring_header(&self, id: u32, size: usize) -> Msg {
        // The ring id is packed here: a u32 and a u64 without padding.
        Msg::request(id, size).node(16, self.ring.rep).u64(20, self.ring.seq)
    }

    pub(crate) fn barrier_message(&self) -> Vec<u8> {
        self.ring_header(BARRIER, BARRIER_SIZE).done()
    }

    /// A message of the group `sync`; the steps are to be done in order.
    pub(crate) fn deliver(&mut self, sender: NodeId, m: View<'_>) -> Vec<Step> {
        self.try_deliver(sender, m).unwrap_or_default()
    }

    fn try_deliver(&mut self, sender: NodeId, m: View<'_>) -> Option<Vec<Step>> {
        let ring = RingId { rep: m.node(16)?, seq: m.u64(20)? };
        if ring != self.ring {
            return None;
        }
        let rounds = self.members.get_mut(&sender)?;
        match (m.u32(0)?, *rounds) {
            (SERVICE_BUILD, 0) => {
                let count = m.u32(32)?.min(SERVICES_MAX);
                for index in 0..count {
                    let id = m.u32(40 + 4 * usize::try_from(index).ok()?)?;
                    self.services.entry(id).or_insert(None);
                }
            }
            (BARRIER, 1..) => {}
            _ => return None,
        }
        *rounds += 1;
        Some(self.advance())
    }

    /// The steps to take after a member has completed a round.
    fn advance(&mut self) -> Vec<Step> {
        let mut steps = Vec::new();
        while let Some(over) = self.rounds.filter(|over| self.members.values().all(|sent| sent > over)) {
            if over > 0
                && let Some((_, done)) = self.services.pop_first()
            {
                steps.push(Step::Activate(done));
            }
            let Some((_, next)) = self.services.first_key_value() else {
                self.rounds = None;
                self.unfinished = false;
                steps.push(Step::Complete);
                break;
            };
            if self.sent == over {
                self.sent += 1;
                steps.push(Step::Send(*next));
            }
            self.rounds = Some(over + 1);
        }
        steps
    }
}
