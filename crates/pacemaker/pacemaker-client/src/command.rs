//! The command that this process carries out. Each change of the live CIB names it, so that the configuration history knows
//! which writes belong together, on however many connections they were made.

use std::hash::{BuildHasher, RandomState};
use std::sync::{Mutex, MutexGuard, PoisonError};

pub use pacemaker_wire::own::Value;
pub use pacemaker_wire::own::cib::{Command, Purpose};

static CURRENT: Mutex<Option<Command>> = Mutex::new(None);

fn lock() -> MutexGuard<'static, Option<Command>> {
    CURRENT.lock().unwrap_or_else(PoisonError::into_inner)
}

fn new() -> Command {
    // The standard library seeds each hasher at random.
    Command { id: RandomState::new().hash_one(std::process::id()), purpose: None }
}

pub(crate) fn current() -> Command {
    *lock().get_or_insert_with(new)
}

/// Begins another command. Only a process that carries out several needs this, such as an interactive shell.
pub fn begin() {
    *lock() = None;
}

/// Records a purpose with the following changes of the current command.
pub fn set_purpose(purpose: Purpose) {
    lock().get_or_insert_with(new).purpose = Some(purpose);
}
