//! `relevo protect`: the command line of [`procedures::protect`].

use admin::cluster::conf;
use admin::host;
use admin::remote::ssh::Ssh;
use base::ExitCode;
use pcs::context::Context;
use pcs::report::{Failure, Outcome};
use pcs::standalone;
use procedures::protect::{self, Refusal, Request};
use serde_json::json;

use crate::definition::{Command, Form, JSON, Opt, YES};
use crate::{Call, Exit, UsageError, out_json};

const WITNESS: Opt = Opt::single(
    "witness",
    "HOST",
    "Use watchdog fencing, with a quorum device on this host outside the cluster",
);
const DISK: Opt =
    Opt::single("disk", "PATH", "Use SBD on this shared disk, which is formatted if it is blank");
const WATCHDOG: Opt = Opt::flag("watchdog", "Use watchdog fencing even if the nodes have a power switch");
const TEST: Opt =
    Opt::single("test", "NODE", "Fence this node, and report how long each phase of the recovery takes");
const DRY_RUN: Opt = Opt::flag("dry-run", "Only print the findings and the commands");

pub(crate) const COMMAND: Command = Command {
    name: "protect",
    about: "Set up fencing, and test it",
    forms: &[Form {
        usage: "",
        about: Some(""),
        examples: &["--dry-run", "--witness backup1", "--test web2"],
        options: &[WITNESS, DISK, WATCHDOG, TEST, DRY_RUN, YES, JSON],
        run: start,
    }],
    notes: || NOTES.into(),
};

const NOTES: &str = "\
Inspects all nodes, explains which kinds of fencing are possible, and recommends one. It prints the
pcs commands and runs them after confirmation. If a step fails, the earlier ones are undone.
JSON is available with --dry-run and with --test.";

#[derive(Debug, Default, PartialEq, Eq)]
struct Arguments {
    request: Request,
    test: Option<String>,
    yes: bool,
    dry_run: bool,
    is_json: bool,
}

fn read(call: &Call) -> Result<Arguments, UsageError> {
    for option in [WITNESS, DISK, TEST] {
        if call.value(option).is_some_and(|value| value.is_empty() || value.starts_with('-')) {
            return Err(format!("--{} takes a value", option.long).into());
        }
    }

    let found = Arguments {
        request: Request {
            witness: call.value(WITNESS),
            disk: call.value(DISK),
            watchdog: call.has(WATCHDOG),
        },
        test: call.value(TEST),
        yes: call.has(YES),
        dry_run: call.has(DRY_RUN),
        is_json: call.is_json(),
    };
    if found.is_json && !found.dry_run && found.test.is_none() {
        return Err("JSON is available only with --dry-run or --test".into());
    }
    if found.test.is_some() && (found.request != Request::default() || found.dry_run) {
        return Err("--test can be combined only with --yes and --json".into());
    }
    if found.request.watchdog && found.request.disk.is_some() {
        return Err("--watchdog and --disk choose different kinds of fencing".into());
    }
    Ok(found)
}

fn start(call: &Call) -> Exit {
    let arguments = read(call)?;
    Ok(ExitCode(standalone::run("relevo protect", arguments.yes, |context| run(context, &arguments))))
}

fn run(context: &mut Context<'_>, arguments: &Arguments) -> Outcome {
    standalone::require_root()?;
    if let Some(advice) = crate::no_cluster::advice_to_start() {
        return Err(Failure::error(advice.to_string()));
    }

    if let Some(node) = &arguments.test {
        use_ssh_without_tokens(context)?;
        let Some(drill) = protect::drill(&mut context.env(), node)? else { return Ok(()) };
        if arguments.is_json {
            print_drill(&drill);
        } else {
            context.lines(&drill.lines());
        }
        return if drill.has_passed() { Ok(()) } else { Err(Failure::Exit(ExitCode::ERROR.0)) };
    }
    if let Some(witness) = arguments.request.witness.as_ref().filter(|_| !arguments.dry_run) {
        authenticate(context, witness)?;
    }
    let proposal = protect::propose(&mut context.env(), &arguments.request)?;
    if arguments.is_json {
        return print_proposal(&proposal);
    }

    context.lines(&proposal.explanation());
    match &proposal.plan {
        Err(Refusal::SingleNode) => context.output(format!("{}.", Refusal::SingleNode)),
        Err(refusal) => return Err(Failure::error(refusal.to_string())),
        Ok(plan) if plan.steps.is_empty() => {
            context.output("There is nothing to change. To test fencing: relevo protect --test NODE");
        }
        Ok(plan) if arguments.dry_run => context.output(plan.risk()),
        Ok(plan) => drop(protect::apply(&mut context.env(), plan)?),
    }
    Ok(())
}

/// A cluster that `crm cluster init` has created has SSH logins instead of pcsd's tokens.
fn use_ssh_without_tokens(context: &mut Context<'_>) -> Outcome {
    let conf = conf::read(&context.paths)?;
    let hosts = admin::host::find_all(&context.paths, &conf.node_labels())?;
    if hosts.iter().all(|host| host.token.is_empty()) {
        context.paths.ssh = Some(Ssh::of_cluster(Some(&conf)));
    }
    Ok(())
}

fn print_drill(drill: &protect::Drill) {
    out_json(json!({
        "node": drill.node,
        "left_ms": drill.left.as_millis(),
        "fenced_ms": drill.fenced.as_millis(),
        "settled_ms": drill.settled.as_millis(),
        "recovered": drill.recovered,
        "lost": drill.lost,
        "verdict": drill.verdict.name(),
    }));
}

fn print_proposal(proposal: &protect::Proposal) -> Outcome {
    let steps = proposal.plan.iter().flat_map(|plan| &plan.steps);
    out_json(json!({
        "explanation": proposal.explanation(),
        "commands": steps.map(ToString::to_string).collect::<Vec<_>>(),
        "refusal": proposal.plan.as_ref().err().map(ToString::to_string),
    }));

    match proposal.plan {
        Ok(_) | Err(Refusal::SingleNode) => Ok(()),
        Err(_) => Err(Failure::Exit(ExitCode::ERROR.0)),
    }
}

/// Asks a user at a terminal for the password of a witness that is not known yet.
fn authenticate(context: &mut Context<'_>, witness: &str) -> Outcome {
    if !context.sink.is_for_people() || host::known(&context.paths)?.hosts.contains_key(witness) {
        return Ok(());
    }
    standalone::authenticate(context, &[witness.into()])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn contradictory_and_incomplete_options_are_refused() {
        let parse = |line: &str| read(&crate::call::of_line(&format!("protect {line}"))?);
        let found = parse("--witness=w --disk /dev/a -y").unwrap();
        assert_eq!(
            (found.request.witness.as_deref(), found.request.disk.as_deref(), found.yes),
            (Some("w"), Some("/dev/a"), true)
        );
        for line in [
            "--disk",
            "--disk --yes",
            "--disk a --disk b",
            "--test a --disk b",
            "--watchdog --disk a",
            "n1",
            "--force",
        ] {
            assert!(parse(line).is_err(), "{line}");
        }
    }
}
