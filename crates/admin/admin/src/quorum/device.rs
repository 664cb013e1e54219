//! The quorum device: a vote from outside the cluster. Its server runs on another host; see [`crate::qdevice`].

use std::time::{Duration, Instant};

use cib_model::Pairs;
use corosync_client::info_flags::DEVICE_CAST_VOTE;
use corosync_client::{NodeState, VoteQuorum};
use corosync_conf::Section;

use super::{INCOMPATIBLE_WITH_DEVICE, set_all};
use crate::check::{self, Check, Force};
use crate::cluster::conf::{self, Apply, Nameless};
use crate::qdevice::{certificates, client};
use crate::remote::{Host, Remedy, Skip, Step};
use crate::report::common::{Common, invalid_value};
use crate::report::{quoted_list, strings};
use crate::service::Action;
use crate::{Env, Error, Report, Reports, dry_run, host, program, reports, sbd};

const NET_OPTIONS: &[&str] = &[
    "algorithm",
    "connect_timeout",
    "force_ip_version",
    "host",
    "keep_active_partition_tie_breaker",
    "port",
    "tie_breaker",
    "tls",
];

/// How long a new device may take to vote.
const VOTE_TIMEOUT: Duration = Duration::from_secs(60);
const POLL_INTERVAL: Duration = Duration::from_millis(100);

const HEURISTICS_OPTIONS: [&str; 4] = ["interval", "mode", "sync_timeout", "timeout"];

reports! {
    pub enum DeviceReport {
        AlreadyDefined = QdeviceAlreadyDefined("quorum device is already defined"),
        NotDefined = QdeviceNotDefined("no quorum device is defined in this cluster"),
        InvalidHeuristics { option_names: Vec<String>, allowed: Vec<String>, option_type: String } = InvalidOptions(
            "{} and options matching patterns: 'exec_NAME'",
            Common::InvalidOptions { option_names: option_names.clone(), allowed: allowed.clone(), option_type: option_type.clone() }
        ),
        InvalidCharacters { option_names: Vec<String>, option_type: &'static str } = InvalidUserdefinedOptions(
            "invalid {option_type} option{} {}, {option_type} options may contain a-z A-Z 0-9 /_- characters only",
            if option_names.len() == 1 { "" } else { "s:" }, quoted_list(option_names)
        ),
        HeuristicsWithoutExec =
            CorosyncQuorumHeuristicsEnabledWithNoExec("No exec_NAME options are specified, so heuristics are effectively disabled"),
        NodesSkipped { node_list: Vec<String>, qnetd_host: String, cluster_name: String } = Other(
            "Skipped {}. Once reachable again, run: pcs cluster sync; and on each skipped node: pcs \
             quorum device setup_local_qnetd_certs {qnetd_host} {cluster_name}, systemctl enable --now \
             corosync-qdevice", quoted_list(node_list)
        ),
        NewServerUnknown { qnetd_host: String } = Other(
            "'{qnetd_host}' is not known to pcs, so the nodes keep the certificates of the old host. \
             If it is a different machine, run pcs host auth {qnetd_host}, then remove the device and \
             add it again"
        ),
        NameInUse { cluster_name: String, qnetd_host: String } = Other(
            "A cluster named '{cluster_name}' already uses {qnetd_host}, and two clusters with one name would take each \
             other's vote"
        ),
        NameNotChecked { cluster_name: String, qnetd_host: String } = Other(
            "{qnetd_host} does not tell which clusters use it; make sure that no other one is named '{cluster_name}'"
        ),
        OddNodes { count: usize } = Other(
            "With {count} nodes, the algorithm ffsplit raises the votes needed for quorum, but lets the cluster survive no \
             further failure; use algorithm=lms, or no quorum device"
        ),
        NoVote { node_list: Vec<String> } = Other("The quorum device is configured, but does not vote for {}", quoted_list(node_list)),
        FileNotSupported = LiveEnvironmentRequired("This command does not support '--corosync_conf'"),
        StatusFailed { reason: String } = CorosyncQuorumGetStatusError("Unable to get quorum status: {reason}"),
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DeviceOptions {
    pub generic: Pairs,
    pub model: Pairs,
    pub heuristics: Pairs,
}

impl DeviceOptions {
    /// In an update, an empty value removes an option.
    fn check(&self, model: &str, conf: &Section, is_update: bool, issues: &mut Reports) {
        if model == "net" {
            let mut node_ids = strings(conf.nodes().filter_map(|node| node.id()));
            node_ids.sort();
            check_net(&self.model, &node_ids, is_update, issues);
        }
        // Unknown options can be forced, but not names that the file cannot hold.
        for (options, option_type) in [
            (&self.model, "quorum device model"),
            (&self.generic, "quorum device"),
            (&self.heuristics, "heuristics"),
        ] {
            let option_names = strings(options.iter().map(|(name, _)| name).filter(|name| !is_name(name)));
            if !option_names.is_empty() {
                issues.push(Report::new(DeviceReport::InvalidCharacters { option_names, option_type }));
            }
        }
        let mut generic = Check::new(&self.generic, "quorum device", issues);
        generic.names(&["sync_timeout", "timeout"], Force::Yes);
        let mut generic = generic.removable_if(is_update);
        for name in ["sync_timeout", "timeout"] {
            generic.value(name, "a positive integer", Force::Yes, is_positive);
        }
        let is_unknown = |name: &&str| !name.starts_with("exec_") && !HEURISTICS_OPTIONS.contains(name);
        let option_names = strings(self.heuristics.iter().map(|(name, _)| name).filter(is_unknown));
        if let Some(first) = option_names.first().cloned() {
            let kind = DeviceReport::InvalidHeuristics {
                option_names,
                allowed: strings(HEURISTICS_OPTIONS),
                option_type: "heuristics".into(),
            };
            issues.push(Report::forceable(kind).meant(&first, HEURISTICS_OPTIONS));
        }
        let mut heuristics = Check::new(&self.heuristics, "heuristics", issues).removable_if(is_update);
        heuristics.choice("mode", &["off", "on", "sync"], Force::Yes);
        for name in ["interval", "sync_timeout", "timeout"] {
            heuristics.value(name, "a positive integer", Force::Yes, is_positive);
        }
        for (name, _) in self.heuristics.iter().filter(|(name, _)| !is_update && name.starts_with("exec_")) {
            heuristics.not_empty(name, "a command to be run");
        }
    }

    fn apply(&self, env: &mut Env<'_>, device: &mut Section, model: &str) {
        set_all(device, &self.generic);
        device.set("model", model);
        set_all(device.ensure(model), &self.model);
        set_all(device.ensure("heuristics"), &self.heuristics);
        if model == "net" {
            // ffsplit needs one vote for the device; lms computes its own.
            let votes = if device.value_in("net", "algorithm") == Some("ffsplit") { "1" } else { "" };
            device.set("votes", votes);
        }
        let heuristics = || device.all("heuristics").flat_map(Section::attributes);
        let is_on = heuristics().any(|(name, value)| name == "mode" && matches!(value, "on" | "sync"));
        if is_on && !heuristics().any(|(name, value)| name.starts_with("exec_") && !value.is_empty()) {
            env.warn(DeviceReport::HeuristicsWithoutExec);
        }
    }
}

/// Whether corosync.conf can have an option or section of this name. A dot would address another option.
fn is_name(name: &str) -> bool {
    !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "/_-".contains(c))
}

fn is_positive(value: &str) -> bool {
    check::number(value).is_some_and(|number| number > 0)
}

fn check_net(model: &Pairs, node_ids: &[String], removable: bool, issues: &mut Reports) {
    let mut check = Check::new(model, "quorum device model", issues);
    if !removable {
        check.required(&["algorithm", "host"]);
    }
    check.names(NET_OPTIONS, Force::Yes);
    if model.value("algorithm") == Some("") {
        check.not_empty("algorithm", "'ffsplit', 'lms'");
    } else {
        check.choice("algorithm", &["ffsplit", "lms"], Force::Yes);
    }
    check.not_empty("host", "a qdevice host address");
    let mut check = check.removable_if(removable);
    check.value("connect_timeout", "an integer in range 1000..120000", Force::Yes, |value| {
        check::number(value).is_some_and(|ms| (1000..=120_000).contains(&ms))
    });
    check.choice("force_ip_version", &["0", "4", "6"], Force::Yes);
    check.value("port", "a port number (1..65535)", Force::Yes, check::is_port);
    let ties: Vec<&str> =
        ["lowest", "highest"].into_iter().chain(node_ids.iter().map(String::as_str)).collect();
    check.choice("tie_breaker", &ties, Force::Yes);
    check.choice("tls", &["on", "off", "required"], Force::Yes);
    check.choice("keep_active_partition_tie_breaker", &["on", "off"], Force::Yes);
}

/// Whether adding a device removes options that a running Corosync does not give up.
pub fn needs_stopped_cluster(conf: &Section) -> bool {
    INCOMPATIBLE_WITH_DEVICE
        .iter()
        .any(|name| !matches!(conf.value_in("quorum", name), None | Some("" | "0")))
}

/// Puts the device into the configuration, and removes the options that it replaces.
fn insert(
    env: &mut Env<'_>,
    conf: &mut Section,
    model: &str,
    options: &DeviceOptions,
) -> Result<Apply, Error> {
    if conf.quorum_device().is_some() {
        let report = Report::new(DeviceReport::AlreadyDefined);
        return Err(Error::Failed(
            report.try_next("pcs quorum device update, or pcs quorum device remove first"),
        ));
    }
    let mut issues = Reports::default();
    if model != "net" {
        // The model's options go into a section with its name.
        issues.push(
            invalid_value("model", model, "'net'").forceable_if(is_name(model) || options.model.is_empty()),
        );
    }
    options.check(model, conf, false, &mut issues);
    env.settle(issues)?;
    conf.nodes_mut().for_each(|node| node.set("quorum_votes", ""));
    let apply = if needs_stopped_cluster(conf) { Apply::WhileStopped } else { Apply::Live };
    let quorum = conf.ensure("quorum");
    quorum.sections.retain(|section| section.name != "device");
    ["allow_downscale", "two_node"]
        .iter()
        .chain(INCOMPATIBLE_WITH_DEVICE)
        .for_each(|name| quorum.set(name, ""));
    options.apply(env, quorum.ensure("device"), model);
    Ok(apply)
}

fn read_with_device(env: &Env<'_>) -> Result<Section, Error> {
    let conf = conf::read(env.paths)?;
    if conf.quorum_device().is_some() { Ok(conf) } else { Err(Error::failed(DeviceReport::NotDefined)) }
}

/// Completes a changed configuration, and returns the nodes that are to get it. If only a file is to be changed, it is
/// saved instead.
fn nodes_or_save(env: &mut Env<'_>, conf: &mut Section) -> Result<Option<Vec<Host>>, Error> {
    conf.update_two_node();
    conf.prune();
    if env.is_explicit_corosync_conf {
        return conf::save(env.paths, conf).map(|()| None);
    }
    // Certificates and services are changed before the file, and must not be changed for a file that cannot be written.
    conf::checked_text(conf)?;
    conf::online_hosts(env, conf, Nameless::Refused, Skip::Failing).map(Some)
}

fn distribute_and_reload(env: &mut Env<'_>, conf: &Section, hosts: &[Host]) -> Result<(), Error> {
    conf::distribute(env, conf, hosts)?;
    conf::reload_on(env, hosts)
}

/// Whether the algorithm `ffsplit` would make a cluster of this size less available. With three nodes, quorum becomes three of
/// four votes, so two healthy nodes lose it when the server fails.
pub fn is_harmed_by_ffsplit(nodes: usize) -> bool {
    nodes > 1 && !nodes.is_multiple_of(2)
}

/// Refuses a server that already has a cluster of this name. It tells clusters apart by nothing else.
///
/// # Errors
/// When the name is in use (forceable), or the server cannot be reached.
pub fn require_free_name(env: &mut Env<'_>, qnetd_host: &str, cluster_name: &str) -> Result<(), Error> {
    let server = host::known(env.paths)?.find(qnetd_host);
    let (qnetd_host, cluster_name) = (qnetd_host.to_string(), cluster_name.to_string());
    let report = match client::connected_clusters(env, &server)? {
        Some(names) if !names.contains(&cluster_name) => return Ok(()),
        Some(_) => Report::forceable(DeviceReport::NameInUse { cluster_name, qnetd_host })
            .try_next("give this cluster another name"),
        None => Report::warning(DeviceReport::NameNotChecked { cluster_name, qnetd_host }),
    };
    env.settle(Reports(vec![report]))
}

/// Waits until the device votes for every node that is online. Returns at once if Corosync is not running on this node.
///
/// # Errors
/// When it has not voted within a minute.
pub fn await_vote(env: &mut Env<'_>) -> Result<(), Error> {
    if dry_run::is_on() || VoteQuorum::open().is_err() {
        return Ok(());
    }
    let conf = conf::read(env.paths)?;
    let deadline = Instant::now() + VOTE_TIMEOUT;
    loop {
        let node_list = nodes_without_vote(&conf);
        if node_list.is_empty() {
            return Ok(());
        }
        if Instant::now() > deadline {
            let next = "pcs quorum device status; check that corosync-qnetd runs, and that the nodes reach its TCP port";
            return Err(Error::Failed(Report::new(DeviceReport::NoVote { node_list }).try_next(next)));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
}

fn nodes_without_vote(conf: &Section) -> Vec<String> {
    let Ok(mut votes) = VoteQuorum::open() else { return strings(conf.node_names()) };
    let mut found = Vec::new();
    for node in conf.nodes() {
        // Corosync does not know a node that has never joined.
        let Some(info) = node.id().and_then(|id| votes.info(id.parse().ok()?).ok()) else { continue };
        if info.state == NodeState::Member && info.flags & DEVICE_CAST_VOTE == 0 {
            found.extend(node.label().map(str::to_string));
        }
    }
    found
}

/// Adds a quorum device: certificates, corosync.conf and the service on all nodes. In a running cluster it waits for the vote.
///
/// # Errors
/// When there is a device already, an option is invalid, a step fails on a host, or the device does not vote.
pub fn add(env: &mut Env<'_>, model: &str, options: &DeviceOptions) -> Result<(), Error> {
    let mut conf = conf::read(env.paths)?;
    let apply = insert(env, &mut conf, model, options)?;
    let Some(hosts) = nodes_or_save(env, &mut conf)? else { return Ok(()) };
    let server = client::server(env.paths, &conf)?;
    if let Some(server) = &server {
        require_free_name(env, &server.name, conf.cluster_name().unwrap_or_default())?;
    }
    if apply == Apply::WhileStopped {
        conf::require_stopped(env, &hosts)?;
    }
    let count = conf.nodes().count();
    if options.model.value("algorithm") == Some("ffsplit") && is_harmed_by_ffsplit(count) {
        env.warn(DeviceReport::OddNodes { count });
    }
    // corosync.conf comes last, so that the cluster does not count on the device before it can work.
    if let Some(server) = &server {
        client::set_up_certificates(env, server, &conf, &hosts, Remedy::QdeviceNotAdded)?;
    }
    client::run(env, &hosts, Action::Enable)?.finish(Step::EnableQdevice, Remedy::QdeviceNotAdded)?;
    distribute_and_reload(env, &conf, &hosts)?;
    // With the new file alone, the skipped nodes would lack the device's vote.
    let node_list = strings(conf.node_names().filter(|name| hosts.iter().all(|host| host.name != *name)));
    if let Some(server) = server.filter(|_| !node_list.is_empty()) {
        let cluster_name = conf.cluster_name().unwrap_or_default().into();
        env.warn(DeviceReport::NodesSkipped { node_list, qnetd_host: server.name, cluster_name });
    }
    client::run(env, &hosts, Action::Start)?.finish(Step::StartNewQdevice, Remedy::StartQdevice)?;
    await_vote(env)
}

/// Changes options of the device; an empty value removes one.
///
/// # Errors
/// When there is no device, an option is invalid, or a step fails on a host.
pub fn update(env: &mut Env<'_>, options: &DeviceOptions) -> Result<(), Error> {
    let mut conf = read_with_device(env)?;
    let old_server = client::server(env.paths, &conf)?;
    let model = conf.ensure("quorum").ensure("device").value("model").unwrap_or_default().to_string();
    let mut issues = Reports::default();
    options.check(&model, &conf, true, &mut issues);
    env.settle(issues)?;
    options.apply(env, conf.ensure("quorum").ensure("device"), &model);
    let Some(hosts) = nodes_or_save(env, &mut conf)? else { return Ok(()) };
    // Another server needs its own certificates, unless it is the same one under another name.
    match client::server(env.paths, &conf)?
        .filter(|server| old_server.is_some_and(|old| old.name != server.name))
    {
        Some(server) if server.token.is_empty() => {
            env.warn(DeviceReport::NewServerUnknown { qnetd_host: server.name })
        }
        Some(server) => {
            let cluster_name = conf.cluster_name().unwrap_or_default();
            // On the same server, the cluster of this name is this one.
            if !has_local_certificates(env, &server.name, cluster_name)? {
                require_free_name(env, &server.name, cluster_name)?;
            }
            client::set_up_certificates(env, &server, &conf, &hosts, Remedy::QdeviceNotUpdated)?;
        }
        None => {}
    }
    distribute_and_reload(env, &conf, &hosts)?;
    client::restart(env, &hosts)?;
    if options.model.has("host") { await_vote(env) } else { Ok(()) }
}

/// # Errors
/// When there is no device, or a step fails on a host.
pub fn remove(env: &mut Env<'_>) -> Result<(), Error> {
    let mut conf = read_with_device(env)?;
    let has_server = client::server(env.paths, &conf)?.is_some();
    conf.ensure("quorum").sections.retain(|section| section.name != "device");
    let Some(hosts) = nodes_or_save(env, &mut conf)? else { return Ok(()) };
    let must_be_stopped = sbd::add_tie_breaker(env, &mut conf)?;
    if must_be_stopped {
        conf::require_stopped(env, &hosts)?;
    }
    client::run(env, &hosts, Action::Disable)?.finish(Step::DisableQdevice, Remedy::QdeviceNotRemoved)?;
    client::run(env, &hosts, Action::Stop)?.finish(Step::StopQdevice, Remedy::QdeviceNotRemoved)?;
    if has_server {
        client::remove_certificates(env, &hosts)?;
    }
    if must_be_stopped {
        conf::distribute(env, &conf, &hosts)
    } else {
        distribute_and_reload(env, &conf, &hosts)
    }
}

/// # Errors
/// As [`remove`].
pub fn remove_heuristics(env: &mut Env<'_>) -> Result<(), Error> {
    let mut conf = read_with_device(env)?;
    conf.ensure("quorum").ensure("device").sections.retain(|section| section.name != "heuristics");
    let Some(hosts) = nodes_or_save(env, &mut conf)? else { return Ok(()) };
    distribute_and_reload(env, &conf, &hosts)?;
    client::restart(env, &hosts)
}

/// The output of `corosync-qdevice-tool`.
///
/// # Errors
/// When the tool fails.
pub fn status(verbose: bool) -> Result<String, Error> {
    let arguments: &[&str] = if verbose { &["-s", "-v"] } else { &["-s"] };
    program::stdout("corosync-qdevice-tool", arguments, |reason| DeviceReport::StatusFailed { reason })
}

/// Whether this node has certificates for this server and cluster.
///
/// # Errors
/// When the server's certificate cannot be fetched, or the local ones cannot be read.
pub fn has_local_certificates(
    env: &mut Env<'_>,
    qnetd_host: &str,
    cluster_name: &str,
) -> Result<bool, Error> {
    let server = host::known(env.paths)?.find(qnetd_host);
    Ok(certificates::exist(&env.paths.qdevice_certificates)
        && certificates::client_matches(
            env.paths,
            &client::fetch_ca_certificate(env, &server)?,
            cluster_name,
        )?)
}

/// Gets such certificates for this node only.
///
/// # Errors
/// When the server or a local tool fails.
pub fn set_up_local_certificates(
    env: &mut Env<'_>,
    qnetd_host: &str,
    cluster_name: &str,
) -> Result<(), Error> {
    let server = host::known(env.paths)?.find(qnetd_host);
    certificates::init_client(env.paths, &client::fetch_ca_certificate(env, &server)?)?;
    certificates::import_client(env.paths, &client::obtain_bundle(env, &server, cluster_name)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_of_the_model_net_are_checked() {
        let options = Pairs(vec![("algorithm".into(), "x".into()), ("tls".into(), "maybe".into())]);
        let mut issues = Reports::default();
        check_net(&options, &[], false, &mut issues);
        assert_eq!(issues.0.len(), 3);
    }
}
