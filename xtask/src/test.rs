//! `cargo xtask test`: the tests that need only Relevo. `--install` adds the comparisons, and `--full` the long tests.

use std::process::Command;

use crate::programs::{self, Program, Programs, Scope};
use crate::report::{Report, counted, skipped};
use crate::run::{BACKGROUND_NICENESS, can_run_labs, command, processors, stdout, target};
use crate::{lint, package, prerequisites, scripts, soak, twin};

/// Simulated rings, one per seed; with `--full`, the second number.
const SIMULATIONS: [&str; 2] = ["1000", "5000"];

const PACKAGES_STEP: &str = "packages";

/// Seconds on a starved machine; `cargo xtask starve` takes ten minutes.
const STARVE_SECONDS: u64 = 20;

/// Seconds for each target of the fuzzer.
const FUZZ_SECONDS: u64 = 10;

/// The extent of a test run.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Tier {
    /// Neither labs nor the simulator.
    Quick,
    Standard,
    Full,
}

/// Runs the tests and prints a summary. Only `--install` changes anything outside the checkout, and with it a test that is
/// skipped for a missing package fails.
///
/// # Errors
/// When any step fails.
pub fn test(arguments: &[String]) -> Result<(), String> {
    let (mut tier, mut installs) = (Tier::Standard, false);
    for word in arguments {
        match word.as_str() {
            "--install" => installs = true,
            "--quick" if tier == Tier::Standard => tier = Tier::Quick,
            "--full" if tier == Tier::Standard => tier = Tier::Full,
            _ => return Err("usage: cargo xtask test [--install] [--quick | --full]".into()),
        }
    }
    let mut report = Report::default();
    if installs && !report.step("installation", || prerequisites::install(tier == Tier::Full)) {
        return report.finish(true);
    }
    let scope = if installs || tier == Tier::Full { Scope::WithUpstream } else { Scope::RelevoOnly };
    report.step("layers", crate::edges::check);
    report.step("dependencies", crate::dependencies::check);
    let mut built = None;
    report.step("build", || programs::build().map(|programs| built = Some(programs)));
    if let Some(Programs { alone, labs }) = built {
        report.beside(
            |report| without_labs(report, alone, tier, scope),
            |report| with_labs(report, labs, tier, scope),
        );
    }
    if tier == Tier::Full && report.has_passed() {
        packages(&mut report);
        report.tests("booth", scripts::booth);
        report.tests("virtual machines", || scripts::virtual_machines(&[]));
        report.step("long soak", || soak::check_full(labs_at_a_time()));
        report.step("fuzzing", fuzz);
        report.step("starved machine", starve);
    }
    report.finish(installs)
}

/// The steps that keep the processors busy.
fn without_labs(report: &mut Report, alone: Vec<Program>, tier: Tier, scope: Scope) {
    report.step("rustfmt and clippy", || rust_linters(scope));
    if tier != Tier::Quick {
        let sim = target().join("debug/cluster-sim").to_string_lossy().into_owned();
        report.step("simulator", || {
            in_background(&[&sim, "--seeds", SIMULATIONS[usize::from(tier == Tier::Full)]])
        });
        if tier == Tier::Full {
            report.step("exhaustive search", || in_background(&[&sim, "search", "full"]));
            report.step("long histories", || in_background(&[&sim, "histories", "0", "12"]));
        }
    }
    report.tests("tests", || programs::run(alone, 1, scope));
    report.tests("examples", programs::run_examples);
    if scope == Scope::WithUpstream {
        report.step("script linters", lint::check);
        report.step("advisories", crate::dependencies::advisories);
        report.tests("packaged agents", scripts::agents);
    } else {
        report.step("script checks", || {
            skipped("script linters, advisories and packaged agents (cargo xtask test --install)");
            Ok(())
        });
    }
}

/// The steps that mostly wait.
fn with_labs(report: &mut Report, mut labs: Vec<Program>, tier: Tier, scope: Scope) {
    if tier == Tier::Quick {
        return;
    }
    labs.retain(|program| tier == Tier::Full || !program.is_long());
    report.tests("labs", || programs::run(labs, labs_at_a_time(), scope));
    report.tests("twin", || counted(|| twin::check(tier == Tier::Full, scope)));
    report.step("soak", || soak::check_short(scope));
}

fn in_background(words: &[&str]) -> Result<(), String> {
    command("nice", &[&["-n", BACKGROUND_NICENESS], words].concat())
}

fn rust_linters(scope: Scope) -> Result<(), String> {
    // Each release of clippy has new lints, which must not fail the tests of an unchanged checkout.
    let version = env!("CARGO_PKG_RUST_VERSION");
    let has_clippy = stdout("cargo", &["clippy", "--version"])
        .is_some_and(|text| text.starts_with(&format!("clippy 0.{version} ")));
    if scope == Scope::RelevoOnly && !(has_clippy && stdout("cargo", &["fmt", "--version"]).is_some()) {
        skipped(&format!("needs rustfmt and clippy of Rust {version}"));
        return Ok(());
    }
    let format = in_background(&["cargo", "fmt", "--all", "--check"]);
    // `--all-targets` omits the lab tests, which are marked `test = false`, and would override a pattern given with it.
    for targets in [["--all-targets"].as_slice(), &["--test", "*"]] {
        in_background(
            &[&["cargo", "clippy", "--workspace", "--quiet"], targets, &["--", "-D", "warnings"]].concat(),
        )?;
    }
    format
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
        report.tests("labs", || programs::run(labs, labs_at_a_time(), Scope::WithUpstream));
    }
    if names.iter().any(|name| name == PACKAGES_STEP) {
        packages(&mut report);
    }
    report.finish(false)
}

/// Runs the named scenarios in virtual machines, or all of them.
///
/// # Errors
/// A package is missing, or a scenario fails.
pub fn virtual_machines(names: &[String]) -> Result<(), String> {
    prerequisites::require(prerequisites::FOR_FULL)?;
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
