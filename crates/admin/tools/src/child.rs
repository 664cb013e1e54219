//! Running an agent to its end, or to the end of its time.

use std::io;
use std::time::{Duration, Instant};

use sys::child::{Child, ChildExit, Spawn};

/// How often a running agent is looked at.
pub(crate) const TICK: Duration = Duration::from_millis(5);
const SIGKILL: i32 = 9;

/// How an agent ended, and what it said; nothing when its time was over, and it was killed. What it leaves running may go
/// on holding its output.
pub(crate) fn run(spawn: &Spawn, limit: Duration) -> io::Result<Option<(ChildExit, Child)>> {
    let mut child = spawn.start()?;
    let deadline = Instant::now() + limit;
    loop {
        // First this, then the output: all that was said before the end is there.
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
            // It ends now or never: there is nobody to tell.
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
    fn what_an_agent_leaves_running_does_not_hold_its_end_up() {
        let limit = Duration::from_secs(20);
        let (exit, child) = run(&shell("sleep 30 & echo started; exit 7"), limit).unwrap().unwrap();
        assert_eq!((exit, child.stdout()), (ChildExit::Code(7), &b"started\n"[..]));
        // It would outlive the test.
        let _ = std::process::Command::new("kill").args(["--", &format!("-{}", child.pid())]).status();
    }

    #[test]
    fn who_takes_too_long_is_stopped() {
        assert!(run(&shell("sleep 30"), Duration::from_millis(50)).unwrap().is_none());
    }
}
