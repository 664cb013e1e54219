//! The lower bound for a round trip: a message goes from a client over a local socket to a relay, over the network to the
//! other host's relay and client, and back. There is no ordering, and every process sleeps until woken, as clients and
//! Corosync do.

use std::io;
use std::net::UdpSocket;
use std::os::linux::net::SocketAddrExt;
use std::os::unix::net::{SocketAddr, UnixDatagram};
use std::time::{Duration, Instant};

/// Socket names in a host's own namespace.
const RELAY: &str = "relevo-bench-relay";
const CLIENT: &str = "relevo-bench-client";
const PORT: u16 = 5999;
const MESSAGE_BYTES: usize = 64;
/// The pause between two messages, as in the ring benchmark.
const REST: Duration = Duration::from_millis(37);
/// The receive timeout, after which the deadline is checked.
const LOOK: Duration = Duration::from_millis(200);

fn local(name: &str) -> io::Result<SocketAddr> {
    SocketAddr::from_abstract_name(name)
}

fn bound(name: &str) -> io::Result<UnixDatagram> {
    let socket = UnixDatagram::bind_addr(&local(name)?)?;
    socket.set_read_timeout(Some(LOOK))?;
    Ok(socket)
}

/// True if the error is a timeout.
fn is_late(error: &io::Error) -> bool {
    matches!(error.kind(), io::ErrorKind::WouldBlock | io::ErrorKind::TimedOut)
}

/// Calls `step` until the deadline, ignoring receive timeouts.
fn until(end: Instant, mut step: impl FnMut() -> io::Result<()>) -> io::Result<()> {
    while Instant::now() < end {
        if let Err(error) = step()
            && !is_late(&error)
        {
            return Err(error);
        }
    }
    Ok(())
}

/// Carries datagrams between this host's client and the other host's relay.
///
/// # Errors
/// On a socket error.
pub fn relay(own: &str, other: &str, millis: u64) -> io::Result<()> {
    let end = Instant::now() + Duration::from_millis(millis);
    let network = UdpSocket::bind((own, PORT))?;
    network.set_read_timeout(Some(LOOK))?;
    network.connect((other, PORT))?;
    let (here, client) = (bound(RELAY)?, local(CLIENT)?);
    std::thread::scope(|scope| {
        scope.spawn(|| {
            let mut message = [0; MESSAGE_BYTES];
            until(end, || here.recv(&mut message).and_then(|len| network.send(&message[..len])).map(drop))
        });
        let mut message = [0; MESSAGE_BYTES];
        until(end, || {
            network.recv(&mut message).and_then(|len| here.send_to_addr(&message[..len], &client)).map(drop)
        })
    })
}

/// Echoes each message.
///
/// # Errors
/// On a socket error.
pub fn echo(millis: u64) -> io::Result<()> {
    let (socket, relay) = (bound(CLIENT)?, local(RELAY)?);
    let mut message = [0; MESSAGE_BYTES];
    until(Instant::now() + Duration::from_millis(millis), || {
        socket.recv(&mut message).and_then(|len| socket.send_to_addr(&message[..len], &relay)).map(drop)
    })
}

/// Prints the duration of each of `count` round trips, in µs.
///
/// # Errors
/// On a socket error.
pub fn ping(count: u64) -> io::Result<()> {
    let (socket, relay) = (bound(CLIENT)?, local(RELAY)?);
    let mut message = [0; MESSAGE_BYTES];
    for _ in 0..count {
        std::thread::sleep(REST);
        let start = Instant::now();
        socket.send_to_addr(&message, &relay)?;
        socket.recv(&mut message)?;
        println!("{}", start.elapsed().as_micros());
    }
    Ok(())
}
