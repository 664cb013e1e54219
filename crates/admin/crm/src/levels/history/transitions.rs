//! The commands that show saved scheduler inputs. Each input stands for the transition that was calculated from it.

use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use pacemaker_client::{read_document, write_document};
use xml::Document;

use super::{HistoryError, events, period};
use crate::Error;
use crate::levels::{cib, cibstatus};
use crate::output::{say, unified_diff};
use crate::scratch::Scratch;
use crate::settings::Key;
use crate::shell::Shell;

/// A report has its inputs in `NODE/pengine`.
const MAX_DEPTH: usize = 3;
/// The event that causes a transition precedes the file of its input by up to this time.
const CAUSE_MS: i64 = 500;

/// A file such as `pe-input-12.bz2`.
pub(super) struct Input {
    pub number: u32,
    path: PathBuf,
    at_ms: i64,
}

fn collect(directory: &Path, depth: usize, found: &mut Vec<Input>) -> std::io::Result<()> {
    for entry in std::fs::read_dir(directory)?.flatten() {
        let input = || {
            let name = entry.file_name().into_string().ok()?;
            let number =
                name.strip_prefix("pe-")?.split_once('-')?.1.trim_end_matches(".bz2").parse().ok()?;
            let age = entry.metadata().ok()?.modified().ok()?.duration_since(UNIX_EPOCH).ok()?;
            Some(Input { number, path: entry.path(), at_ms: i64::try_from(age.as_millis()).ok()? })
        };
        match entry.file_type() {
            Ok(kind) if kind.is_dir() && depth < MAX_DEPTH => collect(&entry.path(), depth + 1, found)?,
            _ => found.extend(input()),
        }
    }
    Ok(())
}

/// The inputs in a directory and its subdirectories, oldest first.
pub(super) fn inputs_below(directory: &Path) -> Result<Vec<Input>, Error> {
    let mut found = Vec::new();
    match collect(directory, 0, &mut found) {
        Err(error) if error.kind() != std::io::ErrorKind::NotFound => {
            return Err(Error::at(directory.display(), error));
        }
        _ => found.sort_by_key(|input| (input.at_ms, input.number)),
    }
    Ok(found)
}

/// The inputs of the chosen source and period.
pub(super) fn inputs(shell: &Shell) -> Result<Vec<Input>, Error> {
    let session = &shell.state.history;
    let mut all = inputs_below(
        session.report.as_deref().unwrap_or(Path::new(shell.settings.text(Key::SchedulerInputs))),
    )?;
    all.retain(|input| session.period.contains(input.at_ms));
    Ok(all)
}

/// The position of the input that a word names. The series are numbered separately, and the latest file with a number wins.
fn position(all: &[Input], word: &str) -> Result<usize, HistoryError> {
    let is_named = |input: &Input| input.path.ends_with(word) || input.path.ends_with(format!("{word}.bz2"));
    let found = match word.parse::<i64>() {
        Ok(index @ ..=0) => usize::try_from(index.unsigned_abs())
            .ok()
            .and_then(|back| all.len().checked_sub(back.checked_add(1)?)),
        Ok(number) => all.iter().rposition(|input| i64::from(input.number) == number),
        Err(_) => all.iter().rposition(is_named),
    };
    found.ok_or(HistoryError::NoTransition)
}

fn read(shell: &Shell, word: &str) -> Result<Document, Error> {
    if word == "live" {
        return Ok(cib::original()?.query(None, 0)?);
    }
    if word.parse::<i64>().is_err() && Path::new(word).is_file() {
        return Ok(read_document(word.as_ref())?);
    }
    let all = inputs(shell)?;
    Ok(read_document(&all.get(position(&all, word)?).ok_or(HistoryError::NoTransition)?.path)?)
}

fn with_time(input: &Input) -> String {
    format!("{} {}\n", period::format(input.at_ms), input.path.display())
}

pub(super) fn list(shell: &mut Shell, _: &[String]) -> Result<(), Error> {
    list_inputs(shell, &["v".into()])
}

pub(super) fn list_inputs(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let range = |word: &String| {
        let (first, last) = word.split_once(':').unwrap_or((word, word));
        Some(first.parse::<u32>().ok()?..=last.parse().ok()?)
    };
    let ranges: Vec<_> = words
        .iter()
        .filter(|word| *word != "v")
        .map(range)
        .collect::<Option<_>>()
        .ok_or(Error::BadArguments)?;
    let mut all = inputs(shell)?;
    all.retain(|input| ranges.is_empty() || ranges.iter().any(|range| range.contains(&input.number)));
    if all.is_empty() {
        return Err(HistoryError::NoTransition.into());
    }
    let line = |input: &Input| {
        if words.len() > ranges.len() { with_time(input) } else { format!("{}\n", input.path.display()) }
    };
    shell.page(&all.iter().map(line).collect::<String>())
}

/// The events from the cause of a transition until the next one. A file from elsewhere has none.
fn events_of(shell: &Shell, word: &str) -> Result<String, Error> {
    let all = inputs(shell)?;
    let Ok(at) = position(&all, word) else { return Ok(String::new()) };
    let time = |at: usize| all.get(at).map(|input| input.at_ms);
    let period = period::Period { from_ms: time(at).map(|at_ms| at_ms - CAUSE_MS), to_ms: time(at + 1) };
    events::text(shell, |entry| period.contains(entry.at_ms))
}

pub(super) fn transition(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let is_option = |word: &str| {
        ["nograph", "scores", "actions", "utilization"].contains(&word)
            || word.chars().all(|letter| letter == 'v')
    };
    let (action, words) = match words.split_first() {
        Some((action, rest)) if ["log", "save", "showdot"].contains(&action.as_str()) => {
            (action.as_str(), rest)
        }
        _ => ("", words),
    };
    let (word, rest) = match words.split_first() {
        Some((word, rest)) if !is_option(word) => (word.as_str(), rest),
        _ => ("0", words),
    };
    let input = read(shell, word)?;
    match (action, rest) {
        ("", options) => {
            cibstatus::simulate(shell, &input, &["--simulate"], options)?;
            if shell.state.history.report.is_none() {
                say(&format!("\nEvents:\n{}", events_of(shell, word)?));
            }
            Ok(())
        }
        ("log", []) => shell.page(&events_of(shell, word)?),
        ("save", [] | [_]) => {
            let name = rest
                .first()
                .cloned()
                .unwrap_or_else(|| format!("transition-{}", word.rsplit('/').next().unwrap_or(word)));
            cib::create(&name, &input, shell.force)
        }
        ("showdot", []) => {
            let directory = Scratch::new()?;
            let graph = directory.path().join("graph.dot");
            cibstatus::simulate(
                shell,
                &input,
                &["--simulate", "--quiet", "--save-dotfile", &graph.to_string_lossy()],
                &[],
            )?;
            shell.page(&std::fs::read_to_string(&graph)?)
        }
        _ => Err(Error::BadArguments),
    }
}

/// Runs a tool on an input, and returns its output.
fn inspect(shell: &Shell, word: &str, program: &str, arguments: &[&str]) -> Result<String, Error> {
    let directory = Scratch::new()?;
    let path = directory.path().join("cib.xml");
    write_document(&path, &read(shell, word)?)?;
    Shell::new(false, pacemaker_client::Place::File(path)).capture(program, arguments)
}

/// The configuration of an input, or with `status` its status.
fn describe(shell: &Shell, word: &str, rest: &[String]) -> Result<String, Error> {
    match rest.concat().as_str() {
        "" => inspect(shell, word, "crm", &["configure", "show"]),
        "status" => inspect(shell, word, "crm_mon", &["--one-shot", "--inactive", "--exclude=summary"]),
        _ => Err(Error::BadArguments),
    }
}

pub(super) fn show(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let (word, rest) = words.split_first().ok_or(Error::BadArguments)?;
    shell.page(&describe(shell, word, rest)?)
}

pub(super) fn diff(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let [old, new, rest @ ..] = words else { return Err(Error::BadArguments) };
    shell.page(&unified_diff((old, &describe(shell, old, rest)?), (new, &describe(shell, new, rest)?)))
}

pub(super) fn graph(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let (word, rest) = words.split_first().ok_or(Error::BadArguments)?;
    let arguments: Vec<&str> =
        ["configure", "graph"].into_iter().chain(rest.iter().map(String::as_str)).collect();
    shell.page(&inspect(shell, word, "crm", &arguments)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_input_is_named_by_number_index_or_file() {
        let input = |name: &str, number| Input {
            number,
            path: format!("/p/pe-{name}-{number}.bz2").into(),
            at_ms: 0,
        };
        let all = [input("input", 7), input("warn", 7), input("input", 8)];
        for (word, expected) in
            [("8", 2), ("7", 1), ("0", 2), ("-2", 0), ("pe-input-7", 0), ("/p/pe-warn-7.bz2", 1)]
        {
            assert_eq!(position(&all, word).unwrap(), expected, "{word}");
        }
        for wrong in ["9", "-3", "pe-error-7", "-9223372036854775808"] {
            assert!(position(&all, wrong).is_err(), "{wrong}");
        }
    }
}
