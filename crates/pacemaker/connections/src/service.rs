//! The part that runs in the daemon's event loop. It takes time only for an address with a handover, whose former holder
//! serves the clients meanwhile.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::IpAddr;
use std::sync::mpsc::{SyncSender, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use base::NodeId;
use sys::linger;
use sys::nft::Diversion;
use sys::rtnl::Link;

use crate::containers::Containers;
use crate::departures::{Fate, Handover, NETWORK_WAIT, RESTART_WAIT, RETURN_WAIT};
use crate::handovers::{self, Handovers};
use crate::keeper::{Input, Keeper};
use crate::network::Network;
use crate::orphans::SILENCE;
use crate::survey::{Scope, Survey};
use crate::{Message, Node, Output, support};

/// The inputs that may wait for the thread. It is stuck if there are more, and they are dropped.
const MAX_WAITING: usize = 4_096;
/// How long an exit waits for the last resets.
const EXIT_WAIT: Duration = Duration::from_secs(2);
/// What a handover installs in the kernel lasts this much longer than the handover, so that the last resets can be sent.
const KERNEL_MARGIN: Duration = Duration::from_secs(3);

/// Where an address goes after its stop.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Destination {
    /// It starts here again.
    Here,
    /// It moves by plan to this node, and its connections have this time to finish.
    Handover { node: String, time: Duration },
    /// A fault has stopped it, and the cluster has chosen no other node.
    Undecided,
    /// This node was cut off or has stalled, and is preferred, so the address comes back even from another node.
    Returning,
    /// It moves without a handover, or is stopped on purpose.
    Away,
}

pub struct Connections {
    node: NodeId,
    keeper: SyncSender<Input>,
    translated: Arc<Mutex<BTreeSet<IpAddr>>>,
    configured: BTreeSet<IpAddr>,
    members: Vec<NodeId>,
    /// The members that take part. An earlier release does not.
    partners: BTreeMap<NodeId, String>,
    /// The other node that holds each address, as far as it has said so.
    holders: BTreeMap<IpAddr, NodeId>,
    has_loaded_modules: bool,
    handovers: Handovers,
    saved: Option<Handovers>,
    /// The addresses whose stop is running.
    stopping: BTreeMap<IpAddr, Fate>,
    /// The addresses that may still have connections from an earlier time on this node.
    has_stopped: BTreeSet<IpAddr>,
    /// For each address, the former holder to which this node forwards. That lasts as long as the handover, even after a stop
    /// of the address, because this node would otherwise reset the connections.
    forwardings: BTreeMap<IpAddr, (NodeId, Diversion)>,
    /// See [`Connections::decline_handovers`].
    declined: BTreeSet<IpAddr>,
}

impl Connections {
    /// # Errors
    /// If the thread cannot be started.
    pub fn start(node: Node, output: impl Fn(Output) + Send + 'static) -> io::Result<Connections> {
        let (sender, receiver) = sync_channel(MAX_WAITING);
        let translated = Arc::default();
        let id = node.id;
        let keeper = Keeper::new(node, Box::new(output), sender.clone(), Arc::clone(&translated));
        std::thread::Builder::new().name("connections".into()).spawn(move || keeper.run(&receiver))?;

        Ok(Connections {
            node: id,
            keeper: sender,
            translated,
            configured: BTreeSet::new(),
            members: Vec::new(),
            partners: BTreeMap::new(),
            holders: BTreeMap::new(),
            has_loaded_modules: false,
            handovers: Handovers::default(),
            saved: None,
            stopping: BTreeMap::new(),
            has_stopped: BTreeSet::new(),
            forwardings: BTreeMap::new(),
            declined: BTreeSet::new(),
        })
    }

    fn tell(&self, input: Input) {
        // The daemon must not wait for a thread that is stuck.
        let _ = self.keeper.try_send(input);
    }

    /// Call with the addresses of all virtual IPs.
    pub fn configure(&mut self, addresses: BTreeSet<IpAddr>) {
        if addresses != self.configured {
            self.has_stopped.retain(|address| addresses.contains(address));
            self.configured.clone_from(&addresses);
            self.tell(Input::Configured(addresses));
        }
    }

    /// The kernel loads its modules at their first use, which must not happen while an address moves.
    pub fn expect_handovers(&mut self) {
        if !std::mem::replace(&mut self.has_loaded_modules, true) {
            // A handover that lacks a feature logs that itself.
            let _ = std::thread::Builder::new().spawn(support::missing);
        }
    }

    /// Ends the present handovers of this node, and any later ones, after this time from now.
    pub fn end_handovers_within(&self, time: Duration) {
        self.tell(Input::Deadline(Instant::now() + time));
    }

    /// Call while this node shuts down. Returns the messages that keep a former holder from waiting for it.
    pub fn decline_handovers(&mut self) -> Vec<Message> {
        let offered = self.handovers.0.iter().filter(|it| it.node_id != self.node).map(|it| it.address);
        let untaken = offered.filter(|address| !self.forwardings.contains_key(address));
        untaken.filter(|address| self.declined.insert(*address)).map(Message::Released).collect()
    }

    /// Call when a node has been switched off or rebooted.
    pub fn handle_fencing(&self, node: &str) {
        self.tell(Input::Fenced(node.into()));
    }

    #[must_use]
    pub fn is_configured(&self, address: IpAddr) -> bool {
        self.configured.contains(&address)
    }

    /// `dead` are the nodes that Corosync has just removed.
    pub fn handle_members(&mut self, present: &[NodeId], dead: &[NodeId]) {
        self.members = present.to_vec();
        self.holders.retain(|_, id| present.contains(id));
        self.partners.retain(|id, _| present.contains(id));
        self.tell(Input::Members { present: present.to_vec(), dead: dead.to_vec() });
    }

    /// Call with each message, including those of this node.
    pub fn handle_message(&mut self, from: Node, message: Message) {
        self.handovers.follow(sys::clock::monotonic_ms(), &from, &message);
        if from.id != self.node {
            self.follow_holders(from.id, &message);
            self.partners.insert(from.id, from.name.clone());
            self.tell(Input::Message { from, message });
        }
    }

    fn follow_holders(&mut self, from: NodeId, message: &Message) {
        match message {
            Message::Begin { held, .. } => self.holders.extend(held.iter().map(|address| (*address, from))),
            Message::Taken { address, .. } => drop(self.holders.insert(*address, from)),
            Message::Released(address) => self.holders.retain(|ip, holder| ip != address || *holder != from),
            _ => {}
        }
    }

    /// Ends what has become obsolete. Call after each message, and at least once a second.
    ///
    /// # Errors
    /// If a change of the handovers cannot be saved, so that commands do not wait for them.
    pub fn review(&mut self) -> io::Result<()> {
        self.handovers.retain_current(sys::clock::monotonic_ms(), &self.members);
        if self.saved.as_ref() == Some(&self.handovers) {
            return Ok(());
        }

        let is_obsolete = |address: &IpAddr, (former, _): &mut (NodeId, Diversion)| {
            !self.handovers.0.iter().any(|it| it.address == *address && it.node_id == *former)
        };
        for (_, forwarding) in self.forwardings.extract_if(.., is_obsolete) {
            drop_in_background(forwarding);
        }
        self.saved.insert(self.handovers.clone()).save()
    }

    #[must_use]
    pub fn handovers(&self) -> &[handovers::Handover] {
        &self.handovers.0
    }

    /// # Errors
    /// If a handover is not possible. The connections are then reset.
    pub fn before_stop(&mut self, address: IpAddr, destination: &Destination) -> io::Result<()> {
        let wait = |limit| Fate::Wait { limit, returns: *destination == Destination::Returning };
        let fate = match destination {
            Destination::Here => wait(RESTART_WAIT),
            _ if self.is_configured(address) && is_cut_off(address) => wait(NETWORK_WAIT),
            Destination::Undecided if self.holders.contains_key(&address) => Fate::Reset,
            Destination::Undecided => wait(SILENCE),
            Destination::Returning => wait(RETURN_WAIT),
            Destination::Handover { .. } | Destination::Away => Fate::Reset,
        };
        self.stopping.insert(address, fate);

        if let Destination::Handover { node, time } = destination {
            let handover = self.prepare_handover(address, node, *time)?;
            self.stopping.insert(address, Fate::HandOver(handover));
        }
        Ok(())
    }

    fn prepare_handover(&self, address: IpAddr, successor: &str, time: Duration) -> io::Result<Handover> {
        if !self.partners.values().any(|name| name == successor) {
            return Err(io::Error::other(format!("{successor} runs a release without handovers")));
        }

        let network = Network::read()?;
        let Some(link) = network.interface_of(address).filter(|_| network.copies(address) == 1) else {
            return Err(io::Error::other("this node does not have it on exactly one interface"));
        };
        if !network.keeps_routes_without(address, &self.configured) {
            return Err(io::Error::other("this node has no address of its own in that network"));
        }
        let Some(via) = network.others_on(link, address).find(|ip| !self.configured.contains(ip)) else {
            return Err(io::Error::other(format!("{} has no address of its own", link.name)));
        };

        // Container runtimes translate only for the addresses that the host has, so a new connection would miss its server.
        let kernel_time = time + KERNEL_MARGIN;
        let is_translated = self.translated.lock().unwrap_or_else(PoisonError::into_inner).contains(&address);
        let gate =
            is_translated.then(|| Diversion::drop_new_connections(link, address, kernel_time)).transpose()?;

        let result = linger::allow_sending(address, kernel_time)
            .and_then(|()| linger::allow_receiving(address, &link.name, kernel_time));
        if let Err(error) = result {
            stop_lingering(address);
            return Err(error.into());
        }
        Ok(Handover::new(via, time, network.addresses.iter().map(|own| own.ip).collect(), gate))
    }

    /// Returns a message that must be sent before the result of the stop.
    pub fn after_stop(&mut self, address: IpAddr, has_succeeded: bool) -> Option<Message> {
        let fate = self.stopping.remove(&address)?;
        let offer = match &fate {
            Fate::HandOver(handover) => Some(handover.offer(Instant::now(), address)),
            _ => None,
        };
        if !has_succeeded {
            if offer.is_some() {
                stop_lingering(address);
            }
            return None;
        }

        if self.is_configured(address) {
            self.has_stopped.insert(address);
        }
        self.tell(Input::Stopped { address, fate });
        offer
    }

    /// `find_link` gives the interface on which the address will start.
    ///
    /// # Errors
    /// If this node cannot take part in a handover. The former holder then resets the connections.
    pub fn before_start(
        &mut self,
        address: IpAddr,
        find_link: impl FnOnce() -> Option<Link>,
    ) -> io::Result<()> {
        let is_offered = |it: &&handovers::Handover| it.address == address && it.node_id != self.node;
        let Some(offer) = self.handovers.0.iter().rfind(is_offered) else { return Ok(()) };
        if self.forwardings.get(&address).is_some_and(|(former, _)| *former == offer.node_id) {
            return Ok(());
        }
        let link = find_link().ok_or_else(|| io::Error::other("this node has no interface for it"))?;

        // After a move back, the connections that this node is still finishing stay here.
        let mut own = Vec::new();
        if self.has_stopped.contains(&address) {
            let survey = Survey::take(&[address].into(), Scope::Services, &mut Containers::default())?;
            own.extend(survey.served().iter().map(|it| (it.client, it.service.port())));
        }

        let time = offer.remaining() + KERNEL_MARGIN;
        let diversion = Diversion::forward_old_connections(&link, address, offer.via, &own, time)?;
        if let Some(earlier) = self.forwardings.insert(address, (offer.node_id, diversion)) {
            drop_in_background(earlier);
        }
        Ok(())
    }

    /// Returns a message that must be sent.
    pub fn after_start(&mut self, address: IpAddr, has_succeeded: bool) -> Option<Message> {
        if !has_succeeded {
            // The former holder must not wait for this node.
            let is_awaited = self.handovers.0.iter().any(|it| it.address == address);
            return (is_awaited && !self.is_handing_over(address)).then_some(Message::Released(address));
        }

        if self.is_handing_over(address) {
            stop_lingering(address);
        }
        self.holders.remove(&address);
        let forwards_to = self.forwardings.get(&address).map(|(former, _)| *former);
        self.tell(Input::Started { address, forwards_to });
        None
    }

    fn is_handing_over(&self, address: IpAddr) -> bool {
        self.handovers.0.iter().any(|it| it.address == address && it.node_id == self.node)
    }
}

impl Drop for Connections {
    fn drop(&mut self) {
        let (finished, waiting) = sync_channel(0);
        self.tell(Input::Finish(finished));
        // The channel is closed either way.
        let _ = waiting.recv_timeout(EXIT_WAIT);
        // What remains expires by itself.
        let _ = Handovers::default().save();
    }
}

/// Whether the address has lost its interface, or that has no carrier.
fn is_cut_off(address: IpAddr) -> bool {
    Network::read().is_ok_and(|network| !network.interface_of(address).is_some_and(Link::is_running))
}

/// What cannot be removed expires by itself.
fn stop_lingering(address: IpAddr) {
    let _ = linger::stop_receiving(address);
    let _ = linger::stop_sending(address);
}

/// Without a thread, the value is dropped here.
fn drop_in_background(forwarding: (NodeId, Diversion)) {
    let _ = std::thread::Builder::new().spawn(move || drop(forwarding));
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::Offer;

    #[test]
    fn a_node_that_shuts_down_declines_each_handover_once() {
        let node = |id| Node { id: NodeId(id), name: format!("n{id}") };
        let mut connections = Connections::start(node(2), |_| {}).unwrap();
        assert_eq!(connections.decline_handovers(), []);

        let address = IpAddr::from([192, 0, 2, 10]);
        let offer = Offer { address, via: [192, 0, 2, 11].into(), remaining_ms: 60_000, open: None };
        connections.handle_message(node(1), Message::Offer(offer));
        assert_eq!(connections.decline_handovers(), [Message::Released(address)]);
        assert_eq!(connections.decline_handovers(), []);

        // Dropping it would write the file of a daemon.
        std::mem::forget(connections);
    }
}
