//! `relevo notify`: manages the targets to which incidents are sent.

mod deliver;

use std::ffi::OsString;

use admin::notification::{self, Channel, Target};
use admin::{Env, Error};
use base::ExitCode;
use lexopt::{Arg, Parser, ValueExt};

use crate::{err, events, operation, out, out_raw};

const HELP: &str = "\
relevo notify - send incidents to whoever is on call

Usage: relevo notify                      List the targets, each with its last delivery
       relevo notify add mail ADDRESS     Send mail
       relevo notify add webhook URL      Post the incident as JSON
       relevo notify add chat URL         Post text to a Slack-compatible webhook
       relevo notify add script PATH      Run a script, with that JSON on its standard input
       relevo notify test ID              Send a test message from this node
       relevo notify remove ID

Options of add:
  --id ID          The name of the target (default: notify-mail, notify-chat, …)
  --server URL     The mail server, smtp[s]://[USER:PASSWORD@]HOST[:PORT] (default: the node's sendmail)
  --from ADDRESS   The sender of mail (default: hacluster@HOST)
  --no-test        Do not send a test message. Otherwise the target is kept only if that works

A URL of '-' is read from standard input, which keeps it out of the shell's history.
";

enum Request {
    Help,
    List,
    Add {
        id: Option<String>,
        channel: Channel,
        tests: bool,
    },
    Test(String),
    Remove(String),
    /// For the daemon only.
    Deliver,
}

/// Runs the command and returns its exit status.
pub fn main(arguments: Vec<OsString>) -> i32 {
    const NAME: &str = "relevo notify";
    let status = match parse(arguments) {
        Ok(Request::Help) => {
            out_raw(HELP);
            ExitCode::OK
        }
        Ok(Request::List) => operation::run(NAME, list),
        Ok(Request::Add { id, channel, tests }) => {
            operation::run(NAME, |env| add(env, id.as_deref(), &channel, tests))
        }
        Ok(Request::Test(id)) => operation::run(NAME, |env| notification::test(env, &id)),
        Ok(Request::Remove(id)) => operation::run(NAME, |env| notification::remove(env, &id)),
        Ok(Request::Deliver) => deliver::run().map_or_else(
            |error| {
                err(&error.to_string());
                ExitCode::ERROR
            },
            |()| ExitCode::OK,
        ),
        Err(error) => {
            err(&format!("{NAME}: {error} ({NAME} --help)"));
            ExitCode::USAGE
        }
    };
    status.0
}

fn parse(arguments: Vec<OsString>) -> Result<Request, lexopt::Error> {
    let (mut words, mut id, mut from, mut server, mut tests) = (Vec::new(), None, None, None, true);
    let mut parser = Parser::from_args(arguments);
    while let Some(argument) = parser.next()? {
        match argument {
            Arg::Short('?' | 'h') | Arg::Long("help") => return Ok(Request::Help),
            Arg::Long("id") => id = Some(parser.value()?.string()?),
            Arg::Long("from") => from = Some(parser.value()?.string()?),
            Arg::Long("server") => server = Some(url(&parser.value()?.string()?)),
            Arg::Long("no-test") => tests = false,
            Arg::Value(word) => words.push(word.string()?),
            other => return Err(other.unexpected()),
        }
    }
    let channel = match words.iter().map(String::as_str).collect::<Vec<_>>()[..] {
        ["add", "mail", to] => Channel::Mail { to: to.into(), from, server },
        _ if from.is_some() || server.is_some() => {
            return Err("--from and --server are for 'add mail ADDRESS'".into());
        }
        ["add", "webhook", word] => Channel::Webhook { url: url(word) },
        ["add", "chat", word] => Channel::Chat { url: url(word) },
        ["add", "script", path] => Channel::Script { path: path.into() },
        ["add", ..] => return Err("expected 'add mail|webhook|chat|script DESTINATION'".into()),
        _ if id.is_some() || !tests => return Err("--id and --no-test are for 'add'".into()),
        [] | ["list"] => return Ok(Request::List),
        ["test", id] => return Ok(Request::Test(id.into())),
        ["remove", id] => return Ok(Request::Remove(id.into())),
        ["deliver"] => return Ok(Request::Deliver),
        _ => return Err("expected 'add KIND DESTINATION', 'test ID' or 'remove ID'".into()),
    };
    Ok(Request::Add { id, channel, tests })
}

/// Unreadable input gives an empty URL, which the operation refuses.
fn url(word: &str) -> String {
    match word {
        "-" => std::io::stdin().lines().next().and_then(Result::ok).unwrap_or_default().trim().to_string(),
        _ => word.to_string(),
    }
}

fn add(env: &mut Env<'_>, id: Option<&str>, channel: &Channel, tests: bool) -> Result<(), Error> {
    let id = notification::add(env, id, channel)?;
    if tests && let Err(error) = notification::test(env, &id) {
        notification::remove(env, &id)?;
        err("relevo notify: the target was not added, because its test failed (--no-test adds it anyway)");
        return Err(error);
    }
    out(&format!("Added notification target '{id}'"));
    Ok(())
}

fn list(env: &mut Env<'_>) -> Result<(), Error> {
    let (targets, entries) = (Target::all(&env.load()?), snapshot::log_files::latest());
    if targets.is_empty() {
        out("No notification targets. To add one: relevo notify --help");
    }
    for target in targets {
        let disabled = if target.is_enabled { "" } else { " (disabled)" };
        out(&format!("{}: {} {}{disabled}", target.id, target.channel.kind(), target.channel.destination()));
        if let Some((at_ms, attempt)) = target.last_attempt(&entries) {
            let result = attempt.failure.as_ref().map_or("sent".into(), |reason| format!("failed: {reason}"));
            out(&format!("  {} incident {}: {result}", events::time(at_ms), attempt.incident));
        }
    }
    Ok(())
}
