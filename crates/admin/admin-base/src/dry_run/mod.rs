//! Dry runs: an operation runs with all its checks, but each effect is recorded instead of performed.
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

pub use copy::{Copy, accepted};
pub use notes::{Event, Notes, Step, expect, has_skipped, instead, is_on, note, postpone, take};
