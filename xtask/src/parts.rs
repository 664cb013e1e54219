//! Checks the structure of the large state machines: they are not spread over more files, and the folders of `pacemaker-core`
//! depend on each other in one direction. New state belongs in a part with private fields.

#![allow(clippy::unwrap_used, reason = "tests report failure by panicking")]

use std::fs;
use std::path::{Path, PathBuf};

/// A crate below `crates/pacemaker`, its main type, and how many files may implement that type. Lower these where possible.
const LIMITS: [(&str, &str, usize); 2] =
    [("controller", "Controller", 5), ("pacemaker-core", "Pacemaker", 5)];

/// The folders of `pacemaker-core`, lowest layer first. A folder uses folders of earlier lines only, so no part uses another.
const LAYERS: &[&[&str]] = &[
    &["interface"],
    &["common"],
    &[
        "cib_manager",
        "controller_service",
        "fence",
        "lifecycle",
        "node_attributes",
        "reporting",
        "resources",
        "scheduling",
    ],
    &["router"],
    &["recording"],
];

/// State that the parts only read. The router owns it, and needs no such reference either.
const READ_ONLY: [&str; 3] = ["Shared", "Controller", "Replica"];

fn source_of(package: &str) -> PathBuf {
    crate::run::root().join("crates/pacemaker").join(package).join("src")
}

fn files_below(path: &Path) -> Vec<PathBuf> {
    if !path.is_dir() {
        return vec![path.to_path_buf()];
    }
    fs::read_dir(path).unwrap().flat_map(|entry| files_below(&entry.unwrap().path())).collect()
}

fn layer_of(folder: &str) -> Option<usize> {
    LAYERS.iter().position(|names| names.contains(&folder))
}

/// The words and punctuation of a file, without its comments and unit tests. Colons are left out.
fn tokens(text: &str) -> Vec<&str> {
    let mut tokens = Vec::new();
    let lines = text.lines().take_while(|line| *line != "mod tests {");
    for line in lines.filter(|line| !line.trim_start().starts_with("//")) {
        let is_separator = |c: char| !c.is_alphanumeric() && c != '_';
        for piece in line.split_inclusive(is_separator) {
            let word = piece.trim_end_matches(is_separator);
            tokens.extend([word, piece[word.len()..].trim()]);
        }
    }
    tokens.retain(|token| !matches!(*token, "" | ":"));
    tokens
}

/// The first name of each path in what follows `crate::`, which is one path or a list in braces.
fn first_names<'a>(tokens: &[&'a str]) -> Vec<&'a str> {
    let mut names = Vec::new();
    let mut depth = 0;
    for pair in tokens.windows(2) {
        match pair[0] {
            "{" => depth += 1,
            "}" => depth -= 1,
            name if depth == 0 => names.push(name),
            _ => {}
        }
        if depth == 0 {
            break;
        }
        if depth == 1 && matches!(pair[0], "{" | ",") && pair[1] != "}" {
            names.push(pair[1]);
        }
    }
    names
}

/// How a file of `pacemaker-core` violates the direction. `file` is relative to `src`.
fn faults(file: &str, text: &str) -> Vec<String> {
    let folder = file.split('/').next().unwrap();
    let Some(layer) = layer_of(folder) else {
        return vec![format!("{file}: not in the table of layers (xtask/src/parts.rs)")];
    };
    // This many steps with `super` lead to the root of the crate.
    let depth = file.trim_end_matches("/mod.rs").split('/').count();

    let tokens = tokens(text);
    let mut found = Vec::new();
    for (at, token) in tokens.iter().enumerate() {
        let rest = &tokens[at + 1..];
        let is_visibility = rest.first() == Some(&")");
        let is_root = *token == "crate" || tokens[..=at].ends_with(&vec!["super"; depth]);
        if is_root && !is_visibility {
            for name in first_names(rest) {
                if name != folder && layer_of(name).is_none_or(|other| other >= layer) {
                    found.push(format!("{file} → {name}: not a lower layer"));
                }
            }
        }

        if *token == "mut" {
            // The type may be named with its crate, as in `cib::Replica`.
            for name in rest.iter().take(2).filter(|name| READ_ONLY.contains(name)) {
                found.push(format!("{file}: takes {name} mutably; return an effect instead"));
            }
        }
    }
    found
}

#[test]
fn state_machines_are_implemented_in_few_files() {
    for (package, name, limit) in LIMITS {
        let texts =
            files_below(&source_of(package)).into_iter().map(|file| fs::read_to_string(file).unwrap());
        let files = texts.filter(|text| text.contains(&format!("impl {name} {{"))).count();
        assert!((1..=limit).contains(&files), "{files} files implement {name}");
    }
}

#[test]
fn wrong_directions_are_found() {
    for (file, text, expected) in [
        ("fence/mod.rs", "use crate::common::{Effects, Shared};\npub(crate) fn f(shared: &Shared) {}", 0),
        ("fence/mod.rs", "/// See [`crate::Pacemaker`].\npub(super) fn f() {}", 0),
        ("fence/devices.rs", "use super::Fences;", 0),
        ("router/mod.rs", "use crate::{fence, resources::{Resources, remote_nodes}};", 0),
        ("fence/mod.rs", "use crate::resources::Resources;", 1),
        ("fence/mod.rs", "use crate::{\n    common::{Effects, Shared},\n    router,\n};", 1),
        ("fence/mod.rs", "fn f() { super::lifecycle::g(); }", 1),
        ("fence/devices.rs", "use super::super::router::Pacemaker;", 1),
        ("fence/devices.rs", "use crate::Pacemaker;", 1),
        ("common/acl.rs", "use crate::fence::Fences;", 1),
        ("fence/mod.rs", "fn f(shared: &mut Shared, cib: &mut cib::Replica) {}", 2),
        ("stray.rs", "", 1),
    ] {
        assert_eq!(faults(file, text).len(), expected, "{file}: {text}");
    }
}

#[test]
fn the_folders_of_the_core_have_a_direction() {
    let source = source_of("pacemaker-core");
    for folder in LAYERS.concat() {
        assert!(source.join(folder).is_dir(), "{folder} is no folder of pacemaker-core");
    }

    let mut found = Vec::new();
    for path in files_below(&source) {
        let file = path.strip_prefix(&source).unwrap().to_str().unwrap();
        if file != "lib.rs" {
            found.extend(faults(file, &fs::read_to_string(&path).unwrap()));
        }
    }
    assert!(found.is_empty(), "dependencies in a wrong direction:\n  {}", found.join("\n  "));
}
