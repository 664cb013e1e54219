//! `cargo xtask test`: the tests of a [`Tier`], or the release gate.

use crate::programs::{self, Program};
use crate::report::Report;
use crate::run::{BACKGROUND_NICENESS, command, processors, target};
use crate::tier::Tier;
use crate::{gate, lint, prerequisites, release, scripts, soak, twin};

/// How many rings the simulator runs, with a proportional number of clusters.
const DEFAULT_SEEDS: &str = "50";
const CI_SEEDS: &str = "200";

/// The lab that needs the program of the newest release.
const UPGRADE_LAB: &str = "relevo/upgrade";

/// Runs the tests and prints a summary. Only `--install` changes anything outside the checkout.
///
/// # Errors
/// When any step fails. In the tier of CI, also when a test is skipped.
pub fn test(arguments: &[String]) -> Result<(), String> {
    let words: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let tier = match words.as_slice() {
        [] => Tier::Default,
        ["--quick"] => Tier::Quick,
        ["--ci" | "--install"] => Tier::Ci,
        _ if words.contains(&"--full") => return gate::gate(&words),
        _ => return Err("usage: cargo xtask test [--quick | --ci | --install | --full …]".into()),
    };

    let mut report = Report::default();
    let installs = words.contains(&"--install");
    if installs && !report.step("Debian packages", || prerequisites::install_packages(false)) {
        return report.finish(true);
    }
    report.step("layers", crate::edges::check);
    report.step("dependencies", crate::dependencies::check);

    // Labs mostly wait, so they begin while the other tests are compiled. In CI, the linters fill that time.
    let build_first = || match tier {
        Tier::Default => programs::build_labs(),
        Tier::Quick | Tier::Ci => programs::build(tier).map(|programs| programs.labs),
    };
    let mut built = None;
    report.beside(
        |report| {
            report.step("build", || build_first().map(|labs| built = Some(labs)));
        },
        |report| {
            if installs {
                report.step("tools", prerequisites::install_tools);
            }
        },
    );
    if let Some(labs) = built {
        report.beside(|report| without_labs(report, tier), |report| with_labs(report, labs, tier));
    }

    if tier != Tier::Ci {
        println!(
            "\nLinters, long simulations, further labs and upgrades run in CI: cargo xtask test --install"
        );
    }
    report.finish(tier == Tier::Ci)
}

/// The steps that keep the processors busy.
fn without_labs(report: &mut Report, tier: Tier) {
    let mut alone = Vec::new();
    if !report.step("rest of the build", || programs::build(tier).map(|programs| alone = programs.alone)) {
        return;
    }

    if tier == Tier::Ci {
        // First, so that it is ready when the upgrade test has its turn among the labs.
        report.step("newest release", build_newest_release);
        report.step("rustfmt and clippy", rust_linters);

        // These use one processor each, so at the end of the run they would leave the others idle.
        report.tests("examples", programs::run_examples);
        report.step("script linters", lint::check);
        report.step("advisories", crate::dependencies::advisories);
        report.tests("packaged agents", scripts::agents);
    }

    let simulator = target().join("debug/cluster-sim").to_string_lossy().into_owned();
    let seeds = if tier == Tier::Ci { CI_SEEDS } else { DEFAULT_SEEDS };
    report.step("simulator", || in_background(&[&simulator, "--seeds", seeds]));
    report.tests("tests", || programs::run(alone, processors(), tier));
}

/// The steps that mostly wait.
fn with_labs(report: &mut Report, mut labs: Vec<Program>, tier: Tier) {
    labs.retain(|program| tier.has_lab(&program.name));

    // This lab comes last, because it would otherwise spend its time limit waiting for the build of that release.
    let upgrade: Vec<Program> = labs.extract_if(.., |program| program.name == UPGRADE_LAB).collect();
    if !labs.is_empty() {
        report.tests("labs", || programs::run(labs, labs_at_a_time(), tier));
    }

    if tier == Tier::Ci {
        report.beside(
            |report| {
                report.step("twin", twin::check);
                report.tests("upgrade", || programs::run(upgrade, labs_at_a_time(), tier));
            },
            |report| {
                report.step("soak", soak::check_short);
            },
        );
    }
}

fn build_newest_release() -> Result<(), String> {
    let commit = release::newest_commit().ok_or("tests/released/releases.txt names no commit")?;
    in_background(&["tests/released/build.sh", &target().to_string_lossy(), commit])
}

fn in_background(words: &[&str]) -> Result<(), String> {
    command("nice", &[&["-n", BACKGROUND_NICENESS], words].concat())
}

fn rust_linters() -> Result<(), String> {
    let format = in_background(&["cargo", "fmt", "--all", "--check"]);
    // `--all-targets` omits the lab tests, which are marked `test = false`, and would override a pattern given with it.
    for targets in [["--all-targets"].as_slice(), &["--test", "*"]] {
        in_background(
            &[&["cargo", "clippy", "--workspace", "--quiet"], targets, &["--", "-D", "warnings"]].concat(),
        )?;
    }

    // The fuzzer is a workspace of its own, and nothing else compiles it before the gate.
    let fuzzer = "--manifest-path=fuzz/Cargo.toml";
    let shared_target = format!("--target-dir={}", target().display());
    in_background(&[
        "cargo",
        "clippy",
        fuzzer,
        &shared_target,
        "--no-default-features",
        "--quiet",
        "--",
        "-D",
        "warnings",
    ])?;
    in_background(&["cargo", "fmt", fuzzer, "--check"])?;
    format
}

/// Runs the named lab test programs, or all of them.
///
/// # Errors
/// A test fails, or a name is unknown.
pub fn labs(names: &[String]) -> Result<(), String> {
    let mut labs = programs::build_labs()?;
    let is_known = |name: &str| labs.iter().any(|program| program.name == name);
    if let Some(unknown) = names.iter().find(|name| !is_known(name)) {
        let known: Vec<&str> = labs.iter().map(|program| program.name.as_str()).collect();
        return Err(format!("no lab test '{unknown}': {}", known.join(" ")));
    }
    labs.retain(|program| names.is_empty() || names.contains(&program.name));
    let mut report = Report::default();
    report.tests("labs", || programs::run(labs, labs_at_a_time(), Tier::Ci));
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

/// Labs mostly wait: three of them leave two processors idle half of the time.
fn labs_at_a_time() -> usize {
    (processors() * 3).div_ceil(2)
}
