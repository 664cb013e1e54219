//! The TCP segments with which a host resets a connection whose sequence numbers it does not know.
//!
//! A client accepts a reset only with the exact number that it expects next. It reveals that number in its answer to a
//! segment with SYN and ACK (RFC 5961, section 4). Unlike a plain ACK with a wrong number, that segment passes stateful
//! firewalls.

use std::net::{IpAddr, SocketAddr};

use etherparse::{LaxNetSlice, LaxSlicedPacket, PacketBuilder, PacketBuilderStep, TcpHeader, TransportSlice};

use crate::Connection;

const HOP_LIMIT: u8 = 64;
const WINDOW: u16 = 1024;

/// What a segment from a client says about its connection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Answer {
    /// The client still has it, and expects this sequence number.
    Expects(u32),
    /// The client has closed it, and may be opening another one with the same ports.
    Forgotten,
}

pub(crate) fn question(connection: Connection) -> Option<Vec<u8>> {
    build(connection, 0, |header| header.syn().ack(0))
}

pub(crate) fn reset(connection: Connection, sequence: u32) -> Option<Vec<u8>> {
    build(connection, sequence, PacketBuilderStep::rst)
}

/// `None` if the two addresses have different IP versions.
fn build(
    Connection { service, client }: Connection,
    sequence: u32,
    set_flags: impl FnOnce(PacketBuilderStep<TcpHeader>) -> PacketBuilderStep<TcpHeader>,
) -> Option<Vec<u8>> {
    let ip = match (service.ip(), client.ip()) {
        (IpAddr::V4(from), IpAddr::V4(to)) => PacketBuilder::ipv4(from.octets(), to.octets(), HOP_LIMIT),
        (IpAddr::V6(from), IpAddr::V6(to)) => PacketBuilder::ipv6(from.octets(), to.octets(), HOP_LIMIT),
        _ => return None,
    };

    let mut packet = Vec::new();
    set_flags(ip.tcp(service.port(), client.port(), sequence, WINDOW)).write_to_vec(&mut packet, &[]).ok()?;
    Some(packet)
}

/// Reads a packet that may be cut off after its headers.
pub(crate) fn read(packet: &[u8]) -> Option<(Connection, Answer)> {
    let packet = LaxSlicedPacket::from_ip(packet).ok()?;
    let (from, to): (IpAddr, IpAddr) = match packet.net? {
        LaxNetSlice::Ipv4(ip) => (ip.header().source_addr().into(), ip.header().destination_addr().into()),
        LaxNetSlice::Ipv6(ip) => (ip.header().source_addr().into(), ip.header().destination_addr().into()),
        LaxNetSlice::Arp(_) => return None,
    };
    let TransportSlice::Tcp(tcp) = packet.transport? else { return None };

    let connection = Connection {
        service: SocketAddr::new(to, tcp.destination_port()),
        client: SocketAddr::new(from, tcp.source_port()),
    };
    if tcp.syn() || tcp.rst() {
        return Some((connection, Answer::Forgotten));
    }
    tcp.ack().then(|| (connection, Answer::Expects(tcp.acknowledgment_number())))
}
