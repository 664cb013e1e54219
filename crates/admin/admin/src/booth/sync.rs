//! Exchanging booth's configuration and key with other hosts.

use std::path::PathBuf;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::Serialize;
use serde_json::{Value, json};

use super::{DEFAULT_NAME, Instance, KEY_FILE, key_file, write_key};
use crate::cluster::conf::{self, Nameless};
use crate::files::FileReport;
use crate::remote::{self, Body, Host, Remedy, RequestReport, Skip, Step};
use crate::{Env, Error, ForceFlag, Report, Reports, host, reports};

reports! {
    enum SyncReport {
        Sending = BoothConfigDistributionStarted("Sending booth configuration to cluster nodes..."),
        Accepted { node: String, name: String } = BoothConfigAcceptedByNode("{node}: Booth config{} saved", label(name)),
        Saved { name: String } = BoothConfigAcceptedByNode("Booth config{} saved", label(name)),
        Fetching { node: String, config: String } = BoothFetchingConfigFromNode("Fetching booth config{} from node '{node}'...", label(config)),
        Exists { node: String, file_path: String } = FileAlreadyExists("{node}: file '{file_path}' already exists"),
        NotSaved { node: String, name: String, reason: String } =
            BoothConfigDistributionNodeError("Unable to save booth config '{name}' on node '{node}': {reason}"),
        NoDirectory { path: String } = BoothPathNotExists("Configuration directory for booth '{path}' is missing. Is booth installed?"),
    }
}

/// Texts do not name the default instance.
fn label(name: &str) -> String {
    if name == DEFAULT_NAME { String::new() } else { format!(" '{name}'") }
}

/// A configuration with its key, in the form in which hosts exchange them.
#[derive(Debug, Serialize)]
pub struct Export {
    /// Its data is in base64.
    pub authfile: Option<ExportedFile>,
    pub config: ExportedFile,
}

#[derive(Debug, Serialize)]
pub struct ExportedFile {
    pub data: String,
    pub name: String,
}

/// # Errors
/// When the configuration or its key cannot be read.
pub fn export(env: &mut Env<'_>, instance: &Instance) -> Result<Export, Report> {
    let booth = instance.read()?;
    let config = ExportedFile { name: format!("{}.conf", instance.name), data: instance.text()? };
    let named =
        if instance.is_explicit { booth.value("authfile").map(PathBuf::from) } else { key_file(env, &booth) };
    let Some((named, name)) = named.as_ref().and_then(|path| Some((path, path.file_name()?))) else {
        return Ok(Export { authfile: None, config });
    };
    let path = if instance.is_explicit { &instance.key } else { named };
    let key =
        sys::file::read_input(path).map_err(|error| Report::new(FileReport::read(KEY_FILE, &error, path)))?;
    Ok(Export {
        authfile: Some(ExportedFile {
            name: name.to_string_lossy().into_owned(),
            data: STANDARD.encode(key),
        }),
        config,
    })
}

/// Sends an instance to all nodes of the cluster.
///
/// # Errors
/// When it cannot be read, or a node does not take it.
pub fn sync(env: &mut Env<'_>, instance: &Instance) -> Result<(), Error> {
    env.need_live()?;
    let Export { authfile, config } = export(env, instance)?;
    let data = match authfile {
        Some(authfile) => json!({"config": config, "authfile": authfile}),
        None => json!({ "config": config }),
    };
    let hosts = conf::online_hosts(env, &conf::read(env.paths)?, Nameless::Omitted, Skip::Failing)?;
    env.info(SyncReport::Sending);
    let success = |node| SyncReport::Accepted { node, name: instance.name.clone() };
    remote::broadcast(env, &hosts, "remote/booth_set_config", &Body::data_json(&data), success)?
        .finish(Step::SendBoothConfig, Remedy::Repeat)
}

/// The files of all instances, for a node that is being added. An unreadable instance is a forceable error in `issues`.
pub(crate) fn all_files(env: &mut Env<'_>, issues: &mut Reports) -> Vec<Value> {
    let entries = std::fs::read_dir(&env.paths.booth_dir).into_iter().flatten().flatten();
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
    paths.retain(|path| path.extension().is_some_and(|extension| extension == "conf") && path.is_file());
    paths.sort();
    let mut list = Vec::new();
    for config in paths {
        let name = config.file_stem().unwrap_or_default().to_string_lossy().into_owned();
        let entry =
            |file: ExportedFile, is_key| json!({"name": file.name, "data": file.data, "is_authfile": is_key});
        match export(env, &Instance { name, key: config.with_extension("key"), config, is_explicit: false }) {
            Ok(Export { authfile, config }) => {
                list.extend(authfile.map(|key| entry(key, true)).into_iter().chain([entry(config, false)]))
            }
            Err(report) => issues.push(report.forceable_if(true)),
        }
    }
    list
}

/// Sends the result of [`all_files`].
pub(crate) fn send_all(env: &mut Env<'_>, hosts: &[Host], list: Vec<Value>) -> Result<(), Error> {
    if list.is_empty() {
        return Ok(());
    }
    env.info(SyncReport::Sending);
    let data = Value::from(list);
    let body = match env.force.has(ForceFlag::Force) {
        true => Body::form([("data_json", &data.to_string()), ("rewrite_existing", "1")]),
        false => Body::data_json(&data),
    };
    let mut issues = Reports::default();
    let outcome = remote::fan_out(
        env,
        hosts,
        "remote/booth_save_files",
        |_| body.clone(),
        |env, node, text| {
            let response = remote::json(text);
            for file in response["existing"].as_array().into_iter().flatten().filter_map(Value::as_str) {
                issues.push(Report::forceable(SyncReport::Exists {
                    node: node.clone(),
                    file_path: file.into(),
                }));
            }
            for (name, reason) in response["failed"].as_object().into_iter().flatten() {
                let (node, name, reason) =
                    (node.clone(), name.clone(), reason.as_str().unwrap_or_default().into());
                issues.push(Report::new(SyncReport::NotSaved { node, name, reason }));
            }
            env.info(SyncReport::Accepted { node, name: DEFAULT_NAME.into() });
        },
    )?;
    outcome.finish(Step::SendBoothConfig, Remedy::Repeat)?;
    env.settle(issues)
}

fn invalid_response(node: &str) -> Report {
    Report::new(RequestReport::InvalidResponse { node: node.into() })
}

/// The configuration and the key that another host has.
///
/// # Errors
/// When the host does not send them.
pub fn fetch(env: &mut Env<'_>, instance: &Instance, node: &str) -> Result<Export, Error> {
    let host = host::known(env.paths)?.find(node);
    let reply =
        remote::query_one(env, &host, "remote/booth_get_config", &Body::form([("name", &instance.name)]))?;
    let response = remote::json(&reply.map_err(|error| error.report())?);
    let data = response["config"]["data"].as_str().ok_or_else(|| invalid_response(node))?.into();
    let key = response["authfile"]["name"]
        .as_str()
        .zip(response["authfile"]["data"].as_str().filter(|data| !data.is_empty()));
    let authfile = key.map(|(name, data)| ExportedFile { name: name.into(), data: data.into() });
    Ok(Export { authfile, config: ExportedFile { name: format!("{}.conf", instance.name), data } })
}

/// Replaces the local instance with that of another host.
///
/// # Errors
/// When the host does not send it, or it cannot be written.
pub fn pull(env: &mut Env<'_>, instance: &Instance, node: &str) -> Result<(), Error> {
    env.info(SyncReport::Fetching { node: node.into(), config: instance.name.clone() });
    let Export { authfile, config } = fetch(env, instance, node)?;
    let directory = &env.paths.booth_dir;
    if !directory.is_dir() {
        return Err(Report::new(SyncReport::NoDirectory { path: directory.display().to_string() }).into());
    }
    if let Some(ExportedFile { name, data }) = authfile {
        // The other host must not choose a path outside the directory.
        let key = STANDARD.decode(data).ok().filter(|_| !name.contains('/') && !name.starts_with('.'));
        write_key(&directory.join(name), &key.ok_or_else(|| invalid_response(node))?)?;
    }
    instance.write(&config.data)?;
    env.info(SyncReport::Saved { name: instance.name.clone() });
    Ok(())
}
