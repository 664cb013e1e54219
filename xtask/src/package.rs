//! Builds Debian packages with an apt repository, and RPM packages. `packaging/build` creates them; `packaging/check` tests
//! them as an administrator would use them.

use std::path::{Path, PathBuf};
use std::process::Command;

use crate::report::{Count, skipped};
use crate::run::{command, is_installed, is_root, root, target};
use crate::{notices, programs};

/// The Cargo profile for packages: a smaller binary, at the cost of a longer build.
pub const PROFILE: &str = "dist";

/// Outputs in the target directory: the apt repository, the RPM packages, and the third-party notices.
pub const REPOSITORY: &str = "apt";
pub const RPMS: &str = "rpm";
const NOTICES: &str = "notices";

/// The directory for package tests, including their Debian base system.
const TRIAL: &str = "trial";

/// The Debian releases that the packages are made for.
pub const SUITES: [&str; 2] = ["bookworm", "trixie"];

/// The maximum installed size of the main package, in MB.
const INSTALLED_MAX_MB: f64 = 40.0;

/// The Debian packages needed to build and test the packages.
const TOOLS: &[&str] = &["debhelper", "binutils", "apt-utils", "mmdebstrap", "iproute2"];

/// # Errors
/// When an option is unknown, a tool is missing or a step fails.
pub fn package(arguments: &[String]) -> Result<(), String> {
    let mut program = None;
    let mut is_checked = false;
    let mut suite = None;
    let mut words = arguments.iter();
    while let Some(word) = words.next() {
        match word.as_str() {
            "--check" => is_checked = true,
            "--program" => program = Some(built(words.next().ok_or("--program needs a path")?)?),
            "--suite" => suite = Some(words.next().ok_or("--suite needs a Debian release, such as trixie")?),
            other => {
                return Err(format!("package takes --program PATH, --check and --suite NAME, not '{other}'"));
            }
        }
    }
    let is_for_users = program.is_none();
    let program = match program {
        Some(program) => program,
        None => {
            command("cargo", &["build", "--profile", PROFILE, "--package", "relevo"])?;
            target().join(PROFILE).join("relevo")
        }
    };
    let repository = target().join(REPOSITORY);
    build(&program)?;
    println!("\nOn a node: deb [trusted=yes] file:{} ./", repository.display());
    let index = repository.join("Packages");
    let index = std::fs::read_to_string(&index).map_err(|error| format!("{}: {error}", index.display()))?;
    let size_mb =
        installed_mb(&index).ok_or("the repository does not tell the size of the package relevo")?;
    println!("The package relevo takes {size_mb:.1} MB there.");
    if is_checked && is_for_users && size_mb > INSTALLED_MAX_MB {
        return Err(format!(
            "that is more than {INSTALLED_MAX_MB} MB; see [profile.{PROFILE}] in Cargo.toml"
        ));
    }
    if is_checked {
        let mut check = Command::new(root().join("packaging/check"));
        check.envs(suite.map(|suite| ("SUITE", suite))).arg(&repository).arg(target().join(TRIAL));
        if !check.status().map_err(|error| format!("packaging/check: {error}"))?.success() {
            return Err("the packages have failed their tests".into());
        }
    }
    Ok(())
}

/// Packages a program into [`REPOSITORY`] and [`RPMS`].
///
/// # Errors
/// A tool is missing or fails.
pub fn build(program: &Path) -> Result<(), String> {
    script("build", &[program, &collected_notices()?, &target().join(REPOSITORY), &target().join(RPMS)])
}

/// The installed size of the main package, from a repository index, which gives it in KiB.
fn installed_mb(index: &str) -> Option<f64> {
    let entry = index.split("\n\n").find(|entry| entry.lines().any(|line| line == "Package: relevo"))?;
    let size_kib: f64 = entry.lines().find_map(|line| line.strip_prefix("Installed-Size: "))?.parse().ok()?;
    Some(size_kib * 1024.0 / 1e6)
}

/// Packages the unoptimized program that the tests have built, and tests these packages on a Debian release.
pub fn tried(suite: &str) -> (Count, Result<(), String>) {
    let missing: Vec<&str> = TOOLS.iter().copied().filter(|name| !is_installed(name)).collect();
    let obstacle = match (is_root(), missing.is_empty()) {
        (false, _) => Some("not root".to_string()),
        (true, false) => Some(format!("apt install {}", missing.join(" "))),
        (true, true) => None,
    };
    if let Some(obstacle) = obstacle {
        skipped(&format!("packages: {obstacle}"));
        return (Count { skipped: 1, ..Count::default() }, Ok(()));
    }
    let notices = match collected_notices() {
        Ok(notices) => notices,
        Err(reason) => return (Count { failed: 1, ..Count::default() }, Err(reason)),
    };
    let place = target().join(TRIAL).join(suite);
    let lines = r#""$0/build" "$1" "$2" "$3/apt" "$3/rpm" && exec "$0/check" "$3/apt" "$3""#;
    let mut command = Command::new("sh");
    command.env("QUICK", "yes").env("SUITE", suite).args(["-c", lines]).arg(root().join("packaging"));
    command.args([target().join("debug/relevo"), notices, place]);
    programs::run_script(&format!("packages {suite}"), command)
}

/// A file with the notices of all third-party crates.
fn collected_notices() -> Result<PathBuf, String> {
    let path = target().join(NOTICES);
    let written = std::fs::write(&path, notices::collect()?);
    written.map(|()| path.clone()).map_err(|error| format!("{}: {error}", path.display()))
}

/// The path of a prebuilt program. Steps run in the workspace, so the path must be valid there.
fn built(path: &str) -> Result<PathBuf, String> {
    Path::new(path).canonicalize().map_err(|error| format!("--program {path}: {error}"))
}

fn script(name: &str, paths: &[&Path]) -> Result<(), String> {
    let script = root().join("packaging").join(name);
    let words: Vec<String> = paths.iter().map(|path| path.display().to_string()).collect();
    let words: Vec<&str> = words.iter().map(String::as_str).collect();
    command(&script.display().to_string(), &words)
}
