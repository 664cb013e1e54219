//! nftables rules on single interfaces. The numbers are those of `linux/netfilter/nf_tables.h`.

mod expressions;
mod handover;
mod loss;

pub use handover::Diversion;
pub use loss::set_loss;

use crate::Result;
use crate::netlink::{Message, Socket};

const SUBSYSTEM: u16 = (libc::NFNL_SUBSYS_NFTABLES as u16) << 8;
const NEW_TABLE: u16 = SUBSYSTEM;
const DELETE_TABLE: u16 = SUBSYSTEM | 2;
const NEW_CHAIN: u16 = SUBSYSTEM | 3;
const NEW_RULE: u16 = SUBSYSTEM | 6;
const NEW_SET: u16 = SUBSYSTEM | 9;
const NEW_ELEMENTS: u16 = SUBSYSTEM | 12;
const BATCH_BEGIN: u16 = 0x10;
const BATCH_END: u16 = 0x11;
const FAMILY_NETDEV: u8 = 5;
const HOOK_INGRESS: u32 = 0;
const HOOK_EGRESS: u32 = 1;

/// struct nfgenmsg: family, version, resource id in network order.
fn general(family: u8, resource: u16) -> [u8; 4] {
    let [high, low] = resource.to_be_bytes();
    [family, 0, high, low]
}

/// Applies all messages or none.
fn commit(socket: &mut Socket, messages: Vec<Message>) -> Result<()> {
    let resource = libc::NFNL_SUBSYS_NFTABLES as u16;
    let mut all = vec![Message::new(BATCH_BEGIN, 0, &general(0, resource))];
    all.extend(messages);
    all.push(Message::new(BATCH_END, 0, &general(0, resource)));
    socket.batch(all)
}

/// The first attribute of each kind of message names the table.
fn message(kind: u16, flags: i32, table: &str) -> Message {
    Message::new(kind, flags | libc::NLM_F_ACK, &general(FAMILY_NETDEV, 0)).string(1, table)
}

fn number(message: Message, kind: u16, value: u32) -> Message {
    message.attribute(kind, &value.to_be_bytes())
}

fn new_table(table: &str) -> Message {
    message(NEW_TABLE, libc::NLM_F_CREATE, table)
}

fn chain(table: &str, name: &str, hook: u32, interface: &str) -> Message {
    let message = message(NEW_CHAIN, libc::NLM_F_CREATE, table)
        .string(3, name)
        .nested(4, |m| number(number(m, 1, hook), 2, 0).string(3, interface));
    number(message, 5, expressions::Verdict::Accept as u32).string(7, "filter")
}

fn rule(table: &str, chain: &str, expressions: impl FnOnce(Message) -> Message) -> Message {
    message(NEW_RULE, libc::NLM_F_CREATE | libc::NLM_F_APPEND, table).string(2, chain).nested(4, expressions)
}
