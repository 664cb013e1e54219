//! `pcs cluster start`, `stop`, `enable`, `disable`, `kill`, `destroy`, `auth` and `rename`.

use std::io::IsTerminal;

use admin::cluster::{self, Component, Target};
use admin::{host, remote};

use crate::cmd::credentials;
use crate::context::Context;
use crate::report::{Failure, Outcome};

fn target(context: &Context<'_>, words: &[String]) -> Result<Target, Failure> {
    match (context.options.has("--all"), words.is_empty()) {
        (true, true) => Ok(Target::All),
        (true, false) => Err(Failure::usage("Cannot specify both --all and a list of nodes.")),
        (false, true) => Ok(Target::Local),
        (false, false) => Ok(Target::Nodes(words.to_vec())),
    }
}

pub(super) fn start(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (wait, target) = (context.wait_limit()?, target(context, words)?);
    Ok(cluster::start(&mut context.env(), &target, wait)?)
}

pub(super) fn stop(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let target = target(context, words)?;
    // A stop always waits, so only a limit is lost.
    if let Some(Some(limit)) = context.options.wait() {
        context.warn_of_no_effect(&format!("--wait={limit}"));
    }

    let component = match (context.options.has("--pacemaker"), context.options.has("--corosync")) {
        (true, false) => Component::Pacemaker,
        (false, true) => Component::Corosync,
        _ => Component::Both,
    };
    Ok(cluster::stop(&mut context.env(), &target, component)?)
}

pub(super) fn enable(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let target = target(context, words)?;
    Ok(cluster::enable(&mut context.env(), &target)?)
}

pub(super) fn disable(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let target = target(context, words)?;
    Ok(cluster::disable(&mut context.env(), &target)?)
}

pub(super) fn kill(context: &mut Context<'_>, _: &[String]) -> Outcome {
    cluster::kill(&mut context.env());
    Ok(())
}

admin::reports! {
    enum Risk {
        Destroy = Other(
            "The cluster's processes will be killed, and its configuration and state PERMANENTLY deleted"
        ),
    }
}

pub(super) fn destroy(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if !words.is_empty() {
        return Err(Failure::USAGE);
    }
    remote::require_cluster_scope(&context.env())?;
    // Only a user at a terminal is asked.
    if std::io::stdin().is_terminal() && std::io::stdout().is_terminal() {
        context.warn("To stop resources cleanly, run 'pcs cluster stop' first.");
        if !context.env().confirm(Risk::Destroy)? {
            return Ok(());
        }
    }
    let destroy = if context.options.has("--all") { cluster::destroy_all } else { cluster::destroy_local };
    Ok(destroy(&mut context.env())?)
}

pub(super) fn auth(context: &mut Context<'_>, words: &[String]) -> Outcome {
    if !words.is_empty() {
        let hint = "Syntax has changed from previous version. Use 'pcs host auth' for single hosts.";
        return Err(Failure::Usage { message: None, hint: Some(hint.into()) });
    }
    let hosts = host::check_cluster_auth(&mut context.env())?;
    if hosts.is_empty() {
        return Ok(());
    }
    let names: Vec<&str> = hosts.iter().map(|host| host.name.as_str()).collect();
    context.output(format!("Nodes to authorize: {}", names.join(", ")));
    let credentials = credentials(context)?;
    Ok(host::auth(&mut context.env(), &hosts, &credentials)?)
}

pub(super) fn rename(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [name] = words else { return Err(Failure::USAGE) };
    Ok(cluster::rename(&mut context.env(), name)?)
}
