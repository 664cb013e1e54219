//! One connection: its handshake, its queue of outgoing frames, and its incoming messages.

use std::collections::VecDeque;
use std::io::{self, ErrorKind, Read};
use std::net::TcpStream;

use pacemaker_wire::stream::{self, Decoder};
use sys::poll::Interest;
use sys::tls::{self, RECORD_BYTES, Session};

use crate::Failure;

/// A peer with this many bytes waiting for it gets no further message. The largest message does not count.
pub(crate) const MAX_QUEUED_BYTES: usize = 32 << 20;
/// Records read from one link before the others get their turn.
const RECORDS_PER_TURN: usize = 64;

pub(crate) enum Stream {
    Clear(TcpStream),
    Tls(Session),
}

pub(crate) struct Link {
    stream: Stream,
    is_established: bool,
    has_received: bool,
    decoder: Decoder,
    queue: VecDeque<Vec<u8>>,
    /// Bytes of the queue's first entry that are sent.
    sent: usize,
    queued_bytes: usize,
}

impl Link {
    /// `limit` is the size of the largest incoming message, in bytes.
    pub fn new(stream: Stream, limit: usize) -> Link {
        let (decoder, queue) = (Decoder::new(limit), VecDeque::new());
        Link { stream, is_established: false, has_received: false, decoder, queue, sent: 0, queued_bytes: 0 }
    }

    pub fn socket(&self) -> &TcpStream {
        match &self.stream {
            Stream::Clear(socket) => socket,
            Stream::Tls(session) => session.socket(),
        }
    }

    pub fn is_established(&self) -> bool {
        self.is_established
    }

    pub fn queued_bytes(&self) -> usize {
        self.queued_bytes
    }

    pub fn set_limit(&mut self, limit: usize) {
        self.decoder.set_limit(limit);
    }

    pub fn interest(&self) -> Interest {
        match &self.stream {
            Stream::Tls(session) if !self.is_established && session.waits_to_write() => Interest::WRITE,
            _ => Interest { read: true, write: self.is_established && !self.queue.is_empty() },
        }
    }

    /// Continues the handshake.
    pub fn establish(&mut self) -> Result<(), Failure> {
        self.is_established = match &mut self.stream {
            Stream::Clear(_) => true,
            Stream::Tls(session) => session.handshake().map_err(|error| match error {
                tls::Error::Closed => Failure::ClosedInHandshake,
                other => failure(other, false),
            })?,
        };
        Ok(())
    }

    pub fn queue(&mut self, text: String) -> Result<(), Failure> {
        // One very large message must not end the link at the next small one.
        let largest = || self.queue.iter().map(Vec::len).max().unwrap_or(0);
        if self.queued_bytes > MAX_QUEUED_BYTES
            && self.queued_bytes.saturating_sub(largest()) > MAX_QUEUED_BYTES
        {
            return Err(Failure::Backlog);
        }
        let parts = stream::encode(text);
        self.queued_bytes += parts.iter().map(Vec::len).sum::<usize>();
        self.queue.extend(parts);
        Ok(())
    }

    /// Sends as much of the queue as the socket takes.
    pub fn flush(&mut self) -> Result<(), Failure> {
        while let Some(part) = self.queue.front().filter(|_| self.is_established) {
            let rest = part.get(self.sent..).unwrap_or_default();
            let sent = match &mut self.stream {
                Stream::Clear(socket) => {
                    unless_blocked(sys::socket::send(socket, rest).map_err(io::Error::from))?
                }
                Stream::Tls(session) => {
                    session.send(rest).map_err(|error| send_failure(session, error, self.has_received))?
                }
            };
            let Some(sent) = sent else { break };
            self.sent += sent;
            self.queued_bytes -= sent;
            if sent == rest.len() {
                self.sent = 0;
                self.queue.pop_front();
            }
        }
        Ok(())
    }

    /// Adds the messages that have arrived, including those that precede a failure.
    pub fn receive(&mut self, messages: &mut Vec<String>) -> Result<(), Failure> {
        let mut buffer = [0; RECORD_BYTES];
        for _ in 0..RECORDS_PER_TURN {
            let received = match &mut self.stream {
                Stream::Clear(socket) => unless_blocked(socket.read(&mut buffer))
                    .and_then(|read| if read == Some(0) { Err(Failure::Closed) } else { Ok(read) }),
                Stream::Tls(session) => {
                    session.receive(&mut buffer).map_err(|error| failure(error, self.has_received))
                }
            };
            let bytes = match received {
                Ok(Some(bytes)) => bytes,
                Ok(None) => break,
                Err(Failure::Closed) if self.decoder.is_within_message() => return Err(Failure::Truncated),
                Err(failure) => return Err(failure),
            };
            self.has_received = true;
            self.decoder.push(buffer.get(..bytes).unwrap_or_default());
            while let Some(message) = self.decoder.next_message()? {
                messages.push(message);
            }
        }
        Ok(())
    }
}

/// In TLS 1.3 a client finishes its handshake before the server has checked its certificate, so a rejection arrives in place
/// of the first message.
fn failure(error: tls::Error, has_received: bool) -> Failure {
    match error {
        tls::Error::Closed => Failure::Closed,
        tls::Error::Lost(cause) => Failure::Io(cause.into()),
        other if has_received => Failure::Tls(other.to_string()),
        other => Failure::Rejected(other.to_string()),
    }
}

/// A server that rejects a certificate sends an alert and closes, so a send can fail while the reason waits to be read.
fn send_failure(session: &mut Session, error: tls::Error, has_received: bool) -> Failure {
    let alert =
        (error == tls::Error::Closed && !has_received).then(|| session.receive(&mut [0; RECORD_BYTES]));
    failure(alert.and_then(Result::err).unwrap_or(error), has_received)
}

fn unless_blocked(result: io::Result<usize>) -> Result<Option<usize>, Failure> {
    match result {
        Err(error) if matches!(error.kind(), ErrorKind::WouldBlock | ErrorKind::Interrupted) => Ok(None),
        other => Ok(Some(other?)),
    }
}
