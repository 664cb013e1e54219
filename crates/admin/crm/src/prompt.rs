//! The interactive prompt: line editing, history, completion and colours.

use std::borrow::Cow;
use std::cell::RefCell;
use std::io::{BufRead, Cursor};
use std::os::unix::fs::DirBuilderExt;
use std::path::PathBuf;

use nix::sys::signal::{SigSet, Signal};
use rustyline::completion::Pair;
use rustyline::error::ReadlineError;
use rustyline::highlight::{CmdKind, Highlighter};
use rustyline::history::FileHistory;
use rustyline::{CompletionType, Config};
use sys::signal::SignalFd;

use crate::Error;
use crate::completion::Context;
use crate::input::{Input, split};
use crate::output::{Colour, error, say, warn};
use crate::shell::Shell;

/// The number of commands that the history keeps.
const HISTORY_LENGTH: usize = 1000;
const CONTINUATION_PROMPT: &str = "   > ";

type Editor = rustyline::Editor<Helper, FileHistory>;

thread_local! {
    /// The editor buffers input that is typed ahead, so the answers to questions must be read through it too.
    static EDITOR: RefCell<Option<Editor>> = const { RefCell::new(None) };
}

/// Completes and colours the line that is being typed.
struct Helper {
    context: Context,
    /// The preceding lines of a continued command, without their backslashes.
    head: String,
    colours: bool,
}

impl rustyline::Helper for Helper {}
impl rustyline::validate::Validator for Helper {}

impl rustyline::hint::Hinter for Helper {
    type Hint = String;
}

impl rustyline::completion::Completer for Helper {
    type Candidate = Pair;

    fn complete(
        &self,
        line: &str,
        cursor: usize,
        _: &rustyline::Context<'_>,
    ) -> rustyline::Result<(usize, Vec<Pair>)> {
        let typed = line.get(..cursor).unwrap_or(line);
        let start = typed.rfind([' ', '\t', '\n']).map_or(0, |space| space + 1);
        let (before, word) = typed.split_at(start);
        // Nothing is completed inside quotes.
        let Ok(before) = split(&format!("{}{before}", self.head)) else { return Ok((start, Vec::new())) };
        let pair = |word: String| {
            let space = if word.ends_with([':', '=', '/']) { "" } else { " " };
            Pair { replacement: format!("{word}{space}"), display: word }
        };
        Ok((
            start,
            self.context.candidates(&before, word).into_iter().map(|found| pair(found.word)).collect(),
        ))
    }
}

impl Highlighter for Helper {
    /// Colours the leading words that name levels and a command.
    fn highlight<'l>(&self, line: &'l str, _: usize) -> Cow<'l, str> {
        let mut level = (self.colours && self.head.is_empty()).then(|| self.context.level());
        let paint = |part: &str| {
            if part.trim().is_empty() {
                return part.to_string();
            }
            let found = level.and_then(|level| level.find(part.trim_end()));
            level = found.and_then(|command| command.sublevel());
            if found.is_some() { Colour::Yellow.paint(part) } else { part.to_string() }
        };
        Cow::Owned(line.split_inclusive(' ').map(paint).collect())
    }

    fn highlight_prompt<'b, 's: 'b, 'p: 'b>(&'s self, prompt: &'p str, _: bool) -> Cow<'b, str> {
        if self.colours { Cow::Owned(Colour::Green.paint(prompt)) } else { Cow::Borrowed(prompt) }
    }

    fn highlight_char(&self, _: &str, _: usize, kind: CmdKind) -> bool {
        self.colours && self.head.is_empty() && kind != CmdKind::MoveCursor
    }
}

/// Reads the answer to a question. `None` at the end of the input.
pub(crate) fn read_answer(question: &str) -> Option<String> {
    EDITOR.with_borrow_mut(|editor| {
        let Some(editor) = editor else {
            sys::out!("{question}");
            let mut answer = String::new();
            return (std::io::stdin().lock().read_line(&mut answer).ok()? > 0).then_some(answer);
        };
        editor.set_helper(None);
        loop {
            match editor.readline(question) {
                // Ctrl-C is not an answer: "no" may mean that changes are discarded.
                Err(ReadlineError::Interrupted) => {}
                answer => return answer.ok(),
            }
        }
    })
}

/// The file in which crmsh keeps its history too.
fn history_file() -> Option<PathBuf> {
    Some(crate::settings::user_directory("XDG_CACHE_HOME", ".cache")?.join("history"))
}

fn open_editor() -> rustyline::Result<Editor> {
    let config = Config::builder().completion_type(CompletionType::List).history_ignore_space(true);
    let mut editor = Editor::with_config(config.max_history_size(HISTORY_LENGTH)?.build())?;
    if let Some(path) = history_file() {
        // There is no history before the first session.
        let _ = editor.load_history(&path);
    }
    Ok(editor)
}

fn save_history(editor: &mut Editor) -> rustyline::Result<()> {
    let Some(path) = history_file() else { return Ok(()) };
    if let Some(directory) = path.parent() {
        std::fs::DirBuilder::new().recursive(true).mode(0o700).create(directory)?;
    }
    editor.append_history(&path)
}

/// Reads a command with its continuation lines. Pasted text may hold several commands.
fn read_command(editor: &mut Editor, shell: &Shell) -> rustyline::Result<String> {
    let context = Context::new(shell.levels.clone(), shell.place.clone(), shell.working_copy().cloned());
    editor.set_helper(Some(Helper { context, head: String::new(), colours: shell.colours() }));
    let mut text = editor.readline(&shell.prompt())?;
    let one_line = |text: &str| text.replace("\\\n", "");
    while text.trim_end().ends_with('\\') {
        text = text.trim_end().to_string() + "\n";
        if let Some(helper) = editor.helper_mut() {
            helper.head = one_line(&text) + " ";
        }
        match editor.readline(CONTINUATION_PROMPT) {
            Ok(line) => text.push_str(&line),
            Err(ReadlineError::Eof) => return Err(ReadlineError::Interrupted),
            Err(other) => return Err(other),
        }
    }
    editor.add_history_entry(one_line(&text))?;
    Ok(text)
}

/// Keeps Ctrl-C from ending the process, for example while a pager runs and there are uncommitted changes.
struct InterruptGuard(SignalFd);

impl Drop for InterruptGuard {
    fn drop(&mut self) {
        while self.0.next_signal().is_some() {}
        let _ = SigSet::from(Signal::SIGINT).thread_unblock();
    }
}

/// Runs commands from the terminal until the user leaves, and returns the exit status.
pub(crate) fn run(shell: &mut Shell) -> Result<i32, Error> {
    shell.interactive = true;
    EDITOR.set(Some(open_editor()?));
    let status = loop {
        let read = EDITOR.with_borrow_mut(|editor| editor.as_mut().map(|editor| read_command(editor, shell)));
        match read.unwrap_or(Err(ReadlineError::Eof)) {
            Ok(text) => {
                pacemaker_client::command::begin();
                let guard = shell.has_pending_changes().then(|| SignalFd::new(&[Signal::SIGINT as i32]));
                let _guard = guard.and_then(Result::ok).map(InterruptGuard);
                if let Err(failure) = shell.run_input(&mut Input::Text(Cursor::new(text))) {
                    error(&failure);
                }
            }
            // As in a Unix shell, Ctrl-C discards the line.
            Err(ReadlineError::Interrupted) => {}
            Err(ReadlineError::Io(cause)) if cause.kind() == std::io::ErrorKind::InvalidData => {
                error("the input is not valid UTF-8; check the encoding of the terminal");
            }
            // After a failed commit the session continues, so that the changes can be corrected.
            Err(ReadlineError::Eof) => shell.quit().unwrap_or_else(|failure| error(&failure)),
            Err(failure) => break Err(failure.into()),
        }
        if shell.has_quit {
            say("bye");
            break Ok(0);
        }
    };
    if let Some(Err(failure)) = EDITOR.take().as_mut().map(save_history) {
        warn(&format!("could not save the command history: {failure}"));
    }
    status
}
