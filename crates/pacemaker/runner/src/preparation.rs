//! The part of an agent's start that reads files: its secrets, and the choice of the program.
//!
//! It runs on a thread, so a hung mount makes the operation time out and delays nothing else. It has no effect of its own,
//! so a thread that returns after that timeout cannot start anything.

use std::path::Path;

use agents::catalog::Resolved;
use agents::installed::{Installed, prefers_packaged};
use base::Task;
use executor::{Finish, FinishStatus, Operation};
use sys::child::Spawn;

use crate::command::{command, resolve};
use crate::{built_in, secrets};

pub(crate) struct Prepared {
    /// With the values of its secrets.
    pub operation: Operation,
    /// The command, or the result if there is no such program.
    pub spawn: Result<Spawn, Finish>,
    pub is_init_script: bool,
}

pub(crate) fn prepare(
    mut operation: Operation,
    surroundings: &[(&'static str, String)],
) -> Result<Prepared, Finish> {
    // A stop is tried in any case: most agents need no password for it.
    if let Err(reason) = secrets::resolve(&mut operation, Path::new(secrets::DIRECTORY))
        && operation.task != Task::Stop
    {
        return Err(Finish::new(FinishStatus::Error, 2, reason.to_string()));
    }

    let agent = match built_in(&operation) {
        // A start that waits for duplicate address detection needs a process, but not another agent than the stop.
        Some((own, parameters))
            if own.name == agents::ipaddr2::AGENT.name && !prefers_packaged() && own.handles(&parameters) =>
        {
            Ok(Resolved::Ocf(Installed::Own(own)))
        }
        _ => resolve(&operation.agent),
    };
    let is_init_script = matches!(agent, Ok(Resolved::InitScript(_)));
    let spawn = agent.and_then(|agent| command(&agent, &operation, surroundings));
    Ok(Prepared { operation, spawn, is_init_script })
}
