//! Lists and destroys the TCP sockets of other processes (`sock_diag(7)`).

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use netlink_bindings::inet_diag::{BytecodeOp, BytecodeOpCode, Hostcond, Msg, Req, ReqV2, Sockid, TcpState};

use crate::netlink::{Message, Reply, Socket};
use crate::rtnl::family_and_bytes;
use crate::{Errno, Result};

/// Unlike its successor, this request lists both address families in one pass through the kernel's table.
const LIST: u16 = 18;
const DESTROY: u16 = 21;
const FILTER_ATTRIBUTE: u16 = 1;
/// The filter for so many addresses fits into one attribute.
const ADDRESSES_PER_REQUEST: usize = 500;

/// The states in which the peer may still be waiting for this host.
const OPEN_STATES: [TcpState; 6] = [
    TcpState::SynRecv,
    TcpState::Established,
    TcpState::FinWait1,
    TcpState::CloseWait,
    TcpState::LastAck,
    TcpState::Closing,
];

/// One end of an open connection. An IPv4 connection of an IPv6 socket has IPv4 addresses here.
#[derive(Clone, Debug)]
pub struct TcpSocket {
    pub local: SocketAddr,
    pub remote: SocketAddr,
    /// The handshake is not complete, so the remote address may be forged.
    pub is_half_open: bool,
    family: u8,
    id: Sockid,
}

/// The sockets of the network namespace in which it was opened. It keeps that namespace in existence.
#[derive(Debug)]
pub struct TcpTable(Socket);

impl TcpTable {
    pub fn open() -> Result<TcpTable> {
        Ok(TcpTable(Socket::open(libc::NETLINK_SOCK_DIAG, 0)?))
    }

    /// The open sockets that have one of these addresses at either end.
    pub fn list(&mut self, addresses: &[IpAddr]) -> Result<Vec<TcpSocket>> {
        let states = OPEN_STATES.into_iter().map(|state| 1 << state as u32).sum();
        let header = Req { states, ..Req::default() };

        let mut sockets = Vec::new();
        for part in addresses.chunks(ADDRESSES_PER_REQUEST) {
            let request = Message::new(LIST, libc::NLM_F_DUMP, header.as_slice());
            let replies = self.0.request(request.attribute(FILTER_ATTRIBUTE, &filter(part)))?;
            sockets.extend(replies.iter().filter_map(parse));
        }
        Ok(sockets)
    }

    /// Resets the connection, and gives its program an error. Returns whether the socket still existed.
    ///
    /// The request names the socket's cookie. Without that, the kernel would destroy the listener in place of a socket that
    /// has been closed meanwhile.
    pub fn destroy(&mut self, socket: &TcpSocket) -> Result<bool> {
        let header = ReqV2 {
            family: socket.family,
            protocol: libc::IPPROTO_TCP as u8,
            sockid: socket.id.clone(),
            ..ReqV2::default()
        };
        match self.0.request(Message::new(DESTROY, libc::NLM_F_ACK, header.as_slice())) {
            Ok(_) => Ok(true),
            Err(Errno::NOENT | Errno::STALE) => Ok(false),
            Err(error) => Err(error),
        }
    }
}

/// A program that accepts a socket by reaching its end exactly, and rejects it by passing the end.
fn filter(addresses: &[IpAddr]) -> Vec<u8> {
    let jump_bytes = BytecodeOp::len();
    let mut program = Vec::new();

    // It is built backwards, so that the distance to the end is known.
    for ip in addresses {
        for code in [BytecodeOpCode::SaddrCond, BytecodeOpCode::DaddrCond] {
            let (family, address) = family_and_bytes(*ip);
            let host =
                Hostcond { family, prefix_len: 8 * address.len() as u8, port: -1, ..Hostcond::default() };
            let length = BytecodeOp::len() + Hostcond::len() + address.len();
            let test = BytecodeOp { code: code as u8, yes: length as u8, no: (length + jump_bytes) as u16 };

            let mut step = [test.as_slice(), host.as_slice(), &address].concat();
            if !program.is_empty() {
                let to_end = (jump_bytes + program.len()) as u16;
                let jump = BytecodeOp { code: BytecodeOpCode::Jmp as u8, yes: jump_bytes as u8, no: to_end };
                step.extend(jump.as_slice());
            }
            program.splice(..0, step);
        }
    }
    program
}

fn parse(reply: &Reply) -> Option<TcpSocket> {
    let Msg { family, state, sockid: id, .. } = Msg::new_from_slice(reply.fixed(Msg::len())?)?;
    let address = |bytes: [u8; 16]| {
        if i32::from(family) == libc::AF_INET {
            IpAddr::V4(Ipv4Addr::new(bytes[0], bytes[1], bytes[2], bytes[3]))
        } else {
            Ipv6Addr::from(bytes).to_canonical()
        }
    };

    Some(TcpSocket {
        local: SocketAddr::new(address(id.src), id.sport()),
        remote: SocketAddr::new(address(id.dst), id.dport()),
        is_half_open: state == TcpState::SynRecv as u8,
        family,
        id,
    })
}
