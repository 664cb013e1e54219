//! Agents that an earlier daemon on this node left running in the middle of a change. Until such an agent exits, its
//! resource's state is unknown: a probe would find it stopped, and another node would start it too. Operations on the
//! resource therefore wait for that agent, at most until its timeout.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use base::Task;
use executor::Operation;
use sys::child::Spawn;

use crate::state_file;

pub const DIRECTORY: &str = "/run/relevo/unfinished";
/// Waits for process `$1` to exit, killing it and its children once the host's uptime reaches `$2` seconds; then executes
/// the remaining arguments. A zombie counts as exited.
const AFTER: &str = r#"p=$1 until=$2; shift 2
echo "waiting for process $p, which a previous pacemakerd started for this resource" >&2
while grep -q '^State:.[^ZX]' "/proc/$p/status" 2>/dev/null; do
    read -r up rest < /proc/uptime
    if [ "${up%.*}" -ge "$until" ]; then
        echo "process $p exceeded its operation timeout: killing it" >&2
        kill -s KILL -- "-$p"
    fi
    sleep 0.1
done
exec "$@""#;

/// The recorded agents: one file per resource, below `/run`.
#[derive(Debug, Default)]
pub struct InheritedAgents {
    directory: PathBuf,
    /// The agents left running by a previous daemon, by resource.
    left: BTreeMap<String, Left>,
}

/// An agent left running by a previous daemon.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Left {
    process: Process,
    /// Its deadline, in seconds since boot.
    until_s: u64,
}

impl Left {
    fn read(text: &str) -> Option<Left> {
        let mut numbers = text.split_whitespace().map(str::parse::<u64>);
        let pid = i32::try_from(numbers.next()?.ok()?).ok()?;
        let began = numbers.next()?.ok()?;
        let until_s = numbers.next().map_or(Some(u64::MAX >> 1), Result::ok)?;
        Some(Left { process: Process { pid, began }, until_s })
    }
}

/// Identifies a process, even if its PID is reused later.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Process {
    pid: i32,
    /// Start time, in clock ticks since boot.
    began: u64,
}

impl Process {
    /// `None` if the process has exited.
    fn of(pid: i32) -> Option<Process> {
        let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
        // The preceding command name may contain any character, including parentheses.
        let mut fields = stat.rsplit_once(')')?.1.split_whitespace();
        let is_over = matches!(fields.next()?, "Z" | "X");
        let began = fields.nth(18)?.parse().ok()?;
        (!is_over).then_some(Process { pid, began })
    }

    fn runs(self) -> bool {
        Process::of(self.pid) == Some(self)
    }
}

/// Whether an operation changes where its resource runs.
fn changes_something(operation: &Operation) -> bool {
    !matches!(
        operation.task,
        Task::Monitor | Task::Status | Task::Notify | Task::MetaData | Task::ValidateAll
    )
}

impl InheritedAgents {
    /// Reads the records left by a previous daemon.
    pub fn read(directory: &Path) -> InheritedAgents {
        let mut left = BTreeMap::new();
        for file in fs::read_dir(directory).into_iter().flatten().flatten() {
            let name = file.file_name().into_string().unwrap_or_default();
            let found = fs::read_to_string(file.path()).ok().and_then(|text| Left::read(&text));
            match found.filter(|found| found.process.runs()) {
                Some(found) => drop(left.insert(name.replace("%2f", "/"), found)),
                None => drop(fs::remove_file(file.path())),
            }
        }
        InheritedAgents { directory: directory.to_path_buf(), left }
    }

    fn file_of(&self, resource: &str) -> PathBuf {
        self.directory.join(resource.replace('/', "%2f"))
    }

    /// The agent that must exit before any operation on this resource runs.
    pub fn of(&mut self, resource: &str) -> Option<Left> {
        let left = *self.left.get(resource)?;
        if left.process.runs() {
            return Some(left);
        }
        self.left.remove(resource);
        None
    }

    /// Records that an agent has started.
    pub fn begun(&self, operation: &Operation, pid: i32) {
        let process = Process::of(pid).filter(|_| changes_something(operation));
        if let Some(Process { pid, began }) = process {
            // If the file cannot be written, the only loss is that a restarted daemon does not wait for this agent.
            let until_s = uptime_s().saturating_add(operation.timeout_ms.div_ceil(1_000));
            let _ =
                state_file::write(&self.file_of(&operation.resource), &format!("{pid} {began} {until_s}\n"));
        }
    }

    /// Records that an agent has exited.
    pub fn ended(&self, operation: &Operation) {
        if changes_something(operation) {
            let _ = fs::remove_file(self.file_of(&operation.resource));
        }
    }
}

/// How long the host has been up.
fn uptime_s() -> u64 {
    let text = fs::read_to_string("/proc/uptime").unwrap_or_default();
    text.split('.').next().and_then(|seconds| seconds.parse().ok()).unwrap_or(0)
}

/// Wraps a command so that it runs after the inherited agent has exited.
pub fn after(left: Left, mut spawn: Spawn) -> Spawn {
    let program = std::mem::replace(&mut spawn.program, "/bin/sh".into());
    let (pid, until_s) = (left.process.pid.to_string(), left.until_s.to_string());
    let before = ["-c".into(), AFTER.into(), "sh".into(), pid.into(), until_s.into(), program.into()];
    spawn.args.splice(0..0, before);
    spawn
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, Instant};

    use super::*;

    #[test]
    fn a_restarted_daemon_waits_for_inherited_agents() {
        let directory = std::env::temp_dir().join(format!("relevo-unfinished-{}", std::process::id()));
        let _ = fs::remove_dir_all(&directory);
        let order = |name: &str| {
            let text =
                format!("<rsc_op operation='{name}'><primitive id='a/b' class='ocf' type='x'/></rsc_op>");
            Operation::read(xml::Document::parse(&text).unwrap().root_element()).unwrap()
        };
        let first = InheritedAgents::read(&directory);
        let mut agent = Spawn::new("/bin/sleep").arg("0.5").start().unwrap();
        first.begun(&order("monitor"), agent.pid());
        assert_eq!(InheritedAgents::read(&directory).of("a/b"), None);
        first.begun(&order("start"), agent.pid());

        let mut next = InheritedAgents::read(&directory);
        let left = next.of("a/b").unwrap();
        assert_eq!((left.process.pid, next.of("other")), (agent.pid(), None));
        let start = Instant::now();
        let mut probe = after(left, Spawn::new("/bin/echo").arg("a 'b'")).start().unwrap();
        while probe.try_wait().unwrap().is_none() {
            std::thread::sleep(Duration::from_millis(5));
        }
        probe.read_output();
        assert_eq!(probe.stdout(), b"a 'b'\n");
        assert!(start.elapsed() >= Duration::from_millis(300), "it did not wait");
        assert!(agent.try_wait().unwrap().is_some());
        assert_eq!(next.of("a/b"), None);
        next.ended(&order("start"));
        assert_eq!(fs::read_dir(&directory).unwrap().count(), 0);
        fs::remove_dir_all(directory).unwrap();

        // A hung agent is killed with its children when its timeout expires.
        let mut agent = Spawn::new("/bin/sh").arg("-c").arg("sleep 60 & wait").start().unwrap();
        let process = Process::of(agent.pid()).unwrap();
        let mut probe =
            after(Left { process, until_s: uptime_s() }, Spawn::new("/bin/true")).start().unwrap();
        let start = Instant::now();
        while probe.try_wait().unwrap().is_none() && start.elapsed() < Duration::from_secs(20) {
            std::thread::sleep(Duration::from_millis(5));
        }
        assert!(agent.try_wait().unwrap().is_some(), "it hangs on");
    }
}
