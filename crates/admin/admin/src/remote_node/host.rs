//! The host of a remote or guest node: the key that it shares with the cluster, and its service, pacemaker_remote.

use serde_json::{Value, json};

use crate::cluster::conf::{self, Nameless};
use crate::cluster::{HostCheckReport, KEY_BYTES, hosts};
use crate::files::{FileReport, random_bytes};
use crate::remote::{self, Body, File, Host, Remedy, Skip, Step};
use crate::report::quoted_list;
use crate::service::Action;
use crate::{Env, Error, ForceFlag, Report, Reports, host, reports};

const SERVICE: &str = "pacemaker_remote";

reports! {
    enum RemoteHostReport {
        Skipped { node: String } =
            Other("'{node}' was skipped: copy /etc/pacemaker/authkey from this host to it, and start {SERVICE} there"),
        Requesting { action_list: Vec<String>, node_list: Vec<String> } =
            ServiceCommandsOnNodesStarted("Requesting {} on {}", quoted_list(action_list), quoted_list(node_list)),
        Succeeded { node: String, service_command_description: String } =
            ServiceCommandOnNodeSuccess("{node}: successful run of '{service_command_description}'"),
        Failed { node: String, service_command_description: String, reason: String } =
            ServiceCommandOnNodeError("{node}: service command failed: {service_command_description}: {reason}"),
    }
}

/// The responding hosts among these nodes. An unknown host can be skipped like an offline one.
fn reachable(env: &mut Env<'_>, names: &[String], skip: Skip) -> Result<Vec<Host>, Error> {
    let mut found = Vec::new();
    for name in names {
        match host::known(env.paths)?.hosts.remove(name) {
            Some(host) => found.push(host),
            None => env.settle(Reports(vec![Report {
                flag: ForceFlag::SkipOffline,
                ..host::not_known(name).forceable_if(true)
            }]))?,
        }
    }
    remote::responding(env, &found, skip)
}

/// Gives the host the cluster's key and starts its service.
pub(super) fn prepare(env: &mut Env<'_>, name: &str) -> Result<(), Error> {
    let Some(host) = reachable(env, &[name.into()], Skip::Absent)?.pop() else {
        env.warn(RemoteHostReport::Skipped { node: name.into() });
        // The cluster needs a key all the same, so that the user has one to copy.
        return share_key(env, &[]);
    };

    let newcomer = [host];
    require_available(env, &newcomer)?;
    share_key(env, &newcomer)?;
    run_service(env, &newcomer, [Action::Start, Action::Enable])
}

/// Refuses a host that lacks the service or belongs to a cluster. This cannot be forced, because its key would be replaced.
fn require_available(env: &mut Env<'_>, newcomers: &[Host]) -> Result<(), Error> {
    let mut obstacles = Reports::default();
    for (node, state) in hosts::query(env, newcomers, &mut obstacles)? {
        if state["services"][SERVICE]["installed"] != true {
            let service_list = vec![SERVICE.into()];
            let report = Report::new(HostCheckReport::NotInstalled { node: node.clone(), service_list });
            let advice =
                format!("install the package pacemaker-remote on {node}, then run this command again");
            obstacles.push(report.try_next(advice));
        }
        obstacles.extend(hosts::in_use(&node, &state).map(Report::new));
    }
    env.settle(obstacles)
}

/// Makes the cluster and these hosts have the same key. An existing key stays, because other remote nodes may use it.
fn share_key(env: &mut Env<'_>, newcomers: &[Host]) -> Result<(), Error> {
    let send = |env: &mut Env<'_>, hosts: &[Host], key| {
        remote::send_files(env, hosts, &[(File::PacemakerAuthkey, key)], Remedy::Repeat)
    };

    let paths = env.paths;
    match std::fs::read(&paths.pacemaker_authkey) {
        Ok(_) if newcomers.is_empty() => Ok(()),
        Ok(key) => send(env, newcomers, key),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            let members = conf::online_hosts(env, &conf::read(paths)?, Nameless::Omitted, Skip::Failing)?;
            send(env, &[&members, newcomers].concat(), random_bytes(KEY_BYTES)?)
        }
        Err(error) => Err(Error::failed(FileReport::io(&error, &paths.pacemaker_authkey))),
    }
}

/// Stops the service on hosts that are no longer remote nodes, and removes their key.
pub(crate) fn release(env: &mut Env<'_>, names: &[String]) -> Result<(), Error> {
    let hosts = reachable(env, names, Skip::Failing)?;
    if hosts.is_empty() {
        return Ok(());
    }
    run_service(env, &hosts, [Action::Stop, Action::Disable])?;
    remote::remove_file(env, &hosts, File::PacemakerAuthkey, Remedy::Repeat)
}

/// A failed action is a forceable error.
fn run_service(env: &mut Env<'_>, hosts: &[Host], actions: [Action; 2]) -> Result<(), Error> {
    let labels = actions.map(|action| format!("{SERVICE} {action}"));
    env.info(RemoteHostReport::Requesting { action_list: labels.to_vec(), node_list: remote::names(hosts) });
    let commands = actions
        .map(|action| json!({"type": "service_command", "service": SERVICE, "command": action.to_string()}));
    let body = Body::data_json(&labels.iter().cloned().zip(commands).collect::<Value>());
    let mut issues = Reports::default();
    let outcome = remote::fan_out(
        env,
        hosts,
        "remote/manage_services",
        |_| body.clone(),
        |env, node, text| {
            let response = remote::json(text);
            for label in &labels {
                let (node, service_command_description, result) =
                    (node.clone(), label.clone(), &response["actions"][label]);
                if result["code"] == "success" {
                    env.info(RemoteHostReport::Succeeded { node, service_command_description });
                } else {
                    let reason = result["message"]
                        .as_str()
                        .filter(|text| !text.is_empty())
                        .unwrap_or("Operation failed.")
                        .into();
                    issues.push(Report::forceable(RemoteHostReport::Failed {
                        node,
                        service_command_description,
                        reason,
                    }));
                }
            }
        },
    )?;
    outcome.require(Step::ManageService, Remedy::Repeat)?;
    env.settle(issues)
}
