//! Any number of links and listeners behind one descriptor.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener, TcpStream};
use std::os::fd::{AsFd, BorrowedFd};
use std::sync::Arc;
use std::time::Duration;

use socket2::{Domain, SockRef, Socket, Type};
use sys::Errno;
use sys::clock::monotonic_ms;
use sys::poll::{EventFd, Interest, Poller, TimerFd};
use sys::tls::Side;

use crate::link::Link;
use crate::resolver::Resolver;
use crate::{Failure, Security};

/// How long an accepted peer has to authenticate, in ms (as upstream).
pub(crate) const AUTHENTICATION_MS: u64 = 10_000;
/// Accepted links that have not authenticated yet. Beyond this, the oldest one of the busiest address is closed.
pub(crate) const MAX_UNTRUSTED: usize = 64;
/// The largest message of such a link, in bytes.
const UNTRUSTED_MESSAGE_BYTES: usize = 8 << 10;
/// At most this many refusals are reported per period, so that a port scan does not fill the log.
const REFUSALS_PER_PERIOD: u32 = 10;
const REFUSAL_PERIOD_MS: u64 = 60_000;
const ACCEPTS_PER_TURN: usize = 16;
const BACKLOG: i32 = 128;
/// Rounds of polling per [`Links::dispatch`]; each serves up to 64 links.
const ROUNDS_PER_TURN: usize = 32;

const TOKEN_WAKE: u64 = u64::MAX;
const TOKEN_TIMER: u64 = u64::MAX - 1;
/// A listener's token is this plus its index. Links have smaller numbers.
const TOKEN_LISTENER: u64 = 1 << 63;

/// What has happened.
#[derive(Debug)]
pub enum Event {
    /// The handshake is complete. An accepted link must be trusted or refused in time: [`Links::trust`].
    Opened {
        link: u64,
        peer: SocketAddr,
    },
    Message {
        link: u64,
        text: String,
    },
    /// The last event of a link that was dialled or opened.
    Closed {
        link: u64,
        failure: Failure,
    },
    /// A peer was turned away before it had authenticated. `is_last`: further ones go unreported for a minute.
    Refused {
        peer: SocketAddr,
        reason: String,
        is_last: bool,
    },
}

struct Entry {
    link: Link,
    peer: SocketAddr,
    interest: Interest,
}

/// A link whose TCP connection is not made yet.
struct Dial {
    security: Security,
    port: u16,
    /// The addresses not tried yet, last first.
    addresses: Vec<IpAddr>,
    attempt: Option<(TcpStream, SocketAddr)>,
}

/// Links that this side dials, under numbers that the caller chooses, or links that it accepts. One set must not have both.
pub struct Links {
    poller: Poller,
    wake: Arc<EventFd>,
    timer: TimerFd,
    resolver: Resolver,
    max_message_bytes: usize,
    listeners: Vec<(TcpListener, Security)>,
    dials: BTreeMap<u64, Dial>,
    entries: BTreeMap<u64, Entry>,
    /// With their deadlines; the oldest comes first.
    untrusted: BTreeMap<u64, u64>,
    /// Links with new messages to send.
    unflushed: BTreeSet<u64>,
    last_accepted: u64,
    /// When the present period of refusals ends, and their number in it.
    refusals: (u64, u32),
    events: Vec<Event>,
}

impl Links {
    /// # Errors
    /// If the kernel refuses a descriptor.
    pub fn new(max_message_bytes: usize) -> Result<Links, Errno> {
        let (poller, wake, timer) = (Poller::new()?, Arc::new(EventFd::new()?), TimerFd::new()?);
        poller.add(&*wake, TOKEN_WAKE, Interest::READ)?;
        poller.add(&timer, TOKEN_TIMER, Interest::READ)?;
        Ok(Links {
            poller,
            resolver: Resolver::new(wake.clone()),
            wake,
            timer,
            max_message_bytes,
            listeners: Vec::new(),
            dials: BTreeMap::new(),
            entries: BTreeMap::new(),
            untrusted: BTreeMap::new(),
            unflushed: BTreeSet::new(),
            last_accepted: 0,
            refusals: (0, 0),
            events: Vec::new(),
        })
    }

    /// The one descriptor to poll for reading.
    pub fn fd(&self) -> BorrowedFd<'_> {
        self.poller.as_fd()
    }

    /// Accepts links on one address, or on all addresses of both IP versions. Returns where it listens.
    ///
    /// # Errors
    /// If the port is taken, or the address is not this host's.
    pub fn listen(
        &mut self,
        address: Option<IpAddr>,
        port: u16,
        security: Security,
    ) -> io::Result<SocketAddr> {
        let listener = match address {
            Some(address) => bind((address, port).into())?,
            None => bind((Ipv6Addr::UNSPECIFIED, port).into())
                .or_else(|_| bind((Ipv4Addr::UNSPECIFIED, port).into()))?,
        };
        self.poller.add(&listener, TOKEN_LISTENER + self.listeners.len() as u64, Interest::READ)?;
        let address = listener.local_addr()?;
        self.listeners.push((listener, security));
        Ok(address)
    }

    /// Links that are open stay so.
    pub fn stop_listening(&mut self) {
        for (listener, _) in std::mem::take(&mut self.listeners) {
            let _ = self.poller.remove(listener);
        }
    }

    /// Begins to connect. There is no timeout: the caller closes a link that takes too long.
    pub fn dial(&mut self, link: u64, host: &str, port: u16, security: Security) {
        debug_assert!(link < TOKEN_LISTENER);
        let has_key = security.check_key();
        self.dials.insert(link, Dial { security, port, addresses: Vec::new(), attempt: None });
        let begun = has_key.and_then(|()| match host.parse() {
            Ok(address) => self.resolved(link, vec![address]),
            Err(_) => Ok(self.resolver.ask(link, host)?),
        });
        self.conclude(link, begun);
    }

    fn resolved(&mut self, link: u64, mut addresses: Vec<IpAddr>) -> Result<(), Failure> {
        let Some(dial) = self.dials.get_mut(&link) else { return Ok(()) };
        addresses.reverse();
        dial.addresses = addresses;
        self.try_next_address(link, Failure::UnknownHost)
    }

    fn try_next_address(&mut self, link: u64, mut failure: Failure) -> Result<(), Failure> {
        let Some(dial) = self.dials.get_mut(&link) else { return Ok(()) };
        while let Some(address) = dial.addresses.pop() {
            let peer = SocketAddr::new(address, dial.port);
            match connect(peer) {
                Ok(socket) => {
                    self.poller.add(&socket, link, Interest::WRITE).map_err(io::Error::from)?;
                    dial.attempt = Some((socket, peer));
                    return Ok(());
                }
                Err(error) => failure = error.into(),
            }
        }
        Err(failure)
    }

    fn connected(&mut self, link: u64) -> Result<(), Failure> {
        let Some((socket, peer)) = self.dials.get_mut(&link).and_then(|dial| dial.attempt.take()) else {
            return Ok(());
        };
        let _ = self.poller.remove(&socket);
        if let Some(error) = socket.take_error()? {
            return self.try_next_address(link, error.into());
        }
        let Some(dial) = self.dials.remove(&link) else { return Ok(()) };
        let stream = dial.security.protect(socket, Side::Client)?;
        self.add(link, Link::new(stream, self.max_message_bytes), peer)
    }

    fn add(&mut self, id: u64, link: Link, peer: SocketAddr) -> Result<(), Failure> {
        // A header and its payload are written separately, and must not wait for each other's acknowledgement.
        link.socket().set_nodelay(true)?;
        self.poller.add(link.socket(), id, Interest::READ).map_err(io::Error::from)?;
        self.entries.insert(id, Entry { link, peer, interest: Interest::READ });
        self.advance(id)
    }

    fn accept(&mut self, index: usize) {
        for _ in 0..ACCEPTS_PER_TURN {
            let Some((listener, security)) = self.listeners.get(index) else { return };
            let Ok((socket, peer)) = listener.accept() else { return };
            let peer = SocketAddr::new(peer.ip().to_canonical(), peer.port());
            let stream = socket.set_nonblocking(true).map_err(Failure::from);
            match stream.and_then(|()| security.protect(socket, Side::Server)) {
                Ok(stream) => {
                    self.make_room();
                    self.last_accepted += 1;
                    let id = self.last_accepted;
                    self.untrusted.insert(id, monotonic_ms() + AUTHENTICATION_MS);
                    let added = self.add(id, Link::new(stream, UNTRUSTED_MESSAGE_BYTES), peer);
                    self.conclude(id, added);
                }
                Err(failure) => self.report_refusal(peer, failure.to_string()),
            }
        }
    }

    /// One host with many connections must not push out the others.
    fn make_room(&mut self) {
        if self.untrusted.len() < MAX_UNTRUSTED {
            return;
        }
        let address = |id: &u64| self.entries.get(id).map(|entry| entry.peer.ip());
        let share = |id: &&u64| self.untrusted.keys().filter(|other| address(other) == address(id)).count();
        if let Some(oldest) = self.untrusted.keys().rev().max_by_key(share).copied() {
            self.conclude(oldest, Err(Failure::Crowded));
        }
    }

    /// The peer of an accepted link has authenticated: the link may stay, and carry large messages.
    pub fn trust(&mut self, link: u64) {
        self.untrusted.remove(&link);
        if let Some(entry) = self.entries.get_mut(&link) {
            entry.link.set_limit(self.max_message_bytes);
        }
    }

    /// Closes an accepted link whose peer has failed to authenticate. Only [`Event::Refused`] may follow.
    pub fn refuse(&mut self, link: u64, reason: String) {
        if let Some(entry) = self.remove(link) {
            self.report_refusal(entry.peer, reason);
            self.wake.notify();
        }
    }

    /// Ends every link on which sent data stays unacknowledged for this long. `None` restores the system's limit.
    ///
    /// # Errors
    /// If the kernel refuses the option.
    pub fn limit_silence(&self, limit: Option<Duration>) -> io::Result<()> {
        self.entries
            .values()
            .try_for_each(|entry| SockRef::from(entry.link.socket()).set_tcp_user_timeout(limit))
    }

    /// The bytes that the link's socket has not taken yet.
    pub fn queued_bytes(&self, link: u64) -> usize {
        self.entries.get(&link).map_or(0, |entry| entry.link.queued_bytes())
    }

    /// Queues a message; [`Links::flush`] sends it.
    pub fn send(&mut self, link: u64, text: String) {
        if let Some(entry) = self.entries.get_mut(&link) {
            let queued = entry.link.queue(text);
            self.unflushed.insert(link);
            self.conclude(link, queued);
        }
    }

    /// Sends the queued messages. What the sockets do not take now follows in [`Links::dispatch`].
    pub fn flush(&mut self) {
        while let Some(link) = self.unflushed.pop_first() {
            let Some(entry) = self.entries.get_mut(&link) else { continue };
            // The many small records of a batch leave in few packets.
            let _ = rustix::net::sockopt::set_tcp_cork(entry.link.socket(), true);
            let sent = entry.link.flush();
            let _ = rustix::net::sockopt::set_tcp_cork(entry.link.socket(), false);
            let sent = sent.and_then(|()| self.watch(link));
            self.conclude(link, sent);
        }
    }

    /// Closes a link after sending what its socket takes. Events that are already queued are still reported.
    pub fn close(&mut self, link: u64) {
        if let Some(mut entry) = self.remove(link) {
            let _ = entry.link.flush();
        }
    }

    /// Does a bounded amount of work and returns what has happened. The descriptor stays readable while more is to do.
    pub fn dispatch(&mut self) -> Vec<Event> {
        self.wake.clear();
        let (mut ready, mut served) = (Vec::new(), BTreeSet::new());
        for _ in 0..ROUNDS_PER_TURN {
            if self.poller.wait(&mut ready, Some(Duration::ZERO)).is_err() {
                break;
            }
            ready.retain(|event| served.insert(event.token));
            if ready.is_empty() {
                break;
            }
            let first_accepted = self.last_accepted + 1;
            ready.iter().for_each(|event| self.serve(event.token));
            // Accepting a link was its turn, and may have opened it.
            served.extend(first_accepted..=self.last_accepted);
        }
        for (link, addresses) in self.resolver.take() {
            let begun = self.resolved(link, addresses);
            self.conclude(link, begun);
        }
        self.expire(monotonic_ms());
        std::mem::take(&mut self.events)
    }

    fn serve(&mut self, token: u64) {
        let result = match token {
            TOKEN_WAKE | TOKEN_TIMER => Ok(()),
            TOKEN_LISTENER.. => return self.accept((token - TOKEN_LISTENER) as usize),
            link if self.dials.contains_key(&link) => self.connected(link),
            link => self.advance(link),
        };
        self.conclude(token, result);
    }

    fn expire(&mut self, now_ms: u64) {
        while let Some((link, _)) =
            self.untrusted.first_key_value().filter(|(_, until_ms)| **until_ms <= now_ms)
        {
            self.conclude(*link, Err(Failure::Unauthenticated));
        }
        let wait = self.untrusted.values().next().map(|until_ms| Duration::from_millis(until_ms - now_ms));
        // Setting the timer also clears an earlier expiry. It fails only for an invalid time.
        let _ = self.timer.set(wait);
    }

    fn advance(&mut self, link: u64) -> Result<(), Failure> {
        let Some(entry) = self.entries.get_mut(&link) else { return Ok(()) };
        if entry.link.is_established() {
            let mut messages = Vec::new();
            let received = entry.link.receive(&mut messages);
            self.events.extend(messages.into_iter().map(|text| Event::Message { link, text }));
            received.and_then(|()| entry.link.flush())?;
        } else {
            // Nothing is read in this turn, so that the caller can first raise the limit of a peer that it trusts.
            entry.link.establish()?;
            self.events
                .extend(entry.link.is_established().then_some(Event::Opened { link, peer: entry.peer }));
        }
        self.watch(link)
    }

    fn watch(&mut self, link: u64) -> Result<(), Failure> {
        let Some(entry) = self.entries.get_mut(&link) else { return Ok(()) };
        let wanted = entry.link.interest();
        if std::mem::replace(&mut entry.interest, wanted) != wanted {
            self.poller.modify(entry.link.socket(), link, wanted).map_err(io::Error::from)?;
        }
        Ok(())
    }

    /// Ends a link after a failure.
    fn conclude(&mut self, link: u64, result: Result<(), Failure>) {
        let Err(failure) = result else { return };
        let is_untrusted = self.untrusted.contains_key(&link);
        let entry = self.remove(link);
        if let Some(entry) = entry.as_ref().filter(|_| is_untrusted) {
            self.report_refusal(entry.peer, failure.to_string());
        }
        if !is_untrusted || entry.is_some_and(|entry| entry.link.is_established()) {
            self.events.push(Event::Closed { link, failure });
        }
        self.wake.notify();
    }

    fn remove(&mut self, link: u64) -> Option<Entry> {
        self.untrusted.remove(&link);
        // A child process between fork and exec keeps a closed descriptor in the poller.
        if let Some((socket, _)) = self.dials.remove(&link).and_then(|dial| dial.attempt) {
            let _ = self.poller.remove(socket);
        }
        self.entries.remove(&link).inspect(|entry| {
            let _ = self.poller.remove(entry.link.socket());
        })
    }

    fn report_refusal(&mut self, peer: SocketAddr, reason: String) {
        let (now_ms, (until_ms, count)) = (monotonic_ms(), &mut self.refusals);
        if now_ms >= *until_ms {
            (*until_ms, *count) = (now_ms + REFUSAL_PERIOD_MS, 0);
        }
        if *count < REFUSALS_PER_PERIOD {
            *count += 1;
            self.events.push(Event::Refused { peer, reason, is_last: *count == REFUSALS_PER_PERIOD });
        }
    }
}

fn socket_for(address: SocketAddr) -> io::Result<Socket> {
    Socket::new(Domain::for_address(address), Type::STREAM.nonblocking(), None)
}

fn bind(address: SocketAddr) -> io::Result<TcpListener> {
    let socket = socket_for(address)?;
    socket.set_reuse_address(true)?;
    if address.is_ipv6() {
        socket.set_only_v6(false)?;
    }
    socket.bind(&address.into())?;
    socket.listen(BACKLOG)?;
    Ok(socket.into())
}

fn connect(peer: SocketAddr) -> io::Result<TcpStream> {
    let socket = socket_for(peer)?;
    match socket.connect(&peer.into()) {
        Err(error) if Errno::from_io_error(&error) != Some(Errno::INPROGRESS) => Err(error),
        _ => Ok(socket.into()),
    }
}
