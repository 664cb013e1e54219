//! `pcs resource cleanup` and `refresh`.

use admin::resource::{self, Cleanup, OperationFilter, Selection};

use crate::context::Context;
use crate::report::{Failure, Outcome};

/// Parses `[<resource id>] [<option>=<value>]...`, where the options are some of `node`, `operation` and `interval`.
pub(super) fn parse(
    context: &Context<'_>,
    words: &[String],
    options: &[&str],
) -> Result<(Selection, OperationFilter), Failure> {
    let mut selection = Selection { strict: context.options.has("--strict"), ..Selection::default() };
    let mut operation = OperationFilter::default();
    for word in words {
        match word.split_once('=') {
            Some((option, _)) if !options.contains(&option) => {
                return Err(Failure::usage(format!("Unknown option '{option}'")));
            }
            Some(("node", name)) => selection.node = Some(name.into()),
            Some(("operation", name)) => operation.name = Some(name.into()),
            Some((_, interval)) => operation.interval = Some(interval.into()),
            None if selection.id.is_none() => selection.id = Some(word.clone()),
            None => return Err(Failure::USAGE),
        }
    }
    Ok((selection, operation))
}

pub(crate) fn cleanup(context: &mut Context<'_>, words: &[String]) -> Outcome {
    context.need_live()?;
    let (selection, operation) = parse(context, words, &["node", "operation", "interval"])?;
    resource::cleanup(&mut context.env(), &Cleanup { selection, operation, include_healthy: false })?;
    Ok(())
}

pub(crate) fn refresh(context: &mut Context<'_>, words: &[String]) -> Outcome {
    context.need_live()?;
    let (selection, _) = parse(context, words, &["node"])?;
    let cleaned = resource::refresh(&mut context.env(), &selection)?;
    cleaned.reply_lines().for_each(|line| context.info(line));
    Ok(())
}
