//! `cargo xtask lint`: the linters and type checkers for everything that is not Rust.

use std::path::Path;

use crate::prerequisites::{npm, venv};
use crate::report::skipped;
use crate::run::{command, root, stdout};

/// The Python programs that mypy checks, each as a unit. The other Python files are tests.
const TYPED_PYTHON: &[&[&str]] = &[
    &["tests/architectures/runner"],
    &["tests/live", "tests/booth"],
    &["tests/live", "tests/connections"],
    &["tests/live", "tests/outages"],
    &["tests/live", "tests/packages"],
    &["tests/released"],
    &["tests/live", "tests/soak/runner"],
    &["tests/live", "tests/twin/runner", "tests/twin/generator.py"],
    &["tests/live", "tests/vm/runner", "tests/vm/guest"],
    &["packaging/files/pcs/usr/lib/pcs/pcs_bundled/packages"],
];

/// # Errors
/// A linter reports a problem.
pub fn check() -> Result<(), String> {
    if !venv().join("bin/ruff").exists() || !npm().join("node_modules").exists() {
        skipped("needs the script linters (cargo xtask test --install)");
        return Ok(());
    }
    let files = stdout("git", &["ls-files", "--cached", "--others", "--exclude-standard"])
        .ok_or("git cannot list the files")?;
    let select = |wanted: fn(&str) -> bool| files.lines().filter(|file| wanted(file)).collect::<Vec<_>>();
    let results = [
        python(),
        command(
            "shellcheck",
            &[vec!["--external-sources", "--source-path=SCRIPTDIR"], select(is_shell)].concat(),
        ),
        javascript(&select(|file| file.ends_with(".js") || file.ends_with(".mjs"))),
    ];
    results.into_iter().collect()
}

fn is_shell(file: &str) -> bool {
    let text = std::fs::read_to_string(root().join(file)).unwrap_or_default();
    let first = text.lines().next().unwrap_or_default();
    file.ends_with(".sh")
        || first.starts_with("# shellcheck")
        || first.starts_with("#!") && first.ends_with("sh")
}

fn text(path: &Path) -> String {
    path.to_string_lossy().into_owned()
}

fn python() -> Result<(), String> {
    let [ruff, mypy, cache] = ["bin/ruff", "bin/mypy", "cache"].map(|name| text(&venv().join(name)));
    command(&ruff, &["check", "--no-cache"])?;
    command(&ruff, &["format", "--check", "--no-cache"])?;
    for parts in TYPED_PYTHON {
        command(&mypy, &[&["--strict", "--cache-dir", &cache], *parts].concat())?;
    }
    Ok(())
}

fn javascript(files: &[&str]) -> Result<(), String> {
    let script = r#"set -e; tools=$1; shift
        "$tools/node_modules/.bin/oxlint" --deny-warnings "$@"
        rm -rf "$tools/lint"; mkdir "$tools/lint"; cp "$@" "$tools/lint"; cd "$tools/lint"
        ../node_modules/.bin/tsc --noEmit --allowJs --checkJs --strict false --skipLibCheck --module nodenext \
            --target es2023 --types node *"#;
    command("sh", &[&["-c", script, "sh", &text(&npm())], files].concat())
}
