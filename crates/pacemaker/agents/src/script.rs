//! A running command of the user's, whose error messages are kept for the log.

use std::io;
use std::os::fd::BorrowedFd;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

use sys::RunError;
use sys::child::{Child, ChildExit};
use sys::poll::{Interest, Poller};
use sys::signal::SIGKILL;

use crate::command_line::CommandLine;
use crate::log;

const MAX_LOGGED_LINES: usize = 20;
const MAX_LINE_CHARS: usize = 300;
/// A process on a hung mount may outlive SIGKILL.
const KILL_WAIT: Duration = Duration::from_millis(100);

/// Dropping it leaves the command running.
pub(crate) struct Script {
    program: String,
    child: Child,
    began: Instant,
    timeout: Duration,
}

impl Script {
    /// The command is killed with its process group after `timeout`, for which `Duration::MAX` means never.
    pub fn start(command: &CommandLine, user: Option<&str>, timeout: Duration) -> io::Result<Script> {
        let program = command.program().to_string();
        let child =
            command.spawn(user)?.start().map_err(|error| io::Error::other(format!("{program}: {error}")))?;

        let script = Script { program, child, began: Instant::now(), timeout };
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
        Some(Err(io::Error::other(format!("{}: {cause}", self.program))))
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

    /// Logs the end of its standard error, or of its output if it has failed and written only there. Returns the last line.
    pub fn log_messages(&self, id: &str, has_failed: bool) -> Option<String> {
        let is_on_output = has_failed && self.child.stderr().is_empty();
        let text =
            String::from_utf8_lossy(if is_on_output { self.child.stdout() } else { self.child.stderr() });
        let lines: Vec<&str> = text.lines().filter(|line| !line.trim().is_empty()).collect();

        let mut last = None;
        for line in &lines[lines.len().saturating_sub(MAX_LOGGED_LINES)..] {
            let line: String = line.replace(char::is_control, " ").chars().take(MAX_LINE_CHARS).collect();
            log::warning(id, &format!("{}: {line}", self.program));
            last = Some(line);
        }
        last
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
