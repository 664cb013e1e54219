//! Starts, inspects and ends the watcher of a resource, or that of the network.
//!
//! The watcher holds a lock on its PID file. As a heartbeat it sets the file's modification time to the monotonic time by
//! which it will do so again; unlike the content of a file, that is never seen half written.

use std::fs::{self, File, TryLockError};
use std::io::{self, Read, Write};
use std::net::IpAddr;
use std::os::fd::AsFd;
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::{Duration, Instant, SystemTime};

use sys::poll::{Interest, wait_one};
use sys::signal::{SIGKILL, SIGTERM};

const DIRECTORY: &str = "/run/relevo-healthcheck";
const ADDRESSES_EXTENSION: &str = "addresses";
/// A start does not wait longer for the first result.
const FIRST_RESULT_WAIT: Duration = Duration::from_secs(10);
/// The time that a watcher gets to react, to SIGTERM or after the whole node has stalled.
const GRACE: Duration = Duration::from_secs(2);
const POLL: Duration = Duration::from_millis(5);

fn monotonic_time() -> SystemTime {
    SystemTime::UNIX_EPOCH + Duration::from_millis(sys::clock::monotonic_ms())
}

/// The virtual IPs of all watchers on this node.
pub(super) fn announced_addresses() -> Vec<IpAddr> {
    let mut all = Vec::new();
    for path in fs::read_dir(DIRECTORY).into_iter().flatten().flatten().map(|entry| entry.path()) {
        if path.extension().is_some_and(|extension| extension == ADDRESSES_EXTENSION) {
            all.extend(
                fs::read_to_string(path)
                    .unwrap_or_default()
                    .lines()
                    .filter_map(|line| line.parse::<IpAddr>().ok()),
            );
        }
    }
    all
}

/// It exists while a check fails and the cluster has not been told. It is empty, so that it fits into a full file system.
pub(super) fn unpublished_path(id: &str) -> PathBuf {
    Path::new(DIRECTORY).join(format!("{id}.unpublished"))
}

/// Ends the wait of [`Process::start`].
pub(crate) fn report_ready() {
    // After a slow first check, the start no longer waits for this.
    sys::signal::ignore_sigpipe();
    let _ = io::stdout().write_all(b"\n");
}

pub(crate) struct Heartbeat(File);

impl Heartbeat {
    pub fn promise_next_within(&self, time: Duration) -> io::Result<()> {
        self.0.set_modified(monotonic_time() + time)
    }
}

pub(crate) struct Process {
    pid_file: PathBuf,
}

impl Process {
    pub fn of(id: &str) -> Process {
        Process { pid_file: Path::new(DIRECTORY).join(format!("{id}.pid")) }
    }

    /// Makes the calling process the watcher.
    pub fn register(&self) -> io::Result<Heartbeat> {
        let mut file = File::options().write(true).open(&self.pid_file)?;
        file.lock()?;
        file.write_all(std::process::id().to_string().as_bytes())?;
        Ok(Heartbeat(file))
    }

    pub fn set_announced(&self, addresses: &[IpAddr]) -> io::Result<()> {
        let lines: Vec<String> = addresses.iter().map(ToString::to_string).collect();
        sys::file::replace(
            &self.pid_file.with_extension(ADDRESSES_EXTENSION),
            lines.join("\n").as_bytes(),
            0o644,
        )
    }

    fn pid(&self) -> Option<i32> {
        fs::read_to_string(&self.pid_file).ok()?.parse().ok().filter(|pid| *pid > 1)
    }

    pub fn running_pid(&self) -> Option<i32> {
        self.pid().filter(|_| self.is_running().unwrap_or(false))
    }

    /// Whether it has been started and not stopped since, even if it has exited.
    pub fn is_started(&self) -> bool {
        self.pid_file.exists()
    }

    pub fn is_running(&self) -> io::Result<bool> {
        let file = match File::open(&self.pid_file) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
            other => other?,
        };
        match file.try_lock_shared() {
            Ok(()) => Ok(false),
            Err(TryLockError::WouldBlock) => Ok(true),
            Err(TryLockError::Error(error)) => Err(error),
        }
    }

    fn is_overdue(&self) -> bool {
        self.pid_file.metadata().and_then(|file| file.modified()).is_ok_and(|due| due < monotonic_time())
    }

    pub fn is_hung(&self) -> bool {
        if !self.is_overdue() {
            return false;
        }
        std::thread::sleep(GRACE);
        self.is_overdue()
    }

    /// Whether it runs and certainly needs no replacement.
    pub fn is_working(&self) -> bool {
        self.is_running().unwrap_or(false) && !self.is_overdue() && !self.is_outdated()
    }

    /// Whether an upgrade has replaced the program that the watcher runs.
    pub fn is_outdated(&self) -> bool {
        let program = self.pid().and_then(|pid| fs::read_link(format!("/proc/{pid}/exe")).ok());
        program.is_some_and(|path| path != sys::child::own_program())
    }

    /// Runs this action of the agent as the watcher.
    ///
    /// With `is_replacement`, the first passed check counts at once. Otherwise a node that was healthy all along would be
    /// uncertain for a while, and an address of the legacy layout could move.
    pub fn start(&self, action: &str, is_replacement: bool) -> io::Result<()> {
        if self.is_running()? {
            return Ok(());
        }
        fs::create_dir_all(DIRECTORY)?;
        File::create(&self.pid_file)?;

        let (mut ready, output) = io::pipe()?;
        Command::new(sys::child::own_program())
            .args([super::AGENT.name, action])
            .envs(is_replacement.then_some(("OCF_RESKEY_trust_first", "true")))
            .process_group(0)
            .current_dir("/")
            .stdin(Stdio::null())
            .stdout(output)
            .stderr(Stdio::null())
            .spawn()?;

        let began = Instant::now();
        wait_one(ready.as_fd(), Interest::READ, Some(FIRST_RESULT_WAIT))?;
        if began.elapsed() >= FIRST_RESULT_WAIT && self.is_running()? {
            return Ok(());
        }
        ready
            .read_exact(&mut [0])
            .map_err(|_| io::Error::other("the process that runs the checks has exited"))
    }

    pub fn stop(&self) -> io::Result<()> {
        let began = Instant::now();
        while self.is_running()? {
            match self.pid() {
                // The process may have exited meanwhile.
                Some(pid) if began.elapsed() < GRACE => drop(sys::signal::kill(pid, SIGTERM)),
                Some(pid) => kill_with_check(pid),
                None => {}
            }
            std::thread::sleep(POLL);
        }

        // The watcher may never have run.
        let _ = fs::remove_file(self.pid_file.with_extension(ADDRESSES_EXTENSION));
        let _ = fs::remove_file(&self.pid_file);
        Ok(())
    }
}

/// A running check has its own process group, and without the watcher nothing would enforce its timeout.
fn kill_with_check(pid: i32) {
    let children = fs::read_to_string(format!("/proc/{pid}/task/{pid}/children")).unwrap_or_default();
    let _ = sys::signal::kill(pid, SIGKILL);
    for child in children.split_whitespace().filter_map(|text| text.parse().ok()) {
        let _ = sys::signal::kill_group(child, SIGKILL);
    }
}
