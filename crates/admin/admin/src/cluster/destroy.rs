//! Destroying a cluster: stopping its services for good and removing its configuration.

use std::path::Path;

use super::services::{self, DAEMONS};
use super::{NodeAction, Progress, conf};
use crate::remote::{self, Body, Host, Remedy, Step};
use crate::report::quoted_list;
use crate::service::{self, Action, Query, State};
use crate::{Env, Error, ForceFlag, Paths, dr, dry_run, files, host, program, qdevice, remote_node, reports};

reports! {
    enum DestroyReport {
        Stopping = Other("Shutting down pacemaker/corosync services..."),
        Killing = Other("Killing any remaining services..."),
        RemovingFiles = Other("Removing all cluster configuration files..."),
        FilesLeft { count: usize, reason: String } =
            FileIoError("Unable to remove {count} of the cluster's files: {reason}\nHint: fix the problem, then \
                run: pcs cluster destroy"),
        Incomplete { failures: Vec<(String, String)> } = Other(
            "unable to destroy cluster{}", failures.iter().map(|(node, reason)| format!("\n{node}: {reason}")).collect::<String>()
        ),
        RemoteNodesUnknown = CibLoadErrorGetNodesForValidation(
            "The CIB cannot be read, so any guest and remote nodes keep their configuration."
        ),
        RemoteNodesLeft { node_list: Vec<String> } = Other(
            "Not all of {} were deconfigured: stop pacemaker_remote and remove /etc/pacemaker/authkey there", quoted_list(node_list)
        ),
    }
}

/// Destroys the cluster on this node.
///
/// # Errors
/// When a file cannot be removed.
pub fn destroy_local(env: &mut Env<'_>) -> Result<(), Error> {
    remote::require_cluster_scope(env)?;
    env.info(DestroyReport::Stopping);
    let installed = |names: &[&'static str]| -> Vec<&str> {
        names.iter().copied().filter(|name| sys::service::has_unit(name)).collect()
    };
    let all = installed(&["corosync", qdevice::client::SERVICE, "pacemaker", "sbd"]);
    let disabled = Query::start(State::Disabled, &all);
    for name in installed(&["pacemaker", qdevice::client::SERVICE, "corosync"]) {
        // A service that does not stop is killed next.
        let _ = service::run(Action::Stop, name);
    }
    env.info(DestroyReport::Killing);
    program::kill(DAEMONS);
    // systemd reloads all its units after each `disable`, even if nothing changes.
    for (name, _) in all.iter().zip(disabled.finish()).filter(|(_, is_disabled)| !is_disabled) {
        // Without a configuration the service cannot start, whether or not this succeeds.
        let _ = service::run(Action::Disable, name);
    }
    env.info(DestroyReport::RemovingFiles);
    remove_files(env.paths)
}

/// Destroys the cluster on all its nodes.
///
/// # Errors
/// When that fails on a node.
pub fn destroy_all(env: &mut Env<'_>) -> Result<(), Error> {
    remote::require_cluster_scope(env)?;
    release_remote_nodes(env);
    let hosts = host::find_all(env.paths, &conf::members(env.paths)?)?;
    services::request(env, &hosts, NodeAction::StopPacemaker)?;
    let mut failures = Vec::new();
    let calls = remote::calls(&hosts, "remote/cluster_destroy", &Body::None, services::stop_timeout(env));
    remote::call_each(env, calls, |env, node, reply| match reply {
        Ok(_) => env.info(Progress::Destroyed { node }),
        Err(error) => failures.push((node, error.to_string())),
    })?;
    if failures.is_empty() { Ok(()) } else { Err(Error::failed(DestroyReport::Incomplete { failures })) }
}

/// Removes any previous cluster from hosts that are about to join one.
pub(super) fn wipe(env: &mut Env<'_>, hosts: &[Host]) -> Result<(), Error> {
    env.info(Progress::Destroying { host_name_list: remote::names(hosts) });
    remote::broadcast(env, hosts, "remote/cluster_destroy", &Body::None, |node| Progress::Destroyed { node })?
        .require(Step::DestroyCluster, Remedy::RepeatWithForce)
}

/// Remote and guest nodes must not keep the key, but an unreachable one does not prevent the destruction.
fn release_remote_nodes(env: &mut Env<'_>) {
    let Ok(cib) = env.load() else { return env.warn(DestroyReport::RemoteNodesUnknown) };
    let node_list: Vec<String> = cib_model::nodes::remotes(&cib).into_iter().map(|node| node.name).collect();
    env.force.flags.push(ForceFlag::SkipOffline);
    let released = remote_node::host::release(env, &node_list);
    env.force.flags.pop();
    if released.is_err() {
        env.warn(DestroyReport::RemoteNodesLeft { node_list });
    }
}

fn is_state_file(entry: &std::fs::DirEntry) -> bool {
    let name = entry.file_name();
    let name = name.to_string_lossy();
    let is_named = ["cib-", "cib.", "core.", "cts.", "hostcache", "story."]
        .iter()
        .any(|prefix| name.starts_with(prefix))
        || (name.starts_with("pe") && name.ends_with(".bz2"));
    is_named && !entry.file_type().is_ok_and(|kind| kind.is_dir())
}

/// A file that remained would be picked up by the next cluster on this host.
fn remove_files(paths: &Paths) -> Result<(), Error> {
    let mut failures = Vec::new();
    let mut remove = |path: &Path| match files::remove(path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            failures.push(files::reason(&error, path))
        }
        _ => {}
    };
    let _ = qdevice::certificates::destroy(&paths.qdevice_certificates);
    for path in
        [&paths.corosync_conf, &paths.corosync_authkey, &paths.pacemaker_authkey, &paths.pcsd_file(dr::FILE)]
    {
        remove(path);
    }
    let beside_cib = ["pengine", "story"].map(|name| paths.cib_dir.with_file_name(name));
    let is_default = paths.cib_dir == crate::Paths::default().cib_dir;
    if is_default && sys::service::is_one_unit() {
        remove(Path::new(sys::service::ONE_UNIT_MARKER));
    }
    let in_memory = [event_log::OVERFLOW_DIRECTORY, snapshot::health::incidents::DIRECTORY];
    let in_memory = in_memory.into_iter().filter(|_| is_default).map(Into::into);
    for directory in [paths.cib_dir.clone()].into_iter().chain(beside_cib).chain(in_memory) {
        let found: Vec<_> =
            std::fs::read_dir(&directory).into_iter().flatten().flatten().filter(is_state_file).collect();
        // There may be thousands, so a dry run only counts them.
        if found.len() > 1
            && dry_run::instead(|| format!("{} files in {} are removed.", found.len(), directory.display()))
        {
            continue;
        }
        found.iter().for_each(|entry| remove(&entry.path()));
    }
    match failures.first() {
        None => Ok(()),
        Some(first) => {
            Err(Error::failed(DestroyReport::FilesLeft { count: failures.len(), reason: first.clone() }))
        }
    }
}
