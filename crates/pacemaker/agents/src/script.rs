//! A running command of the user's, whose error messages are kept for the log.

use std::io;
use std::os::fd::BorrowedFd;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use event_log::Mask;
use sys::RunError;
use sys::child::{Child, ChildExit};
use sys::poll::{Interest, Poller};
use sys::signal::SIGKILL;

use crate::command_environment::CommandEnvironment;
use crate::command_line::CommandLine;
use crate::log;

const MAX_LOGGED_LINES: usize = 20;
const MAX_LINE_CHARS: usize = 300;
/// A process on a hung mount may outlive SIGKILL.
const KILL_WAIT: Duration = Duration::from_millis(100);

/// Dropping it leaves the command running.
pub(crate) struct Script {
    command: CommandLine,
    child: Child,
    began: Instant,
    timeout: Duration,
}

impl Script {
    /// The command is killed with its process group after `timeout`, for which `Duration::MAX` means never.
    pub fn start(command: &CommandLine, user: Option<&str>, timeout: Duration) -> io::Result<Script> {
        Script::start_in(CommandEnvironment::inherited(), command, user, timeout)
    }

    pub fn start_in(
        environment: CommandEnvironment,
        command: &CommandLine,
        user: Option<&str>,
        timeout: Duration,
    ) -> io::Result<Script> {
        let program = command.program();
        let child = command
            .spawn(user, environment)?
            .start()
            .map_err(|error| io::Error::other(format!("{program}: {error}")))?;

        let script = Script { command: command.clone(), child, began: Instant::now(), timeout };
        for pipe in script.pipes() {
            // Another user could not open /dev/stderr otherwise.
            let _ = rustix::fs::fchmod(pipe, rustix::fs::Mode::from_raw_mode(0o622));
        }
        Ok(script)
    }

    fn pipes(&self) -> impl Iterator<Item = BorrowedFd<'_>> {
        self.child.stdout_fd().into_iter().chain(self.child.stderr_fd())
    }

    /// The result, or `None` if the command still runs after this time.
    pub fn wait(&mut self, time: Duration) -> Option<io::Result<()>> {
        let left = self.timeout.saturating_sub(self.began.elapsed());
        let cause = match self.await_exit(time.min(left)) {
            Ok(Some(ChildExit::Code(0))) => return Some(Ok(())),
            Ok(Some(ChildExit::Code(code))) => format!("exit status {code}"),
            Ok(Some(ChildExit::Signal(signal))) => format!("killed by signal {signal}"),
            Ok(None) if time < left => return None,
            Ok(None) => {
                self.kill();
                RunError::TimedOut(self.timeout).to_string()
            }
            Err(error) => {
                self.kill();
                error.to_string()
            }
        };
        Some(Err(io::Error::other(format!("{}: {cause}", self.command.program()))))
    }

    pub fn finish(&mut self) -> io::Result<()> {
        loop {
            if let Some(result) = self.wait(Duration::from_secs(60)) {
                return result;
            }
        }
    }

    pub fn kill(&mut self) {
        // It may have exited meanwhile.
        let _ = self.child.signal_group(SIGKILL);
        let _ = self.await_exit(KILL_WAIT);
    }

    fn await_exit(&mut self, time: Duration) -> io::Result<Option<ChildExit>> {
        let began = Instant::now();
        let poller = Poller::new()?;
        for source in self.pipes().chain([self.child.exit_fd()]) {
            poller.add(source, 0, Interest::READ)?;
        }

        loop {
            let exit = self.child.try_wait()?;
            self.child.read_output();
            let left = time.saturating_sub(began.elapsed());
            if exit.is_some() || left.is_zero() {
                return Ok(exit);
            }
            poller.wait(&mut Vec::new(), Some(left))?;
        }
    }

    /// Logs the end of its standard error, or of its output if it has failed and written only there.
    pub fn log_messages(&self, id: &str, has_failed: bool) {
        for line in self.messages(has_failed) {
            log::warning(id, &format!("{}: {line}", self.command.program()));
        }
    }

    /// The program and its last line, if it has written one and has exited by itself.
    pub fn last_words(&mut self) -> Option<String> {
        let Ok(Some(ChildExit::Code(_))) = self.child.try_wait() else { return None };
        let line = self.messages(true).pop()?;
        Some(format!("{}: {}", self.command.program(), line.trim()))
    }

    /// The lines are masked now, because no reader of the log can recognise a secret that has been replaced since.
    fn messages(&self, has_failed: bool) -> Vec<String> {
        let mut mask = Mask::default();
        mask.add_parameter("command", &self.command.to_string());
        for word in self.command.words() {
            mask.add_parameter("argument", word);
        }
        // A usage message or a shell's trace repeats the arguments, which must not be logged.
        mask.add(&self.command.words().skip(1).collect::<Vec<_>>().join(" "));

        let is_on_output = has_failed && self.child.stderr().is_empty();
        let text =
            String::from_utf8_lossy(if is_on_output { self.child.stdout() } else { self.child.stderr() });
        let lines: Vec<&str> = text.lines().filter(|line| !line.trim().is_empty()).collect();

        let shown = |line: &&str| {
            mask.apply(line).replace(char::is_control, " ").chars().take(MAX_LINE_CHARS).collect()
        };
        lines[lines.len().saturating_sub(MAX_LOGGED_LINES)..].iter().map(shown).collect()
    }
}

impl Drop for Script {
    /// A daemon that the command has started keeps the pipes, and would get SIGPIPE if nothing read them any more.
    fn drop(&mut self) {
        for pipe in self.pipes() {
            let _ = discard_from(pipe);
        }
    }
}

fn discard_from(pipe: BorrowedFd<'_>) -> io::Result<()> {
    rustix::io::ioctl_fionbio(pipe, false)?;
    let mut command = Command::new("cat");
    command.stdin(pipe.try_clone_to_owned()?).stdout(Stdio::null()).stderr(Stdio::null());
    sys::child::reset_signals(&mut command);

    let mut reader = command.spawn()?;
    std::thread::Builder::new().spawn(move || reader.wait()).map(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_line_explains_an_exit_but_not_a_signal() {
        let last_words = |text: &str| {
            let command = CommandLine::of_words(["sh", "-c", text]).unwrap();
            let mut script = Script::start(&command, None, Duration::from_secs(60)).unwrap();
            assert!(script.finish().is_err());
            script.last_words()
        };

        assert_eq!(last_words("echo checking; echo /srv is full; exit 2").unwrap(), "sh: /srv is full");
        assert_eq!(last_words("exit 2"), None);
        assert_eq!(last_words("echo checking; kill -9 $$"), None);
    }

    #[test]
    fn messages_lose_their_secrets() {
        let text = "echo \"$1 was refused\"; echo 'password: tiger'; echo token=lion; exit 1";
        let command = CommandLine::of_words(["sh", "-c", text, "--password", "hunter2"]).unwrap();
        let mut script = Script::start(&command, None, Duration::from_secs(60)).unwrap();
        assert!(script.finish().is_err());
        assert_eq!(script.messages(true), ["******** was refused", "password: ********", "token=********"]);
    }
}
