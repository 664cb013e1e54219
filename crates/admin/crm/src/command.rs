//! The types of the command tables. Each level has one table, from which parsing, help, completion and the man page come.

use crate::Error;
use crate::completion::Completer;
use crate::flags::Flag;
use crate::shell::Shell;

/// Runs a command. It gets the words after the command's name.
pub(crate) type Handler = fn(&mut Shell, &[String]) -> Result<(), Error>;

/// Runs when a level is left. If it fails, the session stays at that level.
pub(crate) type LeaveHook = fn(&mut Shell) -> Result<(), Error>;

/// No limit on the number of arguments.
pub(crate) const ANY: usize = usize::MAX;

/// A group of commands, which can be entered like a directory.
pub(crate) struct Level {
    pub name: &'static str,
    pub summary: &'static str,
    pub commands: &'static [Command],
    pub on_leave: Option<LeaveHook>,
}

/// The `skill-level` preference that a command requires.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Skill {
    Operator,
    Administrator,
    Expert,
}

/// What the name of a table entry stands for.
#[derive(Clone, Copy)]
pub(crate) enum Action {
    Run(Handler),
    /// A command that changes the current level.
    Navigate(Handler),
    Enter(&'static Level),
    /// A command of crmsh that this shell lacks, with the alternative.
    Refuse(&'static str),
}

/// One entry of a table.
pub(crate) struct Command {
    /// Empty for a level, which has its own name and summary.
    name: &'static str,
    summary: &'static str,
    pub aliases: &'static [&'static str],
    /// The arguments, without the command's name. Each line is one form.
    pub syntax: &'static str,
    pub details: &'static str,
    pub flags: &'static [Flag],
    pub min_arguments: usize,
    pub max_arguments: usize,
    /// One for each argument. The last one also serves all further arguments.
    pub completers: &'static [Completer],
    /// Whether `crm --wait` waits for the cluster after this command.
    pub waits: bool,
    pub skill: Skill,
    /// Whether only this shell itself uses the command.
    is_hidden: bool,
    pub action: Action,
}

impl Level {
    pub const fn new(name: &'static str, summary: &'static str, commands: &'static [Command]) -> Level {
        Level { name, summary, commands, on_leave: None }
    }

    pub const fn on_leave(self, hook: LeaveHook) -> Level {
        Level { on_leave: Some(hook), ..self }
    }

    /// The level's own entries, followed by those that every level has.
    pub fn entries(&self) -> impl Iterator<Item = &'static Command> + Clone + use<> {
        self.commands.iter().chain(crate::navigation::COMMANDS)
    }

    /// The entries that help and completion offer.
    pub fn offered(&self) -> impl Iterator<Item = &'static Command> + Clone + use<> {
        self.entries().filter(|command| command.is_offered())
    }

    /// The entry that a word names: by its name or an alias, or by a prefix that only one entry has. As in crmsh, a level
    /// may also be abbreviated by omitting letters (`cfg`). A command may not, because a typing error would then run it.
    pub fn find(&self, word: &str) -> Option<&'static Command> {
        let only = |matches: &dyn Fn(&str) -> bool| {
            let mut found = self.entries().filter(|command| command.names().any(matches));
            found.next().filter(|_| found.next().is_none())
        };
        let lower = word.to_ascii_lowercase();
        only(&|name| name == word)
            .or_else(|| only(&|name| !lower.is_empty() && name.starts_with(&lower)))
            .or_else(|| only(&|name| abbreviates(&lower, name)).filter(|found| found.sublevel().is_some()))
    }

    /// The name that was probably meant by a word that [`Level::find`] does not know.
    pub fn nearest(&self, word: &str) -> Option<&'static str> {
        let names = self.offered().map(Command::name);
        base::nearest(word, names.clone())
            .or_else(|| names.clone().find(|name| word.len() > 2 && name.starts_with(word)))
    }
}

/// Whether `name` has the same first letter as `word`, and its other letters in the same order.
fn abbreviates(word: &str, name: &str) -> bool {
    let mut letters = name.chars();
    word.chars().next() == name.chars().next() && word.chars().all(|letter| letters.any(|own| own == letter))
}

impl Command {
    pub const fn new(
        name: &'static str,
        syntax: &'static str,
        summary: &'static str,
        run: Handler,
    ) -> Command {
        Command { name, syntax, summary, ..Command::of(Action::Run(run)) }
    }

    pub const fn navigation(
        name: &'static str,
        syntax: &'static str,
        summary: &'static str,
        run: Handler,
    ) -> Command {
        Command { name, syntax, summary, ..Command::of(Action::Navigate(run)) }
    }

    pub const fn level(level: &'static Level) -> Command {
        Command::of(Action::Enter(level))
    }

    pub const fn refused(name: &'static str, alternative: &'static str) -> Command {
        Command { name, ..Command::of(Action::Refuse(alternative)) }
    }

    const fn of(action: Action) -> Command {
        Command {
            name: "",
            summary: "",
            aliases: &[],
            syntax: "",
            details: "",
            flags: &[],
            min_arguments: 0,
            max_arguments: ANY,
            completers: &[],
            waits: false,
            skill: Skill::Operator,
            is_hidden: false,
            action,
        }
    }

    pub const fn aliases(self, aliases: &'static [&'static str]) -> Command {
        Command { aliases, ..self }
    }

    pub const fn arguments(self, min_arguments: usize, max_arguments: usize) -> Command {
        Command { min_arguments, max_arguments, ..self }
    }

    pub const fn details(self, details: &'static str) -> Command {
        Command { details, ..self }
    }

    pub const fn flags(self, flags: &'static [Flag]) -> Command {
        Command { flags, ..self }
    }

    pub const fn completes(self, completers: &'static [Completer]) -> Command {
        Command { completers, ..self }
    }

    pub const fn hidden(self) -> Command {
        Command { is_hidden: true, ..self }
    }

    pub const fn waits(self) -> Command {
        Command { waits: true, ..self }
    }

    pub const fn skill(self, skill: Skill) -> Command {
        Command { skill, ..self }
    }

    pub fn name(&self) -> &'static str {
        self.sublevel().map_or(self.name, |level| level.name)
    }

    pub fn summary(&self) -> &'static str {
        self.sublevel().map_or(self.summary, |level| level.summary)
    }

    fn names(&self) -> impl Iterator<Item = &'static str> + use<> {
        std::iter::once(self.name()).chain(self.aliases.iter().copied())
    }

    pub fn sublevel(&self) -> Option<&'static Level> {
        match self.action {
            Action::Enter(level) => Some(level),
            _ => None,
        }
    }

    /// Whether help and completion show the entry.
    pub fn is_offered(&self) -> bool {
        !self.is_hidden && !matches!(self.action, Action::Refuse(_))
    }

    /// The error for arguments that match none of the command's forms.
    pub fn usage(&self) -> Error {
        Error::usage(self.name(), self.syntax.replace('\n', &format!("\n  or: {} ", self.name())))
    }

    /// Refuses missing arguments, and extra ones, which would otherwise be ignored.
    pub fn check_arity(&self, words: &[String]) -> Result<(), Error> {
        match words.get(self.max_arguments) {
            Some(extra) => Err(Error::ExtraArgument { command: self.name(), word: extra.clone() }),
            None if words.len() < self.min_arguments => Err(self.usage()),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::levels::ROOT;

    fn resolved(line: &str) -> Option<String> {
        let mut level = &ROOT;
        let names = line.split(' ').map(|word| {
            let found = level.find(word)?;
            level = found.sublevel().unwrap_or(level);
            Some(found.name())
        });
        names.collect::<Option<Vec<_>>>().map(|names| names.join(" "))
    }

    #[test]
    fn commands_may_be_abbreviated() {
        for (typed, meant) in [
            ("conf sh", "configure show"),
            ("res cleanup", "resource cleanup"),
            ("stat", "status"),
            ("cfg prim", "configure primitive"),
            ("rsc migrate", "resource move"),
            ("configure ra inf", "configure ra info"),
        ] {
            assert_eq!(resolved(typed).as_deref(), Some(meant));
        }
        for unclear in ["s", "c", "resource st", "configure r", "configure ers", ""] {
            assert_eq!(resolved(unclear), None, "{unclear}");
        }
    }

    #[test]
    fn every_name_is_unique_in_its_level_and_has_help() {
        fn check(level: &Level) {
            for command in level.entries() {
                for name in command.names() {
                    let found = level.find(name);
                    assert!(found.is_some_and(|found| std::ptr::eq(found, command)), "{} {name}", level.name);
                }
                assert!(!command.is_offered() || !command.summary().is_empty(), "{}", command.name());
                command.sublevel().into_iter().for_each(check);
            }
        }
        check(&ROOT);
    }
}
