//! The tests that are scripts, and the linters of all scripts.

use std::path::Path;
use std::process::Command;

use crate::programs;
use crate::report::{Count, skipped};
use crate::run::{command, is_root, root, target};

/// The Python programs: each directory below `tests`, and what has type annotations there.
const PYTHON: &[(&str, &[&str])] = &[
    ("booth", &["."]),
    ("twin", &["runner", "generator.py"]),
    ("vm", &["runner", "guest/agent.py", "guest/record_server.py"]),
];

/// Patterns for the shell scripts.
const SHELL: &str = "tests/booth/*.sh tests/twin/agents/*.sh tests/vm/guest/*.sh packaging/check-agents \
    packaging/files/pacemaker/usr/sbin/* packaging/files/pacemaker/usr/lib/ocf/resource.d/pacemaker/*";

type Outcome = (Count, Result<(), String>);

/// Checks the Python programs with the pinned ruff and mypy, and the shell scripts with shellcheck.
///
/// # Errors
/// A tool cannot be installed, or reports a problem.
pub fn lint() -> Result<(), String> {
    let text = |path: &Path| path.to_string_lossy().into_owned();
    let venv = target().join("twin-venv");
    let tool = |name: &str| text(&venv.join("bin").join(name));
    if !venv.join("bin/pip").exists() {
        command("python3", &["-m", "venv", &text(&venv)])?;
    }
    command(&tool("pip"), &["install", "--quiet", "--requirement", "tests/twin/requirements.txt"])?;
    for (suite, parts) in PYTHON {
        let parts: Vec<String> = parts.iter().map(|part| format!("tests/{suite}/{part}")).collect();
        let parts: Vec<&str> = parts.iter().map(String::as_str).collect();
        let cache = text(&venv.join("cache").join(suite));
        command(&tool("ruff"), &["check", "--no-cache", &format!("tests/{suite}")])?;
        command(&tool("ruff"), &[&["format", "--check", "--no-cache"], parts.as_slice()].concat())?;
        command(&tool("mypy"), &[&["--strict", "--cache-dir", &cache], parts.as_slice()].concat())?;
    }
    command("sh", &["-c", &format!("shellcheck {SHELL}")])
}

/// Compares the agents in the packages with Debian's.
pub fn agents() -> Outcome {
    programs::run_script("packaged agents", Command::new(root().join("packaging/check-agents")))
}

/// Moves a ticket between two clusters with booth from Debian 13.
pub fn booth() -> Outcome {
    let mut runner = Command::new("python3");
    runner.args(["-B", "-u"]).arg(root().join("tests/booth/run.py"));
    runner.args([target().join("debug/relevo"), target().join("booth")]);
    programs::run_script("booth", runner)
}

/// Runs these scenarios of `tests/vm`, or all of them. The guests get a release build, because they may be emulated.
pub fn virtual_machines(names: &[String]) -> Outcome {
    if !is_root() {
        skipped("virtual machines: not root");
        return (Count { skipped: 1, ..Count::default() }, Ok(()));
    }
    if let Err(reason) = command("cargo", &["build", "--release", "--package", "relevo"]) {
        return (Count { failed: 1, ..Count::default() }, Err(reason));
    }
    let mut runner = Command::new("python3");
    runner.current_dir(root().join("tests/vm")).args(["-B", "-u", "-m", "runner", "--program"]);
    runner.arg(target().join("release/relevo")).arg("--work").arg(target().join("vm")).args(names);
    programs::run_script("virtual machines", runner)
}
