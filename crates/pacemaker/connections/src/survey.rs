//! Finds the sockets on this host that belong to connections of virtual IPs, including those inside containers.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::io;
use std::net::{IpAddr, SocketAddr};

use sys::Errno;
use sys::conntrack::{self, Translated, Translation};
use sys::rtnl::Rtnl;
use sys::tcp::{TcpSocket, TcpTable};

use crate::Connection;
use crate::containers::{Containers, inside};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Side {
    /// The end with the virtual IP.
    Service,
    Client,
}

/// Finding the clients inside containers is costly on a host that masquerades for others.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scope {
    Services,
    ServicesAndClients,
}

pub(crate) struct End {
    pub connection: Connection,
    pub side: Side,
    pub socket: TcpSocket,
}

/// The meaning of the sockets whose addresses are translated, by their local and remote address.
type Aliases = HashMap<(SocketAddr, SocketAddr), (Connection, Side)>;

pub(crate) struct Survey {
    namespaces: Vec<(TcpTable, Vec<End>)>,
    /// The virtual IPs for which this host has lately translated the destination of a connection.
    pub translated: BTreeSet<IpAddr>,
}

impl Survey {
    pub fn take(
        virtual_ips: &BTreeSet<IpAddr>,
        scope: Scope,
        containers: &mut Containers,
    ) -> io::Result<Survey> {
        let mut survey = Survey { namespaces: Vec::new(), translated: BTreeSet::new() };
        if virtual_ips.is_empty() {
            return Ok(survey);
        }

        let aliases = survey.read_aliases(virtual_ips, scope)?;
        let mut inner: BTreeSet<IpAddr> = aliases.keys().map(|(local, _)| local.ip()).collect();
        let mut listed = virtual_ips.clone();
        if !inner.is_empty() {
            let own: BTreeSet<IpAddr> = Rtnl::open()?.addresses()?.iter().map(|address| address.ip).collect();
            listed.extend(inner.extract_if(.., |ip| own.contains(ip) || ip.is_loopback()));
        }

        let mut table = TcpTable::open()?;
        let mut ends = Vec::new();
        for socket in table.list(&Vec::from_iter(listed))? {
            match aliased(&aliases, &socket) {
                Some(end) => ends.push(end),
                None => ends.extend(direct(virtual_ips, &socket)),
            }
        }
        survey.namespaces.push((table, ends));

        for (path, addresses) in containers.with_addresses(&inner)? {
            let mut table = match inside(&path, TcpTable::open) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                other => other?,
            };
            let ends =
                table.list(&addresses)?.iter().filter_map(|socket| aliased(&aliases, socket)).collect();
            survey.namespaces.push((table, ends));
        }
        Ok(survey)
    }

    fn read_aliases(&mut self, virtual_ips: &BTreeSet<IpAddr>, scope: Scope) -> io::Result<Aliases> {
        let mut aliases = Aliases::new();
        for Translation { at_client, at_server, has_ended } in translations(Translated::Server)? {
            if !virtual_ips.contains(&at_client.server.ip()) {
                continue;
            }

            self.translated.insert(at_client.server.ip());
            if !has_ended {
                let connection = Connection { service: at_client.server, client: at_client.client };
                aliases.insert((at_server.server, at_server.client), (connection, Side::Service));
            }
        }

        if scope == Scope::ServicesAndClients {
            // A reset that arrives after this host has taken the address ends the translation, but never reaches the client.
            for Translation { at_client, at_server, .. } in translations(Translated::Client)? {
                if virtual_ips.contains(&at_server.server.ip()) {
                    let connection = Connection { service: at_server.server, client: at_server.client };
                    aliases.insert((at_client.client, at_client.server), (connection, Side::Client));
                }
            }
        }
        Ok(aliases)
    }

    pub fn ends(&self) -> impl Iterator<Item = &End> {
        self.namespaces.iter().flat_map(|(_, ends)| ends)
    }

    /// The connections whose service is on this host.
    pub fn served(&self) -> HashSet<Connection> {
        self.ends().filter(|end| end.side == Side::Service).map(|end| end.connection).collect()
    }

    /// Destroys the sockets of these connections, and returns the connections that still had one.
    pub fn destroy(&mut self, connections: &HashSet<Connection>) -> io::Result<HashSet<Connection>> {
        let mut destroyed = HashSet::new();
        for (table, ends) in &mut self.namespaces {
            for end in ends.iter().filter(|end| connections.contains(&end.connection)) {
                if table.destroy(&end.socket)? {
                    destroyed.insert(end.connection);
                }
            }
        }
        Ok(destroyed)
    }
}

/// A kernel that cannot list its translations still has ordinary sockets to find. `relevo doctor` reports the lack.
fn translations(translated: Translated) -> sys::Result<Vec<Translation>> {
    match conntrack::translations(translated) {
        Err(Errno::INVAL | Errno::OPNOTSUPP | Errno::PROTONOSUPPORT) => Ok(Vec::new()),
        other => other,
    }
}

fn aliased(aliases: &Aliases, socket: &TcpSocket) -> Option<End> {
    let (connection, side) = *aliases.get(&(socket.local, socket.remote))?;
    Some(End { connection, side, socket: socket.clone() })
}

/// A socket between two virtual IPs is an end for each of them.
fn direct(virtual_ips: &BTreeSet<IpAddr>, socket: &TcpSocket) -> impl Iterator<Item = End> {
    let candidates = [
        (Connection { service: socket.local, client: socket.remote }, Side::Service),
        (Connection { service: socket.remote, client: socket.local }, Side::Client),
    ];

    // A client on the holder has the virtual IP at both ends. Either may count as the service, but only one.
    let is_meant = |Connection { service, client }: &Connection| {
        virtual_ips.contains(&service.ip())
            && (service.ip() != client.ip() || service.port() <= client.port())
    };
    candidates.into_iter().filter(move |(connection, _)| is_meant(connection)).map(|(connection, side)| End {
        connection,
        side,
        socket: socket.clone(),
    })
}
