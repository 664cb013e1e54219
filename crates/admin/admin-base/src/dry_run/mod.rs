//! Dry runs: an operation runs with all its checks, but each effect is recorded instead of performed.
//!
//! Every preview of an operation is a dry run of it, so each step is played on the result of the last.
//!
//! Operations have effects only through these modules; `clippy.toml` forbids any other way.
//!
//! | effect | place | in a dry run |
//! |---|---|---|
//! | the CIB | [`crate::store`] | changed in a [`copy`], on which the scheduler simulates the cluster |
//! | files | [`crate::files`] | compared with the existing ones ([`lines`]) |
//! | programs, services | [`crate::program`] | only read-only ones run |
//! | requests to other hosts | [`crate::remote`] | only read-only ones are sent ([`calls`]) |
//! | requests to the daemons | [`crate::daemon_calls`] | none is sent |

pub mod calls;
mod copy;
pub mod lines;
mod notes;
mod simulated;

pub use copy::{Copy, Forecast, Unpredictable, accepted, predict};
pub use notes::{Event, Notes, Step, expect, has_skipped, instead, is_on, note, postpone, take};
pub use simulated::Simulated;
