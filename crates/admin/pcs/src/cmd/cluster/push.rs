//! Giving a changed corosync.conf to all nodes of a cluster: every one of them must have the same.

use admin::remote::{Body, Host, Reply, ReplyError};
use admin::{Report, Reports};
use corosync_conf::Section;
use serde_json::Value;

use super::members::nodes;
use super::naming::refuse_files;
use super::setup::remote_text;
use super::spread::spread;
use crate::cmd::host::{call_all, load, timeout};
use crate::context::Context;
use crate::report::{Failure, Message, Outcome};

/// When a change can take effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum When {
    /// The engines read it while they run.
    AtOnce,
    /// The nodes would disagree while they run.
    Stopped,
}

/// What becomes of nodes without a name, which nobody can call.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Nameless {
    /// The cluster would fall apart if they did not get the change.
    Refused,
    Omitted,
}

/// Whom `--skip-offline` leaves out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Skip {
    /// Whoever fails, also by refusing the token.
    Failing,
    /// Those that do not answer or are not known. One that refuses its token is up, and would run on with what it has.
    Absent,
}

/// Nodes of a configuration, as far as it names them.
pub(crate) fn named(context: &Context<'_>, conf: &Section) -> Result<Vec<Host>, Failure> {
    let known = load(context)?;
    Ok(nodes(conf).filter_map(|node| node.value("name")).map(|name| known.find(name)).collect())
}

/// What is to be said of nodes without a name, if there are any.
pub(crate) fn check_names(conf: &Section, nameless: Nameless) -> Option<Report> {
    let text = |then: &str| {
        format!(
            "Some nodes are missing names in corosync.conf, {then}. Edit corosync.conf and make sure all nodes have their \
             name set."
        )
    };
    nodes(conf).any(|node| node.value("name").is_none_or(str::is_empty)).then(|| match nameless {
        Nameless::Refused => Report::new(text("unable to continue")),
        Nameless::Omitted => Report::warning(text("those nodes were omitted")),
    })
}

/// The nodes for a command that is meant for all of them: at least one.
pub(crate) fn hosts(
    context: &mut Context<'_>,
    conf: &Section,
    nameless: Nameless,
) -> Result<Vec<Host>, Failure> {
    let found = named(context, conf)?;
    let mut issues = Reports(check_names(conf, nameless).into_iter().collect());
    if found.is_empty() {
        issues.push(Report::new("No nodes found in corosync.conf"));
    }
    context.settle(issues).map(|()| found)
}

/// Those of the hosts that answer, maybe none. The others end the command, unless the user lets them be skipped.
pub(crate) fn answering(context: &mut Context<'_>, hosts: &[Host], skip: Skip) -> Result<Vec<Host>, Failure> {
    let skips = context.options.has("--skip-offline");
    let mut issues = Reports::default();
    let limit = timeout(context);
    let replies = call_all(context, hosts, "remote/check_auth", &Body::None, limit, |_, _, _| {})?;
    let mut found = Vec::new();
    for host in hosts {
        let Some(Err(error)) = replies.get(&host.name) else {
            found.push(host.clone());
            continue;
        };
        let is_absent = host.token.is_empty() || matches!(error, ReplyError::Unreachable { .. });
        let text = remote_text(error);
        issues.push(match (is_absent || skip == Skip::Failing, skips) {
            (true, true) => Report::warning(text),
            (true, false) => Report::new(format!("{text}, use --skip-offline to override")),
            (false, _) => Report::new(text),
        });
    }
    context.settle(issues).map(|()| found)
}

/// The same for the nodes that are about to be changed: with none of them nothing would be done.
pub(crate) fn online(context: &mut Context<'_>, hosts: &[Host], skip: Skip) -> Result<Vec<Host>, Failure> {
    refuse_files(context)?;
    let found = answering(context, hosts, skip)?;
    if found.is_empty() { Err(on_no_node()) } else { Ok(found) }
}

/// How a command ends that no node has carried out.
pub(crate) fn on_no_node() -> Failure {
    Failure::issue(Report::new(
        "Unable to perform operation on any available node/host, therefore it is not possible to continue",
    ))
}

/// Makes sure that the engine runs on none of the nodes.
pub(crate) fn ensure_stopped(context: &mut Context<'_>, hosts: &[Host]) -> Outcome {
    context.info("Checking corosync is not running on nodes...");
    let body = Body::Form(vec![("version".into(), "2".into())]);
    let mut issues = Reports::default();
    let limit = timeout(context);
    call_all(context, hosts, "remote/status", &body, limit, |context, name, reply| {
        let state = reply.as_ref().ok().and_then(|text| serde_json::from_str::<Value>(text).ok());
        match state.as_ref().and_then(|state| state.get("node")?.get("corosync")?.as_bool()) {
            Some(false) => context.info(format!("{name}: corosync is not running")),
            Some(true) => issues.push(Report {
                next: Some("pcs cluster stop --all, then this command again".into()),
                ..Report::new(format!("{name}: corosync is running"))
            }),
            None => issues.push(Report::new(format!("{name}: Unable to check if corosync is not running"))),
        }
    })?;
    admin::dry_run::note(
        "It is checked that corosync runs on no node: the cluster has to be stopped for this.".into(),
    );
    Ok(admin::dry_run::postpone(context.env().settle(issues))?)
}

/// Writes the file on all these nodes.
pub(crate) fn distribute(context: &mut Context<'_>, conf: &Section, hosts: &[Host]) -> Outcome {
    context.info("Sending updated corosync.conf to nodes...");
    let body = Body::Form(vec![(
        "corosync_conf".into(),
        conf.checked_text().map_err(|e| Failure::Error(e.to_string()))?,
    )]);
    let told = |context: &mut Context<'_>, name: &str, _: &str| context.info(format!("{name}: Succeeded"));
    let progress = spread(context, hosts, "remote/set_corosync_conf", |_| body.clone(), told)?;
    for name in &progress.failed {
        context.message(Message::Error(format!("{name}: Unable to set corosync config")));
    }
    progress
        .finish("The new corosync.conf is on", "mend that, then run 'pcs cluster sync' on a node that has it")
}

const NOT_RUNNING: &str =
    "Corosync is not running, therefore reload of the corosync configuration is not possible";

/// Those of the nodes that say that their engine does not run.
fn without_engine(context: &mut Context<'_>, hosts: &[Host]) -> Result<Vec<String>, Failure> {
    let limit = timeout(context);
    let replies = call_all(context, hosts, "remote/get_quorum_info", &Body::None, limit, |_, _, _| {})?;
    let is_stopped = |reply: &Reply| match reply {
        Ok(text) | Err(ReplyError::Status { body: text, .. }) => {
            text.trim_start().starts_with("Cannot initialize")
        }
        Err(_) => false,
    };
    Ok(replies.into_iter().filter(|(_, reply)| is_stopped(reply)).map(|(name, _)| name).collect())
}

/// Lets the running engines read the file: one of them tells the others.
pub(crate) fn reload(context: &mut Context<'_>, hosts: &[Host]) -> Outcome {
    let limit = timeout(context);
    let mut has_failed = false;
    let mut stopped = None;
    for (at, host) in hosts.iter().enumerate() {
        let name = &host.name;
        // Most often the first one does it. A cluster that is stopped must not be asked node after node.
        if at > 0 && stopped.is_none() {
            stopped = Some(without_engine(context, hosts.get(at..).unwrap_or_default())?);
        }
        if stopped.as_ref().is_some_and(|stopped| stopped.contains(name)) {
            context.warn(format!("{name}: {NOT_RUNNING}"));
            continue;
        }
        let one = std::slice::from_ref(host);
        let replies =
            call_all(context, one, "remote/reload_corosync_conf", &Body::None, limit, |_, _, _| {})?;
        let answer = match replies.into_values().next() {
            Some(Ok(text)) => serde_json::from_str::<Value>(&text).unwrap_or_default(),
            Some(Err(error)) => {
                context.warn(remote_text(&error));
                has_failed = true;
                continue;
            }
            None => continue,
        };
        let of = |field: &str| answer.get(field).and_then(Value::as_str).unwrap_or_default();
        match of("code") {
            "reloaded" => {
                context.info(format!("{name}: Corosync configuration reloaded"));
                return Ok(());
            }
            "not_running" => context.warn(format!("{name}: {NOT_RUNNING}")),
            _ => {
                has_failed = true;
                let why = of("message");
                context.warn(format!("{name}: Unable to reload corosync configuration: {why}"));
            }
        }
    }
    if !has_failed {
        return Ok(());
    }
    context.warn(
        "The nodes have the new corosync.conf, and run with the old one. If it is faulty, a node that restarts will not \
         rejoin: see 'corosync -t', mend it, then run 'pcs cluster sync' and 'pcs cluster reload corosync'",
    );
    Err(on_no_node())
}

/// Gives a changed configuration to its cluster. False: this node knows no other, so only its own file can be written.
pub(crate) fn push(context: &mut Context<'_>, conf: &Section, when: When) -> Result<bool, Failure> {
    if named(context, conf)?.iter().all(|host| host.token.is_empty()) {
        return Ok(false);
    }
    let all = hosts(context, conf, Nameless::Refused)?;
    let online = online(context, &all, Skip::Failing)?;
    if when == When::Stopped {
        ensure_stopped(context, &online)?;
    }
    distribute(context, conf, &online)?;
    if when == When::AtOnce {
        reload(context, &online)?;
    }
    Ok(true)
}
