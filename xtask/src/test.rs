//! `cargo xtask test`: everything that CI runs, in order of cost. `--full` adds the long tests.

use std::process::Command;
use std::sync::{Mutex, PoisonError};

use crate::programs::{self, Program, Programs};
use crate::report::{Report, counted, skipped};
use crate::run::{can_run_labs, command, processors, side_by_side, target};
use crate::{package, prerequisites, scripts, twin};

/// Simulated rings, one per seed; with `--full`, the second number.
const SIMULATIONS: [&str; 2] = ["1000", "5000"];

/// Clusters under random faults; `cargo xtask soak` takes ten minutes.
const SOAKS: &[&str] = &[
    "--seconds 40 --nodes 2 --transport knet --seed 1",
    "--seconds 40 --nodes 3 --transport udpu --seed 2",
    "--seconds 40 --nodes 2 --transport knet --seed 3 --engine reference",
];

const PACKAGES_STEP: &str = "packages";

/// Seconds on a starved machine; `cargo xtask starve` takes ten minutes.
const STARVE_SECONDS: u64 = 20;

/// Seconds for each target of the fuzzer.
const FUZZ_SECONDS: u64 = 10;

/// The extent of a test run.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Tier {
    /// Neither labs nor the simulator, and nothing is installed.
    Quick,
    Standard,
    Full,
}

/// Runs the tests and prints a summary. With `CI` set, a test that is skipped for an avoidable reason fails.
///
/// # Errors
/// When any step fails.
pub fn test(arguments: &[String]) -> Result<(), String> {
    let tier = match arguments {
        [] => Tier::Standard,
        [word] if word == "--quick" => Tier::Quick,
        [word] if word == "--full" => Tier::Full,
        _ => return Err("usage: cargo xtask test [--quick | --full]".into()),
    };
    match tier {
        Tier::Quick => {}
        Tier::Standard => prerequisites::install(prerequisites::FOR_TESTS)?,
        Tier::Full => prerequisites::install(&[prerequisites::FOR_TESTS, prerequisites::FOR_FULL].concat())?,
    }
    if tier != Tier::Quick {
        prerequisites::unpack();
    }
    let mut report = Report::default();
    if run(&mut report, tier) && tier == Tier::Full {
        packages(&mut report);
        report.tests("booth", scripts::booth);
        report.tests("virtual machines", || scripts::virtual_machines(&[]));
        report.step("soak", soak);
        report.step("fuzzing", fuzz);
        report.step("starved machine", starve);
    }
    report.finish(tier != Tier::Quick && std::env::var_os("CI").is_some())
}

/// Returns whether everything passed.
fn run(report: &mut Report, tier: Tier) -> bool {
    let mut is_sound = report.step("layers", crate::edges::check);
    is_sound &= report.step("dependencies", crate::dependencies::check);
    is_sound &= report.step("formatter", || command("cargo", &["fmt", "--all", "--check"]));
    is_sound &= report.step("clippy", clippy);
    if tier != Tier::Quick {
        is_sound &= report.step("script linters", scripts::lint);
    }
    let mut built = None;
    report.step("build", || programs::build().map(|programs| built = Some(programs)));
    let Some(Programs { alone, mut labs }) = built else { return false };
    is_sound &= report.tests("tests", || programs::run(alone, 1));
    is_sound &= report.tests("examples", programs::run_examples);
    if tier == Tier::Quick {
        return is_sound;
    }
    let is_full = tier == Tier::Full;
    let sim = target().join("debug/cluster-sim").to_string_lossy().into_owned();
    is_sound &= report.step("simulator", || command(&sim, &["--seeds", SIMULATIONS[usize::from(is_full)]]));
    is_sound &= report.tests("packaged agents", scripts::agents);
    labs.retain(|program| is_full || !program.is_long());
    is_sound &= report.tests("labs", || programs::run(labs, labs_at_a_time()));
    is_sound & report.tests("twin", || counted(|| twin::check(is_full)))
}

/// `--all-targets` leaves out the lab tests, which are marked `test = false`, and would override a pattern given with it.
fn clippy() -> Result<(), String> {
    [["--all-targets"].as_slice(), &["--test", "*"]].into_iter().try_for_each(|targets| {
        command(
            "cargo",
            &[&["clippy", "--workspace", "--quiet"], targets, &["--", "-D", "warnings"]].concat(),
        )
    })
}

/// Runs the named lab test programs, or all of them. `packages` names the package tests.
///
/// # Errors
/// A test fails, or a name is unknown.
pub fn labs(names: &[String]) -> Result<(), String> {
    let mut labs: Vec<Program> = programs::build()?.labs;
    let is_known = |name: &str| name == PACKAGES_STEP || labs.iter().any(|program| program.name == name);
    if let Some(unknown) = names.iter().find(|name| !is_known(name)) {
        let known: Vec<&str> = labs.iter().map(|program| program.name.as_str()).collect();
        return Err(format!("no lab test '{unknown}': {PACKAGES_STEP} {}", known.join(" ")));
    }
    labs.retain(|program| names.is_empty() || names.contains(&program.name));
    let mut report = Report::default();
    if !labs.is_empty() {
        report.tests("labs", || programs::run(labs, labs_at_a_time()));
    }
    if names.iter().any(|name| name == PACKAGES_STEP) {
        packages(&mut report);
    }
    report.finish(false)
}

/// Runs the named scenarios in virtual machines, or all of them.
///
/// # Errors
/// A package cannot be installed, or a scenario fails.
pub fn virtual_machines(names: &[String]) -> Result<(), String> {
    prerequisites::install(prerequisites::FOR_FULL)?;
    let mut report = Report::default();
    report.tests("virtual machines", || scripts::virtual_machines(names));
    report.finish(false)
}

fn packages(report: &mut Report) {
    for suite in package::SUITES {
        report.tests(&format!("{PACKAGES_STEP} on {suite}"), || package::tried(suite));
    }
}

/// Labs mostly wait: three of them leave two processors idle half of the time.
fn labs_at_a_time() -> usize {
    (processors() * 3).div_ceil(2)
}

/// Whole clusters under random faults, each for a short time, several at once.
fn soak() -> Result<(), String> {
    if !can_run_labs("soak") {
        return Ok(());
    }
    let this = std::env::current_exe().map_err(|error| error.to_string())?;
    let faults = Mutex::new(Vec::new());
    side_by_side(SOAKS.to_vec(), labs_at_a_time(), |options| {
        let mut command = Command::new("/bin/sh");
        command.args(["-c", "exec \"$0\" soak \"$@\" 2>&1"]).arg(&this).args(options.split(' '));
        let name = format!("soak {options}");
        let fault = match programs::output(&name, &mut command) {
            Ok((status, text)) => {
                eprintln!("\n▸ {name}\n{text}");
                (!status.success()).then(|| format!("{name}: {status}"))
            }
            Err(reason) => Some(reason),
        };
        faults.lock().unwrap_or_else(PoisonError::into_inner).extend(fault);
    });
    let faults = faults.into_inner().unwrap_or_else(PoisonError::into_inner);
    if faults.is_empty() { Ok(()) } else { Err(faults.join("; ")) }
}

fn starve() -> Result<(), String> {
    if !can_run_labs("starvation") {
        return Ok(());
    }
    eprintln!("\n▸ starve --seconds {STARVE_SECONDS}");
    crate::starve::starve(&["--seconds".to_string(), STARVE_SECONDS.to_string()])
}

fn fuzz() -> Result<(), String> {
    if Command::new("c++").arg("--version").output().is_err() {
        skipped("fuzzing: libFuzzer needs a C++ compiler (apt install g++)");
        return Ok(());
    }
    crate::fuzz::fuzz(&["--seconds".to_string(), FUZZ_SECONDS.to_string()])
}
