//! Running external programs. A dry run starts only those that are read-only.

use std::io::ErrorKind;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;
use std::time::Duration;

use sys::child::Child;
use sys::{RunError, Spawn};

use crate::agent::packages;
use crate::dry_run;
use crate::report::Kind;
use crate::{Error, Report, reports};

/// Optional programs, and the packages that provide them.
const PACKAGES: &[(&str, &str)] = &[
    ("booth", "booth"),
    ("certutil", "libnss3-tools (Red Hat: nss-tools)"),
    ("corosync-qdevice-net-certutil", "corosync-qdevice"),
    ("corosync-qdevice-tool", "corosync-qdevice"),
    ("corosync-qnetd-certutil", "corosync-qnetd"),
    ("corosync-qnetd-tool", "corosync-qnetd"),
    ("sbd", "sbd"),
];

/// The read-only command lines. `_` is any argument, and a final `…` allows further arguments. `sbd query-watchdog` is not
/// among them, because it may reset the host.
const READ_ONLY: &[&str] = &[
    "booth list -c _",
    "booth peers -c _",
    "booth status -c _",
    "certutil -d _ -L …",
    "corosync -t",
    "corosync-cmapctl",
    "corosync-qdevice-tool -s …",
    "corosync-qnetd -v",
    "corosync-qnetd-tool -l …",
    "corosync-qnetd-tool -s …",
    "corosync-quorumtool -p",
    "corosync-quorumtool -p -s",
    "crm_verify …",
    "sbd -d _ dump",
    "sbd -d _ list",
    "systemctl is-active …",
    "systemctl is-enabled …",
];

/// The time limit for a program, because some wait forever.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The bytes that are kept of each output stream.
const OUTPUT_LIMIT_BYTES: usize = 64 << 20;

reports! {
    pub enum ProgramReport {
        NotInstalled { command: String } = RunExternalProcessError("{command} is not installed on this host"),
        Failed { command: String, reason: String } = RunExternalProcessError("{command}: {reason}"),
        TimedOut { command: String, timeout_s: u64 } = RunExternalProcessError("'{command}' timed out after {timeout_s} s"),
    }
}

/// The result of a program.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct Finished {
    /// -1 if a signal ended it.
    pub code: i32,
    pub stdout: String,
    pub stderr: String,
}

impl Finished {
    /// Its standard error followed by its standard output.
    pub fn output(&self) -> String {
        let parts = [self.stderr.trim(), self.stdout.trim()];
        parts.into_iter().filter(|part| !part.is_empty()).collect::<Vec<_>>().join("\n")
    }
}

/// Whether a program can be called.
pub fn is_installed(name: &str) -> bool {
    find_in_path(name).is_some()
}

/// Whether the installed program of this name comes from another package instead of Relevo.
pub fn is_foreign(name: &str) -> bool {
    let identity = |path: PathBuf| std::fs::metadata(path).ok().map(|file| (file.dev(), file.ino()));
    find_in_path(name).is_some_and(|path| identity(path) != identity(sys::child::own_program()))
}

fn find_in_path(name: &str) -> Option<PathBuf> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).map(|directory| directory.join(name)).find(|path| path.is_file())
}

fn is_read_only(words: &[String]) -> bool {
    READ_ONLY.iter().any(|known| {
        let start: Vec<&str> = known.trim_end_matches(" …").split(' ').collect();
        let is_long_enough =
            words.len() == start.len() || (words.len() > start.len() && known.ends_with('…'));
        is_long_enough && start.iter().zip(words).all(|(known, word)| *known == "_" || known == word)
    })
}

/// Starts a program. Returns `None` in a dry run if the program might change something.
///
/// # Errors
/// When it cannot be started.
pub fn start(spawn: &Spawn) -> std::io::Result<Option<Child>> {
    let mut words = vec![spawn.program.to_string_lossy().into_owned()];
    words.extend(spawn.args.iter().map(|word| word.to_string_lossy().into_owned()));
    if may_run(&words)? { spawn.start().map(Some) } else { Ok(None) }
}

/// Whether a command line is really run. Otherwise it is noted for the dry run.
fn may_run(words: &[String]) -> std::io::Result<bool> {
    if !dry_run::is_on() || is_read_only(words) {
        return Ok(true);
    }
    if !words.first().is_some_and(|name| is_installed(name)) {
        return Err(rustix::io::Errno::NOENT.into());
    }
    dry_run::note(format!("This command is run: {}", words.join(" ")));
    Ok(false)
}

/// Runs a program without a time limit. One that a dry run skips succeeds without output.
///
/// # Errors
/// When it cannot be started.
pub fn output(spawn: Spawn) -> std::io::Result<Finished> {
    Ok(output_within(spawn, Duration::MAX)?)
}

fn output_within(spawn: Spawn, limit: Duration) -> Result<Finished, RunError> {
    let spawn = Spawn { output_limit_bytes: OUTPUT_LIMIT_BYTES, ..spawn.in_foreground() };
    let Some(child) = start(&spawn)? else { return Ok(Finished::default()) };

    let ended = child.finish(limit)?;
    Ok(Finished {
        code: ended.code().unwrap_or(-1),
        stdout: ended.stdout_text(),
        stderr: ended.stderr_text(),
    })
}

/// Kills all processes with these names that this user may signal, however they were started.
pub fn kill(names: &[&str]) {
    if dry_run::instead(|| format!("Any running processes of {} are killed.", simulate::what_if::list(names)))
    {
        return;
    }
    let Ok(entries) = std::fs::read_dir("/proc") else { return };
    let own = std::process::id();
    for entry in entries.flatten() {
        let Some(pid) = entry.file_name().to_str().and_then(|n| n.parse::<u32>().ok()) else { continue };
        let name = std::fs::read_to_string(entry.path().join("comm")).unwrap_or_default();
        // The kernel keeps 15 characters of a name.
        let is_daemon = names.iter().any(|d| d.get(..15).unwrap_or(d) == name.trim_end());
        if is_daemon
            && pid != own
            && let Some(pid) = i32::try_from(pid).ok().and_then(rustix::process::Pid::from_raw)
        {
            // It may have exited in the meantime.
            let _ = rustix::process::kill_process(pid, rustix::process::Signal::KILL);
        }
    }
}

/// Runs a program to completion.
///
/// # Errors
/// When it cannot be started or exceeds the time limit. If it is not installed, the hint names its package.
pub fn run(name: &str, words: &[&str]) -> Result<Finished, Error> {
    run_within(name, words, TIMEOUT)
}

/// The error for a program that is not installed.
pub fn missing(name: &str) -> Error {
    match PACKAGES.iter().find(|(program, _)| *program == name) {
        Some((_, package)) => Error::Failed(
            Report::new(ProgramReport::NotInstalled { command: name.into() })
                .try_next(packages::install(package)),
        ),
        None => failed(name, &rustix::io::Errno::NOENT.into()),
    }
}

pub fn failed(name: &str, error: &std::io::Error) -> Error {
    Error::failed(ProgramReport::Failed { command: name.into(), reason: error.to_string() })
}

fn run_within(name: &str, words: &[&str], limit: Duration) -> Result<Finished, Error> {
    output_within(Spawn::new(name).args(words), limit).map_err(|error| match error {
        RunError::Io(error) if error.kind() == ErrorKind::NotFound => missing(name),
        RunError::Io(error) => failed(name, &error),
        RunError::TimedOut(_) => Error::failed(ProgramReport::TimedOut {
            command: [&[name], words].concat().join(" "),
            timeout_s: limit.as_secs(),
        }),
    })
}

/// Runs a program that must succeed, and returns its standard output.
///
/// # Errors
/// As [`run`]. If the program fails, `failure` makes the report from its output.
pub fn stdout<K: Kind>(
    name: &str,
    words: &[&str],
    failure: impl FnOnce(String) -> K,
) -> Result<String, Error> {
    let finished = run(name, words)?;
    if finished.code == 0 { Ok(finished.stdout) } else { Err(Error::failed(failure(finished.output()))) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn programs_are_looked_for_where_they_are_run_from() {
        assert!(is_installed("sh") && !is_installed("relevo-no-such-program"));
    }

    #[test]
    fn only_listed_calls_count_as_reading() {
        let reads = |line: &str| is_read_only(&line.split(' ').map(str::to_string).collect::<Vec<_>>());
        for line in ["sbd -d /dev/a list", "systemctl is-active a b", "corosync-cmapctl"] {
            assert!(reads(line), "{line}");
        }
        for line in
            ["sbd -d /dev/a message list off", "systemctl stop a", "corosync-cmapctl -d a", "sbd", "rm"]
        {
            assert!(!reads(line), "{line}");
        }
    }

    #[test]
    fn standard_error_comes_first_and_missing_programs_are_named() {
        let finished = run("sh", &["-c", "echo out; echo err >&2; exit 3"]).unwrap();
        assert_eq!((finished.code, finished.output()), (3, "err\nout".to_string()));
        let failure = |reason| ProgramReport::Failed { command: "sh".into(), reason };
        assert_eq!(
            stdout("sh", &["-c", "echo no >&2; exit 1"], failure),
            Err(Error::failed(failure("no".into())))
        );
        let text = run("relevo-no-such-program", &[]).unwrap_err().to_string();
        assert!(text.starts_with("relevo-no-such-program: "), "{text}");
        let late = run_within("sleep", &["100"], Duration::from_millis(20)).unwrap_err();
        assert_eq!(late.to_string(), "'sleep 100' timed out after 0 s");
    }
}
