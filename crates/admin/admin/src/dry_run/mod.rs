//! `--dry-run`: the command itself runs, with all its checks, but what would change something is noted instead of done.
//!
//! Commands have effects in these places alone; the crate's `clippy.toml` refuses any other way.
//!
//! | effect | place | in a dry run |
//! |---|---|---|
//! | the CIB | [`crate::store`] | changed in a [`copy`], on which the scheduler plays |
//! | files | [`crate::files`] | compared with what is there ([`lines`]) |
//! | programs, services | [`crate::program`] | only those run that are listed as reading |
//! | calls to nodes | [`crate::remote`] | only those are made that are listed as reading ([`calls`]) |
//! | orders to the daemons | [`crate::daemon_calls`] | none is given |

pub mod calls;
mod copy;
pub mod lines;
mod notes;

pub use copy::Copy;
pub use notes::{Event, Notes, Step, expect, has_left_out, instead, is_on, note, postpone, take};
