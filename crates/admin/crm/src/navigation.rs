//! The commands that every level has.

use crate::command::{ANY, Command};
use crate::completion::{self, Request};
use crate::output::{columns, say};
use crate::shell::Shell;
use crate::{Error, help};

pub(crate) static COMMANDS: &[Command] = &[
    Command::navigation("cd", "[<path>]", "Change to another level", cd)
        .arguments(0, 1)
        .completes(&[sublevels])
        .details(
            "Levels are named like directories. Without a path, cd goes up one level.\n\n\
             Examples:\n  cd configure/ra\n  cd ../resource",
        ),
    Command::new("help", "[<level>...] [<command>]", "Show help for a level or a command", help::command)
        .aliases(&["?", "-h", "--help"])
        .arguments(0, ANY)
        .completes(&[completion::help_topics])
        .details("'help overview' lists the commands of all levels."),
    Command::new("ls", "", "List the levels and commands", ls).arguments(0, 0),
    Command::navigation("quit", "", "Leave the shell", |shell, _| shell.quit())
        .aliases(&["exit", "bye"])
        .arguments(0, 0)
        .details("If there are uncommitted changes, the shell asks whether to commit them."),
    Command::navigation("up", "", "Go back to the previous level", |shell, _| shell.up())
        .aliases(&["back", "end"])
        .arguments(0, 0),
];

fn cd(shell: &mut Shell, words: &[String]) -> Result<(), Error> {
    let path = words.first().map_or("..", String::as_str);
    // The whole path is resolved first, so that a wrong one does not commit or discard changes.
    let mut target = if path.starts_with('/') { vec![&crate::levels::ROOT] } else { shell.levels.clone() };
    for part in path.split('/').filter(|part| !matches!(*part, "" | ".")) {
        let Some(&current) = target.last() else { break };
        if part == ".." {
            target.truncate(target.len().saturating_sub(1).max(1));
            continue;
        }
        target.push(current.find(part).and_then(Command::sublevel).ok_or_else(|| Error::NoSuchCommand {
            kind: "level",
            name: part.into(),
            near: current.nearest(part),
        })?);
    }
    let common = shell.levels.iter().zip(&target).take_while(|(a, b)| std::ptr::eq(**a, **b)).count();
    while shell.levels.len() > common {
        shell.up()?;
    }
    shell.levels = target;
    Ok(())
}

fn ls(shell: &mut Shell, _: &[String]) -> Result<(), Error> {
    let mut names: Vec<&str> = shell.level().offered().map(Command::name).collect();
    names.extend((shell.levels.len() > 1).then_some(".."));
    names.sort_unstable();
    say(&columns(&names));
    Ok(())
}

fn sublevels(request: &Request<'_>) -> Vec<String> {
    let below = |level: &crate::command::Level, prefix: &str| -> Vec<String> {
        level.offered().filter_map(Command::sublevel).map(|sub| format!("{prefix}{}", sub.name)).collect()
    };
    match request.levels {
        [.., parent, _] if request.word.starts_with("../") => below(parent, "../"),
        [.., _, current] => [vec!["..".to_string()], below(current, "")].concat(),
        _ => below(&crate::levels::ROOT, ""),
    }
}
