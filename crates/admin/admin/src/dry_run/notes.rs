//! What a dry run has left out. The notes belong to the thread of the command and not to its context: so no code can write a
//! file or start a program without being asked, however deep below the command it is.

use std::cell::RefCell;

use crate::Error;

/// One thing that would be done.
#[derive(Debug, PartialEq, Eq)]
pub struct Step {
    /// None: the host of the command.
    pub hosts: Vec<String>,
    /// A sentence; the changed lines of a file may follow it.
    pub text: String,
}

/// What the scheduler would learn by other ways than the configuration. A node without a name is this one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Event {
    Joins(Option<String>),
    /// In order.
    Leaves(Option<String>),
    /// Without a word.
    Lost(Option<String>),
    /// Somebody vouches that it is off.
    Confirmed(String),
    /// It has left any other cluster to be a member of this one.
    Added(String),
    /// The votes of the nodes that leave go with them.
    FewerVotes,
    Quorum,
    /// Errors are forgotten: of a primitive or of all, on a node or on all.
    Forgiven {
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
    /// Whether the command has come to an effect, a change of the CIB included.
    pub has_left_out: bool,
    /// See [`postpone`].
    pub refusal: Option<Error>,
}

thread_local! {
    static NOTES: RefCell<Option<Notes>> = const { RefCell::new(None) };
}

/// Does something as a dry run.
pub fn take<T>(work: impl FnOnce() -> T) -> (T, Notes) {
    NOTES.set(Some(Notes::default()));
    let result = work();
    (result, NOTES.take().unwrap_or_default())
}

fn with<T>(work: impl FnOnce(&mut Notes) -> T) -> Option<T> {
    NOTES.with_borrow_mut(|notes| notes.as_mut().map(work))
}

pub fn is_on() -> bool {
    with(|_| ()).is_some()
}

/// Whether something was left out so far: what it would have made is missing then.
pub fn has_left_out() -> bool {
    with(|notes| notes.has_left_out).unwrap_or(false)
}

pub fn leave_out(steps: impl IntoIterator<Item = Step>) {
    with(|notes| {
        notes.has_left_out = true;
        notes.steps.extend(steps);
    });
}

/// True in a dry run: the sentence is noted then, and what it says must not be done.
#[must_use]
pub fn instead(sentence: impl FnOnce() -> String) -> bool {
    is_on().then(|| note(sentence())).is_some()
}

/// Notes what would be done on this host. Outside of a dry run nobody listens.
pub fn note(text: String) {
    leave_out([Step { hosts: Vec::new(), text }]);
}

/// Notes what would follow from something that was left out.
pub fn expect(event: Event) {
    with(|notes| {
        if !notes.events.contains(&event) {
            notes.events.push(event);
        }
    });
}

/// Lets a dry run go on past a refusal, and end with it: one wants to see a change before one stops the cluster for it.
///
/// # Errors
/// The refusal, at once, when this is no dry run.
pub fn postpone(outcome: Result<(), Error>) -> Result<(), Error> {
    match outcome {
        Err(failure) if is_on() => {
            with(|notes| notes.refusal = notes.refusal.take().or(Some(failure)));
            Ok(())
        }
        other => other,
    }
}
