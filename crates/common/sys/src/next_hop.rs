//! Finds the neighbour to which the kernel would send a packet.

use std::net::IpAddr;

use crate::Result;
use crate::netlink::{Message, u32_at};
use crate::rtnl::{NEIGHBOUR_BYTES, ROUTE_BYTES, Rtnl, family_and_bytes, ip_from};

/// A router, or the destination itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct NextHop {
    /// Index of the interface.
    pub index: u32,
    pub ip: IpAddr,
}

impl Rtnl {
    /// `from` must be an address of this host, and a link-local destination needs its `interface`. Returns `None` if the
    /// destination is no other host, and an error if it is unreachable.
    pub fn next_hop(&mut self, from: IpAddr, to: IpAddr, interface: Option<u32>) -> Result<Option<NextHop>> {
        let (family, destination) = family_and_bytes(to);
        let (_, source) = family_and_bytes(from);
        let mut body = [0; ROUTE_BYTES];
        body[..3].copy_from_slice(&[family, 8 * destination.len() as u8, 8 * source.len() as u8]);

        let request = Message::new(libc::RTM_GETROUTE, 0, &body)
            .attribute(libc::RTA_DST, &destination)
            .attribute(libc::RTA_SRC, &source)
            .attribute(libc::RTA_OIF, &interface.unwrap_or(0).to_ne_bytes());
        let replies = self.0.request(request)?;

        Ok(replies.iter().find_map(|reply| {
            if reply.fixed(ROUTE_BYTES)?[7] != libc::RTN_UNICAST {
                return None;
            }
            let attribute = |kind| reply.attributes(ROUTE_BYTES).find(kind);
            let index = u32_at(attribute(libc::RTA_OIF)?, 0)?;
            Some(NextHop { index, ip: attribute(libc::RTA_GATEWAY).and_then(ip_from).unwrap_or(to) })
        }))
    }

    /// Makes the kernel ask for a neighbour's hardware address, as it would for a packet. [`Rtnl::neighbours`] then has the
    /// answer.
    pub fn resolve(&mut self, hop: NextHop) -> Result<()> {
        let (family, address) = family_and_bytes(hop.ip);
        let mut body = [0; NEIGHBOUR_BYTES];
        body[0] = family;
        body[4..8].copy_from_slice(&hop.index.to_ne_bytes());
        body[10] = libc::NTF_USE;

        let request = Message::new(libc::RTM_NEWNEIGH, libc::NLM_F_CREATE | libc::NLM_F_ACK, &body);
        self.0.request(request.attribute(libc::NDA_DST, &address)).map(drop)
    }
}
