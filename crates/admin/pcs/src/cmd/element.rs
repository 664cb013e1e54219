//! `pcs cib element`.

use admin::resource;

use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;

pub const COMMANDS: &[Command] = &[Command {
    path: "cib element description",
    synopsis: "<element id> [<text>]",
    about: "Show the description of an element, or set it; an empty text removes it.",
    options: &["-f"],
    run: description,
}];

fn description(context: &mut Context<'_>, words: &[String]) -> Outcome {
    match words {
        [id] => {
            let text = resource::description(&mut context.env(), id)?;
            if !text.is_empty() {
                context.output(text);
            }
            Ok(())
        }
        [id, text] => Ok(resource::set_description(&mut context.env(), id, text)?),
        _ => Err(Failure::USAGE),
    }
}
