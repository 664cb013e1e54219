//! Finds the scripts that start or stop keepalived.
//!
//! A check that reports a failure by stopping keepalived would never fail after the import, and a script that starts it would
//! create a second holder. This reads the text without running it, so it cannot see what a compiled program does.

use std::collections::BTreeSet;

use agents::command_line::CommandLine;

use super::Files;

const TARGETS: [&str; 6] =
    ["keepalived", "keepalive", "keepalived.service", "keepalived.pid", "vrrp.pid", "PPID"];
const ACTIONS: [&str; 12] = [
    "stop",
    "--stop",
    "start",
    "restart",
    "try-restart",
    "reload",
    "disable",
    "mask",
    "kill",
    "killall",
    "pkill",
    "killproc",
];
/// The commands whose arguments are only a message.
const PRINTERS: [&str; 6] = ["echo", "printf", "print", "logger", "log", "mail"];
/// The words that may precede a command.
const PREFIXES: [&str; 7] = ["if", "then", "else", "do", "export", "local", "readonly"];
/// Other separators of statements, the pattern with which grep does not find itself, and the ends of an awk program.
const SPELLINGS: [(&str, &str); 5] = [("&&", ";"), ("||", ";"), ("[k]", "k"), (";}'", "}'"), ("; }'", "}'")];
/// Where a program without a path is looked for.
const DIRECTORIES: [&str; 4] = ["/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin"];
/// How many files are read for one command.
const MAX_FILES: usize = 64;

fn words(text: &str) -> impl Iterator<Item = &str> {
    let is_separator = |character: char| !character.is_alphanumeric() && !"./_-".contains(character);
    text.split(is_separator).filter(|word| !word.is_empty())
}

fn file_name(word: &str) -> &str {
    word.rsplit('/').next().unwrap_or(word)
}

/// The commands whose output the shell inserts into this text.
fn substitutions(text: &str) -> impl Iterator<Item = &str> {
    let in_parentheses = text.split("$(").skip(1).filter_map(|rest| rest.split(')').next());
    in_parentheses.chain(text.split('`').skip(1).step_by(2))
}

#[derive(Default)]
struct Search {
    /// The directory of the script that is being read.
    directory: Option<String>,
    /// The variables that hold the name or the process id of keepalived.
    aliases: BTreeSet<String>,
    /// The files that are named, each with whether it is certainly run.
    paths: Vec<(String, bool)>,
}

impl Search {
    fn is_control(&mut self, statement: &str) -> bool {
        let mut all = Vec::new();
        for command in statement.split('|') {
            let mut own = words(command).skip_while(|word| PREFIXES.contains(word)).peekable();
            if own.peek().is_some_and(|program| !PRINTERS.contains(&file_name(program))) {
                all.extend(own);
            } else {
                all.extend(substitutions(command).flat_map(words));
            }
        }
        let Some(&first) = all.first() else { return false };

        // Reading a file of the kernel can block.
        let is_ordinary = |word: &str| !["/proc/", "/sys/", "/dev/"].iter().any(|top| word.starts_with(top));
        for &word in all.iter().filter(|word| word.starts_with('/') && is_ordinary(word)) {
            if self.paths.iter().all(|(known, _)| known != word) {
                let is_run =
                    ["sh", "bash", ".", "source"].contains(&file_name(first)) && all.get(1) == Some(&word);
                self.paths.push((
                    word.into(),
                    is_run || word == first || word.ends_with(".sh") || word.ends_with(".py"),
                ));
            }
        }

        // A script finds its neighbours through `cd`, `dirname` or a variable.
        let scripts = all.iter().filter(|word| word.ends_with(".sh") || word.ends_with(".py"));
        for name in scripts.map(|word| word.trim_start_matches(['.', '/'])) {
            if let Some(path) = self.directory.as_ref().map(|directory| format!("{directory}/{name}"))
                && self.paths.iter().all(|(known, _)| *known != path)
            {
                self.paths.push((path, true));
            }
        }

        let is_directory = |word: &str| ["/etc/keepalived", "/var/log/keepalived"].contains(&word);
        let is_target = |word: &&str| {
            TARGETS.contains(&file_name(word)) && !is_directory(word) || self.aliases.contains(*word)
        };
        if !all.iter().any(is_target) {
            return false;
        }
        let mut read = all.iter().skip_while(|word| **word != "read").skip(1);
        self.aliases.extend(read.find(|word| !word.starts_with('-')).map(ToString::to_string));
        match all[..] {
            ["for", name, ..] => self.aliases.insert(name.into()),
            _ => statement.contains(&format!("{first}=")) && self.aliases.insert(first.into()),
        };

        // Signal 0 only tests whether a process exists.
        all.iter().any(|word| ACTIONS.contains(&file_name(word))) && !all.contains(&"-0")
    }

    /// The number of the first line that controls keepalived.
    fn line_in(&mut self, text: &str) -> Option<usize> {
        let mut joined = String::new();
        for (index, line) in text.lines().enumerate().filter(|(_, line)| !line.trim_start().starts_with('#'))
        {
            joined += line.split(" #").next().unwrap_or_default();
            if line.trim_end().ends_with(['\\', '|']) {
                continue;
            }

            let mut statements = std::mem::take(&mut joined);
            for (spelling, plain) in SPELLINGS {
                statements = statements.replace(spelling, plain);
            }
            if statements.split(';').any(|statement| self.is_control(statement)) {
                return Some(index + 1);
            }
        }
        None
    }
}

/// Where a command, or a script that it names, starts or stops keepalived.
fn place_of_control(command: &CommandLine, files: Files<'_>) -> Option<String> {
    let mut search = Search::default();
    if !command.program().contains('/') {
        search
            .paths
            .extend(DIRECTORIES.map(|directory| (format!("{directory}/{}", command.program()), true)));
    }
    if search.line_in(&command.words().collect::<Vec<_>>().join(" ")).is_some() {
        return Some("the command".into());
    }

    for index in 0..MAX_FILES {
        let (path, is_run) = search.paths.get(index)?.clone();
        search.directory = path.rsplit_once('/').map(|(directory, _)| directory.into());
        // The survey reports a program that is missing.
        for (_, text) in files(&path).unwrap_or_default() {
            let is_script = (is_run || text.starts_with("#!"))
                && !text.contains('\0')
                && !path.starts_with("/etc/init.d/");
            if is_script && let Some(line) = search.line_in(&text) {
                return Some(format!("line {line} of {path}"));
            }
        }
    }
    None
}

/// An error is the reason for refusing the command.
pub(super) fn require_independent(command: &CommandLine, files: Files<'_>) -> Result<(), String> {
    let Some(place) = place_of_control(command, files) else { return Ok(()) };
    Err(format!(
        "{place} stops or starts keepalived, which no longer runs after the import. Remove that; a check reports a failure \
         with 'exit 1'"
    ))
}
