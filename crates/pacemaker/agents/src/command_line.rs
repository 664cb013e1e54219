//! A program with its arguments, quoted as for a shell but run without one.

use std::str::FromStr;
use std::time::Duration;
use std::{fmt, io};

use nix::unistd::User;
use sys::child::Spawn;

use crate::command_environment::CommandEnvironment;
use crate::script::Script;

/// A POSIX shell reads these differently. For example, `a &>/dev/null` runs `a` in the background and always succeeds.
const BASH_SYNTAX: [&str; 8] = ["&>", ">& ", ">&/", "|&", "[[ ", "<(", "<<<", "/dev/tcp/"];

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CommandLine {
    program: String,
    arguments: Vec<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidCommand {
    #[error("the command is empty")]
    Empty,
    #[error("the command contains a line break or another control character")]
    Control,
    #[error("a quote is not closed")]
    Unclosed,
    #[error("'{0}' is a relative path; give the absolute one")]
    Relative(String),
    #[error("'{syntax}' is shell syntax, but no shell runs the command; {}", advice(.text))]
    Shell { syntax: String, text: String },
}

impl FromStr for CommandLine {
    type Err = InvalidCommand;

    fn from_str(text: &str) -> Result<CommandLine, InvalidCommand> {
        let command = CommandLine::of_words(split(text)?)?;
        let program = command.program.as_str();
        if program.contains('=') && !program.starts_with('/')
            || ["!", "exit", "exec", "cd", "[["].contains(&program)
        {
            return Err(InvalidCommand::Shell { syntax: program.into(), text: text.into() });
        }
        if program.contains('/') && !program.starts_with('/') {
            return Err(InvalidCommand::Relative(program.into()));
        }
        Ok(command)
    }
}

/// The words that a shell would pass on. Whatever a shell would expand or interpret is an error.
fn split(text: &str) -> Result<Vec<String>, InvalidCommand> {
    let shell = |syntax: char| InvalidCommand::Shell { syntax: syntax.into(), text: text.into() };
    let mut words = Vec::new();
    let mut word: Option<String> = None;
    let mut quote = None;
    let mut rest = text.chars().peekable();

    while let Some(character) = rest.next() {
        let literal = match (quote, character) {
            (Some(open), _) if open == character => {
                quote = None;
                continue;
            }
            (Some('\''), _) => character,
            (Some(_), '$') if rest.peek() == Some(&'"') => character,
            (_, '$' | '`') => return Err(shell(character)),
            (Some(_), '\\') => rest.next_if(|next| "$`\"\\".contains(*next)).unwrap_or(character),
            (Some(_), _) => character,
            (None, '\\') => rest.next().ok_or(InvalidCommand::Unclosed)?,
            (None, '\'' | '"') => {
                quote = Some(character);
                word.get_or_insert_default();
                continue;
            }
            (None, ' ' | '\t') => {
                words.extend(word.take());
                continue;
            }
            (None, '|' | '&' | ';' | '<' | '>' | '(' | ')' | '*') => return Err(shell(character)),
            (None, '#' | '~') if word.is_none() => return Err(shell(character)),
            // In a URL these match no file, so a shell leaves them alone.
            (None, '?' | '[') if word.as_ref().is_some_and(|word| word.starts_with('/')) => {
                return Err(shell(character));
            }
            (None, _) => character,
        };
        word.get_or_insert_default().push(literal);
    }

    if quote.is_some() {
        return Err(InvalidCommand::Unclosed);
    }
    words.extend(word);
    Ok(words)
}

/// How to write a command that has shell syntax, so that it still fails when its program fails.
fn advice(text: &str) -> String {
    let Some(escaped) = escape_arguments(text) else {
        return "remove or quote the single '&', because the failure of a background command is not noticed"
            .into();
    };
    if escaped.parse::<CommandLine>().is_ok() {
        return format!("write: {escaped}");
    }

    let shell = if BASH_SYNTAX.iter().any(|syntax| escaped.contains(syntax)) { "bash" } else { "sh" };
    format!("quote it if it is part of an argument, or write: {shell} -c {}", base::shell::quote(&escaped))
}

/// Escapes the special characters that are evidently part of an argument, as in a URL or a regular expression. `None` if a
/// shell would still run something in the background.
fn escape_arguments(text: &str) -> Option<String> {
    let mut escaped = String::new();
    let mut quote = None;
    let mut rest = text.char_indices();

    while let Some((at, character)) = rest.next() {
        let before = text[..at].rsplit([' ', '\t']).next().unwrap_or_default();
        let after = text[at + character.len_utf8()..].split([' ', '\t']).next().unwrap_or_default();
        let is_in_url = before.contains("://");
        let is_inside = !before.is_empty() && !after.is_empty();

        match (quote, character) {
            (Some(open), _) if open == character => quote = None,
            (None | Some('"'), '\\') => {
                escaped.push(character);
                escaped.extend(rest.next().map(|(_, next)| next));
                continue;
            }
            (None, '\'' | '"') => quote = Some(character),
            (None, '&') if before.ends_with(['&', '|', '<', '>']) || after.starts_with(['&', '>']) => {}
            (None, '&') if is_in_url || is_inside => escaped.push('\\'),
            (None, '&') => return None,
            (None, ';') if is_inside && after.contains('=') && !after.contains('$') => escaped.push('\\'),
            (None, '*') if is_in_url || before.ends_with('.') && !before.contains('/') => escaped.push('\\'),
            (None, '$') if after.is_empty() && !before.ends_with('$') => escaped.push('\\'),
            _ => {}
        }
        escaped.push(character);
    }
    Some(escaped)
}

impl fmt::Display for CommandLine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&base::shell::word(&self.program))?;
        self.arguments.iter().try_for_each(|word| write!(f, " {}", base::shell::word(word)))
    }
}

impl CommandLine {
    /// # Errors
    /// If there is no program, or a word has a control character.
    pub fn of_words(
        words: impl IntoIterator<Item = impl Into<String>>,
    ) -> Result<CommandLine, InvalidCommand> {
        let words: Vec<String> = words.into_iter().map(Into::into).collect();
        if words.iter().any(|word| word.contains(char::is_control)) {
            return Err(InvalidCommand::Control);
        }
        match words.split_first() {
            Some((program, rest)) if !program.is_empty() => {
                Ok(CommandLine { program: program.clone(), arguments: rest.to_vec() })
            }
            _ => Err(InvalidCommand::Empty),
        }
    }

    /// Checks, without running it, that the program and the user exist.
    ///
    /// # Errors
    /// What is missing.
    pub fn verify(&self, user: Option<&str>) -> io::Result<()> {
        use std::os::unix::fs::PermissionsExt;

        let environment = CommandEnvironment::reconstructed()?;
        let search_path = environment.search_path();
        self.spawn(user, environment)?;

        let mut files = std::env::split_paths(&search_path)
            .map(|directory| directory.join(&self.program))
            .collect::<Vec<_>>();
        files.retain(|path| {
            path.metadata().is_ok_and(|file| file.is_file() && file.permissions().mode() & 0o111 != 0)
        });
        if files.is_empty() {
            return Err(io::Error::other(format!("{} is not installed, or is not executable", self.program)));
        }
        Ok(())
    }

    /// Runs the program from outside the daemon, but in the daemon's environment, as `USER` or `USER:GROUP`. Kills its process
    /// group after the timeout.
    ///
    /// # Errors
    /// Unless it exits with 0.
    pub fn run(&self, user: Option<&str>, timeout: Duration) -> io::Result<()> {
        Script::start_in(CommandEnvironment::reconstructed()?, self, user, timeout)?.finish()
    }

    pub fn program(&self) -> &str {
        &self.program
    }

    pub fn words(&self) -> impl Iterator<Item = &str> {
        std::iter::once(&self.program).chain(&self.arguments).map(String::as_str)
    }

    pub(crate) fn spawn(&self, user: Option<&str>, environment: CommandEnvironment) -> io::Result<Spawn> {
        let account = user.map(account).transpose()?;
        Ok(Spawn {
            environment: environment.into_variables(account.as_ref().map(|(user, _)| user)),
            clear_environment: true,
            directory: Some("/".into()),
            user: account.map(|(user, group_id)| (user.uid.as_raw(), group_id)),
            ..Spawn::new(&self.program).args(&self.arguments)
        })
    }
}

/// The user and the id of the group for `USER` or `USER:GROUP`.
fn account(text: &str) -> io::Result<(User, u32)> {
    let missing = |kind, name| io::Error::other(format!("there is no {kind} {name}"));
    let (name, group) = text.split_once(':').unwrap_or((text, ""));
    let user = User::from_name(name)?.ok_or_else(|| missing("user", name))?;
    let group_id = match group {
        "" => user.gid.as_raw(),
        _ => sys::accounts::group_id(group).ok_or_else(|| missing("group", group))?,
    };
    Ok((user, group_id))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_those_of_a_shell() {
        for text in [r#"a 'b  c' "d'e" f\ g '' "\"\n" '$x|*'"#, r#"a"b c"d "^x$" http://[::1]/?x=1"#] {
            let script = format!("printf '%s\\n' {text}");
            let printed = Spawn::new("sh").args(["-c", &script]).run(Duration::from_secs(60)).unwrap();
            let command: CommandLine = text.parse().unwrap();
            assert_eq!(CommandLine::of_words(printed.stdout_text().lines()), Ok(command.clone()));
            assert_eq!(command.to_string().parse(), Ok(command));
        }
    }

    #[test]
    fn shell_syntax_is_refused_with_a_form_that_works() {
        for text in
            ["a && b", "a|b", "a >/dev/null", "a \"$B\"", "A=1 b", "! a", "a /run/*.pid", "a ~/b", "a; b"]
        {
            let message = text.parse::<CommandLine>().unwrap_err().to_string();
            let advice = message.split_once("write: ").unwrap().1;
            assert_eq!(advice.parse(), CommandLine::of_words(["sh", "-c", text]));
        }
        assert_eq!("a 'b".parse::<CommandLine>(), Err(InvalidCommand::Unclosed));
    }

    #[test]
    fn the_advised_form_passes_and_fails_with_its_program() {
        for pattern in [
            "PROGRAM http://h/?a=1&b=2",
            "PROGRAM http://h/?a=1&",
            "PROGRAM http://h/a;session=1",
            "PROGRAM host=a;port=1",
            "true && PROGRAM http://h/?a=1&b=2 >/dev/null 2>&1",
            "PROGRAM &>/dev/null",
            "PROGRAM >& /dev/null",
            "true http://h/;PROGRAM",
            "PROGRAM ^a.*b$",
            "[[ PROGRAM == t?ue ]]",
        ] {
            for program in ["true", "false"] {
                let message =
                    pattern.replace("PROGRAM", program).parse::<CommandLine>().unwrap_err().to_string();
                let advised: CommandLine = message.split_once("write: ").unwrap().1.parse().unwrap();
                assert_eq!(
                    advised.run(None, Duration::from_secs(60)).is_ok(),
                    program == "true",
                    "{message}"
                );
            }
        }
        assert!(!"false &".parse::<CommandLine>().unwrap_err().to_string().contains("write: "));
    }
}
