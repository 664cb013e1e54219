//! Tells the other nodes which connections this node serves, as differences.

use std::collections::{BTreeSet, HashSet};
use std::net::IpAddr;

use crate::{Connection, Message};

/// The most connections that a node reports, and that the others keep for it.
pub const MAX_REPORTED: usize = 100_000;
/// A longer message would be compressed, which would hold up the daemon.
const CONNECTIONS_PER_MESSAGE: usize = 500;

pub(crate) fn in_parts(connections: &[Connection], kind: fn(Vec<Connection>) -> Message) -> Vec<Message> {
    connections.chunks(CONNECTIONS_PER_MESSAGE).map(|part| kind(part.to_vec())).collect()
}

/// What the other nodes have been told.
#[derive(Debug, Default)]
pub(crate) struct Report(HashSet<Connection>);

impl Report {
    /// Reports the differences. Only the connections of the `working` addresses count as closed when they are missing,
    /// because the last segment of the others has not reached their clients.
    pub fn update(&mut self, present: &HashSet<Connection>, working: &BTreeSet<IpAddr>) -> Vec<Message> {
        let is_closed = |old: &Connection| !present.contains(old) && working.contains(&old.service.ip());
        let closed: Vec<Connection> = self.0.extract_if(is_closed).collect();

        let room = MAX_REPORTED.saturating_sub(self.0.len());
        let opened: Vec<Connection> = present.difference(&self.0).take(room).copied().collect();
        self.0.extend(&opened);

        [in_parts(&closed, Message::Closed), in_parts(&opened, Message::Opened)].concat()
    }

    pub fn is_full(&self) -> bool {
        self.0.len() >= MAX_REPORTED
    }

    /// Reports everything again, for a node that has joined.
    pub fn repeat(&self, host: Vec<IpAddr>, held: Vec<IpAddr>, is_first: bool) -> Vec<Message> {
        let mut messages = vec![Message::Begin { host, held, is_first }];
        messages.extend(in_parts(&Vec::from_iter(self.0.iter().copied()), Message::Opened));
        messages.push(Message::Complete);
        messages
    }

    pub fn abandon(&mut self, connections: &HashSet<Connection>) -> Vec<Message> {
        self.0.retain(|old| !connections.contains(old));
        in_parts(&Vec::from_iter(connections.iter().copied()), Message::Abandoned)
    }

    pub fn release(&mut self, address: IpAddr) -> Message {
        self.0.retain(|old| old.service.ip() != address);
        Message::Released(address)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn connections(ports: std::ops::Range<u32>) -> HashSet<Connection> {
        let service = "192.0.2.10:80".parse().unwrap();
        let client = |number: u32| (std::net::Ipv4Addr::from_bits(number), 4000).into();
        ports.map(|number| Connection { service, client: client(number) }).collect()
    }

    fn working() -> BTreeSet<IpAddr> {
        ["192.0.2.10".parse().unwrap()].into()
    }

    #[test]
    fn only_differences_are_sent() {
        let mut report = Report::default();
        assert_eq!(report.update(&connections(0..1_000), &working()).len(), 2);
        assert_eq!(report.update(&connections(0..1_000), &working()), []);

        let [closed, opened] = [0..1, 1_000..1_001].map(|range| Vec::from_iter(connections(range)));
        let expected = [Message::Closed(closed), Message::Opened(opened)];
        assert_eq!(report.update(&connections(1..1_001), &working()), expected);
    }

    #[test]
    fn a_socket_that_ends_without_its_address_stays_reported() {
        let mut report = Report::default();
        report.update(&connections(0..1), &working());
        assert_eq!(report.update(&HashSet::new(), &BTreeSet::new()), []);
    }

    #[test]
    fn the_report_is_bounded() {
        let mut report = Report::default();
        report.update(&connections(0..MAX_REPORTED as u32 + 10), &working());
        assert_eq!(report.0.len(), MAX_REPORTED);
    }
}
