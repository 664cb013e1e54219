//! A node without I/O: the ring, the services on it, and the traffic between them. The daemon and the simulator drive the
//! same code.

use std::collections::VecDeque;

use totem::{Instant, Level, Note, SendError, Totem, Transmit};

use crate::{Agreement, Message, Output, Services};

/// Send queue usage, in percent, above which clients are blocked and below which they resume.
const QUEUE_HIGH_PERCENT: usize = 70;
const QUEUE_LOW_PERCENT: usize = 30;

/// What the driver has to do, in order.
#[derive(Debug)]
pub enum Action {
    /// An output of the services. Never a message to other nodes: those have already been passed to the ring.
    Service(Output),
    /// Block (true) or unblock (false) clients that send messages.
    Flow {
        stop: bool,
    },
    /// Store the number of the ring durably, before anything that follows is sent.
    StoreRingSeq(u64),
    Transmit(Transmit),
    /// A line of the ring's log.
    Note(Note),
}

/// The ring and the services. The driver passes packets and time to `ring`, and requests and time to `engine`. After each
/// input it drains [`Node::poll_action`], passes one pending ring event to the services, and repeats. The ring must not
/// receive its next packet until that is done.
#[derive(Debug)]
pub struct Node {
    pub ring: Totem,
    pub engine: Services,
    /// Messages that the ring has not taken yet.
    waiting: VecDeque<(&'static [u8], Message)>,
    /// The send queue is long.
    backlogged: bool,
    /// The services do not accept client messages while they synchronise.
    synchronising: bool,
    /// A receiving client cannot keep up.
    lagging: bool,
    /// The flow control state last reported to the driver.
    stopped: bool,
    /// The agreement on short timeouts last passed to the ring.
    agreement: Agreement,
}

impl Node {
    #[must_use]
    pub fn new(ring: Totem, engine: Services) -> Self {
        Self {
            ring,
            engine,
            waiting: VecDeque::new(),
            backlogged: false,
            synchronising: false,
            lagging: false,
            stopped: false,
            agreement: Agreement::default(),
        }
    }

    /// The next thing to do; `None` until there is another input or event.
    pub fn poll_action(&mut self, now: Instant) -> Option<Action> {
        loop {
            while let Some(output) = self.engine.poll_output() {
                match output {
                    Output::Multicast { group, message } => self.waiting.push_back((group, message)),
                    Output::Synchronised(ring) => {
                        // All synchronisation messages must be queued first.
                        self.send_waiting(now);
                        self.ring.synchronised(ring);
                    }
                    Output::Flow { stop } => self.synchronising = stop,
                    other => return Some(Action::Service(other)),
                }
            }
            self.send_waiting(now);
            if !self.watch_queue(now) {
                break;
            }
        }
        if self.agreement != self.engine.agreement() {
            self.agreement = self.engine.agreement();
            self.ring.permit(self.agreement.shortcuts());
        }
        let stop = self.synchronising || self.backlogged || self.lagging;
        if stop != self.stopped {
            self.stopped = stop;
            return Some(Action::Flow { stop });
        }
        let stored = self.ring.poll_persist().map(Action::StoreRingSeq);
        stored
            .or_else(|| self.ring.poll_transmit().map(Action::Transmit))
            .or_else(|| self.ring.poll_note().map(Action::Note))
    }

    /// When the node must be called again, even without input.
    #[must_use]
    pub fn poll_timeout(&self) -> Option<Instant> {
        self.ring.poll_timeout().into_iter().chain(self.engine.poll_timeout()).min()
    }

    /// Fires the timers that are due.
    pub fn handle_timeout(&mut self, now: Instant) {
        if self.ring.poll_timeout().is_some_and(|at| at <= now) {
            self.ring.handle_timeout(now);
        }
        if self.engine.poll_timeout().is_some_and(|at| at <= now) {
            self.engine.handle_timeout(now);
        }
    }

    /// Sets whether a receiving client cannot keep up, which blocks the senders.
    pub fn set_lagging(&mut self, lagging: bool) {
        self.lagging = lagging;
    }

    /// Whether clients that send messages have to wait now.
    #[must_use]
    pub fn is_stopped(&self) -> bool {
        self.stopped
    }

    /// True if nothing is waiting to be sent.
    #[must_use]
    pub fn is_drained(&self) -> bool {
        self.waiting.is_empty() && self.ring.is_drained()
    }

    fn send_waiting(&mut self, now: Instant) {
        while let Some((group, message)) = self.waiting.front() {
            match self.ring.send(now, group, &message.parts()) {
                Ok(()) => {
                    if *group == b"a" {
                        self.engine.count_sent(message);
                    }
                }
                Err(SendError::Full) => break,
                Err(error @ SendError::TooBig) => {
                    self.engine.log(Level::Error, "TOTEM", format!("A message was not sent: {error}"));
                }
            }
            self.waiting.pop_front();
        }
    }

    /// Blocks clients while the send queue is long. Returns true if that state changed, since the services may then have
    /// output.
    fn watch_queue(&mut self, now: Instant) -> bool {
        let limit = if self.backlogged { QUEUE_LOW_PERCENT } else { QUEUE_HIGH_PERCENT };
        let backlogged = self.ring.queue_used_percent() > limit || !self.waiting.is_empty();
        if backlogged == self.backlogged {
            return false;
        }
        self.backlogged = backlogged;
        self.engine.set_backlogged(now, backlogged);
        true
    }
}
