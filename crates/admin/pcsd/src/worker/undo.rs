//! Undoes commands and restores checkpoints, and asks the configuration history what that reverts.

use admin::checkpoint::{self, CheckpointReport};
use admin::{Env, Error, reports};
use pacemaker_client::command::{self, Purpose};

use crate::web_pages::history::History;

reports! {
    enum UndoReport {
        HistoryUnreadable { reason: String } = Other("Unable to list the changes that would be reverted: {reason}"),
        NoCommand { number: String } = Other(
            "No command is known to follow checkpoint {number:.20}; 'pcs config checkpoint' lists those of this node"
        ),
    }
}

pub(super) fn ask_history<T>(env: &mut Env<'_>, question: impl FnOnce(History<'_>) -> T) -> Result<T, Error> {
    let unreadable = |reason| Error::failed(UndoReport::HistoryUnreadable { reason });
    let log = snapshot::log_files::entries().map_err(|error| unreadable(error.to_string()))?;
    let live = env.load()?.into();
    History::read(env.paths, &live, &log).map(question).map_err(unreadable)
}

/// Undoes the command that follows a checkpoint.
///
/// # Errors
/// If there is no such command, or a later one conflicts with it.
pub fn undo(env: &mut Env<'_>, number: &str) -> Result<(), Error> {
    let (before, after) = ask_history(env, |history| match history.difference_after(number) {
        Some(difference) => difference,
        None if history.is_incomplete(number) => {
            Err(Error::failed(CheckpointReport::Halfway { number: number.into() }))
        }
        None => Err(Error::failed(UndoReport::NoCommand { number: number.into() })),
    })??;

    command::set_purpose(Purpose::Undo);
    procedures::undo::undo(env, &before, &after)
}

pub(super) fn restore(env: &mut Env<'_>, number: &str) -> Result<(), Error> {
    command::set_purpose(Purpose::Restore);
    checkpoint::restore_checked(env, number)
}
