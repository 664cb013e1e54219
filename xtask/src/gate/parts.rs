//! The parts of the gate. Those in the group `source` test the checkout, and all others the unpacked artifact.

use std::path::Path;
use std::process::Command;

use super::inputs::Inputs;
use super::part::{Load, Part};
use crate::run::{BACKGROUND_NICENESS, root, stdout, target};
use crate::{scripts, soak, twin};

/// The Debian releases that the packages are made for.
const DEBIAN_SUITES: [&str; 2] = ["bookworm", "trixie"];

/// The package tests that run on one release only. They use the build machine's tools, or they take long and need only
/// parts of the system that other tests cover on both releases.
const ONLY_ON: [(&str, &[&str]); 2] = [
    (
        "bookworm",
        &[
            "size",
            "unprivileged",
            "lintian",
            "rpm",
            "dnf",
            "zypper",
            "el9",
            "file",
            "ansible",
            "container",
            "rolling-paf",
        ],
    ),
    ("trixie", &["life", "playbook", "rolling-haproxy"]),
];

/// The seeds of each generator that the scheduler's oracle gets.
const ORACLE_SEEDS: u64 = 250;

/// The simulated clusters whose faults overlap with slow actions.
const OVERLAP_SEEDS: u64 = 1_000;

/// The random commands whose previews are compared with what a cluster then does.
const PREVIEWED_COMMANDS: &str = "200";

/// Where the soak stores the plans that have failed. Each file is a part.
const FAILED_PLANS: &str = "tests/failed-plans";

/// Seeds of the scheduler's walks that have found faults. They give the same walks only while the generator is unchanged.
const KEPT_WALKS: [u64; 4] = [73_464_279, 176_411_213, 177_251_068, 585_158_116];

const SIMULATOR: Inputs = Inputs::program_and(&["crates/testing/cluster-sim/src"]);

/// The command line of `cargo xtask` with these arguments.
fn xtask(arguments: &str) -> Command {
    let mut command = Command::new("cargo");
    command.arg("xtask").args(arguments.split(' '));
    command
}

/// A part that runs in virtual time or on files, and can therefore leave the processors to the labs.
fn in_background(name: &str, limit_minutes: u64, inputs: Inputs, command: &Command) -> Part {
    let mut nice = Command::new("nice");
    nice.args(["-n", BACKGROUND_NICENESS]).arg(command.get_program()).args(command.get_args());
    Part::new(name, limit_minutes, Load::Yields, inputs, nice)
}

fn seed_option(seed: u64) -> Vec<String> {
    vec![format!("--seed={seed}")]
}

/// The names of the scenario files in a directory, without their suffix.
fn scenarios(directory: &str, suffix: &str) -> Result<Vec<String>, String> {
    let entries = root().join(directory).read_dir().map_err(|error| format!("{directory}: {error}"))?;
    let mut names: Vec<String> = entries
        .flatten()
        .filter_map(|entry| Some(entry.file_name().to_str()?.strip_suffix(suffix)?.into()))
        .collect();
    names.retain(|name| !name.starts_with('_'));
    names.sort();
    if names.is_empty() { Err(format!("{directory} has no scenarios")) } else { Ok(names) }
}

fn of_packages(repository: &Path) -> Result<Vec<Part>, String> {
    const INPUTS: Inputs = Inputs::system_and(&["tests/packages"]);

    let checks = stdout("bash", &["tests/packages/check", "--list"])
        .ok_or("tests/packages/check cannot list its parts")?;
    let mut parts = Vec::new();
    for suite in DEBIAN_SUITES {
        let runs_elsewhere =
            |name: &&str| ONLY_ON.iter().any(|(on, names)| *on != suite && names.contains(name));
        for name in checks.split_whitespace().filter(|name| !runs_elsewhere(name)) {
            let mut check = Command::new("tests/packages/check");
            check.env("SUITE", suite).arg(name).arg(repository).arg(target());

            let name = format!("packages/{suite}/{name}");
            parts.push(Part::new(&name, 45, Load::Waits, INPUTS, check).with_group_lock());
        }
    }
    Ok(parts)
}

fn of_labs(program: &Path) -> Vec<Part> {
    const INPUTS: Inputs = Inputs::once(&[
        "crates/relevo/tests/upgrade.rs",
        "crates/relevo/tests/older_releases.rs",
        "tests/released",
        "tests/suites",
    ]);
    const BOOTH: Inputs = Inputs::once(&["tests/booth"]);

    let mut parts = Vec::new();
    for (name, limit_minutes, arguments) in [
        ("labs/upgrade", 40, "labs relevo/upgrade"),
        ("labs/older-releases", 60, "labs relevo/older_releases"),
        ("labs/remote", 90, "labs relevo/remote_suite"),
    ] {
        let mut command = xtask(arguments);
        command.env("RELEVO_PROGRAM", program);
        // These compile the tests and the earlier releases.
        parts.push(Part::new(name, limit_minutes, Load::Computes, INPUTS, command).with_group_lock());
    }

    let mut booth = Command::new("python3");
    booth.args(["-B", "-u", "tests/booth/run.py"]).arg(program).arg(target().join("booth"));
    parts.push(Part::new("labs/booth", 30, Load::Waits, BOOTH, booth));
    parts
}

fn of_soak(program: &Path, artifact: &Path) -> Result<Vec<Part>, String> {
    const INPUTS: Inputs = Inputs::once(&["tests/soak"]);
    let part = |name: &str, options: &[&str]| {
        let mut runner = soak::runner();
        runner.arg("--program").arg(program).arg("--out").arg(artifact.join("soak").join(name)).args(options);
        Part::new(&format!("soak/{name}"), 45, Load::Waits, INPUTS, runner)
    };

    let mut parts = vec![part("self-test", &["--self-test"])];
    for (name, options) in soak::FULL_RUNS {
        parts.push(part(name, &[options, &["--store", FAILED_PLANS][..]].concat()).with_seed(seed_option));
    }
    for name in scenarios(FAILED_PLANS, ".plan")? {
        parts.push(part(&format!("stored/{name}"), &[&format!("@{FAILED_PLANS}/{name}.plan")]));
    }
    Ok(parts)
}

fn of_twin(program: &Path, artifact: &Path) -> Result<Vec<Part>, String> {
    const INPUTS: Inputs = Inputs::program_and(&["tests/twin"]);

    let mut parts = Vec::new();
    for (number, name) in scenarios("tests/twin/scenarios", ".twin")?.iter().enumerate() {
        let mut runner = twin::runner("check");
        runner.arg("--relevo").arg(program).arg("--keep").arg(artifact.join("twin"));
        runner.args(["--dir", &format!("/run/lab-gate-{}-{number}", std::process::id()), name]);
        parts.push(Part::new(&format!("twin/{name}"), 15, Load::Waits, INPUTS, runner));
    }
    Ok(parts)
}

fn of_virtual_machines(repository: &Path) -> Result<Vec<Part>, String> {
    const INPUTS: Inputs = Inputs::system_and(&["tests/vm"]);

    let mut parts = Vec::new();
    for module in scenarios("tests/vm/runner/scenarios", ".py")? {
        let name = module.replace('_', "-");
        let mut runner = scripts::vm_runner();
        runner.arg("--repository").arg(repository).arg(&name);
        parts.push(Part::new(&format!("vm/{name}"), 90, Load::Computes, INPUTS, runner));
    }
    Ok(parts)
}

fn of_source_with_labs() -> Vec<Part> {
    const RING: Inputs = Inputs::once(&["crates/corosync/corosync/tests"]);
    const PREVIEWS: Inputs = Inputs::once(&["crates/relevo/tests/previews.rs"]);
    const WEB: Inputs = Inputs {
        product: &["crates/admin/web"],
        tests: &[
            "crates/relevo/tests/browser",
            "crates/relevo/tests/web_actions.rs",
            "crates/relevo/tests/web_every_action.rs",
        ],
    };

    let mut previews = xtask("labs relevo/previews");
    previews.env("RELEVO_COMMANDS", PREVIEWED_COMMANDS);

    [
        ("source/ci", 90, Inputs::EVERYTHING, xtask("test --ci")),
        ("source/knet", 40, RING, xtask("labs corosync/knet")),
        ("source/hostile", 40, RING, xtask("labs corosync/hostile")),
        ("source/starve", 20, RING, xtask("starve --seconds 20")),
        ("source/previews", 40, PREVIEWS, previews),
        ("source/web", 40, WEB, xtask("labs relevo/web_every_action")),
    ]
    .map(|(name, limit_minutes, inputs, command)| {
        Part::new(name, limit_minutes, Load::Alone, inputs, command).with_group_lock()
    })
    .into()
}

fn of_simulator() -> Vec<Part> {
    let range = |seed| [seed, seed + 1].map(|bound: u64| (bound * OVERLAP_SEEDS).to_string()).into();
    vec![
        in_background("source/seeds", 60, SIMULATOR, &xtask("sim --seeds 5000")),
        in_background("source/search", 120, SIMULATOR, &xtask("sim search quick full")),
        in_background("source/histories", 30, SIMULATOR, &xtask("sim histories 0 12")),
        in_background("source/overlaps", 60, SIMULATOR, &xtask("sim overlaps all")).with_seed(range),
    ]
}

/// The comparisons with Pacemaker's scheduler.
fn of_scheduler() -> Vec<Part> {
    const INPUTS: Inputs = Inputs {
        product: &["crates/pacemaker/scheduler"],
        tests: &["crates/testing/scheduler-tests", "tests/architectures"],
    };
    const PAIRS: &str = r"^(unmanage|maintain |(standby|lose) n1$|disable \S+-clone|lose.*lose|revoke)";

    let oracle = |name: &str, arguments: &str| {
        let command = xtask(&format!("scheduler-oracle {arguments}"));
        in_background(&format!("source/scheduler/{name}"), 45, INPUTS, &command)
    };
    let architectures = |name: &str, options: &[&str]| {
        let mut runner = Command::new("tests/architectures/run.sh");
        runner.args(options);
        in_background(&format!("source/scheduler/{name}"), 90, INPUTS, &runner)
    };
    let range = |first| [first, first + ORACLE_SEEDS - 1].map(|seed: u64| seed.to_string()).into();

    let mut parts = vec![
        oracle("listed", "listed"),
        oracle("incidents", "--safety incidents").with_seed(range),
        oracle("partitions", "--safety partitions").with_seed(range),
        architectures("recoveries", &["--recoveries"]),
        architectures("pairs", &["--pairs", PAIRS]),
        architectures("walks", &["--walks", "30"]).with_seed(seed_option),
    ];
    for seed in KEPT_WALKS {
        parts.push(architectures(&format!("walks-{seed}"), &["--walks", "30", "--seed", &seed.to_string()]));
    }
    parts
}

fn of_other_builds() -> Vec<Part> {
    const FUZZER: Inputs = Inputs::once(&["fuzz"]);
    const ARM64: Inputs = Inputs::once(&["tests/arm64"]);

    let mut parts = vec![in_background("source/fuzz", 60, FUZZER, &xtask("fuzz --seconds 10"))];
    for name in ["unit", "packages"] {
        let mut runner = Command::new("tests/arm64/run.sh");
        runner.arg(name);
        parts.push(in_background(&format!("source/arm64/{name}"), 120, ARM64, &runner).with_group_lock());
    }
    parts
}

/// All parts. Long sequences come first, so that short parts can fill the time beside them.
pub fn all(artifact: &Path) -> Result<Vec<Part>, String> {
    let program = artifact.join("root/usr/sbin/relevo");
    let repository = artifact.join("apt");

    let groups = [
        of_packages(&repository)?,
        of_labs(&program),
        of_soak(&program, artifact)?,
        of_twin(&program, artifact)?,
        of_virtual_machines(&repository)?,
        of_source_with_labs(),
        of_simulator(),
        of_scheduler(),
        of_other_builds(),
    ];
    Ok(groups.into_iter().flatten().collect())
}
