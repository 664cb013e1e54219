//! Child processes: own process group, output limits, exit through a pidfd.

use crate::{Errno, Result, exec, signal};
use rustix::process::{PidfdFlags, WaitId, WaitIdOptions, pidfd_open, waitid};
use std::ffi::{CString, OsString};
use std::io;
use std::os::fd::{AsFd, BorrowedFd, OwnedFd};
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, Stdio};

/// The path of this program, or of its replacement if it was upgraded while running.
pub fn own_program() -> PathBuf {
    replaced(std::env::current_exe().unwrap_or_else(|_| "/usr/sbin/relevo".into()))
}

/// The program that is running, even if it has been upgraded since.
pub const RUNNING_PROGRAM: &str = "/proc/self/exe";

/// Gives a process of [`RUNNING_PROGRAM`] the name in its first argument, because process monitors would list it as `exe`.
pub fn name_after_first_argument() {
    if rustix::param::linux_execfn().to_bytes() != RUNNING_PROGRAM.as_bytes() {
        return;
    }
    if let Some(name) =
        std::env::args_os().next().and_then(|name| CString::new(name.into_encoded_bytes()).ok())
    {
        // The name is only shown.
        let _ = rustix::thread::set_name(&name);
    }
}

/// The kernel appends this to the path of a running program whose file has been replaced.
const REPLACED: &str = " (deleted)";

fn replaced(path: PathBuf) -> PathBuf {
    path.to_str().and_then(|text| text.strip_suffix(REPLACED)).map(PathBuf::from).unwrap_or(path)
}

/// Whether a process runs a program whose file has been replaced since its start.
pub fn runs_replaced_program(pid: u32) -> bool {
    std::fs::read_link(format!("/proc/{pid}/exe"))
        .is_ok_and(|path| path.to_string_lossy().ends_with(REPLACED))
}

/// Where a child's output goes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Output {
    /// Collected by [`Child::read_output`], with standard output and standard error kept separate.
    #[default]
    Collect,
    /// /dev/null.
    Discard,
    /// Inherited from this process.
    Inherit,
}

/// How to start a program.
#[derive(Clone, Debug, Default)]
pub struct Spawn {
    pub program: PathBuf,
    pub args: Vec<OsString>,
    /// The whole environment if `clear_environment`, else additions to ours.
    pub environment: Vec<(OsString, OsString)>,
    pub clear_environment: bool,
    /// Variables to remove from the inherited environment.
    pub removed_environment: Vec<OsString>,
    pub directory: Option<PathBuf>,
    /// Data for standard input, written in one call and so limited to a pipe's 64 KiB. If unset, /dev/null is used.
    pub stdin: Option<Vec<u8>>,
    pub output: Output,
    /// Bytes kept of each stream; the rest is read and thrown away.
    pub output_limit_bytes: usize,
    /// Run as this user and group.
    pub user: Option<(u32, u32)>,
    /// See [`Spawn::in_foreground`].
    pub is_foreground: bool,
}

/// Default number of bytes kept of each stream.
pub const DEFAULT_OUTPUT_LIMIT_BYTES: usize = 256 * 1024;
/// Maximum size of standard input: the capacity of a pipe.
pub const MAX_STDIN_BYTES: usize = 64 * 1024;
/// Bytes read per stream and [`Child::read_output`] call.
const READ_BUDGET_BYTES: usize = 256 * 1024;

/// Makes the program start with no signals blocked and SIGPIPE at its default. The signal mask is inherited, so a child of a
/// process that uses [`crate::SignalFd`] would otherwise never receive SIGTERM or SIGCHLD.
pub fn reset_signals(command: &mut Command) {
    // SAFETY: the closure runs between fork and exec and calls only async-signal-safe functions.
    unsafe {
        command.pre_exec(|| {
            let mut set = std::mem::MaybeUninit::uninit();
            libc::sigemptyset(set.as_mut_ptr());
            libc::sigprocmask(libc::SIG_SETMASK, set.as_ptr(), std::ptr::null_mut());
            libc::signal(libc::SIGPIPE, libc::SIG_DFL);
            Ok(())
        });
    }
}

impl Spawn {
    pub fn new(program: impl Into<PathBuf>) -> Spawn {
        Spawn { program: program.into(), output_limit_bytes: DEFAULT_OUTPUT_LIMIT_BYTES, ..Spawn::default() }
    }

    pub fn arg(mut self, arg: impl Into<OsString>) -> Spawn {
        self.args.push(arg.into());
        self
    }

    pub fn args(mut self, args: impl IntoIterator<Item = impl Into<OsString>>) -> Spawn {
        self.args.extend(args.into_iter().map(Into::into));
        self
    }

    /// Keeps the program in this process group, so that it can use the terminal and Ctrl-C ends it too. Signals from this
    /// process then reach only the program itself.
    pub fn in_foreground(mut self) -> Spawn {
        self.is_foreground = true;
        self
    }

    pub fn env(mut self, key: impl Into<OsString>, value: impl Into<OsString>) -> Spawn {
        self.environment.push((key.into(), value.into()));
        self
    }

    pub fn without_env(mut self, key: impl Into<OsString>) -> Spawn {
        self.removed_environment.push(key.into());
        self
    }

    /// Starts the program as leader of a new process group, with default signal handling and an empty signal mask.
    pub fn start(&self) -> io::Result<Child> {
        self.spawn(self.command()?, None)
    }

    /// Like [`Spawn::start`], for event loops: does not wait until the program is loaded, which takes for ever on a hung
    /// mount. If it cannot be loaded, the child exits and [`Child::take_launch_error`] says why.
    pub fn launch(&self) -> io::Result<Child> {
        let mut command = self.command()?;
        let errors = exec::without_waiting(&mut command, self)?;
        self.spawn(command, Some(errors))
    }

    fn command(&self) -> io::Result<Command> {
        let mut command = Command::new(&self.program);
        command.args(&self.args);
        if !self.is_foreground {
            command.process_group(0);
        }
        reset_signals(&mut command);
        if self.clear_environment {
            command.env_clear();
        }
        for key in &self.removed_environment {
            command.env_remove(key);
        }
        command.envs(self.environment.iter().map(|(k, v)| (k, v)));
        if let Some(directory) = &self.directory {
            command.current_dir(directory);
        }
        if let Some((uid, gid)) = self.user {
            command.uid(uid).gid(gid);
        }
        let sink = || match self.output {
            Output::Collect => Stdio::piped(),
            Output::Discard => Stdio::null(),
            Output::Inherit => Stdio::inherit(),
        };
        command.stdout(sink()).stderr(sink());
        command.stdin(self.stdin_for_child()?);
        Ok(command)
    }

    fn spawn(&self, mut command: Command, launch_errors: Option<OwnedFd>) -> io::Result<Child> {
        let mut child = command.spawn()?;
        let pid = child.id() as i32;
        let raw = rustix::process::Pid::from_raw(pid).ok_or(Errno::SRCH)?;
        let pidfd = pidfd_open(raw, PidfdFlags::empty())?;
        let stream = |fd: Option<OwnedFd>| -> Result<Stream> {
            if let Some(fd) = &fd {
                rustix::io::ioctl_fionbio(fd, true)?;
            }
            Ok(Stream { fd, kept: Vec::new(), total_bytes: 0 })
        };
        Ok(Child {
            pid,
            pidfd,
            stdout: stream(child.stdout.take().map(OwnedFd::from))?,
            stderr: stream(child.stderr.take().map(OwnedFd::from))?,
            limit: self.output_limit_bytes,
            exit: None,
            launch_errors,
            leads_group: !self.is_foreground,
        })
    }

    fn stdin_for_child(&self) -> io::Result<Stdio> {
        let Some(bytes) = &self.stdin else { return Ok(Stdio::null()) };
        if bytes.len() > MAX_STDIN_BYTES {
            return Err(io::Error::from(Errno::TOOBIG));
        }
        let (read, write) = rustix::pipe::pipe_with(rustix::pipe::PipeFlags::CLOEXEC)?;
        rustix::io::ioctl_fionbio(&write, true)?;
        let mut rest = bytes.as_slice();
        while !rest.is_empty() {
            let n = rustix::io::write(&write, rest)?;
            rest = rest.get(n..).unwrap_or_default();
        }
        Ok(Stdio::from(read))
    }
}

/// How a child ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ChildExit {
    Code(i32),
    Signal(i32),
}

#[derive(Debug)]
struct Stream {
    fd: Option<OwnedFd>,
    kept: Vec<u8>,
    total_bytes: u64,
}

impl Stream {
    /// Reads the available data. Returns true at the end of the stream.
    fn drain(&mut self, limit: usize) -> bool {
        let mut buffer = [0u8; 16 * 1024];
        let mut budget = READ_BUDGET_BYTES;
        while budget > 0 {
            let Some(fd) = &self.fd else { return true };
            match rustix::io::read(fd, &mut buffer) {
                Ok(0) => self.fd = None,
                Ok(n) => {
                    budget = budget.saturating_sub(n);
                    self.total_bytes += n as u64;
                    let room = limit.saturating_sub(self.kept.len()).min(n);
                    self.kept.extend_from_slice(buffer.get(..room).unwrap_or_default());
                }
                Err(Errno::AGAIN) => return false,
                Err(Errno::INTR) => {}
                Err(_) => self.fd = None,
            }
        }
        false
    }
}

/// A running child. Dropping it does not kill the process. Only one from [`Spawn::launch`] is then reaped when it exits.
#[derive(Debug)]
pub struct Child {
    pid: i32,
    pidfd: OwnedFd,
    stdout: Stream,
    stderr: Stream,
    limit: usize,
    exit: Option<ChildExit>,
    launch_errors: Option<OwnedFd>,
    leads_group: bool,
}

impl Drop for Child {
    fn drop(&mut self) {
        if self.launch_errors.is_some() {
            self.reap_in_background();
        }
    }
}

impl Child {
    pub(crate) fn reap_in_background(&mut self) {
        if self.try_wait() != Ok(None) {
            return;
        }
        // Without a descriptor or a thread, a zombie remains.
        if let Ok(pidfd) = self.pidfd.try_clone() {
            let reap = move || waitid(WaitId::PidFd(pidfd.as_fd()), WaitIdOptions::EXITED).is_ok();
            let _ = std::thread::Builder::new().spawn(reap);
        }
    }

    /// Process id, also the id of its process group.
    pub fn pid(&self) -> i32 {
        self.pid
    }

    /// Readable once the process has ended.
    pub fn exit_fd(&self) -> BorrowedFd<'_> {
        self.pidfd.as_fd()
    }

    /// Descriptor of the collected standard output, until its end was read.
    pub fn stdout_fd(&self) -> Option<BorrowedFd<'_>> {
        self.stdout.fd.as_ref().map(AsFd::as_fd)
    }

    /// Descriptor of the collected standard error, until its end was read.
    pub fn stderr_fd(&self) -> Option<BorrowedFd<'_>> {
        self.stderr.fd.as_ref().map(AsFd::as_fd)
    }

    /// Reads what both streams hold now. Returns (standard output ended, standard error ended): a descriptor whose
    /// stream ended is closed, so remove it from the poller *before* the call if you keep its number.
    pub fn read_output(&mut self) -> (bool, bool) {
        (self.stdout.drain(self.limit), self.stderr.drain(self.limit))
    }

    /// The standard output collected so far, truncated at the limit.
    pub fn stdout(&self) -> &[u8] {
        &self.stdout.kept
    }

    /// The standard error collected so far, truncated at the limit.
    pub fn stderr(&self) -> &[u8] {
        &self.stderr.kept
    }

    /// Total bytes that the child wrote to (standard output, standard error), including discarded ones.
    pub fn output_total_bytes(&self) -> (u64, u64) {
        (self.stdout.total_bytes, self.stderr.total_bytes)
    }

    /// Reaps the child and returns its exit status, or `None` while it runs. The result is cached.
    pub fn try_wait(&mut self) -> Result<Option<ChildExit>> {
        if self.exit.is_some() {
            return Ok(self.exit);
        }
        let options = WaitIdOptions::EXITED | WaitIdOptions::NOHANG;
        self.exit = match waitid(WaitId::PidFd(self.pidfd.as_fd()), options) {
            Ok(None) => None,
            Ok(Some(status)) => match (status.exit_status(), status.terminating_signal()) {
                (Some(code), _) => Some(ChildExit::Code(code)),
                (None, Some(signal)) => Some(ChildExit::Signal(signal)),
                (None, None) => None,
            },
            Err(e) => return Err(e),
        };
        Ok(self.exit)
    }

    /// Why the program of [`Spawn::launch`] could not be run. Call once, after the child has exited.
    pub fn take_launch_error(&mut self) -> Option<io::Error> {
        exec::read_error(self.launch_errors.as_ref()?)
    }

    /// Sends a signal to the whole process group, for instance SIGTERM first and SIGKILL later. It is not an error if the
    /// group no longer exists. Nothing is sent after the leader has been reaped, because its ID may have been reused.
    pub fn signal_group(&self, number: i32) -> Result<()> {
        if self.exit.is_some() {
            return Ok(());
        }
        let send = if self.leads_group { signal::kill_group } else { signal::kill };
        match send(self.pid, number) {
            Err(Errno::SRCH) => Ok(()),
            other => other,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::poll::{Interest, wait_one};
    use std::time::Duration;

    #[test]
    fn a_program_that_was_replaced_is_found_again() {
        let path = |text: &str| replaced(PathBuf::from(text));
        assert_eq!(path("/usr/sbin/relevo (deleted)"), PathBuf::from("/usr/sbin/relevo"));
        assert_eq!(path("/usr/sbin/relevo"), PathBuf::from("/usr/sbin/relevo"));
    }

    fn finish(child: &mut Child) -> ChildExit {
        for _ in 0..500 {
            child.read_output();
            if let Some(exit) = child.try_wait().unwrap() {
                child.read_output();
                return exit;
            }
            wait_one(child.exit_fd(), Interest::READ, Some(Duration::from_millis(10))).unwrap();
        }
        panic!("child does not end");
    }

    fn shell(script: &str) -> Spawn {
        Spawn::new("/bin/sh").arg("-c").arg(script)
    }

    #[test]
    fn output_and_code_arrive() {
        let mut spawn = shell("cat; echo $A$HOME >&2; exit 7").env("A", "b");
        spawn.clear_environment = true;
        spawn.stdin = Some(b"hello".to_vec());
        let mut child = spawn.start().unwrap();
        assert_eq!(finish(&mut child), ChildExit::Code(7));
        assert_eq!(child.stdout(), b"hello");
        assert_eq!(child.stderr(), b"b\n");
    }

    #[test]
    fn a_variable_can_be_kept_from_a_child() {
        let mut child = shell("echo $HOME").start().unwrap();
        finish(&mut child);
        assert_ne!(child.stdout(), b"\n");
        let mut child = shell("echo $HOME").without_env("HOME").start().unwrap();
        finish(&mut child);
        assert_eq!(child.stdout(), b"\n");
    }

    #[test]
    fn signals_blocked_here_are_not_blocked_there() {
        let masks = |status: &str| -> Vec<u64> {
            let of_signals = status.lines().filter(|l| l.starts_with("SigBlk") || l.starts_with("SigIgn"));
            let mask = |line: &str| u64::from_str_radix(line.split_whitespace().last().unwrap(), 16).unwrap();
            // Signals 32 and up are managed by the C library.
            of_signals.map(|line| mask(line) & 0x7FFF_FFFF).collect()
        };
        // Signals that this process inherited as ignored (under nohup, say) stay ignored. Rust itself ignores SIGPIPE, but
        // not in children.
        let ignored = masks(&std::fs::read_to_string("/proc/self/status").unwrap())[1] & !(1 << (13 - 1));
        let blocked = std::thread::spawn(|| {
            let _fd = crate::SignalFd::new(&[signal::SIGTERM, signal::SIGCHLD]).unwrap();
            let mut child = shell("grep -E '^Sig(Blk|Ign)' /proc/self/status").start().unwrap();
            finish(&mut child);
            String::from_utf8_lossy(child.stdout()).into_owned()
        });
        let lines = blocked.join().unwrap();
        assert_eq!(masks(&lines), [0, ignored], "{lines}");
    }

    #[test]
    fn output_is_capped_and_a_flood_does_not_block() {
        let mut spawn = shell("head -c 1000000 /dev/zero");
        spawn.output_limit_bytes = 1000;
        let mut child = spawn.start().unwrap();
        assert_eq!(finish(&mut child), ChildExit::Code(0));
        while !child.read_output().0 {}
        assert_eq!((child.stdout().len(), child.output_total_bytes().0), (1000, 1_000_000));
    }

    #[test]
    fn group_is_killed_with_grandchildren() {
        let mut child = shell("trap '' TERM; sleep 100 & echo $!; wait; wait").start().unwrap();
        while child.stdout().is_empty() {
            child.read_output();
        }
        let grandchild: i32 = String::from_utf8_lossy(child.stdout()).trim().parse().unwrap();
        child.signal_group(signal::SIGTERM).unwrap();
        std::thread::sleep(Duration::from_millis(50));
        assert_eq!(child.try_wait().unwrap(), None);
        child.signal_group(signal::SIGKILL).unwrap();
        assert_eq!(finish(&mut child), ChildExit::Signal(signal::SIGKILL));
        let gone = (0..200).any(|_| {
            std::thread::sleep(Duration::from_millis(10));
            let state = std::fs::read_to_string(format!("/proc/{grandchild}/stat")).unwrap_or_default();
            state.is_empty() || state.contains(") Z ")
        });
        assert!(gone);
    }

    #[test]
    fn a_launched_program_gets_its_input_and_environment() {
        let mut spawn = shell("cat; echo $A$HOME; exit 127").env("A", "b").without_env("HOME");
        spawn.stdin = Some(b"a".to_vec());
        let mut child = spawn.launch().unwrap();
        assert_eq!(finish(&mut child), ChildExit::Code(127));
        assert_eq!(child.stdout(), b"ab\n");
        assert!(child.take_launch_error().is_none());
    }

    #[test]
    fn a_failed_launch_is_reported_after_the_exit() {
        let mut child = Spawn::new("/no/such/program").launch().unwrap();
        finish(&mut child);
        assert_eq!(child.take_launch_error().unwrap().kind(), io::ErrorKind::NotFound);
    }

    #[test]
    fn a_dropped_child_leaves_no_zombie() {
        let pid = shell("sleep 0.1").launch().unwrap().pid();
        let is_gone = (0..3_000).any(|_| {
            std::thread::sleep(Duration::from_millis(10));
            !PathBuf::from(format!("/proc/{pid}")).exists()
        });
        assert!(is_gone);
    }
}
