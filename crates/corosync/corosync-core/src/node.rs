//! A node without I/O: the ring, the services on it, and the traffic between them. The daemon and the simulator drive the
//! same code.

use std::collections::VecDeque;

use totem::{Instant, Level, Note, SendError, Totem, Transmit};

use crate::{Agreement, Message, Output, Services};

/// Use of the send queue above which clients wait, and below which they go on, in percent.
const QUEUE_HIGH_PERCENT: usize = 70;
const QUEUE_LOW_PERCENT: usize = 30;

/// What the driver has to do, in order.
#[derive(Debug)]
pub enum Action {
    /// An output of the services. Never a message to other nodes: those have already been passed to the ring.
    Service(Output),
    /// Make clients that send messages wait (true) or let them go on (false).
    Flow {
        stop: bool,
    },
    /// Store the number of the ring durably, before anything that follows is sent.
    StoreRingSeq(u64),
    Transmit(Transmit),
    /// A line of the ring's log.
    Note(Note),
}

/// The ring and the services. The driver hands packets and time to `ring`, requests and time to `engine`. After each
/// of them it calls [`Node::poll_action`] until nothing is left, and then gives one event of the ring, if there is
/// one, to the services, and begins again: the ring must not see its next packet before.
#[derive(Debug)]
pub struct Node {
    pub ring: Totem,
    pub engine: Services,
    /// Messages that the ring has not taken yet.
    waiting: VecDeque<(&'static [u8], Message)>,
    /// The send queue is long.
    backlogged: bool,
    /// The services do not want messages of clients while they synchronise.
    synchronising: bool,
    /// A client that reads cannot keep up.
    lagging: bool,
    /// What the driver was last told of the flow.
    stopped: bool,
    /// What the ring was last told about the short timeouts.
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
                        // Everything that belongs to the synchronisation must be queued before.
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
            self.ring.allow_short_timeouts(self.agreement == Agreement::Agreed);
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

    /// When the node is to be called again, even if nothing comes.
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

    /// Whether a client that reads its messages cannot keep up: the others wait for it.
    pub fn set_lagging(&mut self, lagging: bool) {
        self.lagging = lagging;
    }

    /// Whether clients that send messages have to wait now.
    #[must_use]
    pub fn is_stopped(&self) -> bool {
        self.stopped
    }

    /// Nothing waits to be sent.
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

    /// Clients wait while the send queue is long. True if that changed, which the services may answer.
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
