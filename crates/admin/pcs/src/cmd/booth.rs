//! `pcs booth`.

use admin::booth::{self, Instance, site, sync, ticket};
use admin::report::strings;
use admin::service::Action;

use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::router::Command;
use crate::words::{groups, joined, pairs};

const NAME: &[&str] = &["--name"];
const SHOWN: &str = "Show the status of the booth tickets, peers and local daemon.";
const FILES: &[&str] = &["--booth-conf", "--booth-key", "--name"];
const FORCED: &[&str] = &["--booth-conf", "--booth-key", "--force", "--name"];
const REMOVAL: &[&str] = &["-f", "--force", "--future", "--name", "--no-stop"];

pub const COMMANDS: &[Command] = &[
    Command {
        path: "booth setup",
        synopsis: "sites <address> <address> [<address>...] [arbitrators <address>...] [--force]",
        about: "Create a booth configuration and key for at least two sites. The total number of peers must be odd.",
        options: FORCED,
        run: setup,
    },
    Command {
        path: "booth destroy",
        synopsis: "",
        about: "Remove the booth configuration and its key from this node.",
        options: &["--force", "--name"],
        run: |context, _| with_instance(context, booth::destroy),
    },
    Command {
        path: "booth config",
        synopsis: "[<node>]",
        about: "Show the booth configuration of this node, or of another host.",
        options: &["--name"],
        run: config,
    },
    Command {
        path: "booth ticket add",
        synopsis: "<ticket> [<name>=<value> ...]",
        about: "Add a ticket to the configuration.",
        options: FORCED,
        run: ticket_add,
    },
    Command {
        path: "booth ticket delete",
        synopsis: "<ticket>",
        about: "Remove a ticket from the configuration.",
        options: FILES,
        run: ticket_remove,
    },
    Command {
        path: "booth ticket remove",
        synopsis: "<ticket>",
        about: "Same as 'pcs booth ticket delete'.",
        options: FILES,
        run: ticket_remove,
    },
    Command {
        path: "booth create ip",
        synopsis: "<address>",
        about: "Create a resource group that runs booth in the cluster on this virtual IP.",
        options: &["-f", "--force", "--name"],
        run: create,
    },
    Command {
        path: "booth delete",
        synopsis: "[--no-stop] [--future]",
        about: "Remove the resources created by 'pcs booth create'.",
        options: REMOVAL,
        run: remove,
    },
    Command {
        path: "booth remove",
        synopsis: "[--no-stop] [--future]",
        about: "Same as 'pcs booth delete'.",
        options: REMOVAL,
        run: remove,
    },
    Command {
        path: "booth restart",
        synopsis: "",
        about: "Restart the resources that run booth in this cluster.",
        options: &["--force", "--name"],
        run: |context, _| with_instance(context, site::restart),
    },
    Command {
        path: "booth ticket grant",
        synopsis: "<ticket> [<site address>]",
        about: "Grant a ticket to a site (default: the local site). Revoke it from its current holder first.",
        options: NAME,
        run: |context, words| set_granted(context, words, true),
    },
    Command {
        path: "booth ticket revoke",
        synopsis: "<ticket> [<site address>]",
        about: "Revoke a ticket from a site (default: the local site).",
        options: NAME,
        run: |context, words| set_granted(context, words, false),
    },
    Command {
        path: "booth ticket cleanup",
        synopsis: "[<ticket>]",
        about: "Remove a ticket from the CIB. If no ticket is given, remove all booth tickets that are no \
            longer in the booth configuration.",
        options: NAME,
        run: cleanup,
    },
    Command {
        path: "booth ticket standby",
        synopsis: "<ticket>",
        about: "Put a ticket in standby, so that its dependent resources stop gracefully before it is revoked.",
        options: &[],
        run: |context, words| set_standby(context, words, true),
    },
    Command {
        path: "booth ticket unstandby",
        synopsis: "<ticket>",
        about: "Take a ticket out of standby.",
        options: &[],
        run: |context, words| set_standby(context, words, false),
    },
    Command {
        path: "booth sync",
        synopsis: "[--skip-offline]",
        about: "Send this node's booth configuration to all cluster nodes.",
        options: &["--booth-conf", "--booth-key", "--name", "--skip-offline"],
        run: |context, _| with_instance(context, sync::sync),
    },
    Command {
        path: "booth enable",
        synopsis: "",
        about: "Enable the booth service at boot. Use this on arbitrators; in a cluster, booth runs as a resource.",
        options: NAME,
        run: |context, _| control(context, Action::Enable),
    },
    Command {
        path: "booth disable",
        synopsis: "",
        about: "Disable the booth service at boot.",
        options: NAME,
        run: |context, _| control(context, Action::Disable),
    },
    Command {
        path: "booth start",
        synopsis: "",
        about: "Start the booth service on this host (for arbitrators).",
        options: NAME,
        run: |context, _| control(context, Action::Start),
    },
    Command {
        path: "booth stop",
        synopsis: "",
        about: "Stop booth on this host.",
        options: NAME,
        run: |context, _| control(context, Action::Stop),
    },
    Command {
        path: "booth pull",
        synopsis: "<node>",
        about: "Fetch the booth configuration from another host.",
        options: NAME,
        run: pull,
    },
    Command { path: "booth status", synopsis: "", about: SHOWN, options: NAME, run: status },
    Command { path: "status booth", synopsis: "", about: SHOWN, options: NAME, run: status },
];

/// The instance that `--name`, `--booth-conf` and `--booth-key` select.
fn instance(context: &Context<'_>) -> Result<Instance, Failure> {
    let installed = || Instance::new(&context.paths, context.options.value("--name"));
    let (given, missing) = match (context.options.value("--booth-conf"), context.options.value("--booth-key"))
    {
        (Some(config), Some(key)) => return Ok(installed()?.in_files(config.into(), key.into())),
        (None, None) => return Ok(installed()?),
        (Some(_), None) => ("conf", "key"),
        (None, Some(_)) => ("key", "conf"),
    };
    Err(Failure::Error(format!(
        "When --booth-{given} is specified, --booth-{missing} must be specified as well"
    )))
}

/// Runs an operation on the selected instance.
fn with_instance<T>(
    context: &mut Context<'_>,
    operation: impl FnOnce(&mut admin::Env<'_>, &Instance) -> Result<T, admin::Error>,
) -> Result<T, Failure> {
    let instance = instance(context)?;
    Ok(operation(&mut context.env(), &instance)?)
}

fn setup(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let (first, found) = groups(words, &["sites", "arbitrators"]);
    let (sites, arbitrators) = (strings(joined(&found, "sites")), strings(joined(&found, "arbitrators")));
    if !first.is_empty() || sites.is_empty() {
        return Err(Failure::USAGE);
    }
    with_instance(context, |env, instance| booth::setup(env, instance, &sites, &arbitrators))
}

fn config(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let text = with_instance(context, |env, instance| match words {
        [node] => Ok(sync::fetch(env, instance, node)?.config.data),
        _ => Ok(instance.text()?),
    })?;
    context.output(text.trim_end());
    Ok(())
}

fn ticket_add(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [name, options @ ..] = words else { return Err(Failure::USAGE) };
    let options = pairs(options)?;
    with_instance(context, |env, instance| ticket::add(env, instance, name, &options))
}

fn ticket_remove(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [name] = words else { return Err(Failure::USAGE) };
    Ok(ticket::remove(&instance(context)?, name)?)
}

fn set_granted(context: &mut Context<'_>, words: &[String], is_granted: bool) -> Outcome {
    let ([name] | [name, _]) = words else { return Err(Failure::USAGE) };
    with_instance(context, |env, instance| {
        ticket::set_granted(env, instance, name, words.get(1).map(String::as_str), is_granted)
    })
}

fn set_standby(context: &mut Context<'_>, words: &[String], is_standby: bool) -> Outcome {
    let [name] = words else { return Err(Failure::USAGE) };
    Ok(ticket::set_standby(&mut context.env(), name, is_standby)?)
}

fn cleanup(context: &mut Context<'_>, words: &[String]) -> Outcome {
    match words {
        [] => with_instance(context, ticket::cleanup_stale),
        [name] => Ok(ticket::cleanup(&mut context.env(), name)?),
        _ => Err(Failure::USAGE),
    }
}

fn create(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [address] = words else { return Err(Failure::USAGE) };
    with_instance(context, |env, instance| site::create(env, instance, address))
}

fn remove(context: &mut Context<'_>, _: &[String]) -> Outcome {
    if context.options.file().is_some() && context.options.has("--no-stop") {
        return Err(Failure::usage("Only one of '--no-stop', '-f' can be used"));
    }
    let no_stop = super::resource::delete_request(context, &[]).no_stop;
    with_instance(context, |env, instance| site::remove(env, instance, no_stop))
}

fn control(context: &mut Context<'_>, action: Action) -> Outcome {
    with_instance(context, |env, instance| booth::control(env, instance, action))
}

fn pull(context: &mut Context<'_>, words: &[String]) -> Outcome {
    let [node] = words else { return Err(Failure::USAGE) };
    with_instance(context, |env, instance| sync::pull(env, instance, node))
}

fn status(context: &mut Context<'_>, _: &[String]) -> Outcome {
    let booth::Status { daemon, tickets, peers } = with_instance(context, booth::status)?;
    for (title, text) in [("TICKETS:", tickets), ("PEERS:", peers), ("DAEMON STATUS:", daemon)] {
        if !text.is_empty() {
            context.output(format!("{title}\n{text}"));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use crate::testing::{cib, run};

    #[test]
    fn a_site_is_removed_with_its_virtual_ip() {
        let doc = cib("<group id='G'><primitive id='I' class='ocf' provider='heartbeat' type='IPaddr2'/>\
             <primitive id='B' class='ocf' provider='pacemaker' type='booth-site'><instance_attributes id='B-i'>\
             <nvpair id='B-i-c' name='config' value='/etc/booth/booth.conf'/></instance_attributes></primitive></group>");
        assert!(run(&doc, "booth delete --name=other").is_err());
        let (doc, _) = run(&doc, "booth delete").unwrap();
        assert!(cib_model::find::all(&doc).is_empty());
    }

    #[test]
    fn a_configuration_file_needs_a_key_file() {
        assert!(run(&cib(""), "booth ticket add A --booth-conf=/nowhere/a").is_err());
    }
}
