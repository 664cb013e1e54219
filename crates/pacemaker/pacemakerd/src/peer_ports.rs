//! Finds out, without Corosync, whether Corosync has exited on the other nodes too. A host answers a datagram for a closed
//! port with an ICMP error. No answer proves nothing.

use std::collections::BTreeMap;
use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, UdpSocket};

use base::NodeId;
use corosync_client::Cmap;

const DEFAULT_PORT: u16 = 5405;
const PORT_KEY: &str = "totem.interface.0.mcastport";

/// Where Corosync listens on each node's first link.
#[derive(Debug)]
pub(crate) struct PeerPorts(BTreeMap<NodeId, SocketAddr>);

impl PeerPorts {
    /// Call while Corosync runs. `nodes` has each node's addresses in the order of the links.
    pub fn new(nodes: &[(IpAddr, NodeId)]) -> PeerPorts {
        let configured = Cmap::open().and_then(|mut cmap| cmap.find(PORT_KEY)).ok().flatten();
        let port = configured.and_then(|value| u16::try_from(value.as_u64()?).ok()).unwrap_or(DEFAULT_PORT);
        let mut ports = BTreeMap::new();
        for (ip, id) in nodes {
            ports.entry(*id).or_insert(SocketAddr::new(*ip, port));
        }
        PeerPorts(ports)
    }

    /// Whether each of these nodes has an address here.
    pub fn knows_all(&self, nodes: &[(NodeId, String)]) -> bool {
        nodes.iter().all(|(id, _)| self.0.contains_key(id))
    }

    /// Sends one empty datagram to each of these nodes; `None` if that is not possible for all.
    pub fn check(&self, nodes: impl Iterator<Item = NodeId>) -> Option<PortCheck> {
        let send = |address: &SocketAddr| {
            let any: IpAddr =
                if address.is_ipv4() { Ipv4Addr::UNSPECIFIED.into() } else { Ipv6Addr::UNSPECIFIED.into() };
            let socket = UdpSocket::bind((any, 0))?;
            socket.set_nonblocking(true)?;
            socket.connect(address)?;
            socket.send(&[]).map(|_| socket)
        };
        nodes.map(|id| send(self.0.get(&id)?).ok()).collect::<Option<_>>().map(PortCheck)
    }
}

/// The sockets for the nodes that have not answered.
#[derive(Debug)]
pub(crate) struct PortCheck(Vec<UdpSocket>);

impl PortCheck {
    pub fn are_all_closed(&mut self) -> bool {
        let is_closed = |socket: &UdpSocket| {
            socket.recv(&mut [0]).is_err_and(|error| error.kind() == ErrorKind::ConnectionRefused)
        };
        self.0.retain(|socket| !is_closed(socket));
        self.0.is_empty()
    }
}
