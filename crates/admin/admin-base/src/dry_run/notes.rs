//! The effects that a dry run has skipped. They are kept in a thread-local rather than in `Env`, so that no code, however
//! deeply nested, can write a file or start a program without the check.

use std::cell::RefCell;

use crate::Error;

/// One thing that would be done.
#[derive(Debug, PartialEq, Eq)]
pub struct Step {
    /// Empty for the local host.
    pub hosts: Vec<String>,
    /// A sentence; the changed lines of a file may follow it.
    pub text: String,
}

/// What the scheduler would learn from sources other than the configuration. A node without a name is the local one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    Joins(Option<String>),
    /// A clean shutdown.
    Leaves(Option<String>),
    /// An unclean exit.
    Lost(Option<String>),
    /// The user confirms that the node is powered off.
    Confirmed(String),
    /// The node has left any other cluster to join this one.
    Added(String),
    /// The votes of the departing nodes are removed with them.
    FewerVotes,
    Quorum,
    /// Failures are cleaned up: of one primitive or all, on one node or all.
    CleanedUp {
        resource: Option<String>,
        node: Option<String>,
    },
    TicketGranted(String, bool),
    TicketInStandby(String, bool),
}

#[derive(Debug, Default)]
pub struct Notes {
    pub steps: Vec<Step>,
    pub events: Vec<Event>,
    /// Whether an effect has been skipped, including a change of the CIB.
    pub has_skipped: bool,
    /// See [`postpone`].
    pub refusal: Option<Error>,
}

thread_local! {
    static NOTES: RefCell<Option<Notes>> = const { RefCell::new(None) };
}

/// Runs `work` as a dry run. One that is in progress continues afterwards, with its own notes.
pub fn take<T>(work: impl FnOnce() -> T) -> (T, Notes) {
    let outer = NOTES.replace(Some(Notes::default()));
    let result = work();
    (result, NOTES.replace(outer).unwrap_or_default())
}

fn with<T>(work: impl FnOnce(&mut Notes) -> T) -> Option<T> {
    NOTES.with_borrow_mut(|notes| notes.as_mut().map(work))
}

pub fn is_on() -> bool {
    with(|_| ()).is_some()
}

/// Whether an effect has been skipped so far, in which case its results are missing.
pub fn has_skipped() -> bool {
    with(|notes| notes.has_skipped).unwrap_or(false)
}

pub fn skip(steps: impl IntoIterator<Item = Step>) {
    with(|notes| {
        notes.has_skipped = true;
        notes.steps.extend(steps);
    });
}

/// True in a dry run. The sentence is then recorded, and the caller must not do what it describes.
#[must_use]
pub fn instead(sentence: impl FnOnce() -> String) -> bool {
    is_on().then(|| note(sentence())).is_some()
}

/// Records what would be done on this host. Outside a dry run it does nothing.
pub fn note(text: String) {
    skip([Step { hosts: Vec::new(), text }]);
}

/// Records a consequence of a skipped effect.
pub fn expect(event: Event) {
    with(|notes| {
        if !notes.events.contains(&event) {
            notes.events.push(event);
        }
    });
}

/// Lets a dry run continue after a refusal and fail with it at the end, so that the user can see a change before stopping
/// the cluster for it.
///
/// # Errors
/// The refusal itself, unless this is a dry run.
pub fn postpone(outcome: Result<(), Error>) -> Result<(), Error> {
    match outcome {
        Err(failure) if is_on() => {
            with(|notes| notes.refusal = notes.refusal.take().or(Some(failure)));
            Ok(())
        }
        other => other,
    }
}
