//! The expressions of a rule. Each function appends one, and a rule ends at the first test that fails.

use super::number;
use crate::netlink::Message;

/// The first of the registers, which have four bytes each. A longer value continues in the next ones.
pub(super) const REGISTER: u32 = 8;
const VERDICT_REGISTER: u32 = 0;

#[derive(Clone, Copy)]
pub(super) enum Verdict {
    Drop = 0,
    Accept = 1,
}

#[derive(Clone, Copy)]
pub(super) enum Comparison {
    Equal = 0,
    Less = 2,
}

#[derive(Clone, Copy)]
pub(super) enum Header {
    Network = 1,
    Transport = 2,
}

#[derive(Clone, Copy)]
pub(super) enum Meta {
    EtherType = 1,
    TransportProtocol = 16,
}

pub(super) fn expression(message: Message, name: &str, data: impl FnOnce(Message) -> Message) -> Message {
    message.nested(1, |m| m.string(1, name).nested(2, data))
}

/// Appends an attribute with a constant.
pub(super) fn data(message: Message, kind: u16, value: &[u8]) -> Message {
    message.nested(kind, |m| m.attribute(1, value))
}

pub(super) fn load_meta(message: Message, key: Meta) -> Message {
    expression(message, "meta", |m| number(number(m, 1, REGISTER), 2, key as u32))
}

pub(super) fn load_field(
    message: Message,
    register: u32,
    header: Header,
    offset: u32,
    length: u32,
) -> Message {
    expression(message, "payload", |m| {
        let m = number(number(m, 1, register), 2, header as u32);
        number(number(m, 3, offset), 4, length)
    })
}

pub(super) fn load_constant(message: Message, register: u32, value: &[u8]) -> Message {
    expression(message, "immediate", |m| data(number(m, 1, register), 2, value))
}

/// Keeps these bits of the first byte.
pub(super) fn mask(message: Message, bits: u8) -> Message {
    expression(message, "bitwise", |m| {
        let m = number(number(number(m, 1, REGISTER), 2, REGISTER), 3, 1);
        data(data(m, 4, &[bits]), 5, &[0])
    })
}

pub(super) fn compare(message: Message, comparison: Comparison, value: &[u8]) -> Message {
    expression(message, "cmp", |m| data(number(number(m, 1, REGISTER), 2, comparison as u32), 3, value))
}

pub(super) fn require_member(message: Message, set: &str) -> Message {
    expression(message, "lookup", |m| number(m.string(1, set), 2, REGISTER))
}

pub(super) fn require_non_member(message: Message, set: &str) -> Message {
    const INVERTED: u32 = 1;
    expression(message, "lookup", |m| number(number(m.string(1, set), 2, REGISTER), 5, INVERTED))
}

/// Ends the rule if the set is full.
pub(super) fn add_to_set(message: Message, set: &str) -> Message {
    const ADD: u32 = 0;
    expression(message, "dynset", |m| number(number(m.string(1, set), 3, ADD), 4, REGISTER))
}

/// Sends the packet to a neighbour. The registers have the index of the interface and the neighbour's address.
pub(super) fn forward(
    message: Message,
    interface_register: u32,
    address_register: u32,
    family: u8,
) -> Message {
    expression(message, "fwd", |m| {
        number(number(number(m, 1, interface_register), 2, address_register), 3, family.into())
    })
}

pub(super) fn verdict(message: Message, verdict: Verdict) -> Message {
    expression(message, "immediate", |m| {
        number(m, 1, VERDICT_REGISTER).nested(2, |m| m.nested(2, |m| number(m, 1, verdict as u32)))
    })
}
