//! Decides which of two hosts gets each TCP segment for an address that is moving between them.

use std::net::{IpAddr, SocketAddr};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use super::expressions::{
    Comparison, Header, Meta, REGISTER, Verdict, add_to_set, compare, data, forward, load_constant,
    load_field, load_meta, mask, require_member, require_non_member, verdict,
};
use super::{HOOK_INGRESS, NEW_ELEMENTS, NEW_SET, chain, commit, message, new_table, number, rule};
use crate::Result;
use crate::netlink::{Message, Socket};
use crate::packet::{ETHERTYPE_IPV4, ETHERTYPE_IPV6};
use crate::rtnl::{Link, family_and_bytes};

const CHAIN: &str = "in";
/// The set that has the moving address until the time is over. No rule matches without it.
const GATE: &str = "gate";
/// The set of the connections that stay on this host.
const OWN: &str = "own";
/// Further new connections are forwarded as a whole.
const MAX_OWN: u32 = 1 << 18;
/// So many elements fit into one attribute.
const ELEMENTS_PER_MESSAGE: usize = 1_000;

/// The table exists only while its socket is open, and no other program can flush it. Needs Linux 5.12.
const TABLE_HAS_OWNER: u32 = 2;
const SET_HAS_TIMEOUTS: u32 = 0x10;
const SET_IS_DYNAMIC: u32 = 0x20;
/// The data types by which the program `nft` prints the elements of a set.
const TYPE_IPV4: u32 = 7;
const TYPE_IPV6: u32 = 8;
const TYPE_PORT: u32 = 13;
const TYPE_BITS: u32 = 6;

const TCP_FLAGS_OFFSET: u32 = 13;
const TCP_SYN: u8 = 0x02;

/// What the rules need to know of an IP version.
struct Version {
    ethertype: u16,
    data_type: u32,
    address_bytes: u32,
    source_offset: u32,
}

impl Version {
    fn of(ip: IpAddr) -> Version {
        if ip.is_ipv4() {
            Version { ethertype: ETHERTYPE_IPV4, data_type: TYPE_IPV4, address_bytes: 4, source_offset: 12 }
        } else {
            Version { ethertype: ETHERTYPE_IPV6, data_type: TYPE_IPV6, address_bytes: 16, source_offset: 8 }
        }
    }

    /// Matches the TCP segments for the address in [`GATE`].
    fn require_segment(&self, m: Message) -> Message {
        let m = compare(load_meta(m, Meta::EtherType), Comparison::Equal, &self.ethertype.to_be_bytes());
        let destination_offset = self.source_offset + self.address_bytes;
        let m = load_field(m, REGISTER, Header::Network, destination_offset, self.address_bytes);
        let m = require_member(m, GATE);
        compare(load_meta(m, Meta::TransportProtocol), Comparison::Equal, &[libc::IPPROTO_TCP as u8])
    }

    fn require_opening_segment(&self, m: Message) -> Message {
        let m = load_field(self.require_segment(m), REGISTER, Header::Transport, TCP_FLAGS_OFFSET, 1);
        compare(mask(m, TCP_SYN), Comparison::Equal, &[TCP_SYN])
    }

    /// Loads the segment's key in [`OWN`].
    fn load_key(&self, m: Message) -> Message {
        let ports = REGISTER + self.address_bytes / 4;
        let m = load_field(m, REGISTER, Header::Network, self.source_offset, self.address_bytes);
        let m = load_field(m, ports, Header::Transport, 0, 2);
        load_field(m, ports + 1, Header::Transport, 2, 2)
    }
}

/// The key of a connection in [`OWN`]. Each port fills a register.
fn key(client: SocketAddr, port: u16) -> Vec<u8> {
    let (_, address) = family_and_bytes(client.ip());
    [&address[..], &client.port().to_be_bytes(), &[0; 2], &port.to_be_bytes(), &[0; 2]].concat()
}

fn new_set(table: &str, name: &str, id: u32, flags: u32, key_type: u32, key_bytes: u32) -> Message {
    let m = message(NEW_SET, libc::NLM_F_CREATE, table).string(2, name);
    number(number(number(number(m, 3, flags), 4, key_type), 5, key_bytes), 10, id)
}

fn new_elements(table: &str, set: &str, elements: impl FnOnce(Message) -> Message) -> Message {
    message(NEW_ELEMENTS, libc::NLM_F_CREATE, table).string(2, set).nested(3, elements)
}

/// A table whose rules end with this value, with its process, or after their time. Dropping it blocks for some milliseconds.
#[derive(Debug)]
pub struct Diversion {
    socket: Socket,
    table: String,
}

impl Diversion {
    /// Creates a table with an empty chain.
    fn begin(link: &Link, ip: IpAddr, time: Duration) -> Result<Diversion> {
        // An earlier table for the same address may not be gone yet.
        static COUNT: AtomicU32 = AtomicU32::new(0);
        let table = format!("relevo_handover_{}", COUNT.fetch_add(1, Ordering::Relaxed));

        let version = Version::of(ip);
        let (_, address) = family_and_bytes(ip);
        let timeout_ms = (time.as_millis() as u64).max(1).to_be_bytes();
        let messages = vec![
            number(new_table(&table), 2, TABLE_HAS_OWNER),
            new_set(&table, GATE, 1, SET_HAS_TIMEOUTS, version.data_type, version.address_bytes),
            new_elements(&table, GATE, |m| m.nested(1, |m| data(m, 1, &address).attribute(4, &timeout_ms))),
            chain(&table, CHAIN, HOOK_INGRESS, &link.name),
        ];

        let mut socket = Socket::open(libc::NETLINK_NETFILTER, 0)?;
        commit(&mut socket, messages)?;
        Ok(Diversion { socket, table })
    }

    /// Drops the segments that would open a connection to `ip`, so that their clients repeat them.
    pub fn drop_new_connections(link: &Link, ip: IpAddr, time: Duration) -> Result<Diversion> {
        let mut diversion = Diversion::begin(link, ip, time)?;
        let version = Version::of(ip);
        let rule =
            rule(&diversion.table, CHAIN, |m| verdict(version.require_opening_segment(m), Verdict::Drop));
        commit(&mut diversion.socket, vec![rule])?;
        Ok(diversion)
    }

    /// Passes the segments for `ip` to a neighbour, unless their connection is opened from now on or is one of `own`.
    /// Those are given by their client and their local port.
    pub fn forward_old_connections(
        link: &Link,
        ip: IpAddr,
        neighbour: IpAddr,
        own: &[(SocketAddr, u16)],
        time: Duration,
    ) -> Result<Diversion> {
        let mut diversion = Diversion::begin(link, ip, time)?;
        let Diversion { socket, table } = &mut diversion;
        let version = Version::of(ip);

        let key_type = (((version.data_type << TYPE_BITS) | TYPE_PORT) << TYPE_BITS) | TYPE_PORT;
        let set = new_set(table, OWN, 2, SET_IS_DYNAMIC, key_type, version.address_bytes + 8);
        commit(socket, vec![set.nested(9, |m| number(m, 1, MAX_OWN))])?;

        for part in own.chunks(ELEMENTS_PER_MESSAGE) {
            let append = |m: Message, (client, port): &(SocketAddr, u16)| {
                m.nested(1, |m| data(m, 1, &key(*client, *port)))
            };
            commit(socket, vec![new_elements(table, OWN, |m| part.iter().fold(m, append))])?;
        }

        let (family, address) = family_and_bytes(neighbour);
        let note_new = rule(table, CHAIN, |m| {
            let m = version.load_key(version.require_opening_segment(m));
            verdict(add_to_set(m, OWN), Verdict::Accept)
        });
        let forward_others = rule(table, CHAIN, |m| {
            let m = require_non_member(version.load_key(version.require_segment(m)), OWN);
            let m = load_constant(m, REGISTER, &link.index.to_ne_bytes());
            let m = load_constant(m, REGISTER + 4, &address);
            forward(m, REGISTER, REGISTER + 4, family)
        });
        commit(socket, vec![note_new, forward_others])?;
        Ok(diversion)
    }
}
