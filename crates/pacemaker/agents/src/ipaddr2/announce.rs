//! Announces to neighbours that the address has moved, with gratuitous ARP or unsolicited neighbour advertisements (RFC 5227
//! section 3, RFC 4861 section 7.2.6).

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr};
use std::time::Duration;

use base::OcfExit;
use sys::packet::{ETHERTYPE_ARP, ETHERTYPE_IPV6, FrameSocket};
use sys::rtnl::{Link, Rtnl};

use super::config::{Config, DEFAULT_ARP_COUNT, DEFAULT_ARP_INTERVAL_MS};
use super::{conflict, place, served};
use crate::healthcheck::network::Interfaces;
use crate::{Outcome, network_watcher};

pub(super) const BROADCAST: [u8; 6] = [0xff; 6];
const MAC_BYTES: usize = 6;
/// How long an announcement waits for the answer of an earlier holder.
const CLAIM_WAIT: Duration = Duration::from_millis(10);
/// For this long, the announcement of a new copy is not repeated while another host answers for the address.
pub(crate) const YIELDING_TIME: Duration = Duration::from_millis(2_500);

/// Sends `count` announcements, one per `interval`. The first is sent immediately and the rest from a background thread, so
/// that the caller can report the address as up without waiting.
///
/// With `yields`, the repetitions are omitted while [another host claims the address](Sender::claimed).
pub(super) fn announce_in_background(link: &Link, ip: IpAddr, count: u32, interval: Duration, yields: bool) {
    let Some(sender) = Sender::open(link, ip.is_ipv4()).filter(|_| count > 0) else { return };
    sender.send(ip);
    // Closing a packet socket blocks for many milliseconds, so the thread does that too. On a host without free
    // processes, the first announcement has to suffice.
    let _ = std::thread::Builder::new().spawn(move || sender.repeat(ip, count - 1, interval, yields));
}

/// Wins back the neighbours after another node has had these addresses too.
pub fn reclaim(addresses: &[IpAddr]) {
    let Ok(interfaces) = Interfaces::read() else { return };
    let interval = Duration::from_millis(DEFAULT_ARP_INTERVAL_MS);
    for &ip in addresses {
        for link in interfaces.with_address(ip) {
            announce_in_background(link, ip, DEFAULT_ARP_COUNT as u32, interval, false);
        }
    }
    network_watcher::report_contested(addresses);
}

/// Those of `yielding` are omitted while [another host claims them](Sender::claimed).
pub(crate) fn announce_once(link: &Link, addresses: &[IpAddr], yielding: &[IpAddr]) {
    for family in addresses.chunk_by(|one, next| one.is_ipv4() == next.is_ipv4()) {
        let Some(sender) = Sender::open(link, family[0].is_ipv4()) else { continue };
        let claimed = sender.claimed(family.iter().copied().filter(|ip| yielding.contains(ip)));
        for ip in family.iter().filter(|ip| !claimed.contains(ip)) {
            sender.send(*ip);
        }
    }
}

struct Sender {
    link: Link,
    mac: [u8; MAC_BYTES],
    socket: FrameSocket,
}

impl Sender {
    /// It is not an error if the interface cannot send announcements (loopback, missing privilege), because the address
    /// itself is up.
    fn open(link: &Link, is_ipv4: bool) -> Option<Sender> {
        let mac = link.mac.as_slice().try_into().ok().filter(|_| !link.is_loopback())?;
        let socket =
            FrameSocket::open(link.index, if is_ipv4 { ETHERTYPE_ARP } else { ETHERTYPE_IPV6 }).ok()?;
        Some(Sender { link: link.clone(), mac, socket })
    }

    fn send(&self, ip: IpAddr) {
        for frame in frames(&self.link, self.mac, ip) {
            // The queue may be full or the link down; the next round may succeed.
            let _ = self.socket.send(&frame);
        }
    }

    /// After a brief split, the network returns before the cluster has removed the later copy of an address. Announcing that
    /// copy would reset the connections of the earlier holder.
    ///
    /// IPv6 is not probed, because the answer goes to all neighbours and would direct them to a holder that hangs.
    fn claimed(&self, addresses: impl IntoIterator<Item = IpAddr>) -> Vec<IpAddr> {
        let asked: Vec<IpAddr> = addresses.into_iter().filter(IpAddr::is_ipv4).collect();
        if asked.is_empty() {
            return asked;
        }
        // If the probe fails, announcing is the safe choice.
        let claims = conflict::ask(&self.socket, self.mac, &asked, conflict::Source::Unspecified, CLAIM_WAIT)
            .unwrap_or_default();
        claims.into_iter().map(|(ip, _)| ip).collect()
    }

    fn repeat(&self, ip: IpAddr, count: u32, interval: Duration, yields: bool) {
        for _ in 0..count {
            std::thread::sleep(interval);
            if yields && !self.claimed([ip]).is_empty() {
                continue;
            }
            // The address may have moved to another node, in which case announcing it here would misdirect traffic.
            if !is_here(&self.link, ip) {
                return;
            }
            self.send(ip);
        }
    }
}

fn is_here(link: &Link, ip: IpAddr) -> bool {
    let addresses = Rtnl::open().and_then(|mut kernel| kernel.addresses());
    addresses.is_ok_and(|all| all.iter().any(|address| address.index == link.index && address.ip == ip))
}

/// A neighbour deletes its default route if its router's advertisement lacks the Router flag (RFC 4861 section 7.2.5).
fn is_router(link: &Link) -> bool {
    let setting = std::fs::read_to_string(format!("/proc/sys/net/ipv6/conf/{}/forwarding", link.name));
    setting.is_ok_and(|value| value.trim() != "0")
}

fn frames(link: &Link, mac: [u8; 6], ip: IpAddr) -> Vec<Vec<u8>> {
    match ip {
        // Some systems learn from requests only, others from replies only.
        IpAddr::V4(ip) => vec![arp(mac, ip, 1), arp(mac, ip, 2)],
        IpAddr::V6(ip) => vec![advertisement(mac, ip, is_router(link))],
    }
}

pub(super) fn ethernet(destination: [u8; 6], source: [u8; 6], kind: u16) -> Vec<u8> {
    let mut frame = Vec::with_capacity(96);
    frame.extend(destination);
    frame.extend(source);
    frame.extend(kind.to_be_bytes());
    frame
}

/// Sender and target address are both the announced one.
fn arp(mac: [u8; 6], ip: Ipv4Addr, operation: u16) -> Vec<u8> {
    let mut frame = ethernet(BROADCAST, mac, ETHERTYPE_ARP);
    frame.extend([0, 1, 8, 0, 6, 4]);
    frame.extend(operation.to_be_bytes());
    frame.extend(mac);
    frame.extend(ip.octets());
    frame.extend(if operation == 1 { BROADCAST } else { mac });
    frame.extend(ip.octets());
    frame
}

fn advertisement(mac: [u8; 6], ip: Ipv6Addr, is_router: bool) -> Vec<u8> {
    const ROUTER: u8 = 0x80;
    const OVERRIDE: u8 = 0x20;
    const ALL_NODES: Ipv6Addr = Ipv6Addr::new(0xff02, 0, 0, 0, 0, 0, 0, 1);
    let flags = if is_router { ROUTER | OVERRIDE } else { OVERRIDE };
    // Type 136, flags, target, option "target link-layer address".
    let mut body = vec![136, 0, 0, 0, flags, 0, 0, 0];
    body.extend(ip.octets());
    body.extend([2, 1]);
    body.extend(mac);
    icmpv6(mac, ip, ALL_NODES, body)
}

/// The frame for a neighbour discovery message to a multicast group.
pub(super) fn icmpv6(mac: [u8; 6], source: Ipv6Addr, group: Ipv6Addr, mut body: Vec<u8>) -> Vec<u8> {
    let [.., a, b, c, d] = group.octets();
    let sum = checksum(source, group, &body);
    body[2..4].copy_from_slice(&sum.to_be_bytes());
    let mut frame = ethernet([0x33, 0x33, a, b, c, d], mac, ETHERTYPE_IPV6);
    frame.extend([0x60, 0, 0, 0]);
    frame.extend((body.len() as u16).to_be_bytes());
    frame.extend([58, 255]);
    frame.extend(source.octets());
    frame.extend(group.octets());
    frame.extend(body);
    frame
}

/// ICMPv6 checksum with the pseudo header of RFC 8200, section 8.1.
fn checksum(source: Ipv6Addr, destination: Ipv6Addr, body: &[u8]) -> u16 {
    let mut bytes: Vec<u8> = Vec::new();
    bytes.extend(source.octets());
    bytes.extend(destination.octets());
    bytes.extend((body.len() as u32).to_be_bytes());
    bytes.extend([0, 0, 0, 58]);
    bytes.extend(body);
    let mut sum: u32 = 0;
    for pair in bytes.chunks(2) {
        sum += u32::from(pair[0]) << 8 | pair.get(1).copied().map_or(0, u32::from);
    }
    while sum > 0xffff {
        sum = (sum & 0xffff) + (sum >> 16);
    }
    !(sum as u16)
}

/// Sends the announcements after the first, in this process.
pub(super) fn rest(kernel: &mut Rtnl, config: &Config) -> Outcome {
    let place = match place::find(kernel, config) {
        Ok(place) => place,
        Err(unplaced) => return unplaced.outcome(false),
    };
    match served(kernel, config, &place) {
        Ok(Some(_)) => {
            if let Some(sender) = Sender::open(&place.link, config.ip.is_ipv4()).filter(|_| config.count > 0)
            {
                sender.send(config.ip);
                sender.repeat(config.ip, config.count - 1, config.interval, config.is_watched);
            }
        }
        Ok(None) => return Outcome::of(OcfExit::NOT_RUNNING),
        Err(outcome) => return outcome,
    }
    Outcome::of(OcfExit::OK)
}

#[cfg(test)]
mod tests {
    use super::*;

    const MAC: [u8; 6] = [2, 0, 0, 0, 0, 9];

    #[test]
    fn removed_address_is_no_longer_announced() {
        use std::os::fd::AsFd;
        std::thread::spawn(|| {
            if sys::namespace::unshare(sys::namespace::Kinds::NET).is_err() {
                test_support::skip!("no right to make a network namespace");
                return;
            }
            let mut kernel = Rtnl::open().unwrap();
            let here = std::fs::File::open("/proc/thread-self/ns/net").unwrap();
            kernel.add_veth("near", "far", MAC, here.as_fd()).unwrap();
            let (near, far) = (kernel.link("near").unwrap(), kernel.link("far").unwrap());
            kernel.set_up(near.index, true).unwrap();
            kernel.set_up(far.index, true).unwrap();
            let seen = FrameSocket::open(near.index, ETHERTYPE_ARP).unwrap();
            let count = || {
                let mut frame = [0; 64];
                std::iter::from_fn(|| seen.receive(&mut frame).unwrap().map(drop)).count()
            };
            let ip: IpAddr = "172.31.0.100".parse().unwrap();
            kernel.add_address(far.index, ip, 16, &sys::rtnl::AddressOptions::default()).unwrap();
            let interval = Duration::from_millis(60);
            announce_in_background(&far, ip, 10, interval, false);
            std::thread::sleep(interval * 2);
            assert!(count() >= 4);
            kernel.delete_address(far.index, ip, 16).unwrap();
            // Allow for an announcement that was already in flight.
            std::thread::sleep(Duration::from_millis(5));
            count();
            std::thread::sleep(interval * 4);
            assert_eq!(count(), 0);
        })
        .join()
        .unwrap();
    }

    #[test]
    fn gratuitous_arp_names_the_address_twice() {
        let frame = arp(MAC, Ipv4Addr::new(172, 31, 0, 100), 2);
        assert_eq!(frame.len(), 42);
        assert_eq!(&frame[..6], &BROADCAST);
        assert_eq!(&frame[28..32], &[172, 31, 0, 100]);
        assert_eq!(&frame[38..42], &[172, 31, 0, 100]);
    }

    #[test]
    fn advertisement_has_a_valid_checksum() {
        let ip: Ipv6Addr = "fd00::100".parse().unwrap();
        let frame = advertisement(MAC, ip, true);
        assert_eq!([frame[58], advertisement(MAC, ip, false)[58]], [0b1010_0000, 0b0010_0000]);
        assert_eq!(frame.len(), 14 + 40 + 32);
        // Summed with its checksum in place, the message gives zero.
        let all: Ipv6Addr = "ff02::1".parse().unwrap();
        assert_eq!(checksum(ip, all, &frame[54..]), 0);
    }
}
