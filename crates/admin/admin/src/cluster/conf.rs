//! Reading corosync.conf, and giving a changed one to all nodes: they must all have the same.

use corosync_conf::{File, Section};

use super::Progress;
use crate::files::{self, FileReport};
use crate::remote::{self, Body, Host, Remedy, RemoteReport, Reply, ReplyError, Skip, Step, call_all};
use crate::report::strings;
pub use crate::settings::find;
use crate::settings::{FILE_TYPE, unreadable};
use crate::{Env, Error, Paths, Report, Reports, daemon_calls, dry_run, host, reports};

reports! {
    pub enum ConfReport {
        NotConfigured = Other("cluster is not currently configured on this node"),
        Invalid { reason: String } = ParseErrorCorosyncConf("Unable to parse corosync config: {reason}"),
        InvalidValues { options: Vec<(String, String)> } =
            CorosyncConfigCannotSaveInvalidNamesValues("{}", corosync_conf::InvalidValues(options.clone())),
        NamelessNodes { fatal: bool } = CorosyncConfigMissingNamesOfNodes(
            "Some nodes are missing names in corosync.conf, {}. Add a 'name' to each node in that file.",
            if *fatal { "unable to continue" } else { "those nodes were omitted" }
        ),
        NoNodes = CorosyncConfigNoNodesDefined("No nodes found in corosync.conf"),
        CheckingStopped = CorosyncNotRunningCheckStarted("Checking corosync is not running on nodes..."),
        Stopped { node: String } = CorosyncNotRunningCheckNodeStopped("{node}: corosync is not running"),
        Running { node: String } = CorosyncNotRunningCheckNodeRunning("{node}: corosync is running"),
        StateUnknown { node: String } = CorosyncNotRunningCheckNodeError("{node}: Unable to check if corosync is not running"),
        NotAccepted { node: String } = CorosyncConfigDistributionNodeError("{node}: Unable to set corosync config"),
        NotSynchronized { node: String, reason: String } = CorosyncConfigDistributionNodeError("Unable to set corosync config: {reason}"),
        ReloadNeeded = Other(
            "Corosync configuration has been synchronized. To apply it, run 'pcs cluster reload corosync'."
        ),
        ReloadNotPossible { node: String } = CorosyncConfigReloadNotPossible(
            "{node}: Corosync is not running, so it cannot reload its configuration"
        ),
        ReloadFailed { node: String, reason: String } = CorosyncConfigReloadError("{node}: Unable to reload corosync configuration: {reason}"),
        LocalReloadFailed { reason: String } = CorosyncConfigReloadError("Unable to reload corosync configuration: {reason}"),
        Reloaded = CorosyncConfigReloaded("Corosync reloaded"),
        NotInEffect = Other(
            "The new corosync.conf was distributed, but the nodes still use the old one. If it is \
             invalid, a node that restarts will not rejoin: check it with 'corosync -t', fix it, then \
             run 'pcs cluster sync' and 'pcs cluster reload corosync'"
        ),
        RunningLocally = Other(
            "The cluster is running on this node, and this setting must be the same on all nodes: stop \
             the cluster (pcs cluster stop --all), try again, distribute the file (pcs cluster sync), \
             and start the cluster (pcs cluster start --all)"
        ),
        ChangedLocally = Other("Changed on this node only: distribute it with 'pcs cluster sync' before the cluster is started"),
    }
}

/// When a change can be applied.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Apply {
    /// Corosync reloads it.
    Live,
    /// Running nodes would disagree, so the cluster must be stopped.
    WhileStopped,
}

/// What to do about nodes without a name, which cannot be contacted.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Nameless {
    /// The cluster would split if they missed the change.
    Refused,
    Omitted,
}

/// Reads corosync.conf for editing.
///
/// # Errors
/// When it cannot be read or parsed.
pub fn read(paths: &Paths) -> Result<Section, Error> {
    let text = File::read(&paths.corosync_conf)
        .and_then(File::into_editable_text)
        .map_err(|error| unreadable(paths, error))?;
    let mut conf = Section::parse(&text)
        .map_err(|error| Report::new(ConfReport::Invalid { reason: error.to_string() }))?;
    conf.merge_repeated();
    Ok(conf)
}

/// The file as it is.
///
/// # Errors
/// When it cannot be read.
pub fn text(paths: &Paths) -> Result<String, Error> {
    let path = &paths.corosync_conf;
    File::read(path)
        .and_then(File::into_editable_text)
        .map_err(|error| Error::failed(FileReport::read_path(&error.into(), path)))
}

/// The file of another host.
///
/// # Errors
/// When the host does not send it.
pub fn fetch(env: &mut Env<'_>, node: &str) -> Result<String, Error> {
    let host = host::known(env.paths)?.find(node);
    remote::query_one(env, &host, "remote/get_corosync_conf", &Body::None)?
        .map_err(|error| Error::Failed(error.report()))
}

/// The names of the cluster's nodes. A node without a name is given by its first address.
///
/// # Errors
/// When this host is in no cluster, or the file cannot be read.
pub fn members(paths: &Paths) -> Result<Vec<String>, Error> {
    let names = members_if_any(paths)?;
    if names.is_empty() { Err(Error::failed(ConfReport::NotConfigured)) } else { Ok(names) }
}

/// The same, but empty if this host is in no cluster.
///
/// # Errors
/// When the file exists but cannot be read.
pub fn members_if_any(paths: &Paths) -> Result<Vec<String>, Error> {
    Ok(find(paths)?.map(|conf| conf.node_labels()).unwrap_or_default())
}

/// The names and addresses of the cluster's nodes, which remote and guest nodes must not use.
///
/// # Errors
/// As [`read`].
pub fn names_and_addresses(paths: &Paths) -> Result<Vec<String>, Error> {
    let conf = read(paths)?;
    Ok(strings(
        conf.nodes()
            .flat_map(|node| node.name().into_iter().chain(node.addresses().map(|(_, address)| address))),
    ))
}

pub(crate) fn checked_text(conf: &Section) -> Result<String, Error> {
    conf.checked_text().map_err(|invalid| Error::failed(ConfReport::InvalidValues { options: invalid.0 }))
}

pub(super) fn write(paths: &Paths, text: &str) -> Result<(), Error> {
    let path = &paths.corosync_conf;
    files::rewrite(path, text.as_bytes()).map_err(|error| {
        Error::failed(FileReport::Write {
            file_type: FILE_TYPE,
            file_path: path.display().to_string(),
            reason: error.to_string(),
        })
    })
}

/// Writes the local file only.
pub(crate) fn save(paths: &Paths, conf: &Section) -> Result<(), Error> {
    write(paths, &checked_text(conf)?)
}

/// The nodes that have a name.
pub(crate) fn named_hosts(paths: &Paths, conf: &Section) -> Result<Vec<Host>, Error> {
    host::find_all(paths, &strings(conf.node_names()))
}

pub(crate) fn check_names(conf: &Section, nameless: Nameless) -> Option<Report> {
    conf.nodes().any(|node| node.name().is_none_or(str::is_empty)).then(|| match nameless {
        Nameless::Refused => Report::new(ConfReport::NamelessNodes { fatal: true }),
        Nameless::Omitted => Report::warning(ConfReport::NamelessNodes { fatal: false }),
    })
}

/// The nodes for an operation on all of them; at least one.
pub fn hosts(env: &mut Env<'_>, conf: &Section, nameless: Nameless) -> Result<Vec<Host>, Error> {
    let found = named_hosts(env.paths, conf)?;
    let mut issues = Reports(check_names(conf, nameless).into_iter().collect());
    if found.is_empty() {
        issues.push(Report::new(ConfReport::NoNodes));
    }
    env.settle(issues).map(|()| found)
}

/// Those of [`hosts`] that respond; at least one.
pub(crate) fn online_hosts(
    env: &mut Env<'_>,
    conf: &Section,
    nameless: Nameless,
    skip: Skip,
) -> Result<Vec<Host>, Error> {
    let all = hosts(env, conf, nameless)?;
    remote::online(env, &all, skip)
}

/// Checks that Corosync runs on none of the hosts.
pub(crate) fn require_stopped(env: &mut Env<'_>, hosts: &[Host]) -> Result<(), Error> {
    env.info(ConfReport::CheckingStopped);
    let mut issues = Reports::default();
    call_all(env, hosts, "remote/status", &Body::form([("version", "2")]), |env, node, reply| {
        match reply.as_ref().ok().and_then(|text| remote::json(text)["node"]["corosync"].as_bool()) {
            Some(false) => env.info(ConfReport::Stopped { node }),
            Some(true) => issues.push(Report {
                next: Some("pcs cluster stop --all, then run this command again".into()),
                ..Report::new(ConfReport::Running { node })
            }),
            None => issues.push(Report::new(ConfReport::StateUnknown { node })),
        }
    })?;
    dry_run::note(
        "pcs checks that corosync is not running on any node, because this change requires a stopped cluster.".into(),
    );
    dry_run::postpone(env.settle(issues))
}

/// Writes the file on these hosts.
pub fn distribute(env: &mut Env<'_>, conf: &Section, hosts: &[Host]) -> Result<(), Error> {
    env.info(Progress::SendingCorosyncConf);
    let body = Body::form([("corosync_conf", &checked_text(conf)?)]);
    let outcome = remote::broadcast(env, hosts, "remote/set_corosync_conf", &body, |node| {
        Progress::CorosyncConfAccepted { node }
    })?;
    for node in &outcome.failed {
        env.report(Report::new(ConfReport::NotAccepted { node: node.clone() }));
    }
    outcome.finish(Step::SendCorosyncConf, Remedy::Sync)
}

/// The hosts which say that Corosync is not running.
fn stopped_hosts(env: &mut Env<'_>, hosts: &[Host]) -> Result<Vec<String>, Error> {
    let is_stopped = |reply: &Reply| match reply {
        Ok(text) | Err(ReplyError::Status { body: text, .. }) => crate::quorum_state::means_stopped(text),
        Err(_) => false,
    };
    let replies = remote::query(env, hosts, "remote/get_quorum_info", &Body::None)?;
    Ok(replies.into_iter().filter(|(_, reply)| is_stopped(reply)).map(|(name, _)| name).collect())
}

/// Makes the running nodes reload the file. One node is enough: its Corosync tells the others.
pub fn reload_on(env: &mut Env<'_>, hosts: &[Host]) -> Result<(), Error> {
    let (mut has_failed, mut stopped) = (false, Vec::new());
    for (at, host) in hosts.iter().enumerate() {
        let node = host.name.clone();
        // The first node usually succeeds. If it does not, find the stopped nodes in parallel instead of one by one.
        if at == 1 {
            stopped = stopped_hosts(env, hosts.get(at..).unwrap_or_default())?;
        }
        if stopped.contains(&node) {
            env.warn(ConfReport::ReloadNotPossible { node });
            continue;
        }
        match remote::query_one(env, host, "remote/reload_corosync_conf", &Body::None)?
            .map(|text| remote::json(&text))
        {
            Ok(response) if response["code"] == "reloaded" => {
                env.info(Progress::CorosyncConfReloaded { node });
                return Ok(());
            }
            Ok(response) if response["code"] == "not_running" => {
                env.warn(ConfReport::ReloadNotPossible { node })
            }
            Ok(response) => {
                has_failed = true;
                env.warn(ConfReport::ReloadFailed {
                    node,
                    reason: response["message"].as_str().unwrap_or_default().into(),
                });
            }
            Err(error) => {
                has_failed = true;
                env.report(error.warning());
            }
        }
    }
    if !has_failed {
        return Ok(());
    }
    env.warn(ConfReport::NotInEffect);
    Err(Report::new(RemoteReport::NoNodeAvailable).into())
}

/// Gives a changed configuration to the cluster. Returns false, having done nothing, if no node is a known host.
pub(super) fn push(env: &mut Env<'_>, conf: &Section, apply: Apply) -> Result<bool, Error> {
    if named_hosts(env.paths, conf)?.iter().all(|host| host.token.is_empty()) {
        return Ok(false);
    }
    let online = online_hosts(env, conf, Nameless::Refused, Skip::Failing)?;
    if apply == Apply::WhileStopped {
        require_stopped(env, &online)?;
    }
    distribute(env, conf, &online)?;
    if apply == Apply::Live {
        reload_on(env, &online)?;
    }
    Ok(true)
}

/// Edits corosync.conf on all nodes, or the file that is the scope. If no node is a known host, only the local file is
/// changed, and only while Corosync is stopped here, because the nodes would disagree.
pub(crate) fn change(
    env: &mut Env<'_>,
    edit: impl FnOnce(&mut Env<'_>, &mut Section) -> Result<Apply, Error>,
) -> Result<(), Error> {
    let mut conf = read(env.paths)?;
    let apply = edit(env, &mut conf)?;
    conf.prune();
    if !env.is_explicit_corosync_conf {
        if push(env, &conf, apply)? {
            return Ok(());
        }
        if corosync_client::VoteQuorum::open().is_ok() {
            return Err(Error::failed(ConfReport::RunningLocally));
        }
        env.info(ConfReport::ChangedLocally);
    }
    save(env.paths, &conf)
}

/// Sends this node's file, as it is, to all nodes.
///
/// # Errors
/// When the file cannot be parsed, or a node does not take it.
pub fn sync(env: &mut Env<'_>) -> Result<(), Error> {
    remote::require_cluster_scope(env)?;
    let body = Body::form([("corosync_conf", &text(env.paths)?)]);
    // Corosync would not start with a file that cannot be parsed.
    let hosts = hosts(env, &read(env.paths)?, Nameless::Omitted)?;
    let mut outcome = remote::Outcome::default();
    call_all(env, &hosts, "remote/set_corosync_conf", &body, |env, node, reply| match reply {
        Ok(_) => {
            outcome.succeeded.push(node.clone());
            env.info(Progress::CorosyncConfAccepted { node });
        }
        Err(error) => {
            outcome.failed.push(node.clone());
            env.report(Report::new(ConfReport::NotSynchronized { node, reason: error.report().to_string() }));
        }
    })?;
    outcome.finish(Step::SyncCorosyncConf, Remedy::RepeatSync)?;
    env.warn(ConfReport::ReloadNeeded);
    Ok(())
}

/// Makes the local Corosync, and through it all others, reload the file.
///
/// # Errors
/// When the file is invalid, or Corosync is not running or refuses.
pub fn reload(env: &mut Env<'_>) -> Result<(), Error> {
    // The daemon only warns of an unknown key. If the check cannot run, the daemon decides.
    if let Ok(check) = crate::program::run("corosync", &["-t"])
        && check.code != 0
    {
        return Err(Error::failed(ConfReport::LocalReloadFailed { reason: check.output() }));
    }
    daemon_calls::reload_corosync()
        .map_err(|error| Error::failed(ConfReport::LocalReloadFailed { reason: error.to_string() }))?;
    env.info(ConfReport::Reloaded);
    Ok(())
}

/// Whether this is the file that Debian's package `corosync` installs: one placeholder node on the loopback address.
pub fn is_sample(conf: &Section) -> bool {
    let nodes = Vec::from_iter(conf.nodes().map(|node| (node.name(), node.address(0))));
    nodes == [(Some("node1"), Some("127.0.0.1"))] && !conf.is_authenticated()
}
