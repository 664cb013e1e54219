//! Starting, stopping, enabling, disabling, destroying: here or on other nodes.

use std::process::{Child, Command, Stdio};
use std::time::Duration;

use admin::dry_run::Event;
use admin::model::members;
use admin::model::quorum_state::QuorumState;
use admin::remote::{Body, Host, ReplyError};
use admin::report::quoted_list;
use admin::{dry_run, files, program};
use base::nearest;
use cib_model::nodes;

use super::members::{Loss, quorum_without};
use super::naming::refuse_files;
use super::started;
use crate::cmd::host::{call_all, load, timeout};
use crate::cmd::qdevice::{certificates, member};
use crate::cmd::{quorum, recovery};
use crate::context::Context;
use crate::report::{Failure, Message, Outcome};

/// Longest time for the manager of a node to stop.
pub(super) const STOP_TIMEOUT: Duration = Duration::from_secs(120);

/// Nodes that a command is for.
enum Target {
    Local,
    Nodes(Vec<Host>),
}

fn target(context: &mut Context<'_>, words: &[String]) -> Result<Target, Failure> {
    let all = context.options.has("--all");
    if all && !words.is_empty() {
        return Err(Failure::usage("Cannot specify both --all and a list of nodes."));
    }
    if !all && words.is_empty() {
        return Ok(Target::Local);
    }
    let known = load(context)?;
    let members = members(context)?;
    let wanted = if all { members } else { known_members(&members, words)? };
    Ok(Target::Nodes(wanted.iter().map(|name| known.find(name)).collect()))
}

fn known_members(members: &[String], words: &[String]) -> Result<Vec<String>, Failure> {
    let unknown: Vec<&str> = words.iter().filter(|w| !members.contains(w)).map(String::as_str).collect();
    let Some(first) = unknown.first() else { return Ok(words.to_vec()) };
    let hint = nearest(first, members.iter().map(String::as_str))
        .map(|n| format!("\nHint: did you mean '{n}'?"))
        .unwrap_or_default();
    Err(Failure::Error(format!(
        "nodes '{}' do not appear to exist in configuration{hint}",
        unknown.join("', '")
    )))
}

/// Nodes of corosync.conf.
///
/// # Errors
/// When there is no cluster here.
pub(crate) fn members(context: &Context<'_>) -> Result<Vec<String>, Failure> {
    members::in_corosync_conf(&context.paths.corosync_conf)
        .filter(|names| !names.is_empty())
        .ok_or_else(|| Failure::error("cluster is not currently configured on this node"))
}

/// Has the service manager do something with a service.
fn systemctl(verb: &str, name: &str) -> Result<(), String> {
    // A dry run asks what tells whether there is such a service.
    let asked = if dry_run::is_on() { "is-enabled" } else { verb };
    let output = program::output(Command::new("systemctl").args([asked, name]));
    let output = output.map_err(|e| format!("systemctl: {e}"))?;
    if dry_run::is_on() {
        if matches!(output.stdout.trim_ascii(), b"" | b"not-found") {
            return Err(format!("there is no {name}.service"));
        }
        dry_run::note(program::done(verb, name));
        match (verb, name) {
            ("start", "pacemaker") => dry_run::expect(Event::Joins(None)),
            ("stop", "pacemaker" | "corosync") => dry_run::expect(Event::Leaves(None)),
            _ => {}
        }
    } else if !output.status.success() {
        return Err(String::from_utf8_lossy(&output.stderr).trim().to_string());
    }
    Ok(())
}

pub(crate) fn service(verb: &str, name: &str) -> Outcome {
    systemctl(verb, name).map_err(|why| Failure::Error(format!("Unable to {verb} {name}: {why}")))
}

/// The services of this node in the order in which they start: with a quorum device one more.
fn daemons(context: &Context<'_>) -> Vec<&'static str> {
    // Who has no configuration that can be read has no device either.
    let has_device = quorum::read(context).is_ok_and(|conf| member::device(&conf).is_some());
    let device = has_device.then_some(member::SERVICE);
    ["corosync"].into_iter().chain(device).chain(["pacemaker"]).collect()
}

/// A question about services that the service manager works on.
pub(crate) struct Question<'a> {
    names: &'a [&'a str],
    asked: Option<Child>,
}

/// Asks `is-active` or `is-enabled` of all these services at once; there is time for other things until the answer.
pub(crate) fn ask<'a>(question: &str, names: &'a [&'a str]) -> Question<'a> {
    let mut command = Command::new("systemctl");
    command.arg(question).args(names).stdout(Stdio::piped()).stderr(Stdio::null());
    Question { names, asked: program::start(&mut command).ok().flatten() }
}

impl Question<'_> {
    /// For which of the services the answer was this one.
    pub(crate) fn which(self, answer: &str) -> Vec<bool> {
        let output = self.asked.and_then(|asked| asked.wait_with_output().ok());
        let text = output.map(|o| String::from_utf8_lossy(&o.stdout).into_owned()).unwrap_or_default();
        let mut lines = text.lines().map(|line| line.trim() == answer);
        self.names.iter().map(|_| lines.next().unwrap_or(false)).collect()
    }
}

/// Calls all nodes and shows their answers behind their names. Gives the nodes that failed, with the reason.
fn tell_nodes(
    context: &mut Context<'_>,
    hosts: &[Host],
    path: &str,
    body: &Body,
    limit: Duration,
) -> Result<Vec<(String, String)>, Failure> {
    let mut failed = Vec::new();
    call_all(context, hosts, path, body, limit, |context, name, reply| {
        let text = match reply {
            Ok(text) => text.trim().to_string(),
            Err(error) => {
                // What the node itself says helps more than the number.
                let reason = match error {
                    ReplyError::Status { body, .. } if !body.trim().is_empty() => {
                        format!("\n{}", body.trim())
                    }
                    _ => String::new(),
                };
                failed.push((name.to_string(), format!("{name}: {error}{reason}")));
                error.to_string()
            }
        };
        context.info(format!("{name}: {text}"));
    })?;
    Ok(failed)
}

fn unfinished(verb: &str, failed: &[(String, String)]) -> String {
    let lines = failed.iter().map(|(_, reason)| format!("\n{reason}"));
    let names: Vec<&str> = failed.iter().map(|(name, _)| name.as_str()).collect();
    // What the others answered stands above.
    format!(
        "unable to {verb} all nodes{}\nHint: try: pcs cluster {verb} {}",
        lines.collect::<String>(),
        names.join(" ")
    )
}

/// The same for a step after which nothing else comes; fails when one node fails.
fn on_nodes(
    context: &mut Context<'_>,
    hosts: &[Host],
    path: &str,
    body: &Body,
    limit: Duration,
    verb: &str,
) -> Outcome {
    let failed = tell_nodes(context, hosts, path, body, limit)?;
    if failed.is_empty() { Ok(()) } else { Err(Failure::Error(unfinished(verb, &failed))) }
}

pub(super) fn start(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let wait = context.wait_limit()?;
    match target(context, words)? {
        Target::Local => {
            if !context.paths.corosync_conf.exists() {
                return Err(Failure::error("cluster is not currently configured on this node"));
            }
            context.info("Starting Cluster...");
            daemons(context).into_iter().try_for_each(|name| service("start", name))?;
            started::wait_here(context, wait)
        }
        Target::Nodes(hosts) => {
            // Many nodes take longer together.
            let limit = timeout(context).saturating_mul(u32::try_from(hosts.len().div_ceil(8)).unwrap_or(1));
            on_nodes(context, &hosts, "remote/cluster_start", &Body::None, limit, "start")?;
            started::wait_for(context, &hosts, wait)
        }
    }
}

pub(super) fn stop(context: &mut Context<'_>, words: &[String]) -> Outcome {
    refuse_files(context)?;
    let hosts = match target(context, words)? {
        Target::Local => return stop_here(context),
        Target::Nodes(hosts) => hosts,
    };
    keep_quorum(context, &hosts)?;
    let form = |component: &str| {
        Body::Form(vec![("component".into(), component.into()), ("force".into(), "1".into())])
    };
    let limit = timeout(context).max(STOP_TIMEOUT);
    let failed = tell_nodes(context, &hosts, "remote/cluster_stop", &form("pacemaker"), limit)?;
    // Where the manager may still run, its engine must go on; the others are not left half stopped.
    let (left, stopped): (Vec<Host>, Vec<Host>) =
        hosts.into_iter().partition(|host| failed.iter().any(|(name, _)| *name == host.name));
    for host in &left {
        context.info(format!("{}: Not stopping corosync, as pacemaker could not be stopped", host.name));
    }
    let limit = timeout(context);
    on_nodes(context, &stopped, "remote/cluster_stop", &form("corosync"), limit, "stop")?;
    if failed.is_empty() { Ok(()) } else { Err(Failure::Error(unfinished("stop", &failed))) }
}

/// Refuses to take the quorum from those that would go on running.
fn keep_quorum(context: &mut Context<'_>, hosts: &[Host]) -> Outcome {
    let names: Vec<&str> = hosts.iter().map(|host| host.name.as_str()).collect();
    let is_everybody = members(context)?.iter().all(|name| names.contains(&name.as_str()));
    if context.force() || is_everybody {
        return Ok(());
    }
    match quorum_without(context, &names, hosts)? {
        Loss::No => Ok(()),
        Loss::Yes => Err(Failure::error(
            "Stopping the node(s) will cause a loss of the quorum, use --force to override",
        )),
        Loss::Unknown(reasons) => Err(Failure::Error(format!(
            "Unable to determine whether stopping the nodes will cause a loss of the quorum, use --force to override\n{}",
            reasons.join("\n")
        ))),
    }
}

fn keep_quorum_here() -> Outcome {
    match QuorumState::here() {
        Ok(Some(state)) if state.is_lost_without(|node| node.is_local) => {
            Err(Failure::error("Stopping the node will cause a loss of the quorum, use --force to override"))
        }
        Ok(_) => Ok(()),
        Err(why) => Err(Failure::Error(format!(
            "Unable to determine whether stopping the node will cause a loss of the quorum, use --force to override\n{why}"
        ))),
    }
}

fn stop_here(context: &mut Context<'_>) -> Outcome {
    if !context.force() {
        keep_quorum_here()?;
    }
    let (manager, engine) = (context.options.has("--pacemaker"), context.options.has("--corosync"));
    let both = manager == engine;
    if both || manager {
        context.info("Stopping Cluster (pacemaker)...");
        service("stop", "pacemaker")?;
    }
    if both || engine {
        context.info("Stopping Cluster (corosync)...");
        let all = daemons(context).into_iter().rev().filter(|name| *name != "pacemaker");
        all.into_iter().try_for_each(|name| service("stop", name))?;
    }
    Ok(())
}

pub(super) fn enable(context: &mut Context<'_>, words: &[String]) -> Outcome {
    switch(context, words, "enable")
}

pub(super) fn disable(context: &mut Context<'_>, words: &[String]) -> Outcome {
    switch(context, words, "disable")
}

fn switch(context: &mut Context<'_>, words: &[String], verb: &str) -> Outcome {
    match target(context, words)? {
        Target::Local => daemons(context).into_iter().try_for_each(|name| service(verb, name)),
        Target::Nodes(hosts) => {
            let limit = timeout(context);
            on_nodes(context, &hosts, &format!("remote/cluster_{verb}"), &Body::None, limit, verb)
        }
    }
}

pub(super) fn kill(context: &mut Context<'_>, _: &[String]) -> Outcome {
    program::kill(DAEMONS);
    dry_run::expect(Event::Lost(None));
    context.info("Killed cluster daemons");
    Ok(())
}

/// Daemons of the cluster, the manager's first.
const DAEMONS: &[&str] = &[
    "pacemakerd",
    "pacemaker-controld",
    "pacemaker-attrd",
    "pacemaker-fenced",
    "pacemaker-execd",
    "pacemaker-based",
    "pacemaker-schedulerd",
    "pacemaker-remoted",
    "dlm_controld",
    "gfs_controld",
    "corosync-qdevice",
    "corosync",
];

pub(super) fn destroy(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if !words.is_empty() {
        return Err(Failure::USAGE);
    }
    refuse_files(context)?;
    if !confirmed(context)? {
        return Ok(());
    }
    if context.options.has("--all") {
        return destroy_all(context);
    }
    context.info("Shutting down pacemaker/corosync services...");
    let installed = |names: &[&'static str]| -> Vec<&str> {
        names.iter().copied().filter(|name| sys::service::has_unit(name)).collect()
    };
    let all = installed(&["corosync", member::SERVICE, "pacemaker", "sbd"]);
    let at_boot = ask("is-enabled", &all);
    for name in installed(&["pacemaker", member::SERVICE, "corosync"]) {
        // What does not stop is killed next.
        let _ = systemctl("stop", name);
    }
    context.info("Killing any remaining services...");
    program::kill(DAEMONS);
    // systemd reads all its units anew after each of these, also when nothing changes.
    for (name, _) in all.iter().zip(at_boot.which("disabled")).filter(|(_, is_disabled)| !is_disabled) {
        // Without a configuration it will not start, whatever comes of this.
        let _ = systemctl("disable", name);
    }
    context.info("Removing all cluster configuration files...");
    remove_files(context)
}

/// On a terminal the user is asked first.
fn confirmed(context: &mut Context<'_>) -> Result<bool, Failure> {
    use std::io::IsTerminal;
    if !std::io::stdin().is_terminal() || !std::io::stdout().is_terminal() {
        return Ok(true);
    }
    context.warn("It is recommended to run 'pcs cluster stop' before destroying the cluster.");
    let danger =
        "This would kill all cluster processes and then PERMANENTLY remove cluster state and configuration";
    context.confirm(danger)
}

fn destroy_all(context: &mut Context<'_>) -> Outcome {
    release_remotes(context);
    let known = load(context)?;
    let hosts: Vec<Host> = members(context)?.iter().map(|name| known.find(name)).collect();
    let limit = timeout(context).max(STOP_TIMEOUT);
    let stop = Body::Form(vec![("component".into(), "pacemaker".into()), ("force".into(), "1".into())]);
    let mut errors = Vec::new();
    call_all(context, &hosts, "remote/cluster_stop", &stop, limit, |context, name, reply| match reply {
        Ok(text) => context.info(format!("{name}: {}", text.trim())),
        Err(error) => context.message(Message::Info(format!("{name}: {error}"))),
    })?;
    call_all(
        context,
        &hosts,
        "remote/cluster_destroy",
        &Body::None,
        limit,
        |context, name, reply| match reply {
            Ok(_) => context.info(format!("{name}: Successfully destroyed cluster")),
            Err(error) => errors.push(format!("{name}: {error}")),
        },
    )?;
    if errors.is_empty() {
        return Ok(());
    }
    Err(Failure::Error(format!("unable to destroy cluster\n{}", errors.join("\n"))))
}

/// Remote and guest nodes must not keep the key. Those that cannot be reached do not keep the cluster alive.
fn release_remotes(context: &mut Context<'_>) {
    let Ok(cib) = context.load() else {
        return context.warn(
            "Unable to load CIB to get guest and remote nodes from it, those nodes will not be deconfigured.",
        );
    };
    let names: Vec<String> = nodes::remotes(&cib).into_iter().map(|node| node.name).collect();
    context.options.give("--skip-offline", "");
    if super::remote_host::release(context, &names).is_err() {
        context.warn(format!(
            "Not all of {} were deconfigured: stop pacemaker_remote and remove /etc/pacemaker/authkey there",
            quoted_list(names)
        ));
    }
}

/// What stays behind would come back to life in the next cluster of this host.
fn remove_files(context: &Context<'_>) -> Outcome {
    let mut left = Vec::new();
    let mut remove = |path: &std::path::Path| match files::remove(path) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => left.push(files::reason(&error, path)),
        _ => {}
    };
    let _ = certificates::forget(&context.paths.qdevice_certificates);
    let sites = context.paths.known_hosts.with_file_name(recovery::FILE);
    for path in [
        &context.paths.corosync_conf,
        &context.paths.corosync_authkey,
        &context.paths.pacemaker_authkey,
        &sites,
    ] {
        remove(path);
    }
    let state = context.paths.cib_dir.parent().map(std::path::Path::to_path_buf);
    for dir in [Some(context.paths.cib_dir.clone()), state.map(|s| s.join("pengine"))].into_iter().flatten() {
        let is_stale = |entry: &std::fs::DirEntry| {
            let name = entry.file_name();
            let name = name.to_string_lossy();
            let is_named = ["cib-", "cib.", "core.", "cts.", "hostcache"].iter().any(|p| name.starts_with(p))
                || (name.starts_with("pe") && name.ends_with(".bz2"));
            is_named && !entry.file_type().is_ok_and(|kind| kind.is_dir())
        };
        let stale: Vec<_> =
            std::fs::read_dir(&dir).into_iter().flatten().flatten().filter(is_stale).collect();
        // There may be thousands.
        if stale.len() > 1
            && dry_run::instead(|| format!("{} files in {} are removed.", stale.len(), dir.display()))
        {
            continue;
        }
        for entry in stale {
            remove(&entry.path());
        }
    }
    match left.first() {
        None => Ok(()),
        Some(first) => Err(Failure::Error(format!(
            "Unable to remove {} of the cluster's files: {first}\nHint: mend that, then: pcs cluster destroy",
            left.len()
        ))),
    }
}
