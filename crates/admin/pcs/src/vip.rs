//! `relevo vip`: the command line of [`admin::vip`].

use std::ffi::OsString;

use admin::cluster::conf;
use admin::remote::ssh::Ssh;
use admin::vip::{self, Request};
use admin::{ForceFlag, host, reports};
use base::ExitCode;
use lexopt::{Arg, Parser, ValueExt};

use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::standalone;

const HELP: &str = "\
relevo vip - put a virtual IP in front of a service

Usage: relevo vip add ADDRESS[/PREFIX] [OPTIONS]
       relevo vip [list]
       relevo vip move ADDRESS|ID [NODE]
       relevo vip remove ADDRESS|ID

'add' inspects all nodes, prints the pcs commands and runs them after confirmation. If a step fails,
the earlier ones are undone. The address leaves a node whose interface, service or check fails.

  --nodes A,B        Create a cluster of these hosts, without fencing, if there is none
  --service UNIT     Run this systemd unit on every node, for example systemd:haproxy
  --check CHECK      An http:// or https:// URL, tcp://HOST:PORT, or '/path/to/program ARGUMENTS'
  --fall N           Failed checks in a row that make a node unhealthy (default: 3)
  --rise N           Passed checks in a row that make it healthy again (default: those of 2 s)
  --gateway ADDRESS  Leave a node that cannot ping this address
  --interface NAME   The interface (default: the one in the network of the address)
  --prefer NODE      Return to this node whenever it is healthy
  --id ID            The id of the resource (default: vip)
  --fast             Use the shortest timeouts; a node that stalls for 150 ms counts as failed
  --force            Continue although another host answers for the address
  --yes              Do not ask for confirmation
  --dry-run          Only run the checks and print the commands
";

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

#[derive(Debug, PartialEq, Eq)]
enum Command {
    Help,
    Add { options: Box<AddOptions>, yes: bool },
    List,
    Move(String, Option<String>),
    Remove(String),
}

fn parse(words: Vec<OsString>) -> Result<Command, lexopt::Error> {
    let (mut options, mut parser) = (AddOptions::default(), Parser::from_args(words));
    let (mut operands, mut seen, mut yes) = (Vec::new(), Vec::new(), false);
    while let Some(argument) = parser.next()? {
        if let Arg::Long(name) = argument {
            if seen.iter().any(|known| known == name) {
                return Err(format!("--{name} can be given only once").into());
            }
            seen.push(name.to_string());
        }
        let request = &mut options.request;
        match argument {
            Arg::Value(word) => operands.push(word.string()?),
            Arg::Long("nodes") => {
                request.nodes =
                    parser.value()?.string()?.split(',').map(|name| name.trim().to_string()).collect()
            }
            Arg::Long("service") => request.service = Some(parser.value()?.string()?),
            Arg::Long("check") => request.check = Some(parser.value()?.string()?),
            Arg::Long("fall") => request.fall = Some(parser.value()?.parse()?),
            Arg::Long("rise") => request.rise = Some(parser.value()?.parse()?),
            Arg::Long("gateway") => request.gateway = Some(parser.value()?.string()?),
            Arg::Long("interface") => request.interface = Some(parser.value()?.string()?),
            Arg::Long("prefer") => request.prefer = Some(parser.value()?.string()?),
            Arg::Long("id") => request.id = Some(parser.value()?.string()?),
            Arg::Long("fast") => request.is_fast = true,
            Arg::Long("force") => options.force = true,
            Arg::Long("dry-run") => options.dry_run = true,
            Arg::Long("yes") | Arg::Short('y') => yes = true,
            Arg::Long("help") | Arg::Short('h' | '?') => return Ok(Command::Help),
            other => return Err(other.unexpected()),
        }
    }
    if options.request.nodes.iter().any(String::is_empty) {
        return Err("--nodes takes host names separated by commas".into());
    }
    match operands.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["add", address] => {
            options.request.address = address.into();
            Ok(Command::Add { options: Box::new(options), yes })
        }
        ["add", ..] => Err("add takes one address".into()),
        _ if options != AddOptions::default() => Err("only add takes options".into()),
        [] | ["list"] => Ok(Command::List),
        ["move", name] => Ok(Command::Move(name.into(), None)),
        ["move", name, node] => Ok(Command::Move(name.into(), Some(node.into()))),
        ["remove", name] => Ok(Command::Remove(name.into())),
        _ => Err("expected add ADDRESS, list, move ADDRESS [NODE] or remove ADDRESS".into()),
    }
}

/// Returns the exit status.
pub fn main(words: Vec<OsString>) -> i32 {
    let command = match parse(words) {
        Ok(command) => command,
        Err(error) => {
            sys::errln!("relevo vip: {error} (relevo vip --help)");
            return ExitCode::USAGE.0;
        }
    };
    standalone::run("relevo vip", false, |context| match &command {
        Command::Help => {
            context.output(HELP.trim_end());
            Ok(())
        }
        Command::Add { options, yes } => add(context, options, *yes),
        Command::List => list(context, None),
        Command::Move(name, node) => {
            let id = vip::move_to(&mut context.env(), name, node.as_deref())?;
            list(context, Some(&id))
        }
        Command::Remove(name) => Ok(vip::remove(&mut context.env(), name)?),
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
