//! The tests that are scripts.

use std::process::Command;

use crate::package::PROFILE;
use crate::programs;
use crate::report::{Count, skipped};
use crate::run::{command, is_root, root, target};

type Outcome = (Count, Result<(), String>);

/// Compares the agents in the packages with Debian's.
pub fn agents() -> Outcome {
    programs::run_script("packaged agents", Command::new(root().join("tests/packages/check-agents")))
}

/// The runner of `tests/vm`, which still needs a program or packages.
pub fn vm_runner() -> Command {
    let mut runner = Command::new("python3");
    runner
        .env("PYTHONPATH", root().join("tests/vm"))
        .args(["-B", "-u", "-m", "runner", "--work"])
        .arg(target().join("vm"));
    runner
}

/// Runs these scenarios of `tests/vm`, or all of them. The guests get an optimised build, because they may be emulated.
pub fn virtual_machines(names: &[String]) -> Outcome {
    if !is_root() {
        skipped("virtual machines: not root");
        return (Count { skipped: 1, ..Count::default() }, Ok(()));
    }
    if let Err(reason) = command("cargo", &["build", "--profile", PROFILE, "--package", "relevo"]) {
        return (Count { failed: 1, ..Count::default() }, Err(reason));
    }
    let mut runner = vm_runner();
    runner.arg("--program").arg(target().join(PROFILE).join("relevo")).args(names);
    programs::run_script("virtual machines", runner)
}
