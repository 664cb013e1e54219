//! Backup and restore of a node's cluster files, in upstream's archive format.
//!
//! A restore reads and checks the whole archive before it changes anything, and then replaces all files or none.

use std::io::Read;
use std::path::PathBuf;
use std::time::Duration;

use bzip2::Compression;
use bzip2::write::BzEncoder;
use corosync_conf::Section;

use crate::archive::{Contents, content, unpack};
use crate::cluster::Progress;
use crate::cluster::conf::{self, Nameless};
use crate::files::{self, NewFile, PUBLIC, SECRET};
use crate::remote::{self, Body, Host};
use crate::service::{self, State};
use crate::{Env, Error, Paths, Report, reports};

/// The version of the archive format.
const VERSION: u32 = 1;
/// The largest compressed archive that is read.
const MAX_ARCHIVE_BYTES: u64 = 64 << 20;
/// How long pcsd pauses its synchronization of settings, which would bring back the old ones.
const SYNC_PAUSE_S: &str = "600";
const MIN_RESTORE_TIMEOUT: Duration = Duration::from_secs(60);
/// None of these may be running during a restore.
const SERVICES: [&str; 3] = ["corosync", "pacemaker", "pacemaker_remote"];

reports! {
    pub enum BackupReport {
        NotCreated { reason: String } = Other("unable to create tarball: {reason}"),
        Unreadable { reason: String } = Other("unable to read the tarball: {reason}"),
        TooLarge = Other("unable to read the tarball: it is larger than {} MiB", MAX_ARCHIVE_BYTES >> 20),
        NoVersion = Other("Cannot determine version of the backup"),
        NewerVersion { version: u32 } = Other("Unsupported version of the backup, supported version is {VERSION}, backup version is {version}"),
        OlderVersion { version: u32 } = Other("Restoring from the backup version {version}, current supported version is {VERSION}"),
        /// Without a node it is this one.
        Running { node: Option<String> } = Other(
            "Cluster is currently running on {}. Stop it before you restore a backup.",
            node.as_ref().map_or("this node".into(), |node| format!("node {node}"))
        ),
        StateUnknown { node: String } = Other("unable to determine status of the node {node}"),
        MissingFiles { file_list: Vec<&'static str> } = Other("unable to restore the cluster, missing files in backup: {}", file_list.join(", ")),
        InvalidCib { reason: String } = Other("unable to restore the cluster: its cib.xml is corrupt: {reason}"),
        InvalidCorosyncConf { reason: String } = ParseErrorCorosyncConf("Unable to parse corosync config in the tarball: {reason}"),
        UnexpectedMember { name: String } = Other("unable to restore the cluster: unexpected file '{name}' in the backup; nothing was changed"),
        NotRestored { reason: String } = FileIoError("unable to restore the cluster: {reason}; nothing was changed"),
        SignatureLeft { file_path: String, reason: String } = FileIoError("unable to remove {file_path}: {reason}"),
        NoNodes = CorosyncConfigNoNodesDefined("no nodes found in the tarball"),
        NotPaused = Other("unable to pause the synchronization of pcsd settings; nothing was restored"),
        Incomplete { restored: Vec<String>, failures: Vec<String> } = Other(
            "unable to restore all nodes\n{}\nRestored: {}. Fix the other nodes and run the same \
             command again before starting the cluster.",
            failures.join("\n"), if restored.is_empty() { "no node".into() } else { restored.join(", ") }
        ),
    }
}

/// A file, or a directory of files, in the archive.
struct Item {
    name: &'static str,
    path: PathBuf,
    is_needed: bool,
    mode: u32,
    /// It belongs to `hacluster:haclient`.
    is_pacemakers: bool,
}

fn items(paths: &Paths) -> Vec<Item> {
    let item = |name, path: PathBuf, is_needed, mode, is_pacemakers| Item {
        name,
        path,
        is_needed,
        mode,
        is_pacemakers,
    };
    vec![
        item("cib.xml", paths.cib_dir.join("cib.xml"), true, SECRET, true),
        item("corosync_authkey", paths.corosync_authkey.clone(), false, 0o400, false),
        item("pacemaker_authkey", paths.pacemaker_authkey.clone(), false, 0o440, true),
        item("corosync.conf", paths.corosync_conf.clone(), true, PUBLIC, false),
        item("uidgid.d", paths.uidgid_dir.clone(), false, PUBLIC, false),
        item(
            "pcs_settings.conf",
            paths.known_hosts.with_file_name("pcs_settings.conf"),
            false,
            PUBLIC,
            false,
        ),
    ]
}

/// A new archive (tar.bz2) of this node's files.
///
/// # Errors
/// When a file cannot be read.
pub fn create(paths: &Paths) -> Result<Vec<u8>, Error> {
    pack(paths).map_err(|error| Error::failed(BackupReport::NotCreated { reason: error.to_string() }))
}

fn pack(paths: &Paths) -> std::io::Result<Vec<u8>> {
    let mut pack = tar::Builder::new(BzEncoder::new(Vec::new(), Compression::best()));
    let version = VERSION.to_string();
    let mut header = tar::Header::new_ustar();
    header.set_size(version.len() as u64);
    header.set_mode(PUBLIC);
    header.set_mtime(u64::try_from(sys::clock::now_s()).unwrap_or(0));
    pack.append_data(&mut header, "version.txt", version.as_bytes())?;
    for item in items(paths) {
        if !item.path.exists() && !item.is_needed {
            continue;
        }
        let named =
            |error: std::io::Error| std::io::Error::new(error.kind(), files::reason(&error, &item.path));
        if item.path.is_dir() {
            pack.append_dir_all(item.name, &item.path).map_err(named)?;
        } else {
            pack.append_path_with_name(&item.path, item.name).map_err(named)?;
        }
    }
    pack.into_inner()?.finish()
}

/// An archive that has been read and unpacked.
#[derive(Debug)]
pub struct Backup {
    packed: Vec<u8>,
    contents: Contents,
}

impl Backup {
    /// # Errors
    /// When the source cannot be read, is too large, or is not an archive.
    pub fn read(source: impl Read) -> Result<Backup, Error> {
        let unreadable =
            |error: std::io::Error| Error::failed(BackupReport::Unreadable { reason: error.to_string() });
        let mut packed = Vec::new();
        if source.take(MAX_ARCHIVE_BYTES + 1).read_to_end(&mut packed).map_err(unreadable)? as u64
            > MAX_ARCHIVE_BYTES
        {
            return Err(Error::failed(BackupReport::TooLarge));
        }
        Ok(Backup { contents: unpack(&packed).map_err(unreadable)?, packed })
    }

    fn text(&self, name: &str) -> std::borrow::Cow<'_, str> {
        String::from_utf8_lossy(content(&self.contents, name).unwrap_or_default())
    }

    fn check_version(&self, env: &mut Env<'_>) -> Result<(), Error> {
        match self.text("version.txt").trim().parse().map_err(|_| Error::failed(BackupReport::NoVersion))? {
            VERSION => {}
            version if version > VERSION => {
                return Err(Error::failed(BackupReport::NewerVersion { version }));
            }
            version => env.warn(BackupReport::OlderVersion { version }),
        }
        Ok(())
    }
}

/// Restores the files of this node.
///
/// # Errors
/// When the cluster is running here, the archive is incomplete or damaged, or a file cannot be replaced.
pub fn restore_local(env: &mut Env<'_>, backup: &Backup) -> Result<(), Error> {
    if service::any(State::Active, &SERVICES) {
        return Err(Error::failed(BackupReport::Running { node: None }));
    }
    let items = items(env.paths);
    let missing = items.iter().filter(|item| item.is_needed && !backup.contents.contains_key(item.name));
    let file_list: Vec<_> = missing.map(|item| item.name).collect();
    if !file_list.is_empty() {
        return Err(Error::failed(BackupReport::MissingFiles { file_list }));
    }
    backup.check_version(env)?;
    xml::Document::parse(&backup.text("cib.xml"))
        .map_err(|error| Error::failed(BackupReport::InvalidCib { reason: error.to_string() }))?;
    files::replace_all(&destinations(&items, &backup.contents)?)
        .map_err(|error| Error::failed(BackupReport::NotRestored { reason: error.to_string() }))?;
    // The signature is that of the previous CIB.
    let signature = env.paths.cib_dir.join("cib.xml.sig");
    match files::remove(&signature) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(Error::failed(BackupReport::SignatureLeft {
                file_path: signature.display().to_string(),
                reason: error.to_string(),
            }))
        }
        _ => Ok(()),
    }
}

/// Where the members of the archive belong.
fn destinations<'a>(items: &[Item], contents: &'a Contents) -> Result<Vec<NewFile<'a>>, Error> {
    let mut found = Vec::new();
    for (name, content) in contents {
        let (top, rest) = name.split_once('/').unwrap_or((name, ""));
        let Some(item) = items.iter().find(|item| item.name == top) else { continue };
        // Only this directory has members, and it has no subdirectories.
        let is_directory = item.name == "uidgid.d";
        if is_directory == rest.is_empty() || rest.contains('/') || rest.starts_with('.') {
            return Err(Error::failed(BackupReport::UnexpectedMember { name: name.clone() }));
        }
        let path = if is_directory { item.path.join(rest) } else { item.path.clone() };
        found.push(NewFile { path, content, permissions: item.mode, is_pacemakers: item.is_pacemakers });
    }
    Ok(found)
}

/// Restores the files on all nodes that the archive's corosync.conf names.
///
/// # Errors
/// When the cluster is running on a node, or the restore fails on one.
pub fn restore_all(env: &mut Env<'_>, backup: &Backup) -> Result<(), Error> {
    backup.check_version(env)?;
    let conf = Section::parse(&backup.text("corosync.conf"))
        .map_err(|error| Error::failed(BackupReport::InvalidCorosyncConf { reason: error.to_string() }))?;
    if let Some(omitted) = conf::check_names(&conf, Nameless::Omitted) {
        env.report(omitted);
    }
    let hosts = conf::named_hosts(env.paths, &conf)?;
    if hosts.is_empty() {
        return Err(Error::failed(BackupReport::NoNodes));
    }
    require_stopped(env, &hosts)?;
    let replies = remote::query(
        env,
        &hosts,
        "remote/set_sync_options",
        &Body::form([("sync_thread_pause", SYNC_PAUSE_S)]),
    )?;
    if replies.values().any(Result::is_err) {
        replies.into_values().filter_map(Result::err).for_each(|error| env.report(Report::new(error)));
        return Err(Error::failed(BackupReport::NotPaused));
    }
    let form = format!("tarball={}", form_urlencoded::byte_serialize(&backup.packed).collect::<String>());
    let body = Body::Text("application/x-www-form-urlencoded", form);
    let calls =
        remote::calls(&hosts, "remote/config_restore", &body, env.request_timeout().max(MIN_RESTORE_TIMEOUT));
    let (mut restored, mut failures) = (Vec::new(), Vec::new());
    remote::call_each(env, calls, |env, node, reply| match reply {
        Ok(text) if text.trim() == "Succeeded" => {
            restored.push(node.clone());
            env.info(Progress::Succeeded { node });
        }
        Ok(text) => failures.push(format!("{node}: {}", text.trim())),
        Err(error) => failures.push(error.to_string()),
    })?;
    if failures.is_empty() {
        Ok(())
    } else {
        Err(Error::failed(BackupReport::Incomplete { restored, failures }))
    }
}

fn require_stopped(env: &mut Env<'_>, hosts: &[Host]) -> Result<(), Error> {
    let mut errors = Vec::new();
    for (node, reply) in remote::query(env, hosts, "remote/status", &Body::form([("version", "2")]))? {
        match reply.map(|text| remote::json(&text)["node"]["services"].clone()) {
            Err(error) => errors.push(Report::new(error)),
            Ok(services) if !services.is_object() => {
                errors.push(Report::new(BackupReport::StateUnknown { node }))
            }
            Ok(services) if SERVICES.iter().any(|name| services[name]["running"] == true) => {
                errors.push(Report::new(BackupReport::Running { node: Some(node) }));
            }
            Ok(_) => {}
        }
    }
    if errors.is_empty() { Ok(()) } else { Err(env.fail(errors)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn paths(name: &str) -> (PathBuf, Paths) {
        let top = std::env::temp_dir().join(format!("relevo-backup-{name}-{}", std::process::id()));
        let _ = std::fs::remove_dir_all(&top);
        for folder in ["cib", "uidgid.d", "pcsd"] {
            std::fs::create_dir_all(top.join(folder)).unwrap();
        }
        let paths = Paths {
            corosync_conf: top.join("corosync.conf"),
            corosync_authkey: top.join("authkey"),
            pacemaker_authkey: top.join("pacemaker/authkey"),
            known_hosts: top.join("pcsd/known-hosts"),
            cib_dir: top.join("cib"),
            uidgid_dir: top.join("uidgid.d"),
            ..Paths::default()
        };
        (top, paths)
    }

    #[test]
    fn a_restore_is_complete_or_changes_nothing() {
        let (top, own) = paths("whole");
        std::fs::write(&own.corosync_conf, "totem {\n}\n").unwrap();
        std::fs::write(own.cib_dir.join("cib.xml"), "<cib/>").unwrap();
        std::fs::write(own.uidgid_dir.join("one"), "uidgid {\n}\n").unwrap();
        let contents = unpack(&pack(&own).unwrap()).unwrap();
        assert_eq!(content(&contents, "version.txt"), Some(&b"1"[..]));
        assert_eq!(content(&contents, "uidgid.d/one"), Some(&b"uidgid {\n}\n"[..]));

        let items: Vec<Item> =
            items(&own).into_iter().map(|item| Item { is_pacemakers: false, ..item }).collect();
        std::fs::write(&own.corosync_conf, "changed").unwrap();
        // The last file cannot be replaced, so all others get their old content back.
        let blocked = own.uidgid_dir.join("one");
        std::fs::remove_file(&blocked).and_then(|()| std::fs::create_dir(&blocked)).unwrap();
        assert!(files::replace_all(&destinations(&items, &contents).unwrap()).is_err());
        assert_eq!(std::fs::read_to_string(&own.corosync_conf).unwrap(), "changed");

        std::fs::remove_dir(&blocked).unwrap();
        files::replace_all(&destinations(&items, &contents).unwrap()).unwrap();
        assert_eq!(std::fs::read_to_string(&own.corosync_conf).unwrap(), "totem {\n}\n");
        std::fs::remove_dir_all(top).unwrap();
    }

    #[test]
    fn paths_outside_the_archive_are_refused() {
        let (top, own) = paths("names");
        for name in ["uidgid.d/../x", "uidgid.d/a/b", "uidgid.d", "cib.xml/x", "uidgid.d/.x"] {
            let contents = Contents::from([(name.to_string(), Vec::new())]);
            assert!(destinations(&items(&own), &contents).is_err(), "{name}");
        }
        assert!(unpack(b"no pack").is_err());
        std::fs::remove_dir_all(top).unwrap();
    }

    #[test]
    fn the_last_of_two_members_with_one_name_is_restored() {
        let (top, own) = paths("twice");
        std::fs::write(&own.corosync_conf, "own").unwrap();
        let mut archive = tar::Builder::new(BzEncoder::new(Vec::new(), Compression::fast()));
        for text in ["first", "second"] {
            let mut header = tar::Header::new_ustar();
            header.set_size(text.len() as u64);
            archive.append_data(&mut header, "corosync.conf", text.as_bytes()).unwrap();
        }
        let packed = archive.into_inner().unwrap().finish().unwrap();
        assert_eq!(crate::archive::corosync_conf(&packed), "second");
        files::replace_all(&destinations(&items(&own), &unpack(&packed).unwrap()).unwrap()).unwrap();
        assert_eq!(std::fs::read_to_string(&own.corosync_conf).unwrap(), "second");
        std::fs::remove_dir_all(top).unwrap();
    }
}
