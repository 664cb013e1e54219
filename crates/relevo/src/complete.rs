//! `relevo complete PROGRAM WORD…`: shell completions for the last argument. Each line holds a candidate, a tab and its
//! description. Candidates come from the programs' own command tables and usage texts.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::process::{Command, Stdio};

use pcs::router::TOPICS;

/// Maximum length of a description: one terminal line.
const ABOUT_LENGTH: usize = 70;

/// Candidates with their descriptions.
type Words = BTreeMap<String, String>;

pub fn main(args: Vec<OsString>) -> i32 {
    let args: Vec<String> = args.into_iter().map(|word| word.to_string_lossy().into_owned()).collect();
    let Some((program, [before @ .., last])) = args.split_first() else {
        sys::errln!("Usage: relevo complete PROGRAM WORD…   (the last word may be empty)");
        return 64;
    };
    let before: Vec<&str> = before.iter().map(String::as_str).collect();
    let possible = possible(program, &before, last);
    for (word, about) in possible.iter().filter(|(word, _)| word.starts_with(last.as_str())) {
        sys::outln!("{word}\t{about}");
    }
    0
}

fn possible(program: &str, before: &[&str], last: &str) -> Words {
    if let Some(command) = cli::find(program) {
        return command
            .completions(before, last)
            .into_iter()
            .map(|(word, about)| (word, short(&about)))
            .collect();
    }

    let is_option = last.starts_with('-');
    match (program, before) {
        ("pcs", _) if is_option => pcs_options(before),
        ("pcs", _) => pcs_words(before),
        ("crm", _) => crm_words(before, last),
        ("help", []) => crate::own_commands().map(|(word, about)| (word.into(), about.into())).collect(),
        ("lab", []) => lab::commands().map(|(word, about)| (word.into(), about.into())).collect(),
        ("relevo", []) => own_words().map(|(word, about)| (word.to_owned(), about.to_owned())).collect(),
        ("relevo", [program, rest @ ..]) => possible(program, rest, last),
        _ => options(program, &usage(program)),
    }
}

/// The subcommands of `relevo`.
fn own_words() -> impl Iterator<Item = (&'static str, &'static str)> {
    crate::names().map(|name| (name, "")).chain(crate::own_commands())
}

/// The first sentence of a description.
fn short(about: &str) -> String {
    let sentence = about.split(". ").next().unwrap_or_default().trim_end_matches('.');
    sentence.chars().take(ABOUT_LENGTH).collect()
}

/// The arguments of a pcs command without its options. One option takes its value as a separate argument.
fn plain<'a>(before: &[&'a str]) -> Vec<&'a str> {
    let is_value = |at: usize| at > 0 && before.get(at - 1) == Some(&"-f");
    let words = before.iter().enumerate().filter(|(at, word)| !word.starts_with('-') && !is_value(*at));
    words.map(|(_, word)| *word).collect()
}

fn pcs_commands() -> impl Iterator<Item = &'static pcs::router::Command> {
    pcs::cmd::TABLES.iter().flat_map(|table| table.iter())
}

fn pcs_words(before: &[&str]) -> Words {
    let before = plain(before);
    if before.is_empty() {
        return TOPICS.iter().map(|(topic, _, about)| ((*topic).to_owned(), short(about))).collect();
    }
    let mut words = Words::new();
    for command in pcs_commands() {
        let path: Vec<&str> = command.path.split(' ').collect();
        let Some([next, rest @ ..]) = path.strip_prefix(before.as_slice()) else { continue };
        let about = if rest.is_empty() { short(command.about) } else { String::new() };
        words.entry((*next).to_owned()).or_insert(about);
    }
    if words.is_empty() { named_by_synopsis(&before) } else { words }
}

/// The command that the arguments begin with, if its path is complete.
fn pcs_command(before: &[&str]) -> Option<&'static pcs::router::Command> {
    let fits = |command: &&pcs::router::Command| {
        let path: Vec<&str> = command.path.split(' ').collect();
        before.starts_with(&path)
    };
    pcs_commands().filter(fits).max_by_key(|command| command.path.len())
}

fn pcs_options(before: &[&str]) -> Words {
    let own = pcs_command(&plain(before)).map_or(&[][..], |command| command.options);
    own.iter().chain(&["--help", "--debug"]).map(|option| ((*option).to_owned(), String::new())).collect()
}

/// The cluster's resources and nodes, if the command's synopsis expects them.
fn named_by_synopsis(before: &[&str]) -> Words {
    let Some(command) = pcs_command(before) else { return Words::new() };
    let asks_for = |what: &str| command.synopsis.contains(what);
    let mut words = Words::new();
    if asks_for("<resource") || asks_for("<stonith id") {
        words.extend(cli::configured_resources());
    }
    if asks_for("<node") {
        words.extend(cli::configured_nodes());
    }
    words
}

fn crm_words(before: &[&str], last: &str) -> Words {
    let before: Vec<String> = before.iter().map(ToString::to_string).collect();
    crm::complete(&before, last).into_iter().map(|found| (found.word, short(found.summary))).collect()
}

fn usage(program: &str) -> String {
    if !own_words().any(|(known, _)| known == program) {
        return String::new();
    }
    said(&[program, if program.starts_with("corosync") { "-h" } else { "--help" }])
}

/// This program's output for these arguments.
fn said(words: &[&str]) -> String {
    let mut command = Command::new(sys::child::own_program());
    command.args(words).stdin(Stdio::null());
    let output = command.output().map(|output| [output.stdout, output.stderr].concat());
    String::from_utf8_lossy(&output.unwrap_or_default()).into_owned()
}

/// The options in a usage text: either one per line with a description after a gap, or only in the synopsis.
fn options(program: &str, usage: &str) -> Words {
    let mut words = Words::new();
    for line in usage.lines().map(str::trim_start).filter(|line| line.starts_with('-')) {
        let gap = [line.find("  "), line.find('\t')].into_iter().flatten().min().unwrap_or(line.len());
        let (names, about) = line.split_at(gap);
        for name in names.split([',', ' ', '/']).filter(|name| name.len() > 1 && name.starts_with('-')) {
            let name = name.split(['=', '[']).next().unwrap_or(name);
            words.entry(name.to_owned()).or_insert_with(|| short(about.trim()));
        }
    }
    let calls = usage.lines().map(|line| line.trim_start_matches("Usage:").trim_start());
    for name in
        calls.filter(|line| line.starts_with(program)).flat_map(|line| line.split([' ', '[', ']', '=', '|']))
    {
        if matches!(name.as_bytes(), [b'-', letter] | [b'-', b'-', .., letter] if letter.is_ascii_alphabetic())
        {
            words.entry(name.to_owned()).or_default();
        }
    }
    words
}
