//! `cargo xtask release`: everything that is published for this architecture.

use std::env::consts::ARCH;
use std::path::PathBuf;

use crate::package::{PROFILE, REPOSITORY, RPMS};
use crate::run::{command, stdout, target};
use crate::{notices, package, prerequisites};

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The C library of RHEL 8, the oldest among the maintained distributions.
const OLDEST_GLIBC: &str = "2.28";

/// The Debian packages that a release is built with.
const PREREQUISITES: &[&str] =
    &["apt-utils", "binutils", "debhelper", "gcc", "libc6-dev", "python3-venv", "rpm"];

/// The output, in the target directory.
pub const DIRECTORY: &str = "publish";

/// The commit of the newest release.
pub fn newest_commit() -> Option<&'static str> {
    include_str!("../../tests/released/releases.txt").lines().last()?.split(' ').nth(1)
}

/// # Errors
/// A tool is missing, the tag does not match the version, or a step fails.
pub fn release(arguments: &[String]) -> Result<(), String> {
    let mut prebuilt = None;
    match arguments {
        [] => {}
        [option, path] if option == "--program" => prebuilt = Some(package::built(path)?),
        [option, tag] if option == "--tag" => {
            if *tag != format!("v{VERSION}") {
                return Err(format!("the tag is {tag}, but Cargo.toml has the version {VERSION}"));
            }
        }
        _ => return Err("usage: cargo xtask release [--tag vVERSION | --program PATH]".into()),
    }
    prerequisites::require(PREREQUISITES)?;
    package::build(&prebuilt.map_or_else(portable_program, Ok)?)?;

    let output = target().join(DIRECTORY);
    let name = format!("relevo-{VERSION}-{ARCH}");
    let shell = |script: &str| command("sh", &["-euc", script, "sh", &output.to_string_lossy(), &name]);
    shell(r#"rm -rf "$1"; mkdir "$1""#)?;
    let list = output.join(format!("{name}-dependencies.tsv"));
    std::fs::write(&list, notices::table()?).map_err(|error| format!("{}: {error}", list.display()))?;
    shell(&format!(
        r#"packaging/tarball "$1/../{REPOSITORY}" "$1/$2.tar.gz"
        packaging/installer "$1/../{REPOSITORY}" "$1/$2.run"
        cd "$1"
        ln "$2.run" "$2-apt.run"
        tar -czf "$2-apt.tar.gz" -C ../{REPOSITORY} --owner=0 --group=0 --numeric-owner .
        cp ../{RPMS}/*.rpm .
        sha256sum -- * >"$2.sha256""#
    ))?;
    println!("\nThe release is in {}", output.display());
    Ok(())
}

/// Builds the program for [`OLDEST_GLIBC`]. Zig's linker has the symbol versions of every release of glibc.
fn portable_program() -> Result<PathBuf, String> {
    prerequisites::python_tools("packaging/requirements.txt")?;
    // Zig does not search the system's libraries. It gets only libpam, so that it cannot pick up the system's glibc.
    let pam = stdout("cc", &["-print-file-name=libpam.so.0"]).ok_or("the C compiler cannot locate libpam")?;
    let libraries = target().join("libraries").to_string_lossy().into_owned();
    command("install", &["-D", "-t", &libraries, pam.trim()])?;
    let path =
        format!("PATH={}/bin:{}", prerequisites::venv().display(), std::env::var("PATH").unwrap_or_default());
    let platform = notices::platform();
    let triple = format!("--target={platform}.{OLDEST_GLIBC}");
    command(
        "env",
        &[
            &path,
            "cargo-zigbuild",
            "rustc",
            "--locked",
            "--profile",
            PROFILE,
            "--package=relevo",
            &triple,
            "--",
            "-L",
            &libraries,
        ],
    )?;
    Ok(target().join(platform).join(PROFILE).join("relevo"))
}
