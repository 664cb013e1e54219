//! Backup and restore of a node's cluster files, in upstream's archive format.
//!
//! A restore reads and checks the whole archive before it changes anything, and then replaces all files or none.

use std::io::{self, Read};
use std::path::{Component, Path, PathBuf};
use std::time::Duration;

use bzip2::Compression;
use bzip2::write::BzEncoder;
use corosync_conf::Section;
use pacemaker_client::store::Signed;

use crate::archive::{Contents, content, unpack};
use crate::cluster::Progress;
use crate::cluster::conf::{self, Nameless};
use crate::files::{self, NewFile, PUBLIC, SECRET};
use crate::remote::{self, Body, Host};
use crate::service::{self, State};
use crate::{Env, Error, Paths, Report, reports};

/// The version of the archive format.
const VERSION: u32 = 1;
/// The member that states it.
const VERSION_FILE: &str = "version.txt";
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
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Member {
    Cib,
    CorosyncKey,
    PacemakerKey,
    CorosyncConf,
    Uidgid,
    PcsdSettings,
}

impl Member {
    const ALL: [Member; 6] = [
        Member::Cib,
        Member::CorosyncKey,
        Member::PacemakerKey,
        Member::CorosyncConf,
        Member::Uidgid,
        Member::PcsdSettings,
    ];
    /// Without these, an archive does not describe a cluster.
    const ESSENTIAL: [Member; 2] = [Member::Cib, Member::CorosyncConf];

    fn name(self) -> &'static str {
        match self {
            Member::Cib => "cib.xml",
            Member::CorosyncKey => "corosync_authkey",
            Member::PacemakerKey => "pacemaker_authkey",
            Member::CorosyncConf => "corosync.conf",
            Member::Uidgid => "uidgid.d",
            Member::PcsdSettings => "pcs_settings.conf",
        }
    }

    fn path(self, paths: &Paths) -> PathBuf {
        match self {
            Member::Cib => paths.cib_dir.join(self.name()),
            Member::CorosyncKey => paths.corosync_authkey.clone(),
            Member::PacemakerKey => paths.pacemaker_authkey.clone(),
            Member::CorosyncConf => paths.corosync_conf.clone(),
            Member::Uidgid => paths.uidgid_dir.clone(),
            Member::PcsdSettings => paths.pcsd_file(self.name()),
        }
    }

    /// The owner and the mode in the archive are ignored, because it may come from a host with other user ids.
    fn restored_as(self, path: PathBuf, content: &[u8]) -> NewFile<'_> {
        let permissions = match self {
            Member::Cib => SECRET,
            Member::CorosyncKey => 0o400,
            Member::PacemakerKey => 0o440,
            Member::CorosyncConf | Member::Uidgid | Member::PcsdSettings => PUBLIC,
        };
        let is_pacemakers = matches!(self, Member::Cib | Member::PacemakerKey);
        NewFile { path, content, permissions, is_pacemakers }
    }
}

/// A new archive (tar.bz2) of this node's files.
///
/// # Errors
/// When a file cannot be read.
pub fn create(paths: &Paths) -> Result<Vec<u8>, Error> {
    let failed = |reason| Error::failed(BackupReport::NotCreated { reason });
    let mut archive = empty_archive().map_err(|error| failed(error.to_string()))?;

    for member in Member::ALL {
        let path = member.path(paths);
        let added = match path.metadata() {
            Ok(found) if found.is_dir() => archive.append_dir_all(member.name(), &path),
            Ok(_) => archive.append_path_with_name(&path, member.name()),
            Err(error) if Member::ESSENTIAL.contains(&member) => Err(error),
            Err(_) => Ok(()),
        };
        added.map_err(|error| failed(files::reason(&error, &path)))?;
    }

    archive.into_inner().and_then(BzEncoder::finish).map_err(|error| failed(error.to_string()))
}

/// An archive that holds only the version of its format.
fn empty_archive() -> io::Result<tar::Builder<BzEncoder<Vec<u8>>>> {
    let version = VERSION.to_string();
    let mut header = tar::Header::new_ustar();
    header.set_mode(PUBLIC);
    header.set_mtime(sys::clock::now_s().try_into().unwrap_or_default());
    header.set_size(version.len() as u64);

    let mut archive = tar::Builder::new(BzEncoder::new(Vec::new(), Compression::best()));
    archive.append_data(&mut header, VERSION_FILE, version.as_bytes())?;
    Ok(archive)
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
            |error: io::Error| Error::failed(BackupReport::Unreadable { reason: error.to_string() });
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

    /// Refuses a format that this program may not understand, and warns about an older one.
    fn accept_format(&self, env: &mut Env<'_>) -> Result<(), Error> {
        match self.text(VERSION_FILE).trim().parse() {
            Ok(VERSION) => {}
            Ok(version @ ..VERSION) => env.warn(BackupReport::OlderVersion { version }),
            Ok(version) => return Err(Error::failed(BackupReport::NewerVersion { version })),
            Err(_) => return Err(Error::failed(BackupReport::NoVersion)),
        }
        Ok(())
    }

    /// The CIB to restore, provided that the archive is complete and undamaged.
    fn checked_cib(&self, env: &mut Env<'_>) -> Result<Signed, Error> {
        let mut file_list = Member::ESSENTIAL.map(Member::name).to_vec();
        file_list.retain(|name| !self.contents.contains_key(*name));
        if !file_list.is_empty() {
            return Err(Error::failed(BackupReport::MissingFiles { file_list }));
        }
        self.accept_format(env)?;

        let cib = xml::Document::parse(&self.text(Member::Cib.name()))
            .map_err(|error| Error::failed(BackupReport::InvalidCib { reason: error.to_string() }))?;
        Ok(Signed::new(&cib, &cib::Lineage::default()))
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

    let cib = backup.checked_cib(env)?;
    let mut restored = destinations(env.paths, &backup.contents)?;
    let cib_path = Member::Cib.path(env.paths);
    restored.push(Member::Cib.restored_as(cib_path.with_extension("xml.sig"), cib.digest.as_bytes()));
    restored.push(Member::Cib.restored_as(cib_path, cib.text.as_bytes()));

    files::replace_all(&restored)
        .map_err(|cause| Error::failed(BackupReport::NotRestored { reason: cause.to_string() }))
}

/// Where the members of the archive belong, except for the CIB, which must be signed.
fn destinations<'a>(paths: &Paths, contents: &'a Contents) -> Result<Vec<NewFile<'a>>, Error> {
    let mut found = Vec::new();
    for (name, content) in contents {
        let (top, rest) = name.split_once('/').unwrap_or((name, ""));
        let Some(member) = Member::ALL.into_iter().find(|member| member.name() == top) else { continue };
        // Only this directory has members. Hidden files count too, because Corosync reads them.
        let is_directory = member == Member::Uidgid;
        let stays_inside = Path::new(rest).components().all(|part| matches!(part, Component::Normal(_)));
        if is_directory == rest.is_empty() || !stays_inside {
            return Err(Error::failed(BackupReport::UnexpectedMember { name: name.clone() }));
        }
        if member == Member::Cib {
            continue;
        }
        let path = if is_directory { member.path(paths).join(rest) } else { member.path(paths) };
        found.push(member.restored_as(path, content));
    }
    Ok(found)
}

/// Restores the files on all nodes that the archive's corosync.conf names.
///
/// # Errors
/// When the cluster is running on a node, or the restore fails on one.
pub fn restore_all(env: &mut Env<'_>, backup: &Backup) -> Result<(), Error> {
    backup.accept_format(env)?;
    let conf = Section::parse(&backup.text(Member::CorosyncConf.name()))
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

    fn paths(top: &Path) -> Paths {
        for folder in ["cib", "uidgid.d", "pcsd"] {
            std::fs::create_dir_all(top.join(folder)).unwrap();
        }
        Paths {
            corosync_conf: top.join("corosync.conf"),
            corosync_authkey: top.join("authkey"),
            pacemaker_authkey: top.join("pacemaker/authkey"),
            known_hosts: top.join("pcsd/known-hosts"),
            cib_dir: top.join("cib"),
            uidgid_dir: top.join("uidgid.d"),
            ..Paths::default()
        }
    }

    #[test]
    fn a_restore_is_complete_or_changes_nothing() {
        let scratch = tempfile::tempdir().unwrap();
        let top = scratch.path();
        let own = paths(top);
        std::fs::write(&own.corosync_conf, "totem {\n}\n").unwrap();
        std::fs::write(own.cib_dir.join("cib.xml"), "<cib/>").unwrap();
        std::fs::write(own.uidgid_dir.join("one"), "uidgid {\n}\n").unwrap();
        let contents = unpack(&create(&own).unwrap()).unwrap();
        assert_eq!(content(&contents, "version.txt"), Some(&b"1"[..]));
        assert_eq!(content(&contents, "uidgid.d/one"), Some(&b"uidgid {\n}\n"[..]));

        let mut restored = destinations(&own, &contents).unwrap();
        for file in &mut restored {
            file.is_pacemakers = false;
        }
        std::fs::write(&own.corosync_conf, "changed").unwrap();
        // The last file cannot be replaced, so all others get their old content back.
        let blocked = own.uidgid_dir.join("one");
        std::fs::remove_file(&blocked).and_then(|()| std::fs::create_dir(&blocked)).unwrap();
        assert!(files::replace_all(&restored).is_err());
        assert_eq!(std::fs::read_to_string(&own.corosync_conf).unwrap(), "changed");

        std::fs::remove_dir(&blocked).unwrap();
        files::replace_all(&restored).unwrap();
        assert_eq!(std::fs::read_to_string(&own.corosync_conf).unwrap(), "totem {\n}\n");
    }

    #[test]
    fn hidden_files_and_subdirectories_are_restored() {
        let scratch = tempfile::tempdir().unwrap();
        let top = scratch.path();
        let own = paths(top);
        std::fs::write(&own.corosync_conf, "").unwrap();
        std::fs::write(own.cib_dir.join("cib.xml"), "<cib/>").unwrap();
        std::fs::create_dir(own.uidgid_dir.join("old")).unwrap();
        let names = [".hidden", "old/one"];
        for name in names {
            std::fs::write(own.uidgid_dir.join(name), name).unwrap();
        }
        let contents = unpack(&create(&own).unwrap()).unwrap();
        std::fs::remove_dir_all(&own.uidgid_dir).unwrap();

        let mut restored = destinations(&own, &contents).unwrap();
        restored.retain(|file| !file.is_pacemakers);
        files::replace_all(&restored).unwrap();
        for name in names {
            assert_eq!(std::fs::read_to_string(own.uidgid_dir.join(name)).unwrap(), name);
        }
    }

    #[test]
    fn paths_outside_the_archive_are_refused() {
        let scratch = tempfile::tempdir().unwrap();
        let top = scratch.path();
        let own = paths(top);
        for name in
            ["uidgid.d/../x", "uidgid.d/a/../../x", "uidgid.d", "cib.xml/x", "uidgid.d//x", "uidgid.d/."]
        {
            let contents = Contents::from([(name.to_string(), Vec::new())]);
            assert!(destinations(&own, &contents).is_err(), "{name}");
        }
        assert!(unpack(b"no pack").is_err());
    }

    #[test]
    fn the_last_of_two_members_with_one_name_is_restored() {
        let scratch = tempfile::tempdir().unwrap();
        let top = scratch.path();
        let own = paths(top);
        std::fs::write(&own.corosync_conf, "own").unwrap();
        let mut archive = tar::Builder::new(BzEncoder::new(Vec::new(), Compression::fast()));
        for text in ["first", "second"] {
            let mut header = tar::Header::new_ustar();
            header.set_size(text.len() as u64);
            archive.append_data(&mut header, "corosync.conf", text.as_bytes()).unwrap();
        }
        let packed = archive.into_inner().unwrap().finish().unwrap();
        assert_eq!(crate::archive::corosync_conf(&packed), "second");
        files::replace_all(&destinations(&own, &unpack(&packed).unwrap()).unwrap()).unwrap();
        assert_eq!(std::fs::read_to_string(&own.corosync_conf).unwrap(), "second");
    }
}
