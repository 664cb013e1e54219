//! The live comparison with Pacemaker in `tests/twin`: runs its Python runner.

use std::path::PathBuf;
use std::process::Command;

use crate::programs;
use crate::run::{can_run_labs, command, root, target};

/// The scenarios that CI runs, about two minutes in total.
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

/// The scenarios that it runs beside a node with Debian 13's stack, under either DC.
const MIXED_SMOKE: &[&str] = &["apostrophe", "attribute-read-back", "increments", "notify"];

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
            command("cargo", &["build", "--bin", "relevo"])?;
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

/// The runner with the unoptimised program, which a later `--relevo` overrides.
pub fn runner(verb: &str) -> Command {
    let mut runner = Command::new("python3");
    runner.env("PYTHONPATH", suite()).args(["-B", "-u", "-m", "runner", verb, "--relevo"]);
    runner.arg(target().join("debug/relevo"));
    runner
}

/// Runs the smoke selection with the prebuilt program.
///
/// # Errors
/// As [`twin`].
pub fn check() -> Result<(), String> {
    if !can_run_labs("twin") {
        return Ok(());
    }

    play("twin", SMOKE)?;

    let tree = target().join("pacemaker-3/root");
    if !tree.exists() {
        crate::report::skipped("needs Pacemaker 3.0 (cargo xtask test --install)");
        return Ok(());
    }
    for mode in ["pacemaker-dc", "pacemaker-member"] {
        play(
            &format!("twin-{mode}"),
            &[&["--on", mode, "--debian-13", &tree.to_string_lossy()], MIXED_SMOKE].concat(),
        )?;
    }
    Ok(())
}

fn play(title: &str, arguments: &[&str]) -> Result<(), String> {
    let mut check = runner("check");
    check.args(["--dir", &format!("/run/lab-twin-{}", std::process::id())]);
    check.arg("--keep").arg(target().join("tests/twin")).args(arguments);
    let (status, text) = programs::output(title, &mut check)?;
    eprintln!("\n▸ twin check {}\n{text}", arguments.join(" "));
    if status.success() {
        Ok(())
    } else {
        Err("a scenario differs from Pacemaker; see target/tests/twin".into())
    }
}
