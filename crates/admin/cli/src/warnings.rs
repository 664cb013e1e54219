//! `relevo warnings`: lists the current warnings, and silences those that the administrator accepts.

use std::fmt::Write;

use admin::warnings::{self, Listing};
use serde_json::json;
use snapshot::{Code, Scope};

use crate::definition::{Command, Form, JSON, Opt};
use crate::operation::run;
use crate::{Call, Exit, out_json};

const NAME: &str = "relevo warnings";

const ALL: Opt = Opt::flag("all", "Unsilence all warnings");

pub(crate) const COMMAND: Command = Command {
    name: "warnings",
    about: "List warnings, and silence those that you accept",
    forms: &[
        Form {
            usage: "[list]",
            about: Some("List the current and the silenced warnings with their keys"),
            examples: &["list"],
            options: &[JSON],
            run: list,
        },
        Form {
            usage: "silence KEY…",
            about: Some("Hide warnings from status, doctor and the web UI on all nodes"),
            examples: &["silence node:web2"],
            options: &[],
            run: |call| Ok(run(NAME, |env| warnings::silence(env, &call.operands))),
        },
        Form {
            usage: "unsilence [KEY…]",
            about: Some("Show silenced warnings again"),
            examples: &["unsilence --all"],
            options: &[ALL],
            run: unsilence,
        },
    ],
    notes,
};

const NOTES: &str = "\
A key without a node or resource applies to all warnings of its kind. Warnings about an outage cannot be silenced.

Keys:
";

fn list(call: &Call) -> Exit {
    Ok(run(NAME, |env| {
        let listing = warnings::list(env)?;
        if call.is_json() {
            out_json(to_json(&listing));
        } else {
            sys::out!("{}", text(&listing));
        }
        Ok(())
    }))
}

fn unsilence(call: &Call) -> Exit {
    match (call.operands.as_slice(), call.has(ALL)) {
        ([], true) => Ok(run(NAME, warnings::unsilence_all)),
        (keys @ [_, ..], false) => Ok(run(NAME, |env| warnings::unsilence(env, keys))),
        _ => Err("expected 'unsilence KEY…' or 'unsilence --all'".into()),
    }
}

fn to_json(listing: &Listing) -> serde_json::Value {
    let mut active = Vec::new();
    for (key, text) in &listing.active {
        active.push(json!({"key": key.as_ref().map(ToString::to_string), "text": text}));
    }

    let silenced: Vec<String> = listing.silenced.iter().map(|key| key.to_string()).collect();
    json!({"warnings": active, "silenced": silenced})
}

fn notes() -> String {
    let mut text = NOTES.to_string();
    for topic in Code::SILENCEABLE {
        let subject = match topic.scope() {
            Scope::Cluster => "",
            Scope::Node => "[:NODE]",
            Scope::Resource => "[:RESOURCE]",
        };
        let _ = writeln!(text, "  {}{subject}\t{}", topic.name(), topic.about());
    }
    text
}

fn text(listing: &Listing) -> String {
    let active = listing
        .active
        .iter()
        .map(|(key, text)| (key.as_ref().map_or_else(|| "-".to_string(), ToString::to_string), text.clone()));
    let silenced = listing.silenced.iter().map(|key| (key.to_string(), key.code.about().english));
    let sections = [("Warnings", active.collect::<Vec<_>>()), ("Silenced", silenced.collect())];
    let width = sections.iter().flat_map(|(_, rows)| rows).map(|(key, _)| key.len()).max().unwrap_or(0);
    let mut out = String::new();
    for (title, rows) in sections {
        let _ = writeln!(out, "{title}:{}", if rows.is_empty() { " none" } else { "" });
        for (key, text) in rows {
            let _ = writeln!(out, "  {key:<width$}  {text}");
        }
    }
    out
}

/// The line that warns about a pair without a fencing delay, if this CIB needs it.
pub(crate) fn fence_race(cib: &xml::Document) -> Option<String> {
    Some(format!("Warning: {}", snapshot::live::fence_race(cib)?.line()))
}
