//! Totem single-ring protocol as a sans-IO core: membership, total order, recovery, fragmentation.
//!
//! [`Totem`] is driven with packets, timeouts and messages and drained through its `poll_*` calls.
//! After every call drain in this order: [`Totem::poll_persist`] (store the number before anything
//! is sent), [`Totem::poll_event`], [`Totem::poll_transmit`], [`Totem::poll_note`],
//! [`Totem::poll_timeout`]. It owns no socket, no clock and no thread.

use base::NodeId;

mod agreement;
mod backoff;
mod capability;
mod commit;
mod config;
mod departures;
mod detection;
mod event;
mod exchange;
mod formation;
mod inbox;
mod log;
mod outbox;
mod output;
mod pack;
mod phase;
mod proposal;
mod relay;
mod rotation;
mod stalls;
mod state;
mod succession;
mod time;
mod timer;
mod visit;
pub mod wire;

pub use config::{AUTOMATIC_TOKEN_MS, Config, TIMEOUT_MIN_MS, Timing, TimingError, TimingSettings};
pub use detection::{Shortcuts, TimeoutSource, Timeouts};
pub use event::{Configuration, Delivery, Destination, Event, Level, Note, SendError, Stats, Transmit};
pub use pack::{MESSAGE_MAX, split, split_groups};
pub use phase::State;
pub use state::Totem;
pub use time::Instant;
pub use wire::ByteOrder;

/// Identity of a ring: the node that formed it and a sequence number that never repeats for it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RingId {
    pub rep: NodeId,
    pub seq: u64,
}

impl core::fmt::Display for RingId {
    /// As upstream prints it: node id and sequence in lower-case hexadecimal.
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "{:x}.{:x}", self.rep, self.seq)
    }
}
