//! The sockets of the ring: udpu and udp in `datagram`, knet in `knet`.

mod datagram;
mod knet;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::SocketAddr;
use std::os::fd::BorrowedFd;

use base::NodeId;
use bytes::Bytes;
use corosync_core::{NodeLink, NodeLinks, Value};
use datagram::Sockets;
use knet::Links;
use socket2::Socket;
use totem::{Instant, Note, Transmit};

use crate::settings::{Settings, Transport as Kind};

/// Receive and send buffers, in bytes.
const SOCKET_BUFFER_BYTES: i32 = 8 * 1024 * 1024;
/// SO_PRIORITY "interactive".
const PRIORITY: i32 = 6;
/// The number of datagrams received per loop iteration.
const BATCH: usize = 64;
/// The number of datagrams received after a pause, when all that accumulated must be handled in one iteration.
const BATCH_AFTER_PAUSE: usize = 16_384;

/// Why the transport cannot be opened.
#[derive(Debug, thiserror::Error)]
pub enum TransportError {
    #[error("Cannot bind to {address}: {source}. Is another corosync running, or is the port in use?")]
    Bind { address: SocketAddr, source: io::Error },
    #[error("Cannot set up multicast group {group}: {source}")]
    Group { group: SocketAddr, source: io::Error },
    #[error("Cannot set up a socket: {0}")]
    Socket(#[from] io::Error),
    #[error("Cannot use the key for encryption: {0}")]
    Key(#[from] ::knet::KeyError),
    #[error(transparent)]
    Address(#[from] crate::settings::SettingsError),
}

/// What arrived in one loop iteration.
#[derive(Debug, Default)]
pub struct Received {
    /// Packets in the order in which they are to be handled: tokens after everything else.
    pub packets: Vec<Bytes>,
    /// Nodes whose host has reported that Corosync's port is closed (ICMP port unreachable).
    pub hosts_up: Vec<NodeId>,
    /// A node has become reachable.
    pub has_new_path: bool,
}

#[derive(Debug)]
enum Backend {
    Sockets(Box<Sockets>),
    Links(Box<Links>),
}

/// The transport of Totem packets.
#[derive(Debug)]
pub struct Transport(Backend);

impl Transport {
    /// Opens the sockets.
    ///
    /// # Errors
    /// When an address cannot be bound or the group cannot be joined.
    pub fn open(settings: &Settings, interface_index: u32, now: Instant) -> Result<Self, TransportError> {
        Ok(Self(match &settings.transport {
            Kind::Knet(knet) => Backend::Links(Box::new(Links::open(settings, knet, now)?)),
            _ => Backend::Sockets(Box::new(Sockets::open(settings, interface_index)?)),
        }))
    }

    /// Applies the nodes, links and keys of a reload. Returns true if there are new keys, which wait for
    /// [`Transport::activate_key`].
    ///
    /// # Errors
    /// When a link cannot be opened. Everything else has been applied.
    pub fn reconfigure(&mut self, settings: &Settings, now: Instant) -> Result<bool, TransportError> {
        match (&mut self.0, &settings.transport) {
            (Backend::Links(links), Kind::Knet(knet)) => links.reconfigure(settings, knet, now),
            (Backend::Sockets(sockets), _) => {
                sockets.set_nodes(&settings.nodes, settings.block_unlisted);
                Ok(false)
            }
            // The type of transport cannot change at run time.
            (Backend::Links(_), _) => Ok(false),
        }
    }

    /// Sends with the new key.
    pub fn activate_key(&mut self, now: Instant) {
        if let Backend::Links(links) = &mut self.0 {
            links.activate_key(now);
        }
    }

    /// Forgets the old key.
    pub fn forget_old_key(&mut self) {
        if let Backend::Links(links) = &mut self.0 {
            links.forget_old_key();
        }
    }

    /// Descriptors to poll for reading and errors.
    #[must_use]
    pub fn fds(&self) -> Vec<BorrowedFd<'_>> {
        match &self.0 {
            Backend::Sockets(sockets) => sockets.fds(),
            Backend::Links(links) => vec![links.fd()],
        }
    }

    /// The number of failed sends since the last successful one.
    #[must_use]
    pub fn send_failures(&self) -> u32 {
        match &self.0 {
            Backend::Sockets(sockets) => sockets.send_failures(),
            Backend::Links(links) => links.send_failures(),
        }
    }

    /// Sends one packet of the ring.
    pub fn send(&mut self, now: Instant, transmit: &Transmit, members: &BTreeSet<NodeId>) {
        match &mut self.0 {
            Backend::Sockets(sockets) => sockets.send(transmit, members),
            Backend::Links(links) => links.send(now, transmit),
        }
    }

    /// Must be called after the last [`Transport::send`] of a loop iteration.
    pub fn flush(&mut self, now: Instant) {
        match &mut self.0 {
            Backend::Sockets(sockets) => sockets.flush(),
            Backend::Links(links) => links.flush(now),
        }
    }

    /// Receives a bounded number of packets, or all that accumulated during a pause.
    pub fn receive(&mut self, now: Instant, everything: bool) -> Received {
        match &mut self.0 {
            Backend::Sockets(sockets) => sockets.receive(everything),
            Backend::Links(links) => links.receive(now, everything),
        }
    }

    /// When [`Transport::handle_timeout`] is to be called.
    #[must_use]
    pub fn next_deadline(&self) -> Option<Instant> {
        match &self.0 {
            Backend::Sockets(_) => None,
            Backend::Links(links) => links.next_deadline(),
        }
    }

    /// Handles expired timers, and returns what was learnt about other nodes.
    pub fn handle_timeout(&mut self, now: Instant) -> Received {
        match &mut self.0 {
            Backend::Sockets(_) => Received::default(),
            Backend::Links(links) => links.handle_timeout(now),
        }
    }

    /// Next line for the log.
    pub fn poll_note(&mut self) -> Option<Note> {
        match &mut self.0 {
            Backend::Sockets(_) => None,
            Backend::Links(links) => links.poll_note(),
        }
    }

    /// The links to all nodes as clients see them.
    #[must_use]
    pub fn links(&self, settings: &Settings, now: Instant) -> BTreeMap<NodeId, NodeLinks> {
        match &self.0 {
            Backend::Sockets(_) => plain_links(settings),
            Backend::Links(links) => links.status(settings, now),
        }
    }

    /// Resets the link statistics.
    pub fn clear_stats(&mut self) {
        if let Backend::Links(links) = &mut self.0 {
            links.clear_stats();
        }
    }

    /// Adds the statistics of the links (`stats.knet.*`).
    pub fn add_stats(&self, values: &mut BTreeMap<String, Value>, now: Instant) {
        if let Backend::Links(links) = &self.0 {
            links.add_stats(values, now);
        }
    }
}

/// udp and udpu have no link state, so the membership determines what is connected.
fn plain_links(settings: &Settings) -> BTreeMap<NodeId, NodeLinks> {
    let links = settings.nodes.iter().map(|node| {
        let link = NodeLink { address: node.address, source: None, connected: None, mtu: settings.net_mtu };
        (node.id, NodeLinks { reachable: None, links: [(0, link)].into() })
    });
    links.collect()
}

/// Sets optional socket options, ignoring errors.
fn tune(socket: &Socket) {
    let _ = sys::socket::set_buffers(socket, SOCKET_BUFFER_BYTES);
    let _ = sys::socket::set_priority(socket, PRIORITY);
}

/// Marks the packets of a bound socket with a DSCP (RFC 2474). With 0, the socket is left as it is.
fn set_dscp(socket: &std::net::UdpSocket, dscp: u8) -> std::io::Result<()> {
    if dscp == 0 {
        return Ok(());
    }

    // The two low bits of the field belong to congestion notification.
    let field = u32::from(dscp) << 2;
    let options = socket2::SockRef::from(socket);
    if socket.local_addr()?.is_ipv6() {
        options.set_tclass_v6(field)?;
    } else {
        options.set_tos_v4(field)?;
    }

    // The kernel has derived another queueing priority from the field.
    let _ = sys::socket::set_priority(socket, PRIORITY);
    Ok(())
}
