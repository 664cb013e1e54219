//! `pcs config backup` and `restore`: the files that a node's cluster consists of, packed as the reference packs them.
//!
//! A restore reads and checks the whole pack before it touches anything, puts the new files beside the old ones, and then
//! exchanges them; when one cannot be exchanged, all are as they were.

use std::io::Read;
use std::path::{Path, PathBuf};
use std::time::Duration;

use admin::archive::{Contents, content, unpack};
use admin::files::{NewFile, PUBLIC, SECRET};
use admin::remote::{Body, Host};
use admin::{Paths, files};
use bzip2::Compression;
use bzip2::write::BzEncoder;
use corosync_conf::Section;
use serde_json::Value;

use super::cluster::push::{self, Nameless};
use super::cluster::services::ask;
use super::host::{call_all, timeout};
use crate::context::Context;
use crate::report::{Failure, Message, Outcome};
use crate::router::Command;

/// Format of the pack.
const VERSION: u32 = 1;
/// Largest compressed archive that is read, in bytes.
const MAX_PACKED: u64 = 64 << 20;
/// The nodes do not exchange their settings meanwhile, in seconds: they would bring back the old ones.
const PAUSE_S: &str = "600";

pub const COMMANDS: &[Command] = &[
    Command {
        path: "config backup",
        synopsis: "[<file>]",
        about: "Pack the files of this node's cluster into a file (tar.bz2), without a name to standard output: the \
                configurations of cluster and engine, keys, and permissions.",
        options: &["--force"],
        run: backup,
    },
    Command {
        path: "config restore",
        synopsis: "[--local] [<file>]",
        about: "Bring back what 'pcs config backup' has packed, on all nodes that are in it, with --local on this one. The \
                cluster must be stopped. Without a file, standard input is read.",
        options: &["--local"],
        run: restore,
    },
];

/// A file, or a folder of files, in the pack.
struct Item {
    name: &'static str,
    path: PathBuf,
    is_needed: bool,
    mode: u32,
    /// It belongs to the manager.
    is_managers: bool,
}

fn items(paths: &Paths) -> Vec<Item> {
    let item =
        |name, path: PathBuf, is_needed, mode, is_managers| Item { name, path, is_needed, mode, is_managers };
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

fn backup(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let packed =
        pack(&context.paths).map_err(|error| Failure::Error(format!("unable to create tarball: {error}")))?;
    let [name] = words else {
        if words.is_empty() {
            context.sink.raw(&packed);
            return Ok(());
        }
        return Err(Failure::USAGE);
    };
    let name = if name.ends_with(".tar.bz2") { name.clone() } else { format!("{name}.tar.bz2") };
    let path = Path::new(&name);
    if path.exists() && !context.force() {
        return Err(Failure::Error(format!("{name} already exists, use --force to overwrite")));
    }
    files::replace(path, &packed, SECRET)
        .map_err(|error| Failure::Error(format!("unable to write '{name}': {error}")))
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

fn check_version(context: &mut Context<'_>, contents: &Contents) -> Outcome {
    let text = content(contents, "version.txt").map(String::from_utf8_lossy);
    let version: u32 = text
        .and_then(|text| text.trim().parse().ok())
        .ok_or_else(|| Failure::error("Cannot determine version of the backup"))?;
    if version > VERSION {
        return Err(Failure::Error(format!(
            "Unsupported version of the backup, supported version is {VERSION}, backup version is {version}"
        )));
    }
    if version < VERSION {
        context.warn(format!(
            "Restoring from the backup version {version}, current supported version is {VERSION}"
        ));
    }
    Ok(())
}

fn restore(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let mut packed = Vec::new();
    let read = match words {
        [] => std::io::stdin().take(MAX_PACKED + 1).read_to_end(&mut packed),
        [name] => {
            std::fs::File::open(name).and_then(|file| file.take(MAX_PACKED + 1).read_to_end(&mut packed))
        }
        _ => return Err(Failure::USAGE),
    };
    let unreadable = |why: String| Failure::Error(format!("unable to read the tarball: {why}"));
    read.map_err(|error| unreadable(error.to_string()))?;
    if packed.len() as u64 > MAX_PACKED {
        return Err(unreadable(format!("it is larger than {} MiB", MAX_PACKED >> 20)));
    }
    let contents = unpack(&packed).map_err(|e| unreadable(e.to_string()))?;
    if context.options.has("--local") {
        return restore_here(context, &contents);
    }
    restore_everywhere(context, &packed, &contents)
}

fn restore_here(context: &mut Context<'_>, contents: &Contents) -> Outcome {
    if ask("is-active", &["corosync", "pacemaker", "pacemaker_remote"]).which("active").contains(&true) {
        return Err(Failure::error(
            "Cluster is currently running on this node. You need to stop the cluster in order to restore the \
             configuration.",
        ));
    }
    let items = items(&context.paths);
    let missing: Vec<&str> = items
        .iter()
        .filter(|item| item.is_needed && content(contents, item.name).is_none())
        .map(|i| i.name)
        .collect();
    if !missing.is_empty() {
        let list = missing.join(", ");
        return Err(Failure::Error(format!(
            "unable to restore the cluster, missing files in backup: {list}"
        )));
    }
    check_version(context, contents)?;
    let cib = String::from_utf8_lossy(content(contents, "cib.xml").unwrap_or_default());
    if let Err(error) = xml::Document::parse(&cib) {
        return Err(Failure::Error(format!(
            "unable to restore the cluster: its cib.xml is damaged: {error}"
        )));
    }
    let failed = |error: String| {
        Failure::Error(format!("unable to restore the cluster: {error}; nothing was changed"))
    };
    places(&items, contents)
        .and_then(|wanted| files::replace_all(&wanted).map_err(|e| e.to_string()))
        .map_err(failed)?;
    // It is the signature of what was there before.
    let signature = context.paths.cib_dir.join("cib.xml.sig");
    match files::remove(&signature) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            Err(Failure::Error(format!("unable to remove {}: {error}", signature.display())))
        }
        _ => Ok(()),
    }
}

/// Where the files of the archive belong.
fn places<'a>(items: &[Item], contents: &'a Contents) -> Result<Vec<NewFile<'a>>, String> {
    let mut found = Vec::new();
    for (name, content) in contents {
        let (top, rest) = name.split_once('/').unwrap_or((name, ""));
        let Some(item) = items.iter().find(|item| item.name == top) else { continue };
        // Only the folder has files in it, and no folders.
        let is_folder = item.name == "uidgid.d";
        if is_folder == rest.is_empty() || rest.contains('/') || rest.starts_with('.') {
            return Err(format!("'{name}' has no place on a node"));
        }
        let path = if is_folder { item.path.join(rest) } else { item.path.clone() };
        found.push(NewFile { path, content, permissions: item.mode, is_pacemakers: item.is_managers });
    }
    Ok(found)
}

fn restore_everywhere(context: &mut Context<'_>, packed: &[u8], contents: &Contents) -> Outcome {
    check_version(context, contents)?;
    let text = String::from_utf8_lossy(content(contents, "corosync.conf").unwrap_or_default());
    let conf = Section::parse(&text)
        .map_err(|why| Failure::Error(format!("Unable to parse corosync config in the tarball: {why}")))?;
    if let Some(omitted) = push::check_names(&conf, Nameless::Omitted) {
        context.message((&omitted).into());
    }
    let hosts = push::named(context, &conf)?;
    if hosts.is_empty() {
        return Err(Failure::error("no nodes found in the tarball"));
    }
    ensure_stopped(context, &hosts)?;
    let limit = timeout(context);
    let pause = Body::Form(vec![("sync_thread_pause".into(), PAUSE_S.into())]);
    let mut failed = false;
    call_all(context, &hosts, "remote/set_sync_options", &pause, limit, |context, _, reply| {
        if let Err(error) = reply {
            failed = true;
            context.message(Message::Error(error.to_string()));
        }
    })?;
    if failed {
        return Err(Failure::error("unable to pause the exchange of settings; nothing was restored"));
    }
    let body = Body::Text(
        "application/x-www-form-urlencoded",
        format!("tarball={}", form_urlencoded::byte_serialize(packed).collect::<String>()),
    );
    let (mut restored, mut errors) = (Vec::new(), Vec::new());
    let limit = limit.max(Duration::from_secs(60));
    call_all(context, &hosts, "remote/config_restore", &body, limit, |context, name, reply| match reply {
        Ok(text) if text.trim() == "Succeeded" => {
            restored.push(name.to_string());
            context.info(format!("{name}: Succeeded"));
        }
        Ok(text) => errors.push(format!("{name}: {}", text.trim())),
        Err(error) => errors.push(error.to_string()),
    })?;
    if errors.is_empty() {
        return Ok(());
    }
    let has = if restored.is_empty() { "no node".to_string() } else { restored.join(", ") };
    Err(Failure::Error(format!(
        "unable to restore all nodes\n{}\nRestored: {has}. Mend the others and run the same command again before you start \
         the cluster.",
        errors.join("\n")
    )))
}

fn ensure_stopped(context: &mut Context<'_>, hosts: &[Host]) -> Outcome {
    let limit = timeout(context);
    let body = Body::Form(vec![("version".into(), "2".into())]);
    let mut errors = Vec::new();
    call_all(context, hosts, "remote/status", &body, limit, |_, name, reply| {
        let text = match reply {
            Ok(text) => text,
            Err(error) => return errors.push(error.to_string()),
        };
        let answer: Value = serde_json::from_str(text).unwrap_or_default();
        let services = answer.pointer("/node/services").and_then(Value::as_object);
        let Some(services) = services else {
            return errors.push(format!("unable to determine status of the node {name}"));
        };
        let is_running = ["corosync", "pacemaker", "pacemaker_remote"]
            .iter()
            .any(|service| services.get(*service).and_then(|s| s.get("running")) == Some(&Value::Bool(true)));
        if is_running {
            errors.push(format!(
                "Cluster is currently running on node {name}. You need to stop the cluster in order to restore the \
                 configuration."
            ));
        }
    })?;
    if errors.is_empty() {
        return Ok(());
    }
    errors.into_iter().for_each(|error| context.message(Message::Error(error)));
    Err(Failure::Exit(1))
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
    fn what_was_packed_comes_back_or_nothing_changes() {
        let (top, own) = paths("whole");
        std::fs::write(&own.corosync_conf, "totem {\n}\n").unwrap();
        std::fs::write(own.cib_dir.join("cib.xml"), "<cib/>").unwrap();
        std::fs::write(own.uidgid_dir.join("one"), "uidgid {\n}\n").unwrap();
        let contents = unpack(&pack(&own).unwrap()).unwrap();
        assert_eq!(content(&contents, "version.txt"), Some(&b"1"[..]));
        assert_eq!(content(&contents, "uidgid.d/one"), Some(&b"uidgid {\n}\n"[..]));

        let items: Vec<Item> =
            items(&own).into_iter().map(|item| Item { is_managers: false, ..item }).collect();
        std::fs::write(&own.corosync_conf, "changed").unwrap();
        // The last file cannot be replaced, so all others get their old content back.
        let blocked = own.uidgid_dir.join("one");
        std::fs::remove_file(&blocked).and_then(|()| std::fs::create_dir(&blocked)).unwrap();
        assert!(files::replace_all(&places(&items, &contents).unwrap()).is_err());
        assert_eq!(std::fs::read_to_string(&own.corosync_conf).unwrap(), "changed");

        std::fs::remove_dir(&blocked).unwrap();
        files::replace_all(&places(&items, &contents).unwrap()).unwrap();
        assert_eq!(std::fs::read_to_string(&own.corosync_conf).unwrap(), "totem {\n}\n");
        std::fs::remove_dir_all(top).unwrap();
    }

    #[test]
    fn names_that_lead_elsewhere_are_refused() {
        let (top, own) = paths("names");
        for name in ["uidgid.d/../x", "uidgid.d/a/b", "uidgid.d", "cib.xml/x", "uidgid.d/.x"] {
            let contents = Contents::from([(name.to_string(), Vec::new())]);
            assert!(places(&items(&own), &contents).is_err(), "{name}");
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
        assert_eq!(admin::archive::corosync_conf(&packed), "second");
        files::replace_all(&places(&items(&own), &unpack(&packed).unwrap()).unwrap()).unwrap();
        assert_eq!(std::fs::read_to_string(&own.corosync_conf).unwrap(), "second");
        std::fs::remove_dir_all(top).unwrap();
    }
}
