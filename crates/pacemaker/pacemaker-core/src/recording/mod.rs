//! Records the core's inputs so that `relevo replay` can run them again.
//!
//! A recording is text. The first line holds the initial state. It is followed by a line for each input with its time, and a
//! summary line for each output. Scheduler results are inputs, so a recording shows how the rest of the core handled them
//! even if the scheduler has changed since, and although digests of redacted parameters cannot be recomputed. [`Replay`]
//! also runs the current scheduler and reports where it differs.

mod format;
mod recorder;
mod replay;
mod secrets;
mod text;

pub use recorder::{Origin, Recorder};
pub use replay::{Difference, Ending, Problem, Replay, Step};
