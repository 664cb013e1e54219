//! The cases of Pacemaker's scheduler regression suite. Each case has an input and the expected summary, scores and graph.

use std::fs;
use std::path::{Path, PathBuf};

/// Cases that Pacemaker's own test runner does not run.
const NOT_RUN: [&str; 2] = ["bundle-interleave-down", "bundle-order-partial"];

/// Effective times of cases that depend on one.
const DATES: [(&str, &str); 4] = [
    ("date-1", "2005-020"),
    ("date-2", "2005-020T12:30"),
    ("date-3", "2005-020T11:30"),
    ("origin", "2014-05-07 00:28:00"),
];

/// Names of all cases in a directory, sorted.
///
/// # Errors
/// When the directory cannot be read.
pub fn names(dir: &Path) -> std::io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in fs::read_dir(dir.join("xml"))? {
        let name = entry?.file_name();
        if let Some(name) = name.to_str().and_then(|n| n.strip_suffix(".xml"))
            && !NOT_RUN.contains(&name)
        {
            names.push(name.to_string());
        }
    }
    names.sort();
    Ok(names)
}

/// The effective time of a case that depends on one.
pub fn date(name: &str) -> Option<&'static str> {
    DATES.iter().find(|(case, _)| *case == name).map(|(_, date)| *date)
}

/// The suite's directory.
pub fn directory() -> PathBuf {
    test_support::upstream_path(test_support::SCHEDULER_SUITE)
}
