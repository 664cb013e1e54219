//! Giving a changed corosync.conf to all nodes of a cluster: every one of them must have the same.

use serde_json::Value;

use super::setup::remote_text;
use super::spread::spread;
use crate::cmd::host::{call_all, load, timeout};
use crate::context::Context;
use crate::model::conf::Section;
use crate::remote::{Body, Host, Reply, ReplyError};
use crate::report::{Failure, Issue, Issues, Message, Outcome, Weight};

/// When a change can take effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum When {
    /// The engines read it while they run.
    AtOnce,
    /// The nodes would disagree while they run.
    Stopped,
}

/// Nodes of a configuration, as far as it names them.
pub(crate) fn hosts(context: &Context<'_>, conf: &Section) -> Result<Vec<Host>, Failure> {
    let known = load(context)?;
    let nodes = conf.all("nodelist").flat_map(|list| list.all("node"));
    Ok(nodes.filter_map(|node| node.value("name")).map(|name| known.find(name)).collect())
}

/// Those of the nodes that answer. The others end the command, unless the user lets them be skipped.
pub(crate) fn online(context: &mut Context<'_>, hosts: &[Host]) -> Result<Vec<Host>, Failure> {
    let skips = context.options.has("--skip-offline");
    let mut issues = Issues::default();
    let mut found = Vec::new();
    let limit = timeout(context);
    call_all(context, hosts, "remote/check_auth", &Body::None, limit, |_, name, reply| match reply {
        Ok(_) => found.extend(hosts.iter().find(|host| host.name == name).cloned()),
        Err(error) if skips => issues.push(Issue::warning(remote_text(error))),
        Err(error) => {
            issues.push(Issue::new(format!("{}, use --skip-offline to override", remote_text(error))));
        }
    })?;
    context.settle(issues)?;
    // In their order, not in that of the answers.
    Ok(hosts.iter().filter(|host| found.contains(host)).cloned().collect())
}

/// Makes sure that the engine runs on none of the nodes.
pub(crate) fn ensure_stopped(context: &mut Context<'_>, hosts: &[Host]) -> Outcome {
    context.info("Checking corosync is not running on nodes...");
    let body = Body::Form(vec![("version".into(), "2".into())]);
    let mut issues = Issues::default();
    let limit = timeout(context);
    call_all(context, hosts, "remote/status", &body, limit, |context, name, reply| {
        let state = reply.as_ref().ok().and_then(|text| serde_json::from_str::<Value>(text).ok());
        match state.as_ref().and_then(|state| state.get("node")?.get("corosync")?.as_bool()) {
            Some(false) => context.info(format!("{name}: corosync is not running")),
            Some(true) => issues.push(Issue {
                next: Some("pcs cluster stop --all, then this command again".into()),
                ..Issue::new(format!("{name}: corosync is running"))
            }),
            None => issues.push(Issue::new(format!("{name}: Unable to check if corosync is not running"))),
        }
    })?;
    crate::dry_run::note(
        "It is checked that corosync runs on no node: the cluster has to be stopped for this.".into(),
    );
    crate::dry_run::postpone(context.settle(issues))
}

/// Writes the file on all these nodes.
pub(crate) fn distribute(context: &mut Context<'_>, conf: &Section, hosts: &[Host]) -> Outcome {
    if super::members::nodes(conf).any(|node| node.value("name").is_none()) {
        context.warn(
            "Some nodes are missing names in corosync.conf, those nodes were omitted. Edit corosync.conf and make sure all \
             nodes have their name set.",
        );
    }
    context.info("Sending updated corosync.conf to nodes...");
    let body = Body::Form(vec![("corosync_conf".into(), conf.checked_text()?)]);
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
    let text =
        "Unable to perform operation on any available node/host, therefore it is not possible to continue";
    Err(Failure::issue(Issue { weight: Weight::Fault, ..Issue::new(text) }))
}

/// Gives a changed configuration to its cluster. False: this node knows no other, so only its own file can be written.
pub(crate) fn push(context: &mut Context<'_>, conf: &Section, when: When) -> Result<bool, Failure> {
    let all = hosts(context, conf)?;
    if all.iter().all(|host| host.token.is_empty()) {
        return Ok(false);
    }
    let online = online(context, &all)?;
    if when == When::Stopped {
        ensure_stopped(context, &online)?;
    }
    distribute(context, conf, &online)?;
    if when == When::AtOnce {
        reload(context, &online)?;
    }
    Ok(true)
}
