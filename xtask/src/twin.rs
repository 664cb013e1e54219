//! The live comparison with Pacemaker in `tests/twin`: runs its Python runner.

use std::path::PathBuf;
use std::process::Command;

use crate::programs::{self, Scope};
use crate::run::{can_run_labs, command, root, target};

/// The scenarios that `cargo xtask test` runs, about two minutes in total.
const SMOKE: &[&str] = &[
    "agent-changed",
    "changed-in-maintenance",
    "manager-hangs",
    "probed-parameter",
    "notify",
    "alerts-resources",
    "quorum-stop-notify",
    "dc-leaves-during-start",
    "notify-abort-group",
];

/// `cargo xtask twin check|record|generate|lint`.
///
/// # Errors
/// A scenario differs from upstream, or cannot be run.
pub fn twin(arguments: &[String]) -> Result<(), String> {
    match arguments.split_first() {
        Some((verb, [])) if verb == "lint" => crate::lint::check(),
        Some((verb, rest)) if verb == "generate" => {
            let status =
                Command::new("python3").arg("-B").arg(suite().join("generator.py")).args(rest).status();
            let status = status.map_err(|error| format!("python3: {error}"))?;
            if status.success() { Ok(()) } else { Err("twin generate failed".into()) }
        }
        Some((verb, rest)) if verb == "check" || verb == "record" => {
            command("cargo", &["build", "--package", "relevo"])?;
            let status = runner(verb).args(rest).status().map_err(|error| format!("python3: {error}"))?;
            if status.success() { Ok(()) } else { Err(format!("twin {verb} failed")) }
        }
        _ => Err("usage: cargo xtask twin check [--on MODE] [NAME…] | record NAME… | \
                  generate DIRECTORY SEED [COUNT] | lint"
            .into()),
    }
}

fn suite() -> PathBuf {
    root().join("tests/twin")
}

fn runner(verb: &str) -> Command {
    let mut runner = Command::new("python3");
    runner.env("PYTHONPATH", suite()).args(["-B", "-u", "-m", "runner", verb, "--relevo"]);
    runner.arg(target().join("debug/relevo"));
    runner
}

/// Runs all scenarios, or the smoke selection, with the prebuilt program.
///
/// # Errors
/// As [`twin`].
pub fn check(is_full: bool, scope: Scope) -> Result<(), String> {
    if scope == Scope::RelevoOnly {
        crate::report::skipped("live comparisons with Pacemaker (cargo xtask test --install)");
        return Ok(());
    }
    if !can_run_labs("twin") {
        return Ok(());
    }
    let names = if is_full { &[] } else { SMOKE };
    let mut check = runner("check");
    check.args(["--dir", &format!("/run/lab-twin-{}", std::process::id())]);
    check.arg("--keep").arg(target().join("tests/twin")).args(names);
    let (status, text) = programs::output("twin", &mut check)?;
    eprintln!("\n▸ twin check {}\n{text}", names.join(" "));
    if status.success() {
        Ok(())
    } else {
        Err("a scenario differs from Pacemaker; see target/tests/twin".into())
    }
}
