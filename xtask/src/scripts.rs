//! The tests that are scripts.

use std::process::Command;

use crate::programs;
use crate::report::{Count, skipped};
use crate::run::{command, is_root, root, target};

type Outcome = (Count, Result<(), String>);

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
