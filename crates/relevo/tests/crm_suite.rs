//! Replays recorded calls of crmsh on CIB files. See `tests/suites/crm`.

use std::collections::BTreeSet;
use std::path::Path;
use std::process::Command;

const DIFFERENCES: &str = include_str!("../../../docs/reference/differences.md");

/// The cases that differ on purpose, each with words from its entry in the manual. One that passes is a failure too.
const ACCEPTED: &[(&str, &str)] = &[
    ("other/assist-template", "`assist`"),
    ("other/weak-bond", "`assist`"),
    ("show/obscure", "`obscure:` adds to them"),
];

/// Runs the cases whose name contains `filter`, and checks their number and which of them fail.
fn replay(suite: &Path, filter: &str, count: usize, expected_failures: &BTreeSet<&str>) {
    let needed = ["python3", "/usr/lib/ocf/resource.d/heartbeat", "fence_ipmilan"];
    if !test_support::has_upstream(&needed) || !test_support::has_namespaces() {
        return;
    }
    let _turn = crate::common::turn();
    let programs = crate::common::directory("crm-suite");
    std::fs::create_dir(&programs).unwrap();
    std::os::unix::fs::symlink(crate::common::PROGRAM, programs.join("crm")).unwrap();
    let output = Command::new("python3")
        .args([&test_support::suites("crmsuite.py"), &programs, suite])
        .args(["-v", "--only", filter])
        .env("SCHEDULER_INPUTS", test_support::upstream_path(test_support::SCHEDULER_SUITE).join("xml"))
        .output();
    std::fs::remove_dir_all(&programs).unwrap();
    let output = output.unwrap();
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat()).into_owned();

    let failed: BTreeSet<&str> =
        text.lines().filter_map(|line| line.strip_prefix("FAIL ")?.split(':').next()).collect();
    assert_eq!(&failed, expected_failures, "{text}");
    let total = text.lines().find_map(|line| line.split_once('/')?.1.parse::<usize>().ok());
    assert_eq!(total, Some(count), "{text}");
}

#[test]
fn recorded_calls_give_the_answers_of_crmsh() {
    for (case, entry) in ACCEPTED {
        assert!(DIFFERENCES.contains(entry), "the manual has no reason for {case}");
    }
    replay(&test_support::suites("crm"), "", 271, &ACCEPTED.iter().map(|(case, _)| *case).collect());
}

#[test]
fn configurations_of_the_scheduler_suite_are_shown_and_loaded_as_by_crmsh() {
    let parts = ["crm-suite", test_support::SCHEDULER_SUITE].map(test_support::upstream_data);
    if let [Some(suite), Some(_)] = parts {
        replay(&suite, "real-", 130, &BTreeSet::new());
    }
}
