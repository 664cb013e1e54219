//! The users and groups, besides root, that may connect to Corosync: one file for each (corosync.conf(5), "uidgid").

use std::path::{Path, PathBuf};

use corosync_conf::File;

use crate::{Env, Error, Paths, files, reports};

reports! {
    enum UidGidReport {
        Empty = Other("you must set either uid or gid"),
        InvalidName { name: String } = Other("'{name}' is not a valid user or group name or ID"),
        Exists { uid: String, gid: String } = Other("uidgid file with uid={uid} and gid={gid} already exists"),
        NotFound { uid: String, gid: String } = Other("no uidgid files with uid={uid} and gid={gid} found"),
        Io { operation: &'static str, reason: String } = FileIoError("Unable to {operation} {reason}"),
    }
}

/// A user and a group, by name or number. One of them may be empty.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct UidGid {
    pub uid: String,
    pub gid: String,
}

impl UidGid {
    fn read(path: &Path) -> Option<UidGid> {
        let root = File::read(path).and_then(|file| file.parse()).ok()?;
        let section = root.all("uidgid").next()?;
        let text = |name| section.value(name).unwrap_or_default().to_string();
        Some(UidGid { uid: text("uid"), gid: text("gid") }).filter(|found| *found != UidGid::default())
    }

    fn check(&self) -> Result<(), Error> {
        if *self == UidGid::default() {
            return Err(Error::failed(UidGidReport::Empty));
        }
        // Both become part of a file name and of a line of configuration.
        let is_unsafe =
            |name: &&String| name.contains(|c: char| c.is_whitespace() || matches!(c, '/' | '#' | '{' | '}'));
        [&self.uid, &self.gid]
            .into_iter()
            .find(is_unsafe)
            .map_or(Ok(()), |name| Err(Error::failed(UidGidReport::InvalidName { name: name.clone() })))
    }
}

fn failed(operation: &'static str, error: &std::io::Error, path: &Path) -> Error {
    Error::failed(UidGidReport::Io { operation, reason: files::reason(error, path) })
}

/// All entries with their files, in ascending order.
///
/// # Errors
/// When the directory cannot be read.
pub fn list(paths: &Paths) -> Result<Vec<(UidGid, PathBuf)>, Error> {
    let entries = match std::fs::read_dir(&paths.uidgid_dir) {
        Ok(entries) => entries,
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => return Ok(Vec::new()),
        Err(error) => return Err(failed("read", &error, &paths.uidgid_dir)),
    };
    let mut found: Vec<_> =
        entries.flatten().filter_map(|entry| Some((UidGid::read(&entry.path())?, entry.path()))).collect();
    found.sort();
    Ok(found)
}

/// # Errors
/// When the entry is invalid or exists, or its file cannot be written.
pub fn add(env: &mut Env<'_>, new: &UidGid) -> Result<(), Error> {
    new.check()?;
    let UidGid { uid, gid } = new.clone();
    if list(env.paths)?.iter().any(|(known, _)| known == new) {
        return Err(Error::failed(UidGidReport::Exists { uid, gid }));
    }
    let name = format!("pcs-uidgid-{uid}-{gid}");
    let mut paths = [name.clone()]
        .into_iter()
        .chain((1..).map(|n| format!("{name}-{n}")))
        .map(|name| env.paths.uidgid_dir.join(name));
    let path = paths.find(|path| !path.exists()).unwrap_or_default();
    let line =
        |key: &str, value: &str| if value.is_empty() { String::new() } else { format!("  {key}: {value}\n") };
    let text = format!("uidgid {{\n{}{}}}\n", line("uid", &uid), line("gid", &gid));
    files::replace(&path, text.as_bytes(), files::PUBLIC).map_err(|error| failed("write", &error, &path))
}

/// # Errors
/// When the entry does not exist, or a file cannot be removed.
pub fn remove(env: &mut Env<'_>, entry: &UidGid) -> Result<(), Error> {
    entry.check()?;
    let mut found = list(env.paths)?;
    found.retain(|(known, _)| known == entry);
    if found.is_empty() {
        return Err(Error::failed(UidGidReport::NotFound { uid: entry.uid.clone(), gid: entry.gid.clone() }));
    }
    found.iter().try_for_each(|(_, path)| files::remove(path).map_err(|error| failed("remove", &error, path)))
}
