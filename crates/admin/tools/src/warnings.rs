//! `relevo warnings`: lists the current warnings, and silences those that the administrator accepts.

use std::ffi::OsString;
use std::fmt::Write;

use admin::warnings::{self, Listing};
use base::ExitCode;
use status::silenced::{Scope, Topic};

use crate::operation::run;
use crate::{err, out_raw};

const NAME: &str = "relevo warnings";
const USAGE: &str = "\
relevo warnings - list warnings, and silence those that you accept

Usage: relevo warnings                          List the current and the silenced warnings with their keys
       relevo warnings silence KEY…             Hide warnings from status, doctor and the web UI on all nodes
       relevo warnings unsilence KEY… | --all   Show them again

A key without a node or resource applies to all warnings of its kind. Warnings about an outage cannot be silenced.

Keys:
";

pub fn main(arguments: Vec<OsString>) -> i32 {
    let words: Vec<String> = arguments.iter().map(|word| word.to_string_lossy().into_owned()).collect();
    if words.iter().any(|word| matches!(word.as_str(), "--help" | "-?" | "-h")) {
        out_raw(&help());
        return 0;
    }
    let (command, keys) =
        words.split_first().map_or(("list", &[][..]), |(first, rest)| (first.as_str(), rest));
    let are_keys = !keys.is_empty() && !keys.iter().any(|key| key.starts_with('-'));
    match command {
        "list" if keys.is_empty() => run(NAME, |env| warnings::list(env).map(|listing| out_raw(&text(&listing)))),
        "silence" if are_keys => run(NAME, |env| warnings::silence(env, keys)),
        "unsilence" if are_keys => run(NAME, |env| warnings::unsilence(env, keys)),
        "unsilence" if keys == ["--all"] => run(NAME, warnings::unsilence_all),
        _ => {
            err("relevo warnings: expected 'silence KEY…' or 'unsilence KEY… | --all' (relevo warnings --help)");
            ExitCode::USAGE
        }
    }
    .0
}

fn help() -> String {
    let mut text = USAGE.to_string();
    for topic in Topic::ALL {
        let subject = match topic.scope() {
            Scope::Cluster => "",
            Scope::Node => "[:NODE]",
            Scope::Resource => "[:RESOURCE]",
        };
        let _ = writeln!(text, "  {:<26} {}", format!("{}{subject}", topic.name()), topic.about());
    }
    text
}

fn text(listing: &Listing) -> String {
    let active = listing.active.iter().map(|(key, text)| {
        (key.as_ref().map_or_else(|| "-".to_string(), ToString::to_string), text.as_str())
    });
    let silenced = listing.silenced.iter().map(|key| (key.to_string(), key.topic.about()));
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
