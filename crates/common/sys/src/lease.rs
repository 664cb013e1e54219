//! Gives an address a lifetime, after which the kernel removes it.

use std::net::{IpAddr, Ipv6Addr};

use crate::Result;
use crate::linger::{REPLACE, RTA_EXPIRES};
use crate::netlink::Message;
use crate::rtnl::{Address, Rtnl, address_body, family_and_bytes};

/// The lifetime of a permanent address.
pub const FOREVER: u32 = u32::MAX;
/// Above the metrics of the kernel and of network managers, so that the route neither replaces nor hides one of theirs.
const ROUTE_METRIC: u32 = 0x5245;

/// Sets the remaining lifetime of an address. The kernel would add an address that is missing, so the caller must exclude its
/// removal.
///
/// `has_route` asks for a route to the network of an IPv6 address. The kernel's own route may be shared with other addresses
/// and would expire with this one, so an address with a lifetime gets a separate route.
pub fn set_lifetime(kernel: &mut Rtnl, address: &Address, seconds: u32, has_route: bool) -> Result<()> {
    let has_kernel_route = has_route && seconds == FOREVER;
    let flags =
        address.flags & libc::IFA_F_NODAD | if has_kernel_route { 0 } else { libc::IFA_F_NOPREFIXROUTE };
    let preferred = if address.flags & libc::IFA_F_DEPRECATED == 0 { seconds } else { 0 };
    // struct ifa_cacheinfo: the preferred and the valid lifetime, and two time stamps.
    let lifetimes = [preferred, seconds, 0, 0].map(u32::to_ne_bytes).concat();

    let (family, bytes) = family_and_bytes(address.ip);
    let change =
        Message::new(libc::RTM_NEWADDR, REPLACE, &address_body(family, address.prefix, address.index))
            .attribute(libc::IFA_LOCAL, &bytes)
            .attribute(libc::IFA_ADDRESS, &bytes)
            .attribute(libc::IFA_CACHEINFO, &lifetimes)
            .optional(libc::IFA_FLAGS, address.ip.is_ipv6().then_some(&flags.to_ne_bytes()));
    kernel.0.request(change)?;

    match address.ip {
        IpAddr::V6(ip) if has_route && !has_kernel_route => {
            kernel.0.request(route(ip, address, seconds)).map(drop)
        }
        _ => Ok(()),
    }
}

fn route(ip: Ipv6Addr, address: &Address, seconds: u32) -> Message {
    let mask = u128::MAX.unbounded_shl(128 - u32::from(address.prefix));
    // struct rtmsg.
    let mut body = [0; crate::rtnl::ROUTE_BYTES];
    body[0] = libc::AF_INET6 as u8;
    body[1] = address.prefix;
    body[4] = libc::RT_TABLE_MAIN;
    body[5] = libc::RTPROT_STATIC;
    body[7] = libc::RTN_UNICAST;

    // The index keeps the routes of two interfaces from replacing each other.
    Message::new(libc::RTM_NEWROUTE, REPLACE, &body)
        .attribute(libc::RTA_DST, &(ip.to_bits() & mask).to_be_bytes())
        .attribute(libc::RTA_OIF, &address.index.to_ne_bytes())
        .attribute(libc::RTA_PRIORITY, &ROUTE_METRIC.saturating_add(address.index).to_ne_bytes())
        .attribute(RTA_EXPIRES, &seconds.to_ne_bytes())
}
