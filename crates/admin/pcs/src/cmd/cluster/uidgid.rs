//! `pcs cluster uidgid`: users and groups that may talk to the engine, a file for each. (corosync.conf(5), "uidgid")

use std::path::{Path, PathBuf};

use admin::files;
use corosync_conf::Section;

use crate::context::Context;
use crate::report::{Failure, Outcome};

/// A user and a group; either may be empty.
type Pair = (String, String);

fn read(path: &Path) -> Option<Pair> {
    let root = Section::parse(&std::fs::read_to_string(path).ok()?).ok()?;
    let own = root.all("uidgid").next()?;
    let text = |name: &str| own.value(name).unwrap_or_default().to_string();
    Some((text("uid"), text("gid"))).filter(|(uid, gid)| !(uid.is_empty() && gid.is_empty()))
}

/// All files with what they allow, in ascending order.
fn all(folder: &Path) -> Result<Vec<(Pair, PathBuf)>, Failure> {
    let entries = match std::fs::read_dir(folder) {
        Ok(entries) => entries,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => {
            return Err(Failure::Error(format!("Unable to read {}", files::reason(&error, folder))));
        }
    };
    let paths = entries.filter_map(|entry| entry.ok().map(|entry| entry.path()));
    let mut found: Vec<(Pair, PathBuf)> = paths.filter_map(|path| Some((read(&path)?, path))).collect();
    found.sort();
    Ok(found)
}

/// A line for each file.
pub(in crate::cmd) fn lines(folder: &Path) -> Result<Vec<String>, Failure> {
    Ok(all(folder)?.into_iter().map(|((uid, gid), _)| format!("UID/GID: uid={uid} gid={gid}")).collect())
}

pub(super) fn list(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let lines = lines(&context.paths.uidgid_dir)?;
    if lines.is_empty() {
        context.info("No uidgids configured");
    }
    context.lines(&lines);
    Ok(())
}

fn parse(context: &mut Context<'_>, words: &[String]) -> Result<Pair, Failure> {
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
    if uid.is_empty() && gid.is_empty() {
        return Err(Failure::error("you must set either uid or gid"));
    }
    // They become a file's name and a line of configuration.
    for value in [&uid, &gid] {
        if value.contains(|c: char| c.is_whitespace() || matches!(c, '/' | '#' | '{' | '}')) {
            return Err(Failure::Error(format!("'{value}' is not a name or number of a user or group")));
        }
    }
    Ok((uid, gid))
}

pub(super) fn add(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (uid, gid) = parse(context, words)?;
    let folder = context.paths.uidgid_dir.clone();
    if all(&folder)?.iter().any(|(own, _)| own.0 == uid && own.1 == gid) {
        return Err(Failure::Error(format!("uidgid file with uid={uid} and gid={gid} already exists")));
    }
    let name = format!("pcs-uidgid-{uid}-{gid}");
    let mut path = folder.join(&name);
    let mut n = 0;
    while path.exists() {
        n += 1;
        path = folder.join(format!("{name}-{n}"));
    }
    let line = |key: &str, value: &str| {
        if value.is_empty() { String::new() } else { format!("  {key}: {value}\n") }
    };
    let text = format!("uidgid {{\n{}{}}}\n", line("uid", &uid), line("gid", &gid));
    files::replace(&path, text.as_bytes(), files::PUBLIC)
        .map_err(|error| Failure::Error(format!("Unable to write {}", files::reason(&error, &path))))
}

pub(super) fn remove(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (uid, gid) = parse(context, words)?;
    let found = all(&context.paths.uidgid_dir)?;
    let mut own = found.iter().filter(|(own, _)| own.0 == uid && own.1 == gid).peekable();
    if own.peek().is_none() {
        return Err(Failure::Error(format!("no uidgid files with uid={uid} and gid={gid} found")));
    }
    for (_, path) in own {
        files::remove(path)
            .map_err(|error| Failure::Error(format!("Unable to remove {}", files::reason(&error, path))))?;
    }
    Ok(())
}
