//! Shared test helpers: locating test data and reporting a missing prerequisite.

use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::OnceLock;

/// Begins each line that reports a skipped test. `cargo xtask test` counts these lines.
pub const SKIPPED: &str = "SKIPPED:";

/// Reports that the current test, or the rest of it, cannot run here. The message names what is missing and how to get it.
#[macro_export]
macro_rules! skip {
    ($($reason:tt)*) => {
        $crate::report_skip(&format!($($reason)*))
    };
}

/// See [`skip!`]. Bypasses the test harness's output capture, which would hide the output of a passing test.
pub fn report_skip(reason: &str) {
    let thread = std::thread::current();
    let line = format!("\n{SKIPPED} [{}] {}\n", thread.name().unwrap_or("test"), reason.replace('\n', " "));
    let _ = std::io::stdout().write_all(line.as_bytes());
}

/// If this variable is set, the tests that compare with installed programs are skipped. Their expectations are those of
/// Debian 12's versions, so `cargo xtask test` sets it unless it has installed them.
pub const RELEVO_ONLY: &str = "RELEVO_ONLY";

/// The reason for skipping a test that needs this suite of upstream's.
pub fn missing_suite(name: &str) -> String {
    format!("needs upstream's {name} (see CONTRIBUTING.md)")
}

/// Whether a file exists, given its absolute path or the name of a program.
pub fn is_installed(name: &str) -> bool {
    let path = std::env::var_os("PATH").unwrap_or_default();
    std::env::split_paths(&path).chain(["/usr/sbin".into()]).any(|directory| directory.join(name).exists())
}

/// Whether these general programs, such as `python3`, are installed; if not, the test is reported as skipped.
pub fn has_tools(names: &[&str]) -> bool {
    let missing = names.iter().find(|name| !is_installed(name));
    if let Some(name) = missing {
        skip!("needs {name}");
    }
    missing.is_none()
}

/// The same for upstream's programs and agents, and for others whose version matters. See [`RELEVO_ONLY`].
pub fn has_upstream(names: &[&str]) -> bool {
    if !names.is_empty() && std::env::var_os(RELEVO_ONLY).is_some() {
        skip!("needs upstream's programs, agents or a browser (cargo xtask test --install)");
        return false;
    }
    has_tools(names)
}

pub fn is_root() -> bool {
    std::fs::metadata("/proc/self").is_ok_and(|own| std::os::unix::fs::MetadataExt::uid(&own) == 0)
}

/// Whether the test runs as root; if not, it is reported as skipped. The lab of an ordinary user has only one user ID.
pub fn has_root() -> bool {
    if !is_root() {
        skip!("needs root");
    }
    is_root()
}

/// A file of `tests/suites`, which has the runners of the acceptance suites and this project's own cases.
pub fn suites(name: &str) -> PathBuf {
    repository().join("tests/suites").join(name)
}

fn repository() -> &'static Path {
    Path::new(concat!(env!("CARGO_MANIFEST_DIR"), "/../../.."))
}

/// The directory of packet captures of upstream Corosync.
pub fn captures() -> PathBuf {
    repository().join("tests/captures")
}

/// Pacemaker's scheduler regression suite, as a part of [`upstream_path`].
pub const SCHEDULER_SUITE: &str = "pacemaker-scheduler-suite";

/// All suites that are not in the repository.
pub const UPSTREAM_SUITES: [&str; 5] =
    [SCHEDULER_SUITE, "pacemaker-cli-suite", "pacemaker-fencing-suite", "pcs-suite", "crm-suite"];

/// The location of a part of upstream's test data: under `$RELEVO_SHARED`, or else under `shared` next to the repository.
/// The scheduler suite is taken from a Pacemaker checkout if `$RELEVO_PACEMAKER_SOURCE` names one.
pub fn upstream_path(part: &str) -> PathBuf {
    if let Some(checkout) = std::env::var_os("RELEVO_PACEMAKER_SOURCE")
        && let Ok(rest) = Path::new(part).strip_prefix(SCHEDULER_SUITE)
    {
        return Path::new(&checkout).join("cts/scheduler").join(rest);
    }
    std::env::var_os("RELEVO_SHARED").map_or_else(|| repository().join("../shared"), PathBuf::from).join(part)
}

/// Whether this checkout has been given a place for a suite. A fresh clone has none, and so it lacks the suite by design.
pub fn expects_suite(name: &str) -> bool {
    let is_set = |variable| std::env::var_os(variable).is_some();
    is_set("RELEVO_SHARED")
        || upstream_path("").exists()
        || (name == SCHEDULER_SUITE && is_set("RELEVO_PACEMAKER_SOURCE"))
}

/// [`upstream_path`] if it exists; otherwise the test is reported as skipped.
///
/// # Panics
/// If the suite is empty, because a comparison of no cases would pass.
pub fn upstream_data(part: &str) -> Option<PathBuf> {
    let path = upstream_path(part);
    if !path.exists() {
        report_skip(&missing_suite(part.split('/').next().unwrap_or(part)));
        return None;
    }

    let cases = if part == SCHEDULER_SUITE { path.join("xml") } else { path.clone() };
    let has_cases = cases.is_file() || cases.read_dir().is_ok_and(|mut entries| entries.next().is_some());
    assert!(has_cases, "{} has no cases", cases.display());
    Some(path)
}

/// The reason for which every test with a cluster is skipped.
pub const NO_NAMESPACES: &str =
    "needs a lab, but this user may not create namespaces (see docs/how-to/lab.md)";

/// Whether this user can create the namespaces of a lab; if not, the test is reported as skipped. Any other failure to create
/// a lab is a failure of the test.
pub fn has_namespaces() -> bool {
    static IS_PERMITTED: OnceLock<bool> = OnceLock::new();
    let can_unshare = |user: &[&str]| {
        let mut command = Command::new("unshare");
        command.args(user).args(["--net", "--mount", "--uts", "--ipc", "--pid", "--fork", "true"]);
        command.stderr(Stdio::null()).status().is_ok_and(|status| status.success())
    };
    let is_permitted =
        *IS_PERMITTED.get_or_init(|| can_unshare(if is_root() { &[] } else { &["--map-root-user"] }));
    if !is_permitted {
        skip!("{NO_NAMESPACES}");
    }
    is_permitted && has_tools(&["ip", "pidof", "pgrep", "curl"])
}
