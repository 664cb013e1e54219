//! Checks that product code reads the status section through `cib_model::status`.

#![allow(clippy::unwrap_used, reason = "tests report failure by panicking")]

use std::collections::BTreeSet;
use std::fs;

const NAMES: [&str; 4] = ["in_ccm", "rc-code", "op-status", "lrm_resources"];

/// Files below `crates`, and the name that each may read.
const EXCEPTIONS: [(&str, &str); 7] = [
    // Fields of daemon messages that have the same names.
    ("admin/status/src/fencing.rs", "op-status"),
    ("admin/status/src/fencing.rs", "rc-code"),
    ("pacemaker/fencer/src/outcome.rs", "op-status"),
    ("pacemaker/fencer/src/outcome.rs", "rc-code"),
    ("pacemaker/pacemaker-client/src/controller.rs", "in_ccm"),
    ("pacemaker/pacemaker-client/src/launcher.rs", "op-status"),
    ("pacemaker/pacemaker-core/src/resources/remote_nodes/state.rs", "in_ccm"),
];

/// A reader has the name as its last argument or at the end of a path. A writer follows it with a value, or creates an element.
fn reads(line: &str, name: &str) -> bool {
    let creates = line.contains(".append(") || line.contains(".entry(");
    !creates && [')', ']'].iter().any(|end| line.contains(&format!("\"{name}\"{end}")))
}

#[test]
fn only_the_model_reads_the_status_section() {
    let crates = crate::run::root().join("crates");
    let mut found = BTreeSet::new();
    let mut paths = vec![crates.clone()];
    while let Some(path) = paths.pop() {
        let file = path.strip_prefix(&crates).unwrap().to_str().unwrap();
        if ["testing", "/cib-model", "/tests", "tests.rs"].iter().any(|end| file.ends_with(end)) {
            continue;
        }
        if path.is_dir() {
            paths.extend(fs::read_dir(&path).unwrap().map(|entry| entry.unwrap().path()));
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            let source = fs::read_to_string(&path).unwrap();
            for line in source.lines().take_while(|line| *line != "mod tests {") {
                for name in NAMES {
                    if line.contains(name) && reads(line, name) {
                        found.insert((file.to_string(), name));
                    }
                }
            }
        }
    }
    let allowed = BTreeSet::from(EXCEPTIONS.map(|(file, name)| (file.to_string(), name)));
    assert_eq!(found, allowed, "use cib_model::status, or remove an exception that is no longer needed");
}
