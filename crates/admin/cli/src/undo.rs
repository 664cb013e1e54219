//! `relevo undo`: reverts one command of the configuration history.

use admin::{Env, Error, dry_run};
use base::ExitCode;
use pcs::standalone;

use crate::definition::{Command, Form, Opt};
use crate::{Call, Exit};

const DRY_RUN: Opt = Opt::flag("dry-run", "Only show what would happen to the resources");

pub(crate) const COMMAND: Command = Command {
    name: "undo",
    about: "Revert one earlier command, and keep the later ones",
    forms: &[Form {
        usage: "CHECKPOINT",
        about: Some(""),
        examples: &["12 --dry-run"],
        options: &[DRY_RUN],
        run,
    }],
    notes: || NOTES.into(),
};

const NOTES: &str = "\
CHECKPOINT is the one of this node from before the command; 'pcs config checkpoint' lists them. Resources
that the command has created are stopped in order and deleted. It is refused if a later change has touched
the same object, or refers to one that would be deleted.";

fn run(call: &Call) -> Exit {
    let status = standalone::run("relevo undo", false, |context| {
        let env = &mut context.env();
        env.need_live()?;
        if call.has(DRY_RUN) {
            Ok(preview(env, call.operand())?)
        } else {
            Ok(pcsd::undo(env, call.operand())?)
        }
    });
    Ok(ExitCode(status))
}

fn preview(env: &mut Env<'_>, checkpoint: &str) -> Result<(), Error> {
    // The reports describe steps that do not take place.
    let forecast =
        dry_run::predict(&mut env.reporting_to(&mut Vec::new()), |env| pcsd::undo(env, checkpoint));
    forecast.outcome?;

    sys::outln!("What would happen:");
    match forecast.outlook {
        Ok(outlook) => {
            for line in outlook.lines() {
                sys::outln!("  {line}");
            }
        }
        Err(why) => sys::outln!("  The effect on resources cannot be predicted: {why}."),
    }
    sys::outln!("Nothing was changed.");
    Ok(())
}
