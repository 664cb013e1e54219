//! Runs programs and echoes their command lines.

use std::collections::VecDeque;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::sync::{Mutex, PoisonError};
use std::time::Instant;

pub use test_support::is_root;

/// The niceness of the work that runs beside the labs.
pub const BACKGROUND_NICENESS: &str = "10";

/// The option of `env` that restores the signals which a background job or `nohup` ignores, and which tests send.
pub const DEFAULT_SIGNALS: &str = "--default-signal";

/// The workspace's directory.
pub fn root() -> PathBuf {
    let here = Path::new(env!("CARGO_MANIFEST_DIR"));
    here.parent().unwrap_or(here).to_path_buf()
}

/// Where the workspace's programs are built.
pub fn target() -> PathBuf {
    std::env::var_os("CARGO_TARGET_DIR").map_or_else(|| root().join("target"), PathBuf::from)
}

/// Removes an option and its value from the arguments.
///
/// # Errors
/// The option has no value.
pub fn take_option(arguments: &mut Vec<String>, option: &str) -> Result<Option<String>, String> {
    let Some(position) = arguments.iter().position(|argument| argument == option) else { return Ok(None) };
    if position + 1 == arguments.len() {
        return Err(format!("{option} needs a value"));
    }

    arguments.remove(position);
    Ok(Some(arguments.remove(position)))
}

/// Runs a command in the workspace.
///
/// # Errors
/// The command could not be started, or failed.
pub fn command(program: &str, arguments: &[&str]) -> Result<(), String> {
    let line = format!("{program} {}", arguments.join(" "));
    eprintln!("\n▸ {line}");
    let start = Instant::now();
    let mut command = Command::new(program);
    without_package(&mut command);
    let status = command.args(arguments).current_dir(root()).status();
    let status = status.map_err(|error| format!("{line}: {error}"))?;
    eprintln!("  {} in {:.1} s", if status.success() { "✓" } else { "✗" }, start.elapsed().as_secs_f64());
    if status.success() { Ok(()) } else { Err(format!("{line} failed")) }
}

/// The standard output of a command that runs in the workspace; `None` if it is missing or fails.
pub fn stdout(program: &str, arguments: &[&str]) -> Option<String> {
    let output = Command::new(program).args(arguments).current_dir(root()).output().ok()?;
    output.status.success().then(|| String::from_utf8_lossy(&output.stdout).into_owned())
}

/// Removes the package variables that Cargo set for this program. A build script would otherwise see them as changed, and
/// everything that depends on it would be rebuilt.
pub fn without_package(command: &mut Command) {
    for (name, _) in std::env::vars_os() {
        if name.to_str().is_some_and(|name| name.starts_with("CARGO_PKG_") || name == "CARGO_MANIFEST_DIR") {
            command.env_remove(name);
        }
    }
}

/// Runs an optimised build of a workspace program.
///
/// # Errors
/// As [`command`].
pub fn cargo_run(package: &str, binary: &str, arguments: &[String]) -> Result<(), String> {
    let mut all = vec!["run", "--quiet", "--release", "--package", package, "--bin", binary, "--"];
    all.extend(arguments.iter().map(String::as_str));
    command("cargo", &all)
}

/// Whether labs with upstream's daemons can run here; if not, `what` is reported as skipped.
pub fn can_run_labs(what: &str) -> bool {
    let can_run = is_root() && test_support::has_namespaces();
    if !can_run {
        crate::report::skipped(&format!("{what}: run it as root, outside a container"));
    }
    can_run
}

/// Whether this Debian package is installed.
pub fn is_installed(package: &str) -> bool {
    let output = Command::new("dpkg-query").args(["-W", "-f=${Status}", package]).output();
    output.is_ok_and(|output| output.stdout.ends_with(b"install ok installed"))
}

pub fn processors() -> usize {
    std::thread::available_parallelism().map_or(1, std::num::NonZero::get)
}

/// Applies `work` to each item in order, `at_a_time` in parallel.
pub fn side_by_side<T: Send>(items: Vec<T>, at_a_time: usize, work: impl Fn(T) + Sync) {
    let queue = Mutex::new(VecDeque::from(items));
    let next = || queue.lock().unwrap_or_else(PoisonError::into_inner).pop_front();
    std::thread::scope(|scope| {
        for _ in 0..at_a_time {
            scope.spawn(|| {
                while let Some(item) = next() {
                    work(item);
                }
            });
        }
    });
}
