//! Sending files to other hosts and removing them there.

use std::collections::BTreeSet;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};

use super::progress::Progress;
use super::{Body, Host, Remedy, Step, fan_out, names};
use crate::{Env, Error, Report, reports};

reports! {
    pub enum TransferReport {
        MissingResult { node: String, file: String } = InvalidResponseFormat("{node}: Invalid format of response: '{file}' is missing"),
        Failed { node: String, file_description: String, reason: String } =
            FileDistributionError("{node}: operation on file '{file_description}' failed: {reason}"),
    }
}

/// The files that pcsd writes and removes on request.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum File {
    CorosyncAuthkey,
    CorosyncConf,
    PacemakerAuthkey,
    DisasterRecovery,
    /// pcs_settings.conf, which holds the permissions.
    Settings,
}

impl File {
    /// Its label in a request, and its type.
    fn wire_names(self, is_removal: bool) -> (&'static str, &'static str) {
        match (self, is_removal) {
            (File::CorosyncAuthkey, _) => ("corosync authkey", "corosync_authkey"),
            (File::CorosyncConf, _) => ("corosync.conf", "corosync_conf"),
            (File::PacemakerAuthkey, _) => ("pacemaker_remote authkey", "pcmk_remote_authkey"),
            (File::DisasterRecovery, false) => ("disaster-recovery config", "pcs_disaster_recovery_conf"),
            (File::DisasterRecovery, true) => ("pcs disaster-recovery config", "pcs_disaster_recovery_conf"),
            (File::Settings, false) => ("pcs_settings.conf", "pcs_settings_conf"),
            (File::Settings, true) => ("pcsd settings", "pcsd_settings"),
        }
    }
}

fn description(label: &str) -> String {
    label.replace("pacemaker_remote", "pacemaker")
}

pub fn send_files(
    env: &mut Env<'_>,
    hosts: &[Host],
    files: &[(File, Vec<u8>)],
    remedy: Remedy,
) -> Result<(), Error> {
    let entry = |(file, content): &(File, Vec<u8>)| {
        let (label, kind) = file.wire_names(false);
        let text = || String::from_utf8_lossy(content);
        let entry = match file {
            File::CorosyncConf => json!({"type": kind, "data": text()}),
            File::Settings => json!({"data": text(), "type": kind, "rewrite_existing": true}),
            _ => json!({"data": STANDARD.encode(content), "type": kind, "rewrite_existing": true}),
        };
        (label.to_string(), entry)
    };
    let request: Map<String, Value> = files.iter().map(entry).collect();
    let file_list = request.keys().map(|label| description(label)).collect();
    env.info(Progress::SendingFiles { file_list, node_list: names(hosts) });
    let success = |node, file_description| Progress::FileSent { node, file_description };
    transfer(env, hosts, "remote/put_file", request, success)?.require(Step::SendFiles, remedy)
}

pub fn remove_file(env: &mut Env<'_>, hosts: &[Host], file: File, remedy: Remedy) -> Result<(), Error> {
    let (label, kind) = file.wire_names(true);
    if file != File::DisasterRecovery {
        env.info(Progress::RemovingFiles { file_list: vec![description(label)], node_list: names(hosts) });
    }
    let request = Map::from_iter([(label.to_string(), json!({ "type": kind }))]);
    let success = |node, file_description| Progress::FileRemoved { node, file_description };
    transfer(env, hosts, "remote/remove_file", request, success)?.require(Step::RemoveFiles, remedy)
}

/// The response has a result for each file.
fn transfer(
    env: &mut Env<'_>,
    hosts: &[Host],
    path: &str,
    request: Map<String, Value>,
    success: fn(String, String) -> Progress,
) -> Result<super::Outcome, Error> {
    let body = Body::data_json(&request.clone().into());
    let mut failed = BTreeSet::new();
    let mut outcome = fan_out(
        env,
        hosts,
        path,
        |_| body.clone(),
        |env, name, text| {
            let response = super::json(text);
            for label in request.keys() {
                let (node, file_description) = (name.clone(), description(label));
                let failure = match response["files"]
                    .get(label)
                    .map(|result| (result["code"].as_str(), result))
                {
                    Some((
                        Some("written" | "rewritten" | "same_content" | "deleted" | "not_found" | "success"),
                        _,
                    )) => {
                        env.info(success(node, file_description));
                        continue;
                    }
                    Some((Some("conflict"), _)) => TransferReport::Failed {
                        node,
                        file_description,
                        reason: "File already exists".into(),
                    },
                    Some((_, result)) => {
                        let reason = result["message"].as_str().unwrap_or("unknown cause").into();
                        TransferReport::Failed { node, file_description, reason }
                    }
                    None => TransferReport::MissingResult { node, file: label.clone() },
                };
                failed.insert(name.clone());
                env.report(Report::new(failure));
            }
        },
    )?;
    outcome.succeeded.retain(|name| !failed.contains(name));
    outcome.failed.extend(failed);
    Ok(outcome)
}
