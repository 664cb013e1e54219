//! Runs an agent with a timeout.

use std::io;
use std::time::{Duration, Instant};

use sys::child::{Child, ChildExit, Spawn};

/// The polling interval.
pub(crate) const TICK: Duration = Duration::from_millis(5);
const SIGKILL: i32 = 9;

/// The agent's exit status and output, or `None` if it timed out and was killed. Processes that the agent leaves running may
/// keep its output open.
pub(crate) fn run(spawn: &Spawn, limit: Duration) -> io::Result<Option<(ChildExit, Child)>> {
    let mut child = spawn.start()?;
    let deadline = Instant::now() + limit;
    loop {
        // Check for the exit before reading, so that all output written before the exit is read.
        let exit = child.try_wait()?;
        let mut known = None;
        while known != Some(child.output_total_bytes()) {
            known = Some(child.output_total_bytes());
            child.read_output();
        }
        if let Some(exit) = exit {
            return Ok(Some((exit, child)));
        }
        if Instant::now() >= deadline {
            // A failure to kill it cannot be handled here.
            let _ = child.signal_group(SIGKILL);
            return Ok(None);
        }
        std::thread::sleep(TICK);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shell(script: &str) -> Spawn {
        Spawn::new("/bin/sh").arg("-c").arg(script)
    }

    #[test]
    fn background_processes_do_not_delay_an_agents_result() {
        let limit = Duration::from_secs(20);
        let (exit, child) = run(&shell("sleep 30 & echo started; exit 7"), limit).unwrap().unwrap();
        assert_eq!((exit, child.stdout()), (ChildExit::Code(7), &b"started\n"[..]));
        // The process would outlive the test.
        let _ = std::process::Command::new("kill").args(["--", &format!("-{}", child.pid())]).status();
    }

    #[test]
    fn an_agent_is_killed_at_its_timeout() {
        assert!(run(&shell("sleep 30"), Duration::from_millis(50)).unwrap().is_none());
    }
}
