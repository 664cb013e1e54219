//! The host of a remote node: the key that it shares with the cluster, and its service, pacemaker_remote.

use admin::remote::{Body, Host};
use admin::report::quoted_list;
use admin::{Report, Reports};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};

use super::members;
use super::push::{self, Nameless, Skip};
use super::setup::{files, host_states, random_bytes, step};
use crate::cmd::host::load;
use crate::cmd::quorum;
use crate::context::Context;
use crate::report::{Failure, Message, Outcome};

const SERVICE: &str = "pacemaker_remote";
/// Links of a node at most.
const LINKS_MAX: usize = 8;
/// Length of a new key (pcs: `pacemaker_authkey_bytes`).
const KEY_BYTES: usize = 256;

/// Names and addresses of the cluster's full members: no other node may have them.
pub(super) fn taken(context: &Context<'_>) -> Result<Vec<String>, Failure> {
    let conf = quorum::read(context)?;
    let values = members::nodes(&conf).flat_map(|node| {
        let addresses = (0..LINKS_MAX).filter_map(|link| node.value(&format!("ring{link}_addr")));
        node.value("name").into_iter().chain(addresses)
    });
    Ok(values.map(str::to_string).collect())
}

/// Finds the host under the name of the node. Nothing when it may be left out (`--skip-offline`).
fn host(context: &mut Context<'_>, name: &str) -> Result<Option<Host>, Failure> {
    if let Some(host) = load(context)?.hosts.get(name) {
        return Ok(Some(host.clone()));
    }
    let text = format!("Host '{name}' is not known to pcs");
    if context.options.has("--skip-offline") {
        context.warn(text);
        return Ok(None);
    }
    Err(Failure::issue(Report {
        next: Some(format!("pcs host auth {name}")),
        ..Report::new(format!("{text}, use --skip-offline to override"))
    }))
}

/// What speaks against a host as a remote node.
fn check(name: &str, state: &Value, issues: &mut Reports) {
    let is = |service: &str, what: &str| state["services"][service][what].as_bool();
    if is(SERVICE, "installed") != Some(true) {
        issues.push(Report {
            next: Some(format!("install the package pacemaker-remote on {name}, then this command again")),
            ..Report::new(format!("{name}: Required cluster services not installed: '{SERVICE}'"))
        });
    }
    let running: Vec<&str> = ["corosync", "pacemaker", SERVICE]
        .into_iter()
        .filter(|service| is(service, "running") == Some(true))
        .collect();
    if !running.is_empty() {
        issues.push(Report::new(format!(
            "{name}: The host seems to be in a cluster already as the following services are found to be running: {}. If the \
             host is not part of a cluster, stop the services and retry",
            quoted_list(running)
        )));
    }
    if state["cluster_configuration_exists"] == true {
        issues.push(Report::new(format!(
            "{name}: The host seems to be in a cluster already as cluster configuration files have been found on the host. If \
             the host is not part of a cluster, run 'pcs cluster destroy' on host '{name}' to remove those configuration files"
        )));
    }
}

/// Gives a host the cluster's key and starts its service.
pub(super) fn prepare(context: &mut Context<'_>, name: &str) -> Outcome {
    let new: Vec<Host> = host(context, name)?.into_iter().collect();
    let new = push::answering(context, &new, Skip::Absent)?;
    let mut issues = Reports::default();
    let states = host_states(context, &new, &mut issues)?;
    states.iter().for_each(|(name, state)| check(name, state, &mut issues));
    context.settle(issues)?;
    if new.is_empty() {
        context.warn(format!(
            "'{name}' was left out: give it the file /etc/pacemaker/authkey of this host, and start {SERVICE} there"
        ));
    }
    let (key, targets) = match std::fs::read(&context.paths.pacemaker_authkey) {
        Ok(key) => (key, new.clone()),
        Err(error) if error.kind() == std::io::ErrorKind::NotFound => {
            // Whoever connects the node must have it as well.
            let conf = quorum::read(context)?;
            let members = push::hosts(context, &conf, Nameless::Omitted)?;
            let members = push::online(context, &members, Skip::Failing)?;
            (random_bytes::<KEY_BYTES>()?.to_vec(), members.into_iter().chain(new.clone()).collect())
        }
        Err(error) => {
            let path = context.paths.pacemaker_authkey.clone();
            return Err(Failure::Error(admin::files::reason(&error, &path)));
        }
    };
    if targets.is_empty() {
        return Ok(());
    }
    let key = json!({"pacemaker_remote authkey": {
        "data": STANDARD.encode(key), "type": "pcmk_remote_authkey", "rewrite_existing": true,
    }});
    context.info(format!(
        "Sending 'pacemaker authkey' to {}",
        quoted_list(targets.iter().map(|host| &host.name))
    ));
    files(context, &targets, "remote/put_file", &key, "successful distribution of the file")?;
    if new.is_empty() { Ok(()) } else { service(context, &new, ["start", "enable"]) }
}

/// Takes the key and the service from hosts that are no remote nodes any more.
pub(super) fn release(context: &mut Context<'_>, names: &[String]) -> Outcome {
    let mut hosts = Vec::new();
    for name in names {
        hosts.extend(host(context, name)?);
    }
    let hosts = push::answering(context, &hosts, Skip::Failing)?;
    if hosts.is_empty() {
        return Ok(());
    }
    service(context, &hosts, ["stop", "disable"])?;
    let list = quoted_list(hosts.iter().map(|host| &host.name));
    context.info(format!("Requesting remove 'pacemaker authkey' from {list}"));
    let file = json!({"pacemaker_remote authkey": {"type": "pcmk_remote_authkey"}});
    files(context, &hosts, "remote/remove_file", &file, "successful removal of the file")
}

/// Has hosts do something with their service; with `--force` it may fail.
fn service(context: &mut Context<'_>, hosts: &[Host], verbs: [&str; 2]) -> Outcome {
    let actions = verbs.map(|verb| format!("{SERVICE} {verb}"));
    let list = quoted_list(hosts.iter().map(|host| &host.name));
    context.info(format!("Requesting {} on {list}", quoted_list(&actions)));
    let data: serde_json::Map<String, Value> = verbs
        .iter()
        .map(|verb| {
            let action = json!({"type": "service_command", "service": SERVICE, "command": verb});
            (format!("{SERVICE} {verb}"), action)
        })
        .collect();
    let body = Body::Form(vec![("data_json".into(), Value::Object(data).to_string())]);
    let mut issues = Reports::default();
    step(context, hosts, "remote/manage_services", &body, |context, name, text| {
        let answer: Value = serde_json::from_str(text).unwrap_or_default();
        for action in &actions {
            let result = &answer["actions"][action];
            if result["code"] == "success" {
                context.message(Message::Info(format!("{name}: successful run of '{action}'")));
            } else {
                let reason =
                    result["message"].as_str().filter(|text| !text.is_empty()).unwrap_or("Operation failed.");
                issues.push(Report::forceable(format!("{name}: service command failed: {action}: {reason}")));
            }
        }
    })?;
    context.settle(issues)
}
