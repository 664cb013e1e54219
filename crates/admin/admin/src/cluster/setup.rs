//! Creating a cluster.

use super::{HostCheckReport, Plan, PlanReport, Progress, Startup, conf, config, destroy, hosts};
use crate::files::random_bytes;
use crate::remote::{self, Body, File, Host, Remedy, Step};
use crate::{Env, Error, Reports, host, reports};

/// The length of a new Corosync or Pacemaker Remote key.
pub(crate) const KEY_BYTES: usize = 256;

reports! {
    enum SetupReport {
        FileExists { file_path: String } = FileAlreadyExists(
            "Corosync configuration file '{file_path}' already exists, use --overwrite to overwrite existing file(s)"
        ),
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Setup {
    pub plan: Plan,
    pub startup: Startup,
    /// Do not generate and distribute the Corosync and Pacemaker Remote keys.
    pub no_keys_sync: bool,
    pub no_cluster_uuid: bool,
}

/// The plan with its defaults filled in, the known hosts among its nodes, and the findings.
fn prepare(
    env: &mut Env<'_>,
    request: &Setup,
    needs_hosts: bool,
) -> Result<(Plan, Vec<Host>, Reports), Error> {
    let known = host::known(env.paths)?;
    let (mut plan, mut hosts, mut issues) = (request.plan.clone(), Vec::new(), Reports::default());
    if plan.transport == "knet" && plan.crypto.is_empty() {
        plan.crypto.set("cipher", "aes256");
        plan.crypto.set("hash", "sha256");
    }
    for node in &mut plan.nodes {
        hosts.extend(known.hosts.get(&node.name).cloned());
        if needs_hosts && !known.hosts.contains_key(&node.name) {
            issues.push(host::not_authenticated(&node.name));
        } else if node.addresses.is_empty() {
            let address = known.find(&node.name).address;
            env.info(HostCheckReport::DefaultAddress {
                host_name: node.name.clone(),
                address: address.clone(),
            });
            node.addresses.push(address);
        }
    }
    issues.0.extend(request.startup.check());
    if issues.0.is_empty() {
        issues = plan.check();
    }
    Ok((plan, hosts, issues))
}

fn text(plan: &Plan, request: &Setup) -> Result<String, Error> {
    let uuid = if request.no_cluster_uuid { None } else { Some(config::new_uuid()?) };
    Ok(plan.text(uuid.as_deref()))
}

/// Writes the corosync.conf of a new cluster to the local path, without contacting any host.
///
/// # Errors
/// When the plan is invalid, or the file exists and `overwrite` is not set.
pub fn setup_file(env: &mut Env<'_>, request: &Setup, overwrite: bool) -> Result<(), Error> {
    host::warn_if_file_missing(env);
    let (plan, _, mut issues) = prepare(env, request, false)?;
    for issue in &mut issues.0 {
        // The file may be meant for other hosts, which resolve the names differently.
        if matches!(issue.kind(), Some(PlanReport::ResolvesToLoopback { .. })) {
            issue.severity = crate::Severity::Warning;
            issue.forceable = false;
        }
    }
    env.settle(issues)?;
    let path = &env.paths.corosync_conf;
    if path.exists() && !overwrite {
        return Err(Error::failed(SetupReport::FileExists { file_path: path.display().to_string() }));
    }
    conf::write(env.paths, &text(&plan, request)?)
}

/// Makes a cluster of known hosts. A cluster that they already belong to is destroyed, if that is forced.
///
/// # Errors
/// When the plan is invalid, a host is unfit, or a step fails on a host.
pub fn setup(env: &mut Env<'_>, request: &Setup) -> Result<(), Error> {
    let (plan, hosts, mut issues) = prepare(env, request, true)?;
    if issues.0.iter().all(|issue| issue.forceable) {
        hosts::check(env, &hosts, &mut issues)?;
    }
    env.settle(issues)?;
    let text = text(&plan, request)?;
    destroy::wipe(env, &hosts)?;
    send_tokens(env, &hosts, &hosts)?;
    remote::remove_file(env, &hosts, File::Settings, Remedy::RepeatWithForce)?;
    if !request.no_keys_sync {
        let keys = [
            (File::CorosyncAuthkey, random_bytes(KEY_BYTES)?),
            (File::PacemakerAuthkey, random_bytes(KEY_BYTES)?),
        ];
        remote::send_files(env, &hosts, &keys, Remedy::RepeatWithForce)?;
    }
    remote::send_files(env, &hosts, &[(File::CorosyncConf, text.into())], Remedy::RepeatWithForce)?;
    env.info(Progress::SetUp);
    request.startup.run(env, &hosts)
}

/// Gives new nodes the tokens of `members`. SSH needs none.
pub(super) fn send_tokens(env: &mut Env<'_>, new: &[Host], members: &[Host]) -> Result<(), Error> {
    if env.paths.ssh.is_some() {
        return Ok(());
    }
    let body = Body::data_json(&host::known(env.paths)?.change_request(members, &[]));
    remote::broadcast_quietly(env, new, "remote/known_hosts_change", &body)?
        .require(Step::SendKnownHosts, Remedy::RepeatWithForce)
}
