//! Replays recorded calls of pcs 0.12 and compares output, exit status and resulting files. Skipped with a notice if the
//! recordings are missing.
//!
//! `suite-accepted.txt` lists the calls that differ, under the reason given in the lists of differences or as
//! missing. A listed call that matches its recording is a failure too.

pub mod advice;
mod answers;
mod compare;
mod machine;

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};

use serde_json::Value;

use machine::Machine;

const ACCEPTED: &str = include_str!("suite-accepted.txt");
const DIFFERENCES: &str = concat!(
    include_str!("../../../../docs/reference/differences.md"),
    include_str!("../../../../docs/internals/minor-differences.md")
);
/// The heading of calls that are not implemented yet.
const MISSING: &str = "missing";

/// One recorded call: its name in the lists, and what was recorded.
pub struct Call {
    pub name: String,
    pub recorded: Value,
}

fn suite() -> Option<PathBuf> {
    test_support::upstream_data("pcs-suite")
}

fn calls(suite: &Path) -> Vec<Call> {
    let mut files: Vec<PathBuf> =
        std::fs::read_dir(suite.join("tests")).unwrap().map(|entry| entry.unwrap().path()).collect();
    files.sort();
    let mut all = Vec::new();
    for file in files {
        for line in std::fs::read_to_string(file).unwrap().lines() {
            let test: Value = serde_json::from_str(line).unwrap();
            for (at, call) in test["calls"].as_array().unwrap().iter().enumerate() {
                let name = format!("{}#{}", test["test"].as_str().unwrap(), at + 1);
                all.push(Call { name, recorded: call.clone() });
            }
        }
    }
    all
}

/// Names of accepted calls, each with its heading.
fn accepted() -> BTreeMap<&'static str, &'static str> {
    let mut heading = "";
    let mut all = BTreeMap::new();
    for line in ACCEPTED.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        match line.strip_prefix("== ") {
            Some(title) => heading = title,
            None => assert!(all.insert(line, heading).is_none(), "{line} is named twice"),
        }
    }
    all
}

#[test]
fn every_difference_has_its_reason() {
    let headings: BTreeSet<&str> = accepted().into_values().collect();
    for heading in headings.into_iter().filter(|heading| *heading != MISSING) {
        let row = format!("| {heading} |");
        assert!(DIFFERENCES.contains(&row), "the lists of differences have no row '{row}'");
    }
}

#[test]
fn calls_are_answered_as_recorded() {
    let Some(suite) = suite() else { return };
    let calls = calls(&suite);
    assert!(!calls.is_empty(), "{} has no calls", suite.display());
    let machine = Machine::new(&suite, "suite");
    let accepted = accepted();
    let next = AtomicUsize::new(0);
    let work = || {
        let mut wrong = Vec::new();
        while let Some(call) = calls.get(next.fetch_add(1, Ordering::Relaxed)) {
            let difference = machine.replay(call);
            match (&difference, accepted.contains_key(call.name.as_str())) {
                (Some(difference), false) => wrong.push(difference.clone()),
                (None, true) => wrong.push(format!("── {}: named as different, and is not", call.name)),
                _ => {}
            }
        }
        wrong
    };
    let threads = std::thread::available_parallelism().map_or(2, usize::from);
    let wrong: Vec<String> = std::thread::scope(|scope| {
        let workers: Vec<_> = (0..threads).map(|_| scope.spawn(work)).collect();
        workers.into_iter().flat_map(|worker| worker.join().unwrap()).collect()
    });
    println!("{} calls, {} of them answered differently as accepted", calls.len(), accepted.len());
    assert!(wrong.is_empty(), "{} differ\n{}", wrong.len(), wrong.join("\n"));
}
