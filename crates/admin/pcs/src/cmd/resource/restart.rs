//! `pcs resource restart`.

use admin::Wait;
use admin::resource::{self, Restart};

use crate::context::Context;
use crate::report::{Failure, Outcome};

pub(crate) fn restart(context: &mut Context<'_>, words: &[String]) -> Outcome {
    context.need_live()?;
    let (id, node) = match words {
        [] => return Err(Failure::usage("You must specify a resource to restart")),
        [id] => (id.clone(), None),
        [id, node] => (id.clone(), Some(node.clone())),
        _ => return Err(Failure::USAGE),
    };
    let timeout_s = match context.wait_limit()? {
        Wait::Seconds(limit) => Some(limit),
        Wait::No | Wait::Forever => None,
    };
    Ok(resource::restart(&mut context.env(), &Restart { id, node, timeout_s, ..Restart::default() })?)
}
