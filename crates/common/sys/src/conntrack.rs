//! The TCP connections whose addresses this host translates.

use std::net::{IpAddr, SocketAddr};

use netlink_bindings::conntrack::{IterableTupleAttrs, NfCtStatus, NfCtTcpState, Nfgenmsg, OpGetDump};

use crate::Result;
use crate::netlink::{Message, Reply, Socket};

const LIST: u16 = ((libc::NFNL_SUBSYS_CTNETLINK as u16) << 8) | 1;
const COUNT_FILE: &str = "/proc/sys/net/netfilter/nf_conntrack_count";

/// The end of a connection whose address is replaced.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Translated {
    Client,
    Server,
}

/// The two addresses of a connection, as one of its ends sees them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Ends {
    pub client: SocketAddr,
    pub server: SocketAddr,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Translation {
    pub at_client: Ends,
    pub at_server: Ends,
    /// The kernel remembers a connection for some minutes after its end.
    pub has_ended: bool,
}

/// Whether the kernel tracks any connection. The file is missing while the module is not loaded, and a request would load it.
pub fn is_in_use() -> bool {
    std::fs::read_to_string(COUNT_FILE).is_ok_and(|count| count.trim() != "0")
}

pub fn translations(translated: Translated) -> Result<Vec<Translation>> {
    if !is_in_use() {
        return Ok(Vec::new());
    }

    let status = match translated {
        Translated::Client => NfCtStatus::SrcNat as u32,
        Translated::Server => NfCtStatus::DstNat as u32,
    };
    let mut body = Vec::new();
    OpGetDump::encode_request(&mut body, &Nfgenmsg::new()).push_status(status).push_status_mask(status);

    let mut socket = Socket::open(libc::NETLINK_NETFILTER, 0)?;
    let replies = socket.request(Message::new(LIST, libc::NLM_F_DUMP, &body))?;
    Ok(replies.iter().filter_map(|reply| parse(reply, status)).collect())
}

fn parse(reply: &Reply, status: u32) -> Option<Translation> {
    let (_, entry) = OpGetDump::decode_request(&reply.body);
    // Before Linux 5.15, the kernel ignores the filter.
    if entry.get_status().ok()? & status == 0 {
        return None;
    }

    let state = entry.get_protoinfo().ok()?.get_protoinfo_tcp().ok()?.get_tcp_state().ok()?;
    let (client, called) = source_and_destination(entry.get_tuple_orig().ok()?)?;
    let (server, caller) = source_and_destination(entry.get_tuple_reply().ok()?)?;
    Some(Translation {
        at_client: Ends { client, server: called },
        at_server: Ends { client: caller, server },
        has_ended: state == NfCtTcpState::TimeWait as u8 || state == NfCtTcpState::Close as u8,
    })
}

fn source_and_destination(tuple: IterableTupleAttrs<'_>) -> Option<(SocketAddr, SocketAddr)> {
    let addresses = tuple.get_tuple_ip().ok()?;
    let (source, destination): (IpAddr, IpAddr) = match addresses.get_ip_v4_src() {
        Ok(source) => (source.into(), addresses.get_ip_v4_dst().ok()?.into()),
        Err(_) => (addresses.get_ip_v6_src().ok()?.into(), addresses.get_ip_v6_dst().ok()?.into()),
    };

    let ports = tuple.get_tuple_proto().ok()?;
    Some((
        SocketAddr::new(source, ports.get_proto_src_port().ok()?),
        SocketAddr::new(destination, ports.get_proto_dst_port().ok()?),
    ))
}
