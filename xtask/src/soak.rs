//! Live clusters under faults: runs the Python runner in `tests/soak`.

use std::process::Command;

use crate::programs;
use crate::run::{can_run_labs, command, root, target};

/// The run of `cargo xtask test --install`. Its plans are fixed, so that its length does not depend on chance.
const SHORT_RUN: &[&str] = &[
    "--topology=levels",
    "--nodes=3",
    "--plan=0 4 writes dc; 0 6 slow dc app start 2; 0.1 4 standby app; 1 0 kill member controld",
    "--plan=0 lasting strip dc jammed; 1 lasting host primary freeze thaw",
];

/// The comparison with upstream that follows it. This seed restores a configuration, reinstalls a node and cuts the power
/// in a cluster without node names.
const SHORT_ADMINISTRATION: &[&str] = &["--administration", "--seed=24", "--steps=13"];

/// Faults of a pair's standby: its disk hangs while agents write, and it is cut off while it runs a slow fence device. The
/// fencing delays favour `nodo1` by 20 s, so that load does not decide the race. Agents write no permanent attributes during
/// the outage, which would use up half of the monitor's timeout.
const SHORT_STANDBY: &[&str] = &[
    "--standby",
    "--plan=0 0 arrange member standby; 0 20 attributes active; 0.5 19 stuck standby /var/lib/pacemaker",
    "--plan=0 0 arrange nodo1 standby; 0 16 slow active power monitor 25; 0.5 15 port standby 100",
];

/// The random runs of the release gate, which adds a new seed to each.
pub const FULL_RUNS: &[(&str, &[&str])] = &[
    ("unfenced", &["--minutes=15", "--topology=unfenced"]),
    ("unfenced-udpu", &["--minutes=15", "--topology=unfenced", "--nodes=3", "--transport=udpu"]),
    ("unfenced-upstream-corosync", &["--minutes=15", "--topology=unfenced", "--corosync=upstream"]),
    ("fenced", &["--minutes=15", "--topology=fenced"]),
    ("vip-fenced", &["--minutes=15", "--vip", "--topology=fenced"]),
    ("vip-unfenced", &["--minutes=15", "--vip", "--topology=unfenced"]),
    ("vip-file", &["--minutes=15", "--topology=file"]),
    ("qdevice", &["--minutes=15", "--topology=qdevice"]),
    ("remote", &["--minutes=15", "--topology=remote"]),
    ("mixed", &["--minutes=15", "--topology=mixed", "--nodes=3"]),
    ("standby-pair", &["--standby", "--minutes=15"]),
    ("standby-three", &["--standby", "--minutes=15", "--nodes=3"]),
    ("standby-mixed-pair", &["--standby", "--minutes=15", "--topology=mixed"]),
    ("standby-mixed-three", &["--standby", "--minutes=15", "--topology=mixed", "--nodes=3"]),
    ("administration-1", &["--administration", "--steps=60"]),
    ("administration-2", &["--administration", "--steps=60"]),
];

/// `cargo xtask soak`.
///
/// # Errors
/// A round has a verdict, or the lab cannot be created.
pub fn soak(arguments: &[String]) -> Result<(), String> {
    if !arguments.iter().any(|word| word.starts_with("--program") || word == "--help") {
        command("cargo", &["build", "--quiet", "--package", "relevo"])?;
    }
    let status = runner().args(arguments).status().map_err(|error| format!("python3: {error}"))?;
    if status.success() { Ok(()) } else { Err("soak failed".into()) }
}

/// The runner with default options, which later arguments override.
pub fn runner() -> Command {
    let mut runner = Command::new("python3");
    runner.env("PYTHONPATH", root().join("tests/soak")).args(["-B", "-u", "-m", "runner"]);
    runner.arg("--program").arg(target().join("debug/relevo"));
    runner.arg("--out").arg(target().join("tests/soak"));
    runner
}

/// Plays the short runs with the prebuilt program.
///
/// # Errors
/// As [`soak`].
pub fn check_short() -> Result<(), String> {
    if !can_run_labs("soak") {
        return Ok(());
    }
    check(SHORT_RUN)?;
    check(SHORT_ADMINISTRATION)?;
    check(SHORT_STANDBY)
}

fn check(options: &[&str]) -> Result<(), String> {
    let name = format!("soak {}", options.join(" "));
    let (status, text) = programs::output(&name, runner().args(options))?;
    eprintln!("\n▸ {name}\n{text}");
    if status.success() { Ok(()) } else { Err(format!("{name}: {status}")) }
}
