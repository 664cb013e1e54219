//! `relevo vip`: the command line of [`admin::vip`].

use admin::cluster::conf;
use admin::remote::ssh::Ssh;
use admin::vip::{self, Request};
use admin::{ForceFlag, host, reports};
use base::ExitCode;
use pcs::context::Context;
use pcs::report::{Failure, Outcome};
use pcs::standalone;
use serde_json::json;

use crate::definition::{Command, Form, JSON, Opt, YES};
use crate::{Call, Exit, out_json};

const NODES: Opt =
    Opt::single("nodes", "A,B", "Create a cluster of these hosts, without fencing, if there is none");
const SERVICE: Opt =
    Opt::single("service", "UNIT", "Run this systemd unit on every node, for example systemd:haproxy");
const CHECK: Opt = Opt::single(
    "check",
    "CHECK",
    "An http:// or https:// URL, tcp://HOST:PORT, or '/path/to/program ARGUMENTS'",
);
const FALL: Opt = Opt::single("fall", "N", "Failed checks in a row that make a node unhealthy (default: 3)");
const RISE: Opt =
    Opt::single("rise", "N", "Passed checks in a row that make it healthy again (default: those of 2 s)");
const GATEWAY: Opt = Opt::single("gateway", "ADDRESS", "Leave a node that cannot ping this address");
const INTERFACE: Opt =
    Opt::single("interface", "NAME", "The interface (default: the one in the network of the address)");
const PREFER: Opt = Opt::single("prefer", "NODE", "Return to this node whenever it is healthy");
const ID: Opt = Opt::single("id", "ID", "The id of the resource (default: vip)");
const FAST: Opt =
    Opt::flag("fast", "Use the shortest timeouts; a node that stalls for 150 ms counts as failed");
const FORCE: Opt = Opt::flag("force", "Continue although another host answers for the address");
const DRY_RUN: Opt = Opt::flag("dry-run", "Only run the checks and print the commands");

pub(crate) const COMMAND: Command = Command {
    name: "vip",
    about: "Put a virtual IP in front of a service",
    forms: &[
        Form {
            usage: "add ADDRESS[/PREFIX]",
            about: Some("Add an address"),
            options: &[
                NODES, SERVICE, CHECK, FALL, RISE, GATEWAY, INTERFACE, PREFER, ID, FAST, FORCE, DRY_RUN, YES,
            ],
            run: run_add,
        },
        Form {
            usage: "[list]",
            about: Some("Show each address and the health of the nodes"),
            options: &[JSON, YES],
            run: |call| run(|context| if call.is_json() { list_json(context) } else { list(context, None) }),
        },
        Form {
            usage: "move ADDRESS|ID [NODE]",
            about: Some("Move an address to another node"),
            options: &[YES],
            run: run_move,
        },
        Form {
            usage: "remove ADDRESS|ID",
            about: Some("Remove an address"),
            options: &[YES],
            run: |call| run(|context| Ok(vip::remove(&mut context.env(), call.operand())?)),
        },
    ],
    notes: || NOTES.into(),
};

const NOTES: &str = "\
'add' inspects all nodes, prints the pcs commands and runs them after confirmation. If a step fails,
the earlier ones are undone. The address leaves a node whose interface, service or check fails.";

reports! {
    enum VipReport {
        Confirm = Other("These commands change the configuration of all nodes"),
    }
}

#[derive(Debug, Default, PartialEq, Eq)]
struct AddOptions {
    request: Request,
    force: bool,
    dry_run: bool,
}

fn run(command: impl FnOnce(&mut Context<'_>) -> Outcome) -> Exit {
    Ok(ExitCode(standalone::run("relevo vip", false, command)))
}

fn run_add(call: &Call) -> Exit {
    let nodes: Vec<String> = call
        .value(NODES)
        .iter()
        .flat_map(|names| names.split(','))
        .map(|name| name.trim().to_string())
        .collect();
    if nodes.iter().any(String::is_empty) {
        return Err("--nodes takes host names separated by commas".into());
    }

    let request = Request {
        address: call.operand().into(),
        nodes,
        service: call.value(SERVICE),
        check: call.value(CHECK),
        fall: call.parsed(FALL)?,
        rise: call.parsed(RISE)?,
        gateway: call.value(GATEWAY),
        interface: call.value(INTERFACE),
        prefer: call.value(PREFER),
        id: call.value(ID),
        is_fast: call.has(FAST),
    };
    let options = AddOptions { request, force: call.has(FORCE), dry_run: call.has(DRY_RUN) };
    run(|context| add(context, &options, call.has(YES)))
}

fn run_move(call: &Call) -> Exit {
    let node = call.operands.get(1).map(String::as_str);
    run(|context| {
        let id = vip::move_to(&mut context.env(), call.operand(), node)?;
        list(context, Some(&id))
    })
}

fn add(context: &mut Context<'_>, options: &AddOptions, yes: bool) -> Outcome {
    options.request.question()?;
    standalone::require_root()?;
    context.need_live()?;
    choose_transport(context, options)?;
    let mut env = context.env();
    env.force = admin::Force::flags(options.force.then_some(ForceFlag::Force));
    let plan = vip::plan(&mut env, &options.request)?;
    if plan.steps.is_empty() {
        context.output("There is nothing to change.");
        return list(context, Some(&plan.id));
    }
    // Each step is printed again when it runs.
    if options.dry_run || !yes {
        context.output("Plan:");
        for step in &plan.steps {
            context.output(format!("  {step}"));
        }
    }
    context.lines(&plan.notes);
    if options.dry_run || !(yes || context.env().confirm(VipReport::Confirm)?) {
        return Ok(());
    }
    vip::apply(&mut context.env(), &plan)?;
    list(context, Some(&plan.id))
}

/// Uses pcsd if all nodes are authenticated, or else SSH if it needs no password, or else asks for the password of pcsd.
fn choose_transport(context: &mut Context<'_>, options: &AddOptions) -> Outcome {
    let conf = conf::read_lossy(&context.paths);
    let nodes = conf.as_ref().map_or_else(|| options.request.nodes.clone(), |conf| conf.node_labels());
    let known = host::known(&context.paths)?;
    if nodes.iter().all(|node| known.hosts.contains_key(node)) {
        return Ok(());
    }
    let ssh = if conf.is_some() { Ssh::of_cluster(conf.as_ref()) } else { Ssh::of_hosts(&nodes) };
    let Some((node, cause)) = nodes.iter().find_map(|node| Some((node, ssh.login_failure(node)?))) else {
        context.paths.ssh = Some(ssh);
        return Ok(());
    };
    let problem = format!("{node} cannot be reached over SSH ({cause}), and pcsd is not authenticated");
    if context.sink.is_for_people() && !options.dry_run {
        context.info(problem);
        return standalone::authenticate(context, &nodes);
    }
    Err(Failure::error(format!(
        "{problem}. Run 'ssh-copy-id root@{node}' or 'pcs host auth {}'",
        nodes.join(" ")
    )))
}

fn list(context: &mut Context<'_>, only: Option<&str>) -> Outcome {
    let all = vip::list(&context.load()?);
    if all.is_empty() {
        context.output("There is no virtual IP. To add one: relevo vip add ADDRESS");
    }
    for vip in all.iter().filter(|vip| only.is_none_or(|id| id == vip.id)) {
        let place = match vip.nodes.as_slice() {
            [] => format!("stopped (relevo why {})", vip.id),
            nodes => format!("on {}", nodes.join(", ")),
        };
        context.output(format!("{} ({}) is {place}", vip.ip, vip.id));
        for (node, problems) in &vip.health {
            let health = if problems.is_empty() { "healthy".into() } else { problems.join("; ") };
            context.output(format!("  {node}: {health}"));
        }
    }
    Ok(())
}

fn list_json(context: &mut Context<'_>) -> Outcome {
    let mut all = Vec::new();
    for vip in vip::list(&context.load()?) {
        let nodes: Vec<_> =
            vip.health.iter().map(|(node, problems)| json!({"name": node, "problems": problems})).collect();
        all.push(json!({"id": vip.id, "addresses": [vip.ip], "active_on": vip.nodes, "nodes": nodes}));
    }

    out_json(json!({"virtual_ips": all}));
    Ok(())
}
