//! TCP connections between cluster nodes and remote nodes. Data arrives in order, or waits. A process that ends closes its
//! connections; a host that loses power leaves them open until it is back and resets them.

use std::collections::VecDeque;
use std::time::Duration;

use base::NodeId;
use pacemaker_core::{Input, LinkEvent};
use remote::connection::LinkFailure;
use xml::Document;

use super::Event;
use crate::cluster::configuration::{name, number};
use crate::cluster::{Cluster, Future};

const RETRANSMISSION: Duration = Duration::from_millis(200);

/// One end of a link.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::cluster) enum Side {
    Cluster,
    Remote,
}

impl Side {
    fn other(self) -> Side {
        if self == Side::Cluster { Side::Remote } else { Side::Cluster }
    }
}

#[derive(Debug)]
enum Packet {
    Open,
    Text(String),
    Close,
}

#[derive(Debug)]
struct End {
    host: NodeId,
    /// The run of the daemon that owns the socket; `None` until the remote node has accepted it.
    life: Option<u64>,
    is_closed: bool,
    arriving: VecDeque<Packet>,
}

/// A connection.
#[derive(Debug)]
pub(in crate::cluster) struct Link {
    /// Pacemaker's number for it.
    number: u64,
    /// By [`Side`].
    ends: [End; 2],
}

impl Link {
    pub fn remote(&self) -> NodeId {
        self.ends[Side::Remote as usize].host
    }
}

impl Cluster {
    pub(in crate::cluster) fn dial(&mut self, host: NodeId, life: u64, link: u64, server: &str) {
        let Some(remote) = number(server) else { return self.fail(format!("{server} is not a host")) };
        let end = |host, life| End { host, life, is_closed: false, arriving: VecDeque::new() };
        self.remotes.last_link += 1;
        let id = self.remotes.last_link;
        self.remotes
            .links
            .insert(id, Link { number: link, ends: [end(host, Some(life)), end(remote, None)] });
        self.remotes.dialed.insert((life, link), id);
        self.post(id, Side::Remote, Packet::Open);
    }

    /// Sends a message of a cluster node, or closes its link.
    pub(in crate::cluster) fn send_to_remote(&mut self, life: u64, link: u64, text: Option<String>) {
        match (self.remotes.dialed.get(&(life, link)).copied(), text) {
            (Some(id), Some(text)) => self.post(id, Side::Remote, Packet::Text(text)),
            (Some(id), None) => self.close_link(id, Side::Cluster),
            (None, _) => {}
        }
    }

    pub(super) fn send_to_cluster(&mut self, link: u64, text: String) {
        self.post(link, Side::Cluster, Packet::Text(text));
    }

    pub(super) fn close_link(&mut self, id: u64, by: Side) {
        let Some(link) = self.remotes.links.get_mut(&id) else { return };
        if !std::mem::replace(&mut link.ends[by as usize].is_closed, true) {
            self.post(id, by.other(), Packet::Close);
        }
    }

    /// The daemon of a host has ended.
    pub(in crate::cluster) fn close_links_of(&mut self, host: NodeId) {
        let life = self.host(host).map(|host| host.life);
        let side = if self.hosts.contains_key(&host) { Side::Cluster } else { Side::Remote };
        let own = self.remotes.links.iter().filter(|(_, link)| link.ends[side as usize].life == life);
        own.map(|(id, _)| *id).collect::<Vec<_>>().into_iter().for_each(|id| self.close_link(id, side));
    }

    fn is_open(&self, end: &End) -> bool {
        !end.is_closed && end.life.is_some_and(|life| self.incarnations(end.host, life))
    }

    /// The remote node of a link that works.
    pub(super) fn connects(&self, link: &Link) -> Option<NodeId> {
        link.ends.iter().all(|end| self.is_open(end)).then_some(link.remote())
    }

    fn post(&mut self, id: u64, to: Side, packet: Packet) {
        let Some(link) = self.remotes.links.get_mut(&id) else { return };
        let arriving = &mut link.ends[to as usize].arriving;
        arriving.push_back(packet);
        if arriving.len() == 1 {
            let after = self.random.micros(50, 1_000);
            self.plan(after, Future::Remote(Event::Deliver { link: id, to }));
        }
    }

    pub(super) fn deliver(&mut self, id: u64, to: Side) {
        let Some(link) = self.remotes.links.get(&id) else { return };
        let (host, remote) = (link.ends[to as usize].host, link.remote());
        if !link.ends.iter().any(|end| self.is_open(end)) {
            return self.forget_link(id);
        }
        let is_unplugged = self.remotes.nodes.get(&remote).is_some_and(|remote| remote.is_unplugged);
        let is_stalled = self.ring.paused.contains_key(&host) || self.is_hung(host);
        if is_unplugged || is_stalled || !self.host(host).is_some_and(|host| host.is_on) {
            return self.plan(RETRANSMISSION, Future::Remote(Event::Deliver { link: id, to }));
        }
        let arrived =
            self.remotes.links.get_mut(&id).map(|link| std::mem::take(&mut link.ends[to as usize].arriving));
        arrived.into_iter().flatten().for_each(|packet| self.receive(id, to, packet));
    }

    fn forget_link(&mut self, id: u64) {
        if let Some(link) = self.remotes.links.remove(&id) {
            self.remotes.dialed.remove(&(link.ends[Side::Cluster as usize].life.unwrap_or(0), link.number));
        }
    }

    fn receive(&mut self, id: u64, to: Side, packet: Packet) {
        let Some(link) = self.remotes.links.get(&id) else { return };
        let (end, number) = (&link.ends[to as usize], link.number);
        let (host, peer) = (end.host, link.ends[to.other() as usize].host);
        if let (Side::Remote, Packet::Open) = (to, &packet) {
            return self.accept(id, host, peer);
        }
        if !self.is_open(end) {
            return self.close_link(id, to);
        }
        let event = match packet {
            Packet::Open => LinkEvent::Opened,
            Packet::Text(text) => match Document::parse(&text) {
                Ok(message) => LinkEvent::Message(message),
                Err(error) => return self.fail(format!("a message of {} is not XML: {error}", name(peer))),
            },
            Packet::Close => {
                self.forget_link(id);
                LinkEvent::Closed(LinkFailure::Broken("the peer has closed the connection".into()))
            }
        };
        match (to, event) {
            (Side::Cluster, event) => {
                self.with(host, Input::Link { link: number, event });
                self.wake(host);
            }
            (Side::Remote, LinkEvent::Message(message)) => {
                self.with_remote(host, |daemon, now_ms, wall_s| {
                    daemon.handle_message(now_ms, wall_s, id, &message)
                });
            }
            (Side::Remote, _) => {
                self.with_remote(host, |daemon, now_ms, wall_s| daemon.handle_closed(now_ms, wall_s, id))
            }
        }
    }

    fn accept(&mut self, id: u64, host: NodeId, peer: NodeId) {
        let listener =
            self.remotes.nodes.get(&host).filter(|remote| remote.daemon.is_some() && remote.is_listening);
        let Some(life) = listener.map(|remote| remote.host.life) else {
            return self.close_link(id, Side::Remote);
        };
        self.remotes.links.entry(id).and_modify(|link| link.ends[Side::Remote as usize].life = Some(life));
        self.post(id, Side::Cluster, Packet::Open);
        self.checks.has_returned(host);
        self.with_remote(host, |daemon, _, _| daemon.handle_opened(id, name(peer)));
    }
}
