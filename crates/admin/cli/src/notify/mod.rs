//! `relevo notify`: manages the targets to which incidents are sent.

mod deliver;

use admin::notification::{self, Channel, Target};
use admin::{Env, Error};
use base::ExitCode;
use serde_json::json;

use crate::definition::{Command, Form, JSON, Opt};
use crate::{Call, Exit, err, events, operation, out, out_json};

const NAME: &str = "relevo notify";

const ID: Opt = Opt::value("id", "ID", "The name of a new target (default: notify-mail, notify-chat, …)");
const SERVER: Opt = Opt::value(
    "server",
    "URL",
    "The mail server, smtp[s]://[USER:PASSWORD@]HOST[:PORT] (default: the node's sendmail)",
);
const FROM: Opt = Opt::value("from", "ADDRESS", "The sender of mail (default: hacluster@HOST)");
const NO_TEST: Opt =
    Opt::flag("no-test", "Do not send a test message. Otherwise the target is kept only if that works");

pub(crate) const COMMAND: Command = Command {
    name: "notify",
    about: "Send incidents by mail, webhook or script",
    forms: &[
        Form {
            usage: "[list]",
            about: Some("List the targets, each with its last delivery"),
            options: &[JSON],
            run: |call| Ok(operation::run(NAME, |env| list(env, call.is_json()))),
        },
        Form {
            usage: "add mail ADDRESS",
            about: Some("Send mail"),
            options: &[ID, NO_TEST, SERVER, FROM],
            run: add_mail,
        },
        Form {
            usage: "add webhook URL",
            about: Some("Post the incident as JSON"),
            options: &[ID, NO_TEST],
            run: |call| run_add(call, &Channel::Webhook { url: url(call.operand()) }),
        },
        Form {
            usage: "add chat URL",
            about: Some("Post text to a Slack-compatible webhook"),
            options: &[ID, NO_TEST],
            run: |call| run_add(call, &Channel::Chat { url: url(call.operand()) }),
        },
        Form {
            usage: "add script PATH",
            about: Some("Run a script, with that JSON on its standard input"),
            options: &[ID, NO_TEST],
            run: |call| run_add(call, &Channel::Script { path: call.operand().into() }),
        },
        Form {
            usage: "test ID",
            about: Some("Send a test message from this node"),
            options: &[],
            run: |call| Ok(operation::run(NAME, |env| notification::test(env, call.operand()))),
        },
        Form {
            usage: "remove ID",
            about: Some("Remove a target"),
            options: &[],
            run: |call| Ok(operation::run(NAME, |env| notification::remove(env, call.operand()))),
        },
        Form { usage: "deliver", about: None, options: &[], run: run_deliver },
    ],
    notes: || NOTES.into(),
};

const NOTES: &str = "\
A URL of '-' is read from standard input, which keeps it out of the shell's history.";

fn add_mail(call: &Call) -> Exit {
    let server = call.value(SERVER).as_deref().map(url);
    run_add(call, &Channel::Mail { to: call.operand().into(), from: call.value(FROM), server })
}

fn run_add(call: &Call, channel: &Channel) -> Exit {
    Ok(operation::run(NAME, |env| add(env, call.value(ID).as_deref(), channel, !call.has(NO_TEST))))
}

fn run_deliver(_: &Call) -> Exit {
    let Err(error) = deliver::run() else { return Ok(ExitCode::OK) };
    err(&error.to_string());
    Ok(ExitCode::ERROR)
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

fn to_json(target: &Target, entries: &[event_log::Entry]) -> serde_json::Value {
    let last = target.last_attempt(entries).map(
        |(at_ms, attempt)| json!({"at_ms": at_ms, "incident": attempt.incident, "failure": attempt.failure}),
    );
    json!({
        "id": target.id,
        "kind": target.channel.kind(),
        "destination": target.channel.destination(),
        "is_enabled": target.is_enabled,
        "last_delivery": last,
    })
}

fn list(env: &mut Env<'_>, is_json: bool) -> Result<(), Error> {
    let targets = Target::all(&env.load()?);
    let entries = snapshot::log_files::latest();
    if is_json {
        let targets: Vec<_> = targets.iter().map(|target| to_json(target, &entries)).collect();
        out_json(json!({"targets": targets}));
        return Ok(());
    }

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
