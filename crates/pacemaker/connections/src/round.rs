//! One attempt to tell the clients of connections that another node has left behind.

use std::collections::{BTreeSet, HashMap, HashSet};
use std::io;
use std::net::IpAddr;
use std::time::{Duration, Instant};

use sys::next_hop::NextHop;
use sys::packet::{ETHERTYPE_IPV4, ETHERTYPE_IPV6, SegmentSocket};
use sys::poll::{Interest, wait_one};
use sys::rtnl::{Link, Rtnl};

use crate::Connection;
use crate::containers::Containers;
use crate::network::Network;
use crate::orphans::{Outcome, Task};
use crate::segment::{self, Answer};
use crate::survey::{Scope, Side, Survey};

/// A neighbour that answers later is known in the next round.
const NEIGHBOUR_WAIT: Duration = Duration::from_millis(100);
const NEIGHBOUR_POLL: Duration = Duration::from_millis(5);
const ECHO_WAIT: Duration = Duration::from_millis(100);
/// Longer than the round trip to a distant client.
const ANSWER_WAIT: Duration = Duration::from_millis(600);
/// After so many segments the sender pauses, so that it overflows no queue on the way.
const BURST: usize = 128;
const BURST_PAUSE: Duration = Duration::from_millis(2);

/// The index of the interface, and the neighbour's hardware address.
type Path = (u32, Vec<u8>);

/// The probes come last, so that little can change between them and the first segment.
pub(crate) fn run(tasks: &[Task]) -> io::Result<Outcome> {
    let network = Network::read()?;
    let mut outcome = Outcome::default();
    let paths = find_paths(&network, tasks)?;

    let mut wanted = HashSet::new();
    for (task, is_silent) in tasks.iter().zip(find_silent(&network, tasks)?) {
        if is_silent {
            wanted.extend(&task.connections);
        } else {
            outcome.answering.insert(task.id);
        }
    }
    if wanted.is_empty() {
        return Ok(outcome);
    }

    // A connection that is opened after the survey appears on this socket.
    let socket = SegmentSocket::open()?;
    let addresses = tasks.iter().map(|task| task.address).collect();
    let mut survey = Survey::take(&addresses, Scope::ServicesAndClients, &mut Containers::default())?;
    for connection in survey.served() {
        if wanted.remove(&connection) {
            outcome.ended.insert(connection);
        }
    }

    // A segment from an address of this host would not reach a client on this host.
    let clients = survey.ends().filter(|end| end.side == Side::Client).map(|end| end.connection);
    let local: HashSet<Connection> = clients.filter(|connection| wanted.remove(connection)).collect();

    let mut exchange = Exchange { socket, paths, waiting: wanted, outcome };
    let destroyed = survey.destroy(&local);
    exchange.ask_all()?;

    // A kernel that cannot destroy sockets must not keep the other clients from being told.
    exchange.outcome.reset.extend(destroyed.unwrap_or_default());
    Ok(exchange.outcome)
}

/// For each task, whether its former holder gives no sign of life.
fn find_silent(network: &Network, tasks: &[Task]) -> io::Result<Vec<bool>> {
    let watched = || tasks.iter().filter_map(|task| Some((task.address, task.watched_host.as_ref()?)));
    let hosts: BTreeSet<IpAddr> = watched().flat_map(|(_, host)| host).copied().collect();
    let addresses: Vec<IpAddr> = watched().map(|(address, _)| address).collect();
    let Some(link) = addresses.iter().find_map(|address| network.interface_of(*address)) else {
        return Ok(tasks.iter().map(|task| task.watched_host.is_none()).collect());
    };

    let mut alive = BTreeSet::new();
    for host in hosts {
        // If the request cannot even be sent, the probe for the virtual IP decides.
        alive.extend(agents::ipaddr2::responders(link, &[host], ECHO_WAIT).unwrap_or_default());
    }
    let rivals = agents::ipaddr2::rivals(&addresses)?;

    let is_silent = |task: &Task| {
        let Some(host) = &task.watched_host else { return true };
        // Without carrier, this node would not hear an answer.
        let can_hear = network.interface_of(task.address).is_some_and(Link::is_running);
        can_hear && !rivals.contains_key(&task.address) && !host.iter().any(|ip| alive.contains(ip))
    };
    Ok(tasks.iter().map(is_silent).collect())
}

/// The path from each virtual IP to each of its clients, as far as it is known.
fn find_paths(network: &Network, tasks: &[Task]) -> io::Result<HashMap<(IpAddr, IpAddr), Path>> {
    let mut kernel = Rtnl::open()?;
    let mut hops: HashMap<(IpAddr, IpAddr), NextHop> = HashMap::new();
    for task in tasks {
        let interface = network.interface_of(task.address).map(|link| link.index);
        for client in BTreeSet::from_iter(task.connections.iter().map(|connection| connection.client.ip())) {
            let is_link_local = matches!(client, IpAddr::V6(ip) if ip.is_unicast_link_local());
            // A client without a route may have one in the next round.
            if let Ok(Some(hop)) = kernel.next_hop(task.address, client, interface.filter(|_| is_link_local))
            {
                hops.insert((task.address, client), hop);
            }
        }
    }

    let macs = resolve(&mut kernel, network, hops.values().copied().collect())?;
    Ok(hops
        .into_iter()
        .filter_map(|(ends, hop)| Some((ends, (hop.index, macs.get(&hop)?.clone()))))
        .collect())
}

/// The hardware addresses of these neighbours. It is empty on a tunnel.
fn resolve(
    kernel: &mut Rtnl,
    network: &Network,
    mut unknown: HashSet<NextHop>,
) -> io::Result<HashMap<NextHop, Vec<u8>>> {
    let needs_none = |hop: &NextHop| network.link(hop.index).is_some_and(|link| !link.has_neighbours());
    let mut macs: HashMap<NextHop, Vec<u8>> =
        unknown.extract_if(needs_none).map(|hop| (hop, Vec::new())).collect();
    for hop in &unknown {
        // The kernel's table of neighbours may be full.
        let _ = kernel.resolve(*hop);
    }

    let began = Instant::now();
    loop {
        for neighbour in kernel.neighbours()? {
            let hop = NextHop { index: neighbour.index, ip: neighbour.ip };
            if !neighbour.mac.is_empty() && unknown.remove(&hop) {
                macs.insert(hop, neighbour.mac);
            }
        }
        if unknown.is_empty() || began.elapsed() >= NEIGHBOUR_WAIT {
            return Ok(macs);
        }
        std::thread::sleep(NEIGHBOUR_POLL);
    }
}

struct Exchange {
    socket: SegmentSocket,
    paths: HashMap<(IpAddr, IpAddr), Path>,
    /// The connections whose clients have not answered.
    waiting: HashSet<Connection>,
    outcome: Outcome,
}

impl Exchange {
    fn ask_all(&mut self) -> io::Result<()> {
        for burst in Vec::from_iter(self.waiting.iter().copied()).chunks(BURST) {
            for connection in burst {
                self.send(*connection, segment::question(*connection));
            }
            self.listen(BURST_PAUSE)?;
        }

        // A busy host may need longer to read all answers.
        loop {
            let unanswered = self.waiting.len();
            self.listen(ANSWER_WAIT)?;
            if unanswered - self.waiting.len() < BURST {
                return Ok(());
            }
        }
    }

    fn send(&self, connection: Connection, packet: Option<Vec<u8>>) {
        let ethertype = if connection.service.is_ipv4() { ETHERTYPE_IPV4 } else { ETHERTYPE_IPV6 };
        if let Some((index, mac)) = self.paths.get(&(connection.service.ip(), connection.client.ip()))
            && let Some(packet) = packet
        {
            // The next round repeats what a full queue has refused.
            let _ = self.socket.send(*index, mac, ethertype, &packet);
        }
    }

    fn listen(&mut self, time: Duration) -> io::Result<()> {
        let deadline = Instant::now() + time;
        let mut buffer = [0; SegmentSocket::RECEIVED_BYTES];

        while !self.waiting.is_empty()
            && let Some(left) = deadline.checked_duration_since(Instant::now())
        {
            let Some(packet) = self.socket.receive(&mut buffer)? else {
                wait_one(&self.socket, Interest::READ, Some(left))?;
                continue;
            };
            let Some((connection, answer)) = segment::read(packet) else { continue };
            if !self.waiting.remove(&connection) {
                continue;
            }

            match answer {
                Answer::Expects(sequence) => {
                    self.send(connection, segment::reset(connection, sequence));
                    self.outcome.reset.insert(connection);
                }
                Answer::Forgotten => drop(self.outcome.ended.insert(connection)),
            }
        }
        Ok(())
    }
}
