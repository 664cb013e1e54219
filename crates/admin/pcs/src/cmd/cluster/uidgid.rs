//! `pcs cluster uidgid`.

use admin::Paths;
use admin::cluster::uidgid::{self, UidGid};

use crate::context::Context;
use crate::report::{Failure, Outcome};

/// A line for each file.
pub(in crate::cmd) fn lines(paths: &Paths) -> Result<Vec<String>, Failure> {
    Ok(uidgid::list(paths)?
        .into_iter()
        .map(|(UidGid { uid, gid }, _)| format!("UID/GID: uid={uid} gid={gid}"))
        .collect())
}

pub(super) fn list(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let lines = lines(&context.paths)?;
    if lines.is_empty() {
        context.info("No uidgids configured");
    }
    context.lines(&lines);
    Ok(())
}

fn parse(context: &mut Context<'_>, words: &[String]) -> Result<UidGid, Failure> {
    if words.is_empty() {
        context.error_text(&crate::router::usage("cluster", Some("uidgid")));
        return Err(Failure::Exit(1));
    }
    let (mut uid, mut gid) = (String::new(), String::new());
    for word in words {
        match word.split_once('=') {
            None => return Err(Failure::error("uidgid options must be of the form uid=<uid> gid=<gid>")),
            Some(("uid", value)) => uid = value.into(),
            Some(("gid", value)) => gid = value.into(),
            Some((key, _)) => {
                return Err(Failure::Error(format!("{key} is not a valid key, you must use uid or gid")));
            }
        }
    }
    Ok(UidGid { uid, gid })
}

pub(super) fn add(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let entry = parse(context, words)?;
    Ok(uidgid::add(&mut context.env(), &entry)?)
}

pub(super) fn remove(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let entry = parse(context, words)?;
    Ok(uidgid::remove(&mut context.env(), &entry)?)
}
