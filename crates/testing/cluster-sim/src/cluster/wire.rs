//! The IPC messages between Pacemaker and Corosync, in their wire format.

use base::NodeId;
use bytes::Bytes;
use corosync_client::{CpgEvent, Losses, QuorumEvent};
use corosync_core::{Client, Service};
use pacemaker_core::{Group, Members};

use crate::node::{header, put};

/// An event that Corosync sends to Pacemaker.
#[derive(Debug)]
pub(crate) enum Event {
    Members(Group, Members),
    /// A message, identified by its number.
    Message {
        group: Group,
        number: u64,
    },
    Quorum {
        members: Vec<NodeId>,
        quorate: bool,
    },
}

/// The connections of one run of a Pacemaker daemon: one for each group, and one to the quorum service.
pub(crate) fn connections(life: u64) -> Vec<Client> {
    let groups =
        (0..Group::ALL.len() as u64).map(|at| Client { service: Service::Cpg, conn: life * 10 + at });
    groups.chain([Client { service: Service::Quorum, conn: life * 10 }]).collect()
}

pub(crate) fn to_group(life: u64, group: Group) -> Client {
    let at = Group::ALL.iter().position(|known| *known == group).unwrap_or(0);
    Client { service: Service::Cpg, conn: life * 10 + at as u64 }
}

/// The first request on a connection: a group join, or quorum tracking.
pub(crate) fn first_request(client: Client, pid: u32) -> Bytes {
    if client.service == Service::Quorum {
        let mut request = header(1, 24);
        put(&mut request, 16, &3u32.to_ne_bytes());
        return request.into();
    }
    let name = format!("group{}", client.conn % 10);
    let mut request = header(0, 168);
    put(&mut request, 16, &(name.len() as u32).to_ne_bytes());
    put(&mut request, 24, name.as_bytes());
    put(&mut request, 152, &pid.to_ne_bytes());
    request.into()
}

/// A message for a group, by its number.
pub(crate) fn message(number: u64) -> Bytes {
    let mut request = header(2, 48);
    put(&mut request, 24, &2u32.to_ne_bytes());
    put(&mut request, 32, &8u32.to_ne_bytes());
    put(&mut request, 40, &number.to_ne_bytes());
    request.into()
}

/// Parses a Corosync event, if it is relevant to Pacemaker.
pub(crate) fn read(client: Client, bytes: &[u8]) -> Option<Event> {
    if client.service == Service::Quorum {
        return match QuorumEvent::read(bytes).ok()?? {
            QuorumEvent::State { members, quorate, .. } => Some(Event::Quorum { members, quorate }),
            _ => None,
        };
    }
    let group = *Group::ALL.get((client.conn % 10) as usize)?;
    match CpgEvent::read(bytes).ok()?? {
        CpgEvent::Membership { members, left, .. } => {
            let Losses { dead, hosts_up, after_pause, had_automatic_timeout } = Losses::of(&left);
            let nodes = members.iter().map(|member| member.node).collect();
            Some(Event::Members(group, Members { nodes, dead, hosts_up, after_pause, had_automatic_timeout }))
        }
        CpgEvent::Message { data, .. } => {
            Some(Event::Message { group, number: u64::from_ne_bytes(*data.first_chunk()?) })
        }
        CpgEvent::Ring { .. } => None,
    }
}
