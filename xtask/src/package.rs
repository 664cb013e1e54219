//! Builds Debian packages with an apt repository, and RPM packages. `packaging/build` creates them; `tests/packages/check` tests
//! them as an administrator would use them.

use std::path::{Path, PathBuf};

use crate::architecture::Architecture;
use crate::notices;
use crate::run::{command, root, target};

/// The Cargo profile for packages: a smaller binary, at the cost of a longer build.
pub const PROFILE: &str = "dist";

/// The outputs, in [`Architecture::output`]: the apt repository, the RPM packages, and the third-party notices.
pub const REPOSITORY: &str = "apt";
pub const RPMS: &str = "rpm";
const NOTICES: &str = "notices";

/// # Errors
/// When an option is unknown, a tool is missing or a step fails.
pub fn package(arguments: &[String]) -> Result<(), String> {
    let program = match arguments {
        [] => {
            command("cargo", &["build", "--profile", PROFILE, "--package", "relevo"])?;
            target().join(PROFILE).join("relevo")
        }
        [option, path] if option == "--program" => built(path)?,
        _ => return Err(
            "usage: cargo xtask package [--program PATH]; to test packages: cargo xtask test --full packages"
                .into(),
        ),
    };
    build(&program, Architecture::Native)?;
    println!("\nOn a node: deb [trusted=yes] file:{} ./", target().join(REPOSITORY).display());
    Ok(())
}

/// Packages a program into [`REPOSITORY`] and [`RPMS`].
///
/// # Errors
/// A tool is missing or fails.
pub fn build(program: &Path, architecture: Architecture) -> Result<(), String> {
    let output = architecture.output();
    let notices = output.join(NOTICES);
    let text = notices::collect(architecture)?;
    let written = std::fs::create_dir_all(&output).and_then(|()| std::fs::write(&notices, text));
    written.map_err(|error| format!("{}: {error}", notices.display()))?;

    let script = root().join("packaging/build");
    let paths = [program, &notices, &output.join(REPOSITORY), &output.join(RPMS)]
        .map(|path| path.display().to_string());
    let mut arguments: Vec<&str> = paths.iter().map(String::as_str).collect();
    if architecture != Architecture::Native {
        arguments.push(architecture.name());
    }
    command(&script.to_string_lossy(), &arguments)
}

/// The path of a prebuilt program. Steps run in the workspace, so the path must be valid there.
pub fn built(path: &str) -> Result<PathBuf, String> {
    Path::new(path).canonicalize().map_err(|error| format!("--program {path}: {error}"))
}
