//! Standard output and standard error for command-line programs.
//!
//! The standard library's `println!` panics when the write fails, and a discarded result hides a full disk. Writes
//! through this module never panic. The first failure on standard output is remembered, and the program's `main` reports
//! it ([`failure`]). A closed pipe, as in `… | head`, is not a failure. Errors on standard error are ignored, because there
//! is nowhere left to report them.

use std::io::{self, ErrorKind, Write};
use std::sync::OnceLock;

static FIRST_ERROR: OnceLock<io::Error> = OnceLock::new();

/// Writes to standard output and flushes it.
pub fn write(bytes: &[u8]) {
    // After a failure the output has a gap, and text that follows the gap would hide it.
    if is_closed() {
        return;
    }
    let mut stdout = io::stdout().lock();
    note(stdout.write_all(bytes).and_then(|()| stdout.flush()));
}

/// Writes to standard error.
pub fn write_error(bytes: &[u8]) {
    let _ = io::stderr().lock().write_all(bytes);
}

/// Records the result of a write to a file that takes the place of standard output.
pub fn note(result: io::Result<()>) {
    if let Err(error) = result {
        FIRST_ERROR.get_or_init(|| error);
    }
}

/// Whether output can no longer be delivered. A program that prints in a loop ends when this is true.
pub fn is_closed() -> bool {
    FIRST_ERROR.get().is_some()
}

/// The reason why output was lost, unless the reader closed its pipe.
pub fn failure() -> Option<&'static io::Error> {
    FIRST_ERROR.get().filter(|error| error.kind() != ErrorKind::BrokenPipe)
}

/// Standard output as a writer that goes through [`write()`] and therefore never returns an error.
#[derive(Debug, Clone, Copy)]
pub struct Stdout;

impl Write for Stdout {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        write(bytes);
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Like `print!`, through [`console`](crate::console).
#[macro_export]
macro_rules! out {
    ($($format:tt)+) => { $crate::console::write(::std::format!($($format)+).as_bytes()) };
}

/// Like `println!`, through [`console`](crate::console).
#[macro_export]
macro_rules! outln {
    ($($format:tt)+) => { $crate::console::write((::std::format!($($format)+) + "\n").as_bytes()) };
}

/// Like `eprint!`, through [`console`](crate::console).
#[macro_export]
macro_rules! err {
    ($($format:tt)+) => { $crate::console::write_error(::std::format!($($format)+).as_bytes()) };
}

/// Like `eprintln!`, through [`console`](crate::console).
#[macro_export]
macro_rules! errln {
    ($($format:tt)+) => { $crate::console::write_error((::std::format!($($format)+) + "\n").as_bytes()) };
}

/// Writes a prompt and reads one line of standard input; `None` at its end. On a terminal, a line that is not `shown` is not
/// echoed.
pub fn ask(prompt: &mut impl Write, question: &str, shown: bool) -> Option<String> {
    use rustix::termios::{LocalModes, OptionalActions, tcgetattr, tcsetattr};
    let stdin = io::stdin();
    let saved = tcgetattr(&stdin).ok().filter(|_| !shown);
    if let Some(saved) = &saved {
        let mut quiet = saved.clone();
        quiet.local_modes.remove(LocalModes::ECHO);
        // Turn echo off before the prompt, without discarding input that was typed ahead.
        let _ = tcsetattr(&stdin, OptionalActions::Drain, &quiet);
    }
    let _ = write!(prompt, "{question}").and_then(|()| prompt.flush());
    let mut line = String::new();
    let read = stdin.read_line(&mut line);
    if let Some(saved) = saved {
        let _ = tcsetattr(&stdin, OptionalActions::Drain, &saved);
        let _ = writeln!(prompt);
    }
    matches!(read, Ok(1..)).then(|| line.trim_end_matches(['\n', '\r']).to_string())
}
