//! Restores checkpoints, and asks the configuration history what that reverts.

use admin::checkpoint::{self, CheckpointReport};
use admin::store::Purpose;
use admin::{Env, Error, reports};

use crate::web_pages::history::History;

reports! {
    enum UndoReport {
        HistoryUnreadable { reason: String } = Other("Unable to list the changes that would be reverted: {reason}"),
    }
}

pub(super) fn ask_history<T>(env: &mut Env<'_>, question: impl FnOnce(History<'_>) -> T) -> Result<T, Error> {
    let unreadable = |reason| Error::failed(UndoReport::HistoryUnreadable { reason });
    let log = snapshot::log_files::entries().map_err(|error| unreadable(error.to_string()))?;
    let live = env.load()?.into();
    History::read(env.paths, &live, &log).map(question).map_err(unreadable)
}

/// Restores the checkpoint from before a command.
pub(super) fn undo(env: &mut Env<'_>, number: &str) -> Result<(), Error> {
    if ask_history(env, |history| history.is_incomplete(number))? {
        return Err(Error::failed(CheckpointReport::Halfway { number: number.into() }));
    }

    env.store.set_purpose(Purpose::Undo);
    checkpoint::restore_checked(env, number)
}

pub(super) fn restore(env: &mut Env<'_>, number: &str) -> Result<(), Error> {
    env.store.set_purpose(Purpose::Restore);
    checkpoint::restore_checked(env, number)
}
