//! The fixed set of files that other nodes may write or remove on this node.

use std::io;
use std::path::{Path, PathBuf};

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use privileges::{Entrance, Privilege};
use serde_json::{Map, Value, json};

/// Largest file accepted, in bytes.
const MAX_FILE_BYTES: usize = 4 << 20;

/// Why a request about files is refused, or why one of its files fails.
#[derive(Debug, thiserror::Error)]
pub enum FileError {
    #[error("'{0}' is missing")]
    MissingField(&'static str),
    #[error("'data' is not base64")]
    NotBase64,
    #[error("the file is too large")]
    TooLarge,
    #[error("{path}: {1}", path = .0.display())]
    Io(PathBuf, io::Error),
    #[error("file '{id}': 'type' is missing")]
    MissingType { id: String },
    #[error("file '{id}': unsupported 'type' ('{kind}')")]
    UnsupportedType { id: String, kind: String },
    #[error("'name' must be a file name")]
    InvalidName,
    #[error("Configuration directory for booth '{BOOTH}' is missing. Is booth installed?")]
    BoothNotInstalled,
    #[error("Invalid input data format: 'config' is missing")]
    MissingBoothConfig,
    #[error("Invalid input data format: a list is expected")]
    NotAList,
    #[error("Unable to save booth configuration: {0}")]
    BoothNotSaved(Box<FileError>),
    #[error("Invalid name of booth configuration")]
    InvalidBoothName,
    #[error("Config doesn't exist")]
    NoBoothConfig,
    #[error("Authfile of specified config is not in '{BOOTH}'")]
    BoothKeyElsewhere,
    #[error("Unable to read booth config/key file: {0}")]
    BoothKeyUnreadable(io::Error),
}

struct Kind {
    name: &'static str,
    path: &'static str,
    mode: u32,
    owner: Option<(&'static str, &'static str)>,
    binary: bool,
}

const KINDS: &[Kind] = &[
    Kind { name: "corosync_authkey", path: "/etc/corosync/authkey", mode: 0o400, owner: None, binary: true },
    Kind {
        name: "pcmk_remote_authkey",
        path: "/etc/pacemaker/authkey",
        mode: 0o400,
        owner: Some(("hacluster", "haclient")),
        binary: true,
    },
    Kind {
        name: "corosync_conf",
        path: "/etc/corosync/corosync.conf",
        mode: 0o644,
        owner: None,
        binary: false,
    },
    Kind {
        name: "pcs_settings_conf",
        path: "/var/lib/pcsd/pcs_settings.conf",
        mode: 0o644,
        owner: None,
        binary: false,
    },
    Kind {
        name: "pcs_disaster_recovery_conf",
        path: "/var/lib/pcsd/disaster-recovery",
        mode: 0o600,
        owner: None,
        binary: true,
    },
];

/// Whether a user may write or remove these files. Those of booth need only the privilege of the call itself.
pub fn may_change(files: &Map<String, Value>, may: impl Fn(Privilege) -> bool) -> bool {
    let kinds = files.values().filter_map(|file| file.get("type")?.as_str()).map(one_name);
    let mut known = kinds.filter(|name| KINDS.iter().any(|kind| kind.name == *name));
    known.all(|name| Entrance::File(name).privilege().is_some_and(&may))
}

/// The settings have another name in `remove_file` than in `put_file`.
fn one_name(name: &str) -> &str {
    if name == "pcsd_settings" { "pcs_settings_conf" } else { name }
}

/// Answers `put_file` with a result for each file.
///
/// # Errors
/// If the request is malformed.
pub fn put(files: &Map<String, Value>) -> Result<Value, FileError> {
    each(files, |kind, data| {
        let text = data.get("data").and_then(Value::as_str).ok_or(FileError::MissingField("data"))?;
        let content = if kind.binary {
            STANDARD.decode(text).map_err(|_| FileError::NotBase64)?
        } else {
            text.as_bytes().to_vec()
        };
        if content.len() > MAX_FILE_BYTES {
            return Err(FileError::TooLarge);
        }
        let path = Path::new(kind.path);
        let rewrite = data.get("rewrite_existing").and_then(Value::as_bool).unwrap_or(false);
        let code = match (std::fs::read(path), rewrite) {
            (Err(_), _) => "written",
            (Ok(_), true) => "rewritten",
            (Ok(old), false) if old == content => return Ok("same_content"),
            (Ok(_), false) => return Ok("conflict"),
        };
        write_owned(path, &content, kind).map_err(|error| FileError::Io(kind.path.into(), error))?;
        Ok(code)
    })
}

/// Answers `remove_file`.
///
/// # Errors
/// If the request is malformed.
pub fn remove(files: &Map<String, Value>) -> Result<Value, FileError> {
    each(files, |kind, _| match std::fs::remove_file(kind.path) {
        Ok(()) => Ok("deleted"),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok("not_found"),
        Err(error) => Err(FileError::Io(kind.path.into(), error)),
    })
}

/// The directory of booth's configurations and keys.
const BOOTH: &str = "/etc/booth";

/// Writes a booth file. A `config` is text, an `authfile` is base64.
fn put_booth(file: &Value, is_key: bool, rewrite: bool) -> Result<&'static str, FileError> {
    let text =
        |name: &'static str| file.get(name).and_then(Value::as_str).ok_or(FileError::MissingField(name));
    let (name, data) = (text("name")?, text("data")?);
    if name.is_empty() || name.contains('/') || name.starts_with('.') {
        return Err(FileError::InvalidName);
    }
    let content = if is_key {
        STANDARD.decode(data).map_err(|_| FileError::NotBase64)?
    } else {
        data.as_bytes().to_vec()
    };
    if !Path::new(BOOTH).is_dir() {
        return Err(FileError::BoothNotInstalled);
    }
    let path = Path::new(BOOTH).join(name);
    let code = match std::fs::read(&path) {
        Err(_) => "written",
        Ok(_) if rewrite => "rewritten",
        Ok(old) if old == content => return Ok("same_content"),
        Ok(_) => return Ok("conflict"),
    };
    let mode = if is_key { 0o600 } else { 0o644 };
    sys::file::replace(&path, &content, mode).map_err(|error| FileError::Io(path, error))?;
    Ok(code)
}

/// Answers `booth_set_config`.
///
/// # Errors
/// See [`FileError`].
pub fn set_booth(data: &Value) -> Result<String, FileError> {
    let config = data.get("config").ok_or(FileError::MissingBoothConfig)?;
    let files = [(Some(config), false), (data.get("authfile").filter(|file| !file.is_null()), true)];
    for (file, is_key) in files {
        if let Some(file) = file {
            put_booth(file, is_key, true).map_err(|error| FileError::BoothNotSaved(Box::new(error)))?;
        }
    }
    Ok("Booth configuration saved.".into())
}

/// Answers `booth_save_files` with a result for each file.
///
/// # Errors
/// See [`FileError`].
pub fn save_booth(data: &Value, rewrite: bool) -> Result<String, FileError> {
    let files = data.as_array().ok_or(FileError::NotAList)?;
    let (mut saved, mut existing, mut failed) = (Vec::new(), Vec::new(), Map::new());
    for file in files {
        let name = file.get("name").and_then(Value::as_str).unwrap_or("").to_string();
        let is_key = file.get("is_authfile").and_then(Value::as_bool).unwrap_or(false);
        match put_booth(file, is_key, rewrite) {
            Ok("written") => saved.push(name),
            Ok(_) => existing.push(name),
            Err(error) => {
                failed.insert(name, error.to_string().into());
            }
        }
    }
    Ok(json!({"existing": existing, "saved": saved, "failed": failed}).to_string())
}

/// Answers `booth_get_config` with a configuration and its key in base64.
///
/// # Errors
/// See [`FileError`].
pub fn get_booth(name: Option<&str>) -> Result<String, FileError> {
    let name = format!("{}.conf", name.unwrap_or("booth"));
    if name.contains('/') {
        return Err(FileError::InvalidBoothName);
    }
    let text = std::fs::read_to_string(Path::new(BOOTH).join(&name)).map_err(|_| FileError::NoBoothConfig)?;
    let key = text.lines().filter_map(|line| line.split_once('=')).find(|(key, _)| key.trim() == "authfile");
    let key = key.map(|(_, path)| PathBuf::from(path.trim().trim_matches('"')));
    let mut authfile = json!({"name": null, "data": null});
    if let Some(path) = key {
        if path.parent() != Some(Path::new(BOOTH)) {
            return Err(FileError::BoothKeyElsewhere);
        }
        let content = std::fs::read(&path).map_err(FileError::BoothKeyUnreadable)?;
        authfile = json!({"name": path.file_name().map(|name| name.to_string_lossy()), "data": STANDARD.encode(content)});
    }
    Ok(json!({"config": {"name": name, "data": text}, "authfile": authfile}).to_string())
}

fn each(
    files: &Map<String, Value>,
    work: impl Fn(&Kind, &Value) -> Result<&'static str, FileError>,
) -> Result<Value, FileError> {
    let mut results = Map::new();
    for (id, data) in files {
        let name = data
            .get("type")
            .and_then(Value::as_str)
            .ok_or_else(|| FileError::MissingType { id: id.clone() })?;
        let booth = |is_key| {
            let rewrite = data.get("rewrite_existing").and_then(Value::as_bool).unwrap_or(false);
            put_booth(data, is_key, rewrite)
        };
        let result = match KINDS.iter().find(|kind| kind.name == one_name(name)) {
            None if data.get("data").is_some() && name.starts_with("booth_") => {
                match booth(name == "booth_authfile") {
                    Ok(code) => json!({"code": code, "message": ""}),
                    Err(error) => json!({"code": "unexpected", "message": error.to_string()}),
                }
            }
            None => return Err(FileError::UnsupportedType { id: id.clone(), kind: name.into() }),
            Some(kind) => match work(kind, data) {
                Ok(code) => json!({"code": code, "message": ""}),
                Err(error) => json!({"code": "unexpected", "message": error.to_string()}),
            },
        };
        results.insert(id.clone(), result);
    }
    Ok(json!({ "files": results }))
}

fn write_owned(path: &Path, content: &[u8], kind: &Kind) -> io::Result<()> {
    if let Some(parent) = path.parent() {
        std::fs::create_dir_all(parent)?;
    }
    let file = sys::file::Staged::new(path, content, kind.mode)?;
    if let Some((user, group)) = kind.owner {
        // If the cluster's user does not exist, root keeps the file; Pacemaker can still read it.
        file.chown(sys::accounts::user_id(user), sys::accounts::group_id(group))?;
    }
    file.commit()
}

#[cfg(test)]
mod tests {
    use privileges::{Permission, Requirement};

    use super::*;

    #[test]
    fn write_permission_does_not_allow_changing_permissions() {
        let may = |kinds: &[&str], given: Permission| {
            let files = kinds.iter().map(|kind| ((*kind).to_string(), json!({"type": kind}))).collect();
            may_change(
                &files,
                |privilege| matches!(privilege.requirement(), Requirement::Has(needed) if given.includes(needed)),
            )
        };
        assert!(may(&["booth_config", "booth_authfile", "pcmk_remote_authkey"], Permission::Write));
        for kind in ["pcsd_settings", "pcs_settings_conf", "corosync_authkey", "corosync_conf"] {
            assert!(!may(&["booth_config", kind], Permission::Write), "{kind}");
        }
        assert!(
            KINDS
                .iter()
                .all(|kind| may(&[kind.name], Permission::Full) && !may(&[kind.name], Permission::Read))
        );
    }

    #[test]
    fn only_known_file_types_are_accepted() {
        let wrong = json!({"x": {"type": "shadow", "data": "a"}});
        assert!(put(wrong.as_object().unwrap()).unwrap_err().to_string().contains("shadow"));
        let wrong = json!({"x": {"data": "a"}});
        assert!(put(wrong.as_object().unwrap()).is_err());
        let broken = json!({"x": {"type": "corosync_authkey", "data": "???"}});
        let answer = put(broken.as_object().unwrap()).unwrap();
        assert_eq!(answer["files"]["x"]["code"], "unexpected");
    }
}
