//! Raw Ethernet frames and IP packets.

use crate::{Errno, Result, check};
use std::os::fd::{AsFd, AsRawFd, BorrowedFd, FromRawFd, OwnedFd};

/// EtherType of ARP.
pub const ETHERTYPE_ARP: u16 = 0x0806;
/// EtherType of IPv4.
pub const ETHERTYPE_IPV4: u16 = 0x0800;
/// EtherType of IPv6.
pub const ETHERTYPE_IPV6: u16 = 0x86DD;

/// A socket for whole frames on one interface.
#[derive(Debug)]
pub struct FrameSocket {
    fd: OwnedFd,
}

impl FrameSocket {
    /// Opens the interface with this index for frames of one EtherType. Needs CAP_NET_RAW (`PERM`).
    pub fn open(index: u32, ethertype: u16) -> Result<FrameSocket> {
        let kind = libc::SOCK_RAW | libc::SOCK_CLOEXEC | libc::SOCK_NONBLOCK;
        // Protocol 0 until bound: nothing is received from other interfaces.
        // SAFETY: plain call; the returned descriptor is owned by nobody else.
        let fd = check(unsafe { libc::socket(libc::AF_PACKET, kind, 0) })?;
        // SAFETY: `fd` was just created and is not stored elsewhere.
        let fd = unsafe { OwnedFd::from_raw_fd(fd) };
        // SAFETY: sockaddr_ll is plain data for which all zeroes is valid.
        let mut address: libc::sockaddr_ll = unsafe { std::mem::zeroed() };
        address.sll_family = libc::AF_PACKET as u16;
        address.sll_protocol = ethertype.to_be();
        address.sll_ifindex = i32::try_from(index).map_err(|_| Errno::INVAL)?;
        let length = size_of::<libc::sockaddr_ll>() as libc::socklen_t;
        // SAFETY: `address` is a valid address of `length` bytes.
        check(unsafe { libc::bind(fd.as_raw_fd(), std::ptr::from_ref(&address).cast(), length) })?;
        Ok(FrameSocket { fd })
    }

    /// Sends a frame with its Ethernet header.
    pub fn send(&self, frame: &[u8]) -> Result<()> {
        crate::socket::send(&self.fd, frame).map(drop)
    }

    /// The next frame; `None` if there is none.
    pub fn receive(&self, into: &mut [u8]) -> Result<Option<usize>> {
        match crate::socket::receive(&self.fd, into) {
            Ok(n) => Ok(Some(n)),
            Err(Errno::AGAIN | Errno::INTR) => Ok(None),
            Err(e) => Err(e),
        }
    }
}

impl AsFd for FrameSocket {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.fd.as_fd()
    }
}

/// Sends IP packets and receives the headers of TCP segments on all interfaces, outside this host's firewall.
#[derive(Debug)]
pub struct SegmentSocket(socket2::Socket);

impl SegmentSocket {
    /// The bytes that are received of each packet. They include the longest IPv4 and TCP headers.
    pub const RECEIVED_BYTES: usize = 128;
    const BUFFER_BYTES: i32 = 8 << 20;

    /// Needs CAP_NET_RAW.
    pub fn open() -> std::io::Result<SegmentSocket> {
        let all_protocols = socket2::Protocol::from(i32::from((libc::ETH_P_ALL as u16).to_be()));
        let socket =
            socket2::Socket::new(socket2::Domain::PACKET, socket2::Type::DGRAM, Some(all_protocols))?;
        socket.set_nonblocking(true)?;
        socket.attach_filter(&Self::filter())?;
        crate::socket::set_buffers(&socket, Self::BUFFER_BYTES)?;
        Ok(SegmentSocket(socket))
    }

    /// A classic BPF program that accepts the TCP segments which are sent to this host.
    fn filter() -> Vec<socket2::SockFilter> {
        let step = |code: u32, skip_if_true, skip_if_false, value| {
            socket2::SockFilter::new(code as u16, skip_if_true, skip_if_false, value)
        };
        let load_fact = |fact| step(libc::BPF_LD | libc::BPF_ABS, 0, 0, (libc::SKF_AD_OFF + fact) as u32);
        let load_byte = |offset| step(libc::BPF_LD | libc::BPF_B | libc::BPF_ABS, 0, 0, offset);
        let equals = |value, if_true, if_false| step(libc::BPF_JMP | libc::BPF_JEQ, if_true, if_false, value);
        let keep = |bytes| step(libc::BPF_RET, 0, 0, bytes);

        vec![
            load_fact(libc::SKF_AD_PKTTYPE),
            equals(libc::PACKET_HOST.into(), 0, 8),
            load_fact(libc::SKF_AD_PROTOCOL),
            equals(ETHERTYPE_IPV4.into(), 0, 2),
            load_byte(9),
            equals(libc::IPPROTO_TCP as u32, 3, 4),
            equals(ETHERTYPE_IPV6.into(), 0, 3),
            load_byte(6),
            equals(libc::IPPROTO_TCP as u32, 0, 1),
            keep(Self::RECEIVED_BYTES as u32),
            keep(0),
        ]
    }

    /// Sends a packet to the neighbour with this hardware address, which is empty on a tunnel.
    pub fn send(&self, index: u32, mac: &[u8], ethertype: u16, packet: &[u8]) -> Result<()> {
        // SAFETY: sockaddr_ll is plain data for which all zeroes is valid.
        let mut address: libc::sockaddr_ll = unsafe { std::mem::zeroed() };
        address.sll_family = libc::AF_PACKET as u16;
        address.sll_protocol = ethertype.to_be();
        address.sll_ifindex = i32::try_from(index).map_err(|_| Errno::INVAL)?;
        address.sll_addr.get_mut(..mac.len()).ok_or(Errno::INVAL)?.copy_from_slice(mac);
        address.sll_halen = mac.len() as u8;

        let length = size_of::<libc::sockaddr_ll>() as libc::socklen_t;
        let address = std::ptr::from_ref(&address).cast();
        // SAFETY: `packet` and `address` are valid for their lengths during the call.
        let sent = unsafe {
            libc::sendto(self.0.as_raw_fd(), packet.as_ptr().cast(), packet.len(), 0, address, length)
        };
        if sent < 0 { Err(crate::last_errno()) } else { Ok(()) }
    }

    /// The beginning of the next packet, from its IP header; `None` if there is none.
    pub fn receive<'a>(&self, buffer: &'a mut [u8; Self::RECEIVED_BYTES]) -> Result<Option<&'a [u8]>> {
        match crate::socket::receive(&self.0, buffer) {
            Ok(length) => Ok(buffer.get(..length)),
            Err(Errno::AGAIN | Errno::INTR) => Ok(None),
            Err(error) => Err(error),
        }
    }
}

impl AsFd for SegmentSocket {
    fn as_fd(&self) -> BorrowedFd<'_> {
        self.0.as_fd()
    }
}

/// A raw socket for an IP protocol, for instance ICMPv6 neighbour advertisements. Needs CAP_NET_RAW.
pub fn raw_ip_socket(ipv6: bool, protocol: i32) -> std::io::Result<socket2::Socket> {
    let domain = if ipv6 { socket2::Domain::IPV6 } else { socket2::Domain::IPV4 };
    let socket = socket2::Socket::new(domain, socket2::Type::RAW, Some(socket2::Protocol::from(protocol)))?;
    socket.set_nonblocking(true)?;
    Ok(socket)
}
