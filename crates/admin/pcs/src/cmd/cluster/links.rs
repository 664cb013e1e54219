//! `pcs cluster link`.

use admin::cluster::link::{self, Link};

use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::words::{each_once, groups, joined, pairs};

fn parse(words: &[String]) -> Result<Link, Failure> {
    if words.is_empty() {
        return Err(Failure::USAGE);
    }
    let (addresses, found) = groups(words, &["options"]);
    each_once(&found)?;
    Ok(Link { addresses: pairs(&addresses)?, options: pairs(&joined(&found, "options"))? })
}

pub(super) fn add(context: &mut Context<'_>, words: &[String]) -> Outcome {
    Ok(link::add(&mut context.env(), &parse(words)?)?)
}

pub(super) fn remove(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if words.is_empty() {
        return Err(Failure::USAGE);
    }
    Ok(link::remove(&mut context.env(), words)?)
}

pub(super) fn update(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [number, rest @ ..] = words else { return Err(Failure::USAGE) };
    Ok(link::update(&mut context.env(), number, &parse(rest)?)?)
}
