//! `--dry-run`: instead of a command, what the cluster would do after it. `relevo what-if` answers, on a copy.
//! Commands that change corosync.conf answer themselves, with the lines that would change.

use std::process::Command;

use similar::TextDiff;

use crate::cmd::quorum;
use crate::context::Context;
use crate::model::conf::Section;
use crate::report::{Console, Failure, Kept, Outcome};

pub(crate) const OPTION: &str = "--dry-run";

/// Each of these calls [`show_instead`] before it changes anything.
const OF_COROSYNC_CONF: &[&str] = &[
    "cluster config update",
    "cluster config uuid generate",
    "cluster link",
    "cluster node add",
    "quorum device add",
    "quorum device delete",
    "quorum device heuristics",
    "quorum device remove",
    "quorum device update",
    "quorum update",
];

fn changes_corosync_conf(arguments: &[String]) -> bool {
    let Ok((_, words)) = crate::options::split(arguments, &mut Kept::default()) else { return false };
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    OF_COROSYNC_CONF.iter().any(|path| words.starts_with(&path.split(' ').collect::<Vec<_>>()))
}

/// In a dry run, shows what would change in corosync.conf and ends the command.
pub(crate) fn show_instead(context: &mut Context<'_>, new: &Section, needs_stop: bool) -> Outcome {
    if !context.options.has(OPTION) {
        return Ok(());
    }
    let (old, new) = (quorum::read(context)?.text(), new.checked_text()?);
    let lines = TextDiff::from_lines(&old, &new).unified_diff().to_string();
    context.output(match (lines.is_empty(), needs_stop) {
        (true, _) => "corosync.conf would stay as it is.".to_string(),
        (false, true) => format!(
            "corosync.conf would change; the cluster has to be stopped for that:\n{}",
            lines.trim_end()
        ),
        (false, false) => {
            format!("corosync.conf would change; the cluster may run meanwhile:\n{}", lines.trim_end())
        }
    });
    Err(Failure::Exit(0))
}

/// The command without the option, and the file that it is about, if the option is there.
fn split(words: &[String]) -> Option<(Vec<&str>, Option<&str>)> {
    let options = words.iter().position(|word| word == "--").unwrap_or(words.len());
    words[..options].iter().find(|word| *word == OPTION)?;
    let (mut kept, mut file) = (Vec::new(), None);
    let mut rest = words.iter().enumerate();
    while let Some((at, word)) = rest.next() {
        match word.strip_prefix("-f").filter(|_| at < options) {
            Some("") => file = rest.next().map(|(_, name)| name.as_str()),
            Some(name) => file = Some(name),
            None if at < options && word == OPTION => {}
            None => kept.push(word.as_str()),
        }
    }
    Some((kept, file))
}

/// The exit status, if this is what is asked for.
pub fn answer(words: &[String]) -> Option<i32> {
    let (command, file) = split(words)?;
    let command: Vec<String> = command.into_iter().map(str::to_string).collect();
    if file.is_none() && changes_corosync_conf(&command) {
        return Some(crate::run_line(&command, crate::local::paths(), &mut Console::default(), true));
    }
    let mut what_if = Command::new(sys::child::own_program());
    what_if
        .arg("what-if")
        .args(file.map(|file| format!("--xml-file={file}")))
        .args(["--", "pcs"])
        .args(command);
    Some(match what_if.status() {
        Ok(status) => status.code().unwrap_or(1),
        Err(error) => {
            eprintln!("Error: the scheduler cannot be asked: {error}");
            1
        }
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_option_and_the_file_are_taken_out() {
        let of = |line: &str| {
            let words: Vec<String> = line.split(' ').map(str::to_string).collect();
            split(&words).map(|(kept, file)| (kept.join(" "), file.map(str::to_string)))
        };
        assert_eq!(of("resource disable web"), None);
        assert_eq!(of("resource disable web --dry-run"), Some(("resource disable web".into(), None)));
        assert_eq!(
            of("-f x.xml --dry-run resource disable web"),
            Some(("resource disable web".into(), Some("x.xml".into())))
        );
        assert_eq!(
            of("-fx.xml resource --dry-run disable web"),
            Some(("resource disable web".into(), Some("x.xml".into())))
        );
        assert_eq!(of("resource create a -- --dry-run"), None, "behind the two dashes it is a word");
    }
}
