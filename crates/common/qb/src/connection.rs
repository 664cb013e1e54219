//! Server side of one established connection.

use crate::error::Error;
use crate::handshake::{Reply, TYPE_SHARED_MEMORY};
use crate::header::RequestHeader;
use crate::ring::Ring;
use crate::{Credentials, SHARED_MEMORY_DIRECTORY};
use std::collections::VecDeque;
use std::os::fd::OwnedFd;
use std::time::Duration;
use sys::{Errno, Interest};

/// The part of every ring that is allocated at once. Most rings never carry more.
const RESERVED_MIN_BYTES: usize = 32 * 1024;

/// The rings are created here while /dev/shm is nearly full. The reply names their paths, so every client finds them.
const SPARE_DIRECTORY: &str = "/run";
/// With less free space than this, a large message might not fit into a new ring.
const AMPLE_BYTES: u64 = 8 * 1024 * 1024;

/// A client that has read something within this time counts as actively reading.
const READS_WITHIN_NS: u64 = 5_000_000_000;
/// An actively reading client's queue limit is this multiple of the normal limit.
const READER_FACTOR: usize = 8;

/// Names tried for a connection's directory before giving up.
const DIRECTORY_ATTEMPTS: u64 = 100;

/// Which ring a message goes to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Channel {
    Response,
    Event,
}

/// The result of reading a connection's next request.
#[derive(Debug)]
pub(crate) enum NextRequest {
    Nothing,
    Message(Vec<u8>),
    /// The client disconnected or violated the protocol.
    Close,
}

/// Counters of one connection since its start or since they were cleared.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ConnectionStats {
    pub requests: u64,
    pub responses: u64,
    /// Events, those that wait in the queue included.
    pub events: u64,
    /// Messages that did not fit into a ring immediately.
    pub send_retries: u64,
    /// How often flow control stopped the client.
    pub stops: u64,
    /// Messages that wait in the queue now.
    pub queued: u32,
    pub is_stopped: bool,
}

#[derive(Debug)]
pub(crate) struct Connection {
    pub(crate) pid: i32,
    counters: ConnectionStats,
    pub(crate) socket: OwnedFd,
    pub(crate) stopped: bool,
    /// What the poller watches the socket for.
    pub(crate) interest: Interest,
    files: Files,
    request: Ring,
    response: Ring,
    event: Ring,
    response_queue: VecDeque<Vec<u8>>,
    event_queue: VecDeque<Vec<u8>>,
    pub(crate) queued_bytes: usize,
    /// When something last moved from the queue into a ring, on the monotonic clock.
    pub(crate) moved_ns: u64,
    /// Wake-up bytes not yet sent because the client's socket was full.
    owed_wakeups: usize,
}

impl Connection {
    /// Creates the rings. Returns the connection and the reply to send.
    pub(crate) fn create(
        socket: OwnedFd,
        service: &str,
        credentials: Credentials,
        id: u64,
        max_message_size: usize,
        reserves_rings: bool,
    ) -> Result<(Connection, Reply), Errno> {
        use std::os::fd::AsRawFd;
        let prefix = format!("qb-{}-{}-{}", std::process::id(), credentials.pid, socket.as_raw_fd());
        let owner = (credentials.uid, credentials.gid);
        let create_in = |parent: &str| -> Result<(Files, [(Ring, String); 3]), Errno> {
            let mut files = Files::create(parent, &prefix)?;
            let mut ring = |kind: &str, is_reserved: bool| -> Result<(Ring, String), Errno> {
                let name = format!("qb-{kind}-{service}");
                files.rings.push(name.clone());
                let reserved_bytes = if is_reserved { usize::MAX } else { RESERVED_MIN_BYTES };
                let ring = Ring::create(
                    &files.directory,
                    &files.path,
                    &name,
                    max_message_size,
                    reserved_bytes,
                    owner,
                )?;
                Ok((ring, format!("{}/{name}", files.path)))
            };
            let rings =
                [ring("request", reserves_rings)?, ring("response", false)?, ring("event", reserves_rings)?];
            files.give_to(owner)?;
            Ok((files, rings))
        };

        let [first, second] = parent_directories();
        let (files, rings) = create_in(first).or_else(|error| create_in(second).map_err(|_| error))?;
        let [(request, request_path), (response, response_path), (event, event_path)] = rings;
        let reply = Reply {
            error: 0,
            transport: TYPE_SHARED_MEMORY,
            max_message_size: max_message_size as u32,
            connection: id,
            request: request_path,
            response: response_path,
            event: event_path,
        };
        let connection = Connection {
            pid: credentials.pid,
            counters: ConnectionStats::default(),
            socket,
            stopped: false,
            interest: Interest::READ,
            files,
            request,
            response,
            event,
            response_queue: VecDeque::new(),
            event_queue: VecDeque::new(),
            queued_bytes: 0,
            moved_ns: 0,
            owed_wakeups: 0,
        };
        Ok((connection, reply))
    }

    pub(crate) fn max_message_size(&self) -> usize {
        self.response.max_message_size()
    }

    /// Takes the next request out of the ring.
    pub(crate) fn next_request(&mut self) -> NextRequest {
        let bytes = match self.request.read(Duration::ZERO) {
            Ok(Some(bytes)) => bytes,
            Ok(None) if self.request.is_intact() => return NextRequest::Nothing,
            _ => return NextRequest::Close,
        };
        let Ok(header) = RequestHeader::decode(&bytes) else { return NextRequest::Close };
        if header.id == crate::handshake::ID_DISCONNECT {
            return NextRequest::Close;
        }
        match usize::try_from(header.size) {
            Ok(size) if size >= RequestHeader::BYTES && size <= bytes.len() => {
                let mut bytes = bytes;
                bytes.truncate(size);
                self.counters.requests += 1;
                NextRequest::Message(bytes)
            }
            _ => NextRequest::Close,
        }
    }

    /// True if requests wait in the ring.
    pub(crate) fn has_requests(&self) -> bool {
        self.request.waiting() > 0
    }

    /// Drains the client's wake-up bytes. Returns false if the client has closed its end.
    pub(crate) fn drain_wakeups(&self) -> bool {
        let mut buffer = [0u8; 4096];
        match sys::socket::receive(&self.socket, &mut buffer) {
            Ok(0) => false,
            Ok(_) | Err(Errno::AGAIN | Errno::INTR) => true,
            Err(_) => false,
        }
    }

    /// True if at least half of the ring of events is free.
    pub(crate) fn has_room(&self) -> bool {
        self.event.is_half_read()
    }

    pub(crate) fn has_unread_events(&self) -> bool {
        self.event.waiting() > 0 || !self.event_queue.is_empty()
    }

    pub(crate) fn stats(&self) -> ConnectionStats {
        let queued = self.response_queue.len() + self.event_queue.len();
        let queued = u32::try_from(queued).unwrap_or(u32::MAX);
        ConnectionStats { queued, is_stopped: self.stopped, ..self.counters }
    }

    pub(crate) fn clear_stats(&mut self) {
        self.counters = ConnectionStats::default();
    }

    /// Sends or queues a message. Returns `Again` if the queue is over its limit because the client is not reading.
    pub(crate) fn send(&mut self, channel: Channel, parts: &[&[u8]], max_queue: usize) -> Result<(), Error> {
        let queue_is_empty = match channel {
            Channel::Response => {
                self.counters.responses += 1;
                self.response_queue.is_empty()
            }
            Channel::Event => {
                self.counters.events += 1;
                self.event_queue.is_empty()
            }
        };
        if queue_is_empty {
            match self.write(channel, parts) {
                Err(Error::Again) => {}
                other => return other,
            }
        }
        let len: usize = parts.iter().map(|part| part.len()).sum();
        if self.queued_bytes + len > self.queue_limit(max_queue) {
            return Err(Error::Again);
        }
        if self.queued_bytes == 0 {
            self.moved_ns = sys::clock::monotonic_ns();
        }
        self.queued_bytes += len;
        self.counters.send_retries += 1;
        match channel {
            Channel::Response => self.response_queue.push_back(parts.concat()),
            Channel::Event => self.event_queue.push_back(parts.concat()),
        }
        Ok(())
    }

    /// A slow reader may fall further behind than a client that has stopped reading.
    fn queue_limit(&self, max_queue: usize) -> usize {
        let silent_ns = sys::clock::monotonic_ns().saturating_sub(self.moved_ns);
        if self.queued_bytes > 0 && silent_ns < READS_WITHIN_NS {
            max_queue.saturating_mul(READER_FACTOR)
        } else {
            max_queue
        }
    }

    fn write(&mut self, channel: Channel, parts: &[&[u8]]) -> Result<(), Error> {
        let ring = match channel {
            Channel::Response => &self.response,
            Channel::Event => &self.event,
        };
        ring.write(parts)?;
        if !ring.is_intact() {
            return Err(Error::Damaged);
        }
        if channel == Channel::Event {
            self.owed_wakeups += 1;
        }
        Ok(())
    }

    /// Sends as many pending wake-up bytes as the socket accepts.
    pub(crate) fn pay_wakeups(&mut self) -> Result<(), Error> {
        const BYTES: [u8; 256] = [0; 256];
        while self.owed_wakeups > 0 {
            let count = self.owed_wakeups.min(BYTES.len());
            match sys::socket::send(&self.socket, BYTES.get(..count).unwrap_or_default()) {
                Ok(sent) => self.owed_wakeups = self.owed_wakeups.saturating_sub(sent),
                Err(Errno::AGAIN | Errno::NOBUFS) => break,
                Err(Errno::INTR) => {}
                Err(_) => return Err(Error::Disconnected),
            }
        }
        Ok(())
    }

    /// Moves queued messages into the rings as far as there is room. True if any was moved.
    pub(crate) fn flush(&mut self) -> Result<bool, Error> {
        let mut moved = false;
        for channel in [Channel::Response, Channel::Event] {
            loop {
                let queue = match channel {
                    Channel::Response => &mut self.response_queue,
                    Channel::Event => &mut self.event_queue,
                };
                let Some(bytes) = queue.pop_front() else { break };
                match self.write(channel, &[&bytes]) {
                    Ok(()) => {
                        self.queued_bytes = self.queued_bytes.saturating_sub(bytes.len());
                        moved = true;
                    }
                    Err(Error::Again) => {
                        match channel {
                            Channel::Response => self.response_queue.push_front(bytes),
                            Channel::Event => self.event_queue.push_front(bytes),
                        }
                        break;
                    }
                    Err(e) => return Err(e),
                }
            }
        }
        if moved {
            self.moved_ns = sys::clock::monotonic_ns();
        }
        self.pay_wakeups()?;
        Ok(moved)
    }

    pub(crate) fn has_queue(&self) -> bool {
        !self.response_queue.is_empty() || !self.event_queue.is_empty()
    }

    pub(crate) fn set_flow(&mut self, stop: bool) {
        self.counters.stops += u64::from(stop && !self.stopped);
        self.stopped = stop;
        self.request.set_flow(u32::from(stop));
    }

    /// What the socket is to be watched for now.
    pub(crate) fn wanted_interest(&self) -> Interest {
        Interest { read: !self.stopped, write: self.owed_wakeups > 0 }
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        for ring in [&self.request, &self.response, &self.event] {
            ring.release();
        }
        self.files.remove();
    }
}

/// Where to create the files of a new connection, in the order of preference.
fn parent_directories() -> [&'static str; 2] {
    // A file system without a limit reports a total of 0.
    let is_nearly_full = |path: &str| {
        rustix::fs::statvfs(path).is_ok_and(|space| {
            space.f_blocks > 0 && space.f_bavail.saturating_mul(space.f_frsize) < AMPLE_BYTES
        })
    };

    if is_nearly_full(SHARED_MEMORY_DIRECTORY) && !is_nearly_full(SPARE_DIRECTORY) {
        [SPARE_DIRECTORY, SHARED_MEMORY_DIRECTORY]
    } else {
        [SHARED_MEMORY_DIRECTORY, SPARE_DIRECTORY]
    }
}

/// The directory in shared memory that holds a connection's rings.
#[derive(Debug)]
struct Files {
    directory: OwnedFd,
    path: String,
    rings: Vec<String>,
    removed: bool,
}

impl Files {
    fn create(parent: &str, prefix: &str) -> Result<Files, Errno> {
        use rustix::fs::{Mode, OFlags};
        let seed = sys::clock::monotonic_ns();
        for attempt in 0..DIRECTORY_ATTEMPTS {
            let suffix: String = suffix(seed.wrapping_add(attempt.wrapping_mul(7919)));
            let path = format!("{parent}/{prefix}-{suffix}");
            match rustix::fs::mkdir(&path, Mode::from_raw_mode(0o770)) {
                Ok(()) => {}
                Err(Errno::EXIST) => continue,
                Err(e) => return Err(e),
            }
            let flags = OFlags::RDONLY | OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC;
            let directory = rustix::fs::open(&path, flags, Mode::empty())?;
            // Set the mode explicitly, to override the umask.
            rustix::fs::fchmod(&directory, Mode::from_raw_mode(0o770))?;
            return Ok(Files { directory, path, rings: Vec::new(), removed: false });
        }
        Err(Errno::EXIST)
    }

    /// Last step of the set-up: from here on the client may change what is in the directory.
    fn give_to(&self, owner: (u32, u32)) -> Result<(), Errno> {
        match sys::shm::change_owner(&self.directory, owner.0, owner.1) {
            Ok(()) | Err(Errno::PERM | Errno::INVAL) => Ok(()),
            Err(e) => Err(e),
        }
    }

    fn remove(&mut self) {
        if std::mem::replace(&mut self.removed, true) {
            return;
        }
        // Relative to the open directory: the client owns it and might have put something else at its path.
        for ring in &self.rings {
            for suffix in ["header", "data"] {
                let name = format!("{ring}-{suffix}");
                let _ = rustix::fs::unlinkat(&self.directory, name, rustix::fs::AtFlags::empty());
            }
        }
        let _ = rustix::fs::rmdir(&self.path);
    }
}

impl Drop for Files {
    fn drop(&mut self) {
        self.remove();
    }
}

/// Six letters and digits.
fn suffix(mut seed: u64) -> String {
    const LETTERS: &[u8; 32] = b"ABCDEFGHJKLMNPQRSTUVWXYZ23456789";
    seed = seed.wrapping_mul(0x9E37_79B9_7F4A_7C15) ^ (seed >> 29);
    (0..6).map(|i| char::from(LETTERS[(seed >> (i * 5 + 20)) as usize & 31])).collect()
}
