//! `relevo protect`: the command line of [`admin::protect`].

use std::ffi::OsString;

use admin::host;
use admin::protect::{self, Refusal, Request};
use base::ExitCode;
use lexopt::{Arg, Parser, ValueExt};

use crate::context::Context;
use crate::report::{Failure, Outcome};
use crate::standalone;

const HELP: &str = "\
relevo protect - find out how the nodes can be fenced, set that up, and test it

Usage: relevo protect [--witness HOST] [--disk PATH] [--watchdog] [--yes | --dry-run]
       relevo protect --test NODE [--yes]

Inspects all nodes, explains which kinds of fencing are possible, and recommends one. It prints the
pcs commands and runs them after confirmation. If a step fails, the earlier ones are undone.

  --witness HOST   Use watchdog fencing, with a quorum device on this host outside the cluster
  --disk PATH      Use SBD on this shared disk, which is formatted if it is blank
  --watchdog       Use watchdog fencing even if the nodes have a power switch
  --test NODE      Fence this node, and report how long each phase of the recovery takes
  --yes            Do not ask for confirmation
  --dry-run        Only print the findings and the commands
";

#[derive(Debug, Default, PartialEq, Eq)]
struct Arguments {
    request: Request,
    test: Option<String>,
    yes: bool,
    dry_run: bool,
    help: bool,
}

fn parse(words: Vec<OsString>) -> Result<Arguments, lexopt::Error> {
    let (mut found, mut parser) = (Arguments::default(), Parser::from_args(words));
    while let Some(argument) = parser.next()? {
        let slot = match argument {
            Arg::Long("witness") => &mut found.request.witness,
            Arg::Long("disk") => &mut found.request.disk,
            Arg::Long("test") => &mut found.test,
            flag => {
                *match flag {
                    Arg::Long("watchdog") => &mut found.request.watchdog,
                    Arg::Long("yes") | Arg::Short('y') => &mut found.yes,
                    Arg::Long("dry-run") => &mut found.dry_run,
                    Arg::Long("help") | Arg::Short('h' | '?') => &mut found.help,
                    other => return Err(other.unexpected()),
                } = true;
                continue;
            }
        };
        let value = parser.value()?.string()?;
        if value.is_empty() || value.starts_with('-') || slot.replace(value).is_some() {
            return Err("--witness, --disk and --test each take one value".into());
        }
    }
    if found.test.is_some() && (found.request != Request::default() || found.dry_run) {
        return Err("--test can be combined only with --yes".into());
    }
    if found.request.watchdog && found.request.disk.is_some() {
        return Err("--watchdog and --disk choose different kinds of fencing".into());
    }
    Ok(found)
}

/// Returns the exit status.
pub fn main(words: Vec<OsString>) -> i32 {
    let arguments = match parse(words) {
        Ok(arguments) if arguments.help => {
            sys::out!("{HELP}");
            return 0;
        }
        Ok(arguments) => arguments,
        Err(error) => {
            sys::errln!("relevo protect: {error} (relevo protect --help)");
            return ExitCode::USAGE.0;
        }
    };
    standalone::run("relevo protect", arguments.yes, |context| run(context, &arguments))
}

fn run(context: &mut Context<'_>, arguments: &Arguments) -> Outcome {
    standalone::require_root()?;
    if let Some(node) = &arguments.test {
        let Some(drill) = protect::drill(&mut context.env(), node)? else { return Ok(()) };
        context.lines(&drill.lines());
        return if drill.lost.is_empty() { Ok(()) } else { Err(Failure::Exit(crate::FAILED)) };
    }
    if let Some(witness) = arguments.request.witness.as_ref().filter(|_| !arguments.dry_run) {
        authenticate(context, witness)?;
    }
    let proposal = protect::propose(&mut context.env(), &arguments.request)?;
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
        let parse = |line: &str| parse(line.split(' ').map(OsString::from).collect());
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
