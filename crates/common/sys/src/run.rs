//! Running a program to completion, with a time limit.

use std::io;
use std::time::{Duration, Instant};

use rustix::event::{PollFd, PollFlags, Timespec, poll};

use crate::child::{Child, ChildExit, Spawn};
use crate::{Errno, signal};

/// Reads after the exit. They empty the largest pipe, and still end if a background process keeps writing.
const FINAL_READS: usize = 4;

/// The result of a program that ended in time.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finished {
    pub exit: ChildExit,
    /// Truncated at [`Spawn::output_limit_bytes`], like `stderr`.
    pub stdout: Vec<u8>,
    pub stderr: Vec<u8>,
}

impl Finished {
    pub fn is_success(&self) -> bool {
        self.exit == ChildExit::Code(0)
    }

    /// The exit status, unless a signal ended the program.
    pub fn code(&self) -> Option<i32> {
        match self.exit {
            ChildExit::Code(code) => Some(code),
            ChildExit::Signal(_) => None,
        }
    }

    /// The standard output, with invalid UTF-8 replaced.
    pub fn stdout_text(&self) -> String {
        String::from_utf8_lossy(&self.stdout).into_owned()
    }

    /// The standard error, with invalid UTF-8 replaced.
    pub fn stderr_text(&self) -> String {
        String::from_utf8_lossy(&self.stderr).into_owned()
    }
}

/// Why a program has no result.
#[derive(Debug, thiserror::Error)]
pub enum RunError {
    /// It could not be started or awaited. The kind is `NotFound` if it is not installed.
    #[error(transparent)]
    Io(#[from] io::Error),
    /// It was killed after this time.
    #[error("timed out after {} s", .0.as_secs_f64())]
    TimedOut(Duration),
}

impl From<RunError> for io::Error {
    fn from(error: RunError) -> io::Error {
        match error {
            RunError::Io(error) => error,
            RunError::TimedOut(_) => io::Error::new(io::ErrorKind::TimedOut, error),
        }
    }
}

impl Spawn {
    /// Runs the program until it exits, or kills it with its process group after `timeout`. `Duration::MAX` means no limit.
    /// Processes that it leaves in the background do not delay the result, even if they keep its output open.
    pub fn run(&self, timeout: Duration) -> Result<Finished, RunError> {
        self.start()?.finish(timeout)
    }
}

impl Child {
    /// The second half of [`Spawn::run`], for a caller that does other work after the start.
    pub fn finish(mut self, timeout: Duration) -> Result<Finished, RunError> {
        let result = collect(&mut self, timeout);
        if result.is_err() {
            // The first error is the one to report. A process on a hung mount may outlive SIGKILL, so it is not awaited.
            let _ = self.signal_group(signal::SIGKILL);
            self.reap_in_background();
        }
        result
    }
}

fn collect(child: &mut Child, timeout: Duration) -> Result<Finished, RunError> {
    let began = Instant::now();
    loop {
        if let Some(exit) = child.try_wait().map_err(io::Error::from)? {
            for _ in 0..FINAL_READS {
                child.read_output();
            }
            return Ok(Finished { exit, stdout: child.stdout().to_vec(), stderr: child.stderr().to_vec() });
        }

        let left = timeout.checked_sub(began.elapsed()).ok_or(RunError::TimedOut(timeout))?;
        wait_for_output_or_exit(child, left)?;
        child.read_output();
    }
}

fn wait_for_output_or_exit(child: &Child, timeout: Duration) -> io::Result<()> {
    let open = [Some(child.exit_fd()), child.stdout_fd(), child.stderr_fd()].into_iter().flatten();
    let mut watched: Vec<_> = open.map(|fd| PollFd::from_borrowed_fd(fd, PollFlags::IN)).collect();
    match poll(&mut watched, Timespec::try_from(timeout).ok().as_ref()) {
        Ok(_) | Err(Errno::INTR) => Ok(()),
        Err(error) => Err(error.into()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const AMPLE: Duration = Duration::from_secs(60);

    fn shell(script: &str) -> Spawn {
        Spawn::new("/bin/sh").args(["-c", script])
    }

    #[test]
    fn output_larger_than_a_pipe_arrives_whole() {
        let finished = shell("head -c 200000 /dev/zero; echo no >&2; exit 3").run(Duration::MAX).unwrap();
        assert_eq!(finished.code(), Some(3));
        assert_eq!(finished.stdout.len(), 200_000);
        assert_eq!(finished.stderr_text(), "no\n");
    }

    #[test]
    fn a_background_process_does_not_delay_the_result() {
        let finished = shell("sleep 100 & echo $$").run(AMPLE).unwrap();
        assert!(finished.is_success());
        signal::kill_group(finished.stdout_text().trim().parse().unwrap(), signal::SIGKILL).unwrap();
    }

    #[test]
    fn the_timeout_applies_whatever_the_program_does_with_its_output() {
        for script in ["exec sleep 100", "exec yes", "exec sleep 100 >&- 2>&-"] {
            let result = shell(script).run(Duration::from_millis(50));
            assert!(matches!(result, Err(RunError::TimedOut(_))), "{script}");
        }
    }

    #[test]
    fn a_foreground_program_stays_in_the_process_group() {
        let finished = shell("cut -d' ' -f5 /proc/self/stat").in_foreground().run(AMPLE).unwrap();
        let own = std::fs::read_to_string("/proc/self/stat").unwrap();
        assert_eq!(Some(finished.stdout_text().trim()), own.split(' ').nth(4));
    }

    #[test]
    fn a_missing_program_is_not_found() {
        let error = Spawn::new("/no/such/program").run(AMPLE).unwrap_err();
        assert_eq!(io::Error::from(error).kind(), io::ErrorKind::NotFound);
    }
}
