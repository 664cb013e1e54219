//! Fingerprints of all inputs and outputs of the Pacemaker cores. If two builds give the same ones, a restructuring has changed
//! no behaviour.

use std::cell::RefCell;
use std::fmt;
use std::hash::{DefaultHasher, Hasher};

thread_local! {
    /// A cluster runs on one thread, so this covers every kind of run without being a parameter of each.
    static CURRENT: RefCell<Option<Fingerprint>> = const { RefCell::new(None) };
}

/// Hashes of the lines that recordings of all daemons would have. Comparable between builds of the same Rust version.
#[derive(Debug, Default)]
pub struct Fingerprint {
    behaviour: DefaultHasher,
    /// Log messages and events are separate, because their wording may change while the behaviour does not.
    log: DefaultHasher,
}

impl Fingerprint {
    /// The fingerprint of the clusters that `run` simulates, and its result.
    pub fn of<T>(run: impl FnOnce() -> T) -> (Fingerprint, T) {
        CURRENT.set(Some(Fingerprint::default()));
        let outcome = run();
        (CURRENT.take().unwrap_or_default(), outcome)
    }
}

impl fmt::Display for Fingerprint {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:016x} log={:016x}", self.behaviour.finish(), self.log.finish())
    }
}

pub(super) fn is_wanted() -> bool {
    CURRENT.with_borrow(Option::is_some)
}

pub(super) fn add(line: &str, is_log: bool) {
    CURRENT.with_borrow_mut(|current| match current {
        Some(current) if is_log => current.log.write(line.as_bytes()),
        Some(current) => current.behaviour.write(line.as_bytes()),
        None => {}
    });
}
