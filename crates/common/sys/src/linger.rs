//! Lets TCP sockets use an address that their interface no longer has, while the host answers neither ARP nor neighbour
//! discovery for it.
//!
//! The kernel answers for what its table `local` lists. A lingering address has a route only in a table of its own, which a
//! rule consults for TCP segments. IPv4 sockets also need a copy of the address in order to send.

use std::net::IpAddr;
use std::time::Duration;

use crate::netlink::{Message, u32_at};
use crate::rtnl::{ROUTE_BYTES, Rtnl, address_body, family_and_bytes, ip_from};
use crate::{Errno, Result};

/// The label of the copy on the loopback interface.
pub const LABEL: &str = "lo:relevo";
/// The routing table. Its number is "RE" in ASCII.
pub const TABLE: u32 = 0x5245;
const LOOPBACK_INDEX: u32 = 1;
/// Directly after the rule for the table `local`.
const RULE_PRIORITY: u32 = 1;

const RULE_TO_TABLE: u8 = 1;
const FRA_DST: u16 = 1;
const FRA_IIFNAME: u16 = 3;
const FRA_PRIORITY: u16 = 6;
const FRA_TABLE: u16 = 15;
const FRA_IP_PROTO: u16 = 22;
pub(crate) const RTA_EXPIRES: u16 = 23;

pub(crate) const REPLACE: i32 = libc::NLM_F_CREATE | libc::NLM_F_REPLACE | libc::NLM_F_ACK;

/// Lets the sockets of this address send. The kernel ends that after `time`.
pub fn allow_sending(ip: IpAddr, time: Duration) -> Result<()> {
    if ip.is_ipv6() {
        return Ok(());
    }

    // struct ifa_cacheinfo: the preferred and the valid lifetime, and two time stamps.
    let lifetimes = [seconds(time), seconds(time), [0; 4], [0; 4]].concat();
    let copy = copy(libc::RTM_NEWADDR, REPLACE, ip).attribute(libc::IFA_CACHEINFO, &lifetimes);

    // The kernel adds a local route with the copy, and would answer ARP requests until that has been deleted. An earlier route of
    // the type `throw` hides it meanwhile. The requests are one system call, so no crash can leave either route behind.
    let append = libc::NLM_F_CREATE | libc::NLM_F_APPEND | libc::NLM_F_ACK;
    let requests = vec![
        throw_route(libc::RTM_NEWROUTE, append, ip),
        copy,
        local_route(libc::RTM_DELROUTE, libc::NLM_F_ACK, ip, libc::RT_TABLE_LOCAL.into()),
        throw_route(libc::RTM_DELROUTE, libc::NLM_F_ACK, ip),
    ];
    match Rtnl::open()?.0.batch(requests) {
        // A copy that existed already gets no new route.
        Ok(()) | Err(Errno::SRCH) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Delivers the TCP segments for this address that arrive on the interface. For IPv6 the kernel ends that after `time`; for
/// IPv4, the sockets can no longer answer once the time of [`allow_sending`] is over.
pub fn allow_receiving(ip: IpAddr, interface: &str, time: Duration) -> Result<()> {
    let expiry = seconds(time);
    let route = local_route(libc::RTM_NEWROUTE, REPLACE, ip, TABLE)
        .optional(RTA_EXPIRES, ip.is_ipv6().then_some(&expiry));
    let rule = rule(libc::RTM_NEWRULE, libc::NLM_F_CREATE | libc::NLM_F_ACK, ip)
        .string(FRA_IIFNAME, interface)
        .attribute(FRA_IP_PROTO, &[libc::IPPROTO_TCP as u8]);

    stop_receiving(ip)?;
    let mut kernel = Rtnl::open()?;
    kernel.0.request(rule)?;
    kernel.0.request(route).map(drop)
}

/// Undoes [`allow_receiving`], if it is in force.
pub fn stop_receiving(ip: IpAddr) -> Result<()> {
    let mut kernel = Rtnl::open()?;
    remove(&mut kernel, local_route(libc::RTM_DELROUTE, libc::NLM_F_ACK, ip, TABLE))?;
    remove(&mut kernel, rule(libc::RTM_DELRULE, libc::NLM_F_ACK, ip))
}

/// Undoes [`allow_sending`], if it is in force.
pub fn stop_sending(ip: IpAddr) -> Result<()> {
    if ip.is_ipv6() {
        return Ok(());
    }
    remove(&mut Rtnl::open()?, copy(libc::RTM_DELADDR, libc::NLM_F_ACK, ip))
}

/// The addresses for which [`allow_receiving`] has not been undone, whichever process has called it.
pub fn receiving() -> Result<Vec<IpAddr>> {
    let request = Message::new(libc::RTM_GETRULE, libc::NLM_F_DUMP, &[0; ROUTE_BYTES]);

    let mut addresses = Vec::new();
    for reply in Rtnl::open()?.0.request(request)? {
        let table = reply.attributes(ROUTE_BYTES).find(FRA_TABLE).and_then(|value| u32_at(value, 0));
        if table == Some(TABLE) {
            addresses.extend(reply.attributes(ROUTE_BYTES).find(FRA_DST).and_then(ip_from));
        }
    }
    Ok(addresses)
}

fn seconds(time: Duration) -> [u8; 4] {
    (time.as_secs_f64().ceil() as u32).to_ne_bytes()
}

/// It is no error if the object does not exist.
fn remove(kernel: &mut Rtnl, deletion: Message) -> Result<()> {
    match kernel.0.request(deletion) {
        Ok(_) | Err(Errno::NOENT | Errno::SRCH | Errno::ADDRNOTAVAIL) => Ok(()),
        Err(error) => Err(error),
    }
}

/// The scope keeps the kernel from choosing the copy as the source of a new connection.
fn copy(kind: u16, flags: i32, ip: IpAddr) -> Message {
    let (family, address) = family_and_bytes(ip);
    let mut body = address_body(family, 32, LOOPBACK_INDEX);
    body[3] = libc::RT_SCOPE_HOST;
    Message::new(kind, flags, &body).attribute(libc::IFA_LOCAL, &address).string(libc::IFA_LABEL, LABEL)
}

fn local_route(kind: u16, flags: i32, ip: IpAddr, table: u32) -> Message {
    let (family, address) = family_and_bytes(ip);
    // struct rtmsg. Without a protocol, a deletion also matches the kernel's own route.
    let body =
        [family, 8 * address.len() as u8, 0, 0, 0, 0, libc::RT_SCOPE_HOST, libc::RTN_LOCAL, 0, 0, 0, 0];
    Message::new(kind, flags, &body)
        .attribute(libc::RTA_DST, &address)
        .attribute(libc::RTA_OIF, &LOOPBACK_INDEX.to_ne_bytes())
        .attribute(libc::RTA_TABLE, &table.to_ne_bytes())
}

/// A route in the table `local` that ends the lookup there.
fn throw_route(kind: u16, flags: i32, ip: IpAddr) -> Message {
    let (family, address) = family_and_bytes(ip);
    // struct rtmsg.
    let body =
        [family, 32, 0, 0, libc::RT_TABLE_LOCAL, 0, libc::RT_SCOPE_UNIVERSE, libc::RTN_THROW, 0, 0, 0, 0];
    Message::new(kind, flags, &body).attribute(libc::RTA_DST, &address)
}

fn rule(kind: u16, flags: i32, ip: IpAddr) -> Message {
    let (family, address) = family_and_bytes(ip);
    // struct fib_rule_hdr.
    let body = [family, 8 * address.len() as u8, 0, 0, 0, 0, 0, RULE_TO_TABLE, 0, 0, 0, 0];
    Message::new(kind, flags, &body)
        .attribute(FRA_DST, &address)
        .attribute(FRA_PRIORITY, &RULE_PRIORITY.to_ne_bytes())
        .attribute(FRA_TABLE, &TABLE.to_ne_bytes())
}

#[cfg(test)]
mod tests {
    use std::net::{Ipv4Addr, UdpSocket};

    use super::*;
    use crate::namespace::{Kinds, unshare};

    const IP: IpAddr = IpAddr::V4(Ipv4Addr::new(192, 0, 2, 10));

    /// A socket can be bound to just those addresses for which the kernel answers ARP requests.
    fn is_local() -> bool {
        UdpSocket::bind((IP, 0)).is_ok()
    }

    fn add_and_remove_copies() {
        for _ in 0..200 {
            allow_sending(IP, Duration::from_secs(60)).unwrap();
            allow_sending(IP, Duration::from_secs(60)).unwrap();
            stop_sending(IP).unwrap();
        }
    }

    #[test]
    fn a_copy_is_not_local_at_any_moment() {
        if !test_support::has_root() {
            return;
        }

        let in_own_network = || {
            unshare(Kinds::NET).unwrap();
            Rtnl::open().unwrap().set_up(LOOPBACK_INDEX, true).unwrap();

            let copier = std::thread::spawn(add_and_remove_copies);
            while !copier.is_finished() {
                assert!(!is_local());
            }
            copier.join().unwrap();

            // No route may remain that would hide the real address.
            Rtnl::open().unwrap().0.request(copy(libc::RTM_NEWADDR, REPLACE, IP)).unwrap();
            assert!(is_local());
        };
        std::thread::spawn(in_own_network).join().unwrap();
    }
}
