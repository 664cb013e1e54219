//! Checks the dependencies: each is used, is built only once, and has a compatible licence and no known vulnerability.

use std::collections::BTreeSet;
use std::path::Path;

use serde_json::Value;

use crate::architecture::Architecture;
use crate::notices::{linked, list, metadata, text};
use crate::report::skipped;
use crate::run::{command, root, stdout};

/// Licences whose code may be distributed as part of a GPL-2.0-or-later program. Apache-2.0 is compatible through GPL
/// version 3.
const COMPATIBLE: &[&str] = &[
    "0BSD",
    "Apache-2.0",
    "BSD-2-Clause",
    "BSD-3-Clause",
    "BSL-1.0",
    "CC0-1.0",
    "ISC",
    "MIT",
    "MIT-0",
    "MPL-2.0",
    "Unicode-3.0",
    "Unlicense",
    "Zlib",
    "bzip2-1.0.6",
];

/// # Errors
/// One line for each problem.
pub fn check() -> Result<(), String> {
    let metadata = metadata(Architecture::Native)?;
    let manifest = std::fs::read_to_string(root().join("Cargo.toml")).map_err(|error| error.to_string())?;
    let faults =
        [unused(&metadata), undeclared(&metadata, &manifest), licences(&metadata), rebuilt_for_tests()?]
            .concat();
    if faults.is_empty() { Ok(()) } else { Err(faults.join("\n  ")) }
}

/// The reason for skipping [`advisories`].
pub const NO_ADVISORIES: &str = "advisories: needs cargo-audit and its database (run 'cargo audit' once)";

/// Checks `Cargo.lock` against the local copy of the RustSec database.
///
/// # Errors
/// A dependency has a known vulnerability.
pub fn advisories() -> Result<(), String> {
    let database = Path::new(&std::env::var_os("CARGO_HOME").unwrap_or_default()).join("advisory-db");
    if !database.exists() || stdout("cargo", &["audit", "--version"]).is_none() {
        skipped(NO_ADVISORIES);
        return Ok(());
    }
    command("cargo", &["audit", "--no-fetch", "--stale"])
}

/// Crates that get more features from a dev-dependency. The tests would rebuild them and everything that depends on them.
fn rebuilt_for_tests() -> Result<Vec<String>, String> {
    let tree = |edges| {
        let words = ["tree", "--workspace", "--edges", edges, "--prefix=none", "--format={p} [{f}]"];
        let text = stdout("cargo", &words).ok_or("cargo tree failed")?;
        Ok::<BTreeSet<String>, String>(
            text.lines().map(|line| line.trim_end_matches(" (*)").into()).collect(),
        )
    };
    let (program, tests) = (tree("normal,build")?, tree("normal,build,dev")?);
    Ok(program.difference(&tests).map(|name| format!("the tests enable more features of {name}")).collect())
}

fn members(metadata: &Value) -> impl Iterator<Item = &Value> {
    list(&metadata["packages"]).iter().filter(|package| package["source"].is_null())
}

/// Dependencies whose name appears in no source file of the crate that declares them.
fn unused(metadata: &Value) -> Vec<String> {
    let mut faults = Vec::new();
    for package in members(metadata) {
        let mut source = String::new();
        read_sources(
            Path::new(text(&package["manifest_path"])).parent().unwrap_or(Path::new(".")),
            &mut source,
        );
        for dependency in list(&package["dependencies"]).iter().map(|dependency| text(&dependency["name"])) {
            if !mentions(&source, &library_name(metadata, dependency)) {
                faults.push(format!("{} does not use its dependency {dependency}", text(&package["name"])));
            }
        }
    }
    faults
}

fn library_name(metadata: &Value, package: &str) -> String {
    let found = list(&metadata["packages"]).iter().find(|other| text(&other["name"]) == package);
    let mut targets = found.into_iter().flat_map(|found| list(&found["targets"]));
    let library = targets.find(|target| list(&target["kind"]).iter().any(|kind| kind == "lib"));
    library.map_or(package, |library| text(&library["name"])).replace('-', "_")
}

fn read_sources(directory: &Path, into: &mut String) {
    for path in std::fs::read_dir(directory).into_iter().flatten().flatten().map(|entry| entry.path()) {
        if path.is_dir() {
            read_sources(&path, into);
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            into.push_str(&std::fs::read_to_string(&path).unwrap_or_default());
        }
    }
}

/// Whether a path in the source begins with this name.
fn mentions(source: &str, name: &str) -> bool {
    let is_inside_a_word = |at: usize| source[..at].ends_with(|c: char| c.is_alphanumeric() || c == '_');
    source.match_indices(&format!("{name}::")).any(|(at, _)| !is_inside_a_word(at))
}

/// Entries of `[workspace.dependencies]` that no crate refers to.
fn undeclared(metadata: &Value, manifest: &str) -> Vec<String> {
    let declared = members(metadata).flat_map(|package| list(&package["dependencies"]));
    let declared: BTreeSet<&str> = declared.map(|dependency| text(&dependency["name"])).collect();
    let section = manifest.lines().skip_while(|line| *line != "[workspace.dependencies]").skip(1);
    let entries = section.take_while(|line| !line.starts_with('[')).filter(|line| !line.starts_with('#'));
    let names = entries.filter_map(|line| line.split_once(" = ")).map(|(name, _)| name);
    names
        .filter(|name| !declared.contains(name))
        .map(|name| format!("no crate uses the workspace dependency {name}"))
        .collect()
}

fn licences(metadata: &Value) -> Vec<String> {
    let linked = linked(metadata);
    let foreign = list(&metadata["packages"]).iter().filter(|package| !package["source"].is_null());
    let unfit =
        foreign.filter(|package| linked.contains(text(&package["id"])) && !fits(text(&package["license"])));
    unfit
        .map(|package| format!("{} has the licence '{}'", text(&package["name"]), text(&package["license"])))
        .collect()
}

fn fits(expression: &str) -> bool {
    let is_compatible =
        |term: &spdx::LicenseReq| term.license.id().is_some_and(|id| COMPATIBLE.contains(&id.name));
    spdx::Expression::parse_mode(expression, spdx::ParseMode::LAX)
        .is_ok_and(|parsed| parsed.evaluate(is_compatible))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// With `autotests = false`, Cargo silently ignores a file that no test program names.
    #[test]
    fn every_test_file_is_part_of_a_program() {
        for package in members(&metadata(Architecture::Native).unwrap()) {
            let programs: Vec<&Path> =
                list(&package["targets"]).iter().map(|target| Path::new(text(&target["src_path"]))).collect();
            let directory = Path::new(text(&package["manifest_path"])).with_file_name("tests");
            let roots: String = programs
                .iter()
                .filter(|path| path.starts_with(&directory))
                .map(|path| std::fs::read_to_string(path).unwrap())
                .collect();
            for path in std::fs::read_dir(&directory).into_iter().flatten().map(|entry| entry.unwrap().path())
            {
                if path.extension().is_some_and(|extension| extension == "rs")
                    && !programs.contains(&path.as_path())
                {
                    let module = format!("mod {};", path.file_stem().unwrap().display());
                    assert!(roots.contains(&module), "{} is never run", path.display());
                }
            }
        }
    }

    #[test]
    fn one_alternative_must_fit_and_every_part_of_a_conjunction() {
        assert!(fits("MIT OR Apache-2.0") && fits("MIT/Apache-2.0") && fits("SSPL-1.0 OR MIT"));
        assert!(!fits("MIT AND OpenSSL") && !fits("SSPL-1.0") && !fits(""));
    }

    #[test]
    fn a_dependency_is_used_if_a_path_begins_with_it() {
        assert!(mentions("use bytes::Bytes;", "bytes") && mentions("::event_log::Event", "event_log"));
        assert!(!mentions("let bytes = to_bytes::<u8>();", "bytes"));
    }

    #[test]
    fn a_workspace_dependency_must_be_used_by_a_crate() {
        let metadata = serde_json::json!({"packages": [{"source": null, "dependencies": [{"name": "a"}]}]});
        let manifest =
            "[workspace.dependencies]\na = \"1\"\n\nb = { version = \"1\" }\n[profile.dev]\nc = 1\n";
        assert_eq!(undeclared(&metadata, manifest), ["no crate uses the workspace dependency b"]);
    }
}
