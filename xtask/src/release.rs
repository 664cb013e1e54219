//! `cargo xtask release`: everything that is published for one architecture.

use std::path::{Path, PathBuf};

use crate::architecture::Architecture;
use crate::package::{PROFILE, REPOSITORY, RPMS};
use crate::run::{command, stdout, take_option, target};
use crate::{notices, package, prerequisites};

const USAGE: &str = "usage: cargo xtask release [--architecture arm64] [--tag vVERSION | --program PATH]";

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// The C library of RHEL 8, the oldest among the maintained distributions.
const OLDEST_GLIBC: &str = "2.28";

/// The Debian packages that a release is built with.
const PREREQUISITES: &[&str] =
    &["apt-utils", "binutils", "debhelper", "gcc", "libc6-dev", "libpam0g", "python3-venv", "rpm"];

/// Further packages on a machine that is not arm64: the libraries that the program links, the tools for its file, and an
/// emulator, because the man pages are generated from its help.
const FOR_FOREIGN_ARM64: &[&str] =
    &["binutils-aarch64-linux-gnu", "libgcc-s1:arm64", "libpam0g:arm64", "qemu-user"];

/// The output, in [`Architecture::output`].
pub const DIRECTORY: &str = "publish";

/// The commit of the newest release.
pub fn newest_commit() -> Option<&'static str> {
    include_str!("../../tests/released/releases.txt").lines().last()?.split(' ').nth(1)
}

/// # Errors
/// A tool is missing, the tag does not match the version, or a step fails.
pub fn release(arguments: &[String]) -> Result<(), String> {
    let mut arguments = arguments.to_vec();
    let architecture = match take_option(&mut arguments, "--architecture")? {
        Some(name) => Architecture::parse(&name)?,
        None => Architecture::Native,
    };

    let mut prebuilt = None;
    match arguments.as_slice() {
        [] => {}
        [option, path] if option == "--program" => prebuilt = Some(package::built(path)?),
        [option, tag] if option == "--tag" => {
            if *tag != format!("v{VERSION}") {
                return Err(format!("the tag is {tag}, but Cargo.toml has the version {VERSION}"));
            }
        }
        _ => return Err(USAGE.into()),
    }

    check_prerequisites(architecture, prebuilt.is_none())?;
    let program = prebuilt.map_or_else(|| portable_program(architecture), Ok)?;
    package::build(&program, architecture)?;

    let output = architecture.output().join(DIRECTORY);
    let name = format!("relevo-{VERSION}-{}", architecture.name());
    let shell = |script: &str| command("sh", &["-euc", script, "sh", &output.to_string_lossy(), &name]);
    shell(r#"rm -rf "$1"; mkdir "$1""#)?;
    let list = output.join(format!("{name}-dependencies.tsv"));
    std::fs::write(&list, notices::table(architecture)?)
        .map_err(|error| format!("{}: {error}", list.display()))?;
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

/// Names all that is missing in one error, so that nobody discovers a prerequisite after a long build.
fn check_prerequisites(architecture: Architecture, will_compile: bool) -> Result<(), String> {
    let mut packages = PREREQUISITES.to_vec();
    if architecture == Architecture::ForeignArm64 {
        packages.extend(FOR_FOREIGN_ARM64);
    }

    let mut commands = prerequisites::commands_to_install(&packages);
    if will_compile && !has_standard_library(architecture)? {
        commands.push(format!("rustup target add {}", architecture.rust_target()));
    }
    prerequisites::first_run(&commands)
}

/// Asks the compiler that Cargo will use.
fn has_standard_library(architecture: Architecture) -> Result<bool, String> {
    let rustc = std::env::var("RUSTC").unwrap_or_else(|_| "rustc".into());
    let directory = stdout(&rustc, &["--print", "target-libdir", "--target", &architecture.rust_target()])
        .ok_or_else(|| format!("{rustc} cannot be run, so its standard library cannot be located"))?;
    Ok(Path::new(directory.trim()).is_dir())
}

/// Builds the program for [`OLDEST_GLIBC`]. Zig's linker has the symbol versions of every release of glibc.
fn portable_program(architecture: Architecture) -> Result<PathBuf, String> {
    prerequisites::python_tools("packaging/requirements.txt")?;

    // Zig does not search the system's libraries. It gets only libpam, so that it cannot pick up the system's glibc.
    let pam = format!("/lib/{}-linux-gnu/libpam.so.0", architecture.name());
    let libraries = architecture.output().join("libraries").to_string_lossy().into_owned();
    command("install", &["-D", "-t", &libraries, &pam])?;

    let path =
        format!("PATH={}/bin:{}", prerequisites::venv().display(), std::env::var("PATH").unwrap_or_default());
    let platform = architecture.rust_target();
    let triple = format!("--target={platform}.{OLDEST_GLIBC}");

    // With full RELRO, rustc calls other crates through a table of addresses. That adds 2 MB to the program, and each process
    // must fill its own copy at its start. The linker's `-z now` below makes RELRO full again.
    let direct_calls = format!("target.{platform}.rustflags = ['-Crelro-level=partial']");
    command(
        "env",
        &[
            &path,
            "cargo-zigbuild",
            "rustc",
            "--locked",
            // The build of xtask has checked the toolchain. Only tests/arm64 gives this step an older compiler.
            "--ignore-rust-version",
            "--profile",
            PROFILE,
            "--package=relevo",
            &triple,
            "--config",
            &direct_calls,
            "--",
            "-Clink-arg=-Wl,-z,now",
            "-L",
            &libraries,
        ],
    )?;
    Ok(target().join(platform).join(PROFILE).join("relevo"))
}
