//! Checks that the large state machines are not spread over more files. New state belongs in a part with private fields.

#![allow(clippy::unwrap_used, reason = "tests report failure by panicking")]

use std::fs;
use std::path::Path;

/// A crate below `crates/pacemaker`, its main type, and how many files may implement that type. Lower these where possible.
const LIMITS: [(&str, &str, usize); 2] =
    [("controller", "Controller", 5), ("pacemaker-core", "Pacemaker", 5)];

fn files_with(path: &Path, text: &str) -> usize {
    if path.is_dir() {
        return fs::read_dir(path).unwrap().map(|entry| files_with(&entry.unwrap().path(), text)).sum();
    }
    usize::from(fs::read_to_string(path).unwrap().contains(text))
}

#[test]
fn state_machines_are_implemented_in_few_files() {
    for (package, name, limit) in LIMITS {
        let source = crate::run::root().join("crates/pacemaker").join(package).join("src");
        let files = files_with(&source, &format!("impl {name} {{"));
        assert!((1..=limit).contains(&files), "{files} files implement {name}");
    }
}
