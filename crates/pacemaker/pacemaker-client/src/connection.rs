//! A connection to one daemon: numbered requests, responses and events.

use std::borrow::Cow;
use std::os::fd::BorrowedFd;
use std::time::{Duration, Instant};

use pacemaker_wire::{ClientMessage, FLAG_CLIENT_RESPONSE, FrameError};
use xml::Document;

use crate::error::Error;

/// Requested buffer size in bytes: the minimum that upstream's clients request.
const MESSAGE_BYTES: usize = 128 * 1024;
/// Delay before retrying a request that was blocked by flow control.
const RETRY: Duration = Duration::from_millis(10);

/// A connected client.
pub struct Connection {
    client: qb::Client,
    next_id: i32,
    /// The user whose ACLs are to apply; empty for the user of this process.
    acts_for: String,
}

impl std::fmt::Debug for Connection {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Connection").field("next_id", &self.next_id).finish_non_exhaustive()
    }
}

/// Longer requests are compressed to fit Pacemaker's default IPC buffer.
const MAX_PLAIN_BYTES: usize = 128 * 1024;

impl From<FrameError> for Error {
    fn from(error: FrameError) -> Self {
        Error::Protocol(error.to_string())
    }
}

impl Connection {
    /// Connects to a daemon by the name of its service.
    ///
    /// # Errors
    /// [`Error::NotConnected`] if the service is not running, [`Error::Denied`] if this user lacks permission.
    pub fn open(service: &str) -> Result<Connection, Error> {
        Ok(Connection::connect(service)?)
    }

    pub(crate) fn connect(service: &str) -> Result<Connection, qb::ConnectError> {
        // The CIB has an attribute of its own for this, which a client can change between calls.
        let acts_for = if service.starts_with("cib_") { String::new() } else { crate::file::acting_user() };
        Ok(Connection { client: qb::Client::connect(service, MESSAGE_BYTES)?, next_id: 0, acts_for })
    }

    /// Sends a request and waits for the response to it.
    ///
    /// # Errors
    /// If the daemon disconnects, times out, or replies with invalid XML.
    pub fn request(&mut self, message: &Document, timeout: Duration) -> Result<Document, Error> {
        let deadline = Instant::now() + timeout;
        let id = self.send(message, FLAG_CLIENT_RESPONSE, deadline)?;
        loop {
            let left = deadline.saturating_duration_since(Instant::now());
            let frame = ClientMessage::decode(&self.client.receive(left)?)?;
            // Skip late replies to requests that timed out.
            if frame.id == id {
                return parse(&frame.text);
            }
        }
    }

    /// Sends a request that has no reply.
    ///
    /// # Errors
    /// If the daemon disconnects or stays busy.
    pub fn post(&mut self, message: &Document, timeout: Duration) -> Result<(), Error> {
        self.send(message, 0, Instant::now() + timeout).map(|_| ())
    }

    /// The next event, waiting at most `timeout`.
    ///
    /// # Errors
    /// If the daemon disconnects or sends invalid XML.
    pub fn event(&mut self, timeout: Duration) -> Result<Option<Document>, Error> {
        match self.client.recv_event(timeout)? {
            Some(bytes) => Ok(Some(parse(&ClientMessage::decode(&bytes)?.text)?)),
            None => Ok(None),
        }
    }

    /// Readable when an event is pending.
    pub fn event_fd(&self) -> BorrowedFd<'_> {
        self.client.event_fd()
    }

    fn send(&mut self, message: &Document, flags: u32, deadline: Instant) -> Result<i32, Error> {
        self.next_id = self.next_id.checked_add(1).unwrap_or(1);
        let mut message = Cow::Borrowed(message);
        if !self.acts_for.is_empty() {
            let root = message.root();
            message.to_mut().set_attr(root, "acl_target", &self.acts_for);
        }
        let bytes =
            ClientMessage { id: self.next_id, flags, text: message.to_text() }.encode(MAX_PLAIN_BYTES);
        loop {
            match self.client.send(&bytes) {
                Ok(()) => return Ok(self.next_id),
                Err(qb::Error::Again) if Instant::now() < deadline => std::thread::sleep(RETRY),
                Err(error) => return Err(error.into()),
            }
        }
    }
}

pub(crate) fn parse(text: &str) -> Result<Document, Error> {
    Document::parse(text).map_err(|error| Error::Protocol(error.to_string()))
}
