//! What the two ends of an open connection see when a virtual IP moves. The test itself owns their sockets.

mod container;
mod crashes;
mod handover;
mod resets;

use std::fs::File;
use std::io::{ErrorKind, Read, Write};
use std::net::{IpAddr, SocketAddr, TcpListener, TcpStream};
use std::time::Duration;

use sys::namespace::{Kinds, enter};

use crate::common::{Cluster, cluster_over};

const IPV4: &str = "172.31.0.101";
const IPV6: &str = "fd00:31::101";
const PORT: u16 = 7000;
/// Long enough for a busy machine. A client that hangs waits for ever.
const PATIENCE: Duration = Duration::from_secs(20);
/// A connection has been reported to the other nodes after this time.
const REPORTING_TIME: Duration = Duration::from_secs(3);
/// With this, a busy machine causes no false failure verdict.
const PATIENT: &str = "totem token=10000";

/// A cluster whose first node holds both addresses.
fn serving(name: &str, nodes: u8, totem: &str, options: &str) -> Option<Cluster> {
    if !test_support::has_root() || !test_support::has_tools(&["/usr/sbin/nft"]) {
        return None;
    }

    let c = cluster_over(name, nodes, totem)?;
    let hosts = (1..=nodes).map(|number| (format!("nodo{number}"), 10 + number));
    for (host, number) in hosts.chain([("host".into(), 1)]) {
        c.ok(&host, "sysctl -qw net.ipv6.conf.eth0.disable_ipv6=0");
        c.ok(&host, &format!("ip addr add fd00:31::{number}/64 dev eth0 nodad"));
    }

    c.ok("nodo1", "pcs resource delete CLUSTER_IP");
    c.ok("nodo1", &format!("relevo vip add {IPV4} {IPV6} {options} --yes"));
    c.until("nodo1 can hold the address", |c| c.run("nodo1", "relevo vip move vip nodo1").0 == 0);
    await_holder(&c, "nodo1");
    Some(c)
}

fn await_holder(c: &Cluster, node: &str) {
    c.until(&format!("{node} holds the addresses"), |c| {
        let addresses = c.run(node, "ip -o addr show eth0").1;
        addresses.contains(IPV4) && addresses.contains(IPV6)
    });
}

fn await_event(c: &Cluster, node: &str, text: &str) {
    c.until(&format!("the event '{text}'"), |c| c.run(node, "relevo events").1.contains(text));
}

fn await_no_remains(c: &Cluster, node: &str) {
    c.until(&format!("{node} has no remains of a handover"), |c| {
        let state =
            c.ok(node, "ip addr show lo; ip rule; ip -6 rule; ip route show table all; nft list tables");
        !["lo:relevo", "21061", "relevo_handover"].iter().any(|name| state.contains(name))
    });
}

/// A network namespace, as `HOST` or as `HOST/CONTAINER`.
fn inside<T: Send>(c: &Cluster, place: &str, work: impl FnOnce() -> T + Send) -> T {
    let path = match place.split_once('/') {
        Some((host, container)) => format!("/proc/{}/root/run/netns/{container}", c.lab.pid(host).unwrap()),
        None => format!("/proc/{}/ns/net", c.lab.pid(place).unwrap()),
    };
    let namespace = File::open(path).unwrap();

    let work = || {
        enter(&namespace, Kinds::NET).unwrap();
        work()
    };
    std::thread::scope(|scope| scope.spawn(work).join().unwrap())
}

/// Gives a node the container `box`, whose port [`PORT`] is published as `port` in the way of a container runtime.
fn add_container(c: &Cluster, node: &str, port: u16) {
    let script = format!(
        "set -e
        ip netns add box
        setsid ip netns exec box sleep 600 </dev/null >/dev/null 2>&1 &
        ip link add box0 type veth peer name eth0 netns box
        ip addr add 10.88.0.1/24 dev box0
        ip link set box0 up
        ip -n box addr add 10.88.0.2/24 dev eth0
        ip -n box link set eth0 up
        ip -n box route add default via 10.88.0.1
        sysctl -qw net.ipv4.ip_forward=1
        nft 'table ip box {{
            chain in {{ type nat hook prerouting priority -100; fib daddr type local tcp dport {port} dnat to 10.88.0.2:{PORT}; }};
            chain out {{ type nat hook postrouting priority 100; ip saddr 10.88.0.2 oifname eth0 masquerade; }}; }}'"
    );
    c.ok(node, &script);
}

/// Listens on all addresses of both IP versions.
struct Server(TcpListener);

impl Server {
    fn on(c: &Cluster, place: &str) -> Server {
        let listener = inside(c, place, || TcpListener::bind(("::", PORT)).unwrap());
        listener.set_nonblocking(true).unwrap();
        Server(listener)
    }

    /// Opens a connection that must arrive at this server.
    fn connect(&self, c: &Cluster, from: &str, ip: &str, port: u16) -> Link {
        let address = SocketAddr::new(ip.parse::<IpAddr>().unwrap(), port);
        let client = inside(c, from, || TcpStream::connect_timeout(&address, PATIENCE).unwrap());

        let accepted = std::cell::OnceCell::new();
        c.until("the server has the connection", |_| {
            self.0.accept().is_ok_and(|(it, _)| accepted.set(it).is_ok())
        });
        let link = Link {
            name: format!("from {from} to {address}"),
            client,
            server: accepted.into_inner().unwrap(),
        };
        link.assert_alive();
        link
    }

    /// One connection to each address.
    fn connect_both(&self, c: &Cluster, from: &str) -> Vec<Link> {
        [IPV4, IPV6].into_iter().map(|ip| self.connect(c, from, ip, PORT)).collect()
    }
}

struct Link {
    name: String,
    client: TcpStream,
    server: TcpStream,
}

fn read_byte(mut stream: &TcpStream) -> Result<usize, ErrorKind> {
    stream.set_read_timeout(Some(PATIENCE)).unwrap();
    stream.read(&mut [0]).map_err(|error| error.kind())
}

impl Link {
    fn assert_alive(&self) {
        for (mut from, to) in [(&self.client, &self.server), (&self.server, &self.client)] {
            assert_eq!(from.write(b"x").map_err(|error| error.kind()), Ok(1), "{}", self.name);
            assert_eq!(read_byte(to), Ok(1), "{}", self.name);
        }
    }

    /// The end only waits, so it learns nothing unless it is told.
    fn assert_told(&self, end: &TcpStream, role: &str) {
        let result = read_byte(end);
        let is_told = matches!(result, Err(ErrorKind::ConnectionReset | ErrorKind::ConnectionAborted));
        assert!(is_told, "the {role} of the connection {} got {result:?}", self.name);
    }

    fn assert_client_is_told(&self) {
        self.assert_told(&self.client, "client");
    }

    fn assert_both_are_told(&self) {
        self.assert_client_is_told();
        self.assert_told(&self.server, "server");
    }
}
