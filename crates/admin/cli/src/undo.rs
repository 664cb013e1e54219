//! `relevo undo`: reverts one command of the configuration history.

use admin::{Env, Error};
use base::ExitCode;
use pcs::standalone;

use crate::definition::{Command, Form, Opt};
use crate::{Call, Exit, preview};

const DRY_RUN: Opt = Opt::flag("dry-run", "Only show what would happen to the resources");

pub(crate) const COMMAND: Command = Command {
    name: "undo",
    about: "Revert one earlier command, and keep the later ones",
    forms: &[Form {
        usage: "[CHECKPOINT]",
        about: Some(""),
        examples: &["12 --dry-run"],
        options: &[DRY_RUN],
        run,
    }],
    notes: || NOTES.into(),
};

const NOTES: &str = "\
CHECKPOINT is the one of this node from before the command; without it, the latest commands are listed.
Resources that the command has created are stopped in order and deleted. It is refused if a later change
has touched the same object, or refers to one that would be deleted.";

fn run(call: &Call) -> Exit {
    let status = standalone::run("relevo undo", false, |context| {
        let env = &mut context.env();
        env.need_live()?;
        let Some(checkpoint) = call.operands.first() else { return Ok(list(env)?) };

        if let Some(summary) = pcsd::undone_by(env, checkpoint)? {
            sys::outln!("Undoing the change {summary}.");
        }
        if call.has(DRY_RUN) {
            Ok(preview::print(env, |env| pcsd::undo(env, checkpoint))?)
        } else {
            Ok(pcsd::undo(env, checkpoint)?)
        }
    });
    Ok(ExitCode(status))
}

fn list(env: &mut Env<'_>) -> Result<(), Error> {
    let commands = pcsd::recent_commands(env)?;
    if commands.is_empty() {
        sys::outln!("This node has no checkpoint from before a command.");
    }
    for (checkpoint, summary) in commands {
        sys::outln!("relevo undo {checkpoint}  # the change {summary}");
    }
    Ok(())
}
