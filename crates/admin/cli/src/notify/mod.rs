//! `relevo notify`: manages the targets to which incidents are sent.

mod deliver;

use admin::notification::{self, Channel, Options, Target};
use admin::{Env, Error};
use base::ExitCode;
use event_log::incident::table::Table;
use serde_json::json;

use crate::definition::{Command, Form, JSON, Opt};
use crate::{Call, Exit, err, events, operation, out, out_json};

const NAME: &str = "relevo notify";

const ID: Opt = Opt::value("id", "ID", "The name of a new target (default: notify-mail, notify-chat, …)");
const SERVER: Opt =
    Opt::value("server", "URL", "The mail server, smtp[s]://HOST[:PORT] (default: the node's sendmail)");
const FROM: Opt = Opt::value("from", "ADDRESS", "The sender of mail (default: hacluster@HOST)");
const USER: Opt = Opt::single("user", "NAME", "The login at the mail server; it implies --starttls");
const PASSWORD: Opt = Opt::single("password", "PASSWORD", "Its password");
const STARTTLS: Opt = Opt::flag("starttls", "Require STARTTLS of an smtp:// server");
const PROXY: Opt = Opt::single("proxy", "URL", "Connect through this proxy");
const HEADER: Opt = Opt::value("header", "HEADER", "Add the HTTP header 'NAME: VALUE'; may be repeated");
const TEMPLATE: Opt = Opt::single("template", "FILE", "Post this JSON, with its placeholders filled in");
const MAX_BYTES: Opt =
    Opt::single("max-bytes", "N", "Shorten messages to this size (default for a chat: 2000)");
const RATE_LIMIT: Opt =
    Opt::single("rate-limit", "N", "Send at most N messages per hour, after a burst of ten (default: 60)");
const CRITICAL_ONLY: Opt = Opt::flag("critical-only", "Send only outages and their ends, as for a pager");
const REPORT: Opt = Opt::flag("report", "Send the whole report instead of a few lines");
const NO_TEST: Opt =
    Opt::flag("no-test", "Do not send a test message. Otherwise the target is kept only if that works");

pub(crate) const COMMAND: Command = Command {
    name: "notify",
    about: "Send incidents by mail, webhook or script",
    forms: &[
        Form {
            usage: "[list]",
            about: Some("List the targets, each with its last delivery"),
            examples: &["list"],
            options: &[JSON],
            run: |call| Ok(operation::run(NAME, |env| list(env, call.is_json()))),
        },
        Form {
            usage: "add mail ADDRESS",
            about: Some("Send mail"),
            examples: &["add mail ops@example.com --server smtp://mail.example.com"],
            options: &[
                ID,
                NO_TEST,
                SERVER,
                FROM,
                USER,
                PASSWORD,
                STARTTLS,
                PROXY,
                MAX_BYTES,
                RATE_LIMIT,
                CRITICAL_ONLY,
                REPORT,
            ],
            run: add_mail,
        },
        Form {
            usage: "add webhook URL",
            about: Some(ABOUT_WEBHOOK),
            examples: &["add webhook https://pager.example.com/hook --critical-only"],
            options: &[ID, NO_TEST, PROXY, HEADER, TEMPLATE, MAX_BYTES, RATE_LIMIT, CRITICAL_ONLY, REPORT],
            run: |call| run_add(call, &Channel::Webhook { url: secret(call.operand()) }),
        },
        Form {
            usage: "add chat URL",
            about: Some("Post text to a Slack-compatible webhook"),
            examples: &["add chat https://chat.example.com/hooks/KEY"],
            options: &[ID, NO_TEST, PROXY, HEADER, MAX_BYTES, RATE_LIMIT, CRITICAL_ONLY, REPORT],
            run: |call| run_add(call, &Channel::Chat { url: secret(call.operand()) }),
        },
        Form {
            usage: "add script PATH",
            about: Some("Run a script, with that JSON on its standard input"),
            examples: &["add script /usr/local/bin/page-me"],
            options: &[ID, NO_TEST, RATE_LIMIT, CRITICAL_ONLY, REPORT],
            run: |call| run_add(call, &Channel::Script { path: call.operand().into() }),
        },
        Form {
            usage: "test TARGET",
            about: Some("Send a test message from the daemon of every node"),
            examples: &["test notify-mail"],
            options: &[],
            run: |call| Ok(operation::run(NAME, |env| notification::test(env, call.operand()))),
        },
        Form {
            usage: "remove TARGET",
            about: Some("Remove a target"),
            examples: &["remove notify-mail"],
            options: &[],
            run: |call| Ok(operation::run(NAME, |env| notification::remove(env, call.operand()))),
        },
        Form { usage: "deliver", about: None, examples: &[], options: &[], run: |_| finish(deliver::run()) },
        Form { usage: "deliver-test REQUEST", about: None, examples: &[], options: &[], run: deliver_test },
    ],
    notes: || NOTES.into(),
};

const NOTES: &str = "\
A URL, password or header of '-' is read from standard input, which keeps it out of the shell's history.";

const ABOUT_WEBHOOK: &str = "\
Post the incident as JSON

A template's strings may contain {{subject}}, {{text}}, {{status}}, {{severity}}, {{action}} (trigger or resolve),
{{id}}, {{cluster}} and {{sender}}.";

fn add_mail(call: &Call) -> Exit {
    let server = call.value(SERVER).as_deref().map(secret);
    run_add(call, &Channel::Mail { to: call.operand().into(), from: call.value(FROM), server })
}

fn run_add(call: &Call, channel: &Channel) -> Exit {
    let read =
        |path: String| admin::files::read_text(&path).map_err(|error| format!("cannot read {path}: {error}"));
    let options = Options {
        proxy: call.value(PROXY).as_deref().map(secret),
        headers: call.values(HEADER).iter().map(|header| secret(header)).collect(),
        template: call
            .value(TEMPLATE)
            .map(read)
            .transpose()?
            .map(|text| text.lines().map(str::trim).collect()),
        user: call.value(USER),
        password: call.value(PASSWORD).as_deref().map(secret),
        requires_starttls: call.has(STARTTLS),
        is_critical_only: call.has(CRITICAL_ONLY),
        has_report: call.has(REPORT),
        max_bytes: call.parsed(MAX_BYTES)?,
        rate_limit: call.parsed(RATE_LIMIT)?,
    };
    Ok(operation::run(NAME, |env| add(env, call, channel, &options)))
}

fn deliver_test(call: &Call) -> Exit {
    finish(notification::answer_test(serde_json::from_str(call.operand())?))
}

fn finish(result: Result<(), impl ToString>) -> Exit {
    let Err(error) = result else { return Ok(ExitCode::OK) };
    err(&error.to_string());
    Ok(ExitCode::ERROR)
}

/// Unreadable input gives an empty value, which the operation refuses.
fn secret(word: &str) -> String {
    match word {
        "-" => std::io::stdin().lines().next().and_then(Result::ok).unwrap_or_default().trim().to_string(),
        _ => word.to_string(),
    }
}

fn add(env: &mut Env<'_>, call: &Call, channel: &Channel, options: &Options) -> Result<(), Error> {
    let add = if call.has(NO_TEST) { notification::add } else { notification::add_tested };
    let id = add(env, call.value(ID).as_deref(), channel, options)?;
    out(&format!("Added notification target '{id}'"));
    Ok(())
}

fn to_json(target: &Target, table: &Table) -> serde_json::Value {
    let last = table.attempts.get(&target.id).map(
        |(at_ms, attempt)| json!({"at_ms": at_ms, "incident": attempt.incident, "failure": attempt.failure}),
    );
    json!({
        "id": target.id,
        "kind": target.channel.kind(),
        "destination": target.channel.destination(),
        "is_enabled": target.is_enabled,
        "is_critical_only": target.options.is_critical_only,
        "is_rate_limited": table.rate_limited.contains(&target.id),
        "last_delivery": last,
    })
}

fn list(env: &mut Env<'_>, is_json: bool) -> Result<(), Error> {
    let targets = Target::all(&env.load()?);
    let table = snapshot::incidents::Published::read().table;
    if is_json {
        let targets: Vec<_> = targets.iter().map(|target| to_json(target, &table)).collect();
        out_json(json!({"targets": targets}));
        return Ok(());
    }

    if targets.is_empty() {
        out("No notification targets. To add one: relevo notify --help");
    }
    for target in targets {
        let filter = if target.options.is_critical_only { " (critical only)" } else { "" };
        let disabled = if target.is_enabled { "" } else { " (disabled)" };
        out(&format!(
            "{}: {} {}{filter}{disabled}",
            target.id,
            target.channel.kind(),
            target.channel.destination()
        ));
        if let Some((at_ms, attempt)) = table.attempts.get(&target.id) {
            let result = attempt.failure.as_ref().map_or("sent".into(), |reason| format!("failed: {reason}"));
            out(&format!("  {} incident {}: {result}", events::time(*at_ms), attempt.incident));
        }
        if table.rate_limited.contains(&target.id) {
            out("  The rate limit is holding back a message");
        }
    }
    Ok(())
}
