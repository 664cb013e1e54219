//! Replays recorded calls of crmsh on CIB files. The shared directory holds them as data, with a runner that uses its own
//! namespaces.

#![allow(clippy::unwrap_used, reason = "tests fail by panicking")]

mod common;

use std::collections::BTreeSet;
use std::process::Command;

const DIFFERENCES: &str = include_str!("../../../docs/reference/differences.md");

/// The cases that differ on purpose, each with words from its entry in the manual. One that passes is a failure too.
const ACCEPTED: &[(&str, &str)] = &[
    ("other/assist-template", "`assist`"),
    ("other/weak-bond", "`assist`"),
    ("show/obscure", "`obscure:` adds to them"),
];

#[test]
fn recorded_calls_give_the_answers_of_crmsh() {
    let parts =
        ["crm-suite", "tools/crmsuite.py", test_support::SCHEDULER_SUITE].map(test_support::upstream_data);
    let [Some(suite), Some(runner), Some(_)] = parts else { return };
    if !test_support::has_namespaces() {
        return;
    }
    let programs = common::directory("crm-suite");
    std::fs::create_dir(&programs).unwrap();
    std::os::unix::fs::symlink(common::PROGRAM, programs.join("crm")).unwrap();
    let output = Command::new("python3").args([&runner, &programs, &suite]).arg("-v").output();
    std::fs::remove_dir_all(&programs).unwrap();
    let output = output.unwrap();
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();

    let failed: BTreeSet<&str> =
        text.lines().filter_map(|line| line.strip_prefix("FAIL ")?.split(':').next()).collect();
    assert_eq!(failed, ACCEPTED.iter().map(|(case, _)| *case).collect(), "{text}");
    let total = text.lines().find_map(|line| line.split_once('/')?.1.parse::<usize>().ok());
    assert!(total.is_some_and(|total| total > 400), "{text}");
    for (case, entry) in ACCEPTED {
        assert!(DIFFERENCES.contains(entry), "the manual has no reason for {case}");
    }
}
