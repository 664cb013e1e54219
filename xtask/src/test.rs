//! Everything that CI runs, in order of cost.

use std::process::Command;
use std::sync::{Mutex, PoisonError};

use crate::package;
use crate::programs::{self, Program, Programs};
use crate::report::{Report, counted, left_out};
use crate::run::{command, is_installed, is_root, processors, side_by_side, target};

/// Simulated clusters, one per seed.
const SIMULATIONS: &str = "5000";

/// Debian packages that the tests use, most as oracle and as clients. Tests that miss them say so.
const PACKAGES: &[&str] = &[
    "corosync",
    "pacemaker",
    "pacemaker-cli-utils",
    "pcs",
    "crmsh",
    "resource-agents",
    "iproute2",
    "iputils-ping",
    "nftables",
    "libxml2-utils",
    "curl",
    "procps",
    "corosync-vqsim",
    "corosync-qdevice",
    "corosync-qnetd",
    "gcc",
    "libc6-dev",
    "libcpg-dev",
    "libquorum-dev",
    "libvotequorum-dev",
    "libcmap-dev",
    "libcfg-dev",
    // Agents as on real servers, and what they and their devices in the tests need.
    "fence-agents",
    "dlm-controld",
    "snmp",
    "openssl",
    "booth",
    "booth-pacemaker",
    // Shells whose completion is tried.
    "zsh",
    "fish",
    // A browser, and what Debian has for monitoring.
    "chromium-headless-shell",
    "fonts-dejavu-core",
    "prometheus-hacluster-exporter",
    // The live comparison with Pacemaker, and its linters.
    "python3-venv",
    "shellcheck",
    // To make packages and to try them.
    "ansible-core",
    "apt-utils",
    "binutils",
    "debhelper",
    "lintian",
    "mmdebstrap",
    "openssh-client",
    "rpm",
    "systemd-container",
];

/// Clusters under random faults; `cargo xtask soak` takes ten minutes.
const SOAKS: &[&str] = &[
    "--seconds 40 --nodes 2 --transport knet --seed 1",
    "--seconds 40 --nodes 3 --transport udpu --seed 2",
    "--seconds 40 --nodes 2 --transport knet --seed 3 --engine reference",
];

const PACKAGES_STEP: &str = "packages";

/// What the lab says where it cannot be.
pub const NO_NAMESPACES: &str = "cannot make namespaces";

/// Seconds on a starved machine; `cargo xtask starve` takes ten minutes.
const STARVE_SECONDS: u64 = 20;

/// Seconds for each target of the fuzzer.
const FUZZ_SECONDS: u64 = 10;

/// Runs the tests and ends with a table of them. Where `CI` is set, a test that is left out for a reason that could be
/// removed counts as failed.
///
/// # Errors
/// When any step fails.
pub fn test(arguments: &[String]) -> Result<(), String> {
    let is_quick = arguments.iter().any(|argument| argument == "--quick");
    let mut report = Report::default();
    std::thread::scope(|scope| {
        // Labs leave the processors idle for much of their time.
        let mut building = None;
        let before_labs = || building = Some(scope.spawn(crate::fuzz::build_meanwhile));
        if run(&mut report, is_quick, before_labs) && !is_quick {
            report.step("random faults", soak);
            report.step("fuzzing", || {
                let _ = building.map(std::thread::ScopedJoinHandle::join);
                fuzz()
            });
            report.step("starved machine", starve);
        }
    });
    report.finish(!is_quick && std::env::var_os("CI").is_some())
}

/// What must pass before longer tests make sense.
fn run(report: &mut Report, is_quick: bool, before_labs: impl FnOnce()) -> bool {
    let clippy = ["clippy", "--workspace", "--all-targets", "--quiet", "--", "-D", "warnings"];
    let mut is_sound = report.step("dependencies", crate::edges::check);
    is_sound &= report.step("formatter", || command("cargo", &["fmt", "--all", "--check"]));
    is_sound &= report.step("clippy", || command("cargo", &clippy));
    if !is_quick {
        install();
        is_sound &= report.step("twin linters", crate::twin::lint);
    }
    let mut built = None;
    report.step("build", || programs::build().map(|programs| built = Some(programs)));
    let Some(Programs { alone, labs }) = built else { return false };
    is_sound &= report.tests("tests", || programs::run(alone, 1));
    is_sound &= report.tests("examples", programs::run_examples);
    if !is_quick {
        let sim = target().join("debug/sim").to_string_lossy().into_owned();
        is_sound &= report.step("simulated clusters", || command(&sim, &["--seeds", SIMULATIONS]));
        before_labs();
        is_sound &=
            report.beside("twin", || counted(crate::twin::smoke), |report| labs_and_packages(report, labs));
    }
    is_sound
}

/// Runs the named test programs that have labs, or all. `packages` are among them.
///
/// # Errors
/// When one fails, or has another name.
pub fn labs(names: &[String]) -> Result<(), String> {
    if names == [PACKAGES_STEP] {
        command("cargo", &["build", "--package", "relevo"])?;
        let mut report = Report::default();
        report.tests(PACKAGES_STEP, package::tried);
        return report.finish(false);
    }
    let mut labs = programs::build()?.labs;
    let is_known = |name: &str| name == PACKAGES_STEP || labs.iter().any(|program| program.name == name);
    if let Some(unknown) = names.iter().find(|name| !is_known(name)) {
        let known: Vec<&str> = labs.iter().map(|program| program.name.as_str()).collect();
        return Err(format!("no lab test '{unknown}': {PACKAGES_STEP} {}", known.join(" ")));
    }
    let is_wanted = |name: &str| names.is_empty() || names.iter().any(|wanted| wanted == name);
    labs.retain(|program| is_wanted(&program.name));
    let mut report = Report::default();
    if is_wanted(PACKAGES_STEP) {
        labs_and_packages(&mut report, labs);
    } else {
        report.tests("labs", || programs::run(labs, labs_at_a_time()));
    }
    report.finish(false)
}

/// Labs leave a processor free for half of their time, which the packages need.
fn labs_and_packages(report: &mut Report, labs: Vec<Program>) -> bool {
    report.beside(PACKAGES_STEP, package::tried, |report| {
        labs.is_empty() || report.tests("labs", || programs::run(labs, labs_at_a_time()))
    })
}

/// A lab mostly waits: three on two processors leave them idle for half of the time.
fn labs_at_a_time() -> usize {
    (processors() * 3).div_ceil(2)
}

/// Whole clusters under random faults, each for a short time, side by side as all labs.
fn soak() -> Result<(), String> {
    if !is_root() {
        left_out("soak: not root");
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
                let obstacle = text.lines().find(|line| line.contains(NO_NAMESPACES));
                if let Some(reason) = obstacle {
                    left_out(&format!("soak: {reason}"));
                }
                (!status.success() && obstacle.is_none()).then(|| format!("{name}: {status}"))
            }
            Err(reason) => Some(reason),
        };
        faults.lock().unwrap_or_else(PoisonError::into_inner).extend(fault);
    });
    let faults = faults.into_inner().unwrap_or_else(PoisonError::into_inner);
    if faults.is_empty() { Ok(()) } else { Err(faults.join("; ")) }
}

/// A short time on a starved machine.
fn starve() -> Result<(), String> {
    if !is_root() {
        left_out("starvation: not root");
        return Ok(());
    }
    eprintln!("\n▸ starve --seconds {STARVE_SECONDS}");
    let run = || crate::starve::starve(&["--seconds".to_string(), STARVE_SECONDS.to_string()]);
    // With every fifth packet lost, chance alone may take all repeats of a token once in a long while: one failure
    // is shown, two in a row are a fault.
    run().or_else(|reason| {
        eprintln!("  ✗ {reason}\n  once more:");
        run()
    })
}

/// A short look by the fuzzer at each target.
fn fuzz() -> Result<(), String> {
    if Command::new("c++").arg("--version").output().is_err() {
        left_out("fuzzing: libFuzzer needs a C++ compiler (apt install g++)");
        return Ok(());
    }
    crate::fuzz::fuzz(&["--seconds".to_string(), FUZZ_SECONDS.to_string()])
}

/// Installs what is missing, where that is permitted; what is then still missing, the tests name.
fn install() {
    let missing: Vec<&str> = PACKAGES.iter().copied().filter(|name| !is_installed(name)).collect();
    if missing.is_empty() {
        return;
    }
    if !is_root() {
        left_out(&format!("not root, so these packages are not installed: {}", missing.join(" ")));
        return;
    }
    let mut arguments =
        vec!["DEBIAN_FRONTEND=noninteractive", "apt-get", "install", "-y", "--no-install-recommends"];
    arguments.extend(&missing);
    let installed = command("env", &["apt-get", "update", "-q"]).and_then(|()| command("env", &arguments));
    if let Err(reason) = installed {
        left_out(&format!("{reason}; tests that need the reference will say so"));
    }
}
