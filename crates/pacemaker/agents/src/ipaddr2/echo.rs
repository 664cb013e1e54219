//! ICMP echo requests (RFC 792, RFC 4443 section 4).

use std::collections::BTreeSet;
use std::io;
use std::net::{IpAddr, SocketAddr, SocketAddrV6, UdpSocket};
use std::time::{Duration, Instant};

use rustix::net::{AddressFamily, SocketFlags, SocketType, ipproto};
use sys::poll::{Interest, wait_one};
use sys::rtnl::Link;

/// Type, code, checksum, identifier and sequence number. The kernel fills in the checksum of ICMPv6.
const REQUEST_V4: [u8; 8] = [8, 0, 0xf7, 0xfd, 0, 1, 0, 1];
const REQUEST_V6: [u8; 8] = [128, 0, 0, 0, 0, 1, 0, 1];
const REPLY_V4: u8 = 0;
const REPLY_V6: u8 = 129;

/// Those of these addresses of one family that answer within `wait`.
///
/// # Errors
/// If the requests cannot be sent.
pub fn responders(link: &Link, addresses: &[IpAddr], wait: Duration) -> io::Result<BTreeSet<IpAddr>> {
    let mut found = BTreeSet::new();
    let (family, protocol) = match addresses.first() {
        Some(IpAddr::V4(_)) => (AddressFamily::INET, ipproto::ICMP),
        Some(IpAddr::V6(_)) => (AddressFamily::INET6, ipproto::ICMPV6),
        None => return Ok(found),
    };

    // A raw socket is used like any other datagram socket.
    let flags = SocketFlags::CLOEXEC | SocketFlags::NONBLOCK;
    let socket = UdpSocket::from(rustix::net::socket_with(family, SocketType::RAW, flags, Some(protocol))?);
    for &ip in addresses {
        match ip {
            IpAddr::V4(_) => socket.send_to(&REQUEST_V4, SocketAddr::new(ip, 0))?,
            IpAddr::V6(ip) => socket.send_to(&REQUEST_V6, SocketAddrV6::new(ip, 0, 0, link.index))?,
        };
    }

    let deadline = Instant::now() + wait;
    while found.len() < addresses.len()
        && let Some(left) = deadline.checked_duration_since(Instant::now())
    {
        wait_one(&socket, Interest::READ, Some(left))?;
        let mut packet = [0; 64];
        let Ok((_, sender)) = socket.recv_from(&mut packet) else { continue };

        // Only an IPv4 packet arrives with its header.
        let is_reply = match sender {
            SocketAddr::V4(_) => packet[usize::from(packet[0] & 0xf) * 4] == REPLY_V4,
            SocketAddr::V6(_) => packet[0] == REPLY_V6,
        };
        if is_reply && addresses.contains(&sender.ip()) {
            found.insert(sender.ip());
        }
    }
    Ok(found)
}
