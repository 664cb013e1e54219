//! What happens to a manager, written down so that the same core can go through it again: `relevo replay`.
//!
//! A recording is text. The first line has all that the manager began with; then comes a line for each input with its
//! time, and one in few words for each thing that the manager wanted. The scheduler's decisions are inputs: so a
//! recording shows what the rest of the manager made of them, also when the scheduler has changed since, and although
//! the digests of hidden parameters cannot be computed any more. [`Replay`] asks today's scheduler as well, and tells
//! where it decides otherwise.

pub(crate) mod format;
mod recorder;
mod replay;
mod secrets;
mod text;

pub use recorder::{Origin, Recorder};
pub use replay::{Difference, Ending, Problem, Replay, Step};
